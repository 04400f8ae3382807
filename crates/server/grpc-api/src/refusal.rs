//! Converts error responses of the HTTP API to a gRPC status, with the JSON problem as metadata.
//!
//! Invariant: the metadata is short, however long the problem is.

use hyper::http::response::Parts;
use hyper::{HeaderMap, StatusCode};
use tonic::metadata::{Ascii, MetadataMap, MetadataValue};
use tonic::{Code, Status};

use crate::question::picked;

/// Response headers that are returned as metadata.
const TOLD: [&str; 5] =
    ["gate-index", "gate-term", "idempotency-replayed", "retry-after", "x-request-id"];
const CODE: &str = "gate-code";
const PROBLEM: &str = "gate-problem-bin";
/// Characters of a message. Clients accept only a few kilobytes of headers.
const MESSAGE_CHARS_MAX: usize = 1_000;
/// Bytes of the problem as JSON; a longer one is left out.
const PROBLEM_BYTES_MAX: usize = 4 * 1_024;
/// The status of a duplicate submit.
const DUPLICATE: &str = "duplicate_blocked";

/// The gRPC status for an error response.
pub(crate) fn refusal(head: &Parts, body: &[u8]) -> Status {
    let (name, message) = code_and_message(body).unwrap_or_default();
    let mut metadata = told(&head.headers);
    if let Ok(name) = name.parse::<MetadataValue<Ascii>>() {
        metadata.insert(CODE, name);
    }
    if body.len() <= PROBLEM_BYTES_MAX {
        metadata.insert_bin(PROBLEM, MetadataValue::from_bytes(body));
    }
    let code = if name == DUPLICATE { Code::AlreadyExists } else { code(head.status) };
    let message: String = message.chars().take(MESSAGE_CHARS_MAX).collect();
    Status::with_metadata(code, message, metadata)
}

/// The metadata for the headers of a response.
pub(crate) fn told(headers: &HeaderMap) -> MetadataMap {
    MetadataMap::from_headers(picked(headers, &TOLD))
}

/// A message that cannot be converted to an HTTP request.
pub(crate) fn unreadable(message: String) -> Status {
    let mut status = Status::invalid_argument(message);
    status.metadata_mut().insert(CODE, MetadataValue::from_static("invalid_request"));
    status
}

/// A response of the HTTP API that cannot be parsed.
pub(crate) fn broken(error: &dyn std::fmt::Display) -> Status {
    tracing::error!(%error, "cannot parse a response of the HTTP API");
    Status::internal("internal error; this node's log has the details")
}

/// The gRPC code for an HTTP status. docs/reference/api.md has this table.
fn code(status: StatusCode) -> Code {
    match status {
        StatusCode::BAD_REQUEST => Code::InvalidArgument,
        StatusCode::UNAUTHORIZED => Code::Unauthenticated,
        StatusCode::FORBIDDEN => Code::PermissionDenied,
        StatusCode::NOT_FOUND => Code::NotFound,
        StatusCode::REQUEST_TIMEOUT => Code::DeadlineExceeded,
        StatusCode::CONFLICT
        | StatusCode::GONE
        | StatusCode::PRECONDITION_FAILED
        | StatusCode::UNPROCESSABLE_ENTITY => Code::FailedPrecondition,
        StatusCode::PAYLOAD_TOO_LARGE
        | StatusCode::TOO_MANY_REQUESTS
        | StatusCode::INSUFFICIENT_STORAGE => Code::ResourceExhausted,
        StatusCode::SERVICE_UNAVAILABLE => Code::Unavailable,
        _ => Code::Internal,
    }
}

fn code_and_message(body: &[u8]) -> Option<(String, String)> {
    if let Ok(api::Problem { code, error, message, .. }) = serde_json::from_slice(body) {
        return Some((code.unwrap_or(error), message));
    }
    let api::DuplicateAnswer { status, duplicate } = serde_json::from_slice(body).ok()?;
    Some((status.to_string(), duplicate.block_reason))
}
