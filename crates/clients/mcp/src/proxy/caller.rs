//! A request that the proxy answers from a task: what was asked, and the way back.
//!
//! Invariant: a caller gets one response, with its own id, and cannot hold up the call.

use std::collections::HashMap;
use std::fmt;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::sync::LazyLock;

use calls::json::{Object, Raw};
use calls::{Intent, Phase};
use hyper::{HeaderMap, StatusCode};
use parking_lot::Mutex;
use serde_json::Value;
use tokio::sync::{mpsc, oneshot, watch};
use traces::TraceContext;

use super::identity::short_digest;
use super::sessions::Sessions;
use super::spans::CallSpan;
use crate::limits::{CLIENT_NAME_CHARS_MAX, QUEUE_MESSAGES_MAX, READER_WAIT};
use crate::upstream::{Peer, Request, Sender};
use crate::users::UserId;
use crate::wire::headers::{self, SESSION};
use crate::wire::message::{self, INTERNAL_ERROR, META_CLIENT};
use crate::wire::reply::{Body, Reply, received};
use crate::wire::sse::{Event, JsonEvent as _};

/// The member of `_meta` that tells clients with the same `clientInfo` apart.
const META_CLIENT_NAME: &str = "quorum-gate/client";

/// Differs between processes, so that the clients on the standard input of two proxies do.
static PROCESS: LazyLock<String> = LazyLock::new(client::fresh_key);

/// Tells the clients of a proxy apart, as far as their requests do.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
pub(super) struct ClientId(u64);

/// The user, the session and the id by which `notifications/cancelled` names a request.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) struct RequestKey(Option<UserId>, String, String);

pub(super) struct Caller {
    pub(super) sender: Sender,
    pub(super) client: ClientId,
    /// What the client calls itself, which outlasts its restarts.
    pub(super) name: String,
    pub(super) connected_at_ms: u64,
    /// Whether it ended its input together with the request, and reads on, as a pipeline does.
    pub(super) is_piped: bool,
    /// Its answer to the proxy's question for its roots.
    pub(super) roots_answer: Option<Raw>,
    pub(super) key: Option<RequestKey>,
    pub(super) id: Value,
    pub(super) method: String,
    pub(super) params: Object,
    pub(super) headers: HeaderMap,
    pub(super) peer: Peer,
    /// The span of a gated call, which ends with its response.
    pub(super) span: Option<CallSpan>,
    cancelled: Option<watch::Receiver<bool>>,
    way: Way,
}

enum Way {
    /// Nothing was sent yet.
    Head(oneshot::Sender<Reply>),
    Stream(mpsc::Sender<Event>),
    Closed,
}

/// The requests that `notifications/cancelled` can name, by session and id.
#[derive(Default)]
pub(super) struct Cancels(Mutex<HashMap<RequestKey, watch::Sender<bool>>>);

impl Caller {
    /// With the reply that it will get.
    pub(super) fn new(
        request: Request,
        cancels: &Cancels,
        sessions: &Sessions,
    ) -> (Self, impl Future<Output = Reply> + use<>) {
        let id = request.message.id.clone().unwrap_or_default();
        let (client, key) = (ClientId::new(&request), RequestKey::new(&request, &id));
        let (peer, cancelled) = (Peer::of(&request), key.clone().map(|key| cancels.register(key)));
        let (name, connected_at_ms) = sessions.client(&peer);
        let name = full_name(&name, &request.message.params.object("_meta"));
        let (head, reply) = oneshot::channel();
        let Request { sender, headers, message, .. } = request;
        let (method, params, way) = (message.method, message.params, Way::Head(head));
        let why = "the proxy stopped before it had an answer";
        let stopped = Reply::error(StatusCode::SERVICE_UNAVAILABLE, Some(&id), INTERNAL_ERROR, why);
        let caller = Self {
            sender,
            client,
            name,
            connected_at_ms,
            is_piped: false,
            roots_answer: None,
            key,
            id,
            method,
            params,
            headers,
            peer,
            span: None,
            cancelled,
            way,
        };
        (caller, async { reply.await.unwrap_or(stopped) })
    }

    /// Stands for a client that is not waiting.
    pub(super) fn absent(peer: Peer, params: Object) -> Self {
        Self {
            sender: Sender::Proxy,
            client: ClientId::default(),
            name: String::new(),
            connected_at_ms: 0,
            is_piped: false,
            roots_answer: None,
            key: None,
            id: Value::Null,
            method: message::CALL.into(),
            params,
            headers: HeaderMap::new(),
            peer,
            span: None,
            cancelled: None,
            way: Way::Closed,
        }
    }

    /// Whether an intent is its user's, or neither has a user.
    pub(super) fn owns(&self, intent: &Intent) -> bool {
        intent.user.as_ref() == self.peer.user_id()
    }

    /// The roots of its call, as far as they are known.
    pub(super) fn roots(&self) -> &[String] {
        self.peer.roots.as_deref().unwrap_or_default()
    }

    pub(super) fn trace(&self) -> Option<TraceContext> {
        self.span.as_ref()?.context()
    }

    /// Notes in its span what has become of the call.
    pub(super) fn note(&mut self, intent: &str, phase: Phase) {
        if let Some(span) = &mut self.span {
            span.note(intent, phase);
        }
    }

    pub(super) fn is_listening(&self) -> bool {
        match &self.way {
            Way::Head(head) => !head.is_closed(),
            Way::Stream(events) => !events.is_closed(),
            Way::Closed => false,
        }
    }

