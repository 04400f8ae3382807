//! Voters and leaders: changes by an operator, and those that the leader makes by itself.
//!
//! Promise: a change is answered when it is committed; one change at a time. Invariant: a node
//! votes only once it has nearly caught up, and leadership goes only to a voter that has.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use cluster_log::{Change, ChangeError};
use openraft::ChangeMembers;
use openraft::async_runtime::watch::WatchReceiver as _;
use openraft::errors::{ClientWriteError, RaftError};
use proto::peer::ChangeRequest;
use proto::peer::change_request::Change as Wire;
use tonic::{Code, Status};
use types::{LogIndex, NodeId};

use crate::membership::hand_over::{Initiator, end_handing_over, transfer};
use crate::membership::majority;
use crate::membership::priority::LeaderPlacement;
use crate::peers::connections::{At, Purpose, was_not_sent};
use crate::raft::types::NodeAddress;
use crate::route::Route;
use crate::shared::Core;

/// How often the leader checks for learners to promote and for a preferred leader.
const LOOK_EVERY: Duration = Duration::from_millis(200);

/// A node that is at most this many entries behind has caught up.
const BEHIND_MAX: u64 = 256;

/// How long a node may take to catch up when it is to be promoted now, or to lead.
const CATCH_UP_WITHIN: Duration = Duration::from_secs(10);

/// Time-out for the leader's answer to a forwarded change.
const ANSWER_WITHIN: Duration = Duration::from_secs(30);

type Members = ChangeMembers<u64, NodeAddress>;

pub(crate) fn refused(what: impl Into<String>) -> ChangeError {
    ChangeError::Refused(what.into())
}

/// Makes an operator's change, on this node if it leads, else on the one that does.
pub(crate) async fn change(core: &Core, change: Change) -> Result<LogIndex, ChangeError> {
    let target = match change {
        Change::Demote(node) | Change::Remove(node) => Some(node.0),
        Change::Promote(_) | Change::TransferLeader(_) => None,
    };
    if let Some(node) = target {
        // Before leadership is transferred in vain.
        check_removal(core, NodeId(node)).await?;
    }
    let ends = Instant::now() + core.config.leader_wait;
    loop {
        let Some(route) = core.route.now() else {
            if Instant::now() > ends {
                return Err(ChangeError::NoLeader);
            }
            tokio::time::sleep(LOOK_EVERY).await;
            continue;
        };
        // A leader that is to be removed or demoted transfers leadership first; the next one does
        // the rest.
        let makes_room = target == Some(route.leader) && core.voters().len() > 1;
        let (step, by) = if makes_room {
            (Change::TransferLeader(None), Initiator::Cluster)
        } else {
            (change, Initiator::Operator)
        };
        match at(core, route, step, by).await {
            Ok(_) if makes_room => {}
            Ok(index) => return Ok(index),
            Err(ChangeFailure::Because(error)) => return Err(error),
            // It has just lost leadership: look up the new leader.
            Err(ChangeFailure::LeadsNot) if Instant::now() > ends => {
                return Err(ChangeError::NoLeader);
            }
            Err(ChangeFailure::LeadsNot) => tokio::time::sleep(LOOK_EVERY).await,
        }
    }
}

/// Asks the leader whether a live majority would be left without a node's vote. Changes nothing.
pub(crate) async fn check_removal(core: &Core, node: NodeId) -> Result<(), ChangeError> {
    let ends = Instant::now() + core.config.leader_wait;
    loop {
        if let Some(route) = core.leader() {
            if route.is_here() {
                return check_removal_here(core, node).await;
            }
            let answer = ask(core, route, Wire::CheckRemoval(node.0), Initiator::Operator).await;
            let Err(status) = answer else { return Ok(()) };
            match status.code() {
                Code::FailedPrecondition => return Err(refused(status.message())),
                // The leader runs a release without this check.
                Code::InvalidArgument => return check_removal_here(core, node).await,
                _ => {}
            }
        }
        if Instant::now() > ends || core.is_cut_off() {
            return Err(ChangeError::NoLeader);
        }
        tokio::time::sleep(LOOK_EVERY).await;
    }
}

