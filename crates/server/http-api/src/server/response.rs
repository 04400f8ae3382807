//! Turns the answer of an operation into a response.

use std::convert::Infallible;

use axum::body::Body;
use axum::http::header::{CACHE_CONTROL, CONTENT_TYPE};
use axum::http::{HeaderName, HeaderValue};
use axum::response::Response;
use futures::StreamExt;
use service::{AnswerBody, Encoded, NDJSON};

/// The header with the log index.
const GATE_INDEX: HeaderName = HeaderName::from_static("gate-index");
/// The header with the term.
const GATE_TERM: HeaderName = HeaderName::from_static("gate-term");
const REPLAYED: HeaderName = HeaderName::from_static("idempotency-replayed");
const JSON: HeaderValue = HeaderValue::from_static("application/json");
const LINES: HeaderValue = HeaderValue::from_static(NDJSON);
const EVENTS: HeaderValue = HeaderValue::from_static("text/event-stream");
const NO_STORE: HeaderValue = HeaderValue::from_static("no-store");
const NO_CACHE: HeaderValue = HeaderValue::from_static("no-cache");
/// Room for the headers of a submit's answer, with those of the outermost layer.
const HEADERS: usize = 6;

/// Extension that marks a streaming response.
#[derive(Clone, Copy)]
pub(crate) struct Streaming;

pub(crate) fn respond(answer: Encoded) -> Response {
    let is_stream = matches!(answer.body, AnswerBody::Events(_) | AnswerBody::Lines(_));
    let (body, described) = match answer.body {
        AnswerBody::Json(bytes) => (bytes.into(), Some((JSON, NO_STORE))),
        AnswerBody::File(bytes) => (bytes.into(), None),
        AnswerBody::Lines(pages) => (Body::from_stream(pages), Some((LINES, NO_STORE))),
        AnswerBody::Events(pages) => {
            (Body::from_stream(pages.map(Ok::<_, Infallible>)), Some((EVENTS, NO_CACHE)))
        }
    };
    let mut response = Response::new(body);
    *response.status_mut() = answer.status;
    let headers = response.headers_mut();
    headers.reserve(HEADERS);
    if let Some((media_type, cache)) = described {
        headers.insert(CONTENT_TYPE, media_type);
        headers.insert(CACHE_CONTROL, cache);
    }
    if answer.replayed {
        headers.insert(REPLAYED, HeaderValue::from_static("true"));
    }
    if let Some(point) = answer.at {
        headers.insert(GATE_INDEX, point.index.0.into());
        headers.insert(GATE_TERM, point.term.into());
    }
    headers.extend(answer.headers);
    if is_stream {
        response.extensions_mut().insert(Streaming);
    }
    if let Some(share) = answer.share {
        response.extensions_mut().insert(share);
    }
    response
}
