//! Fields of records, wherever a record has them: its own, or below `set`, `properties` and the
//! like.

use serde_json::{Map, Value};

use crate::reading::names;
use crate::reading::names::{Name, is_same};
use crate::reading::statements::graphql::CALLS;
use crate::text::path;
use crate::text::path::Path;

/// What sees the name of a field, its path, the value that it is to have, and what the record says
/// that it had.
pub(crate) type SeesField<'f> = dyn FnMut(&str, &Path<'_>, &Value, Option<&Value>) + 'f;

/// Members that say what was, or which records are meant.
const NOT_WRITTEN: [&str; 12] = [
    "before",
    "criteria",
    "filter",
    "filters",
    "headers",
    "old",
    "oldvalues",
    "original",
    "previous",
    "query",
    "selector",
    "where",
];

/// Visits every value that is to be set. Where a record has a `set`, that is all of it; members of
/// what only holds a list of records are no fields.
pub(crate) fn visit(payload: &Value, visit: &mut SeesField<'_>) {
    below(payload, &Path::Root, None, visit);
}

fn below(value: &Value, path: &Path<'_>, before: Option<&Value>, visit: &mut SeesField<'_>) {
    match value {
        Value::Array(items) => {
            for (index, item) in items.iter().enumerate() {
                below(item, &path.item(index), before, visit);
            }
        }
        Value::Object(members) => {
            let before = members.get("before").or(before);
            if let Some(set @ Value::Object(_)) = members.get("set") {
                below(set, &path.key("set"), before, visit);
                return;
            }
            if named_change(members, path, before, visit) {
                return;
            }
            let is_frame = crate::reading::keyed::columns(members).is_some();
            let is_holder = members.values().map(plain).any(holds_records);
            for (name, member) in members {
                let path = path.key(name);
                if let (true, Value::Array(cells)) = (is_frame, member) {
                    for (row, cell) in cells.iter().enumerate() {
                        visit(name, &path.item(row), cell, None);
                    }
                    continue;
                }
                let member = plain(member);
                if is_written(name, member) {
                    if member.is_object() || holds_records(member) {
                        below(member, &path, before, visit);
                    } else if !is_holder {
                        visit(
                            name,
                            &path,
                            member,
                            before.and_then(|before| self::member(before, name)),
                        );
                    }
                }
            }
        }
        _ => {}
    }
}

/// Changes that say in words which field they are of: `{"property": "phone", "value": ""}`, a
/// change of JSON Patch, a list of fields to empty, and `{"old": 1, "new": 2}` below the field's
/// name.
fn named_change(
    members: &Map<String, Value>,
    path: &Path<'_>,
    before: Option<&Value>,
    visit: &mut SeesField<'_>,
) -> bool {
    let before = |name: &str| before.and_then(|before| member(before, name));
    for (list, names) in members {
        let may_list = list.len() >= 5 && (names.is_array() || names.is_object());
        if !may_list || !Name::of(list).is_in(&EMPTIED) {
            continue;
        }
        let listed = names.as_array().into_iter().flatten().filter_map(Value::as_str);
        let keyed = names.as_object().into_iter().flat_map(Map::keys).map(String::as_str);
        for name in listed.chain(keyed) {
            visit(name, &path.key(name), &Value::Null, before(name));
        }
    }
    if let Some((field, value, old)) = change(members) {
        visit(field, path, value, old.or_else(|| before(field)));
        return true;
    }
    let mut changed = members.iter().filter_map(|(name, change)| {
        let change = change.as_object().filter(|change| change.len() == 2)?;
        Some((
            name,
            change.get("old").or(change.get("from"))?,
            change.get("new").or(change.get("to"))?,
        ))
    });
    let mut any = false;
    changed.by_ref().for_each(|(name, old, new)| {
        any = true;
        visit(name, &path.key(name), new, Some(old));
    });
    any
}

/// Members with the names of fields that become empty.
const EMPTIED: [&str; 8] = [
    "$unset",
    "clearfields",
    "fieldstoclear",
    "fieldstonull",
    "fieldstoremove",
    "removefields",
    "unset",
    "unsetfields",
];

