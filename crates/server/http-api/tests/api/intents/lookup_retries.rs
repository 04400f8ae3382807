//! The leader's retries of failed look-ups. The clock is paused, so waiting takes no time.
//!
//! The checker of the guarantees combines single retries with the other features.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use gate::LookupRead;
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

const REVIEWED: &str = "\
lookups:
  order: {destination: shop, id: payload.order}
gates:
  - {name: refunds, resource: refund, policies: [require_approval_when: lookup.order.total > 50]}
";

#[derive(Default)]
struct Shop {
    is_up: AtomicBool,
    /// Its faults do not pass.
    is_misconfigured: AtomicBool,
    /// What has been added to the total of each order.
    added: AtomicU64,
    reads: AtomicU64,
}

async fn open(policy: &str) -> (TestApi, Arc<Shop>) {
    let (api, shop) = (TestApi::policed(&[("refunds", policy)]).await, Arc::new(Shop::default()));
    let yaml = "{kind: http, url: 'https://shop.example', read_only: true}";
    api.put("/v1/destinations", &api.admin, json!({ "destinations": { "shop": yaml } }))
        .await
        .is(200);
    let read = shop.clone();
    api.read_lookups(move |request| {
        read.reads.fetch_add(1, Ordering::SeqCst);
        if read.is_up.load(Ordering::SeqCst) && request.keys[0] != "broken" {
            let total = 100 + read.added.load(Ordering::SeqCst);
            LookupRead::Final(LookupResult::Found(json!({ "total": total }).to_string()))
        } else if read.is_misconfigured.load(Ordering::SeqCst) {
            LookupRead::Final(LookupResult::Failed("status 400".into()))
        } else {
            LookupRead::PassingFault("status 503".into())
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
async fn by_default_only_a_passing_fault_is_retried() {
    let (api, shop) = open(&POLICY.replace(", retry_for: 10m", "")).await;
    let passing = refund(&api, "a", 1).await;
    let worsening = refund(&api, "broken", 2).await;
    api.log.advance_ms(1_800_000);
    lead_for_a_minute(&api).await;
    assert_eq!(state(&api, &passing).await, "retrying");
    assert_eq!(state(&api, &worsening).await, "retrying");

    shop.is_misconfigured.store(true, Ordering::SeqCst);
    let lasting = refund(&api, "a", 3).await;
    shop.is_up.store(true, Ordering::SeqCst);
    lead_for_a_minute(&api).await;
    for (id, end) in [(passing, "allowed"), (worsening, "held"), (lasting, "held")] {
        assert_eq!(state(&api, &id).await, end);
    }
}

#[tokio::test(start_paused = true)]
async fn a_retried_intent_can_be_rejected_but_is_approved_only_once_its_look_up_answers() {
    let (api, shop) = open(REVIEWED).await;
    let (wanted, unwanted) = (refund(&api, "a", 1).await, refund(&api, "a", 2).await);
    let approve = format!("/v1/intents/{wanted}/approve");
    let refused = api.post(&approve, &api.reviewer, json!({})).await.is(409);
    assert_eq!(refused.text("error"), "lookup_unavailable");
    let asked = api.get("/v1/queue/intents?mine=true", &api.reviewer).await.is(200);
    assert_eq!(asked.body["total"], 0);
    api.post(&format!("/v1/intents/{unwanted}/reject"), &api.reviewer, json!({})).await.is(200);

    shop.is_up.store(true, Ordering::SeqCst);
    lead_for_a_minute(&api).await;
    let shown = api.get(&format!("/v1/intents/{wanted}"), &api.reviewer).await.is(200);
    let digest = shown.text("approval_digest");
    api.post(&approve, &api.reviewer, json!({ "digest": digest })).await.is(200);
    assert_eq!(execute(&api, &wanted).await, Value::Null);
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

async fn approved_refund(api: &TestApi) -> String {
    let id = refund(api, "a", 1).await;
    api.post(&format!("/v1/intents/{id}/approve"), &api.reviewer, json!({})).await.is(200);
    id
}

/// The error with which the agent's claim is refused, if it is.
async fn execute(api: &TestApi, id: &str) -> Value {
    api.post(&format!("/v1/intents/{id}/execute"), &api.agent, json!({})).await.body["error"].take()
}

/// The phase, what holds the intent back, and the number of its votes.
async fn progress(api: &TestApi, id: &str) -> Value {
    let seen = api.get(&format!("/v1/intents/{id}"), &api.admin).await.is(200).body;
    json!([seen["phase"], seen["held_back"], seen["votes"].as_array().unwrap().len()])
}

#[tokio::test(start_paused = true)]
async fn approved_intents_keep_their_votes_while_one_of_them_probes_the_outage() {
    let (api, shop) = open(REVIEWED).await;
    shop.is_up.store(true, Ordering::SeqCst);
    let mut ids = Vec::new();
    for _ in 0..20 {
        ids.push(approved_refund(&api).await);
    }
    shop.is_up.store(false, Ordering::SeqCst);
    for id in &ids {
        assert_eq!(execute(&api, id).await, "lookup_unavailable");
    }
    shop.reads.store(0, Ordering::SeqCst);
    let applied = api.log.applied();
    lead_for_a_minute(&api).await;
    assert!((5..=7).contains(&shop.reads.load(Ordering::SeqCst)), "{:?}", shop.reads);
    assert_eq!(api.log.applied(), applied, "a failed retry writes nothing");
    assert_eq!(progress(&api, &ids[0]).await, json!(["allowed", "lookup_unavailable", 1]));

    shop.is_up.store(true, Ordering::SeqCst);
    assert_eq!(execute(&api, &ids[0]).await, Value::Null, "a caller need not wait for the leader");
    assert_eq!(progress(&api, &ids[0]).await, json!(["claimed", null, 1]));
    lead_for_a_minute(&api).await;
    for id in &ids[1..] {
        assert_eq!(progress(&api, id).await, json!(["allowed", null, 1]));
        assert_eq!(execute(&api, id).await, Value::Null);
    }
}

#[tokio::test(start_paused = true)]
async fn another_answer_or_a_lasting_fault_ends_the_wait_and_asks_reviewers_again() {
    for is_lasting in [false, true] {
        let (api, shop) = open(REVIEWED).await;
        shop.is_up.store(true, Ordering::SeqCst);
        let id = approved_refund(&api).await;
        shop.is_up.store(false, Ordering::SeqCst);
        assert_eq!(execute(&api, &id).await, "lookup_unavailable");
        shop.added.store(1, Ordering::SeqCst);
        shop.is_up.store(!is_lasting, Ordering::SeqCst);
        shop.is_misconfigured.store(is_lasting, Ordering::SeqCst);
        lead_for_a_minute(&api).await;
        assert_eq!(progress(&api, &id).await, json!(["allowed", null, 1]));
        assert_eq!(execute(&api, &id).await, "policy_changed");
        assert_eq!(progress(&api, &id).await, json!(["held", null, 0]));
    }
}

#[tokio::test(start_paused = true)]
async fn an_intent_that_was_approved_after_its_retries_does_not_wait() {
    let (api, _) = open(&REVIEWED.replace("payload.order", "payload.order, retry_for: 1m")).await;
    let id = refund(&api, "a", 1).await;
    api.log.advance_ms(61_000);
    api.post(&format!("/v1/intents/{id}/approve"), &api.reviewer, json!({})).await.is(200);
    assert_eq!(execute(&api, &id).await, Value::Null);
}

#[tokio::test(start_paused = true)]
async fn the_retries_end_with_the_intent() {
    let (api, shop) = open(REVIEWED).await;
    shop.is_up.store(true, Ordering::SeqCst);
    let ids = [approved_refund(&api).await, approved_refund(&api).await];
    shop.is_up.store(false, Ordering::SeqCst);
    for id in &ids {
        assert_eq!(execute(&api, id).await, "lookup_unavailable");
    }
    api.post(&format!("/v1/intents/{}/cancel", ids[0]), &api.agent, json!({})).await.is(200);
    api.log.advance_ms(types::limits::EXPIRES_IN_MS_DEFAULT);
    assert_eq!(execute(&api, &ids[1]).await, "Intent expired");
    shop.reads.store(0, Ordering::SeqCst);
    lead_for_a_minute(&api).await;
    assert_eq!(shop.reads.load(Ordering::SeqCst), 0);
}
