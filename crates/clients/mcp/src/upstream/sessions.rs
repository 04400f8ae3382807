//! Child processes behind Streamable HTTP: one for each session, and one for all clients without.
//!
//! Invariant: a session's process hears from that session only.

use std::collections::HashMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use calls::json::Object;
use futures::future::join_all;
use futures::{StreamExt as _, stream};
use hyper::{HeaderMap, Method, StatusCode};
use parking_lot::Mutex;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep, timeout};

use super::child::{Child, Clients};
use super::process::ChildCommand;
use super::{Request, SendError};
use crate::error::Error;
use crate::limits::{QUEUE_MESSAGES_MAX, SESSION_IDLE, SESSIONS_MAX, USER_SESSIONS_MAX};
use crate::tasks::Tasks;
use crate::users::UserId;
use crate::wire::headers::{self, SESSION};
use crate::wire::message::{
    self, INITIALIZE, INTERNAL_ERROR, INVALID_PARAMS, INVALID_REQUEST, METHOD_NOT_FOUND,
};
use crate::wire::reply::{Body, Reply};
use crate::wire::sse::{Event, JsonEvent as _};

/// How often idle sessions are looked for, and how long one must be idle to make room.
const SWEEP_EVERY: Duration = Duration::from_secs(60);
/// How long a reply waits for the response before it becomes a stream.
const HEAD_AFTER: Duration = Duration::from_secs(30);

pub(crate) struct Sessions {
    command: ChildCommand,
    open: Mutex<HashMap<String, Session>>,
    shared: Mutex<Arc<Child>>,
    tasks: Tasks,
}

struct Session {
    child: Arc<Child>,
    /// What the process sends by itself; locked by the GET that reads it.
    standalone: Arc<tokio::sync::Mutex<mpsc::Receiver<Event>>>,
    used: Instant,
    user: Option<UserId>,
}

impl Sessions {
    /// Starts the shared process at once, so that a wrong command is noticed.
    pub(crate) fn new(command: ChildCommand) -> Result<Arc<Self>, Error> {
        let shared = Mutex::new(Child::start(&command, Clients::Many)?);
        let sessions =
            Arc::new(Self { command, open: Mutex::default(), shared, tasks: Tasks::default() });
        sessions.tasks.spawn(expire(Arc::downgrade(&sessions)));
        Ok(sessions)
    }

    pub(crate) async fn post(&self, request: Request) -> Result<Reply, SendError> {
        let id = request.message.request_id().cloned();
        let refuse = |status, code, why| Ok(Reply::error(status, id.as_ref(), code, why));
        if id.is_some() && request.message.version().is_some() {
            // It would begin a session in the process that all clients share.
            if request.message.method == INITIALIZE {
                let why = "this revision has no initialize";
                return refuse(StatusCode::NOT_FOUND, METHOD_NOT_FOUND, why);
            }
            return with_head(self.shared()?.send(request).await?, message::status_of).await;
        }
        if let Some(session) = headers::text(&request.headers, SESSION) {
            let Some(child) = self.using(session, |session| session.child.clone()) else {
                return refuse(StatusCode::NOT_FOUND, INVALID_REQUEST, UNKNOWN_SESSION);
            };
            return child.send(request).await;
        }
        match id {
            Some(_) if request.message.method == INITIALIZE => self.begin(request).await,
            None if request.message.version().is_some() => Ok(Reply::accepted()),
            _ => {
                let why = "the message has neither an Mcp-Session-Id nor a protocol version in \
                           _meta; send initialize first";
                refuse(StatusCode::BAD_REQUEST, INVALID_PARAMS, why)
            }
        }
    }

    /// The refusal of a request that needs a session which is not open.
    pub(crate) fn refuse_ended(&self, request: &Request) -> Option<Reply> {
        let session = headers::text(&request.headers, SESSION)?;
        let has_ended =
            request.message.version().is_none() && self.using(session, |_| ()).is_none();
        let id = request.message.request_id();
        has_ended.then(|| Reply::error(StatusCode::NOT_FOUND, id, INVALID_REQUEST, UNKNOWN_SESSION))
    }

    /// Answers a GET or a DELETE.
    pub(crate) fn session(&self, method: &Method, headers: &HeaderMap) -> Reply {
        let Some(id) = headers::text(headers, SESSION) else {
            return Reply::new(StatusCode::METHOD_NOT_ALLOWED, Body::Empty);
        };
        let Some(standalone) = self.using(id, |session| session.standalone.clone()) else {
            return Reply::error(StatusCode::NOT_FOUND, None, INVALID_REQUEST, UNKNOWN_SESSION);
        };
        if method == Method::DELETE {
            self.end(id);
            return Reply::new(StatusCode::OK, Body::Empty);
        }
        let Ok(mut queue) = standalone.try_lock_owned() else {
            let why = "the session already has a stream";
            return Reply::error(StatusCode::CONFLICT, None, INVALID_REQUEST, why);
        };
        let events = stream::poll_fn(move |context| queue.poll_recv(context));
        Reply::new(StatusCode::OK, Body::Events(events.boxed()))
    }

