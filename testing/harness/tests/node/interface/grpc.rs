//! The gRPC interface as external programs use it: a real client, and a node whose HTTP interface
//! must return the same.

use std::fs;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use client::Request;
use harness::Node;
use proto::Timestamp;
use proto::gate::audit_client::AuditClient;
use proto::gate::intents_client::IntentsClient;
use proto::gate::{
    AuditEntry, CheckpointRequest, ConsistencyRequest, EqualIntent, ExecuteRequest, GetRequest,
    InclusionRequest, LeafFilter, QueryRequest, ReportRequest, SubmitRequest,
};
use proto::health::HealthCheckRequest;
use proto::health::health_check_response::ServingStatus;
use proto::health::health_client::HealthClient;
use serde_json::{Value, json};
use tempfile::TempDir;
use test_support::api::eventually;
use test_support::fixture;
use tonic::codegen::InterceptedService;
use tonic::metadata::{Ascii, MetadataValue};
use tonic::service::Interceptor;
use tonic::transport::{Channel, Endpoint};
use tonic::{Code, Status};
use types::LogTime;
use types::limits::BODY_BYTES_MAX;

/// Adds an API key to every request.
#[derive(Clone)]
struct Key(Option<MetadataValue<Ascii>>);

impl Interceptor for Key {
    fn call(&mut self, mut request: tonic::Request<()>) -> Result<tonic::Request<()>, Status> {
        if let Some(key) = &self.0 {
            request.metadata_mut().insert("authorization", key.clone());
        }
        Ok(request)
    }
}

type Caller = InterceptedService<Channel, Key>;

/// A lazy connection; an empty key means none.
fn caller(node: &Node, key: &str) -> Caller {
    let bearer = (!key.is_empty()).then(|| format!("Bearer {key}").parse().expect("plain text"));
    let endpoint = Endpoint::from_shared(node.grpc()).expect("an address");
    InterceptedService::new(endpoint.connect_lazy(), Key(bearer))
}

fn audit(node: &Node, key: &str) -> AuditClient<Caller> {
    AuditClient::new(caller(node, key))
}

fn intents(node: &Node, key: &str) -> IntentsClient<Caller> {
    IntentsClient::new(caller(node, key))
}

/// A node with the policies of the incidents.
async fn start(home: &TempDir) -> Node {
    let node = Node::start(home.path(), "").await;
    let [gate, gates] =
        ["gate.yaml", "gates.yaml"].map(|name| fs::read_to_string(fixture(name)).expect(name));
    let policies = json!({ "policies": { "gate": gate, "gates": gates } });
    node.admin.put(&["v1", "policies"], &policies).await.expect("they are valid");
    node
}

/// Registers an auditor, and returns its key.
async fn auditor_key(node: &Node) -> String {
    let body = json!({ "name": "the-auditor", "role": "auditor" });
    let made = node.admin.post(&["v1", "agents", "register"], &body).await.expect("an auditor");
    made.text("apiKey").expect("a key").to_owned()
}

/// The same intent as a message, its payload padded by `more` bytes.
fn a_submit(lead: usize, more: usize) -> SubmitRequest {
    SubmitRequest {
        resource: "leads.outbound_call".into(),
        trigger: "webhook".into(),
        payload: json!({ "lead_id": lead, "notes": "n".repeat(more) }).to_string(),
        run: format!("run-{lead}"),
        ..SubmitRequest::default()
    }
}

fn a_call(lead: usize) -> Value {
    let payload = json!({ "lead_id": lead });
    json!({ "resource": "leads.outbound_call", "trigger": "webhook", "payload": payload })
}

/// The details of an error: its code, and the body that the HTTP interface returns.
fn refusal(status: &Status) -> (String, Value) {
    let metadata = status.metadata();
    let code = metadata.get("gate-code").expect("a code").to_str().expect("plain text").to_owned();
    let problem = metadata.get_bin("gate-problem-bin").expect("a problem").to_bytes();
    (code, serde_json::from_slice(&problem.expect("base64")).expect("JSON"))
}

