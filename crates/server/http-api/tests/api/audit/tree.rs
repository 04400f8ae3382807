//! The audit tree for third parties: intact, or not from this node.

use axum::Router;
use axum::body::{Body, to_bytes};
use axum::http::Request;
use ledger::forms::table;
use serde_json::Value;
use tower::ServiceExt as _;

use crate::audit::signed::sign;
use crate::audit::tiles::opened;
use crate::support::{BASIC, TestApi, basic, bearer};

/// Status and body of an answer, whatever its form.
async fn ask(router: &Router, key: &str, path: &str) -> (u16, Vec<u8>) {
    let request = bearer(Request::get(path), key).body(Body::empty()).expect("a request");
    let response = router.clone().oneshot(request).await.expect("the router answers");
    let status = response.status().as_u16();
    let body = to_bytes(response.into_body(), usize::MAX).await.expect("the body arrives");
    (status, body.to_vec())
}

#[tokio::test]
async fn what_was_signed_is_given_whole_or_by_another_node() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let intent = api.submit(basic(5)).await;
    let size = sign(&api).await.size;
    let open = opened(&api);
    let hashes = format!("/v1/audit/log/tile/0/000.p/{size}");
    let leaves = format!("/v1/audit/log/tile/entries/000.p/{size}");
    let receipt = format!("/v1/intents/{intent}/receipt");
    let (auditor, nobody) = (api.auditor.as_str(), "");
    let asked: [(&Router, &str, &str); 9] = [
        (&api.router, auditor, "/v1/audit/proof/inclusion?leaf=1"),
        (&api.router, auditor, "/v1/audit/proof/inclusion?leaf=3"),
        (&api.router, auditor, "/v1/audit/proof/inclusion?leaf=0&size=4"),
        (&api.router, auditor, "/v1/audit/proof/consistency?from=1"),
        (&api.router, auditor, "/v1/audit/export"),
        (&api.router, auditor, &hashes),
        (&api.router, auditor, &leaves),
        (&api.router, auditor, &receipt),
        (&open, nobody, &hashes),
    ];
    for (router, key, path) in asked {
        let (status, body) = ask(router, key, path).await;
        assert_eq!(status, 200, "{path}: {}", String::from_utf8_lossy(&body));
    }
    // The export has added an entry.
    sign(&api).await;
    api.log.state.write().rows.0.get_mut(&table::leaf(1)).expect("it is there")[5] ^= 1;
    for (router, key, path) in asked {
        let (status, body) = ask(router, key, path).await;
        let body: Value = serde_json::from_slice(&body).expect("a problem");
        assert_eq!((status, &body["error"]), (503, &"out_of_service".into()), "{path}: {body}");
        assert_eq!(body["outcome"], "none", "{path}");
        let says = body.to_string();
        assert!(!says.contains("leaf"), "details are only in the node's log: {says}");
    }
    let (status, _) = ask(&api.router, auditor, "/v1/audit/proof/inclusion?leaf=99").await;
    assert_eq!(status, 400, "a missing leaf is not damage");
}
