//! Parses [`RequireApprovalIfChangesOver`] and extracts its facts.

use payloads::View;
use payloads::reading::fields::{self, Wanted};
use payloads::text::amount::{Amount, CURRENCY_FIELDS, Currencies, has_digits};
use payloads::text::path;
use payloads::text::walk::Hits;
use policy::facts::Finding;
use policy::rules::RequireApprovalIfChangesOver;
use serde_json::Value;
use yaml_reader::{Node, Report};

use super::overwritten;

/// A number a million times as large changes by less.
const PERCENT_MAX: u64 = 100_000_000;

pub(super) const OPTIONS: [&str; 2] = ["percent", "fields"];

pub(super) fn parse(node: &Node, report: &mut Report<'_>) -> Option<RequireApprovalIfChangesOver> {
    let fields = report.fields(node, &OPTIONS)?;
    let percent = report.required(node, &fields, "percent")?;
    let percent = report.whole_number(percent, PERCENT_MAX)?;
    let names = match fields.get("fields") {
        Some(names) => Some(report.field_names(names)?),
        None => None,
    };
    Some(RequireApprovalIfChangesOver { percent, fields: names })
}

pub(super) fn facts(rule: &RequireApprovalIfChangesOver, view: &View<'_>) -> Finding {
    if let Some(fields) = view.overwritten {
        return overwritten::changed(rule, fields);
    }
    let value = match view.fields() {
        Ok(None) => return Finding::Silent,
        Ok(Some(value)) => value,
        Err(why) => {
            return Finding::Failed(format!("{why}, so nobody can say what it changes"));
        }
    };
    let (mut hits, mut has_numbers) = (Hits::default(), false);
    let wanted =
        rule.fields.as_deref().map(|paths| Wanted::from_paths(paths, value, &view.originals()));
    fields::visit(value, wanted.as_ref(), &mut |_, path, after, before| {
        let before = before.filter(|_| !view.ignores_before);
        has_numbers |= is_about(rule, before, after) && has_digits(after);
        if is_exceeded(rule, before, after) {
            let was = before.map_or_else(|| "unknown".into(), Value::to_string);
            hits.add(path, &format!("{was} -> {after}"));
        }
    });
    if hits.total == 0 && has_numbers && !view.ignores_before {
        add_changed_currencies(value, &mut hits);
    }
    if hits.total == 0 {
        return view.unnamed.digit.as_ref().map_or(Finding::Silent, |gap| {
            Finding::Failed(format!("{gap}, so nobody can say what it changes"))
        });
    }
    let known = if view.has_rows { "observed" } else { "claimed" };
    let (total, percent) = (hits.total, rule.percent);
    let message = format!("{total} numbers would change by more than {percent} % ({known})");
    Finding::Found(hits.found(message))
}

/// Where no field is named, text is a number only next to one: else phone numbers would be.
fn is_about(rule: &RequireApprovalIfChangesOver, before: Option<&Value>, after: &Value) -> bool {
    rule.fields.is_some() || after.is_number() || before.is_some_and(Value::is_number)
}

/// A text with digits that cannot be read, such as `5k` or `price * 10`, may be any number.
fn is_exceeded(rule: &RequireApprovalIfChangesOver, before: Option<&Value>, after: &Value) -> bool {
    if !is_about(rule, before, after) {
        return false;
    }
    let Some(before) = before else { return has_digits(after) };
    match (Amount::from_value(before), Amount::from_value(after)) {
        (Some(before), Some(after)) => {
            let mut currencies = Currencies::default();
            currencies.add_amount(&before);
            currencies.add_amount(&after);
            currencies.are_mixed()
                || !after.number.is_within_percent_of(&before.number, rule.percent)
        }
        _ if has_digits(before) => before != after,
        _ => has_digits(after) && !path::is_missing(before),
    }
}

/// The same number in another currency is another amount.
fn add_changed_currencies(payload: &Value, hits: &mut Hits) {
    let names = CURRENCY_FIELDS.map(String::from);
    fields::visit(payload, Some(&Wanted::from_names(&names)), &mut |_, path, after, before| {
        let Some(before) = before else { return };
        let mut currencies = Currencies::default();
        for code in [before, after].into_iter().filter_map(Value::as_str) {
            currencies.add(code);
        }
        if currencies.are_mixed() {
            hits.add(path, &format!("{before} -> {after}"));
        }
    });
}

#[cfg(test)]
mod tests {
    use types::Outcome::{Allow, Hold};

    use crate::common::{gate, refused, says};

    const ONE: &str = "1 numbers would change by more than 20 % (claimed)";

