//! Clients that submit intents, and read, redact or protect those that are being archived.
//!
//! Invariant: each payload is sent once, because an idempotency key would keep its intent live.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::ops::{Range, RangeInclusive};
use std::rc::Rc;
use std::time::Duration;

use checker::questions::{RequestKind, gates};
use ledger::forms::audit::Receipt;
use rand::RngExt as _;
use rand::seq::IteratorRandom as _;
use serde_json::{Value, json};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use types::IntentId;

use crate::archiving::Archive;
use crate::backup::Backup;
use crate::cluster::{Cluster, NODES};
use crate::http::{self, Question, SimResponse};
use crate::{canary, judge};

/// A blocked intent is the cheapest one that has ended.
const BLOCKING_GATE: &str =
    "  - {name: mail, resource: mail.*, policies: [{block_if_terms: [canary]}]}\n";

/// The first batch fills an audit segment, so that archiving begins with the faults.
const FIRST_BATCH_LINES: u64 = 240;
const BATCH_LINES: u64 = 16;

/// Nothing is signed while there is no leader, so the retries must outlast the faults.
const RECEIPT_RETRIES: usize = 120;

/// Each turn begins one action. Every other turn also sends a batch.
const TURN: Duration = Duration::from_millis(250);

/// How long a redaction waits for an upload with which it can collide.
const AWAITS_UPLOAD: Duration = Duration::from_secs(1);

pub(super) struct Clients {
    pub(super) cluster: Rc<Cluster>,
    /// The nodes that get the requests.
    pub(super) nodes: RefCell<RangeInclusive<u64>>,
    pub(super) intents: RefCell<BTreeMap<IntentId, Answered>>,
    pub(super) receipts: RefCell<Vec<(IntentId, Receipt)>>,
    pub(super) counts: RefCell<RequestCounts>,
}

/// An intent whose submit was answered.
pub(super) struct Answered {
    pub(super) text: String,
    pub(super) is_blocked: bool,
    pub(super) first_leaf: u64,
    pub(super) redaction: Redaction,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Redaction {
    NotRequested,
    /// Even after a refusal, an earlier attempt that got no answer may still take effect.
    Requested,
    Confirmed,
}

#[derive(Default)]
pub(super) struct RequestCounts {
    pub(super) reads: u64,
    pub(super) redactions: u64,
    pub(super) holds: u64,
}

impl Clients {
    pub(super) fn new(cluster: Rc<Cluster>) -> Self {
        Self {
            cluster,
            nodes: RefCell::new(NODES),
            intents: RefCell::default(),
            receipts: RefCell::default(),
            counts: RefCell::default(),
        }
    }

    pub(super) fn archive(&self) -> &Archive {
        self.cluster.archive.as_ref().expect("these runs have an archive")
    }

    pub(super) fn backup(&self) -> &Backup {
        self.cluster.backup.as_ref().expect("these runs have a backup")
    }

    /// Works until the faults are over and all requests have ended. Each request has its own task,
    /// so that a node which hangs does not reduce the load.
    pub(super) async fn work(self: &Rc<Self>) {
        let keys = judge::prepare(&self.cluster, &(gates(1) + BLOCKING_GATE)).await;
        self.clone().submit(1, keys.agent.clone(), 0..FIRST_BATCH_LINES).await;
        let (mut tasks, mut sent) = (JoinSet::new(), FIRST_BATCH_LINES);
        tasks.spawn_local(self.clone().collide_with_moves());
        while !self.cluster.is_over() {
            let (node, lines) =
                (self.cluster.numbers().random_range(NODES), sent..sent + BATCH_LINES);
            tasks.spawn_local(self.clone().submit(node, keys.agent.clone(), lines));
            sent += BATCH_LINES;
            for _ in 0..2 {
                tasks.spawn_local(self.clone().act());
                sleep(TURN).await;
            }
        }
        self.backup().bucket.end_faults();
        self.archive().bucket.end_faults();
        tasks.join_all().await;
    }

    async fn submit(self: Rc<Self>, node: u64, key: String, numbers: Range<u64>) {
        let lines = Value::Array(numbers.clone().map(intent).collect());
        let sent = http::send(node, "POST", "/v1/intents/batch", &key, None, &lines).await;
        let Ok(answer) = sent else { return };
        if answer.status > 500 {
            return;
        }
        assert_eq!(answer.status, 200, "a batch got {answer:?}");
        for (number, line) in numbers.zip(answer.body.as_array().into_iter().flatten()) {
            if line["status"].as_u64() > Some(500) {
                continue;
            }
            assert_eq!(line["status"], 200, "a submit got {line}");
            let answered = Answered {
                text: canary::text(number),
                is_blocked: line["phase"] == "blocked",
                first_leaf: line["audit_leaf"].as_u64().expect("a submit names its leaf"),
                redaction: Redaction::NotRequested,
            };
            let id = intent_id(&line["intent_id"]).expect("a submit names its intent");
            let earlier = self.intents.borrow_mut().insert(id, answered);
            assert!(earlier.is_none(), "two submits got the id {id}");
        }
    }

    async fn act(self: Rc<Self>) {
        let Some(id) = self.old_intent() else { return };
        match self.cluster.numbers().random_range(0..10) {
            0..4 => self.read(id).await,
            4..7 => self.fetch_receipt(id).await,
            7 => self.protect(id).await,
            _ => {
                // The second redaction collides with the rewrite that the first one causes.
                self.redact_next(id).await;
                _ = timeout(AWAITS_UPLOAD, self.archive().bucket.next_upload()).await;
                self.redact_next(id).await;
            }
        }
    }

