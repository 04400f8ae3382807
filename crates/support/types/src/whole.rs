//! Whole numbers, however they are written.
//!
//! Data frames write `5.0` for 5 as soon as one value of a column is missing. A target's integer
//! accepts digits alone.

use alloc::format;
use alloc::string::String;

/// Digits of the longest whole number that is spelled out.
const DIGITS_MAX: usize = 40;

/// The digits of a JSON number that is whole: `5` for `5.0`, `100` for `1e2`. `None` for any other
/// text, and for a number that has too many.
#[must_use]
pub fn whole(number: &str) -> Option<String> {
    let (sign, unsigned) = match number.strip_prefix('-') {
        Some(unsigned) => ("-", unsigned),
        None => ("", number),
    };
    let (mantissa, exponent) = match unsigned.split_once(['e', 'E']) {
        Some((mantissa, exponent)) => (mantissa, exponent.parse::<i32>().ok()?),
        None => (unsigned, 0),
    };
    let (before, after) = mantissa.split_once('.').unwrap_or((mantissa, "0"));
    let all_digits =
        |part: &str| !part.is_empty() && part.bytes().all(|byte| byte.is_ascii_digit());
    if !all_digits(before) || !all_digits(after) {
        return None;
    }
    let joined = [before, after].concat();
    let digits = joined.trim_start_matches('0').trim_end_matches('0');
    if digits.is_empty() {
        return Some("0".into());
    }
    // Where the point is, counted from the first digit that is not zero.
    let leading = joined.len() - joined.trim_start_matches('0').len();
    let point = i64::from(exponent) + i64::try_from(before.len()).ok()?;
    let length = usize::try_from(point - i64::try_from(leading).ok()?).ok()?;
    let fits = (digits.len()..=DIGITS_MAX).contains(&length);
    fits.then(|| format!("{sign}{digits:0<length$}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_whole_number_is_told_from_others() {
        let cases = [
            ("5.0", Some("5")),
            ("5", Some("5")),
            ("-120.00", Some("-120")),
            ("1e2", Some("100")),
            ("1.25E+2", Some("125")),
            ("0.5e1", Some("5")),
            ("120e-1", Some("12")),
            ("-0.0", Some("0")),
            ("9007199254740993.0", Some("9007199254740993")),
            ("5.5", None),
            ("5e-1", None),
            ("1e400", None),
            ("1e99999999999", None),
            ("", None),
            ("five", None),
            ("5.", None),
            (".5", None),
            ("\"5\"", None),
        ];
        for (number, expected) in cases {
            assert_eq!(whole(number).as_deref(), expected, "{number}");
        }
    }
}
