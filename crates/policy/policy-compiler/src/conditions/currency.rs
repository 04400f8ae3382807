//! Whether an intent is in the currency of a budget.
//!
//! A declared amount has a known currency. For any other number, the names of the payload's fields
//! are the only evidence. They can hold an intent, but nothing is ever converted.

use std::cell::OnceCell;
use std::collections::BTreeMap;

use expression::Number;
use payloads::meanings::Meanings;
use payloads::text::amount::{is_currency_field, is_named_like_currency, stands_for};
use serde_json::Value;

use super::compiled::Expression;
use super::variables::Variables;

/// Checks the records of one intent for one budget.
pub(super) struct CurrencyCheck<'c> {
    code: &'c str,
    payload: &'c Value,
    /// The currency of the declared amount.
    declared: Option<&'c str>,
    /// Whether the budget adds up the declared amount.
    sums_declared: bool,
    // A payload may have as many fields as records, so what is found in it is kept.
    has_other_around: OnceCell<bool>,
    payload_fits: OnceCell<Option<bool>>,
}

impl<'c> CurrencyCheck<'c> {
    pub(super) fn new(code: &'c str, sum: &Expression, variables: &'c Variables<'_>) -> Self {
        let money = variables.view.get().meanings.and_then(Meanings::money);
        Self {
            code,
            payload: variables.payload(),
            declared: money.map(|money| money.currency.as_str()),
            sums_declared: money.is_some() && sum.uses("amount"),
            has_other_around: OnceCell::new(),
            payload_fits: OnceCell::new(),
        }
    }

    /// Checks one record, or the whole payload.
    pub(super) fn check(&self, record: Option<&Value>) -> Result<(), String> {
        let Self { code, payload, .. } = *self;
        if let Some(other) = self.declared.filter(|declared| *declared != code) {
            return Err(format!("the amount is in {other}, but the budget is in {code}"));
        }
        if self.sums_declared {
            return Ok(());
        }
        if has_other(record.unwrap_or(payload), code, true)
            || *self.has_other_around.get_or_init(|| has_other(payload, code, false))
        {
            return Err(format!("the payload names another currency than {code}"));
        }
        if self.declared.is_none()
            && *self.payload_fits.get_or_init(|| fits(payload, code)) == Some(false)
            && record.and_then(|record| fits(record, code)) != Some(true)
        {
            return Err(format!(
                "the fields that are named like a currency do not say {code}; send the amount in \
                 {code}, or declare the resource's `amount` in the policy"
            ));
        }
        Ok(())
    }
}

/// Whether a field such as `currency` names another currency: in the value itself or, with
/// `is_deep`, anywhere below it.
fn has_other(value: &Value, code: &str, is_deep: bool) -> bool {
    let below = |value| is_deep && has_other(value, code, is_deep);
    match value {
        Value::Array(items) => items.iter().any(below),
        Value::Object(members) => members.iter().any(|(name, member)| {
            if is_currency_field(name) {
                !(member.is_null() || member.is_string() && names(member, code))
            } else {
                below(member)
            }
        }),
        _ => false,
    }
}

/// Whether some field that is named like a currency has this one wherever it occurs; `None` if
/// there is no such field.
fn fits(value: &Value, code: &str) -> Option<bool> {
    let (mut fields, mut open) = (BTreeMap::new(), vec![value]);
    while let Some(value) = open.pop() {
        open.extend(value.as_array().into_iter().flatten());
        for (name, member) in value.as_object().into_iter().flatten() {
            if !is_named_like_currency(name) {
                open.push(member);
            } else if !(member.is_null()
                || member.is_boolean()
                || *member == ""
                || is_quantity(name, member))
            {
                *fields.entry(name).or_insert(true) &= names(member, code);
            }
        }
    }
    fields.into_values().max()
}

/// Whether a field is a number that measures something. Any other may be the id of a currency.
fn is_quantity(name: &str, value: &Value) -> bool {
    const MEASURES: [&str; 7] =
        ["amount", "decimal", "exponent", "factor", "fee", "precision", "rate"];
    let digits = value.as_number().map(serde_json::Number::as_str).or(value.as_str());
    let Some(number) = digits.and_then(Number::parse) else { return false };
    let name = name.to_ascii_lowercase();
    // `currency_fee` is a fee, but `fee_currency` is a currency.
    let ending = name.rsplit_once("currency").or(name.rsplit_once("ccy")).unwrap_or_default().1;
    number.to_fixed(0).is_none() || MEASURES.iter().any(|word| ending.contains(word))
}

/// Whether a value is this currency, as in `"usd"` and `{"value": "USD", "name": "US Dollar"}`.
fn names(value: &Value, code: &str) -> bool {
    match value {
        Value::String(text) => stands_for(text.trim(), code),
        Value::Array(items) => items.iter().all(|item| names(item, code)),
        Value::Object(members) => members.values().any(|member| names(member, code)),
        _ => false,
    }
}
