//! What the released build stored in plain text leaves the files of every node: after a redaction,
//! and all of it once the feature level is raised. Plain text is what makes an erasure visible.

use std::time::Duration;

use client::{Decision, Request, Verdict};
use serde_json::json;
use tempfile::TempDir;

use crate::mixed::{Build, check, released_cluster};
use crate::support::DEADLINE;
use crate::support::cluster::Cluster;
use crate::support::load::Load;
use crate::support::node::{LOOPBACK, Node, eventually};
use crate::support::stored::files_with;
use crate::support::target::Target;

/// They have no part in common with other data, so compression does not hide them.
const REDACTED: &str = "q7w2e9r4t1y8u3";
const KEPT: &str = "z5x8c3v6b0n4m7";

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs git history: builds an older release"]
async fn plain_text_of_the_released_build_leaves_every_file() {
    let home = TempDir::new().unwrap();
    let mut cluster = released_cluster(&home, Build::Older);
    let ids = [rejected(&cluster, REDACTED).await, rejected(&cluster, KEPT).await];
    cluster.equal().await;
    // Each node has the texts in its log, in a table file and in a snapshot.
    for node in cluster.ids() {
        let admin = cluster.client_at_within(node, "/admin_key", DEADLINE);
        let backup = admin.post(&["v1", "cluster", "backup"], &json!({})).await.unwrap();
        std::fs::remove_dir_all(backup.text("path").unwrap()).unwrap();
    }
    for folder in ["raft", "state", "snap"] {
        let folder = cluster.home.join("dev/node-2/data").join(folder);
        assert!(!files_with(&folder, REDACTED).is_empty(), "{}", folder.display());
    }

    cluster.use_gate(&Build::Current.binary());
    cluster.restart_with("data_dir:", "erasure_delay_seconds: 0\ndata_dir:").await;
    // The released build kept no record of its redactions, so each node erases once in any case.
    until_zero(&cluster, "gate_erasure_pending_seconds").await;
    let admin = cluster.client("/admin_key", 0);
    let reason = json!({ "reason": "erasure request 17" });
    admin.post(&["v1", "intents", &ids[0], "redact"], &reason).await.unwrap();
    cluster.equal().await;
    until_zero(&cluster, "gate_erasure_pending_seconds").await;
    assert_eq!(files_with(&cluster.home, REDACTED), [] as [&std::path::Path; 0]);
    assert!(!files_with(&cluster.home, KEPT).is_empty(), "nothing is encrypted yet");

    refuses_to_encrypt_with_two_data_keys(&mut cluster).await;

    let load = Load::start(cluster.pairs(2), Duration::from_millis(40));
    load.answers(20).await;
    eventually("the level is raised", || async {
        admin.post(&["v1", "cluster", "raise-level"], &json!({})).await.ok()
    })
    .await;
    for node in cluster.ids() {
        eventually("the node encrypts", || async {
            (cluster.metric(node, "gate_storage_encrypted") == 1.0).then_some(())
        })
        .await;
    }
    until_zero(&cluster, "gate_storage_rewriting").await;
    assert_eq!(files_with(&cluster.home, KEPT), [] as [&std::path::Path; 0]);
    let kept = admin.get(&["v1", "intents", &ids[1]]).await.unwrap().body.to_string();
    assert!(kept.contains(KEPT), "{kept}");
    let mut asked = load.stop().await;
    check(&cluster, &mut asked, &ids).await;
    cluster.stop(&cluster.ids());
}

/// Node 3 has a key of its own for a while, which it can as long as nothing is encrypted.
async fn refuses_to_encrypt_with_two_data_keys(cluster: &mut Cluster) {
    let file = cluster.home.join("dev/data.key");
    let key = std::fs::read(&file).unwrap();
    let restart_with = async |cluster: &mut Cluster, key: &[u8]| {
        cluster.stop(&[3]);
        std::fs::write(&file, key).unwrap();
        cluster.start_again(3);
        cluster.ready(3).await;
    };
    restart_with(cluster, "5".repeat(64).as_bytes()).await;
    let admin = cluster.client_at_within(3, "/admin_key", DEADLINE);
    eventually("the keys are compared", || async {
        let raise = Request::post(&["v1", "cluster", "raise-level"], &json!({}));
        let error = admin.send(raise).await.expect_err("the level is not raised");
        error.to_string().contains("data keys").then_some(())
    })
    .await;
    restart_with(cluster, &key).await;
}

/// Only a cluster that does not encrypt its data yet can start with another data key.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs git history: builds an older release"]
async fn a_webhook_that_another_data_key_sealed_is_not_told_unsigned() {
    let (home, mut sink) = (TempDir::new().unwrap(), Target::start().await);
    let released = Build::Older.binary().display().to_string();
    let instead = ["sh", "-c", r#"shift; exec "$0" "$@""#, &released];
    let mut node = Node::start_under(home.path(), LOOPBACK, &instead).await;
    let id = node.submit("crm.contacts", json!({ "id": 1 })).await;
    let hook = json!({ "intentId": id, "url": sink.url("/hook"), "secret": "s".repeat(32) });
    let register = ["v1", "webhooks", "register"];
    node.agent.post(&register, &hook).await.unwrap();
    node.stop();
    std::fs::write(home.path().join("data.key"), "7".repeat(64)).unwrap();
    node.start_again().await;
    node.reviewer.approve(&id, &Decision::default()).await.unwrap();
    let failed = node.trail(&id, "webhook_attempt_failed").await;
    let why = failed[0]["metadata"]["error"].as_str().unwrap();
    assert!(why.contains("secret cannot be opened") && why.contains("register it again"), "{why}");
    node.agent.post(&register, &hook).await.unwrap();
    sink.next().await.answer(200, "").await;
    node.stop();
    sink.nothing_more().await;
}

/// An intent that has ended, with the e-mail address of this user in its payload.
async fn rejected(cluster: &Cluster, user: &str) -> String {
    let address = format!("{user}@example.com");
    let mut records: Vec<_> = (0..101).map(|id| json!({ "id": id })).collect();
    records[0] = json!({ "id": 0, "set": { "email": address } });
    let payload = json!({ "records": records });
    let intent = json!({
        "resource": "crm.contacts", "trigger": "write", "payload": payload, "on_behalf_of": address,
    });
    let submitted = cluster.client("/agent_key", 0).submit(&intent, None).await.unwrap();
    assert_eq!(submitted.verdict, Verdict::Held);
    let reviewer = cluster.client("/reviewer_keys/0", 0);
    let decision = Decision { reason: Some("not now".into()), ..Decision::default() };
    reviewer.reject(&submitted.id, &decision).await.unwrap();
    submitted.id
}

async fn until_zero(cluster: &Cluster, series: &str) {
    for node in cluster.ids() {
        let what = format!("{series} is 0 on node {node}");
        eventually(&what, || async { (cluster.metric(node, series) == 0.0).then_some(()) }).await;
    }
}
