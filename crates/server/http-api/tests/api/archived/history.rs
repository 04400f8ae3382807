//! A history with many kinds of intents, and the means to archive it.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use archive::{Archiver, Settings};
use ledger::forms::previews::{DiffCounts, RowsRead, TargetRow, TargetRows};
use ledger::query;
use serde_json::{Value, json};
use types::NamespaceId;

use crate::archiver::site::MemoryBucket;
use crate::audit::signed::sign;
use crate::intents::batch::{ndjson, send};
use crate::support::{TestApi, TestResponse};

pub(super) const POLICY: &str = "
gates:
  - {name: pay, resource: pay, policies: [require_approval: always]}
  - {name: crm, resource: crm, policies: [require_approval: always]}
  - {name: notes, resource: notes, policies: [block_if_terms: [spam]]}
  - {name: staff, resource: staff, visible_to: [hr], policies: [require_approval: always]}
resources:
  pay:
    amount: {value: payload.amount, currency: payload.currency, unit: major}
    subjects: {customer: {id: payload.customer}}
";
/// This gate has no executor, so it connects to nothing.
const CRM: &str =
    "{kind: rest, read: &at {url: 'https://crm.example/{{ record.id }}'}, write: *at}";
const SEGMENT_LEAVES: u64 = 256;

/// A gate with an archiver that works only when it is told to.
pub(super) struct Archiving {
    pub(super) api: TestApi,
    pub(super) bucket: Arc<MemoryBucket>,
    pub(super) archiver: Archiver,
    /// The key of a member of `hr`. The usual reviewer is none.
    pub(super) insider: String,
}

/// The ids of the intents. Those for `pay` are about the customer `ada`.
pub(super) struct History {
    pub(super) open: String,
    /// It was revised, approved and executed, and then equals `open`.
    pub(super) paid: String,
    /// The answer with the order of `paid`.
    pub(super) order: TestResponse,
    pub(super) cancelled: String,
    pub(super) previewed: String,
    pub(super) restricted: String,
    pub(super) redacted: String,
    pub(super) on_legal_hold: String,
    /// It is in another namespace.
    pub(super) foreign: String,
    pub(super) foreign_admin: String,
}

impl Archiving {
    pub(super) async fn new() -> Self {
        let api = TestApi::open().await;
        let (member, insider) = api.register("hana", "reviewer").await;
        for (path, body) in [
            ("/v1/groups/hr", json!({ "members": [member] })),
            ("/v1/destinations", json!({ "destinations": { "crm": CRM } })),
            ("/v1/policies", json!({ "policies": { "gates": POLICY } })),
        ] {
            api.put(path, &api.admin, body).await.is(200);
        }
        let bucket = Arc::new(MemoryBucket::default());
        let usual = Settings::new(bucket.clone(), Duration::from_secs(1));
        let settings = Settings { leaves_max: SEGMENT_LEAVES, intents_max: 100, ..usual };
        Self { archiver: Archiver::new(api.gate.clone(), settings), api, bucket, insider }
    }

    pub(super) async fn write_history(&self) -> History {
        let (api, admin) = (&self.api, &self.api.admin);
        let open = api.submit(payment(1)).await;
        let paid = api.submit(payment(2)).await;
        let revision = json!({ "payload": payment(1)["payload"] });
        let revised = self.post(&paid, "revise", admin, revision).await.is(200);
        let approval = json!({ "digest": revised.text("approval_digest"), "reason": "checked" });
        self.post(&paid, "approve", &api.reviewer, approval).await.is(200);
        let order = self.post(&paid, "execute", &api.agent, json!({})).await.is(201);
        self.report(&order, &api.agent).await.is(200);
        api.log.advance_ms(10);

        let cancelled = api.submit(payment(3)).await;
        let redacted = api.submit(payment(4)).await;
        let on_legal_hold = api.submit(payment(5)).await;
        let previewed = self.submit_with_preview().await;
        let restricted = api.submit(json!({ "resource": "staff", "payload": "raise" })).await;
        for id in [&cancelled, &redacted, &on_legal_hold, &previewed, &restricted] {
            self.act(id, "cancel", &api.agent).await.is(200);
        }
        self.act(&redacted, "redact", admin).await.is(200);
        self.place_hold(json!({ "intent": on_legal_hold })).await;
        self.place_hold(json!({ "resource": "crm" })).await;

        let abroad = api.post("/v1/namespaces", admin, json!({ "name": "abroad" })).await.is(201);
        let foreign_admin = abroad.body["admin"]["apiKey"].as_str().unwrap().to_owned();
        let policy = "gates: [{name: all, resource: '*', policies: [block_if_terms: [ada]]}]";
        api.put("/v1/policies", &foreign_admin, json!({ "policies": { "g": policy } }))
            .await
            .is(200);
        let foreign = api.post("/v1/intents", &foreign_admin, payment(1)).await.is(200);
        let foreign = foreign.text("intentId").to_owned();
        History {
            open,
            paid,
            order,
            cancelled,
            previewed,
            restricted,
            redacted,
            on_legal_hold,
            foreign,
            foreign_admin,
        }
    }

