//! Durations as people write them: `90s`, `1h30m`, `1.5h`, `7 days`, `1w` or `PT48H`.
//!
//! Requests, documents and flags all use this parser. A day has 24 hours.
//! Invariant: nothing is rounded or guessed, so months, years and negative durations are refused.

use jiff::{Span, SpanRelativeTo};

/// Units whose fractions the library refuses, because their length may vary, in hours.
#[rustfmt::skip]
const LONG_UNITS: [(&str, u64); 6] =
    [("d", 24), ("day", 24), ("days", 24), ("w", 168), ("week", 168), ("weeks", 168)];

/// Reads a duration with its unit, in milliseconds.
#[must_use]
pub fn parse_ms(text: &str) -> Option<u64> {
    let text = text.trim();
    // `1M` may be a month, and `1,000s` one second.
    let is_ambiguous = |pair: &[u8]| pair[0] == b',' && pair[1].is_ascii_digit();
    let is_iso = text.starts_with(['P', 'p']);
    let has_capital_m = text.split(|sign: char| !sign.is_alphabetic()).any(|unit| unit == "M");
    if has_capital_m && !is_iso || text.as_bytes().windows(2).any(is_ambiguous) {
        return None;
    }
    let text = text.to_ascii_lowercase();
    let number = text.trim_end_matches(char::is_alphabetic);
    match LONG_UNITS.iter().find(|(unit, _)| *unit == &text[number.len()..]) {
        Some((_, hours)) if number.contains('.') && !number.contains(char::is_alphabetic) => {
            exact_ms(&format!("{number}h"))?.checked_mul(*hours)
        }
        _ => exact_ms(&text),
    }
}

/// As [`parse_ms`], but digits without a unit count in units of `unit_ms`.
#[must_use]
pub fn parse_ms_or_count(text: &str, unit_ms: u64) -> Option<u64> {
    if text.bytes().all(|byte| byte.is_ascii_digit()) {
        return text.parse::<u64>().ok()?.checked_mul(unit_ms);
    }
    parse_ms(text)
}

/// Reads a duration of whole seconds.
#[must_use]
pub fn parse_seconds(text: &str) -> Option<u64> {
    parse_ms(text).filter(|ms| ms.is_multiple_of(1_000)).map(|ms| ms / 1_000)
}

fn exact_ms(text: &str) -> Option<u64> {
    let span: Span = text.parse().ok()?;
    let duration = span.to_duration(SpanRelativeTo::days_are_24_hours()).ok()?;
    u64::try_from(duration.as_millis()).ok().filter(|_| duration.subsec_nanos() % 1_000_000 == 0)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const HOUR_MS: u64 = 3_600_000;

    #[test]
    #[rustfmt::skip]
    fn the_usual_spellings_are_read() {
        let cases = [
            ("0s", 0), ("250ms", 250), ("1.5s", 1_500), ("+90s", 90_000), ("007m", 420_000),
            ("5 MIN", 300_000), ("1h30m", 5_400_000), ("1 hour, 30 minutes", 5_400_000),
            ("PT30M", 1_800_000), (" 2H ", 2 * HOUR_MS), ("1.5d", 36 * HOUR_MS),
            ("PT48H", 48 * HOUR_MS), ("P1DT1H", 25 * HOUR_MS), ("7 Days", 168 * HOUR_MS),
            ("1w", 168 * HOUR_MS), ("P1W", 168 * HOUR_MS), ("0.5 weeks", 84 * HOUR_MS),
        ];
        for (text, expected) in cases {
            assert_eq!(parse_ms(text), Some(expected), "{text}");
        }
    }

    #[test]
    #[rustfmt::skip]
    fn a_duration_without_one_exact_length_is_refused() {
        let cases = [
            "", "5", "s", "soon", "é", "-1h", "1h ago", "1M", "1 month", "P1M", "1y", "1,000s",
            "1us", "0.0001s", "99999999999999999999d",
        ];
        for text in cases {
            assert_eq!(parse_ms(text), None, "{text}");
        }
        assert_eq!(parse_seconds("1500ms"), None);
    }

    proptest! {
        #[test]
        fn a_count_of_a_short_unit_is_their_product(count in 0..5_000_000_u64, unit in 0..5_usize) {
            let units =
                [("ms", 1), ("s", 1_000), ("m", 60_000), ("h", HOUR_MS), ("d", 24 * HOUR_MS)];
            let (name, unit_ms) = units[unit];
            prop_assert_eq!(parse_ms(&format!("{count}{name}")), Some(count * unit_ms));
            prop_assert_eq!(parse_ms_or_count(&count.to_string(), unit_ms), Some(count * unit_ms));
        }
    }
}
