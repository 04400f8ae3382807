//! Look-ups and budgets over HTTP: who sees them, and what simulation and new policies say.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use axum::body::Body;
use axum::http::Request;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use futures::future::BoxFuture;
use serde_json::{Value, json};
use types::{Destination, Digest, LookupRequest, LookupResult, NamespaceId};

use crate::support::{TestApi, TestResponse, bearer};

/// Only the shop's records contain it.
const PRIVATE: &str = "Zebulon";

const SHOP: &str = "kind: http\nrequest: {url: 'https://shop.example/orders'}\n";

const REFUNDS: &str = "\
lookups:
  order: {destination: shop, id: payload.order}
gates:
  - name: refunds
    resource: refund
    policies:
      - block_when:
          if: lookup.order == null || payload.amount > lookup.order.total
          message: Refund at most the order's total.
      - require_approval_when: payload.amount > 100
      - budgets:
          - name: customer
            sum: payload.amount
            currency: USD
            max: 150
            per: [lookup.order.customer]
            within: 1h
";

/// A shop in which every order has the same total, and each has a customer of its own.
#[derive(Default)]
struct Shop {
    total: AtomicU64,
    reads: AtomicU64,
}

impl gate::LookupReader for Shop {
    fn read<'a>(
        &'a self,
        _: NamespaceId,
        _: &'a Destination,
        request: &'a LookupRequest,
        _: gate::Asker<'a>,
    ) -> BoxFuture<'a, gate::LookupRead> {
        Box::pin(async move {
            self.reads.fetch_add(1, Ordering::SeqCst);
            let (order, total) = (request.keys[0].as_str(), self.total.load(Ordering::SeqCst));
            for _ in 0..if order == "slow" { 50 } else { 0 } {
                tokio::task::yield_now().await;
            }
            let record = json!({ "customer": format!("{PRIVATE} {order}"), "total": total });
            gate::LookupRead::Final(match order {
                "unknown" => LookupResult::NotFound,
                "broken" => LookupResult::Failed(format!("{PRIVATE} is down")),
                _ => LookupResult::Found(record.to_string()),
            })
        })
    }
}

async fn open() -> (TestApi, Arc<Shop>) {
    let api = TestApi::policed(&[("refunds", REFUNDS)]).await;
    api.put("/v1/destinations", &api.admin, json!({ "destinations": { "shop": SHOP } }))
        .await
        .is(200);
    let shop = Arc::new(Shop { total: AtomicU64::new(180), ..Shop::default() });
    api.gate.read_lookups_with(shop.clone());
    (api, shop)
}

fn refund(order: &str, amount: f64) -> Value {
    let (payload, context) = (json!({"order": order, "amount": amount}), json!({"reason": "lost"}));
    json!({ "resource": "refund", "payload": payload, "context": context })
}

async fn act(api: &TestApi, id: &str, verb: &str, key: &str) -> TestResponse {
    api.post(&format!("/v1/intents/{id}/{verb}"), key, json!({ "reason": "checked" })).await
}

async fn execute(api: &TestApi, id: &str) -> TestResponse {
    api.post(&format!("/v1/intents/{id}/execute"), &api.agent, json!({})).await
}

async fn shown(api: &TestApi, id: &str) -> Value {
    api.get(&format!("/v1/intents/{id}"), &api.reviewer).await.is(200).body
}

#[tokio::test]
async fn a_reviewer_sees_the_lookups_and_the_budgets() {
    let (api, _) = open().await;
    api.submit(refund("a", 99.9)).await;
    let seen = shown(&api, &api.submit(refund("a", 60.25)).await).await;
    let answer = json!({
        "name": "order", "destination": "shop", "keys": ["a"], "status": "found",
        "value": { "customer": "Zebulon a", "total": 180 }, "error": null, "bound": ["/customer"],
    });
    assert_eq!(seen["lookups"]["answers"], json!([answer]));
    assert!(seen["judged_at"].is_string() && seen["judged_at"] == seen["lookups"]["now"]);
    let budget = &seen["budgets"][0];
    assert!(budget["room_at"].is_string(), "{budget}");
    let expected = json!({
        "gate": "refunds", "budget": "customer", "key": budget["key"], "used": "99.9",
        "asked": "60.25", "max": "150", "unit": "USD", "window": budget["window"], "exceeded": true,
        "sum": "payload.amount",
        "room_at": budget["room_at"], "outcome": "hold", "file": "refunds.yaml", "line": 12,
    });
    assert_eq!((&seen["phase"], budget), (&json!("held"), &expected));
    for (order, status) in [("unknown", "not_found"), ("broken", "failed")] {
        let seen = shown(&api, &api.submit(refund(order, 1.0)).await).await;
        let answer = &seen["lookups"]["answers"][0];
        assert_eq!((&answer["status"], &answer["value"]), (&json!(status), &Value::Null));
        assert_eq!(answer["error"].is_string(), status == "failed");
    }
}

