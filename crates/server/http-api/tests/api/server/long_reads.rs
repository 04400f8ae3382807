//! Long reads run on threads of their own, which submits and short reads do not need.

use std::pin::pin;

use axum::body::Body;
use axum::http::Request;
use futures::future::join_all;
use futures::{FutureExt as _, StreamExt as _};
use gate::long_read_threads;
use gate::pool::permits;
use serde_json::json;
use tokio::sync::OwnedSemaphorePermit;
use tower::ServiceExt as _;
use types::NamespaceId;
use types::limits::INLINE_BYTES_MAX;

use crate::audit::signed::sign;
use crate::support::{BASIC, TestApi, basic, bearer};

/// Occupies every thread for long reads.
async fn occupy(api: &TestApi) -> Vec<OwnedSemaphorePermit> {
    let share = api.gate.long_reads((NamespaceId::CLUSTER, None));
    let reserved = join_all((0..long_read_threads()).map(|_| share.reserve())).await;
    reserved.into_iter().map(Result::unwrap).collect()
}

/// Reads the first part of a response, which is the first page of a stream.
async fn first_frame(api: &TestApi, path: &str, key: &str) {
    let request = bearer(Request::get(path), key).body(Body::empty()).unwrap();
    let response = api.router.clone().oneshot(request).await.unwrap();
    assert_eq!(response.status(), 200, "{path}");
    response.into_body().into_data_stream().next().await.unwrap().unwrap();
}

async fn submit_large(api: &TestApi) -> String {
    let mut body = basic(500);
    body["payload"] = json!("x".repeat(INLINE_BYTES_MAX + 1));
    api.submit(body).await
}

#[tokio::test]
async fn every_long_read_waits_for_its_own_threads_and_for_none_of_submits() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let id = submit_large(&api).await;
    for _ in 0..20 {
        api.submit(basic(5)).await;
    }
    let link = api.get(&format!("/v1/intents/{id}/approval-link"), &api.reviewer).await.is(200);
    sign(&api).await;
    #[rustfmt::skip]
    let of_admins = [
        "/v1/audit/stream?from=0", "/v1/audit/entries", "/v1/audit/export",
        "/v1/audit/log/tile/0/000.p/2", "/v1/queue", "/v1/queue/intents", "/v1/intents",
        "/v1/proposals", "/v1/intents/ID", "/v1/intents/ID/diff", "/v1/intents/ID/audit",
        "/v1/intents/ID/receipt", "/v1/intents/ID/revisions/1", "/v1/agents", "/v1/budgets",
        "/v1/quotas", "/v1/namespaces", "/v1/groups", "/v1/delegations", "/v1/standing-approvals",
        "/v1/legal-holds", "/v1/policies/basic/versions", "/v1/channels/ops/deliveries?limit=0",
        "/v1/statistics", "/v1/policy-rules", "/v1/policy-history",
    ];
    let others = [
        ("/v1/changes?after=0", api.agent.as_str()),
        ("/v1/changes/stream?after=0", api.agent.as_str()),
        (link.text("path"), ""),
    ];
    let _for_submits = join_all((0..permits()).map(|_| api.gate.pool().permit())).await;
    for (path, key) in of_admins.map(|path| (path, api.admin.as_str())).into_iter().chain(others) {
        let (path, occupied) = (path.replace("ID", &id), occupy(&api).await);
        let mut read = pin!(first_frame(&api, &path, key));
        // The log of this test never makes a read wait, so only the pool can.
        assert!(futures::poll!(&mut read).is_pending(), "{path} ran on the request's thread");
        drop(occupied);
        read.await;
    }
}

#[tokio::test]
async fn agents_and_reviewers_continue_while_long_reads_use_all_their_threads() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let _occupied = occupy(&api).await;
    submit_large(&api).await;
    let cursor = api.get("/v1/changes", &api.agent).await.is(200).body["next"].take();
    let id = api.submit(basic(600)).await;
    api.post(&format!("/v1/intents/{id}/approve"), &api.reviewer, json!({})).await.is(200);
    let intent = api.get(&format!("/v1/intents/{id}"), &api.agent).await.is(200);
    assert_eq!(intent.text("phase"), "allowed");
    let changes = api.get(&format!("/v1/changes?after={cursor}"), &api.agent).await.is(200);
    assert_eq!(changes.body["changes"][0]["intent_id"], id);
}

#[tokio::test(start_paused = true)]
async fn only_a_simulation_of_a_draft_waits_for_a_thread() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let simulate = |body| api.post("/v1/policies/simulate", &api.admin, body);
    assert_eq!(simulate(basic(5)).await.is(200).text("outcome"), "allow");
    let stricter = json!({ "policies": { "basic": "require_approval: always" } });
    api.put("/v1/policies", &api.admin, stricter).await.is(200);

    let _occupied = occupy(&api).await;
    let for_submits = join_all((0..permits()).map(|_| api.gate.pool().permit())).await;
    let got = simulate(basic(5)).now_or_never().expect("it needs no thread").is(200);
    assert_eq!(got.text("outcome"), "hold", "it has the newest policies");

    let mut draft = basic(5);
    draft["policies"] = json!({ "basic": BASIC });
    let mut waiting = pin!(simulate(draft));
    assert!(futures::poll!(&mut waiting).is_pending());
    drop(for_submits);
    assert_eq!(waiting.await.is(200).text("outcome"), "allow");
}

#[tokio::test(start_paused = true)]
async fn a_long_read_that_gets_no_turn_is_refused() {
    let api = TestApi::open().await;
    let _occupied = occupy(&api).await;
    let got = api.get("/v1/audit/entries", &api.auditor).await.is(503);
    assert_eq!((got.text("error"), got.text("outcome")), ("overloaded", "none"));
    assert!(got.text("message").contains("other long reads"), "{}", got.body);
}

#[tokio::test]
async fn a_key_that_is_revoked_while_its_read_waits_gets_nothing() {
    let api = TestApi::open().await;
    let (id, key) = api.register("leaver", "auditor").await;
    let occupied = occupy(&api).await;
    let mut read = pin!(api.get("/v1/queue", &key));
    assert!(futures::poll!(&mut read).is_pending());
    api.post(&format!("/v1/agents/{id}/revoke"), &api.admin, json!({})).await.is(200);
    drop(occupied);
    let got = read.await;
    assert!([401, 403].contains(&got.status), "{}", got.body);
}
