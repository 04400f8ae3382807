//! The header `Content-Disposition` of a part of a multipart form.
//!
//! Invariant: a file's name may be given in several encodings, but all must say the same.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use percent_encoding::percent_decode_str;

/// Besides letters and digits, what a value without quotes may contain (RFC 9110).
const TOKEN_SIGNS: &str = "!#$%&'*+-.^_`|~";
const MALFORMED: &str = "its Content-Disposition is malformed";

/// The names of a part.
pub(super) struct Disposition<'h> {
    pub(super) name: &'h str,
    pub(super) filename: Option<String>,
}

impl<'h> Disposition<'h> {
    pub(super) fn parse(header: &'h str) -> Result<Self, String> {
        let rest = header.strip_prefix("form-data");
        let mut rest = rest.ok_or("its Content-Disposition is not `form-data`")?;
        let (mut name, mut plain, mut extended) = (None, None, None);
        while !rest.is_empty() {
            let parameter = rest.strip_prefix(';').and_then(|it| it.trim_start().split_once('='));
            let (key, after) = parameter.ok_or(MALFORMED)?;
            let value;
            (value, rest) = split_value(after, name.is_some())?;
            let earlier = match key {
                "name" => name.replace(value),
                "filename" => plain.replace(value),
                "filename*" => extended.replace(value),
                _ => return Err(format!("the parameter `{key:.40}` is not supported; remove it")),
            };
            if earlier.is_some() {
                return Err(format!("it has `{key}` twice"));
            }
        }
        let name = name.ok_or("it has no name")?;
        if is_encoded_word(name) {
            return Err("only some servers decode a name such as this; use one in ASCII".into());
        }
        Ok(Self { name, filename: filename(plain, extended)? })
    }
}

/// A parameter's value, and what follows it.
fn split_value(text: &str, is_after_name: bool) -> Result<(&str, &str), &'static str> {
    if let Some(quoted) = text.strip_prefix('"') {
        let (value, rest) = quoted.split_once('"').ok_or(MALFORMED)?;
        if value.contains('\\') {
            return Err("servers differ on what a backslash in a name means; remove it");
        }
        return Ok((value, rest));
    }
    let (value, rest) = text.split_at(text.find(';').unwrap_or(text.len()));
    let is_token = value.chars().all(|it| it.is_ascii_alphanumeric() || TOKEN_SIGNS.contains(it));
    // PHP takes an apostrophe for a quote, which could hide the field's name.
    let may_quote = value.starts_with('\'') || (value.contains('\'') && !is_after_name);
    if value.is_empty() || !is_token || may_quote {
        return Err("a value in its Content-Disposition needs double quotes");
    }
    Ok((value, rest))
}

/// The file's name, from `filename` and `filename*`. Beyond ASCII, .NET sends the first as an
/// encoded word, and Apache's client with percent signs.
fn filename(plain: Option<&str>, extended: Option<&str>) -> Result<Option<String>, &'static str> {
    let Some(plain) = plain else {
        let why = "not all servers take it for a file; add `filename` to its `filename*`";
        return extended.map_or(Ok(None), |_| Err(why));
    };
    let mut name = plain.to_owned();
    if is_encoded_word(plain) {
        name = decode_word(plain).ok_or("its `filename` is encoded in an unsupported way")?;
    }
    if let Some(extended) = extended {
        let other = decode_extended(extended).ok_or("its `filename*` is not valid UTF-8")?;
        let is_escaped = !other.is_ascii() && percent_decode_str(plain).eq(other.bytes());
        if other != name && !is_escaped {
            return Err("its `filename` and `filename*` differ; send one name, or only `filename`");
        }
        name = other;
    }
    if name.contains(|it: char| it.is_control() || matches!(it, '"' | '\\')) {
        return Err("its file's name has a quote, a backslash or a control character");
    }
    Ok(Some(name))
}

/// Whether a server may decode a part of the text by RFC 2047.
fn is_encoded_word(text: &str) -> bool {
    text.split_once("=?").is_some_and(|(_, rest)| rest.contains("?="))
}

/// Decodes `=?utf-8?B?…?=`, unless the name did not need that.
fn decode_word(word: &str) -> Option<String> {
    let (label, rest) = word.split_at_checked("=?utf-8?B?".len())?;
    let bytes = STANDARD.decode(rest.strip_suffix("?=")?).ok()?;
    let is_needed = label.eq_ignore_ascii_case("=?utf-8?B?") && !bytes.is_ascii();
    String::from_utf8(bytes).ok().filter(|_| is_needed)
}

/// Decodes `utf-8''…` (RFC 8187).
fn decode_extended(value: &str) -> Option<String> {
    let (charset, rest) = value.split_once('\'')?;
    let (_language, escaped) = rest.split_once('\'')?;
    let name = percent_decode_str(escaped).decode_utf8().ok()?;
    charset.eq_ignore_ascii_case("utf-8").then(|| name.into_owned())
}
