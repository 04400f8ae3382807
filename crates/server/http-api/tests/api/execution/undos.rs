//! What the gate shows of an undo that a restore or a new rule has interrupted.

use gate::undo::{Course, Plan};
use ledger::forms::{Command, Reply};
use ledger::query;
use serde_json::{Value, json};
use types::NamespaceId;

use crate::archiver::restore_cluster;
use crate::audit::signed::reply_to;
use crate::support::{BASIC, TestApi, TestResponse, basic};

/// Makes a call that can be undone, and returns its id.
async fn call(api: &TestApi) -> String {
    let mut body = basic(1);
    body["payload"] = json!({ "id": 1 });
    let id = api.submit(body).await;
    let order = api.post(&format!("/v1/intents/{id}/execute"), &api.agent, json!({})).await.is(201);
    let states = json!({ "function": "import", "before": 0, "after": 1 });
    let path = format!("/v1/executions/{}/report", order.text("execution_id"));
    api.post(&path, &api.agent, json!({ "status": "succeeded", "undo": states })).await.is(200);
    id
}

fn selection() -> Value {
    json!({ "resource": "crm.import" })
}

async fn plan(api: &TestApi) -> TestResponse {
    api.post("/v1/undos/plan", &api.reviewer, json!({ "selection": selection() })).await.is(200)
}

async fn approved_undo(api: &TestApi) -> String {
    let body = json!({ "selection": selection(), "digest": plan(api).await.text("digest") });
    let undo = api.post("/v1/undos", &api.reviewer, body).await;
    let (id, vote) = (undo.text("intent_id"), json!({ "digest": undo.text("approval_digest") }));
    api.post(&format!("/v1/intents/{id}/approve"), &api.reviewer, vote).await.is(200);
    id.into()
}

#[tokio::test]
async fn after_a_restore_its_writes_count_as_undone_unless_a_reviewer_finds_no_effect() {
    let cases = [
        (json!({ "outcome": "succeeded", "reason": "checked" }), true),
        (json!({ "outcome": "failed", "reason": "not checked" }), true),
        (json!({ "outcome": "failed", "effect": "none", "reason": "checked" }), false),
    ];
    for (resolution, may_have_run) in cases {
        let api = TestApi::policed(&[("basic", BASIC)]).await;
        let (call, undo) = (call(&api).await, approved_undo(&api).await);
        let read = async |path: String| api.get(&path, &api.reviewer).await.is(200).body;
        let is_undone = async || read(format!("/v1/intents/{call}")).await["undone_by"] == *undo;
        let step = async || read(format!("/v1/undos/{undo}")).await["rest"][0].take();
        assert!(!is_undone().await);

        restore_cluster(&api, &"d".repeat(32)).await;
        assert_eq!(reply_to(&api, Command::DoubtAll).await, Reply::Ticked { more: false });
        assert!(is_undone().await);
        for item in [step().await, plan(&api).await.body["items"][0].take()] {
            assert_eq!(item["state"], "in_doubt");
            let advice = item["reason"].as_str().unwrap();
            assert!(advice.contains("resolve") && advice.contains(&undo), "{advice}");
        }

        api.post(&format!("/v1/intents/{undo}/resolve"), &api.reviewer, resolution).await.is(200);
        assert_eq!(is_undone().await, may_have_run);
        assert_eq!(step().await["reason"].as_str().unwrap().contains("may have run"), may_have_run);
        assert_eq!(plan(&api).await.body["counts"], json!({ "pending": 1 }));
    }
}

#[tokio::test]
async fn step_that_is_blocked_at_its_claim_names_the_look_up() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    call(&api).await;
    let (namespace, undo) = (NamespaceId::DEFAULT, approved_undo(&api).await.parse().unwrap());
    let head = query::head(&api.log.state.read().rows, namespace, undo).unwrap().unwrap();
    let plan = Plan::read(&api.log.state.read().rows, namespace, &head).unwrap().unwrap();
    api.gate.advance_undo(namespace, undo, &mut Course::new(plan)).await.unwrap();

    let locks = "lookups: {lock: {destination: absent, path: /lock}}\n\
        gates: [{name: locks, resource: crm.import, policies: [block_when: lookup.lock.on]}]";
    let policies = json!({ "policies": { "basic": BASIC, "locks": locks } });
    api.put("/v1/policies", &api.admin, policies).await.is(200);
    let claim = json!({ "destinations": ["crm.import"], "restores": ["import"] });
    api.post("/v1/executions/claim", &api.admin, claim).await.is(204);

    let item = api.get(&format!("/v1/undos/{undo}"), &api.reviewer).await.body["rest"][0].take();
    assert!(item["reason"].as_str().unwrap().contains("`lock`"), "{item}");
    let path = format!("/v1/intents/{}", item["step_id"].as_str().unwrap());
    assert_eq!(api.get(&path, &api.reviewer).await.body["block_reason"], item["reason"]);
}
