//! Request bodies: limited individually and in total, complete, and parsed strictly.
//!
//! Invariant: a body is read only after the caller is authenticated, and never beyond its limit.

use std::borrow::Cow;
use std::time::Duration;

use api::Field;
use axum::body::Body;
use axum::extract::{FromRequest, Request};
use axum::http::header::{CONTENT_ENCODING, CONTENT_LENGTH, CONTENT_TYPE};
use axum::http::{HeaderMap, HeaderName, HeaderValue, StatusCode};
use bytes::{Bytes, BytesMut};
use futures::{StreamExt, TryFutureExt};
use gate::{Charge, ErrorCode};
use payloads::json::JsonError;
use serde_json::Value;
use types::Digest;
use types::limits::{BODY_BYTES_MAX, BODY_WAIT_MS_MAX, INTENT_BATCH_BYTES_MAX};
use types::text;

use crate::request::admission::charge;
use crate::response::problem::Problem;
use crate::server::bodies::BodyReservation;
use crate::server::finish::RequestContext;
use crate::server::state::App;

/// The header that requires the digest of the canonical body.
const IDEMPOTENCY_KEY: HeaderName = HeaderName::from_static("idempotency-key");

/// The media type of newline-delimited JSON.
pub(crate) const NDJSON: &str = "application/x-ndjson";

/// A JSON object; an absent body is `{}`.
pub(crate) struct JsonBody {
    pub(crate) value: Value,
    /// The member `payload`, if it is too dense to be parsed. `value` lacks it then.
    pub(crate) dense_payload: Option<String>,
    pub(crate) bytes: usize,
    /// Digest of the canonical form; computed with the parsing if the request will need it.
    digest: Option<Digest>,
}

impl JsonBody {
    /// A body with a modified value.
    pub(crate) fn of(value: Value, bytes: usize) -> Self {
        Self { value, dense_payload: None, bytes, digest: None }
    }

    /// Parses a body or a line of a batch.
    pub(crate) fn parse(text: &[u8]) -> Result<Self, JsonError> {
        let (value, dense_payload) = payloads::json::parse_request(text)?;
        Ok(Self { value, dense_payload, bytes: text.len(), digest: None })
    }

    /// The canonical form.
    pub(crate) fn canonical(&self) -> String {
        payloads::json::canonical_request(&self.value, self.dense_payload.as_deref())
    }

    /// Removes a member, which changes the digest.
    pub(crate) fn take<T>(&mut self, field: Field<T>) -> Option<Value> {
        field.value_in(&self.value)?;
        let found = self.value.as_object_mut()?.swap_remove(field.name())?;
        self.digest = None;
        Some(found)
    }

    /// SHA-256 of the canonical form.
    pub(crate) fn digest(&self) -> Digest {
        self.digest.unwrap_or_else(|| Digest::of(self.canonical().as_bytes()))
    }
}

/// Unparsed NDJSON.
pub(crate) struct LinesBody(pub(crate) Bytes);

/// Any bytes.
pub(crate) struct RawBody(pub(crate) Bytes);

impl RawBody {
    /// A document, converted to UTF-8 if it is UTF-16. Invalid text stays unchanged: the document's
    /// parser reports it.
    pub(crate) fn document(&self) -> Vec<u8> {
        match text::decode(&self.0) {
            Ok(Cow::Owned(text)) => text.into_bytes(),
            _ => self.0.to_vec(),
        }
    }
}

impl FromRequest<App> for JsonBody {
    type Rejection = Problem;

    async fn from_request(request: Request, app: &App) -> Result<Self, Problem> {
        Unparsed::from_request(request, app).await?.parse(app).await
    }
}

/// A body that is to be JSON.
pub(crate) struct Unparsed {
    pub(crate) bytes: Bytes,
    declared: Option<HeaderValue>,
    once: bool,
}

impl FromRequest<App> for Unparsed {
    type Rejection = Problem;

    fn from_request(request: Request, app: &App) -> impl Future<Output = Result<Self, Problem>> {
        let declared = request.headers().get(CONTENT_TYPE).cloned();
        let once = request.headers().contains_key(IDEMPOTENCY_KEY);
        read(request, app, BODY_BYTES_MAX).map_ok(move |bytes| Self { bytes, declared, once })
    }
}

impl Unparsed {
    /// For a route that makes no use of [`JsonBody::digest`].
    pub(crate) fn without_digest(self) -> Self {
        Self { once: false, ..self }
    }

    /// # Errors
    /// 400 and 415.
    pub(crate) async fn parse(self, app: &App) -> Result<JsonBody, Problem> {
        let Self { bytes, declared, once } = self;
        if bytes.is_empty() {
            return Ok(JsonBody::of(Value::Object(serde_json::Map::new()), 0));
        }
        if declared.is_some_and(|declared| !is_type(&declared, "application/json")) {
            let message = "send JSON, with `Content-Type: application/json` or none";
            return Err(unsupported("Content-Type", message));
        }
        app.gate.pool().run(bytes.len(), move || parse(&bytes, once)).await?
    }
}

impl FromRequest<App> for RawBody {
    type Rejection = Problem;

    async fn from_request(request: Request, app: &App) -> Result<Self, Problem> {
        read(request, app, BODY_BYTES_MAX).await.map(Self)
    }
}

impl FromRequest<App> for LinesBody {
    type Rejection = Problem;

    async fn from_request(request: Request, app: &App) -> Result<Self, Problem> {
        let declared = request.headers().get(CONTENT_TYPE);
        if declared.is_some_and(|declared| !is_type(declared, NDJSON)) {
            let message = "send NDJSON, with `Content-Type: application/x-ndjson` or none";
            return Err(unsupported("Content-Type", message));
        }
        read(request, app, INTENT_BATCH_BYTES_MAX).await.map(Self)
    }
}

