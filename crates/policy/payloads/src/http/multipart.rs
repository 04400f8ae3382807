//! Multipart forms (RFC 7578), whose fields have the names of a [`form`].
//!
//! A plain field is a string. A file, or a part with a type of its own, is an object with
//! `filename`, `content_type`, and `text` or `base64`.
//! Invariant: the body is sent as it was read, so what two parsers could read differently is
//! refused. Libraries are lenient instead.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use encoding_rs::{Encoding, UTF_8};
use memchr::memmem;
use serde_json::{Map, Value};

use super::disposition::Disposition;
use super::form::{self, FORM_NAMES_MAX};

/// Replaces the random boundary of a multipart body, so that a repeat is equal to the first.
pub const BOUNDARY: &str = "quorum-gate-5f0c7d1e9b3a4862";

const FILENAME: &str = "filename";
const CONTENT_TYPE: &str = "content_type";
const NOT_DELIMITED: &str = "its multipart form must begin with its boundary, end with the closing \
                             one, and have CRLF at the end of its lines";

/// The charset that the type of a form or of a part names.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Charset {
    /// UTF-8.
    Utf8,
    /// One such as ISO-8859-1, in which only ASCII means the same as in UTF-8.
    SingleByte,
    /// Any other, or several.
    Other,
}

impl Charset {
    /// Reads the value of a `Content-Type`. Returns `None` if it names no charset.
    #[must_use]
    pub fn from_content_type(content_type: &str) -> Option<Self> {
        let plain = content_type.to_ascii_lowercase().replace([' ', '\t', '"'], "");
        let named = plain.split(';').filter(|parameter| parameter.contains("charset"));
        let charsets = named.map(|parameter| {
            let label = parameter.strip_prefix("charset=").unwrap_or_default();
            match Encoding::for_label(label.as_bytes()) {
                Some(encoding) if encoding == UTF_8 => Self::Utf8,
                Some(encoding) if encoding.is_single_byte() => Self::SingleByte,
                _ => Self::Other,
            }
        });
        charsets.reduce(|one, other| if one == other { one } else { Self::Other })
    }
}

/// The names and values of a form whose boundary is [`BOUNDARY`]. `charset` is that of the fields
/// that name none.
///
/// # Errors
/// The part that is malformed or ambiguous, and why.
pub fn decode(bytes: &[u8], charset: Charset) -> Result<Vec<(String, Value)>, String> {
    let (first, last) = (format!("--{BOUNDARY}\r\n"), format!("\r\n--{BOUNDARY}--"));
    let whole = bytes.strip_suffix(b"\r\n").unwrap_or(bytes);
    let inner =
        whole.strip_prefix(first.as_bytes()).and_then(|it| it.strip_suffix(last.as_bytes()));
    let (inner, delimiter) = (inner.ok_or(NOT_DELIMITED)?, format!("\r\n{first}"));
    let (mut fields, mut from, mut names) = (Vec::new(), 0, 0);
    for end in memmem::find_iter(inner, &delimiter).chain([inner.len()]) {
        let part = &inner[from..end];
        let (name, value) = field(part, charset).map_err(|why| {
            format!("in part {}{} of its multipart form, {why}", fields.len() + 1, label(part))
        })?;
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
    (decode(&body, Charset::Utf8).ok()? == fields).then_some(body)
}

fn is_file(value: &Value) -> bool {
    value.get(FILENAME).is_some() || value.get(CONTENT_TYPE).is_some()
}

fn field(part: &[u8], form_charset: Charset) -> Result<(String, Value), String> {
    if memmem::find(part, BOUNDARY.as_bytes()).is_some() {
        return Err("the content has a line that looks like the boundary".into());
    }
    let end = memmem::find(part, b"\r\n\r\n").ok_or("no empty line follows the headers")?;
    let head = str::from_utf8(&part[..end]).map_err(|_| "a name is not in UTF-8; send it so")?;
    let content = &part[end + 4..];
    let (disposition, media) = headers(head, content.len())?;
    let Disposition { name, filename } = Disposition::parse(disposition)?;
    // `_charset_` changes how other fields are read, and the other names would look like a file.
    let is_file_key = |key: &&str| name.contains(&format!("[{key}]"));
    if name == "_charset_" || [FILENAME, CONTENT_TYPE].iter().any(is_file_key) {
        return Err("the name is reserved; use another".into());
    }
    let charset = media.and_then(Charset::from_content_type);
    let text = str::from_utf8(content).ok().filter(|text| !text.contains('\0'));
    let kind = media.and_then(|media| media.split(';').next()).unwrap_or("text/plain");
    if filename.is_none() && kind.trim().eq_ignore_ascii_case("text/plain") {
        // Some servers follow the charset, and others always read UTF-8.
        let text = text.filter(|text| match charset.unwrap_or(form_charset) {
            Charset::Utf8 => true,
            Charset::SingleByte => text.is_ascii(),
            Charset::Other => false,
        });
        let why = "the value is not text in UTF-8; send it with `text/plain; charset=UTF-8`, or as \
                   a file";
        return Ok((name.to_owned(), text.ok_or(why)?.into()));
    }
    let text = text.filter(|_| charset.is_none_or(|charset| charset == Charset::Utf8));
    let described = [(FILENAME, filename.as_deref()), (CONTENT_TYPE, media), ("text", text)];
    let members = described.into_iter();
    let mut file: Map<_, _> =
        members.filter_map(|(key, value)| Some((key.to_owned(), value?.into()))).collect();
    if text.is_none() {
        file.insert("base64".into(), STANDARD.encode(content).into());
    }
    Ok((name.to_owned(), file.into()))
}

/// The values of `Content-Disposition` and `Content-Type`, if no other header changes the content.
fn headers(head: &str, content_bytes: usize) -> Result<(&str, Option<&str>), String> {
    let (mut disposition, mut media) = (None, None);
    for line in head.split("\r\n") {
        let header = line.split_once(':').filter(|_| !line.contains(char::is_control));
        let (name, value) = header.ok_or("a header is malformed")?;
        let value = value.trim();
        let (is_clear, fault) = match &*name.to_ascii_lowercase() {
            "content-disposition" => (disposition.replace(value).is_none(), "occurs twice"),
            "content-type" => (media.replace(value).is_none(), "occurs twice"),
            "content-length" => (value.parse() == Ok(content_bytes), "is wrong"),
            "content-transfer-encoding" => {
                let is_plain = matches!(&*value.to_ascii_lowercase(), "7bit" | "8bit" | "binary");
                (is_plain, "names an encoding that only some servers decode; send plain bytes")
            }
            _ => (false, "is not supported; remove it"),
        };
        if !is_clear {
            return Err(format!("the header `{name:.40}` {fault}"));
        }
    }
    Ok((disposition.ok_or("the header `Content-Disposition` is missing")?, media))
}

/// What a part that cannot be read seems to be called, for an error.
fn label(part: &[u8]) -> String {
    let head = String::from_utf8_lossy(&part[..memmem::find(part, b"\r\n\r\n").unwrap_or(0)]);
    let name = head.split([';', '\r']).find_map(|it| it.trim_start().strip_prefix("name="));
    let name = name.map(|name| format!("{:.80}", name.trim_matches('"')));
    name.map(|name| format!(" ({name:?})")).unwrap_or_default()
}
