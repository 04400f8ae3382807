//! Standing approvals for the rest of a run: what they cover, and how far they exceed a budget.

use super::*;

const STANDING: &str = "/v1/standing-approvals";
const HOUR_MS: u64 = 3_600_000;
const RUN: Option<&str> = Some("nightly");

/// It has no room for the sample, a refund of 200.
const DAILY: &str = "{budgets: [{name: daily, sum: record.amount, max: 100, within: 1d}]}";

fn refund_policy(rules: &[&str]) -> Value {
    let gate = format!("gates: [{{name: pay, resource: pay, policies: [{}]}}]", rules.join(", "));
    json!({ "policies": { "pay": gate } })
}

async fn open(rules: &[&str]) -> TestApi {
    let api = TestApi::open().await;
    api.put("/v1/policies", &api.admin, refund_policy(rules)).await.is(200);
    api
}

fn refund(amount: u64) -> Value {
    json!({ "id": "a", "set": { "amount": amount, "note": "late", "team": "east" } })
}

async fn submit(api: &TestApi, run: Option<&str>, records: &[Value]) -> TestResponse {
    let body = json!({ "resource": "pay", "payload": { "records": records }, "run": run });
    api.post("/v1/intents", &api.agent, body).await
}

async fn phase(api: &TestApi, records: &[Value]) -> String {
    submit(api, RUN, records).await.text("phase").to_owned()
}

/// Asks to approve the rest of a sample's run, with these changes to generous limits.
async fn approve_rest(api: &TestApi, sample: &TestResponse, changes: Value) -> TestResponse {
    let mut body = json!({
        "like": sample.text("intentId"), "digest": sample.text("approval_digest"),
        "rest_of_run": true, "max_intents": 99, "max_records": 99,
        "total": { "sum": "record.amount", "max": 9_999 }, "until": api.log.leader_ms() + HOUR_MS,
    });
    body.as_object_mut().unwrap().extend(changes.as_object().unwrap().clone());
    api.post(STANDING, &api.reviewer, body).await
}

/// A gate with these rules, at which the rest of [`RUN`] is approved.
async fn approved(rules: &[&str], changes: Value) -> (TestApi, TestResponse) {
    let api = open(rules).await;
    let sample = submit(&api, RUN, &[refund(200)]).await;
    let grant = approve_rest(&api, &sample, changes).await.is(201);
    (api, grant)
}

#[tokio::test]
async fn only_the_same_agent_in_the_same_run_is_covered() {
    let (mut api, grant) = approved(&[DAILY], json!({})).await;
    assert_eq!(grant.body["run"].as_str(), RUN);
    for (run, expected) in [(RUN, "allowed"), (Some("weekly"), "held"), (None, "held")] {
        assert_eq!(submit(&api, run, &[refund(300)]).await.text("phase"), expected, "{run:?}");
    }
    api.agent = api.register("other-bot", "agent").await.1;
    assert_eq!(phase(&api, &[refund(300)]).await, "held");
}

#[tokio::test]
#[rustfmt::skip]
async fn an_objection_that_the_sample_lacked_still_applies() {
    let cases = [
        // a second rule, the field that a later refund changes, its value, the phase
        ("{require_approval_when: record.amount == 200}", "amount", json!(300), "allowed"),
        ("{require_approval_when: record.amount == 300}", "amount", json!(300), "held"),
        ("{require_approval_if_clears: {over: 0}}", "note", json!(""), "held"),
        ("{budgets: [{name: b, sum: record.amount, max: 250, within: 1d}]}",
         "amount", json!(300), "held"),
        ("{budgets: [{name: b, sum: record.amount, per: [record.team], max: 9, within: 1d}]}",
         "team", json!("west"), "held"),
        ("{budgets: [{name: b, sum: record.amount, max: 250, within: 1d, over: block}]}",
         "amount", json!(300), "blocked"),
        ("{block_when: record.amount > 250}", "amount", json!(300), "blocked"),
        ("{require_approval_when: record.amount == 200 || record.missing}",
         "amount", json!(300), "held"),
        ("{require_approval_if_template_error: {patterns: [late]}}, \
          {require_approval_if_template_error: {patterns: [west]}}", "team", json!("west"), "held"),
        ("{require_approval: always}", "iban", json!("DE02"), "held"),
    ];
    for (rule, field, value, expected) in cases {
        let (api, _) = approved(&[DAILY, rule], json!({})).await;
        let mut other = refund(200);
        other["set"][field] = value;
        assert_eq!(phase(&api, &[other]).await, expected, "{rule}");
    }
}