/// The field that an object names, its new value, and its old one where that is said.
fn change(members: &Map<String, Value>) -> Option<(&str, &Value, Option<&Value>)> {
    // `value`, `new`, `to` or `op` is among them: a quick check that rules out most objects.
    let may_say = |name: &String| {
        let last = name.as_bytes().last().map(u8::to_ascii_lowercase);
        matches!(last, Some(b'e' | b'w' | b'o' | b'p'))
            && (Name::of(name).is_in(&names::NEW_VALUES) || name.eq_ignore_ascii_case("op"))
    };
    if members.len() > NAMED_MEMBERS_MAX || !members.keys().any(may_say) {
        return None;
    }
    let text = |name: &str| member_of(members, name).and_then(Value::as_str);
    if let (Some(op), Some(pointer)) = (text("op"), text("path")) {
        let name = pointer.rsplit(['/', '.']).next().unwrap_or(pointer);
        if op.eq_ignore_ascii_case("remove") {
            return Some((name, &Value::Null, None));
        }
        let value = member_of(members, "value")?;
        let sets = ["add", "replace"].iter().any(|known| op.eq_ignore_ascii_case(known));
        return (sets && !value.is_object() && !value.is_array()).then_some((name, value, None));
    }
    let found = |list: &[&str]| members.iter().find(|(name, _)| Name::of(name).is_in(list));
    let old = found(&names::OLD_VALUES).map(|(_, old)| old);
    let (kind, field) = found(&names::FIELD_NAMES)
        .or_else(|| members.get_key_value("id").filter(|_| members.len() == 2))?;
    // A person has a name, and a message goes to somebody.
    let is_certain = old.is_some() || !Name::of(kind).is_in(&["key", "name"]);
    let new = found(&["fieldvalue", "newvalue", "value"]);
    let (_, value) = new.or_else(|| found(&names::NEW_VALUES).filter(|_| is_certain))?;
    Some((field.as_str()?, value, old))
}

fn member<'v>(value: &'v Value, name: &str) -> Option<&'v Value> {
    member_of(value.as_object()?, name)
}

/// By its name, however it is written.
fn member_of<'v>(members: &'v Map<String, Value>, name: &str) -> Option<&'v Value> {
    let same = || members.iter().find(|(other, _)| is_same(other, name)).map(|(_, value)| value);
    members.get(name).or_else(same)
}

/// Whether a rule checks a field: those that it names, else all.
pub(crate) fn are_meant(fields: Option<&Vec<String>>, name: &str) -> bool {
    fields.is_none_or(|fields| fields.iter().any(|field| is_field(field, name)))
}

/// Whether a member is the field that a rule names: `phone`, and `contact.phone` for it.
fn is_field(wanted: &str, name: &str) -> bool {
    let last = || name.rsplit(['.', '/']).next().unwrap_or(name);
    is_same(wanted, name)
        || name.bytes().any(|byte| matches!(byte, b'.' | b'/')) && is_same(wanted, last())
}

/// The value that only its kind, its currency or its place in a list wraps:
/// `{"value": "70.00", "currency": "EUR"}`, `[{"value": ""}]`, `{"NULL": true}`.
pub(crate) fn plain(value: &Value) -> &Value {
    const VALUES: [&str; 14] = [
        "$numberdecimal",
        "$numberlong",
        "amount",
        "emailaddress",
        "n",
        "null",
        "nullvalue",
        "number",
        "phonenumber",
        "s",
        "set",
        "stringvalue",
        "text",
        "value",
    ];
    const SIBLINGS: [&str; 8] =
        ["currency", "currencycode", "currencyid", "label", "primary", "type", "unit", "valuetype"];
    let members = match value {
        Value::Array(items) if items.len() == 1 && items[0].is_object() => items[0].as_object(),
        other => other.as_object(),
    };
    let Some(members) = members.filter(|members| (1..=4).contains(&members.len())) else {
        return value;
    };
    let mut inside = members.iter().filter(|(name, _)| !Name::of(name).is_in(&SIBLINGS));
    match (inside.next(), inside.next()) {
        (Some((name, inner)), None) if Name::of(name).is_in(&VALUES) => {
            let is_null = name.eq_ignore_ascii_case("null");
            let is_plain = !inner.is_object() && !inner.is_array();
            if is_null {
                &Value::Null
            } else if is_plain {
                inner
            } else {
                value
            }
        }
        _ => value,
    }
}

/// A name, its value, and little else.
const NAMED_MEMBERS_MAX: usize = 4;

fn is_written(name: &str, member: &Value) -> bool {
    // The calls of a mutation have replaced its text.
    let is_other = |name: Name| name.is_in(&NOT_WRITTEN) || name.is_in(&EMPTIED);
    !(member.is_object() || member.is_array())
        || !is_other(Name::of(name))
        || member.get(CALLS).is_some()
        || member.get("set").is_some()
}

fn holds_records(value: &Value) -> bool {
    value
        .as_array()
        .is_some_and(|items| items.iter().any(|item| item.is_object() || item.is_array()))
}

