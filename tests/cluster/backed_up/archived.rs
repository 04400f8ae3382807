//! Archived intents stay readable after a redaction, a failover and the loss of all nodes.

use std::fs;
use std::io::read_to_string;
use std::path::Path;

use bucket::Bucket;
use client::{Request, TlsFiles};
use flate2::read::MultiGzDecoder;
use futures::TryStreamExt as _;
use rustix::process::Signal;
use serde_json::{Value, json};
use tempfile::TempDir;

use super::seaweed::Seaweed;
use super::{PAYLOAD_TEXT, RESTORE, assert_says, backed_up, replace_killed_nodes, run};
use crate::support::cluster::Cluster;
use crate::support::node::eventually;
use crate::support::ports::base_port;
use crate::support::stored::holds;
use crate::support::{DEADLINE, qgate};

/// A blocked intent has ended at once. Intents for other resources are held.
const POLICY: &str = "gates: [{name: crm, resource: crm, policies: [block_when: payload.n >= 0]}]";
/// Nothing is archived until the audit log has grown to the next multiple of this size.
const TILE_LEAVES: usize = 256;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs SeaweedFS, which Debian lacks"]
async fn archive_survives_redaction_failover_and_restore() {
    let (home, policies) = (TempDir::new().unwrap(), TempDir::new().unwrap());
    fs::write(policies.path().join("gates.yaml"), POLICY).unwrap();
    let server = Seaweed::start(home.path()).await;
    let (gate, port) = (Path::new(env!("CARGO_BIN_EXE_qgate")), base_port());
    let mut cluster = Cluster::start(gate, home.path(), policies.path(), 3, port);
    let buckets = format!("{}{}", server.settings(), server.archive_settings());
    let settings = format!("{buckets}cluster:\n  profile: regional");
    cluster.restart_with("cluster:\n  profile: lan", &settings).await;
    // The base backup has no archive yet, so the restore has to replay all of its commands.
    let leader = cluster.leader().await;
    backed_up(&cluster, leader).await;

    let held = submit(&cluster, "other", 1).await;
    let kept = submit(&cluster, "crm", 1).await;
    let erased = submit(&cluster, "crm", 1).await;
    let original = read(&cluster, leader, &kept).await;
    assert_eq!(original["intent"]["payload"]["note"], PAYLOAD_TEXT);
    archive(&cluster, &erased).await;
    let follower = cluster.follower().await;
    assert!(is_live(&cluster, follower, &held).await);
    assert_eq!(read(&cluster, follower, &kept).await, original);

    let admin = cluster.client_at_within(follower, "/admin_key", DEADLINE);
    admin.post(&["v1", "intents", &erased, "redact"], &json!({ "reason": "17" })).await.unwrap();
    cluster.signal(leader, Signal::KILL);
    cluster.gone(leader);
    let later = submit(&cluster, "crm", 1).await;
    archive(&cluster, &later).await;
    eventually("the redacted intent's segment is rewritten", || async {
        (cluster.status(follower).await?["archive"]["stale_segments"] == 0).then_some(())
    })
    .await;

    let check = async |cluster: &Cluster, node: u64| {
        cluster.ready(node).await;
        assert!(!is_live(cluster, node, &kept).await && !is_live(cluster, node, &later).await);
        assert_eq!(read(cluster, node, &kept).await, original);
        assert!(read(cluster, node, &later).await.to_string().contains(PAYLOAD_TEXT));
        assert!(!read(cluster, node, &erased).await.to_string().contains(PAYLOAD_TEXT));
    };
    cluster.start_again(leader);
    check(&cluster, leader).await;

    backed_up(&cluster, cluster.leader().await).await;
    cluster.ids().into_iter().for_each(|node| cluster.signal(node, Signal::KILL));
    let (addresses, config) = replace_killed_nodes(&mut cluster, port, &buckets);
    restore_without_intent_segments(server.bucket.as_ref(), &config).await;
    cluster.add(4, addresses.clone(), config.clone());
    check(&cluster, 4).await;
    verify_receipt(&cluster, &addresses[0], &kept);
    cluster.stop(&[4]);
    inspect_objects(server.bucket.as_ref(), &config).await;
}