fn hash(bytes: &[u8]) -> tlog::Hash {
    bytes.try_into().expect("32 bytes")
}

/// An entry with the field names of the HTTP interface.
fn as_row(entry: &AuditEntry) -> Value {
    let iso = |at: &Timestamp| {
        let (seconds, nanos) = (u64::try_from(at.seconds), u64::try_from(at.nanos));
        audit_json::times::iso(LogTime(seconds.unwrap() * 1_000 + nanos.unwrap() / 1_000_000))
    };
    let known = |text: &str| (!text.is_empty()).then(|| text.to_owned());
    let mut row = json!({
        "sequence": entry.sequence,
        "event_type": entry.kind,
        "created_at": entry.at.as_ref().map(iso),
        "index": entry.index,
        "namespace": entry.namespace,
        "actor": known(&entry.actor),
        "actor_id": known(&entry.actor_id),
        "intent_id": known(&entry.intent_id),
        "reason": known(&entry.reason),
        "metadata": serde_json::from_str::<Value>(&entry.metadata).expect("JSON"),
        "names": entry.names,
        "leaf": BASE64_STANDARD.encode(&entry.leaf),
    });
    let optional = [
        ("resource", json!(known(&entry.resource))),
        ("agent_id", json!(known(&entry.agent_id))),
        ("agent", json!(known(&entry.agent))),
        ("submitted_at", json!(entry.submitted_at.as_ref().map(iso))),
        ("submitted_with", json!(known(&entry.submitted_with))),
        ("submitted_from", json!(known(&entry.submitted_from))),
        ("node_id", json!(entry.node_id)),
        ("revision", json!(Some(entry.revision).filter(|revision| *revision > 0))),
        ("record_count", json!(entry.record_count)),
        ("previous", serde_json::from_str(&entry.previous).unwrap_or_default()),
    ];
    for (name, value) in optional.into_iter().filter(|(_, value)| !value.is_null()) {
        row[name] = value;
    }
    row
}

/// Every leaf that matches a filter, page by page.
async fn pages(audit: &mut AuditClient<Caller>, filter: LeafFilter) -> Vec<AuditEntry> {
    let (mut found, mut cursor) = (Vec::new(), String::new());
    loop {
        let filter = Some(filter.clone());
        let request = QueryRequest { filter, cursor, limit: 3, ..QueryRequest::default() };
        let page = audit.query(request).await.expect("a page").into_inner();
        found.extend(page.entries);
        cursor = page.cursor;
        if cursor.is_empty() {
            return found;
        }
    }
}

#[tokio::test(start_paused = true)]
async fn equal_intents_are_named() {
    let home = TempDir::new().expect("a directory");
    let node = start(&home).await;
    let mut agent = intents(&node, &node.keys[1]);
    let held =
        SubmitRequest { resource: "crm.notes".into(), record_count: Some(847), ..a_submit(1, 0) };
    let first = agent.submit(held.clone()).await.expect("an answer").into_inner();
    let second = agent.submit(held).await.expect("an answer").into_inner();
    assert_eq!(first.equal_intents, []);
    assert_eq!(second.equal_intents, [EqualIntent { id: first.id, phase: "held".into() }]);
}

