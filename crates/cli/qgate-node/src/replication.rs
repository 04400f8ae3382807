//! The settings of a node's replica, from its configuration.

use std::net::SocketAddr;
use std::sync::Arc;

use cluster_keys::join_token;
use cluster_keys::seal::DataKey;
use node::Egress;
use qgate_terminal::authority_dir::PeerTls;
use qgate_terminal::failure::Failure;
use qgate_terminal::files;
use replica::raft::NodeAddress;
use replica::{BackupSettings, Begin, JoinPlan, StartError};
use tls::{Files, Identity};
use types::{LogTime, NodeId};

use crate::config::{Config, Join, Profile, disk_limits};

/// Bytes of the file with a join token.
const TOKEN_BYTES_MAX: usize = 1_024;

/// The certificate with which this node authenticates to others.
pub(crate) fn identity(config: &Config) -> Result<Option<Arc<Identity>>, Failure> {
    let Some(PeerTls { ca, certificate, key }) = config.peer.as_ref().and_then(|p| p.tls.clone())
    else {
        return Ok(None);
    };
    let loaded = Identity::load(Files { ca, certificate, key });
    loaded.map(Some).map_err(|error| Failure::refused(format!("peer.tls: {error}")))
}

/// Checks `peer.tls` for `serve --check`. If one of its files is missing, the result is only a
/// warning, because configurations are also checked away from their nodes.
pub(crate) fn check_identity(config: &Config) -> Result<Option<&'static str>, Failure> {
    if let Some(tls) = config.peer.as_ref().and_then(|peer| peer.tls.as_ref())
        && ![&tls.ca, &tls.certificate, &tls.key].iter().all(|path| path.is_file())
    {
        return Ok(Some("peer.tls: one of its files is missing; the node cannot start without it"));
    }
    let configured = NodeId(config.node.id);
    match identity(config)?.map(|identity| NodeId(identity.name().node())) {
        Some(found) if found != configured => {
            let error = StartError::OthersCertificate { found, configured };
            Err(Failure::refused(format!("peer.tls: {error}")))
        }
        _ => Ok(None),
    }
}

/// How the replica of a node is run.
pub(crate) fn replica_config(
    config: &Config,
    data_key: &DataKey,
    identity: Option<Arc<Identity>>,
    has_data: bool,
) -> Result<replica::Config, Failure> {
    let shown = |listen: SocketAddr, advertise: &Option<String>| {
        advertise.clone().unwrap_or_else(|| listen.to_string())
    };
    let peer = config.peer.as_ref().map(|peer| shown(peer.listen, &peer.advertise));
    let address = NodeAddress {
        http: shown(config.http.listen, &config.http.advertise),
        peer: peer.unwrap_or_default(),
        region: config.node.region.clone(),
        priority: config.node.priority,
        ..NodeAddress::default()
    };
    let id = NodeId(config.node.id);
    let data_dir = config.data_dir.clone();
    let mut replica = replica::Config::new(data_dir, id, address, data_key.clone());
    replica.identity = identity;
    replica.disk = disk_limits::of(config);
    replica.backup_dir.clone_from(&config.backup_dir);
    if let Some(seconds) = config.erasure_delay_seconds {
        replica.erasure_delay = std::time::Duration::from_secs(seconds);
    }
    replica.ask_first.clone_from(&config.cluster.ask_first);
    if let Some(bytes) = config.cluster.snapshot_bytes_per_second {
        replica.snapshot_bytes_per_second = bytes;
    }
    if let Some(entries) = config.cluster.snapshot_entries {
        replica.snapshot_entries = entries;
    }
    if let Some(entries) = config.cluster.log_kept_entries {
        replica.log_kept_entries = entries;
    }
    replica.profile = match config.cluster.profile {
        Profile::Lan => replica::Profile::Lan,
        Profile::Continental => replica::Profile::Continental,
        Profile::Regional => replica::Profile::Regional,
        Profile::Global => replica::Profile::Global,
    };
    replica.holds_level = config.cluster.hold_feature_level;
    replica.joins_as_learner = config.cluster.join.as_ref().is_some_and(|join| join.learner);
    replica.begin = match &config.cluster.join {
        Some(join) => match join_plan(join, data_key) {
            Ok(plan) => Begin::Join(plan),
            // A member needs no token any more.
            Err(_) if has_data => Begin::Resume,
            Err(failure) => return Err(failure),
        },
        None if config.cluster.initialise => Begin::Cluster,
        None => Begin::Resume,
    };
    Ok(replica)
}

/// The settings of continuous backup, if it is on.
pub(crate) fn backup_settings(
    config: &Config,
    egress: &Egress,
) -> Result<Option<BackupSettings>, Failure> {
    config.backup.as_ref().map(|backup| backup.settings(egress, &config.base)).transpose()
}

/// The settings of the archive, if it is on.
pub(crate) fn archive_settings(
    config: &Config,
    egress: &Egress,
) -> Result<Option<archive::Settings>, Failure> {
    let Some(section) = &config.archive else { return Ok(None) };
    section.settings(config.backup.as_ref(), egress, &config.base).map(Some)
}

/// A warning if the loss of the nodes would make the archive unreadable.
pub(crate) fn archive_warning(config: &Config) -> Option<&'static str> {
    (config.archive.is_some() && config.backup.is_none()).then_some(
        "`archive` is configured without `backup`; the archive's keys are in the cluster's state, \
         so set up continuous backup, or the archive is lost with the nodes",
    )
}

/// A token is signed with the data key of its cluster, so a wrong key is detected.
fn join_plan(join: &Join, data_key: &DataKey) -> Result<JoinPlan, Failure> {
    let token = files::read_word(&join.token_file, TOKEN_BYTES_MAX)
        .map_err(|error| Failure::refused(format!("cluster.join: {error}")))?;
    let cluster_id = join_token::cluster_of(&token)
        .map_err(|error| Failure::refused(format!("cluster.join: {error}")))?
        .to_owned();
    // The leader checks whether it has expired.
    join_token::check(data_key, &cluster_id, &token, LogTime(0)).map_err(|error| {
        Failure::refused(format!("cluster.join: {error}"))
            .next("copy data_key_file from a node of the cluster; every node has the same")
    })?;
    Ok(JoinPlan { cluster_id, ask: join.ask.clone(), token })
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    #[test]
    fn a_token_that_another_data_key_signed_is_refused_before_anybody_is_asked() {
        let dir = tempfile::tempdir().unwrap();
        let (key, other) = (DataKey::draw(), DataKey::draw());
        let token_file = dir.path().join("join.token");
        let token = join_token::sign(&key, &"a".repeat(32), LogTime(1));
        std::fs::write(&token_file, token).unwrap();
        let join = Join { ask: BTreeMap::new(), token_file, learner: false };
        assert!(join_plan(&join, &key).is_ok(), "the leader checks whether it has expired");
        let refused = join_plan(&join, &other).unwrap_err();
        assert!(refused.what.contains("data key"), "{refused}");
    }
}