fn parse(bytes: &[u8], once: bool) -> Result<JsonBody, Problem> {
    let body = JsonBody::parse(plain(bytes)?).map_err(|error| malformed(&error))?;
    if !body.value.is_object() {
        return Err(Problem::field("$", "expected an object"));
    }
    Ok(JsonBody { bytes: bytes.len(), digest: once.then(|| body.digest()), ..body })
}

/// JSON without a UTF-8 byte order mark.
///
/// # Errors
/// 400 for UTF-16.
pub(crate) fn plain(bytes: &[u8]) -> Result<&[u8], Problem> {
    if text::is_wide(bytes) {
        return Err(Problem::field("body", "this is UTF-16; send UTF-8"));
    }
    Ok(text::unmarked(bytes))
}

/// This media type, with or without parameters.
fn is_type(declared: &HeaderValue, expected: &str) -> bool {
    let declared = declared.as_bytes();
    let end = declared.iter().position(|byte| *byte == b';').unwrap_or(declared.len());
    declared[..end].trim_ascii().eq_ignore_ascii_case(expected.as_bytes())
}

/// 400 for invalid JSON, with its position.
pub(crate) fn malformed(error: &JsonError) -> Problem {
    Problem::new(ErrorCode::InvalidRequest, error.to_string())
        .with(|body| &mut body.field, error.path.as_str())
        .with(|body| &mut body.line, error.line)
        .with(|body| &mut body.column, error.column)
}

/// Checks the head at once, so that the future does not have to keep it.
fn read(
    request: Request,
    app: &App,
    bytes_max: usize,
) -> impl Future<Output = Result<Bytes, Problem>> {
    let room = reserve(&request, app, bytes_max);
    let body = request.into_body();
    async move {
        let (room, limit) = (room?, Duration::from_millis(BODY_WAIT_MS_MAX));
        let collected = tokio::time::timeout(limit, collect(body, app, &room, bytes_max)).await;
        let bytes = collected.unwrap_or_else(|_| {
            Err(Problem::new(ErrorCode::InvalidRequest, "the body did not arrive in time")
                .with_status(StatusCode::REQUEST_TIMEOUT))
        })?;
        if let Some(caller) = room.uncharged() {
            charge(app, &caller, Charge::Bytes(bytes.len() as u64)).await?;
        }
        Ok(bytes)
    }
}

/// Refuses a body by its headers, or returns the reservation for it.
fn reserve(request: &Request, app: &App, bytes_max: usize) -> Result<BodyReservation, Problem> {
    plainly_coded(request.headers())?;
    let declared = request.headers().get(CONTENT_LENGTH);
    let declared = declared.and_then(|value| value.to_str().ok()?.parse::<usize>().ok());
    if declared.is_some_and(|length| length > bytes_max) {
        return Err(too_large(bytes_max));
    }
    let room = &RequestContext::from_extensions(request.extensions())?.room;
    app.bodies.expect(room, declared.unwrap_or(0))?;
    Ok(room.clone())
}

/// Reads the complete body, reserving buffer space as it arrives.
async fn collect(
    body: Body,
    app: &App,
    room: &BodyReservation,
    bytes_max: usize,
) -> Result<Bytes, Problem> {
    let mut chunks = body.into_data_stream();
    let (mut first, mut rest) = (Bytes::new(), BytesMut::new());
    while let Some(chunk) = chunks.next().await {
        let chunk = chunk.map_err(|_| Problem::field("body", "the body is incomplete"))?;
        let length = first.len() + rest.len() + chunk.len();
        if length > bytes_max {
            return Err(too_large(bytes_max));
        }
        app.bodies.take(room, length)?;
        if first.is_empty() && rest.is_empty() {
            first = chunk;
            continue;
        }
        if rest.is_empty() {
            rest.extend_from_slice(&std::mem::take(&mut first));
        }
        rest.extend_from_slice(&chunk);
    }
    Ok(if rest.is_empty() { first } else { rest.freeze() })
}

/// Refuses other encodings than uncompressed UTF-8.
fn plainly_coded(headers: &HeaderMap) -> Result<(), Problem> {
    let identity = |value: &[u8]| value.trim_ascii().eq_ignore_ascii_case(b"identity");
    if headers.get_all(CONTENT_ENCODING).iter().any(|coding| !identity(coding.as_bytes())) {
        let message = "send the body as it is, without `Content-Encoding`";
        return Err(unsupported("Content-Encoding", message));
    }
    let declared = headers.get(CONTENT_TYPE).and_then(|declared| declared.to_str().ok());
    let parameters = declared.unwrap_or_default().split(';').skip(1);
    let charsets = parameters.filter_map(|parameter| {
        let (name, value) = parameter.split_once('=')?;
        name.trim().eq_ignore_ascii_case("charset").then_some(value.trim().trim_matches('"'))
    });
    let known = ["utf-8", "utf8", "us-ascii"];
    for charset in charsets {
        if !known.iter().any(|name| charset.eq_ignore_ascii_case(name)) {
            return Err(unsupported("Content-Type", "send the body in UTF-8"));
        }
    }
    Ok(())
}

fn unsupported(header: &str, message: &str) -> Problem {
    Problem::new(ErrorCode::InvalidRequest, message)
        .with_status(StatusCode::UNSUPPORTED_MEDIA_TYPE)
        .with(|body| &mut body.field, header)
}

pub(crate) fn too_large(bytes_max: usize) -> Problem {
    let message = format!("a body has at most {bytes_max} bytes here");
    Problem::new(ErrorCode::BodyTooLarge, message).with(|body| &mut body.limit_bytes, bytes_max)
}
