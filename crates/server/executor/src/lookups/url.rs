//! The URL of a look-up: the destination's URL, a policy's path and an agent's keys.
//!
//! The result is still a template of the destination, with its references to secrets.
//! Invariant: neither a path nor a key adds a template or a reference to it, and a key stays within
//! its segment or parameter.

use outbound::QUERY;
use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};
use templates::secret_marks::pieces;
use types::{LookupRequest, LookupSource};

/// What is encoded in the literal parts of a path: what a URL cannot hold, and the braces of
/// templates and of references to secrets.
const LITERAL: &AsciiSet =
    &CONTROLS.add(b' ').add(b'"').add(b'#').add(b'<').add(b'>').add(b'\\').add(b'{').add(b'}');

/// The path that a look-up requests below its destination's URL.
///
/// # Errors
/// The look-up has no `path`, or a key cannot be a part of it.
pub fn path(request: &LookupRequest) -> Result<String, String> {
    match &request.source {
        LookupSource::Path(parts) => filled(parts, &request.keys),
        _ => Err("it has no `path`".into()),
    }
}

/// Refuses a key that would name another resource even when it is encoded.
pub(super) fn check_key(key: &str) -> Result<(), String> {
    if key.is_empty() {
        return Err("a key is empty, so the URL would name something else".into());
    }
    // Some proxies decode `%2F` and `%5C` before they resolve dot segments.
    if key.split(['/', '\\']).any(|part| matches!(part, "." | "..")) {
        return Err("a key has `.` or `..` as a segment, which would change the URL's path".into());
    }
    Ok(())
}

/// The literal parts of a path with one key between each two of them.
pub(super) fn filled(parts: &[impl AsRef<str>], keys: &[String]) -> Result<String, String> {
    if parts.len() != keys.len() + 1 {
        let placeholders = parts.len().saturating_sub(1);
        return Err(format!("the path takes {placeholders} key(s), but got {}", keys.len()));
    }
    let mut path = String::new();
    for (at, part) in parts.iter().enumerate() {
        let part = part.as_ref();
        let is_escape = |rest: &str| {
            rest.as_bytes().get(..2).is_some_and(|two| two.iter().all(u8::is_ascii_hexdigit))
        };
        // A key could complete the escape.
        if !part.split('%').skip(1).all(is_escape) {
            return Err("the path has a `%` without two hexadecimal digits; write `%25`".into());
        }
        path.extend(utf8_percent_encode(part, LITERAL));
        if let Some(key) = keys.get(at) {
            check_key(key)?;
            path.extend(utf8_percent_encode(key, QUERY));
        }
    }
    Ok(path)
}

/// A URL with a path appended to its own. The queries of both are kept.
pub(super) fn joined(url: &str, path: &str) -> String {
    let (base, base_query) = split_query(url);
    let (path, query) = path.split_once('?').unwrap_or((path, ""));
    let mut joined = match path {
        "" => base.to_owned(),
        _ => format!("{}/{}", base.trim_end_matches('/'), path.strip_prefix('/').unwrap_or(path)),
    };
    let queries = [base_query, query].into_iter().filter(|query| !query.is_empty());
    for (separator, query) in ['?', '&'].into_iter().zip(queries) {
        joined.push(separator);
        joined.push_str(query);
    }
    joined
}

/// The URL of one record as that of its collection: its path ends before the first segment that has
/// a template.
pub(super) fn collection(url: &str) -> String {
    let (base, query) = split_query(url);
    let base = match pieces(base).as_slice() {
        [(true, literal), _, ..] => literal.rsplit_once('/').map_or(*literal, |(before, _)| before),
        _ => base,
    };
    if query.is_empty() { base.to_owned() } else { format!("{base}?{query}") }
}

/// A URL template before and after its first `?` outside of a template's tags.
fn split_query(url: &str) -> (&str, &str) {
    let mut start = 0;
    for (is_literal, piece) in pieces(url) {
        if let Some(at) = piece.find('?').filter(|_| is_literal) {
            return (&url[..start + at], &url[start + at + 1..]);
        }
        start += piece.len();
    }
    (url, "")
}

#[cfg(test)]
mod tests {
    use percent_encoding::percent_decode_str;
    use proptest::prelude::*;

    use super::*;

    proptest! {
        /// A URL parser finds every accepted key unchanged, in its own segment and parameter.
        #[test]
        fn a_key_stays_a_value(key in r"[./\\%2eE?#&=;{}$ a\té]{0,6}") {
            let Ok(path) = filled(&["/a/", "/b?q=", ""], &[key.clone(), key.clone()]) else {
                return Ok(());
            };
            let url = url::Url::parse(&joined("https://shop.example/v1/?k=1", &path)).unwrap();
            let decoded = |text| percent_decode_str(text).decode_utf8().unwrap().into_owned();
            let segments: Vec<String> = url.path_segments().unwrap().map(decoded).collect();
            prop_assert_eq!(segments, ["v1", "a", key.as_str(), "b"]);
            let pairs: Vec<(String, String)> = url.query_pairs().into_owned().collect();
            prop_assert_eq!(pairs, [("k".into(), "1".into()), ("q".into(), key)]);
        }
    }
}
