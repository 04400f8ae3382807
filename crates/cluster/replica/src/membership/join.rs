//! A new node asks to join, and the leader admits it.
//!
//! Promise: a repeated request admits it once; a node that lost its data is never taken for the old
//! one. Invariant: a new node starts as a learner, and votes for nothing that it does not have.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use cluster_keys::join_token;
use cluster_log::{ProposeError, Reach};
use ledger::forms::cluster::{ChangeCluster, NewNode};
use ledger::forms::{Command, Envelope};
use ledger::query;
use openraft::ChangeMembers;
use openraft::async_runtime::watch::WatchReceiver as _;
use proto::peer::join_reply::Reply;
use proto::peer::{JoinReply, JoinRequest, Joined, Leader};
use tonic::{Code, Status};
use types::codec::encode;
use types::{NamespaceId, NodeId};

use crate::config::JoinPlan;
use crate::membership::members;
use crate::peers::connections::{At, Purpose};
use crate::raft::types::NodeAddress;
use crate::route::Route;
use crate::shared::Core;

/// Delay between two requests.
const REST: Duration = Duration::from_millis(200);

/// An admitted node learns of it within this time, unless the leader was lost meanwhile or it needs
/// a snapshot first; then it asks again, which changes nothing if it is a member.
const HEARD_WITHIN: Duration = Duration::from_secs(5);

/// Delay before changed details of this node are sent again.
const TELL_EVERY: Duration = Duration::from_secs(1);

/// Time-out for one request.
const ANSWER_WITHIN: Duration = Duration::from_secs(5);

/// Logged once.
const ADMITTED: &str = "admitted; catching up";

/// Asks until this node is a member of the cluster. Stops the node if it is refused. A former
/// member asks only if it does not find itself in the membership.
pub(crate) async fn run(core: Arc<Core>, plan: JoinPlan, was_there: bool) {
    let mut told = String::new();
    let mut first = None;
    if was_there && core.is_member_within(HEARD_WITHIN).await {
        return;
    }
    loop {
        let own = core.config.node.0;
        let hint: Option<(u64, String)> = first.take();
        let listed = plan.ask.iter().map(|(node, peer)| (*node, peer.clone()));
        for (node, peer) in hint.into_iter().chain(listed).filter(|(node, _)| *node != own) {
            match ask(&core, At { node, address: &peer, data: None }, &plan.token).await {
                Ok(Reply::Joined(Joined {})) => {
                    if told != ADMITTED {
                        tracing::info!(asked = node, "{ADMITTED}");
                        ADMITTED.clone_into(&mut told);
                    }
                    // Only a committed membership counts: an admission may be lost with the leader
                    // that made it.
                    if core.is_member_within(HEARD_WITHIN).await {
                        return;
                    }
                    break;
                }
                Ok(Reply::Ask(Leader { node, peer })) => {
                    first = Some((node, peer));
                    break;
                }
                Err(status) if is_final(status.code()) => {
                    return core.fail(refusal(&core, &status));
                }
                Err(status) => {
                    let text = format!("node {node} at {peer}: {}", status.message());
                    if told != text {
                        tracing::warn!(why = text, "not admitted yet; retrying");
                        told = text;
                    }
                }
            }
        }
        if core.is_member_within(REST).await {
            return;
        }
    }
}

/// If the configured address, region or priority of a member differs from the membership, sends it
/// to the others until they know it.
///
/// A member that is behind sends it too. Its own membership may be out of date, while the
/// leader calls an address that the member had in between.
pub(crate) async fn keep_known(core: Arc<Core>) {
    let own = core.config.node.0;
    let mut told = false;
    loop {
        let known = core.address_of(own);
        // A node that is not a member yet sends all of that when it joins.
        if let Some(known) = known {
            let differs = !is_as_known(&known, &core.config.address);
            let is_refused = (differs || core.is_behind()) && !tell(&core).await;
            if is_refused && differs && !told {
                tracing::warn!("the others do not know the new address, region or priority yet");
                told = true;
            }
        }
        tokio::time::sleep(TELL_EVERY).await;
    }
}

/// Compares what a new configuration may change. An entry for other data is not this node's to
/// update.
fn is_as_known(known: &NodeAddress, own: &NodeAddress) -> bool {
    let same = NodeAddress { shall_vote: known.shall_vote, ..own.clone() };
    known.incarnation != own.incarnation || *known == same
}

/// Sends this node's details to the leader, whichever node that is: calls from others to an old
/// address do not arrive. Returns whether they were accepted.
async fn tell(core: &Core) -> bool {
    if core.route.now().is_some_and(Route::is_here) {
        return take_in(core, core.config.node.0, request(core, "")).await.is_ok();
    }
    for (node, address) in core.other_members() {
        if matches!(ask(core, At::member(node, &address), "").await, Ok(Reply::Joined(Joined {}))) {
            return true;
        }
    }
    false
}

/// Why this node cannot join.
fn refusal(core: &Core, status: &Status) -> String {
    // This node has checked the format of its token, so the leader has not seen the token.
    let is_unknown = status.message().starts_with("this is not a join token");
    let why = if core.config.joins_as_learner && is_unknown {
        "the leader runs a release without `cluster.join.learner`; upgrade the cluster first"
    } else {
        status.message()
    };
    format!("the cluster refused to admit it: {why}")
}

/// Whether a retry would get the same answer.
fn is_final(code: Code) -> bool {
    matches!(code, Code::PermissionDenied | Code::AlreadyExists | Code::InvalidArgument)
}

