//! The current leader, as far as this node knows: where commands and reads go.

use std::sync::Arc;
use std::time::{Duration, Instant};

use openraft::RaftMetrics;
use openraft::alias::WatchReceiverOf;
use openraft::async_runtime::watch::WatchReceiver as _;
use parking_lot::Mutex;

use crate::raft::types::TypeConfig;

/// A leader in its term. Another term is another route, even with the same leader.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Route {
    own: u64,
    pub(crate) leader: u64,
    pub(crate) term: u64,
}

impl Route {
    /// This node leads.
    pub(crate) fn is_here(self) -> bool {
        self.leader == self.own
    }

    /// The term is that of the vote which names the leader. The vote in the metrics is the one on
    /// the disk: it follows later, and a term would begin twice.
    fn of(metrics: &RaftMetrics<TypeConfig>) -> Option<Self> {
        let leader = metrics.current_leader?;
        Some(Self { own: metrics.id, leader, term: metrics.current_term })
    }
}

/// Tracks the route that Raft names. It names a dead leader until there is another one.
#[derive(Clone)]
pub(crate) struct Routes {
    metrics: WatchReceiverOf<TypeConfig, RaftMetrics<TypeConfig>>,
    /// When the leader of a route was last heard.
    heard: Arc<Mutex<Option<(Route, Instant)>>>,
}

impl Routes {
    pub(crate) fn new(metrics: WatchReceiverOf<TypeConfig, RaftMetrics<TypeConfig>>) -> Self {
        Self { metrics, heard: Arc::default() }
    }

    /// The route now, if a leader is known.
    pub(crate) fn now(&self) -> Option<Route> {
        Route::of(&self.metrics.borrow_watched())
    }

    /// A heartbeat or entries have come from a node.
    pub(crate) fn heard_from(&self, node: u64) {
        if let Some(route) = self.now().filter(|route| route.leader == node) {
            *self.heard.lock() = Some((route, Instant::now()));
        }
    }

    /// How long the leader of a route has been silent. A new route counts as a sign of life.
    pub(crate) fn silence(&self, route: Route) -> Duration {
        let mut heard = self.heard.lock();
        match *heard {
            Some((known, at)) if known == route => at.elapsed(),
            _ => {
                *heard = Some((route, Instant::now()));
                Duration::ZERO
            }
        }
    }

    /// Waits until a leader is known; `None` once Raft has ended. Metrics change with every entry,
    /// and there are no entries while no leader is known.
    pub(crate) async fn known(&self) -> Option<Route> {
        if let Some(route) = self.now() {
            return Some(route);
        }
        let mut watch = self.metrics.clone();
        loop {
            // Read after the watch began, so that no change is missed.
            if let Some(route) = self.now() {
                return Some(route);
            }
            watch.changed().await.ok()?;
        }
    }
}

#[cfg(test)]
mod tests {
    use openraft::impls::leader_id_adv::LeaderId;

    use super::*;
    use crate::raft::types::Vote;

    #[test]
    fn a_leader_term_is_one_route_before_its_vote_is_on_the_disk_and_after() {
        let vote = |term, node_id| Vote { leader_id: LeaderId { term, node_id }, committed: true };
        let mut metrics = RaftMetrics::new_initial(1);
        assert_eq!(Route::of(&metrics), None);
        metrics.vote = vote(3, 1);
        metrics.current_term = 4;
        metrics.current_leader = Some(2);
        let first = Route::of(&metrics);
        metrics.vote = vote(4, 2);
        assert_eq!(first, Some(Route { own: 1, leader: 2, term: 4 }));
        assert_eq!(Route::of(&metrics), first);
        metrics.current_term = 5;
        assert_ne!(Route::of(&metrics), first, "the same leader, in another term");
    }
}
