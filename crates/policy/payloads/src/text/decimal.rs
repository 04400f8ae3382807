//! Decimal numbers of any length, compared exactly and without floats.

use core::cmp::Ordering;

/// A number: sign, significant digits and the position of the point.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Decimal {
    negative: bool,
    /// Without leading or trailing zeros; empty for zero.
    digits: String,
    /// The decimal point is this many digits to the right of the first digit's left edge.
    point: i64,
}

impl Decimal {
    /// Reads the JSON spelling of a number, also with a leading `+`, zeros or point.
    pub fn parse(text: &str) -> Option<Self> {
        let (negative, unsigned) = match text.strip_prefix('-') {
            Some(rest) => (true, rest),
            None => (false, text.strip_prefix('+').unwrap_or(text)),
        };
        let (mantissa, exponent) = match unsigned.split_once(['e', 'E']) {
            Some((mantissa, exponent)) => (mantissa, parse_exponent(exponent)?),
            None => (unsigned, 0),
        };
        let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
        let all_digits = |part: &str| part.bytes().all(|byte| byte.is_ascii_digit());
        if whole.len() + fraction.len() == 0 || !all_digits(whole) || !all_digits(fraction) {
            return None;
        }
        let joined = [whole, fraction].concat();
        let digits = joined.trim_start_matches('0');
        let leading = i64::try_from(joined.len() - digits.len()).ok()?;
        let point = i64::try_from(whole.len()).ok()?.saturating_sub(leading);
        let digits = digits.trim_end_matches('0');
        if digits.is_empty() {
            return Some(Self { negative: false, digits: String::new(), point: 0 });
        }
        Some(Self { negative, digits: digits.into(), point: point.saturating_add(exponent) })
    }

    /// The number with the other sign.
    pub(crate) fn negated(self) -> Self {
        Self { negative: !self.negative && !self.digits.is_empty(), ..self }
    }

    /// Whether it is below zero.
    pub fn is_negative(&self) -> bool {
        self.negative
    }

    /// The digits of a whole number of at most 64 digits.
    pub fn whole_text(&self) -> Option<String> {
        if self.digits.is_empty() {
            return Some("0".into());
        }
        let length = usize::try_from(self.point).ok()?;
        if length > 64 || length < self.digits.len() {
            return None;
        }
        let sign = if self.negative { "-" } else { "" };
        Some(format!("{sign}{:0<length$}", self.digits))
    }

    /// The canonical spelling of the number: in digits where that takes fewer than 64 zeros, else
    /// with an exponent.
    pub fn text(&self) -> String {
        const ZEROS_MAX: i64 = 63;
        let length = i64::try_from(self.digits.len()).unwrap_or(i64::MAX);
        let zeros = |count: i64| "0".repeat(usize::try_from(count).unwrap_or(0));
        let sign = if self.negative { "-" } else { "" };
        let digits = &self.digits;
        if digits.is_empty() {
            "0".into()
        } else if (length..=length.saturating_add(ZEROS_MAX)).contains(&self.point) {
            format!("{sign}{digits}{}", zeros(self.point - length))
        } else if (1..length).contains(&self.point) {
            let (whole, fraction) = digits.split_at(usize::try_from(self.point).unwrap_or(0));
            format!("{sign}{whole}.{fraction}")
        } else if (-ZEROS_MAX..=0).contains(&self.point) {
            format!("{sign}0.{}{digits}", zeros(-self.point))
        } else {
            let (first, rest) = digits.split_at(1);
            let dot = if rest.is_empty() { "" } else { "." };
            format!("{sign}{first}{dot}{rest}e{:+}", self.point.saturating_sub(1))
        }
    }

    /// Whether it differs from another number by at most so many percent of that.
    pub fn is_within_percent_of(&self, other: &Self, percent: u64) -> bool {
        // By whole numbers: a hundred times this one lies between these two.
        let (less, more) = match 100_u64.checked_sub(percent) {
            Some(factor) => (other.times(factor), other.times(100 + percent)),
            None => (other.times(percent - 100).negated(), other.times(100 + percent)),
        };
        let own = self.times(100);
        let (low, high) = if less <= more { (less, more) } else { (more, less) };
        low <= own && own <= high
    }