async fn check_removal_here(core: &Core, node: NodeId) -> Result<(), ChangeError> {
    last_voter(core, node)?;
    let change = ChangeMembers::RemoveVoters(BTreeSet::from([node.0]));
    majority::check(core, change).await.map_err(refused)
}

/// If this node leads, it transfers leadership to the given voter, or to the best one.
pub(crate) async fn make_room(core: &Core, to: Option<u64>) -> Result<(), ChangeError> {
    match change_here(core, Change::TransferLeader(to.map(NodeId)), Initiator::Cluster).await {
        Ok(_) | Err(ChangeFailure::LeadsNot) => Ok(()),
        Err(ChangeFailure::Because(error)) => Err(error),
    }
}

/// Why a change was not made where it was asked for.
enum ChangeFailure {
    /// That node does not lead, and did nothing: another one may be asked.
    LeadsNot,
    /// Any other reason.
    Because(ChangeError),
}

impl From<ChangeError> for ChangeFailure {
    fn from(error: ChangeError) -> Self {
        Self::Because(error)
    }
}

async fn at(
    core: &Core,
    route: Route,
    change: Change,
    by: Initiator,
) -> Result<LogIndex, ChangeFailure> {
    if route.is_here() {
        return change_here(core, change, by).await;
    }
    let wire = match change {
        Change::Promote(node) => Wire::Promote(node.0),
        Change::Demote(node) => Wire::Demote(node.0),
        Change::Remove(node) => Wire::Remove(node.0),
        Change::TransferLeader(node) => Wire::TransferLeader(node.map_or(0, |node| node.0)),
    };
    ask(core, route, wire, by).await.map_err(|status| match status.code() {
        Code::FailedPrecondition => refused(status.message()).into(),
        // The change was not begun, or did not even arrive.
        code if code == Code::Aborted || was_not_sent(&status) => ChangeFailure::LeadsNot,
        _ => ChangeError::Unknown(status.message().to_owned()).into(),
    })
}

/// Sends a request to the leader, which is another node.
async fn ask(core: &Core, route: Route, wire: Wire, by: Initiator) -> Result<LogIndex, Status> {
    let address = core.address_of(route.leader);
    let address = address.ok_or_else(|| Status::aborted("the leader's address is not known"))?;
    let mut client = core.peers.client(At::member(route.leader, &address), Purpose::Urgent)?;
    let automatic = by == Initiator::Cluster;
    let asked = client.change(ChangeRequest { change: Some(wire), automatic });
    let late = |_| Status::deadline_exceeded("the leader did not answer in time");
    let reply = tokio::time::timeout(ANSWER_WITHIN, asked).await.map_err(late)??;
    Ok(LogIndex(reply.into_inner().index))
}

/// A change that another node forwarded to this one, the leader.
pub(crate) async fn passed_on(core: &Core, request: ChangeRequest) -> Result<LogIndex, Status> {
    let node = |node: u64| NodeId(node);
    let change = match request.change {
        Some(Wire::Promote(id)) => Change::Promote(node(id)),
        Some(Wire::Demote(id)) => Change::Demote(node(id)),
        Some(Wire::Remove(id)) => Change::Remove(node(id)),
        Some(Wire::TransferLeader(0)) => Change::TransferLeader(None),
        Some(Wire::TransferLeader(id)) => Change::TransferLeader(Some(node(id))),
        Some(Wire::CheckRemoval(id)) => {
            let checked = check_removal_here(core, node(id)).await;
            checked.map_err(|error| Status::failed_precondition(error.to_string()))?;
            return Ok(core.last_log());
        }
        None => return Err(Status::invalid_argument("no change")),
    };
    let by = if request.automatic { Initiator::Cluster } else { Initiator::Operator };
    change_here(core, change, by).await.map_err(|error| match error {
        ChangeFailure::LeadsNot => Status::aborted("this node is not the leader"),
        ChangeFailure::Because(ChangeError::Refused(what)) => Status::failed_precondition(what),
        ChangeFailure::Because(other) => Status::unavailable(other.to_string()),
    })
}