    /// Redacts intents while they are uploaded. New segments come in series, so the upload that
    /// follows one of them is likely to have the next range.
    async fn collide_with_moves(self: Rc<Self>) {
        let mut previous = IntentId(0);
        while !self.cluster.is_over() {
            _ = timeout(AWAITS_UPLOAD, self.archive().bucket.next_upload()).await;
            let end = self.archive().end();
            if end != previous && self.cluster.numbers().random_bool(0.3) {
                self.redact_next(IntentId(end.0 + 1)).await;
            }
            previous = end;
        }
    }

    /// Any intent in the range of a segment.
    pub(super) fn old_intent(&self) -> Option<IntentId> {
        let intents = self.intents.borrow();
        let old = intents.range(..=self.archive().end());
        old.map(|(id, _)| *id).choose(&mut self.cluster.numbers())
    }

    pub(super) async fn read(&self, id: IntentId) {
        let before = self.intents.borrow()[&id].redaction;
        let answer = self.ask("GET", &format!("/v1/intents/{id}"), &Value::Null).await;
        assert_eq!(answer.status, 200, "reading {id} got {answer:?}");
        let intents = self.intents.borrow();
        let Answered { text, redaction, .. } = &intents[&id];
        if before == Redaction::Confirmed {
            assert!(!answer.body.to_string().contains(text), "{id} shows its redacted text");
        } else if *redaction == Redaction::NotRequested {
            assert_eq!(answer.body["payload"], payload(text), "{id} has lost its payload");
        }
        self.counts.borrow_mut().reads += 1;
    }

    /// Keeps the receipt, which is compared with the audit log at the end.
    pub(super) async fn fetch_receipt(&self, id: IntentId) {
        let path = format!("/v1/intents/{id}/receipt");
        let mut answer = self.ask("GET", &path, &Value::Null).await;
        for _ in 0..RECEIPT_RETRIES {
            if answer.body["error"] != "not_signed_yet" {
                break;
            }
            sleep(TURN).await;
            answer = self.ask("GET", &path, &Value::Null).await;
        }
        let receipt = answer.body["receipt"].as_str().and_then(|text| text.parse().ok());
        let receipt = receipt.unwrap_or_else(|| panic!("the receipt of {id} is {answer:?}"));
        self.receipts.borrow_mut().push((id, receipt));
    }

    /// Redacts the first intent from this id on that no other action has taken.
    pub(super) async fn redact_next(&self, from: IntentId) {
        let Some(id) = self.take(from) else { return };
        let answer = self.post(&format!("/v1/intents/{id}/redact")).await;
        if answer.body["error"] == "not_over" && !self.intents.borrow()[&id].is_blocked {
            return;
        }
        assert_eq!(answer.status, 200, "redacting {id} got {answer:?}");
        tracing::info!(%id, "redacted");
        self.intents.borrow_mut().entry(id).and_modify(|it| it.redaction = Redaction::Confirmed);
        self.counts.borrow_mut().redactions += 1;
        self.read(id).await;
    }

    /// Places a legal hold, which must prevent a redaction, and lifts it.
    async fn protect(&self, from: IntentId) {
        let Some(id) = self.take(from) else { return };
        let scope = json!({ "intent": id.to_string(), "reason": "case 1" });
        let placed = self.ask("PUT", "/v1/legal-holds", &scope).await;
        let hold = placed.body["id"].as_str();
        let hold = hold.unwrap_or_else(|| panic!("a legal hold on {id} got {placed:?}"));
        // Meanwhile its segment is rewritten.
        sleep(Duration::from_secs(1)).await;
        let refused = self.post(&format!("/v1/intents/{id}/redact")).await;
        assert_eq!(refused.status, 409, "redacting {id} under a legal hold got {refused:?}");
        let lifted = self.post(&format!("/v1/legal-holds/{hold}/lift")).await;
        // An attempt without an answer may have lifted it already.
        assert!(matches!(lifted.status, 200 | 404), "lifting {hold} got {lifted:?}");
        self.counts.borrow_mut().holds += 1;
    }

    fn take(&self, from: IntentId) -> Option<IntentId> {
        let mut intents = self.intents.borrow_mut();
        let mut later = intents.range_mut(from..);
        let (id, intent) = later.find(|(_, it)| it.redaction == Redaction::NotRequested)?;
        intent.redaction = Redaction::Requested;
        Some(*id)
    }

    async fn post(&self, path: &str) -> SimResponse {
        self.ask("POST", path, &json!({ "reason": "case 1" })).await
    }

    async fn ask(&self, method: &str, path: &str, body: &Value) -> SimResponse {
        let (key, nodes) = (self.cluster.admin_key.reveal(), self.nodes.borrow().clone());
        let question = Question { method, path, key, idempotency_key: None, body };
        question.answer_from(nodes, &[], &mut self.cluster.numbers()).await
    }
}

pub(super) fn intent_id(value: &Value) -> Option<IntentId> {
    value.as_str()?.parse().ok()
}

pub(super) fn payload(text: &str) -> Value {
    json!({ "lead_id": text })
}

/// The first intent stays held for the whole run. Some others are carried out or expire at once,
/// and a few expire only after their neighbours have moved.
fn intent(number: u64) -> Value {
    let (call, note) = (RequestKind::Call.resource(), RequestKind::Note.resource());
    let (resource, expires_in) = match number % 64 {
        _ if number == 0 => (note, "1h"),
        1 | 33 => (call, "1h"),
        2 => (note, "8s"),
        3..8 => (note, "1s"),
        _ => ("mail.send", "1h"),
    };
    let payload = payload(&canary::text(number));
    json!({ "resource": resource, "expiresIn": expires_in, "payload": payload })
}
