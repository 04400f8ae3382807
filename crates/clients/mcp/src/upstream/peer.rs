//! The context in which the proxy sends requests of its own: a client's, or one that it opens.

use calls::json::Object;
use hyper::{HeaderMap, Method};
use serde_json::{Value, json};
use tokio::time::timeout;

use super::{Request, Sender, Upstream};
use crate::limits::{CAPABILITIES_BYTES_MAX, EXIT_WAIT, REQUEST_WAIT};
use crate::users::{User, UserId};
use crate::wire::headers::{self, SESSION, VERSION};
use crate::wire::message::{
    INITIALIZE, INITIALIZED, META_CAPABILITIES, META_CLIENT, META_VERSION, Message,
    TASKS_EXTENSION, own_id,
};

/// The newest revision with a handshake, and the first without.
const WITH_HANDSHAKE: &str = "2025-11-25";
const WITHOUT_HANDSHAKE: &str = "2026-07-28";

/// The URIs of a client's roots. The order counts: many servers resolve paths against the first.
pub(crate) type Roots = Vec<String>;

/// A session, or from revision 2026-07-28 on what every request says about its client.
#[derive(Debug, Clone, Default)]
pub(crate) struct Peer {
    pub(crate) headers: HeaderMap,
    pub(crate) user: Option<User>,
    /// The roots in which its call is made, if they are known.
    pub(crate) roots: Option<Roots>,
    /// Whether the proxy has opened it, and not a client.
    pub(crate) is_own: bool,
    meta: Option<Object>,
}

impl Peer {
    /// That of a client's request.
    pub(crate) fn of(request: &Request) -> Self {
        let headers = headers::filtered(&request.headers, |name| matches!(name, SESSION | VERSION));
        let meta = request.message.params.object("_meta");
        let meta = meta.only(&[META_VERSION, META_CAPABILITIES, META_CLIENT]);
        let meta = meta.has(META_VERSION).then(|| match meta.to_string().len() {
            0..=CAPABILITIES_BYTES_MAX => meta,
            _ => own_meta(),
        });
        Self { headers, user: request.user.clone(), meta, ..Self::default() }
    }

    /// That of the session which this answer to `initialize` began.
    pub(crate) fn of_handshake(reply: &HeaderMap, result: &Object) -> Self {
        let mut headers = headers::filtered(reply, |name| name == SESSION);
        if let Some(version) = result.text("protocolVersion") {
            headers::set(&mut headers, VERSION, &version);
        }
        Self { headers, ..Self::default() }
    }

    /// Opens one of the proxy's own, without capabilities: there is nobody to ask.
    pub(crate) async fn open(upstream: &Upstream, user: Option<User>) -> Self {
        let params = json!({
            "protocolVersion": WITH_HANDSHAKE, "capabilities": {}, "clientInfo": own_info(),
        });
        let session = Self::handshake(upstream, user.clone(), Object::of(&params)).await;
        let stateless = |_| Self { user, meta: Some(own_meta()), ..Self::default() };
        Self { is_own: true, ..session.unwrap_or_else(stateless) }
    }

    /// Begins a session with these params of `initialize`.
    pub(crate) async fn handshake(
        upstream: &Upstream,
        user: Option<User>,
        params: Object,
    ) -> Result<Self, String> {
        let before = Self { user, ..Self::default() };
        let (headers, result) = upstream.ask(before.request(INITIALIZE, params)).await?;
        let peer = Self { user: before.user, ..Self::of_handshake(&headers, &result) };
        let done = upstream.post(peer.notification(INITIALIZED, Object::default()));
        let done = timeout(REQUEST_WAIT, done).await.map_err(|_| "the handshake timed out")?;
        done.map(|_| peer).map_err(|error| error.to_string())
    }

    /// Ends its session. A server that is not told lets it expire.
    pub(crate) async fn close(self, upstream: &Upstream) {
        if self.headers.contains_key(SESSION) {
            let ended = upstream.session(Method::DELETE, self.headers, self.user.as_ref());
            let _ = timeout(EXIT_WAIT, ended).await;
        }
    }

    pub(crate) fn user_id(&self) -> Option<&UserId> {
        self.user.as_ref().map(|user| &user.id)
    }

    /// Whether it speaks a revision without handshake and sessions.
    pub(crate) fn is_stateless(&self) -> bool {
        self.meta.is_some()
    }

    /// The name that a client without a session gives itself.
    pub(crate) fn name(&self) -> String {
        self.meta.as_ref().and_then(|it| it.object(META_CLIENT).text("name")).unwrap_or_default()
    }

    /// Whether it has no session, and has declared that it can list roots.
    pub(crate) fn declares_roots(&self) -> bool {
        self.meta.as_ref().is_some_and(|meta| meta.object(META_CAPABILITIES).has("roots"))
    }

    /// Whether it has declared the Tasks extension.
    pub(crate) fn knows_tasks(&self) -> bool {
        let extensions = |meta: &Object| meta.object(META_CAPABILITIES).object("extensions");
        self.meta.as_ref().is_some_and(|meta| extensions(meta).has(TASKS_EXTENSION))
    }

    pub(crate) fn request(&self, method: &str, params: Object) -> Request {
        self.send(Some(own_id(&Value::Null)), method, params)
    }

    pub(crate) fn notification(&self, method: &str, params: Object) -> Request {
        self.send(None, method, params)
    }

    /// Params with its `_meta`, unless they have one.
    pub(crate) fn with_meta(&self, params: Object) -> Object {
        match self.meta.as_ref().filter(|_| !params.has("_meta")) {
            Some(meta) => params.with("_meta", meta),
            None => params,
        }
    }

    pub(crate) fn send(&self, id: Option<Value>, method: &str, params: Object) -> Request {
        let message = Message::new(id, method, self.with_meta(params));
        let mut headers = self.headers.clone();
        headers::mirror(&mut headers, &message);
        Request { sender: Sender::Proxy, user: self.user.clone(), headers, message }
    }
}

fn own_info() -> Value {
    json!({"name": "qgate", "version": env!("CARGO_PKG_VERSION")})
}

fn own_meta() -> Object {
    Object::of(&json!({
        META_VERSION: WITHOUT_HANDSHAKE,
        META_CAPABILITIES: {"extensions": {TASKS_EXTENSION: {}}},
        META_CLIENT: own_info(),
    }))
}
