//! The values at the `count` path of a threshold: a list counts its items, and a number itself.
//!
//! Invariant: every value at the path is compared with the limit, so a small one never hides a
//! large one. Those besides the payload's own are also added up.

use std::collections::BTreeSet;

use expression::Number;
use payloads::reading::fields::{self, FieldValue, plain};
use payloads::reading::names::Name;
use payloads::text::amount::{Amount, Currencies};
use payloads::text::decimal::Decimal;
use payloads::text::{excerpt, path};
use payloads::{Content, View};
use policy::budgets::Quantity;
use policy::facts::Finding;
use policy::rules::Threshold;
use serde_json::Value;

use super::exceeds;

/// What one value counts, or several together.
struct Measure {
    number: Decimal,
    /// As a reason shows it.
    shown: String,
    is_list: bool,
}

/// The count at the rule's own path.
///
/// # Errors
/// Why the intent is held.
pub(super) fn of_count_path(
    threshold: &Threshold,
    view: &View<'_>,
    path: &str,
    named: bool,
) -> Result<Finding, String> {
    let (own, others) = values(view, path)?;
    let measure = |value: &Value| Measure::from_value(plain(value), path);
    let listed = listed_amounts(others.iter().copied().chain(own), path);
    let mut measures = others.into_iter().map(measure).collect::<Result<Vec<_>, _>>()?;
    if measures.len() > 1 {
        let total = Measure::total(&measures);
        measures = vec![total.ok_or_else(|| format!("The values at '{path}' have no total"))?];
    }
    measures.extend(own.map(measure).transpose()?);
    let largest = measures.into_iter().max_by(|one, other| one.number.cmp(&other.number));
    let Measure { number, shown, is_list } = largest.ok_or_else(|| missing(path))?;
    let limit = Decimal::parse(&threshold.shown());
    let is_over_limit = |value: &Decimal| limit.as_ref().is_none_or(|limit| value > limit);
    let is_above = is_over_limit(&number);
    let is_unclear = !listed.is_empty()
        && Measure::total(&listed).is_none_or(|total| is_over_limit(&total.number));
    if is_unclear && !is_above {
        return Err(format!(
            "'{path}' lists numbers that exceed auto-approve threshold ({}) if they are amounts; \
             to count them instead, write `records` in place of `count` in the rule",
            threshold.shown()
        ));
    }
    match number.whole_text().and_then(|digits| digits.parse().ok()) {
        Some(count) if named => Ok(Finding::Count(count)),
        _ if is_above => Err(exceeds(threshold, path, &shown)),
        Some(count) if is_list => Ok(Finding::Count(count)),
        // It may be an amount, which says nothing of how many records the agent claims.
        _ => Ok(Finding::Count(0)),
    }
}

/// The value of the payload itself, else of the metadata, and all other values in the payload.
fn values<'v>(
    view: &'v View<'_>,
    path: &str,
) -> Result<(Option<&'v Value>, Vec<&'v Value>), String> {
    let (own, mut found) = (view.lookup(path), Vec::new());
    let is_complete = match &view.content {
        Content::Json(payload) => fields::everywhere(payload, path, &mut found),
        _ => false,
    };
    found.retain(|found| !path::is_missing(plain(found.value)));
    if own.is_none() && found.len() > 1 && !is_complete {
        return Err(missing(path));
    }
    let mut currencies = Currencies::default();
    let alone = own.map(|value| FieldValue { value, is_column: false, siblings: None });
    found.iter().chain(&alone).for_each(|found| found.add_currencies(&mut currencies));
    if currencies.are_mixed() {
        return Err(format!("The amounts at '{path}' are in different currencies"));
    }
    let mut others: Vec<&Value> = found.into_iter().map(|found| found.value).collect();
    // `{"amount": {"amount": 5, "currency": "EUR"}}` has one amount, which is found twice.
    let mut seen = BTreeSet::new();
    seen.extend(own.map(|own| core::ptr::from_ref(plain(own))));
    others.retain(|value| seen.insert(core::ptr::from_ref(plain(value))));
    Ok((own, others))
}

/// The items of lists that may be amounts, which records, ids and phone numbers are not.
fn listed_amounts<'v>(values: impl Iterator<Item = &'v Value>, path: &str) -> Vec<Measure> {
    let name = Name::of(path.rsplit('.').next().unwrap_or(path));
    if name.is_records() || name.is_any_id() {
        return Vec::new();
    }
    let is_phone = |item: &Value| item.as_str().is_some_and(|text| text.starts_with('+'));
    let items = values.filter_map(|value| plain(value).as_array()).flatten();
    let items = items.filter(|item| !item.is_array() && !is_phone(item));
    items.filter_map(|item| Measure::from_value(item, path).ok()).collect()
}

fn missing(path: &str) -> String {
    format!("No record count at '{path}'")
}

impl Measure {
    fn from_value(value: &Value, path: &str) -> Result<Self, String> {
        let (number, shown) = match value {
            Value::Array(items) => {
                let length = items.len().to_string();
                (Decimal::parse(&length), length)
            }
            _ => {
                let number = Amount::from_value(value).map(|amount| amount.number);
                (number, excerpt(path::shown(value).trim()))
            }
        };
        match number.filter(|number| !number.is_negative()) {
            Some(number) => Ok(Self { number, shown, is_list: value.is_array() }),
            None => Err(format!("'{path}' is {shown}, which is neither a count nor an amount")),
        }
    }

