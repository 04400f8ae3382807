//! The configuration of one node: `qgate serve --config FILE`.
//!
//! Unknown keys are errors with their line. The comments of the fields become the descriptions in
//! `schemas/node.schema.json` and in the manual.
//!
//! Invariant: a configuration that was loaded is safe to serve: no plain text beyond this machine
//! unless it says so, no open registration beyond this machine at all.

pub mod archiving;
pub mod backup;
pub(crate) mod disk_limits;
pub(crate) mod egress;
mod listener;
pub(crate) mod object_storage;
pub mod secret_sources;
pub(crate) mod sign_in;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use node::NamedWitness;
pub use node::{Outbound, Sinks};
use qgate_terminal::authority_dir::PeerTls;
use qgate_terminal::files;
use qgate_terminal::logging::Log;
use serde::{Deserialize, Serialize};
use types::ids::NODE_ID_MAX;
use types::limits::{
    EXECUTOR_DRAIN_MS_DEFAULT, EXECUTOR_DRAIN_MS_MAX, LOG_KEPT_ENTRIES, SNAPSHOT_BYTES_PER_SECOND,
    SNAPSHOT_ENTRIES, SNAPSHOT_ENTRIES_MAX, SNAPSHOT_ENTRIES_MIN, WITNESSES_MAX,
    WORKLOAD_ISSUERS_MAX,
};
use types::text;

pub use crate::config::listener::{Http, ListenerTls};
use crate::config::secret_sources::Secret;

mod errors;
mod writer;

/// Bytes of a configuration file.
const CONFIG_BYTES_MAX: usize = 64 * 1024;

/// The file that `qgate serve --config` reads at startup. Relative paths start at the file's
/// directory.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(title = "Quorum Gate node configuration")]
pub struct Config {
    /// The identity of this node.
    pub node: Node,
    /// The directory for all durable data.
    pub data_dir: PathBuf,
    /// The file with the cluster's data key, which must be the same on all nodes.
    #[serde(default = "data_key_file")]
    pub data_key_file: PathBuf,
    /// The file to which a new cluster writes its first admin key. The default is `admin.key` in
    /// `data_dir`.
    pub admin_key_file: Option<PathBuf>,
    /// The directory to which this node writes the backups of `qgate cluster backup`.
    pub backup_dir: Option<PathBuf>,
    /// Continuous backup to object storage, which is off by default. It must be the same on all
    /// nodes.
    pub backup: Option<backup::Backup>,
    /// The archive of old intents and audit entries in object storage, which is off by default. It
    /// must be the same on all nodes, and must stay once anything has been archived.
    pub archive: Option<archiving::Archive>,
    /// How many seconds a node that is shutting down waits for running calls to targets to finish.
    #[serde(default = "executor_drain_seconds")]
    #[schemars(range(max = EXECUTOR_DRAIN_MS_MAX / 1_000))]
    pub executor_drain_seconds: u64,
    /// How many seconds after a redaction the node begins to erase the redacted data from its
    /// files.
    #[schemars(range(max = replica::ERASURE_DELAY_MAX.as_secs()))]
    #[schemars(extend("default" = replica::ERASURE_DELAY_MAX.as_secs()))]
    pub erasure_delay_seconds: Option<u64>,
    /// The gate refuses new intents when free disk space falls below this number of bytes. The
    /// default is 5% of the disk, limited to between 256 MiB and 1 GiB. On a small disk, the
    /// default is at most a quarter of the disk.
    pub disk_reserve_bytes: Option<u64>,
    /// The gate refuses new intents when `data_dir` grows beyond this number of bytes. The default
    /// is no limit.
    #[schemars(range(min = disk_limits::QUOTA_BYTES_MIN))]
    pub disk_quota_bytes: Option<u64>,
    /// The node stops when free disk space falls below this number of bytes. The value cannot
    /// exceed `disk_reserve_bytes`. The default is an eighth of `disk_reserve_bytes`, up to 128
    /// MiB.
    pub disk_stop_bytes: Option<u64>,
    /// The size of the ballast, a placeholder file that you can delete to free space on a full
    /// disk. The default is half of the default for `disk_reserve_bytes`. Set it to 0 for no
    /// ballast.
    pub disk_ballast_bytes: Option<u64>,
    /// The listener for the HTTP API and the review page.
    pub http: Http,
    /// The listener for the gRPC API, which is off by default.
    pub grpc: Option<Http>,
    /// The IP addresses or networks, such as `10.0.0.0/24`, of the proxies in front of `http` and
    /// `grpc`. The audit log takes a caller's address from `X-Forwarded-For` only if one of them
    /// sent the header.
    #[serde(default)]
    pub trusted_proxies: Vec<String>,
    /// The listener for Prometheus metrics, which is off by default.
    pub metrics: Option<Http>,
    /// The listener for other nodes. A cluster of several nodes requires it.
    pub peer: Option<Peer>,
    /// How the node creates or joins a cluster, and how it compacts its log.
    #[serde(default)]
    pub cluster: Cluster,
    /// Who may register agents.
    #[serde(default)]
    pub registration: Registration,
    /// The settings for signing in with OpenID Connect. They must be the same on all nodes.
    pub oidc: Option<oidc::Settings>,
    /// Up to 32 token issuers, such as Kubernetes or GitHub Actions, whose tokens programs can use
    /// to authenticate. The issuers must be the same on all nodes.
    #[serde(default)]
    #[schemars(extend("maxProperties" = WORKLOAD_ISSUERS_MAX))]
    #[schemars(extend("propertyNames" = { "pattern": "^[A-Za-z0-9_-]{1,64}$" }))]
    pub workload_issuers: BTreeMap<String, oidc::WorkloadSettings>,
    /// The settings for public access to the audit log's hashes, and for the witnesses that cosign
    /// the log.
    #[serde(default)]
    pub audit: Audit,
    /// The node's diagnostic log.
    #[serde(default)]
    pub log: Log,
    /// The settings for outbound connections, such as allowed networks and a proxy.
    #[serde(default)]
    pub outbound: Outbound,
    /// The secrets that configuration documents, such as destinations, can refer to as
    /// `${secret:NAME}`. Each secret has exactly one source: `env`, `file`, `command` or `oauth2`.
    #[serde(default)]
    pub secrets: BTreeMap<String, Secret>,
    /// This node's settings for sinks, which receive a copy of the audit log.
    #[serde(default)]
    pub sinks: Sinks,
    /// Directory of the file: other files that it names are relative to it.
    #[serde(skip)]
    pub base: PathBuf,
}

