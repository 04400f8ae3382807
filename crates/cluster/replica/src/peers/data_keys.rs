//! Finds out whether a starting node and the running ones can decrypt each other's tokens and
//! snapshots, which they cannot if a step of replacing the data key was skipped.

use std::time::Duration;

use cluster_keys::seal::DataKey;
use futures::future::join_all;
use proto::peer::ProbeReply;

use crate::node::Replica;
use crate::peers::probe::look;
use crate::shared::Core;

/// For this long after its start, a node stops for a conflict with even one member.
const STARTING_FOR: Duration = Duration::from_secs(60);

impl Replica {
    /// Probes the other members before this node serves, and stops it if one has a conflicting key
    /// file. A member that is down makes the same check when it starts.
    ///
    /// # Errors
    /// The reason why this node cannot continue.
    pub async fn check_data_keys(&self) -> Result<(), String> {
        let (core, others) = (&self.core, self.core.other_members());
        let probes: Vec<_> = others.iter().map(|(node, at)| look(core, *node, at, &[])).collect();
        let replies: Vec<_> = join_all(probes).await.into_iter().flatten().collect();
        stop_on_conflict(core, &replies, true);
        core.fault.borrow().clone().map_or(Ok(()), Err)
    }
}

/// Stops this node for a conflict. After the first check, only members that started earlier count.
pub(super) fn stop_on_conflict(core: &Core, replies: &[(u64, ProbeReply)], is_first: bool) {
    let (key, uptime) = (&core.config.data_key, core.started.elapsed());
    let is_older = |peer: &ProbeReply| peer.uptime_ms.map(Duration::from_millis) > Some(uptime);
    let counts = |peer: &ProbeReply| (is_first || is_older(peer)) && conflicts(key, peer);
    let found: Vec<_> = replies.iter().filter(|(_, peer)| counts(peer)).collect();
    // Later on, one member that returns after a partition must not stop all the others.
    if let Some((other, _)) = found.first()
        && (is_first || uptime < STARTING_FOR || 2 * found.len() > replies.len())
    {
        core.fail(format!(
            "it and node {other} have different lines in data.key, so one could not decrypt what \
             the other encrypts; give every node the same lines, delete none, and keep a new line \
             marked `next` until every node has restarted with it (docs/reference/storage.md)"
        ));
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
