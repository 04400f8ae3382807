//! Server-sent events, written a page at a time.
//!
//! A page is formatted where it is read, and the connection's thread only sends its bytes.
//! Invariant: each frame of a stream's body consists of whole events; the gRPC API relies on it.

use std::convert::Infallible;

use axum::Extension;
use axum::body::Body;
use axum::http::header::{CACHE_CONTROL, CONTENT_TYPE};
use axum::response::{IntoResponse, Response};
use futures::{Stream, StreamExt as _};
use serde::Serialize;

use crate::server::finish::Streaming;

/// Appends one event to a page. Compact JSON has no line breaks, so the data is one line.
pub(crate) fn write_event(
    page: &mut Vec<u8>,
    name: Option<&str>,
    id: Option<u64>,
    data: &impl Serialize,
) {
    if let Some(name) = name {
        page.extend_from_slice(format!("event: {name}\n").as_bytes());
    }
    if let Some(id) = id {
        page.extend_from_slice(format!("id: {id}\n").as_bytes());
    }
    page.extend_from_slice(b"data: ");
    // Wire types have string keys only and cannot fail otherwise.
    let _ = serde_json::to_writer(&mut *page, data);
    page.extend_from_slice(b"\n\n");
}

/// A response that sends these pages of events.
pub(crate) fn event_stream(pages: impl Stream<Item = Vec<u8>> + Send + 'static) -> Response {
    let headers = [(CONTENT_TYPE, "text/event-stream"), (CACHE_CONTROL, "no-cache")];
    let body = Body::from_stream(pages.map(Ok::<_, Infallible>));
    (headers, Extension(Streaming), body).into_response()
}
