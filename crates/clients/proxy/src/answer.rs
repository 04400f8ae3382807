//! What clients receive: a service's answer, or the proxy's refusal.
//!
//! Invariant: the refusal of a submitted write has status 403 and no `Retry-After`. Common clients
//! take 202 for success, and retry 409, 429 and 503.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use http_body_util::combinators::UnsyncBoxBody;
use http_body_util::{BodyExt as _, Full};
use hyper::StatusCode;
use hyper::header::{CONTENT_TYPE, HeaderName, HeaderValue, PROXY_AUTHENTICATE};
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::limits::BODY_BYTES_MAX;

pub(crate) type Response = hyper::Response<UnsyncBoxBody<Bytes, String>>;

/// Why a request was not sent, or why its answer is unknown.
#[derive(Debug)]
pub struct Refusal {
    /// A word for programs, such as `held`.
    pub code: &'static str,
    /// What happened, and what to do next.
    pub message: String,
    status: StatusCode,
    pub(crate) intent: Option<String>,
}

/// The beginning of a service's answer, without credentials.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Head {
    pub(crate) status: u16,
    pub(crate) headers: Vec<(String, String)>,
}

/// An answer that the gate keeps for retries with an idempotency key, and for a resumed run.
#[derive(Serialize, Deserialize)]
pub(crate) struct StoredAnswer {
    /// Empty if only a resumed run may get the answer.
    key_digest: String,
    head: Head,
    /// It stays text where it can, so that searches for data to erase find it.
    body: String,
    is_base64: bool,
}

impl Refusal {
    pub(crate) fn new(code: &'static str, message: impl Into<String>) -> Self {
        Self { code, message: message.into(), status: StatusCode::FORBIDDEN, intent: None }
    }

    /// For a request that a route refuses with this reason.
    pub(crate) fn by_route(reason: &str) -> Self {
        Self::new("refused", format!("The proxy does not relay this request. {reason}"))
    }

    pub(crate) fn bad_request(why: impl std::fmt::Display) -> Self {
        Self::new("bad_request", format!("The request was not sent: {why}."))
            .with_status(StatusCode::BAD_REQUEST)
    }

    pub(crate) fn unsupported(what: &str) -> Self {
        Self::new("unsupported", format!("The proxy does not support {what}. Nothing was sent."))
    }

    pub(crate) fn too_large() -> Self {
        Self::new(
            "too_large",
            format!("The body exceeds {BODY_BYTES_MAX} bytes, and was not sent."),
        )
        .with_status(StatusCode::PAYLOAD_TOO_LARGE)
    }

    pub(crate) fn busy() -> Self {
        Self::new("busy", "The proxy is overloaded or stopping. Nothing was sent. Try again.")
            .with_status(StatusCode::SERVICE_UNAVAILABLE)
    }

    pub(crate) fn with_status(self, status: StatusCode) -> Self {
        Self { status, ..self }
    }

    pub(crate) fn about(self, intent: &str) -> Self {
        Self { intent: Some(intent.to_owned()), ..self }
    }

    /// The body has the message wherever the clients of common services look for one.
    pub(crate) fn into_response(self) -> Response {
        let Self { code, message, status, intent } = self;
        let message = format!("Quorum Gate: {message}");
        let body = json!({
            "kind": "Status", "apiVersion": "v1", "status": "Failure", "code": status.as_u16(),
            "ok": false, "message": message, "intent_id": intent,
            "error": { "type": "invalid_request_error", "code": code, "message": message },
        });
        let mut response = whole(body.to_string().into());
        *response.status_mut() = status;
        let headers = response.headers_mut();
        headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
        headers.insert("qgate-code", HeaderValue::from_static(code));
        if status == StatusCode::PROXY_AUTHENTICATION_REQUIRED {
            headers.insert(PROXY_AUTHENTICATE, HeaderValue::from_static("Basic realm=\"qgate\""));
        }
        match intent {
            Some(intent) => with_intent(response, &intent),
            None => response,
        }
    }
}

impl Head {
    pub(crate) fn apply_to(self, mut response: Response) -> Response {
        *response.status_mut() =
            StatusCode::from_u16(self.status).unwrap_or(StatusCode::BAD_GATEWAY);
        for (name, value) in self.headers {
            if let (Ok(name), Ok(value)) =
                (HeaderName::try_from(name), HeaderValue::try_from(value))
            {
                response.headers_mut().append(name, value);
            }
        }
        response
    }
}

impl StoredAnswer {
    pub(crate) fn new(key_digest: &str, head: Head, body: &[u8]) -> Self {
        let text = str::from_utf8(body).ok();
        let body = text.map_or_else(|| STANDARD.encode(body), str::to_owned);
        Self { key_digest: key_digest.to_owned(), head, body, is_base64: text.is_none() }
    }

    /// Returns `None` for another key: that request must not take this write for its own.
    pub(crate) fn replay(self, key_digest: &str) -> Option<Response> {
        let (head, body) = (self.key_digest == key_digest).then(|| self.into_parts())??;
        Some(replayed(head.apply_to(whole(body))))
    }

    pub(crate) fn into_parts(self) -> Option<(Head, Bytes)> {
        let body = if self.is_base64 { STANDARD.decode(self.body).ok()? } else { self.body.into() };
        Some((self.head, body.into()))
    }
}

/// An answer with status 200 and this body.
pub(crate) fn whole(body: Bytes) -> Response {
    Response::new(Full::new(body).map_err(|never| match never {}).boxed_unsync())
}

/// The answer for a write that a destination has made.
pub(crate) fn no_content() -> Response {
    let mut response = whole(Bytes::new());
    *response.status_mut() = StatusCode::NO_CONTENT;
    response
}

pub(crate) fn replayed(mut response: Response) -> Response {
    response.headers_mut().insert("qgate-replayed", HeaderValue::from_static("true"));
    response
}

pub(crate) fn with_intent(mut response: Response, intent: &str) -> Response {
    if let Ok(value) = HeaderValue::from_str(intent) {
        response.headers_mut().insert("qgate-intent", value);
    }
    response
}
