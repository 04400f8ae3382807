//! The path of a request, in the one spelling that rules see and the service receives.
//!
//! Invariant: no path has a segment that a server may remove, or an escape that is escaped again.

use percent_encoding::{AsciiSet, percent_decode_str, utf8_percent_encode};

/// Servers cut a segment at `;`, so it is escaped. Services use the other delimiters of RFC 3986
/// as syntax, as in `/Accounts(7)` and `/things:batchGet`.
const ESCAPED: &AsciiSet = &outbound::QUERY
    .remove(b'!')
    .remove(b'$')
    .remove(b'&')
    .remove(b'\'')
    .remove(b'(')
    .remove(b')')
    .remove(b'*')
    .remove(b',')
    .remove(b'=')
    .remove(b':')
    .remove(b'@');

pub(crate) struct Path {
    pub(crate) text: String,
    /// Decoded, and without the empty one after a trailing slash.
    pub(crate) segments: Vec<String>,
}

impl Path {
    pub(crate) fn parse(sent: &str) -> Result<Self, &'static str> {
        let rest = sent.strip_prefix('/').ok_or("the path does not begin with a slash")?;
        if rest.contains(';') {
            return Err("the path has a semicolon, which servers read differently; write %3B");
        }
        let (mut text, mut segments) = (String::new(), Vec::new());
        for segment in rest.split_terminator('/') {
            let decoded = percent_decode_str(segment).decode_utf8();
            let decoded = decoded.map_err(|_| "the path is not text in UTF-8")?;
            check(&decoded)?;
            text.push('/');
            text.extend(utf8_percent_encode(&decoded, ESCAPED));
            segments.push(decoded.into_owned());
        }
        if sent.ends_with('/') {
            text.push('/');
        }
        Ok(Self { text, segments })
    }

    /// The segments for a server that decodes `%2F` before it divides the path.
    pub(crate) fn divided_at_escaped_slashes(&self) -> Vec<String> {
        let parts = self.segments.iter().flat_map(|segment| segment.split('/'));
        parts.filter(|part| !part.is_empty()).map(str::to_owned).collect()
    }
}

fn check(segment: &str) -> Result<(), &'static str> {
    if segment.is_empty() || segment.split(['/', ';']).any(|part| matches!(part.trim(), "." | ".."))
    {
        Err("the path has an empty segment, `.` or `..`")
    } else if segment.contains(|letter: char| letter == '\\' || letter.is_control()) {
        Err("the path has a backslash or a control character")
    } else if percent_decode_str(segment).count() < segment.len() {
        Err("the path is percent-encoded twice")
    } else {
        Ok(())
    }
}
