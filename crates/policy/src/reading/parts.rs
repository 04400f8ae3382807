//! What belongs to one thing: the lines of an order, the blocks of a message, the tags of a
//! contact.

use serde_json::{Map, Value};

use crate::reading::names::Name;
use crate::reading::statements::statement::is_statement_read;
use crate::reading::{names, table};

/// Longer lists are no part of one thing, unless their items are lines of an order.
pub(super) const PARTS_MAX: usize = 20;

/// Numbers without a telling name are ids from here on.
const ID_MIN: u64 = 100;

/// As many members alike are keyed by something.
pub(super) const KEYED_MIN: usize = 20;

/// The object that has a list.
pub(super) type Holder<'v> = Option<&'v Map<String, Value>>;

/// Whether a list of objects belongs to the thing that holds it.
pub(super) fn is_part(items: &[Value], name: Option<&Name>, holder: &Map<String, Value>) -> bool {
    let Some(name) = name else { return false };
    let first = || items.iter().find_map(Value::as_object);
    let has = |wanted: &dyn Fn(&Name) -> bool| {
        first().is_some_and(|item| item.keys().any(|key| wanted(&Name::of(key))))
    };
    if puts_members(holder) {
        return false;
    }
    let is_line = || has(&|key| key.is_in(&names::QUANTITIES));
    let is_article = || has(&|key| key.is_in(&names::ARTICLES));
    let is_charge = || has(&|key| key.is_in(&["amount"]));
    // `fulfillment_order_line_items`
    let are_lines = name.letters().ends_with(b"lineitems");
    let is_part = are_lines || name.is_in(&names::PARTS);
    // A conversation, or the blocks of a message.
    let is_typed =
        has(&|key| key.is_in(&["role", "type"])) && !has(&|key| key.is_in(&names::IDENTITIES));
    if is_typed
        && items.len() <= 10 * PARTS_MAX
        && holder
            .keys()
            .any(|key| Name::of(key).is_in(&["channel", "model", "subject", "text", "to"]))
    {
        return true;
    }
    if is_patch(items) {
        return true;
    }
    // `{"insertText": {"location": {"index": 1}, "text": "Hello"}}`: edits of one document.
    let is_edit = |item: &Value| {
        let edit = item.as_object().filter(|edit| edit.len() == 1);
        edit.is_some_and(|edit| edit.keys().all(|edit| Name::of(edit).is_in(&names::EDITS)))
    };
    if items.iter().all(is_edit) {
        return true;
    }
    // The text of one card or message, and the files of one commit. A call among them has an
    // input.
    let is_plain = |item: &Value| item.get("input").is_none() && item.get("id").is_none();
    let is_text = is_typed && name.is_in(&["body", "content", "elements"]);
    let are_files = name.is_in(&["files"]) && has(&|key| key.is_in(&["content", "data"]));
    if (is_text || are_files) && items.len() <= 10 * PARTS_MAX && items.iter().all(is_plain) {
        return true;
    }
    let describes = |item: &Map<String, Value>| {
        let holds_list = item.values().any(Value::is_array) && !item.contains_key("type");
        let is_known = |key: &String| Name::of(key).is_in(&names::DESCRIPTIONS);
        !item.is_empty() && !holds_list && item.keys().all(is_known)
    };
    let is_described = items.iter().all(|item| item.as_object().is_some_and(describes));
    if is_described && !name.is_collection() && items.len() <= PARTS_MAX {
        return true;
    }
    // Reminders of one event.
    if name.is_in(&["overrides"]) && items.len() <= PARTS_MAX {
        return true;
    }
    if has(&|key| key.is_in(&names::ACTS)) {
        return false;
    }
    if is_part
        && (is_line() || is_article() || is_charge())
        && holder.keys().any(|key| Name::of(key).is_in(&names::BUYERS))
    {
        return true;
    }
    if name.is_in(&names::SEQUENCES) {
        return true;
    }
    if items.len() <= PARTS_MAX && are_guests(name, holder) {
        return true;
    }
    if are_lines || name.is_in(&names::OWN_PARTS) {
        return items.len() <= 10 * PARTS_MAX || is_line();
    }
    let is_own = is_part && !name.is_in(&["elements", "items", "products"]);
    if !is_thing(holder) {
        return is_own && items.len() <= PARTS_MAX && names_one(holder);
    }
    if (is_part || items.len() <= PARTS_MAX) && is_line() {
        return true;
    }
    let stands_alone = has(&|key| key.is_in(&names::IDENTITIES));
    items.len() <= PARTS_MAX && !name.is_in(&names::COLLECTIONS) && (is_own || !stands_alone)
}

