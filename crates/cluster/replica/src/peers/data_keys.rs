//! Finds out whether a starting node and the running ones can decrypt each other's tokens and
//! snapshots, which they cannot if a step of replacing the data key was skipped.

use cluster_keys::seal::DataKey;
use futures::future::join_all;
use openraft::async_runtime::watch::WatchReceiver as _;
use proto::peer::ProbeReply;
use types::NodeId;

use crate::node::Replica;
use crate::peers::probe::look;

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

fn conflicts(key: &DataKey, peer: &ProbeReply) -> bool {
    let others: Vec<u64> = key.others().map(|other| other.id()).collect();
    // Nodes that do not encrypt their data yet may run with unrelated keys.
    let is_replaced = !others.is_empty() || !peer.other_data_key_ids.is_empty();
    let is_mutual =
        others.contains(&peer.data_key_id) && peer.other_data_key_ids.contains(&key.id());
    is_replaced && peer.data_key_id != key.id() && !is_mutual
}
