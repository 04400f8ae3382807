//! The target of the gate's destinations in tests: it records its effects, and fails as real ones
//! do, at random or as a test says.
//!
//! Invariant: an effect is recorded when it happens, whatever the answer is.
#![forbid(unsafe_code)]

use std::collections::{BTreeMap, HashSet};
use std::convert::{Infallible, identity};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use bytes::Bytes;
use checker::changes::Held;
use checker::effects::Effect;
use checker::freezes::ObservedEffect;
use http_body_util::combinators::UnsyncBoxBody;
use http_body_util::{BodyExt as _, Full};
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Method, Request, Response, StatusCode};
use hyper_util::rt::TokioIo;
use platform::net::TcpListener;
use rand::RngExt as _;
use serde_json::{Map, Value, json};

/// How long it may take. Destinations have shorter time-outs.
pub const HANGS: Duration = Duration::from_secs(3);

/// The course of a call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CallPlan {
    /// The time until it is done.
    pub before: Duration,
    /// How it ends.
    pub ends: Ending,
    /// The time from then until the answer.
    pub after: Duration,
}

/// How a call ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Ending {
    /// It is done and answered.
    Answered,
    /// It is not done, and answered with 500.
    Refused,
    /// It is done, and answered with 502.
    Failed,
    /// It is done, and the connection ends without an answer.
    ReplyLost,
    /// It is not done, and the connection ends without an answer.
    Closed,
    /// It is done, and the connection ends after the head of the answer.
    ReplyCut,
    /// It is not done, and gets no answer: the connection stays open for [`HANGS`].
    Ignored,
}

impl CallPlan {
    /// It is done and answered at once.
    pub const WELL: Self =
        Self { before: Duration::ZERO, ends: Ending::Answered, after: Duration::ZERO };

    fn drawn() -> Self {
        let mut numbers = rand::rng();
        let (before, after) = (numbers.random_range(0..100_u32), numbers.random_range(0..100_u32));
        let ends = match (before, after) {
            (0..2, _) => Ending::Refused,
            (_, 0..2) => Ending::Failed,
            (_, 2) => Ending::ReplyLost,
            _ => Ending::Answered,
        };
        let hangs = |is_so: bool| if is_so { HANGS } else { Duration::ZERO };
        Self { before: hangs(before == 2), ends, after: hangs(after == 3) }
    }
}

/// The effects so far. Cheap to clone.
#[derive(Clone)]
pub struct Target {
    done: Arc<Mutex<TargetState>>,
    now: fn() -> Duration,
    fares: Arc<dyn Fn(&Effect) -> CallPlan + Send + Sync>,
}

/// An effect, as the target records it.
#[derive(Debug, Clone)]
pub struct EffectRecord {
    /// When it happened.
    pub at: Duration,
    /// What, for which intent and under which fence.
    pub effect: Effect,
    /// The idempotency key, if the target honours it.
    pub key: Option<String>,
}

#[derive(Default)]
struct TargetState {
    effects: Vec<EffectRecord>,
    keys: HashSet<String>,
    records: BTreeMap<String, Record>,
    written_over: Vec<Held>,
    /// Calls that have not ended.
    under_way: usize,
    connections: Connections,
}

/// The connections of a target.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Connections {
    /// All so far.
    pub accepted: usize,
    /// Those that have not ended.
    pub open: usize,
}

/// Its version grows with each write.
#[derive(Default)]
struct Record {
    version: u64,
    fields: Map<String, Value>,
}

/// What a request asks for.
enum RequestKind {
    /// A call, with its idempotency key if the target honours it.
    Call { key: Option<String> },
    /// What a record holds.
    Read { id: String },
    /// New values for a record, if it still has this version.
    Write { id: String, version: String },
}

impl Target {
    /// One without effects, with its clock. The course of calls is random.
    #[must_use]
    pub fn new(now: fn() -> Duration) -> Self {
        Self { done: Arc::default(), now, fares: Arc::new(|_| CallPlan::drawn()) }
    }

    /// The same, and this decides the course of each call when it arrives.
    #[must_use]
    pub fn faring(mut self, fares: impl Fn(&Effect) -> CallPlan + Send + Sync + 'static) -> Self {
        self.fares = Arc::new(fares);
        self
    }

