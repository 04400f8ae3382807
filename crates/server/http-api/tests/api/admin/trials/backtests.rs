//! Backtests.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;

use serde_json::{Value, json};

use super::*;

/// Work in which people decide late, reject, revise, or let intents expire.
async fn deciding_late(api: &TestApi, seed: u64) -> usize {
    let (mut draws, mut ids) = (Draws(seed << 32), Vec::new());
    for _ in 0..200 {
        ids.extend(send(api, draws.body()).await.0);
        for _ in 0..2 {
            let id = &ids[ids.len().saturating_sub(1 + usize::from(draws.below(12)))];
            match draws.below(12) {
                0..4 => _ = attempt(api, id, "approve", json!({})).await,
                4 => _ = attempt(api, id, "reject", json!({ "reason": "no" })).await,
                5 | 6 => {
                    let revision = json!({ "payload": draws.body()["payload"] });
                    attempt(api, id, "revise", revision).await;
                }
                7..11 => run(api, id, draws.below(3) > 0).await,
                _ => pass_time(api).await,
            }
        }
    }
    ids.len()
}

#[tokio::test]
async fn the_policy_that_judged_finds_no_difference_wherever_the_period_begins() {
    let more = "gates: [{name: more, resource: '*', policies: [\
                {rate_limits: {per_agent_per_hour: 25}}, \
                {budgets: [{name: soft, sum: payload.amount, max: 900, within: 160m}, \
                           {name: daily, max: 30, per: [payload.customer], each: day}]}]}]";
    for seed in 0..4 {
        let api = TestApi::policed(&[("counting", COUNTING), ("more", more)]).await;
        let (intents, applied) = (deciding_late(&api, seed).await, api.log.applied());
        for last in [10_000, 150, 90, 40, 5] {
            let body = json!({ "policies": { "counting": COUNTING, "more": more }, "last": last });
            let found = backtest(&api, body).await;
            assert_eq!(found["changes"], json!([]), "seed {seed}, the last {last}");
            assert_eq!(found["judged"], intents.min(last));
        }
        assert_eq!(api.log.applied(), applied, "a backtest writes nothing");
    }
}

#[tokio::test]
async fn a_stricter_candidate_finds_what_it_would_have_enforced() {
    for seed in 0..3 {
        let api = TestApi::policed(&[("open", OPEN)]).await;
        approving_all(&api, seed).await;
        let found = backtest(&api, json!({ "policies": { "open": OPEN, "new": COUNTING } })).await;
        let (mut expected, mut changed) = (BTreeMap::new(), BTreeMap::new());
        for outcome in enforced(seed).await.into_iter().filter(|outcome| *outcome != "allow") {
            *expected.entry(outcome).or_insert(0) += 1;
        }
        for change in found["changes"].as_array().unwrap() {
            assert_eq!((&change["before"], &change["file"]), (&json!("allow"), &json!("new.yaml")));
            let after = change["after"].as_str().unwrap();
            *changed.entry(after).or_insert(0) += change["intents"].as_u64().unwrap();
        }
        assert_eq!(changed, expected, "seed {seed}");
    }
}

#[tokio::test]
async fn changes_are_grouped_by_rule_with_what_people_decided() {
    let old = refunds("{require_approval_when: payload.amount > 10}");
    let api = TestApi::policed(&[("refunds", &old)]).await;
    let mut ids = Vec::new();
    for amount in [5, 11, 12, 13, 14, 15, 60] {
        ids.push(api.submit(refund(1, amount)).await);
    }
    assert_eq!(attempt(&api, &ids[1], "approve", json!({})).await, 200);
    assert_eq!(attempt(&api, &ids[2], "approve", json!({})).await, 200);
    assert_eq!(attempt(&api, &ids[5], "reject", json!({ "reason": "no" })).await, 200);
    api.post(&format!("/v1/intents/{}/cancel", ids[4]), &api.agent, json!({})).await.is(200);
    let new = refunds(
        "{require_approval_when: payload.amount > 50}, {require_approvals: 2}, \
         {block_when: {if: payload.amount < 6, message: Too small.}}",
    );
    let found = backtest(&api, json!({ "policies": { "refunds": new } })).await;
    assert_eq!((&found["judged"], &found["changed"]), (&json!(7), &json!(7)));
    let [weaker, stricter, more_people] = &found["changes"].as_array().unwrap()[..] else {
        panic!("{found}");
    };
    let members = |change: &Value| {
        let names = ["before", "after", "rule", "is_earlier_rule", "intents", "approvals_after"];
        Value::from_iter(names.map(|name| change[name].clone()))
    };
    assert_eq!(members(weaker), json!(["hold", "allow", "require_approval_when", true, 5, null]));
    assert_eq!(members(stricter), json!(["allow", "block", "block_when", false, 1, null]));
    assert_eq!(members(more_people), json!(["hold", "hold", "require_approval_when", false, 1, 2]));
    let people = json!({
        "approved": 2, "standing_approval": 0, "rejected": 1, "undecided": 1, "waiting": 1,
    });
    assert_eq!((&weaker["people"], &stricter["people"]), (&people, &Value::Null));
    let examples = weaker["examples"].as_array().unwrap().iter().map(|one| &one["intent_id"]);
    assert!(examples.eq([&ids[1], &ids[2], &ids[5]]), "{weaker}");
    let example = &stricter["examples"][0];
    assert_eq!(
        (&example["message"], &example["agent_name"]),
        (&json!("Too small."), &json!("crm-bot"))
    );
}

