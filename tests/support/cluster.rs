//! A cluster of real processes on loopback, as `qgate dev` creates it: its nodes are killed,
//! paused, stopped, and restarted by hand with the files that it wrote.
//!
//! Invariant: every process that was started here is stopped here, by its id.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

use client::{Client, Endpoint, Request, Settings};
use rustix::process::{Signal, kill_process, test_kill_process};
use serde_json::Value;

use super::node::eventually;
use super::{DEADLINE, Process, log_file, pid, until};

/// Lines of each node's log that a failed test shows.
const LOG_LINES_SHOWN: usize = 8;
/// The deadline of one poll of a status. It is short because a paused node never answers.
const STATUS_WITHIN: Duration = Duration::from_secs(2);

/// The launcher, and its nodes.
pub struct Cluster {
    gate: PathBuf,
    pub home: PathBuf,
    pub file: Value,
    nodes: BTreeMap<u64, ClusterNode>,
    starts: u32,
    /// The log files of restarted nodes.
    logs: BTreeMap<u64, PathBuf>,
    /// The last field, so that it is dropped last: its child processes end with it.
    _launcher: Process,
}

/// One node.
struct ClusterNode {
    http: String,
    metrics: String,
    config: PathBuf,
    run: Run,
}

enum Run {
    /// The launcher's child.
    Launched(u32),
    ByHand(Process),
    Stopped,
}

impl Cluster {
    /// Starts `qgate dev` with this many nodes and all of its files below `home`.
    pub fn start(gate: &Path, home: &Path, policies: &Path, nodes: u16, base_port: u16) -> Self {
        Self::start_with(gate, home, policies, (nodes, base_port), &[])
    }

    /// The same with more arguments for `qgate dev`.
    pub fn start_with(
        gate: &Path,
        home: &Path,
        policies: &Path,
        (nodes, base_port): (u16, u16),
        more: &[&str],
    ) -> Self {
        let mut command = Command::new(gate);
        command.env_remove("QGATE_ENDPOINT").env_remove("QGATE_API_KEY");
        command.arg("dev").arg("--data").arg(home.join("dev")).arg("--policies").arg(policies);
        command.args(["--nodes", &nodes.to_string(), "--base-port", &base_port.to_string()]);
        command.args(more);
        command.stdout(Stdio::null()).stderr(log_file(home, "dev.log"));
        let mut launcher = Process::start(&mut command);
        let path = home.join("dev/dev.json");
        let file: Value = until("dev.json appears", || {
            if let Some(status) = launcher.0.try_wait().expect("it is ours") {
                let log = fs::read_to_string(home.join("dev.log")).expect("its log");
                panic!("qgate dev ended with {status}: {log}");
            }
            fs::read(&path).ok().map(|bytes| serde_json::from_slice(&bytes).expect("JSON"))
        });
        let mut places = BTreeMap::new();
        for node in file["nodes"].as_array().expect("nodes") {
            let number = |name: &str| node[name].as_u64().expect(name);
            let text = |name: &str| node[name].as_str().expect(name).to_owned();
            let process = u32::try_from(number("pid")).expect("a pid");
            let place = ClusterNode {
                http: text("http"),
                metrics: text("metrics").trim_start_matches("http://").to_owned(),
                config: text("config").into(),
                run: Run::Launched(process),
            };
            places.insert(number("id"), place);
        }
        let (gate, home) = (gate.to_owned(), home.to_owned());
        Self {
            gate,
            home,
            file,
            nodes: places,
            starts: 0,
            logs: BTreeMap::new(),
            _launcher: launcher,
        }
    }

    /// The binary.
    pub fn gate(&self) -> &Path {
        &self.gate
    }

    /// Another binary for the nodes that are started from now on.
    pub fn use_gate(&mut self, gate: &Path) {
        gate.clone_into(&mut self.gate);
    }

    /// The ids of all nodes.
    pub fn ids(&self) -> Vec<u64> {
        self.nodes.keys().copied().collect()
    }

    pub fn text(&self, pointer: &str) -> &str {
        self.file.pointer(pointer).and_then(Value::as_str).expect(pointer)
    }

    /// A client with one of the keys that fails over to the next node; `first` selects the node
    /// with which it begins.
    pub fn client(&self, key: &str, first: usize) -> Client {
        self.client_as(self.text(key), first)
    }

