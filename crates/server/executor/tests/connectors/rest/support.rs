//! A CRM with some contacts for each test, and attempts as the executor makes them.

use std::time::Duration;

use executor::connectors::records::{Current, records};
use executor::connectors::{Connector as _, Order, Reader, call};
use executor::{CallGuard, Context, Expected, Outcome, Payload, RetryPolicy, Slots, TemplateData};
use ledger::forms::previews::TargetRow;
use outbound::{AddressRule, Client, Roots, SecretDeclaration, SecretSource, Secrets};
use serde_json::{Value, json};
use test_support::crm::{Crm, Fault};
use types::{HttpTarget, IntentId, LogIndex, RestRead, RestTarget, StatusRange};

use crate::relay::Relay;

const INTENT: IntentId = IntentId(0x2c28_46ca_c307_1a90);
const CONCURRENCY: u16 = types::limits::DESTINATION_CONCURRENCY_DEFAULT;

pub(crate) struct Scene {
    pub(crate) crm: Crm,
    pub(crate) target: RestTarget,
    /// The outcome of the previous claim.
    account: Option<String>,
    pub(crate) context: Context,
    /// Has the secret `crm_token` in the file `token`.
    pub(crate) folder: tempfile::TempDir,
    slots: Slots,
}

fn request(method: &str, url: String, body: Option<&str>) -> HttpTarget {
    HttpTarget {
        method: method.into(),
        url,
        headers: Vec::new(),
        body: body.map(str::to_owned),
        timeout_ms: crate::TIMEOUT_MS,
        honours_idempotency_key: false,
        success: vec![StatusRange { first: 200, last: 299 }],
        failed_without_effect: Vec::new(),
        retry: Vec::new(),
        success_when: None,
        failed_when: Vec::new(),
        key_lives_ms: None,
        over_quota: None,
        derives_key: false,
    }
}

impl Scene {
    /// Contacts `c1` and so on, read and written one by one.
    pub(crate) async fn of(contacts: usize) -> Self {
        let row = |n| json!({ "id": format!("c{n}"), "phone": format!("555-{n}"), "score": n });
        let rows: Vec<Value> = (1..=contacts).map(row).collect();
        let crm = Crm::start(&rows).await;
        let url = format!("http://127.0.0.1:{}/contacts/{{{{ record.id }}}}", crm.port);
        let read = RestRead {
            request: request("GET", url.clone(), None),
            at_a_time: 1,
            list: None,
            id: "id".into(),
            fields: None,
        };
        let write = request("PATCH", url, Some("{{ record.set }}"));
        let target = RestTarget {
            read,
            write,
            written_at_a_time: 1,
            has_versions: false,
            ignores_etags: false,
            writes_in_parallel: false,
            whole_rows: false,
            results: None,
            reads_late_ms: 0,
            names: Vec::new(),
        };
        let retries = RetryPolicy {
            tries_max: 1,
            within: Duration::from_secs(60),
            first_pause: Duration::ZERO,
        };
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("token");
        std::fs::write(&file, "t0k3n-4711-canary").unwrap();
        let token = SecretDeclaration {
            name: "crm_token".into(),
            source: SecretSource::File(file),
            namespaces: vec!["default".into()],
            hosts: vec!["127.0.0.1".into()],
        };
        let context = Context {
            client: Client::new(AddressRule::new(&["127.0.0.0/8"]).unwrap(), Roots::none()),
            secrets: Secrets::new(vec![token]).unwrap(),
            retries,
            pools: std::sync::Arc::default(),
            drain: Duration::ZERO,
        };
        Self { crm, target, account: None, context, folder, slots: Slots::new(CONCURRENCY) }
    }

    pub(crate) fn with_versions(mut self) -> Self {
        self.target.has_versions = true;
        self
    }

    pub(crate) fn with_keys(mut self) -> Self {
        self.target.write.honours_idempotency_key = true;
        self
    }

    /// Reads and writes so many at a time.
    pub(crate) fn in_bulk(mut self, at_a_time: u32) -> Self {
        let url = |path: &str| format!("http://127.0.0.1:{}/{path}", self.crm.port);
        self.target.read = RestRead {
            request: request("POST", url("read"), Some("{\"ids\": {{ ids }}}")),
            at_a_time,
            list: Some("data.found".into()),
            id: "key".into(),
            fields: Some("attributes".into()),
        };
        self.target.write = request("POST", url("write"), Some("{{ records }}"));
        self.target.written_at_a_time = at_a_time;
        self
    }

    /// Sends all requests through a new relay.
    pub(crate) async fn relay(&mut self) -> Relay {
        let relay = Relay::to(self.crm.port).await;
        for request in [&mut self.target.read.request, &mut self.target.write] {
            request.url = request.url.replace(&self.crm.port.to_string(), &relay.port.to_string());
        }
        relay
    }

    /// Makes the write of `c1` as a destination of the kind `http` would.
    pub(crate) async fn call_as_http(&self, number: u64, wanted: &dyn CallGuard) -> Outcome {
        let url = self.target.write.url.replace("{{ record.id }}", "c1");
        let body = Some(json!({ "phone": format!("new-{number}") }).to_string());
        let failed_without_effect = vec![StatusRange { first: 422, last: 422 }];
        let target = HttpTarget { url, body, failed_without_effect, ..self.target.write.clone() };
        let order = Order {
            namespace: "default",
            intent: IntentId(number),
            derived_key: None,
            fence: LogIndex(number),
            attempt: 1,
            material: &material(&Value::Null),
            expected: &Expected::Anything,
            account: None,
            effects: None,
            slots: &self.slots,
        };
        call(&target, &self.context, &order, wanted).await
    }

