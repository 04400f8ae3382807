//! The time limits of one request and of its attempts.
//!
//! Invariant: a deadline that the caller has stated is never extended.

use std::time::Duration;

use tokio::time::Instant;

/// The default deadline of a request with all retries, without its patience.
pub(crate) const DEADLINE: Duration = Duration::from_secs(15);
/// The default while the cluster may be electing a leader. With the profile `global`, an election
/// takes up to 20 seconds, and each split vote 10 more.
const ELECTION_DEADLINE: Duration = Duration::from_secs(45);
/// During an election, a node keeps a request for five seconds. Without a majority, it refuses it
/// at once. An attempt without a connection ends sooner too.
const ELECTION_SIGN: Duration = Duration::from_secs(4);
/// Initial time-out of one attempt while there are other endpoints.
const TRY: Duration = Duration::from_secs(5);

pub(crate) struct Schedule {
    pub(crate) ends: Instant,
    ends_max: Instant,
    /// Time-out of one attempt.
    limit: Duration,
    round_began: Instant,
}

impl Schedule {
    pub(crate) fn new(deadline: Option<Duration>, patience: Duration, endpoints: usize) -> Self {
        let (now, deadline_max) = (Instant::now(), deadline.unwrap_or(ELECTION_DEADLINE));
        // Silent endpoints must leave time for the others.
        let share = deadline_max / u32::try_from(endpoints).unwrap_or(u32::MAX);
        Self {
            ends: now + patience + deadline.unwrap_or(DEADLINE),
            ends_max: now + patience + deadline_max,
            limit: if endpoints > 1 { TRY.min(share) + patience } else { Duration::MAX },
            round_began: now,
        }
    }

    /// The time-out of the next attempt; `None` after the deadline.
    pub(crate) fn attempt(&self) -> Option<Duration> {
        let left = self.ends.saturating_duration_since(Instant::now());
        (!left.is_zero()).then(|| left.min(self.limit))
    }

    /// Ends an attempt that `took` this long. If the node may be waiting for a new leader, so does
    /// the request.
    pub(crate) fn failed(&mut self, took: Duration) {
        if took >= ELECTION_SIGN {
            self.ends = (Instant::now() + DEADLINE).clamp(self.ends, self.ends_max);
        }
    }

    /// Ends a round, after which the next begins with this `pause`. If time ran out and no endpoint
    /// answered, the request itself may be slow. Otherwise fail-over must stay quick.
    pub(crate) fn end_round(&mut self, was_answered: bool, pause: Duration) {
        if !was_answered && self.round_began.elapsed() >= self.limit {
            self.limit = self.limit.saturating_mul(3);
        }
        self.round_began = Instant::now() + pause;
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::advance;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn attempts_get_longer_only_after_a_slow_round_without_answers() {
        for (took, was_answered, expected) in
            [(TRY, false, TRY * 3), (TRY, true, TRY), (Duration::ZERO, false, TRY)]
        {
            let mut schedule = Schedule::new(Some(TRY * 10), Duration::ZERO, 3);
            advance(took).await;
            schedule.end_round(was_answered, Duration::ZERO);
            assert_eq!(schedule.attempt(), Some(expected), "{took:?}, {was_answered}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn only_slow_failures_extend_the_default_deadline() {
        for (deadline, took, expected) in [(None, 5, 45), (None, 1, 15), (Some(15), 5, 15)] {
            let (began, deadline) = (Instant::now(), deadline.map(Duration::from_secs));
            let mut schedule = Schedule::new(deadline, Duration::ZERO, 3);
            while schedule.attempt().is_some() {
                advance(Duration::from_secs(took)).await;
                schedule.failed(Duration::from_secs(took));
            }
            assert_eq!(began.elapsed().as_secs(), expected, "{deadline:?}, {took}");
        }
    }
}
