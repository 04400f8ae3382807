//! Operators recover from leaked and lost keys, on one node and on a cluster.

use std::fs;
use std::path::Path;
use std::process::Output;

use client::Request;
use cluster_keys::join_token;
use cluster_keys::seal::DataKey;
use serde_json::{Value, json};
use store::StoreError;
use store::log::{LogOptions, LogStore};
use store::state::{Backup, StateStore};
use tempfile::TempDir;
use types::LogTime;

use crate::support::cluster::Cluster;
use crate::support::node::{LOOPBACK, Node, eventually};
use crate::support::ports::base_port;
use crate::support::stored::{files_with, holds};
use crate::support::target::Target;
use crate::support::{DEADLINE, fixture, incident, qgate};

const ROTATE: [&str; 3] = ["v1", "cluster", "rotate-storage-keys"];
const BACKUP: [&str; 3] = ["v1", "cluster", "backup"];

/// Asserts that a key opens neither the log, the state nor a snapshot of a stopped node.
fn assert_opens_nothing(key: &str, data: &Path) {
    let master = replica::master_key(&DataKey::parse(key).unwrap());
    let log = LogStore::open(data, &LogOptions::default(), &master);
    assert!(matches!(log.err(), Some(StoreError::OtherDataKey)));
    assert!(matches!(StateStore::open(data, &master).err(), Some(StoreError::OtherDataKey)));
    for snapshot in fs::read_dir(data.join("snap")).unwrap() {
        let scratch = TempDir::new().unwrap();
        let state = StateStore::open(scratch.path(), &master).unwrap();
        let error = state.install(&snapshot.unwrap().path()).err();
        assert!(matches!(error, Some(StoreError::OtherDataKey)), "{error:?}");
    }
}

/// Which of the backups in a directory a key opens, oldest first.
fn opened_backups(key: &str, directory: &Path) -> Vec<bool> {
    let master = replica::master_key(&DataKey::parse(key).unwrap());
    let mut all: Vec<_> = fs::read_dir(directory).unwrap().map(|one| one.unwrap().path()).collect();
    all.sort();
    let opens = |backup: &Path| {
        let scratch = TempDir::new().unwrap();
        Backup::open(backup).unwrap().unpack(scratch.path(), &master).is_ok()
    };
    all.iter().map(|backup| opens(backup)).collect()
}

fn recover_admin(config: &Path) -> Output {
    let words = ["cluster", "recover-admin", "--by", "Ada", "--output", "json", "--config"];
    qgate().args(words).arg(config).output().unwrap()
}

