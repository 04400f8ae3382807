//! The HTTP client: one request, one connection, one answer, and certainty about what was sent.
//!
//! Each request has a connection of its own that ends with it. A connection from a pool may have
//! been closed by the target already; a client then has to guess whether the request arrived, or
//! sends it again by itself. Here it is never sent twice, and every failure before the first byte
//! is told apart from every failure after it by the step it happens in, not by reading errors.
//! Only requests that are safe to repeat reuse connections, with [`Client::send_on`].
//! No redirect is followed, no proxy of the environment is used, no cookie is kept.
//! Invariant: [`SendError::NotSent`] and [`SendError::NotConnected`] prove that nothing of the
//! request left the node; every other failure is [`SendError::Lost`].

use std::fmt;
use std::pin::pin;
use std::time::{Duration, SystemTime};

use bytes::Bytes;
use http_body_util::{BodyExt as _, Full};
use hyper::body::Incoming;
use hyper::client::conn::http1;
use hyper::header::{CONNECTION, HOST, HeaderMap, HeaderName, HeaderValue};
use hyper::{Method, Request, Response, StatusCode};
use hyper_util::rt::TokioIo;
use tokio::time::{Instant, timeout_at};
use types::limits;

use crate::address::{AddressRefused, AddressRule};
use crate::connect::{Connector, Roots, Stream, connect_deadline};
use crate::proxy::Proxy;
use crate::target::Target;

/// Headers for the connection and the framing of the message: only the client sets them.
const OWN_HEADERS: [&str; 8] = [
    "connection",
    "content-length",
    "expect",
    "host",
    "te",
    "trailer",
    "transfer-encoding",
    "upgrade",
];

/// One request. Its debug form shows no header, no body and no URL, since each may hold secrets.
#[derive(Clone)]
pub struct OutboundRequest {
    /// Such as `POST`.
    pub method: String,
    /// http or https.
    pub url: String,
    /// Names and values, sent in this order.
    pub headers: Vec<(String, String)>,
    /// Empty for none.
    pub body: Bytes,
    /// For the whole exchange, connecting included.
    pub timeout: Duration,
    /// Bytes of the answer's body that are kept.
    pub keeps: usize,
}

/// What the target answered. Its debug form shows neither headers nor body.
pub struct OutboundAnswer {
    /// Any status: a redirect is an answer like any other.
    pub status: u16,
    /// As many of the first bytes of the body as were asked for.
    pub body: Vec<u8>,
    /// The body was longer than what is kept of it.
    pub truncated: bool,
    pub(crate) headers: HeaderMap,
}

/// Why there is no answer.
#[derive(Debug, thiserror::Error)]
pub enum SendError {
    /// Nothing left the node, and a retry changes nothing.
    #[error("nothing was sent: {0}")]
    NotSent(#[from] NotSent),
    /// No connection was established, so nothing of the request was sent.
    #[error("no connection: {to}: {what}{detail}")]
    NotConnected {
        /// Host and port.
        to: String,
        /// What went wrong, without a name or an address.
        what: &'static str,
        /// Details for this node's log, or nothing.
        detail: String,
    },
    /// The request may have been sent, in part or completely, and there is no complete answer: its
    /// outcome is unknown.
    #[error("the answer was lost: {0}")]
    Lost(String),
}

impl SendError {
    /// The text for callers: no address, host or port, since whoever chose the URL could scan this
    /// node's network with them. The full error is for this node's log.
    #[must_use]
    pub fn public(&self) -> String {
        match self {
            Self::NotSent(NotSent::Refused(_)) => {
                "nothing was sent: this node's configuration does not let it connect there; see \
                 `outbound.allow`"
                    .into()
            }
            Self::NotSent(NotSent::Url(_)) => {
                "nothing was sent: the URL is invalid or unsupported".into()
            }
            Self::NotSent(NotSent::Request(_) | NotSent::Cancelled) | Self::Lost(_) => {
                self.to_string()
            }
            Self::NotConnected { what, .. } => format!("no connection: {what}"),
        }
    }
}

/// Why a request was not sent.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum NotSent {
    /// The address rule forbids it.
    #[error(transparent)]
    Refused(#[from] AddressRefused),
    /// The URL is invalid or unsupported.
    #[error("{0}")]
    Url(String),
    /// Method, headers or body cannot be sent.
    #[error("{0}")]
    Request(String),
    /// The caller cancelled the request right before it would have been written.
    #[error("cancelled before it was written")]
    Cancelled,
}

/// Sends requests. One serves a whole node; it keeps no connection.
pub struct Client {
    pub(crate) connector: Connector,
}

impl Client {
    /// A client that connects to what the rule permits and trusts the roots' certificates.
    #[must_use]
    pub fn new(addresses: AddressRule, roots: Roots) -> Self {
        Self { connector: Connector::new(addresses, roots) }
    }

    /// Sends HTTP requests through a proxy, if there is one. Other protocols connect directly.
    #[must_use]
    pub fn with_proxy(mut self, proxy: Option<Proxy>) -> Self {
        self.connector.proxy = proxy;
        self
    }

