//! Changes of the cluster: authorization, the order of record and change, and refusals.

use cluster_keys::join_token;
use cluster_log::{Change, ChangeError};
use serde_json::{Value, json};
use types::{LogTime, NodeId};

use crate::support::{TestApi, TestResponse};

const ROUTES: [&str; 5] = ["promote", "demote", "remove", "transfer-leader", "join-token"];

async fn post(api: &TestApi, route: &str, key: &str, body: Value) -> TestResponse {
    api.post(&format!("/v1/cluster/{route}"), key, body).await
}

/// What the trail has of the cluster: what happened, and of which node.
async fn recorded(api: &TestApi) -> Vec<(String, Value)> {
    let got = api.get("/v1/audit/entries?limit=1000", &api.auditor).await.is(200);
    let entries = got.body["entries"].as_array().expect("a list");
    let told = |entry: &Value| {
        let kind = entry["event_type"].as_str().expect("a kind").to_owned();
        let ours = kind.starts_with("node_")
            || ["cluster_change_requested", "join_token_issued"].contains(&kind.as_str());
        ours.then(|| (kind, entry["metadata"].clone()))
    };
    entries.iter().filter_map(told).collect()
}

#[tokio::test]
async fn the_cluster_is_changed_by_those_who_operate_it() {
    let api = TestApi::open().await;
    let (_, operator) = api.register("olga", "operator").await;
    let (_, worker) = api.register("wim", "worker").await;
    let other = api.post("/v1/namespaces", &api.admin, json!({ "name": "blue" })).await.is(201);
    let elsewhere = other.body["admin"]["apiKey"].as_str().expect("a key");
    for route in ROUTES {
        let body = if route == "join-token" { json!({}) } else { json!({ "node": 2 }) };
        for key in [&api.agent, &api.reviewer, &api.auditor, &worker, elsewhere] {
            let got = post(&api, route, key, body.clone()).await.is(403);
            assert_eq!(got.text("error"), "forbidden", "{route}");
        }
        api.post(&format!("/v1/cluster/{route}"), "", body.clone()).await.is(401);
    }
    assert_eq!(recorded(&api).await, [], "nothing was requested");
    assert_eq!(api.cluster.changes.lock().len(), 0);
    for key in [&operator, &api.admin] {
        for route in ROUTES {
            let body = if route == "join-token" { json!({}) } else { json!({ "node": 2 }) };
            post(&api, route, key, body).await.is(200);
        }
    }
}

#[tokio::test]
async fn a_change_is_recorded_before_it_is_made() {
    let api = TestApi::open().await;
    *api.cluster.change_answer.lock() = Ok(1_000);
    let node = NodeId(3);
    #[rustfmt::skip]
    let cases = [
        ("promote", json!({ "node": 3 }), Change::Promote(node), "cluster_change_requested",
         json!({ "change": "promote", "node_id": 3 })),
        ("demote", json!({ "node": "3" }), Change::Demote(node), "cluster_change_requested",
         json!({ "change": "demote", "node_id": 3 })),
        ("remove", json!({ "node": 3 }), Change::Remove(node), "node_removed",
         json!({ "node_id": 3 })),
        ("transfer-leader", json!({ "node": 3 }), Change::TransferLeader(Some(node)),
         "cluster_change_requested", json!({ "change": "transfer_leader", "node_id": 3 })),
        ("transfer-leader", json!({}), Change::TransferLeader(None),
         "cluster_change_requested", json!({ "change": "transfer_leader", "node_id": null })),
    ];
    for (number, (route, body, change, kind, metadata)) in cases.into_iter().enumerate() {
        let before = api.log.applied();
        let got = post(&api, route, &api.admin, body).await.is(200);
        assert_eq!(got.body["change"], route.replace('-', "_"));
        assert_eq!((&got.body["index"], &got.body["leader_id"]), (&json!(1_000), &json!(1)));
        assert_eq!(got.header("gate-index"), "1000", "what was made, too");
        let made = api.cluster.changes.lock()[number];
        assert_eq!(made, (change, before + 1), "{route}: the ledger has it by then");
        assert_eq!(recorded(&api).await.last(), Some(&(kind.to_owned(), metadata)), "{route}");
    }
    // Nobody sends a body where none is needed.
    let request = axum::http::Request::post("/v1/cluster/transfer-leader")
        .header("Authorization", format!("Bearer {}", api.admin));
    api.send(request.body(axum::body::Body::empty())).await.is(200);
}

