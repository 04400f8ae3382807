//! Restored copies run beside a cluster under load, and send nothing until one takes over.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use client::Client;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::support::node::{LOOPBACK, Node, eventually, refusal};
use crate::support::qgate;
use crate::support::target::Target;

const POLICY: &str = "
lookups:
  order: {destination: shop, path: '/{payload.order}'}
gates:
  - name: refunds
    resource: refund
    policies: [{block_when: {if: 'lookup.order == null', message: No such order.}}]
  - name: payouts
    resource: payout
    policies: [{require_approval: always}]
  - name: functions
    resource: own.function
    policies: [{require_approval_over: 100}]
";
pub(crate) const PLACES: [&str; 4] = ["channel", "refund", "shop", "sink"];

/// The sender and the first part of the path of each request that has arrived.
pub(crate) type Requests = Arc<Mutex<Vec<(String, String)>>>;

/// Each cluster sends its own value of the secret `sender`.
pub(crate) fn settings(home: &Path, sender: &str) -> String {
    fs::write(home.join(format!("{sender}.txt")), sender).unwrap();
    let home = home.display();
    format!(
        "{LOOPBACK}data_key_file: {home}/data.key\n\
         secrets: {{sender: {{file: {home}/{sender}.txt, hosts: [127.0.0.1]}}}}\n\
         backup: {{bucket: {{url: 'file://{home}/buckets/backup'}}}}\n\
         archive: {{after_seconds: 1, readable: true, \
         bucket: {{url: 'file://{home}/buckets/archive'}}}}\n"
    )
}

pub(crate) async fn configure(node: &Node, target: &Target) {
    let url = |place: &str| target.url(&format!("/{place}"));
    let by_header =
        |place| format!("url: '{}', headers: {{X-Sender: '${{secret:sender}}'}}", url(place));
    let by_query = |place| format!("kind: webhook, url: '{}?${{secret:sender}}'", url(place));
    let documents = [
        ("destinations", "shop", format!("{{kind: http, read_only: true, {}}}", by_header("shop"))),
        ("destinations", "refund", format!("{{kind: http, request: {{{}}}}}", by_header("refund"))),
        ("channels", "ops", format!("{{events: [held], {}}}", by_query("channel"))),
        ("sinks", "siem", format!("{{{}}}", by_query("sink"))),
    ];
    for (kind, name, document) in documents {
        node.put(kind, name, &document).await;
    }
    let policies = json!({ "policies": { "gates": POLICY } });
    node.admin.put(&["v1", "policies"], &policies).await.unwrap();
}

pub(crate) async fn answer_all(mut target: Target, requests: Requests) {
    loop {
        let call = target.next().await;
        let (path, sender) =
            call.path.split_once('?').unwrap_or((&call.path, call.header("x-sender")));
        let place = path.split('/').nth(1).unwrap();
        requests.lock().unwrap().push((sender.to_owned(), place.to_owned()));
        call.answer_with(200, "Content-Type: application/json\r\n", "{}").await;
    }
}

async fn submit_for_ever(agent: Client) {
    let mut pace = tokio::time::interval(Duration::from_millis(40));
    for order in 0..u64::MAX {
        pace.tick().await;
        let intent = json!({ "resource": "refund", "payload": { "order": order } });
        agent.submit(&intent, None).await.unwrap();
    }
}

pub(crate) fn places_reached(requests: &Requests, sender: &str) -> Vec<String> {
    let requests = requests.lock().unwrap();
    let own = requests.iter().filter(|(from, _)| from == sender);
    Vec::from_iter(own.map(|(_, place)| place.clone()).collect::<BTreeSet<_>>())
}

/// Gives a copy a reason to contact each place, and lets production do more work meanwhile.
async fn tempt(copy: &Node, requests: &Requests) -> String {
    copy.submit("payout", json!({})).await;
    let refund = copy.submit("refund", json!({ "order": "of-the-copy" })).await;
    let intent = copy.admin.get(&["v1", "intents", &refund]).await.unwrap().body;
    assert!(intent.to_string().contains("restored copy"), "{intent}");
    let enough = requests.lock().unwrap().len() + 100;
    eventually("production goes on", || async {
        (requests.lock().unwrap().len() > enough).then_some(())
    })
    .await;
    let freezes = copy.admin.get(&["v1", "freezes"]).await.unwrap().body;
    freezes["freezes"][0]["id"].as_str().unwrap().to_owned()
}

pub(crate) async fn unfreeze(
    copy: &Node,
    freeze: &str,
    is_forced: bool,
) -> Result<client::ApiResponse, client::Error> {
    let body = json!({ "even_if_old_cluster_runs": is_forced });
    copy.admin.post(&["v1", "freezes", freeze, "unfreeze"], &body).await
}

pub(crate) fn files(dir: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut found = BTreeMap::new();
    for path in fs::read_dir(dir).into_iter().flatten().flatten().map(|entry| entry.path()) {
        found.extend(files(&path));
        // Uploads in progress have a `#` in their names.
        if let (Ok(content), false) = (fs::read(&path), path.to_string_lossy().contains('#')) {
            found.insert(path, content);
        }
    }
    found
}

