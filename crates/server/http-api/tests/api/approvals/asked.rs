//! What the API shows of approvers from data and of confirmations.

use serde_json::{Value, json};

use crate::support::{TestApi, TestResponse};

const POLICY: &str = "gates:
- name: invoices
  resource: invoice
  policies:
  - require_approval: always
  - require_approvals:
      from: {by: payload.centres, table: {CC-1: ann, CC-2: bob}}
      fallback: controllers
- name: files
  resource: files
  policies:
  - require_approval_when: {if: 'true', owner_may_confirm: true}
";

/// Ids and keys. Ann owns the agent `bot`, and Cy is the only controller.
struct Scene {
    api: TestApi,
    ann: (String, String),
    bob: (String, String),
    cy: (String, String),
    bot: String,
}

impl Scene {
    async fn open() -> Self {
        let api = TestApi::open().await;
        let ann = api.register("ann", "reviewer").await;
        let bob = api.register("bob", "reviewer").await;
        let cy = api.register("cy", "reviewer").await;
        let bot = json!({ "name": "bot", "owner": "ann" });
        let bot = api.post("/v1/agents/register", &api.admin, bot).await.is(201);
        let members = json!({ "members": [cy.0] });
        api.put("/v1/groups/controllers", &api.admin, members).await.is(200);
        let policies = json!({ "policies": { "gates": POLICY } });
        api.put("/v1/policies", &api.admin, policies).await.is(200);
        Self { bot: bot.text("apiKey").into(), api, ann, bob, cy }
    }

    async fn read(&self, id: &str, key: &str) -> Value {
        self.api.get(&format!("/v1/intents/{id}"), key).await.is(200).body
    }

    async fn approve(&self, id: &str, key: &str) -> TestResponse {
        self.api.post(&format!("/v1/intents/{id}/approve"), key, json!({})).await.is(200)
    }

    async fn offered_to(&self, key: &str) -> Vec<Value> {
        let queue = self.api.get("/v1/queue/intents?mine=true", key).await.is(200).body;
        queue["intents"].as_array().unwrap().clone()
    }

    async fn backtest(&self) -> Value {
        let body = json!({ "policies": { "gates": format!("{POLICY}  - expires_after: 2h\n") } });
        let events = self.api.post("/v1/policies/backtest", &self.api.auditor, body).await.is(200);
        let (_, result) = events.body.as_str().unwrap().split_once("result\ndata: ").unwrap();
        serde_json::from_str(result).unwrap()
    }
}

fn invoice(centres: &[&str]) -> Value {
    json!({ "resource": "invoice", "payload": { "centres": centres } })
}

#[tokio::test]
async fn an_intent_shows_its_named_approvers_and_is_offered_only_to_them() {
    let scene = Scene::open().await;
    let Scene { api, ann, bob, cy, .. } = &scene;
    let (named, unknown) =
        (api.submit(invoice(&["CC-1"])).await, api.submit(invoice(&["CC-9"])).await);
    let intent = scene.read(&named, &bob.1).await;
    let people = json!([{ "agent_id": ann.0, "name": "ann" }]);
    let expected = json!({ "people": people, "groups": [], "fallback": false });
    assert_eq!(intent["approval"]["needs"][0]["named"], expected);
    assert_eq!(intent["why_not"], "You are not among the people whose approval is still needed.");
    assert_eq!(intent.get("owner_may_confirm"), None);
    let expected = json!({ "people": [], "groups": ["controllers"], "fallback": true });
    assert_eq!(scene.read(&unknown, &bob.1).await["approval"]["needs"][0]["named"], expected);
    for (key, expected) in [(&ann.1, vec![&named]), (&bob.1, vec![]), (&cy.1, vec![&unknown])] {
        let offered = scene.offered_to(key).await;
        assert_eq!(Vec::from_iter(offered.iter().map(|one| one["id"].as_str().unwrap())), expected);
    }
    let search = format!("/v1/audit/entries?intent={named}&kind=approvers_named");
    let entry = &api.get(&search, &api.auditor).await.is(200).body["entries"][0];
    assert_eq!(entry["names"][&ann.0], "ann");
}

