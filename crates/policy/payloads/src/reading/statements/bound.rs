//! Bound parameters of statements: `phone = $1` with `[null, 5]` clears a phone, as `phone = NULL`
//! does.
//!
//! Invariant: the time and the memory of binding are linear in the statement and its parameters.

use std::collections::BTreeMap;

use serde_json::{Map, Value, json};
use types::limits::PARAMETER_COPY_BYTES_MAX;

use super::graphql::CALLS;
use super::sql::{UNCERTAIN, restricts};
use crate::reading::names::Name;

/// Members with the values that drivers bind to parameters.
#[rustfmt::skip]
const PARAMETERS: [&str; 11] = [
    "args", "arguments", "bind", "bindings", "binds", "parameters", "params", "queryparameters",
    "values", "variables", "vars",
];

/// More rows than this stay apart from their statement: they are counted as rows.
const ROWS_MAX: usize = 10_000;

/// How many times the memory of a statement and its parameters their copies may take.
const GROWTH_MAX: usize = 8;

/// About what a value takes in memory besides its text.
const VALUE_BYTES: usize = 128;

/// Binds the parameters next to a statement. A statement with rows of them becomes one call for
/// each row. Returns about how many bytes of memory that added.
///
/// Returns `None` if the copies would be too large. The statement then selects unknown records.
pub(crate) fn fill(members: &mut Map<String, Value>) -> Option<usize> {
    let is_given = |(name, value): &(&String, &Value)| {
        (value.is_array() || value.is_object()) && Name::of(name).is_in(&PARAMETERS)
    };
    let Some((name, given)) = members.iter().find(is_given) else { return Some(0) };
    let Some((place, calls)) =
        members.iter().find(|(other, value)| *other != name && has_calls(value))
    else {
        return Some(0);
    };
    let (name, place) = (name.clone(), place.clone());
    let Some(bound) = bind(calls, given) else {
        members.insert(place, json!({ "where": { "condition": "too many parameters" } }));
        return None;
    };
    members.insert(place, bound.calls);
    if bound.is_whole {
        members.remove(&name);
    }
    Some(bound.added_bytes)
}

struct Bound {
    calls: Value,
    /// Whether the calls now say everything that the rows of parameters do.
    is_whole: bool,
    added_bytes: usize,
}

fn bind(calls: &Value, given: &Value) -> Option<Bound> {
    let calls_bytes = size_of_calls(calls)?;
    let bytes_max = (GROWTH_MAX * (calls_bytes + size(given)?)).min(PARAMETER_COPY_BYTES_MAX);
    let mut bytes_left = bytes_max;
    let wanted = places(calls);
    let fits = |row: &Value| match row {
        Value::Array(cells) => cells.len() == wanted,
        other => other.is_object() && other.get("name").is_none(),
    };
    let (calls, is_whole) = match given {
        Value::Array(rows) if (1..=ROWS_MAX).contains(&rows.len()) && rows.iter().all(fits) => {
            bytes_left = bytes_left.checked_sub(calls_bytes.saturating_mul(rows.len() - 1))?;
            let (mut filled, mut is_whole) = (Vec::with_capacity(rows.len()), true);
            for row in rows {
                let mut call = calls.clone();
                is_whole &= Binder::new(row, &mut bytes_left).calls(&mut call)? == wanted;
                filled.push(call);
            }
            (filled.into(), is_whole)
        }
        given => {
            let mut calls = calls.clone();
            Binder::new(given, &mut bytes_left).calls(&mut calls)?;
            (calls, false)
        }
    };
    Some(Bound { calls, is_whole, added_bytes: bytes_max - bytes_left })
}

/// Whether a value has exactly the form of a write that was opened, or of a list of them.
fn has_calls(value: &Value) -> bool {
    match value {
        Value::Object(call) => is_call(call),
        Value::Array(calls) => !calls.is_empty() && calls.iter().all(has_calls),
        _ => false,
    }
}

fn is_call(members: &Map<String, Value>) -> bool {
    let has = |name| members.contains_key(name);
    match members.len() {
        1 => has(CALLS) || has("insert"),
        2 => has("where") && (has("set") || has("delete")),
        _ => false,
    }
}

