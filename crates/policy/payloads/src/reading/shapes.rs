//! The shapes that count as fewer records than they have entries, each with its bound, and the
//! objects that are lists.

use serde_json::{Map, Value};

use crate::reading::entries::SHORT_MAX;
use crate::reading::names::Name;
use crate::reading::statements::statement::is_statement_read;
use crate::reading::{names, table};

/// An object with more fields is a map of records.
pub(super) const FIELDS_MAX: usize = 50;
/// The fields of one record, in all its nested objects together.
pub(super) const RECORD_FIELDS_MAX: usize = 200;
/// The parts of one record, in all its lists together.
pub(super) const RECORD_PARTS_MAX: usize = 50;
/// The numbers of an embedding, and the points of a shape.
const MEASUREMENTS_MAX: usize = 10_000;

pub(super) fn is_plain(value: &Value) -> bool {
    !value.is_array() && !value.is_object()
}

/// Whether a short list belongs to the record that holds it, such as the lines of an order.
pub(super) fn are_parts(items: &[Value], name: &str, holder: &Map<String, Value>) -> bool {
    let name = Name::of(name);
    if items.len() > SHORT_MAX || holder.len() < 2 || name.is_records() || name.is_any_id() {
        return false;
    }
    // The parameters of a statement are its fields, and it says itself which rows it writes.
    if holder.values().filter_map(Value::as_object).any(is_statement_read) {
        return items.iter().all(is_plain);
    }
    if name.is_in(&names::PARTS) {
        let is_record = |item: &Value| match item {
            Value::Object(_) => has_any_id(item),
            Value::String(text) => table::is_mailbox(text),
            other => other.is_number() || other.is_array(),
        };
        // A tag such as `q4` or `B2B` is too short for an id.
        let is_tag = |text: &str| text.len() <= 4 && text.contains(char::is_alphabetic);
        let is_id = |item: &Value| item.as_str().is_some_and(|it| table::is_id(it) && !is_tag(it));
        let are_ids = items.len() > 1 && items.iter().all(is_id);
        return !are_ids && !items.iter().any(is_record);
    }
    if items.iter().all(is_plain) {
        return items.len() == 1
            || 2 * items.iter().filter(|item| looks_like_id(item)).count() < items.len();
    }
    let names_holder = |(name, value): (&String, &Value)| is_plain(value) && Name::of(name).is_id();
    holder.iter().any(names_holder)
        && items.iter().all(|item| item.is_object() && !has_any_id(item))
}

fn looks_like_id(value: &Value) -> bool {
    let is_id = |text: &str| table::is_id(text) || table::is_mailbox(text) || table::is_phone(text);
    value.is_number() || value.as_str().is_some_and(is_id)
}

fn has_own_id(members: &Map<String, Value>) -> bool {
    let is_id = |name: &String| Name::of(name).is_in(&["guid", "id", "pk", "uuid"]);
    members.iter().any(|(name, value)| is_plain(value) && is_id(name))
}

/// Whether a value has an id or an address at any depth. An article's number is neither.
fn has_any_id(value: &Value) -> bool {
    let is_id = |name: Name| name.is_id() && !name.is_in(&["key", "productid", "sku", "variantid"]);
    let mut members = value.as_object().into_iter().flatten();
    members.any(|(name, member)| is_id(Name::of(name)) || has_any_id(member))
}

/// Whether an object at a declared path is a record itself, and not a map of records.
pub(super) fn is_one_record(members: &Map<String, Value>) -> bool {
    members.len() <= FIELDS_MAX && has_own_id(members)
}

/// Whether a list is an embedding, or the coordinates of a point or a shape.
pub(super) fn is_measurement(items: &[Value], name: &str) -> bool {
    if items.len() > MEASUREMENTS_MAX || items[0].is_string() {
        return false;
    }
    let name = Name::of(name);
    let numbers = || items.iter().filter_map(Value::as_f64);
    if numbers().count() < items.len() {
        return name.is_in(&names::COORDINATES)
            && points(items).is_some_and(|n| n <= MEASUREMENTS_MAX);
    }
    // Ids and most amounts are positive, and the numbers of an embedding lie around zero.
    let has_negative = numbers().any(|number| number < 0.0);
    let is_small = numbers().all(|number| number.abs() <= 1.0);
    let is_named = name.letters().ends_with(b"embedding") || name.letters().ends_with(b"vector");
    is_named && (has_negative || is_small)
        || has_negative && is_small
        || name.is_in(&names::COORDINATES) && points(items).is_some()
}