/// How many parts a document has at most that defines one thing: an interface, a notebook, a set of
/// resources, a workflow, a commit. 0 for any other object.
pub(super) fn parts_of_definition(members: &Map<String, Value>) -> u64 {
    const LONG: [(&str, &str); 6] = [
        ("apiversion", "kind"),
        ("awstemplateformatversion", "resources"),
        ("nbformat", "cells"),
        ("openapi", "paths"),
        ("statement", "version"),
        ("swagger", "paths"),
    ];
    const SHORT: [(&str, &str); 4] = [
        ("branch", "actions"),
        ("connections", "nodes"),
        ("trigger", "actions"),
        ("trigger", "steps"),
    ];
    let has = |wanted: &str| members.keys().any(|name| names::is_same(name, wanted));
    let is = |(one, other): &(&str, &str)| has(one) && has(other);
    // `PodList`
    let is_list = || {
        let kind = members.get("kind").and_then(Value::as_str);
        kind.is_some_and(|kind| kind.ends_with("List"))
    };
    match () {
        () if LONG.iter().any(is) && !is_list() => 10 * PARTS_MAX as u64,
        () if SHORT.iter().any(is) => PARTS_MAX as u64,
        () => 0,
    }
}

/// Adds to a list of records, or takes from it: `{"op": "add", "path": "members", "value": […]}`.
fn puts_members(operation: &Map<String, Value>) -> bool {
    let path = operation.get("path").and_then(Value::as_str).unwrap_or_default();
    let list = path.rsplit(['/', '.']).find(|part| !part.is_empty() && *part != "-");
    operation.contains_key("op")
        && list.is_some_and(|list| Name::of(list).is_in(&names::COLLECTIONS))
}

/// Changes of JSON Patch to the fields of one thing.
pub(super) fn is_patch(items: &[Value]) -> bool {
    let is_field = |item: &Value| {
        let path = item.get("path").and_then(Value::as_str);
        let sets_list = item.get("value").is_some_and(Value::is_array);
        !sets_list
            && item.get("op").is_some()
            && path.is_some_and(|path| !path.trim_start_matches('/').contains('/'))
    };
    items.iter().all(is_field)
}

/// Has an id and says something of it, besides how it is to be done.
fn is_thing(members: &Map<String, Value>) -> bool {
    let (mut named, mut described) = (false, false);
    for (name, value) in members {
        if value.is_array() || value.is_null() {
            continue;
        }
        let name = Name::of(name);
        if name.is_id() {
            // Two ids say something of each other, as an order does of its customer.
            described |= named || name.is_in(&names::DOCUMENTS);
            named = true;
        } else if !name.is_in(&names::CONTROLS)
            && (!value.is_object() || name.is_in(&names::FIELDS))
        {
            described = true;
        }
    }
    named && described
}

/// Has a name, as people and companies do, and no tool call does.
fn is_person(members: &Map<String, Value>) -> bool {
    members.iter().any(|(name, value)| {
        let name = Name::of(name);
        // `Ann`, and not `update_contacts`.
        let is_name = |name: &str| name.starts_with(char::is_uppercase) && !name.contains('_');
        let full = name.is_in(&["name"]) && value.as_str().is_some_and(is_name);
        full || name.is_in(&["company", "firstname", "fullname", "lastname", "surname"])
    })
}

/// Has one id of any name.
fn names_one(members: &Map<String, Value>) -> bool {
    members.iter().any(|(name, value)| Name::of(name).is_id() && !value.is_array())
}

