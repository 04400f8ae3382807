//! Sending: fail-over from endpoint to endpoint, within one deadline.
//!
//! After a connection error, an incomplete response or a 502, 503 or 504 the next endpoint is
//! tried; any other response is final. After a round over all endpoints the client backs off.
//! Invariant: every request ends by its deadline, whatever the endpoints do.
//!
//! The futures are boxed so that the retry loop is compiled here, and not in each calling crate.

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use reqwest::header::{AUTHORIZATION, CONTENT_TYPE, HeaderName, HeaderValue, RETRY_AFTER};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::answer::{ApiResponse, TypedBody};
use crate::endpoint::Endpoint;
use crate::error::{Error, FailedAttempt, Refusal};
use crate::nodes::{Health, Nodes, SLOW};
use crate::request::{Body, Method, Request, fresh_key};
use crate::rounds::Rounds;
use crate::schedule::DEADLINE;
use crate::settings::Settings;
use crate::tls;

/// Time-out for connecting.
const CONNECT: Duration = Duration::from_secs(2);
/// Rounds without any response after which the request fails.
const SILENT_ROUNDS_MAX: u32 = 4;
/// Upper bound for `Retry-After`; no request waits that long.
const RETRY_AFTER_MAX: Duration = Duration::from_secs(24 * 60 * 60);
/// Maximum size of a response.
const ANSWER_BYTES_MAX: usize = 64 * 1024 * 1024;

const NOT_TRIED: &str = "not tried: the deadline had passed";
/// The media type of newline-delimited JSON.
const NDJSON: &str = "application/x-ndjson";

/// The client. Cheap to clone.
#[derive(Clone)]
pub struct Client {
    http: reqwest::Client,
    pub(crate) nodes: Arc<Nodes>,
    authorization: Option<HeaderValue>,
    pub(crate) deadline: Option<Duration>,
    idempotency_key: Option<String>,
    channel: Option<&'static str>,
    consistency: Option<&'static str>,
    pub(crate) on_retry: fn(&FailedAttempt),
}

/// The result of one attempt.
enum AttemptResult {
    Answered(ApiResponse),
    /// No response; another endpoint may give one.
    Silent(FailedAttempt),
    /// No connection.
    Unsent(FailedAttempt),
}

impl Client {
    /// A client of these endpoints.
    ///
    /// # Errors
    /// Without endpoints, for a key that is not allowed in a header, and for unusable TLS files.
    pub fn new(settings: Settings) -> Result<Self, Error> {
        if settings.endpoints.is_empty() {
            return Err(crate::EndpointError::Empty.into());
        }
        let authorization = settings.key.as_deref().map(bearer).transpose()?;
        let http = transport(&settings)?;
        Ok(Self {
            nodes: Arc::new(Nodes::new(settings.endpoints, http.clone())),
            http,
            authorization,
            deadline: settings.deadline,
            idempotency_key: settings.idempotency_key,
            channel: settings.channel,
            consistency: settings.consistency,
            on_retry: settings.on_retry,
        })
    }

    /// The same client and connections with other credentials, such as an order's token.
    ///
    /// # Errors
    /// For a key that is not allowed in a header.
    pub fn with_key(&self, key: &str) -> Result<Self, Error> {
        Ok(Self { authorization: Some(bearer(key)?), ..self.clone() })
    }

    /// The endpoint that it prefers.
    #[must_use]
    pub fn first_endpoint(&self) -> &Endpoint {
        self.nodes.first()
    }

    /// Whether it has credentials.
    #[must_use]
    pub fn has_key(&self) -> bool {
        self.authorization.is_some()
    }

    /// Reads a path.
    ///
    /// # Errors
    /// As [`Client::send`].
    pub async fn get(&self, segments: &[&str]) -> Result<ApiResponse, Error> {
        self.send(Request::get(segments)).await
    }

    /// Sends a request, and reads the answer as a type of `api`.
    ///
    /// # Errors
    /// As [`Client::send`] and [`ApiResponse::read`].
    pub async fn fetch<T: DeserializeOwned>(
        &self,
        request: Request,
    ) -> Result<TypedBody<T>, Error> {
        self.send(request).await?.typed()
    }

    /// Posts a JSON body.
    ///
    /// # Errors
    /// As [`Client::send`].
    pub async fn post(
        &self,
        segments: &[&str],
        body: &impl Serialize,
    ) -> Result<ApiResponse, Error> {
        self.send(Request::post(segments, body)).await
    }

