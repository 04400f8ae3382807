//! People sign in through a stand-in provider. Its tokens need the wall clock.

use std::collections::HashMap;

use harness::Node;
use serde_json::{Value, json};
use tempfile::TempDir;
use test_support::DEADLINE;
use test_support::api::LOOPBACK;
use test_support::issuer::{Issuer, person, send};

/// A node and its provider.
struct Site {
    node: Node,
    people: Issuer,
    _home: TempDir,
}

impl Site {
    async fn start() -> Self {
        let home = TempDir::new().unwrap();
        let people = Issuer::for_people(home.path()).await;
        let configuration = format!("{LOOPBACK}oidc: {}\n", people.oidc_section());
        let node = Node::start(home.path(), &configuration).await;
        Self { node, people, _home: home }
    }

    /// Signs in as the review page does; the provider sends an ID token with these claims.
    async fn sign_in(&self, mut claims: Value) -> (u16, Value) {
        let http = client::TlsFiles::default().transport(false).unwrap().timeout(DEADLINE);
        let http = http.build().unwrap();
        let post = |path: &str| http.post(format!("{}{path}", self.node.http));
        let begun = post("/v1/sign-in").header("gate-session", "cookie").send().await.unwrap();
        let cookie = begun.headers()["set-cookie"].to_str().unwrap().to_owned();
        let body: Value = begun.json().await.unwrap();
        let url = url::Url::parse(body["authorization_url"].as_str().unwrap()).unwrap();
        let query: HashMap<_, _> = url.query_pairs().into_owned().collect();
        claims["nonce"] = json!(query["nonce"]);
        let id_token = self.people.token(claims);
        let tokens = json!({ "access_token": "at", "token_type": "Bearer", "id_token": id_token });
        self.people.respond("/token", (200, tokens));
        let finish = post("/v1/sessions").json(&json!({ "code": "c", "state": query["state"] }));
        let cookie = cookie.split(';').next().unwrap();
        send(finish.header("gate-session", "cookie").header("cookie", cookie)).await
    }
}

#[tokio::test]
async fn a_failing_userinfo_fails_a_sign_in_only_if_the_person_would_lose_groups() {
    let site = Site::start().await;
    site.people.respond("/userinfo", (200, json!({ "sub": "ann", "groups": ["security"] })));
    assert_eq!(site.sign_in(person("ann")).await.0, 201);
    site.people.respond("/userinfo", (429, json!({})));
    for (name, expected) in [("bob", 201), ("bob", 201), ("ann", 503)] {
        let (status, answer) = site.sign_in(person(name)).await;
        assert_eq!(status, expected, "{name}: {answer}");
    }
}
