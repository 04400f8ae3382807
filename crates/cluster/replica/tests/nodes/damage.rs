//! A leader whose files are damaged or lost gives way to the other nodes.

use std::fs;

use replica::{Replica, StartError};

use crate::common::cluster::{Cluster, LONG, is_voter};
use crate::common::{bootstrap, tick};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_joins_although_the_leaders_snapshot_is_damaged() {
    let mut cluster = Cluster::empty();
    cluster
        .add_with(1, |config| {
            config.snapshot_entries = 40;
            config.log_kept_entries = 2;
        })
        .await;
    cluster.propose(1, bootstrap()).await;
    cluster.add(2).await;
    cluster.until(1, |status| is_voter(status, 2) && !status.changing).await;
    for number in 2..42 {
        cluster.propose(1, tick(number)).await;
    }
    cluster.until(1, |_| cluster.running[&1].purged().is_some()).await;
    let snapshot = cluster.running[&1].state().latest_snapshot().unwrap().unwrap();
    fs::write(snapshot.dir.join("CURRENT"), "damaged").unwrap();

    cluster.add(3).await;
    cluster.until(3, |status| is_voter(status, 3)).await;
    assert!(cluster.running[&1].is_damaged());
    assert!(!cluster.running[&2].is_damaged() && !cluster.running[&3].is_damaged());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_whose_log_is_replaced_stops_and_does_not_start_on_the_copy() {
    let mut cluster = Cluster::of(3).await;
    let leader = cluster.leader();
    let dir = cluster.places[&leader].dir.path();
    fs::copy(dir.join("hwm"), dir.join("copy")).unwrap();
    fs::rename(dir.join("copy"), dir.join("hwm")).unwrap();

    let why = tokio::time::timeout(LONG, cluster.running[&leader].failed()).await.unwrap();
    assert!(why.ends_with("hwm was replaced"), "{why}");
    assert!(cluster.running[&leader].is_damaged());
    cluster.stop(leader).await;
    cluster.propose(cluster.others(leader)[0], tick(2)).await;
    let refused = Replica::start(cluster.config(&cluster.places[&leader]), None).await.err();
    assert!(matches!(refused, Some(StartError::FilesLost(_))), "{refused:?}");
}
