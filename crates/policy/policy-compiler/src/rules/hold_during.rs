//! Parses [`HoldDuring`] and extracts its facts.

use jiff::tz::TimeZone;
use jiff::{SignedDuration, Timestamp};
use payloads::View;
use policy::facts::{Finding, Objection};
use policy::rules::{HoldDuring, Period};
use types::limits::LIST_ITEMS_MAX;
use yaml_reader::{Node, Report};

const DAYS: [&str; 7] = ["mon", "tue", "wed", "thu", "fri", "sat", "sun"];
const DAY_NAMES: [&str; 7] =
    ["monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday"];
const EVERY_DAY: u8 = 0x7f;
const DAY_MINUTES: u16 = 24 * 60;
/// Weekly periods that leave no gap in more than a week have no end to report.
const HORIZON: SignedDuration = SignedDuration::from_hours(8 * 24);

pub(super) fn parse(node: &Node, report: &mut Report<'_>) -> Option<HoldDuring> {
    let list = node.list().unwrap_or(std::slice::from_ref(node));
    if list.is_empty() || list.len() > LIST_ITEMS_MAX {
        let message = format!("expected 1 to {LIST_ITEMS_MAX} periods, found {}", list.len());
        report.error(node, &message);
        return None;
    }
    let periods = list.iter().map(|period| parse_period(period, report));
    Some(HoldDuring { periods: periods.collect::<Option<_>>()? })
}

pub(super) fn facts(rule: &HoldDuring, view: &View<'_>) -> Finding {
    let mut zoned = Vec::with_capacity(rule.periods.len());
    for period in &rule.periods {
        let Some(zone) = expression::time_zone(&period.timezone) else {
            let name = &period.timezone;
            return Finding::Failed(format!(
                "this node does not know the time zone `{name}`, so the time cannot be \
                 checked"
            ));
        };
        zoned.push((period, zone));
    }
    let now = i64::try_from(view.now.0 / 1_000).ok();
    let Some(now) = now.and_then(|second| Timestamp::from_second(second).ok()) else {
        return Finding::Failed("the clock is out of range, so it cannot be checked".into());
    };
    let current = zoned.iter().find(|(period, zone)| left(period, zone, now).is_some());
    let Some((period, zone)) = current else {
        return Finding::Silent;
    };
    let end = match end_of(&zoned, now) {
        Some(end) => {
            let end = end.to_zoned(zone.clone());
            format!("it ends on {}", end.strftime("%a %Y-%m-%d at %H:%M %:z"))
        }
        None => "the periods cover the whole week".into(),
    };
    Finding::Found(Objection::saying(format!("Submitted in the period {}; {end}", shown(period))))
}

/// The first instant from `now` on that is in no period: periods may adjoin or overlap.
fn end_of(zoned: &[(&Period, TimeZone)], now: Timestamp) -> Option<Timestamp> {
    let mut at = now;
    while at.duration_since(now) <= HORIZON {
        let mut periods = zoned.iter();
        let current = periods.find_map(|(period, zone)| Some((left(period, zone, at)?, zone)));
        let Some((left, zone)) = current else {
            return Some(at);
        };
        // The wall clock may jump out of the period before it has run out.
        let end = at.checked_add(left).ok()?;
        at = zone.following(at).next().map_or(end, |jump| jump.timestamp().min(end));
    }
    None
}

/// The time on the wall clock until the period ends; `None` outside of it.
fn left(period: &Period, zone: &TimeZone, at: Timestamp) -> Option<SignedDuration> {
    let clock = zone.to_datetime(at);
    let today = clock.weekday().to_monday_zero_offset();
    let second = clock.time().duration_since(jiff::civil::Time::midnight()).as_secs();
    let day_seconds = i64::from(DAY_MINUTES) * 60;
    let from = i64::from(period.from_minute) * 60;
    let to = i64::from(period.to_minute) * 60;
    let to = if to < from { to + day_seconds } else { to };
    let starts = [(today, second), ((today + 6) % 7, second + day_seconds)];
    let (_, second) = starts
        .into_iter()
        .find(|(day, second)| period.days & (1 << day) != 0 && (from..to).contains(second))?;
    Some(SignedDuration::from_secs(to - second))
}

fn shown(period: &Period) -> String {
    let days = DAYS.iter().enumerate().filter(|(day, _)| period.days & (1 << day) != 0);
    let days: Vec<&str> = days.map(|(_, name)| *name).collect();
    let days = if period.days == EVERY_DAY { "daily".into() } else { days.join(", ") };
    let [from, to] = [period.from_minute, period.to_minute]
        .map(|minute| format!("{:02}:{:02}", minute / 60, minute % 60));
    format!("{days} {from} to {to} ({})", period.timezone)
}