#[tokio::test(start_paused = true)]
async fn an_intent_is_submitted_handed_out_reported_and_read_as_over_http() {
    let home = TempDir::new().expect("a directory");
    let node = start(&home).await;
    let mut agent = intents(&node, &node.keys[1]);
    let once = || {
        let mut request = tonic::Request::new(a_submit(1, 0));
        request.metadata_mut().insert("idempotency-key", MetadataValue::from_static("once"));
        request
    };
    let first = agent.submit(once()).await.expect("an answer");
    assert!(first.metadata().get("gate-index").is_some(), "{first:?}");
    let again = agent.submit(once()).await.expect("the same answer");
    let replayed = again.metadata().get("idempotency-replayed").expect("it says so");
    assert_eq!(replayed, "true");
    let (first, again) = (first.into_inner(), again.into_inner());
    assert_eq!((first.phase.as_str(), &first), ("allowed", &again));

    let status = agent.submit(a_submit(1, 0)).await.expect_err("the same call");
    let (code, problem) = refusal(&status);
    assert_eq!((status.code(), code.as_str()), (Code::AlreadyExists, "duplicate_blocked"));
    assert_eq!(problem["intentId"], first.id.as_str());

    let order = ExecuteRequest { intent_id: first.id.clone(), ..ExecuteRequest::default() };
    let order = agent.execute(order).await.expect("an order").into_inner();
    assert_eq!(order.intent_id, first.id);
    let report = ReportRequest {
        execution_id: order.execution_id,
        status: "succeeded".into(),
        result: r#"{"call": 7}"#.into(),
        ..ReportRequest::default()
    };
    let reported = intents(&node, &order.token).report(report).await.expect("it is accepted");
    let document: Value = serde_json::from_str(&reported.into_inner().document).expect("JSON");
    assert_eq!(document["result"], json!({ "call": 7 }));

    let (id, wait, until) = (first.id, "30s".into(), "done".into());
    let read = GetRequest { id: id.clone(), wait, until, freshness: None };
    let read = agent.get(read).await.expect("it is there").into_inner();
    assert_eq!((read.phase.as_str(), &read.id), ("succeeded", &id));
    let over_http = node.agent.get(&["v1", "intents", &id]).await.expect("the same");
    assert_eq!(serde_json::from_str::<Value>(&read.document).expect("JSON"), over_http.body);
}

