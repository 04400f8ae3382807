//! The server behind the proxy: a URL, or child processes that are addressed like one.

mod child;
mod connect;
mod http;
mod peer;
mod process;
mod sessions;

use std::sync::Arc;
use std::time::Duration;

use calls::json::Object;
use futures::StreamExt as _;
use futures::stream;
use hyper::header::HeaderValue;
use hyper::{HeaderMap, Method, StatusCode};
use serde_json::Value;
use tokio::sync::mpsc;
use tokio::time::{sleep, timeout};

pub(crate) use connect::Connector;
pub use http::ServerUrl;
pub(crate) use peer::{Peer, Roots};
pub use process::ChildCommand;

use crate::credentials::Credentials;
use crate::error::Error;
use crate::limits::{REQUEST_WAIT, RESUMES_MAX};
use crate::users::User;
use crate::wire::headers::{self, LAST_EVENT, SESSION, VERSION};
use crate::wire::message::{self, INTERNAL_ERROR, Message};
use crate::wire::reply::{Body, Events, Reply};
use crate::wire::sse::{Event, JsonEvent as _};
use child::{Child, Clients};
use http::Remote;
use sessions::Sessions;

/// The pause before a stream is resumed, unless the server names one.
const RESUME_AFTER: Duration = Duration::from_millis(500);

/// Where the server is.
pub enum Server {
    /// A program that speaks MCP on its standard streams.
    Command(ChildCommand),
    /// An endpoint of Streamable HTTP.
    Url(ServerUrl),
}

/// Who sent a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Sender {
    /// The one client on standard input.
    Stdio,
    /// One of many clients over HTTP.
    Http,
    /// The proxy: nobody reads what the server sends along with the response.
    Proxy,
}

/// A message and its headers.
pub(crate) struct Request {
    pub(crate) sender: Sender,
    /// For whom it is sent, if the proxy has users.
    pub(crate) user: Option<User>,
    pub(crate) headers: HeaderMap,
    pub(crate) message: Message,
}

/// Why there is no reply.
#[derive(Debug, thiserror::Error)]
pub(crate) enum SendError {
    #[error("the message did not reach the MCP server: {0}")]
    NotSent(String),
    #[error("the MCP server did not answer: {0}")]
    Lost(String),
}

impl SendError {
    pub(crate) fn reply(&self, id: Option<&Value>) -> Reply {
        Reply::error(StatusCode::BAD_GATEWAY, id, INTERNAL_ERROR, &self.to_string())
    }
}

#[derive(Clone)]
pub(crate) enum Upstream {
    Remote(Arc<Remote>),
    /// One process for the one client.
    Child(Arc<Child>),
    Sessions(Arc<Sessions>),
}

impl Upstream {
    /// For the client on standard input; what a child sends by itself goes to `output`.
    pub(crate) fn for_one(server: Server, output: mpsc::Sender<String>) -> Result<Self, Error> {
        Ok(match server {
            Server::Url(url) => Self::Remote(Arc::new(Remote::new(url)?)),
            Server::Command(command) => Self::Child(Child::start(&command, Clients::One(output))?),
        })
    }

    /// For clients over HTTP.
    pub(crate) fn for_many(server: Server) -> Result<Self, Error> {
        Ok(match server {
            Server::Url(url) => Self::Remote(Arc::new(Remote::new(url)?)),
            Server::Command(command) => Self::Sessions(Sessions::new(command)?),
        })
    }

    /// Where its access tokens come from, if the proxy is an OAuth client.
    pub(crate) fn credentials(&self) -> Option<&Credentials> {
        match self {
            Self::Remote(remote) => remote.credentials(),
            _ => None,
        }
    }

    /// Sends a message, once.
    pub(crate) async fn post(&self, request: Request) -> Result<Reply, SendError> {
        match self {
            Self::Remote(remote) => {
                let Request { user, headers, message, .. } = request;
                remote.send(Method::POST, headers, user.as_ref(), Some(message)).await
            }
            Self::Child(child) => child.send(request).await,
            Self::Sessions(sessions) => sessions.post(request).await,
        }
    }

    /// The refusal of a request whose session is known to have ended. A server at a URL keeps its
    /// sessions itself, so only a request to it would show that.
    pub(crate) fn refuse_ended_session(&self, request: &Request) -> Option<Reply> {
        match self {
            Self::Sessions(sessions) => sessions.refuse_ended(request),
            _ => None,
        }
    }

