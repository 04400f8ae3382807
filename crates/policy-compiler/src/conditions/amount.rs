//! The amounts that budgets add up, and their currency.
//!
//! Invariant: an amount is read exactly or not at all. Nothing is rounded, and nothing in another
//! currency is taken for the budget's own.

use expression::{Number, Value as Operand};
use payloads::text::amount::{Amount, is_currency_field, stands_for};
use policy::budgets::Quantity;
use serde_json::Value;
use types::limits::BUDGET_AMOUNT_MAX;

/// Reads a number, or a text such as `"70.50"`, `"$70"` or `"1.000,50 EUR"`.
///
/// # Errors
/// What is wrong with it, as the end of a sentence that begins with the expression.
pub(super) fn read(value: &Operand<'_>, currency: Option<&str>) -> Result<Quantity, String> {
    let number = match (value.as_number(), value.as_text()) {
        (Some(number), _) => Some(number),
        (_, Some(text)) => Number::parse(&digits(text, currency)?),
        _ => return Err(format!("is {}, not a number", value.type_name())),
    };
    let too_exact = || {
        let places = Quantity::PLACES;
        format!("is above {BUDGET_AMOUNT_MAX} or has more than {places} decimal places")
    };
    let units =
        number.and_then(|number| number.to_fixed(Quantity::PLACES)).ok_or_else(too_exact)?;
    let amount = Quantity::from_units(u128::try_from(units).map_err(|_| "is negative")?);
    if amount > Quantity::from_whole(BUDGET_AMOUNT_MAX) { Err(too_exact()) } else { Ok(amount) }
}

/// Reads a JSON number, or a text of one.
///
/// # Errors
/// What is wrong with it, as the end of a sentence that begins with its name.
pub fn quantity_from_json(value: &Value) -> Result<Quantity, String> {
    read(&Operand::from_json(value), None)
}

/// Whether a field such as `currency` names another currency: in the value itself or, with
/// `is_deep`, anywhere below it.
pub(super) fn has_other_currency(value: &Value, currency: &str, is_deep: bool) -> bool {
    let below = |value| is_deep && has_other_currency(value, currency, is_deep);
    match value {
        Value::Array(items) => items.iter().any(below),
        Value::Object(members) => members.iter().any(|(name, member)| {
            let is_own = |text: &str| stands_for(text.trim(), currency);
            if is_currency_field(name) {
                !member.is_null() && !member.as_str().is_some_and(is_own)
            } else {
                below(member)
            }
        }),
        _ => false,
    }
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
    fn an_amount_is_read_exactly_or_not_at_all() {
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
            ("1e16", None, Err("is above 1000000000000000 or has more than 18 decimal places")),
            ("1e-19", None, Err("is above 1000000000000000 or has more than 18 decimal places")),
        ];
        for (json, currency, expected) in cases {
            let value = serde_json::from_str(json).unwrap();
            let found = read(&Operand::from_json(&value), currency);
            let found = found.map(|amount| amount.to_string());
            assert_eq!(found.as_deref().map_err(String::as_str), expected, "{json}");
        }
    }
}
