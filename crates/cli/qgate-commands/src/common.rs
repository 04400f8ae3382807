//! What several commands do alike: read an input file, and print the reasons for a decision.

use std::borrow::Cow;
use std::io::Read;
use std::path::Path;

use qgate_terminal::failure::Failure;
use qgate_terminal::files;
use qgate_terminal::output::{Column, Output, cell, harmless, table_of};
use serde_json::Value;
use types::limits::{BODY_BYTES_MAX, HITS_MAX};
use types::text;
use types::text::TextFault;

/// Hits of a reason that people are shown.
const HITS_SHOWN: usize = 3;

const REASONS: &[Column<api::Reason>] = &[
    ("outcome", |row| cell(&row.outcome)),
    ("by", |row| cell(&row.gate).or_else(|| cell(&row.policy))),
    ("rule", |row| cell(&row.rule)),
    ("file", |row| cell(&row.file)),
    ("line", |row| cell(&row.line)),
    ("hits", |row| (row.hits_total > 0).then(|| row.hits_total.to_string())),
    ("message", |row| cell(&row.message)),
];

/// Prints the reasons of a decision for people, if there are any, with the first places of each.
pub(crate) fn reasons(output: Output, reasons: &[api::Reason]) {
    if reasons.is_empty() || output.is_json() {
        return;
    }
    output.say("");
    // A rule about the whole intent points at no place in it. A 0 would read as "did not match".
    output.say(&table_of(reasons, REASONS));
    let lines = hit_lines(reasons);
    if !lines.is_empty() {
        output.say("");
        lines.iter().for_each(|line| output.say(line));
    }
}

/// The hits of the reasons, each with its path and an excerpt.
fn hit_lines(reasons: &[api::Reason]) -> Vec<String> {
    let mut lines = Vec::new();
    for reason in reasons {
        let hits = &reason.hits;
        if hits.is_empty() {
            continue;
        }
        let by = reason.gate.as_deref().or(reason.policy.as_deref()).unwrap_or("-");
        lines.push(format!("hits of {} by {by}", reason.rule));
        let shown = hits.iter().take(HITS_SHOWN);
        lines.extend(shown.map(|hit| format!("  {}: {}", hit.path, hit.excerpt)));
        let rest = reason.hits_total.saturating_sub(hits.len().min(HITS_SHOWN) as u64);
        if rest > 0 {
            lines.push(format!("  ... {rest} more; --output json names up to {HITS_MAX}"));
        }
    }
    lines.iter().map(|line| harmless(line)).collect()
}

/// Reads JSON from a file, or from standard input if the name is `-`.
///
/// # Errors
/// A usage failure that names file, line and column.
pub(crate) fn read_json(path: &Path) -> Result<Value, Failure> {
    let (name, bytes) = read_bytes(path, BODY_BYTES_MAX)?;
    payloads::json::parse(&bytes).map_err(|error| {
        let (line, column) = (error.line, error.column);
        Failure::usage(format!("{name}:{line}:{column}: {} at {}", error.message, error.path))
            .next("correct the JSON there, then run the command again")
    })
}

/// Reads text from a file, or from standard input if the name is `-`, as UTF-8 without a byte-order
/// mark; with the name for people.
///
/// # Errors
/// A usage failure, also for more than `bytes_max` bytes.
pub(crate) fn read_bytes(path: &Path, bytes_max: usize) -> Result<(String, Vec<u8>), Failure> {
    let (name, bytes) = read_as_is(path, bytes_max)?;
    let text = match text::decode(&bytes) {
        Ok(Cow::Owned(text)) => text.into_bytes(),
        // The parser reports where it is not UTF-8.
        Ok(Cow::Borrowed(_)) | Err(TextFault::Utf8 { .. }) => text::unmarked(&bytes).to_vec(),
        Err(fault) => return Err(Failure::usage(format!("{name}: {fault}"))),
    };
    Ok((name, text))
}

fn read_as_is(path: &Path, bytes_max: usize) -> Result<(String, Vec<u8>), Failure> {
    let unread = |what: String| {
        Failure::usage(what).next("name a JSON file that can be read, or - for standard input")
    };
    if path != Path::new("-") {
        let bytes = files::read(path, bytes_max).map_err(|error| unread(error.to_string()))?;
        return Ok((path.display().to_string(), bytes));
    }
    let name = "standard input".to_owned();
    let mut bytes = Vec::new();
    let limit = u64::try_from(bytes_max).unwrap_or(u64::MAX).saturating_add(1);
    let read = std::io::stdin().lock().take(limit).read_to_end(&mut bytes);
    read.map_err(|error| unread(format!("{name}: {error}")))?;
    if bytes.len() > bytes_max {
        return Err(Failure::usage(format!("{name}: more than {bytes_max} bytes")));
    }
    Ok((name, bytes))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn json_is_read_however_it_was_saved() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("intent.json");
        let text = "{\"name\": \"Zoë\"}\r\n";
        let marked = format!("\u{feff}{text}");
        let wide = |bytes_of: fn(u16) -> [u8; 2]| -> Vec<u8> {
            marked.encode_utf16().flat_map(bytes_of).collect()
        };
        for saved in
            [text.into(), marked.clone().into(), wide(u16::to_le_bytes), wide(u16::to_be_bytes)]
        {
            std::fs::write(&path, saved).unwrap();
            assert_eq!(read_json(&path).unwrap(), json!({"name": "Zoë"}));
        }
    }

    #[test]
    fn the_first_hits_of_a_reason_are_shown_with_their_places() {
        let hit = |number: u32| json!({"path": format!("$.m[{number}]"), "excerpt": "{{name}}\n"});
        let hits: Vec<Value> = (0..9).map(hit).collect();
        let reasons = [
            json!({"gate": "mail", "rule": "templates", "hits": hits, "hits_total": 104}),
            json!({"policy": "p", "rule": "over", "hits": [], "hits_total": 0}),
            json!({"policy": "p", "rule": "terms", "hits": [hit(7)], "hits_total": 1}),
        ];
        let reasons = reasons.map(|mut reason| {
            (reason["outcome"], reason["message"]) = ("hold".into(), "".into());
            client::decode(&reason).unwrap()
        });
        let expected = "\
hits of templates by mail
  $.m[0]: {{name}}\\u{a}
  $.m[1]: {{name}}\\u{a}
  $.m[2]: {{name}}\\u{a}
  ... 101 more; --output json names up to 100
hits of terms by p
  $.m[7]: {{name}}\\u{a}";
        assert_eq!(hit_lines(&reasons).join("\n"), expected);
        assert!(hit_lines(&[]).is_empty());
    }
}
