//! New values converted to the types of their columns.

use jiff::Timestamp;
use jiff::tz::TimeZone;
use serde_json::value::{RawValue, to_raw_value};
use types::whole::whole;

use crate::connectors::records::{Fields, Record};

/// Types that accept digits alone.
const INTEGERS: [&str; 3] = ["smallint", "integer", "bigint"];

/// The values as a JSON object. A whole number that is written as 5.0 becomes digits for an integer
/// column; a time with a zone becomes the same moment in UTC for a column without one. All others
/// stay as they were approved.
pub(super) fn text(fields: &Fields, columns: &[(&str, &str)]) -> String {
    let spelled = |(column, kind): &(&str, &str)| {
        let value = fields.0.get(*column)?;
        let spelled = match *kind {
            kind if INTEGERS.contains(&kind) => digits(value),
            kind if kind.starts_with("timestamp") && is_zoneless(kind) => in_utc(value),
            _ => None,
        };
        Some(((*column).to_owned(), spelled?))
    };
    let spelled: Vec<(String, Box<RawValue>)> = columns.iter().filter_map(spelled).collect();
    if spelled.is_empty() {
        return fields.text();
    }
    let mut fields = fields.clone();
    fields.0.extend(spelled);
    fields.text()
}

/// The same for a record's `set`, with the SQL texts of a rollback in the order of the columns.
pub(super) fn to_write(record: &Record, columns: &[(&str, &str)]) -> String {
    let literals = record.hints().literals;
    if literals.is_empty() {
        return text(&record.set, columns);
    }
    let listed: Vec<_> = columns.iter().map(|(column, _)| literals.get(*column)).collect();
    let mut fields = record.set.clone();
    // Their JSON may not convert to the column's type at all.
    fields.0.extend(literals.keys().map(|column| (column.clone(), RawValue::NULL.to_owned())));
    fields.0.insert(String::new(), to_raw_value(&listed).expect("texts are JSON"));
    text(&fields, columns)
}

/// `timestamp without time zone` and `time without time zone`, with or without a precision, and
/// arrays of them.
pub(super) fn is_zoneless(kind: &str) -> bool {
    kind.trim_end_matches("[]").ends_with("without time zone")
}

/// A time with an offset, as UTC without it. In other spellings the server finds what it would drop
/// (`sql.rs`).
fn in_utc(value: &RawValue) -> Option<Box<RawValue>> {
    let text: String = serde_json::from_str(value.get()).ok()?;
    let moment: Timestamp = text.trim().parse().ok()?;
    let text = moment.to_zoned(TimeZone::UTC).datetime().to_string();
    RawValue::from_string(format!("\"{text}\"")).ok()
}

/// The digits of a whole number that is written otherwise, as text too.
fn digits(value: &RawValue) -> Option<Box<RawValue>> {
    let written = value.get();
    let number = written.strip_prefix('"').and_then(|rest| rest.strip_suffix('"'));
    let number = number.unwrap_or(written);
    if !number.contains(['.', 'e', 'E']) {
        return None;
    }
    RawValue::from_string(whole(number)?).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_whole_numbers_for_integers_are_respelled() {
        let fields = r#"{"a":5.0,"b":5.5,"c":5.0,"d":"5.0","e":"e","f":null,"g":7}"#;
        let fields: Fields = serde_json::from_str(fields).unwrap();
        let columns = [
            ("a", "bigint"),
            ("b", "integer"),
            ("c", "text"),
            ("d", "smallint"),
            ("e", "integer"),
            ("f", "integer"),
            ("g", "integer"),
        ];
        let expected = r#"{"a":5,"b":5.5,"c":5.0,"d":5,"e":"e","f":null,"g":7}"#;
        assert_eq!(text(&fields, &columns), expected);
    }
    #[test]
    fn a_time_with_a_zone_is_kept_in_utc_where_a_column_has_none() {
        let fields = r#"{"a":"2026-12-24T10:00:00+02:00","b":"2026-12-24 10:00:00.5Z",
            "c":"2026-12-24T10:00:00","d":"2026-12-24T10:00:00+02:00"}"#;
        let fields: Fields = serde_json::from_str(fields).unwrap();
        let zoneless = "timestamp(3) without time zone";
        let columns = [
            ("a", zoneless),
            ("b", "timestamp without time zone"),
            ("c", zoneless),
            ("d", "timestamp with time zone"),
        ];
        let expected = concat!(
            r#"{"a":"2026-12-24T08:00:00","b":"2026-12-24T10:00:00.5","#,
            r#""c":"2026-12-24T10:00:00","d":"2026-12-24T10:00:00+02:00"}"#,
        );
        assert_eq!(text(&fields, &columns), expected);
    }
}