/// The check names the replaced segments too, and the restore only those of its own state.
async fn restore_without_intent_segments(bucket: &dyn Bucket, config: &Path) {
    assert_says(&run(config, &["check-backup"]), 0, "checking the archive's objects");
    let names: Vec<String> = bucket.list("").try_collect().await.unwrap();
    let mut removed = Vec::new();
    for name in names.into_iter().filter(|name| name.contains("/intents/")) {
        removed.push((name.clone(), bucket.get(&name).await.unwrap().unwrap()));
        bucket.delete(vec![name]).await.unwrap();
    }
    let (checked, restored) = (run(config, &["check-backup"]), run(config, RESTORE));
    assert_says(&checked, 1, "is missing");
    for text in ["replaying the log", "repeat those erasures", "lacks these objects"] {
        assert_says(&restored, 0, text);
    }
    let named = |text: &[u8]| String::from_utf8_lossy(text).matches("/intents/").count();
    assert!(named(&checked.stderr) > named(&restored.stderr), "{checked:?} {restored:?}");
    for (name, content) in removed {
        bucket.create(&name, content).await.unwrap();
    }
}

/// Submits intents, and returns the id of the first. The client would add idempotency keys, which
/// keep an intent on the nodes for a day.
async fn submit(cluster: &Cluster, resource: &str, count: usize) -> String {
    let line = |n| json!({ "resource": resource, "payload": { "n": n, "note": PAYLOAD_TEXT } });
    let lines: Vec<String> = (0..count).map(|n| line(n).to_string()).collect();
    let leader = cluster.leader().await;
    let endpoint = cluster.text(&format!("/nodes/{}/http", leader - 1));
    let http = TlsFiles::default().transport(false).unwrap().timeout(DEADLINE).build().unwrap();
    let request = http
        .post(format!("{endpoint}/v1/intents/batch"))
        .bearer_auth(cluster.text("/agent_key"))
        .header("Content-Type", "application/x-ndjson")
        .body(lines.join("\n"));
    let text = request.send().await.unwrap().text().await.unwrap();
    let id = |line: &str| {
        let answer: Value = serde_json::from_str(line).unwrap();
        answer["intentId"].as_str().expect(line).to_owned()
    };
    let mut ids: Vec<String> = text.lines().map(id).collect();
    assert_eq!(ids.len(), count);
    ids.remove(0)
}

/// Fills the audit log, and waits until an intent has left the nodes.
async fn archive(cluster: &Cluster, id: &str) {
    submit(cluster, "crm", TILE_LEAVES).await;
    let leader = cluster.leader().await;
    eventually("the intent is archived", || async {
        (!is_live(cluster, leader, id).await).then_some(())
    })
    .await;
}

/// Lists cover only live intents, so this lists the one that precedes the next possible id.
async fn is_live(cluster: &Cluster, node: u64, id: &str) -> bool {
    let next = u64::from_str_radix(id.trim_start_matches("int_"), 16).unwrap() + 1;
    let list = Request::get(&["v1", "intents"]).query("before", format!("int_{next:016x}"));
    let admin = cluster.client_at_within(node, "/admin_key", DEADLINE);
    admin.send(list.query("limit", "1")).await.unwrap().body["intents"][0]["id"] == id
}

/// An intent and its audit trail.
async fn read(cluster: &Cluster, node: u64, id: &str) -> Value {
    let admin = cluster.client_at_within(node, "/admin_key", DEADLINE);
    let mut intent = admin.get(&["v1", "intents", id]).await.unwrap().body;
    intent["index"] = Value::Null;
    let trail = admin.get(&["v1", "audit", id]).await.unwrap().body;
    json!({ "intent": intent, "trail": trail })
}

fn verify_receipt(cluster: &Cluster, endpoint: &str, id: &str) {
    let receipt = format!("intent receipt {id} --disclose --out receipt");
    for words in [receipt.as_str(), "audit keys --out keys", "audit verify receipt --keys keys"] {
        let mut command = qgate();
        command.env("QGATE_ENDPOINT", endpoint).env("QGATE_API_KEY", cluster.text("/admin_key"));
        let output = command.current_dir(&cluster.home).args(words.split(' ')).output().unwrap();
        assert!(output.status.success(), "{words}: {output:?}");
    }
}

/// Checks that no object shows a payload, and that the loss of an audit segment is noticed.
async fn inspect_objects(bucket: &dyn Bucket, config: &Path) {
    let names: Vec<String> = bucket.list("").try_collect().await.unwrap();
    let mut readable = String::new();
    for name in &names {
        let bytes = bucket.get(name).await.unwrap().unwrap();
        // LZ4 keeps the first occurrence of a text, so this finds it in a compressed object too.
        assert!(!holds(&bytes, PAYLOAD_TEXT), "{name}");
        if name.ends_with(".gz") {
            readable.push_str(&read_to_string(MultiGzDecoder::new(&bytes[..])).unwrap());
        }
    }
    assert!(readable.contains("intent_submitted") && !readable.contains(PAYLOAD_TEXT));

    let segments = names.into_iter().filter(|name| name.contains("/audit/"));
    bucket.delete(segments.collect()).await.unwrap();
    assert_says(&run(config, &["check-backup"]), 1, "/audit/");
}
