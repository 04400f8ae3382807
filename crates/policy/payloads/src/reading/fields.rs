//! Fields of records, wherever a record has them: its own, or below `set`, `properties` and the
//! like.

mod lookup;
mod spelled;

use serde_json::{Map, Value};

pub(crate) use lookup::only;
pub use lookup::{FieldValue, Wanted, everywhere, first, is_wrapper, select};

use crate::reading::names::{Name, is_same};
use crate::reading::statements::graphql::CALLS;
use crate::reading::{frames, names, shapes};
use crate::text::path::Path;
use crate::text::walk;

/// What sees the name of a field, its path, the value that it is to have, and what the record says
/// that it had.
pub type SeesField<'f> = dyn FnMut(&str, &Path<'_>, &Value, Option<&Value>) + 'f;

/// Members that say what was, or which records are meant.
#[rustfmt::skip]
const NOT_WRITTEN: [&str; 12] = [
    "before", "criteria", "filter", "filters", "headers", "old", "oldvalues", "original",
    "previous", "query", "selector", "where",
];

/// Visits the values that are to be set in the fields that a rule names, else in all. Where a
/// record has a `set`, that is all of it. The other members of what only holds a list of records
/// are no fields, unless the rule names them.
pub fn visit(payload: &Value, wanted: Option<&Wanted<'_>>, see: &mut SeesField<'_>) {
    Walk { wanted, see }.below(payload, &Path::Root, None, Role::Any);
}

/// Visits the values that are to be set in one record.
pub fn visit_record(record: &Value, see: &mut SeesField<'_>) {
    Walk { wanted: None, see }.below(record, &Path::Root, None, Role::Record);
}

/// What is known of an object from its place.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Role {
    /// It may be an envelope around records.
    Any,
    /// Its members are fields, or say what changes.
    Record,
    /// Every member is a field, whatever its name.
    Set,
}

struct Walk<'w, 'f> {
    wanted: Option<&'w Wanted<'w>>,
    see: &'w mut SeesField<'f>,
}

impl Walk<'_, '_> {
    fn below(&mut self, value: &Value, path: &Path<'_>, before: Option<&Value>, role: Role) {
        match value {
            Value::Array(items) => {
                for (index, item) in items.iter().enumerate() {
                    if self.is_selected(item) && !is_container(plain(item)) {
                        (self.see)("", &path.item(index), plain(item), None);
                    }
                    self.below(item, &path.item(index), before, Role::Record);
                }
            }
            Value::Object(members) if role == Role::Set => self.fields(members, path, before, role),
            Value::Object(members) => {
                let before = members.get("before").or(before);
                match members.get("set").filter(|set| set.is_object()) {
                    Some(set) => {
                        self.below(set, &path.key("set"), before, Role::Set);
                        self.around_set(members, path);
                    }
                    None => self.fields(members, path, before, role),
                }
            }
            _ => {}
        }
    }

    /// Next to a `set` only other records are written: listed ones, and those with a `set`.
    fn around_set(&mut self, members: &Map<String, Value>, path: &Path<'_>) {
        for (name, member) in members {
            if !is_container(member) || name == "set" || !is_written(name, member) {
                continue;
            }
            if Name::of(name).is_in(&names::COLLECTIONS) && holds_records(member) {
                self.below(member, &path.key(name), None, Role::Any);
            } else {
                self.sets(member, &path.key(name));
            }
        }
    }

    fn sets(&mut self, value: &Value, path: &Path<'_>) {
        if value.get("set").is_some_and(Value::is_object) {
            self.below(value, path, None, Role::Record);
        } else {
            walk::children(value, path, &mut |child, path| self.sets(child, path));
        }
    }

