//! The configuration of one node: `qgate serve --config FILE`.
//!
//! Unknown keys are errors with their line.
//! Invariant: a configuration that was loaded is safe to serve: no plain text beyond this machine
//! unless it says so, no open registration beyond this machine at all.

pub(crate) mod disk_limits;
pub mod egress;
mod listener;
pub mod secret_sources;
pub(crate) mod sign_in;
pub mod sink_files;
pub(crate) mod witness_list;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use qgate_terminal::authority_dir::PeerTls;
use qgate_terminal::files;
use qgate_terminal::logging::{Log, LogFormat};
use serde::Deserialize;
use types::ids::NODE_ID_MAX;
use types::limits::{
    EXECUTOR_DRAIN_MS_DEFAULT, EXECUTOR_DRAIN_MS_MAX, SNAPSHOT_ENTRIES_MAX, SNAPSHOT_ENTRIES_MIN,
};
use types::text;

use crate::config::egress::Outbound;
pub use crate::config::listener::{Http, ListenerTls};
use crate::config::secret_sources::Secret;
use crate::config::sink_files::Sinks;
use crate::config::witness_list::NamedWitness;

mod errors;

/// Bytes of a configuration file.
const CONFIG_BYTES_MAX: usize = 64 * 1024;

/// One node.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Config {
    /// Who this node is.
    pub node: Node,
    /// Everything durable lies below it. Relative to the configuration file.
    pub data_dir: PathBuf,
    /// The listener of the HTTP interface.
    pub http: Http,
    /// For the other nodes of the cluster.
    pub peer: Option<Peer>,
    /// The same for callers that speak gRPC.
    pub grpc: Option<Http>,
    /// The listener for metrics.
    pub metrics: Option<Http>,
    /// How the node creates or joins its cluster.
    #[serde(default)]
    pub cluster: Cluster,
    /// Who may register principals.
    #[serde(default)]
    pub registration: Registration,
    /// The identity provider; the same on every node of a cluster.
    pub oidc: Option<oidc::Settings>,
    /// Further issuers, whose tokens stand for programs; the same on every node of a cluster.
    #[serde(default)]
    pub workload_issuers: BTreeMap<String, oidc::WorkloadSettings>,
    /// Who may read the audit tree, and who watches it.
    #[serde(default)]
    pub audit: Audit,
    /// What is logged, and how.
    #[serde(default)]
    pub log: Log,
    /// The key that protects the stored data; the same on every node of a cluster. Relative to
    /// the configuration file, created on the first start.
    #[serde(default = "data_key_file")]
    pub data_key_file: PathBuf,
    /// Where calls and notifications may go.
    #[serde(default)]
    pub outbound: Outbound,
    /// What destinations and channels refer to as `${secret:NAME}`.
    #[serde(default)]
    pub secrets: BTreeMap<String, Secret>,
    /// Files that sinks of the audit log write to.
    #[serde(default)]
    pub sinks: Sinks,
    /// How long calls in flight may continue when the node is told to stop, in seconds.
    #[serde(default = "executor_drain_seconds")]
    pub executor_drain_seconds: u64,
    /// How long after a redaction the node begins to erase the data from its files, in seconds.
    pub erasure_delay_seconds: Option<u64>,
    /// Free bytes of the data directory's file system below which nothing new is accepted; by
    /// default a share of the file system.
    pub disk_reserve_bytes: Option<u64>,
    /// Size of the data directory above which nothing new is accepted; unlimited by default.
    pub disk_quota_bytes: Option<u64>,
    /// Free bytes of the file system below which the node stops; by default a part of the reserve.
    pub disk_stop_bytes: Option<u64>,
    /// Size of the file that frees space when it is deleted; by default a share.
    pub disk_ballast_bytes: Option<u64>,
    /// Directory of backups; without it none can be made. Relative to the configuration file.
    pub backup_dir: Option<PathBuf>,
    /// Directory of the file: other files that it names are relative to it.
    #[serde(skip)]
    pub base: PathBuf,
    /// Where the first admin key is written, besides stdout; `admin.key` below the data directory
    /// without it. Relative to the configuration file.
    pub admin_key_file: Option<PathBuf>,
}

/// Next to the configuration: a copy of the data alone does not decrypt what is sealed in it.
pub(crate) fn data_key_file() -> PathBuf {
    PathBuf::from("data.key")
}

fn executor_drain_seconds() -> u64 {
    EXECUTOR_DRAIN_MS_DEFAULT / 1_000
}

/// Who this node is.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Node {
    /// From 1, never reused.
    pub id: u64,
    /// Where it runs, for people and for `cluster status`.
    #[serde(default)]
    pub region: String,
    /// Among up-to-date voters, the one with the highest priority becomes leader.
    #[serde(default)]
    pub priority: u32,
}

/// The listener for other nodes.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Peer {
    /// The address to bind.
    pub listen: SocketAddr,
    /// Where others reach it, as host:port, if that is not `listen`.
    #[serde(default)]
    pub advertise: Option<String>,
    /// Its certificate and trusted authorities. Without it nodes speak plain text, on loopback
    /// only.
    pub tls: Option<PeerTls>,
}

