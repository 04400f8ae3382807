//! A small HTTP server on loopback that acts as a target: it accepts JSON and counts requests.
//!
//! Invariant: whoever waits for a request is woken by it; nothing polls.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use http_body_util::{BodyExt as _, Full, Limited};
use hyper::body::Incoming;
use hyper::header::CONTENT_TYPE;
use hyper::http::request::Parts;
use hyper::{Method, Request, Response, StatusCode};
use qgate_terminal::failure::Failure;
use qgate_terminal::small_server;
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::task::JoinHandle;
use types::limits::BODY_BYTES_MAX;
use url::form_urlencoded;

const FORM: &str = "application/x-www-form-urlencoded";

/// The timeout for an expected request.
pub(crate) const COMES_WITHIN: Duration = Duration::from_secs(30);

/// One request.
#[derive(Debug)]
pub(crate) struct Received {
    head: Parts,
    /// Its body.
    pub(crate) body: Value,
}

impl Received {
    #[cfg(test)]
    pub(crate) fn of(request: Request<Value>) -> Self {
        let (head, body) = request.into_parts();
        Self { head, body }
    }

    /// The method and the path, as `POST /calls`.
    pub(crate) fn line(&self) -> String {
        format!("{} {}", self.head.method, self.head.uri.path())
    }

    /// A header as text.
    pub(crate) fn header(&self, name: &str) -> Option<String> {
        self.head.headers.get(name)?.to_str().ok().map(str::to_owned)
    }
}

/// What a target answers.
pub(crate) type TargetResponse = (StatusCode, Value);

/// What a target does with what it receives.
pub(crate) trait Target: Send + Sync + 'static {
    /// Methods that it supports.
    const METHODS: &'static [Method] = &[Method::POST];

    /// Handles a request, and returns the answer.
    fn take(&mut self, request: &Received) -> TargetResponse;
}

/// A running target. It stops when it is dropped.
pub(crate) struct Server<T> {
    address: SocketAddr,
    target: Arc<watch::Sender<T>>,
    accepting: JoinHandle<()>,
}

impl<T: Target> Server<T> {
    /// Starts on a free port of this machine.
    ///
    /// # Errors
    /// Errors of the operating system.
    pub(crate) async fn start(target: T) -> Result<Self, Failure> {
        let failed =
            |error: io::Error| Failure::refused(format!("a local target cannot start: {error}"));
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.map_err(failed)?;
        let address = listener.local_addr().map_err(failed)?;
        let target = Arc::new(watch::Sender::new(target));
        let asked = target.clone();
        let accepting = tokio::spawn(small_server::serve(listener, move |request| {
            let target = asked.clone();
            async move { answer(request, &target).await }
        }));
        Ok(Self { address, target, accepting })
    }

    /// The URL of a path that begins with `/`.
    pub(crate) fn url(&self, path: &str) -> String {
        format!("http://{}{path}", self.address)
    }

    /// Reads its recorded state.
    pub(crate) fn seen<R>(&self, look: impl FnOnce(&T) -> R) -> R {
        look(&self.target.borrow())
    }

    /// Changes its state without a request.
    pub(crate) fn befall(&self, what: impl FnOnce(&mut T)) {
        self.target.send_modify(what);
    }

    /// Waits until its state meets a condition.
    ///
    /// # Errors
    /// A timeout.
    pub(crate) async fn until(
        &self,
        what: &str,
        mut reached: impl FnMut(&T) -> bool,
    ) -> Result<(), Failure> {
        let mut changes = self.target.subscribe();
        let came = tokio::time::timeout(COMES_WITHIN, changes.wait_for(|target| reached(target)));
        if matches!(came.await, Ok(Ok(_))) {
            return Ok(());
        }
        let seconds = COMES_WITHIN.as_secs();
        Err(Failure::refused(format!("{what} did not arrive within {seconds} s")))
    }
}

impl<T> Drop for Server<T> {
    fn drop(&mut self) {
        self.accepting.abort();
    }
}

async fn answer<T: Target>(
    request: Request<Incoming>,
    target: &watch::Sender<T>,
) -> Response<Full<Bytes>> {
    let (head, body) = request.into_parts();
    if !T::METHODS.contains(&head.method) {
        let error = json!({"error": format!("method {} is not supported", head.method)});
        return said(StatusCode::METHOD_NOT_ALLOWED, &error);
    }
    let read = Limited::new(body, BODY_BYTES_MAX).collect().await.map(|body| body.to_bytes());
    let is_form = head.headers.get(CONTENT_TYPE).is_some_and(|kind| kind == FORM);
    let parsed = read.ok().and_then(|bytes| match is_form {
        true => {
            Some(form_urlencoded::parse(&bytes).map(|(name, value)| (name, json!(value))).collect())
        }
        false => serde_json::from_slice(&bytes).ok(),
    });
    let Some(body) = parsed else {
        return said(StatusCode::BAD_REQUEST, &json!({"error": "the body is not JSON"}));
    };
    let received = Received { head, body };
    let mut answer = (StatusCode::OK, Value::Null);
    target.send_modify(|target| answer = target.take(&received));
    said(answer.0, &answer.1)
}

fn said(status: StatusCode, body: &Value) -> Response<Full<Bytes>> {
    let mut response = Response::new(Full::new(Bytes::from(body.to_string())));
    *response.status_mut() = status;
    let json = hyper::header::HeaderValue::from_static("application/json");
    response.headers_mut().insert(CONTENT_TYPE, json);
    response
}
