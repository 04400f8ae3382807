//! Refuses a membership change that would leave the cluster without a live majority.
//!
//! Raft uses a membership as soon as it is in the log, so such a change could be neither committed
//! nor undone. Invariant: a voter is live only if it answers a call made after the check began.

use std::collections::BTreeSet;
use std::time::Duration;

use failpoints::Bug;
use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use openraft::async_runtime::watch::WatchReceiver as _;
use openraft::membership::RaftMembershipEdit as _;
use openraft::{ChangeMembers, Membership};
use proto::peer::ProbeRequest;

use crate::peers::connections::{At, Purpose};
use crate::raft::types::NodeAddress;
use crate::shared::Core;

/// How long a connected voter may take to store the entries that the leader had at the check.
const STORED_WITHIN: Duration = Duration::from_secs(2);

/// How often such a voter is asked again.
const ASK_EVERY: Duration = Duration::from_millis(20);

/// Checks that a majority of the voters is live both after a change and before it, since a joint
/// configuration needs both. The error is a message for the operator.
pub(crate) async fn check(
    core: &Core,
    change: ChangeMembers<u64, NodeAddress>,
) -> Result<(), String> {
    if Bug::MajorityNotChecked.is_planted() {
        return Ok(());
    }
    let before: Membership<u64, NodeAddress> =
        core.metrics.borrow_watched().membership_config.membership().clone();
    let after = change.apply(&before, true).map_err(|error| error.to_string())?;
    let sets = [after.get_joint_config().as_slice(), before.get_joint_config().as_slice()].concat();
    let mut answers = FuturesUnordered::new();
    for (&node, address) in after.nodes() {
        if sets.iter().any(|voters| voters.contains(&node)) {
            answers.push(async move { is_live(core, node, address).await.then_some(node) });
        }
    }
    let mut live = BTreeSet::new();
    for voters in &sets {
        while voters.intersection(&live).count() <= voters.len() / 2 {
            let Some(answer) = answers.next().await else { return Err(refusal(voters, &live)) };
            live.extend(answer);
        }
    }
    Ok(())
}

/// Whether a node would help to commit entries at this address.
async fn is_live(core: &Core, node: u64, address: &NodeAddress) -> bool {
    if node == core.config.node.0 {
        return address.peer == core.config.address.peer;
    }
    let (at, within) = (At::member(node, address), core.config.connect_wait() + STORED_WITHIN);
    if core.address_of(node).is_some_and(|known| known.peer != address.peer) {
        // A node that has moved gets no entries until this change is made.
        return core.peers.answers(at, None, within).await;
    }
    tokio::time::timeout(within, stores_entries(core, at)).await.unwrap_or(false)
}

/// An answer is not enough, because the node's disk may hang. Health is too much to ask, because a
/// node that is out of service still votes and stores entries.
async fn stores_entries(core: &Core, at: At<'_>) -> bool {
    let last = core.last_log().0;
    let Ok(mut client) = core.peers.client(at, Purpose::Urgent) else { return false };
    while let Ok(reply) = client.probe(ProbeRequest::default()).await {
        if core.leading_term().is_none() {
            // Only the leader knows what a node has stored.
            return reply.get_ref().healthy;
        }
        if core.matched(at.node) >= Some(last) {
            return true;
        }
        tokio::time::sleep(ASK_EVERY).await;
    }
    false
}

fn refusal(voters: &BTreeSet<u64>, live: &BTreeSet<u64>) -> String {
    let missing: Vec<String> = voters.difference(live).map(|node| format!("node {node}")).collect();
    format!(
        "this change would leave no live majority: it needs {} of {} voters (down or behind: {}); \
         first bring those nodes back, or remove them",
        voters.len() / 2 + 1,
        voters.len(),
        missing.join(", ")
    )
}
