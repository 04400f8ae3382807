//! What `qgate dev` keeps in its directory: keys, `env` and `dev.json`.
//!
//! Promise: each file is replaced atomically; a reader of `dev.json` sees a cluster that answers.
//! Invariant: files that hold keys are readable only by their owner, and Git ignores them.

use std::collections::BTreeMap;
use std::fs::{File, TryLockError};
use std::io::{Read as _, Write as _};
use std::path::{Path, PathBuf};
use std::{fs, io};

use client::{Endpoint, Settings, TlsFiles};
use qgate_node::config::archiving::Archive;
use qgate_node::config::secret_sources::Secret;
use qgate_node::config::{
    Audit, Cluster, Config, Http, Join, ListenerTls, Node, Outbound, Peer, Registration, Sinks,
};
use qgate_terminal::authority_dir::PeerTls;
use qgate_terminal::failure::Failure;
use qgate_terminal::files;
use qgate_terminal::files::Readable;
use qgate_terminal::logging::Log;
use qgate_terminal::shell::quoted;
use serde::{Deserialize, Serialize};
use types::limits::DRAIN_MS_MAX;

use crate::dev::ports::Ports;

/// Bytes of a state file.
const STATE_BYTES_MAX: usize = 1024 * 1024;

/// What Git must not commit. It is not `*`, because `--data` may name a project's own directory.
const IGNORED: &str = "# The keys and data of `qgate dev`
/applied-policies.json
/archive/
/ca/
/data.key
/dev.json
/dev.lock
/env
/keys.json
/node-[0-9]/
/tls/
/*.next
";

/// One node of `dev.json`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct DevNode {
    pub(crate) id: u64,
    pub(crate) pid: u32,
    pub(crate) http: String,
    pub(crate) grpc: String,
    pub(crate) peer: String,
    pub(crate) metrics: String,
    pub(crate) data_dir: PathBuf,
    pub(crate) config: PathBuf,
}

impl DevNode {
    /// Its process still runs, and is still this node: process ids are reused.
    fn still_runs(&self) -> bool {
        let line = fs::read(format!("/proc/{}/cmdline", self.pid)).unwrap_or_default();
        let config = self.config.as_os_str().as_encoded_bytes();
        line.split(|byte| *byte == 0).any(|word| word == config)
    }
}

/// The development keys.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct DevKeys {
    pub(crate) admin_key: String,
    /// Of three people.
    pub(crate) reviewer_keys: [String; 3],
    pub(crate) agent_key: String,
    pub(crate) auditor_key: String,
}

/// `dev.json`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct DevFile {
    pub(crate) nodes: Vec<DevNode>,
    /// The CA of the listeners, if they speak TLS.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) ca_file: Option<PathBuf>,
    #[serde(flatten)]
    pub(crate) keys: DevKeys,
}

/// The directory of one development cluster.
#[derive(Debug)]
pub(crate) struct DevDir {
    path: PathBuf,
    /// Locked as long as `dev` runs.
    _lock: File,
}

impl DevDir {
    /// Creates the directory if needed, locks it for this process, and hides its files from Git.
    ///
    /// # Errors
    /// If another `qgate dev` has locked it.
    pub(crate) fn take(path: &Path) -> Result<Self, Failure> {
        let path = std::path::absolute(path).map_err(|error| broken(&error))?;
        files::make_private_dir(&path).map_err(|error| broken(&error))?;
        let lock = File::create(path.join("dev.lock")).map_err(|error| broken(&error))?;
        match lock.try_lock() {
            Ok(()) => {
                ignore_in_git(&path.join(".gitignore"))?;
                Ok(Self { path, _lock: lock })
            }
            Err(TryLockError::WouldBlock) => {
                let what = format!("another `qgate dev` uses {}", path.display());
                Err(Failure::refused(what).next("stop it, or name another directory with --data"))
            }
            Err(TryLockError::Error(error)) => Err(broken(&error)),
        }
    }

    /// Its path.
    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// The directory of a node.
    pub(crate) fn node_dir(&self, id: u64) -> PathBuf {
        self.path.join(format!("node-{id}"))
    }

    /// The path of `dev.json`.
    pub(crate) fn dev_file(&self) -> PathBuf {
        self.path.join("dev.json")
    }

    fn keys_file(&self) -> PathBuf {
        self.path.join("keys.json")
    }

    /// The keys of an earlier start.
    ///
    /// # Errors
    /// A file that cannot be read.
    pub(crate) fn keys(&self) -> Result<Option<DevKeys>, Failure> {
        read_json(&self.keys_file())
    }

    /// Stores the keys for the next start.
    ///
    /// # Errors
    /// I/O errors.
    pub(crate) fn keep_keys(&self, keys: &DevKeys) -> Result<(), Failure> {
        write_json(&self.keys_file(), keys, Readable::Owner)
    }

    /// A file for shells to source: the endpoints, and a key of each role.
    pub(crate) fn env_file(&self) -> PathBuf {
        self.path.join("env")
    }

    /// Writes `env`, and then `dev.json`.
    ///
    /// # Errors
    /// I/O errors.
    pub(crate) fn publish(&self, file: &DevFile) -> Result<(), Failure> {
        files::replace(&self.env_file(), env_of(file).as_bytes(), Readable::Owner)
            .map_err(|error| broken(&error))?;
        write_json(&self.dev_file(), file, Readable::Owner)
    }

    /// Names the process on a port, if it is a node that an earlier `qgate dev` left running.
    pub(crate) fn blamed(&self, failure: Failure) -> Failure {
        // Without a readable file there is no node to name.
        let file: Option<DevFile> = read_json(&self.dev_file()).ok().flatten();
        let mut nodes = file.map(|file| file.nodes).unwrap_or_default().into_iter();
        match nodes.find(DevNode::still_runs) {
            Some(node) => {
                let what =
                    format!("{}: node {} of an earlier `qgate dev` uses it", failure.what, node.id);
                Failure::refused(what).next(format!("stop it first: kill {}", node.pid))
            }
            None => failure,
        }
    }

    /// Deletes `dev.json`: nothing answers any more.
    pub(crate) fn withdraw(&self) -> Result<(), Failure> {
        match fs::remove_file(self.dev_file()) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(broken(&error)),
            _ => Ok(()),
        }
    }
}

/// Adds [`IGNORED`] to a `.gitignore`, and keeps its other lines.
fn ignore_in_git(path: &Path) -> Result<(), Failure> {
    let add = || {
        let mut file = File::options().read(true).append(true).create(true).open(path)?;
        let mut text = Vec::new();
        file.read_to_end(&mut text)?;
        if text.is_empty() {
            write!(file, "/.gitignore\n{IGNORED}")
        } else if String::from_utf8_lossy(&text).replace('\r', "").contains(IGNORED) {
            Ok(())
        } else {
            write!(file, "\n{IGNORED}")
        }
    };
    add().map_err(|error| broken(&io::Error::other(format!("{}: {error}", path.display()))))
}

/// The settings of the nodes of a development cluster.
#[derive(Debug, Clone, Default)]
pub(crate) struct DevSet {
    pub(crate) open_registration: bool,
    pub(crate) secrets: BTreeMap<String, Secret>,
    /// The certificate of the HTTP and gRPC listeners, and its CA.
    pub(crate) tls: Option<PeerTls>,
    pub(crate) archive: Option<Archive>,
}

impl DevSet {
    fn scheme(&self) -> &'static str {
        if self.tls.is_some() { "https" } else { "http" }
    }

    /// The settings of a client of one node.
    pub(crate) fn settings(&self, endpoint: &Endpoint) -> Settings {
        let tls = TlsFiles { ca: self.tls.as_ref().map(|tls| tls.ca.clone()), identity: None };
        Settings { tls, ..Settings::new(vec![endpoint.clone()]) }
    }
}

/// A node's part of its cluster.
pub(crate) struct Common {
    pub(crate) tls: PeerTls,
    pub(crate) join: Option<Join>,
    pub(crate) data_key_file: PathBuf,
}

impl Ports {
    /// The configuration of a node on these ports, which creates the cluster unless it joins it.
    pub(crate) fn config(self, id: u64, data_dir: PathBuf, set: &DevSet, common: Common) -> Config {
        let Common { tls, join, data_key_file } = common;
        let plain = |offset| Http {
            listen: self.address(offset),
            advertise: None,
            plaintext: false,
            tls: None,
        };
        let secured = set.tls.clone().map(|PeerTls { certificate, key, .. }| ListenerTls {
            certificate,
            key,
            client_ca: None,
            require_client_certificate: false,
        });
        let http = |offset| Http { tls: secured.clone(), ..plain(offset) };
        let (initialise, backup_dir) = (join.is_none(), data_dir.with_file_name("backups"));
        Config {
            node: Node { id, region: String::new(), priority: 0 },
            data_dir,
            http: http(0),
            grpc: Some(http(1)),
            trusted_proxies: Vec::new(),
            peer: Some(Peer { listen: self.address(2), advertise: None, tls: Some(tls) }),
            metrics: Some(plain(3)),
            cluster: Cluster { initialise, join, ..Cluster::default() },
            registration: Registration { open: set.open_registration },
            oidc: None,
            workload_issuers: BTreeMap::new(),
            audit: Audit::default(),
            log: Log::default(),
            data_key_file,
            // A local gate speaks to targets on the same machine.
            outbound: Outbound {
                page_url: Some(format!("{}://{}", set.scheme(), self.address(0))),
                ..Outbound::of_loopback()
            },
            secrets: set.secrets.clone(),
            sinks: Sinks::default(),
            // Ctrl-C should not wait for a target that holds a call.
            executor_drain_seconds: DRAIN_MS_MAX / 1_000,
            erasure_delay_seconds: None,
            disk_reserve_bytes: None,
            disk_quota_bytes: None,
            disk_stop_bytes: None,
            disk_ballast_bytes: Some(0),
            backup_dir: Some(backup_dir),
            backup: None,
            archive: set.archive.clone(),
            base: PathBuf::new(),
            admin_key_file: initialise.then(|| PathBuf::from("admin.key")),
        }
    }

    /// The node as `dev.json` shows it.
    pub(crate) fn node(
        self,
        id: u64,
        pid: u32,
        set: &DevSet,
        data_dir: PathBuf,
        config: PathBuf,
    ) -> DevNode {
        let served = |offset| format!("{}://{}", set.scheme(), self.address(offset));
        let url = |offset| format!("http://{}", self.address(offset));
        DevNode {
            id,
            pid,
            http: served(0),
            grpc: served(1),
            peer: url(2),
            metrics: url(3),
            data_dir,
            config,
        }
    }
}

/// Writes a node's configuration.
///
/// # Errors
/// I/O errors.
pub(crate) fn write_config(path: &Path, config: &Config) -> Result<(), Failure> {
    let text = format!("# Written by `qgate dev` at each start.\n{}", config.to_yaml());
    files::replace(path, text.as_bytes(), Readable::All).map_err(|error| broken(&error))
}

pub(super) fn read_json<T: serde::de::DeserializeOwned>(path: &Path) -> Result<Option<T>, Failure> {
    let bytes = match files::read(path, STATE_BYTES_MAX) {
        Ok(bytes) => bytes,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(broken(&error)),
    };
    serde_json::from_slice(&bytes).map(Some).map_err(|error| {
        Failure::refused(format!("{}: {error}", path.display()))
            .next("start with an empty directory: name another one with --data")
    })
}

pub(super) fn write_json(
    path: &Path,
    value: &impl Serialize,
    readable: Readable,
) -> Result<(), Failure> {
    let mut bytes = serde_json::to_vec_pretty(value)
        .map_err(|error| Failure::refused(format!("{}: {error}", path.display())))?;
    bytes.push(b'\n');
    files::replace(path, &bytes, readable).map_err(|error| broken(&error))
}

/// The lines of `env`. Neither keys nor addresses have characters that end the quotes.
fn env_of(file: &DevFile) -> String {
    let DevKeys { admin_key, reviewer_keys, agent_key, auditor_key } = &file.keys;
    let endpoints: Vec<&str> = file.nodes.iter().map(|node| node.http.as_str()).collect();
    let lines = [
        ("ENDPOINT", &endpoints.join(",")),
        ("API_KEY", agent_key),
        ("AGENT_KEY", agent_key),
        ("REVIEWER_KEY", &reviewer_keys[0]),
        ("REVIEWER_2_KEY", &reviewer_keys[1]),
        ("REVIEWER_3_KEY", &reviewer_keys[2]),
        ("AUDITOR_KEY", auditor_key),
        ("ADMIN_KEY", admin_key),
    ];
    let lines = lines.into_iter().map(|(name, value)| (name, quoted(value)));
    let lines = lines.chain(file.ca_file.as_ref().map(|path| ("CA_FILE", quoted(path))));
    lines.map(|(name, value)| format!("export QGATE_{name}={value}\n")).collect()
}

fn broken(error: &io::Error) -> Failure {
    Failure::refused(error.to_string())
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn keys() -> DevKeys {
        DevKeys {
            admin_key: "a".into(),
            reviewer_keys: ["r1", "r2", "r3"].map(String::from),
            agent_key: "g".into(),
            auditor_key: "u".into(),
        }
    }

    #[test]
    fn dev_json_has_the_documented_shape() {
        let dir = tempfile::tempdir().unwrap();
        let dev = DevDir::take(dir.path()).unwrap();
        let ports = Ports::of(4000, 0).unwrap();
        let node = ports.node(
            1,
            77,
            &DevSet::default(),
            "/d/node-1/data".into(),
            "/d/node-1/node.yaml".into(),
        );
        dev.publish(&DevFile { nodes: vec![node], keys: keys(), ca_file: None }).unwrap();
        let text = fs::read_to_string(dir.path().join("dev.json")).unwrap();
        let expected = json!({
            "nodes": [{
                "id": 1,
                "pid": 77,
                "http": "http://127.0.0.1:4000",
                "grpc": "http://127.0.0.1:4001",
                "peer": "http://127.0.0.1:4002",
                "metrics": "http://127.0.0.1:4003",
                "data_dir": "/d/node-1/data",
                "config": "/d/node-1/node.yaml",
            }],
            "admin_key": "a",
            "reviewer_keys": ["r1", "r2", "r3"],
            "agent_key": "g",
            "auditor_key": "u",
        });
        assert_eq!(serde_json::from_str::<Value>(&text).unwrap(), expected);
        dev.withdraw().unwrap();
        dev.withdraw().unwrap();
        assert!(!dev.dev_file().exists());
    }

    #[test]
    fn keys_come_back_and_a_second_dev_is_refused() {
        let dir = tempfile::tempdir().unwrap();
        let dev = DevDir::take(dir.path()).unwrap();
        assert_eq!(dev.keys().unwrap(), None);
        dev.keep_keys(&keys()).unwrap();
        assert_eq!(dev.keys().unwrap(), Some(keys()));
        let failure = DevDir::take(dir.path()).unwrap_err();
        assert!(failure.what.contains("another `qgate dev`"), "{failure}");
        drop(dev);
        assert!(DevDir::take(dir.path()).is_ok());
    }

    #[test]
    fn a_shell_gets_endpoints_and_keys() {
        let node = |id: u16| {
            let ports = Ports::of(4000, id - 1).unwrap();
            ports.node(id.into(), 7, &DevSet::default(), PathBuf::new(), PathBuf::new())
        };
        let env = env_of(&DevFile { nodes: vec![node(1), node(2)], keys: keys(), ca_file: None });
        let lines: Vec<&str> = env.lines().collect();
        let endpoints = "export QGATE_ENDPOINT='http://127.0.0.1:4000,http://127.0.0.1:4010'";
        assert_eq!(lines[..2], [endpoints, "export QGATE_API_KEY='g'"]);
        assert_eq!(lines[3], "export QGATE_REVIEWER_KEY='r1'");
    }

    #[test]
    #[cfg_attr(not(target_os = "linux"), ignore = "reads /proc")]
    fn a_node_that_was_left_running_is_named_and_no_other_process_is() {
        let dir = tempfile::tempdir().unwrap();
        let dev = DevDir::take(dir.path()).unwrap();
        let failed = || Failure::refused("cannot listen on 127.0.0.1:4000");
        assert_eq!(dev.blamed(failed()), failed());
        let ports = Ports::of(4000, 0).unwrap();
        // This test's own process, once under a word of its command line and once not.
        let own = std::env::args().next().unwrap();
        for (config, named) in [(own.as_str(), true), ("/elsewhere/node.yaml", false)] {
            let node = ports.node(
                1,
                std::process::id(),
                &DevSet::default(),
                PathBuf::from("data"),
                config.into(),
            );
            dev.publish(&DevFile { nodes: vec![node], keys: keys(), ca_file: None }).unwrap();
            let said = dev.blamed(failed()).next.unwrap_or_default();
            assert_eq!(said.contains(&format!("kill {}", std::process::id())), named, "{said}");
        }
    }

    #[test]
    fn the_configuration_that_dev_writes_is_one_that_serve_reads() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("node.yaml");
        let ports = Ports::of(4000, 0).unwrap();
        let hosts = ["127.0.0.1".to_owned()];
        let secret = |text| Secret::parse(text, &hosts).unwrap();
        let secrets = [("a.b", "env:TOKEN"), ("c", "file:/run/\"token")];
        let secrets = secrets.map(|(name, text)| (name.to_owned(), secret(text))).into();
        let archive = Archive::in_directory(&dir.path().join("a #1"), Some(5));
        let set = DevSet { open_registration: true, secrets, tls: None, archive };
        let file = |name: &str| dir.path().join(name);
        let tls = PeerTls { ca: file("ca"), certificate: file("c"), key: file("k\"") };
        let ask = [(1, "127.0.0.1:4002".to_owned()), (3, "h:1".to_owned())].into();
        let join = Some(Join { ask, token_file: file("token"), learner: false });
        let common = Common { tls, join, data_key_file: file("data.key") };
        let config = ports.config(2, file("da \"ta"), &set, common);
        write_config(&path, &config).unwrap();
        let mut expected = config;
        expected.base = dir.path().to_owned();
        assert_eq!(Config::load(&path).unwrap(), expected);
    }
}
