//! Rollbacks after partial results: of a list that was interrupted only the written records are
//! restored, each once; and rolling back a rollback undoes only what that had restored, whatever
//! others have changed since.

use client::{Request, Resolution};
use harness::Node;
use serde_json::{Value, json};
use tempfile::TempDir;
use test_support::api::{LOOPBACK, eventually, refusal};
use test_support::crm::{Crm, Fault};
use test_support::effects::databases;
use test_support::effects::interfaces::{self, overwritten};
use test_support::effects::previews::{
    approve, diff, left_phone, undone, with_phone, without_writes,
};
use test_support::postgres::Postgres;

/// Records that blank the phones of these rows, and give all the same score.
fn blanked(rows: &[Value]) -> Value {
    let record = |row: &Value| json!({ "id": row["id"], "set": { "phone": "", "lead_score": 1 } });
    rows.iter().map(record).collect()
}

/// Submits records, and approves them with their preview in view.
async fn approved(node: &Node, records: &Value) -> String {
    let id = node.submit("crm.contacts", json!({ "records": records })).await;
    let seen = diff(&node.reviewer, &id, 1).await;
    approve(&node.reviewer, &id, &seen).await;
    id
}

/// Has six records written to a CRM that answers with this status from the fourth one on. Returns
/// the CRM, its rows before, and the intent.
async fn broken_off(node: &Node, status: u16) -> (Crm, Vec<Value>, String) {
    let (crm, before) = interfaces::contacts().await;
    node.admin.send(interfaces::destination(&crm)).await.unwrap();
    crm.state().faults.extend((4..100).map(|write| (write, Fault::Refused(status))));
    let id = approved(node, &blanked(&before[..6])).await;
    (crm, before, id)
}

/// The records that were written since the last call, each of which must have been written once.
/// From now on the CRM accepts all writes.
fn written_once(crm: &Crm) -> Vec<String> {
    let mut state = crm.state();
    state.faults.clear();
    let written = std::mem::take(&mut state.written);
    assert!(written.values().all(|fences| fences.len() == 1), "{written:?}");
    written.into_keys().collect()
}

#[tokio::test(start_paused = true)]
async fn of_a_list_that_was_refused_half_way_only_that_half_is_put_back() {
    let home = TempDir::new().unwrap();
    let mut node = Node::start(home.path(), LOOPBACK).await;
    let reviewers = [node.reviewer.clone(), node.register("reviewer").await];
    let (crm, before, id) = broken_off(&node, 403).await;
    let failed = node.in_phase(&id, "failed").await;
    assert_eq!(failed["effect"], "partial", "{failed}");
    let half = written_once(&crm);
    assert_eq!(json!(half), json!([before[0]["id"], before[1]["id"], before[2]["id"]]));

    // Somebody makes by hand a change that the CRM refused: it is not the intent's to undo.
    let by_hand = before[4]["id"].as_str().unwrap();
    crm.change(by_hand, "phone", json!(""));
    let (_, left) = undone(&reviewers, &id).await;
    assert_eq!(left, Value::Null);
    assert_eq!(written_once(&crm), half);
    assert_eq!(crm.rows(), with_phone(&before, by_hand, ""));
    node.stop().await;
}

#[tokio::test(start_paused = true)]
async fn of_a_list_that_was_given_up_what_was_written_is_put_back() {
    let home = TempDir::new().unwrap();
    let mut node = Node::start(home.path(), LOOPBACK).await;
    let reviewers = [node.reviewer.clone(), node.register("reviewer").await];
    let (crm, before, id) = broken_off(&node, 500).await;
    // The gate retries by itself, unless a person resolves the intent between two claims.
    let given_up = Resolution {
        succeeded: false,
        effect: Some("partial".into()),
        reason: "the CRM will not be back today".into(),
    };
    eventually("a person resolves it", || async {
        node.reviewer.resolve(&id, &given_up).await.ok()
    })
    .await;
    let half = written_once(&crm);
    assert_eq!(json!(half), json!([before[0]["id"], before[1]["id"], before[2]["id"]]));

    let changed = &half[0];
    crm.change(changed, "phone", json!("+1-555-000-0001"));
    let (_, left) = undone(&reviewers, &id).await;
    assert_eq!(left, left_phone(changed));
    assert_eq!(written_once(&crm), half, "its score is restored all the same");
    assert_eq!(crm.rows(), with_phone(&before, changed, "+1-555-000-0001"));
    node.stop().await;
}