/// The cluster of this node.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Cluster {
    /// How far apart the nodes are.
    pub profile: Profile,
    /// Create a cluster of this one node if the data directory has none.
    pub initialise: bool,
    /// With `initialise`: nodes that are asked first, by id, with their addresses for peers. No
    /// cluster is created if one of them answers.
    pub ask_first: BTreeMap<u64, String>,
    /// Join an existing cluster, if the data directory has none.
    pub join: Option<Join>,
    /// Bandwidth limit of snapshots that are sent to other nodes.
    pub snapshot_bytes_per_second: Option<u64>,
    /// Log entries between two snapshots.
    pub snapshot_entries: Option<u64>,
    /// Log entries that are kept after they are in a snapshot.
    pub log_kept_entries: Option<u64>,
}

/// How a node joins a cluster.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Join {
    /// Nodes that may be asked: their ids and addresses for peers.
    pub ask: BTreeMap<u64, String>,
    /// The token that `qgate cluster token` created. Relative to the configuration file.
    pub token_file: PathBuf,
}

/// How far apart the nodes are.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize)]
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

impl Profile {
    fn word(self) -> &'static str {
        match self {
            Self::Lan => "lan",
            Self::Continental => "continental",
            Self::Regional => "regional",
            Self::Global => "global",
        }
    }
}

/// Who may register principals.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Registration {
    /// Anybody on this machine, for role agent.
    pub open: bool,
}

/// Who may read the audit tree, and who watches it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Audit {
    /// Everybody, without a key: its hashes and signed heads, never what its leaves say.
    pub(crate) public: bool,
    /// Who is asked to cosign its signed heads.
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

    /// The file that [`Config::load`] reads as this.
    pub fn to_yaml(&self) -> String {
        // JSON's quotes and escapes are those of YAML, and paths may hold any character.
        let quoted = |path: &Path| serde_json::Value::from(path.to_string_lossy()).to_string();
        let mut text = format!(
            "node: {{id: {}, region: {}, priority: {}}}\ndata_dir: {}\n",
            self.node.id,
            quoted(Path::new(&self.node.region)),
            self.node.priority,
            quoted(&self.data_dir),
        );
        for (name, listener) in self.listeners() {
            text.push_str(&format!("{name}: {}\n", listener.to_yaml()));
        }
        if let Some(Peer { listen, advertise, tls }) = &self.peer {
            text.push_str(&format!("peer:\n  listen: \"{listen}\"\n"));
            if let Some(advertise) = advertise {
                text.push_str(&format!("  advertise: {}\n", quoted(Path::new(advertise))));
            }
            if let Some(PeerTls { ca, certificate, key }) = tls {
                let [ca, certificate, key] = [ca, certificate, key].map(|file| quoted(file));
                let files = format!("ca: {ca}, certificate: {certificate}, key: {key}");
                text.push_str(&format!("  tls: {{{files}}}\n"));
            }
        }
        let Cluster { profile, initialise, ask_first, join, .. } = &self.cluster;
        let profile = profile.word();
        let nodes = |nodes: &BTreeMap<u64, String>| {
            let nodes = nodes.iter().map(|(id, peer)| format!("{id}: {}", quoted(Path::new(peer))));
            nodes.collect::<Vec<_>>().join(", ")
        };
        text.push_str(&format!("cluster:\n  profile: {profile}\n  initialise: {initialise}\n"));
        if !ask_first.is_empty() {
            text.push_str(&format!("  ask_first: {{{}}}\n", nodes(ask_first)));
        }
        if let Some(Join { ask, token_file }) = join {
            let (ask, token) = (nodes(ask), quoted(token_file));
            text.push_str(&format!("  join: {{ask: {{{ask}}}, token_file: {token}}}\n"));
        }
        for (name, number) in [
            ("snapshot_bytes_per_second", self.cluster.snapshot_bytes_per_second),
            ("snapshot_entries", self.cluster.snapshot_entries),
            ("log_kept_entries", self.cluster.log_kept_entries),
        ] {
            if let Some(number) = number {
                text.push_str(&format!("  {name}: {number}\n"));
            }
        }
        text.push_str(&format!("registration: {{open: {}}}\n", self.registration.open));
        text.push_str(&sign_in::to_yaml(self));
        let Audit { public, witnesses } = &self.audit;
        let witnesses = witness_list::to_yaml(witnesses);
        text.push_str(&format!("audit: {{public: {public}, witnesses: {witnesses}}}\n"));
        let format = match self.log.format {
            LogFormat::Text => "text",
            LogFormat::Json => "json",
        };
        let filter = quoted(Path::new(&self.log.filter));
        text.push_str(&format!("log: {{format: {format}, filter: {filter}}}\n"));
        // JSON is YAML.
        text.push_str(&format!("outbound: {}\n", self.outbound.to_yaml()));
        if !self.secrets.is_empty() {
            text.push_str("secrets:\n");
        }
        for (name, secret) in &self.secrets {
            text.push_str(&format!("  {}: {}\n", quoted(Path::new(name)), secret.to_yaml()));
        }
        text.push_str(&self.sinks.to_yaml());
        text.push_str(&format!("executor_drain_seconds: {}\n", self.executor_drain_seconds));
        text.push_str(&disk_limits::to_yaml(self));
        text.push_str(&format!("data_key_file: {}\n", quoted(&self.data_key_file)));
        if let Some(file) = &self.admin_key_file {
            text.push_str(&format!("admin_key_file: {}\n", quoted(file)));
        }
        if let Some(dir) = &self.backup_dir {
            text.push_str(&format!("backup_dir: {}\n", quoted(dir)));
        }
        text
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
        disk_limits::check(self)?;
        sign_in::check(self)?;
        self.check_addresses()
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
mod tests;
