//! The values at a dot path that a rule names, in a payload and in every record of it.

use std::collections::BTreeSet;
use std::ptr;

use serde_json::{Map, Value};

use super::spelled::SpelledPath;
use super::{change, holds_records, is_field, is_written, lists_records, member_of, plain};
use crate::json;
use crate::reading::names::Name;
use crate::reading::sent::Originals;
use crate::reading::{names, shapes};
use crate::text::amount::{Amount, Currencies};
use crate::text::path;
use crate::text::selector::{self, Selector};

/// What was found at a path.
#[derive(Clone, Copy)]
pub struct FieldValue<'v> {
    /// Still in what wraps it ([`plain`]).
    pub value: &'v Value,
    /// It is a column of a data frame, with a cell for each record.
    pub is_column: bool,
    /// The members of the object that it was found in.
    pub siblings: Option<&'v Map<String, Value>>,
}

impl<'v> FieldValue<'v> {
    /// Adds the currencies that are written with an amount: in its text, in what wraps it, and in
    /// the fields next to it.
    pub fn add_currencies(&self, currencies: &mut Currencies<'v>) {
        if let Some(amount) = Amount::from_value(plain(self.value)) {
            currencies.add_amount(&amount);
            currencies.add_fields(self.value.get(0).unwrap_or(self.value).as_object());
            currencies.add_fields(self.siblings);
        }
    }
}

/// The entries of a rule's `fields`, for one payload.
#[derive(Default)]
pub struct Wanted<'w> {
    /// Entries that count as names. A name can contain dots and brackets.
    names: &'w [String],
    /// The paths that a payload may spell out in a text.
    spelled: Vec<SpelledPath<'w>>,
    /// The values of the payload that paths select.
    selected: BTreeSet<*const Value>,
}

impl<'w> Wanted<'w> {
    /// The fields with these names, wherever they are.
    #[must_use]
    pub fn from_names(names: &'w [String]) -> Self {
        Self { names, ..Self::default() }
    }

    /// Only the fields whose path a payload spells out, as in `items.0.qty` or `/items/0/qty`.
    /// There are none if the path is a single name.
    #[must_use]
    pub fn from_spelled(path: &'w str) -> Option<Self> {
        Some(Self { spelled: vec![SpelledPath::new(path)?], ..Self::default() })
    }

    /// The fields with these names or paths. An emptied parent counts, since it erases its fields.
    #[must_use]
    pub fn from_paths(paths: &'w [String], payload: &'w Value, originals: &Originals<'_>) -> Self {
        let values = |selectors: Vec<Selector<'_>>| {
            let mut found = Vec::new();
            select(payload, &selectors, originals, &mut found);
            found.into_iter().map(|one| one.value)
        };
        let is_empty =
            |value: &&Value| path::is_missing(value) || value.as_array().is_some_and(Vec::is_empty);
        let mut selected = BTreeSet::new();
        for path in paths.iter().filter(|path| path.contains(['.', '['])) {
            let Ok(selectors) = selector::parse(path) else { continue };
            let parents = path
                .match_indices(['.', '['])
                .filter_map(|(at, _)| selector::parse(&path[..at]).ok());
            let emptied = parents.flat_map(values).filter(is_empty);
            selected.extend(values(selectors).chain(emptied).map(ptr::from_ref));
        }
        let spelled = paths.iter().filter_map(|path| SpelledPath::new(path)).collect();
        Self { names: paths, spelled, selected }
    }

    pub(super) fn has_name(&self, name: &str) -> bool {
        self.names.iter().any(|field| is_field(field, name)) || self.is_spelled_by(name)
    }

    pub(super) fn is_spelled_by(&self, text: &str) -> bool {
        self.spelled.iter().any(|path| path.ends(text))
    }

    pub(super) fn selects(&self, value: &Value) -> bool {
        self.selected.contains(&ptr::from_ref(value))
    }
}

#[derive(Clone, Copy)]
struct Search<'p> {
    dot_path: &'p str,
    is_exhaustive: bool,
}

/// Finds the values at a dot path: of the payload itself, of every record in it, and where one has
/// none of its own, of what it holds. False if some record has none at all.
pub(crate) fn at<'v>(value: &'v Value, dot_path: &str, found: &mut Vec<FieldValue<'v>>) -> bool {
    below(value, None, Search { dot_path, is_exhaustive: false }, found)
}

/// As `at`, but a value of an object's own does not hide those of the objects in it.
pub fn everywhere<'v>(value: &'v Value, dot_path: &str, found: &mut Vec<FieldValue<'v>>) -> bool {
    below(value, None, Search { dot_path, is_exhaustive: true }, found)
}

