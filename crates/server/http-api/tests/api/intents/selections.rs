//! Runs, subjects and record ids select the same intents on every route, and their totals add up.

use axum::body::Body;
use axum::http::Request;
use ledger::forms::table::{self, Table};
use serde_json::{Value, json};
use types::NamespaceId;
use types::limits::{INDEXED_BYTES_MAX, PAGE_LOOKS_MAX};

use crate::intents::batch::{ndjson, send};
use crate::intents::search::find;
use crate::old_rows::applied_at;
use crate::support::{TestApi, bearer};

const GATES: &str = "
gates:
  - {name: pay, resource: pay.*, policies: [require_approval: always]}
  - {name: notes, resource: notes, policies: [require_approval_over: 9]}
";

/// Applies the gates, and declares these resources.
async fn declare(api: &TestApi, resources: &[&str]) {
    let mut policy = format!("{GATES}{}", if resources.is_empty() { "" } else { "resources:" });
    for resource in resources {
        policy += &format!(
            "
  {resource}:
    amount: {{value: payload.amount, currency: payload.currency, unit: major}}
    subjects: {{customer: {{id: payload.customer, compare: ignore_case}}}}"
        );
    }
    api.put("/v1/policies", &api.admin, json!({ "policies": { "gates": policy } })).await.is(200);
    api.log.advance_ms(10);
}

fn payment(resource: &str, customer: &str, order: u32) -> Value {
    let payload =
        json!({ "customer": customer, "orderId": order, "amount": "0.10", "currency": "USD" });
    json!({ "resource": resource, "payload": payload, "run": format!("run-{order}") })
}

async fn act(api: &TestApi, id: &str, action: &str) {
    let path = format!("/v1/intents/{id}/{action}");
    api.post(&path, &api.admin, json!({ "reason": "asked" })).await.is(200);
}

async fn add_notes(api: &TestApi, count: usize) {
    let notes = vec![json!({ "resource": "notes" }); count];
    for batch in notes.chunks(1_000) {
        send(api, ndjson(batch)).await;
    }
}

/// Checks that all routes select these held intents, which are given oldest first.
async fn assert_selects(api: &TestApi, query: &str, expected: &[&String]) {
    let (mut listed, _) = find(api, &api.auditor, &format!("{query}&limit=1")).await;
    listed.reverse();
    assert_eq!(json!(listed), json!(expected), "list {query}");
    let (mut audited, mut cursor) = (Vec::new(), Some(String::new()));
    while let Some(at) = cursor {
        let path = format!("/v1/audit/entries?{query}&kind=proposed&limit=2&cursor={at}");
        let page = api.get(&path, &api.auditor).await.is(200).body;
        audited.extend(page["entries"].as_array().unwrap().iter().map(|e| e["intent_id"].clone()));
        cursor = page["cursor"].as_str().map(Into::into);
    }
    assert_eq!(json!(audited), json!(expected), "audit {query}");
    for (route, pointer) in [("queue", "/matching"), ("totals", "/groups/0/intents")] {
        let body = api.get(&format!("/v1/{route}?{query}"), &api.auditor).await.is(200).body;
        assert_eq!(*body.pointer(pointer).unwrap_or(&json!(0)), expected.len(), "{route} {query}");
    }
}

