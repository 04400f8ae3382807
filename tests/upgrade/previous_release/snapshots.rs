//! A node that the log has left behind installs a snapshot of the other build, in both directions.

use std::time::Duration;

use tempfile::TempDir;

use super::{Build, check, released_cluster, start_as};
use crate::support::cluster::Cluster;
use crate::support::load::Load;
use crate::support::node::eventually;

/// The least that nodes accept, for entries between snapshots and entries kept behind one.
const ENTRIES: u32 = 100;

/// The node that is left behind. It is not the one that created the cluster, which the released
/// build stops if it has not caught up ten seconds after its start.
const LATE: u64 = 3;
const OTHERS: [u64; 2] = [1, 2];

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs git history: builds the previous release"]
async fn each_build_installs_a_snapshot_of_the_other() {
    let home = TempDir::new().unwrap();
    let mut cluster = released_cluster(&home);
    let short =
        format!("profile: lan\n  snapshot_entries: {ENTRIES}\n  log_kept_entries: {ENTRIES}");
    cluster.restart_with("profile: lan", &short).await;
    let load = Load::start(cluster.pairs(2), Duration::from_millis(5));

    // Both other nodes have the other build, so whichever leads sends the snapshot.
    return_late(&mut cluster, &load, Build::Current).await;
    for other in OTHERS {
        cluster.stop(&[other]);
        start_as(&mut cluster, other, Build::Held).await;
    }
    return_late(&mut cluster, &load, Build::Released).await;

    check(&cluster, &mut load.stop().await, &[]).await;
    cluster.stop(&cluster.ids());
}

/// Stops a node until the others have purged what it lacks, and leaves the load paused.
///
/// No node starts under load: on a slow disk, the load would purge the short log faster than
/// snapshots are installed.
async fn return_late(cluster: &mut Cluster, load: &Load, build: Build) {
    cluster.stop(&[LATE]);
    load.pause(false);
    let status =
        eventually("the leader answers", || async { cluster.status(cluster.leader().await).await })
            .await;
    // Its log may end with entries that were not committed yet.
    let beyond = status["committed_index"].as_f64().unwrap() + f64::from(ENTRIES / 2);
    eventually("the log is purged", || async {
        let is_beyond = |other: &u64| cluster.metric(*other, "gate_purged_index") > beyond;
        OTHERS.iter().all(is_beyond).then_some(())
    })
    .await;
    load.pause(true);
    start_as(cluster, LATE, build).await;
    eventually("the snapshot is counted", || async {
        (cluster.metric(LATE, "gate_snapshot_install_seconds_count") >= 1.0).then_some(())
    })
    .await;
    // The node must also apply the entries that follow the snapshot.
    load.pause(false);
    load.answers(20).await;
    load.pause(true);
}