#[tokio::test]
async fn a_backup_is_for_those_who_operate_the_cluster_and_leaves_a_trace() {
    let api = TestApi::open().await;
    for key in [&api.agent, &api.reviewer, &api.auditor] {
        post(&api, "backup", key, json!({})).await.is(403);
    }
    let got = post(&api, "backup", &api.admin, json!({ "to": "somewhere" })).await.is(400);
    assert_eq!(got.text("field"), "$.to", "where it goes is for the node to say");
    assert_eq!(recorded(&api).await, []);
    // A log in memory has nothing to copy; that somebody wanted all of it is recorded.
    let got = post(&api, "backup", &api.admin, json!({})).await.is(409);
    assert_eq!(got.text("error"), "cluster_change_refused");
    let asked = json!({ "change": "back_up", "node_id": 1 });
    assert_eq!(recorded(&api).await, [("cluster_change_requested".to_owned(), asked)]);
}

#[tokio::test]
async fn what_cannot_be_read_is_refused_and_asked_of_nobody() {
    let api = TestApi::open().await;
    let cases = [
        ("promote", json!({}), "$.node"),
        ("promote", json!({ "node": 0 }), "$.node"),
        ("promote", json!({ "node": -1 }), "$.node"),
        ("demote", json!({ "node": "two" }), "$.node"),
        ("remove", json!({ "node": [3] }), "$.node"),
        ("remove", json!({ "node": 3, "force": true }), "$.force"),
        ("transfer-leader", json!({ "node": 0 }), "$.node"),
        ("transfer-leader", json!({ "to": 2 }), "$.to"),
        ("join-token", json!({ "valid_seconds": 0 }), "$.valid_seconds"),
        ("join-token", json!({ "valid_seconds": 86_401 }), "$.valid_seconds"),
        ("join-token", json!({ "valid": 60 }), "$.valid"),
    ];
    for (route, body, field) in cases {
        let got = post(&api, route, &api.admin, body.clone()).await.is(400);
        assert_eq!(got.text("field"), field, "{route} {body}");
    }
    assert_eq!(recorded(&api).await, []);
    assert_eq!(api.cluster.changes.lock().len(), 0);
}

#[tokio::test]
async fn a_change_that_is_not_made_says_so() {
    let api = TestApi::open().await;
    let refused = ChangeError::Refused("node 3 is 900 entries behind".into());
    let lost = ChangeError::Unknown("the leader did not answer".into());
    let cases = [
        (refused, 409, "cluster_change_refused", Value::Null),
        (ChangeError::NoLeader, 503, "no_quorum", json!("unknown")),
        (lost, 503, "outcome_unknown", json!("unknown")),
    ];
    for (error, status, code, outcome) in cases {
        *api.cluster.change_answer.lock() = Err(error.clone());
        let got = post(&api, "promote", &api.admin, json!({ "node": 3 })).await.is(status);
        assert_eq!((got.text("error"), &got.body["outcome"]), (code, &outcome));
        assert_eq!(got.text("message"), error.to_string());
    }
    assert_eq!(recorded(&api).await.len(), 3, "each was recorded");
}

