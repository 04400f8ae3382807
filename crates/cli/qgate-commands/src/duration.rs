//! Reads the options that give a duration.

/// Seconds of a time like `90s`, `30m`, `1h` or `7d`.
pub(crate) fn seconds(text: &str) -> Result<u64, String> {
    yaml_reader::duration::parse_seconds(text).ok_or("write it like 90s, 1h or 7d".into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_are_read_as_seconds() {
        let cases = [("0s", 0), ("90s", 90), ("30m", 1_800), ("1h", 3_600), ("1w", 604_800)];
        for (text, expected) in cases {
            assert_eq!(seconds(text), Ok(expected), "{text}");
        }
        for bad in ["", "s", "5", "1 month", "-1h", "1.5s", "é", "99999999999999999999d"] {
            assert!(seconds(bad).is_err(), "{bad}");
        }
    }
}