    /// Connects as a request to this URL would, with the proxy and TLS, and sends no request.
    ///
    /// # Errors
    /// Never [`SendError::Lost`].
    pub async fn try_connection(&self, url: &str) -> Result<(), SendError> {
        let target = Target::parse(url).map_err(NotSent::Url)?;
        let deadline = Instant::now() + Duration::from_millis(limits::CONNECT_MS_MAX);
        self.connector.connect(&target, deadline).await.map(drop)
    }

    /// Sends one request and waits for its answer.
    ///
    /// # Errors
    /// See [`SendError`]: it says whether something may have been sent.
    pub async fn send(&self, request: OutboundRequest) -> Result<OutboundAnswer, SendError> {
        self.send_if(request, &|| true).await
    }

    /// Sends one request if the caller still wants it sent: it is asked once the connection is
    /// established, right before the first byte of the request is written.
    ///
    /// # Errors
    /// As [`Client::send`], and [`NotSent::Cancelled`].
    pub async fn send_if(
        &self,
        request: OutboundRequest,
        still_wanted: &(dyn Fn() -> bool + Send + Sync),
    ) -> Result<OutboundAnswer, SendError> {
        let deadline = Instant::now() + request.timeout;
        let target = Target::parse(&request.url).map_err(NotSent::Url)?;
        let keeps = request.keeps;
        let message = message(request, &target, Afterwards::Close).map_err(NotSent::Request)?;
        let stream = self.connector.connect(&target, connect_deadline(deadline)).await?;
        if !still_wanted() {
            return Err(NotSent::Cancelled.into());
        }
        // From here on bytes may be on their way, whatever happens.
        match timeout_at(deadline, exchange(stream, message, keeps)).await {
            Ok(Ok(answer)) => Ok(answer),
            Ok(Err(error)) => Err(SendError::Lost(innermost(&error))),
            Err(_) => Err(SendError::Lost("timed out before the answer was complete".into())),
        }
    }
}

impl OutboundAnswer {
    /// Its status with the name that belongs to it, as `429 Too Many Requests`.
    #[must_use]
    pub fn status_line(&self) -> String {
        let known = StatusCode::from_u16(self.status).ok();
        match known.and_then(|status| status.canonical_reason()) {
            Some(name) => format!("{} {name}", self.status),
            None => self.status.to_string(),
        }
    }

    /// Why its body is no JSON: what came instead, or where that ends.
    #[must_use]
    pub fn not_json(&self, error: &serde_json::Error) -> String {
        const CHARACTERS_MAX: usize = 60;
        let text = String::from_utf8_lossy(&self.body);
        let text = text.trim_start_matches('\u{feff}').trim();
        if text.starts_with(['{', '[']) {
            return format!("not valid JSON: {error}");
        }
        let status = self.status_line();
        if text.is_empty() {
            return format!("empty ({status})");
        }
        let kind = self.header("content-type").unwrap_or("no content type");
        let begins: String = text.chars().take(CHARACTERS_MAX).collect();
        format!("not JSON ({status}, {kind}): it begins with {begins:?}")
    }

    /// A header as text.
    #[must_use]
    pub fn header(&self, name: &str) -> Option<&str> {
        self.headers.get(name)?.to_str().ok()
    }

    /// Every line of a header that may be repeated.
    #[must_use]
    pub fn header_lines(&self, name: &str) -> Vec<String> {
        let lines = self.headers.get_all(name).iter();
        lines.map(|line| String::from_utf8_lossy(line.as_bytes()).into_owned()).collect()
    }

    /// How long the target asks to wait: `Retry-After` is a number of seconds or a date (RFC 9110,
    /// 10.2.3). A date counts by the target's clock if its answer has a `Date` header.
    #[must_use]
    pub fn retry_after(&self) -> Option<Duration> {
        let date = self.header("date").and_then(|date| httpdate::parse_http_date(date).ok());
        asked_for(self.header("retry-after")?.trim(), date.unwrap_or_else(SystemTime::now))
    }
}

fn asked_for(retry_after: &str, now: SystemTime) -> Option<Duration> {
    if let Ok(seconds) = retry_after.parse() {
        return Some(Duration::from_secs(seconds));
    }
    httpdate::parse_http_date(retry_after).ok()?.duration_since(now).ok()
}

/// What becomes of a connection after a request.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Afterwards {
    Close,
    Keep,
}

