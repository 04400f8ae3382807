//! The outermost layer: request ids, lines of the log, metrics, panics and error responses.
//!
//! Invariant: every response has an `X-Request-Id`, and is JSON unless its route says otherwise; a
//! panic is a 500 without details.

use std::panic::AssertUnwindSafe;
use std::sync::Arc;

use axum::extract::Request;
use axum::http::header::X_CONTENT_TYPE_OPTIONS;
use axum::http::{Extensions, HeaderValue, StatusCode, Uri};
use axum::response::{IntoResponse, Response};
use futures::FutureExt;
use futures::future::BoxFuture;
use gate::ErrorCode;

use crate::request::admission::note_refusal;
use crate::request::attempt::Attempt;
use crate::request::id::X_REQUEST_ID;
use crate::response::problem::Problem;
use crate::server::bodies::BodyReservation;
use crate::server::meters::Watched;

/// The decoded parameters of a path, by their names in the route's template.
pub(crate) type PathParameters = Vec<(&'static str, String)>;

/// A handler without its type.
pub(crate) type BoxedHandler<S> =
    Box<dyn Fn(Request, S) -> BoxFuture<'static, Response> + Send + Sync>;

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
        headers.insert(X_REQUEST_ID, attempt.request_id().header_value());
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

/// Extension that marks a streaming response.
#[derive(Clone, Copy)]
pub(crate) struct Streaming;
