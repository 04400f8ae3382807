//! Verified users: who may assert one, what rules see, and what is kept apart for each.

use serde_json::{Value, json};

use crate::support::{TestApi, TestResponse};

const GATES: &str = "\
gates:
  - name: refunds
    resource: refund
    policies:
      - budgets: [{name: each, sum: payload.amount, max: 100, per: [user.id], within: 1h}]
  - name: marks
    resource: mark
    policies:
      - block_when: user.on_behalf_of == null
      - require_approval_when: '!user.verified'
  - name: invitations
    resource: invite
    policies: [{block_when: 'payload.guests.exists(user, user.id == 7)'}]
  - {name: held, resource: held, policies: [{require_approval: always}]}
";

async fn register(api: &TestApi, key: &str) -> TestResponse {
    api.post("/v1/agents/register", key, json!({ "name": "proxy", "verifies_users": true })).await
}

/// A gate, and the key of an agent that verifies users.
async fn with_proxy() -> (TestApi, String) {
    let api = TestApi::policed(&[("gates", GATES)]).await;
    let key = register(&api, &api.admin).await.is(201).text("apiKey").to_owned();
    (api, key)
}

fn call(resource: &str, user: Option<&str>, is_verified: bool) -> Value {
    json!({
        "resource": resource, "payload": { "amount": 60, "guests": [{ "id": 1 }] },
        "on_behalf_of": user, "on_behalf_of_verified": is_verified,
    })
}

#[tokio::test]
async fn only_a_permitted_agent_marks_a_user_as_verified() {
    let (api, proxy) = with_proxy().await;
    let verified = call("held", Some("ann"), true);
    for key in [&api.agent, &api.admin] {
        let refused = api.post("/v1/intents", key, verified.clone()).await.is(403);
        assert!(refused.text("message").contains("--verifies-users"), "{refused:?}");
    }
    let nobody = api.post("/v1/intents", &proxy, call("held", Some(" "), true)).await.is(400);
    assert_eq!(nobody.text("field"), "$.on_behalf_of");
    for (is_verified, mark) in [(true, json!(true)), (false, Value::Null)] {
        let sent = api.post("/v1/intents", &proxy, call("held", Some("ann"), is_verified)).await;
        let path = format!("/v1/intents/{}", sent.is(200).text("intentId"));
        assert_eq!(api.get(&path, &api.reviewer).await.body["on_behalf_of_verified"], mark);
    }
    assert_eq!(api.get("/v1/agents/self", &proxy).await.body["verifies_users"], true);

    let open = TestApi::with(true).await;
    register(&open, "").await.is(401);
}

#[tokio::test]
#[rustfmt::skip]
async fn rules_see_the_user_and_the_mark() {
    let (api, proxy) = with_proxy().await;
    let cases = [
        ("mark",   None,        false, "blocked"),
        ("mark",   Some("ann"), false, "held"),
        ("mark",   Some("ann"), true,  "allowed"),
        // An unverified name has no id, so it neither passes nor uses up the budget.
        ("refund", Some("ann"), false, "held"),
        ("refund", Some("ann"), true,  "allowed"),
        ("refund", Some("ann"), true,  "held"),
        ("refund", Some("bob"), true,  "allowed"),
        // Older policies may have a variable of their own with this name.
        ("invite", None,        false, "allowed"),
    ];
    for (resource, user, is_verified, phase) in cases {
        let answer = api.post("/v1/intents", &proxy, call(resource, user, is_verified)).await;
        assert_eq!(answer.is(200).text("phase"), phase, "{resource} {user:?} {is_verified}");
    }
}

#[tokio::test]
async fn joins_twins_and_idempotency_keys_are_kept_per_verified_user() {
    let variants = [
        ("/v1/intents", json!({ "join": true }), 200),
        ("/v1/intents?twins=refuse", json!({}), 409),
        ("/v1/intents", json!({ "idempotency_key": "k" }), 409),
    ];
    for (path, members, repeat_status) in variants {
        let (api, proxy) = with_proxy().await;
        let submit = async |user| {
            let mut body = call("held", Some(user), true);
            body.as_object_mut().unwrap().extend(members.as_object().unwrap().clone());
            api.post(path, &proxy, body).await
        };
        let (ann, bob) = (submit("ann").await.is(200), submit("bob").await.is(200));
        assert_eq!(bob.text("phase"), "held", "{members}");
        assert_ne!(ann.text("intentId"), bob.text("intentId"), "{members}");
        let repeat = submit("bob").await.is(repeat_status).body.to_string();
        assert!(repeat.contains(bob.text("intentId")), "{repeat}");
        assert!(!repeat.contains(ann.text("intentId")), "{repeat}");
    }
}
