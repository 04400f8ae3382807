//! Jobs, and workers who claim them while nodes fail: most complete them, some never report.
//!
//! Invariant: a worker begins only a job that it certainly holds, and does it once.

use std::cell::Cell;
use std::time::Duration;

use checker::effects::{Effect, Reported};
use checker::history::KeyHistory;
use checker::questions::{JOB, RequestKind, WorkerBehaviour, fate};
use rand::RngExt as _;
use rand::rngs::StdRng;
use serde_json::{Value, json};

use crate::cluster::{Cluster, Keys};
use crate::http::{Question, SimResponse};
use crate::workload::{now, submit};

/// The lease of an order without heartbeats: the shortest that can be requested.
const LEASE: Duration = Duration::from_secs(5);
/// A heartbeat that took longer is repeated: log time differs from a worker's time.
const FRESH: Duration = Duration::from_secs(1);

/// Which orders a worker claims, and what it does with them.
#[derive(Clone, Copy)]
pub(crate) struct Trade {
    pub(crate) resource: &'static str,
    /// The start of the idempotency keys of its claims.
    pub(crate) key_prefix: &'static str,
    pub(crate) fate: fn(u64) -> WorkerBehaviour,
}

pub(crate) const JOBS: Trade = Trade { resource: JOB, key_prefix: "w", fate };

/// Submits one job after the other.
pub(crate) async fn ask(cluster: &Cluster, keys: &Keys) {
    let mut numbers = cluster.numbers();
    let mut turn = 0;
    while !cluster.is_over() {
        tokio::time::sleep(Duration::from_millis(numbers.random_range(150..900))).await;
        turn += 1;
        let lead = RequestKind::Job.first_lead() + turn;
        let asked = KeyHistory { key: format!("j{turn}"), lead, calls: Vec::new() };
        submit(cluster, &mut numbers, &keys.agent, asked, json!({}), 0).await;
    }
}

/// Claims one order after the other, until there are no more once all jobs are submitted.
pub(crate) async fn work(
    cluster: &Cluster,
    api_key: &str,
    (trade, worker): (Trade, u64),
    all_asked: &Cell<bool>,
) {
    let mut numbers = cluster.numbers();
    let body = json!({ "destinations": [trade.resource], "wait": "5s", "lease": "5s" });
    let mut turn = 0;
    loop {
        turn += 1;
        let (is_last, key) = (all_asked.get(), format!("{}{worker}-{turn}", trade.key_prefix));
        let claim = Question {
            method: "POST",
            path: "/v1/executions/claim",
            key: api_key,
            idempotency_key: Some(&key),
            body: &body,
        };
        match claim.answer(&mut numbers).await {
            SimResponse { status: 201, body, .. } => {
                carry_out(cluster, &mut numbers, &body, (trade.fate)(turn)).await;
            }
            // Frozen jobs still wait for a worker.
            SimResponse { status: 204, .. }
                if is_last && !is_frozen(&mut numbers, api_key).await =>
            {
                return;
            }
            // 409: its answer was lost for longer than the lease.
            SimResponse { status: 204 | 409, .. } => {}
            answer => panic!("a worker got {answer:?}"),
        }
    }
}

/// Whether there is a freeze: one that was requested twice may last for a while.
async fn is_frozen(numbers: &mut StdRng, key: &str) -> bool {
    let body = Value::Null;
    let question =
        Question { method: "GET", path: "/v1/freezes", key, idempotency_key: None, body: &body };
    question.answer(numbers).await.body["count"] != 0
}

pub(crate) async fn carry_out(
    cluster: &Cluster,
    numbers: &mut StdRng,
    order: &Value,
    fate: WorkerBehaviour,
) {
    let text = |name: &str| order[name].as_str().unwrap_or_default().to_owned();
    let (intent, execution) = (text("intent_id"), text("execution_id"));
    let token = text("execution_token");
    tracing::info!(intent, execution, ?fate, "an order");
    let succeeded = match fate {
        WorkerBehaviour::Dropped => return,
        WorkerBehaviour::Refused => false,
        WorkerBehaviour::Done | WorkerBehaviour::Unreported | WorkerBehaviour::ReportedLate => {
            if !holds(numbers, &execution, &token).await {
                return;
            }
            let fence = order["fence"].as_u64().unwrap_or_default();
            let content = order["payload"].to_string();
            cluster.target.was_done(Effect { intent: intent.clone(), fence, content });
            true
        }
    };
    match fate {
        WorkerBehaviour::Unreported => return,
        WorkerBehaviour::ReportedLate => tokio::time::sleep(LEASE + FRESH).await,
        _ => {}
    }
    let said = match succeeded {
        true => json!({ "status": "succeeded" }),
        false => json!({ "status": "failed", "effect": "none" }),
    };
    let told = said_of(numbers, &execution, &token, "report", &said).await;
    assert_eq!(told.status, 200, "the report of {execution} got {told:?}");
    cluster.reported.borrow_mut().push(Reported { intent, execution, succeeded });
}

/// Whether the lease of an order is still valid for a while.
async fn holds(numbers: &mut StdRng, execution: &str, token: &str) -> bool {
    loop {
        let began = now();
        let told = said_of(numbers, execution, token, "heartbeat", &json!({})).await;
        match told.status {
            200 if now() < began + FRESH => return true,
            200 => {}
            409 => return false,
            _ => panic!("a heartbeat of {execution} got {told:?}"),
        }
    }
}

async fn said_of(
    numbers: &mut StdRng,
    execution: &str,
    token: &str,
    verb: &str,
    body: &Value,
) -> SimResponse {
    let path = format!("/v1/executions/{execution}/{verb}");
    let question =
        Question { method: "POST", path: &path, key: token, idempotency_key: None, body };
    question.answer(numbers).await
}
