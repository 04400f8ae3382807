//! What open intents say that they wait for, and who is told when that changes.

use ledger::forms::intents::WaitingFor;
use serde_json::{Value, json};
use types::LogTime;

use crate::support::TestApi;

const POLICY: &str = "gates:
- name: purchases
  resource: purchase
  policies:
  - require_approval: always
  - require_approvals: {group: finance, count: 1}
- name: invoices
  resource: invoice
  policies:
  - require_approval: always
  - require_approvals: {from: {by: payload.centre, table: {CC-1: ann}}, fallback: finance}
- name: refunds
  resource: refund
  policies:
  - require_approval: always
  - block_when: payload.amount < 0
  - budgets: [{name: daily, sum: payload.amount, max: 100, within: 10m, over: block}]
";

/// Ann is the only member of `finance`, and one channel hears of every hold.
struct Scene {
    api: TestApi,
    ann: (String, String),
}

impl Scene {
    async fn open() -> Self {
        let api = TestApi::open().await;
        let scene = Self { ann: api.register("ann", "reviewer").await, api };
        let api = &scene.api;
        scene.finance(&[&scene.ann.0]).await;
        let policies = json!({ "policies": { "gates": POLICY } });
        api.put("/v1/policies", &api.admin, policies).await.is(200);
        let chat = "{kind: webhook, url: 'https://chat.example', events: [held]}";
        api.put("/v1/channels", &api.admin, json!({ "channels": { "chat": chat } })).await.is(200);
        scene
    }

    async fn finance(&self, members: &[&str]) {
        let group = json!({ "members": members });
        self.api.put("/v1/groups/finance", &self.api.admin, group).await.is(200);
    }

    async fn submit(&self, resource: &str, payload: Value) -> String {
        self.api.submit(json!({ "resource": resource, "payload": payload })).await
    }

    async fn act(&self, id: &str, verb: &str, key: &str) -> u16 {
        let answer = self.api.post(&format!("/v1/intents/{id}/{verb}"), key, json!({})).await;
        answer.status
    }

    async fn waiting_for(&self, id: &str, key: &str) -> Value {
        let read = async |view: &str| {
            let path = format!("/v1/intents/{id}?view={view}");
            self.api.get(&path, key).await.is(200).body["waiting_for"].clone()
        };
        let full = read("full").await;
        assert_eq!(read("status").await, full);
        full
    }

    /// The kind and the cause.
    async fn state(&self, id: &str) -> String {
        let waiting = self.waiting_for(id, &self.api.admin).await;
        let words = ["kind", "cause"].map(|name| waiting[name].as_str());
        Vec::from_iter(words.into_iter().flatten()).join(" ")
    }

    async fn queued(&self, kinds: &str) -> Vec<String> {
        let path = format!("/v1/queue/intents?waiting_for={kinds}");
        let queue = self.api.get(&path, &self.api.admin).await.is(200).body;
        let intents = queue["intents"].as_array().unwrap();
        intents.iter().map(|one| one["id"].as_str().unwrap().into()).collect()
    }

    /// The number of notifications after two sweeps, and what the last one would say now.
    async fn notified(&self) -> (usize, &'static str) {
        let gate = &self.api.gate;
        for _ in 0..2 {
            gate.sweep().await.unwrap();
        }
        let due = gate.deliveries_due(LogTime(0), 100).unwrap();
        let (_, namespace, last) = *due.last().unwrap();
        let said = gate.dispatch(namespace, last).unwrap().unwrap().intent.waiting_for;
        (due.len(), said.as_ref().map_or("", WaitingFor::kind))
    }
}

#[tokio::test]
async fn an_intent_names_each_thing_that_it_waits_for_until_it_ends() {
    let scene = Scene::open().await;
    let Scene { api, ann } = &scene;
    let id = scene.submit("purchase", json!({})).await;
    assert_eq!(scene.waiting_for(&id, &api.admin).await["approvers"], json!(["finance"]));
    let for_agent = json!({ "kind": "people", "message": "It is awaiting approval." });
    assert_eq!(scene.waiting_for(&id, &api.agent).await, for_agent);
    scene.act(&id, "approve", &ann.1).await;
    assert_eq!(scene.state(&id).await, "caller");

    let intent = api.get(&format!("/v1/intents/{id}"), &api.admin).await.is(200);
    let agent = intent.text("sender_agent_id");
    for (verb, expected) in [("suspend", "suspended_agent"), ("resume", "caller")] {
        api.post(&format!("/v1/agents/{agent}/{verb}"), &api.admin, json!({})).await.is(200);
        assert_eq!(scene.state(&id).await, expected);
    }
    assert_eq!(scene.act(&id, "execute", &api.agent).await, 201);
    assert_eq!(scene.state(&id).await, "caller");
    api.log.advance_ms(types::limits::ORDER_MS + 1);
    api.tick().await;
    assert_eq!(scene.state(&id).await, "resolution");

    let other = scene.submit("purchase", json!({ "other": true })).await;
    api.post(&format!("/v1/agents/{agent}/revoke"), &api.admin, json!({})).await.is(200);
    assert_eq!(scene.state(&other).await, "nobody agent_revoked");
    assert_eq!(scene.act(&other, "cancel", &api.admin).await, 200);
    assert_eq!(scene.state(&other).await, "");
}

