//! A take-over that release 0.2.0 has recorded in the bucket of a continuous backup.
//!
//! For the sample, that release backed up a cluster, stopped it, restored it as node 2, and let the
//! copy take over. It has the bucket, and the data of the first cluster.

use std::fs;
use std::path::Path;

use serde_json::{Value, json};

use crate::sample::{CASES, Sample};

#[tokio::test(flavor = "multi_thread")]
async fn a_take_over_that_may_be_a_rehearsal_only_causes_a_warning() {
    let sample = Sample::unpack(&Path::new(CASES).join("replaced.tar.xz"), 1, "data");
    let url = sample.bucket("continuous");
    sample.configure(1, |text| format!("{text}backup: {{bucket: {{url: '{url}'}}}}\n"));
    let chosen = || {
        let checked = sample.run(&["cluster", "check-backup", "--json", "--config", "node.yaml"]);
        serde_json::from_str::<Value>(&checked).unwrap()["folder"].as_str().unwrap().to_owned()
    };
    let (_node, admin) = sample.serve().await;
    let own = sample.status(1).await["cluster_id"].as_str().unwrap().to_owned();
    let folder = chosen();
    assert!(!folder.starts_with(&own));
    sample.warning(1, "cluster_may_be_replaced", &folder).await;

    let call = json!({ "resource": "calls", "payload": { "lead_id": 1 } });
    admin.execute(&admin.submit(&call, None).await.unwrap().id, None).await.unwrap();
    fs::remove_dir_all(sample.home.path().join("continuous").join(folder)).unwrap();
    assert!(chosen().starts_with(&own));
}