/// Finds the values at a path that may have wildcards. False if there is none, or if one of the
/// items that it runs over has none.
pub fn select<'v>(
    value: &'v Value,
    selectors: &[Selector<'_>],
    originals: &Originals<'_>,
    found: &mut Vec<FieldValue<'v>>,
) -> bool {
    let Some((selector, rest)) = selectors.split_first() else {
        found.push(FieldValue { value, is_column: false, siblings: None });
        return !path::is_missing(plain(value));
    };
    // Opening a text may drop some of its words, unless it is JSON: the text is checked instead.
    let is_text = || originals.text(value).is_some_and(|text| json::parse_str(text).is_err());
    let mut is_complete = true;
    let next: Vec<&Value> = match (*selector, value) {
        (Selector::Field(dot_path), _) if rest.is_empty() => return at(value, dot_path, found),
        (Selector::Field(dot_path), _) => {
            let mut fields = Vec::new();
            is_complete = at(value, dot_path, &mut fields);
            fields.iter().map(|field| field.value).collect()
        }
        (Selector::Each, _) if rest.is_empty() && is_text() => vec![value],
        (Selector::Each, Value::Array(items)) => items.iter().collect(),
        (Selector::Each, Value::Object(members)) if is_one_item(members, rest) => {
            // It may also be items by their ids, one of which is named like the field.
            for member in members.values() {
                select(member, rest, originals, found);
            }
            vec![value]
        }
        (Selector::Each, Value::Object(members)) => members.values().collect(),
        (Selector::Item(index), Value::Array(items)) => items.get(index).into_iter().collect(),
        (Selector::Item(index), _) => {
            let member = value.get(index.to_string());
            member.or((index == 0).then_some(value)).into_iter().collect()
        }
        // One value in place of a list of them must not escape the check.
        (Selector::Each, _) => vec![value],
    };
    let each = next.into_iter().map(|value| select(value, rest, originals, found));
    each.reduce(|all, one| all && one).unwrap_or(false) && is_complete
}

/// Whether an object stands where a list of such objects is expected: it has the next field itself.
fn is_one_item(members: &Map<String, Value>, rest: &[Selector<'_>]) -> bool {
    let Some(Selector::Field(dot_path)) = rest.first() else { return false };
    let first = dot_path.split('.').next().unwrap_or(dot_path);
    members.keys().any(|name| is_field(first, name))
}

fn below<'v>(
    value: &'v Value,
    name: Option<&str>,
    search: Search<'_>,
    found: &mut Vec<FieldValue<'v>>,
) -> bool {
    match value {
        Value::Object(members) => {
            let has_own = own(members, search, found);
            inside(members, name, search, has_own, found)
        }
        Value::Array(items) => {
            let records = items.iter().filter(|item| item.is_object() || holds_records(item));
            let each = records.map(|record| below(record, None, search, found));
            each.reduce(|all, one| all && one).unwrap_or(false)
        }
        _ => false,
    }
}

/// Finds an object's own values, empty ones too; true if there is one that is not empty.
fn own<'v>(
    members: &'v Map<String, Value>,
    search: Search<'_>,
    found: &mut Vec<FieldValue<'v>>,
) -> bool {
    let dot_path = search.dot_path;
    let (nested, items_have) = match nested(members, dot_path) {
        Some((list, Some(dot_path))) => {
            (None, below(list, None, Search { dot_path, ..search }, found))
        }
        reached => (reached.map(|(value, _)| value), false),
    };
    let start = found.len();
    // Also `Amount`, where the rule says `amount`.
    let named = members.iter().filter(|(name, _)| is_field(dot_path, name));
    let changed = change(members).filter(|(field, ..)| is_field(dot_path, field));
    let values = nested.into_iter().chain(named.map(|(_, value)| value));
    let is_column = nested.is_none() && shapes::columns(members).is_some();
    let values = values.chain(changed.map(|(_, value, _)| value));
    found.extend(values.map(|value| FieldValue { value, is_column, siblings: Some(members) }));
    items_have || found[start..].iter().any(|own| !path::is_missing(plain(own.value)))
}

/// Follows a path of several names, whatever their letter case. If it meets a list for which it has
/// no index, returns that list and the rest of the path, which applies to every item.
fn nested<'v, 'p>(
    members: &'v Map<String, Value>,
    dot_path: &'p str,
) -> Option<(&'v Value, Option<&'p str>)> {
    let (first, mut rest) = dot_path.split_once('.')?;
    let mut value = member_of(members, first)?;
    loop {
        let split = rest.split_once('.');
        let name = split.map_or(rest, |(name, _)| name);
        value = match value {
            Value::Object(members) => member_of(members, name)?,
            Value::Array(_) if name.parse::<usize>().is_err() => return Some((value, Some(rest))),
            _ => path::lookup(value, name)?,
        };
        let Some((_, after)) = split else { return Some((value, None)) };
        rest = after;
    }
}

