//! The amounts that budgets add up.
//!
//! Invariant: rounding never makes room in a budget, and a text in another currency is never taken
//! for an amount in the budget's own.

use expression::{Number, Value as Operand};
use payloads::text::amount::{Amount, stands_for};
use policy::budgets::Quantity;
use serde_json::Value;
use types::limits::BUDGET_AMOUNT_MAX;

/// What happens to a number with more decimal places than a [`Quantity`], such as a quotient.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Rounding {
    /// For an amount that is booked.
    Up,
    /// For a limit.
    Down,
}

/// Reads a number, or a text such as `"70.50"`, `"$70"` or `"1.000,50 EUR"`.
///
/// # Errors
/// What is wrong with it, as the end of a sentence that begins with the expression.
pub(super) fn read(
    value: &Operand<'_>,
    currency: Option<&str>,
    rounding: Rounding,
) -> Result<Quantity, String> {
    let number = match (value.as_number(), value.as_text()) {
        (Some(number), _) => Some(number),
        (_, Some(text)) => Number::parse(&digits(text, currency)?),
        _ => return Err(format!("is {}, not a number", value.type_name())),
    };
    let number = number.ok_or("has too many digits")?;
    if number.is_negative() {
        return Err("is negative".into());
    }
    let amount = units(&number, rounding).and_then(|units| u128::try_from(units).ok());
    amount
        .map(Quantity::from_units)
        .filter(|amount| *amount <= Quantity::from_whole(BUDGET_AMOUNT_MAX))
        .ok_or_else(|| format!("is above {BUDGET_AMOUNT_MAX}"))
}

/// Reads a limit from a JSON number, or from a text of one.
///
/// # Errors
/// What is wrong with it, as the end of a sentence that begins with its name.
pub fn quantity_from_json(value: &Value) -> Result<Quantity, String> {
    read(&Operand::from_json(value), None, Rounding::Down)
}

/// A number that is not negative, in units of the last decimal place; `None` if it is too large.
fn units(number: &Number, rounding: Rounding) -> Option<i128> {
    number.to_fixed(Quantity::PLACES).or_else(|| {
        let text = number.to_string();
        let kept = text.get(..=text.find('.')? + Quantity::PLACES as usize)?;
        let below = Number::parse(kept)?.to_fixed(Quantity::PLACES)?;
        below.checked_add(i128::from(rounding == Rounding::Up))
    })
}

/// The plain digits of an amount in a text.
fn digits(text: &str, currency: Option<&str>) -> Result<String, String> {
    let amount = Amount::with_any_marks(text).ok_or("is a string that is not clearly an amount")?;
    match currency {
        Some(code) if !amount.marks().all(|mark| stands_for(mark, code)) => {
            Err(format!("is a string that is not an amount in {code}"))
        }
        None if amount.marks().next().is_some() => {
            Err("is a string with a unit, and the budget has no `currency`".into())
        }
        _ => Ok(amount.number.text()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[rustfmt::skip]
    fn an_amount_is_never_read_as_less_than_it_is() {
        let cases = [
            ("70.50", None, Ok("70.5")),
            ("0.30000000000000004", None, Ok("0.30000000000000004")),
            ("1e3", None, Ok("1000")),
            (r#""70.50""#, None, Ok("70.5")),
            ("70.500", None, Ok("70.5")),
            (r#""70.500""#, None, Err("is a string that is not clearly an amount")),
            (r#""$70""#, Some("USD"), Ok("70")),
            (r#""1.000,50 eur""#, Some("EUR"), Ok("1000.5")),
            (r#""70 EUR""#, Some("USD"), Err("is a string that is not an amount in USD")),
            (r#""5k""#, Some("USD"), Err("is a string that is not an amount in USD")),
            (r#""($70)""#, Some("USD"), Err("is a string that is not an amount in USD")),
            (r#""$70""#, None, Err("is a string with a unit, and the budget has no `currency`")),
            (r#""€1.000""#, Some("EUR"), Err("is a string that is not clearly an amount")),
            (r#""1,750""#, None, Err("is a string that is not clearly an amount")),
            (r#""""#, None, Err("is a string that is not clearly an amount")),
            ("-1", None, Err("is negative")),
            ("null", None, Err("is null, not a number")),
            ("-1e-19", None, Err("is negative")),
            ("1e16", None, Err("is above 1000000000000000")),
            ("1e-19", None, Ok("0.000000000000000001")),
        ];
        for (json, currency, expected) in cases {
            let value = serde_json::from_str(json).unwrap();
            let found = read(&Operand::from_json(&value), currency, Rounding::Up);
            let found = found.map(|amount| amount.to_string());
            assert_eq!(found.as_deref().map_err(String::as_str), expected, "{json}");
        }
    }
}
