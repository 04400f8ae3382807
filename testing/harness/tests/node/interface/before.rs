//! Rules on `before`, with real targets.

use harness::Node;
use serde_json::{Value, json};
use tempfile::TempDir;
use test_support::api::LOOPBACK;
use test_support::crm::{Crm, Fault};
use test_support::effects::restoring::{finished, start_selection};
use test_support::postgres::Postgres;

const POLICY: &str = "gates: [{name: invoices, resource: invoices, policies: [\
                      block_when: has(before.status) && before.status == 'posted']}]";

async fn start() -> (Node, Crm, TempDir) {
    let home = TempDir::new().unwrap();
    let node = Node::start(home.path(), LOOPBACK).await;
    let invoice = |id, status| json!({ "id": id, "status": status, "total": 5 });
    let crm = Crm::start(&[invoice("1", "draft"), invoice("2", "posted")]).await;
    let url = format!("{{url: 'http://127.0.0.1:{}/contacts/{{{{ record.id }}}}'}}", crm.port);
    let destination =
        format!("kind: rest\nexecute: on_request\nprecondition: etag\nread: {url}\nwrite: {url}\n");
    node.put("destinations", "invoices", &destination).await;
    let policies = json!({ "policies": { "gates": POLICY } });
    node.admin.put(&["v1", "policies"], &policies).await.unwrap();
    (node, crm, home)
}

/// Changes the totals of some invoices, and claims that they are drafts.
async fn submit(node: &Node, ids: &[&str]) -> String {
    let record = |id| json!({ "id": id, "set": { "total": 9 }, "before": { "status": "draft" } });
    let records: Value = ids.iter().map(record).collect();
    let intent = json!({ "resource": "invoices", "payload": { "records": records } });
    node.agent.submit(&intent, None).await.unwrap().id
}

async fn execute(node: &Node, id: &str) {
    // The request is refused if the intent is held again, which its phase shows too.
    _ = node.agent.post(&["v1", "intents", id, "execute"], &json!({})).await;
}

#[tokio::test(start_paused = true)]
async fn a_rule_sees_fields_that_are_not_set_and_ignores_what_the_agent_claims() {
    let (node, crm, _home) = start().await;
    node.in_phase(&submit(&node, &["1", "2"]).await, "blocked").await;
    let draft = submit(&node, &["1"]).await;
    node.in_phase(&draft, "allowed").await;
    execute(&node, &draft).await;
    node.in_phase(&draft, "succeeded").await;
    assert_eq!(crm.state().writes, 1);

    crm.change("1", "status", json!("posted"));
    let rollback = node.agent.post(&["v1", "intents", &draft, "rollback"], &json!({})).await;
    assert_eq!(rollback.unwrap().body["phase"], "blocked");
}

#[tokio::test(start_paused = true)]
async fn a_rule_that_needs_the_preview_ends_the_intent_as_blocked() {
    let (node, crm, _home) = start().await;
    let records = json!([{ "id": "2", "set": { "status": "draft" } }]);
    let intent = json!({ "resource": "invoices", "payload": { "records": records } });
    let submitted = node.agent.submit(&intent, None).await.unwrap();
    assert_eq!(submitted.answer.body["phase"], "held");
    let blocked = node.in_phase(&submitted.id, "blocked").await;
    assert_eq!(blocked["reasons"][0]["rule"], "block_when");
    assert_eq!(crm.state().writes, 0);
}

#[tokio::test(start_paused = true)]
async fn a_record_is_read_again_at_the_claim() {
    let (node, crm, _home) = start().await;
    let id = submit(&node, &["1"]).await;
    node.in_phase(&id, "allowed").await;
    crm.change("1", "status", json!("posted"));
    execute(&node, &id).await;
    let held = node.in_phase(&id, "held").await;
    assert_eq!(held["reasons"][0]["rule"], "block_when");
    assert_eq!(crm.state().writes, 0);
}

#[tokio::test(start_paused = true)]
async fn a_rule_that_needs_no_preview_holds_nothing() {
    let (node, _crm, _home) = start().await;
    let records = json!([{ "id": "1", "set": { "total": 9 } }]);
    let intent = json!({ "resource": "invoices", "payload": { "records": records } });
    assert_eq!(node.agent.submit(&intent, None).await.unwrap().answer.body["phase"], "allowed");
}

#[tokio::test(start_paused = true)]
async fn a_change_between_the_claim_and_the_write_stops_the_write() {
    let (node, crm, _home) = start().await;
    crm.state().faults.insert(1, Fault::Overtaken("status".into(), json!("posted")));
    let id = submit(&node, &["1"]).await;
    execute(&node, &id).await;
    node.trail(&id, "execution_drifted").await;
    assert_eq!(crm.rows()[0]["total"], 5);
}

#[tokio::test(start_paused = true)]
async fn a_resumed_write_leaves_a_record_that_has_changed_since_the_claim() {
    let (mut node, crm, _home) = start().await;
    crm.change("2", "status", json!("draft"));
    crm.state().faults.insert(1, Fault::Held);
    let id = submit(&node, &["1", "2"]).await;
    execute(&node, &id).await;
    crm.holds_an_answer().await;
    node.kill().await;
    crm.change("2", "status", json!("posted"));
    node.start_again().await;
    node.in_phase(&id, "failed").await;
    let totals: Vec<_> = crm.rows().iter().map(|row| row["total"].clone()).collect();
    assert_eq!(totals, [9, 5]);
}

#[tokio::test(start_paused = true)]
async fn an_undo_restores_the_records_that_no_rule_blocks() {
    let (node, crm, _home) = start().await;
    crm.change("2", "status", json!("draft"));
    for id in ["1", "2"] {
        let records = json!([{ "id": id, "set": { "status": "checked" } }]);
        let intent =
            json!({ "resource": "invoices", "run": "r", "payload": { "records": records } });
        let id = node.agent.submit(&intent, None).await.unwrap().id;
        node.in_phase(&id, "allowed").await;
        execute(&node, &id).await;
        node.in_phase(&id, "succeeded").await;
    }
    crm.change("2", "status", json!("posted"));
    let undo = start_selection(&node.reviewer, &json!({ "run": "r" })).await;
    let output = finished(&node.reviewer, &undo).await;
    let statuses: Vec<_> = crm.rows().iter().map(|row| row["status"].clone()).collect();
    assert_eq!(statuses, ["draft", "posted"], "{output:?}");
}

#[tokio::test]
async fn a_deletion_sets_no_field_after_its_preview_either() {
    let (node, _crm, _home) = start().await;
    let server = Postgres::start("", &[]);
    let table = "CREATE TABLE prices AS SELECT 1 AS id, 10 AS price; \
                 ALTER TABLE prices ADD PRIMARY KEY (id); CREATE ROLE open LOGIN SUPERUSER";
    server.admin("postgres").await.batch_execute(table).await.unwrap();
    let destination = format!(
        "kind: postgres\ntable: public.prices\nkey: id\noperations: [delete]\n\
         connect: {{host: 127.0.0.1, port: {}, database: postgres, user: open, tls: off}}\n",
        server.port
    );
    node.put("destinations", "prices", &destination).await;
    let gates = "gates: [{name: prices, resource: prices, policies: [\
                 require_approval_if_clears: {over: 9}, block_when: has(record.set.price)]}]";
    node.admin.put(&["v1", "policies"], &json!({ "policies": { "gates": gates } })).await.unwrap();
    let deletion = json!({ "records": [{ "op": "delete", "id": "1" }] });
    node.in_phase(&node.submit("prices", deletion).await, "succeeded").await;
}
