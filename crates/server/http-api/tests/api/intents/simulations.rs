//! Simulating and then submitting agree, except for what the simulation says that it left out.
//!
//! Each seed generates a gate and a history. Every difference between the two answers is traced to
//! the check that caused it, so listing a check excuses nothing else.

use std::collections::BTreeSet;

use serde_json::{Value, json};
use types::{Digest, LookupResult};

use crate::archiver::restore_cluster;
use crate::support::{TestApi, TestResponse};

const SEEDS: u64 = 40;
const SUBMITS: usize = 30;

/// No window is a multiple of this, so the real clock never matters.
const STEP_MS: u64 = 7 * 60_000;

const RULES: [&str; 12] = [
    "{require_approval: always}",
    "{require_approval_when: payload.amount > 40}",
    "{require_approvals: 2}",
    "{require_approval_if_clears: {over: 0}}",
    "{block_when: payload.amount > 90}",
    "{block_when: payload.amount > lookup.customer.limit}",
    "{idempotency_key: {window_seconds: 1800, key: id}}",
    "{rate_limits: {per_agent_per_hour: 3, of: gate}}",
    "{budgets: [{name: soft, sum: payload.amount, max: 150, within: 1h}]}",
    "{budgets: [{name: hard, sum: payload.amount, max: 250, within: 1h, over: block}]}",
    "{hold_after: {resource: other, same: payload.id, within: 1h}}",
    "{require_earlier: {resource: other, same: payload.id, within: 1h}}",
];

const LOOKUPS: &str = "lookups: {customer: {destination: crm, path: '/{payload.id}'}}";
const CRM: &str = "{kind: http, url: 'https://crm.example', read_only: true}";
const WITH_PREVIEWS: &str =
    "{kind: rest, read: &at {url: 'https://crm.example/{{ record.id }}'}, write: *at}";

/// Reasons that repeat what a failed rule means for reviewers, and decide nothing.
const NOTICES: [&str; 2] = ["block_unchecked", "lookup_retrying"];

#[tokio::test]
async fn simulation_differs_from_submit_only_by_checks_that_it_lists() {
    let (mut causes, mut agreed) = (BTreeSet::new(), BTreeSet::new());
    for seed in 0..SEEDS {
        let mut scene = Scene::generate(seed).await;
        for _ in 0..SUBMITS {
            let (key, body) = (scene.key(), scene.body());
            let simulated = scene.api.post("/v1/policies/simulate", &key, body.clone()).await;
            let simulated = simulated.is(200);
            let submitted = scene.api.post("/v1/intents", &key, body.clone()).await;
            let case = format!("seed {seed}: {body}\n{}\n{}", simulated.body, submitted.body);
            let found = differences(&simulated, &submitted, &case);
            let listed = simulated.body["not_consulted"].as_array().unwrap();
            // An agent is not told whether a gate covers a resource that it may not use.
            let hides_coverage = listed.contains(&json!("rules"));
            for check in found.iter().filter(|check| !(hides_coverage && **check == "coverage")) {
                assert!(listed.contains(&json!(check)), "`{check}` is not listed at {case}");
            }
            if found.is_empty() {
                assert_same_verdict(&simulated, &submitted, &case);
                agreed.insert(simulated.text("outcome").to_owned());
            }
            causes.extend(found);
            scene.go_on(&submitted).await;
        }
    }
    assert_eq!(Vec::from_iter(agreed), ["allow", "block", "hold"]);
    let expected = "agent_scope coverage idempotency_keys precaution preview quotas rates \
                    standing_approvals windows";
    assert_eq!(Vec::from_iter(causes).join(" "), expected, "the generator misses a check");
}

/// The checks that made the submit differ. Panics at a difference that no check explains.
fn differences(
    simulated: &TestResponse,
    submitted: &TestResponse,
    case: &str,
) -> Vec<&'static str> {
    match submitted.status {
        200 => {}
        400 if submitted.text("message").contains("a gate that covers") => return vec!["coverage"],
        409 if submitted.body["gate"].is_null() => return vec!["idempotency_keys"],
        409 => return vec!["windows"],
        429 => return vec!["quotas"],
        status => panic!("status {status} at {case}"),
    }
    let (before, after) = (reasons(simulated), reasons(submitted));
    let check = |reason: &&Value| match reason["rule"].as_str().unwrap() {
        "destination_not_allowed" => "agent_scope",
        "rate_limits" => "rates",
        "idempotency_key" => "windows",
        "unknown_windows" => "precaution",
        "preview_pending" => "preview",
        "standing_approval" => "standing_approvals",
        rule => panic!("only the submit has `{rule}` at {case}"),
    };
    let found: Vec<_> = after.iter().filter(|one| !before.contains(one)).map(check).collect();
    // No rule judges a submit outside its agent's scope.
    if !found.contains(&"agent_scope") {
        let kept: Vec<_> = after.into_iter().filter(|one| before.contains(one)).collect();
        assert_eq!(kept, before, "{case}");
    }
    found
}

