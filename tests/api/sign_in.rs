//! A real node with two stand-in issuers: a provider for people that sends
//! `email_verified: false` as authentik does, and the API server of a Kubernetes cluster.

use std::collections::HashMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{Arc, Mutex};
use std::time::{SystemTime, UNIX_EPOCH};

use base64::Engine as _;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use reqwest::RequestBuilder;
use reqwest::header::SET_COOKIE;
use serde_json::{Value, json};
use tempfile::TempDir;
use tls::authority::Authority;
use tls::{Entrance, ListenerFiles, ListenerTls};
use tokio::net::{TcpListener, TcpStream};

use crate::support::DEADLINE;
use crate::support::http::{self, MockRequest, MockResponse};
use crate::support::node::{LOOPBACK, Node, eventually};

const DISCOVERY: &str = "/.well-known/openid-configuration";
const BOT: &str = "system:serviceaccount:sales:crm-bot";
const GATES: &str = "gates:\n  - {name: crm, resource: crm.*, policies: \
                     [{require_approval: always}, {require_approvals: 2}]}\n";

/// A stand-in issuer, with an RSA key.
struct Issuer {
    url: String,
    key: PathBuf,
    responses: Arc<Mutex<HashMap<String, MockResponse>>>,
    asked: Arc<Mutex<usize>>,
}

impl Issuer {
    /// `refusal` answers a request in place of the responses that the test sets.
    async fn start(key: PathBuf, refusal: fn(&MockRequest) -> Option<u16>) -> Self {
        openssl(Command::new("openssl").args(["genrsa", "-out"]).arg(&key).arg("2048"));
        let responses = Arc::<Mutex<HashMap<String, MockResponse>>>::default();
        let asked = Arc::<Mutex<usize>>::default();
        let (known, count) = (responses.clone(), asked.clone());
        let url = http::serve(move |request| {
            *count.lock().unwrap() += 1;
            let path = request.line.split_once(' ').unwrap().1;
            match (refusal(&request), known.lock().unwrap().get(path)) {
                (None, Some(response)) => response.clone(),
                (status, _) => (status.unwrap_or(404), Value::Null).into(),
            }
        });
        Self { url: url.await, key, responses, asked }
    }

    async fn for_people(home: &Path) -> Self {
        let issuer = Self::start(home.join("people.key"), |_| None).await;
        let at = |path: &str| format!("{}/{path}", issuer.url);
        let document = json!({
            "issuer": issuer.url, "jwks_uri": at("jwks"), "authorization_endpoint": at("auth"),
            "token_endpoint": at("token"), "userinfo_endpoint": at("userinfo"),
        });
        issuer.respond(DISCOVERY, (200, document));
        issuer.publish_key("/jwks");
        issuer
    }

    /// It has a CA of its own, answers only service accounts, and has one media type for its keys.
    async fn kubernetes(home: &Path) -> Self {
        let refusal = |request: &MockRequest| {
            let header = |name| request.headers.get(name).map_or("", String::as_str);
            if header("authorization") != "Bearer token-of-the-gate" {
                return Some(403);
            }
            let is_accepted = header("accept").contains("application/jwk-set+json");
            (request.line.ends_with("/jwks") && !is_accepted).then_some(406)
        };
        let mut issuer = Self::start(home.join("cluster.key"), refusal).await;
        issuer.url = behind_tls(home, &issuer.url).await;
        let keys = format!("{}/openid/v1/jwks", issuer.url);
        issuer.respond(DISCOVERY, (200, json!({ "issuer": issuer.url, "jwks_uri": keys })));
        issuer.publish_key("/openid/v1/jwks");
        fs::write(home.join("token"), "token-of-the-gate").unwrap();
        issuer
    }

    fn respond(&self, path: &str, response: impl Into<MockResponse>) {
        self.responses.lock().unwrap().insert(path.into(), response.into());
    }

    fn publish_key(&self, path: &str) {
        let words = ["rsa", "-noout", "-modulus", "-in"];
        let printed = openssl(Command::new("openssl").args(words).arg(&self.key));
        let digits = printed.trim_ascii().strip_prefix(b"Modulus=").unwrap();
        let byte = |pair| u8::from_str_radix(std::str::from_utf8(pair).unwrap(), 16).unwrap();
        let modulus = encoded(digits.chunks(2).map(byte).collect::<Vec<_>>());
        let key = json!({ "kty": "RSA", "kid": "k", "use": "sig", "n": modulus, "e": "AQAB" });
        self.respond(path, (200, json!({ "keys": [key] })));
    }

