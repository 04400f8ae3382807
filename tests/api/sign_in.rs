//! A real node with two stand-in issuers: a provider for people that sends
//! `email_verified: false` as authentik does, and the API server of a Kubernetes cluster.

use std::fs;
use std::path::Path;

use reqwest::RequestBuilder;
use serde_json::{Value, json};
use tempfile::TempDir;
use test_support::issuer::{DISCOVERY, Issuer, person, send};
use tls::authority::Authority;
use tls::{Entrance, ListenerFiles, ListenerTls};
use tokio::net::{TcpListener, TcpStream};

use crate::support::DEADLINE;
use crate::support::http::{MockRequest, MockResponse};
use crate::support::node::{LOOPBACK, Node, eventually};

const BOT: &str = "system:serviceaccount:sales:crm-bot";
const GATES: &str = "gates:\n  - {name: crm, resource: crm.*, policies: \
                     [{require_approval: always}, {require_approvals: 2}]}\n";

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
        let cluster = kubernetes(home.path()).await;
        let rule = json!({
            "when": { "kubernetes.io.namespace": "sales" }, "role": "agent",
            "owner": "ann@a.example",
        });
        let oidc = people.oidc_section();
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

/// The claims of a projected service account token.
fn pod() -> Value {
    let private = json!({ "namespace": "sales", "serviceaccount": { "name": "crm-bot" } });
    json!({ "sub": BOT, "aud": ["gate"], "kubernetes.io": private })
}

/// An issuer with its own CA. It answers only service accounts, and its keys have one media type.
async fn kubernetes(home: &Path) -> Issuer {
    let refusal = |request: &MockRequest| {
        let header = |name| request.headers.get(name).map_or("", String::as_str);
        if header("authorization") != "Bearer token-of-the-gate" {
            return Some(403);
        }
        let is_accepted = header("accept").contains("application/jwk-set+json");
        (request.line.ends_with("/jwks") && !is_accepted).then_some(406)
    };
    let mut issuer = Issuer::start(home.join("cluster.key"), refusal).await;
    issuer.url = behind_tls(home, &issuer.url).await;
    let keys = format!("{}/openid/v1/jwks", issuer.url);
    issuer.respond(DISCOVERY, (200, json!({ "issuer": issuer.url, "jwks_uri": keys })));
    issuer.publish_key("/openid/v1/jwks");
    fs::write(home.join("token"), "token-of-the-gate").unwrap();
    issuer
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
