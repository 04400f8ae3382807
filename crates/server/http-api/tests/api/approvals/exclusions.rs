//! People who had a hand in an intent do not approve it, and its detail says so beforehand.

use serde_json::{Value, json};

use crate::admin::settings::put_yaml;
use crate::support::{TestApi, TestResponse};

const HOLD: &str = "{require_approval: always}";
const NO_REVISER: &str = "{reviser_may_approve: false}";

async fn apply(api: &TestApi, rules: &str) {
    let gates = format!("gates: [{{name: g, resource: refund, policies: [{HOLD}, {rules}]}}]");
    api.put("/v1/policies", &api.admin, json!({ "policies": { "gates": gates } })).await.is(200);
}

async fn held(api: &TestApi) -> String {
    let payload = json!({ "amount": 600 });
    let body = json!({ "resource": "refund", "payload": payload, "estimated_value_usd": 600 });
    api.submit(body).await
}

async fn detail(api: &TestApi, id: &str, key: &str) -> Value {
    api.get(&format!("/v1/intents/{id}"), key).await.is(200).body
}

async fn act(api: &TestApi, key: &str, (verb, id): (&str, &str), mut body: Value) -> TestResponse {
    body["digest"] = detail(api, id, key).await["approval_digest"].take();
    api.post(&format!("/v1/intents/{id}/{verb}"), key, body).await
}

async fn revise(api: &TestApi, key: &str, id: &str, amount: u64) {
    act(api, key, ("revise", id), json!({ "payload": { "amount": amount } })).await.is(200);
}

/// The phase after an approval, or the code of its refusal. The detail must have predicted it,
/// unless the approval makes the gate judge the intent again.
async fn approve(api: &TestApi, key: &str, id: &str) -> String {
    let before = detail(api, id, key).await;
    let got = act(api, key, ("approve", id), json!({})).await;
    let said = got.text(if got.status == 200 { "phase" } else { "error" }).to_owned();
    if said != "policy_changed" {
        assert_eq!(before["you_may_approve"], got.status == 200, "{said}");
        assert_eq!(before["why_not"].is_null(), got.status == 200, "{said}");
    }
    said
}

async fn group(api: &TestApi, key: &str, members: &[&str]) {
    let got = api.put("/v1/groups/security", key, json!({ "members": members })).await;
    assert!(got.status < 300, "{}", got.body);
}

#[tokio::test]
async fn every_reviser_is_refused_on_every_path() {
    let api = TestApi::open().await;
    apply(&api, NO_REVISER).await;
    let ann = api.register("Ann", "reviewer").await.1;
    let bob = api.register("bob", "reviewer").await.1;
    let twin = json!({ "name": "laptop", "role": "reviewer", "owner": "ANN" });
    let twin = api.post("/v1/agents/register", &api.admin, twin).await.is(201);
    let id = held(&api).await;
    let link_path = format!("/v1/intents/{id}/approval-link");
    let link = api.post(&link_path, &ann, json!({})).await.is(200);
    revise(&api, &ann, &id, 60_000).await;
    revise(&api, &api.reviewer, &id, 59_000).await;
    for key in [&ann, &api.reviewer, twin.text("apiKey")] {
        assert_eq!(approve(&api, key, &id).await, "self_approval");
    }
    let seen = detail(&api, &id, &ann).await;
    assert!(seen["why_not"].as_str().unwrap().starts_with("You revised this intent"));
    assert_eq!(seen["estimated_value_usd"], Value::Null);

    let digest = &seen["approval_digest"];
    let by_link = format!("{}/approve", link.text("path"));
    api.post(&by_link, "", json!({ "digest": digest })).await.is(403);
    api.post(&link_path, &api.reviewer, json!({})).await.is(403);
    let many = json!({ "decision": "approve", "intents": [{ "id": id, "digest": digest }] });
    let many = api.post("/v1/decisions", &ann, many).await.is(409);
    assert_eq!(many.body["changed"][0]["code"], "self_approval");
    assert_eq!(approve(&api, &bob, &id).await, "allowed");
}

#[tokio::test]
async fn a_reviser_approves_by_default_and_until_policy_forbids_it() {
    let api = TestApi::open().await;
    apply(&api, "{require_approvals: 1}").await;
    let (first, second) = (held(&api).await, held(&api).await);
    revise(&api, &api.reviewer, &first, 1).await;
    revise(&api, &api.reviewer, &second, 2).await;
    assert_eq!(approve(&api, &api.reviewer, &first).await, "allowed");
    apply(&api, NO_REVISER).await;
    assert_eq!(approve(&api, &api.reviewer, &second).await, "policy_changed");
    assert_eq!(approve(&api, &api.reviewer, &second).await, "self_approval");
}

