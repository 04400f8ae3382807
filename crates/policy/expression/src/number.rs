//! Exact decimal numbers of bounded size.
//!
//! Everyday amounts fit a machine word and need no allocation; `bigdecimal` handles the rest.
//! Invariant: each number has one representation, and only a quotient that does not terminate is
//! ever rounded. Any other result beyond the limits is `None`.

use std::cmp::Ordering;
use std::fmt;
use std::num::NonZeroU64;
use std::sync::Arc;

use bigdecimal::num_bigint::BigInt;
use bigdecimal::{BigDecimal, RoundingMode, ToPrimitive, Zero};

use crate::limits::{NUMBER_DIGITS_MAX, NUMBER_PLACES_MAX, QUOTIENT_DIGITS, SCALAR_TEXT_BYTES_MAX};
use crate::steps::SLOW_STEPS;

/// With this many places, a short number still fits 128 bits when it is aligned with another.
const SHORT_SCALE_MAX: u32 = 18;
/// A divisor of 100 digits has fewer than 340 factors of two or five, so a quotient that
/// terminates does so within this many further places.
const DIVISION_PLACES: u32 = 340;

/// An exact decimal number. It is displayed in plain digits without trailing zeros.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Number(Form);

#[derive(Clone, Debug, PartialEq, Eq)]
enum Form {
    /// `units / 10^scale`, with the smallest possible scale.
    Short {
        units: i64,
        scale: u32,
    },
    Long(Arc<BigDecimal>),
}

impl Number {
    /// Reads a plain decimal or a JSON number, such as `-12.50` or `1e3`. Returns `None` for any
    /// other text and for a number beyond the limits.
    pub fn parse(text: &str) -> Option<Number> {
        if text.len() > SCALAR_TEXT_BYTES_MAX {
            return None;
        }
        if let Ok(whole) = text.parse::<i64>() {
            return Some(Number::from(whole));
        }
        let unsigned = text.strip_prefix(['-', '+']).unwrap_or(text);
        let (mantissa, exponent) = match unsigned.split_once(['e', 'E']) {
            Some((mantissa, exponent)) => (mantissa, exponent.parse::<i32>().ok()?),
            None => (unsigned, 0),
        };
        let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
        let digits = || whole.bytes().chain(fraction.bytes());
        let count = whole.len() + fraction.len();
        if count == 0 || mantissa.ends_with('.') || !digits().all(|byte| byte.is_ascii_digit()) {
            return None;
        }
        let sign = if text.starts_with('-') { -1 } else { 1 };
        if count <= SHORT_SCALE_MAX as usize && exponent == 0 {
            let units = digits().fold(0, |units, digit| units * 10 + i64::from(digit - b'0'));
            return Some(Self::short(sign * units, u32::try_from(fraction.len()).ok()?));
        }
        let units = BigInt::parse_bytes(&digits().collect::<Vec<u8>>(), 10)? * sign;
        let scale = i64::try_from(fraction.len()).ok()? - i64::from(exponent);
        Self::from_long(&BigDecimal::new(units, scale))
    }

    /// The number times `10^places`, if that is a whole number that fits.
    pub fn to_fixed(&self, places: u32) -> Option<i128> {
        let (units, scale) = match &self.0 {
            Form::Short { units: 0, .. } => return Some(0),
            Form::Short { units, scale } => (i128::from(*units), i64::from(*scale)),
            Form::Long(long) => {
                let (units, scale) = long.as_bigint_and_exponent();
                (units.to_i128()?, scale)
            }
        };
        let shift = u32::try_from(i64::from(places) - scale).ok()?;
        units.checked_mul(10i128.checked_pow(shift)?)
    }

    /// Whether the number is less than zero.
    pub fn is_negative(&self) -> bool {
        *self < Number::from(0)
    }

    pub(crate) fn from_i128(value: i128) -> Number {
        match i64::try_from(value) {
            Ok(units) => Number::from(units),
            Err(_) => Number(Form::Long(Arc::new(BigDecimal::from(value).normalized()))),
        }
    }

    pub(crate) fn is_zero(&self) -> bool {
        matches!(self.0, Form::Short { units: 0, .. })
    }

    pub(crate) fn is_whole(&self) -> bool {
        match &self.0 {
            Form::Short { scale, .. } => *scale == 0,
            Form::Long(long) => long.fractional_digit_count() <= 0,
        }
    }

    /// What an operation on this number costs in addition to its own step.
    pub(crate) fn steps(&self) -> usize {
        if matches!(self.0, Form::Short { .. }) { 0 } else { SLOW_STEPS }
    }

    pub(crate) fn negated(&self) -> Option<Number> {
        Number::from(0).subtract(self)
    }

    /// The exact sum; `None` if it is beyond the limits.
    pub fn add(&self, other: &Number) -> Option<Number> {
        match self.aligned(other) {
            Some((left, right, scale)) => Self::from_wide(left + right, scale),
            None => Self::from_long(&(self.long() + other.long())),
        }
    }

