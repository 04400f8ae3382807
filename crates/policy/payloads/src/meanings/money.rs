//! Declared amounts, and the minor units of currencies.

use expression::Number;
use policy::resources::AmountDeclaration;
use serde_json::Value;

use super::Money;
use super::evaluation::{Evaluation, number};
use crate::text::amount::{Amount, CODES};

/// The decimals that ISO 4217 gives to a currency, whose code is in upper case.
pub fn currency_decimals(code: &str) -> Option<u32> {
    match code {
        "BIF" | "CLP" | "DJF" | "GNF" | "ISK" | "JPY" | "KMF" | "KRW" | "PYG" | "RWF" | "UGX"
        | "VND" | "VUV" | "XAF" | "XOF" | "XPF" => Some(0),
        "BHD" | "IQD" | "JOD" | "KWD" | "LYD" | "OMR" | "TND" => Some(3),
        _ => (code.len() == 3 && !code.contains(' ') && CODES.contains(code)).then_some(2),
    }
}

pub(super) fn read(
    declared: &AmountDeclaration,
    evaluation: &Evaluation<'_>,
) -> Result<Option<Money>, String> {
    let value = evaluation.value(&declared.value)?;
    if value.is_null() {
        return Ok(None);
    }
    let currency = one_code(&evaluation.value(&declared.currency)?)
        .ok_or("its currency is not one currency code")?;
    let standard = currency_decimals(&currency);
    let decimals = declared
        .decimals
        .get(&currency)
        .copied()
        .or(standard)
        .ok_or("its currency is neither an ISO 4217 code nor listed in `decimals`")?;
    // Three decimals are the usual way to write dinars, but not dollars or minor units.
    if (declared.is_minor || decimals < 3) && items(&value).iter().any(is_ambiguous) {
        return Err(
            "its value is a string whose point may separate thousands; send a number".into()
        );
    }
    let value = total(items(&value), declared.is_minor.then_some(decimals))
        .map_err(|why| format!("its value {why}"))?;
    Ok(Some(Money { value, currency, decimals: standard.unwrap_or(decimals) }))
}

fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice)
}

/// Whether it is a string such as `1.000`, which is one or a thousand.
fn is_ambiguous(value: &Value) -> bool {
    value.as_str().is_some_and(|text| Amount::with_any_marks(text).is_none())
        && number(value).is_some()
}

fn one_code(value: &Value) -> Option<String> {
    let mut codes = items(value).iter().map(Value::as_str);
    let first = codes.next()??;
    let agree = codes.all(|code| code.is_some_and(|code| code.eq_ignore_ascii_case(first)));
    agree.then(|| first.to_ascii_uppercase())
}

/// The sum in major units. `minor_decimals` is set if the parts are in minor units.
fn total(parts: &[Value], minor_decimals: Option<u32>) -> Result<Number, &'static str> {
    const TOO_LONG: &str = "has too many digits";
    let mut sum = Number::from(0);
    for part in parts {
        let part = number(part).ok_or("is not a number; send one such as 70, without a unit")?;
        if minor_decimals.is_some() && part.to_fixed(0).is_none() {
            return Err("is not a whole number of minor units");
        }
        // A target may refuse the negative part of a batch, and pay the others.
        if parts.len() > 1 && part.is_negative() {
            return Err("has a negative item, which would offset the others");
        }
        sum = sum.add(&part).ok_or(TOO_LONG)?;
    }
    let tenth = Number::parse("0.1").expect("it is a number");
    (0..minor_decimals.unwrap_or(0)).try_fold(sum, |sum, _| sum.multiply(&tenth)).ok_or(TOO_LONG)
}
