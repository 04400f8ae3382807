//! A mock CRM with an HTTP interface on loopback: it stores records with their versions, accepts
//! each `Idempotency-Key` once, and fails as configured.
//!
//! Invariant: each effect is recorded at the moment when it happens, whatever becomes of the
//! answer.

use std::collections::{BTreeMap, HashMap};
use std::sync::{Arc, Mutex, MutexGuard};

use serde_json::{Map, Value, json};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Notify;

/// A fault of one write.
#[derive(Debug, Clone)]
pub enum Fault {
    /// It is applied, and the connection closes before the answer.
    AnswerLost,
    /// The connection closes, and nothing is applied.
    Dropped,
    /// Nothing is applied, and this status is returned.
    Refused(u16),
    /// Another client changes a field of the record right before it arrives.
    Overtaken(String, Value),
    /// It is applied, and the answer never comes.
    Held,
    /// It is applied, and the answer waits for [`Crm::release`].
    Delayed,
    /// It is answered as if it were applied, and is not.
    Ignored,
}

/// What becomes of a batch with a record that is refused.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Batches {
    /// The records before that one stay written.
    #[default]
    StopAtError,
    /// Nothing is written, as at HubSpot.
    Atomic,
    /// Nothing is written, and a 200 reports each record as failed, as at Salesforce with
    /// `allOrNone`.
    AllOrNone,
}

/// Its state.
#[derive(Default)]
pub struct State {
    pub records: BTreeMap<String, Map<String, Value>>,
    versions: HashMap<String, u64>,
    /// The answers by `Idempotency-Key`. Refusals are replayed too.
    keys: HashMap<String, CrmResponse>,
    /// By the number of the write, from 1.
    pub faults: HashMap<usize, Fault>,
    delays_answer: bool,
    pub writes: usize,
    /// How often each record was written, and under which fences.
    pub written: BTreeMap<String, Vec<u64>>,
    pub reads: usize,
    /// It answers every read with this status.
    pub read_status: Option<u16>,
    /// It answers 401 to a request with another `Authorization`.
    pub token: Option<&'static str>,
    /// Method and path of every request.
    pub heads: Vec<String>,
    /// It stores texts in lower case, as many CRMs do with mail addresses.
    pub keeps_lower_case: bool,
    /// It removes the spaces from this field, as from a phone number.
    pub unspaced: Option<&'static str>,
    /// It answers 409 if another record has the same value in this field.
    pub unique: Option<&'static str>,
    pub batches: Batches,
    /// It answers 403 to a bulk read that names this record.
    pub hidden: Option<&'static str>,
    /// It ignores writes of this field.
    pub read_only: Option<&'static str>,
    /// It answers a write of one record with that record.
    pub shows_records: bool,
    /// It copies the header `Authorization` into each record that is read.
    pub shows_keys: bool,
    /// A proxy appends this to each `ETag`, which then never matches.
    pub etag_suffix: &'static str,
    /// A cache answers every read with these headers and this record.
    pub cached: Option<(String, Value)>,
}

/// A running CRM. Cheap to clone.
#[derive(Clone)]
pub struct Crm {
    state: Arc<Mutex<State>>,
    /// Notified when an answer is withheld.
    held: Arc<Notify>,
    released: Arc<Notify>,
    pub port: u16,
}

struct CrmRequest {
    method: String,
    path: String,
    headers: HashMap<String, String>,
    body: Value,
}

type CrmResponse = (u16, String, Value);