#[tokio::test]
async fn what_a_candidate_lets_through_counts_in_its_budgets() {
    let api = TestApi::policed(&[("refunds", &refunds("{block_when: payload.amount > 50}"))]).await;
    for amount in [60, 30, 20] {
        api.submit(refund(1, amount)).await;
    }
    let new = refunds("{budgets: [{name: all, sum: payload.amount, max: 100, within: 1h}]}");
    let mut body = json!({ "policies": { "refunds": new } });
    let found = backtest(&api, body.clone()).await;
    let changes = found["changes"].as_array().unwrap().iter();
    let changes: Vec<_> = changes.map(|one| json!([one["before"], one["after"]])).collect();
    assert_eq!(changes, [json!(["allow", "hold"]), json!(["block", "allow"])]);
    // Before the period, only what really happened counts.
    body["last"] = json!(2);
    assert_eq!(backtest(&api, body).await["changes"], json!([]));
}

#[tokio::test]
async fn it_uses_recorded_lookups_and_counts_what_it_cannot_judge() {
    let with_limit = |factor| {
        refunds(&format!(
            "{{require_approval_when: payload.amount * {factor} > lookup.customer.limit}}"
        ))
    };
    let (api, crm) = with_crm(&[("open", OPEN)]).await;
    let erased = api.submit(refund(1, 1)).await;
    run(&api, &erased, true).await;
    let reason = json!({ "reason": "asked" });
    api.post(&format!("/v1/intents/{erased}/redact"), &api.admin, reason).await.is(200);
    api.submit(refund(1, 30)).await;
    for gates in [in_shadow(&with_limit(1)), with_limit(1)] {
        let policies = json!({ "policies": { "open": OPEN, "lookups": LOOKUP, "refunds": gates } });
        api.put("/v1/policies", &api.admin, policies).await.is(200);
        api.submit(refund(1, 20)).await;
        api.submit(refund(1, 30)).await;
    }
    crm.limit.store(1_000, Ordering::SeqCst);
    let reads = crm.reads.load(Ordering::SeqCst);
    let found = backtest(&api, json!({ "policies": { "l": LOOKUP, "r": with_limit(2) } })).await;
    assert_eq!((&found["judged"], &found["changed"]), (&json!(4), &json!(2)));
    let not_judged = json!({
        "redacted": 1, "missing_lookup": 1, "missing_preview": 0, "incomplete_counters": 0,
    });
    assert_eq!((&found["not_judged"], crm.reads.load(Ordering::SeqCst)), (&not_judged, reads));
}