#[tokio::test]
#[rustfmt::skip]
async fn a_run_stays_within_its_limits() {
    let total = |max: u64| json!({ "total": { "sum": "record.amount", "max": max } });
    let cases = [
        // limits, the records of each intent, which of them are covered
        (json!({ "max_records": 4 }), [3, 2, 1, 1], [true, false, true, false]),
        (json!({ "max_intents": 2 }), [1, 1, 1, 1], [true, true, false, false]),
        (total(800),                  [3, 2, 1, 1], [true, false, true, false]),
    ];
    for (limits, sizes, expected) in cases {
        let (api, _) = approved(&[DAILY], limits.clone()).await;
        for (size, is_covered) in sizes.into_iter().zip(expected) {
            let phase = phase(&api, &vec![refund(200); size]).await;
            assert_eq!(phase == "allowed", is_covered, "{limits}, {size} records");
        }
    }
}

#[tokio::test]
async fn an_approval_of_a_run_expires_and_its_excess_stays_booked() {
    let (api, _) = approved(&[DAILY], json!({})).await;
    assert_eq!(phase(&api, &[refund(200)]).await, "allowed");
    api.log.advance_ms(HOUR_MS);
    assert_eq!(phase(&api, &[refund(1)]).await, "held");
}

#[tokio::test]
async fn a_run_needs_the_approvers_of_its_intents() {
    let (api, grant) = approved(&[DAILY, "{require_approvals: 2}"], json!({})).await;
    let path = format!("{STANDING}/{}/approve", grant.text("id"));
    let second = api.register("sam", "reviewer").await.1;
    for (voter, expected) in [(&api.reviewer, "held"), (&second, "allowed")] {
        api.post(&path, voter, json!({})).await.is(200);
        assert_eq!(phase(&api, &[refund(300)]).await, expected);
    }
}

#[tokio::test]
async fn a_covered_intent_is_held_again_if_it_needs_more_approvers_by_its_claim() {
    for (rule, expected) in [("{expires_after: 1h}", 201), ("{require_approvals: 2}", 409)] {
        let (api, _) = approved(&[DAILY], json!({})).await;
        let covered = submit(&api, RUN, &[refund(300)]).await;
        api.put("/v1/policies", &api.admin, refund_policy(&[DAILY, rule])).await.is(200);
        let path = format!("/v1/intents/{}/execute", covered.text("intentId"));
        api.post(&path, &api.agent, json!({})).await.is(expected);
    }
}

#[tokio::test]
#[rustfmt::skip]
async fn an_unfit_sample_or_a_missing_limit_is_refused() {
    let order = "{require_earlier: {resource: check, same: record.id, within: 1h, outcome: hold}}";
    let unknown = "{require_approval_when: record.missing}";
    let other_sum = json!({ "sum": "count", "max": 9 });
    let cases = [
        // rule, run, changes, whether the page offers it, what the refusal says
        (DAILY,   RUN,  json!({ "max_records": null }),  true,  "required for the rest of a run"),
        (DAILY,   RUN,  json!({ "total": null }),        true,  "the budget `daily`"),
        (DAILY,   RUN,  json!({ "total": other_sum }),   true,  "the total of `record.amount`"),
        (DAILY,   RUN,  json!({ "rest_of_run": false }), true,  "it exceeds a budget"),
        (DAILY,   None, json!({}),                       false, "it belongs to no run"),
        (order,   RUN,  json!({}),                       false, "it breaks an order rule"),
        (unknown, RUN,  json!({}),                       false, "could not be evaluated"),
    ];
    for (rule, run, changes, is_offered, expected) in cases {
        let api = open(&[rule]).await;
        let sample = submit(&api, run, &[refund(200)]).await;
        let shown = api.get(&format!("/v1/intents/{}", sample.text("intentId")), &api.admin).await;
        assert_eq!(shown.body["is_run_coverable"] == true, is_offered, "{expected}");
        let refused = approve_rest(&api, &sample, changes).await.body;
        assert!(refused.to_string().contains(expected), "{refused}");
    }
}

#[tokio::test]
async fn a_limit_on_records_needs_no_total() {
    let api = open(&["{require_approval_over: {over: 1, within: 1h}}"]).await;
    assert_eq!(phase(&api, &[refund(1)]).await, "allowed");
    let sample = submit(&api, RUN, &[refund(2)]).await;
    approve_rest(&api, &sample, json!({ "total": null })).await.is(201);
    assert_eq!(phase(&api, &[refund(3)]).await, "allowed");
}
