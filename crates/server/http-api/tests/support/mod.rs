//! A passive node on a log in memory, and a client that calls the router in process.

mod answers;
mod cluster;

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use axum::Router;
use axum::body::{Body, to_bytes};
use axum::http::{HeaderMap, Request, StatusCode};
use cluster_keys::seal::DataKey;
use cluster_log::{Log as _, Reach};
use gate::{Gate, SigningKey};
use http_api::Exporter;
use memory_log::{MemoryLog, State};
use node::{Egress, Node, Outbound, Settings, Sinks};
use outbound::{Roots, Secret};
use serde_json::{Value, json};
use tower::ServiceExt;
use types::{LogTime, NodeId};

use self::cluster::InventedCluster;

/// The API with keys of an admin and the other roles.
pub(crate) struct TestApi {
    pub(crate) log: Arc<MemoryLog>,
    pub(crate) cluster: Arc<InventedCluster>,
    pub(crate) router: Router,
    #[allow(dead_code, reason = "some programs only keep it running")]
    pub(crate) node: Node,
    pub(crate) gate: Arc<Gate>,
    /// The metrics of this server, separate from those of other tests.
    pub(crate) exporter: Exporter,
    pub(crate) admin: String,
    pub(crate) agent: String,
    pub(crate) reviewer: String,
    pub(crate) auditor: String,
}

/// A request and its answer.
#[derive(Debug, Clone)]
pub(crate) struct TestResponse {
    pub(crate) status: u16,
    pub(crate) headers: HeaderMap,
    pub(crate) body: Value,
}

impl TestResponse {
    /// A member of the body as text, empty if it is none.
    pub(crate) fn text(&self, name: &str) -> &str {
        self.body[name].as_str().unwrap_or_default()
    }

    /// A header as text, empty if it is missing.
    pub(crate) fn header(&self, name: &str) -> &str {
        self.headers.get(name).map_or("", |value| value.to_str().unwrap_or_default())
    }

    /// Passes the answer on if it has this status.
    #[track_caller]
    pub(crate) fn is(self, status: u16) -> Self {
        assert_eq!(self.status, status, "{}", self.body);
        self
    }
}

impl TestApi {
    /// A cluster with one of each, without policies.
    pub(crate) async fn open() -> Self {
        Self::with(false).await
    }

    /// A cluster with one of each, where anybody may register or not.
    pub(crate) async fn with(open_registration: bool) -> Self {
        Self::at_level(types::levels::FEATURE_LEVEL, open_registration).await
    }

    /// The same for a cluster that an earlier build created, at this feature level.
    pub(crate) async fn at_level(level: u32, open_registration: bool) -> Self {
        let mut api = Self::with_only_an_admin(level, open_registration).await;
        api.agent = api.register("crm-bot", "agent").await.1;
        api.reviewer = api.register("rita", "reviewer").await.1;
        api.auditor = api.register("otto", "auditor").await.1;
        api
    }

    /// A new cluster at any feature level.
    pub(crate) async fn with_only_an_admin(level: u32, open_registration: bool) -> Self {
        let empty = State::new(LogTime(gate::ids::unix_ms()));
        let log = MemoryLog::new(State { cluster_id: "c".repeat(32), term: 7, ..empty });
        // Some tests edit or replace the rows, and no effect announces that.
        log.expires_caches.store(true, Ordering::SeqCst);
        let cluster = InventedCluster::around(&log);
        let settings = Settings {
            id: NodeId(1),
            version: "0.0.0-test",
            open_registration,
            data_key: DataKey::draw(),
            audit_key: SigningKey::of_seed(&[1; 32]),
            audit_is_public: false,
            drain: Duration::ZERO,
            archive: None,
            backup: None,
        };
        let exporter = Exporter::new().expect("every histogram has buckets");
        let node = exporter.within(|| Node::passive(log.clone(), &settings, egress()));
        let gate = node.gate().clone();
        let admin = gate::keys::ApiKey::draw();
        let made = gate.bootstrap_at(level, &"c".repeat(32), &admin).await;
        assert!(made.expect("bootstrap is answered"), "the first admin gets a key");
        let router = exporter.within(|| node.routes().routes());
        Self {
            log,
            cluster,
            router,
            node,
            gate,
            exporter,
            admin: admin.reveal().to_owned(),
            agent: String::new(),
            reviewer: String::new(),
            auditor: String::new(),
        }
    }

    /// As [`TestApi::open`], with these documents in force.
    pub(crate) async fn policed(documents: &[(&str, &str)]) -> Self {
        let api = Self::open().await;
        let set: serde_json::Map<String, Value> =
            documents.iter().map(|(id, yaml)| ((*id).to_owned(), json!(yaml))).collect();
        api.put("/v1/policies", &api.admin, json!({ "policies": set })).await.is(200);
        api
    }

    /// Processes what is due, as the leader does.
    pub(crate) async fn tick(&self) {
        let tick = ledger::forms::Envelope {
            request: cluster_keys::random(),
            credential: None,
            namespace: types::NamespaceId::CLUSTER,
            request_key: None,
            command: ledger::forms::Command::Tick,
        };
        let receiver =
            self.log.propose(types::codec::encode(&tick), Reach::Leader).expect("the log takes it");
        receiver.await.expect("an answer").expect("a tick");
    }

