//! The leader's retries of failed look-ups. The clock is paused, so waiting takes no time.
//!
//! The checker of the guarantees combines single retries with the other features.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use serde_json::{Value, json};
use types::LookupResult;

use crate::support::TestApi;

const POLICY: &str = "\
lookups:
  order: {destination: shop, id: payload.order, retry_for: 10m}
gates:
  - name: refunds
    resource: refund
    policies:
      - block_when: payload.amount > lookup.order.total
      - budgets: [{name: hourly, max: 20, within: 1h}]
";

#[derive(Default)]
struct Shop {
    is_up: AtomicBool,
    reads: AtomicU64,
}

async fn open(policy: &str) -> (TestApi, Arc<Shop>) {
    let (api, shop) = (TestApi::policed(&[("refunds", policy)]).await, Arc::new(Shop::default()));
    let yaml = "{kind: http, url: 'https://shop.example', read_only: true}";
    api.put("/v1/destinations", &api.admin, json!({ "destinations": { "shop": yaml } }))
        .await
        .is(200);
    let read = shop.clone();
    api.answer_lookups(move |request| {
        read.reads.fetch_add(1, Ordering::SeqCst);
        if read.is_up.load(Ordering::SeqCst) && request.keys[0] != "broken" {
            LookupResult::Found(json!({ "total": 100 }).to_string())
        } else {
            LookupResult::Failed("status 503".into())
        }
    });
    (api, shop)
}

async fn refund(api: &TestApi, order: &str, amount: u32) -> String {
    api.submit(json!({ "resource": "refund", "payload": { "order": order, "amount": amount } }))
        .await
}

/// Each call starts without the memory of the last one, as a new leader does.
async fn lead_for_a_minute(api: &TestApi) {
    let retries = gate::run_lookup_retries(api.gate.clone());
    tokio::time::timeout(Duration::from_secs(60), retries).await.unwrap_err();
}

/// The phase that the agent sees, or `retrying`.
async fn state(api: &TestApi, id: &str) -> Value {
    let seen = api.get(&format!("/v1/intents/{id}"), &api.agent).await.is(200).body;
    let reasons = seen["reasons"].as_array().unwrap();
    let is_retried = reasons.iter().any(|reason| reason["rule"] == "lookup_retrying");
    if is_retried { json!("retrying") } else { seen["phase"].clone() }
}

#[tokio::test(start_paused = true)]
async fn an_outage_is_probed_gently_and_its_intents_are_judged_oldest_first() {
    let (api, shop) = open(POLICY).await;
    let mut expected = Vec::new();
    let groups = [
        (9, "broken", 1, "retrying"),
        (1, "a", 101, "blocked"),
        (20, "a", 1, "allowed"),
        (3, "a", 1, "held"),
        (2, "broken", 1, "retrying"),
    ];
    for (count, order, amount, end) in groups {
        for _ in 0..count {
            expected.push((refund(&api, order, amount).await, end));
        }
    }
    shop.reads.store(0, Ordering::SeqCst);
    let applied = api.log.applied();
    lead_for_a_minute(&api).await;
    assert!((5..=11).contains(&shop.reads.load(Ordering::SeqCst)), "{:?}", shop.reads);
    assert_eq!(api.log.applied(), applied, "a failed retry writes nothing");

    shop.is_up.store(true, Ordering::SeqCst);
    lead_for_a_minute(&api).await;
    for (id, end) in &expected {
        assert_eq!(state(&api, id).await, *end);
    }
    let audit =
        api.get("/v1/audit/entries?kind=lookups_retried&limit=99", &api.admin).await.is(200);
    assert_eq!(audit.body["entries"].as_array().unwrap().len(), 24);

    api.log.advance_ms(600_000);
    lead_for_a_minute(&api).await;
    assert_eq!(state(&api, &expected[0].0).await, "held");
}

#[tokio::test(start_paused = true)]
async fn a_failure_at_the_claim_is_retried_ten_times() {
    let (api, shop) = open(POLICY).await;
    shop.is_up.store(true, Ordering::SeqCst);
    let id = refund(&api, "a", 1).await;
    api.log.advance_ms(6_000);
    for _ in 0..11 {
        assert_eq!(state(&api, &id).await, "allowed");
        shop.is_up.store(false, Ordering::SeqCst);
        api.post(&format!("/v1/intents/{id}/execute"), &api.agent, json!({})).await.is(409);
        shop.is_up.store(true, Ordering::SeqCst);
        lead_for_a_minute(&api).await;
    }
    assert_eq!(state(&api, &id).await, "held");
}

#[tokio::test(start_paused = true)]
async fn removing_retry_for_leaves_waiting_intents_to_reviewers() {
    let (api, shop) = open(POLICY).await;
    let id = refund(&api, "a", 1).await;
    let policies = json!({ "policies": { "refunds": POLICY.replace(", retry_for: 10m", "") } });
    api.put("/v1/policies", &api.admin, policies).await.is(200);
    shop.is_up.store(true, Ordering::SeqCst);
    lead_for_a_minute(&api).await;
    assert_eq!(state(&api, &id).await, "held");
}

#[tokio::test(start_paused = true)]
async fn an_outage_is_no_way_around_a_rate_limit() {
    let gate = "  - {name: rate, resource: refund, when: lookup.order.total > 0, \
                policies: [rate_limits: {per_agent_per_hour: 1}]}\n";
    let (api, shop) = open(&format!("{POLICY}{gate}")).await;
    let (first, second) = (refund(&api, "a", 1).await, refund(&api, "a", 2).await);
    shop.is_up.store(true, Ordering::SeqCst);
    lead_for_a_minute(&api).await;
    assert_eq!(state(&api, &first).await, "allowed");
    assert_eq!(state(&api, &second).await, "held");
}
