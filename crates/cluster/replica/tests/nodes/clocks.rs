//! Log time and elections while wall clocks are wrong.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};

use cluster_log::{Log as _, Status};
use ledger::forms::cluster::ChangeCluster;
use replica::clock::{MachineTime, Reading, TimeSource};
use tokio::net::TcpListener;

use crate::common::cluster::{Cluster, is_voter};
use crate::common::{bootstrap, change_cluster, create_namespace};

const DAY_US: i64 = 86_400_000_000;

/// A machine whose wall clock is ahead by some days.
#[derive(Default)]
struct Shifted(AtomicI64);

impl TimeSource for Shifted {
    fn read(&self) -> Reading {
        let (now, days) = (MachineTime.read(), self.0.load(Ordering::SeqCst));
        Reading { wall_us: now.wall_us.saturating_add_signed(days * DAY_US), ..now }
    }
}

/// Three voters that share one clock.
async fn cluster_with(clock: &Arc<Shifted>) -> Cluster {
    let mut cluster = Cluster::empty();
    for node in 1..=3 {
        cluster.add_with(node, |config| config.time = clock.clone()).await;
        if node == 1 {
            cluster.propose(1, bootstrap()).await;
        }
        cluster.until(node, |status| is_voter(status, node) && !status.changing).await;
        cluster.until(node, |_| cluster.running[&node].knows_time()).await;
    }
    cluster
}

async fn start_ahead(cluster: &mut Cluster, node: u64, days: i64) -> Arc<Shifted> {
    let listener = TcpListener::bind(&cluster.places[&node].peer).await.expect("its port");
    let clock = Arc::new(Shifted(days.into()));
    cluster.again_with(node, Some(listener), |config| config.time = clock.clone()).await;
    clock
}

/// Commits an entry, and checks by how many days its time and each node's estimate are ahead.
async fn assert_days_ahead(cluster: &Cluster, request: u64, days: u64) {
    for (node, replica) in &cluster.running {
        let has_leader = |status: &Status| {
            status.leader.is_some_and(|leader| cluster.running.contains_key(&leader.0))
        };
        cluster.until(*node, |status| has_leader(status) && replica.knows_time()).await;
        cluster.propose(*node, create_namespace(request + node)).await;
        cluster.fresh(*node).await;
        let expected_ms = MachineTime.read().wall_us / 1_000 + days * 86_400_000;
        for time in [replica.cache_version().time, replica.now()] {
            assert!(time.0.abs_diff(expected_ms) < 600_000, "node {node}, request {request}");
        }
    }
}

fn warns(status: &Status, code: &str) -> bool {
    status.warnings.iter().any(|warning| warning.code == code)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn log_time_follows_a_jump_of_all_clocks_only_when_it_is_confirmed() {
    let clock = Arc::new(Shifted::default());
    let mut cluster = cluster_with(&clock).await;
    for (request, days, code) in [(10, -365, "log_time_ahead"), (20, 365, "log_time_behind")] {
        clock.0.store(days, Ordering::SeqCst);
        cluster.until(1, |status| warns(status, code)).await;
        assert_days_ahead(&cluster, request, 0).await;
    }

    // After a rolling restart, no process is left that has seen a correct clock.
    for node in 1..=3 {
        cluster.stop(node).await;
        start_ahead(&mut cluster, node, 365).await;
        assert_days_ahead(&cluster, 100 * node, 0).await;
    }

    cluster.until(1, |status| warns(status, "log_time_behind")).await;
    let wall = cluster.running[&1].wall_time().expect("a majority answers");
    cluster.propose(1, change_cluster(30, ChangeCluster::ConfirmTime(wall))).await;
    assert_days_ahead(&cluster, 40, 365).await;
    assert!(!warns(&cluster.running[&1].status(), "log_time_behind"));
    cluster.assert_equal().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn two_voters_elect_a_leader_although_the_longer_log_has_the_wrong_clock() {
    let mut cluster = Cluster::of(3).await;
    cluster.stop(3).await;
    assert_days_ahead(&cluster, 10, 0).await;
    cluster.stop(1).await;
    cluster.stop(2).await;

    let second = start_ahead(&mut cluster, 2, 365).await;
    assert!(!cluster.running[&2].knows_time(), "one clock of three decides nothing");
    let third = start_ahead(&mut cluster, 3, 1).await;
    // Only node 2 can be elected. It hands over once node 3 has caught up.
    cluster.until(3, |status| status.leader == Some(status.node)).await;
    assert_days_ahead(&cluster, 20, 1).await;
    cluster.until(3, |status| warns(status, "clock_off")).await;

    // If both clocks are off, the one that is much nearer to log time leads.
    second.0.store(0, Ordering::SeqCst);
    third.0.store(365, Ordering::SeqCst);
    cluster.until(2, |status| status.leader == Some(status.node)).await;
}