    /// The same with the key of a principal created later, or the token of an order.
    pub fn client_as(&self, key: &str, first: usize) -> Client {
        let all: Vec<&ClusterNode> = self.nodes.values().collect();
        let in_turn = (0..all.len()).map(|step| all[(first + step) % all.len()]);
        let endpoints = in_turn.map(|place| place.http.parse().expect("an address")).collect();
        client_of(key, endpoints, DEADLINE)
    }

    /// A client of one node only, for polling: it gives up after half a second. A request that must
    /// be answered needs [`Self::client_at_within`].
    pub fn client_at(&self, node: u64, key: &str) -> Client {
        self.client_at_within(node, key, Duration::from_millis(500))
    }

    /// The same with this deadline for a request.
    pub fn client_at_within(&self, node: u64, key: &str, deadline: Duration) -> Client {
        let endpoint = self.nodes[&node].http.parse().expect("an address");
        client_of(self.text(key), vec![endpoint], deadline)
    }

    /// Pairs of clients of the agent that begin with two different nodes.
    pub fn pairs(&self, count: usize) -> Vec<[Client; 2]> {
        let pair = |first| [first, first + 1].map(|first| self.client("/agent_key", first));
        (0..count).map(pair).collect()
    }

    /// The cluster's status as a node reports it, if that answers.
    pub async fn status(&self, node: u64) -> Option<Value> {
        let client = self.client_at_within(node, "/admin_key", STATUS_WITHIN);
        client.get(&["v1", "cluster"]).await.ok().map(|answer| answer.body)
    }

    /// The status as reported by a node that must answer.
    pub async fn expect_status(&self, node: u64) -> Value {
        eventually(&format!("node {node} answers"), || self.status(node)).await
    }

    /// The leader; if several nodes report that they are, the one of the latest term.
    pub async fn leader(&self) -> u64 {
        eventually("a leader is elected", || async {
            let mut leads = None;
            for (node, _) in self.running() {
                let Some(status) = self.status(node).await else { continue };
                if status["leader_id"] == node {
                    leads = leads.max(Some((status["term"].as_u64(), node)));
                }
            }
            leads.map(|(_, node)| node)
        })
        .await
    }

    /// A follower.
    pub async fn follower(&self) -> u64 {
        let leader = self.leader().await;
        let other = self.running().map(|(node, _)| node).find(|node| *node != leader);
        other.expect("a follower")
    }

    fn running(&self) -> impl Iterator<Item = (u64, &ClusterNode)> {
        let all = self.nodes.iter().map(|(node, place)| (*node, place));
        all.filter(|(_, place)| !matches!(place.run, Run::Stopped))
    }

    pub fn process_id(&self, node: u64) -> u32 {
        match &self.nodes[&node].run {
            Run::Launched(id) => *id,
            Run::ByHand(process) => process.0.id(),
            Run::Stopped => panic!("node {node} does not run"),
        }
    }

    /// The value of one series of a node's metrics.
    pub fn metric(&self, node: u64, series: &str) -> f64 {
        super::metric(&self.nodes[&node].metrics, series)
    }

    /// Sends a signal to a node.
    pub fn signal(&self, node: u64, signal: Signal) {
        kill_process(pid(self.process_id(node)), signal).expect("it runs");
    }

    /// Waits until a node that was signalled has exited.
    pub fn gone(&mut self, node: u64) {
        let place = self.nodes.get_mut(&node).expect("a node");
        match std::mem::replace(&mut place.run, Run::Stopped) {
            // Its parent reaps it.
            Run::Launched(id) => {
                until("the node is gone", || test_kill_process(pid(id)).err());
            }
            Run::ByHand(mut process) => {
                process.wait();
            }
            Run::Stopped => panic!("node {node} does not run"),
        }
    }

    /// Stops nodes gracefully, all at once, and waits for each.
    pub fn stop(&mut self, nodes: &[u64]) {
        nodes.iter().for_each(|node| self.signal(*node, Signal::TERM));
        nodes.iter().for_each(|node| self.gone(*node));
    }

    /// What a node has logged since it was restarted.
    pub fn log(&self, node: u64) -> String {
        fs::read_to_string(&self.logs[&node]).expect("its log")
    }

    /// Restarts a node on its own files; it may not answer yet.
    pub fn start_again(&mut self, node: u64) {
        self.starts += 1;
        let name = format!("serve-{}.log", self.starts);
        let log = log_file(&self.home, &name);
        self.logs.insert(node, self.home.join(name));
        let place = self.nodes.get_mut(&node).expect("a node");
        let mut serve = Command::new(&self.gate);
        serve.arg("serve").arg("--config").arg(&place.config);
        place.run = Run::ByHand(Process::start(serve.stdout(Stdio::null()).stderr(log)));
    }

