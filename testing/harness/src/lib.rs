//! A whole node for tests, on a log in memory and in the test's own runtime.
//!
//! The runtime must have one thread. Its clock may be paused if every target is a task of that
//! runtime: waits of minutes then take moments. PostgreSQL and other programs need the real clock.
#![allow(clippy::unwrap_used, reason = "a failure here fails the test")]

mod clock;
mod observed;
mod settings;

use std::ops::Deref;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use cluster_keys::seal::DataKey;
use cluster_log::Log as _;
use gate::Gate;
use gate::keys::ApiKey;
use grpc_api::Http;
use http_api::Entrance;
use memory_log::MemoryLog;
use test_support::api::{Api, eventually};
use test_support::ports::base_port;
use tokio::net::TcpListener;
use tokio::task::JoinSet;
use types::NodeId;

use crate::observed::{Lines, Metrics};

/// How far the gRPC port is above the HTTP port.
const GRPC_OFFSET: u16 = 1;

/// A node, and clients of its principals.
pub struct Node {
    /// Files of the configuration are relative to this folder.
    pub home: PathBuf,
    api: Api,
    machine: Machine,
    lines: Lines,
    _clock: JoinSet<()>,
}

/// What outlasts a restart, and what runs now.
struct Machine {
    configuration: String,
    data_key: DataKey,
    port: u16,
    log: Arc<MemoryLog>,
    metrics: Metrics,
    running: Option<Running>,
}

struct Running {
    node: node::Node,
    server: JoinSet<std::io::Result<()>>,
}

impl Node {
    /// Starts a new cluster of one node, with these sections of a node's configuration.
    pub async fn start(home: &Path, configuration: &str) -> Self {
        let (clock, lines) = (clock::in_small_steps(), Lines::capture());
        let mut machine = Machine::new(configuration, DataKey::draw(), MemoryLog::running());
        machine.start(home).await;
        let admin_key = ApiKey::draw();
        machine.gate().bootstrap(&machine.log.status().cluster_id, &admin_key).await.unwrap();
        let api = Api::set_up(&machine.url(), admin_key.reveal()).await;
        Self { home: home.to_owned(), api, machine, lines, _clock: clock }
    }

    /// The URL of its gRPC listener.
    pub fn grpc(&self) -> String {
        format!("http://127.0.0.1:{}", self.machine.port + GRPC_OFFSET)
    }

    /// Its handle on the log, which can lose replies and move time.
    pub fn memory_log(&self) -> &Arc<MemoryLog> {
        &self.machine.log
    }

    /// Starts another node of the cluster, and makes it the leader. This node keeps serving.
    pub async fn hand_over(&self) -> Peer {
        let Machine { configuration, data_key, log, .. } = &self.machine;
        let id = NodeId(log.status().members.len() as u64 + 1);
        let mut machine = Machine::new(configuration, data_key.clone(), log.add_node(id));
        machine.start(&self.home).await;
        machine.log.lead();
        Peer { _machine: machine }
    }

    /// Ends it at once, as SIGKILL would.
    pub async fn kill(&mut self) {
        let Running { node, mut server } = self.machine.running.take().expect("it runs");
        self.machine.log.stop();
        server.abort_all();
        node.stop().await;
        server.shutdown().await;
    }

    /// Stops it gracefully, in the order of `qgate serve`.
    pub async fn stop(&mut self) {
        let Running { mut node, server } = self.machine.running.take().expect("it runs");
        node.begin_to_stop();
        server.join_all().await.into_iter().for_each(Result::unwrap);
        node.drain().await;
        self.machine.log.stop();
        node.stop().await;
    }

    /// Starts it again, on the same rows and the same port.
    pub async fn start_again(&mut self) {
        assert!(self.machine.running.is_none(), "it still runs");
        self.machine.log = self.machine.log.restart();
        self.machine.metrics = Metrics::record();
        self.machine.start(&self.home).await;
        self.api.wait_until_ready().await;
    }

    /// What it logged, over all starts.
    pub fn log(&self) -> String {
        self.lines.text()
    }

    /// Waits until its log contains this text.
    pub async fn wait_for_log(&self, text: &str) {
        let look = || async { self.log().contains(text).then_some(()) };
        eventually(&format!("the node logs `{text}`"), look).await;
    }

    /// All that a metrics port would show.
    pub async fn metrics(&self) -> String {
        self.machine.metrics.scrape(self.machine.gate()).await
    }

    /// The value of one series of its metrics.
    pub async fn metric(&self, series: &str) -> f64 {
        test_support::metric_in(&self.metrics().await, series)
    }
}

impl Deref for Node {
    type Target = Api;

    fn deref(&self) -> &Api {
        &self.api
    }
}

/// Another node of the cluster. It runs until it is dropped.
pub struct Peer {
    _machine: Machine,
}

impl Machine {
    fn new(configuration: &str, data_key: DataKey, log: Arc<MemoryLog>) -> Self {
        let (configuration, metrics) = (configuration.to_owned(), Metrics::record());
        Self { configuration, data_key, port: base_port(), log, metrics, running: None }
    }

    async fn start(&mut self, home: &Path) {
        let (settings, egress, inbound) =
            settings::read(&self.configuration, home, self.log.status().node, &self.data_key);
        let mut node = node::Node::start(self.log.clone(), settings, egress);
        let listener = TcpListener::bind(("127.0.0.1", self.port)).await.unwrap();
        let grpc = TcpListener::bind(("127.0.0.1", self.port + GRPC_OFFSET)).await.unwrap();
        let routes = node.open(inbound);
        let behind = Http::new(routes.routes(), routes.intake(), routes.excess());
        let mut server = JoinSet::new();
        let stopping = Box::pin(node.stopping());
        server.spawn(grpc_api::serve(grpc, Entrance::plain("grpc"), behind, stopping));
        server.spawn(routes.serve(listener, Entrance::plain("http"), node.stopping()));
        self.running = Some(Running { node, server });
    }

    fn gate(&self) -> &Arc<Gate> {
        self.running.as_ref().expect("it runs").node.gate()
    }

    fn url(&self) -> String {
        format!("http://127.0.0.1:{}", self.port)
    }
}