    fn fields(
        &mut self,
        members: &Map<String, Value>,
        path: &Path<'_>,
        before: Option<&Value>,
        role: Role,
    ) {
        let was = |name: &str| before.and_then(|before| member(before, name));
        for name in emptied(members) {
            self.show(name, &path.key(name), &Value::Null, was(name));
        }
        if shapes::columns(members).is_some() {
            for (name, column) in members {
                let is_meant = self.is_meant(name, column);
                for (row, cell) in frames::column_cells(column).enumerate() {
                    if is_meant || self.is_selected(cell) {
                        (self.see)(name, &path.key(name).item(row), cell, None);
                    }
                }
            }
            return;
        }
        let change = change(members).and_then(|(field, value, old)| {
            Some((self.changed_name(members, field, value)?, value, old))
        });
        if let Some((field, value, old)) = change {
            // A deal has a name and a value, too.
            let own = || members.iter().find(|(_, other)| core::ptr::eq(*other, value));
            let old = old.or_else(|| was(field)).or_else(|| was(own()?.0));
            self.field(field, path, value, old, None, Role::Record);
        }
        let is_said = |member: &Value| {
            change.is_some_and(|(_, value, old)| {
                let is_old = old.is_some_and(|old| core::ptr::eq(old, member));
                core::ptr::eq(value, member) || is_old && role != Role::Set
            })
        };
        let skips_values = self.wanted.is_none() && role == Role::Any && is_envelope(members);
        let are_records = members.values().any(Value::is_object) && shapes::is_keyed(members, "");
        for (name, member) in members {
            let is_skipped = is_said(member) && !self.is_named(name, member)
                || role != Role::Set && !is_written(name, member)
                || skips_values && !plain(member).is_object() && !holds_records(member);
            if is_skipped {
                continue;
            }
            let is_record = member.is_object() && {
                let name = Name::of(name);
                are_records
                    || name.holds_fields()
                    || role != Role::Any && name.is_in(&names::FIELDS)
            };
            let role = if is_record { Role::Record } else { Role::Any };
            self.field(name, &path.key(name), member, was(name), before, role);
        }
    }

    /// One member: its value, or the fields below it. `outer` is the `before` of its record.
    fn field(
        &mut self,
        name: &str,
        path: &Path<'_>,
        value: &Value,
        old: Option<&Value>,
        outer: Option<&Value>,
        role: Role,
    ) {
        if !value.is_object() && !holds_records(value) {
            // A path such as `phones[*]` selects the items of a list, and not the list.
            for (index, item) in value.as_array().into_iter().flatten().enumerate() {
                if self.is_selected(item) {
                    (self.see)(name, &path.item(index), item, old.and_then(|old| old.get(index)));
                }
            }
            return self.show(name, path, value, old);
        }
        // `{"records": [{"amount": 5}]}` has a field `amount`, and none called `records`.
        let holds = |name: Name| name.is_in(&names::FIELDS) || name.is_in(&names::COLLECTIONS);
        let is_field =
            self.is_named(name, value) || self.wanted.is_none() && !holds(Name::of(name));
        if is_field && let Some((old, new)) = old_and_new(value) {
            return (self.see)(name, path, new, Some(old));
        }
        if is_field && !is_container(plain(value)) {
            return (self.see)(name, path, plain(value), old.map(plain));
        }
        if old.is_some_and(|old| !is_container(old)) {
            self.show(name, path, value, old);
        }
        self.below(value, path, old.filter(|old| old.is_object()).or(outer), role);
    }

    fn show(&mut self, name: &str, path: &Path<'_>, value: &Value, old: Option<&Value>) {
        if self.is_meant(name, value) {
            (self.see)(name, path, value, old);
        }
    }

    fn is_meant(&self, name: &str, value: &Value) -> bool {
        self.wanted.is_none() || self.is_named(name, value)
    }

    fn is_named(&self, name: &str, value: &Value) -> bool {
        self.wanted.is_some_and(|wanted| wanted.has_name(name) || wanted.selects(value))
    }

    /// The name under which the rule wants the field of a change, if it does.
    fn changed_name<'m>(
        &self,
        members: &'m Map<String, Value>,
        field: &'m str,
        value: &Value,
    ) -> Option<&'m str> {
        if self.is_meant(field, value) {
            return Some(field);
        }
        let pointer = member_of(members, "path")?.as_str()?;
        self.wanted?.is_spelled_by(pointer).then_some(pointer)
    }

    fn is_selected(&self, value: &Value) -> bool {
        self.wanted.is_some_and(|wanted| wanted.selects(value))
    }
}