#[tokio::test]
async fn intents_are_selected_whether_or_not_they_were_indexed() {
    let api = TestApi::open().await;
    declare(&api, &[]).await;
    let old = applied_at(&api, 15, api.submit(payment("pay.refund", "Ada", 1))).await;
    api.get("/v1/intents?subject=ada", &api.auditor).await.is(400);
    let undeclared = api.submit(payment("pay.refund", "ADA", 2)).await;
    declare(&api, &["pay.refund"]).await;
    let indexed = api.submit(payment("pay.refund", "ada", 1)).await;
    let credit = api.submit(payment("pay.credit", "ada", 3)).await;
    assert_selects(&api, "subject=aDa", &[&old, &undeclared, &indexed]).await;

    declare(&api, &["pay.*"]).await;
    let revised = api.submit(payment("pay.refund", "bo", 4)).await;
    let mut body = payment("pay.refund", "cy", 5);
    body["payload"]["item_ids"] = (100..140).collect();
    let many = api.submit(body.clone()).await;
    body["payload"]["note"] = "x ".repeat(INDEXED_BYTES_MAX / 2).into();
    let large = api.submit(body).await;
    let change = json!({ "payload": payment("", "Ada", 6)["payload"] });
    api.post(&format!("/v1/intents/{revised}/revise"), &api.reviewer, change).await.is(200);
    // A search of a short audit log uses no index.
    add_notes(&api, 260).await;

    let cases: [(&str, &[&String]); 13] = [
        ("subject=customer=aDa", &[&old, &undeclared, &indexed, &credit, &revised]),
        ("subject=ada&resource=pay.c*", &[&credit]),
        ("subject=cy&agent=crm-bot", &[&many, &large]),
        ("subject=bo", &[]),
        ("search=%22bo%22&outcome=held", &[&revised]),
        ("record=1", &[&old, &indexed]),
        ("record=139", &[&many, &large]),
        ("record=6", &[&revised]),
        ("record=13", &[]),
        ("run=run-1", &[&indexed]),
        ("run=run-4&outcome=held,failed", &[&revised]),
        ("run=run-4&outcome=failed", &[]),
        ("run=run-5&record=1", &[]),
    ];
    for (query, expected) in cases {
        assert_selects(&api, query, expected).await;
    }
    for route in ["intents", "queue", "totals", "audit/entries", "audit/stream"] {
        for (name, value) in [("subject", "custmer=ada"), ("outcome", "done"), ("agent", "nobody")]
        {
            let refused = api.get(&format!("/v1/{route}?{name}={value}"), &api.auditor).await;
            assert_eq!(refused.is(400).text("field"), name);
        }
    }
}

#[tokio::test]
async fn an_index_finds_an_intent_behind_more_than_a_page_of_others() {
    let api = TestApi::open().await;
    declare(&api, &["pay.refund"]).await;
    let id = api.submit(payment("pay.refund", "ada", 1)).await;
    add_notes(&api, PAGE_LOOKS_MAX).await;
    declare(&api, &["pay.refund", "pay.credit"]).await;
    act(&api, &id, "reject").await;
    for query in ["run=run-1", "subject=ada", "record=1"] {
        assert_eq!(find(&api, &api.auditor, query).await, (vec![id.clone()], 1), "{query}");
        let page = api.get(&format!("/v1/audit/entries?{query}"), &api.auditor).await.is(200).body;
        assert_eq!((&page["count"], &page["cursor"]), (&json!(2), &Value::Null), "{query}");
    }
    let first = api.get("/v1/totals", &api.auditor).await.is(200);
    assert_eq!(first.body["groups"][0]["intents"], PAGE_LOOKS_MAX);
    let rest = api.get(&format!("/v1/totals?before={}", first.text("next")), &api.auditor).await;
    assert_eq!(rest.body["groups"][0]["intents"], 1);
}

#[tokio::test]
async fn index_keys_are_secret_and_go_away_with_a_redaction() {
    let prefix = [table::prefix(NamespaceId::DEFAULT, Table::LeafTerms), vec![7]].concat();
    let keys = |api: &TestApi| -> Vec<Vec<u8>> {
        let mut state = api.log.state.read().rows.clone();
        state.write(&ledger::query::with_recent_terms(&state).unwrap().into_writes());
        // A row has four bytes for each leaf besides the one in its key.
        let rows = state.0.into_iter().filter(|(key, _)| key.starts_with(&prefix));
        rows.flat_map(|(key, row)| vec![key; 1 + row.len() / 4]).collect()
    };
    let mut of_other_cluster = Vec::new();
    for _ in 0..2 {
        let api = TestApi::open().await;
        declare(&api, &["pay.*"]).await;
        let mut ids = Vec::new();
        for customer in ["ada", "bo", "cy"] {
            ids.insert(0, api.submit(payment("pay.refund", customer, 1)).await);
        }
        assert_eq!(keys(&api).iter().filter(|key| !of_other_cluster.contains(*key)).count(), 9);
        of_other_cluster = keys(&api);
        while let Some(id) = ids.pop() {
            act(&api, &id, "reject").await;
            act(&api, &id, "redact").await;
            assert_eq!(find(&api, &api.admin, "run=run-1").await.0, ids);
            assert_eq!(keys(&api).len(), 3 * ids.len());
        }
        assert!(find(&api, &api.admin, "search=run-1").await.0.is_empty());
    }
}

