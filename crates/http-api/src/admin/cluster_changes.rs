//! Changes of the cluster, join tokens and backups.
//!
//! Promise: each is in the audit log before it takes effect. A retry with the same
//! `Idempotency-Key` is not recorded again, and applies the change if that has not happened yet.

use std::time::Duration;

use api::{Field, JoinTokenRequest, NodeRequest, RaiseLevelRequest, TransferLeaderRequest, field};
use axum::extract::State;
use cluster_log::{Change, PeerStatus, ReadPoint};
use gate::{ChangedCluster, ErrorCode};
use ledger::{Reply, RequestKey};
use types::levels::ENCRYPTION_LEVEL;
use types::limits::{JOIN_TOKEN_MS_DEFAULT, JOIN_TOKEN_MS_MAX};
use types::{NamespaceId, NodeId, Role};

use crate::admin::cluster::level_of_all;
use crate::people::grants::read_until;
use crate::request::body::JsonBody;
use crate::request::call::Authed;
use crate::request::fields::{Fields, Whole};
use crate::request::request_key::request_key;
use crate::response::answer::Success;
use crate::response::problem::Problem;
use crate::response::refusals::{refused, unexpected};
use crate::response::times::iso;
use crate::server::state::App;

const FORBIDDEN: &str =
    "changing the cluster needs a key of role operator or admin of namespace default";

/// `POST /v1/cluster/promote`.
pub(crate) async fn promote(
    State(app): State<App>,
    call: Authed,
    body: JsonBody,
) -> Result<Success, Problem> {
    of_a_node(&app, call, body, "promote", Change::Promote).await
}

/// `POST /v1/cluster/demote`.
pub(crate) async fn demote(
    State(app): State<App>,
    call: Authed,
    body: JsonBody,
) -> Result<Success, Problem> {
    of_a_node(&app, call, body, "demote", Change::Demote).await
}

/// `POST /v1/cluster/remove`.
pub(crate) async fn remove(
    State(app): State<App>,
    call: Authed,
    body: JsonBody,
) -> Result<Success, Problem> {
    of_a_node(&app, call, body, "remove", Change::Remove).await
}

async fn of_a_node(
    app: &App,
    call: Authed,
    body: JsonBody,
    word: &str,
    change: impl Fn(NodeId) -> Change,
) -> Result<Success, Problem> {
    let (call, key, mut fields) = opened(call, body).await?;
    let node = node(&mut fields, field!(NodeRequest, node))?;
    fields.nothing_else(&[])?;
    let node = node.ok_or_else(no_node)?;
    made(app, &call, word, Some(node), change(node), key).await
}

/// `POST /v1/cluster/transfer-leader`.
pub(crate) async fn transfer_leader(
    State(app): State<App>,
    call: Authed,
    body: JsonBody,
) -> Result<Success, Problem> {
    let (call, key, mut fields) = opened(call, body).await?;
    let node = node(&mut fields, field!(TransferLeaderRequest, node))?;
    fields.nothing_else(&[])?;
    made(&app, &call, "transfer_leader", node, Change::TransferLeader(node), key).await
}

/// `POST /v1/cluster/confirm-time`.
pub(crate) async fn confirm_time(
    State(app): State<App>,
    call: Authed,
    body: JsonBody,
) -> Result<Success, Problem> {
    let (call, key, mut fields) = opened(call, body).await?;
    let time = read_until(&mut fields, field!(api::ConfirmTimeRequest, time))?;
    fields.nothing_else(&[])?;
    let answer = app.gate.confirm_time(&call.caller, time, key).await?;
    changed(&app, "confirm_time", None, &ChangedCluster { index: answer.index, answer })
}

/// `POST /v1/cluster/raise-level`.
pub(crate) async fn raise_level(
    State(app): State<App>,
    call: Authed,
    body: JsonBody,
) -> Result<Success, Problem> {
    let (call, key, mut fields) = opened(call, body).await?;
    let wanted = fields.whole(field!(RaiseLevelRequest, level), u64::from(u32::MAX))?;
    fields.nothing_else(&[])?;
    let not_yet = |message| Problem::new(ErrorCode::InvalidFeatureLevel, message);
    let status = app.gate.log().status();
    let known = level_of_all(&status).map_err(|NodeId(node)| {
        not_yet(format!(
            "node {node} does not answer, so its feature level is unknown: start it, or remove \
             it"
        ))
    })?;
    let level = wanted.and_then(|level| u32::try_from(level).ok()).unwrap_or(known);
    // Success would say that the upgrade is complete.
    let is_in_vain = wanted.is_none() && known < ledger::FEATURE_LEVEL && {
        call.read(|state, _, _| Ok(ledger::query::feature_level(state)?)).await?.0 >= known
    };
    if level > known || is_in_vain {
        let message =
            format!("a node supports no feature level above {known}: upgrade every node first");
        return Err(not_yet(message));
    }
    let has_other_key = |seen: &PeerStatus| seen.has_other_data_key;
    let other = status.members.iter().find(|one| one.seen.as_ref().is_some_and(has_other_key));
    if let Some(other) = other.filter(|_| level >= ENCRYPTION_LEVEL) {
        return Err(not_yet(format!(
            "nodes {} and {} have different data keys, so neither could read what the other \
             encrypts: give every node the cluster's data.key, and restart it",
            status.node, other.node
        )));
    }
    let answer = app.gate.raise_feature_level(&call.caller, level, key).await?;
    let (reply, replayed) = answer.unwrapped();
    match reply {
        Reply::Done => {
            let body = api::RaisedLevel {
                change: "raise_level".into(),
                feature_level: level,
                index: answer.index.0,
            };
            Ok(Success::ok(&body).committed(&answer).replayed(replayed))
        }
        Reply::Refused(refusal) => Err(refused(refusal).committed(&answer)),
        other => Err(unexpected(other)),
    }
}

