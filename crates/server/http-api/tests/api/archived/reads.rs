//! Reads give the same answers after archiving, or fail, or say what they leave out.

use std::sync::atomic::Ordering;

use axum::body::{Body, to_bytes};
use axum::http::Request;
use gate::GateError;
use serde_json::{Value, json};
use tower::ServiceExt as _;
use types::NamespaceId;

use super::history::{Archiving, History, POLICY, payment};
use crate::audit::signed::sign;
use crate::support::{TestApi, bearer};

#[rustfmt::skip]
const OF_AN_INTENT: [&str; 10] = [
    "", "?view=status", "?view=commitments", "?wait=1s&until=done", "/decision", "/audit", "/diff",
    "/revisions/1", "/receipt", "/receipt?disclose=true",
];
#[rustfmt::skip]
const AUDIT_FILTERS: [&str; 12] = [
    "titles=true&limit=200", "resource=pay&limit=3", "resource=pay&limit=3&order=newest",
    "run=nightly", "run=nightly&order=newest", "subject=customer=ada", "record=order-3",
    "search=iban-77", "approver=rita", "gate=crm", "phase=cancelled", "actor=rita",
];

/// A read, and the status that it must have.
struct Probe {
    path: String,
    key: String,
    status: u16,
}

impl Probe {
    fn new(path: impl Into<String>, key: &str, status: u16) -> Self {
        Self { path: path.into(), key: key.into(), status }
    }

    /// The status and the answer. For a search, that is the rows of all its pages.
    async fn read(&self, api: &TestApi) -> (u16, Value) {
        let (mut rows, mut path) = (Vec::new(), self.path.clone());
        loop {
            let request = bearer(Request::get(&path), &self.key).body(Body::empty()).unwrap();
            let response = api.router.clone().oneshot(request).await.unwrap();
            let status = response.status().as_u16();
            let bytes = to_bytes(response.into_body(), usize::MAX).await.unwrap();
            let Ok(Value::Object(mut body)) = serde_json::from_slice(&bytes) else {
                return (status, json!(bytes.to_vec()));
            };
            let Some(page) = body.get("entries").or(body.get("intents")) else {
                // `equal_intents` is a hint for reviewers, from among the newest live intents.
                body.retain(|name, _| !matches!(name.as_str(), "request_id" | "equal_intents"));
                return (status, body.into());
            };
            rows.extend_from_slice(page.as_array().unwrap());
            path = match (body.get("cursor"), body.get("next")) {
                (Some(Value::String(cursor)), _) => format!("{}&cursor={cursor}", self.path),
                (_, Some(Value::String(next))) => format!("{}&before={next}", self.path),
                _ => return (status, rows.into()),
            };
        }
    }
}

fn of_intents(gate: &Archiving, history: &History) -> Vec<Probe> {
    let (api, mut probes) = (&gate.api, Vec::new());
    for id in history.movable() {
        let key = if id == history.foreign { &history.foreign_admin } else { &gate.insider };
        let paths = OF_AN_INTENT.map(|part| format!("/v1/intents/{id}{part}"));
        probes.extend(paths.map(|path| Probe::new(path, key, 200)));
        probes.push(Probe::new(format!("/v1/audit/entries?intent={id}"), key, 200));
    }
    let order = history.order.text("execution_id");
    probes.extend([
        Probe::new(format!("/v1/executions/{order}"), &api.agent, 200),
        Probe::new(format!("/v1/intents/{}", history.restricted), &api.reviewer, 403),
        Probe::new(format!("/v1/intents/{}", history.foreign), &api.admin, 404),
        Probe::new(format!("/v1/intents/{}/receipt", history.open), &api.agent, 200),
        Probe::new("/v1/audit/export?limit=300", &api.reviewer, 200),
        Probe::new("/v1/audit/export?limit=300", &api.auditor, 200),
    ]);
    probes
}

fn of_the_log(api: &TestApi, history: &History) -> Vec<Probe> {
    let searches = AUDIT_FILTERS.map(|filter| format!("/v1/audit/entries?{filter}"));
    let mut probes = Vec::from(searches.map(|path| Probe::new(path, &api.reviewer, 200)));
    let paths = [
        "/v1/audit/entries?resource=staff",
        "/v1/audit/proof/inclusion?leaf=20",
        "/v1/audit/proof/inclusion?leaf=20&size=100",
        "/v1/audit/proof/consistency?from=21",
        "/v1/audit/log/tile/0/000",
        "/v1/audit/log/tile/entries/000",
        "/v1/intents?archived=true&limit=70",
        "/v1/intents?archived=true&subject=ada&limit=1",
    ];
    probes.extend(paths.map(|path| Probe::new(path, &api.auditor, 200)));
    probes.extend([
        Probe::new("/v1/changes?after=0", &api.agent, 200),
        Probe::new("/v1/audit/entries?limit=100", &history.foreign_admin, 200),
        Probe::new("/v1/intents?archived=true&resource=staff", &api.reviewer, 200),
    ]);
    probes
}

