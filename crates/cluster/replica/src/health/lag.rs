//! Finds nodes that are not being replicated to, whatever the cause.
//!
//! The lag is measured in time, not in entries: a node is *behind* if it still lacks an entry that
//! another node had applied a while ago, or has heard no leader for as long. So a quiet cluster
//! notices a single missing entry, and a busy one does not blame a node for thousands in flight.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use cluster_log::Warning;
use parking_lot::Mutex;
use types::NodeId;

use crate::shared::Core;

/// How far the cluster has come, and when.
pub(crate) struct Lag {
    /// How long a node may lack an entry or a leader.
    allowed: Duration,
    seen: Mutex<Seen>,
}

struct Seen {
    /// Applied indexes that are not due yet, with the time when each was first seen. Both ascend.
    recent: VecDeque<(Instant, u64)>,
    /// The index that every node should have applied by now.
    due: u64,
    /// When this node last had a leader, or started.
    led_at: Instant,
}

impl Lag {
    pub(crate) fn new(allowed: Duration, now: Instant) -> Self {
        Self { allowed, seen: Mutex::new(Seen { recent: VecDeque::new(), due: 0, led_at: now }) }
    }

    /// Records that some node has applied the log up to an index.
    pub(crate) fn saw_applied(&self, index: u64, now: Instant) {
        let due = self.due(now);
        let recent = &mut self.seen.lock().recent;
        if index > recent.back().map_or(due, |(_, newest)| *newest) {
            recent.push_back((now, index));
        }
    }

    /// Records that this node has a leader.
    pub(crate) fn saw_leader(&self, now: Instant) {
        self.seen.lock().led_at = now;
    }

    /// The index that every node should have applied by now.
    pub(crate) fn due(&self, now: Instant) -> u64 {
        let mut seen = self.seen.lock();
        let is_due = |(at, _): &mut (Instant, u64)| now.duration_since(*at) >= self.allowed;
        while let Some((_, index)) = seen.recent.pop_front_if(is_due) {
            seen.due = index;
        }
        seen.due
    }

    /// Whether a node's acknowledgements have been short for the allowed time. They are short for a
    /// moment whenever a new leader searches for the end of the node's log.
    fn lasts(&self, is_short: bool, since: &mut Option<Instant>, now: Instant) -> bool {
        *since = is_short.then(|| since.unwrap_or(now));
        since.is_some_and(|since| now.duration_since(since) >= self.allowed)
    }

    fn lacks_leader(&self, now: Instant) -> bool {
        now.duration_since(self.seen.lock().led_at) >= self.allowed
    }
}

impl Core {
    /// Whether this node is behind.
    pub(crate) fn is_behind(&self) -> bool {
        let (now, applied) = (Instant::now(), self.listeners.progress.borrow().index.0);
        applied < self.lag.due(now) || (self.lag.lacks_leader(now) && self.leader().is_none())
    }

    /// Whether another node that has just reported this applied index lacks an entry that is due.
    /// The leader also counts an entry that the node does not acknowledge.
    pub(crate) fn lacks_due_entry(&self, node: u64, applied: u64) -> bool {
        let now = Instant::now();
        let due = self.lag.due(now);
        let is_short = self.matched(node).is_some_and(|matched| matched < due);
        let tally = self.peers.tallies.of(node);
        let stays_short = self.lag.lasts(is_short, &mut tally.short_since.lock(), now);
        applied < due || stays_short
    }

    /// The members that answer and are behind, this node among them.
    pub(crate) fn members_behind(&self) -> Vec<u64> {
        let others = self.other_members().into_keys();
        let is_behind = |node: &u64| self.look.current(*node).is_some_and(|seen| seen.behind);
        let own = self.is_behind().then_some(self.config.node.0);
        others.filter(is_behind).chain(own).collect()
    }
}

/// A warning for each member that is behind.
pub(crate) fn warnings(core: &Core) -> impl Iterator<Item = Warning> {
    let seconds = core.lag.allowed.as_secs();
    core.members_behind().into_iter().map(move |node| Warning {
        code: "node_behind",
        is_only_advice: false,
        node: Some(NodeId(node)),
        message: format!(
            "it has lacked entries or a leader for at least {seconds} s; unless it is catching \
             up, check its log, its disk and the network between it and the leader"
        ),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_index_is_due_when_the_allowed_time_has_passed_since_it_was_first_seen() {
        let start = Instant::now();
        let at = |second| start + Duration::from_secs(second);
        let lag = Lag::new(Duration::from_secs(10), start);
        for (second, index) in [(1, 5), (2, 3), (3, 5), (4, 9)] {
            lag.saw_applied(index, at(second));
        }
        let due = [10, 11, 13, 14].map(|second| lag.due(at(second)));
        assert_eq!(due, [0, 5, 5, 9]);
        lag.saw_applied(4, at(15));
        assert_eq!(lag.due(at(100)), 9, "the report of a late node does not lower it");
    }

    #[test]
    fn short_acknowledgements_count_only_if_they_last() {
        let (start, mut since) = (Instant::now(), None);
        let lag = Lag::new(Duration::from_secs(10), start);
        let steps = [(0, true, false), (1, false, false), (11, true, false), (21, true, true)];
        for (second, is_short, expected) in steps {
            let now = start + Duration::from_secs(second);
            assert_eq!(lag.lasts(is_short, &mut since, now), expected, "at {second} s");
        }
    }

    #[test]
    fn an_election_may_take_the_allowed_time() {
        let start = Instant::now();
        let at = |second| start + Duration::from_secs(second);
        let lag = Lag::new(Duration::from_secs(10), start);
        lag.saw_leader(at(5));
        assert_eq!([14, 15].map(|second| lag.lacks_leader(at(second))), [false, true]);
    }
}