#[tokio::test]
async fn a_redacted_intent_causes_no_false_change_and_hides_no_certain_one() {
    let limit = refunds("{budgets: [{name: all, sum: payload.amount, max: 100, within: 1h}]}");
    let order = "gates: [{name: deploys, resource: deploy, policies: \
                 [{require_earlier: {resource: refund, same: payload.customer, within: 1h}}]}]";
    let api = TestApi::policed(&[("limit", &limit), ("order", order)]).await;
    let erased = api.submit(refund(1, 90)).await;
    run(&api, &erased, true).await;
    assert_eq!(send(&api, refund(2, 20)).await.1, "hold");
    let deploy = json!({ "resource": "deploy", "payload": { "customer": 1 } });
    assert_eq!(send(&api, deploy).await.1, "allow");
    let reason = json!({ "reason": "asked" });
    api.post(&format!("/v1/intents/{erased}/redact"), &api.admin, reason).await.is(200);
    let counts = async |limit: &str| {
        let body = json!({ "policies": { "limit": limit, "order": order }, "last": 2 });
        let found = backtest(&api, body).await;
        json!([found["changed"], found["not_judged"]["incomplete_counters"]])
    };
    assert_eq!(counts(&limit).await, json!([0, 2]));
    assert_eq!(counts(&refunds("{block_when: payload.amount == 20}")).await, json!([1, 1]));
    assert_eq!(counts(&refunds("{require_approval_over: 5}")).await, json!([1, 1]));
}

#[tokio::test]
async fn a_request_that_cannot_run_is_refused_before_the_stream_begins() {
    let api = TestApi::policed(&[("open", OPEN)]).await;
    let with = |name: &str, value: Value| json!({ "policies": { "open": OPEN }, name: value });
    for (key, body, status) in [
        (&api.agent, with("last", json!(1)), 403),
        (&api.reviewer, with("last", json!(1)), 403),
        (&api.admin, json!({}), 400),
        (&api.admin, with("last", json!(0)), 400),
        (&api.admin, with("last", json!(10_001)), 400),
        (&api.admin, with("since", json!("yesterday")), 400),
        (&api.admin, with("since", json!("2999-01-01")), 400),
        (&api.admin, with("sinse", json!("2026-01-01")), 400),
        (&api.admin, json!({ "policies": { "broken": "gates: 1" } }), 400),
    ] {
        let answer = api.post("/v1/policies/backtest", key, body.clone()).await;
        assert_eq!(answer.status, status, "{body}: {}", answer.body);
    }
}

#[tokio::test]
async fn a_candidate_is_judged_with_its_own_declarations() {
    let api = TestApi::policed(&[("open", OPEN)]).await;
    for amount in [10, 30, 90] {
        api.submit(refund(1, amount)).await;
    }
    let declared = "resources: {'*': {schema: {properties: {amount: {maximum: 50}}}, \
                    amount: {value: payload.amount, currency: USD, unit: minor}}}";
    let gates = refunds("{require_approval_when: amount > 0.2}");
    let found =
        backtest(&api, json!({ "policies": { "gates": gates, "declared": declared } })).await;
    let changes = found["changes"].as_array().unwrap().iter();
    let rules: Value =
        changes.map(|one| (one["rule"].as_str().unwrap(), one["intents"].clone())).collect();
    assert_eq!(rules, json!({ "require_approval_when": 1, "schema": 1 }));
}

#[tokio::test]
async fn it_counts_the_open_intents_that_a_change_would_stop() {
    let budget = |max: u32| {
        refunds(&format!(
            "{{require_approval_when: payload.customer == 9}}, {{budgets: [{{name: all, sum: \
             payload.amount, max: {max}, within: 1h, over: block}}]}}"
        ))
    };
    let api = TestApi::policed(&[("refunds", &budget(1_000))]).await;
    let mut ids = Vec::new();
    for customer in [1, 2, 3, 4, 9] {
        ids.extend(send(&api, refund(customer, 90)).await.0);
    }
    let needs_lookup = format!("{LOOKUP}\n{}", refunds("block_when: lookup.customer == null"));
    for (policy, [judged, stopped, not_judged]) in
        [(budget(999), [5, 0, 0]), (needs_lookup, [0, 0, 5]), (budget(200), [5, 3, 0])]
    {
        let found = backtest(&api, json!({ "policies": { "refunds": policy } })).await;
        let expected = json!({ "judged": judged, "stopped": stopped, "not_judged": not_judged });
        assert_eq!(found["waiting"], expected, "{policy}");
    }

    let policies = json!({ "policies": { "refunds": budget(200) } });
    api.put("/v1/policies", &api.admin, policies).await.is(200);
    let mut phases = Vec::new();
    for id in &ids {
        run(&api, id, true).await;
        phases.push(api.get(&format!("/v1/intents/{id}"), &api.admin).await.body["phase"].clone());
    }
    assert_eq!(phases, ["succeeded", "succeeded", "held", "held", "held"]);
}
