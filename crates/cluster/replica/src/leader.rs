//! Whether there is a leader: Raft names one for as long as it knows no other, dead or not.
//!
//! Promise: a leader that was not heard for an election time-out is none, nor is this node if no
//! majority answered it for that long. Invariant: this decides only what is reported and how long
//! requests wait; what is committed or read depends on Raft alone.

use std::time::Duration;

use openraft::async_runtime::watch::WatchReceiver as _;
use openraft::{Instant as _, ServerState};

use crate::route::Route;
use crate::shared::Core;

/// How often a route that cannot be used is checked again.
const LOOK_EVERY: Duration = Duration::from_millis(10);

impl Core {
    /// The leader, if it was heard recently.
    pub(crate) fn leader(&self) -> Option<Route> {
        let within = self.config.lease();
        self.route.now().filter(|route| {
            let is_recent = self.route.silence(*route) < within;
            if route.is_here() {
                is_recent || self.heard_majority_within(within)
            } else {
                // A leader in a minority still reaches the rest of that minority.
                is_recent && !self.look.is_cut_off(route.leader)
            }
        })
    }

    /// Whether there is no leader, and too few voters answer to elect one: waiting is in vain.
    /// Nodes that are started together first get the usual time to find each other.
    pub(crate) fn is_cut_off(&self) -> bool {
        self.leader().is_none()
            && self.started.elapsed() >= self.config.leader_wait
            && self.has_lost_majority()
    }

    /// Whether so many voters did not answer their last probe that the rest is no majority.
    pub(crate) fn has_lost_majority(&self) -> bool {
        let voters = self.voters();
        let lost = voters.iter().filter(|node| self.look.is_lost(**node)).count();
        lost > 0 && voters.len() - lost <= voters.len() / 2
    }

    /// Where commands go now. Nothing is sent to a silent leader, since its outcome would be
    /// unknown; Raft itself refuses on a leader whose lease has ended.
    pub(crate) fn open_route(&self) -> Option<Route> {
        let own = || self.route.now().filter(|route| route.is_here() && !self.is_cut_off());
        self.leader().or_else(own)
    }

    /// Waits until commands can go somewhere; `None` once Raft has ended or the node stops.
    pub(crate) async fn next_open_route(&self) -> Option<Route> {
        loop {
            self.route.known().await?;
            if let Some(route) = self.open_route() {
                return Some(route);
            }
            if *self.stopping.borrow() {
                return None;
            }
            tokio::time::sleep(LOOK_EVERY).await;
        }
    }

    /// Whether this node leads, and a majority answered while a command waited its full time.
    pub(crate) fn hears_majority(&self) -> bool {
        let within = (2 * self.config.lease()).min(self.config.leader_wait / 2);
        self.heard_majority_within(within)
    }

    /// Whether this node leads, and a majority of the voters has promised to vote for no other yet.
    pub(crate) fn holds_lease(&self) -> bool {
        let leads = self.metrics.borrow_watched().state == ServerState::Leader;
        // The clocks of two nodes run at slightly different rates.
        let lease = self.config.lease() * 7 / 8;
        leads && self.lease_counts() && self.heard_majority_within(lease)
    }

    fn heard_majority_within(&self, within: Duration) -> bool {
        let metrics = self.metrics.borrow_watched();
        let is_alone = metrics.membership_config.membership().voter_ids().count() == 1;
        let answered = metrics.last_quorum_acked.as_ref().map(|at| at.elapsed());
        is_alone || answered.is_some_and(|ago| ago < within)
    }
}