    /// Registers somebody: id and key.
    pub(crate) async fn register(&self, name: &str, role: &str) -> (String, String) {
        let body = json!({ "name": name, "role": role });
        let got = self.post("/v1/agents/register", &self.admin, body).await.is(201);
        (got.text("agent_id").to_owned(), got.text("apiKey").to_owned())
    }

    pub(crate) async fn get(&self, path: &str, key: &str) -> TestResponse {
        self.send(bearer(Request::get(path), key).body(Body::empty())).await
    }

    pub(crate) async fn post(&self, path: &str, key: &str, body: Value) -> TestResponse {
        let request = bearer(Request::post(path), key).header("Content-Type", "application/json");
        self.send(request.body(Body::from(body.to_string()))).await
    }

    pub(crate) async fn put(&self, path: &str, key: &str, body: Value) -> TestResponse {
        let request = bearer(Request::put(path), key).header("Content-Type", "application/json");
        self.send(request.body(Body::from(body.to_string()))).await
    }

    /// A POST with an `Idempotency-Key`.
    pub(crate) async fn post_once(
        &self,
        path: &str,
        key: &str,
        once: &str,
        body: &Value,
    ) -> TestResponse {
        self.post_with(path, key, &[("Idempotency-Key", once)], body).await
    }

    async fn post_with(
        &self,
        path: &str,
        key: &str,
        headers: &[(&str, &str)],
        body: &Value,
    ) -> TestResponse {
        let mut request = bearer(Request::post(path), key);
        for (name, value) in [("Content-Type", "application/json")].iter().chain(headers) {
            request = request.header(*name, *value);
        }
        self.send(request.body(Body::from(body.to_string()))).await
    }

    pub(crate) async fn send(
        &self,
        request: Result<Request<Body>, axum::http::Error>,
    ) -> TestResponse {
        let request = request.expect("the request is well formed");
        let (method, uri) = (request.method().clone(), request.uri().clone());
        let response = self.router.clone().oneshot(request).await.expect("the router answers");
        let (status, headers) = (response.status(), response.headers().clone());
        let bytes = to_bytes(response.into_body(), usize::MAX).await.expect("the body arrives");
        assert!(headers.contains_key("x-request-id"), "{status}");
        let parsed = |text: &[u8]| serde_json::from_slice(text).expect("the body is JSON");
        let body = match headers.get("content-type").map(|value| value.as_bytes()) {
            Some(b"application/json") if bytes.is_empty() => Value::Null,
            Some(b"application/json") => parsed(&bytes),
            Some(b"application/x-ndjson") => {
                let lines = bytes.strip_suffix(b"\n").expect("the last line is complete");
                lines.split(|byte| *byte == b'\n').map(parsed).collect()
            }
            Some(text) if text.starts_with(b"text/") => String::from_utf8_lossy(&bytes).into(),
            other => panic!("{status}: {other:?}"),
        };
        let answer = TestResponse { status: StatusCode::as_u16(&status), headers, body };
        answers::record(&method, &uri, &answer);
        answer
    }

    /// Submits an intent with additional headers.
    pub(crate) async fn submit_with(
        &self,
        key: &str,
        headers: &[(&str, &str)],
        body: &Value,
    ) -> TestResponse {
        self.post_with("/v1/intents", key, headers, body).await
    }

    /// Submits an intent and returns its id.
    pub(crate) async fn submit(&self, body: Value) -> String {
        self.post("/v1/intents", &self.agent, body).await.is(200).text("intentId").to_owned()
    }
}

/// Declares the secrets that the tests' documents name, in the default namespace.
fn egress() -> Egress {
    let mut secret = Secret::parse("env:QGATE_TEST_UNSET", &["*".to_owned()]).expect("a source");
    secret.namespaces = vec!["default".to_owned()];
    let names = ["a", "crm", "in", "sign", "slack", "token"];
    let secrets = names.map(|name| (format!("known_{name}"), secret.clone())).into();
    Egress::new(
        &Outbound::of_loopback(),
        &secrets,
        &Sinks::default(),
        Roots::none(),
        Path::new("/"),
    )
    .expect("valid settings")
}

/// A request with a key; an empty key is none.
pub(crate) fn bearer(
    request: axum::http::request::Builder,
    key: &str,
) -> axum::http::request::Builder {
    if key.is_empty() { request } else { request.header("Authorization", format!("Bearer {key}")) }
}

/// A named policy that approves up to ten records and needs people above.
pub(crate) const BASIC: &str = "\
destinations: [crm.import]
require_approval_over: 100
auto_approve_under: 10
block_if_terms: [guarantee]
";

/// An intent under [`BASIC`] with this many records.
pub(crate) fn basic(records: u64) -> Value {
    json!({
        "destination": "crm.import", "policy": "basic", "payload": "hello", "recordCount": records,
    })
}
