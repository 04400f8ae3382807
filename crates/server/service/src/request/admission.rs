//! Admission of an authenticated request: its quotas and its count.

use std::time::Duration;

use gate::{Caller, Charge, GateError, Sent};
use http::header::CONTENT_LENGTH;
use types::limits::BODY_BYTES_MAX;

use crate::request::call::Authed;
use crate::response::problem::Problem;
use crate::state::App;

/// A refusal is delayed by so much, so that a loop that ignores `Retry-After` costs little.
const REFUSAL_DELAY: Duration = Duration::from_millis(100);

/// Counts and charges the head of a request. Returns whether its body is still to be charged,
/// because its length was not announced.
///
/// # Errors
/// 429; never for what finishes work that has started, which would end in doubt, nor for reading
/// quotas.
pub(crate) async fn admit(call: &Authed) -> Result<bool, Problem> {
    let (app, caller) = (&call.app, &call.caller);
    let length = call.headers.get(CONTENT_LENGTH);
    let length = length.and_then(|value| value.to_str().ok()?.parse::<u64>().ok());
    // A longer one is refused unread.
    let bytes = length.filter(|length| *length <= BODY_BYTES_MAX as u64).unwrap_or(0);
    let path = call.uri.path();
    if path.starts_with("/v1/executions/") || path == "/v1/quotas" {
        app.gate.traffic().add(caller.who(), Sent { requests: 1, bytes, refused: 0 });
        return Ok(false);
    }
    charge(app, caller, Charge::Request(bytes)).await?;
    Ok(length.is_none())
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