    pub(crate) fn subtract(&self, other: &Number) -> Option<Number> {
        match self.aligned(other) {
            Some((left, right, scale)) => Self::from_wide(left - right, scale),
            None => Self::from_long(&(self.long() - other.long())),
        }
    }

    /// The exact product; `None` if it is beyond the limits.
    pub fn multiply(&self, other: &Number) -> Option<Number> {
        match (&self.0, &other.0) {
            (Form::Short { units, scale }, Form::Short { units: factor, scale: more }) => {
                Self::from_wide(i128::from(*units) * i128::from(*factor), scale + more)
            }
            _ => Self::from_long(&(self.long() * other.long())),
        }
    }

    /// The remainder has the sign of the dividend, as in CEL.
    pub fn remainder(&self, other: &Number) -> Option<Number> {
        match self.aligned(other) {
            _ if other.is_zero() => None,
            Some((left, right, scale)) => Self::from_wide(left % right, scale),
            None => Self::from_long(&(self.long() % other.long())),
        }
    }

    pub(crate) fn divide(&self, other: &Number) -> Option<Number> {
        if other.is_zero() {
            return None;
        }
        if let Some((left, right, _)) = self.aligned(other)
            && let Some(shifted) = left.checked_mul(10i128.pow(SHORT_SCALE_MAX))
            && shifted.checked_rem(right) == Some(0)
        {
            return Self::from_wide(shifted / right, SHORT_SCALE_MAX);
        }
        // The library's own division takes its precision from the environment of the build.
        let (dividend, scale) = self.long().into_bigint_and_exponent();
        let (divisor, divisor_scale) = other.long().into_bigint_and_exponent();
        let dividend = dividend * BigInt::from(10).pow(DIVISION_PLACES);
        let scale = scale - divisor_scale + i64::from(DIVISION_PLACES);
        let quotient = BigDecimal::new(&dividend / &divisor, scale);
        if (dividend % divisor).is_zero() {
            return Self::from_long(&quotient);
        }
        // The true quotient is slightly beyond the truncated one, so it is never a tie.
        let digits = NonZeroU64::new(QUOTIENT_DIGITS)?;
        Self::from_long(&quotient.with_precision_round(digits, RoundingMode::HalfUp))
    }

    /// Rounds to a whole number.
    pub(crate) fn rounded(&self, mode: RoundingMode) -> Option<Number> {
        if self.is_whole() {
            return Some(self.clone());
        }
        Self::from_long(&self.long().with_scale_round(0, mode))
    }

    fn short(mut units: i64, mut scale: u32) -> Number {
        while scale > 0 && units % 10 == 0 {
            (units, scale) = (units / 10, scale - 1);
        }
        Number(Form::Short { units, scale })
    }

    fn from_wide(mut units: i128, mut scale: u32) -> Option<Number> {
        while scale > 0 && units % 10 == 0 {
            (units, scale) = (units / 10, scale - 1);
        }
        match i64::try_from(units) {
            Ok(units) if scale <= SHORT_SCALE_MAX => Some(Number(Form::Short { units, scale })),
            _ => Self::from_long(&BigDecimal::new(units.into(), scale.into())),
        }
    }

    fn from_long(long: &BigDecimal) -> Option<Number> {
        let long = long.normalized();
        let (digits, scale) = (i64::try_from(long.digits()).ok()?, long.fractional_digit_count());
        if digits > NUMBER_DIGITS_MAX as i64 || scale.max(digits - scale) > NUMBER_PLACES_MAX {
            return None;
        }
        if let Ok(scale @ ..=SHORT_SCALE_MAX) = u32::try_from(scale.max(0))
            && let Some(units) = long.with_scale(scale.into()).as_bigint_and_exponent().0.to_i64()
        {
            return Some(Self::short(units, scale));
        }
        Some(Number(Form::Long(Arc::new(long))))
    }

    fn long(&self) -> BigDecimal {
        match &self.0 {
            Form::Short { units, scale } => BigDecimal::new((*units).into(), (*scale).into()),
            Form::Long(long) => BigDecimal::clone(long),
        }
    }

    /// The units of two short numbers at their common scale.
    fn aligned(&self, other: &Number) -> Option<(i128, i128, u32)> {
        let Form::Short { units: left, scale: ours } = &self.0 else { return None };
        let Form::Short { units: right, scale: theirs } = &other.0 else { return None };
        let scale = *ours.max(theirs);
        let widen = |units: i64, from: u32| i128::from(units) * i128::from(10i64.pow(scale - from));
        Some((widen(*left, *ours), widen(*right, *theirs), scale))
    }
}

impl From<i64> for Number {
    fn from(units: i64) -> Self {
        Number(Form::Short { units, scale: 0 })
    }
}

impl Ord for Number {
    fn cmp(&self, other: &Self) -> Ordering {
        match self.aligned(other) {
            Some((left, right, _)) => left.cmp(&right),
            None => self.long().cmp(&other.long()),
        }
    }
}

impl PartialOrd for Number {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl fmt::Display for Number {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.0 {
            Form::Short { units, scale: 0 } => write!(f, "{units}"),
            _ => f.write_str(&self.long().to_plain_string()),
        }
    }
}