fn inside<'v>(
    members: &'v Map<String, Value>,
    name: Option<&str>,
    search: Search<'_>,
    has_own: bool,
    found: &mut Vec<FieldValue<'v>>,
) -> bool {
    let is_keyed = members.values().any(Value::is_object)
        && shapes::is_keyed(members, name.unwrap_or_default());
    let (mut some_have, mut records_have) = (false, true);
    for (name, member) in members {
        let holds_fields = || Name::of(name).is_in(&names::FIELDS);
        let is_searched = holds_records(member)
            || member.is_object() && (search.is_exhaustive || !has_own || holds_fields());
        if !is_searched || !is_written(name, member) {
            continue;
        }
        let start = found.len();
        let has = below(member, Some(name), search, found);
        some_have |= has;
        let is_list = || found.len() > start || Name::of(name).is_in(&names::COLLECTIONS);
        records_have &= has || !(is_keyed || is_list() && lists_records(name, member, members));
    }
    has_own || some_have && records_have
}

/// The value at a dot path, wherever the payload has the one.
pub(crate) fn only<'v>(payload: &'v Value, dot_path: &str) -> Option<&'v Value> {
    let mut found = Vec::new();
    at(payload, dot_path, &mut found);
    found.retain(|found| !path::is_missing(plain(found.value)));
    if found.len() == 1 { found.pop().map(|found| found.value) } else { None }
}

/// The first value at a dot path that is one.
pub fn first<'v>(payload: &'v Value, dot_path: &str) -> Option<&'v Value> {
    if let Some(value) = path::lookup(payload, dot_path) {
        return Some(value);
    }
    let Value::Object(members) = payload else { return None };
    // Wrapped: the arguments of a tool call, the fields of one record.
    members.iter().find_map(|(name, member)| {
        let wraps = member.is_object() && is_wrapper(name);
        if wraps { first(member, dot_path) } else { None }
    })
}

/// Whether a member only holds the fields of its record.
pub fn is_wrapper(name: &str) -> bool {
    Name::of(name).is_in(&WRAPPERS)
}

/// Members that hold what is meant, under no name of its own.
#[rustfmt::skip]
pub(super) const WRAPPERS: [&str; 20] = [
    "$set", "args", "arguments", "attributes", "body", "changes", "data", "fields", "function",
    "input", "item", "kwargs", "message", "parameters", "params", "payload", "properties", "record",
    "set", "values",
];

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_path_is_looked_up_in_every_record() {
        let cases = [
            (json!({"amount": 1}), true, "1"),
            (json!({"refunds": [{"amount": 1}, {"amount": 2}]}), true, "1 2"),
            (json!({"amount": 1, "refunds": [{"amount": 2}]}), true, "1 2"),
            (json!({"refunds": [{"amount": 1}, {"id": 2}]}), false, "1"),
            (json!({"arguments": {"amount": 1}}), true, "1"),
            (json!({"amount": 1, "customer": {"amount": 9}}), true, "1"),
            (json!({"id": 1}), false, ""),
            (json!({"amount": 1, "set": {"amount": 9}}), true, "1 9"),
            (json!({"amount": 1, "Amount": 9}), true, "1 9"),
            (json!({"chunks": [[{"amount": 1}], [{"amount": 9}]]}), true, "1 9"),
            (json!({"create": [{"amount": 1}], "update": [{"id": 2}]}), false, "1"),
            (json!({"1001": {"amount": 1}, "1002": {"note": 2}}), false, "1"),
            (json!({"$set": {"order.amount": 1}}), true, "1"),
            (json!([{"op": "Replace", "path": "/amount", "value": 1}]), true, "1"),
            (json!({"properties": [{"name": "amount", "value": 1}]}), true, "1"),
            (json!({"amount": {"value": "1", "currency": "EUR"}}), true, "\"1\""),
        ];
        for (payload, complete, expected) in cases {
            let mut found = Vec::new();
            assert_eq!(at(&payload, "amount", &mut found), complete, "{payload}");
            let found: Vec<String> = found.iter().map(|at| plain(at.value).to_string()).collect();
            assert_eq!(found.join(" "), expected, "{payload}");
        }
    }
}