async fn change_here(
    core: &Core,
    change: Change,
    by: Initiator,
) -> Result<LogIndex, ChangeFailure> {
    let _one = core.changing.lock().await;
    // The previous change may have been a transfer.
    if !core.route.now().is_some_and(Route::is_here) {
        return Err(ChangeFailure::LeadsNot);
    }
    Ok(make(core, change, by).await?)
}

async fn make(core: &Core, change: Change, by: Initiator) -> Result<LogIndex, ChangeError> {
    let unknown = |status: Status| match status.code() {
        Code::FailedPrecondition => refused(status.message()),
        _ => ChangeError::Unknown(status.message().to_owned()),
    };
    let member = |node: NodeId| {
        core.address_of(node.0).ok_or_else(|| refused(format!("node {node} is not a member")))
    };
    match change {
        Change::Promote(node) => {
            let address = member(node)?;
            if core.voters().contains(&node.0) {
                return Ok(core.last_log());
            }
            wait_caught_up(core, node.0).await?;
            promote(core, node.0, address).await.map_err(unknown)
        }
        Change::Demote(node) => {
            let address = member(node)?;
            last_voter(core, node)?;
            demote(core, node, address).await.map_err(unknown)
        }
        Change::Remove(node) => {
            let address = member(node)?;
            last_voter(core, node)?;
            if core.voters().contains(&node.0) {
                demote(core, node, address).await.map_err(unknown)?;
            }
            let ids = BTreeSet::from([node.0]);
            apply(core, ChangeMembers::RemoveNodes(ids)).await.map_err(unknown)
        }
        Change::TransferLeader(to) => transfer(core, to.map(|node| node.0), by).await,
    }
}

fn last_voter(core: &Core, node: NodeId) -> Result<(), ChangeError> {
    if core.voters() == [node.0] {
        return Err(refused(format!("node {node} is the only voter; promote another one first")));
    }
    Ok(())
}

async fn promote(core: &Core, node: u64, address: NodeAddress) -> Result<LogIndex, Status> {
    let address = NodeAddress { shall_vote: true, ..address };
    let steps = ChangeMembers::Batch(vec![
        ChangeMembers::SetNodes(BTreeMap::from([(node, address)])),
        ChangeMembers::AddVoterIds(BTreeSet::from([node])),
    ]);
    let index = apply(core, steps).await?;
    tracing::info!(node, "promoted to voter");
    Ok(index)
}

/// In one step, or the leader would promote it again.
async fn demote(core: &Core, node: NodeId, address: NodeAddress) -> Result<LogIndex, Status> {
    let address = NodeAddress { shall_vote: false, ..address };
    let steps = ChangeMembers::Batch(vec![
        ChangeMembers::SetNodes(BTreeMap::from([(node.0, address)])),
        ChangeMembers::RemoveVoters(BTreeSet::from([node.0])),
    ]);
    apply(core, steps).await
}

/// Changes the membership if that leaves a live majority, and waits until it is committed. Every
/// change goes through here.
pub(crate) async fn apply(core: &Core, change: Members) -> Result<LogIndex, Status> {
    until_term_is_committed(core).await?;
    majority::check(core, change.clone()).await.map_err(Status::failed_precondition)?;
    match core.raft.change_membership(change, true).await {
        Ok(done) => Ok(LogIndex(done.log_id.index)),
        Err(RaftError::APIError(ClientWriteError::ForwardToLeader(_))) => {
            Err(Status::unavailable("this node is no longer the leader"))
        }
        Err(RaftError::APIError(error)) => Err(Status::failed_precondition(error.to_string())),
        Err(RaftError::Fatal(error)) => Err(Status::unavailable(error.to_string())),
    }
}