#[tokio::test]
async fn no_id_is_used_up_for_a_node_that_cannot_leave() {
    let api = TestApi::open().await;
    let got = post(&api, "remove", &api.admin, json!({ "node": 9 })).await.is(409);
    assert_eq!(got.text("error"), "cluster_change_refused");
    assert!(got.text("message").contains("node 9 is not a member"), "{}", got.body);
    *api.cluster.voters.lock() = 1;
    let got = post(&api, "remove", &api.admin, json!({ "node": 1 })).await.is(409);
    assert!(got.text("message").contains("the only voter"), "{}", got.body);
    assert_eq!(recorded(&api).await, []);
    assert_eq!(api.cluster.changes.lock().len(), 0);
    post(&api, "remove", &api.admin, json!({ "node": 2 })).await.is(200);
}

/// The response to the first attempt may have been lost.
#[tokio::test]
async fn a_node_that_has_left_is_removed_again_without_a_trace() {
    let api = TestApi::open().await;
    post(&api, "remove", &api.admin, json!({ "node": 3 })).await.is(200);
    // Its outcome is unknown.
    post(&api, "remove", &api.admin, json!({ "node": 3 })).await.is(200);
    assert_eq!(api.cluster.changes.lock().len(), 2);
    *api.cluster.left.lock() = Some(NodeId(3));
    let again = post(&api, "remove", &api.admin, json!({ "node": 3 })).await.is(200);
    assert_eq!(again.body["index"].as_u64(), Some(api.log.applied()));
    assert_eq!(api.cluster.changes.lock().len(), 2, "nothing is left to be made");
    assert_eq!(recorded(&api).await.len(), 1);
    post(&api, "remove", &api.agent, json!({ "node": 3 })).await.is(403);
}

#[tokio::test]
async fn a_repeat_is_recorded_once_and_made_until_it_is_so() {
    let api = TestApi::open().await;
    let send = || {
        let (api, body) = (&api, json!({ "node": 3 }));
        async move { api.post_once("/v1/cluster/promote", &api.admin, "k", &body).await }
    };
    *api.cluster.change_answer.lock() = Err(ChangeError::NoLeader);
    send().await.is(503);
    *api.cluster.change_answer.lock() = Ok(50);
    let again = send().await.is(200);
    assert_eq!(again.header("idempotency-replayed"), "true");
    assert_eq!(recorded(&api).await.len(), 1);
    assert_eq!(api.cluster.changes.lock().len(), 2);
    let other = json!({ "node": 2 });
    let got = api.post_once("/v1/cluster/promote", &api.admin, "k", &other).await.is(422);
    assert_eq!(got.text("error"), "idempotency_key_reused");
    assert_eq!(api.cluster.changes.lock().len(), 2, "and nothing is made");
}

#[tokio::test]
async fn a_join_token_is_signed_for_this_cluster_until_the_end_that_is_recorded() {
    let api = TestApi::open().await;
    let now = || api.log.leader_ms();
    let cluster = "c".repeat(32);
    let key = api.gate.settings().data_key.clone();
    for (body, valid_ms) in [(json!({}), 3_600_000), (json!({ "valid_seconds": 60 }), 60_000)] {
        let ends = LogTime(now() + valid_ms);
        let got = post(&api, "join-token", &api.admin, body).await.is(200);
        assert_eq!(got.text("cluster_id"), cluster);
        let token = got.text("token");
        assert_eq!(join_token::check(&key, &cluster, token, ends), Ok(()));
        let late = join_token::check(&key, &cluster, token, LogTime(ends.0 + 1));
        assert_eq!(late, Err(join_token::JoinTokenError::Expired));
        let metadata = json!({ "expires_at": got.body["expires_at"] });
        let (kind, told) = recorded(&api).await.pop().expect("a leaf");
        assert_eq!((kind.as_str(), told), ("join_token_issued", metadata));
    }
    let path = "/v1/cluster/join-token";
    let first = api.post_once(path, &api.admin, "t", &json!({})).await.is(200);
    api.log.advance_ms(1_000);
    let again = api.post_once(path, &api.admin, "t", &json!({})).await.is(200);
    assert_eq!(again.text("token"), first.text("token"), "the end is that of the first answer");
    assert_eq!(recorded(&api).await.len(), 3);
}
