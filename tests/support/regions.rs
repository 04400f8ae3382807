//! Three nodes, each in a network namespace of its own, with mutual TLS and slow links between
//! them. Clients reach every node without a delay.
//!
//! Only for a process that has [entered](super::ground::entered) its namespaces.

use std::collections::BTreeMap;
use std::fs;
use std::io::Write as _;
use std::net::{SocketAddr, TcpListener};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

use client::{Client, Request};
use serde_json::{Value, json};

use super::ground::{HUB, Host};
use super::node::{NO_BALLAST, eventually};
use super::{Process, delay, fixture, log_file};

pub const NODES: [u64; 3] = [1, 2, 3];
const HTTP_PORT: u16 = 4000;
const PEER_PORT: u16 = 4002;
const METRICS_PORT: u16 = 4003;
const CLUSTER_ID: &str = "0123456789abcdef0123456789abcdef";

pub struct Regions {
    /// The first field, so that the nodes stop while they have their networks.
    processes: Vec<Process>,
    pub hosts: BTreeMap<u64, Host>,
    home: PathBuf,
    admin_key: String,
    pub agent_key: String,
}

impl Regions {
    /// Creates the cluster, with the policies of the incidents. `one_way` delays every message
    /// between nodes; then they all pass the hub, so that only whole hosts can be cut off.
    pub async fn start(gate: &Path, home: &Path, profile: &str, one_way: Duration) -> Self {
        let mut command = Command::new(gate);
        command.args(["cluster", "certificates", "--cluster-id", CLUSTER_ID, "--nodes", "1,2,3"]);
        let issued = command.arg("--dir").arg(home.join("ca")).output().expect("it runs");
        assert!(issued.status.success(), "{issued:?}");
        let mut regions = Self {
            processes: Vec::new(),
            hosts: NODES.into_iter().map(|node| (node, Host::new(node))).collect(),
            home: home.to_owned(),
            admin_key: String::new(),
            agent_key: String::new(),
        };
        let peers = NODES.map(|node| regions.link_to(node, one_way));
        regions.run(gate, 1, peers[0], &format!("profile: {profile}, initialise: true"));
        regions.ready(1).await;
        let key = fs::read_to_string(home.join("admin-1.key")).expect("the first key");
        regions.admin_key = key.trim().to_owned();
        let admin = regions.admin(&[1]);
        let token = admin.post(&["v1", "cluster", "join-token"], &json!({})).await.expect("one");
        let mut file = fs::File::options();
        let file = file.write(true).create_new(true).mode(0o600).open(home.join("join.token"));
        write!(file.expect("a file"), "{}", token.text("token").expect("a token"))
            .expect("written");
        let join = format!("join: {{ask: {{1: \"{}\"}}, token_file: join.token}}", peers[0]);
        for (node, peer) in NODES.into_iter().zip(peers).skip(1) {
            regions.run(gate, node, peer, &format!("profile: {profile}, {join}"));
        }
        regions.whole().await;
        let gates = fs::read_to_string(fixture("gates.yaml")).expect("the policies");
        let policies = json!({ "policies": { "gates": gates } });
        admin.put(&["v1", "policies"], &policies).await.expect("policies");
        let agent = json!({ "name": "agent", "role": "agent" });
        let agent = admin.post(&["v1", "agents", "register"], &agent).await.expect("an agent");
        regions.agent_key = agent.text("apiKey").expect("its key").to_owned();
        regions
    }

    /// The address at which the others reach a node.
    fn link_to(&self, node: u64, one_way: Duration) -> SocketAddr {
        let own = SocketAddr::from((self.hosts[&node].address, PEER_PORT));
        if one_way.is_zero() {
            return own;
        }
        let listener = TcpListener::bind((HUB, 0)).expect("a port");
        let address = listener.local_addr().expect("bound");
        delay::serve(listener, own, one_way);
        address
    }