fn size_of_calls(calls: &Value) -> Option<usize> {
    match calls {
        Value::Object(call) => size_of_members(call),
        calls => calls.as_array()?.iter().map(size_of_calls).sum(),
    }
}

/// About the bytes of memory that a value takes. `None` if it has a statement of its own, because
/// copies of copies would grow exponentially with the depth.
fn size(value: &Value) -> Option<usize> {
    let inner = match value {
        Value::String(text) => text.len(),
        Value::Number(number) => number.as_str().len(),
        Value::Array(items) => items.iter().map(size).sum::<Option<_>>()?,
        Value::Object(members) if is_call(members) => return None,
        Value::Object(members) => size_of_members(members)?,
        Value::Null | Value::Bool(_) => 0,
    };
    Some(VALUE_BYTES + inner)
}

fn size_of_members(members: &Map<String, Value>) -> Option<usize> {
    let sizes = members.iter().map(|(name, value)| Some(name.len() + size(value)?));
    Some(2 * VALUE_BYTES + sizes.sum::<Option<usize>>()?)
}

/// How many parameters a value names.
fn places(value: &Value) -> usize {
    match value {
        Value::String(text) => usize::from(place(text).is_some()),
        Value::Array(items) => items.iter().map(places).sum(),
        Value::Object(members) => members.values().map(places).sum(),
        _ => 0,
    }
}

/// `1` of `$1`, and `phone` of `:phone`.
fn place(text: &str) -> Option<&str> {
    let name = text.strip_prefix(['$', ':'])?;
    let is_name = name.chars().all(|sign| sign.is_alphanumeric() || sign == '_');
    (is_name && !name.is_empty()).then_some(name)
}

/// Puts one set of parameters in their places. Its methods return how many they found, or `None`
/// if no memory is left.
struct Binder<'v> {
    named: BTreeMap<&'v str, &'v Value>,
    numbered: &'v [Value],
    bytes_left: &'v mut usize,
}

impl<'v> Binder<'v> {
    /// Parameters are given by number, by name, or as `[{"name": "phone", "value": null}]`.
    fn new(given: &'v Value, bytes_left: &'v mut usize) -> Self {
        let numbered = given.as_array().map_or(&[][..], Vec::as_slice);
        let pair = |item: &'v Value| Some((item.get("name")?.as_str()?, item.get("value")?));
        let members = given.as_object().into_iter().flatten();
        let named = members.map(|(name, value)| (name.as_str(), value));
        let named = named.chain(numbered.iter().filter_map(pair));
        let named = named.map(|(name, value)| (name.trim_start_matches(['$', ':', '@']), value));
        Self { named: named.collect(), numbered, bytes_left }
    }

    fn calls(&mut self, calls: &mut Value) -> Option<usize> {
        if let Value::Array(calls) = calls {
            return calls.iter_mut().map(|call| self.calls(call)).sum();
        }
        let members = calls.as_object_mut().into_iter().flatten();
        let found = members.map(|(name, member)| match member {
            Value::Object(columns) if name == "where" => {
                columns.iter_mut().map(|(column, value)| self.column(column, value)).sum()
            }
            other => self.value(other),
        });
        found.sum()
    }

    /// A parameter restricts a column only as far as the same value in the text would.
    fn column(&mut self, column: &str, value: &mut Value) -> Option<usize> {
        if let Some(list) = value.get_mut(UNCERTAIN).and_then(|inner| inner.get_mut("in")) {
            let (wanted, found) = (places(list), self.value(list)?);
            let is_plain = |item: &Value| restricts(column, item);
            if found == wanted && list.as_array().is_some_and(|items| items.iter().all(is_plain)) {
                *value = value[UNCERTAIN].take();
            }
            return Some(found);
        }
        let Some(mut bound) = value.get(UNCERTAIN).unwrap_or(value).as_str().map(Value::from)
        else {
            return self.value(value);
        };
        let found = self.value(&mut bound)?;
        if found > 0 {
            *value = if restricts(column, &bound) { bound } else { json!({ UNCERTAIN: bound }) };
        }
        Some(found)
    }

