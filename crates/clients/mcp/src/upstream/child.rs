//! One child process: writes messages to it, and routes what it writes.
//!
//! Invariant: where clients share a process, none gets a message about another's request.

use std::collections::HashMap;
use std::sync::Arc;

use calls::json::Object;
use futures::StreamExt as _;
use hyper::StatusCode;
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::process::{ChildStdin, ChildStdout};
use tokio::sync::{Notify, mpsc, watch};
use tokio::time::Instant;

use super::process::ChildCommand;
use super::{Request, SendError, Sender};
use crate::error::Error;
use crate::limits::{QUEUE_MESSAGES_MAX, READER_WAIT, REQUESTS_MAX, SERVER_MESSAGE_BYTES_MAX};
use crate::tasks::Tasks;
use crate::wire::lines::{Line, Lines};
use crate::wire::message::{CANCELLED, LISTEN, Message, own_id, replaced_id};
use crate::wire::reply::{Body, Reply, received};
use crate::wire::sse::Event;

const PROGRESS: &str = "progressToken";
const SUBSCRIPTION: &str = "io.modelcontextprotocol/subscriptionId";

/// Whom a process serves, and so where its own requests and notifications go.
pub(crate) enum Clients {
    /// The client on standard input: all go to its output.
    One(mpsc::Sender<String>),
    /// A session over HTTP: to the stream of a request, else to this one of the session.
    Session(mpsc::Sender<Event>),
    /// Clients without sessions. Their ids and progress tokens may be equal, and are replaced.
    Many,
}

pub(crate) struct Child {
    routes: Arc<Routes>,
    ended: watch::Receiver<Option<String>>,
    _driver: Tasks,
}

struct Routes {
    clients: Clients,
    input: mpsc::Sender<String>,
    /// By the id that the process was sent, as JSON.
    pending: Mutex<HashMap<String, Pending>>,
    stop: Notify,
}

#[derive(Clone)]
struct Pending {
    events: mpsc::Sender<Event>,
    since: Instant,
    /// The id and progress token as the sender knows them.
    id: Value,
    progress: Option<Value>,
    /// Whether a client reads the stream and expects more than notifications of a subscription.
    is_attended: bool,
    is_subscription: bool,
    has_user: bool,
}

/// Forgets a request when its stream is dropped.
struct Registration {
    routes: Arc<Routes>,
    id: Value,
    /// Tells it from a later request with the same id.
    since: Instant,
}

impl Child {
    pub(crate) fn start(command: &ChildCommand, clients: Clients) -> Result<Arc<Self>, Error> {
        let mut process = command.spawn()?;
        let stdin = process.leader.stdin.take().expect("the input is piped");
        let stdout = process.leader.stdout.take().expect("the output is piped");
        let (input, lines) = mpsc::channel(QUEUE_MESSAGES_MAX);
        let routes =
            Arc::new(Routes { clients, input, pending: Mutex::default(), stop: Notify::new() });
        let (end, ended) = watch::channel(None);
        let (driver, driven) = (Tasks::default(), routes.clone());
        driver.spawn(async move {
            tokio::select! {
                () = driven.read(stdout) => {}
                () = write(stdin, lines) => {}
                () = process.crashed() => {}
                () = driven.stop.notified() => {}
            }
            driven.pending.lock().clear();
            end.send_replace(Some(process.end().await));
        });
        Ok(Arc::new(Self { routes, ended, _driver: driver }))
    }

    pub(crate) async fn send(&self, request: Request) -> Result<Reply, SendError> {
        let Request { sender, user, mut message, .. } = request;
        let slot = self.routes.input.reserve().await;
        let slot = slot.ok().filter(|_| self.is_running());
        let slot = slot.ok_or_else(|| SendError::NotSent("its process has ended".into()))?;
        let Some(id) = message.request_id().cloned() else {
            slot.send(message.text);
            return Ok(Reply::accepted());
        };
        let (events, queue) = mpsc::channel(QUEUE_MESSAGES_MAX);
        let is_subscription = message.method == LISTEN;
        let pending = Pending {
            events,
            since: Instant::now(),
            progress: message.params.object("_meta").get(PROGRESS),
            is_attended: sender != Sender::Proxy && !is_subscription,
            is_subscription,
            has_user: user.is_some(),
            id,
        };
        if matches!(self.routes.clients, Clients::Many) {
            message = with_own_id(message, pending.progress.is_some());
        }
        let registration = self.routes.register(message.id.unwrap_or_default(), pending)?;
        slot.send(message.text);
        let events = received(queue).inspect(move |_| {
            let _lives_as_long_as_the_stream = &registration;
        });
        Ok(Reply::new(StatusCode::OK, Body::Events(events.boxed())))
    }

    pub(crate) fn is_running(&self) -> bool {
        !self.routes.input.is_closed()
    }

    pub(crate) fn is_busy(&self) -> bool {
        !self.routes.pending.lock().is_empty()
    }

    pub(crate) async fn ended(&self) -> String {
        let mut ended = self.ended.clone();
        let how = ended.wait_for(Option::is_some).await;
        how.ok().and_then(|how| how.clone()).unwrap_or_default()
    }

    pub(crate) async fn close(&self) {
        self.routes.stop.notify_one();
        self.ended().await;
    }
}

impl Routes {
    fn register(self: &Arc<Self>, id: Value, request: Pending) -> Result<Registration, SendError> {
        let mut pending = self.pending.lock();
        if pending.len() >= REQUESTS_MAX {
            return Err(SendError::NotSent(format!("{REQUESTS_MAX} requests are in flight")));
        }
        if pending.contains_key(&id.to_string()) {
            return Err(SendError::NotSent("a request with this id is in flight".into()));
        }
        let since = request.since;
        pending.insert(id.to_string(), request);
        Ok(Registration { routes: self.clone(), id, since })
    }

