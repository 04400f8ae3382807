//! Nodes in several regions: long round trips, and links that fail in one direction.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::future::join_all;
use replica::{Config, Profile};

use crate::common::cluster::Cluster;
use crate::common::entrance::{Conditions, Entrance};

/// Three voters that call each other through entrances.
async fn behind_entrances(change: impl Fn(&mut Config)) -> (Cluster, BTreeMap<u64, Entrance>) {
    let mut entrances = BTreeMap::new();
    let cluster = Cluster::configured(3, |config| {
        let entrance = Entrance::to(config.address.peer.clone());
        config.address.peer.clone_from(&entrance.address);
        entrances.insert(config.node.0, entrance);
        change(config);
    })
    .await;
    (cluster, entrances)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_node_serves_linearizable_reads_at_the_longest_round_trip_of_its_profile() {
    let (cluster, entrances) = behind_entrances(|config| config.profile = Profile::Global).await;
    let far = Conditions { round_trip: Duration::from_millis(500), is_closed: false };
    for entrance in entrances.values() {
        entrance.set(far);
    }
    // The leader reads too, so the reads of the followers have to wait for its rounds.
    let cluster = &cluster;
    let read_twice = |node| async move { [cluster.fresh(node).await, cluster.fresh(node).await] };
    join_all([1, 2, 3].map(read_twice)).await;
}