impl Crm {
    /// Starts one with these rows by their `id`.
    pub async fn start(rows: &[Value]) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let port = listener.local_addr().unwrap().port();
        let records = rows
            .iter()
            .map(|row| (row["id"].as_str().unwrap().to_owned(), row.as_object().unwrap().clone()));
        let state = State { records: records.collect(), ..State::default() };
        let (held, released) = Default::default();
        let crm = Self { state: Arc::new(Mutex::new(state)), held, released, port };
        let serving = crm.clone();
        tokio::spawn(async move {
            loop {
                let (stream, _) = listener.accept().await.unwrap();
                let crm = serving.clone();
                tokio::spawn(async move { crm.serve(stream).await });
            }
        });
        crm
    }

    pub fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(std::sync::PoisonError::into_inner)
    }

    /// Its rows, in the order of their ids.
    pub fn rows(&self) -> Vec<Value> {
        self.state().records.values().cloned().map(Value::Object).collect()
    }

    /// Changes a field as another client would.
    pub fn change(&self, id: &str, field: &str, value: Value) {
        self.state().set(id, &Map::from_iter([(field.to_owned(), value)]));
    }

    /// Waits until an answer is withheld.
    pub async fn holds_an_answer(&self) {
        self.held.notified().await;
    }

    /// Sends the answer that [`Fault::Delayed`] withholds.
    pub fn release(&self) {
        self.released.notify_one();
    }

    async fn serve(self, mut stream: TcpStream) {
        while let Some(asked) = read(&mut stream).await {
            let (answer, is_lost) = self.answered(&asked);
            if std::mem::take(&mut self.state().delays_answer) {
                self.held.notify_one();
                self.released.notified().await;
            }
            if is_lost {
                _ = stream.set_zero_linger();
                return;
            }
            let Some((status, headers, body)) = answer else {
                self.held.notify_one();
                return std::future::pending().await;
            };
            let body = body.to_string();
            let length = body.len();
            let text =
                format!("HTTP/1.1 {status} X\r\n{headers}Content-Length: {length}\r\n\r\n{body}");
            _ = stream.write_all(text.as_bytes()).await;
        }
    }

    /// The answer, `None` if it is withheld; and whether the connection closes instead.
    fn answered(&self, asked: &CrmRequest) -> (Option<CrmResponse>, bool) {
        let mut state = self.state();
        state.heads.push(format!("{} {}", asked.method, asked.path));
        let shown = asked.headers.get("authorization").map(String::as_str);
        if state.token.is_some_and(|token| shown != Some(token)) {
            return (Some((401, String::new(), json!({}))), false);
        }
        if asked.method == "GET" || asked.path == "/read" {
            state.reads += 1;
            return (Some(state.read(asked)), false);
        }
        state.writes += 1;
        let number = state.writes;
        match state.faults.remove(&number) {
            Some(Fault::Dropped) => return (None, true),
            Some(Fault::Refused(status)) => {
                let retry = if status == 429 { "Retry-After: 0\r\n" } else { "" };
                return (Some((status, retry.into(), json!({ "error": "no" }))), false);
            }
            Some(Fault::Overtaken(field, value)) => {
                let id = asked.path.rsplit('/').next().unwrap().to_owned();
                state.set(&id, &Map::from_iter([(field, value)]));
            }
            Some(Fault::AnswerLost) => {
                state.write(asked);
                return (None, true);
            }
            Some(Fault::Ignored) => {
                let done = (200, String::new(), json!({ "ok": true }));
                return (Some(state.shown(asked, done)), false);
            }
            Some(Fault::Held) => {
                state.write(asked);
                return (None, false);
            }
            Some(Fault::Delayed) => state.delays_answer = true,
            None => {}
        }
        let answer = state.write(asked);
        (Some(state.shown(asked, answer)), false)
    }
}

impl State {
    fn read(&self, asked: &CrmRequest) -> CrmResponse {
        if let Some(status) = self.read_status {
            return (status, String::new(), json!({}));
        }
        if let Some((headers, record)) = self.cached.clone() {
            return (200, headers, record);
        }
        if asked.path == "/read" {
            let ids = asked.body["ids"].as_array().unwrap().iter();
            if self.hidden.is_some_and(|hidden| ids.clone().any(|id| id == hidden)) {
                return (403, String::new(), json!({}));
            }
            let found = ids.filter_map(|id| self.records.get(id.as_str()?));
            let found: Vec<Value> =
                found.map(|row| json!({ "key": row["id"], "attributes": row })).collect();
            return (200, String::new(), json!({ "data": { "found": found } }));
        }
        let id = asked.path.rsplit('/').next().unwrap();
        match self.records.get(id) {
            Some(row) => {
                let mut row = row.clone();
                if self.shows_keys {
                    let key = asked.headers.get("authorization").cloned();
                    row.insert("phone".into(), key.unwrap_or_default().into());
                }
                let version = self.versions.get(id).copied().unwrap_or_default();
                (200, format!("ETag: \"{version}{}\"\r\n", self.etag_suffix), Value::Object(row))
            }
            None => (404, String::new(), json!({})),
        }
    }

    /// The record instead of a bare success, if so configured.
    fn shown(&self, asked: &CrmRequest, answer: CrmResponse) -> CrmResponse {
        if self.shows_records && answer.0 == 200 { self.read(asked) } else { answer }
    }