/// Finds the values at a dot path: of the payload itself, of every record in it, and where one has
/// none of its own, of what it holds. False if some record has none at all.
pub(crate) fn at<'v>(value: &'v Value, dot_path: &str, found: &mut Vec<&'v Value>) -> bool {
    match value {
        Value::Object(members) => {
            let there = path::lookup(value, dot_path).or_else(|| {
                // `Amount`, where the rule says `amount`.
                let found = members.iter().find(|(name, _)| is_field(dot_path, name));
                let named = || change(members).filter(|(field, ..)| is_field(dot_path, field));
                found.map(|(_, value)| value).or_else(|| named().map(|(_, value, _)| value))
            });
            let there = there.map(plain);
            let own = there.filter(|value| !path::is_missing(value));
            // Empty values are checked, too.
            found.extend(there);
            inside(members, dot_path, own.is_some(), found)
        }
        Value::Array(items) => {
            let mut records = items.iter().filter(|item| item.is_object()).peekable();
            let any = records.peek().is_some();
            records.fold(any, |complete, record| at(record, dot_path, found) && complete)
        }
        _ => false,
    }
}

fn inside<'v>(
    members: &'v Map<String, Value>,
    dot_path: &str,
    has_own: bool,
    found: &mut Vec<&'v Value>,
) -> bool {
    let mut complete = has_own;
    for (name, member) in members {
        let is_searched = holds_records(member) || member.is_object() && !has_own;
        if is_searched && is_written(name, member) {
            complete |= at(member, dot_path, found);
        }
    }
    complete
}

/// The value at a dot path, wherever the payload has the one.
pub(crate) fn only<'v>(payload: &'v Value, dot_path: &str) -> Option<&'v Value> {
    let mut found = Vec::new();
    at(payload, dot_path, &mut found);
    found.retain(|value| !path::is_missing(value));
    if found.len() == 1 { found.pop() } else { None }
}

/// The first value at a dot path that is one.
pub(crate) fn first<'v>(payload: &'v Value, dot_path: &str) -> Option<&'v Value> {
    if let Some(value) = path::lookup(payload, dot_path) {
        return Some(value);
    }
    let Value::Object(members) = payload else { return None };
    // Wrapped: the arguments of a tool call, the fields of one record.
    members.iter().find_map(|(name, member)| {
        let wraps = member.is_object() && Name::of(name).is_in(&WRAPPERS);
        if wraps { first(member, dot_path) } else { None }
    })
}

/// Members that hold what is meant, under no name of its own.
const WRAPPERS: [&str; 20] = [
    "$set",
    "args",
    "arguments",
    "attributes",
    "body",
    "changes",
    "data",
    "fields",
    "function",
    "input",
    "item",
    "kwargs",
    "message",
    "parameters",
    "params",
    "payload",
    "properties",
    "record",
    "set",
    "values",
];

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    #[rustfmt::skip]
    fn fields_are_found_where_interfaces_have_them() {
        let cases = [
            (json!({"records": [{"id": 1, "set": {"phone": ""}}]}), "$.records[0].set.phone=\"\""),
            (json!({"inputs": [{"id": 1, "properties": {"phone": ""}}], "cursor": null}),
             "$.inputs[0].id=1 $.inputs[0].properties.phone=\"\""),
            (json!({"contacts": {"1": {"phone": ""}}}), "$.contacts.1.phone=\"\""),
            (json!({"filter": {"vip": null}, "update": {"phone": null}}), "$.update.phone=null"),
            (json!({"$unset": {"phone": 1}}), "$.phone=null"),
            (json!({"phone": [{"value": ""}]}), "$.phone=\"\""),
            (json!({"field": "phone", "old_value": "5", "new_value": ""}), "$=\"\""),
        ];
        for (payload, expected) in cases {
            let mut seen = Vec::new();
            let mut note =
                |path: &Path<'_>, value: &Value| seen.push(format!("{}={value}", path.shown()));
            visit(&payload, &mut |_, path, value, _| note(path, value));
            assert_eq!(seen.join(" "), expected, "{payload}");
        }
    }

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
            (json!({"$set": {"order.amount": 1}}), true, "1"),
            (json!([{"op": "Replace", "path": "/amount", "value": 1}]), true, "1"),
            (json!({"properties": [{"name": "amount", "value": 1}]}), true, "1"),
            (json!({"amount": {"value": "1", "currency": "EUR"}}), true, "\"1\""),
        ];
        for (payload, complete, expected) in cases {
            let mut found = Vec::new();
            assert_eq!(at(&payload, "amount", &mut found), complete, "{payload}");
            let found: Vec<String> = found.iter().map(ToString::to_string).collect();
            assert_eq!(found.join(" "), expected, "{payload}");
        }
    }

    #[test]
    fn lists_of_names_are_in_order() {
        for list in [&NOT_WRITTEN[..], &WRAPPERS, &EMPTIED] {
            assert!(list.is_sorted_by(|one, other| one < other), "{list:?}");
        }
    }
}
