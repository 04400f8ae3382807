//! An old cluster returns after a take-over, and a surviving node is older than the backup.

use std::fs;
use std::path::Path;
use std::process::Command;

use client::Request;
use serde_json::json;
use tempfile::TempDir;

use crate::rehearsed::{
    PLACES, Requests, answer_all, assert_mode, cluster_id, configure, files, places_reached,
    rehearse, settings, unfreeze,
};
use crate::support::node::{Node, eventually, refusal};
use crate::support::qgate;
use crate::support::target::Target;

/// Gives a replaced cluster work for every place, and returns the id of its freeze.
async fn assert_refuses_claims(old: &Node, successor: &str) -> String {
    let call = json!({ "resource": "own.function", "payload": {} });
    let submit = Request::post(&["v1", "intents"], &call).header("Gate-Claim", "n".repeat(32));
    let submitted = old.agent.send(submit).await.unwrap();
    assert!(submitted.body.get("order").is_none(), "{}", submitted.body);
    let execute = ["v1", "intents", submitted.text("intent_id").unwrap(), "execute"];
    let refused = refusal(old.agent.post(&execute, &json!({})).await);
    assert!(refused.is("frozen") && refused.message.contains(successor), "{refused:?}");

    // Without this field, clients advise a repeat, which would write twice after a return.
    let payout = json!({ "resource": "payout", "payload": {} });
    let submit = Request::post(&["v1", "intents"], &payout).header("Gate-Claim", "n".repeat(32));
    assert_eq!(old.agent.send(submit).await.unwrap().body["runs_on_approval"], true);
    let refund = old.submit("refund", json!({ "order": "of-the-old-cluster" })).await;
    let intent = old.admin.get(&["v1", "intents", &refund]).await.unwrap().body;
    assert!(intent.to_string().contains("was replaced"), "{intent}");
    assert!(old.warning("cluster_replaced").await.contains(successor));
    assert_mode(old, "replaced").await;
    let freezes = old.admin.get(&["v1", "freezes"]).await.unwrap().body;
    freezes["freezes"][0]["id"].as_str().unwrap().to_owned()
}