    /// Answers all requests; never returns.
    pub async fn serve(self, listener: TcpListener) {
        loop {
            let Ok((stream, _)) = listener.accept().await else { continue };
            let shared = self.clone();
            shared.lock().connections.accepted += 1;
            shared.lock().connections.open += 1;
            tokio::spawn(async move {
                let service = service_fn(|request| shared.called(request));
                // A caller that is killed closes the connection.
                _ = http1::Builder::new().serve_connection(TokioIo::new(stream), service).await;
                shared.lock().connections.open -= 1;
            });
        }
    }

    /// All its effects.
    ///
    /// # Panics
    /// If a call of it did.
    #[must_use]
    pub fn effects(&self) -> Vec<Effect> {
        self.lock().effects.iter().map(|kept| kept.effect.clone()).collect()
    }

    /// The same, with their times and keys.
    ///
    /// # Panics
    /// If a call of it did.
    #[must_use]
    pub fn log(&self) -> Vec<EffectRecord> {
        self.lock().effects.clone()
    }

    /// Whether every call has ended, also those whose callers have gone.
    ///
    /// # Panics
    /// If a call of it did.
    #[must_use]
    pub fn is_idle(&self) -> bool {
        self.lock().under_way == 0
    }

    /// Counts its connections.
    ///
    /// # Panics
    /// If a call of it did.
    #[must_use]
    pub fn connections(&self) -> Connections {
        self.lock().connections
    }

    /// What each write of a record replaced: the value of its field `owner`.
    ///
    /// # Panics
    /// If a call of it did.
    #[must_use]
    pub fn written_over(&self) -> Vec<Held> {
        self.lock().written_over.clone()
    }

    /// Sets a field of a record, as somebody outside the gate would.
    pub fn edit(&self, id: &str, field: &str, value: &str) {
        let mut state = self.lock();
        let record = state.records.entry(id.to_owned()).or_default();
        record.version += 1;
        record.fields.insert(field.to_owned(), value.into());
    }

    /// The text in a field of a record, which is empty if there is none.
    #[must_use]
    pub fn field(&self, id: &str, field: &str) -> String {
        let state = self.lock();
        let value = state.records.get(id).and_then(|record| record.fields.get(field));
        value.and_then(Value::as_str).unwrap_or_default().to_owned()
    }

    /// Records an effect without a call.
    pub fn was_done(&self, effect: Effect) {
        _ = self.happens(effect, RequestKind::Call { key: None });
    }

    /// The time, intent and fence of each effect.
    ///
    /// # Panics
    /// If a call of it did.
    #[must_use]
    pub fn happened(&self) -> Vec<ObservedEffect> {
        let happened = |kept: &EffectRecord| ObservedEffect {
            at: kept.at,
            intent: kept.effect.intent.clone(),
            fence: kept.effect.fence,
        };
        self.lock().effects.iter().map(happened).collect()
    }

