//! An upgrade that turns encryption on, and an operator who rotates the storage keys again and
//! again. Each time, every node encrypts its state, purges its log and replaces its snapshots,
//! whatever fails meanwhile.

use std::time::Duration;

use rand::RngExt as _;
use serde_json::{Value, json};

use crate::cluster::{Cluster, NODES};
use crate::http::{AGAIN, Question};

/// Smaller seeds have no operator: they are the recorded runs of the planted bugs.
const FIRST_SEED: u64 = 4_000;

/// What the operator does in a run.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Operator {
    /// The cluster begins at the last feature level without encryption, and is upgraded.
    pub(crate) upgrades: bool,
    pub(crate) rotates: bool,
}

impl Operator {
    /// The operator of a seed.
    pub(crate) fn of(seed: u64) -> Self {
        let is_there = seed >= FIRST_SEED;
        Self { upgrades: is_there && seed % 7 < 3, rotates: is_there && !seed.is_multiple_of(3) }
    }
}

/// Rotates until the run is over. Some rotations begin before the last rewrite has ended.
pub(crate) async fn rotate(cluster: &Cluster) {
    let mut numbers = cluster.numbers();
    while !cluster.is_over() {
        tokio::time::sleep(Duration::from_millis(numbers.random_range(200..15_000))).await;
        let (path, key) = ("/v1/cluster/rotate-storage-keys", cluster.admin_key.reveal());
        let body = &json!({});
        let question = Question { method: "POST", path, key, idempotency_key: None, body };
        let answer = question.answer(&mut numbers).await;
        assert_eq!(answer.status, 200, "a rotation got {answer:?}");
        cluster.count(|counts| counts.rotations += 1);
        tracing::info!("rotated the storage keys");
    }
}

/// Raises the feature level, which the nodes hold, once all of them have plain rows to migrate.
pub(crate) async fn upgrade(cluster: &Cluster) {
    cluster.known().await;
    let (mut numbers, key) = (cluster.numbers(), cluster.admin_key.reveal());
    let mut ask = async |method: &str, path: &str, body: Value| {
        let question = Question { method, path, key, idempotency_key: None, body: &body };
        question.answer(&mut numbers).await
    };
    loop {
        let status = ask("GET", "/v1/cluster", Value::Null).await;
        if status.body["nodes"].as_array().is_some_and(|all| all.len() == NODES.count()) {
            // It is refused until every member has answered the node that is asked.
            let answer = ask("POST", "/v1/cluster/raise-level", json!({})).await;
            if answer.status == 200 {
                return;
            }
            tracing::info!(?answer, "the feature level is not raised yet");
        }
        tokio::time::sleep(AGAIN).await;
    }
}
