//! The audit tree as files: authorization, caching, and partial tiles.

use axum::Router;
use axum::body::{Body, to_bytes};
use axum::http::Request;
use axum::http::header::CACHE_CONTROL;
use http_api::HttpConfig;
use serde_json::{Value, json};
use tower::ServiceExt as _;

use crate::audit::signed::sign;
use crate::support::{BASIC, TestApi, basic, bearer};

/// An answer that need not be JSON.
struct File {
    status: u16,
    cache: String,
    bytes: Vec<u8>,
}

async fn fetch(router: &Router, path: &str, key: &str) -> File {
    let request = bearer(Request::get(format!("/v1/audit/log/{path}")), key);
    let request = request.body(Body::empty()).expect("a request");
    let response = router.clone().oneshot(request).await.expect("the router answers");
    let cache = response.headers()[CACHE_CONTROL].to_str().expect("text").to_owned();
    let status = response.status().as_u16();
    let bytes = to_bytes(response.into_body(), usize::MAX).await.expect("the body arrives");
    File { status, cache, bytes: bytes.to_vec() }
}

/// The leaves of a bundle, each prefixed with its length in two bytes.
fn leaves(mut bundle: &[u8]) -> Vec<Vec<u8>> {
    let mut leaves = Vec::new();
    while let Some((length, rest)) = bundle.split_first_chunk::<2>() {
        let (leaf, rest) = rest.split_at(usize::from(u16::from_be_bytes(*length)));
        leaves.push(leaf.to_vec());
        bundle = rest;
    }
    assert!(bundle.is_empty(), "there are bytes after the last leaf");
    leaves
}

/// One call for each record.
const CALLS: &str = "\
gates:
  - name: calls
    resource: bulk.calls
    policies:
      - idempotency_key: {window_seconds: 60, key: id, per_record: true}
";

/// An API with more leaves than one tile has.
async fn grown() -> TestApi {
    let api = TestApi::policed(&[("basic", BASIC), ("calls", CALLS)]).await;
    for _ in 0..260 {
        api.submit(basic(5)).await;
    }
    api
}

/// The same node, configured with `audit: {public: true}`.
pub(crate) fn opened(api: &TestApi) -> Router {
    let config = HttpConfig { version: "0.0.0-test", audit_is_public: true };
    api.exporter.within(|| http_api::HttpServer::new(api.gate.clone(), config).routes())
}

#[tokio::test]
#[rustfmt::skip]
async fn hashes_may_be_for_everybody_and_leaves_never_are() {
    const NO: &str = "no-store";
    let api = grown().await;
    let made = api.post("/v1/namespaces", &api.admin, json!({ "name": "team-b" })).await.is(201);
    let stranger = made.body["admin"]["apiKey"].as_str().expect("a key").to_owned();
    let partial = format!("tile/0/001.p/{}", sign(&api).await.size - 256);
    let (open, nobody) = (opened(&api), String::new());
    let (agent, auditor) = (&api.agent, &api.auditor);
    let cases: [(&str, &String, u16, &str, u16, &str); 13] = [
        // what, whose key, with the default, with `public: true`
        ("checkpoint",        &nobody,   401, NO, 200, "public, max-age=1"),
        ("checkpoint",        agent,     200, "private, max-age=1", 200, "public, max-age=1"),
        ("tile/0/000",        &nobody,   401, NO, 200, "public, max-age=31536000, immutable"),
        ("tile/0/000",        &stranger, 200, "private, max-age=31536000, immutable",
                                         200, "public, max-age=31536000, immutable"),
        (&partial,            &nobody,   401, NO, 200, "public, max-age=60"),
        (&partial,            agent,     200, "private, max-age=60", 200, "public, max-age=60"),
        ("tile/1/000.p/1",    &nobody,   401, NO, 200, "public, max-age=60"),
        ("tile/entries/000",  &nobody,   401, NO, 401, NO),
        ("tile/entries/000",  agent,     403, NO, 403, NO),
        ("tile/entries/000",  &stranger, 403, NO, 403, NO),
        ("tile/entries/000",  auditor,   200, "private, max-age=31536000, immutable",
                                         200, "private, max-age=31536000, immutable"),
        ("tile/nothing",      &nobody,   401, NO, 404, NO),
        ("tile/entries/0",    auditor,   404, NO, 404, NO),
    ];
    for (path, key, closed, closed_cache, opened, opened_cache) in cases {
        for (router, status, cache) in
            [(&api.router, closed, closed_cache), (&open, opened, opened_cache)]
        {
            let file = fetch(router, path, key).await;
            let said = String::from_utf8_lossy(&file.bytes);
            assert_eq!((file.status, file.cache.as_str()), (status, cache), "{path}: {said}");
        }
    }
}

#[tokio::test]
async fn every_leaf_that_is_signed_for_is_there_and_no_other() {
    let api = grown().await;
    // Its dedup windows do not fit in one leaf.
    let records: Vec<Value> = (0..4_000).map(|id| json!({ "id": id })).collect();
    api.submit(json!({ "resource": "bulk.calls", "payload": { "records": records } })).await;
    let fetch = async |path: &str| fetch(&api.router, path, &api.auditor).await;
    for (path, says) in [("checkpoint", "no head"), ("tile/0/000", "0 leaves are signed so far")] {
        let file = fetch(path).await;
        let said = String::from_utf8_lossy(&file.bytes);
        assert!(file.status == 404 && said.contains(says), "{path}: {said}");
    }
    let head = sign(&api).await;
    api.submit(basic(5)).await;
    let last = head.size - 256;
    let next = last + 1;
    for (path, status) in [
        (format!("tile/0/001.p/{last}"), 200),
        (format!("tile/0/001.p/{next}"), 404),
        (format!("tile/entries/001.p/{last}"), 200),
        (format!("tile/entries/001.p/{next}"), 404),
        ("tile/0/001".into(), 404),
        ("tile/1/000.p/1".into(), 200),
        ("tile/1/000.p/2".into(), 404),
        ("tile/2/000.p/1".into(), 404),
        ("tile/7/x999/x999/999".into(), 404),
    ] {
        let file = fetch(&path).await;
        assert_eq!(file.status, status, "{path}: {}", String::from_utf8_lossy(&file.bytes));
    }
    let (mut edge, mut longest) = (tlog::Edge::new(), 0);
    for part in ["000".to_owned(), format!("001.p/{last}")] {
        let hashes = fetch(&format!("tile/0/{part}")).await.bytes;
        let leaves = leaves(&fetch(&format!("tile/entries/{part}")).await.bytes);
        assert_eq!(leaves.len() * 32, hashes.len(), "{part}");
        for (leaf, hash) in leaves.iter().zip(hashes.as_chunks::<32>().0) {
            assert_eq!(tlog::leaf_hash(leaf), *hash, "leaf {}", edge.size());
            edge.append(*hash, &mut |_, _| {});
            longest = longest.max(leaf.len());
        }
    }
    assert_eq!((edge.size(), edge.root()), (head.size, head.root));
    assert!(longest > 48_000, "{longest}");
}
