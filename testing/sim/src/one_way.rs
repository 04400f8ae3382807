//! Links that fail in one direction, and the firewall in front of each node's port for peers.
//!
//! Lost packets break a connection whoever has opened it. A firewall is different: it stops only
//! the connections into a node, so a leader behind it is still heard.

use std::collections::BTreeSet;
use std::io;
use std::time::Duration;

use platform::net::{TcpListener, TcpStream};
use serde_json::Value;
use tokio::sync::watch;

use crate::cluster::{Cluster, NODES, now};
use crate::http::{self, AGAIN};

/// Smaller seeds have no such faults: they are the recorded runs of planted bugs.
const FIRST_SEED: u64 = 300_000;

/// Where a node listens behind its firewall.
const INSIDE: (&str, u16) = ("127.0.0.1", 4_100);

/// How long the followers of a leader behind a closed firewall may be without service.
const SERVED_WITHIN: Duration = Duration::from_secs(20);

/// The firewalls of all nodes.
#[derive(Default)]
pub(crate) struct Firewalls {
    closed: watch::Sender<BTreeSet<u64>>,
}

impl Firewalls {
    /// Only runs with such faults have firewalls. No other choice divides the seed by 13.
    pub(crate) fn for_seed(seed: u64) -> Option<Self> {
        (seed >= FIRST_SEED && seed % 13 < 6).then(Self::default)
    }

    pub(crate) fn close(&self, node: u64) {
        self.closed.send_modify(|closed| _ = closed.insert(node));
    }

    pub(crate) fn open(&self, node: u64) {
        self.closed.send_modify(|closed| _ = closed.remove(&node));
    }

    /// Puts the firewall on a node's listener, and returns the one behind it.
    pub(crate) async fn guard(&self, node: u64, outside: TcpListener) -> io::Result<TcpListener> {
        let closed = self.closed.subscribe();
        tokio::spawn(async move {
            while let Ok((caller, _)) = outside.accept().await {
                tokio::spawn(pass(node, caller, closed.clone()));
            }
        });
        TcpListener::bind(INSIDE).await
    }
}

/// Passes a connection on. If the firewall closes, it is silent until that opens, and then ends.
async fn pass(node: u64, caller: TcpStream, mut closed: watch::Receiver<BTreeSet<u64>>) {
    let Ok(called) = TcpStream::connect(INSIDE).await else { return };
    let (mut caller, mut called) = (tokio::io::split(caller), tokio::io::split(called));
    tokio::select! {
        biased;
        _ = closed.wait_for(|closed| closed.contains(&node)) => {}
        _ = tokio::io::copy(&mut caller.0, &mut called.1) => return,
        _ = tokio::io::copy(&mut called.0, &mut caller.1) => return,
    }
    _ = closed.wait_for(|closed| !closed.contains(&node)).await;
}

/// After all other faults, closes the leader's firewall for good. The others must serve again.
pub(crate) async fn check_hand_over(cluster: &Cluster) {
    // Without a damaged node, the followers are no majority.
    let Some(firewalls) = cluster.firewalls.as_ref().filter(|_| !cluster.is_to_be_damaged) else {
        return;
    };
    let get = async |node, path: &str| {
        let sent = http::send(node, "GET", path, cluster.admin_key.reveal(), None, &Value::Null);
        sent.await.ok().filter(|answer| answer.status == 200)
    };
    let leader = loop {
        let status = get(1, "/v1/cluster").await;
        if let Some(leader) = status.and_then(|status| status.body["leader_id"].as_u64()) {
            break leader;
        }
        tokio::time::sleep(AGAIN).await;
    };
    firewalls.close(leader);
    let ends = now() + SERVED_WITHIN;
    for node in NODES.filter(|node| *node != leader) {
        while get(node, "/v1/audit/checkpoint").await.is_none() {
            assert!(now() < ends, "node {node} serves no reads, since it cannot call {leader}");
            tokio::time::sleep(AGAIN).await;
        }
    }
}
