//! The options `--since`, `--until` and `--tz`.
//!
//! Invariant: a time without a zone is never guessed. It needs `--tz`, and must exist exactly once.

use audit_json::times::{TimeError, read_text, read_time};
use clap::Args;
use jiff::civil::{Date, DateTime};
use jiff::tz::TimeZone;
use jiff::{SignedDuration, Span, Timestamp};
use qgate_terminal::failure::Failure;
use qgate_terminal::output::{harmless, note};

/// The time zone of arguments and of output.
#[derive(Debug, Args)]
pub(crate) struct ZoneArg {
    /// Time zone in which times are shown, and dates and local times are read, e.g. Europe/Berlin.
    /// The default is UTC
    #[arg(long, value_name = "ZONE", value_parser = named_zone)]
    tz: Option<TimeZone>,
}

/// A period.
#[derive(Debug, Args)]
pub(crate) struct PeriodArgs {
    /// Start of the period: a time, a date, today, yesterday, or an age such as 7d,
    /// e.g. 2026-11-20T17:00:00Z
    #[arg(long, value_name = "TIME")]
    since: Option<String>,
    /// End of the period, which is not included, in the same forms, e.g. 2026-11-21
    #[arg(long, value_name = "TIME")]
    until: Option<String>,
    #[command(flatten)]
    zone: ZoneArg,
}

/// The bounds of a period as the gate reads them.
#[derive(Debug, Clone, Default)]
pub(crate) struct Period {
    pub(crate) since: Option<String>,
    pub(crate) until: Option<String>,
}

impl ZoneArg {
    pub(crate) fn get(&self) -> TimeZone {
        self.tz.clone().unwrap_or(TimeZone::UTC)
    }
}

impl PeriodArgs {
    pub(crate) fn zone(&self) -> TimeZone {
        self.zone.get()
    }

    /// Whether the period moves with the clock.
    pub(crate) fn is_relative(&self) -> bool {
        let mut bounds = self.since.iter().chain(&self.until);
        bounds.any(|text| age(text).is_some() || days_ago(text).is_some())
    }

    /// Whether a bound was given without a value.
    pub(crate) fn has_blank(&self) -> bool {
        self.since.iter().chain(&self.until).any(|text| text.trim().is_empty())
    }

    /// Converts ages and local times.
    ///
    /// # Errors
    /// A usage failure for text that is not a time, and for a local time that the clocks skip or
    /// repeat.
    pub(crate) fn resolve(&self) -> Result<Period, Failure> {
        let now = Timestamp::now();
        let bound = |option: &str, text: &Option<String>| {
            let Some(text) = text.as_deref().filter(|text| !text.is_empty()) else {
                return Ok(None);
            };
            let time = instant(text, self.zone.tz.as_ref(), now)?;
            read_time(&time).map(|_| Some(time)).map_err(|error| invalid(option, text, error))
        };
        let period =
            Period { since: bound("--since", &self.since)?, until: bound("--until", &self.until)? };
        if period.is_reversed() {
            note("warning: --since is later than --until, so the period is empty");
        }
        Ok(period)
    }
}

impl Period {
    /// The part of the period that lies between two times; `None` if there is none.
    pub(crate) fn within(&self, from: Timestamp, to: Timestamp) -> Option<Self> {
        let (since, until) = self.bounds();
        let (since, until) =
            (since.map_or(from, |at| at.max(from)), until.map_or(to, |at| at.min(to)));
        (since < until)
            .then(|| Self { since: Some(since.to_string()), until: Some(until.to_string()) })
    }

    fn is_reversed(&self) -> bool {
        matches!(self.bounds(), (Some(since), Some(until)) if since > until)
    }

    fn bounds(&self) -> (Option<Timestamp>, Option<Timestamp>) {
        let read = |bound: &Option<String>| {
            Timestamp::from_millisecond(read_text(bound.as_deref()?)?).ok()
        };
        (read(&self.since), read(&self.until))
    }
}

/// Reads the value of an option that takes a date.
pub(crate) fn date(text: &str) -> Result<Date, String> {
    text.parse().map_err(|_| match read_time(text) {
        Err(error @ (TimeError::Impossible | TimeError::YearLast)) => error.to_string(),
        _ => "expected a date, such as 2026-11-20".into(),
    })
}