#[tokio::test(start_paused = true)]
async fn what_changed_nothing_has_nothing_to_put_back() {
    let home = TempDir::new().unwrap();
    let mut node = Node::start(home.path(), LOOPBACK).await;
    let (crm, before) = interfaces::contacts().await;
    node.admin.send(interfaces::destination(&crm)).await.unwrap();
    let record = json!({ "id": before[0]["id"], "set": { "phone": before[0]["phone"] } });
    let id = approved(&node, &json!([record])).await;
    node.in_phase(&id, "succeeded").await;
    let path = ["v1", "intents", &id, "rollback"];
    let refused = refusal(node.reviewer.post(&path, &json!({})).await);
    assert!(refused.status == 409 && refused.is("nothing_written"), "{refused}");
    node.stop().await;
}

/// The rows of the incident behind each kind of destination that has rows.
enum Target {
    Table { database: Box<tokio_postgres::Client>, server: Postgres },
    Interface(Crm),
}

impl Target {
    async fn table() -> Self {
        let server = Postgres::start("", &[]);
        let (database, _) = databases::contacts(&server).await;
        Self::Table { database: Box::new(database), server }
    }

    async fn interface() -> Self {
        Self::Interface(interfaces::contacts().await.0)
    }

    fn destination(&self) -> Request {
        match self {
            Self::Table { server, .. } => databases::destination(server.port),
            Self::Interface(crm) => interfaces::destination(crm),
        }
    }

    async fn rows(&self) -> Vec<Value> {
        match self {
            Self::Table { database, .. } => without_writes(database).await,
            Self::Interface(crm) => crm.rows(),
        }
    }

    /// Somebody else gives a row another phone.
    async fn change(&self, id: &str, phone: &str) {
        match self {
            Self::Table { database, .. } => {
                let statement = "UPDATE contacts SET phone = $2 WHERE id = $1";
                database.execute(statement, &[&id, &phone]).await.unwrap();
            }
            Self::Interface(crm) => crm.change(id, "phone", json!(phone)),
        }
    }
}

#[tokio::test]
async fn a_rollback_is_rolled_back_but_for_what_others_changed() {
    let home = TempDir::new().unwrap();
    let mut node = Node::start(home.path(), LOOPBACK).await;
    let reviewers = [node.reviewer.clone(), node.register("reviewer").await];
    for target in [Target::table().await, Target::interface().await] {
        node.admin.send(target.destination()).await.unwrap();
        let before = target.rows().await;
        let records = blanked(&before[..3]);
        let [first, second] = [0, 1].map(|at| before[at]["id"].as_str().unwrap());
        let id = approved(&node, &records).await;
        node.in_phase(&id, "succeeded").await;
        let after = overwritten(&before, &records);
        assert_eq!(target.rows().await, after);

        target.change(first, "+1-555-000-0001").await;
        let (undo, left) = undone(&reviewers, &id).await;
        assert_eq!(left, left_phone(first));
        assert_eq!(target.rows().await, with_phone(&before, first, "+1-555-000-0001"));

        // Somebody corrects the phone that the rollback had left, and changes one that it had
        // restored. The first was never the rollback's to undo; the second is reported.
        let good = before[0]["phone"].as_str().unwrap();
        target.change(first, good).await;
        target.change(second, "+1-555-000-0002").await;
        let (_, left) = undone(&reviewers, &undo).await;
        assert_eq!(left, left_phone(second));
        let expected = with_phone(&after, first, good);
        assert_eq!(target.rows().await, with_phone(&expected, second, "+1-555-000-0002"));
    }
    node.stop().await;
}

#[tokio::test(start_paused = true)]
async fn people_decide_a_rollback_that_lacks_what_a_blocking_rule_reads() {
    let home = TempDir::new().unwrap();
    let mut node = Node::start(home.path(), LOOPBACK).await;
    let (crm, before) = interfaces::contacts().await;
    node.admin.send(interfaces::destination(&crm)).await.unwrap();
    let policy = |condition| {
        let rules = format!("[{{require_approval: always}}, {{block_when: '{condition}'}}]");
        format!("gates: [{{name: contacts, resource: crm.contacts, policies: {rules}}}]")
    };
    node.put("policies", "contacts", &policy("metadata.ticket == 0")).await;
    let intent = |ticket: u32| {
        let payload = json!({ "records": blanked(&before[..1]) });
        json!({ "resource": "crm.contacts", "payload": payload, "metadata": { "ticket": ticket } })
    };
    let id = node.agent.submit(&intent(7), None).await.unwrap().id;
    approve(&node.reviewer, &id, &diff(&node.reviewer, &id, 1).await).await;
    node.in_phase(&id, "succeeded").await;

    let undo = node.agent.post(&["v1", "intents", &id, "rollback"], &json!({})).await.unwrap();
    let undo = undo.text("intentId").unwrap();
    approve(&node.reviewer, undo, &diff(&node.reviewer, undo, 1).await).await;
    node.in_phase(undo, "succeeded").await;
    assert_eq!(crm.rows(), before);

    let blocked = node.agent.submit(&intent(0), None).await.unwrap();
    assert_eq!(blocked.answer.text("status"), Some("blocked"));
    node.stop().await;
}