    /// Adds blocked intents until a new segment of the audit log has begun, and lets them age.
    pub(super) async fn fill_segment(&self) {
        let size = query::tree_size(&self.api.log.state.read().rows).unwrap();
        let count = usize::try_from(SEGMENT_LEAVES + 1 - size % SEGMENT_LEAVES).unwrap();
        let spam = json!({ "resource": "notes", "payload": "spam" });
        send(&self.api, ndjson(&vec![spam; count])).await;
        self.api.log.advance_ms(3_000);
        self.api.tick().await;
        sign(&self.api).await;
    }

    pub(super) async fn archive(&mut self) {
        self.archiver.catch_up().await.unwrap();
        self.archiver.clear_cache();
    }

    pub(super) fn set_bucket_down(&self, is_down: bool) {
        self.bucket.is_down.store(is_down, Ordering::SeqCst);
        self.archiver.clear_cache();
    }

    pub(super) fn is_live(&self, id: &str) -> bool {
        let (state, id) = (self.api.log.state.read(), id.parse().unwrap());
        let namespaces = query::namespaces(&state.rows).unwrap();
        namespaces.iter().any(|one| query::head(&state.rows, one.id, id).unwrap().is_some())
    }

    pub(super) async fn act(&self, id: &str, verb: &str, key: &str) -> TestResponse {
        self.post(id, verb, key, json!({ "reason": "asked" })).await
    }

    pub(super) async fn post(&self, id: &str, verb: &str, key: &str, body: Value) -> TestResponse {
        self.api.post(&format!("/v1/intents/{id}/{verb}"), key, body).await
    }

    pub(super) async fn report(&self, order: &TestResponse, key: &str) -> TestResponse {
        let undo = json!({ "function": "pay", "before": 0, "after": 1 });
        let body = json!({ "status": "succeeded", "result": { "to": "iban-77" }, "undo": undo });
        let path = format!("/v1/executions/{}/report", order.text("execution_id"));
        self.api.post(&path, key, body).await
    }

    pub(super) async fn place_hold(&self, mut scope: Value) {
        scope["reason"] = "case 7".into();
        self.api.put("/v1/legal-holds", &self.api.admin, scope).await.is(201);
    }

    /// Reports the preview as the executor does.
    async fn submit_with_preview(&self) -> String {
        let payload = json!({ "records": [{ "id": 1, "set": { "name": "Bo" } }] });
        let id = self.api.submit(json!({ "resource": "crm", "payload": payload })).await;
        let (gate, namespace) = (&self.api.gate, NamespaceId::DEFAULT);
        let epoch = gate.take_over().await.unwrap();
        let reading = gate.next_reading(epoch, namespace, id.parse().unwrap()).unwrap().unwrap();
        let before = Some(r#"{"name":"Lovelace"}"#.into());
        let rows = vec![TargetRow { id: "1".into(), before, ..TargetRow::default() }];
        let rows = TargetRows { rows, ..TargetRows::default() };
        let (_, digest) = gate.keep_rows(namespace, reading, 0, &rows).await.unwrap();
        let counts = DiffCounts { records: 1, ..DiffCounts::default() };
        let read = RowsRead { chunks: 1, digest, counts };
        gate.end_reading(namespace, reading, Ok(read)).await.unwrap();
        id
    }
}

impl History {
    /// The intents that nothing keeps live.
    pub(super) fn movable(&self) -> [&str; 6] {
        [
            &self.paid,
            &self.cancelled,
            &self.previewed,
            &self.restricted,
            &self.redacted,
            &self.foreign,
        ]
    }
}

pub(super) fn payment(number: u32) -> Value {
    let order = format!("order-{number}");
    let payload =
        json!({ "customer": "ada", "orderId": order, "amount": number, "currency": "USD" });
    json!({ "resource": "pay", "payload": payload, "run": "nightly" })
}