#[tokio::test]
async fn an_admin_who_lowers_the_rule_does_not_count() {
    let security = "{require_approvals: {group: security, count: 2}}";
    // The rule before, and whether a revision is what brings the lower one into force.
    let cases = [(security, false), (security, true), ("{require_approvals: 2}", true)];
    for (before, revises) in cases.into_iter().chain([(NO_REVISER, true)]) {
        let api = TestApi::open().await;
        let (ann, bob) = (api.register("a", "reviewer").await, api.register("b", "reviewer").await);
        group(&api, &api.admin, &[&ann.0, &bob.0]).await;
        apply(&api, before).await;
        api.log.advance_ms(1_000);
        let id = held(&api).await;
        apply(&api, "{require_approvals: 1}").await;
        if revises {
            revise(&api, &bob.1, &id, 601).await;
        } else {
            assert_eq!(approve(&api, &api.admin, &id).await, "policy_changed");
        }
        let newcomer = api.register("newcomer", "reviewer").await.1;
        for key in [&api.admin, &newcomer] {
            assert_eq!(approve(&api, key, &id).await, "self_approval", "{before}");
        }
        assert_eq!(approve(&api, &ann.1, &id).await, "allowed", "{before}");
    }
}

#[tokio::test]
async fn a_changed_destination_does_not_lower_the_rule() {
    let policy = "require_approval: always\nenvironments: {prod: {require_approvals: 2}}";
    let api = TestApi::policed(&[("refunds", policy)]).await;
    let serve = async |environment: &str| {
        let document = format!("kind: worker\nenvironment: {environment}");
        assert!(put_yaml(&api, "/v1/destinations/refund", "", &document).await.status < 300);
    };
    serve("prod").await;
    let id = api.submit(json!({ "resource": "refund", "policy": "refunds", "payload": {} })).await;
    serve("staging").await;
    assert_eq!(approve(&api, &api.reviewer, &id).await, "policy_changed");
    assert_eq!(approve(&api, &api.reviewer, &id).await, "held");
    assert_eq!(detail(&api, &id, &api.reviewer).await["required_approvals"], 2);
}

#[tokio::test]
async fn an_admin_who_raises_the_rule_still_counts() {
    let api = TestApi::open().await;
    apply(&api, "{require_approvals: 1}").await;
    let id = held(&api).await;
    apply(&api, "{require_approvals: 2}").await;
    assert_eq!(approve(&api, &api.admin, &id).await, "policy_changed");
    assert_eq!(approve(&api, &api.admin, &id).await, "held");
    let again = detail(&api, &id, &api.admin).await;
    assert_eq!(again["why_not"], "You have already approved this intent.");
}

#[tokio::test]
async fn an_admin_who_joins_a_group_counts_only_for_later_intents() {
    let api = TestApi::open().await;
    let ann = api.register("ann", "reviewer").await.0;
    let (bob_id, bob) = api.register("bob", "reviewer").await;
    let (eve_id, eve) = api.register("eve", "admin").await;
    group(&api, &api.admin, &[&ann]).await;
    apply(&api, "{require_approvals: {group: security}}").await;
    api.log.advance_ms(1_000);
    let id = held(&api).await;
    assert_eq!(approve(&api, &eve, &id).await, "approval_not_needed");
    group(&api, &eve, &[&ann, &eve_id]).await;
    group(&api, &api.admin, &[&ann, &eve_id, &bob_id]).await;
    assert_eq!(approve(&api, &eve, &id).await, "self_approval");
    assert_eq!(approve(&api, &eve, &held(&api).await).await, "allowed");
    for key in [&api.auditor, &api.agent] {
        assert_eq!(detail(&api, &id, key).await["you_may_approve"], false);
    }
    assert_eq!(detail(&api, &id, &bob).await["you_may_approve"], true);
}

#[tokio::test]
async fn a_revision_drops_a_count_that_described_the_old_payload() {
    let api = TestApi::open().await;
    apply(&api, NO_REVISER).await;
    for (claim, shown) in [(3, 1), (500, 500)] {
        let payload = json!([{ "id": 1 }, { "id": 2 }, { "id": 3 }]);
        let body = json!({ "resource": "refund", "payload": payload, "recordCount": claim });
        let id = api.submit(body).await;
        act(&api, &api.reviewer, ("revise", &id), json!({ "payload": [{ "id": 1 }] }))
            .await
            .is(200);
        assert_eq!(detail(&api, &id, &api.agent).await["estimated_records"], shown);
    }
}
