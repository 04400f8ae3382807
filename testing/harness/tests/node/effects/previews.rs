//! The overwriting of a CRM, stopped and undone: people see what would change, nothing is written
//! over rows that nobody has seen, and a rollback restores what was written, except for what others
//! changed since.

use std::fs;

use client::{Client, Request};
use harness::Node;
use serde_json::{Value, json};
use tempfile::TempDir;
use test_support::api::LOOPBACK;
use test_support::effects::databases::{contacts, destination, succeeded};
use test_support::effects::previews::{
    approve, diff, left_phone, undone, with_phone, without_writes,
};
use test_support::effects::restoring::set_policy;
use test_support::postgres::Postgres;
use test_support::{fixture, incident};

/// Each of the intent's votes leads to the diff that its reviewer saw.
async fn assert_earlier_previews(client: &Client, id: &str, seen: [&Value; 2]) {
    let search = Request::get(&["v1", "audit", "entries"]).query("intent", id);
    let votes = client.send(search.query("kind", "approval_vote_recorded")).await.unwrap().body;
    assert_eq!(votes["count"], 2);
    for (vote, seen) in votes["entries"].as_array().unwrap().iter().zip(seen) {
        let (number, revision) = (&vote["preview_number"], seen["revision"].to_string());
        for (name, value) in [("preview", number.to_string()), ("revision", revision.clone())] {
            let request = Request::get(&["v1", "intents", id, "diff"]).query(name, value);
            let diff = client.send(request).await.unwrap().body;
            for field in ["revision", "preview_number", "read_at", "counts", "records"] {
                assert_eq!(diff[field], seen[field], "{field} by {name}");
            }
        }
        let listed = client.get(&["v1", "intents", id, "revisions", &revision]).await.unwrap().body;
        let listed = &listed["previews"][0];
        assert_eq!((&listed["number"], &listed["voted_on"]), (number, &json!(true)));
    }
}

#[tokio::test]
async fn an_overwritten_crm_is_seen_before_it_happens_and_put_back_after() {
    let home = TempDir::new().unwrap();
    let server = Postgres::start("", &[]);
    let (database, before) = contacts(&server).await;
    let before = before["rows"].as_array().unwrap();
    let mut node = Node::start(home.path(), LOOPBACK).await;
    set_policy(&node.admin, &fs::read_to_string(fixture("gates.yaml")).unwrap()).await;
    node.admin.send(destination(server.port)).await.unwrap();
    let reviewers = [node.reviewer.clone(), node.register("reviewer").await];
    let bulk = incident("bulk-overwrite.json");
    let id = node.agent.submit(&bulk, None).await.unwrap().id;

    let seen = diff(&reviewers[0], &id, 1).await;
    let counts = json!({
        "records": 847, "unknown_records": 0, "changed_records": 829, "changed_fields": 1_027,
        "cleared_fields": 705,
    });
    assert_eq!(seen["counts"], counts);

    // Another client writes to one of its rows after the preview.
    let record = bulk["payload"]["records"].as_array().unwrap().iter();
    let record = record.clone().find(|record| record["set"].get("phone").is_some()).unwrap();
    let (row, phone) =
        (record["id"].as_str().unwrap(), "UPDATE contacts SET phone = $2 WHERE id = $1");
    database.execute(phone, &[&row, &"+1-555-000-0001"]).await.unwrap();
    approve(&reviewers[0], &id, &seen).await;
    let again = diff(&reviewers[0], &id, 2).await;
    assert_eq!(without_writes(&database).await, with_phone(before, row, "+1-555-000-0001"));
    let held = reviewers[0].intent(&id).await.unwrap().body;
    assert_eq!((&held["phase"], &held["votes"]), (&json!("held"), &json!([])), "{held}");
    approve(&reviewers[0], &id, &again).await;
    succeeded(&reviewers[0], &id).await;
    assert_ne!(without_writes(&database).await, with_phone(before, row, "+1-555-000-0001"));
    assert_earlier_previews(&reviewers[0], &id, [&seen, &again]).await;

    // What others change in the meantime stays, and is reported.
    database.execute(phone, &[&row, &"+1-555-000-0002"]).await.unwrap();
    let (undo, left) = undone(&reviewers, &id).await;
    assert_eq!(without_writes(&database).await, with_phone(before, row, "+1-555-000-0002"));
    assert_eq!(left, left_phone(row));
    let first = reviewers[0].intent(&id).await.unwrap().body;
    assert_eq!(first["rolled_back_by"], json!(undo));
    node.stop().await;
}
