//! Changes of the cluster, join tokens and backups.
//!
//! Promise: each is in the audit log before it takes effect. A retry with the same
//! `Idempotency-Key` is not recorded again, and applies the change if that has not happened yet.

use std::time::Duration;

use api::{Field, JoinTokenRequest, NodeRequest, RaiseLevelRequest, TransferLeaderRequest, field};
use cluster_log::{Change, ReadPoint};
use gate::{ChangedCluster, ErrorCode};
use ledger::forms::{Reply, RequestKey};
use types::limits::{JOIN_TOKEN_MS_DEFAULT, JOIN_TOKEN_MS_MAX};
use types::{NodeId, Role};

use crate::access::permission::{Permission, Scope};
use crate::operation::{Operation, post};
use crate::people::grants::read_until;
use crate::request::body::{Json, JsonBody};
use crate::request::call::Authed;
use crate::request::fields::{Fields, Whole};
use crate::request::request_key::request_key;
use crate::response::answer::{Answer, Answered};
use crate::response::problem::Problem;
use crate::response::refusals::not_accepted;
use crate::response::times::iso;
use crate::state::App;

const OPERATE: Permission = Permission::role(
    Role::may_operate,
    "changing the cluster needs a key of role operator or admin of namespace default",
)
.on(Scope::Cluster);
const RAISE: Permission = Permission::role(
    Role::may_administer,
    "raising the feature level needs a key of role admin of namespace default",
)
.on(Scope::Cluster);

pub(crate) fn operations() -> Vec<Operation> {
    vec![
        post("promoteNode", "/v1/cluster/promote", OPERATE, promote)
            .summary("Promote a learner to a voting node")
            .at_any_level(),
        post("demoteNode", "/v1/cluster/demote", OPERATE, demote)
            .summary("Demote a voter to a non-voting learner")
            .at_any_level(),
        post("removeNode", "/v1/cluster/remove", OPERATE, remove)
            .summary("Remove a node permanently")
            .at_any_level(),
        post("transferLeader", "/v1/cluster/transfer-leader", OPERATE, transfer_leader)
            .summary("Transfer leadership to another voter")
            .at_any_level(),
        post("raiseFeatureLevel", "/v1/cluster/raise-level", RAISE, raise_level)
            .summary("Raise the feature level")
            .at_any_level(),
        post("confirmTime", "/v1/cluster/confirm-time", OPERATE, confirm_time)
            .summary("Move log time forward"),
        post("createBackup", "/v1/cluster/backup", OPERATE, backup)
            .summary("Write a backup on this node")
            .at_any_level(),
        post("rotateStorageKeys", "/v1/cluster/rotate-storage-keys", OPERATE, rotate_storage_keys)
            .summary("Make every node encrypt its data with new keys"),
        post("endPrecaution", "/v1/cluster/end-precaution", OPERATE, end_precaution)
            .summary("Stop holding intents as a precaution after a restore"),
        post("createJoinToken", "/v1/cluster/join-token", OPERATE, join_token)
            .summary("Issue a join token")
            .at_any_level(),
    ]
}

async fn promote(call: Authed, body: Json<NodeRequest>) -> Answered<api::ClusterChanged> {
    of_a_node(call, body.0, "promote", Change::Promote).await
}

async fn demote(call: Authed, body: Json<NodeRequest>) -> Answered<api::ClusterChanged> {
    of_a_node(call, body.0, "demote", Change::Demote).await
}

async fn remove(call: Authed, body: Json<NodeRequest>) -> Answered<api::ClusterChanged> {
    of_a_node(call, body.0, "remove", Change::Remove).await
}

async fn of_a_node(
    call: Authed,
    body: JsonBody,
    word: &str,
    change: impl Fn(NodeId) -> Change,
) -> Answered<api::ClusterChanged> {
    let (key, mut fields) = (request_key(&call, &body)?, Fields::of(body.value));
    let node = node(&mut fields, field!(NodeRequest, node))?;
    fields.nothing_else(&[])?;
    let node = node.ok_or_else(no_node)?;
    made(&call, word, Some(node), change(node), key).await
}

async fn transfer_leader(
    call: Authed,
    Json(body, _): Json<TransferLeaderRequest>,
) -> Answered<api::ClusterChanged> {
    let (key, mut fields) = (request_key(&call, &body)?, Fields::of(body.value));
    let node = node(&mut fields, field!(TransferLeaderRequest, node))?;
    fields.nothing_else(&[])?;
    made(&call, "transfer_leader", node, Change::TransferLeader(node), key).await
}

async fn confirm_time(
    call: Authed,
    Json(body, _): Json<api::ConfirmTimeRequest>,
) -> Answered<api::ClusterChanged> {
    let (key, mut fields) = (request_key(&call, &body)?, Fields::of(body.value));
    let time = read_until(&mut fields, field!(api::ConfirmTimeRequest, time))?;
    fields.nothing_else(&[])?;
    let answer = call.app.gate.confirm_time(&call.caller, time, key).await?;
    changed(&call.app, "confirm_time", None, &ChangedCluster { index: answer.index, answer })
}

