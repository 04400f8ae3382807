//! Rules on trial, in backtests and in shadow mode. Both are compared with a second gate that
//! enforces the same rules on the same work.

mod backtests;
mod shadow;

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use serde_json::{Value, json};
use types::{Digest, LookupResult};

use crate::support::TestApi;

/// Time passes in these steps. No window is a multiple of it, so the real clock never matters.
const STEP_MS: u64 = 25 * 60_000;

const OPEN: &str =
    "gates: [{name: open, resource: '*', policies: [{require_approval_over: 100000}]}]";

/// Every kind of rule that depends on earlier intents.
const COUNTING: &str = "\
gates:
  - name: refunds
    resource: refund
    policies:
      - block_when: payload.amount > 95
      - require_approval_when: payload.amount > 80
      - budgets:
          - {name: hard, sum: payload.amount, max: 150, per: [payload.customer], within: 160m,
             over: block}
  - name: calls
    resource: call
    policies:
      - idempotency_key: {window_seconds: 3600, key: customer}
      - rate_limits: {per_agent_per_hour: 3, of: gate}
  - name: deploys
    resource: deploy
    policies:
      - require_earlier: {resource: staging, same: payload.customer, within: 160m}
      - hold_after: {resource: call, same: payload.customer, within: 60m}
      - budgets: [{name: spread, distinct: payload.customer, max: 3, within: 160m, over: block}]
";

/// The same gates in shadow mode.
fn in_shadow(gates: &str) -> String {
    gates.replace("\n    policies:", "\n    mode: shadow\n    policies:")
}

/// Numbers that follow from a seed.
struct Draws(u64);

impl Draws {
    fn below(&mut self, end: u8) -> u8 {
        self.0 += 1;
        Digest::of(&self.0.to_be_bytes()).0[0] % end
    }

    fn body(&mut self) -> Value {
        let resource = ["refund", "refund", "call", "staging", "deploy"][self.below(5) as usize];
        let payload = json!({ "customer": self.below(5), "amount": 1 + self.below(100) });
        json!({ "resource": resource, "payload": payload, "expiresIn": "110m" })
    }
}

/// A submit: the id of its intent unless it was a duplicate, and the outcome.
type Sent = (Option<String>, &'static str);

async fn send(api: &TestApi, body: Value) -> Sent {
    let answer = api.post("/v1/intents", &api.agent, body).await;
    if answer.status == 409 {
        return (None, "duplicate");
    }
    let outcome = match answer.text("phase") {
        "allowed" => "allow",
        "held" => "hold",
        _ => "block",
    };
    (Some(answer.text("intentId").to_owned()), outcome)
}

/// Asks for something that the intent's phase may not permit.
async fn attempt(api: &TestApi, id: &str, verb: &str, mut body: Value) -> u16 {
    let path = format!("/v1/intents/{id}");
    body["digest"] = api.get(&path, &api.reviewer).await.body["approval_digest"].clone();
    if verb == "approve" {
        body["repeat"] = json!(true);
    }
    api.post(&format!("{path}/{verb}"), &api.reviewer, body).await.status
}

/// The agent runs the intent if it may, and reports success, or a failure without effect.
async fn run(api: &TestApi, id: &str, succeeds: bool) {
    let order = api.post(&format!("/v1/intents/{id}/execute"), &api.agent, json!({})).await;
    let Some(execution) = order.body["executionId"].as_str().filter(|_| order.status < 300) else {
        return;
    };
    let report = match succeeds {
        true => json!({ "status": "succeeded" }),
        false => json!({ "status": "failed", "effect": "none" }),
    };
    api.post(&format!("/v1/executions/{execution}/report"), &api.agent, report).await.is(200);
}

async fn pass_time(api: &TestApi) {
    api.log.advance_ms(STEP_MS);
    api.tick().await;
}

/// Work in which people approve whatever is held at once.
async fn approving_all(api: &TestApi, seed: u64) -> Vec<Sent> {
    let (mut draws, mut all) = (Draws(seed << 32), Vec::new());
    for _ in 0..150 {
        let (id, outcome) = send(api, draws.body()).await;
        let (ending, waits) = (draws.below(4), draws.below(6) == 0);
        if let Some(id) = &id {
            if outcome == "hold" {
                assert_eq!(attempt(api, id, "approve", json!({})).await, 200);
            }
            if ending > 0 {
                run(api, id, ending > 1).await;
            }
        }
        if waits {
            pass_time(api).await;
        }
        all.push((id, outcome));
    }
    all
}

/// The outcomes of that work at a gate that enforces [`COUNTING`].
async fn enforced(seed: u64) -> Vec<&'static str> {
    let api = TestApi::policed(&[("open", OPEN), ("counting", COUNTING)]).await;
    let outcomes: Vec<_> = approving_all(&api, seed).await.into_iter().map(|sent| sent.1).collect();
    for outcome in ["allow", "hold", "duplicate", "block"] {
        assert!(outcomes.contains(&outcome), "the work never leads to {outcome}");
    }
    outcomes
}

/// The result, which is the last event.
async fn backtest(api: &TestApi, body: Value) -> Value {
    let answer = api.post("/v1/policies/backtest", &api.auditor, body).await.is(200);
    let events = answer.body.as_str().unwrap();
    let (_, data) =
        events.split_once("event: result\ndata: ").unwrap_or_else(|| panic!("{events}"));
    serde_json::from_str(data).unwrap()
}

const LOOKUP: &str = "lookups: {customer: {destination: crm, id: payload.customer}}";

/// A system in which every customer has the same limit, and the customer 0 cannot be read.
#[derive(Default)]
struct Crm {
    limit: AtomicU64,
    reads: AtomicU64,
}

async fn with_crm(documents: &[(&str, &str)]) -> (TestApi, Arc<Crm>) {
    let api = TestApi::policed(documents).await;
    let crm = "kind: http\nrequest: {url: 'https://crm.example/customers'}\n";
    api.put("/v1/destinations", &api.admin, json!({ "destinations": { "crm": crm } }))
        .await
        .is(200);
    let crm = Arc::new(Crm { limit: AtomicU64::new(50), ..Crm::default() });
    let read = crm.clone();
    api.answer_lookups(move |request| {
        read.reads.fetch_add(1, Ordering::SeqCst);
        let record = json!({ "limit": read.limit.load(Ordering::SeqCst) });
        match request.keys[0].as_str() {
            "0" => LookupResult::Failed("it is down".into()),
            _ => LookupResult::Found(record.to_string()),
        }
    });
    (api, crm)
}

fn refund(customer: u8, amount: u8) -> Value {
    json!({ "resource": "refund", "payload": { "customer": customer, "amount": amount } })
}

/// A gate for refunds with these rules.
fn refunds(rules: &str) -> String {
    format!("gates:\n  - name: refunds\n    resource: refund\n    policies: [{rules}]\n")
}