    /// Puts a JSON body.
    ///
    /// # Errors
    /// As [`Client::send`].
    pub async fn put(
        &self,
        segments: &[&str],
        body: &impl Serialize,
    ) -> Result<ApiResponse, Error> {
        self.send(Request::put(segments, body)).await
    }

    /// Deletes a path.
    ///
    /// # Errors
    /// As [`Client::send`].
    pub async fn delete(&self, segments: &[&str]) -> Result<ApiResponse, Error> {
        self.send(Request::delete(segments)).await
    }

    /// Sends a request and returns its 2xx response.
    ///
    /// # Errors
    /// [`Error::Unreachable`] if no endpoint answered, [`Error::NoQuorum`] if all that answered
    /// returned 503, [`Error::Refused`] for every other status that is not 2xx,
    /// [`Error::NotAGate`] for an answer that is not JSON.
    pub fn send(&self, request: Request) -> BoxFuture<'_, Result<ApiResponse, Error>> {
        Box::pin(async move {
            let answer = self.send_raw(request).await?;
            if !answer.is_success() {
                return Err(Error::Refused(Box::new(Refusal::of(&answer))));
            }
            Ok(answer)
        })
    }

    /// Reads plain text, such as metrics: from the first endpoint only, without retries or the key.
    ///
    /// # Errors
    /// [`Error::Unreachable`] if it did not answer, [`Error::NotAGate`] for a status that is not
    /// 2xx and for a body that is not UTF-8.
    pub fn text<'a>(&'a self, segments: &'a [&'a str]) -> BoxFuture<'a, Result<String, Error>> {
        Box::pin(async move {
            let (endpoint, deadline) = (self.first_endpoint(), self.deadline.unwrap_or(DEADLINE));
            let name = endpoint.to_string();
            let silent = |error: &reqwest::Error| {
                Error::Unreachable(vec![FailedAttempt::at(endpoint, innermost(error))])
            };
            let request = Request::get(segments).anonymous();
            let built = self.build(endpoint, &request, &fresh_key()).timeout(deadline);
            let response = built.send().await.map_err(|error| silent(&error))?;
            let status = response.status();
            let bytes = body_of(response).await.map_err(|error| silent(&error))?;
            let text = bytes.and_then(|bytes| String::from_utf8(bytes).ok());
            match text {
                Some(text) if status.is_success() => Ok(text),
                _ => {
                    let what = format!("status {} instead of text", status.as_u16());
                    Err(Error::NotAGate { endpoint: name, what })
                }
            }
        })
    }

    /// The certificate that the first endpoint shows, in DER; `None` without TLS.
    ///
    /// # Errors
    /// [`Error::Unreachable`] if it did not answer, or the certificate is not trusted.
    pub fn certificate(&self) -> BoxFuture<'_, Result<Option<Vec<u8>>, Error>> {
        Box::pin(async move {
            let (endpoint, deadline) = (self.first_endpoint(), self.deadline.unwrap_or(DEADLINE));
            if !endpoint.is_https() {
                return Ok(None);
            }
            let request = self.build(endpoint, &Request::get(&["livez"]).anonymous(), &fresh_key());
            let response = request.timeout(deadline).send().await.map_err(|error| {
                Error::Unreachable(vec![FailedAttempt::at(endpoint, innermost(&error))])
            })?;
            let shown = response.extensions().get::<reqwest::tls::TlsInfo>();
            Ok(shown.and_then(|shown| shown.peer_certificate()).map(<[u8]>::to_vec))
        })
    }

    /// Sends a request and returns the response with any status but 503.
    ///
    /// # Errors
    /// As [`Client::send`] without [`Error::Refused`].
    pub fn send_raw(&self, mut request: Request) -> BoxFuture<'_, Result<ApiResponse, Error>> {
        Box::pin(async move {
            if let Some(key) = self.idempotency_key.as_ref().filter(|_| request.has_drawn_key) {
                request.idempotency_key = Some(key.clone());
            }
            self.send_under(&request, request.idempotency_key.as_deref()).await
        })
    }

    /// As [`Client::send_raw`]; an error after which the outcome is unknown names this key.
    pub(crate) async fn send_under(
        &self,
        request: &Request,
        key: Option<&str>,
    ) -> Result<ApiResponse, Error> {
        let mut may_have_happened = false;
        let sent = self.send_in_rounds(request, &mut may_have_happened).await;
        let Some(key) = key.filter(|_| may_have_happened) else { return sent };
        sent.map_err(|error| error.with_open_key(key.to_owned()))
    }

    async fn send_in_rounds(
        &self,
        request: &Request,
        may_have_happened: &mut bool,
    ) -> Result<ApiResponse, Error> {
        let (count, request_id) = (self.nodes.count(), fresh_key());
        let mut rounds = Rounds::new(&self.nodes, self.deadline, request.patience);
        let mut unavailable: Option<Refusal> = None;
        // A failure is reported only once it is certain that another attempt follows.
        let mut unreported: Option<FailedAttempt> = None;
        loop {
            let (mut silent, mut asked_to_wait, mut unfit) = (Vec::new(), Duration::ZERO, 0);
            for node in self.nodes.round() {
                let endpoint = &node.endpoint;
                let start = |within| {
                    unreported.take().inspect(self.on_retry);
                    self.try_one(endpoint, request, &request_id, within)
                };
                let Some(result) = rounds.attempt(&node, start).await else {
                    silent.push(FailedAttempt::at(endpoint, NOT_TRIED.to_owned()));
                    continue;
                };
                match result? {
                    // A limit refuses before the key is read: an earlier attempt is still open.
                    AttemptResult::Answered(answer)
                        if answer.status == 503 || (answer.status == 429 && *may_have_happened) =>
                    {
                        rounds.failed(&node, Health::Busy);
                        asked_to_wait = asked_to_wait.max(retry_after(&answer));
                        let refusal = Refusal::of(&answer);
                        *may_have_happened |= refusal.details().outcome != Some(api::Effect::None);
                        unreported = Some(FailedAttempt::at(endpoint, refusal.summary()));
                        unfit += usize::from(refusal.code.as_deref() == Some("out_of_service"));
                        unavailable = Some(refusal);
                    }
                    AttemptResult::Answered(answer) => {
                        node.answered();
                        return Ok(answer);
                    }
                    AttemptResult::Unsent(trouble) => {
                        let took = rounds.failed(&node, Health::Silent);
                        unreported = (took >= SLOW).then(|| trouble.clone());
                        silent.push(trouble);
                    }
                    AttemptResult::Silent(trouble) => {
                        rounds.failed(&node, Health::Silent);
                        *may_have_happened = true;
                        unreported = Some(trouble.clone());
                        silent.push(trouble);
                    }
                }
            }
            let pause = rounds.end(asked_to_wait);
            // Patience is for a node that works on the request, unlike one that is out of service.
            let unused = if unfit == count { request.patience } else { Duration::ZERO };
            let over = rounds.are_over_after(pause + unused);
            match unavailable {
                Some(refusal) if over => return Err(Error::NoQuorum(Box::new(refusal))),
                None if over || rounds.count() >= SILENT_ROUNDS_MAX => {
                    let may_have_changed = *may_have_happened && request.method != Method::Get;
                    let marked = |attempt| FailedAttempt { may_have_changed, ..attempt };
                    return Err(Error::Unreachable(silent.into_iter().map(marked).collect()));
                }
                _ => unreported.take().inspect(self.on_retry),
            };
            tokio::time::sleep(pause).await;
        }
    }

    async fn try_one(
        &self,
        endpoint: &Endpoint,
        request: &Request,
        request_id: &str,
        limit: Duration,
    ) -> Result<AttemptResult, Error> {
        let failed = |error| FailedAttempt::at(endpoint, innermost(&error));
        let built = self.build(endpoint, request, request_id).timeout(limit);
        let response = match built.send().await {
            Ok(response) => response,
            Err(error) if error.is_builder() => return Err(Error::Setup(innermost(&error))),
            Err(error) if error.is_connect() => return Ok(AttemptResult::Unsent(failed(error))),
            Err(error) => return Ok(AttemptResult::Silent(failed(error))),
        };
        let (status, headers) = (response.status().as_u16(), response.headers().clone());
        let bytes = match body_of(response).await {
            Ok(Some(bytes)) => bytes,
            Ok(None) => {
                let what = format!("a response of more than {ANSWER_BYTES_MAX} bytes");
                return Err(Error::NotAGate { endpoint: endpoint.to_string(), what });
            }
            // The request may have been processed; a retry with the same key finds out.
            Err(error) => return Ok(AttemptResult::Silent(failed(error))),
        };
        let is_lines = headers.get(CONTENT_TYPE).is_some_and(|kind| kind == NDJSON);
        let body = parsed(&bytes, is_lines);
        // A load balancer answers like this for a node that it cannot reach.
        if matches!((status, &body), (502 | 504, _) | (503, None)) {
            let what = format!("status {status}");
            return Ok(AttemptResult::Silent(FailedAttempt::at(endpoint, what)));
        }
        let endpoint = endpoint.to_string();
        let Some(body) = body else {
            let what = format!("status {status} and a body that is not JSON");
            return Err(Error::NotAGate { endpoint, what });
        };
        Ok(AttemptResult::Answered(ApiResponse { status, body, endpoint, headers }))
    }

    pub(crate) fn build(
        &self,
        endpoint: &Endpoint,
        request: &Request,
        request_id: &str,
    ) -> reqwest::RequestBuilder {
        let method = match request.method {
            Method::Get => reqwest::Method::GET,
            Method::Post => reqwest::Method::POST,
            Method::Put => reqwest::Method::PUT,
            Method::Delete => reqwest::Method::DELETE,
        };
        let mut builder = self
            .http
            .request(method, endpoint.url(&request.segments, &request.query_at(self.consistency)))
            .header("X-Request-Id", request_id);
        if let Some(value) = self.authorization.as_ref().filter(|_| !request.anonymous) {
            builder = builder.header(AUTHORIZATION, value);
        }
        if let Some(key) = &request.idempotency_key {
            builder = builder.header(HeaderName::from_static("idempotency-key"), key);
        }
        if let Some(channel) = self.channel {
            builder = builder.header("Qgate-Channel", channel);
        }
        for (name, value) in &request.headers {
            builder = builder.header(*name, value);
        }
        match &request.body {
            Body::None => builder,
            Body::Json(bytes) => {
                builder.header(CONTENT_TYPE, "application/json").body(bytes.clone())
            }
            Body::Yaml(bytes) => {
                builder.header(CONTENT_TYPE, "application/yaml").body(bytes.clone())
            }
            Body::Lines(bytes) => builder.header(CONTENT_TYPE, NDJSON).body(bytes.clone()),
        }
    }
}