/// Next to the configuration: a copy of the data alone does not decrypt what is sealed in it.
pub(crate) fn data_key_file() -> PathBuf {
    PathBuf::from("data.key")
}

fn executor_drain_seconds() -> u64 {
    EXECUTOR_DRAIN_MS_DEFAULT / 1_000
}

/// Who this node is.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Node {
    /// The node's id, which is unique in the cluster. Never reuse an id, even after the node has
    /// lost its data.
    #[schemars(range(min = 1, max = NODE_ID_MAX))]
    pub id: u64,
    /// A label for where the node runs, which `qgate cluster status` shows.
    #[serde(default)]
    pub region: String,
    /// The node's priority for leadership. Among the voting nodes that are up to date, the node
    /// with the highest priority becomes the leader.
    #[serde(default)]
    #[schemars(range(max = u32::MAX))]
    pub priority: u32,
}

/// The listener for other nodes.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Peer {
    /// The IP address and port to listen on.
    #[schemars(extend("format" = "socket-address"))]
    pub listen: SocketAddr,
    /// The `host:port` at which other nodes reach this node. The default is the value of `listen`.
    /// You must set this key if the node listens on `0.0.0.0`.
    #[serde(default)]
    pub advertise: Option<String>,
    /// Mutual TLS between nodes. Without it, `listen` must be a loopback address.
    pub tls: Option<PeerTls>,
}

