//! What a node knows about its cluster, without asking other nodes.

use std::time::Duration;

use cluster_log::{Member, PeerStatus, Status};
use openraft::async_runtime::watch::WatchReceiver as _;
use types::{LogIndex, NodeId};

use crate::config::VERSION;
use crate::health::{lag, strain};
use crate::membership::{priority, regions};
use crate::shared::Core;

pub(crate) fn of(core: &Core) -> Status {
    let leader = core.leader();
    let metrics = core.metrics.borrow_watched();
    let own = metrics.id;
    let membership = metrics.membership_config.membership();
    let voters: Vec<u64> = membership.voter_ids().collect();
    let matched = |id: u64| {
        if id == own {
            return metrics.last_log_index.map(LogIndex);
        }
        let replication = metrics.replication.as_ref()?;
        replication.get(&id)?.as_ref().map(|id| LogIndex(id.index))
    };
    let members = membership.nodes().map(|(id, node)| Member {
        node: NodeId(*id),
        voter: voters.contains(id),
        http: node.http.clone(),
        peer: node.peer.clone(),
        region: node.region.clone(),
        incarnation: node.incarnation,
        priority: node.priority,
        matched: matched(*id),
        seen: core.look.of(*id),
    });
    let index =
        |id: &Option<crate::raft::types::LogId>| LogIndex(id.as_ref().map_or(0, |id| id.index));
    let status = Status {
        node: NodeId(own),
        cluster_id: core.cluster_id.clone(),
        // Raft may have moved on since.
        leader: leader.and(metrics.current_leader).map(NodeId),
        term: metrics.current_term,
        committed: index(&metrics.local_committed),
        applied: index(&metrics.last_applied),
        members: members.collect(),
        changing: membership.get_joint_config().len() > 1
            || metrics.membership_config.log_id() != metrics.committed_membership_config.log_id(),
        healthy: false,
        has_room: core.disk.has_room(),
        own: None,
        profile: core.config.profile.name(),
        certificates: certificates(core),
        given_away: core.strain.last(),
        backup: None,
        warnings: Vec::new(),
    };
    drop(metrics);
    let own = own_of(core, status.applied);
    let (healthy, mut warnings) = (core.is_healthy(), strain::warnings(core));
    warnings.extend(core.clock_warnings());
    warnings.extend(lag::warnings(core));
    warnings.extend(priority::warnings(core));
    warnings.extend(regions::warnings(&status.members));
    warnings.extend(core.backup_warnings());
    Status { healthy, own: Some(own), backup: core.backup_status(), warnings, ..status }
}

fn certificates(core: &Core) -> Vec<(&'static str, types::LogTime)> {
    let Some(identity) = &core.config.identity else { return Vec::new() };
    let ends = [("node", identity.expires_at()), ("authority", identity.authorities_expire_at())];
    ends.map(|(name, at_s)| (name, types::LogTime(at_s.saturating_mul(1_000)))).into()
}

/// What this node would answer to another node's probe.
fn own_of(core: &Core, applied: LogIndex) -> PeerStatus {
    let disk = core.disk.space();
    PeerStatus {
        round_trip: Duration::ZERO,
        clock_offset_us: 0,
        applied,
        disk_free_bytes: disk.map_or(0, |disk| disk.free_bytes),
        disk_size_bytes: disk.map_or(0, |disk| disk.size_bytes),
        feature_level: types::levels::FEATURE_LEVEL,
        holds_level: core.config.holds_level,
        healthy: core.is_healthy(),
        behind: core.is_behind(),
        has_room: core.disk.has_room(),
        may_lead: core.may_lead(),
        sync_us: core.strain.usual_us(),
        slow_disk: core.strain.is_slow(),
        profile: Some(core.config.profile.name()),
        version: Some(VERSION.to_owned()),
        has_other_data_key: false,
    }
}
