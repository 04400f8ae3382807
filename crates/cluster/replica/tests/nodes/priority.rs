//! Priorities for leadership, and an operator's transfer against them.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use cluster_log::{Change, Log as _, Status};
use replica::Config;
use replica::clock::{MachineTime, Reading, TimeSource};
use tokio::net::TcpListener;
use types::NodeId;

use crate::common::cluster::{Cluster, is_voter};

const HOUR_US: u64 = 3_600_000_000;

/// The time of all nodes, which a test can advance.
#[derive(Default)]
struct Time {
    passed_us: AtomicU64,
}

impl TimeSource for Time {
    fn read(&self) -> Reading {
        let (now, passed_us) = (MachineTime.read(), self.passed_us.load(Ordering::SeqCst));
        Reading { wall_us: now.wall_us + passed_us, mono_us: now.mono_us + passed_us }
    }
}

/// Node 1 has the highest priority, and node 3 the lowest.
fn rank(config: &mut Config) {
    config.address.priority = 3 - u32::try_from(config.node.0).expect("a small id");
}

fn suspended(status: &Status) -> Vec<u64> {
    let found = status.warnings.iter().filter(|warning| warning.code == "priority_suspended");
    found.filter_map(|warning| Some(warning.node?.0)).collect()
}

async fn transfer(cluster: &Cluster, asked: u64, to: u64) {
    let change = Change::TransferLeader(Some(NodeId(to)));
    cluster.running[&asked].change(change).await.expect("transferred");
    cluster.until(asked, |status| status.leader == Some(NodeId(to))).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_transfer_suspends_higher_priorities_for_an_hour_and_across_restarts() {
    let time = Arc::new(Time::default());
    let configure = |config: &mut Config| {
        rank(config);
        config.time = time.clone();
    };
    let mut cluster = Cluster::configured(3, configure).await;
    transfer(&cluster, 3, 2).await;
    assert_eq!(suspended(&cluster.running[&2].status()), [1]);

    // The chosen node restarts, and gets leadership back although node 1 is ready much earlier.
    cluster.running[&2].hand_over().await;
    cluster.stop(2).await;
    let listener = TcpListener::bind(&cluster.places[&2].peer).await.expect("its port");
    cluster.again_with(2, Some(listener), configure).await;
    cluster.until(2, |status| status.leader == Some(NodeId(2))).await;
    for node in 1..=3 {
        assert_eq!(suspended(&cluster.running[&node].status()), [1], "at node {node}");
    }

    time.passed_us.store(HOUR_US, Ordering::SeqCst);
    let has_ended =
        |status: &Status| status.leader == Some(NodeId(1)) && suspended(status).is_empty();
    cluster.until(1, has_ended).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_suspended_node_that_had_to_take_over_gives_leadership_back() {
    let mut cluster = Cluster::configured(3, rank).await;
    transfer(&cluster, 1, 2).await;

    // Node 3 is about to stop, so only node 1 can take over from node 2.
    cluster.running[&3].hand_over().await;
    cluster.until(2, |status| status.leader == Some(NodeId(2))).await;
    while cluster.running[&2].leading_term().is_some() {
        // An attempt gives up after three seconds.
        cluster.running[&2].hand_over().await;
    }
    cluster.until(1, |status| status.leader == Some(NodeId(1))).await;

    cluster.stop(2).await;
    let listener = TcpListener::bind(&cluster.places[&2].peer).await.expect("its port");
    cluster.again_with(2, Some(listener), rank).await;
    cluster.until(1, |status| status.leader == Some(NodeId(2))).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_transfer_back_ends_the_suspension_and_a_demotion_causes_none() {
    let cluster = Cluster::configured(3, rank).await;
    let unknown = cluster.running[&1].change(Change::TransferLeader(Some(NodeId(9)))).await;
    assert!(unknown.unwrap_err().to_string().contains("node 9 is not a member"));
    transfer(&cluster, 1, 3).await;
    let status = cluster.running[&3].status();
    assert_eq!(suspended(&status), [1, 2]);
    let advice = "`qgate cluster transfer-leader 1`";
    assert!(status.warnings.iter().any(|warning| warning.message.ends_with(advice)), "{status:?}");
    transfer(&cluster, 2, 1).await;
    for node in 1..=3 {
        cluster.until(node, |status| suspended(status).is_empty()).await;
    }

    for change in [Change::Demote(NodeId(1)), Change::Promote(NodeId(1))] {
        cluster.running[&3].change(change).await.expect("changed");
    }
    cluster.until(2, |status| is_voter(status, 1)).await;
    assert!(suspended(&cluster.running[&2].status()).is_empty());
}
