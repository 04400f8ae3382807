//! A snapshot always brings a node up to the start of the leader's log.

use std::time::Duration;

use cluster_log::Log as _;
use futures::future::join_all;
use replica::{Config, Replica};
use store::log::{LogOptions, LogStore};
use store::state::StateStore;
use tokio::net::TcpListener;
use types::LogIndex;

use crate::common::cluster::{Cluster, LONG, NodeSlot, is_voter};
use crate::common::{bootstrap, create_namespace, tick};

fn short_log(config: &mut Config) {
    config.snapshot_entries = 10;
    config.log_kept_entries = 2;
}

/// One node that has made a snapshot and purged the start of its log.
async fn purged_node(change: impl FnOnce(&mut Config)) -> Cluster {
    let mut cluster = Cluster::empty();
    cluster.add_with(1, change).await;
    cluster.propose(1, bootstrap()).await;
    join_all((2..200).map(|number| cluster.propose(1, create_namespace(number)))).await;
    for number in 200..212 {
        cluster.propose(1, tick(number)).await;
    }
    cluster.until(1, |_| cluster.running[&1].purged().is_some()).await;
    cluster
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_joins_a_leader_whose_log_was_purged_past_its_snapshot() {
    let mut cluster = purged_node(short_log).await;
    for number in 300..305 {
        cluster.propose(1, create_namespace(number)).await;
    }
    cluster.stop(1).await;
    // Raft does this at its start if a crash has left the state ahead of the log.
    {
        let dir = cluster.places[&1].dir.path();
        let applied = StateStore::open(dir, &store::MasterKey::new([7; 32]))
            .expect("state")
            .applied()
            .expect("applied");
        let log = LogStore::open(dir, &LogOptions::default(), &store::MasterKey::new([7; 32]))
            .expect("log");
        log.purge_through(applied.index, &applied.applied).expect("purged");
    }
    let listener = TcpListener::bind(&cluster.places[&1].peer).await.expect("its port");
    cluster.again_with(1, Some(listener), |_| {}).await;

    cluster.add(2).await;
    cluster.until(2, |status| is_voter(status, 2)).await;
    cluster.assert_equal().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_entries_after_a_snapshot_are_kept_while_it_is_sent() {
    // Sending takes seconds, in which the load causes several newer snapshots.
    let slowly = |config: &mut Config| {
        short_log(config);
        config.snapshot_bytes_per_second = 25_000;
    };
    let cluster = purged_node(slowly).await;
    let (place, listener) = NodeSlot::new(2).await;
    let joining = Replica::start(cluster.config(&place), Some(listener)).await.expect("start");
    cluster.until(1, |status| status.members.len() == 2).await;

    let mut purged_meanwhile = None;
    let load = async {
        for number in 1_000.. {
            let purged = cluster.running[&1].purged();
            if joining.status().applied > LogIndex(0) || joining.purged().is_some() {
                break;
            }
            purged_meanwhile = purged;
            cluster.propose(1, tick(number)).await;
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    };
    tokio::time::timeout(LONG, load).await.expect("a snapshot is installed");
    cluster.until(1, |_| joining.purged().is_some()).await;
    // The new node's log begins after the snapshot that it has installed.
    assert!(purged_meanwhile <= joining.purged(), "{purged_meanwhile:?}, {:?}", joining.purged());
    joining.shutdown().await;
}