fn parse_period(node: &Node, report: &mut Report<'_>) -> Option<Period> {
    let fields = report.fields(node, &["days", "from", "to", "timezone"])?;
    let Some(zone) = fields.get("timezone") else {
        report.error(node, "`timezone` is missing; name one, such as `Europe/Berlin` or `UTC`");
        return None;
    };
    let timezone = report.time_zone(zone)?;
    let days = fields.get("days").map_or(Some(EVERY_DAY), |days| parse_days(days, report))?;
    let from_minute = fields.get("from").map_or(Some(0), |from| parse_time(from, report))?;
    let to_minute = fields.get("to").map_or(Some(DAY_MINUTES), |to| parse_time(to, report))?;
    if from_minute == DAY_MINUTES {
        let from = fields.get("from").unwrap_or(node);
        report.error(from, "a period cannot start at 24:00; write `00:00` and the next day");
        return None;
    }
    if from_minute == to_minute {
        report.error(node, "`from` and `to` are the same time; omit both for the whole day");
        return None;
    }
    Some(Period { days, from_minute, to_minute, timezone })
}

fn parse_days(node: &Node, report: &mut Report<'_>) -> Option<u8> {
    let written = report.text_list(node)?;
    let mut days = 0;
    for (word, item) in written.iter().zip(node.list()?) {
        let is_word = |name: &&str| name.eq_ignore_ascii_case(word);
        let day = DAYS.iter().position(is_word).or_else(|| DAY_NAMES.iter().position(is_word));
        let Some(day) = day else {
            report.unknown_word(item, "day", word, &DAYS);
            return None;
        };
        days |= 1 << day;
    }
    Some(days)
}

fn parse_time(node: &Node, report: &mut Report<'_>) -> Option<u16> {
    let number = |digits: &str| {
        let is_digits = digits.len() <= 2 && digits.bytes().all(|byte| byte.is_ascii_digit());
        digits.parse::<u16>().ok().filter(|_| is_digits)
    };
    let minute = node.written().and_then(|text| {
        let (hour, minute) = text.split_once(':').filter(|(_, minute)| minute.len() == 2)?;
        let minute = number(hour)? * 60 + number(minute).filter(|minute| *minute < 60)?;
        (minute <= DAY_MINUTES).then_some(minute)
    });
    if minute.is_none() {
        report.error(node, "expected a time of day from `00:00` to `24:00`, such as `15:30`");
    }
    minute
}

#[cfg(test)]
mod tests {
    use jiff::{SignedDuration, Timestamp};
    use proptest::prelude::*;
    use types::LogTime;

    use crate::Engine;
    use crate::common::{Ask, gate, refused, verdict};

    /// The reason for which an intent is held at this time.
    fn held(engine: &Engine, at: Timestamp) -> Option<String> {
        let now = LogTime(u64::try_from(at.as_millisecond()).expect("a time"));
        let judgement = Ask::under(engine).json("{}").at(now).judged(engine);
        let (outcome, message) = verdict(&judgement);
        (outcome == types::Outcome::Hold).then(|| message.to_owned())
    }

    #[test]
    #[rustfmt::skip]
    fn a_period_that_is_not_clear_is_refused() {
        const TIME: &str = "expected a time of day from `00:00` to `24:00`, such as `15:30`";
        refused(&[
            ("hold_during: {days: [fri]}",
             "1:14: `timezone` is missing; name one, such as `Europe/Berlin` or `UTC`"),
            ("hold_during: []", "1:14: expected 1 to 256 periods, found 0"),
            ("hold_during: {timezone: UTC, to: '24:01'}", &format!("1:34: {TIME}")),
            ("hold_during: {timezone: UTC, to: '9:60'}", &format!("1:34: {TIME}")),
            ("hold_during: {timezone: UTC, to: 15}", &format!("1:34: {TIME}")),
            ("hold_during: {timezone: UTC, to: 3pm}", &format!("1:34: {TIME}")),
            ("hold_during: {timezone: UTC, to: '00:00'}",
             "1:14: `from` and `to` are the same time; omit both for the whole day"),
            ("hold_during: {timezone: UTC, from: '24:00'}",
             "1:36: a period cannot start at 24:00; write `00:00` and the next day"),
            ("hold_during: {timezone: UTC, days: [weekend]}",
             "1:37: no such day: `weekend`; known are mon, tue, wed, thu, fri, sat, sun"),
        ]);
    }

