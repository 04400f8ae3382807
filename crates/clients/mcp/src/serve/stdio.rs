//! The proxy for one client on standard input and output. Towards a URL it does what that client
//! would: it keeps the session, sets the headers and reads the session's stream.
//!
//! Invariant: standard output has messages only, one a line, and one response for each request
//! that was not cancelled.

use std::collections::HashMap;
use std::sync::Arc;

use calls::json::Object;
use client::Backoff;
use futures::StreamExt as _;
use futures::future::LocalBoxFuture;
use hyper::{HeaderMap, Method, StatusCode};
use parking_lot::Mutex;
use serde_json::Value;
use tokio::sync::{Notify, mpsc};
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::{sleep, timeout};

use super::streams;
use crate::error::Error;
use crate::limits::{
    CLIENT_MESSAGE_BYTES_MAX, DRAIN_WAIT, EXIT_WAIT, QUEUE_MESSAGES_MAX, REQUEST_WAIT, REQUESTS_MAX,
};
use crate::proxy::{Proxy, ProxySettings};
use crate::upstream::{Peer, Request, Sender, Server};
use crate::wire::headers::{self, SESSION};
use crate::wire::ids::RequestIds;
use crate::wire::lines::Line;
use crate::wire::message::{
    self, CALL, CANCELLED, INITIALIZE, INITIALIZED, INTERNAL_ERROR, INVALID_REQUEST, Invalid,
    LISTEN, METHOD_NOT_FOUND, Message, one_line,
};
use crate::wire::reply::{Body, Reply};
use crate::wire::sse::JsonEvent as _;

/// What the tasks of the client's requests share.
struct Connection {
    proxy: Arc<Proxy>,
    output: mpsc::Sender<String>,
    /// The session that the handshake began.
    session: Mutex<Peer>,
    /// The params of that handshake; locked while it is repeated.
    handshake: tokio::sync::Mutex<Object>,
    /// Says that a new session has replaced one that the server ended.
    renewed: Notify,
}

/// Reads the client's messages in their order.
struct Reader {
    connection: Arc<Connection>,
    requests: JoinSet<()>,
    /// Subscriptions and the session's stream: they have no end to wait for.
    streams: JoinSet<()>,
    by_id: HashMap<String, AbortHandle>,
}

/// Serves the client until its input ends or `stop` completes, then lets running calls finish.
///
/// # Errors
/// A server that cannot be started, or that exits.
pub fn serve_stdio(
    settings: ProxySettings,
    server: Server,
    stop: LocalBoxFuture<'static, ()>,
) -> LocalBoxFuture<'static, Result<(), Error>> {
    Box::pin(serve_until_stopped(settings, server, stop))
}

async fn serve_until_stopped(
    settings: ProxySettings,
    server: Server,
    stop: LocalBoxFuture<'static, ()>,
) -> Result<(), Error> {
    let (output, lines) = mpsc::channel(QUEUE_MESSAGES_MAX);
    let proxy = Proxy::start(settings, None, server, Some(&output))?;
    let written = streams::output(lines, proxy.on_lost_output());
    let (session, handshake, renewed) = Default::default();
    let connection = Arc::new(Connection { proxy, output, session, handshake, renewed });
    let (requests, streams, by_id) = Default::default();
    let mut reader = Reader { connection: connection.clone(), requests, streams, by_id };
    let upstream = connection.proxy.upstream().clone();
    let ended = tokio::select! {
        () = reader.read() => Ok(()),
        _ = stop => Ok(()),
        how = upstream.ended() => Err(Error {
            what: format!("the MCP server has ended ({how})"),
            next: "see what it wrote above; clients start the proxy again when they reconnect",
        }),
    };
    connection.proxy.stop().await;
    let _ = timeout(EXIT_WAIT, reader.finish()).await;
    let session = connection.session.lock().clone();
    session.close(&upstream).await;
    drop((reader, connection, upstream));
    let _ = timeout(EXIT_WAIT, written).await;
    ended
}

impl Reader {
    async fn read(&mut self) {
        let mut lines = streams::input();
        while let Some(line) = lines.recv().await {
            let refusals = match line {
                Line::Complete(line) if line.trim_ascii().is_empty() => continue,
                Line::Complete(line) => match Message::parse(&line) {
                    Ok(message) => {
                        self.accept(message).await;
                        continue;
                    }
                    Err(Invalid { code, why, .. }) => {
                        message::refusals(&RequestIds::in_message(&line), code, &why)
                    }
                },
                // It is answered at its end, because its id may come last.
                Line::TooLong => continue,
                Line::Skipped(ids) => {
                    let why = format!("the message exceeds {CLIENT_MESSAGE_BYTES_MAX} bytes");
                    message::refusals(&ids, INVALID_REQUEST, &why)
                }
            };
            for refusal in refusals {
                self.connection.write(&refusal.to_string()).await;
            }
        }
        self.connection.proxy.end_input();
        let _ = timeout(DRAIN_WAIT, self.finish()).await;
    }

    async fn finish(&mut self) {
        while self.requests.join_next().await.is_some() {}
    }

