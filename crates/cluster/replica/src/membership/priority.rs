//! Priorities for leadership, and their suspension by an operator's transfer.
//!
//! Promise: for an hour after an operator has chosen a leader, no higher priority counts. Every
//! probe passes the choice on, so it outlasts elections and the restarts of single nodes.
//! Invariant: the latest choice replaces all earlier ones, and nothing of it is stored.

use std::time::{Duration, Instant};

use cluster_log::Warning;
use proto::peer::ChosenLeader;
use types::{LogTime, NodeId};

use crate::membership::hand_over::{Initiator, hand_over};
use crate::shared::Core;

/// How long an operator's transfer suspends higher priorities, in milliseconds.
const SUSPENSION_MS: u64 = 3_600_000;

/// A preferred leader must be ready for this many checks in a row before it leads.
const LOOKS_STEADY: u32 = 10;

/// Delay after a transfer by priority, doubled after each one that failed.
const PLACE_REST_MIN: Duration = Duration::from_secs(10);

const PLACE_REST_MAX: Duration = Duration::from_secs(600);

/// Makes the voter with the highest priority the leader, without flapping.
#[derive(Default)]
pub(crate) struct LeaderPlacement {
    steady: u32,
    rest: Option<(Instant, Duration)>,
}

impl LeaderPlacement {
    /// This node does not lead.
    pub(crate) fn reset(&mut self) {
        self.steady = 0;
    }

    /// One check, while this node leads.
    pub(crate) async fn look(&mut self, core: &Core) {
        let own = core.priority(core.config.node.0);
        // Leadership does not return to a node that transferred it because of its disk.
        let is_better = |node: &u64| core.priority(*node) > own && core.has_good_disk(*node);
        let better = best(core).into_iter().find(is_better);
        let is_steady = |node: &u64| core.is_ready_to_lead(*node) && !core.look.is_new(*node);
        let Some(node) = better.filter(is_steady) else {
            self.steady = 0;
            return;
        };
        self.steady += 1;
        let is_resting = self.rest.is_some_and(|(from, rest)| from.elapsed() < rest);
        if self.steady < LOOKS_STEADY || is_resting {
            return;
        }
        self.steady = 0;
        if !core.confirms_ready_to_lead(node).await {
            return;
        }
        let last = self.rest.map_or(PLACE_REST_MIN / 2, |(_, rest)| rest);
        self.rest = Some((Instant::now(), (last * 2).min(PLACE_REST_MAX)));
        tracing::info!(node, "transferring leadership by priority");
        match hand_over(core, node, Initiator::Cluster).await {
            // The new leader may lose leadership again; that is not retried at once either.
            Ok(()) => {}
            Err(error) => tracing::warn!(node, %error, "leadership not transferred"),
        }
    }
}

impl Core {
    /// Records that an operator wants this node to lead.
    pub(crate) fn choose_leader(&self, node: u64) {
        let now = self.now();
        let mut chosen = self.look.chosen.lock();
        // The node that recorded the last choice may have been slightly ahead in log time.
        let at_ms = now.0.max(chosen.map_or(0, |last| last.at_ms.saturating_add(1)));
        *chosen = Some(ChosenLeader { node, at_ms });
    }

    /// Takes over the choice that another node knows, if it is later.
    pub(crate) fn heard_of_choice(&self, heard: ChosenLeader) {
        let mut chosen = self.look.chosen.lock();
        if chosen.is_none_or(|known| (known.at_ms, known.node) < (heard.at_ms, heard.node)) {
            *chosen = Some(heard);
        }
    }

    /// The priority of a node. A suspended one is `None`, which ranks below all others.
    pub(crate) fn priority(&self, node: u64) -> Option<u32> {
        self.suspended_until(node).is_none().then(|| self.configured_priority(node))
    }

    fn configured_priority(&self, node: u64) -> u32 {
        self.address_of(node).map_or(0, |address| address.priority)
    }

    fn suspended_until(&self, node: u64) -> Option<LogTime> {
        let chosen = (*self.look.chosen.lock())?;
        let until = LogTime(chosen.at_ms).plus_ms(SUSPENSION_MS);
        let is_in_force = self.now() < until && self.voters().contains(&chosen.node);
        let is_higher = self.configured_priority(node) > self.configured_priority(chosen.node);
        (is_in_force && is_higher).then_some(until)
    }

    /// Whether its disk is good enough for a leader.
    fn has_good_disk(&self, node: u64) -> bool {
        self.look.of(node).is_some_and(|seen| seen.has_room && !seen.slow_disk)
    }
}

/// The voters, the preferred leader first.
pub(crate) fn best(core: &Core) -> Vec<u64> {
    let mut voters = core.voters();
    voters
        .sort_by_cached_key(|node| std::cmp::Reverse((core.priority(*node), core.matched(*node))));
    voters
}

/// A notice for each voter whose priority is suspended.
pub(crate) fn warnings(core: &Core) -> impl Iterator<Item = Warning> {
    core.voters().into_iter().filter_map(|node| {
        let seconds = core.suspended_until(node)?.0.div_ceil(1_000);
        let until = jiff::Timestamp::from_second(seconds.cast_signed()).ok()?;
        Some(Warning {
            code: "priority_suspended",
            is_only_advice: true,
            node: Some(NodeId(node)),
            message: format!(
                "its priority is suspended until {until}, because an operator transferred \
                 leadership; to end that sooner, run `qgate cluster transfer-leader {node}`"
            ),
        })
    })
}