    /// Loses a write, and its repetition if it was sent on a kept connection.
    pub(crate) fn drops(&self, write: usize) {
        self.fails(write, Fault::Dropped);
        if self.target.may_repeat() {
            self.fails(write + 1, Fault::Dropped);
        }
    }

    pub(crate) fn fails(&self, write: usize, fault: Fault) {
        self.crm.state().faults.insert(write, fault);
    }

    /// What a preview would have found now.
    pub(crate) fn looked(&self, all: &Value) -> Expected {
        let state = self.crm.state();
        let row = |record: &Value| {
            let id = record["id"].as_str().unwrap();
            let fields = record["set"].as_object().unwrap().keys();
            let before = state.records.get(id).map(|row| {
                let before = fields.map(|field| (field.clone(), row.get(field).cloned()));
                serde_json::to_string(&before.collect::<std::collections::BTreeMap<_, _>>())
            });
            TargetRow { id: id.into(), before: before.map(Result::unwrap), ..TargetRow::default() }
        };
        Expected::Rows(all.as_array().unwrap().iter().map(row).collect(), gate::JudgedFields::new())
    }

    /// What the executor reads for a preview.
    pub(crate) async fn read(&self, all: &Value) -> Expected {
        let (material, _slot) = (material(all), self.slots.take().await);
        let records = records(&material.payload).unwrap();
        let reader = Reader {
            namespace: "default",
            intent: INTENT,
            material: &material,
            slots: &self.slots,
        };
        let rows = self.target.preview(&self.context, reader, &records).await.unwrap();
        let row = |now: Current| TargetRow {
            id: now.id,
            before: now.found.then(|| serde_json::to_string(&now.before).unwrap()),
            whole: now.whole,
            literals: now.literals,
            ..TargetRow::default()
        };
        Expected::Rows(
            rows.of(&records).await.unwrap().into_iter().map(row).collect(),
            gate::JudgedFields::new(),
        )
    }

    /// Passes the outcome of a claim to the next one, as the log would.
    pub(crate) fn ended(&mut self, outcome: &Outcome) {
        let (Outcome::Doubt { why, answer } | Outcome::Unreachable { why, answer }) = outcome
        else {
            panic!("no claim follows: {outcome:?}")
        };
        self.account = Some(json!({ "error": why, "answer": answer }).to_string());
    }

    pub(crate) async fn call(&self, attempt: u32, all: &Value, expected: &Expected) -> Outcome {
        self.call_if(attempt, all, expected, &|| true).await
    }

    pub(crate) async fn call_if(
        &self,
        attempt: u32,
        all: &Value,
        expected: &Expected,
        wanted: &dyn CallGuard,
    ) -> Outcome {
        let (material, _slot) = (material(all), self.slots.take().await);
        let order = Order {
            namespace: "default",
            intent: INTENT,
            derived_key: None,
            fence: LogIndex(40 + u64::from(attempt)),
            attempt,
            material: &material,
            expected,
            account: self.account.as_deref(),
            effects: None,
            slots: &self.slots,
        };
        call(&self.target, &self.context, &order, wanted).await
    }

    /// The phones of all contacts.
    pub(crate) fn phones(&self) -> Vec<String> {
        let rows = self.crm.rows();
        rows.iter().map(|row| row["phone"].as_str().unwrap_or("none").to_owned()).collect()
    }
}

fn material(all: &Value) -> TemplateData {
    let payload = Payload::Json(json!({ "records": all }).to_string());
    TemplateData { payload, metadata: Value::Null, intent: Value::Null }
}

/// New phones for the first contacts.
pub(crate) fn new_phones(contacts: usize) -> Value {
    let record = |n| json!({ "id": format!("c{n}"), "set": { "phone": format!("new-{n}") } });
    (1..=contacts).map(record).collect()
}

/// The word of an outcome, why, and the parts of its account that hold any record.
pub(crate) fn told(outcome: Outcome) -> (String, String, Value) {
    let (word, why, answer) = match outcome {
        Outcome::Succeeded { answer, .. } => ("succeeded".into(), String::new(), answer),
        Outcome::Failed { effect, why, answer } => {
            (format!("failed {}", effect.name()), why, answer.unwrap_or_default())
        }
        Outcome::Doubt { why, answer } => ("doubt".into(), why, answer.unwrap_or_default()),
        Outcome::Unreachable { why, .. } => ("unreachable".into(), why, Value::Null),
        Outcome::Drifted { why } | Outcome::OverCeiling { why, .. } => {
            ("drifted".into(), why, Value::Null)
        }
        Outcome::NotReady { why } => ("not ready".into(), why, Value::Null),
        Outcome::Interrupted { why, answer, .. } => ("interrupted".into(), why, answer),
        Outcome::Unavailable { why, .. } => ("over quota".into(), why, Value::Null),
        Outcome::RuledOut { why, .. } => ("ruled out".into(), why, Value::Null),
    };
    let parts = answer.as_object().into_iter().flatten();
    let parts = parts.filter(|(_, value)| value.as_array().is_some_and(|all| !all.is_empty()));
    let parts = parts.filter(|(name, _)| *name != "answers");
    (word, why, parts.map(|(name, value)| (name.clone(), value.clone())).collect())
}
