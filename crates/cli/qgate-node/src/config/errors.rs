//! Errors of a configuration, in terms of the file and not of its parser.
//!
//! Every key is parsed by its type, so the parser knows what it expected; this adds the key, the
//! value found, and the correction where that is certain.

use serde_yaml::{Error, Location};
use yaml_reader::duration::parse_seconds;
use yaml_reader::{nearest, plain_yaml};

const MAPPING: &str = "a mapping with keys of its own";

/// `line:column: message` of a YAML error, on one line.
pub(super) fn placed(error: &Error, text: &str) -> String {
    let mut error = error.without_snippet();
    while let Error::AliasError { error: inner, .. } = error {
        error = inner;
    }
    let place = error.location().filter(|place| place.line() > 0);
    let what = Spot::of(text, place).told(error);
    match place {
        Some(place) => format!("{}:{}: {what}", place.line(), place.column()),
        None => format!(" {what}"),
    }
}

/// The place where the parser stopped.
struct Spot<'t> {
    /// The key that the value belongs to.
    key: Option<&'t str>,
    value: &'t str,
    is_blank: bool,
}

impl<'t> Spot<'t> {
    fn of(text: &'t str, place: Option<Location>) -> Self {
        let is_blank =
            text.lines().all(|line| matches!(line.trim().chars().next(), None | Some('#')));
        let Some(place) = place else {
            return Self { key: None, value: "", is_blank };
        };
        let row = usize::try_from(place.line()).unwrap_or(1) - 1;
        let column = usize::try_from(place.column()).unwrap_or(1).saturating_sub(1);
        let line = text.lines().nth(row).unwrap_or_default();
        let at = line.char_indices().nth(column).map_or(line.len(), |(at, _)| at);
        // For a key without a value the parser names its colon.
        let at = if line[at..].starts_with(':') { at + 1 } else { at };
        let (before, value) = line.split_at(at);
        let above = || {
            let rows: Vec<&str> = text.lines().take(row).collect();
            let indent = |line: &str| line.len() - line.trim_start().len();
            let own = indent(line);
            let opens = |line: &&&str| indent(line) <= own && key_of(line).is_some();
            rows.iter().rev().find(opens).and_then(|line| key_of(line))
        };
        let is_first = before.trim_matches([' ', '-']).is_empty();
        let key = if is_first { above() } else { key_of(before) };
        let in_brackets = before.contains(['{', '[']);
        let end = value.find([',', '}', ']']).filter(|_| in_brackets).unwrap_or(value.len());
        let value = value[..end].split(" #").next().unwrap_or_default();
        Self { key, value: value.trim().trim_matches(['"', '\'']), is_blank }
    }

    fn told(&self, error: &Error) -> String {
        let Self { value, .. } = self;
        let key = self.key.map_or_else(|| "this".to_owned(), |key| format!("`{key}`"));
        match error {
            _ if self.is_blank => "the file is empty".into(),
            Error::DuplicateMappingKey { key: Some(key), .. } => {
                format!("duplicate key: `{key}` stands here twice")
            }
            Error::DuplicateMappingKey { key: None, .. } => "duplicate key".into(),
            Error::NullIntoString { .. } | Error::InvalidCharNull { .. } => {
                format!("{key} is empty")
            }
            Error::InvalidScalar { .. } | Error::Unexpected { .. } if value.is_empty() => {
                format!("{key} is empty")
            }
            Error::InvalidBooleanStrict { .. } => format!("{key} is true or false, not `{value}`"),
            Error::InvalidScalar { ty, .. } if ty.contains("bool") => {
                format!("{key} is true or false, not `{value}`")
            }
            Error::InvalidScalar { .. } => whole_number(&key, value),
            Error::SerdeInvalidType { unexpected, expected, .. }
            | Error::SerdeInvalidValue { unexpected, expected, .. } => {
                if unexpected.contains("unit") || unexpected.contains("null") {
                    return format!("{key} is empty");
                }
                format!("{key} is {}, not {unexpected}", shape(expected))
            }
            Error::Unexpected { expected, .. } => {
                let found = match value.chars().next() {
                    Some('[') => "a list".to_owned(),
                    Some('{') => "a mapping".to_owned(),
                    // It may be a secret that was written in place of its source.
                    _ if shape(expected) == MAPPING => "a single value".to_owned(),
                    _ => format!("`{value}`"),
                };
                format!("{key} is {}, not {found}", shape(expected))
            }
            Error::SerdeUnknownVariant { variant, expected, .. } => {
                let known = expected.join(" or ");
                format!("{key} is {known}, not `{variant}`{}", meant(variant, expected))
            }
            Error::SerdeUnknownField { field, expected, .. } => match meant(field, expected) {
                near if !near.is_empty() => format!("unknown field `{field}`{near}"),
                _ => format!("unknown field `{field}`; known are {}", expected.join(", ")),
            },
            Error::SerdeMissingField { field, .. } => format!("`{field}` is missing"),
            other => {
                let said = other.to_string();
                if said.contains("socket address") && value.is_empty() {
                    return format!("{key} is empty");
                }
                if said.contains("socket address") {
                    return format!(
                        "{key} is an address with a port, such as 127.0.0.1:4000, not `{value}`"
                    );
                }
                plain_yaml(&said)
            }
        }
    }
}