#[tokio::test]
async fn an_agent_never_sees_a_value_that_was_looked_up() {
    let (api, _) = open().await;
    let mut seen = Vec::new();
    // Allowed, over the budget, blocked, and with a failed look-up.
    for (order, amount) in [("a", 90.0), ("a", 90.0), ("a", 500.0), ("broken", 1.0)] {
        seen.push(api.post("/v1/policies/simulate", &api.agent, refund(order, amount)).await);
        let answer = api.post("/v1/intents", &api.agent, refund(order, amount)).await.is(200);
        let id = answer.text("intentId").to_owned();
        assert!(shown(&api, &id).await.to_string().contains(PRIVATE));
        act(&api, &id, "approve", &api.reviewer).await;
        seen.extend([answer, execute(&api, &id).await]);
        for view in ["", "?view=status", "/audit", "/decision", "/diff", "/revisions/1"] {
            seen.push(api.get(&format!("/v1/intents/{id}{view}"), &api.agent).await.is(200));
        }
        for route in ["proposals", "audit"] {
            seen.push(api.get(&format!("/v1/{route}/{id}"), &api.agent).await.is(200));
        }
        api.get(&format!("/v1/intents/{id}?view=commitments"), &api.agent).await.is(403);
    }
    for path in ["/v1/intents", "/v1/proposals", "/v1/changes?after=0"] {
        seen.push(api.get(path, &api.agent).await.is(200));
    }
    api.get("/v1/budgets", &api.agent).await.is(403);
    for TestResponse { body, .. } in seen {
        assert!(!body.to_string().contains(PRIVATE) && body.get("budgets").is_none(), "{body}");
    }
}

#[tokio::test]
async fn an_auditor_can_compute_the_commitments_until_they_are_erased() {
    let (api, _) = open().await;
    let id = api.submit(refund("a", 120.0)).await;
    let path = format!("/v1/intents/{id}?view=commitments");
    let opened = api.get(&path, &api.auditor).await.is(200);
    let byte = |at: usize| u8::from_str_radix(&opened.text("salt")[2 * at..][..2], 16).unwrap();
    let salt = types::Salt(std::array::from_fn(byte));
    let encoded = STANDARD.decode(opened.body["lookups"][0]["encoded"].as_str().unwrap()).unwrap();
    let trail = shown(&api, &id).await["auditTrail"].as_array().unwrap().clone();
    let leaf = trail.iter().find(|row| row["event_type"] == "evidence_recorded").unwrap();
    let commitment = |name: &str| leaf["metadata"][name].as_str().unwrap().to_owned();
    assert_eq!(commitment("lookups_commitment"), salt.commit(&Digest::of(&encoded).0).to_string());
    let context = opened.text("context").as_bytes();
    assert_eq!(commitment("context_commitment"), salt.commit(context).to_string());

    act(&api, &id, "approve", &api.reviewer).await.is(200);
    let order = execute(&api, &id).await.is(201);
    let report = format!("/v1/executions/{}/report", order.text("execution_id"));
    api.post(&report, &api.agent, json!({ "status": "succeeded" })).await.is(200);
    act(&api, &id, "redact", &api.admin).await.is(200);
    let seen = shown(&api, &id).await;
    assert!(seen["context"].is_null() && seen["lookups"].is_null(), "{seen}");
    assert!(!seen.to_string().contains(PRIVATE), "{seen}");
    let erased = json!({
        "intent_id": id, "salt": null, "payload_hash": null, "context": null, "lookups": [],
    });
    assert_eq!(api.get(&path, &api.auditor).await.body, erased);
    let listed = &api.get("/v1/budgets", &api.auditor).await.is(200).body["budgets"][0];
    assert_eq!((&listed["key"], &listed["used"]), (&Value::Null, &json!("120")));
}