    fn run(&mut self, gate: &Path, node: u64, peer: SocketAddr, cluster: &str) {
        let (host, http) = (&self.hosts[&node], self.http(node));
        let config = format!(
            "node: {{id: {node}, region: region-{node}}}\ndata_dir: data-{node}\n\
             data_key_file: data.key\nadmin_key_file: admin-{node}.key\n{NO_BALLAST}\
             http: {{listen: \"{http}\", plaintext: true}}\n\
             metrics: {{listen: \"{0}:{METRICS_PORT}\", plaintext: true}}\n\
             peer:\n  listen: \"{0}:{PEER_PORT}\"\n  advertise: \"{peer}\"\n  \
             tls: {{ca: ca/ca.pem, certificate: ca/node-{node}.pem, key: ca/node-{node}.key}}\n\
             cluster: {{{cluster}}}\n",
            host.address
        );
        let file = self.home.join(format!("node-{node}.yaml"));
        fs::write(&file, config).expect("a file");
        let enter = host.enter();
        let mut command = Command::new(&enter[0]);
        command.args(&enter[1..]).arg(gate).arg("serve").arg("--config").arg(file);
        command.stdout(Stdio::null()).stderr(log_file(&self.home, &format!("node-{node}.log")));
        self.processes.push(Process::start(&mut command));
    }

    pub fn http(&self, node: u64) -> SocketAddr {
        (self.hosts[&node].address, HTTP_PORT).into()
    }

    /// The value of one series of a node's metrics.
    pub fn metric(&self, node: u64, series: &str) -> f64 {
        super::metric(&format!("{}:{METRICS_PORT}", self.hosts[&node].address), series)
    }

    /// What a node has logged.
    pub fn log(&self, node: u64) -> String {
        fs::read_to_string(self.home.join(format!("node-{node}.log"))).expect("its log")
    }

    /// A client of the admin that fails over between these nodes.
    pub fn admin(&self, nodes: &[u64]) -> Client {
        self.client(&self.admin_key, nodes)
    }

    /// The same of the agent.
    pub fn agent(&self, nodes: &[u64]) -> Client {
        self.client(&self.agent_key, nodes)
    }

    fn client(&self, key: &str, nodes: &[u64]) -> Client {
        let endpoint = |node: &u64| format!("http://{}", self.http(*node)).parse().expect("one");
        let settings = super::client_settings(nodes.iter().map(endpoint).collect());
        Client::new(if key.is_empty() { settings } else { settings.with_key(key) }).expect("one")
    }

    /// The cluster's status as a node reports it, if that answers.
    pub async fn status(&self, node: u64) -> Option<Value> {
        self.admin(&[node]).get(&["v1", "cluster"]).await.ok().map(|answer| answer.body)
    }

    async fn ready(&self, node: u64) {
        let client = self.admin(&[node]);
        eventually(&format!("node {node} is ready"), || async {
            client.send(Request::get(&["readyz"]).anonymous()).await.ok()
        })
        .await;
    }

    /// Waits until all three vote, reach each other directly and name one leader; returns it, and
    /// the followers.
    pub async fn whole(&self) -> (u64, [u64; 2]) {
        let named = async |node| {
            let status = self.status(node).await?;
            let is_well = |node: &&Value| node["role"] == "voter" && node["healthy"] == true;
            let well = status["nodes"].as_array()?.iter().filter(is_well).count();
            let is_whole = well == NODES.len() && !warns(&status, "link_down");
            status["leader_id"].as_u64().filter(|_| is_whole && status["changing"] == false)
        };
        let leader = eventually("the cluster is whole", || async {
            let (first, others) = (named(1).await?, [named(2).await?, named(3).await?]);
            (others == [first; 2]).then_some(first)
        });
        let leader = leader.await;
        for node in NODES {
            self.ready(node).await;
        }
        (leader, [leader % 3 + 1, (leader + 1) % 3 + 1])
    }
}

/// Whether a status has a warning with this code.
pub fn warns(status: &Value, code: &str) -> bool {
    status["warnings"].as_array().into_iter().flatten().any(|warning| warning["code"] == code)
}
