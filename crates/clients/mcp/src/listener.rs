//! An HTTP listener: who may use it, and bounds on connections and bodies.
//!
//! Invariant: no web page can use it, and nothing beyond this machine without a token.

use std::convert::Infallible;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::StreamExt as _;
use futures::future::LocalBoxFuture;
use futures::stream;
use http_body_util::combinators::UnsyncBoxBody;
use http_body_util::{BodyExt as _, Empty, Full, StreamBody};
use hyper::body::{Body as _, Frame, Incoming};
use hyper::header::{AUTHORIZATION, CACHE_CONTROL, CONTENT_TYPE, HOST, HeaderValue, ORIGIN};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{HeaderMap, Request, StatusCode, Uri};
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::server::graceful::GracefulShutdown;
use serde_json::Value;
use subtle::ConstantTimeEq as _;
use tokio::net::TcpListener;
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use crate::error::Error;
use crate::limits::{
    BODIES_BYTES_MAX, BODY_WAIT, CLIENT_MESSAGE_BYTES_MAX, CONNECTIONS_MAX, EXIT_WAIT, HEAD_WAIT,
};
use crate::refused::Refused;
use crate::users::{ResourceServer, User, UserSettings};
use crate::wire::headers;
use crate::wire::ids::RequestIds;
use crate::wire::reply::{Body, Reply};
use crate::wire::sse::Event;

/// How often a silent stream gets a comment, by which a client that is gone is noticed too.
const KEEP_ALIVE: Duration = Duration::from_secs(15);
/// The pause after `accept` failed, as it does when file descriptors run out.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);
/// How long the rest of a refused body is read and discarded, so that its sender sees the answer.
const LINGER: Duration = Duration::from_secs(5);

pub(crate) type Response = hyper::Response<UnsyncBoxBody<Bytes, Infallible>>;

/// A bound socket.
pub struct Listener {
    socket: TcpListener,
    address: SocketAddr,
    admission: Arc<Admission>,
}

/// Decides which requests are read.
pub(crate) struct Admission {
    access: Access,
    body_bytes: Semaphore,
}

/// Who may use a listener.
enum Access {
    /// Any program on this machine.
    Local,
    Token(String),
    Users(Box<ResourceServer>),
}

impl Listener {
    /// Listens at an address. With a token, every request must present it as a bearer token.
    ///
    /// # Errors
    /// An address other than loopback without a token, and one that cannot be bound.
    pub async fn bind(address: SocketAddr, token: Option<String>) -> Result<Self, Error> {
        if token.is_none() && !address.ip().to_canonical().is_loopback() {
            let what = format!("anybody who reaches {address} could call tools as this agent");
            let next = "listen on 127.0.0.1, or require a bearer token with --token-env";
            return Err(Error { what, next });
        }
        Self::open(address, |_| Ok(token.map_or(Access::Local, Access::Token))).await
    }

