//! Finds a way to a member that does not answer directly, but through a third one.
//!
//! Promise: a detour is taken only after it has worked while the direct way failed, and is given up
//! once that works steadily again. Invariant: a detour is another network path and nothing more:
//! who calls whom, and what Raft concludes from an answer, is the same.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use cluster_log::Warning;
use futures::future::{join, join_all};
use types::NodeId;

use crate::peers::connections::{At, Via};
use crate::raft::types::NodeAddress;
use crate::shared::Core;

/// How often members are checked for one that does not answer.
const LOOK_EVERY: Duration = Duration::from_millis(200);

/// The additional delay after ways were tried.
const REST: Duration = Duration::from_millis(500);

/// The shortest time-out for trying a way, with its new connections.
const TRY_WITHIN_MIN: Duration = Duration::from_secs(1);

/// The direct way must work this many times in a row before a working detour is given up.
const TRIES_STEADY: u32 = 4;

/// The tries of the ways to one member.
#[derive(Default)]
struct Tries {
    /// All of them; selects the next relay.
    count: usize,
    /// Those in a row in which the direct way worked.
    direct: u32,
}

/// Runs until the node stops.
pub(crate) async fn run(core: Arc<Core>) {
    let mut tries: BTreeMap<u64, Tries> = BTreeMap::new();
    loop {
        tokio::time::sleep(LOOK_EVERY).await;
        let members = core.other_members();
        core.peers.keep_ways(|node| members.contains_key(&node));
        let is_direct = |node: &u64| !core.look.is_lost(*node) && core.peers.via(*node).is_none();
        let (direct, others): (Vec<u64>, Vec<u64>) = members.keys().copied().partition(is_direct);
        tries.retain(|node, _| others.contains(node));
        if others.is_empty() {
            continue;
        }
        for node in others {
            tries.entry(node).or_default();
        }
        let each = tries.iter_mut().map(|(node, tries)| {
            let relay = tries.count.checked_rem(direct.len()).map(|at| direct[at]);
            let via = relay.map(|node| Via { node, at: members[&node].clone() });
            try_ways(&core, *node, &members[node], via, tries)
        });
        join_all(each).await;
        tokio::time::sleep(REST).await;
    }
}

async fn try_ways(core: &Core, node: u64, at: &NodeAddress, via: Option<Via>, tries: &mut Tries) {
    let (is_lost, was) = (core.look.is_lost(node), core.peers.via(node));
    let via = via.filter(|_| is_lost);
    if via.is_none() && was.is_none() {
        return;
    }
    let within = (core.config.lease() / 2).max(TRY_WITHIN_MIN);
    let answers = |via| core.peers.answers(At::member(node, at), via, within);
    let relayed = async { via.is_some() && answers(via.clone()).await };
    let (is_direct, is_relayed) = join(answers(None), relayed).await;
    tries.count += 1;
    tries.direct = if is_direct { tries.direct + 1 } else { 0 };
    match via {
        _ if is_direct && was.is_some() && (is_lost || tries.direct >= TRIES_STEADY) => {
            tracing::info!("node {node} is reached directly again");
            core.peers.set_via(node, None);
        }
        Some(via) if is_relayed && !is_direct => {
            if was != Some(via.node) {
                tracing::warn!("node {node} is reached only through node {}", via.node);
            }
            core.peers.set_via(node, Some(via));
        }
        _ => return,
    }
    core.probe(node).await;
}

/// The node through which a member answers, if it answers only by a detour.
pub(crate) fn relay_of(core: &Core, node: u64) -> Option<u64> {
    core.peers.via(node).filter(|_| !core.look.is_lost(node))
}

/// A warning for each member that answers by a detour.
pub(crate) fn warnings(core: &Core) -> impl Iterator<Item = Warning> {
    core.other_members().into_keys().filter_map(|node| {
        let via = relay_of(core, node)?;
        let message = format!(
            "the queried node reaches it only through node {via}; check the network between the two"
        );
        Some(Warning {
            code: "link_down",
            is_only_advice: false,
            node: Some(NodeId(node)),
            message,
        })
    })
}
