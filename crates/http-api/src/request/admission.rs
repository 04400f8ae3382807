//! Admission of an authenticated request: its quotas, its count, and the log line of a refusal.

use std::time::Duration;

use axum::http::StatusCode;
use axum::http::header::CONTENT_LENGTH;
use axum::http::request::Parts;
use gate::{Caller, Charge, GateError, Sent};
use types::limits::BODY_BYTES_MAX;

use crate::request::call::Authed;
use crate::response::problem::Problem;
use crate::server::state::App;

/// A refusal is delayed by so much, so that a loop that ignores `Retry-After` costs little.
const REFUSAL_DELAY: Duration = Duration::from_millis(100);

/// Counts and charges the head of a request.
///
/// # Errors
/// 429; never for what finishes work that has started, which would end in doubt, nor for reading
/// quotas.
pub(crate) async fn admit(call: &Authed, parts: &Parts) -> Result<(), Problem> {
    let (app, caller) = (&call.app, &call.caller);
    let length = parts.headers.get(CONTENT_LENGTH);
    let length = length.and_then(|value| value.to_str().ok()?.parse::<u64>().ok());
    // A longer one is refused unread.
    let bytes = length.filter(|length| *length <= BODY_BYTES_MAX as u64).unwrap_or(0);
    let path = parts.uri.path();
    if path.starts_with("/v1/executions/") || path == "/v1/quotas" {
        app.gate.traffic().add(caller.who(), Sent { requests: 1, bytes, refused: 0 });
        return Ok(());
    }
    call.room.charge_unannounced(length.is_none());
    charge(app, caller, Charge::Request(bytes)).await
}

/// Counts and charges more of a request.
///
/// # Errors
/// 429.
pub(crate) async fn charge(app: &App, caller: &Caller, charge: Charge) -> Result<(), Problem> {
    let (requests, bytes) = match charge {
        Charge::Request(bytes) => (1, bytes),
        Charge::Lines(lines) => (lines, 0),
        Charge::Bytes(bytes) => (0, bytes),
    };
    app.gate.traffic().add(caller.who(), Sent { requests, bytes, refused: 0 });
    match app.gate.charge(caller, charge) {
        Ok(()) => Ok(()),
        Err(error) => Err(delayed(error).await),
    }
}

/// The answer for an error, late if a quota is its cause.
pub(crate) async fn delayed(error: GateError) -> Problem {
    if matches!(error, GateError::Quota(_)) {
        tokio::time::sleep(REFUSAL_DELAY).await;
    }
    error.into()
}

/// Names the caller of a refused request in the log: of overload and quotas once a minute, of the
/// rest at debug level.
pub(crate) fn note_refusal(app: &App, caller: &Caller, status: StatusCode, code: &str) {
    let (agent, name) = (caller.agent.id, &caller.agent.name);
    let is_load = matches!(status, StatusCode::TOO_MANY_REQUESTS | StatusCode::SERVICE_UNAVAILABLE);
    let refused = Sent { refused: 1, ..Sent::default() };
    if is_load && app.gate.traffic().add(caller.who(), refused) {
        tracing::warn!(%agent, ?name, code, "request refused; `qgate agent top` counts the rest");
    } else {
        tracing::debug!(%agent, ?name, code, "request refused");
    }
}