async fn ask(core: &Core, at: At<'_>, token: &str) -> Result<Reply, Status> {
    let mut client = core.peers.client(at, Purpose::Urgent)?;
    let asking = client.join(request(core, token));
    let late = |_| Status::deadline_exceeded("no answer in time");
    let reply = tokio::time::timeout(ANSWER_WITHIN, asking).await.map_err(late)??;
    reply.into_inner().reply.ok_or_else(|| Status::internal("an empty answer"))
}

/// The details of this node.
fn request(core: &Core, token: &str) -> JoinRequest {
    let NodeAddress { http, peer, region, priority, incarnation, .. } = core.config.address.clone();
    let incarnation = incarnation.to_vec().into();
    let (token, learner_token) =
        if core.config.joins_as_learner { ("", token) } else { (token, "") };
    let (token, learner_token) = (token.to_owned(), learner_token.to_owned());
    JoinRequest { incarnation, http, peer, region, priority, token, learner_token }
}

/// Admits a node, if this one leads.
pub(crate) async fn take_in(
    core: &Core,
    node: u64,
    request: JoinRequest,
) -> Result<JoinReply, Status> {
    let route = core.route.now().ok_or_else(|| Status::unavailable("no leader is known"))?;
    if !route.is_here() {
        return Ok(JoinReply { reply: Some(Reply::Ask(leader_of(core, route)?)) });
    }
    let now = core.leader_time().ok_or_else(|| Status::unavailable("no leader is known"))?;
    let incarnation = request.incarnation.as_ref().try_into();
    let incarnation: [u8; 16] =
        incarnation.map_err(|_| Status::invalid_argument("no incarnation"))?;
    // A member needs no token any more.
    let is_in = core.address_of(node).is_some_and(|known| known.incarnation == incarnation);
    let shall_vote = request.learner_token.is_empty();
    if !is_in {
        let token = if shall_vote { &request.token } else { &request.learner_token };
        join_token::check(&core.config.data_key, &core.cluster_id, token, now)
            .map_err(|error| Status::permission_denied(error.to_string()))?;
    }
    let JoinRequest { http, peer, region, priority, .. } = request;
    let wanted = NodeAddress { http, peer, region, priority, incarnation, shall_vote };
    let _one = core.changing.lock().await;
    match core.address_of(node) {
        Some(known) if known.incarnation != incarnation => {
            return Err(Status::already_exists(format!(
                "node {node} is a member with other data; a node that lost its data joins under a \
                 new id, and then the old one is removed"
            )));
        }
        Some(known) => {
            let wanted = NodeAddress { shall_vote: known.shall_vote, ..wanted };
            if known != wanted {
                let nodes = BTreeMap::from([(node, wanted)]);
                members::apply(core, ChangeMembers::SetNodes(nodes)).await?;
            }
        }
        None => {
            core.must_be_made()?;
            core.admit(node, incarnation).await?;
            tracing::info!(node, "joins as a learner");
            let nodes = BTreeMap::from([(node, wanted)]);
            members::apply(core, ChangeMembers::AddNodes(nodes)).await?;
        }
    }
    Ok(JoinReply { reply: Some(Reply::Joined(Joined {})) })
}

fn leader_of(core: &Core, route: Route) -> Result<Leader, Status> {
    let address = core.address_of(route.leader);
    let NodeAddress { peer, .. } =
        address.ok_or_else(|| Status::unavailable("no leader is known"))?;
    Ok(Leader { node: route.leader, peer })
}

impl Core {
    /// The voters of the current membership, or of the one that is being committed.
    pub(crate) fn voters(&self) -> Vec<u64> {
        let metrics = self.metrics.borrow_watched();
        metrics.membership_config.membership().voter_ids().collect()
    }
}

impl Core {
    /// Waits at most this long until the committed membership has this node.
    async fn is_member_within(&self, wait: Duration) -> bool {
        let own = self.config.node.0;
        let mut metrics = self.raft.metrics();
        let is_in = metrics.wait_until(|metrics| {
            metrics.committed_membership_config.membership().get_node(&own).is_some()
        });
        tokio::time::timeout(wait, is_in).await.is_ok_and(|seen| seen.is_ok())
    }

    /// The creation of the cluster comes first in the audit trail.
    fn must_be_made(&self) -> Result<(), Status> {
        let failed = |error: &dyn std::fmt::Display| Status::unavailable(error.to_string());
        let made = self.state.with_view(|view, _| query::cluster(view));
        match made.map_err(|error| failed(&error))?.map_err(|error| failed(&error))? {
            Some(_) => Ok(()),
            None => Err(Status::unavailable("the cluster is not created yet; try again")),
        }
    }

    /// Records the new node in the ledger: an id is never reused. A repeated request records it
    /// once.
    async fn admit(&self, node: u64, incarnation: [u8; 16]) -> Result<(), Status> {
        let admit = ChangeCluster::Admit(NewNode { id: NodeId(node), incarnation });
        let envelope = Envelope {
            request: cluster_keys::random(),
            credential: None,
            namespace: NamespaceId::DEFAULT,
            request_key: None,
            command: Command::ChangeCluster(admit),
        };
        let later = |error: ProposeError| Status::unavailable(error.to_string());
        let answer = self.queue.push(encode(&envelope), Reach::Leader).map_err(later)?;
        let answer = tokio::time::timeout(ANSWER_WITHIN, answer).await;
        let committed = match answer {
            Ok(Ok(committed)) => committed.map_err(later)?,
            Ok(Err(_)) | Err(_) => return Err(later(ProposeError::Unknown)),
        };
        match committed.reply {
            ledger::forms::Reply::Done => Ok(()),
            ledger::forms::Reply::Refused(refusal) => {
                Err(Status::already_exists(refusal.to_string()))
            }
            other => Err(Status::internal(format!("an answer of another command: {other:?}"))),
        }
    }
}
