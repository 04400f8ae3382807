//! The outermost layer: request ids, lines of the log, metrics, panics and error responses.
//!
//! Invariant: every response has an `X-Request-Id`, and is JSON unless its route says otherwise; a
//! panic is a 500 without details.

use std::panic::AssertUnwindSafe;

use axum::extract::Request;
use axum::http::header::X_CONTENT_TYPE_OPTIONS;
use axum::http::{HeaderValue, StatusCode, Uri};
use axum::response::Response;
use futures::FutureExt;
use futures::future::BoxFuture;
use gate::ErrorCode;
use service::{Attempt, Problem, X_REQUEST_ID};

use crate::server::bodies::BodyReservation;
use crate::server::meters::Watched;
use crate::server::response::{Streaming, respond};

/// The decoded parameters of a path, by their names in the route's template.
pub(crate) type PathParameters = Vec<(&'static str, String)>;

pub(crate) type Responding = BoxFuture<'static, Result<Response, Problem>>;
pub(crate) type Handler = Box<dyn Fn(Incoming) -> Responding + Send + Sync>;

/// A request as this layer gives it to a handler.
pub(crate) struct Incoming {
    pub(crate) request: Request,
    pub(crate) attempt: Attempt,
    pub(crate) room: BodyReservation,
    /// `None` if one of them is not percent-encoded UTF-8.
    pub(crate) path: Option<PathParameters>,
}

/// Runs a request and completes its response.
pub(crate) fn finish(
    request: Request,
    watched: Watched,
    path: Option<PathParameters>,
    handler: &Handler,
) -> BoxFuture<'static, Response> {
    let attempt = Attempt::new(request.method().clone(), request.headers(), watched.route());
    let room = BodyReservation::default();
    let incoming = Incoming { request, attempt: attempt.clone(), room: room.clone(), path };
    let running = AssertUnwindSafe(handler(incoming)).catch_unwind();
    let scope = attempt.clone();
    let finishing = async move {
        let result = running.await.unwrap_or_else(|_| {
            tracing::error!("a request panicked");
            Err(Problem::internal())
        });
        let mut response = match result {
            Ok(response) => response,
            Err(problem) => {
                let problem = attempt.failed(problem).await;
                if let Some(cause) = problem.cause() {
                    tracing::error!(cause, "a request failed");
                }
                respond(problem.encode(attempt.request_id().text()))
            }
        };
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

/// 405.
pub(crate) fn unknown_method(uri: &Uri) -> Problem {
    let message = "this route does not support this method; /openapi.json lists those it does";
    Problem::new(ErrorCode::InvalidRequest, message)
        .with_status(StatusCode::METHOD_NOT_ALLOWED)
        .says("Method not allowed")
        .with(|body| &mut body.path, uri.path())
}

/// A handler that answers every request with a problem.
pub(crate) fn refusing(problem: impl Fn(&Uri) -> Problem + Send + Sync + 'static) -> Handler {
    Box::new(move |incoming| Box::pin(std::future::ready(Err(problem(incoming.request.uri())))))
}