fn reasons(answer: &TestResponse) -> Vec<&Value> {
    let all = answer.body["reasons"].as_array().unwrap().iter();
    all.filter(|reason| !NOTICES.iter().any(|rule| reason["rule"] == *rule)).collect()
}

fn assert_same_verdict(simulated: &TestResponse, submitted: &TestResponse, case: &str) {
    for field in ["phase", "status", "record_count", "risk_level"] {
        assert_eq!(simulated.body[field], submitted.body[field], "{field} at {case}");
    }
    if simulated.text("phase") == "held" {
        let required = &submitted.body["required_approvals"];
        assert_eq!(&simulated.body["required_approvals"], required, "{case}");
    }
}

/// A generated gate, with the keys that submit to it.
struct Scene {
    api: TestApi,
    keys: Vec<String>,
    is_restored: bool,
    draws: u64,
}

impl Scene {
    async fn generate(seed: u64) -> Self {
        let api = TestApi::open().await;
        let mut scene = Self { api, keys: Vec::new(), is_restored: false, draws: seed << 32 };
        let mut policy = format!("{LOOKUPS}\ngates:\n");
        for (name, other) in [("refund", "contact"), ("contact", "refund")] {
            let rules: Vec<_> = RULES.into_iter().filter(|_| scene.one_in(4)).collect();
            let rules = [&["{require_approval_over: 100}"], &rules[..]].concat().join(", ");
            let rules = rules.replace("other", other);
            policy += &format!("- {{name: {name}, resource: {name}, policies: [{rules}]}}\n");
        }
        if scene.one_in(8) {
            policy += "gate: {quotas: {per_agent: {intents_per_day: 8}}}\n";
        }
        let mut destinations = json!({ "crm": CRM });
        if scene.one_in(2) {
            destinations["contact"] = WITH_PREVIEWS.into();
        }
        let api = &scene.api;
        api.register("second", "reviewer").await;
        api.put("/v1/destinations", &api.admin, json!({ "destinations": destinations }))
            .await
            .is(200);
        api.put("/v1/policies", &api.admin, json!({ "policies": { "p": policy } })).await.is(200);
        api.answer_lookups(|request| match request.keys[0].as_str() {
            "0" => LookupResult::Failed("status 503".into()),
            _ => LookupResult::Found(json!({ "limit": 70 }).to_string()),
        });
        scene.keys = vec![api.agent.clone(); 4];
        // An admin may read all, so only its submits are checked against its scope.
        for role in ["agent", "admin"] {
            let name = format!("narrow-{role}");
            let body = json!({ "name": name, "role": role, "allowed_destinations": ["refund"] });
            let registered = api.post("/v1/agents/register", &api.admin, body).await.is(201);
            scene.keys.push(registered.text("apiKey").into());
        }
        scene
    }

    fn key(&mut self) -> String {
        let at = self.below(self.keys.len());
        self.keys[at].clone()
    }

    fn body(&mut self) -> Value {
        let spelling = if self.one_in(3) { "destination" } else { "resource" };
        let resource = ["refund", "refund", "contact", "contact", "nothing.here"][self.below(5)];
        let phone = if self.one_in(4) { "" } else { "555" };
        let payload = json!({ "id": self.below(6), "amount": 1 + self.below(100), "phone": phone });
        let mut body = json!({ spelling: resource, "payload": payload });
        if self.one_in(5) {
            body["idempotency_key"] = format!("key-{}", self.below(3)).into();
        }
        body
    }

    /// Lets something happen before the next submit. A reviewer's request may be refused.
    async fn go_on(&mut self, submitted: &TestResponse) {
        let (id, event) = (submitted.text("intentId"), self.below(40));
        let api = &self.api;
        match event {
            0 if !self.is_restored => {
                restore_cluster(api, &"d".repeat(32)).await;
                self.is_restored = true;
            }
            1..=8 => api.log.advance_ms(STEP_MS),
            9..=30 if submitted.text("phase") == "held" => {
                let intent = api.get(&format!("/v1/intents/{id}"), &api.reviewer).await.is(200);
                let mut body = json!({ "digest": intent.text("approval_digest") });
                let mut path = format!("/v1/intents/{id}/approve");
                if event > 15 {
                    path = "/v1/standing-approvals".into();
                    (body["like"], body["max_intents"]) = (id.into(), 3.into());
                    body["until"] = (api.log.leader_ms() + 3_600_000).into();
                }
                api.post(&path, &api.reviewer, body).await;
            }
            _ => {}
        }
    }

    fn one_in(&mut self, count: usize) -> bool {
        self.below(count) == 0
    }

    fn below(&mut self, end: usize) -> usize {
        self.draws += 1;
        usize::from(Digest::of(&self.draws.to_be_bytes()).0[0]) % end
    }
}