/// The body as JSON; lines become a list. `None` if it is something else.
fn parsed(bytes: &[u8], is_lines: bool) -> Option<Value> {
    if bytes.is_empty() {
        return Some(Value::Null);
    }
    if !is_lines {
        return serde_json::from_slice(bytes).ok();
    }
    let lines = bytes.strip_suffix(b"\n")?.split(|byte| *byte == b'\n');
    let lines: Option<Vec<Value>> = lines.map(|line| serde_json::from_slice(line).ok()).collect();
    lines.map(Value::Array)
}

fn transport(settings: &Settings) -> Result<reqwest::Client, Error> {
    settings
        .tls
        .transport(settings.endpoints.iter().any(Endpoint::is_https))?
        .connect_timeout(CONNECT)
        .tls_info(true)
        .user_agent(concat!("qgate/", env!("CARGO_PKG_VERSION")))
        .build()
        .map_err(|error| Error::Setup(innermost(&error)))
}

fn bearer(key: &str) -> Result<HeaderValue, Error> {
    let mut value = HeaderValue::try_from(format!("Bearer {key}")).map_err(|_| Error::BadKey)?;
    value.set_sensitive(true);
    Ok(value)
}

/// The complete body, or `None` if it is larger than any response of a gate.
async fn body_of(mut response: reqwest::Response) -> Result<Option<Vec<u8>>, reqwest::Error> {
    let mut bytes = Vec::new();
    while let Some(chunk) = response.chunk().await? {
        if bytes.len() + chunk.len() > ANSWER_BYTES_MAX {
            return Ok(None);
        }
        bytes.extend_from_slice(&chunk);
    }
    Ok(Some(bytes))
}

fn retry_after(answer: &ApiResponse) -> Duration {
    let seconds = answer.header(RETRY_AFTER.as_str()).and_then(|text| text.parse().ok());
    // The header may hold any number, and adding it to a time must not overflow.
    Duration::from_secs(seconds.unwrap_or(0)).min(RETRY_AFTER_MAX)
}

/// The root cause, without the URL: the caller names the endpoint.
pub(crate) fn innermost(error: &reqwest::Error) -> String {
    if error.is_timeout() {
        return "timed out".to_owned();
    }
    let mut innermost: &dyn std::error::Error = error;
    while let Some(source) = innermost.source() {
        if let Some(explained) = tls::explained(source) {
            return explained;
        }
        innermost = source;
    }
    innermost.to_string()
}