fn is_container(value: &Value) -> bool {
    value.is_object() || value.is_array()
}

/// Whether an object is no record itself and holds a list of them.
fn is_envelope(members: &Map<String, Value>) -> bool {
    let has_id = || members.keys().any(|name| Name::of(name).is_in(&names::IDENTITIES));
    let are_updates = |list: &Value| list.get(0).is_some_and(|first| first.get("set").is_some());
    let mut lists = members.iter().filter(|(_, list)| holds_records(list));
    lists.any(|(name, list)| are_updates(list) || lists_records(name, list, members) && !has_id())
}

/// Whether a member is a list of records, and not of parts of its holder.
fn lists_records(name: &str, member: &Value, holder: &Map<String, Value>) -> bool {
    let is_part = |items: &Vec<Value>| shapes::are_parts(items, name, holder);
    holds_records(member) && is_written(name, member) && !member.as_array().is_some_and(is_part)
}

/// The fields that an object lists to be emptied.
fn emptied(members: &Map<String, Value>) -> impl Iterator<Item = &str> {
    let lists = members.iter().filter(|(list, names)| {
        list.len() >= 5 && is_container(names) && Name::of(list).is_in(&EMPTIED)
    });
    lists.flat_map(|(_, names)| {
        let listed = names.as_array().into_iter().flatten().filter_map(Value::as_str);
        listed.chain(names.as_object().into_iter().flat_map(Map::keys).map(String::as_str))
    })
}

/// `{"old": 1, "new": 2}` below the name of a field.
fn old_and_new(value: &Value) -> Option<(&Value, &Value)> {
    let change = value.as_object().filter(|change| change.len() == 2)?;
    let new = change.get("new").or(change.get("to")).filter(|new| !is_container(new))?;
    Some((change.get("old").or(change.get("from"))?, new))
}

/// Members with the names of fields that become empty.
#[rustfmt::skip]
const EMPTIED: [&str; 8] = [
    "$unset", "clearfields", "fieldstoclear", "fieldstonull", "fieldstoremove", "removefields",
    "unset", "unsetfields",
];

/// The field that an object names, its new value, and its old one where that is said:
/// `{"property": "phone", "value": ""}`, or a change of JSON Patch.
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

/// Whether a member is the field that a rule names: `phone`, `contact.phone` or `contact[phone]`.
#[must_use]
pub fn is_field(wanted: &str, name: &str) -> bool {
    let last = || name.trim_end_matches(']').rsplit(['.', '/', '[']).next().unwrap_or(name);
    is_same(wanted, name)
        || name.bytes().any(|byte| matches!(byte, b'.' | b'/' | b'[')) && is_same(wanted, last())
}

/// The value that only its kind, its currency or its place in a list wraps:
/// `{"value": "70.00", "currency": "EUR"}`, `[{"value": ""}]`, `{"NULL": true}`.
pub fn plain(value: &Value) -> &Value {
    #[rustfmt::skip]
    const VALUES: [&str; 14] = [
        "$numberdecimal", "$numberlong", "amount", "emailaddress", "n", "null", "nullvalue",
        "number", "phonenumber", "s", "set", "stringvalue", "text", "value",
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
            let inner = if name.eq_ignore_ascii_case("null") { &Value::Null } else { inner };
            if is_container(inner) { value } else { inner }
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
    value.as_array().is_some_and(|items| items.iter().any(is_container))
}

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
            (json!({"field": "phone", "old_value": "5", "new_value": ""}),
             "$=\"\" $.field=\"phone\""),
        ];
        for (payload, expected) in cases {
            let mut seen = Vec::new();
            let mut note =
                |path: &Path<'_>, value: &Value| seen.push(format!("{}={value}", path.shown()));
            visit(&payload, None, &mut |_, path, value, _| note(path, value));
            assert_eq!(seen.join(" "), expected, "{payload}");
        }
    }

    #[test]
    fn lists_of_names_are_in_order() {
        for list in [&NOT_WRITTEN[..], &lookup::WRAPPERS, &EMPTIED] {
            assert!(list.is_sorted_by(|one, other| one < other), "{list:?}");
        }
    }
}
