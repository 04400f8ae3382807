//! Timestamps, durations and time zones.
//!
//! A timestamp is the time since the Unix epoch, because CEL's range ends a day later than that of
//! `jiff::Timestamp`. Invariant: zones come from the bundled database, so all nodes agree.

use std::sync::LazyLock;

use jiff::civil::{DateTime, Time, date};
use jiff::fmt::temporal::Pieces;
use jiff::tz::{Offset, TimeZone, TimeZoneDatabase};
use jiff::{SignedDuration, Timestamp};

use crate::limits::SCALAR_TEXT_BYTES_MAX;
use crate::number::Number;

pub(crate) const SECOND_NS: i64 = 1_000_000_000;
pub(crate) const TIMESTAMP_RANGE: &str = "is outside the years 1 to 9999";
pub(crate) const DURATION_RANGE: &str = "is longer than 292 years";

const EPOCH: DateTime = date(1970, 1, 1).at(0, 0, 0, 0);
const UNITS_NS: [(&str, i64); 8] = [
    ("ns", 1),
    ("us", 1_000),
    ("µs", 1_000),
    ("ms", 1_000_000),
    ("s", SECOND_NS),
    ("m", 60 * SECOND_NS),
    ("h", 3_600 * SECOND_NS),
    ("d", 86_400 * SECOND_NS),
];

static ZONES: LazyLock<TimeZoneDatabase> = LazyLock::new(TimeZoneDatabase::bundled);

/// Finds a zone of the bundled IANA database, such as `Europe/Berlin`, ignoring case.
pub fn time_zone(name: &str) -> Option<TimeZone> {
    ZONES.get(name).ok().filter(|zone| !zone.is_unknown())
}

/// The names of all zones of the bundled IANA database.
pub fn time_zone_names() -> impl Iterator<Item = String> {
    ZONES.available().map(|name| name.as_str().to_owned())
}

/// Finds a named zone, or reads an offset such as `-02:30`.
pub(crate) fn zone_or_offset(text: &str) -> Option<TimeZone> {
    let Some((hours, minutes)) = text.strip_prefix(['+', '-']).unwrap_or(text).split_once(':')
    else {
        return time_zone(text);
    };
    let read = |part: &str, limit: i32| {
        let is_two_digits = part.len() == 2 && part.bytes().all(|byte| byte.is_ascii_digit());
        part.parse::<i32>().ok().filter(|value| is_two_digits && *value < limit)
    };
    let seconds = read(hours, 24)? * 3600 + read(minutes, 60)? * 60;
    let offset = Offset::from_seconds(if text.starts_with('-') { -seconds } else { seconds });
    offset.ok().map(TimeZone::fixed)
}

/// Reads a timestamp. An error completes a sentence about the text, without repeating it.
pub(crate) fn parse_timestamp(text: &str) -> Result<SignedDuration, &'static str> {
    const MALFORMED: &str = "is not a timestamp such as 2026-05-01T09:30:00Z or 2026-05-01";
    // ISO 8601 also allows `20260501`, which is more likely an id than a date.
    if text.len() > SCALAR_TEXT_BYTES_MAX || text.as_bytes().get(4) != Some(&b'-') {
        return Err(MALFORMED);
    }
    let pieces = Pieces::parse(text).ok().filter(|_| !text.contains('[')).ok_or(MALFORMED)?;
    let (time, offset) = match (pieces.time(), pieces.to_numeric_offset()) {
        (None, _) => (Time::midnight(), Offset::UTC),
        (Some(time), Some(offset)) => (time, offset),
        (Some(_), None) => return Err("has a time but no UTC offset, such as Z or +02:00"),
    };
    let local = pieces.date().to_datetime(time).duration_since(EPOCH);
    in_range(local - SignedDuration::from_secs(offset.seconds().into())).ok_or(TIMESTAMP_RANGE)
}

/// Reads a duration such as `1h30m` in nanoseconds. Errors are as for [`parse_timestamp`].
pub(crate) fn parse_duration(text: &str) -> Result<i64, &'static str> {
    const MALFORMED: &str = "is not a duration such as 90s, 1h30m or 7d";
    let mut rest = text.strip_prefix(['+', '-']).unwrap_or(text);
    if rest == "0" {
        return Ok(0);
    }
    if rest.is_empty() || text.len() > SCALAR_TEXT_BYTES_MAX {
        return Err(MALFORMED);
    }
    let is_numeric = |letter: char| letter.is_ascii_digit() || letter == '.';
    let mut total = 0i128;
    while !rest.is_empty() {
        let (count, tail) = rest.split_at(rest.find(|c| !is_numeric(c)).ok_or(MALFORMED)?);
        let (unit, tail) = tail.split_at(tail.find(is_numeric).unwrap_or(tail.len()));
        let (_, unit_ns) = UNITS_NS.iter().find(|(name, _)| *name == unit).ok_or(MALFORMED)?;
        let count = Number::parse(count).ok_or(MALFORMED)?;
        let nanos = count.multiply(&Number::from(*unit_ns)).ok_or(DURATION_RANGE)?;
        if !nanos.is_whole() {
            return Err("has a fraction of a nanosecond");
        }
        total = nanos.to_fixed(0).and_then(|more| total.checked_add(more)).ok_or(DURATION_RANGE)?;
        rest = tail;
    }
    i64::try_from(if text.starts_with('-') { -total } else { total }).map_err(|_| DURATION_RANGE)
}

/// The timestamp itself, if it lies in the years 1 to 9999.
pub(crate) fn in_range(time: SignedDuration) -> Option<SignedDuration> {
    let first = SignedDuration::from_secs(-62_135_596_800);
    (first..SignedDuration::from_secs(253_402_300_800)).contains(&time).then_some(time)
}

/// The date and time that clocks in `zone` show.
pub(crate) fn civil(time: SignedDuration, zone: &TimeZone) -> Option<DateTime> {
    let offset =
        zone.to_offset(Timestamp::from_duration(in_range(time)?).unwrap_or(Timestamp::MAX));
    EPOCH.checked_add(time + SignedDuration::from_secs(offset.seconds().into())).ok()
}

pub(crate) fn timestamp_text(time: SignedDuration) -> Option<String> {
    civil(time, &TimeZone::UTC).map(|civil| format!("{civil}Z"))
}

pub(crate) fn duration_text(nanos: i64) -> String {
    let sign = if nanos < 0 { "-" } else { "" };
    let digits = format!("{}.{:09}", (nanos / SECOND_NS).abs(), (nanos % SECOND_NS).abs());
    format!("{sign}{}s", digits.trim_end_matches('0').trim_end_matches('.'))
}