pub(super) fn has_own_id(members: &Map<String, Value>) -> bool {
    members.iter().any(|(name, value)| Name::of(name).is_in(&["id", "uuid"]) && !value.is_array())
}

/// Whether plain values are ids or addresses of records.
pub(super) fn are_ids(items: &[Value], name: Option<&Name>, holder: Holder<'_>) -> bool {
    let is = |list: &[&str]| name.is_some_and(|name| name.is_in(list));
    if is(&names::SERIES) && items.iter().all(Value::is_number) {
        return false;
    }
    if is(&names::TAGS) || items.iter().any(|item| is_fraction(item) || item.is_boolean()) {
        return false;
    }
    let are_guests = || name.zip(holder).is_some_and(|(name, holder)| are_guests(name, holder));
    if items.len() <= PARTS_MAX && are_guests() {
        return false;
    }
    // Those of one row are its fields.
    if is(&["args", "bindings", "parameters", "params", "values"]) && holder.is_some_and(fills_in) {
        return false;
    }
    // What a hook listens to.
    if is(&["events"]) && holder.is_some_and(|holder| holder.contains_key("url")) {
        return false;
    }
    if is(&names::COLLECTIONS) || is(&["$in", "idlist", "ids", "in"]) {
        return true;
    }
    let is_message =
        holder.is_some_and(|holder| holder.keys().any(|key| Name::of(key).is_in(&names::MESSAGES)));
    let is_of_thing = |holder| {
        is_thing(holder)
            || is(&names::MEMBERSHIPS) && names_one(holder)
            || is(&names::CONTACTS) && (is_person(holder) || has_own_id(holder))
    };
    if items.len() <= PARTS_MAX && !is_message && holder.is_some_and(is_of_thing) {
        return false;
    }
    if name.is_some_and(|name| name.is_ids() || name.is_any_id()) || is(&["names"]) {
        return true;
    }
    // Addresses that one name of the network has.
    if is(&["values"]) && holder.is_some_and(|holder| holder.contains_key("ttl")) {
        return false;
    }
    let number = |item: &Value| match item {
        Value::String(text) => text.parse().ok(),
        other => other.as_u64(),
    };
    let numbers: Vec<u64> = items.iter().filter_map(number).collect();
    if numbers.len() == items.len() {
        return !is(&names::SERIES) && are_numbered(numbers);
    }
    let ids = items.iter().filter(|item| match item {
        Value::String(text) => {
            table::is_id(text) || table::is_mailbox(text) || table::is_phone(text)
        }
        other => other.is_number(),
    });
    // A header, or a gap, is one among them.
    items.len() >= 2 && 10 * ids.count() >= 9 * (items.len() - 1)
}

/// Has a statement that was read, and says itself which rows it is about: `WHERE id = ?`.
fn fills_in(call: &Map<String, Value>) -> bool {
    call.iter().any(|(name, statement)| {
        Name::of(name).is_in(&["query", "sql", "statement", "text"])
            && statement.as_object().is_some_and(is_statement_read)
    })
}

/// Who comes to one event.
fn are_guests(name: &Name, event: &Map<String, Value>) -> bool {
    const GUESTS: [&str; 4] = ["attendees", "guests", "invitees", "meetinginvitees"];
    const TIMES: [&str; 5] = ["checkin", "date", "start", "starttime", "when"];
    name.is_in(&GUESTS) && event.keys().any(|key| Name::of(key).is_in(&TIMES))
}

pub(super) fn is_fraction(value: &Value) -> bool {
    value.is_number() && value.as_i64().is_none() && value.as_u64().is_none()
}

/// Numbers that are ids differ, and are large or many.
fn are_numbered(mut numbers: Vec<u64>) -> bool {
    let length = numbers.len();
    let large = numbers.iter().all(|number| *number >= ID_MIN);
    numbers.sort_unstable();
    numbers.dedup();
    length >= 2 && numbers.len() == length && (large || length >= KEYED_MIN)
}