    async fn accept(&mut self, message: Message) {
        let connection = self.connection.clone();
        let Some(id) = message.request_id().cloned() else { return self.notify(message).await };
        if message.method == INITIALIZE {
            *connection.handshake.lock().await = message.params.clone();
            // What follows needs the session.
            return connection.request(id, message).await;
        }
        while self.requests.try_join_next().or_else(|| self.streams.try_join_next()).is_some() {}
        self.by_id.retain(|_, task| !task.is_finished());
        if self.by_id.len().max(self.requests.len() + self.streams.len()) >= REQUESTS_MAX {
            let why = format!("{REQUESTS_MAX} requests are in flight; nothing was done");
            return connection.write(&message::error(&id, INTERNAL_ERROR, &why).to_string()).await;
        }
        let is_stream = message.method == LISTEN;
        let key = id.to_string();
        let mut request = Box::pin(async move { connection.request(id, message).await });
        // Begun here, so that it is on its way before the next message, which may cancel it.
        if futures::poll!(&mut request).is_pending() {
            let tasks = if is_stream { &mut self.streams } else { &mut self.requests };
            self.by_id.insert(key, tasks.spawn(request));
        }
    }

    /// Relays a notification or a response.
    async fn notify(&mut self, message: Message) {
        let (method, cancelled) =
            (message.method.clone(), message.params.get::<Value>("requestId"));
        let request = self.connection.addressed(message);
        let _ = timeout(REQUEST_WAIT, self.connection.proxy.handle(request)).await;
        if let Some(task) = cancelled
            .filter(|_| method == CANCELLED)
            .and_then(|id| self.by_id.remove(&id.to_string()))
        {
            task.abort();
        }
        if method == INITIALIZED && self.streams.is_empty() {
            let session = self.connection.session.lock().clone();
            self.connection.proxy.set_client(session);
            self.streams.spawn(self.connection.clone().listen());
        }
    }
}

impl Connection {
    async fn request(&self, id: Value, message: Message) {
        let is_handshake = message.method == INITIALIZE;
        let (peer, Reply { status, headers, body }) = self.send(message).await;
        let mut events = body.into_events();
        let mut response = None;
        while let Some(event) = events.next().await {
            let (Some(message), Some(text)) = (event.message(), event.data) else { continue };
            if message::answers(&message, &id) {
                response = Some((message, text));
                break;
            }
            // An error of the transport, which knows no id.
            if message.raw("error").is_some_and(|error| error.get().starts_with('{')) {
                let text = message.clone().with("id", &id).to_string();
                response = Some((message, text));
                break;
            }
            if message.has("method") {
                self.write(&text).await;
            }
        }
        let (response, text) = response.unwrap_or_else(|| {
            let why = format!("the MCP server did not answer (status {})", status.as_u16());
            (Object::default(), message::error(&id, INTERNAL_ERROR, &why).to_string())
        });
        if is_handshake && response.has("result") {
            *self.session.lock() = Peer::of_handshake(&headers, &response.object("result"));
        } else if peer.is_stateless() && response.has("result") {
            self.proxy.set_client(peer);
        }
        self.write(&text).await;
    }

    /// Sends a request, and begins a new session if the server has ended the old one, which a
    /// client on standard input cannot know. All but a call is then sent once more.
    async fn send(&self, message: Message) -> (Peer, Reply) {
        let request = self.addressed(message);
        let (peer, session) = (Peer::of(&request), request.headers.get(SESSION).cloned());
        let again = session.as_ref().map(|_| request.message.clone());
        let reply = self.proxy.handle(request).await;
        let Some(again) = again.filter(|_| reply.status == StatusCode::NOT_FOUND) else {
            return (peer, reply);
        };
        // With the response to this request, the server has read it.
        let id = again.id.clone().unwrap_or_default();
        let is_unknown_method = |text: &str| {
            let response = Object::parse(text).unwrap_or_default();
            message::answers(&response, &id)
                && response.object("error").get("code") == Some(METHOD_NOT_FOUND)
        };
        if matches!(&reply.body, Body::Json(text) if is_unknown_method(text)) {
            return (peer, reply);
        }
        let handshake = self.handshake.lock().await;
        if self.session.lock().headers.get(SESSION) == session.as_ref() {
            let Ok(new) = Peer::handshake(self.proxy.upstream(), None, handshake.clone()).await
            else {
                return (peer, reply);
            };
            tracing::warn!("the MCP server ended the session; a new one has begun");
            self.proxy.set_client(new.clone());
            *self.session.lock() = new;
            self.renewed.notify_one();
        }
        drop(handshake);
        if again.method == CALL {
            return (peer, reply);
        }
        (peer, self.proxy.handle(self.addressed(again)).await)
    }

    /// Relays what the server sends outside of requests, for as long as it offers that stream.
    async fn listen(self: Arc<Self>) {
        let (upstream, mut backoff) = (self.proxy.upstream(), Backoff::default());
        loop {
            let headers = self.session.lock().headers.clone();
            match upstream.session(Method::GET, headers.clone(), None).await {
                Ok(Reply { body: Body::Events(events), .. }) => {
                    let mut events = upstream.resuming(headers.clone(), None, events);
                    while let Some(event) = events.next().await {
                        if let (Some(_), Some(text)) = (event.message(), event.data) {
                            self.write(&text).await;
                        }
                    }
                }
                Ok(reply) if !reply.status.is_server_error() => self.renewed.notified().await,
                _ => {}
            }
            sleep(backoff.pause()).await;
        }
    }

    fn addressed(&self, message: Message) -> Request {
        let mut headers = match message.method == INITIALIZE || message.version().is_some() {
            true => HeaderMap::new(),
            false => self.session.lock().headers.clone(),
        };
        headers::mirror(&mut headers, &message);
        Request { sender: Sender::Stdio, user: None, headers, message }
    }

    async fn write(&self, message: &str) {
        // A client that has closed its end ends the input too.
        let _ = self.output.send(one_line(message)).await;
    }
}
