//! The cluster as this node knows it; works without a quorum.

use gate::Freshness;
use gate::log::{Consistency, HandOver, Member, PeerStatus, ReadPoint, Status, Warning};
use ledger::query;
use serde_json::{Value, json};
use types::{LogIndex, NamespaceId, NodeId, Role};

use crate::request::call::{Authed, bounded};
use crate::response::answer::Success;
use crate::response::problem::Problem;

/// `GET /v1/cluster`.
pub(crate) async fn show(call: Authed) -> Result<Success, Problem> {
    let role = call.caller.agent.role;
    // No linearizable read here: this route must work without a quorum.
    let may = matches!(role, Role::Operator | Role::Admin | Role::Auditor);
    if !may || call.namespace() != NamespaceId::DEFAULT {
        let message = "reading the cluster needs a key of role operator, auditor or admin of \
                       namespace default";
        return Err(Problem::forbidden(message));
    }
    let status = call.app.gate.log().status();
    let nodes: Vec<Value> = status.members.iter().map(|member| node(&status, member)).collect();
    let freshness = Freshness { consistency: Consistency::Stale, min_index: LogIndex(0) };
    let read = call.app.gate.read(freshness, |state, _| Ok(query::feature_level(state)?));
    // A node that is out of service cannot read its state, but shows the rest.
    let feature_level = bounded(read).await.ok().map(|(level, _)| level);
    let mut warnings: Vec<Value> = status.warnings.iter().map(warning).collect();
    if let (Ok(known), Some(feature_level)) = (level_of_all(&status), feature_level)
        && known > feature_level
    {
        let message = format!(
            "every node supports feature level {known}, but {feature_level} is active: raise it \
             once you will not downgrade"
        );
        let (code, is_only_advice) = ("feature_level_behind", true);
        warnings.push(warning(&Warning { code, is_only_advice, node: None, message }));
    }
    Ok(Success::ok(&json!({
        "cluster_id": status.cluster_id,
        "node_id": status.node.0,
        "leader_id": status.leader.map(|NodeId(leader)| leader),
        "term": status.term,
        "committed_index": status.committed.0,
        "applied_index": status.applied.0,
        "changing": status.changing,
        "profile": status.profile,
        "certificates": status.certificates.iter().map(certificate).collect::<Value>(),
        "nodes": nodes,
        "lead_given_away": status.given_away.as_ref().map(given_away),
        "warnings": warnings,
        "feature_level": feature_level,
    }))
    .at(ReadPoint { index: status.applied, term: status.term }))
}

fn node(status: &Status, member: &Member) -> Value {
    let is_own = member.node == status.node;
    let far = member.seen.as_ref();
    // The values of a node that does not answer are null.
    let seen = if is_own { status.own.as_ref() } else { far };
    let healthy = if is_own { Some(status.healthy) } else { far.map(|seen| seen.healthy) };
    let micros = |seen: &PeerStatus| u64::try_from(seen.round_trip.as_micros()).ok();
    json!({
        "id": member.node.0,
        "role": if member.voter { "voter" } else { "learner" },
        "region": member.region,
        "priority": member.priority,
        "http": member.http,
        "peer": member.peer,
        "matched_index": member.matched.map(|index| index.0),
        "healthy": healthy,
        "applied_index": seen.map(|seen| seen.applied.0),
        // Relative to the newest entry that is known here; the node's value is slightly old.
        "lag": seen.map(|seen| newest(status).saturating_sub(seen.applied.0)),
        "round_trip_us": far.and_then(micros),
        "clock_offset_us": far.map(|seen| seen.clock_offset_us),
        "disk_free_bytes": seen.map(|seen| seen.disk_free_bytes),
        "disk_size_bytes": seen.map(|seen| seen.disk_size_bytes),
        "disk_full": seen.map(|seen| !seen.has_room),
        "disk_slow": seen.map(|seen| seen.slow_disk),
        "sync_us": seen.and_then(|seen| seen.sync_us),
        "profile": seen.and_then(|seen| seen.profile),
        "feature_level": seen.map(|seen| seen.feature_level),
    })
}

/// The highest feature level that every node's build supports.
///
/// # Errors
/// The first node whose level is unknown.
pub(crate) fn level_of_all(status: &Status) -> Result<u32, NodeId> {
    let mut known = ledger::FEATURE_LEVEL;
    for member in status.members.iter().filter(|member| member.node != status.node) {
        let seen = member.seen.as_ref().ok_or(member.node)?;
        known = known.min(seen.feature_level);
    }
    Ok(known)
}

/// The newest entry that is known to be committed, or applied by any node.
fn newest(status: &Status) -> u64 {
    let seen = status.members.iter().filter_map(|member| member.seen.as_ref());
    let applied = seen.map(|seen| seen.applied.0).max().unwrap_or(0);
    applied.max(status.committed.0).max(status.applied.0)
}

fn certificate((name, expires_at): &(&str, types::LogTime)) -> Value {
    json!({ "name": name, "expires_at": crate::response::times::iso(*expires_at) })
}

fn given_away(over: &HandOver) -> Value {
    let to = over.to.map(|NodeId(node)| node);
    json!({ "why": over.why, "to": to, "seconds_ago": over.ago.as_secs() })
}

fn warning(warning: &Warning) -> Value {
    json!({
        "code": warning.code,
        "level": if warning.is_only_advice { "info" } else { "warning" },
        "node": warning.node.map(|NodeId(node)| node),
        "message": warning.message,
    })
}
