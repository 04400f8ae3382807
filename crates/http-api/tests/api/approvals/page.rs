//! The review page as a browser gets it: every file with its Content Security Policy, and
//! revalidation of cached files.

use axum::body::{Body, to_bytes};
use axum::http::{HeaderMap, Request};
use tower::ServiceExt as _;

use crate::support::TestApi;

struct PageResponse {
    status: u16,
    headers: HeaderMap,
    text: String,
}

impl PageResponse {
    fn header(&self, name: &str) -> &str {
        self.headers[name].to_str().unwrap()
    }
}

async fn get(api: &TestApi, path: &str, known: Option<&str>) -> PageResponse {
    let mut request = Request::get(path);
    if let Some(tags) = known {
        request = request.header("If-None-Match", tags);
    }
    let request = request.body(Body::empty()).unwrap();
    let response = api.router.clone().oneshot(request).await.unwrap();
    let (status, headers) = (response.status().as_u16(), response.headers().clone());
    let bytes = to_bytes(response.into_body(), usize::MAX).await.unwrap();
    PageResponse { status, headers, text: String::from_utf8(bytes.to_vec()).unwrap() }
}

/// What a file refers to, from the page on: `"ui/main.js"`, and in scripts `"./api.js"`.
fn referred(text: &str) -> impl Iterator<Item = String> {
    text.split('"').filter_map(|part| {
        let name = part.strip_prefix("ui/").or_else(|| part.strip_prefix("./"))?;
        Some(format!("/ui/{name}"))
    })
}

#[tokio::test]
async fn all_that_the_page_loads_is_there_and_has_its_policy() {
    let api = TestApi::open().await;
    let mut paths = vec!["/".to_owned()];
    let mut next = 0;
    while let Some(path) = paths.get(next).cloned() {
        next += 1;
        let got = get(&api, &path, None).await;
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
        for path in referred(&got.text) {
            if !paths.contains(&path) {
                paths.push(path);
            }
        }
    }
    assert!(paths.len() > 10, "{paths:?}");
}

#[tokio::test]
async fn a_file_that_is_known_is_not_sent_again() {
    let api = TestApi::open().await;
    let etag = get(&api, "/ui/main.js", None).await.header("etag").to_owned();
    let cases = [
        (etag.clone(), 304),
        (format!("\"other\", W/{etag}"), 304),
        ("*".into(), 304),
        ("\"other\"".into(), 200),
        (etag.trim_matches('"').into(), 200),
    ];
    for (known, status) in cases {
        let got = get(&api, "/ui/main.js", Some(&known)).await;
        assert_eq!((got.status, got.text.is_empty()), (status, status == 304), "{known}");
        assert_eq!(got.header("etag"), etag, "{known}");
    }
    assert_ne!(get(&api, "/", None).await.header("etag"), etag);
}

#[tokio::test]
async fn a_file_that_there_is_not_is_a_problem_like_others() {
    let api = TestApi::open().await;
    for path in ["/ui/none.js", "/ui/index.html", "/ui/", "/ui/..%2Flib.rs", "/index.html"] {
        let got = api.get(path, "").await.is(404);
        assert_eq!(got.text("error"), "Not found", "{path}");
    }
}
