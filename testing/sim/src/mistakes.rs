//! An operator who names the wrong node, while clocks are wrong and nodes move and fail.
//!
//! At first, whenever a node is down, the operator tries to remove or demote another one, which
//! must be refused. Later the operator demotes one node at arbitrary moments and promotes it again.
//! Invariant: the run ends only when that node is a voter again.

use std::time::Duration;

use rand::RngExt as _;
use rand::rngs::StdRng;
use serde_json::json;

use crate::cluster::{Cluster, NODES, now};
use crate::damage;
use crate::http::{self, AGAIN};

/// Smaller seeds have no mistakes: they are the recorded runs of other planted bugs.
const FIRST_SEED: u64 = 5_000;

/// Until then all three nodes are voters, so the right answer to each mistake is known.
const DEMOTIONS_FROM: Duration = Duration::from_secs(40);

/// No other choice of a run divides the seed by 11, so mistakes meet all of them. The exception is
/// a run that may lose a node for good, which two voters would not survive.
pub(crate) fn are_in_run(seed: u64) -> bool {
    seed >= FIRST_SEED && seed % 11 < 8 && !damage::befalls(seed)
}

/// Works until the faults are over.
pub(crate) async fn run(cluster: &Cluster) {
    let mut numbers = cluster.numbers();
    // This waits until all have joined.
    for node in NODES {
        promote(cluster, node, &mut numbers).await;
    }
    while now() < DEMOTIONS_FROM {
        tokio::time::sleep(Duration::from_millis(numbers.random_range(1..1_000))).await;
        if let Some(down) = cluster.outage.down.get() {
            name_another_node(cluster, down, &mut numbers).await;
        }
    }
    // If one of two voters moved, no majority would be left at the known addresses.
    cluster.moves.end();
    let node = numbers.random_range(NODES);
    while !cluster.is_over() {
        if change(cluster, numbers.random_range(NODES), "demote", node).await == Some(200) {
            cluster.count(|counts| counts.demotions += 1);
        }
        tokio::time::sleep(Duration::from_millis(numbers.random_range(1..3_000))).await;
        promote(cluster, node, &mut numbers).await;
        tokio::time::sleep(Duration::from_millis(numbers.random_range(1..4_000))).await;
    }
}

async fn name_another_node(cluster: &Cluster, down: u64, numbers: &mut StdRng) {
    let others: Vec<u64> = NODES.filter(|node| *node != down).collect();
    let asked = others[numbers.random_range(0..others.len())];
    let node = others[numbers.random_range(0..others.len())];
    let verb = if numbers.random_bool(0.5) { "remove" } else { "demote" };
    cluster.outage.kept_down.set(Some(down));
    let status = change(cluster, asked, verb, node).await;
    cluster.outage.kept_down.set(None);
    assert_ne!(status, Some(200), "`{verb} {node}` was accepted while node {down} was down");
    cluster.count(|counts| counts.refused_changes += u64::from(status == Some(409)));
}

/// Repeats the request until the node is a voter.
async fn promote(cluster: &Cluster, node: u64, numbers: &mut StdRng) {
    while change(cluster, numbers.random_range(NODES), "promote", node).await != Some(200) {
        tokio::time::sleep(4 * AGAIN).await;
    }
}

/// Sends one request to the node `asked`, and returns the status of its answer, if there is one.
async fn change(cluster: &Cluster, asked: u64, verb: &str, node: u64) -> Option<u16> {
    let (path, body) = (format!("/v1/cluster/{verb}"), json!({ "node": node }));
    let sent = http::send(asked, "POST", &path, cluster.admin_key.reveal(), None, &body).await;
    let answer = sent.ok()?;
    tracing::info!(asked, verb, node, status = answer.status, "a membership change was answered");
    // 500 means that something broke.
    assert!(matches!(answer.status, 200 | 409 | 429 | 501..), "`{verb} {node}` got {answer:?}");
    Some(answer.status)
}
