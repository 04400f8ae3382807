//! Success responses: a status, a JSON body, and the position in the log.

use axum::body::Body;
use axum::http::header::{CACHE_CONTROL, CONTENT_TYPE};
use axum::http::{HeaderName, HeaderValue, StatusCode};
use axum::response::{IntoResponse, Response};
use cluster_log::ReadPoint;
use serde::Serialize;
use types::LogIndex;

/// The header with the log index.
pub(crate) const GATE_INDEX: HeaderName = HeaderName::from_static("gate-index");
/// The header with the term.
pub(crate) const GATE_TERM: HeaderName = HeaderName::from_static("gate-term");
const REPLAYED: HeaderName = HeaderName::from_static("idempotency-replayed");

/// Room for the answer to a submit.
const BODY_BYTES: usize = 1_536;
/// Room for its headers, with those of the outermost layer.
const HEADERS: usize = 6;

/// Serializes into a buffer that has room for so many bytes from the start.
pub(crate) fn json_bytes(value: &impl Serialize, room: usize) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(room);
    append_json(&mut bytes, value);
    bytes
}

/// Appends a value. Nothing is appended if it cannot be JSON, which no wire type does.
pub(crate) fn append_json(out: &mut Vec<u8>, value: &impl Serialize) {
    let start = out.len();
    if serde_json::to_writer(&mut *out, value).is_err() {
        out.truncate(start);
    }
}

/// A success response.
pub(crate) struct Success {
    status: StatusCode,
    body: Vec<u8>,
    at: Option<ReadPoint>,
    replayed: bool,
    headers: Vec<(HeaderName, HeaderValue)>,
}

impl Success {
    /// 200 with this body.
    pub(crate) fn ok(body: &impl Serialize) -> Self {
        Self::new(StatusCode::OK, body)
    }

    /// Any status with this body.
    pub(crate) fn new(status: StatusCode, body: &impl Serialize) -> Self {
        Self::bytes(status, json_bytes(body, BODY_BYTES))
    }

    /// Any status with serialized JSON.
    pub(crate) fn bytes(status: StatusCode, body: Vec<u8>) -> Self {
        Self { status, body, at: None, replayed: false, headers: Vec::new() }
    }

    /// Adds the log position of a read.
    pub(crate) fn at(mut self, point: ReadPoint) -> Self {
        self.at = Some(point);
        self
    }

    /// Adds the log position of a command.
    pub(crate) fn committed(self, answer: &gate::CommandReply) -> Self {
        self.at(ReadPoint { index: answer.index, term: answer.term })
    }

    /// Marks a replayed response.
    pub(crate) fn replayed(mut self, replayed: bool) -> Self {
        self.replayed = replayed;
        self
    }

    /// Adds a header.
    pub(crate) fn header(mut self, name: HeaderName, value: HeaderValue) -> Self {
        self.headers.push((name, value));
        self
    }
}

impl IntoResponse for Success {
    fn into_response(self) -> Response {
        let mut response = Response::new(Body::from(self.body));
        *response.status_mut() = self.status;
        let headers = response.headers_mut();
        headers.reserve(HEADERS);
        headers.insert(CONTENT_TYPE, const { HeaderValue::from_static("application/json") });
        headers.insert(CACHE_CONTROL, const { HeaderValue::from_static("no-store") });
        if self.replayed {
            headers.insert(REPLAYED, HeaderValue::from_static("true"));
        }
        if let Some(point) = self.at {
            put_point(headers, point);
        }
        headers.extend(self.headers);
        response
    }
}

/// Puts `Gate-Index` and `Gate-Term`.
pub(crate) fn put_point(headers: &mut axum::http::HeaderMap, point: ReadPoint) {
    let LogIndex(index) = point.index;
    headers.insert(GATE_INDEX, HeaderValue::from(index));
    headers.insert(GATE_TERM, HeaderValue::from(point.term));
}
