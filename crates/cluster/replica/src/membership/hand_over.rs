//! Leadership transfer: to a given voter, or to the best one.
//!
//! Promise: whatever the outcome of a transfer, this node leads and writes, or another one can.
//! Invariant: Raft is asked for a transfer only to a node that is up to date and has just said
//! that it is ready to lead: from then on Raft writes nothing more and sends no heartbeats until
//! the next election.

use std::time::{Duration, Instant};

use cluster_log::ChangeError;
use openraft::raft::VoteRequest;
use types::LogIndex;

use crate::membership::members::{refused, wait_caught_up};
use crate::membership::priority::best;
use crate::raft::types::{LogId, Vote};
use crate::route::Route;
use crate::shared::{Core, HandingOver};

/// How long a node that has caught up may take to become ready to lead: it may have just started.
const READY_WITHIN: Duration = Duration::from_secs(5);

/// Who wants a change. Only an operator's transfer suspends priorities.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Initiator {
    Operator,
    Cluster,
}

/// Transfers leadership to the given voter, or to the best one, or the next best if that fails.
pub(crate) async fn transfer(
    core: &Core,
    to: Option<u64>,
    by: Initiator,
) -> Result<LogIndex, ChangeError> {
    let own = core.config.node.0;
    let voters = core.voters();
    if let Some(to) = to {
        if to == own {
            if by == Initiator::Operator {
                core.choose_leader(own);
            }
            return Ok(core.last_log());
        }
        if core.address_of(to).is_none() {
            return Err(refused(format!("node {to} is not a member")));
        }
        if !voters.contains(&to) {
            return Err(refused(format!("node {to} is not a voter; promote it first")));
        }
    }
    let mut candidates = match to {
        Some(to) => vec![to],
        None => best(core),
    };
    candidates.retain(|node| *node != own);
    // Voters that are not ready come last, since they have to be waited for.
    let rank = |node: &u64| (!core.is_ready_to_lead(*node), core.look.is_new(*node));
    candidates.sort_by_cached_key(rank);
    if candidates.len() > 1 {
        for node in &candidates {
            if core.confirms_ready_to_lead(*node).await {
                break;
            }
        }
        candidates.sort_by_cached_key(rank);
    }
    if candidates.is_empty() {
        return Err(refused("there is no other voter"));
    }
    let mut last = ChangeError::NoLeader;
    for node in candidates {
        match hand_over(core, node, by).await {
            Ok(()) => return Ok(core.last_log()),
            Err(error) => {
                tracing::warn!(node, %error, "leadership transfer failed");
                last = error;
            }
        }
        if !core.route.now().is_some_and(Route::is_here) {
            break;
        }
    }
    Err(last)
}

/// Transfers leadership to a voter that is ready. Once Raft is asked this node writes nothing more,
/// and Raft does not revert that: if nobody has taken over in time, an election decides.
pub(crate) async fn hand_over(core: &Core, to: u64, by: Initiator) -> Result<(), ChangeError> {
    let handed = hand_over_now(core, to, by).await;
    core.meters.transferred(handed.is_ok());
    handed
}

async fn hand_over_now(core: &Core, to: u64, by: Initiator) -> Result<(), ChangeError> {
    wait_ready_to_lead(core, to).await?;
    if by == Initiator::Operator {
        core.choose_leader(to);
        // The next leader learns of the choice before it leads, since this node may stop at once.
        core.probe(to).await;
    }
    let began = core.route.now();
    let ends = ask_to_lead(core, to).await?;
    while Instant::now() <= ends {
        let now = core.route.now();
        if now.is_some() && now != began {
            return match now {
                Some(route) if route.leader == to => Ok(()),
                Some(route) if route.is_here() => break,
                Some(route) => Err(refused(format!("node {} leads instead", route.leader))),
                None => Err(ChangeError::NoLeader),
            };
        }
        // The next leader cannot call this node, which learns of it only from a refused pre-vote.
        if core.is_unreachable() && core.saved_vote().leader_id.node_id == to {
            return Ok(());
        }
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
    end_handing_over(core).await;
    Err(ChangeError::Unknown(format!(
        "node {to} did not take over in time, so an election decides who leads"
    )))
}

/// Asks Raft for the transfer. Returns the deadline after which it is given up.
pub(crate) async fn ask_to_lead(core: &Core, to: u64) -> Result<Instant, ChangeError> {
    let ends = Instant::now() + 4 * core.config.lease() + Duration::from_secs(1);
    // Set before it begins: the caller may be cancelled in the middle of it.
    let route = core.route.now();
    *core.handing_over.lock() = route.map(|route| HandingOver { route, to, ends });
    let asked = core.raft.trigger().transfer_leader(to).await;
    asked.map(|()| ends).map_err(|error| ChangeError::Unknown(error.to_string()))
}

/// Makes sure that a failed transfer does not leave a leader that writes nothing. Raft ends that
/// state itself only if this node may campaign and wins a pre-vote.
pub(crate) async fn end_handing_over(core: &Core) {
    let failed = {
        let mut open = core.handing_over.lock();
        let is_over = open.is_some_and(|HandingOver { route, ends, .. }| {
            Instant::now() > ends || core.route.now().is_some_and(|now| now != route)
        });
        let over = if is_over { open.take() } else { None };
        over.filter(|over| core.route.now() == Some(over.route))
    };
    if let Some(HandingOver { to, .. }) = failed {
        give_up_place(core, to).await;
    }
}

/// Ends the term of this leader after a failed transfer. Its vote in the next term goes to the
/// intended leader, as if that had asked for it; so this node becomes a follower, and stands for
/// election like the others.
async fn give_up_place(core: &Core, to: u64) {
    let Ok(vote) = core.raft.with_raft_state(|state| *state.vote_ref()).await else { return };
    if !vote.committed || vote.leader_id.node_id != core.config.node.0 {
        return;
    }
    // The last entry of a leader is its own.
    let last_log_id = Some(LogId { leader_id: vote.leader_id, index: core.last_log().0 });
    let mut next = Vote { committed: false, ..vote };
    next.leader_id.term += 1;
    next.leader_id.node_id = to;
    let request = VoteRequest { vote: next, last_log_id, leadership_transfer_from: Some(vote) };
    match core.raft.vote(request).await {
        Ok(_) => tracing::warn!(to, "leadership transfer failed; this node stepped down"),
        Err(error) => tracing::warn!(%error, "leadership transfer failed, and raft has stopped"),
    }
}

async fn wait_ready_to_lead(core: &Core, node: u64) -> Result<(), ChangeError> {
    wait_caught_up(core, node).await?;
    let ends = Instant::now() + READY_WITHIN;
    while !core.confirms_ready_to_lead(node).await {
        if Instant::now() > ends {
            return Err(refused(format!(
                "node {node} must not lead now: it is down, stopping or has just started, its \
                 clock is off, its links to a majority are down, or the feature level is too low \
                 for its build; see its status and its log"
            )));
        }
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    Ok(())
}

impl Core {
    /// Whether it has caught up and may lead.
    pub(crate) fn is_ready_to_lead(&self, node: u64) -> bool {
        self.look.current(node).is_some_and(|seen| seen.may_lead) && self.has_caught_up(node)
    }

    /// The same by its own word now: since the last probe it may have begun to stop, or died.
    pub(crate) async fn confirms_ready_to_lead(&self, node: u64) -> bool {
        if self.is_ready_to_lead(node) {
            self.probe(node).await;
        }
        self.is_ready_to_lead(node)
    }
}
