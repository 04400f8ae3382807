//! The id of a request, which its response and the lines of the log have.

use http::{HeaderMap, HeaderName, HeaderValue};
use types::limits::REQUEST_ID_CHARS_MAX;

/// The header with the id.
pub const X_REQUEST_ID: HeaderName = HeaderName::from_static("x-request-id");

/// The response's `X-Request-Id`.
#[derive(Clone)]
pub struct RequestId(HeaderValue);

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
        for (pair, byte) in digits.iter_mut().zip(cluster_keys::random::<8>()) {
            *pair = [byte >> 4, byte & 15].map(|half| b"0123456789abcdef"[usize::from(half)]);
        }
        Self(HeaderValue::from_bytes(&text).expect("hex digits are valid in a header"))
    }

    /// The id as a header.
    pub fn header_value(&self) -> HeaderValue {
        self.0.clone()
    }

    /// The id as text.
    pub fn text(&self) -> &str {
        self.0.to_str().unwrap_or_default()
    }
}