/// `POST /v1/cluster/rotate-storage-keys`.
pub(crate) async fn rotate_storage_keys(
    State(app): State<App>,
    call: Authed,
    body: JsonBody,
) -> Result<Success, Problem> {
    let (call, key, fields) = opened(call, body).await?;
    fields.nothing_else(&[])?;
    if let Some(message) = app.gate.unfinished_key_replacement() {
        return Err(Problem::new(ErrorCode::ClusterChangeRefused, message));
    }
    let answer = app.gate.rotate_storage_keys(&call.caller, key).await?;
    changed(&app, "rotate_storage_keys", None, &ChangedCluster { index: answer.index, answer })
}

/// `POST /v1/cluster/join-token`.
pub(crate) async fn join_token(
    State(app): State<App>,
    call: Authed,
    body: JsonBody,
) -> Result<Success, Problem> {
    let (call, key, mut fields) = opened(call, body).await?;
    let seconds =
        fields.whole(field!(JoinTokenRequest, valid_seconds), JOIN_TOKEN_MS_MAX / 1_000)?;
    fields.nothing_else(&[])?;
    let seconds = seconds.unwrap_or(JOIN_TOKEN_MS_DEFAULT / 1_000);
    if seconds == 0 {
        let message = "expected 1 or more";
        return Err(Problem::invalid(field!(JoinTokenRequest, valid_seconds), message));
    }
    let made = app.gate.join_token(&call.caller, Duration::from_secs(seconds), key).await?;
    let (reply, replayed) = made.answer.unwrapped();
    match (&made.token, reply) {
        (Some(token), _) => {
            let body = api::JoinToken {
                token: token.token.clone(),
                expires_at: iso(token.expires_at),
                cluster_id: token.cluster_id.clone(),
                index: made.answer.index.0,
            };
            Ok(Success::ok(&body).committed(&made.answer).replayed(replayed))
        }
        (None, Reply::Refused(refusal)) => Err(refused(refusal).committed(&made.answer)),
        (None, other) => Err(unexpected(other)),
    }
}

/// `POST /v1/cluster/backup`.
pub(crate) async fn backup(
    State(app): State<App>,
    call: Authed,
    body: JsonBody,
) -> Result<Success, Problem> {
    let (call, key, fields) = opened(call, body).await?;
    fields.nothing_else(&[])?;
    let made = app.gate.back_up(&call.caller, key).await?;
    let (reply, replayed) = made.answer.unwrapped();
    match (&made.backup, reply) {
        (Some(backup), _) => {
            let body = api::Backup {
                path: backup.path.display().to_string(),
                node_id: app.gate.log().status().node.0,
                index: backup.index.0,
                state_hash: backup.state_hash.to_string(),
                tree_size: backup.tree_size,
                tree_root: backup.tree_root.to_string(),
                checkpoint: backup.head.clone(),
            };
            Ok(Success::ok(&body).committed(&made.answer).replayed(replayed))
        }
        (None, Reply::Refused(refusal)) => Err(refused(refusal).committed(&made.answer)),
        (None, other) => Err(unexpected(other)),
    }
}

/// Authorizes a change of the cluster, and reads its body.
async fn opened(
    mut call: Authed,
    body: JsonBody,
) -> Result<(Authed, Option<RequestKey>, Fields), Problem> {
    call.need(Role::may_operate, FORBIDDEN).await?;
    if call.namespace() != NamespaceId::DEFAULT {
        return Err(Problem::forbidden(FORBIDDEN));
    }
    let key = request_key(&call, &body)?;
    Ok((call, key, Fields::of(body.value)))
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
    app: &App,
    call: &Authed,
    word: &str,
    node: Option<NodeId>,
    change: Change,
    key: Option<RequestKey>,
) -> Result<Success, Problem> {
    changed(app, word, node, &app.gate.change_cluster(&call.caller, change, key).await?)
}

fn changed(
    app: &App,
    word: &str,
    node: Option<NodeId>,
    made: &ChangedCluster,
) -> Result<Success, Problem> {
    let (reply, replayed) = made.answer.unwrapped();
    match reply {
        Reply::Done => {
            let leader = app.gate.log().status().leader;
            let body = api::ClusterChanged {
                change: word.into(),
                node: node.map(|node| node.0),
                leader_id: leader.map(|leader| leader.0),
                index: made.index.0,
            };
            let point = ReadPoint { index: made.index, term: made.answer.term };
            Ok(Success::ok(&body).at(point).replayed(replayed))
        }
        Reply::Refused(refusal) => Err(refused(refusal).committed(&made.answer)),
        other => Err(unexpected(other)),
    }
}
