//! What each principal has sent to this node in the last minute.
//!
//! Invariant: only principals that sent something in the last two minutes take memory.

use std::collections::BTreeMap;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;
use types::{AgentId, NamespaceId};

use crate::fleet::turns::Who;

const MINUTE: Duration = Duration::from_secs(60);

/// Counts of one principal.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Sent {
    /// Requests, and further lines of batches.
    pub requests: u64,
    /// Bytes of their bodies.
    pub bytes: u64,
    /// Requests that were answered with 429 or 503.
    pub refused: u64,
}

/// The counts of one node.
pub struct Traffic(Mutex<Minutes>);

struct Minutes {
    began: Instant,
    current: BTreeMap<Who, Sent>,
    previous: BTreeMap<Who, Sent>,
}

impl Default for Traffic {
    fn default() -> Self {
        let (current, previous) = Default::default();
        Self(Mutex::new(Minutes { began: Instant::now(), current, previous }))
    }
}

impl Traffic {
    /// Adds to a principal's counts. Returns whether this is its first refusal in this minute.
    pub fn add(&self, who: Who, more: Sent) -> bool {
        let mut minutes = self.0.lock();
        minutes.advance();
        let sent = minutes.current.entry(who).or_default();
        sent.requests += more.requests;
        sent.bytes = sent.bytes.saturating_add(more.bytes);
        sent.refused += more.refused;
        more.refused > 0 && sent.refused == more.refused
    }

    /// The last 60 seconds, as a sliding window: this minute and a share of the one before.
    #[must_use]
    pub fn last_minute(&self, namespace: Option<NamespaceId>) -> Vec<(NamespaceId, AgentId, Sent)> {
        let mut minutes = self.0.lock();
        let left = 60 - minutes.advance().as_secs().min(60);
        let share = |count: u64| count.saturating_mul(left).div_ceil(60);
        let mut all = minutes.current.clone();
        for (who, before) in &minutes.previous {
            let sent = all.entry(*who).or_default();
            sent.requests += share(before.requests);
            sent.bytes = sent.bytes.saturating_add(share(before.bytes));
            sent.refused += share(before.refused);
        }
        all.retain(|(of, _), _| namespace.is_none_or(|namespace| namespace == *of));
        all.into_iter().map(|((namespace, agent), sent)| (namespace, agent, sent)).collect()
    }
}

impl Minutes {
    /// Returns how much of the current minute has passed.
    fn advance(&mut self) -> Duration {
        let passed = self.began.elapsed();
        if passed >= 2 * MINUTE {
            (self.began, self.current, self.previous) =
                (Instant::now(), BTreeMap::new(), BTreeMap::new());
        } else if passed >= MINUTE {
            self.began += MINUTE;
            self.previous = std::mem::take(&mut self.current);
        } else {
            return passed;
        }
        self.began.elapsed()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn counts_slide_out_and_one_refusal_a_minute_is_the_first() {
        let (traffic, who) = (Traffic::default(), (NamespaceId::DEFAULT, AgentId(1)));
        let sent = Sent { requests: 30, bytes: 600, refused: 1 };
        assert_eq!([traffic.add(who, sent), traffic.add(who, sent)], [true, false]);
        assert_eq!(traffic.last_minute(Some(NamespaceId(7))), []);
        tokio::time::advance(Duration::from_secs(90)).await;
        assert_eq!(traffic.last_minute(None), [(who.0, who.1, sent)]);
        assert!(traffic.add(who, sent));
        tokio::time::advance(2 * MINUTE).await;
        assert_eq!(traffic.last_minute(None), []);
    }
}
