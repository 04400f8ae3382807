//! One HTTP request in a document: method, url, headers, body and time-out.
//!
//! Invariant: scheme, host and port are fixed in the document, and no header is the gate's
//! own.

use types::HttpTarget;
use types::limits::{CONNECTOR_TIMEOUT_MS_DEFAULT, CONNECTOR_TIMEOUT_MS_MAX, LIST_ITEMS_MAX};
use yaml_reader::{Node, Report};

use super::destination::SUCCESS_DEFAULT;
use super::{json_body, secret, url};

/// Keys of every request.
const KEYS: [&str; 5] = ["method", "url", "headers", "body", "timeout"];
/// Headers that the gate, or the protocol, sets.
const OWN_HEADERS: [&str; 8] = [
    "idempotency-key",
    "host",
    "content-length",
    "transfer-encoding",
    "connection",
    "upgrade",
    "te",
    "trailer",
];

/// Reads a request that may have `more` keys. Where the document names no body, requests of the
/// methods that have one send `body`.
pub(super) fn read(
    node: &Node,
    more: &[&str],
    method: &str,
    body: &str,
    report: &mut Report<'_>,
) -> Option<HttpTarget> {
    let keys: Vec<&str> = KEYS.iter().chain(more).copied().collect();
    let fields = report.fields(node, &keys)?;
    let method = match fields.get("method") {
        Some(node) => read_method(node, report),
        None => Some(method.into()),
    };
    let url = report.required(node, &fields, "url").and_then(|node| read_url(node, report));
    let headers = fields.get("headers").map(|node| read_headers(node, report));
    let timeout_ms = fields.get("timeout").and_then(|node| read_timeout(node, report));
    let written = fields.get("body").map(|node| read_body(node, report));
    let method = method?;
    let has_body = matches!(method.as_str(), "POST" | "PUT" | "PATCH");
    Some(HttpTarget {
        method,
        url: url?,
        headers: headers.unwrap_or_default(),
        body: written.unwrap_or_else(|| has_body.then(|| body.into())),
        timeout_ms: timeout_ms.unwrap_or(CONNECTOR_TIMEOUT_MS_DEFAULT),
        honours_idempotency_key: false,
        success: vec![SUCCESS_DEFAULT],
        failed_without_effect: Vec::new(),
        retry: Vec::new(),
        success_when: None,
        failed_when: Vec::new(),
        key_lives_ms: None,
        over_quota: None,
        derives_key: false,
    })
}

/// A token of HTTP: a header's name or a method.
fn is_token(text: &str) -> bool {
    let allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"!#$%&'*+-.^_`|~".contains(&byte);
    !text.is_empty() && text.bytes().all(allowed)
}

fn read_method(node: &Node, report: &mut Report<'_>) -> Option<String> {
    let text = report.text(node)?;
    if !is_token(&text) {
        report.error(node, "a method is one word such as `POST`");
        return None;
    }
    Some(text.to_ascii_uppercase())
}

fn read_url(node: &Node, report: &mut Report<'_>) -> Option<String> {
    let text = report.text(node)?;
    if let Some(fault) = secret::fault(&text).or_else(|| url::fault(&text)) {
        report.error(node, &fault);
        return None;
    }
    Some(text)
}

pub(super) fn read_headers(node: &Node, report: &mut Report<'_>) -> Vec<(String, String)> {
    let mut headers: Vec<(String, String)> = Vec::new();
    let Some(members) = node.map() else {
        let message = format!("expected a mapping of headers, found {}", node.kind());
        report.error(node, &message);
        return headers;
    };
    if members.len() > LIST_ITEMS_MAX {
        report.error(node, &format!("more than {LIST_ITEMS_MAX} headers"));
        return headers;
    }
    for (key, value) in members {
        let Some(name) = report.key(key) else {
            continue;
        };
        let twice = headers.iter().any(|(earlier, _)| earlier.eq_ignore_ascii_case(name));
        if let Some(fault) = header_fault(name, twice) {
            report.error(key, &fault);
            continue;
        }
        let Some(text) = report.text(value) else {
            continue;
        };
        if let Some(fault) = header_value_fault(&text) {
            report.error(value, &fault);
        }
        headers.push((name.to_owned(), text));
    }
    headers
}

fn header_fault(name: &str, twice: bool) -> Option<String> {
    if !is_token(name) {
        return Some("a header's name has letters, digits and `-`, no blanks".into());
    }
    let lower = name.to_ascii_lowercase();
    if lower.starts_with("gate-") || OWN_HEADERS.contains(&lower.as_str()) {
        return Some(format!("`{name}` is set by the gate itself; leave it out"));
    }
    twice.then(|| format!("duplicate header `{name}`"))
}

fn header_value_fault(value: &str) -> Option<String> {
    if !value.bytes().all(|byte| matches!(byte, b' '..=b'~')) {
        return Some("a header's value is one line of printable ASCII".into());
    }
    secret::fault(value)
}

/// `null` sends no body, a mapping or a list is JSON.
fn read_body(node: &Node, report: &mut Report<'_>) -> Option<String> {
    if node.is_null() {
        return None;
    }
    let text = match node.map().is_some() || node.list().is_some() {
        true => json_body::template(node),
        false => read_template(node, "`null` sends no body", report)?,
    };
    if let Some(fault) = secret::fault(&text) {
        report.error(node, &fault);
    }
    Some(text)
}

/// A template that may be long; `without` says how to have none.
pub(super) fn read_template(node: &Node, without: &str, report: &mut Report<'_>) -> Option<String> {
    // The document's own limit is the body's: 4 KiB would be short for a template.
    let Some(text) = node.written() else {
        let message = format!("expected a template as text, found {}", node.kind());
        report.error(node, &message);
        return None;
    };
    if text.is_empty() {
        report.error(node, &format!("expected text, found empty text; {without}"));
    }
    Some(text.to_owned())
}

pub(super) fn read_timeout(node: &Node, report: &mut Report<'_>) -> Option<u32> {
    let text = report.text(node)?;
    let Some(timeout_ms) = yaml_reader::duration::parse_ms(&text) else {
        report.error(node, "a time-out is a duration such as `500ms`, `10s` or `2m`");
        return None;
    };
    let timeout_ms = u32::try_from(timeout_ms).ok();
    let timeout_ms = timeout_ms.filter(|found| (1..=CONNECTOR_TIMEOUT_MS_MAX).contains(found));
    if timeout_ms.is_none() {
        let seconds = CONNECTOR_TIMEOUT_MS_MAX / 1_000;
        report.error(node, &format!("a time-out is from 1ms up to {seconds}s, found {text}"));
    }
    timeout_ms
}
