//! Server-sent events, written a page at a time.
//!
//! A page is formatted where it is read, and the connection's thread only sends its bytes.
//! Invariant: each frame of a stream's body consists of whole events; the gRPC API relies on it.

use futures::{Stream, StreamExt as _};
use http::StatusCode;
use serde::Serialize;

use crate::operation::content::Events;
use crate::response::answer::{Answer, AnswerBody};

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

/// An answer that sends these pages of events.
pub(crate) fn event_stream<T>(
    pages: impl Stream<Item = Vec<u8>> + Send + 'static,
) -> Answer<Events<T>> {
    Answer::with_body(StatusCode::OK, AnswerBody::Events(pages.boxed()))
}
