//! A stored sample of a release's data, and the nodes that run on it. Their clocks are set back to
//! the time when it was made, so that nothing has expired.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::time::{SystemTime, UNIX_EPOCH};

use client::{Client, Request};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::support::node::{NO_BALLAST, eventually};
use crate::support::ports::base_port;
use crate::support::{Process, client_settings, faketime_library, log_file, metric, qgate_as};

/// What `make_sample.py` has stored for each release.
pub(crate) const FOLDER: &str =
    concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/fixtures/released/data");
/// Samples of single cases, which the tests that use them describe.
pub(crate) const CASES: &str =
    concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/fixtures/released/cases");

/// The key of a node's section `cluster` that holds the feature level.
pub(crate) const HOLD: &str = "hold_feature_level: true";

/// Offsets from the first port of a node.
const PEER: u16 = 2;
const METRICS: u16 = 3;

pub(crate) struct Sample {
    pub(crate) home: TempDir,
    /// The build that runs the next command or node.
    pub(crate) program: PathBuf,
    /// The node whose configuration is `node.yaml`, and which commands are sent to.
    first: u64,
    base_port: u16,
    clock_offset_seconds: i64,
    /// Of samples, as their data key: all zeros.
    pub(crate) admin_key: String,
    pub(crate) expected: Value,
}

impl Sample {
    pub(crate) fn unpack(archive: &Path, node: u64, data_dir: &str) -> Self {
        let home = TempDir::new().unwrap();
        let unpacked = Command::new("tar").arg("-xf").arg(archive).current_dir(&home).status();
        assert!(unpacked.unwrap().success(), "{}", archive.display());
        fs::write(home.path().join("data.key"), "0".repeat(64)).unwrap();
        let expected = fs::read(home.path().join("expected.json")).unwrap();
        let expected: Value = serde_json::from_slice(&expected).unwrap();
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs();
        let sample = Self {
            clock_offset_seconds: expected["made_at"].as_i64().unwrap() - now.cast_signed(),
            program: env!("CARGO_BIN_EXE_qgate").into(),
            first: node,
            base_port: base_port(),
            admin_key: format!("gate_sk_{}", "0".repeat(48)),
            expected,
            home,
        };
        sample.write_config(node, 0, data_dir);
        sample
    }

    pub(crate) fn text(&self, pointer: &str) -> &str {
        self.expected.pointer(pointer).and_then(Value::as_str).expect(pointer)
    }

    /// The URL of one of its directories, as a bucket.
    pub(crate) fn bucket(&self, name: &str) -> String {
        format!("file://{}", self.home.path().join(name).display())
    }

    /// Changes the configuration of a node, for its next start.
    pub(crate) fn configure(&self, node: u64, change: impl Fn(String) -> String) {
        let path = self.home.path().join(self.config(node));
        fs::write(&path, change(fs::read_to_string(&path).unwrap())).unwrap();
    }

    /// Runs a command that must succeed, and returns what it printed.
    pub(crate) fn run(&self, words: &[&str]) -> String {
        let output = self.try_at(self.first, words);
        assert!(output.status.success(), "{words:?}: {output:?}");
        String::from_utf8(output.stdout).unwrap()
    }

    /// Sends a command to one node.
    pub(crate) fn try_at(&self, node: u64, words: &[&str]) -> Output {
        let endpoint = format!("http://{}", self.address(node, 0));
        self.qgate().env("QGATE_ENDPOINT", endpoint).args(words).output().unwrap()
    }

    /// Starts the first node, and waits until it is ready.
    pub(crate) async fn serve(&self) -> (Process, Client) {
        let (mut node, admin) = (self.start(self.first), self.admin(&[self.first]));
        eventually("the node is ready", || {
            let log = self.home.path().join(format!("serve-{}.log", self.first));
            assert!(node.0.try_wait().unwrap().is_none(), "{}", fs::read_to_string(log).unwrap());
            async { admin.send(Request::get(&["readyz"]).anonymous()).await.ok() }
        })
        .await;
        (node, admin)
    }

    /// Starts a node, which may not answer yet.
    pub(crate) fn start(&self, node: u64) -> Process {
        let mut serve = self.qgate();
        serve.args(["serve", "--config", &self.config(node)]).stdout(Stdio::null());
        Process::start(serve.stderr(log_file(self.home.path(), &format!("serve-{node}.log"))))
    }

    /// Starts a new node, and waits until it is a voter.
    pub(crate) async fn join(&self, node: u64, priority: u32) -> Process {
        let admin = self.admin(&[self.first]);
        let token = admin.post(&["v1", "cluster", "join-token"], &json!({})).await.unwrap();
        fs::write(self.home.path().join("join.token"), token.text("token").unwrap()).unwrap();
        self.write_config(node, priority, &format!("data-{node}"));
        let ask = format!("{{{}: '{}'}}", self.first, self.address(self.first, PEER));
        self.configure(node, |text| {
            format!("{text}cluster: {{join: {{ask: {ask}, token_file: join.token}}}}\n")
        });
        let process = self.start(node);
        eventually(&format!("node {node} is a voter"), || async {
            let status = self.status(self.first).await;
            let row = status["nodes"].as_array()?.iter().find(|row| row["id"] == node)?;
            (row["role"] == "voter" && row["healthy"] == true && status["changing"] == false)
                .then_some(())
        })
        .await;
        process
    }

