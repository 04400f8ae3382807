//! Sessions that stand for an API key, on a node without an identity provider.

use axum::body::Body;
use axum::http::Request;
use axum::http::request::Builder;

use crate::support::{TestApi, TestResponse, bearer};

const HOUR_MS: u64 = 3_600_000;

/// What a browser keeps of a session.
#[derive(Clone)]
struct Browser {
    cookie: String,
    proof: String,
}

impl Browser {
    fn new(answer: &TestResponse) -> Self {
        let (cookie, _) = answer.header("set-cookie").split_once(';').unwrap();
        Self { cookie: cookie.into(), proof: answer.text("proof").into() }
    }

    async fn send(&self, api: &TestApi, request: Builder) -> TestResponse {
        let mut request = request.header("Gate-Session", "cookie").header("Cookie", &self.cookie);
        if !self.proof.is_empty() {
            request = request.header("Gate-Session-Proof", &self.proof);
        }
        api.send(request.body(Body::empty())).await
    }

    async fn status(&self, api: &TestApi) -> u16 {
        self.send(api, Request::get("/v1/agents/self")).await.status
    }
}

async fn sign_in(api: &TestApi, origin: &str) -> TestResponse {
    let request = bearer(Request::post("/v1/key-sessions"), &api.reviewer);
    let request = request.header("Gate-Session", "cookie").header("Origin", origin);
    api.send(request.body(Body::empty())).await
}

#[tokio::test]
async fn a_session_expires_after_12_hours_even_if_the_browser_keeps_its_cookie() {
    let api = TestApi::open().await;
    let browser = Browser::new(&sign_in(&api, "http://localhost:4000").await.is(201));
    for (span_ms, expected) in [(12 * HOUR_MS - 60_000, 200), (60_000, 401)] {
        api.log.advance_ms(span_ms);
        api.tick().await;
        assert_eq!(browser.status(&api).await, expected);
    }
    let renewed = Browser::new(&sign_in(&api, "http://localhost:4000").await.is(201));
    assert_eq!(renewed.status(&api).await, 200);
}

#[tokio::test]
async fn the_cookie_of_an_https_page_is_bound_to_its_host() {
    let (api, usual) = (TestApi::open().await, "Path=/; HttpOnly; SameSite=Strict");
    for (origin, start, secure) in [
        ("http://localhost:4000", "gate_session_", ""),
        ("https://gate.example", "__Host-gate_session_", "; Secure"),
    ] {
        let answer = sign_in(&api, origin).await.is(201);
        let (browser, set) = (Browser::new(&answer), answer.header("set-cookie"));
        let (name, _) = set.split_once("=key.").unwrap();
        assert!(name.starts_with(start), "{set}");
        assert_eq!(set, format!("{}; Max-Age=43200; {usual}{secure}", browser.cookie));
        assert_eq!(browser.status(&api).await, 200);

        let sign_out = Request::delete("/v1/sessions/current").header("Origin", origin);
        let answer = browser.send(&api, sign_out).await.is(200);
        assert_eq!(answer.header("set-cookie"), format!("{name}=; Max-Age=0; {usual}{secure}"));
        assert_eq!(browser.status(&api).await, 401);
    }
}

#[tokio::test]
async fn a_cookie_counts_only_with_the_proof_of_its_own_session() {
    let api = TestApi::open().await;
    let own = Browser::new(&sign_in(&api, "http://localhost:4000").await.is(201));
    let other = Browser::new(&sign_in(&api, "http://localhost:4000").await.is(201));
    let name = |browser: &Browser| browser.cookie.split_once('=').unwrap().0.to_owned();
    let renamed = own.cookie.replace(&name(&own), &name(&other));
    for copy in [
        Browser { proof: String::new(), ..own.clone() },
        Browser { proof: other.proof.clone(), ..own.clone() },
        Browser { cookie: renamed, ..other },
    ] {
        assert_eq!(copy.status(&api).await, 401);
        copy.send(&api, Request::delete("/v1/sessions/current")).await.is(401);
    }
    assert_eq!(Browser { cookie: String::new(), ..own.clone() }.status(&api).await, 401);
    assert_eq!(own.status(&api).await, 200);
}
