//! A cluster of real nodes in one process.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use cluster_keys::join_token;
use cluster_keys::seal::DataKey;
use cluster_log::{Committed, Consistency, Log as _, Reach, Status};
use ledger::query;
use replica::raft::NodeAddress;
use replica::{Begin, Config, JoinPlan, Profile, Replica};
use tempfile::TempDir;
use tokio::net::TcpListener;
use types::{LogIndex, LogTime, NodeId};

use super::bootstrap;

/// The deadline of every wait whose duration a test does not check.
pub const LONG: Duration = Duration::from_secs(180);

/// A node's data directory and listener, while it runs and while it is stopped.
pub struct NodeSlot {
    pub node: u64,
    pub dir: TempDir,
    pub peer: String,
}

impl NodeSlot {
    /// An empty disk and a port.
    pub async fn new(node: u64) -> (Self, TcpListener) {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let peer = listener.local_addr().expect("bound").to_string();
        (Self { node, dir: tempfile::tempdir().expect("dir"), peer }, listener)
    }
}

pub struct Cluster {
    pub key: DataKey,
    pub places: BTreeMap<u64, NodeSlot>,
    pub running: BTreeMap<u64, Arc<Replica>>,
}

impl Cluster {
    /// No node yet.
    pub fn empty() -> Self {
        let (places, running) = (BTreeMap::new(), BTreeMap::new());
        Self { key: DataKey::draw(), places, running }
    }

    /// A cluster of this many voters, with a first admin.
    pub async fn of(nodes: u64) -> Self {
        Self::configured(nodes, |_| {}).await
    }

    /// The same, with a change of each node's configuration.
    pub async fn configured(nodes: u64, mut change: impl FnMut(&mut Config)) -> Self {
        let mut cluster = Self::empty();
        cluster.add_with(1, &mut change).await;
        cluster.propose(1, bootstrap()).await;
        for node in 2..=nodes {
            cluster.add_with(node, &mut change).await;
        }
        // During a membership change the old majority counts too.
        let all = |status: &Status| !status.changing && (1..=nodes).all(|n| is_voter(status, n));
        for node in 1..=nodes {
            cluster.until(node, all).await;
        }
        cluster
    }

    /// A node with an empty disk; the first creates the cluster, the others join it.
    pub async fn add(&mut self, node: u64) {
        self.add_with(node, |_| {}).await;
    }

    /// The same, with a changed configuration.
    pub async fn add_with(&mut self, node: u64, change: impl FnOnce(&mut Config)) {
        let (place, listener) = NodeSlot::new(node).await;
        let mut config = self.config(&place);
        change(&mut config);
        self.places.insert(node, place);
        let replica = Replica::start(config, Some(listener)).await.expect("start");
        replica.wait_for_leader(LONG).await.expect("a leader");
        self.running.insert(node, replica);
    }

    /// Starts a node with an empty disk under this id, and returns the reason why it cannot
    /// continue.
    pub async fn refused(&self, node: u64) -> String {
        let (place, listener) = NodeSlot::new(node).await;
        let replica = Replica::start(self.config(&place), Some(listener)).await.expect("start");
        let why = tokio::time::timeout(LONG, replica.failed()).await.expect("it says so");
        assert!(!replica.status().healthy);
        replica.shutdown().await;
        why
    }

    pub fn config(&self, place: &NodeSlot) -> Config {
        let address = NodeAddress {
            http: format!("h:{}", place.node),
            peer: place.peer.clone(),
            ..NodeAddress::default()
        };
        let dir: &Path = place.dir.path();
        let key = self.key.clone();
        let mut config = Config::new(dir.to_owned(), NodeId(place.node), address, key);
        // With the default profile, a busy machine causes elections that no test expects.
        config.profile = Profile::Continental;
        config.leader_wait = config.propose_wait;
        if let Some((_, first)) = self.running.first_key_value() {
            let cluster_id = first.status().cluster_id;
            let token = join_token::sign(&self.key, &cluster_id, LogTime(u64::MAX));
            let others = self.places.values().filter(|other| other.node != place.node);
            let ask = others.map(|other| (other.node, other.peer.clone())).collect();
            config.begin = Begin::Join(JoinPlan { cluster_id, ask, token });
        }
        config
    }

    pub async fn stop(&mut self, node: u64) {
        self.running.remove(&node).expect("runs").shutdown().await;
    }

    /// Restarts a node on its data.
    pub async fn again(&mut self, node: u64) {
        self.again_alone(node).await;
        self.running[&node].wait_for_leader(LONG).await.expect("a leader");
    }

    /// The same without waiting for a leader.
    pub async fn again_alone(&mut self, node: u64) {
        let listener = TcpListener::bind(&self.places[&node].peer).await.expect("its port");
        self.again_with(node, Some(listener), |_| {}).await;
    }

    /// The same with any listener, and with a changed configuration.
    pub async fn again_with(
        &mut self,
        node: u64,
        listener: Option<TcpListener>,
        change: impl FnOnce(&mut Config),
    ) {
        let mut config = self.config(&self.places[&node]);
        change(&mut config);
        self.running.insert(node, Replica::start(config, listener).await.expect("start"));
    }

    pub async fn propose(&self, node: u64, command: Vec<u8>) -> Committed {
        let receiver = self.running[&node].propose(command, Reach::Cluster).expect("queued");
        receiver.await.expect("answered").expect("committed")
    }

    /// Waits until the status of a node fulfils a condition.
    pub async fn until(&self, node: u64, is_so: impl Fn(&Status) -> bool) {
        let all = async {
            while !is_so(&self.running[&node].status()) {
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
        };
        let status = || self.running[&node].status();
        assert!(tokio::time::timeout(LONG, all).await.is_ok(), "{:?}", status());
    }

    pub fn leader(&self) -> u64 {
        let known = self.running.values().filter_map(|replica| replica.status().leader);
        // On a busy machine nobody may have heard it for a moment.
        let leading = self.running.iter().filter(|(_, replica)| replica.leading_term().is_some());
        let mut all = known.map(|leader| leader.0).chain(leading.map(|(node, _)| *node));
        all.next().expect("a leader")
    }

    pub fn others(&self, than: u64) -> Vec<u64> {
        self.running.keys().copied().filter(|node| *node != than).collect()
    }

    pub async fn fresh(&self, node: u64) -> LogIndex {
        let read = self.running[&node].read_point(Consistency::Linearizable, LogIndex(0));
        read.await.expect("fresh").index
    }

    pub fn names(&self, node: u64) -> Vec<String> {
        let mut names = Vec::new();
        let read = self.running[&node].with_state(&mut |view, _| {
            let rows = query::namespaces(view).expect("rows");
            names = rows.into_iter().map(|row| row.name).collect();
        });
        read.expect("view");
        names
    }

    /// Checks that all running nodes have the same state at the same entry.
    pub async fn assert_equal(&self) {
        let newest = self.fresh(self.leader()).await;
        let mut hashes = Vec::new();
        for replica in self.running.values() {
            let point = replica.read_point(Consistency::Stale, newest);
            point.await.expect("applied");
            hashes.push(replica.state().state_hash().expect("hash").1);
        }
        assert!(hashes.windows(2).all(|pair| pair[0] == pair[1]));
    }
}

pub fn is_voter(status: &Status, node: u64) -> bool {
    status.members.iter().any(|member| member.node == NodeId(node) && member.voter)
}