    /// The product with a whole number.
    fn times(&self, factor: u64) -> Self {
        let mut digits = Vec::with_capacity(self.digits.len() + 20);
        let mut carry = 0_u128;
        for digit in self.digits.bytes().rev() {
            carry += u128::from(digit - b'0') * u128::from(factor);
            digits.push(b'0' + (carry % 10) as u8);
            carry /= 10;
        }
        let mut longer = 0;
        while carry > 0 {
            digits.push(b'0' + (carry % 10) as u8);
            carry /= 10;
            longer += 1;
        }
        digits.reverse();
        let text = String::from_utf8(digits).unwrap_or_default();
        let shown = text.trim_start_matches('0');
        let leading = i64::try_from(text.len() - shown.len()).unwrap_or(i64::MAX);
        let digits = shown.trim_end_matches('0');
        if digits.is_empty() {
            return Self { negative: false, digits: String::new(), point: 0 };
        }
        let point = self.point.saturating_add(longer).saturating_sub(leading);
        Self { negative: self.negative, digits: digits.into(), point }
    }

    fn cmp_magnitude(&self, other: &Self) -> Ordering {
        match (self.digits.is_empty(), other.digits.is_empty()) {
            (true, true) => Ordering::Equal,
            (true, false) => Ordering::Less,
            (false, true) => Ordering::Greater,
            (false, false) => {
                self.point.cmp(&other.point).then_with(|| self.digits.cmp(&other.digits))
            }
        }
    }
}

/// Exponents beyond 18 digits are as good as infinite.
fn parse_exponent(text: &str) -> Option<i64> {
    let (negative, digits) = match text.strip_prefix('-') {
        Some(rest) => (true, rest),
        None => (false, text.strip_prefix('+').unwrap_or(text)),
    };
    if digits.is_empty() || !digits.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    let size = digits
        .trim_start_matches('0')
        .parse::<i64>()
        .unwrap_or_else(|_| if digits.bytes().all(|byte| byte == b'0') { 0 } else { i64::MAX / 4 });
    let size = size.min(i64::MAX / 4);
    Some(if negative { -size } else { size })
}

impl PartialOrd for Decimal {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Decimal {
    fn cmp(&self, other: &Self) -> Ordering {
        match (self.negative, other.negative) {
            (false, false) => self.cmp_magnitude(other),
            (true, true) => other.cmp_magnitude(self),
            (true, false) => Ordering::Less,
            (false, true) => Ordering::Greater,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_compare_by_value_however_written() {
        let cases = [
            ("0", "-0", Ordering::Equal),
            ("1", "1.0", Ordering::Equal),
            ("100", "1e2", Ordering::Equal),
            ("0.1", "1E-1", Ordering::Equal),
            ("99.99", "100", Ordering::Less),
            ("100.0000000000000000001", "100", Ordering::Greater),
            ("-5", "3", Ordering::Less),
            ("-5", "-3", Ordering::Less),
            ("9", "10", Ordering::Less),
            ("0.09", "0.1", Ordering::Less),
            ("0", "0.0001", Ordering::Less),
            ("1e400000", "1e399999", Ordering::Greater),
            ("1e99999999999999999999", "5", Ordering::Greater),
            ("-1e99999999999999999999", "5", Ordering::Less),
            ("18446744073709551616", "18446744073709551615", Ordering::Greater),
        ];
        for (one, other, expected) in cases {
            let (left, right) = (Decimal::parse(one).unwrap(), Decimal::parse(other).unwrap());
            assert_eq!(left.cmp(&right), expected, "{one} and {other}");
            assert_eq!(right.cmp(&left), expected.reverse(), "{other} and {one}");
        }
    }

    #[test]
    fn a_number_has_one_spelling() {
        let long = "12".repeat(50);
        let cases = [
            ("77.50", "77.5"),
            ("-0.0", "0"),
            ("5.0", "5"),
            ("1e2", "100"),
            ("120e-1", "12"),
            ("1.25E-3", "0.00125"),
            ("-1e63", &format!("-1{}", "0".repeat(63))),
            ("1e64", "1e+64"),
            ("12.5e400", "1.25e+401"),
            ("5e-65", "5e-65"),
            (long.as_str(), long.as_str()),
        ];
        for (written, expected) in cases {
            let number = Decimal::parse(written).unwrap();
            assert_eq!(number.text(), expected, "{written}");
            assert_eq!(Decimal::parse(expected).unwrap(), number, "{written}");
        }
    }

    #[test]
    fn whole_numbers_have_one_text() {
        let cases = [
            ("42", Some("42")),
            ("42.0", Some("42")),
            ("4.2e1", Some("42")),
            ("-0", Some("0")),
            ("-7", Some("-7")),
            ("1e3", Some("1000")),
            ("0.5", None),
            ("1e400", None),
        ];
        for (written, expected) in cases {
            let whole = Decimal::parse(written).unwrap().whole_text();
            assert_eq!(whole.as_deref(), expected, "{written}");
        }
        for bad in ["", "-", "1e", "abc", "1.2.3", "0x10", "1 ", "."] {
            assert_eq!(Decimal::parse(bad), None, "{bad}");
        }
    }
}
