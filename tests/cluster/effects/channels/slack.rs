//! A Slack app across a change of leader, and after a revision on the command line.

use std::fs;
use std::path::Path;

use client::Decision;
use rustix::process::Signal;
use serde_json::json;
use tempfile::TempDir;
use test_support::effects::channels::{declared, delivery};
use test_support::effects::slack::{OMAR, RITA, SECRETS, connect, one_node};
use test_support::effects::slack_api::{Slack, buttons};

use crate::support::cluster::Cluster;
use crate::support::crm::Crm;
use crate::support::node::{Node, eventually};
use crate::support::ports::base_port;

#[tokio::test(flavor = "multi_thread")]
async fn two_people_decide_across_a_change_of_leader_and_are_told_the_truth() {
    let home = TempDir::new().unwrap();
    let (policies, secrets) = (home.path().join("policies"), home.path().join("secrets.yaml"));
    fs::create_dir(&policies).unwrap();
    let rules = "[{require_approval: always}, {require_approvals: 2}]";
    let gates = format!("gates: [{{name: two, resource: crm.*, policies: {rules}}}]\n");
    fs::write(policies.join("gates.yaml"), gates).unwrap();
    fs::write(&secrets, declared(home.path(), &SECRETS)).unwrap();
    let (gate, more) = (Path::new(env!("CARGO_BIN_EXE_qgate")), secrets.to_str().unwrap());
    let nodes = (3, base_port());
    let mut cluster =
        Cluster::start_with(gate, home.path(), &policies, nodes, &["--secrets", more]);
    let (admin, slack) = (cluster.client("/admin_key", 0), Slack::start().await);
    connect(&admin, &slack).await;
    let intent = json!({ "resource": "crm.contacts", "payload": { "id": 1 } });
    let id = cluster.client("/agent_key", 0).submit(&intent, None).await.unwrap().id;
    delivery(&admin, "app", &id, |row| row["status"] == "delivered").await;
    let last = slack.state().messages.len() - 1;
    let message = slack.message(last, "Needs 2 approvals").await;

    let leader = cluster.leader().await;
    let others: Vec<u64> = cluster.ids().into_iter().filter(|node| *node != leader).collect();
    let http = cluster.text(&format!("/nodes/{}/http", others[0] - 1)).to_owned();
    for _ in 0..2 {
        let told = slack.decide(&http, RITA, &message, "Approve").await;
        assert_eq!(told, format!("Your approval of {id} counts: 1 of 2. It is still held."));
    }

    // Without a majority Slack is answered all the same, and nothing is called approved.
    cluster.signal(others[1], Signal::STOP);
    cluster.signal(leader, Signal::KILL);
    cluster.gone(leader);
    let click = slack.click(OMAR, &message, "Approve");
    let status = click.send(&http).await;
    let first = eventually("the person is told", || async { slack.shown(&click).pop() }).await;
    cluster.signal(others[1], Signal::CONT);
    assert_eq!((status, first.contains("not confirmed yet")), (200, true), "{first}");
    let told = slack.outcome(&click).await;
    assert!(told.starts_with("You approved") || told.ends_with("by rita, omar."), "{told}");

    let updated = slack.message(last, "All approvals: rita, omar").await;
    assert_eq!((&updated["text"], buttons(&updated).len()), (&json!("Approved: crm.contacts"), 0));
    let told = slack.decide(&http, RITA, &message, "Reject").await;
    assert_eq!(told, format!("{id} was already approved by rita, omar."));
    let votes = admin.intent(&id).await.unwrap().body.to_string();
    assert!(votes.contains("slack.button.v1"), "{votes}");
}

#[tokio::test(flavor = "multi_thread")]
async fn buttons_decide_only_what_their_message_showed() {
    let home = TempDir::new().unwrap();
    let (mut node, slack) = one_node(Node::start, &home).await;
    let crm = Crm::start(&[json!({ "id": "1", "phone": "555", "city": "Oslo" })]).await;
    let url = format!("{{url: \"http://127.0.0.1:{}/contacts/{{{{ record.id }}}}\"}}", crm.port);
    let destination = format!("kind: rest\nread: {url}\nwrite: {url}\n");
    node.put("destinations", "crm.contacts", &destination).await;
    let clears = json!({ "phone": null, "city": "" });
    let records = json!([{ "id": "1", "set": clears }, { "id": "2", "set": clears }]);
    let id = node.submit("crm.contacts", json!({ "records": records })).await;
    let first = slack.message(0, "2 fields would be cleared; 1 record not found").await;

    let revised = json!({ "records": [{ "id": "1", "set": { "city": "Bergen" } }] }).to_string();
    let words = ["intent", "revise", &id, "--payload", &revised, "--yes"];
    let output = node.qgate(&node.keys[0], &words);
    assert!(output.status.success(), "{output:?}");
    assert!(buttons(&slack.message(0, "Outdated: crm.contacts").await).is_empty());
    let told = slack.decide(&node.http, RITA, &first, "Approve").await;
    assert!(told.contains("has changed since this message"), "{told}");
    let second = slack.message(1, &id).await;
    assert!(!second.to_string().contains("Warning"), "{second}");
    let told = slack.decide(&node.http, RITA, &second, "Approve").await;
    assert_eq!(told, format!("You approved {id}."));
    node.in_phase(&id, "succeeded").await;

    // The equal of an intent that was approved meanwhile needs the page.
    let one = node.submit("crm.notes", json!({ "id": 1 })).await;
    let equal = node.submit("crm.notes", json!({ "id": 1 })).await;
    let message = slack.message(3, &equal).await;
    node.reviewer.approve(&one, &Decision::default()).await.unwrap();
    assert!(buttons(&slack.message(2, "By the-reviewer").await).is_empty());
    let told = slack.decide(&node.http, RITA, &message, "Approve").await;
    assert!(told.starts_with("Nothing was decided: an equal intent"), "{told}");
    node.agent.cancel(&equal, &Decision::default()).await.unwrap();
    assert!(buttons(&slack.message(3, "Cancelled").await).is_empty());
    node.stop();
}
