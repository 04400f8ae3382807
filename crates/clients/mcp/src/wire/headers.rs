//! The headers of Streamable HTTP: which are relayed, and those that mirror the body.
//!
//! Invariant: only listed headers are relayed, so no credential of a client reaches a server.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use hyper::HeaderMap;
use hyper::header::{HeaderName, HeaderValue};

use crate::wire::message::{CALL, HEADER_MISMATCH, Invalid, Message};

pub(crate) const SESSION: &str = "mcp-session-id";
pub(crate) const VERSION: &str = "mcp-protocol-version";
pub(crate) const LAST_EVENT: &str = "last-event-id";
pub(crate) const PARAM: &str = "mcp-param-";
const METHOD: &str = "mcp-method";
const NAME: &str = "mcp-name";

/// The headers of a request or response that pass the proxy.
pub(crate) fn relayed(headers: &HeaderMap) -> HeaderMap {
    const OTHERS: [&str; 6] =
        ["accept", "allow", LAST_EVENT, "retry-after", "traceparent", "tracestate"];
    filtered(headers, |name| name.starts_with("mcp-") || OTHERS.contains(&name))
}

pub(crate) fn filtered(headers: &HeaderMap, keeps: impl Fn(&str) -> bool) -> HeaderMap {
    let kept = headers.iter().filter(|(name, _)| keeps(name.as_str()));
    kept.map(|(name, value)| (name.clone(), value.clone())).collect()
}

pub(crate) fn text<'h>(headers: &'h HeaderMap, name: &str) -> Option<&'h str> {
    headers.get(name)?.to_str().ok()
}

/// Sets a header, in base64 where the value is not safe as it is. An invalid name is skipped.
pub(crate) fn set(headers: &mut HeaderMap, name: &str, value: &str) {
    let is_safe = value.bytes().all(|byte| byte == b' ' || byte.is_ascii_graphic())
        && value.trim() == value
        && in_base64(value).is_none();
    let value = match is_safe {
        true => value.to_owned(),
        false => format!("=?base64?{}?=", STANDARD.encode(value)),
    };
    if let (Ok(name), Ok(value)) = (HeaderName::try_from(name), HeaderValue::try_from(value)) {
        headers.insert(name, value);
    }
}

/// Sets the headers that mirror a request of revision 2026-07-28 or later.
pub(crate) fn mirror(headers: &mut HeaderMap, message: &Message) {
    let Some(version) = message.version() else { return };
    set(headers, VERSION, &version);
    set(headers, METHOD, &message.method);
    if let Some(name) = name_of(message) {
        set(headers, NAME, &name);
    }
}

/// Refuses headers that disagree with the body: what routes by them would reach another tool than
/// the one that was judged.
pub(crate) fn check(headers: &HeaderMap, message: &Message) -> Result<(), Invalid> {
    let version = message.version();
    let is_required = version.is_some() && message.request_id().is_some();
    let method = Some(message.method.clone());
    for (header, expected) in [(VERSION, version), (METHOD, method), (NAME, name_of(message))] {
        let Some(expected) = expected else { continue };
        if is_required || headers.contains_key(header) {
            check_one(headers, header, Some(&expected), message)?;
        }
    }
    Ok(())
}

/// Refuses a message unless a header occurs once with this value, or without one not at all.
pub(crate) fn check_one(
    headers: &HeaderMap,
    header: &str,
    expected: Option<&str>,
    message: &Message,
) -> Result<(), Invalid> {
    let mut values = headers.get_all(header).iter();
    let fault = match (values.next(), values.next(), expected) {
        (None, _, None) => return Ok(()),
        (Some(value), None, Some(expected)) if says(value, expected, header) => return Ok(()),
        (None, ..) => "is missing",
        _ => "does not match the body",
    };
    let id = message.id.clone().unwrap_or_default();
    Err(Invalid { id, code: HEADER_MISMATCH, why: format!("the header {header} {fault}") })
}

fn name_of(message: &Message) -> Option<String> {
    message.params.text(match message.method.as_str() {
        CALL | "prompts/get" => "name",
        "resources/read" => "uri",
        "tasks/get" | "tasks/update" | "tasks/cancel" => "taskId",
        _ => return None,
    })
}

fn says(value: &HeaderValue, expected: &str, header: &str) -> bool {
    let Ok(value) = value.to_str() else { return false };
    match in_base64(value).filter(|_| header != METHOD && header != VERSION) {
        Some(encoded) => STANDARD.decode(encoded).is_ok_and(|bytes| bytes == expected.as_bytes()),
        None => value == expected,
    }
}

fn in_base64(value: &str) -> Option<&str> {
    value.strip_prefix("=?base64?")?.strip_suffix("?=")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_encoded_as_in_the_specification() {
        for (value, expected) in [
            ("us-west1", "us-west1"),
            ("Hello, 世界", "=?base64?SGVsbG8sIOS4lueVjA==?="),
            (" padded ", "=?base64?IHBhZGRlZCA=?="),
            ("line1\nline2", "=?base64?bGluZTEKbGluZTI=?="),
            ("=?base64?literal?=", "=?base64?PT9iYXNlNjQ/bGl0ZXJhbD89?="),
        ] {
            let mut headers = HeaderMap::new();
            set(&mut headers, NAME, value);
            assert_eq!(headers[NAME], expected);
            assert!(says(&headers[NAME], value, NAME));
        }
    }
}
