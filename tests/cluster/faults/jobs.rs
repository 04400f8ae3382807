//! Jobs, and workers that claim them while nodes fail: most complete them, some go silent.
//!
//! Invariant: a worker begins only what it certainly holds, and does it once.

use std::time::Duration;

use checker::effects::{Effect, Reported};
use checker::questions::{JOB, RequestKind, WorkerBehaviour, fate};
use client::Request;
use serde_json::{Value, json};
use tokio::time::sleep;

use crate::now;
use crate::work::{NodeClients, Work};

/// The lease of an order without a heartbeat: the shortest that is permitted.
const LEASE: Duration = Duration::from_secs(5);
/// The time-out of a claim's long poll, as in `wait`.
const WAIT: Duration = Duration::from_millis(500);
/// A heartbeat that took longer is repeated: the log's clock is not the worker's.
const FRESH: Duration = Duration::from_secs(1);

impl Work {
    /// Submits one job after the other.
    pub(crate) async fn give_jobs(&self) {
        let mut clients = NodeClients::of(self, &self.keys().agent);
        let mut turn = 0;
        while !self.is_over() {
            sleep(Duration::from_millis(rand::random_range(50..300))).await;
            turn += 1;
            let lead = RequestKind::Job.first_lead() + turn;
            _ = self.ask(&mut clients, format!("j{turn}"), lead, json!({}), 0).await;
        }
    }

    /// Carries out one order after the other, until none is left and no client submits any more.
    pub(crate) async fn carry_out(&self, worker: u64) {
        let mut clients = NodeClients::of(self, &self.keys().worker);
        let body = json!({ "destinations": [JOB], "wait": "500ms", "lease": "5s" });
        let mut turn = 0;
        loop {
            turn += 1;
            let is_last = self.have_all_asked();
            let claim = Request::post(&["v1", "executions", "claim"], &body)
                .patience(WAIT)
                .idempotency_key(format!("w{worker}-{turn}"));
            match clients.insist(&claim).await {
                Ok(answer) if answer.status == 201 => {
                    self.carry_out_one(&mut clients, &answer.body, fate(turn)).await;
                }
                // Frozen jobs still wait for a worker.
                Ok(_) if is_last && !is_frozen(&mut clients).await => return,
                Ok(_) => {}
                // The answer was lost for longer than the lease.
                Err(refusal) if refusal.status == 409 => {}
                Err(refusal) => panic!("violation: a claim was refused: {refusal}"),
            }
        }
    }

    async fn carry_out_one(&self, clients: &mut NodeClients, order: &Value, fate: WorkerBehaviour) {
        let text = |name: &str| order[name].as_str().expect(name).to_owned();
        let (intent, execution) = (text("intent_id"), text("execution_id"));
        let succeeded = match fate {
            WorkerBehaviour::Dropped => return,
            WorkerBehaviour::Refused => false,
            WorkerBehaviour::Done | WorkerBehaviour::Unreported | WorkerBehaviour::ReportedLate => {
                if !holds(clients, &execution).await {
                    return;
                }
                let fence = order["fence"].as_u64().expect("a fence");
                let content = order["payload"].to_string();
                self.target().was_done(Effect { intent: intent.clone(), fence, content });
                true
            }
        };
        match fate {
            WorkerBehaviour::Unreported => return,
            WorkerBehaviour::ReportedLate => sleep(LEASE + FRESH).await,
            _ => {}
        }
        let said = match succeeded {
            true => json!({ "status": "succeeded" }),
            false => json!({ "status": "failed", "effect": "none" }),
        };
        let report = Request::post(&["v1", "executions", &execution, "report"], &said);
        if let Err(refusal) = clients.insist(&report).await {
            panic!("violation: the report of {execution} was refused: {refusal}");
        }
        let reported = Reported { intent, execution, succeeded };
        self.with_record(|record| record.reported.push(reported));
    }
}

/// Whether a freeze is active: one that was requested twice may be, for a while.
async fn is_frozen(clients: &mut NodeClients) -> bool {
    let freezes = clients.insist(&Request::get(&["v1", "freezes"])).await;
    freezes.unwrap_or_else(|refusal| panic!("violation: {refusal}")).body["count"] != 0
}

/// Renews the lease of an order; false if it has ended.
async fn holds(clients: &mut NodeClients, execution: &str) -> bool {
    let sign = Request::post(&["v1", "executions", execution, "heartbeat"], &json!({}));
    loop {
        let began = now();
        match clients.insist(&sign).await {
            Ok(_) if now() < began + FRESH => return true,
            Ok(_) => {}
            Err(refusal) if refusal.status == 409 => return false,
            Err(refusal) => panic!("violation: a heartbeat of {execution}: {refusal}"),
        }
    }
}
