//! Receives the body of a request.
//!
//! Invariant: a body is never read beyond its limit of size or time.

use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::http::header::{CONTENT_ENCODING, CONTENT_LENGTH, CONTENT_TYPE};
use axum::http::{HeaderMap, HeaderValue, StatusCode};
use bytes::{Bytes, BytesMut};
use futures::StreamExt;
use gate::ErrorCode;
use service::{BodyFormat, BodySource, NDJSON, Problem, too_large};
use types::KeyId;
use types::limits::{BODY_BYTES_MAX, BODY_WAIT_MS_MAX, INTENT_BATCH_BYTES_MAX};

use crate::server::bodies::{Bodies, BodyReservation};

/// A body that has not been read yet.
pub(crate) struct PendingBody {
    pub(crate) body: Body,
    pub(crate) bodies: Arc<Bodies>,
    pub(crate) room: BodyReservation,
}

impl BodySource for PendingBody {
    async fn read(
        self,
        headers: &HeaderMap,
        format: BodyFormat,
        key: Option<KeyId>,
    ) -> Result<Bytes, Problem> {
        let is_not =
            |expected| headers.get(CONTENT_TYPE).is_some_and(|one| !is_type(one, expected));
        let has_lines = format == BodyFormat::Lines;
        if has_lines && is_not(NDJSON) {
            let message = "send NDJSON, with `Content-Type: application/x-ndjson` or none";
            return Err(unsupported("Content-Type", message));
        }
        plainly_coded(headers)?;
        let bytes_max = if has_lines { INTENT_BATCH_BYTES_MAX } else { BODY_BYTES_MAX };
        let declared = headers.get(CONTENT_LENGTH);
        let declared = declared.and_then(|value| value.to_str().ok()?.parse().ok()).unwrap_or(0);
        if declared > bytes_max {
            return Err(too_large(bytes_max));
        }
        self.bodies.expect(key, &self.room, declared)?;
        let collecting = collect(self.body, &self.bodies, &self.room, bytes_max);
        let collected = tokio::time::timeout(Duration::from_millis(BODY_WAIT_MS_MAX), collecting);
        let bytes = collected.await.map_err(|_| {
            Problem::new(ErrorCode::InvalidRequest, "the body did not arrive in time")
                .with_status(StatusCode::REQUEST_TIMEOUT)
        })??;
        let is_json = matches!(format, BodyFormat::Json | BodyFormat::LateJson);
        if is_json && !bytes.is_empty() && is_not("application/json") {
            let message = "send JSON, with `Content-Type: application/json` or none";
            return Err(unsupported("Content-Type", message));
        }
        Ok(bytes)
    }
}

/// Reads the complete body, reserving buffer space as it arrives.
async fn collect(
    body: Body,
    bodies: &Bodies,
    room: &BodyReservation,
    bytes_max: usize,
) -> Result<Bytes, Problem> {
    let mut chunks = body.into_data_stream();
    let (mut first, mut rest) = (Bytes::new(), BytesMut::new());
    while let Some(chunk) = chunks.next().await {
        let chunk = chunk.map_err(|_| Problem::field("body", "the body is incomplete"))?;
        let length = first.len() + rest.len() + chunk.len();
        if length > bytes_max {
            return Err(too_large(bytes_max));
        }
        bodies.take(room, length)?;
        if first.is_empty() && rest.is_empty() {
            first = chunk;
            continue;
        }
        if rest.is_empty() {
            rest.extend_from_slice(&std::mem::take(&mut first));
        }
        rest.extend_from_slice(&chunk);
    }
    Ok(if rest.is_empty() { first } else { rest.freeze() })
}

/// Refuses other encodings than uncompressed UTF-8.
fn plainly_coded(headers: &HeaderMap) -> Result<(), Problem> {
    let identity = |value: &[u8]| value.trim_ascii().eq_ignore_ascii_case(b"identity");
    if headers.get_all(CONTENT_ENCODING).iter().any(|coding| !identity(coding.as_bytes())) {
        let message = "send the body as it is, without `Content-Encoding`";
        return Err(unsupported("Content-Encoding", message));
    }
    let declared = headers.get(CONTENT_TYPE).and_then(|declared| declared.to_str().ok());
    let parameters = declared.unwrap_or_default().split(';').skip(1);
    let charsets = parameters.filter_map(|parameter| {
        let (name, value) = parameter.split_once('=')?;
        name.trim().eq_ignore_ascii_case("charset").then_some(value.trim().trim_matches('"'))
    });
    let known = ["utf-8", "utf8", "us-ascii"];
    for charset in charsets {
        if !known.iter().any(|name| charset.eq_ignore_ascii_case(name)) {
            return Err(unsupported("Content-Type", "send the body in UTF-8"));
        }
    }
    Ok(())
}

/// This media type, with or without parameters.
fn is_type(declared: &HeaderValue, expected: &str) -> bool {
    let declared = declared.as_bytes();
    let end = declared.iter().position(|byte| *byte == b';').unwrap_or(declared.len());
    declared[..end].trim_ascii().eq_ignore_ascii_case(expected.as_bytes())
}

fn unsupported(header: &str, message: &str) -> Problem {
    Problem::new(ErrorCode::InvalidRequest, message)
        .with_status(StatusCode::UNSUPPORTED_MEDIA_TYPE)
        .with(|body| &mut body.field, header)
}
