//! Encryption at rest: no file of a node or of a backup shows what a redaction would erase.

use std::fs;

use client::{Decision, Request};
use serde_json::json;
use tempfile::TempDir;

use crate::support::node::{LOOPBACK, Node, eventually};
use crate::support::stored::{entries, files_with, holds, look_below, rows, state};
use crate::support::target::Target;

/// One text for each kind of data. They repeat nothing, so no compression would hide them.
const PAYLOAD: &str = "ada.k7q2x@example.com";
const LARGE_PAYLOAD: &str = "large-w8j3z0vb";
const METADATA: &str = "meta-f5n1r9ty";
const CONTEXT: &str = "context-h2m6c4pd";
const USER: &str = "user-b9s3g7lk";
const LOOKUP: &str = "lookup-e4u8y1oq";
const REASON: &str = "reason-x6i0a5wz";
const RESULT: &str = "result-t3d7v2nj";
const TEXTS: [&str; 8] = [PAYLOAD, LARGE_PAYLOAD, METADATA, CONTEXT, USER, LOOKUP, REASON, RESULT];

/// The title and the message of the rule repeat the payload and the answer of the look-up.
const POLICY: &str = r#"
lookups:
  lead: {destination: crm.contacts, path: "/leads/{record.id}"}
gates:
  - name: contacts
    resource: crm.contacts
    title: "Write to {payload.email}"
    policies:
      - require_approval_when:
          if: lookup.lead.owner != ""
          message: "{payload.email} belongs to {lookup.lead.owner}"
"#;

/// A node that has stored every text. Returns the id of the intent with the e-mail address.
async fn node_with_texts(home: &TempDir) -> (Node, String) {
    let node = Node::start(home.path(), &format!("{LOOPBACK}backup_dir: backups\n")).await;
    let mut target = Target::start().await;
    let document = format!("kind: http\nrequest:\n  url: \"{}\"\n", target.url("/contacts"));
    node.put("destinations", "crm.contacts", &document).await;
    let policies = json!({ "policies": { "gates": POLICY } });
    node.admin.put(&["v1", "policies"], &policies).await.unwrap();
    let intent = json!({
        "resource": "crm.contacts", "payload": { "id": "7", "email": PAYLOAD },
        "metadata": { "note": METADATA }, "context": { "task": CONTEXT }, "on_behalf_of": USER,
    });
    let owner = json!({ "owner": LOOKUP }).to_string();
    let look_up = async |target: &mut Target| target.next().await.answer(200, &owner).await;
    let submitting = node.agent.submit(&intent, Some("once"));
    let (submitted, ()) = tokio::join!(submitting, look_up(&mut target));
    let id = submitted.unwrap().id;
    let decision = Decision { reason: Some(REASON.into()), ..Decision::default() };
    node.reviewer.approve(&id, &decision).await.unwrap();
    // The gate repeats the look-up before it makes the call.
    look_up(&mut target).await;
    target.next().await.answer(200, &json!({ "saved": RESULT }).to_string()).await;
    node.in_phase(&id, "succeeded").await;
    let numbers: Vec<u32> = (0..3_000).collect();
    node.submit("notes", json!({ "text": format!("{LARGE_PAYLOAD} {numbers:?}") })).await;
    (node, id)
}