/// The last key of a line, if a value may follow it.
fn key_of(line: &str) -> Option<&str> {
    let line = line.split(" #").next().unwrap_or_default().trim_end();
    let before = line.strip_suffix(':')?;
    let start = before.rfind(['{', ',']).map_or(0, |at| at + 1);
    let key = before[start..].trim_start_matches([' ', '-']).trim_matches(['"', '\'']);
    (!key.is_empty()).then_some(key)
}

fn meant(word: &str, known: &[&'static str]) -> String {
    nearest(word, known).map(|near| format!(" (did you mean `{near}`?)")).unwrap_or_default()
}

/// The form that a value should have, from what its parser calls it.
fn shape(expected: &str) -> &'static str {
    let is = |words: &[&str]| words.iter().any(|word| expected.contains(word));
    match () {
        () if is(&["struct", "map"]) => MAPPING,
        () if is(&["sequence", "list", "array"]) => "a list",
        () if is(&["bool"]) => "true or false",
        () if is(&["u64", "u32", "u16", "integer"]) => "a whole number",
        () => "one value",
    }
}

/// What a number should have been, and which one where that is certain.
fn whole_number(key: &str, value: &str) -> String {
    let plain = counted(value, &[("", 1)]);
    let (number, what) = match key {
        _ if key.contains("bytes") => (counted(value, &BYTES), "a whole number of bytes"),
        _ if key.contains("seconds") => {
            (plain.or_else(|| parse_seconds(value)), "a whole number of seconds")
        }
        _ => (plain, "a whole number from 0 up"),
    };
    match number {
        Some(number) => format!("{key} is {what}; {value}: write {number}"),
        None => format!("{key} is {what}, not `{value}`"),
    }
}

const KIB: u64 = 1024;
/// As disks and memory are counted here; `1GB` is 2^30 bytes.
const BYTES: [(&str, u64); 16] = [
    ("", 1),
    ("b", 1),
    ("bytes", 1),
    ("k", KIB),
    ("kb", KIB),
    ("kib", KIB),
    ("m", KIB * KIB),
    ("mb", KIB * KIB),
    ("mib", KIB * KIB),
    ("g", KIB * KIB * KIB),
    ("gb", KIB * KIB * KIB),
    ("gib", KIB * KIB * KIB),
    ("t", KIB * KIB * KIB * KIB),
    ("tb", KIB * KIB * KIB * KIB),
    ("tib", KIB * KIB * KIB * KIB),
    ("byte", 1),
];

/// A number with a unit, or with separators between its digits, as an integer.
fn counted(value: &str, units: &[(&str, u64)]) -> Option<u64> {
    let value = value.to_ascii_lowercase();
    let end = value.rfind(|letter: char| letter.is_ascii_digit())? + 1;
    let (number, unit) = value.split_at(end);
    let (_, factor) = units.iter().find(|(name, _)| *name == unit.trim())?;
    let (whole, part) = match number.split_once('.') {
        // With one point and a unit it is a fraction; else it is ambiguous.
        Some((whole, part)) if *factor > 1 && part.len() < 4 => (whole, part),
        Some(_) => return None,
        None => (number, ""),
    };
    // Groups of three, whatever the separator.
    let groups: Vec<&str> = whole.split(['_', ',', ' ', '\'']).collect();
    let grouped = groups.len() == 1 || groups[1..].iter().all(|group| group.len() == 3);
    let digits = format!("{}{part}", groups.concat());
    if !grouped || !digits.bytes().all(|digit| digit.is_ascii_digit()) {
        return None;
    }
    let scale = 10_u64.checked_pow(u32::try_from(part.len()).ok()?)?;
    let scaled = digits.parse::<u64>().ok()?.checked_mul(*factor)?;
    scaled.is_multiple_of(scale).then(|| scaled / scale)
}
