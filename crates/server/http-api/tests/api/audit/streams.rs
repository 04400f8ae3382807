//! The stream of the audit log: every leaf arrives once, and clients can resume.

use std::sync::atomic::Ordering;

use axum::body::Body;
use axum::http::Request;
use futures::StreamExt as _;
use tower::ServiceExt as _;
use types::limits::PAGE_ROWS_DEFAULT;

use crate::support::{BASIC, TestApi, basic, bearer};

/// Reads a stream up to its next keep-alive; then the majority is lost, or not. Returns the ids of
/// the events.
async fn ids(api: &TestApi, path: &str, last: &str, is_cut_off: bool) -> Vec<u64> {
    let request = bearer(Request::get(path), &api.auditor).header("Last-Event-ID", last);
    let request = request.body(Body::empty()).unwrap();
    let response = api.router.clone().oneshot(request).await.unwrap();
    assert_eq!(response.status(), 200);
    let (mut frames, mut told) = (response.into_body().into_data_stream(), String::new());
    while !told.contains("event: index\n") {
        let frame = frames.next().await.expect("the stream continues").unwrap();
        told.push_str(str::from_utf8(&frame).unwrap());
        api.log.alone.store(is_cut_off, Ordering::SeqCst);
    }
    told.lines().filter_map(|line| line.strip_prefix("id: ")?.parse().ok()).collect()
}

/// With a confirmation per page a client would never catch up while others write.
#[tokio::test]
async fn a_majority_is_asked_once_however_much_there_is_to_tell_before_the_sign() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    for _ in 0..2 * PAGE_ROWS_DEFAULT {
        api.submit(basic(5)).await;
    }
    let head = api.get("/v1/audit/checkpoint", &api.auditor).await.is(200);
    let size = head.body["size"].as_u64().unwrap();
    let found = ids(&api, "/v1/audit/stream?from=0", "", true).await;
    // The keep-alive has the id of the last leaf before it.
    let expected: Vec<u64> = (0..size).chain([size - 1]).collect();
    assert_eq!(found, expected);
}

/// A browser sends the last id that it received, also if it is from a keep-alive.
#[tokio::test]
async fn who_has_seen_a_sign_alone_misses_nothing_that_comes_before_it_is_back() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let found = ids(&api, "/v1/audit/stream", "", false).await;
    let [last] = found.as_slice() else { panic!("expected only the keep-alive: {found:?}") };
    api.submit(basic(5)).await;
    let found = ids(&api, "/v1/audit/stream", &last.to_string(), false).await;
    assert_eq!(found.first(), Some(&(last + 1)));
    assert!(found.len() > 1, "{found:?}");
}
