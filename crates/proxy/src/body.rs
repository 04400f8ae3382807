//! The body of a request, as rules see it and as the service receives it.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use payloads::http::{Format, form};
use serde_json::{Value, json};

/// Replaces the random boundary of a multipart body, so that a repeat is equal to the first.
const BOUNDARY: &str = "quorum-gate-5f0c7d1e9b3a4862";

pub(crate) struct Body {
    pub(crate) format: Format,
    pub(crate) value: Value,
    pub(crate) bytes: Bytes,
}

impl Body {
    /// Decodes a body. The content type is changed if the body gets another boundary.
    pub(crate) fn decode(content_type: &mut String, bytes: Bytes) -> Result<Self, String> {
        if bytes.is_empty() {
            return Ok(Self { format: Format::None, value: json!({}), bytes });
        }
        let lower = content_type.to_ascii_lowercase();
        let mut parts = lower.split(';').map(|part| part.replace([' ', '\t', '"'], ""));
        let media = parts.next().unwrap_or_default();
        // Rules must not read a body in another way than a server may.
        let is_clear = !lower.contains(',')
            && parts
                .all(|part| !part.contains("charset") || part.replace('-', "") == "charset=utf8");
        if is_clear && (media == "application/json" || media.ends_with("+json")) {
            let value = payloads::json::parse(&bytes);
            let value = value.map_err(|error| format!("its JSON is invalid: {error}"))?;
            if value.is_object() || value.is_array() {
                return Ok(Self { format: Format::Json, value, bytes });
            }
        }
        if is_clear && media == "application/x-www-form-urlencoded" {
            if matches!(bytes.trim_ascii_start().first(), Some(b'{' | b'[')) {
                return Err("the form looks like JSON; set Content-Type: application/json".into());
            }
            let pairs = form::decode(&bytes)?;
            let (value, bytes) = (form::nest(&pairs)?, form::encode(&pairs).into());
            return Ok(Self { format: Format::Form, value, bytes });
        }
        let bytes = with_fixed_boundary(content_type, &bytes).unwrap_or(bytes);
        let (format, value) = match str::from_utf8(&bytes) {
            Ok(text) if is_clear && !text.contains('\0') => (Format::Text, json!(text)),
            _ => (Format::Binary, json!({ "base64": STANDARD.encode(&bytes) })),
        };
        Ok(Self { format, value, bytes })
    }
}

fn with_fixed_boundary(content_type: &mut String, bytes: &[u8]) -> Option<Bytes> {
    let (media, boundary) = content_type.split_once("boundary=")?;
    let is_taken = memchr::memmem::find(bytes, BOUNDARY.as_bytes()).is_some();
    if is_taken || !media.starts_with("multipart/") || boundary.contains(';') {
        return None;
    }
    let delimiter = format!("\r\n--{}", boundary.trim_matches('"'));
    let rest = bytes.strip_prefix(&delimiter.as_bytes()[2..])?;
    let (mut fixed, mut from) = (format!("--{BOUNDARY}").into_bytes(), 0);
    for at in memchr::memmem::find_iter(rest, &delimiter) {
        fixed.extend_from_slice(&rest[from..at]);
        fixed.extend_from_slice(format!("\r\n--{BOUNDARY}").as_bytes());
        from = at + delimiter.len();
    }
    fixed.extend_from_slice(&rest[from..]);
    *content_type = format!("{media}boundary={BOUNDARY}");
    Some(fixed.into())
}