#[tokio::test]
async fn reads_are_equal_after_archiving_and_fail_without_the_bucket() {
    let mut gate = Archiving::new().await;
    let history = gate.write_history().await;
    let mut probes = of_intents(&gate, &history);
    // The first disclosure or refusal adds an audit entry, and its repeats do not.
    for probe in &probes {
        sign(&gate.api).await;
        probe.read(&gate.api).await;
    }
    gate.fill_segment().await;
    gate.api.submit(payment(6)).await;
    sign(&gate.api).await;
    probes.extend(of_the_log(&gate.api, &history));
    let (mut answers, mut wrong) = (Vec::new(), Vec::new());
    for probe in &probes {
        let (status, body) = probe.read(&gate.api).await;
        if status != probe.status || body == json!([]) {
            wrong.push(format!("{} while live: {status} {body}", probe.path));
        }
        answers.push((status, body));
    }

    gate.archive().await;
    assert_eq!(history.movable().map(|id| gate.is_live(id)), [false; 6]);
    assert!(gate.is_live(&history.open) && gate.is_live(&history.on_legal_hold));
    for (probe, before) in probes.iter().zip(answers) {
        let after = probe.read(&gate.api).await;
        if after != before {
            wrong.push(format!("{} was\n{}\nand is\n{}", probe.path, before.1, after.1));
        }
    }

    gate.set_bucket_down(true);
    for probe in &probes {
        let (status, body) = probe.read(&gate.api).await;
        if status != 503 || body["error"] != "archive_unavailable" {
            wrong.push(format!("{} without the bucket: {status}", probe.path));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    let stream = bearer(Request::get("/v1/audit/stream?from=0"), &gate.api.auditor);
    let response = gate.api.router.clone().oneshot(stream.body(Body::empty()).unwrap());
    assert_eq!(response.await.unwrap().status(), 503);
}

#[tokio::test]
async fn live_answers_need_no_bucket_and_say_where_they_begin() {
    let mut gate = Archiving::new().await;
    let history = gate.write_history().await;
    gate.fill_segment().await;
    gate.archive().await;
    gate.set_bucket_down(true);
    let (api, admin) = (&gate.api, &gate.api.admin);
    let young = api.submit(payment(6)).await;
    let status = api.get("/v1/cluster", admin).await.is(200).body;
    assert_eq!(status["archive"]["sealed_leaves"], 256);
    let since = status["archive"]["live_since"].as_str().unwrap();

    for path in ["intents", "intents?subject=ada", "proposals", "totals", "metrics", "statistics"] {
        let got = api.get(&format!("/v1/{path}"), admin).await.is(200);
        assert_eq!(got.text("live_since"), since, "{path}");
    }
    let figures = api.get("/v1/statistics", admin).await.body;
    assert_eq!(json!([figures["complete"], figures["decisions"]["held"]]), json!([false, 1]));
    let selection = json!({ "selection": { "run": "nightly" } });
    let plan = api.post("/v1/undos/plan", admin, selection).await.is(200);
    assert!(plan.text("live_since") == since && plan.text("warning").contains(since), "{plan:?}");
    let policies = json!({ "policies": { "gates": POLICY } });
    let events = api.post("/v1/policies/backtest", admin, policies).await.is(200).body;
    assert!(events.as_str().unwrap().contains(&format!(r#""live_since":"{since}""#)), "{events}");

    let complete: [&str; 9] = [
        "queue",
        "intents?phase=held",
        "audit/entries?order=newest&run=nightly",
        &format!("intents/{}", history.open),
        &format!("intents/{young}"),
        &format!("intents?since={since}"),
        &format!("intents?since={since}&archived=true"),
        &format!("statistics?since={since}"),
        &format!("audit/entries?since={since}"),
    ];
    for path in complete {
        let got = api.get(&format!("/v1/{path}"), admin).await;
        assert_eq!((got.status, got.text("live_since")), (200, ""), "{path}");
    }
    api.get("/v1/intents?archived=true", &api.agent).await.is(403);
    gate.act(&young, "approve", &api.reviewer).await.is(200);
    gate.act(&history.open, "reject", &api.reviewer).await.is(200);
}

#[tokio::test]
async fn sinks_and_witnesses_that_lag_continue_from_the_archive() {
    let mut gate = Archiving::new().await;
    let sinks = json!({ "sinks": { "siem": "{kind: webhook, url: 'https://siem.example'}" } });
    gate.api.put("/v1/sinks", &gate.api.admin, sinks).await.is(200);
    gate.write_history().await;
    gate.fill_segment().await;
    let node = gate.api.gate.clone();
    let batch =
        || node.sink_part(NamespaceId::DEFAULT, "siem".into(), 3..90, |part| format!("{part:?}"));
    let (lines, proof) = (batch().await.unwrap(), node.consistency_proof(21, 257).await.unwrap());

    gate.archive().await;
    assert_eq!(batch().await, Ok(lines));
    assert_eq!(node.consistency_proof(21, 257).await, Ok(proof));
    gate.set_bucket_down(true);
    assert!(matches!(batch().await, Err(GateError::Archive(_))));
    assert!(matches!(node.consistency_proof(21, 257).await, Err(GateError::Archive(_))));
}

#[tokio::test]
async fn receipt_with_entries_in_seven_segments_takes_at_most_six_requests() {
    let mut gate = Archiving::new().await;
    let id = gate.api.submit(payment(1)).await;
    let path = format!("/v1/intents/{id}");
    for number in 2..8 {
        gate.fill_segment().await;
        let digest = &gate.api.get(&path, &gate.api.admin).await.body["approval_digest"];
        let revision = json!({ "payload": payment(number)["payload"], "digest": digest });
        gate.post(&id, "revise", &gate.api.admin, revision).await.is(200);
    }
    gate.act(&id, "cancel", &gate.api.agent).await.is(200);
    gate.fill_segment().await;
    let path = path + "/receipt";
    let before = gate.api.get(&path, &gate.api.agent).await.is(200);

    gate.archive().await;
    gate.bucket.downloads.store(0, Ordering::SeqCst);
    assert_eq!(gate.api.get(&path, &gate.api.agent).await.body, before.body);
    let requests = gate.bucket.downloads.load(Ordering::SeqCst);
    assert!((1..=6).contains(&requests), "{requests}");
}
