//! The body of a request, as rules see it and as the service receives it.

use std::collections::BTreeSet;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use memchr::memmem;
use payloads::http::multipart::{self, BOUNDARY, Charset};
use payloads::http::{Format, form};
use serde_json::{Value, json};

use crate::git::{self, Push};
use crate::route::Route;

pub(crate) struct Body {
    pub(crate) format: Format,
    pub(crate) value: Value,
    pub(crate) bytes: Bytes,
    /// The names of its form that have become lists.
    pub(crate) lists: Vec<String>,
    pub(crate) push: Option<Push>,
}

impl Body {
    /// Decodes the body of a request that matches this route exactly, or none. The content type is
    /// changed if the body gets another boundary.
    pub(crate) fn decode(
        content_type: &mut String,
        bytes: Bytes,
        route: Option<&Route>,
    ) -> Result<Self, String> {
        if bytes.is_empty() {
            return Ok(Self::new(Format::None, json!({}), bytes));
        }
        if route.is_some_and(|route| route.git) {
            let (value, push) = git::decode(&bytes)?;
            return Ok(Self { push: Some(push), ..Self::new(Format::Git, value, bytes) });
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
                return Ok(Self::new(Format::Json, value, bytes));
            }
        }
        if is_clear && media == "application/x-www-form-urlencoded" {
            return Self::form(&bytes, route);
        }
        if media == "multipart/form-data" && route.is_some_and(|route| route.multipart) {
            return Self::multipart(content_type, &bytes, route);
        }
        let is_read = route.is_some_and(|route| route.read);
        let fixed = if is_read { None } else { with_fixed_boundary(content_type, &bytes).ok() };
        let bytes = fixed.unwrap_or(bytes);
        let (format, value) = match str::from_utf8(&bytes) {
            Ok(text) if is_clear && !text.contains('\0') => (Format::Text, json!(text)),
            _ => (Format::Binary, json!({ "base64": STANDARD.encode(&bytes) })),
        };
        Ok(Self::new(format, value, bytes))
    }

    fn new(format: Format, value: Value, bytes: Bytes) -> Self {
        Self { format, value, bytes, lists: Vec::new(), push: None }
    }

    fn form(bytes: &Bytes, route: Option<&Route>) -> Result<Self, String> {
        if matches!(bytes.trim_ascii_start().first(), Some(b'{' | b'[')) {
            return Err("the form looks like JSON; set Content-Type: application/json".into());
        }
        let pairs = form::decode(bytes)?;
        let bytes = if route.is_some_and(|route| route.read) {
            // Some servers take `;` for `&`.
            bytes.split(|byte| *byte == b';').collect::<Vec<_>>().join(&b"%3B"[..])
        } else {
            form::encode(&pairs).into()
        };
        let fields = pairs.into_iter().map(|(name, value)| (name, value.into())).collect();
        Self::from_fields(Format::Form, fields, bytes.into(), route)
    }

    fn multipart(
        content_type: &mut String,
        bytes: &[u8],
        route: Option<&Route>,
    ) -> Result<Self, String> {
        let bytes = with_fixed_boundary(content_type, bytes)?;
        let charset = Charset::from_content_type(content_type).unwrap_or(Charset::Utf8);
        if charset == Charset::Other || content_type.contains(',') {
            let why = "the Content-Type of its multipart form must have one type, and no charset \
                       but UTF-8 or one such as ISO-8859-1";
            return Err(why.into());
        }
        let fields = multipart::decode(&bytes, charset)?;
        if charset == Charset::SingleByte {
            // Apache's client says so by default, and some servers would apply it to all fields.
            *content_type = format!("multipart/form-data; charset=UTF-8; boundary={BOUNDARY}");
        }
        Self::from_fields(Format::Multipart, fields, bytes, route)
    }

    /// A write must declare its lists, because a server may read only one of the values.
    fn from_fields(
        format: Format,
        fields: Vec<(String, Value)>,
        bytes: Bytes,
        route: Option<&Route>,
    ) -> Result<Self, String> {
        let (names, values): (Vec<String>, Vec<Value>) = fields.into_iter().unzip();
        let (mut seen, mut lists) = (BTreeSet::new(), BTreeSet::new());
        for name in &names {
            let is_repeated = !seen.insert(name);
            if route.is_some_and(|it| it.lists.contains(name) || (it.read && is_repeated)) {
                lists.insert(name.clone());
            }
        }
        let lists = Vec::from_iter(lists);
        let value = form::nest_values(names.iter().map(String::as_str).zip(values), &lists)?;
        Ok(Self { lists, ..Self::new(format, value, bytes) })
    }
}

/// Fails, and leaves the content type as it is, unless all parsers find the same delimiters.
fn with_fixed_boundary(content_type: &mut String, bytes: &[u8]) -> Result<Bytes, String> {
    let unclear = "its Content-Type must be in lower case, and have one multipart boundary";
    let (media, rest) = content_type.split_once("boundary=").ok_or(unclear)?;
    let (boundary, further) = rest.split_at(rest.find(';').unwrap_or(rest.len()));
    let has_another = [media, further].iter().any(|it| it.to_lowercase().contains("boundary"));
    if has_another || !media.starts_with("multipart/") || boundary.matches('"').count() % 2 == 1 {
        return Err(unclear.into());
    }
    if memmem::find(bytes, BOUNDARY.as_bytes()).is_some() {
        return Err("its multipart body contains the proxy's own boundary".into());
    }
    let dashed = format!("--{}", boundary.trim_matches('"'));
    let rest = bytes.strip_prefix(dashed.as_bytes());
    let rest = rest.ok_or("its multipart body must begin with the boundary of its Content-Type")?;
    // Google's Python client ends its lines without a carriage return.
    let newline: &[u8] = if rest.starts_with(b"\n") { b"\n" } else { b"\r\n" };
    let (mut fixed, mut from) = (format!("--{BOUNDARY}").into_bytes(), 0);
    for (part, at) in (1..).zip(memmem::find_iter(rest, &format!("\n{dashed}"))) {
        let (before, after) = (&rest[from..=at], &rest[at + 1 + dashed.len()..]);
        if !before.ends_with(newline) || !(after.starts_with(newline) || after.starts_with(b"--")) {
            return Err(format!(
                "in part {part} of its multipart body, a line is a boundary for only some servers"
            ));
        }
        fixed.extend_from_slice(before);
        fixed.extend_from_slice(format!("--{BOUNDARY}").as_bytes());
        from = at + 1 + dashed.len();
    }
    fixed.extend_from_slice(&rest[from..]);
    *content_type = format!("{media}boundary={BOUNDARY}{further}");
    Ok(fixed.into())
}