    /// Restarts all nodes with the election time-outs of distant regions, which are seconds long,
    /// so that a busy machine causes no election in a test of something else.
    pub async fn use_long_timeouts(&mut self) {
        self.restart_with("profile: lan", "profile: regional").await;
    }

    /// Changes the configuration of a node, for its next start.
    pub fn configure(&self, node: u64, change: impl Fn(String) -> String) {
        let config = &self.nodes[&node].config;
        let text = fs::read_to_string(config).expect("its configuration");
        fs::write(config, change(text)).expect("written");
    }

    /// Restarts all nodes with a part of their configuration replaced.
    pub async fn restart_with(&mut self, old: &str, new: &str) {
        let all = self.ids();
        self.stop(&all);
        for node in &all {
            self.configure(*node, |text| {
                assert!(text.contains(old), "{text}");
                text.replace(old, new)
            });
            self.start_again(*node);
        }
        for node in all {
            self.ready(node).await;
        }
    }

    /// Adds a node with a configuration of its own, and starts it.
    pub fn add(&mut self, node: u64, [http, metrics]: [String; 2], config: PathBuf) {
        self.nodes.insert(node, ClusterNode { http, metrics, config, run: Run::Stopped });
        self.start_again(node);
    }

    /// Removes a stopped node that will not be restarted.
    pub fn forget(&mut self, node: u64) {
        let place = self.nodes.remove(&node).expect("a node");
        assert!(matches!(place.run, Run::Stopped), "node {node} runs");
    }

    /// The exit code and the log of the node that was started last, once it has exited by itself.
    pub fn ended(&mut self, node: u64) -> (Option<i32>, String) {
        let place = self.nodes.get_mut(&node).expect("a node");
        let Run::ByHand(mut process) = std::mem::replace(&mut place.run, Run::Stopped) else {
            panic!("node {node} was not started by hand");
        };
        let status = process.wait();
        let log = self.home.join(format!("serve-{}.log", self.starts));
        (status.code(), fs::read_to_string(log).expect("its log"))
    }

    /// Waits until a node says that it is ready.
    pub async fn ready(&self, node: u64) {
        let client = self.client_at(node, "/admin_key");
        eventually(&format!("node {node} is ready"), || async {
            client.send(Request::get(&["readyz"]).anonymous()).await.ok()
        })
        .await;
    }

    /// Waits until all running nodes have the same audit tree, at this index or later; returns its
    /// size.
    pub async fn equal(&self) -> u64 {
        let mut index = 0;
        for (node, _) in self.running() {
            let status = self.expect_status(node).await;
            index = index.max(status["applied_index"].as_u64().expect("an index"));
        }
        eventually("all nodes have the same state", || async {
            let mut trees = BTreeMap::new();
            for (node, _) in self.running() {
                let request = Request::get(&["v1", "audit", "checkpoint"])
                    .query("consistency", "stale")
                    .query("min_index", index.to_string())
                    .patience(DEADLINE);
                let tree = self.client_at(node, "/admin_key").send(request).await.ok()?.body;
                let (size, root) = (tree["size"].as_u64()?, tree["root"].to_string());
                let known = trees.entry(size).or_insert_with(|| root.clone());
                assert_eq!(*known, root, "node {node} has another tree of {size} leaves");
            }
            // The last leaves may not have reached every node yet.
            (trees.len() == 1).then(|| trees.into_keys().next()).flatten()
        })
        .await
    }
}

impl Drop for Cluster {
    /// Shows the last lines of each restarted node when a test fails, since its files are deleted.
    #[allow(clippy::print_stderr, reason = "the test harness shows it with the failure")]
    fn drop(&mut self) {
        for (node, path) in self.logs.iter().filter(|_| std::thread::panicking()) {
            let log = fs::read_to_string(path).unwrap_or_default();
            let lines: Vec<&str> = log.lines().collect();
            let last = lines[lines.len().saturating_sub(LOG_LINES_SHOWN)..].join("\n");
            eprintln!("the log of node {node} ends with:\n{last}");
        }
    }
}

fn client_of(key: &str, endpoints: Vec<Endpoint>, deadline: Duration) -> Client {
    let mut settings = Settings::new(endpoints).with_key(key);
    settings.deadline = Some(deadline);
    Client::new(settings).expect("a client")
}
