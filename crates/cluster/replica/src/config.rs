//! Configuration of a replica, and the Raft settings that follow from it.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use cluster_keys::seal::DataKey;
use openraft::SnapshotPolicy;
use store::MasterKey;
use store::log::LogOptions;
use tls::Identity;
use types::NodeId;
use types::limits::{
    LEADER_WAIT_MS_MAX, LOG_KEPT_BYTES, LOG_KEPT_ENTRIES, PROPOSE_WAIT_MS_MAX, READ_WAIT_MS_MAX,
    SNAPSHOT_BYTES, SNAPSHOT_BYTES_PER_SECOND, SNAPSHOT_ENTRIES,
};

use crate::backup::settings::BackupSettings;
use crate::clock::{MachineTime, TimeSource};
use crate::health::disk::DiskLimits;
use crate::peers::distance;
use crate::raft::types::NodeAddress;

/// The version of this build.
pub(crate) const VERSION: &str = env!("CARGO_PKG_VERSION");

/// The default of [`Config::behind_after`].
const BEHIND_AFTER: Duration = Duration::from_secs(10);

/// The default and the limit of [`Config::erasure_delay`]. It leaves half of the promised 24 hours
/// for the work itself.
pub const ERASURE_DELAY_MAX: Duration = Duration::from_secs(12 * 60 * 60);

/// Time-out for sending and installing a snapshot.
const INSTALL_SNAPSHOT_MS: u64 = 60_000;

/// The shortest time-out for a connection.
const CONNECT_MS_MIN: u64 = 500;

/// The shortest time-out for a probe, and for a leader's answer to a read.
const ANSWER_WAIT_MIN: Duration = Duration::from_secs(1);

/// What [`Config::call_wait`] adds to the lease: several rounds of probes.
const CALL_WAIT_MIN: Duration = Duration::from_secs(5);

/// Entries in one message to a follower; their bytes are limited by the log's reader.
const PAYLOAD_ENTRIES_MAX: u64 = 1_024;

/// The distance between the nodes. A longer one needs a longer election time-out.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub enum Profile {
    /// One site.
    #[default]
    Lan,
    /// Regions of one continent.
    Continental,
    /// Distant regions, or links that are unsteady.
    Regional,
    /// Continents.
    Global,
}

impl Profile {
    /// All of them, the shortest time-outs first.
    pub(crate) const ALL: [Self; 4] = [Self::Lan, Self::Continental, Self::Regional, Self::Global];

    /// The profile of that name.
    pub(crate) fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|profile| profile.name() == name)
    }

    /// Its name in the configuration.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Lan => "lan",
            Self::Continental => "continental",
            Self::Regional => "regional",
            Self::Global => "global",
        }
    }

    /// Heartbeat, and the shortest and longest election time-out, in milliseconds.
    pub(crate) fn times_ms(self) -> (u64, u64, u64) {
        match self {
            Self::Lan => (50, 150, 300),
            // A heartbeat must be answered within its interval, also through a relay.
            Self::Continental => (200, 600, 1_000),
            Self::Regional => (300, 2_000, 4_000),
            Self::Global => (750, 5_000, 10_000),
        }
    }
}

/// What a node with an empty data directory does.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Begin {
    /// It creates a new cluster.
    Cluster,
    /// It joins this cluster.
    Join(JoinPlan),
    /// It does not start.
    Resume,
}

/// Configuration of a replica.
#[derive(Clone)]
pub struct Config {
    /// Where it keeps its data.
    pub data_dir: PathBuf,
    /// Which node it is; from 1, never reused.
    pub node: NodeId,
    /// Its addresses, as the membership carries them.
    pub address: NodeAddress,
    /// What it does if its data directory is empty.
    pub begin: Begin,
    /// If it joins, it stays a learner until an operator promotes it.
    pub joins_as_learner: bool,
    /// Whether this node keeps the cluster from raising its feature level by itself.
    pub holds_level: bool,
    /// Nodes that are asked before this one creates a cluster, by id, with their addresses for
    /// peers: it creates none if one of them answers.
    pub ask_first: BTreeMap<u64, String>,
    /// Protects the storage keys, and signs join tokens; the same on every node.
    pub data_key: DataKey,
    /// Its certificate for other nodes; without one they use plain text.
    pub identity: Option<Arc<Identity>>,
    /// The distance to the other nodes.
    pub profile: Profile,
    /// How long a command or a read waits for a leader.
    pub leader_wait: Duration,
    /// Bandwidth limit of snapshots sent to other nodes, in bytes per second.
    pub snapshot_bytes_per_second: u64,
    /// The round trip to a majority that a leader assumes at least. It decides how many entries
    /// are on their way at a time.
    pub round_trip_min: Duration,
    /// How long a batch waits for its reply before its outcome is unknown.
    pub propose_wait: Duration,
    /// How long a read waits to become linearizable.
    pub read_wait: Duration,
    /// How long a node may lack an entry or a leader before it counts as behind. Profiles with slow
    /// elections allow more.
    pub behind_after: Duration,
    /// Entries since the last snapshot after which a new one is made.
    pub snapshot_entries: u64,
    /// Bytes of log since the last snapshot after which a new one is made.
    pub snapshot_bytes: u64,
    /// Entries that the log keeps from before a snapshot.
    pub log_kept_entries: u64,
    /// Bytes of log beyond which it keeps fewer entries than that.
    pub log_kept_bytes: u64,
    /// How long after a redaction it begins to erase the data from its files.
    pub erasure_delay: Duration,
    /// Limits of its disk.
    pub disk: DiskLimits,
    /// Where it writes backups on request.
    pub backup_dir: Option<PathBuf>,
    /// Continuous backup, which is off by default.
    pub backup: Option<BackupSettings>,
    /// Options of its log.
    pub log: LogOptions,
    /// Source of time.
    pub time: Arc<dyn TimeSource>,
}