fn recovered_key(config: &Path) -> String {
    let output = recover_admin(config);
    assert!(output.status.success(), "{output:?}");
    let created: Value = serde_json::from_slice(&output.stdout).unwrap();
    created["api_key"].as_str().unwrap().to_owned()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_replaced_data_key_opens_nothing_new_and_nothing_is_lost() {
    let (home, mut receiver) = (TempDir::new().unwrap(), Target::start().await);
    let mut node = Node::start(home.path(), &format!("{LOOPBACK}backup_dir: backups\n")).await;
    let id = node.submit("crm.contacts", json!({ "id": 1 })).await;
    let hook = json!({ "intentId": id, "url": receiver.url("/hook"), "secret": "s".repeat(32) });
    node.agent.post(&["v1", "webhooks", "register"], &hook).await.unwrap();
    let link = async |node: &Node| -> Value {
        let path = ["v1", "intents", &id, "approval-link"];
        node.reviewer.post(&path, &json!({})).await.unwrap().body["approvalLinkToken"].clone()
    };
    let token = link(&node).await;
    node.admin.post(&BACKUP, &json!({})).await.unwrap();
    node.kill_9();

    let file = home.path().join("data.key");
    let (old, new) = (fs::read_to_string(&file).unwrap(), "7".repeat(64));
    let both = format!("{old}{new}");
    let refuses = |node: &Node, text: &str| {
        fs::write(&file, text).unwrap();
        let refused = node.serve_alone();
        assert!(holds(&refused.stderr, "all of its lines in their order"), "{refused:?}");
        fs::write(&file, &both).unwrap();
    };
    refuses(&node, &format!("{new}\n{old}"));
    node.start_again().await;
    node.admin.post(&ROTATE, &json!({})).await.unwrap();
    node.kill_9();
    refuses(&node, &old);
    refuses(&node, &new);
    node.start_again().await;
    assert_eq!(link(&node).await, token);
    eventually("the node has rewritten its files", || async {
        (node.metric("gate_storage_rewriting") == 0.0).then_some(())
    })
    .await;

    let approve = ["v1", "approval-links", token.as_str().unwrap(), "approve"];
    node.reviewer.send(Request::post(&approve, &json!({})).anonymous()).await.unwrap();
    // A webhook is called only if its secret can be decrypted.
    receiver.next().await.answer(200, "").await;

    let config = home.path().join("node.yaml");
    let admin_key = recovered_key(&config);
    assert!(files_with(home.path(), &admin_key).is_empty());
    fs::write(&file, &old).unwrap();
    let refused = recover_admin(&config);
    assert!(holds(&refused.stderr, "runs with another data key"), "{refused:?}");

    let issued = node.qgate(&admin_key, &["cluster", "token"]);
    let issued = String::from_utf8(issued.stdout).unwrap();
    let signed = [&old, &both].map(|key| {
        let cluster = join_token::cluster_of(&issued).unwrap();
        join_token::check(&DataKey::parse(key).unwrap(), cluster, &issued, LogTime(0)).is_ok()
    });
    assert_eq!(signed, [false, true]);
    node.admin.post(&BACKUP, &json!({})).await.unwrap();
    node.stop();
    assert_opens_nothing(&old, &home.path().join("data"));
    assert_eq!(opened_backups(&old, &home.path().join("backups")), [true, false]);
    assert_eq!(opened_backups(&both, &home.path().join("backups")), [true, true]);
}

/// Starts a node with this key file. The nodes share the file, but read it only when they start.
fn start_with_key(cluster: &mut Cluster, node: u64, text: &str) {
    fs::write(cluster.home.join("dev/data.key"), text).unwrap();
    cluster.start_again(node);
}

async fn restart_with_key(cluster: &mut Cluster, node: u64, text: &str) {
    cluster.stop(&[node]);
    start_with_key(cluster, node, text);
    cluster.ready(node).await;
}

/// Stops a node, and asserts that it does not start with this key file.
fn assert_conflict(cluster: &mut Cluster, node: u64, text: &str) {
    cluster.stop(&[node]);
    start_with_key(cluster, node, text);
    let (code, log) = cluster.ended(node);
    assert!(code == Some(1) && log.contains("different lines in data.key"), "{log}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cluster_replaces_its_keys_and_refuses_skipped_steps() {
    let home = TempDir::new().unwrap();
    let command = qgate();
    let program = Path::new(command.get_program());
    let mut cluster = Cluster::start(program, home.path(), &fixture(""), 3, base_port());
    let agent = cluster.client("/agent_key", 0);
    let id = agent.submit(&incident("bulk-overwrite.json"), None).await.unwrap().id;
    let old = fs::read_to_string(home.path().join("dev/data.key")).unwrap();
    let announced = format!("{old}next {}", "7".repeat(64));
    let replaced = announced.replace("next ", "");
    let admin = cluster.client_at_within(1, "/admin_key", DEADLINE);
    let rotate = async || admin.post(&ROTATE, &json!({})).await;

    assert_conflict(&mut cluster, 1, &replaced);
    start_with_key(&mut cluster, 1, &announced);
    cluster.ready(1).await;
    for node in [2, 3] {
        restart_with_key(&mut cluster, node, &announced).await;
    }
    assert!(rotate().await.unwrap_err().to_string().contains("marked `next`"));
    restart_with_key(&mut cluster, 1, &replaced).await;
    assert!(rotate().await.unwrap_err().to_string().contains("node 2"));
    assert_conflict(&mut cluster, 2, &old);
    start_with_key(&mut cluster, 2, &replaced);
    cluster.ready(2).await;
    restart_with_key(&mut cluster, 3, &replaced).await;
    eventually("all nodes are seen with the new key", || async { rotate().await.ok() }).await;
    cluster.equal().await;
    eventually("all nodes have rewritten their files", || async {
        (1..=3).all(|node| cluster.metric(node, "gate_storage_rewriting") == 0.0).then_some(())
    })
    .await;
    agent.get(&["v1", "intents", &id]).await.unwrap();

    let follower = cluster.follower().await;
    let key = recovered_key(&home.path().join(format!("dev/node-{follower}/node.yaml")));
    cluster.equal().await;
    let search =
        Request::get(&["v1", "audit", "entries"]).query("kind", "cluster_change_requested");
    let recorded = cluster.client_as(&key, 0).send(search).await.unwrap().body.to_string();
    assert!(recorded.contains("recover_admin") && recorded.contains("Ada"), "{recorded}");

    cluster.stop(&cluster.ids());
    for node in 1..=3 {
        assert_opens_nothing(&old, &home.path().join(format!("dev/node-{node}/data")));
    }
}