    /// Opens a session's stream with GET, or ends the session with DELETE.
    pub(crate) async fn session(
        &self,
        method: Method,
        headers: HeaderMap,
        user: Option<&User>,
    ) -> Result<Reply, SendError> {
        match self {
            Self::Remote(remote) => remote.send(method, headers, user, None).await,
            Self::Child(_) => Ok(Reply::new(StatusCode::METHOD_NOT_ALLOWED, Body::Empty)),
            Self::Sessions(sessions) => Ok(sessions.session(&method, &headers)),
        }
    }

    /// Sends a message like [`Upstream::post`], and resumes its stream where the server closes that
    /// before the response. The caller stops reading at the response.
    pub(crate) async fn exchange(&self, request: Request) -> Result<Reply, SendError> {
        let mut headers = headers::filtered(&request.headers, |name| name == VERSION);
        let (session, user) = (request.headers.get(SESSION).cloned(), request.user.clone());
        let mut reply = self.post(request).await?;
        if let Some(session) = session.or_else(|| reply.headers.get(SESSION).cloned()) {
            headers.insert(SESSION, session);
        }
        reply.body = match reply.body {
            Body::Events(events) => Body::Events(self.resuming(headers, user, events)),
            body => body,
        };
        Ok(reply)
    }

    /// These events, and then those that the server has after the last one with an id.
    pub(crate) fn resuming(
        &self,
        headers: HeaderMap,
        user: Option<User>,
        events: Events,
    ) -> Events {
        let state = Resuming { upstream: self.clone(), headers, user, events, pause: RESUME_AFTER };
        stream::unfold(state, |mut state| async { Some((state.next().await?, state)) }).boxed()
    }

    /// A request of the proxy's own: the headers of its reply, and its result.
    pub(crate) async fn ask(&self, request: Request) -> Result<(HeaderMap, Object), String> {
        let method = request.message.method.clone();
        let (headers, response) = self.response(request).await?;
        match response.get("result") {
            Some(result) => Ok((headers, result)),
            None => Err(format!("{method} failed: {}", response.object("error"))),
        }
    }

    /// The same with the whole response, which may be an error.
    pub(crate) async fn response(&self, request: Request) -> Result<(HeaderMap, Object), String> {
        let id = request.message.id.clone().unwrap_or_default();
        let silent = format!("the MCP server did not answer {}", request.message.method);
        let asked = timeout(REQUEST_WAIT, async {
            let reply = self.exchange(request).await.map_err(|error| error.to_string())?;
            let mut events = reply.body.into_events();
            while let Some(event) = events.next().await {
                if let Some(found) = event.message().filter(|found| message::answers(found, &id)) {
                    return Ok((reply.headers, found));
                }
            }
            Err(format!("{silent} (status {})", reply.status.as_u16()))
        });
        asked.await.unwrap_or_else(|_| Err(format!("{silent} in time")))
    }

    /// Returns when the one child process has ended, with how it did.
    pub(crate) async fn ended(&self) -> String {
        match self {
            Self::Child(child) => child.ended().await,
            _ => std::future::pending().await,
        }
    }

    /// Ends all child processes.
    pub(crate) async fn close(&self) {
        match self {
            Self::Remote(_) => {}
            Self::Child(child) => child.close().await,
            Self::Sessions(sessions) => sessions.close().await,
        }
    }
}

struct Resuming {
    upstream: Upstream,
    headers: HeaderMap,
    user: Option<User>,
    events: Events,
    pause: Duration,
}

impl Resuming {
    async fn next(&mut self) -> Option<Event> {
        for _ in 0..=RESUMES_MAX {
            if let Some(event) = self.events.next().await {
                if let Some(id) = event.field("id").and_then(|id| HeaderValue::try_from(id).ok()) {
                    self.headers.insert(LAST_EVENT, id);
                }
                if let Some(ms) = event.field("retry").and_then(|ms| ms.parse().ok()) {
                    self.pause = Duration::from_millis(ms).min(REQUEST_WAIT);
                }
                return Some(event);
            }
            self.headers.get(LAST_EVENT)?;
            sleep(self.pause).await;
            let (headers, user) = (self.headers.clone(), self.user.as_ref());
            self.events = match self.upstream.session(Method::GET, headers, user).await {
                Ok(Reply { body: Body::Events(events), .. }) => events,
                _ => stream::empty().boxed(),
            };
        }
        None
    }
}