/// Raft refuses changes until a new leader has committed its first entry.
async fn until_term_is_committed(core: &Core) -> Result<(), Status> {
    let mut metrics = core.raft.metrics();
    let committed = metrics.wait_until(|metrics| {
        metrics.local_committed.is_some_and(|id| id.leader_id.term == metrics.current_term)
    });
    match tokio::time::timeout(core.config.leader_wait, committed).await {
        Ok(Ok(_)) => Ok(()),
        Ok(Err(_)) | Err(_) => Err(Status::unavailable("the leader has not reached a majority")),
    }
}

pub(crate) async fn wait_caught_up(core: &Core, node: u64) -> Result<(), ChangeError> {
    let ends = Instant::now() + CATCH_UP_WITHIN;
    while !core.has_caught_up(node) {
        if Instant::now() > ends {
            let behind = core.last_log().0.saturating_sub(core.matched(node).unwrap_or(0));
            return Err(refused(format!(
                "node {node} is unavailable or {behind} entries behind; wait until it has caught up"
            )));
        }
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    Ok(())
}

impl Core {
    /// The last entry of this node's log.
    pub(crate) fn last_log(&self) -> LogIndex {
        LogIndex(self.metrics.borrow_watched().last_log_index.unwrap_or(0))
    }

    /// The last entry of a node's log that is known to match this leader's.
    pub(crate) fn matched(&self, node: u64) -> Option<u64> {
        let metrics = self.metrics.borrow_watched();
        metrics.replication.as_ref()?.get(&node)?.as_ref().map(|id| id.index)
    }

    pub(crate) fn has_caught_up(&self, node: u64) -> bool {
        // What a node has replicated does not show that it is still up.
        let is_there = self.look.current(node).is_some_and(|seen| seen.healthy);
        let matched = self.matched(node).filter(|_| is_there);
        matched.is_some_and(|index| self.last_log().0.saturating_sub(index) <= BEHIND_MAX)
    }
}

/// While this node leads: promotes learners that have caught up, and lets the preferred voter lead.
pub(crate) async fn run(core: Arc<Core>) {
    let mut stopping = core.stopping.subscribe();
    let mut place = LeaderPlacement::default();
    loop {
        tokio::select! {
            _ = stopping.wait_for(|stopping| *stopping) => return,
            () = tokio::time::sleep(LOOK_EVERY) => {}
        }
        end_handing_over(&core).await;
        if !core.leader().is_some_and(Route::is_here) {
            place.reset();
            continue;
        }
        // An operator's change has priority.
        let Ok(_one) = core.changing.try_lock() else { continue };
        finish_change(&core).await;
        promote_learners(&core).await;
        place.look(&core).await;
    }
}

/// Completes a change of the membership that its leader did not finish.
async fn finish_change(core: &Core) {
    let is_open = {
        let metrics = core.metrics.borrow_watched();
        metrics.membership_config.membership().get_joint_config().len() > 1
    };
    if is_open && let Err(status) = apply(core, ChangeMembers::AddVoterIds(BTreeSet::new())).await {
        tracing::warn!(why = status.message(), "membership change not complete yet");
    }
}

async fn promote_learners(core: &Core) {
    let voters = core.voters();
    let learners: Vec<(u64, NodeAddress)> = {
        let metrics = core.metrics.borrow_watched();
        let members = metrics.membership_config.membership();
        let nodes = members.nodes().map(|(id, node)| (*id, node.clone()));
        nodes.filter(|(id, node)| node.shall_vote && !voters.contains(id)).collect()
    };
    for (node, address) in learners {
        if core.has_caught_up(node)
            && let Err(status) = promote(core, node, address).await
        {
            tracing::warn!(node, why = status.message(), "learner not promoted yet");
        }
    }
}