    pub(crate) async fn close(&self) {
        let mut all: Vec<_> = self.open.lock().drain().map(|(_, session)| session.child).collect();
        all.push(self.shared.lock().clone());
        join_all(all.iter().map(|child| child.close())).await;
    }

    fn shared(&self) -> Result<Arc<Child>, SendError> {
        let mut shared = self.shared.lock();
        if !shared.is_running() {
            *shared = self.start(Clients::Many)?;
        }
        Ok(shared.clone())
    }

    async fn begin(&self, request: Request) -> Result<Reply, SendError> {
        let user = request.user.as_ref().map(|user| user.id.clone());
        if let Err(why) = self.make_room(user.as_ref()) {
            let id = request.message.id.as_ref();
            return Ok(Reply::error(StatusCode::SERVICE_UNAVAILABLE, id, INTERNAL_ERROR, &why));
        }
        let (events, queue) = mpsc::channel(QUEUE_MESSAGES_MAX);
        let child = self.start(Clients::Session(events))?;
        let (id, standalone) = (client::fresh_key(), Arc::new(queue.into()));
        let session = Session { child: child.clone(), standalone, used: Instant::now(), user };
        self.open.lock().insert(id.clone(), session);
        let mut reply = with_head(child.send(request).await?, |_| StatusCode::OK).await?;
        let is_error = |text| Object::parse(text).is_ok_and(|it| it.has("error"));
        match &reply.body {
            Body::Json(text) if is_error(text) => self.end(&id),
            _ => headers::set(&mut reply.headers, SESSION, &id),
        }
        Ok(reply)
    }

    fn make_room(&self, user: Option<&UserId>) -> Result<(), String> {
        let is_own = |session: &Session| user.is_some() && session.user.as_ref() == user;
        let own = self.open.lock().values().filter(|session| is_own(session)).count();
        if own >= USER_SESSIONS_MAX && !self.end_idlest(SWEEP_EVERY, is_own) {
            return Err(format!("you have {USER_SESSIONS_MAX} open sessions; end one"));
        }
        if self.open.lock().len() >= SESSIONS_MAX && !self.end_idlest(SWEEP_EVERY, |_| true) {
            return Err(format!("{SESSIONS_MAX} sessions are open; end one, or use another proxy"));
        }
        Ok(())
    }

    fn start(&self, clients: Clients) -> Result<Arc<Child>, SendError> {
        Child::start(&self.command, clients).map_err(|error| SendError::NotSent(error.what))
    }

    fn using<T>(&self, id: &str, part: impl FnOnce(&Session) -> T) -> Option<T> {
        let mut open = self.open.lock();
        let session = open.get_mut(id).filter(|session| session.child.is_running())?;
        session.used = Instant::now();
        Some(part(session))
    }

    /// Ends a session whose process is gone, or else the one that is idle longest, if for so long.
    fn end_idlest(&self, idle: Duration, may_end: impl Fn(&Session) -> bool) -> bool {
        let open = self.open.lock();
        let ended = open.iter().filter(|(_, session)| may_end(session)).filter(|(_, session)| {
            let is_used = session.child.is_busy() || session.standalone.try_lock().is_err();
            !session.child.is_running() || (!is_used && session.used.elapsed() >= idle)
        });
        let id = ended.min_by_key(|(_, session)| (session.child.is_running(), session.used));
        let id = id.map(|(id, _)| id.clone());
        drop(open);
        id.inspect(|id| self.end(id)).is_some()
    }

    fn end(&self, id: &str) {
        if let Some(Session { child, .. }) = self.open.lock().remove(id) {
            self.tasks.spawn(async move { child.close().await });
        }
    }
}

const UNKNOWN_SESSION: &str = "the session has ended; send initialize again";

async fn expire(sessions: Weak<Sessions>) {
    loop {
        sleep(SWEEP_EVERY).await;
        let Some(sessions) = sessions.upgrade() else { return };
        while sessions.end_idlest(SESSION_IDLE, |_| true) {}
    }
}

/// Waits for the first message: a response becomes the body, with the status that it calls for.
async fn with_head(reply: Reply, status: fn(&Object) -> StatusCode) -> Result<Reply, SendError> {
    let mut events = reply.body.into_events();
    let first = timeout(HEAD_AFTER, events.next()).await.unwrap_or(Some(Event::comment()));
    let first = first.ok_or_else(|| SendError::Lost("its process has ended".into()))?;
    Ok(match first.message().filter(|message| !message.has("method")) {
        Some(response) => Reply::new(status(&response), Body::Json(first.data.unwrap_or_default())),
        None => Reply::new(reply.status, Body::Events(stream::iter([first]).chain(events).boxed())),
    })
}