    #[test]
    #[rustfmt::skip]
    fn it_holds_by_the_wall_clock_and_says_until_when() {
        let friday = "{days: [fri], from: '15:00', to: '24:00', timezone: Europe/Berlin}";
        let night = "{days: [Sunday], from: '22:00', to: '6:00', timezone: America/New_York}";
        let weekend = format!("[{friday}, {{days: [sat, sun], timezone: Europe/Berlin}}]");
        let early = "{from: '01:00', to: '02:30', timezone: Europe/Berlin}";
        let cases = [
            (friday, "2027-01-15T13:59:59.999Z", None),
            (friday, "2027-01-15T14:00:00Z", Some("on Sat 2027-01-16 at 00:00 +01:00")),
            (friday, "2027-01-15T22:59:59.999Z", Some("on Sat 2027-01-16 at 00:00 +01:00")),
            (friday, "2027-01-15T23:00:00Z", None),
            (friday, "2027-07-16T13:00:00Z", Some("on Sat 2027-07-17 at 00:00 +02:00")),
            // A night belongs to the day on which it starts.
            (night, "2027-01-17T05:00:00-05:00", None),
            (night, "2027-01-18T05:00:00-05:00", Some("on Mon 2027-01-18 at 06:00 -05:00")),
            (night, "2027-01-18T23:00:00-05:00", None),
            (&weekend, "2027-03-26T16:00:00Z", Some("on Mon 2027-03-29 at 00:00 +02:00")),
            // The clock skips 02:30 in March, and shows it twice in October.
            (early, "2027-03-28T01:30:00+01:00", Some("on Sun 2027-03-28 at 03:00 +02:00")),
            (early, "2027-10-31T02:15:00+02:00", Some("on Sun 2027-10-31 at 02:30 +02:00")),
            (early, "2027-10-31T02:45:00+02:00", None),
            (early, "2027-10-31T02:15:00+01:00", Some("on Sun 2027-10-31 at 02:30 +01:00")),
            ("{timezone: UTC}", "2027-01-15T00:00:00Z", Some("the periods cover the whole week")),
        ];
        for (periods, at, end) in cases {
            let reason = held(&gate(&format!("hold_during: {periods}")), at.parse().unwrap());
            assert_eq!(reason.is_some(), end.is_some(), "{periods} {at}");
            assert!(reason.iter().zip(end).all(|(is, end)| is.ends_with(end)), "{at} {reason:?}");
        }
        let engine = gate(&format!("hold_during: {friday}"));
        assert_eq!(
            held(&engine, "2027-01-15T20:00:00Z".parse().unwrap()).unwrap(),
            "Submitted in the period fri 15:00 to 24:00 (Europe/Berlin); it ends on Sat 2027-01-16 \
             at 00:00 +01:00"
        );
    }

    proptest! {
        /// Around changes of the clock, the end that is named is the first time that is not held.
        #[test]
        fn the_end_is_the_first_time_outside(
            zone in "Europe/Berlin|Australia/Lord_Howe|America/Havana",
            changes in 0..4usize,
            quarters in -40..8i64,
            (from, length) in (0..48i16, 1..48i16),
        ) {
            let to = (from + length) % 48;
            let [first, last] = [from, to].map(|half| format!("{}:{:02}", half / 2, half % 2 * 30));
            let engine =
                gate(&format!("hold_during: {{from: '{first}', to: '{last}', timezone: {zone}}}"));
            let zone = expression::time_zone(&zone).unwrap();
            let is_inside = |at: Timestamp| {
                let clock = zone.to_datetime(at);
                let half = i16::from(clock.hour() * 2 + clock.minute() / 30);
                (half - from).rem_euclid(48) < length
            };
            let change = zone.following("2027-01-01T00:00:00Z".parse().unwrap()).nth(changes);
            let now = change.unwrap().timestamp() + SignedDuration::from_mins(15 * quarters);
            let mut later = (0..).map(|step| now + SignedDuration::from_mins(15 * step));
            let end = later.find(|at| !is_inside(*at)).unwrap().to_zoned(zone.clone());
            let end = end.strftime("%Y-%m-%d at %H:%M %:z").to_string();
            let reason = held(&engine, now);
            prop_assert_eq!(reason.is_some(), is_inside(now));
            prop_assert!(reason.iter().all(|is| is.ends_with(&end)), "{:?} {}", reason, end);
        }
    }
}