#[tokio::test(flavor = "multi_thread")]
async fn no_file_of_a_node_or_a_backup_shows_what_a_redaction_would_erase() {
    let home = TempDir::new().unwrap();
    let (mut node, _) = node_with_texts(&home).await;
    assert_eq!(node.metric("gate_storage_encrypted"), 1.0);
    assert_eq!(node.metric("gate_storage_rewriting"), 0.0, "a new cluster has nothing to rewrite");
    // This also makes a snapshot.
    node.admin.post(&["v1", "cluster", "backup"], &json!({})).await.unwrap();
    node.stop();

    let mut folders = Vec::new();
    look_below(home.path(), &mut |file, bytes| {
        for text in TEXTS {
            assert!(!holds(bytes, text), "{text} is in {}", file.display());
        }
        folders.push(file.strip_prefix(home.path()).unwrap().to_owned());
    });
    for folder in ["data/raft", "data/state", "data/snap", "backups"] {
        assert!(folders.iter().any(|file| file.starts_with(folder)), "{folder} was not searched");
    }
    let stored = rows(&state(&home.path().join("data")));
    for text in TEXTS {
        assert!(holds(&stored, text), "{text} is not stored at all");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn another_data_key_opens_nothing_and_damages_nothing() {
    let home = TempDir::new().unwrap();
    let (mut node, id) = node_with_texts(&home).await;
    node.stop();
    let (file, moved) = (home.path().join("data.key"), home.path().join("moved.key"));
    fs::copy(&file, &moved).unwrap();
    fs::write(&file, "7".repeat(64)).unwrap();
    let data = home.path().join("data").display().to_string();
    let inspect = ["inspect", "--data", &data];
    for refused in [node.serve_alone(), node.qgate("", &[&inspect[..], &["replay"]].concat())] {
        assert_eq!(refused.status.code(), Some(1), "{refused:?}");
        assert!(holds(&refused.stderr, "the data key differs"), "{refused:?}");
    }
    let named = ["--data-key-file", moved.to_str().unwrap(), "replay"];
    let replayed = node.qgate("", &[&inspect[..], &named].concat());
    assert!(replayed.status.success(), "{replayed:?}");

    fs::copy(&moved, &file).unwrap();
    node.start_again().await;
    node.in_phase(&id, "succeeded").await;
    node.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_rotation_replaces_every_file_and_changes_no_answer() {
    let home = TempDir::new().unwrap();
    let (mut node, id) = node_with_texts(&home).await;
    node.admin.post(&["v1", "cluster", "backup"], &json!({})).await.unwrap();
    let read = async |node: &Node| node.admin.get(&["v1", "intents", &id]).await.unwrap().body;
    let tables = || {
        let mut names = Vec::new();
        look_below(&home.path().join("data"), &mut |file, _| names.push(file.to_owned()));
        names.retain(|file| file.extension().is_some_and(|ending| ending == "sst"));
        names
    };
    let (answer, before) = (read(&node).await, tables());
    assert!(!before.is_empty());

    let rotate = ["cluster", "rotate-storage-keys"];
    assert!(!node.qgate(&node.keys[1], &rotate).status.success(), "an agent may not");
    let admin_key = fs::read_to_string(home.path().join("admin.key")).unwrap();
    let rotated = node.qgate(admin_key.trim(), &rotate);
    assert!(rotated.status.success(), "{rotated:?}");
    // A kill loses the rotation from the state, which gets it again from the log.
    node.kill_9();
    node.start_again().await;
    let search =
        Request::get(&["v1", "audit", "entries"]).query("kind", "cluster_change_requested");
    let recorded = node.admin.send(search).await.unwrap().body.to_string();
    assert!(recorded.contains("rotate_storage_keys"), "{recorded}");
    eventually("the node has rewritten its files", || async {
        (node.metric("gate_storage_rewriting") == 0.0).then_some(())
    })
    .await;

    assert_eq!(tables().iter().find(|file| before.contains(file)), None);
    node.kill_9();
    node.start_again().await;
    assert_eq!(read(&node).await, answer);
    node.stop();
    assert!(files_with(home.path(), PAYLOAD).is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn an_erasure_purges_the_log_only_through_the_last_copy_of_the_text() {
    let home = TempDir::new().unwrap();
    let mut node = Node::start(home.path(), "erasure_delay_seconds: 0\n").await;
    let intent = json!({ "resource": "notes", "payload": { "email": PAYLOAD } });
    let id = node.agent.submit(&intent, None).await.unwrap().id;
    let (cancel, reason) = (["v1", "intents", &id, "cancel"], json!({ "reason": REASON }));
    node.agent.post(&cancel, &reason).await.unwrap();
    node.submit("notes", json!({ "text": RESULT })).await;
    let case = json!({ "reason": "case 1" });
    node.admin.post(&["v1", "intents", &id, "redact"], &case).await.unwrap();
    node.wait_for_log("erasure complete");
    node.stop();

    let log = entries(&home.path().join("data"));
    assert_eq!([PAYLOAD, REASON, RESULT].map(|text| holds(&log, text)), [false, false, true]);
}