#[tokio::test]
async fn a_simulation_counts_named_approvers_and_shows_them_to_reviewers() {
    let scene = Scene::open().await;
    let Scene { api, ann, .. } = &scene;
    let simulate = async |key: &str, intent: Value| {
        api.post("/v1/policies/simulate", key, intent).await.is(200).body
    };
    let both = simulate(&api.auditor, invoice(&["CC-1", "CC-2"])).await;
    let people = json!([{ "agent_id": ann.0, "name": "ann" }]);
    let first =
        json!({ "count": 1, "label": "ann", "people": people, "groups": [], "fallback": false });
    assert_eq!((&both["required_approvals"], &both["named_approvals"][0]), (&json!(2), &first));
    let for_agent = simulate(&api.agent, invoice(&["CC-1", "CC-2"])).await;
    assert_eq!(for_agent["required_approvals"], 2);
    assert_eq!((for_agent.get("named_approvals"), both.get("owner_may_confirm")), (None, None));
    let files = simulate(&scene.bot, json!({ "resource": "files" })).await;
    assert_eq!(files["owner_may_confirm"], true);
}

#[tokio::test]
async fn a_backtest_of_the_same_approvers_reports_no_change() {
    let scene = Scene::open().await;
    let approved = scene.api.submit(invoice(&["CC-1"])).await;
    scene.approve(&approved, &scene.ann.1).await;
    scene.api.submit(invoice(&["CC-1", "CC-2"])).await;
    let found = scene.backtest().await;
    assert_eq!((&found["judged"], &found["changed"]), (&json!(2), &json!(0)), "{found}");
    let waiting = &found["waiting"];
    assert_eq!((&waiting["judged"], &waiting["stopped"]), (&json!(2), &json!(0)), "{found}");
}

#[tokio::test]
async fn the_plan_of_an_undo_names_the_approvers_of_its_intents() {
    let scene = Scene::open().await;
    let Scene { api, bob, .. } = &scene;
    let id = api.submit(invoice(&["CC-2"])).await;
    scene.approve(&id, &bob.1).await;
    let order = api.post(&format!("/v1/intents/{id}/execute"), &api.agent, json!({})).await.is(201);
    let undo = json!({ "function": "pay", "before": 0, "after": 1 });
    let path = format!("/v1/executions/{}/report", order.text("execution_id"));
    api.post(&path, &api.agent, json!({ "status": "succeeded", "undo": undo })).await.is(200);
    let selection = json!({ "selection": { "resource": "invoice" } });
    let plan = api.post("/v1/undos/plan", &api.reviewer, selection).await.is(200).body;
    assert_eq!(plan["approver_groups"], json!([]));
    assert_eq!(plan["named_approvals"][0]["people"], json!([{ "agent_id": bob.0, "name": "bob" }]));
}

#[tokio::test]
async fn a_confirmation_is_shown_as_one_everywhere() {
    let scene = Scene::open().await;
    let Scene { api, ann, bob, bot, .. } = &scene;
    let files = |path: &str| json!({ "resource": "files", "payload": { "path": path } });
    let held = api.post("/v1/intents", bot, files("a")).await.is(200);
    let id = held.text("intent_id");
    assert_eq!(held.body["owner_may_confirm"], true);
    assert_eq!(scene.read(id, bot).await["owner_may_confirm"], true);
    for (key, expected) in [(&ann.1, Some(&json!(true))), (&bob.1, None)] {
        assert_eq!(scene.read(id, key).await["approval"].get("may_confirm"), expected);
        assert_eq!(scene.offered_to(key).await[0].get("may_confirm"), expected);
    }

    assert_eq!(scene.approve(id, &ann.1).await.body["confirmation"], true);
    let other = api.post("/v1/intents", bot, files("b")).await.is(200);
    assert_eq!(scene.approve(other.text("intent_id"), &bob.1).await.body.get("confirmation"), None);
    let intent = scene.read(id, bot).await;
    assert_eq!(intent.get("owner_may_confirm"), None);
    assert_eq!(intent["votes"][0]["confirmation"], true);
    assert_eq!(intent["approval_evidence"]["proof"]["confirmation"], true);
    let mut trail = intent["auditTrail"].as_array().unwrap().iter();
    let event = trail.find(|event| event["event_type"] == "confirmation_recorded").unwrap();
    assert_eq!(event["actor"], "ann");
    for (kind, count) in [("approval_vote_recorded", 0), ("approval_state_changed", 2)] {
        let search = format!("/v1/audit/entries?intent={id}&kind={kind}");
        assert_eq!(api.get(&search, &api.auditor).await.is(200).body["count"], count, "{kind}");
    }
    api.log.advance_ms(1_000);
    api.tick().await;
    let reviews = &api.get("/v1/statistics", &api.auditor).await.is(200).body["reviews"];
    assert_eq!((&reviews["approved"], &reviews["confirmed"]), (&json!(1), &json!(1)));
}