/// The cluster of this node.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Cluster {
    /// A preset of timeouts, chosen to suit the network latency between the nodes. It must be the
    /// same on all nodes.
    pub profile: Profile,
    /// Whether the node creates a cluster if it has no data.
    pub initialise: bool,
    /// The nodes to contact before `initialise` creates a cluster, as `{ID: "host:port"}`. If any
    /// of them responds, this node does not create a new cluster.
    pub ask_first: BTreeMap<u64, String>,
    /// How the node joins an existing cluster if it has no data. It cannot be combined with
    /// `initialise: true`.
    pub join: Option<Join>,
    /// Whether the cluster keeps its feature level after an upgrade, so that you can go back to the
    /// previous release until you run `qgate cluster raise-level`. One node with this key is
    /// enough.
    pub hold_feature_level: bool,
    /// The bandwidth limit for sending snapshots to other nodes.
    #[schemars(extend("default" = SNAPSHOT_BYTES_PER_SECOND))]
    pub snapshot_bytes_per_second: Option<u64>,
    /// The number of log entries between snapshots. The node also makes a snapshot after 64 MiB of
    /// log.
    #[schemars(range(min = SNAPSHOT_ENTRIES_MIN, max = SNAPSHOT_ENTRIES_MAX))]
    #[schemars(extend("default" = SNAPSHOT_ENTRIES))]
    pub snapshot_entries: Option<u64>,
    /// The number of log entries from before the latest snapshot that the node keeps. A follower
    /// that needs older entries receives the snapshot instead.
    #[schemars(range(min = SNAPSHOT_ENTRIES_MIN, max = SNAPSHOT_ENTRIES_MAX))]
    #[schemars(extend("default" = LOG_KEPT_ENTRIES))]
    pub log_kept_entries: Option<u64>,
}

/// How a node joins a cluster.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Join {
    /// The existing nodes to which this node sends its join request, as `{ID: "host:port"}`.
    pub ask: BTreeMap<u64, String>,
    /// The file with the join token from `qgate cluster token`.
    pub token_file: PathBuf,
    /// Whether the node stays a learner, which has no Raft vote, until you promote it. Otherwise it
    /// becomes a voter once it has caught up.
    #[serde(default)]
    pub learner: bool,
}

/// How far apart the nodes are.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema,
)]
#[serde(rename_all = "lowercase")]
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

/// Who may register principals.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Registration {
    /// Whether agents can register without a key. This requires a loopback address in
    /// `http.listen`.
    pub open: bool,
}

/// Who may read the audit tree, and who watches it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Audit {
    /// Whether anybody can read the audit log's Merkle tree hashes and signed checkpoints without
    /// an API key.
    pub(crate) public: bool,
    /// Up to 16 witnesses, which are external servers that cosign the checkpoints of the audit log.
    #[schemars(length(max = WITNESSES_MAX))]
    pub(crate) witnesses: Vec<NamedWitness>,
}

impl Config {
    /// Reads a file and makes its paths absolute.
    ///
    /// # Errors
    /// One line: file, line and column where there is one, and what is wrong.
    pub fn load(path: &Path) -> Result<Self, String> {
        let bytes = files::read(path, CONFIG_BYTES_MAX).map_err(|error| error.to_string())?;
        let text = text::decode(&bytes).map_err(|fault| format!("{}: {fault}", path.display()))?;
        let mut config = Self::parse(&text).map_err(|what| format!("{}:{what}", path.display()))?;
        let absolute =
            std::path::absolute(path).map_err(|error| format!("{}: {error}", path.display()))?;
        let base = absolute.parent().unwrap_or(Path::new("/"));
        config.data_dir = base.join(&config.data_dir);
        config.data_key_file = base.join(&config.data_key_file);
        config.admin_key_file = config.admin_key_file.map(|file| base.join(file));
        config.backup_dir = config.backup_dir.map(|dir| base.join(dir));
        if let Some(join) = &mut config.cluster.join {
            join.token_file = base.join(&join.token_file);
        }
        if let Some(tls) = config.peer.as_mut().and_then(|peer| peer.tls.as_mut()) {
            for file in [&mut tls.ca, &mut tls.certificate, &mut tls.key] {
                *file = base.join(&file);
            }
        }
        for listener in
            [&mut config.http].into_iter().chain(&mut config.grpc).chain(&mut config.metrics)
        {
            listener.resolve(base);
        }
        config.base = base.to_path_buf();
        Ok(config)
    }

    fn parse(text: &str) -> Result<Self, String> {
        let config: Self =
            serde_yaml::from_str(text).map_err(|error| errors::placed(&error, text))?;
        config.check().map_err(|what| format!(" {what}"))?;
        Ok(config)
    }

