//! Durations in requests, with the limits of each field.

use types::limits::{
    EXPIRES_IN_MS_MAX, LEASE_MS_MIN, NAMESPACE_LIFETIME_MS_MAX, ORDER_MS, WAIT_MS_MAX,
};
use yaml_reader::duration::{parse_ms, parse_ms_or_count};

const SECOND_MS: u64 = 1_000;
pub(crate) const HOUR_MS: u64 = 3_600 * SECOND_MS;

/// `expiresIn`, with a warning if another time is used than was asked for. Bare digits are hours.
/// `None` for digits with `s`, `m`, `h` or `d` beyond the limit. Clients rely on every other text
/// being accepted.
pub(crate) fn expires_in_ms(text: &str, default_ms: u64) -> Option<(u64, Option<&'static str>)> {
    let unit = text.trim_start_matches(|sign: char| sign.is_ascii_digit());
    let is_short_form = unit.len() < text.len() && matches!(unit, "" | "s" | "m" | "h" | "d");
    match parse_ms_or_count(text, HOUR_MS) {
        Some(ms) if ms <= EXPIRES_IN_MS_MAX => Some((ms, None)),
        _ if is_short_form => None,
        Some(_) => Some((EXPIRES_IN_MS_MAX, Some("longer than the limit, so 30 days are used"))),
        None => {
            let warning = "not a duration such as 30m, 7 days or PT48H, so the default is used";
            Some((default_ms, Some(warning)))
        }
    }
}

/// `wait`; bare digits are seconds. `None` for other text and beyond the limit.
pub(crate) fn wait_ms(text: &str) -> Option<u64> {
    parse_ms_or_count(text, SECOND_MS).filter(|ms| *ms <= WAIT_MS_MAX)
}

/// `lease`: in the format of `wait`. `None` for other text and outside of the limits.
pub(crate) fn lease_ms(text: &str) -> Option<u64> {
    parse_ms_or_count(text, SECOND_MS).filter(|ms| (LEASE_MS_MIN..=ORDER_MS).contains(ms))
}

/// `expires_in` of a namespace. `None` for other text and outside of the limits.
pub(crate) fn lifetime_ms(text: &str) -> Option<u64> {
    parse_ms(text).filter(|ms| (SECOND_MS..=NAMESPACE_LIFETIME_MS_MAX).contains(ms))
}

#[cfg(test)]
mod tests {
    use super::*;

    const MINUTE_MS: u64 = 60 * SECOND_MS;
    const DAY_MS: u64 = 24 * HOUR_MS;

    #[test]
    fn waiting_times_are_read_as_existing_clients_write_them() {
        let cases = [
            ("1h", Some(HOUR_MS)),
            ("90m", Some(90 * MINUTE_MS)),
            ("0s", Some(0)),
            ("2", Some(2 * HOUR_MS)),
            ("30d", Some(30 * DAY_MS)),
            ("31d", None),
            ("721", None),
            ("99999999999999999999", None),
            ("5 m", Some(5 * MINUTE_MS)),
            ("1w", Some(7 * DAY_MS)),
        ];
        for (text, expected) in cases {
            assert_eq!(expires_in_ms(text, DAY_MS), expected.map(|ms| (ms, None)), "{text:?}");
        }
        for (text, used) in [("soon", DAY_MS), ("", DAY_MS), ("-5m", DAY_MS), ("5w", 30 * DAY_MS)] {
            let read = expires_in_ms(text, DAY_MS);
            assert!(matches!(read, Some((ms, Some(_))) if ms == used), "{text:?}");
        }
    }

    #[test]
    fn leases_are_bounded_at_both_ends() {
        let cases = [
            ("5s", Some(5_000)),
            ("90", Some(90_000)),
            ("15m", Some(15 * MINUTE_MS)),
            ("4999ms", None),
            ("901s", None),
            ("0", None),
            ("1h", None),
            ("", None),
        ];
        for (text, expected) in cases {
            assert_eq!(lease_ms(text), expected, "{text:?}");
        }
    }

    #[test]
    fn long_polls_are_bounded() {
        let cases = [
            ("30s", Some(30_000)),
            ("30", Some(30_000)),
            ("250ms", Some(250)),
            ("1m", Some(60_000)),
            ("61s", None),
            ("2m", None),
            ("s", None),
            ("", None),
            ("1h", None),
        ];
        for (text, expected) in cases {
            assert_eq!(wait_ms(text), expected, "{text:?}");
        }
    }
}
