//! The outermost layer: request ids, lines of the log, metrics, panics and error responses.
//!
//! Invariant: every response has an `X-Request-Id`, and is JSON unless its route says otherwise; a
//! panic is a 500 without details.

use std::panic::AssertUnwindSafe;
use std::sync::Arc;

use axum::extract::Request;
use axum::http::header::X_CONTENT_TYPE_OPTIONS;
use axum::http::{Extensions, HeaderMap, HeaderName, HeaderValue, StatusCode, Uri};
use axum::response::{IntoResponse, Response};
use futures::FutureExt;
use futures::future::BoxFuture;
use gate::ErrorCode;
use types::limits::REQUEST_ID_CHARS_MAX;

use crate::request::admission::note_refusal;
use crate::request::attempt::Attempt;
use crate::response::problem::Problem;
use crate::server::bodies::BodyReservation;
use crate::server::meters::Watched;
use crate::server::router::{BoxedHandler, PathParameters};

const X_REQUEST_ID: HeaderName = HeaderName::from_static("x-request-id");

/// What this layer gives to the extractors of a request, as its one extension.
#[derive(Clone)]
pub(crate) struct RequestContext {
    pub(crate) attempt: Attempt,
    pub(crate) room: BodyReservation,
    /// `None` if one of them is not percent-encoded UTF-8.
    pub(crate) path: Option<PathParameters>,
}

impl RequestContext {
    /// # Errors
    /// 500 for a request that has not passed this layer.
    pub(crate) fn from_extensions(extensions: &Extensions) -> Result<&Self, Problem> {
        extensions.get().ok_or_else(|| Problem::internal().because(&"no outermost layer"))
    }
}

/// Runs a request and completes its response.
pub(crate) fn finish<S>(
    mut request: Request,
    watched: Watched,
    path: Option<PathParameters>,
    handler: &BoxedHandler<S>,
    state: S,
) -> BoxFuture<'static, Response> {
    let (attempt, room) = (Attempt::new(&request, watched.route()), BodyReservation::default());
    let context = RequestContext { attempt: attempt.clone(), room: room.clone(), path };
    request.extensions_mut().insert(context);
    let running = AssertUnwindSafe(handler(request, state)).catch_unwind();
    let scope = attempt.clone();
    let finishing = async move {
        let mut response = running.await.unwrap_or_else(|_| {
            tracing::error!("a request panicked");
            Problem::internal().into_response()
        });
        if let Some(problem) = response.extensions_mut().remove::<Arc<Problem>>() {
            attempt.record_if_refused(&problem).await;
            response = problem.render(attempt.request_id().text());
            if let Some((app, caller)) = room.caller() {
                note_refusal(&app, &caller, response.status(), problem.code().name());
            }
            if let Some(cause) = problem.cause() {
                tracing::error!(cause, "a request failed");
            }
        }
        drop(room);
        tracing::debug!(status = response.status().as_u16(), "answered");
        if response.extensions_mut().remove::<Streaming>().is_some() {
            response = response.map(|body| watched.until_end(body));
        } else {
            watched.answered(response.status());
        }
        let headers = response.headers_mut();
        headers.insert(X_REQUEST_ID, attempt.request_id().0.clone());
        headers.insert(X_CONTENT_TYPE_OPTIONS, const { HeaderValue::from_static("nosniff") });
        response
    };
    Box::pin(scope.scope(finishing))
}

/// 404 in the format of existing clients.
pub(crate) async fn unknown_route(uri: Uri) -> Problem {
    no_such_route(&uri)
}

/// The same for a handler with a wildcard path.
pub(crate) fn no_such_route(uri: &Uri) -> Problem {
    Problem::not_found("Not found", "no such route; /openapi.json lists all of them")
        .with(|body| &mut body.path, uri.path())
}

/// 405.
pub(crate) async fn unknown_method(uri: Uri) -> Problem {
    let message = "this route does not support this method; /openapi.json lists those it does";
    Problem::new(ErrorCode::InvalidRequest, message)
        .with_status(StatusCode::METHOD_NOT_ALLOWED)
        .says("Method not allowed")
        .with(|body| &mut body.path, uri.path())
}

/// The response's `X-Request-Id`.
#[derive(Clone)]
pub(crate) struct RequestId(HeaderValue);

/// Extension that marks a streaming response.
#[derive(Clone, Copy)]
pub(crate) struct Streaming;

impl RequestId {
    /// The client's id if it is valid, else a new one.
    pub(crate) fn new(headers: &HeaderMap) -> Self {
        if let Some(sent) = headers.get(X_REQUEST_ID)
            && (1..=REQUEST_ID_CHARS_MAX).contains(&sent.len())
            && sent.as_bytes().iter().all(u8::is_ascii_graphic)
        {
            return Self(sent.clone());
        }
        let mut text = *b"req_0000000000000000";
        let digits = text["req_".len()..].as_chunks_mut::<2>().0;
        for (pair, byte) in digits.iter_mut().zip(gate::ids::random::<8>()) {
            *pair = [byte >> 4, byte & 15].map(|half| b"0123456789abcdef"[usize::from(half)]);
        }
        Self(HeaderValue::from_bytes(&text).expect("hex digits are valid in a header"))
    }

    pub(crate) fn text(&self) -> &str {
        self.0.to_str().unwrap_or_default()
    }
}