/// The number of points in a list of coordinates, which may be nested.
fn points(items: &[Value]) -> Option<usize> {
    let is_degrees = |item: &Value| item.as_f64().is_some_and(|number| number.abs() <= 180.0);
    let point = |item: &Value| {
        let members = item.as_object().filter(|members| members.len() == 2)?;
        let has_latitude = members.keys().any(|name| name.starts_with("lat"));
        (has_latitude && members.values().all(is_degrees)).then_some(1)
    };
    match items {
        [x, y] | [x, y, Value::Number(_)] if is_degrees(x) && is_degrees(y) => Some(1),
        _ => items
            .iter()
            .map(|item| item.as_array().map_or_else(|| point(item), |it| points(it)))
            .sum(),
    }
}

/// Whether a list within a list is the cells of one record, and not a column or a batch of ids.
pub(super) fn is_row(cells: &[Value]) -> bool {
    let are_ids = || cells.len() > SHORT_MAX && cells.iter().all(looks_like_id);
    cells.len() <= FIELDS_MAX && cells.iter().all(is_plain) && !are_ids()
}

/// The position of a table's header. Only titles stand above it.
pub(super) fn header<'v>(rows: impl Iterator<Item = &'v Value> + Clone) -> Option<usize> {
    let is_title = |row: &Value| row.as_array().is_some_and(|cells| is_row(cells));
    let mut pairs = rows.clone().zip(rows.skip(1)).enumerate();
    let (at, (row, next)) = pairs.find(|(_, (row, next))| !is_title(row) || next.is_object())?;
    is_header_of(row, next).then_some(at)
}

/// Whether a row has its names from this header; it may end early.
fn is_header_of(header: &Value, row: &Value) -> bool {
    let (Value::Array(names), Value::Object(cells)) = (header, row) else { return false };
    let is_named = |name: &Value| name.as_str().is_some_and(|name| cells.contains_key(name.trim()));
    cells.len() <= names.len() && names.iter().all(is_plain) && names.iter().any(is_named)
}

pub(super) fn has_same_keys(members: &Map<String, Value>, other: &Value) -> bool {
    other.as_object().is_some_and(|other| other.keys().eq(members.keys()))
}

/// `…` or `... 837 more`: whoever wrote the list left something out.
pub(super) fn is_ellipsis(item: &Value) -> bool {
    let begins = |text: &str| ["…", "...", "[...", "(..."].iter().any(|it| text.starts_with(it));
    item.as_str().is_some_and(|text| begins(text.trim()))
}

/// A data frame has one list, or one object keyed by row, for each column: the rows of it.
pub(crate) fn columns(members: &Map<String, Value>) -> Option<u64> {
    if !(2..=FIELDS_MAX).contains(&members.len()) {
        return None;
    }
    let length = |column: &Value| match column {
        Value::Array(cells) => cells.iter().all(is_plain).then_some(cells.len()),
        Value::Object(cells) => {
            let in_order = cells.keys().enumerate().all(|(at, row)| row.parse() == Ok(at));
            (in_order && cells.values().all(is_plain)).then_some(cells.len())
        }
        _ => None,
    };
    let rows = members.values().next().and_then(length).filter(|rows| *rows >= 2)?;
    let is_column = |(name, column): (&String, &Value)| {
        // `to` and `cc` of one length are addresses.
        length(column) == Some(rows) && !Name::of(name).is_in(&names::COLLECTIONS)
    };
    (members.iter().all(is_column) && !is_keyed(members, "")).then_some(rows as u64)
}

/// Whether an object is a map of records: most of its keys look like ids, or all its values are
/// records.
pub(super) fn is_keyed(members: &Map<String, Value>, name: &str) -> bool {
    let are_objects = !members.is_empty() && members.values().all(Value::is_object);
    let ids = members.keys().filter(|key| is_id_key(key)).count();
    if 2 * ids > members.len() && (ids >= 2 || are_objects) {
        return true;
    }
    are_objects && {
        let name = Name::of(name);
        let have_ids = || members.values().filter_map(Value::as_object).all(has_own_id);
        name.is_records() && !name.is_in(&names::FIELDS) || members.len() > 2 && have_ids()
    }
}

/// An id as a key: an address, a path into a list, or a word with digits other than one such as
/// `address1`.
fn is_id_key(key: &str) -> bool {
    if !key.bytes().any(|byte| byte.is_ascii_digit() || byte == b'@') {
        return false;
    }
    let stem = key.strip_suffix(|sign: char| sign.is_ascii_digit()).unwrap_or_default();
    let is_numbered = stem.len() > 3 && stem.bytes().all(|byte| byte.is_ascii_alphabetic());
    table::is_mailbox(key) || key.contains('[') || table::is_id(key) && !is_numbered
}
