//! Take-overs that the latest release has recorded, and those at its feature level.

use std::fs;
use std::path::Path;
use std::time::Duration;

use client::{Client, Endpoint, Settings};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::mixed::Build;
use crate::support::node::Node;
use crate::support::qgate_as;

/// The folder of the backup that a build would restore.
fn chosen_by(build: Build, home: &Path) -> String {
    let mut check = qgate_as(&build.binary());
    check.args(["cluster", "check-backup", "--json", "--config"]).arg(home.join("node.yaml"));
    let output = check.output().unwrap();
    assert!(output.status.success(), "{output:?}");
    serde_json::from_slice::<Value>(&output.stdout).unwrap()["folder"].as_str().unwrap().into()
}

/// Stops a cluster, lets another take over, and starts the first again with the current build.
async fn replace_and_return(old: &mut Node, id: u64, more: &str, url: &str) {
    old.wait_for_backup().await;
    old.stop();
    let mut new = old.restored(&old.home.join(id.to_string()), id, more, &["--from", url]).await;
    new.take_over().await;
    new.wait_for_backup().await;
    new.stop();
    old.program = Build::Current.binary();
    old.start_again().await;
}

async fn claim(node: &Node, lead: u64) -> Result<client::ApiResponse, client::Error> {
    let id = node.submit("phone.call", json!({ "lead_id": lead })).await;
    // The client repeats a request that gets 503 until its deadline.
    let mut settings = Settings::new(Endpoint::list(&node.http).unwrap());
    (settings.key, settings.deadline) = (Some(node.keys[1].clone()), Some(Duration::from_secs(5)));
    Client::new(settings)?.post(&["v1", "intents", &id, "execute"], &json!({})).await
}

#[tokio::test(flavor = "multi_thread")]
async fn only_a_take_over_by_the_current_build_stops_a_cluster() {
    let directory = TempDir::new().unwrap();
    let home = directory.path();
    let url = format!("file://{}/bucket", home.display());
    let more = format!(
        "data_key_file: {}/data.key\nbackup: {{bucket: {{url: '{url}'}}}}\n",
        home.display()
    );
    let mut old = Node::start_as(&Build::Released.binary(), home, &more, &[]).await;
    let old_id = old.status().await["cluster_id"].as_str().unwrap().to_owned();

    replace_and_return(&mut old, 2, &more, &url).await;
    let folder = chosen_by(Build::Current, home);
    assert!(old.warning("cluster_may_be_replaced").await.contains(&folder));
    claim(&old, 1).await.unwrap();
    fs::remove_dir_all(home.join("bucket").join(folder)).unwrap();
    assert!(chosen_by(Build::Current, home).starts_with(&old_id));

    replace_and_return(&mut old, 3, &more, &url).await;
    assert!(!chosen_by(Build::Released, home).starts_with(&old_id));
    assert!(old.warning("cluster_replaced").await.contains("qgate cluster raise-level"));
    let refused = claim(&old, 2).await.unwrap_err().to_string();
    assert!(refused.contains("has replaced this one"), "{refused}");
    let key = fs::read_to_string(home.join("admin.key")).unwrap();
    let raised = old.qgate(key.trim(), &["cluster", "raise-level"]);
    assert!(raised.status.success(), "{raised:?}");
    old.take_over().await;
    old.admin.post(&["v1", "cluster", "end-precaution"], &json!({})).await.unwrap();
    claim(&old, 3).await.unwrap();
    assert!(chosen_by(Build::Current, home).starts_with(&old_id));
}