/// The message as it is written. Errors name a header, never its value.
pub(crate) fn message(
    request: OutboundRequest,
    target: &Target,
    afterwards: Afterwards,
) -> Result<Request<Full<Bytes>>, String> {
    let OutboundRequest { method, headers, body, .. } = request;
    let method = match Method::from_bytes(method.as_bytes()) {
        Ok(method) if method != Method::CONNECT => method,
        _ => return Err("the method is invalid or unsupported".into()),
    };
    if body.len() > limits::OUTBOUND_BYTES_MAX {
        return Err(format!("the body is longer than {} bytes", limits::OUTBOUND_BYTES_MAX));
    }
    let mut message = Request::new(Full::new(body));
    *message.method_mut() = method;
    *message.uri_mut() = target
        .path_and_query
        .parse()
        .map_err(|_| "the URL has a character that a request line cannot hold".to_owned())?;
    let host = HeaderValue::from_str(&target.authority)
        .map_err(|_| "the URL's host cannot be sent".to_owned())?;
    message.headers_mut().insert(HOST, host);
    if afterwards == Afterwards::Close {
        message.headers_mut().insert(CONNECTION, HeaderValue::from_static("close"));
    }
    for (name, value) in headers {
        let known = HeaderName::from_bytes(name.as_bytes())
            .map_err(|_| format!("{name:?} is not a header name"))?;
        if OWN_HEADERS.contains(&known.as_str()) {
            return Err(format!("the header {known} is set by the client"));
        }
        if value.len() > limits::HEADER_BYTES_MAX {
            return Err(format!(
                "the header {known} is longer than {} bytes",
                limits::HEADER_BYTES_MAX
            ));
        }
        // Text may be beyond ASCII, but a control character would begin another line.
        if value.chars().any(char::is_control) {
            return Err(format!("the header {known} has a control character"));
        }
        let mut value = HeaderValue::from_bytes(value.as_bytes())
            .map_err(|_| format!("the header {known} cannot be sent"))?;
        value.set_sensitive(true);
        message.headers_mut().append(known, value);
    }
    Ok(message)
}

/// Writes the message and reads the answer on one connection, which ends with it.
async fn exchange(
    stream: Box<dyn Stream>,
    message: Request<Full<Bytes>>,
    keeps: usize,
) -> Result<OutboundAnswer, hyper::Error> {
    let (mut sender, connection) = http1::Builder::new()
        .max_buf_size(limits::ANSWER_HEAD_BYTES_MAX)
        .handshake(TokioIo::new(stream))
        .await?;
    let mut connection = pin!(connection);
    let reads = limits::ANSWER_BYTES_MAX.max(keeps);
    let mut answer =
        pin!(async move { read(sender.send_request(message).await?, keeps, reads).await });
    tokio::select! {
        biased;
        answer = &mut answer => answer,
        // The connection may end while what it has read still waits to be taken.
        _ = &mut connection => answer.await,
    }
}

/// Reads an answer until it is longer than `reads` bytes, and keeps its beginning.
pub(crate) async fn read(
    response: Response<Incoming>,
    keeps: usize,
    reads: usize,
) -> Result<OutboundAnswer, hyper::Error> {
    let (head, mut incoming) = response.into_parts();
    let (mut body, mut total) = (Vec::new(), 0_usize);
    while let Some(frame) = incoming.frame().await {
        let Ok(data) = frame?.into_data() else { continue };
        let room = keeps.saturating_sub(body.len());
        body.extend_from_slice(&data[..data.len().min(room)]);
        total = total.saturating_add(data.len());
        if total > reads {
            break;
        }
    }
    let truncated = total > body.len();
    Ok(OutboundAnswer { status: head.status.as_u16(), body, truncated, headers: head.headers })
}

/// The cause that says most: hyper's own words are general.
pub(crate) fn innermost(error: &hyper::Error) -> String {
    let mut cause: &dyn std::error::Error = error;
    while let Some(source) = cause.source() {
        cause = source;
    }
    cause.to_string()
}

impl fmt::Debug for OutboundRequest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("OutboundRequest").field("method", &self.method).finish_non_exhaustive()
    }
}

impl fmt::Debug for OutboundAnswer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { status, truncated, .. } = self;
        f.debug_struct("OutboundAnswer")
            .field("status", status)
            .field("truncated", truncated)
            .finish_non_exhaustive()
    }
}

impl fmt::Debug for Client {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Client").finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_target_asks_for_patience_by_seconds_or_by_date() {
        let now = httpdate::parse_http_date("Sun, 06 Nov 1994 08:49:37 GMT").unwrap();
        let cases = [
            ("7", Some(7)),
            ("Sun, 06 Nov 1994 08:50:07 GMT", Some(30)),
            ("Sunday, 06-Nov-94 08:49:38 GMT", Some(1)),
            ("Sun Nov  6 08:49:47 1994", Some(10)),
            ("Sun, 06 Nov 1994 08:49:07 GMT", None),
            ("soon", None),
        ];
        for (text, seconds) in cases {
            assert_eq!(asked_for(text, now), seconds.map(Duration::from_secs), "{text}");
        }
    }

    #[test]
    fn what_came_in_place_of_json_is_named() {
        let cases = [
            (
                "Service\n paused",
                "not JSON (503 Service Unavailable, text/plain): it begins with \
                                  \"Service\\n paused\"",
            ),
            (" ", "empty (503 Service Unavailable)"),
            ("{\"a\": 1", "not valid JSON: EOF while parsing an object at line 1 column 7"),
        ];
        for (body, expected) in cases {
            let answer = OutboundAnswer {
                status: 503,
                headers: HeaderMap::from_iter([(
                    hyper::header::CONTENT_TYPE,
                    HeaderValue::from_static("text/plain"),
                )]),
                body: body.into(),
                truncated: false,
            };
            let error = serde_json::from_str::<serde_json::Value>(body).unwrap_err();
            assert_eq!(answer.not_json(&error), expected);
        }
    }
}
