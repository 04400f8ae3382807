//! Log time as text. Output is ISO 8601 in UTC, with milliseconds.

use std::fmt;
use std::ops::Range;

use jiff::Timestamp;
use jiff::civil::{Date, DateTime};
use jiff::tz::{Offset, TimeZone};
use types::LogTime;

/// Why a text is not a time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TimeError {
    /// It is a time of day without a zone.
    NoZone,
    /// It has the form of a date or a time, but the calendar or the clock has no such value.
    Impossible,
    /// It is a date that does not begin with the year, such as `01/02/2026`.
    YearLast,
    /// The plus sign of its offset became a space, as it does in a URL.
    LostPlusSign,
    /// It is before 1970.
    TooEarly,
    /// Anything else.
    Malformed,
}

impl fmt::Display for TimeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::NoZone => "the time has no zone; add Z for UTC, or an offset such as +01:00",
            Self::Impossible => "this date or time does not exist; the order is year, month, day",
            Self::YearLast => "write the year first, then the month and the day, as in 2026-11-22",
            Self::LostPlusSign => "the offset has no sign; in a URL, write the plus sign as %2B",
            Self::TooEarly => "times before 1970 are not supported",
            Self::Malformed => {
                "expected a time with its zone or a date, such as 2026-11-22T09:30:00Z"
            }
        })
    }
}

impl std::error::Error for TimeError {}

/// The text of a time, such as `2026-11-22T12:18:48.557Z`.
#[must_use]
pub fn iso(time: LogTime) -> String {
    let ms = i64::try_from(time.0).unwrap_or(i64::MAX);
    let at = Timestamp::from_millisecond(ms).unwrap_or(Timestamp::MAX);
    let at = Offset::UTC.to_datetime(at);
    // An answer has up to a dozen times, and jiff's general printer takes several times as long.
    let mut text = *b"0000-00-00T00:00:00.000Z";
    let mut put = |places: Range<usize>, number: i16| {
        let mut rest = number.unsigned_abs();
        for digit in text[places].iter_mut().rev() {
            *digit = b"0123456789"[usize::from(rest % 10)];
            rest /= 10;
        }
    };
    put(0..4, at.year());
    put(5..7, at.month().into());
    put(8..10, at.day().into());
    put(11..13, at.hour().into());
    put(14..16, at.minute().into());
    put(17..19, at.second().into());
    put(20..23, at.millisecond());
    str::from_utf8(&text).unwrap_or_default().to_owned()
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

/// As [`read_text`], for the bounds of a period of the log.
///
/// # Errors
/// What is wrong with the text.
pub fn read_time(text: &str) -> Result<LogTime, TimeError> {
    let ms = read_text(text).ok_or_else(|| diagnose(text))?;
    u64::try_from(ms).map(LogTime).map_err(|_| TimeError::TooEarly)
}

fn diagnose(text: &str) -> TimeError {
    let digit_as_nine = |one: char| if one.is_ascii_digit() { '9' } else { one };
    let shape: String = text.chars().map(digit_as_nine).collect();
    let with_sign = text.rsplit_once(' ').map(|(time, offset)| format!("{time}+{offset}"));
    let date = shape.split([' ', 'T']).next().unwrap_or_default();
    let parts: Vec<&str> = date.split(['/', '.', '-']).collect();
    if with_sign.is_some_and(|text| text.parse::<Timestamp>().is_ok()) {
        TimeError::LostPlusSign
    } else if shape.contains(':') && text.parse::<DateTime>().is_ok() {
        TimeError::NoZone
    } else if date == "9999-99-99" && !exists(text) {
        TimeError::Impossible
    } else if matches!(parts[..], ["9" | "99", "9" | "99", "99" | "9999"]) {
        TimeError::YearLast
    } else {
        TimeError::Malformed
    }
}

/// Whether the calendar has the date at the start of a text, and the clock its hour and minute.
fn exists(text: &str) -> bool {
    let is_below = |range, end: u8| {
        text.get(range).and_then(|part: &str| part.parse::<u8>().ok()).is_none_or(|it| it < end)
    };
    let has_date = text.get(..10).is_some_and(|date| date.parse::<Date>().is_ok());
    has_date && is_below(11..13, 24) && is_below(14..16, 60)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_error_names_what_is_wrong_with_a_time() {
        let cases = [
            ("1970-01-02", Ok(LogTime(86_400_000))),
            ("1970-01-01 02:00+01:00", Ok(LogTime(3_600_000))),
            ("2026-11-22T09:30", Err(TimeError::NoZone)),
            ("2026-11-22 09:30:00", Err(TimeError::NoZone)),
            ("2026-02-30", Err(TimeError::Impossible)),
            ("2026-22-11T09:30Z", Err(TimeError::Impossible)),
            ("2026-11-22T25:00Z", Err(TimeError::Impossible)),
            ("01/02/2026", Err(TimeError::YearLast)),
            ("1.2.26 09:30", Err(TimeError::YearLast)),
            ("2026-11-22T09:30:00 01:00", Err(TimeError::LostPlusSign)),
            ("1969-12-31", Err(TimeError::TooEarly)),
            ("2026-11-22 noon", Err(TimeError::Malformed)),
            ("2026-11-22 é", Err(TimeError::Malformed)),
            ("yesterday", Err(TimeError::Malformed)),
            ("", Err(TimeError::Malformed)),
        ];
        for (text, expected) in cases {
            assert_eq!(read_time(text), expected, "{text}");
        }
    }

    #[test]
    fn times_are_printed_as_jiff_prints_them() {
        let printer = jiff::fmt::temporal::DateTimePrinter::new().precision(Some(3));
        for ms in (0..250_000_000_000_000).step_by(9_999_999_937) {
            let at = Timestamp::from_millisecond(ms).unwrap();
            assert_eq!(iso(LogTime(ms.unsigned_abs())), printer.timestamp_to_string(&at));
        }
    }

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