    async fn read(&self, mut stdout: ChildStdout) {
        let mut lines = Lines::new(SERVER_MESSAGE_BYTES_MAX);
        let mut buffer = vec![0; 64 * 1024];
        while let Ok(count @ 1..) = stdout.read(&mut buffer).await {
            for line in lines.push(&buffer[..count]) {
                if line == Line::TooLong {
                    // Whose response it was is unknown, and that request must not wait for ever.
                    tracing::warn!("a message of the MCP server is too large; open requests fail");
                    self.pending.lock().retain(|_, pending| pending.is_subscription);
                }
                let Line::Complete(line) = line else { continue };
                let text = String::from_utf8_lossy(&line).into_owned();
                match Object::parse(&text) {
                    Ok(message) if message.has("method") => self.route(message, text).await,
                    Ok(response) => self.respond(response, text).await,
                    Err(_) if text.trim().is_empty() => {}
                    Err(error) => tracing::warn!(%error, "the MCP server wrote an invalid line"),
                }
            }
        }
    }

    async fn respond(&self, response: Object, text: String) {
        let id: Value = response.get("id").unwrap_or_default();
        let pending = self.pending.lock().remove(&id.to_string());
        match (pending, &self.clients) {
            (Some(pending), Clients::Many) => {
                let mut response = response.with("id", &pending.id);
                if pending.is_subscription && response.has("result") {
                    response = response.editing("result", |result| subscribed(result, &pending.id));
                }
                self.deliver(&pending, response.to_string()).await;
            }
            (Some(pending), _) => self.deliver(&pending, text).await,
            (None, Clients::One(output)) if replaced_id(&id).is_none() => {
                // Only a client that is gone does not receive it.
                let _ = output.send(text).await;
            }
            (None, _) => {}
        }
    }

    /// Routes a request or notification of the server.
    async fn route(&self, message: Object, text: String) {
        match &self.clients {
            Clients::One(output) => {
                let _ = output.send(text).await;
            }
            Clients::Session(standalone) => match self.stream_in_session(&message) {
                Some(pending) => self.deliver(&pending, text).await,
                // A client need not open that stream; what does not fit its queue is dropped.
                None => drop(standalone.try_send(Event::new(text))),
            },
            Clients::Many => {
                if let Some((pending, message)) = self.stream_among_many(message) {
                    self.deliver(&pending, message.to_string()).await;
                }
            }
        }
    }

    /// Only progress says which request it is about; the newest is as good as any for the rest.
    fn stream_in_session(&self, message: &Object) -> Option<Pending> {
        let progress: Option<Value> = message.object("params").get(PROGRESS);
        let is_related = message.has("id") || message.is("method", "notifications/message");
        let pending = self.pending.lock();
        let fitting = pending.values().filter(|pending| match &progress {
            Some(_) => pending.progress == progress,
            None => is_related && pending.is_attended,
        });
        fitting.max_by_key(|pending| pending.since).cloned()
    }

    fn stream_among_many(&self, message: Object) -> Option<(Pending, Object)> {
        let params = message.object("params");
        let mut all = self.pending.lock();
        let key = |id: Value| id.to_string();
        let (pending, params) = if message.is("method", CANCELLED) {
            let pending = all.remove(&params.get("requestId").map(key)?)?;
            let params = params.with("requestId", &pending.id);
            (pending.clone(), subscribed(params, &pending.id))
        } else if let Some(id) = params.object("_meta").get(SUBSCRIPTION).map(key) {
            let pending = all.get(&id)?;
            (pending.clone(), subscribed(params, &pending.id))
        } else if let Some(id) = params.get(PROGRESS).map(key) {
            let pending = all.get(&id)?;
            (pending.clone(), params.with(PROGRESS, &pending.progress))
        } else {
            // A log message names no request, so it is relayed only where there is just one.
            // Even then it may be about an earlier request, and so about another user.
            let mut requests = all.values().filter(|pending| !pending.is_subscription);
            let only = requests.next().filter(|_| requests.next().is_none())?;
            let is_log = message.is("method", "notifications/message");
            return (is_log && !only.has_user).then(|| (only.clone(), message));
        };
        Some((pending, message.with("params", &params)))
    }

    async fn deliver(&self, to: &Pending, text: String) {
        if to.events.send_timeout(Event::new(text), READER_WAIT).await.is_err() {
            self.pending.lock().retain(|_, pending| !pending.events.same_channel(&to.events));
        }
    }
}

impl Drop for Registration {
    fn drop(&mut self) {
        let (mut pending, key) = (self.routes.pending.lock(), self.id.to_string());
        if pending.get(&key).is_none_or(|request| request.since != self.since) {
            return;
        }
        pending.remove(&key);
        // Without sessions, a client cancels by closing the stream.
        if matches!(self.routes.clients, Clients::Many) {
            let params = Object::of(&json!({"requestId": self.id}));
            let _ = self.routes.input.try_send(Message::new(None, CANCELLED, params).text);
        }
    }
}

fn with_own_id(message: Message, has_progress: bool) -> Message {
    let id = own_id(&Value::Null);
    let params = match has_progress {
        true => message.params.editing("_meta", |meta| meta.with(PROGRESS, &id)),
        false => message.params,
    };
    Message::new(Some(id), &message.method, params)
}

fn subscribed(params: Object, id: &Value) -> Object {
    params.editing("_meta", |meta| meta.with(SUBSCRIPTION, id))
}

async fn write(mut stdin: ChildStdin, mut lines: mpsc::Receiver<String>) {
    while let Some(line) = lines.recv().await {
        if stdin.write_all((line + "\n").as_bytes()).await.is_err() {
            return;
        }
    }
}