impl Config {
    /// The defaults for a node with its data in `data_dir`.
    #[must_use]
    pub fn new(data_dir: PathBuf, node: NodeId, address: NodeAddress, data_key: DataKey) -> Self {
        Self {
            data_dir,
            node,
            address,
            begin: Begin::Cluster,
            joins_as_learner: false,
            holds_level: false,
            ask_first: BTreeMap::new(),
            data_key,
            identity: None,
            profile: Profile::default(),
            leader_wait: Duration::from_millis(LEADER_WAIT_MS_MAX),
            snapshot_bytes_per_second: SNAPSHOT_BYTES_PER_SECOND,
            round_trip_min: Duration::ZERO,
            propose_wait: Duration::from_millis(PROPOSE_WAIT_MS_MAX),
            read_wait: Duration::from_millis(READ_WAIT_MS_MAX),
            behind_after: BEHIND_AFTER,
            snapshot_entries: SNAPSHOT_ENTRIES,
            snapshot_bytes: SNAPSHOT_BYTES,
            log_kept_entries: LOG_KEPT_ENTRIES,
            log_kept_bytes: LOG_KEPT_BYTES,
            erasure_delay: ERASURE_DELAY_MAX,
            // The operator decides whether a node has a ballast.
            disk: DiskLimits { ballast_bytes: Some(0), ..DiskLimits::default() },
            backup_dir: None,
            backup: None,
            log: LogOptions::default(),
            time: Arc::new(MachineTime),
        }
    }

    /// The key under which the stores keep their own keys.
    pub(crate) fn master_key(&self) -> MasterKey {
        master_key(&self.data_key)
    }

    /// The lease: how long a leader may assume that a voter which answered it votes for no other
    /// node.
    pub(crate) fn lease(&self) -> Duration {
        Duration::from_millis(self.profile.times_ms().2)
    }

    /// How long a node may lack an entry or a leader: longer than an election takes.
    pub(crate) fn allowed_lag(&self) -> Duration {
        self.behind_after.max(3 * self.lease())
    }

    /// How long a voter may answer this node without calling it: long enough to find a detour.
    pub(crate) fn call_wait(&self) -> Duration {
        CALL_WAIT_MIN + self.lease()
    }

    /// Time-out for a probe. It takes two round trips through a relay, and more if it connects.
    pub(crate) fn probe_wait(&self) -> Duration {
        (5 * distance::longest(self.profile)).max(ANSWER_WAIT_MIN)
    }

    /// Time-out for a leader's answer to a read. It takes up to five round trips: one to the
    /// leader, and two rounds there, each of which may wait for an earlier heartbeat.
    pub(crate) fn read_index_wait(&self) -> Duration {
        (10 * distance::longest(self.profile)).max(ANSWER_WAIT_MIN)
    }

    /// Time-out for a connection.
    pub(crate) fn connect_wait(&self) -> Duration {
        Duration::from_millis(self.profile.times_ms().2.max(CONNECT_MS_MIN))
    }

    /// Raft's own configuration.
    pub(crate) fn raft(&self, cluster_id: &str) -> Result<openraft::Config, openraft::ConfigError> {
        let (heartbeat_ms, election_min_ms, election_max_ms) = self.profile.times_ms();
        openraft::Config {
            cluster_name: cluster_id.to_owned(),
            heartbeat_interval: heartbeat_ms,
            election_timeout_min: election_min_ms,
            election_timeout_max: election_max_ms,
            install_snapshot_timeout: INSTALL_SNAPSHOT_MS,
            max_payload_entries: PAYLOAD_ENTRIES_MAX,
            // `upkeep` decides when snapshots are made and when the log is purged.
            snapshot_policy: SnapshotPolicy::Never,
            max_in_snapshot_log_to_keep: u64::MAX,
            replication_lag_threshold: self.log_kept_entries,
            // A leader without a majority is silent for every other period of this length, so that
            // a partly partitioned network can elect another. The period must last for the lease
            // and an election, but no longer, because a majority that returns may have to wait too.
            quorum_loss_probe_interval: Some(2 * election_max_ms),
            enable_pre_vote: Some(true),
            // A restarted leader must not campaign before it has checked its clock and its state.
            enable_leader_restore: Some(false),
            allow_log_reversion: Some(false),
            ..openraft::Config::default()
        }
        .validate()
    }
}

/// The key under which the stores of a cluster with this data key keep their own keys.
#[must_use]
pub fn master_key(data_key: &DataKey) -> MasterKey {
    let derive = |key: &DataKey| key.derived("storage keys v1");
    let others = data_key.others().map(|other| derive(&other)).collect();
    MasterKey::new(derive(data_key)).with_others(others)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_profile_is_valid_and_keeps_the_safe_choices() {
        for profile in Profile::ALL {
            let mut config =
                Config::new("d".into(), NodeId(1), NodeAddress::default(), DataKey::draw());
            config.profile = profile;
            let raft = config.raft("c").expect("valid");
            assert!(raft.heartbeat_interval <= raft.election_timeout_min / 3, "{profile:?}");
            assert_eq!(raft.enable_pre_vote, Some(true));
            assert_eq!(raft.enable_leader_restore, Some(false));
            assert_eq!(raft.allow_log_reversion, Some(false));
            assert_eq!(raft.snapshot_policy, SnapshotPolicy::Never);
        }
    }
}

/// How a node joins an existing cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct JoinPlan {
    /// Id of the cluster.
    pub cluster_id: String,
    /// Nodes to ask, by id, with their addresses for peers.
    pub ask: BTreeMap<u64, String>,
    /// The join token, signed by the cluster.
    pub token: String,
}