#[tokio::test]
async fn another_run_is_the_same_request() {
    let api = TestApi::policed(&[("gates", GATES)]).await;
    let mut body = json!({ "resource": "pay.refund", "payload": { "n": 1 }, "join": true });
    let request = bearer(Request::post("/v1/intents"), &api.agent)
        .header("Content-Type", "application/json")
        .header("Idempotency-Key", "once")
        .header("Gate-Run", "caf%C3%A9+1");
    let first = api.send(request.body(Body::from(body.to_string()))).await.is(200);
    let id = first.text("intentId");
    for run in [json!("other"), json!(7), json!("é".repeat(999))] {
        body["run"] = run;
        let again = api.post_once("/v1/intents", &api.agent, "once", &body).await.is(200);
        assert_eq!(again.header("idempotency-replayed"), "true");
        assert_eq!(api.submit(body.clone()).await, id);
    }
    assert_eq!(api.get(&format!("/v1/intents/{id}"), &api.agent).await.text("run"), "café+1");
}

#[tokio::test]
async fn an_intent_moves_to_the_run_in_which_its_agent_starts_it() {
    let api = TestApi::policed(&[("gates", GATES)]).await;
    for (key, run) in [(&api.agent, "second"), (&api.admin, "first")] {
        let id =
            api.submit(json!({ "resource": "notes", "payload": { "n": 1 }, "run": "first" })).await;
        let request = bearer(Request::post(format!("/v1/intents/{id}/execute")), key)
            .header("Content-Type", "application/json")
            .header("Gate-Run", "second");
        api.send(request.body(Body::from("{}"))).await.is(201);
        let (found, _) = find(&api, &api.auditor, &format!("run={run}")).await;
        assert_eq!(json!(found), json!([id]));
    }
}

#[tokio::test]
async fn sums_are_exact_and_keep_currencies_apart() {
    let api = TestApi::policed(&[("gates", GATES)]).await;
    api.submit(payment("pay.refund", "ada", 1)).await;
    declare(&api, &["pay.*"]).await;
    let erased = api.submit(payment("pay.refund", "ada", 2)).await;
    act(&api, &erased, "reject").await;
    act(&api, &erased, "redact").await;
    api.log.advance_ms(10);
    for (amount, currency) in [("9007199254740993.2", "usd"), ("-500", "JPY"), ("many", "USD")] {
        let payload = json!({ "customer": "ADA", "amount": amount, "currency": currency });
        api.submit(json!({ "resource": "pay.refund", "payload": payload })).await;
    }
    let totals = api.get("/v1/totals?group_by=subject:customer", &api.auditor).await.is(200).body;
    let groups = totals["groups"].as_array().unwrap().iter();
    let groups: Value = groups
        .map(|one| json!([one["keys"], one["intents"], one["unknown_amounts"], one["amounts"]]))
        .collect();
    let sums = json!([
        { "currency": "JPY", "sum": "-500", "intents": 1 },
        { "currency": "USD", "sum": "9007199254740993.30", "intents": 2 },
    ]);
    assert_eq!(groups, json!([[["ada"], 4, 1, sums], [[null], 1, 1, []]]));
    let day = async |zone: &str| {
        let path = format!("/v1/totals?group_by=day&tz=Pacific/{zone}");
        api.get(&path, &api.auditor).await.is(200).body["groups"][0]["keys"].take()
    };
    assert_ne!(day("Kiritimati").await, day("Niue").await);
    for query in ["group_by=week", "group_by=subject:order", "tz=Mars"] {
        api.get(&format!("/v1/totals?{query}"), &api.auditor).await.is(400);
    }
}