pub(crate) async fn cluster_id(node: &Node) -> String {
    node.admin.get(&["v1", "cluster"]).await.unwrap().text("cluster_id").unwrap().to_owned()
}

/// Checks the mode in the status and in the metrics.
pub(crate) async fn assert_mode(node: &Node, expected: &str) {
    assert_eq!(node.status().await["mode"], expected);
    for mode in ["production", "standby", "rehearsal", "replaced"] {
        let value = node.metric(&format!("gate_cluster_mode{{mode=\"{mode}\"}}"));
        assert_eq!(value > 0.0, mode == expected, "{mode}");
    }
}

pub(crate) fn rehearse(node: &Node, more: &[&str]) -> (Option<i32>, Value) {
    let mut command = qgate();
    command.args(["cluster", "rehearse", "--json", "--config"]).arg(node.home.join("node.yaml"));
    let scratch = TempDir::new().unwrap();
    let output = command.arg("--scratch").arg(scratch.path()).args(more).output().unwrap();
    assert_eq!(fs::read_dir(scratch.path()).unwrap().count(), 0);
    let printed = serde_json::Deserializer::from_slice(&output.stdout).into_iter().next();
    (output.status.code(), printed.and_then(Result::ok).unwrap_or_else(|| panic!("{output:?}")))
}

/// Rehearses with the command and with a running node, and checks that no object changes.
async fn rehearse_beside(production: &Node, url: &str, requests: &Requests) {
    let (home, buckets) = (&production.home, production.home.join("buckets"));
    let before = files(&buckets);
    let (code, rehearsed) = rehearse(production, &["--max-age", "1m"]);
    assert_eq!((code, &rehearsed["cluster_id"]), (Some(0), &json!(cluster_id(production).await)));
    assert!(rehearsed["archive_objects"].as_u64() > Some(0), "{rehearsed}");

    let (more, options) = (settings(home, "rehearsal"), ["--from", url, "--rehearsal"]);
    let mut rehearsal = production.restored(&home.join("rehearsal"), 2, &more, &options).await;
    let (id, freeze) = (cluster_id(&rehearsal).await, tempt(&rehearsal, requests).await);
    let refused = refusal(unfreeze(&rehearsal, &freeze, true).await);
    assert!(refused.message.contains("is a rehearsal"), "{refused:?}");
    assert_mode(&rehearsal, "rehearsal").await;
    rehearsal.stop();
    let after = files(&buckets);
    assert!(after.keys().all(|path| !path.to_string_lossy().contains(&id)));
    for (path, content) in &before {
        // Production itself deletes its older heads and markers, which are empty.
        assert!(content.is_empty() || after.get(path) == Some(content), "{}", path.display());
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restored_copy_sends_nothing_until_it_takes_over() {
    let (directory, target) = (TempDir::new().unwrap(), Target::start().await);
    let (home, requests) = (directory.path(), Requests::default());
    let url = format!("file://{}/buckets/backup", home.display());
    let mut production = Node::start(home, &settings(home, "production")).await;
    configure(&production, &target).await;
    tokio::spawn(answer_all(target, requests.clone()));
    let load = tokio::spawn(submit_for_ever(production.agent.clone()));
    let production_id = cluster_id(&production).await;
    production.submit("payout", json!({})).await;
    eventually("production reaches every place and has an archive", || async {
        let has_archive = !files(&home.join("buckets/archive/readable")).is_empty();
        (places_reached(&requests, "production") == PLACES && has_archive).then_some(())
    })
    .await;
    production.wait_for_backup().await;
    rehearse_beside(&production, &url, &requests).await;

    let copy = production
        .restored(&home.join("copy"), 3, &settings(home, "copy"), &["--from", &url])
        .await;
    let freeze = tempt(&copy, &requests).await;
    assert_mode(&copy, "standby").await;
    production.wait_for_backup().await;
    let refused = refusal(unfreeze(&copy, &freeze, false).await);
    assert!(refused.message.contains(&production_id), "{refused:?}");
    load.abort();
    production.stop();
    let senders = BTreeSet::from_iter(requests.lock().unwrap().drain(..).map(|(sender, _)| sender));
    assert_eq!(Vec::from_iter(senders), ["production"]);
    copy.wait_for_backup().await;
    let (code, stale) = rehearse(&production, &["--max-age", "0s"]);
    assert_eq!(stale["cluster_id"], production_id);
    assert_eq!(code, Some(i32::from(stale["age_seconds"] != 0)), "{stale}");

    unfreeze(&copy, &freeze, true).await.unwrap();
    copy.admin.post(&["v1", "cluster", "end-precaution"], &json!({})).await.unwrap();
    copy.submit("refund", json!({ "order": "after" })).await;
    eventually("the copy reaches every place", || async {
        (places_reached(&requests, "copy") == PLACES).then_some(())
    })
    .await;
    assert_eq!(rehearse(&production, &[]).1["cluster_id"], cluster_id(&copy).await);
}
