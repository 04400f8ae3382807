//! Log time as text. Output is ISO 8601 in UTC, with milliseconds.

use jiff::Timestamp;
use jiff::civil::Date;
use jiff::fmt::temporal::DateTimePrinter;
use jiff::tz::TimeZone;
use types::LogTime;

/// The text of a time, such as `2026-11-22T12:18:48.557Z`.
#[must_use]
pub fn iso(time: LogTime) -> String {
    let ms = i64::try_from(time.0).unwrap_or(i64::MAX);
    let at = Timestamp::from_millisecond(ms).unwrap_or(Timestamp::MAX);
    DateTimePrinter::new().precision(Some(3)).timestamp_to_string(&at)
}

/// Reads a time with its zone, or a date, which is its midnight in UTC. Returns Unix milliseconds.
#[must_use]
pub fn read_text(text: &str) -> Option<i64> {
    if let Ok(at) = text.parse::<Timestamp>() {
        return Some(at.as_millisecond());
    }
    // The parser also accepts a date within a longer text, and would guess its zone.
    let date: Date = text.parse().ok().filter(|_| text.len() == "2026-11-22".len())?;
    Some(date.to_zoned(TimeZone::UTC).ok()?.timestamp().as_millisecond())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_have_milliseconds_and_never_fail() {
        let cases = [
            (0, "1970-01-01T00:00:00.000Z"),
            (1_795_349_928_557, "2026-11-22T12:18:48.557Z"),
            (1_795_349_928_000, "2026-11-22T12:18:48.000Z"),
        ];
        for (ms, text) in cases {
            assert_eq!(iso(LogTime(ms)), text);
        }
        assert!(iso(LogTime(u64::MAX)).starts_with("9999-12-30"), "{}", iso(LogTime(u64::MAX)));
    }
}
