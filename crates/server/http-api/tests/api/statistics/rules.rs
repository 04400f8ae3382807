//! Which rule an intent counts for.

use ledger::forms::previews::{DiffCounts, RowsRead, TargetRow, TargetRows};
use types::{Digest, LogIndex, NamespaceId};

use super::*;

const CLEARS: &str = "require_approval_if_clears: {over: 0}";
const CRM: &str = "kind: rest
idempotency: header
read: {url: 'https://crm.example/contacts/{{ record.id }}'}
write: {url: 'https://crm.example/contacts/{{ record.id }}'}
";

/// Submits a change of one phone number, which the agent claims to be empty now.
async fn set_phone(api: &TestApi, id: &str, phone: &str) -> String {
    let record = json!({ "id": id, "set": { "phone": phone }, "before": { "phone": "" } });
    api.submit(json!({ "resource": "shop.contacts", "payload": { "records": [record] } })).await
}

/// Reports the preview as the executor does. Without `row`, the target could not be read.
async fn preview(api: &TestApi, epoch: LogIndex, intent: &str, row: Option<&str>) {
    let namespace = NamespaceId::DEFAULT;
    let reading = api.gate.next_reading(epoch, namespace, intent.parse().unwrap());
    let reading = reading.unwrap().unwrap();
    let mut read = Err("no answer".to_owned());
    if let Some(id) = row {
        let row = TargetRow {
            id: id.into(),
            before: Some(r#"{"phone":"5"}"#.into()),
            ..TargetRow::default()
        };
        let rows = TargetRows { rows: vec![row], ..TargetRows::default() };
        let (_, chunk) = api.gate.keep_rows(namespace, reading, 0, &rows).await.unwrap();
        let counts = DiffCounts { records: 1, ..DiffCounts::default() };
        read = Ok(RowsRead { chunks: 1, digest: Digest::of_parts(&[&chunk.0]), counts });
    }
    api.gate.end_reading(namespace, reading, read).await.unwrap();
}

#[tokio::test]
async fn an_intent_with_a_preview_counts_under_the_judgement_with_it() {
    let api = TestApi::policed(&[("a", &shop(&[CLEARS]))]).await;
    let destinations = json!({ "destinations": { "shop.contacts": CRM } });
    api.put("/v1/destinations", &api.admin, destinations).await.is(200);
    let epoch = api.gate.take_over().await.unwrap();
    let [harmless, clearing] = [set_phone(&api, "a", "7").await, set_phone(&api, "b", "").await];
    let unread = set_phone(&api, "c", "7").await;
    let held = async || {
        let found =
            api.get("/v1/audit/entries?kind=held", &api.auditor).await.is(200).body.to_string();
        [&harmless, &clearing, &unread].map(|id| found.contains(id))
    };
    // The agent's own `before` does not excuse the write that clears a field.
    assert_eq!(statistics(&api, "").await["decisions"]["held"], 1);
    assert_eq!(held().await, [false; 3]);

    // The rule is on another line by the time of the previews.
    apply(&api, json!({ "a": shop(&["require_approvals: 1", CLEARS]) })).await;
    preview(&api, epoch, &harmless, Some("a")).await;
    preview(&api, epoch, &clearing, Some("b")).await;
    preview(&api, epoch, &unread, None).await;
    assert_eq!(held().await, [false, true, true]);
    decide(&api, &clearing, "reject").await;
    let found = statistics(&api, "").await;
    assert_eq!(counters(&found["decisions"]), "allowed=1 held=2");
    assert_eq!(counters(&rule(&found, CLEARS)["reviews"]), "rejected=1");
    assert_eq!(rule(&found, CLEARS)["examples"], json!([clearing]));
    assert_eq!(counters(&rule(&found, "preview_failed")["reviews"]), "waiting=1");
    assert_eq!((&found["rules_total"], &found["time_to_decide"]["count"]), (&json!(2), &json!(1)));
}

#[tokio::test]
async fn an_intent_under_a_standing_approval_is_not_held() {
    const ALWAYS: &str = "require_approval: always";
    let api = TestApi::policed(&[("a", &shop(&[ALWAYS]))]).await;
    let like = set_phone(&api, "a", "1").await;
    let intent = api.get(&format!("/v1/intents/{like}"), &api.auditor).await;
    let standing = json!({
        "like": like, "digest": intent.text("approval_digest"), "max_intents": 2,
        "until": api.log.leader_ms() + 60 * MINUTE_MS,
    });
    api.post("/v1/standing-approvals", &api.reviewer, standing).await.is(201);
    for id in ["b", "c", "d"] {
        set_phone(&api, id, "1").await;
    }
    let found = statistics(&api, "").await;
    assert_eq!(counters(&found["decisions"]), "held=2 standing=2");
    assert_eq!(counters(rule(&found, ALWAYS)), "held=2 held_alone=2 standing=2");
}

#[tokio::test]
async fn a_review_ends_with_its_last_approval() {
    let policy = shop(&["require_approval: always", "require_approvals: 2"]);
    let api = TestApi::policed(&[("a", &policy)]).await;
    let id = refund(&api, 1).await;
    decide(&api, &id, "approve").await;
    assert_eq!(counters(&statistics(&api, "").await["reviews"]), "waiting=1");
    api.log.advance_ms(MINUTE_MS);
    api.post(&format!("/v1/intents/{id}/approve"), &api.admin, json!({})).await.is(200);
    let found = statistics(&api, "").await;
    assert_eq!(counters(&found["reviews"]), "approved=1");
    assert_eq!(found["time_to_decide"]["histogram"][1], json!({"under_seconds": 300, "count": 1}));
}

#[tokio::test]
async fn rules_of_one_kind_on_one_line_count_as_one() {
    let rules = "{require_approval_when: payload.amount > 1}, \
                 {require_approval_when: payload.amount > 2}";
    let policy = format!("gates: [{{name: shop, resource: shop.*, policies: [{rules}]}}]");
    let api = TestApi::policed(&[("a", &policy)]).await;
    refund(&api, 3).await;
    assert_eq!(counters(rule(&statistics(&api, "").await, &policy)), "held=1 held_alone=1");
}

#[tokio::test]
async fn reasons_that_continue_in_another_entry_are_counted() {
    let gate = |number| {
        let name = format!("name: {}{number}", "g".repeat(100));
        shop(&["require_approval: always"]).replace("gates:\n", "").replace("name: shop", &name)
    };
    let gates: String = (0..400).map(gate).collect();
    let api = TestApi::policed(&[("a", &format!("gates:\n{gates}"))]).await;
    refund(&api, 1).await;
    let continued = api.get("/v1/audit/entries?kind=submission_continued", &api.auditor).await;
    assert_eq!(continued.body["count"], 1);
    let found = statistics(&api, "").await;
    assert_eq!(found["rules_total"], 400);
    assert!(list(&found, "rules").iter().all(|one| counters(one) == "held=1"));
}