    /// A token with these claims, and the usual ones that they lack.
    fn token(&self, mut claims: Value) -> String {
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs();
        let usual = [("iss", json!(self.url)), ("iat", json!(now)), ("exp", json!(now + 600))];
        for (name, value) in usual {
            claims.as_object_mut().unwrap().entry(name).or_insert(value);
        }
        let header = encoded(r#"{"alg":"RS256","kid":"k"}"#);
        let signed = format!("{header}.{}", encoded(claims.to_string()));
        let input = self.key.with_extension("input");
        fs::write(&input, &signed).unwrap();
        let words = ["dgst", "-sha256", "-sign"];
        let signature = openssl(Command::new("openssl").args(words).arg(&self.key).arg(input));
        format!("{signed}.{}", encoded(signature))
    }
}

/// A node and its two issuers.
struct Site {
    node: Node,
    people: Issuer,
    cluster: Issuer,
    http: reqwest::Client,
    _home: TempDir,
}

impl Site {
    async fn start() -> Self {
        let home = TempDir::new().unwrap();
        let people = Issuer::for_people(home.path()).await;
        let cluster = Issuer::kubernetes(home.path()).await;
        let rule = json!({
            "when": { "kubernetes.io.namespace": "sales" }, "role": "agent",
            "owner": "ann@a.example",
        });
        let oidc = json!({
            "issuer": people.url, "client_id": "page", "redirect_urls": ["http://localhost/"],
            "audiences": ["page"], "accept_id_tokens": true,
            "roles": [{ "when": { "sub": "*" }, "role": "reviewer", "owner_claim": "email" }],
        });
        let workloads = json!({
            "k8s": {
                "issuer": cluster.url, "audiences": ["gate"], "roles": [rule],
                "ca_file": "cluster-ca.pem", "credential": "${secret:k8s}",
            },
            // The same server, without its CA.
            "stranger": {
                "issuer": "stranger", "audiences": ["gate"], "roles": [rule],
                "jwks_url": format!("{}/openid/v1/jwks", cluster.url),
                "credential": "${secret:k8s}",
            },
        });
        let more = format!(
            "{LOOPBACK}oidc: {oidc}\nworkload_issuers: {workloads}\n\
             secrets: {{k8s: {{file: token, hosts: [127.0.0.1]}}}}\n"
        );
        let node = Node::start(home.path(), &more).await;
        let http = client::TlsFiles::default().transport(false).unwrap().timeout(DEADLINE);
        Self { node, people, cluster, http: http.build().unwrap(), _home: home }
    }

    fn post(&self, path: &str, body: &Value) -> RequestBuilder {
        self.http.post(format!("{}{path}", self.node.http)).json(body)
    }

    fn who(&self, token: &str) -> RequestBuilder {
        self.http.get(format!("{}/v1/agents/self", self.node.http)).bearer_auth(token)
    }