    fn value(&mut self, value: &mut Value) -> Option<usize> {
        match value {
            Value::String(text) => {
                let Some(bound) = place(text).and_then(|name| self.find(name)) else {
                    return Some(0);
                };
                *self.bytes_left = self.bytes_left.checked_sub(size(bound)?)?;
                *value = bound.clone();
                Some(1)
            }
            Value::Array(items) => items.iter_mut().map(|item| self.value(item)).sum(),
            Value::Object(members) => members.values_mut().map(|item| self.value(item)).sum(),
            _ => Some(0),
        }
    }

    fn find(&self, name: &str) -> Option<&'v Value> {
        let numbered = || self.numbered.get(name.parse::<usize>().ok()?.checked_sub(1)?);
        self.named.get(name).copied().or_else(numbered)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn parameters_take_their_places() {
        let call = json!({"where": {"id": "$2"}, "set": {"phone": "$1"}});
        let named = json!({"where": {"id": ":id"}, "set": {"phone": ":phone"}});
        let bound = json!({"where": {"id": 5}, "set": {"phone": null}});
        let cases = [
            (&call, json!([null, 5]), &bound, true),
            (&call, json!({"1": null, "2": 5}), &bound, true),
            (&named, json!({"phone": null, "id": 5}), &bound, true),
            (&named, json!({"@phone": null, "@id": 5}), &bound, true),
            (
                &named,
                json!([{"name": "id", "value": 5}, {"name": "phone", "value": null}]),
                &bound,
                true,
            ),
            (&call, json!([[null, 5], [null, 5]]), &json!([bound, bound]), false),
            (&named, json!([{"phone": null, "id": 5}]), &json!([bound]), false),
            (&call, json!(["a"]), &json!({"where": {"id": "$2"}, "set": {"phone": "a"}}), true),
        ];
        for (call, given, expected, stays) in cases {
            let mut members = json!({"sql": call, "params": given}).as_object().unwrap().clone();
            assert!(fill(&mut members).is_some());
            assert_eq!(members["sql"], *expected, "{given}");
            assert_eq!(members.contains_key("params"), stays, "{given}");
        }
    }

    #[test]
    fn only_a_plain_value_restricts_a_column() {
        let uncertain = |value: Value| json!({ UNCERTAIN: value });
        let cases = [
            (json!("$1"), json!(0), uncertain(json!(0))),
            (json!("$1"), json!(false), uncertain(json!(false))),
            (json!("$1"), json!({"id": 1}), uncertain(json!({"id": 1}))),
            (uncertain(json!("$1")), json!(5), json!(5)),
            (uncertain(json!({"in": ["$1", "$2"]})), json!(5), json!({"in": [5, 1]})),
            (uncertain(json!({"in": ["$1"]})), json!([5, 6]), uncertain(json!({"in": [[5, 6]]}))),
            (uncertain(json!({"in": ["$3"]})), json!(5), uncertain(json!({"in": ["$3"]}))),
            (uncertain(json!("$3")), json!(5), uncertain(json!("$3"))),
        ];
        for (id, given, expected) in cases {
            let payload = json!({"sql": {"delete": true, "where": {"id": id}}, "args": [given, 1]});
            let mut members = payload.as_object().unwrap().clone();
            assert!(fill(&mut members).is_some());
            assert_eq!(members["sql"]["where"]["id"], expected, "{payload}");
        }
    }

    #[test]
    fn copies_are_bounded() {
        let calls = |count: usize| json!({"calls": vec![json!({"id": 1, "html": "$t"}); count]});
        let text = |bytes: usize| json!({"t": "x".repeat(bytes)});
        let wide = json!({"insert": [{"id": "$1", "note": "x".repeat(100_000)}]});
        let cases = [
            (calls(2), text(1_000_000), true),
            (calls(2_500), text(10), true),
            (calls(2_500), text(1_000_000), false),
            (calls(4), text(10_000_000), false),
            (wide.clone(), json!(vec![[1]; 2]), true),
            (wide, json!(vec![[1]; 10_000]), false),
            // Each level would multiply the copies of the one below it.
            (calls(2), json!({"t": {"query": calls(2)}}), false),
        ];
        for (at, (calls, given, is_bound)) in cases.into_iter().enumerate() {
            let mut members = Map::from_iter([("query".into(), calls), ("params".into(), given)]);
            assert_eq!(fill(&mut members).is_some(), is_bound, "case {at}");
            assert_eq!(members["query"].get("where").is_none(), is_bound, "case {at}");
        }
    }
}
