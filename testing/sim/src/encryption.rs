//! An operator who turns encryption on, or rotates the storage keys again and again. Each time,
//! every node encrypts its state, purges its log and replaces its snapshots, whatever fails
//! meanwhile.

use std::time::Duration;

use rand::RngExt as _;
use rand::rngs::StdRng;
use serde_json::json;

use crate::cluster::Cluster;
use crate::http::{Question, SimResponse};

/// Smaller seeds have no operator: they are the recorded runs of the planted bugs.
const FIRST_SEED: u64 = 4_000;

/// What the operator does in a run.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Operator {
    /// The cluster begins at the last feature level without encryption, and is upgraded.
    pub(crate) upgrades: bool,
    rotates: bool,
}

impl Operator {
    /// The operator of a seed.
    pub(crate) fn of(seed: u64) -> Self {
        let is_there = seed >= FIRST_SEED;
        Self { upgrades: is_there && seed % 7 < 3, rotates: is_there && !seed.is_multiple_of(3) }
    }

    /// Whether the run has anything for the operator to do.
    pub(crate) fn is_in_run(self) -> bool {
        self.upgrades || self.rotates
    }

    /// Works until the run is over. Some rotations begin before the last rewrite has ended.
    pub(crate) async fn work(self, cluster: &Cluster) {
        let mut numbers = cluster.numbers();
        if self.upgrades && !upgrade(cluster, &mut numbers).await {
            return;
        }
        while self.rotates && !cluster.is_over() {
            tokio::time::sleep(Duration::from_millis(numbers.random_range(200..15_000))).await;
            let answer = change(cluster, "rotate-storage-keys", &mut numbers).await;
            assert_eq!(answer.status, 200, "a rotation got {answer:?}");
            cluster.count(|counts| counts.rotations += 1);
            tracing::info!("rotated the storage keys");
        }
    }
}

/// Raises the feature level once there are plain rows to migrate. That is refused while a node does
/// not answer, so it returns false if a node was lost for good.
async fn upgrade(cluster: &Cluster, numbers: &mut StdRng) -> bool {
    tokio::time::sleep(Duration::from_millis(numbers.random_range(2_000..35_000))).await;
    while !cluster.is_over() {
        let answer = change(cluster, "raise-level", numbers).await;
        if answer.status == 200 {
            cluster.count(|counts| counts.upgrades += 1);
            tracing::info!("raised the feature level");
            return true;
        }
        let is_waiting = answer.body.to_string().contains("does not answer");
        assert!(is_waiting, "the upgrade got {answer:?}");
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
    false
}

async fn change(cluster: &Cluster, name: &str, numbers: &mut StdRng) -> SimResponse {
    let (path, key) = (&format!("/v1/cluster/{name}"), cluster.admin_key.reveal());
    let question = Question { method: "POST", path, key, idempotency_key: None, body: &json!({}) };
    question.answer(numbers).await
}
