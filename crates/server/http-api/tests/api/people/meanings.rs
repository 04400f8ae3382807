//! Declared meanings in the queue and in standing approvals.

use super::*;

const HOLD_ALL: &str =
    "gates: [{name: all, resource: '*', policies: [{require_approval: always}]}]";
const DECLARATION: &str = r#"
resources:
  refund:
    amount: {value: payload.amount, currency: payload.currency, unit: minor}
    subjects: {order: payload.order}
    operation: "payload.undo ? 'delete' : 'create'"
"#;

fn refund(amount: u64, currency: &str) -> Value {
    let payload = json!({
        "amount": amount, "currency": currency, "customer": "4711", "order": 7, "pieces": 2,
        "undo": false,
    });
    json!({ "resource": "refund", "payload": payload })
}

async fn declare(api: &TestApi) {
    apply(api, &format!("{HOLD_ALL}{DECLARATION}")).await;
}

async fn apply(api: &TestApi, policy: &str) {
    let policies = json!({ "policies": { "all": policy } });
    api.put("/v1/policies", &api.admin, policies).await.is(200);
}

#[tokio::test]
async fn totals_are_money_only_once_judged_with_a_declared_amount() {
    let api = TestApi::policed(&[("all", HOLD_ALL)]).await;
    let mut ids = Vec::new();
    for amount in [1000, 1200, 90000] {
        ids.push(api.submit(refund(amount, "kwd")).await);
    }
    let totals = async || {
        let queue = api.get("/v1/queue", &api.reviewer).await.is(200).body;
        assert_eq!(queue["groups"][0]["outliers"], 1);
        let amounts = list(&queue["groups"][0], "amounts").iter();
        amounts.map(|one| json!([one["field"], one["total"], one["decimals"]])).collect::<Value>()
    };
    let as_sent = json!([["amount", "92200", null], ["order", "21", null], ["pieces", "6", null]]);
    assert_eq!(totals().await, as_sent);
    declare(&api).await;
    assert_eq!(totals().await, as_sent);
    for id in ids {
        api.post(&format!("/v1/intents/{id}/approve"), &api.reviewer, json!({})).await.is(409);
    }
    assert_eq!(totals().await, json!([["amount", "92.200", 3], ["pieces", "6", null]]));
}

#[tokio::test]
async fn a_standing_approval_keeps_to_the_declared_currency_operation_and_total() {
    let api = TestApi::open().await;
    declare(&api).await;
    let submit = async |intent: Value| api.post("/v1/intents", &api.agent, intent).await.is(200);
    let like = submit(refund(24999, "usd")).await;
    let standing = json!({
        "like": like.text("intentId"), "digest": like.text("approval_digest"), "max_intents": 9,
        "until": api.log.leader_ms() + 3_600_000, "total": { "sum": "amount", "max": 300 },
    });
    let created = api.post("/v1/standing-approvals", &api.reviewer, standing).await.is(201);
    assert_eq!(created.text("currency"), "USD");
    let mut deletion = refund(1, "usd");
    deletion["payload"]["undo"] = true.into();
    for (intent, phase) in [
        (deletion, "held"),
        (refund(1, "kwd"), "held"),
        (refund(25000, "USD"), "allowed"),
        (refund(5001, "usd"), "held"),
        (refund(5000, "usd"), "allowed"),
    ] {
        assert_eq!(submit(intent.clone()).await.text("phase"), phase, "{intent}");
    }
}

#[tokio::test]
async fn votes_and_bookings_last_only_while_the_payload_means_the_same() {
    const ALWAYS: &str = "require_approval: always";
    const BUDGET: &str = "budgets: [{name: b, sum: amount, max: 90000, within: 1d}]";
    const ORDER: &str = "hold_after: {resource: refund, same: subjects.order, within: 1d}";
    for (rule, old, new, is_held) in [
        (ALWAYS, "minor", "major", true),
        (ALWAYS, "payload.currency", "EUR", true),
        (ALWAYS, "payload.order", "payload.customer", true),
        (ALWAYS, "'create'", "'merge'", true),
        (ALWAYS, "payload.currency", "USD", false),
        (ALWAYS, "  refund:", "  refund:\n    schema: {type: object}", false),
        (BUDGET, "minor", "major", true),
        (BUDGET, "payload.order", "payload.customer", false),
        (ORDER, "payload.order", "payload.customer", true),
        (ORDER, "minor", "major", false),
    ] {
        let policy = HOLD_ALL.replace(ALWAYS, rule) + DECLARATION;
        let api = TestApi::policed(&[("all", &policy)]).await;
        let path = format!("/v1/intents/{}", api.submit(refund(30000, "usd")).await);
        api.post(&format!("{path}/approve"), &api.reviewer, json!({})).await.is(200);
        apply(&api, &policy.replace(old, new)).await;
        let shown = api.get(&path, &api.reviewer).await;
        assert!(shown.text("title").contains("300.00 USD"), "{}", shown.body);
        api.post(&format!("{path}/execute"), &api.agent, json!({})).await;
        let shown = api.get(&path, &api.reviewer).await;
        assert_ne!(shown.text("phase"), "allowed");
        assert_eq!(shown.text("phase") == "held", is_held, "{rule}, {new}");
        assert_eq!(shown.text("title").contains("30000.00"), is_held && new == "major");
    }
}

#[tokio::test]
async fn a_revision_that_breaks_the_schema_gets_the_correction() {
    let policy = format!("{HOLD_ALL}{DECLARATION}    schema: {{required: [order]}}");
    let api = TestApi::policed(&[("all", &policy)]).await;
    let path = format!("/v1/intents/{}/revise", api.submit(refund(1, "usd")).await);
    let refused =
        api.post(&path, &api.reviewer, json!({ "payload": { "amount": 2 } })).await.is(409);
    assert!(refused.text("message").contains("lacks the required field"), "{}", refused.body);
}