#[tokio::test]
async fn a_lookup_that_changes_the_verdict_after_the_approval_stops_the_run() {
    for (total, status) in [(170, 201), (110, 409)] {
        let (api, shop) = open().await;
        let id = api.submit(refund("a", 120.0)).await;
        act(&api, &id, "approve", &api.reviewer).await.is(200);
        shop.total.store(total, Ordering::SeqCst);
        let answer = execute(&api, &id).await.is(status);
        let seen = shown(&api, &id).await;
        let total_of = |reading: &str| seen[reading]["answers"][0]["value"]["total"].as_u64();
        let totals = (total_of("lookups"), total_of("lookups_before_run"));
        if status == 201 {
            assert_eq!(totals, (Some(180), Some(170)));
        } else {
            assert_eq!(answer.text("error"), "policy_changed");
            assert!(answer.text("message").contains("look-ups"), "{}", answer.body);
            assert_eq!((&seen["phase"], &seen["votes"]), (&json!("held"), &json!([])));
            assert_eq!(totals, (Some(110), None));
        }
    }
}

#[tokio::test]
async fn a_budget_that_is_used_up_while_an_intent_waits_asks_again() {
    let (api, _) = open().await;
    let id = api.submit(refund("a", 120.0)).await;
    api.submit(refund("a", 90.0)).await;
    let again = act(&api, &id, "approve", &api.reviewer).await.is(409);
    assert_eq!(again.text("error"), "policy_changed");
    assert!(again.text("message").contains("a budget"), "{}", again.body);
    let seen = json!({ "digest": again.text("approval_digest") });
    api.post(&format!("/v1/intents/{id}/approve"), &api.reviewer, seen).await.is(200);
}

#[tokio::test]
async fn a_batch_keeps_its_order_however_long_each_lookup_takes() {
    let (api, _) = open().await;
    let items = [("slow", 90.0), ("a", 500.0), ("slow", 90.0), ("a", 90.0)];
    let lines = items.map(|(order, amount)| refund(order, amount).to_string()).join("\n");
    let request = bearer(Request::post("/v1/intents/batch"), &api.agent).body(Body::from(lines));
    let answers = api.send(request).await.is(200).body.as_array().unwrap().clone();
    let phases: Vec<_> = answers.iter().map(|line| line["phase"].as_str().unwrap()).collect();
    assert_eq!(phases, ["allowed", "blocked", "held", "allowed"]);
    assert!(answers.is_sorted_by_key(|line| line["gate_index"].as_u64()));
    let seen = shown(&api, answers[3]["intentId"].as_str().unwrap()).await;
    assert_eq!(seen["context"]["reason"], "lost");
}

#[tokio::test]
async fn budgets_are_listed_in_pages() {
    let (api, _) = open().await;
    for order in ["a", "b", "c"] {
        api.submit(refund(order, 10.5)).await;
    }
    let first = api.get("/v1/budgets?gate=refunds&limit=2", &api.auditor).await.is(200);
    let rest = format!("/v1/budgets?budget=customer&limit=2&after={}", first.text("next"));
    let rest = api.get(&rest, &api.auditor).await.is(200);
    let rows = [&first, &rest].map(|page| page.body["budgets"].as_array().unwrap().clone());
    assert_eq!((rows[0].len(), rows[1].len(), &rest.body["next"]), (2, 1, &Value::Null));
    assert!(rows.concat().iter().all(|row| row["used"] == "10.5" && row["asked"].is_null()));
    for filter in ["gate=other", "budget=other"] {
        let none = api.get(&format!("/v1/budgets?{filter}"), &api.auditor).await.is(200);
        assert_eq!(none.body, json!({ "budgets": [], "next": null }));
    }
    assert_eq!(api.get("/v1/budgets?after=7", &api.auditor).await.is(400).text("field"), "after");
}

#[tokio::test]
async fn a_simulation_reads_lookups_only_for_the_policies_in_force() {
    let (api, shop) = open().await;
    api.submit(refund("a", 90.0)).await;
    for (amount, outcome) in [(60.0, "allow"), (60.0, "allow"), (61.0, "hold"), (181.0, "block")] {
        let got = api.post("/v1/policies/simulate", &api.agent, refund("a", amount)).await.is(200);
        assert_eq!(got.text("outcome"), outcome, "{amount}: {}", got.body);
    }
    let (reads, mut trial) = (shop.reads.load(Ordering::SeqCst), refund("a", 1.0));
    trial["policies"] = json!({ "refunds": REFUNDS });
    let got = api.post("/v1/policies/simulate", &api.reviewer, trial.clone()).await.is(200);
    assert_eq!((got.text("outcome"), shop.reads.load(Ordering::SeqCst)), ("hold", reads));
    assert!(got.text("note").contains("look-ups were not read"), "{}", got.body);
    let inputs = "gates:\n- name: g\n  resource: refund\n  policies:\n  - block_when: >-\n      \
        agent.name == 'rita' && context.reason == 'lost' &&\n      \
        now > timestamp('2020-01-01T00:00:00Z')\n";
    trial["policies"] = json!({ "inputs": inputs });
    let got = api.post("/v1/policies/simulate", &api.reviewer, trial).await.is(200);
    assert_eq!(got.text("outcome"), "block", "{}", got.body);
}

