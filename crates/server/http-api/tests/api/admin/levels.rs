//! Requests that need a feature level, sent to a node that has not applied its raise yet.

use std::sync::atomic::Ordering;

use serde_json::{Value, json};

use crate::intents::batch::{begin, lines_of, ndjson};
use crate::support::{BASIC, TestApi, basic};

/// Raises the level through another node, which this one does not notice by itself.
async fn raise_elsewhere(api: &TestApi) {
    let admin = api.gate.caller_of(&gate::keys::hash(&api.admin)).expect("the admin");
    api.log.fall_behind();
    let raised = api.gate.raise_feature_level(&admin, types::levels::FEATURE_LEVEL, None).await;
    assert_eq!(raised.expect("an answer").reply, ledger::forms::Reply::Done);
}

fn joining() -> Value {
    let mut intent = basic(1);
    intent["join"] = json!(true);
    intent
}

#[tokio::test]
async fn a_node_that_is_behind_catches_up_before_it_refuses_a_feature() {
    let requests = [("/v1/cluster/rotate-storage-keys", json!({})), ("/v1/intents", joining())];
    for (path, body) in requests {
        let api = TestApi::at_level(4, false).await;
        let key = if path == "/v1/intents" { &api.agent } else { &api.admin };
        let refused = api.post(path, key, body.clone()).await.is(409);
        assert_eq!(refused.text("error"), "feature_level_too_low");

        raise_elsewhere(&api).await;
        api.log.alone.store(true, Ordering::SeqCst);
        let unknown = api.post(path, key, body.clone()).await.is(503);
        assert_eq!((unknown.text("error"), unknown.text("outcome")), ("no_quorum", "none"));

        api.log.alone.store(false, Ordering::SeqCst);
        api.post(path, key, body).await.is(200);
    }
}

#[tokio::test]
async fn a_batch_is_refused_only_in_the_lines_that_need_a_higher_level() {
    let api = TestApi::at_level(4, false).await;
    let errors = async || {
        let lines = lines_of(begin(&api, &api.agent, ndjson(&[basic(2), joining()])).await).await;
        lines.iter().map(|line| line["error"].clone()).collect::<Vec<_>>()
    };
    assert_eq!(errors().await, [Value::Null, json!("feature_level_too_low")]);
    raise_elsewhere(&api).await;
    assert_eq!(errors().await, [Value::Null, Value::Null]);
}

#[tokio::test]
async fn a_node_that_is_behind_accepts_documents_of_the_new_level() {
    let policy =
        "gates: [{name: g, resource: refund, policies: [{require_approval_when: payload.n > 1}]}]";
    let destination = "kind: http\nread_only: true\nurl: https://crm.example/v1\n";
    let documents = [
        ("/v1/policies", json!({ "policies": { "refunds": policy } })),
        ("/v1/destinations", json!({ "destinations": { "crm": destination } })),
    ];
    for (path, body) in documents {
        let api = TestApi::at_level(4, false).await;
        let refused = api.put(path, &api.admin, body.clone()).await;
        assert!(refused.body.to_string().contains("needs feature level 8"), "{}", refused.body);

        raise_elsewhere(&api).await;
        api.put(path, &api.admin, body).await.is(200);
    }
}

/// A cluster of level 4 with the policy [`BASIC`].
async fn old_cluster() -> TestApi {
    let api = TestApi::at_level(4, false).await;
    api.put("/v1/policies", &api.admin, json!({ "policies": { "basic": BASIC } })).await.is(200);
    api
}

#[tokio::test]
async fn a_node_that_is_behind_keeps_the_context_of_a_submit() {
    let mut intent = basic(500);
    intent["context"] = json!({ "reason": "the parcel was lost" });
    for is_batch in [false, true] {
        let api = old_cluster().await;
        raise_elsewhere(&api).await;
        let id = if is_batch {
            let lines = lines_of(begin(&api, &api.agent, ndjson(&[intent.clone()])).await).await;
            lines[0]["intentId"].as_str().expect("an id").to_owned()
        } else {
            api.submit(intent.clone()).await
        };
        let stored = api.get(&format!("/v1/intents/{id}"), &api.agent).await.is(200);
        assert_eq!(stored.body["context"], intent["context"], "in a batch: {is_batch}");
    }
}

#[tokio::test]
async fn a_node_that_is_behind_records_the_channel_of_a_rejection() {
    let api = old_cluster().await;
    let id = api.submit(basic(500)).await;
    raise_elsewhere(&api).await;
    let reject = format!("/v1/intents/{id}/reject");
    api.post(&reject, &api.reviewer, json!({ "reason": "too many" })).await.is(200);

    let found = api.get(&format!("/v1/audit/entries?intent={id}"), &api.auditor).await.is(200);
    let entries = found.body["entries"].as_array().expect("a list");
    assert!(entries.iter().any(|entry| entry["metadata"]["channel"] == "api"), "{entries:?}");
}

#[tokio::test]
async fn recovering_an_admin_raises_no_level_unasked_or_with_a_node_down() {
    let api = TestApi::at_level(15, false).await;
    let key = gate::keys::ApiKey::draw();
    let recover = |may_raise| api.gate.recover_admin("Ada".into(), key.hash(), may_raise);
    assert!(matches!(recover(false).await, Err(gate::RecoveryError::LevelTooLow(15))));
    assert!(matches!(recover(true).await, Err(gate::RecoveryError::NodeNotReady(2))));
    assert!(api.gate.authenticate(key.reveal()).is_err());

    raise_elsewhere(&api).await;
    recover(false).await.expect("an admin");
    let admin = api.gate.authenticate(key.reveal()).expect("a valid key");
    assert_eq!(admin.agent.role, types::Role::Admin);
    assert!(matches!(recover(false).await, Err(gate::RecoveryError::Refused(_))));
}