async fn reach_every_place(node: &Node, requests: &Requests, sender: &str) {
    node.submit("payout", json!({})).await;
    node.submit("refund", json!({ "order": sender })).await;
    eventually("it reaches every place", || async {
        (places_reached(requests, sender) == PLACES).then_some(())
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_replaced_cluster_sends_nothing_until_an_operator_goes_back_to_it() {
    let (directory, target) = (TempDir::new().unwrap(), Target::start().await);
    let (home, requests) = (directory.path(), Requests::default());
    let url = format!("file://{}/buckets/backup", home.display());
    let mut old = Node::start(home, &settings(home, "old")).await;
    configure(&old, &target).await;
    let document = "{kind: http, idempotency: header, request: {url: 'URL', headers: {X-Sender: \
                   '${secret:sender}'}}}";
    old.put("destinations", "payout", &document.replace("URL", &target.url("/refund"))).await;
    tokio::spawn(answer_all(target, requests.clone()));
    let (old_id, payout) = (cluster_id(&old).await, old.submit("payout", json!({})).await);
    assert_mode(&old, "production").await;
    old.wait_for_backup().await;
    old.kill_9();

    let more = settings(home, "new");
    let mut new = old.restored(&home.join("new"), 2, &more, &["--from", &url]).await;
    new.take_over().await;
    new.admin.post(&["v1", "cluster", "end-precaution"], &json!({})).await.unwrap();
    reach_every_place(&new, &requests, "new").await;
    let new_id = cluster_id(&new).await;
    let own_objects = || {
        let mut all = files(&home.join("buckets"));
        all.retain(|path, _| path.to_string_lossy().contains(&old_id));
        all
    };
    let before = own_objects();
    requests.lock().unwrap().clear();

    old.start_replaced().await;
    old.reviewer.post(&["v1", "intents", &payout, "approve"], &json!({})).await.unwrap();
    assert_refuses_claims(&old, &new_id).await;
    // The ledger remembers, so a node stays silent even if it cannot see the bucket.
    old.kill_9();
    old.configure(|text| text.replace("buckets/backup", "buckets/elsewhere"));
    old.start_replaced().await;
    assert_refuses_claims(&old, &new_id).await;
    old.stop();
    old.configure(|text| text.replace("buckets/elsewhere", "buckets/backup"));
    old.start_replaced().await;
    let freeze = assert_refuses_claims(&old, &new_id).await;
    new.wait_for_backup().await;
    assert_eq!(rehearse(&old, &[]).1["cluster_id"], new_id);
    let refused = refusal(unfreeze(&old, &freeze, false).await);
    assert!(refused.message.contains("the other cluster seems to be running"), "{refused:?}");
    assert_eq!(places_reached(&requests, "old"), [""; 0]);
    assert!(own_objects() == before, "the replaced cluster has uploaded something");

    new.stop();
    unfreeze(&old, &freeze, true).await.unwrap();
    // The other cluster may have paid it, so a person has to say what happened.
    old.in_phase(&payout, "in_doubt").await;
    let outcome = json!({ "outcome": "succeeded", "reason": "the other cluster has paid it" });
    old.reviewer.post(&["v1", "intents", &payout, "resolve"], &outcome).await.unwrap();
    old.admin.post(&["v1", "cluster", "end-precaution"], &json!({})).await.unwrap();
    reach_every_place(&old, &requests, "old").await;
    // It sends nothing until its backup records the return, so a restore now chooses it.
    assert_eq!(rehearse(&old, &[]).1["cluster_id"], old_id);
    assert_mode(&old, "production").await;
    assert_eq!(old.ready_body().await["status"], "ok");
    requests.lock().unwrap().clear();
    new.start_replaced().await;
    assert_refuses_claims(&new, &old_id).await;
    assert_eq!(places_reached(&requests, "new"), [""; 0]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cluster_waits_for_an_operator_if_its_backup_has_vanished_during_an_outage() {
    let directory = TempDir::new().unwrap();
    let home = directory.path();
    let mut node = Node::start(home, &settings(home, "old")).await;
    node.wait_for_backup().await;
    node.kill_9();
    assert!(!node.log().contains("no backup of this cluster"));
    fs::rename(home.join("buckets"), home.join("unmounted")).unwrap();
    node.start_again().await;
    node.wait_for_log("no backup of this cluster");
    let admin_key = fs::read_to_string(home.join("admin.key")).unwrap();
    let doctor = node.qgate(admin_key.trim(), &["doctor", "--json"]);
    let says_why = String::from_utf8_lossy(&doctor.stdout).contains("no backup of this cluster");
    assert!(says_why && !doctor.status.success(), "{doctor:?}");
    assert!(!String::from_utf8_lossy(&doctor.stdout).contains("restored copy"), "{doctor:?}");
    assert!(!home.join("buckets/backup").exists());

    let warning = node.warning("backup_awaited").await;
    fs::remove_file(home.join(warning.rsplit('`').nth(1).unwrap())).unwrap();
    node.wait_for_backup().await;
    node.stop();
}

/// Runs `force-new` for a new node, and returns whether it succeeded, and its remarks.
fn force_new(home: &Path, survivor: &Path, more: &str, options: &[&str]) -> (bool, String) {
    let config = home.join("forced.yaml");
    let text = "node: {id: 2}\ndata_dir: forced\nhttp: {listen: '127.0.0.1:1'}\n";
    fs::write(&config, format!("{text}{more}")).unwrap();
    let mut command = qgate();
    command.args(["cluster", "force-new", "--by", "Ada", "--reason", "a test", "--config"]);
    let output = command.arg(config).arg("--from").arg(survivor).args(options).output().unwrap();
    if output.status.success() {
        fs::remove_dir_all(home.join("forced")).unwrap();
    }
    (output.status.success(), String::from_utf8(output.stderr).unwrap())
}

#[tokio::test(flavor = "multi_thread")]
async fn force_new_refuses_a_node_that_is_older_than_the_backup() {
    let directory = TempDir::new().unwrap();
    let (home, survivor) = (directory.path(), directory.path().join("survivor"));
    let more = settings(home, "old");
    let mut old = Node::start(home, &more).await;
    old.stop();
    let copied = Command::new("cp").arg("-r").arg(home.join("data")).arg(&survivor).status();
    assert!(copied.unwrap().success());
    old.start_again().await;
    let later = old.submit("crm.update", json!({})).await;
    old.wait_for_backup().await;
    old.stop();

    let (is_made, said) = force_new(home, &home.join("data"), &more, &[]);
    assert!(is_made && !said.contains("backup"), "{said}");
    for place in ["node.yaml", "unmounted"] {
        let unreadable = more.replace("buckets/backup", place);
        let (is_made, said) = force_new(home, &home.join("data"), &unreadable, &[]);
        assert!(!is_made && said.contains("cannot be compared with the backup"), "{said}");
        let insist = said.split(' ').find(|word| word.starts_with("--even-if")).expect(&said);
        assert!(force_new(home, &home.join("data"), &unreadable, &[insist]).0);
    }

    let of_mount_point = home.join("forced/lost+found");
    fs::create_dir_all(&of_mount_point).unwrap();
    let (is_made, said) = force_new(home, &survivor, &more, &[]);
    assert!(!is_made && said.contains("the backup is newer than the surviving node"), "{said}");
    let left = fs::read_dir(home.join("forced")).unwrap().map(|entry| entry.unwrap().path());
    assert_eq!(Vec::from_iter(left), [of_mount_point]);
    let insist = said.split(' ').find(|word| word.starts_with("--even-if")).expect(&said);
    assert!(force_new(home, &survivor, &more, &[insist]).0);
    let advice = said.rsplit('`').nth(1).unwrap();
    let new = old.restored(&home.join("new"), 2, &more, &Vec::from_iter(advice.split(' '))).await;
    new.admin.get(&["v1", "intents", &later]).await.unwrap();
}
