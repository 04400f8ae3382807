//! The cluster as this node knows it; works without a quorum.

use cluster_log::{HandOver, Member, PeerStatus, ReadPoint, Status, Warning};
use gate::{Freshness, Gate};
use ledger::forms::Fault;
use ledger::query::{self, Read, archive};
use types::limits::PAGE_LOOKS_MAX;
use types::{NodeId, Role};

use crate::access::permission::{Permission, Scope};
use crate::admin::paused;
use crate::operation::{Operation, get};
use crate::request::call::{Authed, bounded};
use crate::response::answer::{Answer, Answered};
use crate::response::times::iso;

const SHOW: Permission = Permission::role(
    |role| role.may_operate() || role == Role::Auditor,
    "reading the cluster needs a key of role operator, auditor or admin of namespace default",
)
.on(Scope::Cluster)
.without_quorum();

pub(crate) fn operations() -> Vec<Operation> {
    vec![
        get("getCluster", "/v1/cluster", SHOW, show)
            .summary("Read the cluster's status, as seen by this node")
            .at_any_level(),
    ]
}

async fn show(call: Authed) -> Answered<api::Cluster> {
    let status = call.app.gate.log().status();
    let nodes: Vec<_> = status.members.iter().map(|member| node(&status, member)).collect();
    let freshness = Freshness::LOCAL;
    let read = call.app.gate.read(freshness, |state, _| Ok(query::feature_level(state)?));
    // A node that is out of service cannot read its state, but shows the rest.
    let feature_level = bounded(read).await.ok().map(|(level, _)| level);
    let mut warnings: Vec<_> = status.warnings.iter().map(warning).collect();
    let upgrade = feature_level.map(|level| Gate::upgrade_warnings(&status, level));
    warnings.extend(upgrade.iter().flatten().map(warning));
    let paused = call.app.gate.read(freshness, |state, _| Ok(paused::warnings(state, &status)?));
    warnings.extend(bounded(paused).await.iter().flat_map(|(all, _)| all).map(warning));
    warnings.extend(call.app.gate.archive_warning().iter().map(warning));
    let archive = call.app.gate.read(freshness, |state, _| Ok(archive_status(state)?));
    let archive = bounded(archive).await.ok().and_then(|(archive, _)| archive);
    Ok(Answer::ok(&api::Cluster {
        archive,
        cluster_id: status.cluster_id.clone(),
        mode: call.app.gate.log().cluster_mode().map(|mode| mode.name().into()),
        node_id: status.node.0,
        leader_id: status.leader.map(|NodeId(leader)| leader),
        term: status.term,
        committed_index: status.committed.0,
        applied_index: status.applied.0,
        changing: status.changing,
        profile: status.profile.into(),
        certificates: status.certificates.iter().map(certificate).collect(),
        nodes,
        lead_given_away: status.given_away.as_ref().map(given_away),
        warnings,
        feature_level,
        backup: status.backup.map(|backup| api::ContinuousBackup {
            age_seconds: backup.age.map(|age| age.as_secs()),
        }),
    })
    .at(ReadPoint { index: status.applied, term: status.term }))
}

fn archive_status(state: &dyn Read) -> Result<Option<api::ArchiveStatus>, Fault> {
    let archived = archive::state(state)?;
    let Some(live_since) = archived.live_since else { return Ok(None) };
    Ok(Some(api::ArchiveStatus {
        live_since: iso(live_since),
        sealed_leaves: archived.sealed_to,
        stale_segments: archive::stale(state, PAGE_LOOKS_MAX)?.len(),
    }))
}

fn node(status: &Status, member: &Member) -> api::Node {
    let is_own = member.node == status.node;
    let far = member.seen.as_ref();
    // The values of a node that does not answer are null.
    let seen = status.seen(member);
    let healthy = if is_own { Some(status.healthy) } else { far.map(|seen| seen.healthy) };
    let behind = seen.map(|seen| seen.behind);
    let micros = |seen: &PeerStatus| u64::try_from(seen.round_trip.as_micros()).ok();
    api::Node {
        id: member.node.0,
        role: if member.voter { api::NodeRole::Voter } else { api::NodeRole::Learner },
        region: member.region.clone(),
        priority: member.priority,
        http: member.http.clone(),
        peer: member.peer.clone(),
        matched_index: member.matched.map(|index| index.0),
        healthy: healthy.map(|healthy| healthy && behind != Some(true)),
        behind,
        applied_index: seen.map(|seen| seen.applied.0),
        // Relative to the newest entry that is known here; the node's value is slightly old.
        lag: seen.map(|seen| newest(status).saturating_sub(seen.applied.0)),
        round_trip_us: far.and_then(micros),
        clock_offset_us: far.map(|seen| seen.clock_offset_us),
        disk_free_bytes: seen.map(|seen| seen.disk_free_bytes),
        disk_size_bytes: seen.map(|seen| seen.disk_size_bytes),
        disk_full: seen.map(|seen| !seen.has_room),
        disk_slow: seen.map(|seen| seen.slow_disk),
        sync_us: seen.and_then(|seen| seen.sync_us),
        profile: seen.and_then(|seen| seen.profile).map(Into::into),
        feature_level: seen.map(|seen| seen.feature_level),
        version: seen.and_then(|seen| seen.version.clone()),
    }
}

/// The newest entry that is known to be committed, or applied by any node.
fn newest(status: &Status) -> u64 {
    let seen = status.members.iter().filter_map(|member| member.seen.as_ref());
    let applied = seen.map(|seen| seen.applied.0).max().unwrap_or(0);
    applied.max(status.committed.0).max(status.applied.0)
}

fn certificate((name, expires_at): &(&str, types::LogTime)) -> api::Certificate {
    api::Certificate { name: (*name).into(), expires_at: iso(*expires_at) }
}

fn given_away(over: &HandOver) -> api::LeaderTransfer {
    let to = over.to.map(|NodeId(node)| node);
    api::LeaderTransfer { why: over.why.into(), to, seconds_ago: over.ago.as_secs() }
}

fn warning(warning: &Warning) -> api::ClusterWarning {
    api::ClusterWarning {
        code: warning.code.into(),
        level: if warning.is_only_advice { "info" } else { "warning" }.into(),
        node: warning.node.map(|NodeId(node)| node),
        message: warning.message.clone(),
    }
}
