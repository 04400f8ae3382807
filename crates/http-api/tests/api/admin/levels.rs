//! Requests that need a feature level, sent to a node that has not applied its raise yet.

use std::sync::atomic::Ordering;

use serde_json::{Value, json};

use crate::intents::batch::{begin, lines_of, ndjson};
use crate::support::{TestApi, basic};

/// Raises the level through another node, which this one does not notice by itself.
async fn raise_elsewhere(api: &TestApi) {
    let admin = api.gate.caller_of(&gate::keys::hash(&api.admin)).expect("the admin");
    api.log.fall_behind();
    let raised = api.gate.raise_feature_level(&admin, ledger::FEATURE_LEVEL, None).await;
    assert_eq!(raised.expect("an answer").reply, ledger::Reply::Done);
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
