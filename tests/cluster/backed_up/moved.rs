//! An archive is moved, and a segment stays behind.

use std::fs;
use std::path::{Path, PathBuf};

use client::TlsFiles;
use serde_json::json;
use tempfile::TempDir;

use crate::support::node::{Node, eventually};

fn first_segment(dir: &Path) -> Option<PathBuf> {
    let mut paths = fs::read_dir(dir).ok()?.flatten().map(|entry| entry.path());
    paths.find_map(|path| {
        let name = path.to_string_lossy();
        let is_segment = path.is_file() && name.contains("/intents/") && !name.contains('#');
        if is_segment { Some(path.clone()) } else { first_segment(&path) }
    })
}

async fn warnings(node: &Node) -> String {
    node.admin.get(&["v1", "cluster"]).await.unwrap().body["warnings"].to_string()
}

#[tokio::test(flavor = "multi_thread")]
async fn missing_segment_is_reported_before_a_read_needs_it() {
    let directory = TempDir::new().unwrap();
    let (home, bucket) = (directory.path(), directory.path().join("archive"));
    let settings =
        format!("archive: {{after_seconds: 1, bucket: {{url: 'file://{}'}}}}\n", bucket.display());
    let mut node = Node::start(home, &settings).await;
    let policy = "gates: [{name: crm, resource: crm, policies: [block_when: payload.n >= 0]}]";
    let policies = json!({ "policies": { "gates": policy } });
    node.admin.put(&["v1", "policies"], &policies).await.unwrap();
    // Without a key, nothing keeps a blocked intent on the node.
    let line = format!("{}\n", json!({ "resource": "crm", "payload": { "n": 1 } }));
    let http = TlsFiles::default().transport(false).unwrap().build().unwrap();
    let batch = http.post(format!("{}/v1/intents/batch", node.http)).bearer_auth(&node.keys[1]);
    let batch = batch.header("Content-Type", "application/x-ndjson").body(line.repeat(256));
    batch.send().await.unwrap().text().await.unwrap();
    eventually("intents are archived", || async {
        (node.metric("gate_archived_intents") > 0.0).then_some(())
    })
    .await;
    assert!(!warnings(&node).await.contains("archive"));

    node.stop();
    let (segment, elsewhere) = (first_segment(&bucket).unwrap(), home.join("left-behind"));
    fs::rename(&segment, &elsewhere).unwrap();
    node.start_again().await;
    let name = segment.file_name().unwrap().to_str().unwrap();
    eventually("the status names the segment", || async {
        warnings(&node).await.contains(name).then_some(())
    })
    .await;
    assert!(node.metric("gate_archive_failing") > 0.0);
    fs::rename(&elsewhere, &segment).unwrap();
    eventually("the warning ends", || async {
        (!warnings(&node).await.contains("archive")).then_some(())
    })
    .await;
}