    #[test]
    #[rustfmt::skip]
    fn a_percentage_is_needed() {
        refused(&[
            ("require_approval_if_changes_over: {fields: [price]}\n", "1:35: `percent` is missing"),
            ("require_approval_if_changes_over: {percent: few}\n",
             "1:45: expected a whole number, found text"),
            ("require_approval_if_changes_over: 5\n",
             "1:35: expected a mapping with `percent`, `fields`, found a number"),
        ]);
    }

    #[test]
    #[rustfmt::skip]
    fn numbers_are_compared_with_what_they_were() {
        let gate = gate("require_approval_if_changes_over: {percent: 20, fields: [price]}");
        says(&gate, &[
            // before,                after
            (r#"[{"set":{"price":120},"before":{"price":100}}]"#,    Allow, ""),
            (r#"[{"set":{"price":120.01},"before":{"price":100}}]"#, Hold,  ONE),
            (r#"[{"set":{"price":80},"before":{"price":1e2}}]"#,     Allow, ""),
            (r#"[{"set":{"price":79.9},"before":{"price":100}}]"#,   Hold,  ONE),
            (r#"[{"set":{"price":-120},"before":{"price":-100}}]"#,  Allow, ""),
            (r#"[{"set":{"price":100},"before":{"price":-100}}]"#,   Hold,  ONE),
            (r#"[{"set":{"price":0},"before":{"price":0.0}}]"#,      Allow, ""),
            (r#"[{"set":{"price":0.1},"before":{"price":0}}]"#,      Hold,  ONE),
            (r#"[{"set":{"price":null},"before":{"price":5}}]"#,     Hold,  ONE),
            (r#"[{"set":{"price":5},"before":{"price":null}}]"#,     Allow, ""),
            (r#"[{"set":{"price":500},"before":{"price":"100"}}]"#,  Hold,  ONE),
            (r#"[{"set":{"price":"100"},"before":{"price":100}}]"#,  Allow, ""),
            (r#"[{"set":{"price":5}}]"#,                             Hold,  ONE),
            (r#"[{"set":{"price":"5"}}]"#,                           Hold,  ONE),
            (r#"[{"set":{"price":"300"},"before":{"price":"100"}}]"#, Hold, ONE),
            (r#"[{"set":{"price":"1.000,00"},"before":{"price":"100"}}]"#, Hold, ONE),
            (r#"[{"set":{"price":"100,00"},"before":{"price":"100"}}]"#, Allow, ""),
            (r#"[{"set":{"price":"on request"},"before":{"price":"by phone"}}]"#, Allow, ""),
            (r#"[{"set":{"score":5},"before":{"score":1}}]"#,        Allow, ""),
            (r#"[{"price":5}]"#,                                     Hold,  ONE),
            (r#"{"before":{"price":"100,00"},"set":{"price":"750,00"}}"#, Hold, ONE),
            (r#"{"before":{"Price":100},"set":{"price":101}}"#,      Allow, ""),
            (r#"{"changes":[{"field":"price","from":100,"to":750}]}"#, Hold, ONE),
            (r#"{"sql":"UPDATE products SET price = price * 10 WHERE id = 5"}"#, Hold, ONE),
            (r#"{"before":{"price":"5k"},"set":{"price":"5M"}}"#,    Hold,  ONE),
            (r#"{"before":{"price":"5"},"set":{"price":"5.000"}}"#,  Hold,  ONE),
            (r#"[{"set":{"price":"5k"}}]"#,                          Hold,  ONE),
            (r#"{"before":{"price":"10 EUR"},"set":{"price":"€11"}}"#,    Allow, ""),
            (r#"{"before":{"price":"10 EUR"},"set":{"price":"90 EUR"}}"#, Hold,  ONE),
            (r#"{"before":{"price":"€10"},"set":{"price":"¥10"}}"#,       Hold,  ONE),
            (r#"{"before":{"price":9,"currency":"EUR"},"set":{"price":9,"currency":"eur"}}"#,
             Allow, ""),
            (r#"{"before":{"price":9,"currency":"EUR"},"set":{"price":9,"currency":"JPY"}}"#,
             Hold, ONE),
            (r#"{"before":{"price":{"value":9,"currency":"EUR"}},
                 "set":{"price":{"value":9,"currency":"JPY"}}}"#, Hold, ONE),
            ("price=5", Hold, "the payload is not JSON, so nobody can say what it changes"),
        ]);
    }

    #[test]
    fn a_path_selects_only_its_own_number() {
        let engine = gate("require_approval_if_changes_over: {percent: 20, fields: [net.price]}");
        let change = |name: &str| {
            let (old, new) = (r#"{"price":100}"#, r#"{"price":125}"#);
            format!(r#"{{"set":{{"{name}":{new}}},"before":{{"{name}":{old}}}}}"#)
        };
        let message = "1 numbers would change by more than 20 % (claimed)";
        says(&engine, &[(&change("net"), Hold, message), (&change("gross"), Allow, "")]);
    }
}
