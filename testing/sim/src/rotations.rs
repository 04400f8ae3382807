//! An operator who rotates the storage keys again and again. Each time, every node encrypts its
//! state again, purges its log and replaces its snapshots, whatever fails meanwhile.

use std::time::Duration;

use rand::RngExt as _;
use serde_json::json;

use crate::cluster::Cluster;
use crate::http::Question;

/// Smaller seeds have no rotations: they are the recorded runs of the planted bugs.
const FIRST_SEED: u64 = 4_000;

/// Whether the run of a seed has rotations.
pub(crate) fn are_in_run(seed: u64) -> bool {
    seed >= FIRST_SEED && !seed.is_multiple_of(3)
}

/// Requests rotations until the run is over. Some begin before the last one has ended.
pub(crate) async fn ask(cluster: &Cluster) {
    let mut numbers = cluster.numbers();
    let (path, key) = ("/v1/cluster/rotate-storage-keys", cluster.admin_key.reveal());
    while !cluster.is_over() {
        tokio::time::sleep(Duration::from_millis(numbers.random_range(200..15_000))).await;
        let question =
            Question { method: "POST", path, key, idempotency_key: None, body: &json!({}) };
        let answer = question.answer(&mut numbers).await;
        assert_eq!(answer.status, 200, "{path} got {answer:?}");
        tracing::info!("rotated the storage keys");
    }
}