    fn lock(&self) -> MutexGuard<'_, TargetState> {
        self.done.lock().expect("nobody panics with it")
    }

    async fn called(
        &self,
        request: Request<Incoming>,
    ) -> Result<Response<UnsyncBoxBody<Bytes, Infallible>>, std::io::Error> {
        let header = |name: &str| {
            let value = request.headers().get(name).and_then(|value| value.to_str().ok());
            value.unwrap_or_default().to_owned()
        };
        let (intent, fence) = (header("gate-intent"), header("gate-fence"));
        let (key, version) = (header("idempotency-key"), header("if-match"));
        let (method, path) = (request.method().clone(), request.uri().path().to_owned());
        // A call that is interrupted halfway does nothing.
        let content = request.into_body().collect().await.map_err(std::io::Error::other)?;
        let content = String::from_utf8_lossy(&content.to_bytes()).into_owned();
        let effect = Effect { intent, fence: fence.parse().unwrap_or_default(), content };
        let asked = match path.strip_prefix("/records/") {
            Some(id) if method == Method::GET => RequestKind::Read { id: id.to_owned() },
            Some(id) => RequestKind::Write { id: id.to_owned(), version },
            None => RequestKind::Call { key: (path == "/keyed").then_some(key) },
        };
        let target = self.clone();
        self.lock().under_way += 1;
        // A target completes a call even if the caller has gone.
        let does = tokio::spawn(async move {
            let answered = target.does(effect, asked).await;
            target.lock().under_way -= 1;
            answered
        });
        let answer = does.await.expect("it ends")?;
        // A mapped body has no length of its own, which would have to agree with the header.
        let is_cut = answer.headers().contains_key("content-length");
        Ok(answer.map(|body| {
            if is_cut { body.map_frame(identity).boxed_unsync() } else { body.boxed_unsync() }
        }))
    }

    async fn does(
        &self,
        effect: Effect,
        asked: RequestKind,
    ) -> Result<Response<Full<Bytes>>, std::io::Error> {
        let CallPlan { before, ends, after } = (self.fares)(&effect);
        passes(before).await;
        match ends {
            Ending::Refused => return Ok(answer(StatusCode::INTERNAL_SERVER_ERROR)),
            Ending::Closed => return Err(std::io::Error::other("the connection is closed")),
            Ending::Ignored => {
                passes(HANGS).await;
                return Err(std::io::Error::other("nobody answers"));
            }
            Ending::Answered | Ending::Failed | Ending::ReplyLost | Ending::ReplyCut => {}
        }
        let mut done = self.happens(effect, asked);
        passes(after).await;
        match ends {
            Ending::Failed => Ok(answer(StatusCode::BAD_GATEWAY)),
            Ending::ReplyLost => Err(std::io::Error::other("the answer is lost")),
            Ending::ReplyCut => {
                // The server closes the connection when the body falls short of its length.
                *done.body_mut() = Full::from("{");
                done.headers_mut().insert("content-length", 2.into());
                Ok(done)
            }
            _ => Ok(done),
        }
    }

    fn happens(&self, effect: Effect, asked: RequestKind) -> Response<Full<Bytes>> {
        let mut done = self.lock();
        match asked {
            RequestKind::Call { key } => {
                if key.clone().is_none_or(|key| done.keys.insert(key)) {
                    done.effects.push(EffectRecord { at: (self.now)(), effect, key });
                }
                answer(StatusCode::OK)
            }
            RequestKind::Read { id } => {
                let record = done.records.entry(id).or_default();
                let mut answer = answer(StatusCode::OK);
                let version = record.tag().parse().expect("digits in quotes");
                answer.headers_mut().insert("etag", version);
                *answer.body_mut() = Value::Object(record.fields.clone()).to_string().into();
                answer
            }
            RequestKind::Write { id, version } => done.write((self.now)(), effect, &id, &version),
        }
    }
}

impl TargetState {
    fn write(
        &mut self,
        now: Duration,
        mut effect: Effect,
        id: &str,
        version: &str,
    ) -> Response<Full<Bytes>> {
        let record = self.records.entry(id.to_owned()).or_default();
        if record.tag() != version {
            return answer(StatusCode::PRECONDITION_FAILED);
        }
        let Ok(Value::Object(set)) = serde_json::from_str(&effect.content) else {
            return answer(StatusCode::BAD_REQUEST);
        };
        let held = record.fields.get("owner").and_then(Value::as_str).unwrap_or_default();
        self.written_over.push(Held { intent: effect.intent.clone(), value: held.to_owned() });
        record.version += 1;
        // The request in the form of the intent's payload.
        effect.content = json!({ "records": [{ "id": id, "set": set }] }).to_string();
        record.fields.extend(set);
        self.effects.push(EffectRecord { at: now, effect, key: None });
        answer(StatusCode::OK)
    }
}

impl Record {
    fn tag(&self) -> String {
        format!("\"{}\"", self.version)
    }
}

/// Without a delay it does not sleep, which would let other tasks run first.
async fn passes(span: Duration) {
    if !span.is_zero() {
        tokio::time::sleep(span).await;
    }
}

fn answer(status: StatusCode) -> Response<Full<Bytes>> {
    let mut answer = Response::new(Full::default());
    *answer.status_mut() = status;
    answer
}