fn invalid(option: &str, text: &str, error: TimeError) -> Failure {
    let failure = Failure::usage(format!("{option} {}: {error}", harmless(text)));
    match error {
        TimeError::NoZone => failure.next("or name the zone with --tz, as in --tz Europe/Berlin"),
        _ => failure.next("write it like 2026-11-22, 2026-11-22T09:30+01:00, or 7d for an age"),
    }
}

fn named_zone(name: &str) -> Result<TimeZone, String> {
    TimeZone::get(name).map_err(|_| "use an IANA name, such as Europe/Berlin or UTC".into())
}

fn age(text: &str) -> Option<SignedDuration> {
    i64::try_from(yaml_reader::duration::parse_ms(text)?).ok().map(SignedDuration::from_millis)
}

fn days_ago(text: &str) -> Option<i64> {
    (0..).zip(["today", "yesterday"]).find_map(|(days, name)| (name == text).then_some(days))
}

fn instant(text: &str, zone: Option<&TimeZone>, now: Timestamp) -> Result<String, Failure> {
    if let Some(age) = age(text) {
        let then = now.checked_sub(age).unwrap_or(Timestamp::UNIX_EPOCH);
        return Ok(format!("{:.3}", then.max(Timestamp::UNIX_EPOCH)));
    }
    if let Some(days) = days_ago(text) {
        let utc = TimeZone::UTC;
        let zone = zone.unwrap_or(&utc);
        let day = zone.to_datetime(now).date().saturating_sub(Span::new().days(days));
        return Ok(start_of_day(day, zone)?.to_string());
    }
    // Text that has an offset or names a zone would also parse as a local time.
    let is_local = text.parse::<Timestamp>().is_err() && !text.contains('[');
    let (Some(zone), Ok(local), true) = (zone, text.parse::<DateTime>(), is_local) else {
        return Ok(text.to_owned());
    };
    let time = match text.len() == "2026-11-22".len() {
        true => start_of_day(local.date(), zone).ok(),
        false => zone.to_ambiguous_timestamp(local).unambiguous().ok(),
    };
    time.map(|time| time.to_string()).ok_or_else(|| {
        Failure::usage(format!(
            "{local} is skipped or repeated when the clocks change in that zone"
        ))
        .next("add the offset from UTC, as in 2026-10-25T02:30+02:00")
    })
}

/// The first instant of a date, which is not midnight if the clocks skip that.
///
/// # Errors
/// A usage failure for a date at the end of the supported range.
pub(crate) fn start_of_day(date: Date, zone: &TimeZone) -> Result<Timestamp, Failure> {
    let start = date.to_zoned(zone.clone());
    start.map(|start| start.timestamp()).map_err(|error| Failure::usage(error.to_string()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_read_in_the_given_zone_and_never_guessed() {
        let now = "2026-11-22T12:00:00Z".parse().unwrap();
        let cases = [
            ("7d", None, Some("2026-11-15T12:00:00.000Z")),
            ("yesterday", None, Some("2026-11-21T00:00:00Z")),
            ("today", Some("Pacific/Auckland"), Some("2026-11-22T11:00:00Z")),
            ("2026-11-20", None, Some("2026-11-20")),
            ("2026-11-20T09:00", None, Some("2026-11-20T09:00")),
            ("2026-11-20", Some("Europe/Berlin"), Some("2026-11-19T23:00:00Z")),
            ("2026-07-01 09:00", Some("Europe/Berlin"), Some("2026-07-01T07:00:00Z")),
            ("2026-11-20T09:00-05:00", Some("Europe/Berlin"), Some("2026-11-20T09:00-05:00")),
            ("2026-09-06", Some("America/Santiago"), Some("2026-09-06T04:00:00Z")),
            ("2026-10-25T02:30", Some("Europe/Berlin"), None),
            ("2026-03-29T02:30", Some("Europe/Berlin"), None),
        ];
        for (text, zone, expected) in cases {
            let zone = zone.map(|name| named_zone(name).unwrap());
            assert_eq!(instant(text, zone.as_ref(), now).ok().as_deref(), expected, "{text}");
        }
    }
}
