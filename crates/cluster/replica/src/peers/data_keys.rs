//! Finds out whether a starting node and the running ones can decrypt each other's tokens and
//! snapshots, which they cannot if a step of replacing the data key was skipped.

use std::time::Duration;

use cluster_keys::seal::DataKey;
use futures::future::join_all;
use openraft::async_runtime::watch::WatchReceiver as _;
use proto::peer::ProbeReply;
use types::NodeId;

use crate::node::Replica;
use crate::peers::probe::look;
use crate::shared::Core;

/// For this long after its start, a node stops for a conflict with even one member.
const STARTING_FOR: Duration = Duration::from_secs(60);

impl Replica {
    /// Probes the other members, and returns one whose key file conflicts with this node's. A
    /// member that is down makes the same check when it starts.
    pub async fn find_data_key_conflict(&self) -> Option<NodeId> {
        let core = &self.core;
        let members = core.metrics.borrow_watched().membership_config.clone();
        let others = members.membership().nodes().filter(|(node, _)| **node != core.config.node.0);
        let probes: Vec<_> = others.map(|(node, at)| look(core, *node, at, &[])).collect();
        let mut replies = join_all(probes).await.into_iter().flatten();
        let found = replies.find(|(_, reply)| conflicts(&core.config.data_key, reply));
        found.map(|(node, _)| NodeId(node))
    }
}

/// Stops this node if it conflicts with members that were running, but silent, when it started.
pub(super) fn stop_on_conflict(core: &Core, replies: &[(u64, ProbeReply)]) {
    let (key, uptime) = (&core.config.data_key, core.started.elapsed());
    let is_older = |peer: &ProbeReply| peer.uptime_ms.map(Duration::from_millis) > Some(uptime);
    let count = replies.iter().filter(|(_, peer)| is_older(peer) && conflicts(key, peer)).count();
    // Later on, one member that returns after a partition must not stop all the others.
    if count > 0 && (uptime < STARTING_FOR || 2 * count > replies.len()) {
        core.fail("it and a running node have different lines in data.key".into());
    }
}

fn conflicts(key: &DataKey, peer: &ProbeReply) -> bool {
    let others: Vec<u64> = key.others().map(|other| other.id()).collect();
    // Nodes that do not encrypt their data yet may run with unrelated keys.
    let is_replaced = !others.is_empty() || !peer.other_data_key_ids.is_empty();
    let is_mutual =
        others.contains(&peer.data_key_id) && peer.other_data_key_ids.contains(&key.id());
    is_replaced && peer.data_key_id != key.id() && !is_mutual
}
