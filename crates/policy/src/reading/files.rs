//! Files that a text names: those that hold records, by their extensions.

use memchr::memchr2;

use crate::reading::names::Prefilter;

/// Extensions of files that hold records.
pub(crate) const DATA_FILES: [&str; 31] = [
    "7z", "accdb", "avro", "bz2", "csv", "db", "dbf", "feather", "gz", "jsonl", "mdb", "ndjson",
    "numbers", "ods", "orc", "parquet", "rar", "sav", "sqlite", "tab", "tar", "tgz", "tsv", "xls",
    "xlsb", "xlsm", "xlsx", "xlt", "xz", "zip", "zst",
];

/// The longest of them.
const ENDING_BYTES_MAX: usize = 7;

/// Quick check whether a text without a query may end in the name of such a file: this runs for
/// every text of a payload.
pub(super) fn may_end_in_one(text: &str) -> bool {
    let path = text.trim_ascii_end();
    matches!(path.as_bytes().last(), Some(b'"' | b'\'' | b')'))
        || last_dot(path).is_some_and(|dot| may_be_known(&path[dot + 1..]))
}

/// The dot before the extension of a path, if that is short enough.
fn last_dot(path: &str) -> Option<usize> {
    let from = path.len().saturating_sub(ENDING_BYTES_MAX + 1);
    Some(from + path.as_bytes()[from..].iter().rposition(|byte| *byte == b'.')?)
}

/// The extension of the one file that a text names, also at the end of a URL.
pub(crate) fn data_file(text: &str) -> Option<&'static str> {
    if text.len() > 1_024 {
        return None;
    }
    let text = text.trim_ascii();
    let path = &text[..memchr2(b'?', b'#', text.as_bytes()).unwrap_or(text.len())];
    let path = match matches!(path.as_bytes().last(), Some(b'"' | b'\'' | b')')) {
        true => path.trim_end_matches(['"', '\'', ')']),
        false => path,
    };
    // The extension first: it rules out nearly every text.
    let dot = last_dot(path)?;
    let (name, ending) = (&path[..dot], &path[dot + 1..]);
    let known = known_ending(ending)?;
    let is_text = text.contains(['\n', ',', ';', '<', '{']);
    let is_sentence =
        name.contains(". ") || name.contains(": ") || name.split_whitespace().count() > 8;
    (!is_text && !is_sentence && !name.is_empty()).then_some(known)
}

fn known_ending(ending: &str) -> Option<&'static str> {
    if !may_be_known(ending) {
        return None;
    }
    DATA_FILES.into_iter().find(|known| ending.eq_ignore_ascii_case(known))
}

/// Runs for each text with a full stop near its end: two letters and the length rule out most.
fn may_be_known(ending: &str) -> bool {
    match ending.as_bytes() {
        [first, .., last] => ENDINGS.may_have(*first, *last, ending.len()),
        _ => false,
    }
}

static ENDINGS: Prefilter = Prefilter::at(&[&DATA_FILES]);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_are_named_by_their_endings() {
        assert!(DATA_FILES.iter().all(|ending| ending.len() <= ENDING_BYTES_MAX));
        let cases = [
            ("leads 2026.csv", Some("csv")),
            ("https://files.example/leads.XLSX?v=2", Some("xlsx")),
            ("s3://exports/leads.csv.gz", Some("gz")),
            ("see the terms: they are in leads.csv", None),
            ("invoice.pdf", None),
            ("www.example.com", None),
        ];
        for (text, ending) in cases {
            assert_eq!(data_file(text), ending, "{text}");
            assert!(ending.is_none() || text.contains('?') || may_end_in_one(text), "{text}");
        }
    }
}