#[tokio::test]
async fn new_policies_warn_of_empty_totals_and_of_lookups_that_will_fail() {
    let (api, _) = open().await;
    let order = "      - hold_after: {resource: address, same: payload.order, within: 1h}\n";
    let query = "query: 'select $1', params: [payload.order]";
    let cases = [
        (REFUNDS.replace("max: 150", "max: 200"), None),
        (REFUNDS.replace("USD", "EUR"), Some("measure, currency or calendar")),
        (REFUNDS.replace("name: customer", "name: c"), Some("budget `c` is new and starts empty")),
        (format!("{REFUNDS}{order}"), Some("sees only intents for `address` from now on")),
        (REFUNDS.replace("shop", "shoq"), Some("there is no destination `shoq`")),
        (REFUNDS.replace("id: payload.order", query), Some("`query` needs postgres")),
    ];
    for (document, expected) in cases {
        let put = async |yaml: &str| {
            let set = json!({ "policies": { "refunds": yaml } });
            api.put("/v1/policies", &api.admin, set).await.is(200).body["warnings"].to_string()
        };
        put(REFUNDS).await;
        let warnings = put(&document).await;
        assert!(expected.map_or(warnings == "[]", |text| warnings.contains(text)), "{warnings}");
    }
}

#[tokio::test]
async fn the_condition_of_a_standing_approval_reads_lookups_of_its_own() {
    let (api, _) = open().await;
    let notes = "gates: [{name: notes, resource: note, policies: [{require_approval: always}]}]";
    let policies = json!({ "policies": { "refunds": REFUNDS, "notes": notes } });
    api.put("/v1/policies", &api.admin, policies).await.is(200);
    let note = |order: &str| json!({ "resource": "note", "payload": { "order": order } });
    let like = api.submit(note("A")).await;
    let new = json!({
        "like": like, "digest": shown(&api, &like).await["approval_digest"], "max_intents": 9,
        "until": api.log.leader_ms() + 3_600_000, "where": "lookup.order.total < 200",
    });
    api.post("/v1/standing-approvals", &api.reviewer, new).await.is(201);
    for (order, phase) in [("B", "allowed"), ("unknown", "held"), ("broken", "held")] {
        let id = api.submit(note(order)).await;
        assert_eq!(shown(&api, &id).await["phase"], phase, "{order}");
        if phase == "held" {
            act(&api, &id, "approve", &api.reviewer).await.is(200);
        }
        execute(&api, &id).await.is(201);
    }
}

#[tokio::test]
async fn the_bounds_of_a_standing_approval_are_checked_again_before_the_run() {
    let condition = json!({ "where": "lookup.order.total < 200" });
    let total = json!({ "total": { "sum": "lookup.order.total", "max": 999 } });
    let cases = [
        (json!({}), 500, "claimed"),
        (condition.clone(), 190, "claimed"),
        (condition, 500, "held"),
        (total.clone(), 180, "claimed"),
        (total, 190, "held"),
    ];
    for (mut grant, later_total, phase) in cases {
        let (api, shop) = open().await;
        let like = api.submit(refund("a", 101.0)).await;
        grant["digest"] = shown(&api, &like).await["approval_digest"].take();
        grant["like"] = like.into();
        grant["max_intents"] = 1.into();
        grant["until"] = (api.log.leader_ms() + 3_600_000).into();
        api.post("/v1/standing-approvals", &api.reviewer, grant.clone()).await.is(201);
        let id = api.submit(refund("b", 102.0)).await;
        assert_eq!(shown(&api, &id).await["phase"], "allowed", "{grant}");
        shop.total.store(later_total, Ordering::SeqCst);
        api.log.advance_ms(6_000);
        execute(&api, &id).await;
        assert_eq!(shown(&api, &id).await["phase"], phase, "{grant} at {later_total}");
    }
}