    /// Listens at an address as an OAuth resource server: every request must present a user's
    /// access token.
    ///
    /// # Errors
    /// Settings that are not valid, and an address that cannot be bound.
    pub fn bind_for_users(
        address: SocketAddr,
        users: UserSettings,
    ) -> LocalBoxFuture<'static, Result<Self, Error>> {
        Box::pin(async move {
            let access = |bound| Ok(Access::Users(Box::new(ResourceServer::new(users, bound)?)));
            let listener = Self::open(address, access).await?;
            if let Access::Users(server) = &listener.admission.access {
                server.check_issuer().await;
            }
            Ok(listener)
        })
    }

    /// The address, with the port that was chosen for port 0.
    #[must_use]
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// How it authenticates users, if it does.
    pub(crate) fn users(&self) -> Option<&UserSettings> {
        let Access::Users(server) = &self.admission.access else { return None };
        Some(server.settings())
    }

    /// Answers requests until `stop` completes; answers that are under way get a moment more.
    pub(crate) async fn serve<F>(
        self,
        answer: impl Fn(Arc<Admission>, Request<Incoming>) -> F + Clone + Send + 'static,
        stop: impl Future,
    ) where
        F: Future<Output = Response> + Send + 'static,
    {
        let (mut connections, graceful) = (JoinSet::new(), GracefulShutdown::new());
        tokio::select! {
            () = self.accept(answer, &mut connections, &graceful) => {}
            _ = stop => {}
        }
        drop(self.socket);
        let _ = timeout(EXIT_WAIT, graceful.shutdown()).await;
    }

    async fn open(
        address: SocketAddr,
        access: impl FnOnce(SocketAddr) -> Result<Access, Error>,
    ) -> Result<Self, Error> {
        let failed = |error| Error {
            what: format!("cannot listen on {address}: {error}"),
            next: "name a free address of this machine with --listen",
        };
        let socket = TcpListener::bind(address).await.map_err(failed)?;
        let address = socket.local_addr().map_err(failed)?;
        let admission =
            Admission { access: access(address)?, body_bytes: Semaphore::new(BODIES_BYTES_MAX) };
        Ok(Self { socket, address, admission: Arc::new(admission) })
    }

    async fn accept<F>(
        &self,
        answer: impl Fn(Arc<Admission>, Request<Incoming>) -> F + Clone + Send + 'static,
        connections: &mut JoinSet<()>,
        graceful: &GracefulShutdown,
    ) where
        F: Future<Output = Response> + Send + 'static,
    {
        loop {
            while connections.try_join_next().is_some() {}
            if connections.len() >= CONNECTIONS_MAX {
                connections.join_next().await;
            }
            let Ok((stream, _)) = self.socket.accept().await else {
                sleep(ACCEPT_PAUSE).await;
                continue;
            };
            let _ = stream.set_nodelay(true);
            let (answer, admission) = (answer.clone(), self.admission.clone());
            let service = service_fn(move |request| {
                let answered = answer(admission.clone(), request);
                async move { Ok::<_, Infallible>(answered.await) }
            });
            let mut server = http1::Builder::new();
            server.timer(TokioTimer::new()).header_read_timeout(HEAD_WAIT);
            let connection = graceful.watch(server.serve_connection(TokioIo::new(stream), service));
            // The client notices a broken connection itself.
            connections.spawn(async { drop(connection.await) });
        }
    }
}

impl Admission {
    /// Checks where a request comes from, and returns its user if the listener has users.
    pub(crate) async fn check(&self, headers: &HeaderMap) -> Result<Option<User>, Refused> {
        let is_local = |value: &HeaderValue| value.to_str().is_ok_and(is_loopback);
        if !headers.get_all(ORIGIN).iter().all(is_local) {
            return Err(Refused::new(StatusCode::FORBIDDEN, "this Origin is not allowed"));
        }
        let given = headers::text(headers, AUTHORIZATION.as_str()).and_then(|v| v.split_once(' '));
        let given = given.filter(|(scheme, _)| scheme.eq_ignore_ascii_case("bearer"));
        let given = given.map(|(_, token)| token);
        match &self.access {
            // A page whose name was pointed at this machine (DNS rebinding) still sends that name.
            Access::Local if headers.get(HOST).is_some_and(is_local) => Ok(None),
            Access::Local => {
                let why =
                    "Host must be localhost or a loopback address, unless --token-env is used";
                Err(Refused::new(StatusCode::FORBIDDEN, why))
            }
            Access::Token(token) => {
                if given.is_some_and(|given| given.as_bytes().ct_eq(token.as_bytes()).into()) {
                    return Ok(None);
                }
                let why = "send the token of --token-env as Authorization: Bearer".into();
                let challenge = Some("Bearer".into());
                Err(Refused { status: StatusCode::UNAUTHORIZED, why, challenge })
            }
            Access::Users(server) => server.authenticate(given).await.map(Some),
        }
    }

    /// The OAuth metadata at this path, which anybody may read.
    pub(crate) fn metadata_at(&self, path: &str) -> Option<Value> {
        let Access::Users(server) = &self.access else { return None };
        server.metadata_at(path)
    }

