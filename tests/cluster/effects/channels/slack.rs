//! A Slack app across a change of leader.

use std::fs;
use std::path::Path;

use rustix::process::Signal;
use serde_json::json;
use tempfile::TempDir;
use test_support::effects::channels::{declared, delivery};
use test_support::effects::slack::{OMAR, RITA, SECRETS, connect};
use test_support::effects::slack_api::{Slack, buttons};

use crate::support::cluster::Cluster;
use crate::support::node::eventually;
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