#[tokio::test]
async fn channels_learn_once_that_nobody_can_approve_and_that_somebody_can_again() {
    let scene = Scene::open().await;
    let Scene { api, ann } = &scene;
    let bob = api.register("bob", "reviewer").await;
    api.log.advance_ms(1_000);
    let id = scene.submit("purchase", json!({})).await;
    assert_eq!(scene.notified().await, (1, "people"));
    assert_eq!((scene.queued("people").await.len(), scene.queued("nobody").await.len()), (1, 0));

    api.post(&format!("/v1/agents/{}/revoke", ann.0), &api.admin, json!({})).await.is(200);
    assert_eq!(scene.state(&id).await, "nobody too_few_approvers");
    assert_eq!(scene.notified().await, (2, "nobody"));
    assert_eq!(scene.queued("people").await, [""; 0]);
    assert_eq!(scene.queued("read,nobody").await, [id.as_str()]);
    assert_eq!(api.gate.sweep().await.unwrap().counts["nobody"], 1);

    // The admin could have kept this key, and so cannot use it to join the group.
    let cleo = api.register("cleo", "reviewer").await;
    scene.finance(&[&cleo.0]).await;
    assert_eq!(scene.queued("people").await, [""; 0]);
    assert_eq!(scene.act(&id, "approve", &cleo.1).await, 403);
    scene.finance(&[&bob.0]).await;
    assert_eq!(scene.queued("people").await, [id.as_str()]);
    assert_eq!(scene.notified().await, (3, "people"));
    scene.act(&id, "approve", &bob.1).await;
    assert_eq!(scene.state(&id).await, "caller");
    let kinds = "approval_impossible,approval_requested_again";
    let entries = api.get(&format!("/v1/audit/entries?kind={kinds}"), &api.auditor).await.is(200);
    assert_eq!(entries.body["entries"].as_array().unwrap().len(), 2);
    api.get("/v1/queue?waiting_for=freeze", &api.admin).await.is(400);
}

#[tokio::test]
async fn a_hold_that_nobody_can_approve_from_the_start_gets_one_notification() {
    let scene = Scene::open().await;
    let request = json!({ "resource": "purchase", "payload": {}, "on_behalf_of": "ann" });
    let held = scene.api.post("/v1/intents", &scene.api.agent, request).await.is(200);
    assert_eq!(held.body["waiting_for"]["cause"], "too_few_approvers");
    assert_eq!(scene.notified().await, (1, "nobody"));
}

#[tokio::test]
async fn a_new_delegate_of_a_named_approver_is_notified() {
    let scene = Scene::open().await;
    let Scene { api, ann } = &scene;
    let (bob, _) = api.register("bob", "reviewer").await;
    scene.submit("invoice", json!({ "centre": "CC-1" })).await;
    api.log.advance_ms(1_000);
    let until = api.log.leader_ms() + 3_600_000;
    for (resource, notifications) in [("refund", 1), ("invoice", 2)] {
        let delegation = json!({ "to": bob, "resources": [resource], "until": until });
        api.post("/v1/delegations", &ann.1, delegation).await.is(201);
        assert_eq!(scene.notified().await, (notifications, "people"));
    }
}

#[tokio::test]
async fn a_full_budget_leaves_an_intent_to_nobody_until_it_fits() {
    let scene = Scene::open().await;
    let first = scene.submit("refund", json!({ "amount": 80 })).await;
    let second = scene.submit("refund", json!({ "amount": 70 })).await;
    assert_eq!(scene.queued("people").await.len(), 2);
    scene.act(&first, "approve", &scene.ann.1).await;
    assert_eq!(scene.state(&second).await, "nobody limit_reached");
    assert_eq!(scene.queued("nobody").await, [second.as_str()]);
    assert_eq!(scene.notified().await, (3, "nobody"));
    let edited = json!({ "policies": { "gates": POLICY.replace("amount < 0", "amount < 1") } });
    scene.api.put("/v1/policies", &scene.api.admin, edited).await.is(200);
    assert_eq!(scene.state(&second).await, "nobody limit_reached");
    scene.api.log.advance_ms(11 * 60_000);
    scene.api.tick().await;
    assert_eq!(scene.state(&second).await, "people");
    assert_eq!(scene.act(&second, "approve", &scene.ann.1).await, 200);
}

#[tokio::test]
async fn an_unchecked_block_leaves_an_intent_to_nobody_until_the_rule_is_repaired() {
    let scene = Scene::open().await;
    let api = &scene.api;
    let id = scene.submit("refund", json!({ "amount": "many" })).await;
    assert_eq!(scene.state(&id).await, "nobody block_unchecked");
    let repaired =
        "gates: [{name: refunds, resource: refund, policies: [require_approval: always]}]";
    api.put("/v1/policies", &api.admin, json!({ "policies": { "gates": repaired } })).await.is(200);
    assert_eq!(scene.state(&id).await, "people");
    // The first approval has it judged again, and the second one names what the reviewer then sees.
    scene.act(&id, "approve", &scene.ann.1).await;
    let intent = api.get(&format!("/v1/intents/{id}"), &scene.ann.1).await.is(200);
    let seen = json!({ "digest": intent.text("approval_digest") });
    api.post(&format!("/v1/intents/{id}/approve"), &scene.ann.1, seen).await.is(200);
    assert_eq!(scene.state(&id).await, "caller");
}