    /// A client of these nodes, in this order.
    pub(crate) fn admin(&self, nodes: &[u64]) -> Client {
        let endpoint = |node: &u64| format!("http://{}", self.address(*node, 0)).parse().unwrap();
        let settings = client_settings(nodes.iter().map(endpoint).collect());
        Client::new(settings.with_key(&self.admin_key)).unwrap()
    }

    pub(crate) async fn status(&self, node: u64) -> Value {
        get(&self.admin(&[node]), "/v1/cluster").await
    }

    pub(crate) async fn ready(&self, node: u64) {
        let admin = self.admin(&[node]);
        let ready = || async { admin.send(Request::get(&["readyz"]).anonymous()).await.ok() };
        eventually(&format!("node {node} is ready"), ready).await;
    }

    /// Waits until a node's status has a warning with this text, and returns its message.
    pub(crate) async fn warning(&self, node: u64, code: &str, text: &str) -> String {
        eventually(&format!("the status has {code}: {text}"), || async {
            // The node may not listen yet.
            let status = self.admin(&[node]).get(&["v1", "cluster"]).await.ok()?.body;
            let all = status["warnings"].as_array()?.iter().filter(|one| one["code"] == code);
            all.filter_map(|one| one["message"].as_str())
                .find(|one| one.contains(text))
                .map(Into::into)
        })
        .await
    }

    pub(crate) fn metric(&self, node: u64, series: &str) -> f64 {
        metric(&self.address(node, METRICS), series)
    }

    /// A restore keeps an intent, and puts it in doubt if it may have run since.
    pub(crate) async fn assert_restored(&self, admin: &Client, id: &str) {
        let path = format!("/v1/intents/{id}");
        let (now, then) = (get(admin, &path).await, &self.expected["answers"][&path]);
        assert_eq!(now["payload_hash"], then["payload_hash"], "{path}");
        let phase = if then["phase"] == "allowed" { &json!("in_doubt") } else { &then["phase"] };
        assert_eq!(&now["phase"], phase, "{path}");
    }

    /// The log must continue a head that the released build signed.
    pub(crate) fn verify_audit_log(&self, trusted: &str) {
        self.run(&["audit", "export", "--out", "audit.txt"]);
        self.run(&["audit", "keys", "--out", "keys.txt"]);
        let path = |name| self.home.path().join(name);
        assert!(path(trusted).exists());
        let files = verify::Files {
            file: path("audit.txt"),
            keys: path("keys.txt"),
            witnesses: None,
            trusted: Some(path(trusted)),
        };
        verify::check(&files).unwrap();
    }

    fn write_config(&self, node: u64, priority: u32, data_dir: &str) {
        let [http, peer, metrics] = [0, PEER, METRICS].map(|port| self.address(node, port));
        let mut config = format!(
            "node: {{id: {node}, priority: {priority}}}\ndata_dir: {data_dir}\n\
             http: {{listen: '{http}'}}\npeer: {{listen: '{peer}'}}\n\
             metrics: {{listen: '{metrics}'}}\nbackup_dir: backups\n{NO_BALLAST}"
        );
        if self.home.path().join("archive").exists() {
            config += &format!("archive: {{bucket: {{url: '{}'}}}}\n", self.bucket("archive"));
        }
        fs::write(self.home.path().join(self.config(node)), config).unwrap();
    }

    fn config(&self, node: u64) -> String {
        if node == self.first { "node.yaml".into() } else { format!("node-{node}.yaml") }
    }

    fn address(&self, node: u64, offset: u16) -> String {
        format!("127.0.0.1:{}", self.base_port + 10 * u16::try_from(node).unwrap() + offset)
    }

    fn qgate(&self) -> Command {
        let mut command = qgate_as(&self.program);
        command.env("LD_PRELOAD", faketime_library());
        command.env("FAKETIME", format!("{:+}", self.clock_offset_seconds));
        command.envs([("FAKETIME_DONT_FAKE_MONOTONIC", "1"), ("FAKETIME_DISABLE_SHM", "1")]);
        command.env("QGATE_API_KEY", &self.admin_key).current_dir(&self.home);
        command
    }
}

/// The ids in a list of intents.
pub(crate) async fn listed(client: &Client, list: Request) -> Vec<String> {
    let body = client.send(list).await.unwrap().body;
    let id = |row: &Value| row["id"].as_str().unwrap().to_owned();
    body["intents"].as_array().unwrap().iter().map(id).collect()
}

pub(crate) async fn get(client: &Client, path: &str) -> Value {
    client.get(&path.split('/').skip(1).collect::<Vec<_>>()).await.expect(path).body
}

/// Fields may have been added since; none is missing or differs. Key fields are not stored: each
/// build picks them from the payload, which is compared itself. Whether a standing approval is
/// `outdated` depends on the feature level, and has its own test.
pub(crate) fn assert_has(now: &Value, then: &Value, place: &str) {
    match (now, then) {
        (Value::Object(now), Value::Object(then)) => {
            for (name, then) in then {
                let place = format!("{place}.{name}");
                let now = now.get(name).expect(&place);
                if name != "key_fields" && name != "outdated" {
                    assert_has(now, then, &place);
                }
            }
        }
        (Value::Array(now), Value::Array(then)) if now.len() == then.len() => {
            for (number, (now, then)) in now.iter().zip(then).enumerate() {
                assert_has(now, then, &format!("{place}[{number}]"));
            }
        }
        _ => assert_eq!(now, then, "{place}"),
    }
}
