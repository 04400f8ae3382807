//! Keeps the server's sessions, streams and tasks apart by user. The server cannot do that itself
//! if all users reach it with the proxy's credentials.
//!
//! The ids of sessions and events get a signature that includes the user, so they stay valid when
//! the proxy restarts. The ids of tasks occur inside messages, and are remembered instead.
//! Invariant: such an id reaches the server only from the user to whom the server gave it.

use std::collections::{HashSet, VecDeque};
use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use calls::is_intent_id;
use calls::json::Object;
use futures::StreamExt as _;
use hmac::{Hmac, KeyInit as _, Mac as _};
use hyper::header::HeaderValue;
use hyper::{HeaderMap, StatusCode};
use parking_lot::Mutex;
use serde_json::Value;
use sha2::{Digest as _, Sha256};
use subtle::ConstantTimeEq as _;
use tokio::time::sleep;

use crate::limits::{SERVER_MESSAGE_BYTES_MAX, SERVER_TASKS_MAX};
use crate::users::{User, UserId};
use crate::wire::headers::{self, LAST_EVENT, SESSION};
use crate::wire::message::{CANCELLED, INVALID_PARAMS, INVALID_REQUEST, LISTEN, Message};
use crate::wire::reply::{Body, Reply};
use crate::wire::sse::{Decoder, Event};

const TASK_ID: &str = "taskId";
const LIST_TASKS: &str = "tasks/list";

pub(super) struct Isolation {
    /// A secret that users do not know, and that replicas share.
    key: String,
    tasks: Mutex<KnownTasks>,
}

/// Digests of a user and the id of one of their tasks. The oldest are forgotten first.
#[derive(Default)]
struct KnownTasks {
    all: HashSet<[u8; 32]>,
    order: VecDeque<[u8; 32]>,
}

impl Isolation {
    pub(super) fn new(key: String) -> Arc<Self> {
        Arc::new(Self { key, tasks: Mutex::default() })
    }

    /// Restores the server's ids in a request's headers. Returns the reply to a request that must
    /// not be relayed; what belongs to another user is answered as if it did not exist.
    pub(super) fn intercept(
        &self,
        user: &UserId,
        headers: &mut HeaderMap,
        message: Option<&Message>,
    ) -> Option<Reply> {
        let id = message.and_then(Message::request_id);
        let refuse = |status, code, why| Some(Reply::error(status, id, code, why));
        if self.verify(user, headers, SESSION).is_none() {
            let why = "the session has ended; send initialize again";
            return refuse(StatusCode::NOT_FOUND, INVALID_REQUEST, why);
        }
        if self.verify(user, headers, LAST_EVENT).is_none() {
            let why = "no stream has this Last-Event-ID; repeat the request without it";
            return refuse(StatusCode::BAD_REQUEST, INVALID_REQUEST, why);
        }
        let message = message?;
        // Without a session, the id of a request could be that of anybody's.
        if message.method == CANCELLED && !headers.contains_key(SESSION) {
            return Some(Reply::accepted());
        }
        if self.names_only_own_tasks(user, message) {
            return None;
        }
        let status = message.version().map_or(StatusCode::OK, |_| StatusCode::BAD_REQUEST);
        refuse(status, INVALID_PARAMS, "no task of this server has this taskId")
    }

    /// Binds the ids in a reply to its user. A GET has no method.
    pub(super) fn bind(self: &Arc<Self>, user: &User, method: Option<&str>, reply: Reply) -> Reply {
        let (own, id) = (self.clone(), user.id.clone());
        // A GET may resume the stream of any request.
        let may_list = method.is_none_or(|method| method == LIST_TASKS);
        let mut reply = reply.edited(move |message| own.with_own_tasks(&id, may_list, message));
        let session = headers::text(&reply.headers, SESSION);
        let session = session.map(|session| self.signed(&user.id, SESSION, session));
        reply.headers.remove(SESSION);
        if let Some(session) = session {
            headers::set(&mut reply.headers, SESSION, &session);
        }
        let Body::Events(events) = reply.body else { return reply };
        let (own, id) = (self.clone(), user.id.clone());
        let events = events.map(move |event| own.with_signed_id(&id, event));
        // A stream without an end of its own ends with the token that opened it.
        let is_endless = method.is_none_or(|method| method == LISTEN);
        let events = match user.token.as_ref().filter(|_| is_endless) {
            Some(token) => events.take_until(sleep(token.time_left())).boxed(),
            None => events.boxed(),
        };
        Reply { body: Body::Events(events), ..reply }
    }