    fn write(&mut self, asked: &CrmRequest) -> CrmResponse {
        let key = asked.headers.get("idempotency-key");
        if let Some(answer) = key.and_then(|key| self.keys.get(key)) {
            return answer.clone();
        }
        let is_atomic = self.batches != Batches::StopAtError;
        let before = is_atomic.then(|| (self.records.clone(), self.written.clone()));
        let mut answer = self.apply(asked);
        let success = answer.0 == 200;
        if let Some(before) = before.filter(|_| !success) {
            (self.records, self.written) = before;
        }
        if let Some(all) = asked.body.as_array().filter(|_| self.batches == Batches::AllOrNone) {
            let results = all.iter().map(|_| json!({ "success": success }));
            answer = (200, String::new(), results.collect());
        }
        self.keys.extend(key.map(|key| (key.clone(), answer.clone())));
        answer
    }

    fn apply(&mut self, asked: &CrmRequest) -> CrmResponse {
        let all = match asked.body.as_array() {
            Some(all) => all.clone(),
            None => {
                let id = asked.path.rsplit('/').next().unwrap();
                vec![json!({ "id": id, "set": asked.body })]
            }
        };
        for one in &all {
            let id = one["id"].as_str().unwrap();
            let version = self.versions.get(id).copied().unwrap_or_default();
            let wanted = asked.headers.get("if-match");
            if wanted.is_some_and(|wanted| *wanted != format!("\"{version}\"")) {
                return (412, String::new(), json!({}));
            }
            let set = one["set"].as_object().unwrap();
            // A `PUT` has all the fields of a record, which may have lost some before.
            let is_unknown =
                |field: &&String| asked.method != "PUT" && !self.records[id].contains_key(*field);
            if let Some(bad) = set.keys().find(is_unknown) {
                return (422, String::new(), json!({ "error": format!("no field {bad}") }));
            }
            if self.is_taken(id, set) {
                return (409, String::new(), json!({ "error": "another record has this value" }));
            }
            let fence = asked.headers.get("gate-fence").and_then(|fence| fence.parse().ok());
            self.written.entry(id.to_owned()).or_default().push(fence.unwrap_or_default());
            if asked.method == "PUT" {
                self.records.get_mut(id).unwrap().retain(|field, _| field == "id");
            }
            self.set(id, set);
        }
        (200, String::new(), json!({ "ok": true }))
    }

    fn is_taken(&self, id: &str, set: &Map<String, Value>) -> bool {
        let Some((field, value)) = self.unique.and_then(|field| set.get_key_value(field)) else {
            return false;
        };
        let value = self.converted(field, value);
        let mut others = self.records.iter().filter(|(other, _)| *other != id);
        !value.is_null() && others.any(|(_, row)| row.get(field) == Some(&value))
    }

    fn converted(&self, field: &str, value: &Value) -> Value {
        match value.as_str() {
            Some(text) if self.unspaced == Some(field) => text.replace(' ', "").into(),
            Some(text) if self.keeps_lower_case => text.to_lowercase().into(),
            _ => value.clone(),
        }
    }

    fn set(&mut self, id: &str, fields: &Map<String, Value>) {
        *self.versions.entry(id.to_owned()).or_default() += 1;
        let fields = fields.iter().filter(|(name, _)| Some(name.as_str()) != self.read_only);
        let kept: Vec<_> =
            fields.map(|(name, value)| (name.clone(), self.converted(name, value))).collect();
        self.records.get_mut(id).unwrap().extend(kept);
    }
}

/// One request; `None` if the connection closes before its end.
async fn read(stream: &mut TcpStream) -> Option<CrmRequest> {
    let mut bytes = Vec::new();
    let head = loop {
        if let Some(end) = bytes.windows(4).position(|four| four == b"\r\n\r\n") {
            break end + 4;
        }
        if stream.read_buf(&mut bytes).await.ok()? == 0 {
            return None;
        }
    };
    let text = String::from_utf8(bytes[..head].to_vec()).unwrap();
    let mut lines = text.lines();
    let mut first = lines.next()?.split(' ').map(str::to_owned);
    let (method, path) = (first.next()?, first.next()?);
    let headers: HashMap<String, String> = lines
        .filter_map(|line| line.split_once(": "))
        .map(|(name, value)| (name.to_ascii_lowercase(), value.to_owned()))
        .collect();
    let length: usize = headers.get("content-length").map_or(0, |text| text.parse().unwrap());
    while bytes.len() < head + length {
        if stream.read_buf(&mut bytes).await.ok()? == 0 {
            return None;
        }
    }
    let body = serde_json::from_slice(&bytes[head..]).unwrap_or_default();
    Some(CrmRequest { method, path, headers, body })
}