    fn check(&self) -> Result<(), String> {
        let id = self.node.id;
        if id == 0 || id > NODE_ID_MAX {
            return Err(format!("node.id is {id}; node ids are 1 to {NODE_ID_MAX}"));
        }
        let listen = self.http.listen;
        self.listeners().try_for_each(|(name, listener)| listener.check(name))?;
        if self.registration.open && !listen.ip().is_loopback() {
            return Err(format!(
                "registration.open is for loopback only, and http.listen is {listen}; \
                 leave it out and register with an admin key"
            ));
        }
        if let Some(Peer { listen, tls: None, .. }) = &self.peer
            && !listen.ip().is_loopback()
        {
            return Err(format!(
                "peer.listen is {listen}, which other machines reach, and has no `tls`; name ca, \
                 certificate and key, or listen on 127.0.0.1"
            ));
        }
        if let Some(Peer { listen, advertise: None, .. }) = &self.peer
            && listen.ip().is_unspecified()
        {
            return Err(format!(
                "peer.listen is {listen}, where no other machine reaches this node; add \
                 `advertise: host:port`, its address for them"
            ));
        }
        if self.cluster.join.is_some() && self.cluster.initialise {
            return Err("cluster: a node creates a cluster or joins one; set `initialise` or \
                        `join`, not both"
                .to_owned());
        }
        if !self.cluster.ask_first.is_empty() && !self.cluster.initialise {
            return Err(
                "cluster.ask_first is for a node that creates a cluster; set `initialise` \
                        too, or name the nodes in `join`"
                    .to_owned(),
            );
        }
        if self.cluster.join.is_some() && self.peer.is_none() {
            return Err("cluster.join needs `peer: {listen: …}`, its address for the others".into());
        }
        if !self.cluster.ask_first.is_empty() && self.peer.is_none() {
            return Err("cluster.ask_first needs `peer`, its address for the others".into());
        }
        for (name, entries) in [
            ("snapshot_entries", self.cluster.snapshot_entries),
            ("log_kept_entries", self.cluster.log_kept_entries),
        ] {
            let bounds = SNAPSHOT_ENTRIES_MIN..=SNAPSHOT_ENTRIES_MAX;
            if let Some(found) = entries.filter(|entries| !bounds.contains(entries)) {
                return Err(format!(
                    "cluster.{name} is {found}; from {SNAPSHOT_ENTRIES_MIN} to \
                     {SNAPSHOT_ENTRIES_MAX}"
                ));
            }
        }
        let drain_max = EXECUTOR_DRAIN_MS_MAX / 1_000;
        if self.executor_drain_seconds > drain_max {
            let found = self.executor_drain_seconds;
            return Err(format!("executor_drain_seconds is {found}; at most {drain_max}"));
        }
        let delay_max = replica::ERASURE_DELAY_MAX.as_secs();
        if let Some(found) = self.erasure_delay_seconds.filter(|delay| *delay > delay_max) {
            return Err(format!("erasure_delay_seconds is {found}; at most {delay_max}"));
        }
        self.proxies()?;
        disk_limits::check(self)?;
        sign_in::check(self)?;
        self.check_addresses()
    }

    pub(crate) fn proxies(&self) -> Result<http_api::TrustedProxies, String> {
        http_api::TrustedProxies::new(&self.trusted_proxies).map_err(|text| {
            format!(
                "trusted_proxies has `{text}`; write an IP address, or a network as 10.0.0.0/24"
            )
        })
    }

    /// The listeners for callers.
    pub(crate) fn listeners(&self) -> impl Iterator<Item = (&'static str, &Http)> {
        let (grpc, metrics) = (self.grpc.as_ref(), self.metrics.as_ref());
        let all = [("http", Some(&self.http)), ("grpc", grpc), ("metrics", metrics)];
        all.into_iter().filter_map(|(name, listener)| Some((name, listener?)))
    }

    fn check_addresses(&self) -> Result<(), String> {
        let of = |listener: &Option<Http>| listener.as_ref().map(|listener| listener.listen);
        let peer = self.peer.as_ref().map(|peer| peer.listen);
        let others = [("peer", peer), ("grpc", of(&self.grpc)), ("metrics", of(&self.metrics))];
        let mut taken = vec![("http", self.http.listen)];
        for (name, address) in others.into_iter().filter_map(|(name, at)| Some((name, at?))) {
            let same = taken.iter().find(|(_, other)| *other == address && address.port() != 0);
            if let Some((other, _)) = same {
                return Err(format!("{name}.listen and {other}.listen are both {address}"));
            }
            taken.push((name, address));
        }
        Ok(())
    }
}

#[cfg(test)]
mod schema;
#[cfg(test)]
mod tests;