    /// `None` if they are too large or too exact to be added up.
    fn total(all: &[Self]) -> Option<Self> {
        let units = all.iter().try_fold(0_i128, |sum, one| {
            sum.checked_add(Number::parse(&one.number.text())?.to_fixed(Quantity::PLACES)?)
        })?;
        let number = Decimal::parse(&format!("{units}e-{}", Quantity::PLACES))?;
        let shown = format!("{} in total", number.text());
        Some(Self { number, shown, is_list: all.iter().all(|one| one.is_list) })
    }
}

#[cfg(test)]
mod tests {
    use types::Outcome::{Allow, Hold};

    use crate::common::{Ask, gate, named, says, verdict};

    const OVER: &str = "{require_approval_over: {over: 500, count: amount}}";

    #[test]
    #[rustfmt::skip]
    fn every_value_at_the_path_is_checked() {
        let held = |n: &str| format!("'amount' is {n} and exceeds auto-approve threshold (500)");
        let mixed = "The amounts at 'amount' are in different currencies";
        says(&gate(OVER), &[
            (r#"{"amount":1,"refunds":[{"amount":5000}]}"#, Hold, &held("5000")),
            (r#"{"amount":1,"refund":{"amount":5000}}"#, Hold, &held("5000")),
            (r#"{"amount":1,"Amount":5000}"#, Hold, &held("5000")),
            (r#"{"args":{"amount":1},"data":{"amount":"$5,000.00"}}"#, Hold, &held("$5,000.00")),
            (r#"{"amount":500,"lines":[{"amount":250.5},{"amount":249.5}]}"#, Allow, ""),
            (r#"{"amount":1,"lines":[{"amount":300},{"amount":300}]}"#, Hold,
             &held("600 in total")),
            (r#"{"refunds":[{"amount":5},{"amount":6}]}"#, Allow, ""),
            (r#"{"refunds":[{"amount":5},{"amount":6},{"id":3}]}"#, Hold,
             "No record count at 'amount'"),
            (r#"{"refunds":[{"amount":{"amount":400,"currency":"EUR"}}]}"#, Allow, ""),
            (r#"{"amount":5,"before":{"amount":5000}}"#, Allow, ""),
            (r#"{"refunds":[{"amount":"$5"},{"amount":"5 USD"}]}"#, Allow, ""),
            (r#"{"refunds":[{"amount":"$5"},{"amount":"5 EUR"}]}"#, Hold, mixed),
            (r#"{"amount":"$5","currency":"KWD"}"#, Hold, mixed),
            (r#"[{"amount":5,"currency":"EUR"},{"amount":{"value":5,"currency":"GBP"}}]"#, Hold,
             mixed),
        ]);
    }

    #[test]
    fn neither_metadata_nor_a_named_policy_hides_a_value() {
        let ask = Ask::to("r").json(r#"{"refund":{"amount":5000}}"#).metadata(r#"{"amount":1}"#);
        assert_eq!(ask.judged(&gate(OVER)).outcome, Hold);
        let under = named("auto_approve_under: {under: 500, count: amount}");
        for (inner, outcome) in [("500", Allow), ("501", Hold), ("500.5", Hold), ("\"5k\"", Hold)] {
            let payload = format!(r#"{{"amount":1,"refunds":[{{"amount":{inner}}}]}}"#);
            assert_eq!(
                Ask::under(&under).json(&payload).judged(&under).outcome,
                outcome,
                "{inner}"
            );
        }
    }

    #[test]
    fn a_list_does_not_hide_an_amount() {
        for (setting, payload, outcome) in [
            ("count: amount", r#"{"amount":[9000]}"#, Hold),
            ("count: amount", r#"{"amount":["9000"]}"#, Hold),
            ("count: amount", r#"{"amount":[300,300]}"#, Hold),
            ("count: amount", r#"{"amount":[200,300]}"#, Allow),
            ("count: to", r#"{"to":["+15550100","ann@a.example"]}"#, Allow),
            ("count: user_ids", r#"{"user_ids":[9000]}"#, Allow),
            ("count: winners", r#"{"winners":[9000]}"#, Hold),
            ("records: winners", r#"{"winners":[9000]}"#, Allow),
        ] {
            let engine = gate(&format!("{{require_approval_over: {{over: 500, {setting}}}}}"));
            assert_eq!(Ask::to("r").json(payload).judged(&engine).outcome, outcome, "{payload}");
        }
    }

    #[test]
    fn an_unclear_amount_holds() {
        for text in ["5k", "$5M", "2 Mio", "5.000 €"] {
            let ask = Ask::to("r").json(&format!(r#"{{"amount":"{text}"}}"#));
            let why = format!("'amount' is {text}, which is neither a count nor an amount");
            assert_eq!(verdict(&ask.judged(&gate(OVER))), (Hold, why.as_str()));
        }
    }
}