async fn raise_level(
    call: Authed,
    Json(body, _): Json<RaiseLevelRequest>,
) -> Answered<api::RaisedLevel> {
    let (key, mut fields) = (request_key(&call, &body)?, Fields::of(body.value));
    let wanted = fields.whole(field!(RaiseLevelRequest, level), u64::from(u32::MAX))?;
    fields.nothing_else(&[])?;
    let wanted = wanted.and_then(|level| u32::try_from(level).ok());
    let (active, _) = call.read(|state, _, _| Ok(ledger::query::feature_level(state)?)).await?;
    let level = call.app.gate.level_to_raise_to(wanted, active);
    let level = level.map_err(|why| Problem::new(ErrorCode::InvalidFeatureLevel, why))?;
    let answer = call.app.gate.raise_feature_level(&call.caller, level, key).await?;
    let Reply::Done = answer.unwrapped().0 else { return Err(not_accepted(&answer)) };
    let body = api::RaisedLevel {
        change: "raise_level".into(),
        feature_level: level,
        index: answer.index.0,
    };
    Ok(Answer::ok(&body).committed(&answer))
}

async fn rotate_storage_keys(
    call: Authed,
    body: Json<api::Empty>,
) -> Answered<api::ClusterChanged> {
    let key = request_key(&call, &body.0)?;
    body.read(&[])?;
    if let Some(message) = call.app.gate.unfinished_key_replacement() {
        return Err(Problem::new(ErrorCode::ClusterChangeRefused, message));
    }
    let answer = call.app.gate.rotate_storage_keys(&call.caller, key).await?;
    changed(&call.app, "rotate_storage_keys", None, &ChangedCluster { index: answer.index, answer })
}

async fn end_precaution(call: Authed, body: Json<api::Empty>) -> Answered<api::ClusterChanged> {
    let key = request_key(&call, &body.0)?;
    body.read(&[])?;
    let answer = call.app.gate.end_precaution(&call.caller, key).await?;
    changed(&call.app, "end_precaution", None, &ChangedCluster { index: answer.index, answer })
}

async fn join_token(
    call: Authed,
    Json(body, _): Json<JoinTokenRequest>,
) -> Answered<api::JoinToken> {
    let (key, mut fields) = (request_key(&call, &body)?, Fields::of(body.value));
    let seconds =
        fields.whole(field!(JoinTokenRequest, valid_seconds), JOIN_TOKEN_MS_MAX / 1_000)?;
    fields.nothing_else(&[])?;
    let seconds = seconds.unwrap_or(JOIN_TOKEN_MS_DEFAULT / 1_000);
    if seconds == 0 {
        let message = "expected 1 or more";
        return Err(Problem::invalid(field!(JoinTokenRequest, valid_seconds), message));
    }
    let made = call.app.gate.join_token(&call.caller, Duration::from_secs(seconds), key).await?;
    let Some(token) = &made.token else { return Err(not_accepted(&made.answer)) };
    let body = api::JoinToken {
        token: token.token.clone(),
        expires_at: iso(token.expires_at),
        cluster_id: token.cluster_id.clone(),
        index: made.answer.index.0,
    };
    Ok(Answer::ok(&body).committed(&made.answer))
}

async fn backup(call: Authed, body: Json<api::Empty>) -> Answered<api::Backup> {
    let key = request_key(&call, &body.0)?;
    body.read(&[])?;
    let made = call.app.gate.back_up(&call.caller, key).await?;
    let Some(backup) = &made.backup else { return Err(not_accepted(&made.answer)) };
    let body = api::Backup {
        path: backup.path.display().to_string(),
        node_id: call.app.gate.log().status().node.0,
        index: backup.index.0,
        state_hash: backup.state_hash.to_string(),
        tree_size: backup.tree_size,
        tree_root: backup.tree_root.to_string(),
        checkpoint: backup.head.clone(),
    };
    Ok(Answer::ok(&body).committed(&made.answer))
}

fn node(fields: &mut Fields, field: Field<impl Whole>) -> Result<Option<NodeId>, Problem> {
    match fields.whole(field, u64::MAX)? {
        Some(0) => Err(no_node()),
        node => Ok(node.map(NodeId)),
    }
}

fn no_node() -> Problem {
    Problem::invalid(field!(NodeRequest, node), "expected the id of a node, a whole number from 1")
}

async fn made(
    call: &Authed,
    word: &str,
    node: Option<NodeId>,
    change: Change,
    key: Option<RequestKey>,
) -> Answered<api::ClusterChanged> {
    changed(&call.app, word, node, &call.app.gate.change_cluster(&call.caller, change, key).await?)
}

fn changed(
    app: &App,
    word: &str,
    node: Option<NodeId>,
    made: &ChangedCluster,
) -> Answered<api::ClusterChanged> {
    let Reply::Done = made.answer.unwrapped().0 else { return Err(not_accepted(&made.answer)) };
    let leader = app.gate.log().status().leader;
    let body = api::ClusterChanged {
        change: word.into(),
        node: node.map(|node| node.0),
        leader_id: leader.map(|leader| leader.0),
        index: made.index.0,
    };
    let point = ReadPoint { index: made.index, term: made.answer.term };
    Ok(Answer::ok(&body).committed(&made.answer).at(point))
}