    /// Signs in as the review page does; the provider sends an ID token with these claims.
    async fn sign_in(&self, mut claims: Value) -> (u16, Value) {
        let begin = self.http.post(format!("{}/v1/sign-in", self.node.http));
        let begun = begin.header("gate-session", "cookie").send().await.unwrap();
        let cookie = begun.headers()[SET_COOKIE].to_str().unwrap().to_owned();
        let body: Value = begun.json().await.unwrap();
        let url = url::Url::parse(body["authorization_url"].as_str().unwrap()).unwrap();
        let query: HashMap<_, _> = url.query_pairs().into_owned().collect();
        claims["nonce"] = json!(query["nonce"]);
        let id_token = self.people.token(claims);
        let tokens = json!({ "access_token": "at", "token_type": "Bearer", "id_token": id_token });
        self.people.respond("/token", (200, tokens));
        let finish = self.post("/v1/sessions", &json!({ "code": "c", "state": query["state"] }));
        let cookie = cookie.split(';').next().unwrap();
        send(finish.header("gate-session", "cookie").header("cookie", cookie)).await
    }
}

#[tokio::test]
async fn people_of_one_issuer_approve_the_intent_of_a_workload_of_another() {
    let site = Site::start().await;
    let policies = json!({ "policies": { "gates": GATES } });
    site.node.admin.put(&["v1", "policies"], &policies).await.unwrap();
    // The workload has Bob's subject, name and address, and is another principal all the same.
    let mut claims = pod();
    claims["name"] = json!("bob");
    claims["email"] = json!("bob@a.example");
    claims["email_verified"] = json!(true);
    let workload = site.cluster.token(claims);
    let mut bob = person("bob");
    bob["sub"] = json!(BOT);
    let [ann, bob, cy] = [person("ann"), bob, person("cy")].map(|one| site.people.token(one));
    let (status, found) = send(site.who(&workload)).await;
    assert_eq!(status, 200, "{found}");
    assert!(found.to_string().contains(&format!("\"k8s/{BOT}\"")), "{found}");

    let intent = json!({ "resource": "crm.contacts", "payload": { "id": 1 } });
    let (_, held) = send(site.post("/v1/intents", &intent).bearer_auth(&workload)).await;
    let id = held["intentId"].as_str().unwrap_or_else(|| panic!("{held}"));
    for (token, expected, after) in [
        (&ann, "self_approval", "pending_approval"),
        (&bob, id, "pending_approval"),
        (&bob, id, "pending_approval"),
        (&cy, id, "approved"),
    ] {
        let approve = site.post(&format!("/v1/intents/{id}/approve"), &json!({}));
        let (_, answer) = send(approve.bearer_auth(token)).await;
        assert!(answer.to_string().contains(expected), "{answer}");
        assert_eq!(site.node.admin.intent(id).await.unwrap().text("status"), Some(after));
    }

    let mut claims = pod();
    claims["iss"] = json!(site.cluster.url);
    let (status, refused) = send(site.who(&site.people.token(claims))).await;
    assert!(status == 401 && refused.to_string().contains("no key"), "{refused}");
    assert!(!site.node.log().contains("token-of-the-gate"));
}

#[tokio::test]
async fn an_issuer_that_hangs_or_is_not_trusted_does_not_affect_another() {
    let site = Site::start().await;
    site.people.respond(DISCOVERY, MockResponse::Held);
    let waiting = tokio::spawn(send(site.who(&site.people.token(person("ann")))));
    eventually("the provider is asked", || async {
        (*site.people.asked.lock().unwrap() > 0).then_some(())
    })
    .await;
    let mut claims = pod();
    claims["iss"] = json!("stranger");
    let (status, refused) = send(site.who(&site.cluster.token(claims))).await;
    assert!(status == 503 && refused.to_string().contains("TLS handshake failed"), "{refused}");
    assert_eq!(send(site.who(&site.cluster.token(pod()))).await.0, 200);
    let (status, refused) = waiting.await.unwrap();
    assert!(status == 503 && refused.to_string().contains("document of `oidc`"), "{refused}");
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

fn person(name: &str) -> Value {
    let email = format!("{name}@a.example");
    json!({ "sub": name, "aud": "page", "name": name, "email": email, "email_verified": false })
}

/// The claims of a projected service account token.
fn pod() -> Value {
    let private = json!({ "namespace": "sales", "serviceaccount": { "name": "crm-bot" } });
    json!({ "sub": BOT, "aud": ["gate"], "kubernetes.io": private })
}

async fn send(request: RequestBuilder) -> (u16, Value) {
    let response = request.send().await.unwrap();
    (response.status().as_u16(), response.json().await.unwrap())
}

/// Puts TLS in front of a mock, and writes its CA to `cluster-ca.pem`; returns the new URL.
async fn behind_tls(home: &Path, plain: &str) -> String {
    let authority = Authority::make("kubernetes").unwrap();
    fs::write(home.join("cluster-ca.pem"), authority.certificate_pem()).unwrap();
    let issued = authority.issue_for("api", &["127.0.0.1".into()], 1).unwrap();
    let file = home.join("api.pem");
    fs::write(&file, issued.certificate_pem + &issued.key_pem).unwrap();
    let (certificate, key) = (file.clone(), file);
    let files = ListenerFiles { certificate, key, client_ca: None, requires_client: false };
    let entrance = Entrance::tls("api", ListenerTls::load("api", files).unwrap());
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("https://{}", listener.local_addr().unwrap());
    let plain = plain.trim_start_matches("http://").to_owned();
    tokio::spawn(async move {
        loop {
            let (tcp, _) = listener.accept().await.unwrap();
            let Some(mut outer) = entrance.take(tcp, DEADLINE).await else { continue };
            let mut inner = TcpStream::connect(&plain).await.unwrap();
            _ = tokio::io::copy_bidirectional(&mut outer, &mut inner).await;
        }
    });
    url
}

fn openssl(command: &mut Command) -> Vec<u8> {
    let output = command.output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    output.stdout
}

fn encoded(bytes: impl AsRef<[u8]>) -> String {
    BASE64_URL_SAFE_NO_PAD.encode(bytes)
}
