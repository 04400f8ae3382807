//! Multipart forms (RFC 7578), whose fields have the names of a [`form`].
//!
//! A plain field is a string. A file, or a part with a type of its own, is an object with
//! `filename`, `content_type`, and `text` or `base64`.
//! Invariant: the body is sent as it was read, so what two parsers could read differently is
//! refused. Libraries are lenient instead.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use memchr::memmem;
use serde_json::{Map, Value};

use super::form::{self, FORM_NAMES_MAX};

/// Replaces the random boundary of a multipart body, so that a repeat is equal to the first.
pub const BOUNDARY: &str = "quorum-gate-5f0c7d1e9b3a4862";

const FILENAME: &str = "filename";
const CONTENT_TYPE: &str = "content_type";
const MALFORMED: &str = "its multipart body is malformed or ambiguous";

/// The names and values of a form whose boundary is [`BOUNDARY`].
///
/// # Errors
/// What is malformed.
pub fn decode(bytes: &[u8]) -> Result<Vec<(String, Value)>, String> {
    let (first, last) = (format!("--{BOUNDARY}\r\n"), format!("\r\n--{BOUNDARY}--"));
    let whole = bytes.strip_suffix(b"\r\n").unwrap_or(bytes);
    let inner =
        whole.strip_prefix(first.as_bytes()).and_then(|it| it.strip_suffix(last.as_bytes()));
    let (inner, delimiter) = (inner.ok_or(MALFORMED)?, format!("\r\n{first}"));
    let (mut fields, mut from, mut names) = (Vec::new(), 0, 0);
    for end in memmem::find_iter(inner, &delimiter).chain([inner.len()]) {
        let (name, value) = field(&inner[from..end]).ok_or(MALFORMED)?;
        names += 1 + name.matches('[').count();
        if names > FORM_NAMES_MAX {
            return Err(format!("a form can have at most {FORM_NAMES_MAX} fields"));
        }
        fields.push((name, value));
        from = end + delimiter.len();
    }
    Ok(fields)
}

/// The body for a payload. Returns `None` if no form says exactly this.
pub(super) fn encode(payload: Value, lists: &[String]) -> Option<Vec<u8>> {
    let fields = form::flatten_values(payload, lists, is_file)?;
    let mut body = Vec::new();
    for (name, value) in &fields {
        let mut head = format!("--{BOUNDARY}\r\nContent-Disposition: form-data; name=\"{name}\"");
        if let Some(filename) = value[FILENAME].as_str() {
            head = format!("{head}; filename=\"{filename}\"");
        }
        if let Some(media) = value[CONTENT_TYPE].as_str() {
            head = format!("{head}\r\nContent-Type: {media}");
        }
        let content = match value.as_str().or(value["text"].as_str()) {
            Some(text) => text.into(),
            None => STANDARD.decode(value["base64"].as_str()?).ok()?,
        };
        body.extend([head.as_bytes(), b"\r\n\r\n", &content, b"\r\n"].concat());
    }
    body.extend(format!("--{BOUNDARY}--\r\n").into_bytes());
    // This also finds a quote or a line break in a name, and the boundary in a value.
    (decode(&body).ok()? == fields).then_some(body)
}

fn is_file(value: &Value) -> bool {
    value.get(FILENAME).is_some() || value.get(CONTENT_TYPE).is_some()
}

fn field(part: &[u8]) -> Option<(String, Value)> {
    if memmem::find(part, BOUNDARY.as_bytes()).is_some() {
        return None;
    }
    let end = memmem::find(part, b"\r\n\r\n")?;
    let (head, content) = (str::from_utf8(&part[..end]).ok()?, &part[end + 4..]);
    let (mut disposition, mut media) = (None, None);
    for line in head.split("\r\n") {
        let (name, value) = line.split_once(':').filter(|_| !line.contains(char::is_control))?;
        let value = value.trim();
        let is_clear = match &*name.to_ascii_lowercase() {
            "content-disposition" => disposition.replace(value).is_none(),
            "content-type" => media.replace(value).is_none(),
            "content-length" => value.parse() == Ok(content.len()),
            "content-transfer-encoding" => matches!(value, "7bit" | "8bit" | "binary"),
            _ => false,
        };
        is_clear.then_some(())?;
    }
    let (name, filename) = names(disposition?)?;
    let plain = media.unwrap_or("text/plain").to_ascii_lowercase().replace([' ', '"'], "");
    let is_utf8 = plain.split(';').all(|it| !it.contains("charset") || it == "charset=utf-8");
    let text = str::from_utf8(content).ok().filter(|text| is_utf8 && !text.contains('\0'));
    if filename.is_none() && plain.split(';').next() == Some("text/plain") {
        return Some((name.to_owned(), text?.into()));
    }
    let described = [(FILENAME, filename), (CONTENT_TYPE, media), ("text", text)].into_iter();
    let mut file: Map<_, _> =
        described.filter_map(|(key, value)| Some((key.to_owned(), value?.into()))).collect();
    if text.is_none() {
        file.insert("base64".into(), STANDARD.encode(content).into());
    }
    Some((name.to_owned(), file.into()))
}

/// The field's name and the file's, from `Content-Disposition`.
fn names(disposition: &str) -> Option<(&str, Option<&str>)> {
    let (mut rest, mut name, mut filename) = (disposition.strip_prefix("form-data")?, None, None);
    while !rest.is_empty() {
        let (key, after) = rest.strip_prefix(';')?.trim_start().split_once("=\"")?;
        let value;
        (value, rest) = after.split_once('"')?;
        let earlier = match key {
            "name" => name.replace(value),
            FILENAME => filename.replace(value),
            _ => return None,
        };
        (earlier.is_none() && !value.contains('\\')).then_some(())?;
    }
    // `_charset_` changes how other fields are read, and the other names would look like a file.
    let is_special = |name: &str| {
        name == "_charset_"
            || [FILENAME, CONTENT_TYPE].iter().any(|key| name.contains(&format!("[{key}]")))
    };
    Some((name.filter(|name| !is_special(name))?, filename))
}