    fn signed(&self, user: &UserId, kind: &str, id: &str) -> String {
        let mut mac = Hmac::<Sha256>::new_from_slice(self.key.as_bytes()).expect("any length fits");
        for part in [kind, user.as_str(), id] {
            mac.update(&(part.len() as u64).to_be_bytes());
            mac.update(part.as_bytes());
        }
        format!("{id}.{}", URL_SAFE_NO_PAD.encode(&mac.finalize().into_bytes()[..18]))
    }

    /// Removes the signature from a header, if the request has that header.
    fn verify(&self, user: &UserId, headers: &mut HeaderMap, name: &'static str) -> Option<()> {
        let Some(given) = headers.remove(name) else { return Some(()) };
        let (id, _) = str::from_utf8(given.as_bytes()).ok()?.rsplit_once('.')?;
        bool::from(self.signed(user, name, id).as_bytes().ct_eq(given.as_bytes())).then_some(())?;
        headers.insert(name, HeaderValue::try_from(id).ok()?);
        Some(())
    }

    fn with_signed_id(&self, user: &UserId, mut event: Event) -> Event {
        let Some(id) = event.field("id").filter(|id| !id.is_empty()) else { return event };
        let signed = format!("id: {}\n", self.signed(user, LAST_EVENT, id));
        let data = event.data.take();
        let fields = event.encoded();
        let others = fields.split_inclusive('\n').filter(|line| !line.starts_with("id:"));
        let fields = signed + &others.collect::<String>();
        let decoded = Decoder::new(SERVER_MESSAGE_BYTES_MAX).push(fields.as_bytes());
        let mut event = decoded.ok().and_then(|mut all| all.pop()).unwrap_or_default();
        event.data = data;
        event
    }

    fn names_only_own_tasks(&self, user: &UserId, message: &Message) -> bool {
        // The proxy answers for intents itself, and checks their users.
        let is_own = |id: &Value| {
            id.as_str().is_some_and(|id| is_intent_id(id) || self.tasks.lock().contains(user, id))
        };
        // Some parsers ignore the case of keys, so every spelling is checked.
        let members = |object: &Object, name: &str| -> Vec<Value> {
            let keys = object.keys().filter(|key| key.to_uppercase() == name.to_uppercase());
            keys.filter_map(|key| object.get(key)).collect()
        };
        if message.method == LISTEN {
            let filters = members(&message.params, "notifications");
            let mut lists = filters.iter().flat_map(|it| members(&Object::of(it), "taskIds"));
            return lists.all(|ids| ids.as_array().is_some_and(|ids| ids.iter().all(is_own)));
        }
        if message.method == LIST_TASKS || !message.method.to_lowercase().starts_with("tasks/") {
            return true;
        }
        message.params.has(TASK_ID) && members(&message.params, TASK_ID).iter().all(is_own)
    }

    /// Remembers a task that a response announces, and removes other users' tasks from a list.
    fn with_own_tasks(&self, user: &UserId, may_list: bool, message: Object) -> Option<Object> {
        let result: Object = message.get("result")?;
        let created = match result.is("resultType", "task") {
            true => result.text(TASK_ID),
            false => result.object("task").text(TASK_ID),
        };
        if let Some(id) = created.filter(|id| !is_intent_id(id)) {
            self.tasks.lock().insert(user, &id);
        }
        let mut listed: Vec<Object> = may_list.then(|| result.get("tasks"))??;
        let known = self.tasks.lock();
        listed.retain(|task| task.text(TASK_ID).is_some_and(|id| known.contains(user, &id)));
        Some(message.with("result", &result.with("tasks", &listed)))
    }
}

impl KnownTasks {
    fn contains(&self, user: &UserId, id: &str) -> bool {
        self.all.contains(&Self::key(user, id))
    }

    fn insert(&mut self, user: &UserId, id: &str) {
        let key = Self::key(user, id);
        if self.all.insert(key) {
            self.order.push_back(key);
        }
        if self.order.len() > SERVER_TASKS_MAX
            && let Some(oldest) = self.order.pop_front()
        {
            self.all.remove(&oldest);
        }
    }

    fn key(user: &UserId, id: &str) -> [u8; 32] {
        Sha256::new_with_prefix(Sha256::digest(user.as_str())).chain_update(id).finalize().into()
    }
}