#[tokio::test]
async fn a_requester_who_is_not_the_owner_is_told_who_can_confirm() {
    let scene = Scene::open().await;
    let intent = json!({ "resource": "files", "on_behalf_of": "bob" });
    let held = scene.api.post("/v1/intents", &scene.bot, intent).await.is(200);
    let why_not = &scene.read(held.text("intent_id"), &scene.bob.1).await["why_not"];
    assert!(
        why_not.as_str().unwrap().starts_with("Only the agent's owner can confirm"),
        "{why_not}"
    );
    assert!(scene.offered_to(&scene.bob.1).await.is_empty());
}

const WITH_FINANCE: &str = "gates:
- name: invoices
  resource: invoice
  policies:
  - require_approval: always
  - require_approvals:
      all_of:
      - from: {by: payload.centres, table: {CC-1: ann, CC-2: bob, CC-3: dee}}
        fallback: controllers
      - {group: finance, count: 1}
";

impl Scene {
    /// Ann is the only member of `finance`.
    async fn with_finance() -> Self {
        let scene = Self::open().await;
        let api = &scene.api;
        api.put("/v1/groups/finance", &api.admin, json!({ "members": [scene.ann.0] }))
            .await
            .is(200);
        let policies = json!({ "policies": { "gates": WITH_FINANCE } });
        api.put("/v1/policies", &api.admin, policies).await.is(200);
        scene
    }

    /// Whose approvals an intent needs.
    async fn asked_for(&self, id: &str) -> Vec<String> {
        let intent = self.read(id, &self.api.admin).await;
        let needs = intent["approval"]["needs"].as_array().unwrap();
        needs.iter().map(|need| need["group"].as_str().unwrap().into()).collect()
    }
}

#[tokio::test]
async fn the_fallback_group_replaces_a_named_person_who_is_needed_for_another_entry() {
    let scene = Scene::with_finance().await;
    let Scene { api, ann, bob, cy, .. } = &scene;
    let id = api.submit(invoice(&["CC-1", "CC-2"])).await;
    assert_eq!(scene.asked_for(&id).await, ["bob", "controllers", "finance"]);
    assert_eq!(scene.read(&id, &api.admin).await.get("too_few_approvers"), None);
    for (key, phase) in [(&ann.1, "held"), (&bob.1, "held"), (&cy.1, "allowed")] {
        scene.approve(&id, key).await;
        assert_eq!(scene.read(&id, &api.admin).await["phase"], phase);
    }
}

#[tokio::test]
async fn a_named_person_stays_if_the_fallback_group_cannot_help() {
    let scene = Scene::with_finance().await;
    let Scene { api, ann, .. } = &scene;
    api.put("/v1/groups/controllers", &api.admin, json!({ "members": [ann.0] })).await.is(200);
    let id = api.submit(invoice(&["CC-1"])).await;
    assert_eq!(scene.asked_for(&id).await, ["ann", "finance"]);
    let few = json!({ "needed": 2, "possible": 1 });
    assert_eq!(scene.read(&id, &api.admin).await["too_few_approvers"], few);
}

#[tokio::test]
async fn names_follow_the_accounts_at_once() {
    let scene = Scene::with_finance().await;
    let api = &scene.api;
    let asked = async || scene.asked_for(&api.submit(invoice(&["CC-3"])).await).await;
    assert_eq!(asked().await, ["controllers", "finance"]);
    let (dee, _) = api.register("dee", "reviewer").await;
    assert_eq!(asked().await, ["dee", "finance"]);
    api.post(&format!("/v1/agents/{dee}/suspend"), &api.admin, json!({})).await.is(200);
    assert_eq!(asked().await, ["controllers", "finance"]);
}
