//! Requests that meet damaged state, at each of their reads in turn.

use std::collections::BTreeSet;

use axum::body::Body;
use axum::http::{Method, Request};
use serde_json::{Value, json};

use crate::support::{BASIC, TestApi, basic, bearer};

/// The `error` and `outcome` of each failure, and whether the request was committed.
async fn failures(method: Method, path: &str, body: Value) -> BTreeSet<(String, String, bool)> {
    let mut failures = BTreeSet::new();
    for good_reads in 0.. {
        let api = TestApi::policed(&[("basic", BASIC)]).await;
        let held = api.submit(basic(500)).await;
        let key = if path.contains("{id}") { &api.reviewer } else { &api.agent };
        let (key, body) = match path {
            "/v1/delegations" => (&api.reviewer, delegation(&api).await),
            _ => (key, body.clone()),
        };
        let request = Request::builder().method(&method).uri(path.replace("{id}", &held));
        let applied = api.log.applied();
        api.log.damage_after(good_reads);
        let got = api.send(bearer(request, key).body(Body::from(body.to_string()))).await;
        if !api.log.is_damaged() {
            got.is(if path == "/v1/delegations" { 201 } else { 200 });
            break;
        }
        // A batch answers with lines.
        let problem = got.body.get(0).unwrap_or(&got.body);
        if let Some(error) = problem["error"].as_str() {
            let outcome = problem["outcome"].as_str().unwrap_or_default();
            failures.insert((error.into(), outcome.into(), api.log.applied() > applied));
        }
    }
    failures
}

async fn delegation(api: &TestApi) -> Value {
    let (colleague, _) = api.register("colleague", "reviewer").await;
    json!({ "to": colleague, "resources": ["*"], "until": api.log.leader_ms() + 3_600_000 })
}

#[tokio::test]
async fn a_read_is_referred_to_another_node() {
    for (method, path, body) in [
        (Method::GET, "/v1/intents/{id}", Value::Null),
        (Method::POST, "/v1/policies/simulate", basic(501)),
    ] {
        let found = failures(method, path, body).await;
        assert_eq!(found, [("out_of_service".into(), "none".into(), false)].into(), "{path}");
    }
}

#[tokio::test]
async fn a_change_can_be_retried_and_its_commit_is_never_denied() {
    for (path, body) in [
        ("/v1/intents/{id}/approve", json!({})),
        ("/v1/intents/{id}/reject", json!({ "reason": "too many" })),
        ("/v1/intents", basic(501)),
        ("/v1/intents/batch", basic(501)),
        // Its response comes from an ordinary read after the commit.
        ("/v1/delegations", Value::Null),
    ] {
        let found = failures(Method::POST, path, body).await;
        assert!(!found.is_empty(), "{path}");
        for (error, outcome, is_committed) in &found {
            assert!(
                matches!(
                    (error.as_str(), outcome.as_str(), is_committed),
                    ("outcome_unknown", "unknown", _) | ("out_of_service", "none", false)
                ),
                "{path}: {found:?}"
            );
        }
    }
}