    /// Reads the JSON body of a request that is admitted. Its bytes count against the limit until
    /// the permit is dropped. A refusal comes with the ids of the JSON-RPC requests in the body.
    pub(crate) async fn body(
        &self,
        request: Request<Incoming>,
    ) -> Result<(Option<User>, Vec<u8>, SemaphorePermit<'_>), (Refused, Vec<Value>)> {
        let (head, mut body) = request.into_parts();
        let mut bytes = Vec::new();
        let read = async {
            let user = self.check(&head.headers).await?;
            let kind = headers::text(&head.headers, CONTENT_TYPE.as_str()).unwrap_or_default();
            let kind = kind.split(';').next().unwrap_or_default().trim();
            if !kind.eq_ignore_ascii_case("application/json") {
                let why = "Content-Type must be application/json";
                return Err(Refused::new(StatusCode::UNSUPPORTED_MEDIA_TYPE, why));
            }
            let late = "the body did not arrive in time";
            let read = timeout(BODY_WAIT, self.read(&mut body, &mut bytes)).await;
            Ok((user, read.map_err(|_| Refused::new(StatusCode::REQUEST_TIMEOUT, late))??))
        };
        let refused = match read.await {
            Ok((user, permit)) => return Ok((user, bytes, permit)),
            Err(refused) => refused,
        };
        let mut ids = RequestIds::default();
        ids.push(&bytes);
        drop(bytes);
        let rest = async {
            while let Some(Ok(frame)) = body.frame().await {
                ids.push(&frame.into_data().unwrap_or_default());
            }
        };
        let _ = timeout(LINGER, rest).await;
        Err((refused, ids.finish()))
    }

    async fn read(
        &self,
        body: &mut Incoming,
        bytes: &mut Vec<u8>,
    ) -> Result<SemaphorePermit<'_>, Refused> {
        let reserve = |bytes: usize| {
            let why = "too many large requests are in flight; try again";
            let permit = u32::try_from(bytes).ok().map(|n| self.body_bytes.try_acquire_many(n));
            permit.and_then(Result::ok).ok_or(Refused::new(StatusCode::SERVICE_UNAVAILABLE, why))
        };
        let mut permit = reserve(0)?;
        loop {
            let announced = usize::try_from(body.size_hint().lower()).unwrap_or(usize::MAX);
            if bytes.len().saturating_add(announced) > CLIENT_MESSAGE_BYTES_MAX {
                let why = format!("the message exceeds {CLIENT_MESSAGE_BYTES_MAX} bytes");
                return Err(Refused::new(StatusCode::PAYLOAD_TOO_LARGE, why));
            }
            let Some(frame) = body.frame().await else { return Ok(permit) };
            let frame =
                frame.map_err(|error| Refused::new(StatusCode::BAD_REQUEST, error.to_string()))?;
            let chunk = frame.into_data().unwrap_or_default();
            bytes.extend_from_slice(&chunk);
            permit.merge(reserve(chunk.len())?);
        }
    }
}

/// A reply as it is sent.
pub(crate) fn response(reply: Reply) -> Response {
    let Reply { status, mut headers, body } = reply;
    let fixed = HeaderValue::from_static;
    let body = match body {
        Body::Empty => Empty::new().boxed_unsync(),
        Body::Json(text) => {
            headers.insert(CONTENT_TYPE, fixed("application/json"));
            Full::from(text).boxed_unsync()
        }
        Body::Events(events) => {
            headers.insert(CONTENT_TYPE, fixed("text/event-stream"));
            headers.insert(CACHE_CONTROL, fixed("no-cache, no-transform"));
            headers.insert("x-accel-buffering", fixed("no"));
            let frames = stream::unfold(events, |mut events| async {
                let event = timeout(KEEP_ALIVE, events.next()).await;
                let event = event.unwrap_or_else(|_| Some(Event::comment()))?;
                Some((Ok(Frame::data(Bytes::from(event.encoded()))), events))
            });
            StreamBody::new(frames).boxed_unsync()
        }
    };
    let mut response = Response::new(body);
    (*response.status_mut(), *response.headers_mut()) = (status, headers);
    response
}

/// Whether an origin, or a host with its port, names this machine.
pub(crate) fn is_loopback(text: &str) -> bool {
    let Ok(url) = text.parse::<Uri>() else { return false };
    let host = url.host().unwrap_or_default().trim_matches(['[', ']']);
    let address = host.parse::<IpAddr>().map(|address| address.to_canonical());
    host.eq_ignore_ascii_case("localhost") || address.is_ok_and(|address| address.is_loopback())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn this_machine_is_told_from_names_that_look_like_it() {
        for local in ["localhost", "127.0.0.1:4010", "[::1]:1", "http://LOCALHOST:6274"] {
            assert!(is_loopback(local), "{local}");
        }
        for other in ["null", "", "localhost.example", "http://localhost@a.example", "10.0.0.1"] {
            assert!(!is_loopback(other), "{other}");
        }
    }
}