    pub(super) fn is_cancelled(&self) -> bool {
        // Over HTTP without sessions, a client cancels by closing the stream.
        let has_left =
            self.sender == Sender::Http && self.peer.is_stateless() && !self.is_listening();
        has_left || self.cancelled.as_ref().is_some_and(|cancelled| *cancelled.borrow())
    }

    /// Completes when the client cancels the request.
    pub(super) fn cancellation(&self) -> impl Future<Output = ()> + use<> {
        let cancelled = self.cancelled.clone();
        async move {
            let is_cancelled = match cancelled {
                Some(mut cancelled) => cancelled.wait_for(|is| *is).await.is_ok(),
                None => false,
            };
            if !is_cancelled {
                std::future::pending::<()>().await;
            }
        }
    }

    /// Makes the reply a stream, as the server's is.
    pub(super) fn open(&mut self, headers: HeaderMap) {
        self.way = match std::mem::replace(&mut self.way, Way::Closed) {
            Way::Head(head) => {
                let (events, queue) = mpsc::channel(QUEUE_MESSAGES_MAX);
                let body = Body::Events(received(queue));
                // A client that is gone closes the queue with it.
                let _ = head.send(Reply { status: StatusCode::OK, headers, body });
                Way::Stream(events)
            }
            way => way,
        };
    }

    pub(super) async fn relay(&mut self, event: Event) {
        if let Way::Stream(events) = &self.way
            && events.send_timeout(event, READER_WAIT).await.is_err()
        {
            self.way = Way::Closed;
        }
    }

    /// Sends the response; in a stream as this event.
    pub(super) async fn respond(mut self, status: StatusCode, event: Event, response: Object) {
        let response = response.with("id", &self.id);
        match self.way {
            Way::Head(head) => drop(head.send(Reply::json(status, &response))),
            _ => self.relay(event.carrying(&response)).await,
        }
    }

    /// Responds with a result of the proxy's making, in the form of the caller's revision.
    pub(super) async fn result(self, result: Object) {
        let result = match (self.peer.is_stateless(), result.has("resultType")) {
            (true, false) => result.with("resultType", "complete"),
            (true, true) => result,
            (false, _) => result.without("resultType"),
        };
        let response = message::result(&self.id, &result);
        self.respond(StatusCode::OK, Event::new(String::new()), response).await;
    }

    pub(super) async fn error(self, code: i64, why: &str) {
        let response = message::error(&self.id, code, why);
        let status = match self.peer.is_stateless() {
            true => message::status_of(&response),
            false => StatusCode::OK,
        };
        self.respond(status, Event::new(String::new()), response).await;
    }

    pub(super) async fn unavailable(self, why: &str) {
        self.error(INTERNAL_ERROR, &format!("{why}; nothing was done, try again")).await;
    }
}

impl Cancels {
    /// Passes on a cancellation, and returns whether it names such a request.
    pub(super) fn cancel(&self, key: &RequestKey) -> bool {
        self.0.lock().remove(key).is_some_and(|cancel| cancel.send(true).is_ok())
    }

    fn register(&self, key: RequestKey) -> watch::Receiver<bool> {
        let (cancel, cancelled) = watch::channel(false);
        let mut all = self.0.lock();
        all.retain(|_, cancel| !cancel.is_closed());
        all.insert(key, cancel);
        cancelled
    }
}

impl ClientId {
    pub(super) fn new(request: &Request) -> Self {
        let (user, meta) = (request.user.as_ref().map(|it| &it.id), &request.message.params);
        match session(request) {
            _ if request.sender == Sender::Stdio => Self::on_stdio(),
            // All replicas agree on the client of a session.
            Some(session) => Self::hashed(user, &[session]),
            None => {
                let named = meta.object("_meta").only(&[META_CLIENT, META_CLIENT_NAME]);
                Self::hashed(user, &[&PROCESS, &named.to_string()])
            }
        }
    }

    pub(super) fn on_stdio() -> Self {
        Self::hashed(None, &[&PROCESS])
    }

    /// The run of its calls. The id of a session can act as a credential, so it is not shown.
    pub(super) fn run(self) -> String {
        format!("mcp-{self}")
    }

    fn hashed(user: Option<&UserId>, parts: &[&str]) -> Self {
        let mut hasher = DefaultHasher::new();
        (user, parts).hash(&mut hasher);
        Self(hasher.finish())
    }
}

impl fmt::Display for ClientId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}

impl RequestKey {
    /// None over HTTP without a session: there the ids of different clients cannot be told apart.
    pub(super) fn new(request: &Request, id: &Value) -> Option<Self> {
        let user = request.user.as_ref().map(|user| user.id.clone());
        Some(Self(user, session(request)?.to_owned(), id.to_string()))
    }

    pub(super) fn on_stdio(id: &Value) -> Self {
        Self(None, String::new(), id.to_string())
    }
}

/// A client's name for reviewers. What else it says to identify itself may be secret.
fn full_name(name: &str, meta: &Object) -> String {
    let shown = name.chars().filter(|letter| !letter.is_control()).take(CLIENT_NAME_CHARS_MAX);
    let instance = meta.raw(META_CLIENT_NAME).map(|it| format!("#{}", short_digest(it.get())));
    shown.collect::<String>() + &instance.unwrap_or_default()
}

fn session(request: &Request) -> Option<&str> {
    match request.sender {
        Sender::Stdio => Some(""),
        _ => headers::text(&request.headers, SESSION),
    }
}
