//! Exponential back-off with jitter between retries.

use std::time::Duration;

/// The first back-off.
const FIRST: Duration = Duration::from_millis(100);
/// The longest back-off, unless `Retry-After` asks for a longer one.
const LONGEST: Duration = Duration::from_secs(2);

/// Counts rounds over all endpoints and returns the back-off after each.
#[derive(Debug, Default)]
pub struct Backoff {
    rounds: u32,
}

impl Backoff {
    /// The back-off after the next round: random between half of the bound and the bound.
    #[must_use]
    pub fn pause(&mut self) -> Duration {
        let mut byte = [0_u8; 1];
        // Without randomness the back-off has no jitter: slower, not wrong.
        let drawn = getrandom::fill(&mut byte).map_or(u8::MAX, |()| byte[0]);
        self.pause_drawn(drawn)
    }

    fn pause_drawn(&mut self, drawn: u8) -> Duration {
        let delay = backoff::exponential(FIRST, self.rounds).min(LONGEST);
        self.rounds = self.rounds.saturating_add(1);
        backoff::with_jitter(delay, drawn)
    }

    /// Rounds so far.
    #[must_use]
    pub fn rounds(&self) -> u32 {
        self.rounds
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pauses_double_up_to_the_bound() {
        for (drawn, expected) in [
            (0, [50, 100, 200, 400, 800, 1_000, 1_000]),
            (u8::MAX, [100, 200, 400, 800, 1_600, 2_000, 2_000]),
        ] {
            let mut backoff = Backoff::default();
            let pauses = [(); 7].map(|()| backoff.pause_drawn(drawn).as_millis());
            assert_eq!(pauses, expected, "{drawn}");
        }
        let mut long = Backoff { rounds: u32::MAX - 1 };
        assert_eq!(long.pause_drawn(0), long.pause_drawn(0));
    }
}
