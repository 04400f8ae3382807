//! What a change of policies forgets, and how a renamed gate keeps it.

use serde_json::json;

use crate::support::{TestApi, TestResponse};

const DEDUP: &str = "idempotency_key: {window_seconds: 600, keys: [vendor, invoice]}";
const BUDGET: &str = "budgets: [{name: daily, sum: payload.invoice, max: 1, within: 24h}]";
const RATE: &str = "rate_limits: {per_agent_per_hour: 1, of: gate}";
const ORDER: &str = "hold_after: {resource: pay, same: payload.vendor, within: 1h}";

fn gate(name: &str, rule: &str) -> String {
    format!("- {{name: {name}, resource: pay, policies: [{{{rule}}}]}}\n")
}

async fn apply(api: &TestApi, gates: &str) -> TestResponse {
    let set = json!({ "policies": { "gates": format!("gates:\n{gates}") } });
    api.put("/v1/policies", &api.admin, set).await
}

async fn warnings(api: &TestApi, gates: &str) -> String {
    apply(api, gates).await.is(200).body["warnings"].to_string()
}

async fn may_pay(api: &TestApi) -> bool {
    let intent = json!({ "resource": "pay", "payload": { "vendor": "Acme", "invoice": 1 } });
    api.post("/v1/intents", &api.agent, intent).await.body["status"] == "approved"
}

#[tokio::test]
async fn an_edit_warns_exactly_if_it_forgets() {
    let edits = [
        ("first", "second"),
        ("first", "second, formerly: first"),
        ("first", "first, formerly: other"),
        ("first", "first, mode: shadow"),
        ("vendor, invoice", "invoice, vendor"),
        ("600", "900"),
        ("600", "600, normalize: [case]"),
        ("daily", "day"),
        ("24h", "48h"),
        ("24h", "24h, per: [payload.vendor]"),
        ("same: payload.vendor", "same: payload.invoice"),
    ];
    for rule in [DEDUP, BUDGET, RATE, ORDER] {
        let gates = gate("first", rule) + &gate("rest", "require_approval_over: 5");
        for (old, new) in edits.into_iter().filter(|(old, _)| gates.contains(old)) {
            let api = TestApi::open().await;
            apply(&api, &gates).await.is(200);
            assert!(may_pay(&api).await, "{rule}");
            let said = warnings(&api, &gates.replace(old, new)).await;
            // With a new `normalize`, an old window is found only by its exact spelling.
            let has_forgotten = may_pay(&api).await || new.contains("normalize");
            assert_eq!(said.contains("forgets"), has_forgotten, "{rule}, {new}: {said}");
            assert!(!new.ends_with("formerly: first") || said == "[]", "{rule}: {said}");
        }
    }
}

#[tokio::test]
async fn a_second_rename_is_told_the_name_that_has_the_history() {
    let api = TestApi::open().await;
    apply(&api, &gate("second, formerly: first", DEDUP)).await.is(200);
    assert!(may_pay(&api).await);
    let said = warnings(&api, &gate("third, formerly: second", DEDUP)).await;
    assert!(said.contains("give it `formerly: first`"), "{said}");
    let corrected = gate("third, formerly: first", DEDUP);
    apply(&api, &corrected).await.is(200);
    assert!(!may_pay(&api).await);
    let said = warnings(&api, &corrected.replace("pay", "payment")).await;
    assert!(said.contains("forgets its open dedup windows for `pay`"), "{said}");
}

#[tokio::test]
async fn a_former_name_belongs_to_one_gate() {
    let api = TestApi::open().await;
    let renamed = gate("second, formerly: first", DEDUP);
    let expected = "cannot both have the history of `first`";
    for other in ["first", "third, formerly: first"] {
        let refused = apply(&api, &(gate(other, DEDUP) + &renamed)).await.body;
        assert!(
            refused["error"].is_string() && refused.to_string().contains(expected),
            "{refused}"
        );
    }
}

#[tokio::test]
async fn listed_resources_share_limits_but_not_dedup_windows() {
    for (rule, is_shared) in [(BUDGET, true), (RATE, true), (ORDER, true), (DEDUP, false)] {
        let listed = |list| gate("first", rule).replace("resource: pay", list);
        let api = TestApi::open().await;
        apply(&api, &listed("resource: [wire, pay]")).await.is(200);
        let wire = json!({ "resource": "wire", "payload": { "vendor": "Acme", "invoice": 1 } });
        assert_eq!(api.post("/v1/intents", &api.agent, wire).await.body["status"], "approved");
        assert_eq!(warnings(&api, &listed("resource: [pay, wire]")).await, "[]", "{rule}");
        assert_eq!(may_pay(&api).await, !is_shared, "{rule}");
        let said = warnings(&api, &listed("resource: pay")).await;
        assert_eq!(said.contains("forgets"), [DEDUP, ORDER].contains(&rule), "{rule}: {said}");
    }
}

#[tokio::test]
async fn a_changed_declaration_warns_of_the_rules_that_read_it() {
    let declared = "resources: {'p*': {amount: {value: payload.n, currency: USD, unit: minor}, \
                    subjects: {to: {id: payload.vendor, compare: exact}, bill: payload.bill}}}";
    let budget = "budgets: [{name: b, sum: amount, max: 9, per: [subjects.to], within: 1d}]";
    let order = "hold_after: {resource: pay, same: subjects.to, within: 1h}";
    let api = TestApi::open().await;
    for (rule, old, new, expected) in [
        (budget, "exact", "ignore_case", [true, false]),
        (order, "payload.vendor", "payload.payee", [true, false]),
        (budget, "minor", "major", [false, true]),
        (BUDGET, "payload.invoice", "amount", [false, true]),
        (budget, "payload.bill", "payload.number", [false, false]),
        (BUDGET, "minor", "major", [false, false]),
    ] {
        let policy = gate("first", rule) + declared;
        apply(&api, &policy).await.is(200);
        let said = warnings(&api, &policy.replace(old, new)).await;
        let found = ["forgets", "without converting"].map(|words| said.contains(words));
        assert_eq!(found, expected, "{rule}, {new}: {said}");
    }
}