/// Messages above the size limit for unauthenticated callers.
#[tokio::test(start_paused = true)]
async fn large_messages_are_for_callers_with_a_key_and_have_the_limit_of_http() {
    let home = TempDir::new().expect("a directory");
    let node = start(&home).await;
    let unknown = format!("gate_sk_{}", "0".repeat(48));
    let agent = node.keys[1].as_str();
    type Refused = Option<(Code, &'static str)>;
    let cases: [(&str, usize, Refused); 3] = [
        (agent, 1_000_000, None),
        (agent, BODY_BYTES_MAX, Some((Code::ResourceExhausted, "body_too_large"))),
        (&unknown, 1_000_000, Some((Code::Unauthenticated, "unauthorized"))),
    ];
    for (lead, (key, bytes, refused)) in cases.into_iter().enumerate() {
        let answer = intents(&node, key).submit(a_submit(lead, bytes)).await;
        let found = answer.err().map(|status| (status.code(), refusal(&status).0));
        let expected = refused.map(|(code, name)| (code, name.to_owned()));
        assert_eq!(found, expected, "{bytes} bytes");
    }

    let mut request = a_submit(9, 0);
    request.payload.push_str(", \"on_behalf_of\": \"somebody\"");
    let status = intents(&node, agent).submit(request).await.expect_err("no JSON");
    assert_eq!(status.code(), Code::InvalidArgument);
    assert!(status.message().starts_with("$.payload: "), "{status}");
}

#[tokio::test(start_paused = true)]
async fn leaves_and_proofs_are_those_of_the_http_api() {
    let home = TempDir::new().expect("a directory");
    let node = start(&home).await;
    let mut last = String::new();
    for lead in 0..5 {
        last = node.agent.submit(&a_call(lead), None).await.expect("an answer").id;
    }
    let all = Request::get(&["v1", "audit", "entries"]).query("limit", "1000");
    let auditor = auditor_key(&node).await;
    let over_http =
        node.admin.with_key(&auditor).expect("a client").send(all).await.expect("a page").body;
    let over_http = over_http["entries"].as_array().expect("entries");

    let mut audit = audit(&node, &auditor);
    let found = pages(&mut audit, LeafFilter::default()).await;
    assert!(found.len() >= over_http.len(), "{} of {}", found.len(), over_http.len());
    for (entry, row) in found.iter().zip(over_http) {
        assert_eq!(as_row(entry), *row);
    }
    let of_one = LeafFilter { intent: last.clone(), ..LeafFilter::default() };
    let of_one = pages(&mut audit, of_one).await;
    assert!(!of_one.is_empty() && of_one.iter().all(|entry| entry.intent_id == last));
    let of_lead = pages(&mut audit, LeafFilter { record: "1".into(), ..Default::default() }).await;
    assert!(!of_lead.is_empty() && of_lead.len() < found.len());
    for (least, expected) in [(1, 5), (2, 0)] {
        let (agent, kind) = (of_one[0].agent.clone(), "frozen,proposed".into());
        let filter = LeafFilter { agent, kind, min_records: Some(least), ..LeafFilter::default() };
        assert_eq!(pages(&mut audit, filter).await.len(), expected, "{least} records");
    }

    let count = found.len() as u64;
    let signed = eventually("all of it is signed", || {
        let mut audit = audit.clone();
        async move {
            let head = audit.checkpoint(CheckpointRequest::default()).await.expect("a head");
            head.into_inner().signed.filter(|signed| signed.size >= count)
        }
    })
    .await;
    assert!(signed.note.contains(&format!("\n{}\n", signed.size)), "{}", signed.note);
    let prove = async |leaf: &AuditEntry, size| {
        let request = InclusionRequest { leaf: leaf.sequence, size: Some(size), freshness: None };
        let proof = audit.clone().inclusion(request).await.expect("a proof").into_inner();
        let siblings: Vec<_> = proof.proof.iter().map(|bytes| hash(bytes)).collect();
        let (leaf_hash, root) = (tlog::leaf_hash(&leaf.leaf), hash(&proof.root));
        assert_eq!(hash(&proof.leaf_hash), leaf_hash);
        assert!(tlog::verify_inclusion(&leaf_hash, leaf.sequence, size, &siblings, &root));
        root
    };
    let newest = prove(&found[found.len() - 1], signed.size).await;
    let older = prove(&found[0], 3).await;
    let request = ConsistencyRequest { from: 3, to: Some(signed.size), freshness: None };
    let grown = audit.clone().consistency(request).await.expect("a proof").into_inner();
    let hashes: Vec<_> = grown.proof.iter().map(|bytes| hash(bytes)).collect();
    assert_eq!((grown.to, hash(&grown.root)), (signed.size, newest));
    assert!(tlog::verify_consistency(3, &older, signed.size, &newest, &hashes));
}

#[tokio::test(start_paused = true)]
#[rustfmt::skip]
async fn refusals_are_those_of_the_http_api() {
    let home = TempDir::new().expect("a directory");
    let node = start(&home).await;
    let intent = node.agent.submit(&a_call(1), None).await.expect("an answer").id;
    let body = json!({ "name": "team-b" });
    let made = node.admin.post(&["v1", "namespaces"], &body).await.expect("a key");
    let stranger = made.body["admin"]["apiKey"].as_str().expect("a key");

    let (auditor, agent) = (auditor_key(&node).await, node.keys[1].as_str());
    let (auditor, unknown) = (auditor.as_str(), format!("gate_sk_{}", "0".repeat(48)));
    let asked = QueryRequest::default;
    let filter = |filter: LeafFilter| QueryRequest { filter: Some(filter), ..asked() };
    let leaves = LeafFilter::default;
    let before_all = Some(Timestamp { seconds: -1, nanos: 0 });
    let cases: [(&str, QueryRequest, Code, &str, &str); 11] = [
        ("",       asked(), Code::Unauthenticated,  "unauthorized", "authorization"),
        (&unknown, asked(), Code::Unauthenticated,  "unauthorized", "not valid"),
        (agent,    asked(), Code::PermissionDenied, "forbidden",    "auditor"),
        (auditor, filter(LeafFilter { phase: "hold".into(), ..leaves() }),
            Code::InvalidArgument, "invalid_request", "did you mean `held`"),
        (auditor, filter(LeafFilter { kind: "aproved".into(), ..leaves() }),
            Code::InvalidArgument, "invalid_request", "did you mean `approved`"),
        (auditor, filter(LeafFilter { intent: "int".into(), ..leaves() }),
            Code::InvalidArgument, "invalid_request", "intent: "),
        (auditor, QueryRequest { cursor: "1.2.3".into(), ..asked() },
            Code::InvalidArgument, "invalid_request", "cursor: "),
        (auditor, QueryRequest { limit: 1_001, ..asked() },
            Code::InvalidArgument, "invalid_request", "limit: "),
        (auditor, QueryRequest { after: Some(1), newest_first: true, ..asked() },
            Code::InvalidArgument, "invalid_request", "after: "),
        (auditor, QueryRequest { after: Some(1), cursor: "1".into(), ..asked() },
            Code::InvalidArgument, "invalid_request", "cursor: "),
        (auditor, QueryRequest { since: before_all, ..asked() },
            Code::InvalidArgument, "invalid_request", "since: "),
    ];
    for (key, request, code, name, says) in cases {
        let shown = format!("{request:?}");
        let status = audit(&node, key).query(request).await.expect_err(&shown);
        let (found, problem) = refusal(&status);
        assert_eq!((status.code(), found.as_str()), (code, name), "{shown}: {status}");
        assert!(status.message().to_lowercase().contains(says), "{shown}: {status}");
        assert_eq!(problem["message"], status.message(), "{shown}");
    }
    let refused = LeafFilter { kind: "action_refused".into(), ..leaves() };
    let causes = eventually("the refusals are recorded", || async {
        let entries = pages(&mut audit(&node, auditor), refused.clone()).await;
        let details = entries.iter().flat_map(|entry| entry.metadata.parse::<Value>());
        let causes: Vec<Value> = details.map(|details| details["cause"].clone()).collect();
        (causes.len() >= 3).then_some(causes)
    });
    assert_eq!(causes.await, ["no_credentials", "invalid_credentials", "forbidden"]);

    // Data of another namespace is invisible.
    let mut theirs = audit(&node, stranger);
    assert!(!pages(&mut theirs, leaves()).await.is_empty(), "their own admin has a leaf");
    assert!(pages(&mut theirs, LeafFilter { intent, ..leaves() }).await.is_empty());

    let mut health = HealthClient::new(caller(&node, ""));
    let request = HealthCheckRequest { service: "gate.v1.Audit".into() };
    let found = health.check(request).await.expect("it needs no key").into_inner();
    assert_eq!(found.status(), ServingStatus::Serving);
}

#[tokio::test(start_paused = true)]
async fn a_repeat_joins_and_an_order_has_its_payload_unless_clients_could_not_read_it() {
    let home = TempDir::new().expect("a directory");
    let node = start(&home).await;
    let mut agent = intents(&node, &node.keys[1]);
    for (lead, bytes, has_payload) in [(1, 10, true), (2, 4 << 20, false)] {
        let request = SubmitRequest { join: true, ..a_submit(lead, bytes) };
        let first = agent.submit(request.clone()).await.expect("an intent").into_inner();
        let second = agent.submit(request.clone()).await.expect("a join").into_inner();
        assert_eq!((first.joined, second.joined, &second.id), (false, true, &first.id));
        let execute = ExecuteRequest { intent_id: first.id, mode: String::new() };
        let order = agent.execute(execute).await.expect("an order").into_inner();
        assert!(order.payload == if has_payload { request.payload } else { String::new() });
    }
}
