//! Nodes that come back at another address, and nodes that are not being replicated to.

use std::sync::Arc;
use std::time::Duration;

use cluster_log::{Log as _, Status};
use parking_lot::RwLock;
use replica::Config;
use store::log::BeforeSync;
use tokio::net::TcpListener;
use types::NodeId;

use crate::common::cluster::{Cluster, is_voter};
use crate::common::{bootstrap, create_namespace};

fn is_at(status: &Status, node: u64, peer: &str) -> bool {
    status.members.iter().any(|member| member.node == NodeId(node) && member.peer == peer)
}

fn is_behind(status: &Status, node: u64) -> bool {
    let mut warnings = status.warnings.iter();
    warnings.any(|warning| warning.code == "node_behind" && warning.node == Some(NodeId(node)))
}

fn impatient(config: &mut Config) {
    config.behind_after = Duration::from_secs(1);
}

async fn new_port() -> (TcpListener, String) {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let peer = listener.local_addr().expect("bound").to_string();
    (listener, peer)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_follower_that_has_moved_gets_entries_and_counts_towards_the_majority() {
    let mut cluster = Cluster::of(3).await;
    let leader = cluster.leader();
    let [moved, other] = cluster.others(leader)[..] else { panic!("three nodes") };
    let (listener, peer) = new_port().await;
    cluster.stop(moved).await;
    cluster.again_with(moved, Some(listener), |config| config.address.peer.clone_from(&peer)).await;
    // It learns its new address from the log.
    cluster.until(moved, |status| is_at(status, moved, &peer)).await;

    cluster.stop(other).await;
    cluster.propose(leader, create_namespace(2)).await;
    cluster.assert_equal().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_follower_returns_to_its_address_without_having_learnt_that_it_had_moved() {
    let mut cluster = Cluster::of(3).await;
    let leader = cluster.leader();
    let moved = cluster.others(leader)[0];
    // Nothing serves this port, so the node announces it, but never gets the entry that says so.
    let (_unserved, nowhere) = new_port().await;
    cluster.stop(moved).await;
    let away = |config: &mut Config| {
        config.address.peer.clone_from(&nowhere);
        impatient(config);
    };
    cluster.again_with(moved, None, away).await;
    cluster.until(leader, |status| is_at(status, moved, &nowhere)).await;
    cluster.until(moved, |status| status.own.as_ref().is_some_and(|own| own.behind)).await;

    cluster.stop(moved).await;
    let home = TcpListener::bind(&cluster.places[&moved].peer).await.expect("its port");
    cluster.again_with(moved, Some(home), impatient).await;
    let index = cluster.propose(leader, create_namespace(2)).await.index;
    cluster.until(moved, |status| status.applied >= index && !is_behind(status, moved)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[expect(clippy::await_holding_lock, reason = "the lock is what makes the disk hang")]
async fn a_voter_that_answers_but_lacks_one_entry_is_behind_until_it_has_it() {
    let disk = Arc::new(RwLock::new(()));
    let gate = disk.clone();
    let mut cluster = Cluster::empty();
    cluster.add_with(1, impatient).await;
    cluster.propose(1, bootstrap()).await;
    cluster.add_with(2, impatient).await;
    let hangs = BeforeSync(Arc::new(move || drop(gate.read())));
    cluster.add_with(3, |config| config.log.before_sync = Some(hangs)).await;
    cluster.until(1, |status| !status.changing && is_voter(status, 2) && is_voter(status, 3)).await;

    let hanging = disk.write();
    cluster.propose(1, create_namespace(2)).await;
    let seen_behind = |status: &Status| {
        let three = status.members.iter().find(|member| member.node == NodeId(3));
        three.and_then(|member| member.seen.as_ref()).is_some_and(|seen| seen.behind)
    };
    let leads = |node: u64| cluster.running[&node].leading_term().is_some();
    let watcher = if leads(2) { 2 } else { 1 };
    cluster.until(watcher, |status| seen_behind(status) && is_behind(status, 3)).await;
    cluster.until(watcher, |status| !is_behind(status, 1) && !is_behind(status, 2)).await;

    drop(hanging);
    cluster.until(watcher, |status| !seen_behind(status) && !is_behind(status, 3)).await;
}
