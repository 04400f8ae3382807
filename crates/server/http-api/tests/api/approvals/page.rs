//! The review page as a browser gets it: every file with its Content Security Policy, compression,
//! and revalidation of cached files.

use std::io::Read as _;

use axum::body::{Body, to_bytes};
use axum::http::{HeaderMap, Request};
use flate2::read::GzDecoder;
use tower::ServiceExt as _;

use crate::support::TestApi;

struct PageResponse {
    status: u16,
    headers: HeaderMap,
    /// Decompressed, if the headers say that it is compressed.
    text: String,
}

impl PageResponse {
    fn header(&self, name: &str) -> &str {
        self.headers[name].to_str().unwrap()
    }
}

async fn get(api: &TestApi, path: &str, headers: &[(&str, &str)]) -> PageResponse {
    let mut request = Request::get(path);
    for (name, value) in headers {
        request = request.header(*name, *value);
    }
    let request = request.body(Body::empty()).unwrap();
    let response = api.router.clone().oneshot(request).await.unwrap();
    let (status, headers) = (response.status().as_u16(), response.headers().clone());
    let bytes = to_bytes(response.into_body(), usize::MAX).await.unwrap();
    let mut text = String::new();
    match headers.get("content-encoding") {
        Some(_) => GzDecoder::new(&bytes[..]).read_to_string(&mut text).unwrap(),
        None => (&bytes[..]).read_to_string(&mut text).unwrap(),
    };
    PageResponse { status, headers, text }
}

/// What the file at a path refers to: `"ui/main.js"`, in scripts `"./list.js"` or `"../api.js"`.
fn referred(path: &str, text: &str) -> Vec<String> {
    let (folder, _) = path.rsplit_once('/').unwrap();
    let resolve = |part: &str| match part.split_once('/')? {
        ("ui", _) => Some(format!("/{part}")),
        (".", name) => Some(format!("{folder}/{name}")),
        ("..", name) => Some(format!("{}/{name}", folder.rsplit_once('/')?.0)),
        _ => None,
    };
    // Only the type checker follows an `@import`.
    let lines = text.lines().filter(|line| !line.starts_with("/** @import"));
    lines.flat_map(|line| line.split('"')).filter_map(resolve).collect()
}

#[tokio::test]
async fn all_that_the_page_loads_is_there_and_has_its_policy() {
    let api = TestApi::open().await;
    let mut paths = vec!["/".to_owned()];
    let mut next = 0;
    while let Some(path) = paths.get(next).cloned() {
        next += 1;
        let got = get(&api, &path, &[]).await;
        assert_eq!(got.status, 200, "{path}");
        let policy = got.header("content-security-policy");
        for part in ["default-src 'none'", "script-src 'self'", "frame-ancestors 'none'"] {
            assert!(policy.contains(part), "{path}: {policy}");
        }
        assert!(!policy.contains("unsafe") && !policy.contains('*'), "{path}: {policy}");
        let kind = match path.rsplit('.').next() {
            Some("js") => "text/javascript; charset=utf-8",
            Some("css") => "text/css; charset=utf-8",
            Some("svg") => "image/svg+xml",
            _ => "text/html; charset=utf-8",
        };
        let names = ["content-type", "x-content-type-options", "referrer-policy", "cache-control"];
        assert_eq!(
            names.map(|name| got.header(name)),
            [kind, "nosniff", "no-referrer", "no-cache"],
            "{path}"
        );
        for path in referred(&path, &got.text) {
            if !paths.contains(&path) {
                paths.push(path);
            }
        }
    }
    assert!(paths.contains(&"/ui/queue/windowed.js".to_owned()), "{paths:?}");
}

#[tokio::test]
async fn a_file_is_compressed_for_those_who_accept_gzip() {
    let api = TestApi::open().await;
    let plain = get(&api, "/ui/main.js", &[]).await;
    let cases = [
        ("gzip", true),
        ("br, GZIP;q=0.5, zstd", true),
        ("gzip;q=0", false),
        ("gzip; q=0.000, br", false),
        ("identity", false),
    ];
    for (accepted, is_compressed) in cases {
        let accepts = ("Accept-Encoding", accepted);
        let got = get(&api, "/ui/main.js", &[accepts]).await;
        let encoding = got.headers.get("content-encoding").map(|value| value.to_str().unwrap());
        assert_eq!(encoding, is_compressed.then_some("gzip"), "{accepted}");
        assert_eq!((&got.text, got.header("vary")), (&plain.text, "accept-encoding"), "{accepted}");
        assert_eq!(got.header("etag").starts_with("W/"), is_compressed, "{accepted}");
        let again = [accepts, ("If-None-Match", got.header("etag"))];
        assert_eq!(get(&api, "/ui/main.js", &again).await.status, 304, "{accepted}");
    }
}

#[tokio::test]
async fn a_file_that_is_known_is_not_sent_again() {
    let api = TestApi::open().await;
    let etag = get(&api, "/ui/main.js", &[]).await.header("etag").to_owned();
    let cases = [
        (etag.clone(), 304),
        (format!("\"other\", W/{etag}"), 304),
        ("*".into(), 304),
        ("\"other\"".into(), 200),
        (etag.trim_matches('"').into(), 200),
    ];
    for (known, status) in cases {
        let got = get(&api, "/ui/main.js", &[("If-None-Match", &known)]).await;
        assert_eq!((got.status, got.text.is_empty()), (status, status == 304), "{known}");
        assert_eq!(got.header("etag"), etag, "{known}");
    }
    assert_ne!(get(&api, "/", &[]).await.header("etag"), etag);
}

#[tokio::test]
async fn a_file_that_there_is_not_is_a_problem_like_others() {
    let api = TestApi::open().await;
    let in_folders = ["/ui/queue", "/ui/queue/", "/ui/queue/none.js", "/ui/queue/..%2Fmain.js"];
    let others = ["/ui/none.js", "/ui/index.html", "/ui/", "/ui/..%2Flib.rs", "/index.html"];
    let for_tools = ["/ui/tsconfig.json", "/ui/api-types.d.ts"];
    for path in others.into_iter().chain(in_folders).chain(for_tools) {
        let got = api.get(path, "").await.is(404);
        assert_eq!(got.text("error"), "Not found", "{path}");
    }
}
