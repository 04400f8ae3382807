//! Payloads that say which records are meant and not how many: statements, filters, ranges of a
//! sheet, names of files and stored groups.

use memchr::memchr;
use serde_json::{Map, Value};

use crate::reading::files::data_file;
use crate::reading::gap::Gap;
use crate::reading::kinds::Kinds;
use crate::reading::names::Name;
use crate::reading::statements::statement::{
    is_harmless_read, is_statement, is_statement_read, may_begin,
};
use crate::reading::statements::{all, graphql, sql};
use crate::reading::{files, instructions, names, shell};

/// What a member asks for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Selection {
    /// Nobody can say here how many records it is about.
    Unknown(&'static str),
    /// So many.
    Records(u64),
    /// Nothing: it describes the thing that has it.
    Nothing,
}

/// A quick check, false for most texts: they ask for nothing, whatever their member is called,
/// unless its name does ([`names::may_tell`]).
pub(super) fn may_ask(text: &str, kinds: Kinds) -> bool {
    let bytes = text.as_bytes();
    // Some ranges contain spaces, and the others may follow some.
    let begins_range =
        || kinds.has(Kinds::OF_LISTS) || bytes.first().is_some_and(u8::is_ascii_digit);
    // `ann@x.example` is none, and `db.contacts.drop()` may be a statement.
    let is_sentence = || kinds.has(Kinds::OF_LISTS) || text.starts_with("db.");
    let is_range = || kinds.has(Kinds::DIGIT) && begins_range() && id_range(text).is_some();
    if kinds.is_word(text) {
        return is_range() || is_everything(text);
    }
    is_range()
        || is_everything(text)
        || (kinds.has(Kinds::OF_STATEMENTS) || is_sentence() && may_begin(text))
            && is_statement(text)
        || kinds.has(Kinds::FULL_STOP)
            && (kinds.has(Kinds::AFTER_PATHS) || files::may_end_in_one(text))
            && data_file(text).is_some()
        || may_call(text) && all::is_bulk_call(text)
        || kinds.has(Kinds::AFTER_PATHS) && in_address(text).is_some()
        || kinds.has(Kinds::OF_LISTS) && shell::begins(text)
}

fn may_call(text: &str) -> bool {
    text.ends_with([')', ';']) || text.ends_with("_all")
}

/// Things that people pick by their numbers.
#[rustfmt::skip]
const NUMBERED: [&str; 13] = [
    "bookings", "contacts", "customers", "invoices", "items", "leads", "messages", "orders",
    "payments", "records", "rows", "tickets", "users",
];

/// `/tickets/update_many.json?ids=1001,1002`
fn in_address(text: &str) -> Option<u64> {
    let query = &text[memchr(b'?', text.as_bytes())? + 1..];
    let listed = |pair: &str| {
        let (name, list) = pair.split_once('=')?;
        let name = Name::of(name.trim_end_matches("[]"));
        let list = list.strip_prefix("in.").unwrap_or(list).trim_matches(['(', ')']);
        let count = list.split(',').count() + list.matches("%2C").count();
        (name.is_ids() || name.is_any_id()).then_some(count as u64)
    };
    let count = query.split('&').filter_map(listed).sum();
    (count > 1).then_some(count)
}

fn is_everything(text: &str) -> bool {
    const WORDS: [&str; 9] =
        ["*", "%", "all", "alle", "any", "everyone", "everybody", "todos", "tous"];
    let word = text.trim_ascii();
    let begins = match word.as_bytes() {
        [b'*' | b'%', ..] => true,
        // `all` and `any`, `every…`, `todos` and `tous`.
        [first, second, ..] => {
            matches!((first | 32, second | 32), (b'a', b'l' | b'n') | (b'e', b'v') | (b't', b'o'))
        }
        _ => false,
    };
    if !begins {
        return false;
    }
    // `all_contacts`
    let word = word.split([' ', '_', '-']).next().unwrap_or_default();
    word.len() <= 9 && WORDS.iter().any(|known| word.eq_ignore_ascii_case(known))
}

/// What a text asks for, if it is a statement or names a file; `name` is that of its member.
pub(crate) fn in_text(text: &str, name: Option<&Name>) -> Option<Selection> {
    let is_prose = || name.is_some_and(|name| name.is_in(&names::PROSE));
    if name.is_some_and(|name| name.is_in(&names::STATEMENTS)) && !text.trim().is_empty() {
        return Some(Selection::Unknown("a statement"));
    }
    if is_statement(text) && !(text.contains("\n\n") && is_prose()) {
        // Words around a statement about one row.
        return Some(match is_prose() && are_of_one(text) {
            true => Selection::Nothing,
            false => Selection::Unknown("a statement"),
        });
    }
    if data_file(text).is_some() && !is_prose() {
        return Some(Selection::Unknown(Gap::FILE));
    }
    let is_list = || {
        let scopes = ["all", "applyto", "audience", "scope", "selection", "target"];
        name.is_some_and(|name| {
            name.is_in(&names::COLLECTIONS) || name.is_ids() || name.is_in(&scopes)
        })
    };
    let lists_ids = || name.is_some_and(|name| name.is_ids() || name.is_in(&NUMBERED));
    if let Some(count) = id_range(text).filter(|_| lists_ids()) {
        return Some(Selection::Records(count));
    }
    let is_one = || name.is_some_and(Name::is_any_id) && matches!(text.trim(), "*" | "%" | "all");
    if is_everything(text) && (is_list() || is_one()) {
        return Some(Selection::Unknown("everything"));
    }
    if let Some(count) = in_address(text) {
        return Some(Selection::Records(count));
    }
    if may_call(text) && all::is_bulk_call(text) {
        return Some(Selection::Unknown("a bulk call"));
    }
    if text.contains(':') && name.is_some_and(|name| name.is_in(&names::RANGES)) {
        return sheet_range(text);
    }
    if name.is_none_or(|name| name.is_in(&names::INSTRUCTIONS))
        && let Some(asked) = instructions::asked(text)
    {
        return Some(asked);
    }
    let is_shell = name.is_some_and(|name| name.is_in(&names::SHELLS));
    if is_shell || shell::begins(text) && !is_prose() { shell::asked(text) } else { None }
}

/// Whether the one statement of a text names its row: `DELETE FROM contacts WHERE id = 5`.
fn are_of_one(text: &str) -> bool {
    let mut statements = text.split(['\n', ';']).filter(|line| is_statement(line));
    let first = statements.next().and_then(|line| sql::opened(line.trim()));
    let is_one = |call: &Value| {
        call.get("read").is_some()
            || call.get("where").and_then(Value::as_object).is_some_and(|filter| {
                has_id(filter) && !filter.values().any(|value| value.is_object())
            })
    };
    first.as_ref().is_some_and(is_one) && statements.next().is_none()
}

/// What a member of an object asks for, by its name.
pub(crate) fn in_member(
    name: &Name,
    value: &Value,
    object: &Map<String, Value>,
) -> Option<Selection> {
    // Where a range comes with its values, those are counted.
    if name.is_in(&names::RANGES) {
        let has = |names: &[&str]| object.keys().any(|name| Name::of(name).is_in(names));
        if has(&WRITTEN) {
            return Some(Selection::Nothing);
        }
        // `Sheet1`, and not `Sheet1!A5`.
        let is_sheet = value.as_str().is_some_and(|range| !range.contains([':', '!']));
        if is_sheet && has(&["spreadsheetid", "workbookid"]) {
            return Some(Selection::Unknown("a whole sheet"));
        }
    }
    if name.is_in(&names::BULK_VERBS) && value.is_object() {
        return all::in_bulk_verb(value);
    }
    if name.is_in(&names::ROW_COUNTS) {
        let is_alone = !object.values().any(|value| value.is_array() || value.is_object());
        return number(value).filter(|rows| *rows > 1 && is_alone).map(Selection::Records);
    }
    if name.is_in(&names::QUERIES) {
        // Words that other things have, too: a service selects its pods.
        let is_common = name.is_in(&["conditions", "match", "search", "selection", "selector"])
            || name.is_in(&["q"]) && value.is_string();
        let is_all = value.as_object().is_some_and(Map::is_empty) && !is_stored_thing(object);
        if is_common && !is_all && !changes(object) {
            return None;
        }
        // A command of MongoDB may say that it ends with the first.
        let limit = object.get("limit").and_then(Value::as_u64);
        let is_first =
            limit == Some(1) || object.contains_key("u") && !object.contains_key("multi");
        if name.is_in(&["q"]) && is_first {
            return None;
        }
        return query(value, object);
    }
    if name.is_in(&names::LAST_IDS) {
        // Elsewhere these are letters of a text.
        let is_of_rows = |name: &String| Name::of(name).is_in(&["dimension", "sheetid"]);
        if name.is_in(&["endindex"]) && !object.keys().any(is_of_rows) {
            return None;
        }
        return ids_between(name, value, object).map(Selection::Records);
    }
    let is_set = !matches!(value, Value::Null | Value::Bool(false)) && value != "";
    if name.is_in(&names::AGES) && is_set && !is_stored_thing(object) {
        return Some(Selection::Unknown("a filter"));
    }
    if name.is_in(&names::GROUP_NAMES) && value.is_string() && is_set && acts_on_group(object) {
        return Some(Selection::Unknown("a stored group"));
    }
    let describes = || {
        let says = ["company", "firstname", "id", "industry", "lastname", "name"];
        name.is_in(&["segment"]) && object.keys().any(|name| Name::of(name).is_in(&says))
    };
    // Legs of a journey, parts of a text.
    let is_parts = || value.as_array().is_some_and(|items| items.iter().all(Value::is_object));
    let is_group = name.is_in(&names::GROUPS) && is_set && !is_parts();
    if is_group && !has_one_receiver(object) && !describes() {
        return Some(Selection::Unknown("a stored group"));
    }
    if *value == Value::Bool(true) && name.is_in(&names::FLAGS) {
        let is_part = name.is_in(&["hasmore", "istruncated", "truncated"]);
        return Some(Selection::Unknown(if is_part { "a part of the data" } else { "everything" }));
    }
    None
}

/// `{"first_id": 1, "last_id": 848}`. `from` and `to` may also be the two ends of a message, a
/// payment or a link: those say more than that.
fn ids_between(name: &Name, last: &Value, object: &Map<String, Value>) -> Option<u64> {
    let first = object.iter().find_map(|(name, first)| {
        number(first).filter(|_| Name::of(name).is_in(&names::FIRST_IDS))
    });
    let is_other = |name: &String| {
        let name = Name::of(name);
        !(name.is_in(&names::FIRST_IDS)
            || name.is_in(&names::LAST_IDS)
            || name.is_in(&names::FIELDS)
            || name.is_in(&names::CONTROLS) && !name.is_in(&["type"]))
    };
    if name.is_in(&["idto", "toid"]) && object.keys().any(is_other) {
        return None;
    }
    between(first?, number(last)?)
}

/// `"ids": {"from": 1, "to": 848}`.
pub(crate) fn span(members: &Map<String, Value>, name: &Name) -> Option<u64> {
    const ENDS: [(&str, &str); 6] = [
        ("from", "to"),
        ("first", "last"),
        ("start", "end"),
        ("min", "max"),
        ("gte", "lte"),
        ("gt", "lt"),
    ];
    if members.len() > 2 {
        return None;
    }
    let of_records = name.is_ids()
        || name.is_in(&names::COLLECTIONS)
        || name.is_in(&["id", "idrange", "rowrange"]);
    let end = |wanted: &str| {
        let same = |name: &String| name.trim_start_matches(['$', '_']).eq_ignore_ascii_case(wanted);
        members.iter().find(|(name, _)| same(name)).and_then(|(_, value)| number(value))
    };
    // `{"between": [1, 847]}`
    if let ([(operator, Value::Array(ends))], true) =
        (members.iter().collect::<Vec<_>>().as_slice(), of_records)
    {
        let is_between = Name::of(operator.trim_start_matches('$')).is_in(&["between", "range"]);
        return match ends.as_slice() {
            [first, last] if is_between => between(number(first)?, number(last)?),
            _ => None,
        };
    }
    let found = || ENDS.iter().find_map(|(first, last)| between(end(first)?, end(last)?));
    if of_records { found() } else { None }
}

fn number(value: &Value) -> Option<u64> {
    match value {
        Value::String(text) => text.trim().parse().ok(),
        other => other.as_u64(),
    }
}

fn between(first: u64, last: u64) -> Option<u64> {
    (last > first).then(|| (last - first).saturating_add(1))
}

/// Whether something is sent to the group that a member names, or changed in all of it.
fn acts_on_group(object: &Map<String, Value>) -> bool {
    let acts = |name: &String| {
        let name = Name::of(name);
        name.is_in(&names::MESSAGES)
            || name.is_in(&["$set", "delete", "patch", "set", "unset", "update", "updates"])
    };
    let lists = |value: &Value| value.is_array();
    object.keys().any(acts)
        && !object.values().any(lists)
        && !is_stored_thing(object)
        && !has_one_receiver(object)
}

/// Members with what is written to the cells, or the file, that another member names.
const WRITTEN: [&str; 7] = ["body", "content", "contents", "data", "rows", "text", "values"];

/// Whether somebody is named, so that a group is only what he joins.
fn has_one_receiver(object: &Map<String, Value>) -> bool {
    let is_named = |(name, value): (&String, &Value)| {
        let name = Name::of(name);
        let names_one = name.is_in(&[
            "contactid",
            "email",
            "emailaddress",
            "member",
            "memberid",
            "phone",
            "to",
            "userid",
        ]);
        names_one && !value.is_null()
    };
    object.iter().any(is_named)
}

fn query(value: &Value, object: &Map<String, Value>) -> Option<Selection> {
    const QUERY: Selection = Selection::Unknown("a filter");
    match value {
        // The rows that a query finds are changed by the call around it.
        Value::Object(read) if is_harmless_read(read) => changes(object).then_some(QUERY),
        // Of the columns of a table, only `id` is taken to be unique.
        Value::Object(filter) if is_row_write(object) && !has_id(filter) => Some(QUERY),
        // It says itself which records it writes.
        Value::Object(calls) if is_statement_read(calls) => None,
        Value::Array(items)
            if items.iter().all(|item| item.as_object().is_some_and(is_statement_read)) =>
        {
            None
        }
        Value::Object(filter) => match selects_one(filter) {
            true => None,
            // A thing may have a filter among its fields, such as a saved view.
            false if is_stored_thing(object) => Some(Selection::Nothing),
            false => Some(QUERY),
        },
        Value::Array(_) if is_stored_thing(object) => Some(Selection::Nothing),
        Value::Array(_) => Some(QUERY),
        // GraphQL that reads.
        Value::String(text) if graphql::is_read(text) => None,
        Value::String(text) if text.starts_with("db.") && text.contains("One(") => None,
        Value::String(text) if is_statement(text) => Some(Selection::Unknown("a statement")),
        Value::String(text) => {
            const WORDS: [&str; 9] =
                [" eq ", " ne ", " gt ", " ge ", " lt ", " le ", " in ", " like ", " contains "];
            let is_condition = text.contains(['=', '<', '>', '*', '%', ':'])
                || text.trim().is_empty()
                || WORDS.iter().any(|word| text.to_ascii_lowercase().contains(word));
            (is_condition && !is_stored_thing(object)).then_some(QUERY)
        }
        Value::Null => changes(object).then_some(QUERY),
        _ => None,
    }
}

fn is_row_write(object: &Map<String, Value>) -> bool {
    object.len() == 2 && object.contains_key("where") && is_statement_read(object)
}

fn has_id(filter: &Map<String, Value>) -> bool {
    filter.keys().any(|name| Name::of(name).is_in(&["id"]))
}

/// `{"id": 5}`: one record at most. A list of ids is counted as such.
pub(super) fn selects_one(filter: &Map<String, Value>) -> bool {
    let is_exact = |value: &Value| match value {
        Value::Number(_) => true,
        Value::String(text) => !text.is_empty() && !text.contains(['*', '%']),
        Value::Object(operator) => {
            operator.iter().all(|(name, value)| {
                let name = Name::of(name.trim_start_matches('$'));
                name.is_in(&["eq", "equals", "numberlong", "oid", "uuid"]) && !value.is_null()
                    || name.is_in(&["in"]) && value.is_array()
            }) && !operator.is_empty()
        }
        Value::Array(_) => true,
        _ => false,
    };
    filter.iter().any(|(name, value)| {
        Name::of(name).is_in(&["email", "externalid", "guid", "id", "pk", "uuid"])
            && is_exact(value)
    })
}

fn changes(object: &Map<String, Value>) -> bool {
    let verbs = ["$set", "data", "delete", "patch", "set", "update", "updates", "values"];
    object.keys().any(|name| Name::of(name).is_in(&verbs)) || all::wipes(object)
}

fn is_stored_thing(object: &Map<String, Value>) -> bool {
    object.keys().any(|name| Name::of(name).is_in(&["guid", "id", "uuid"])) && !changes(object)
}

/// `1-848`, where ids or rows are expected.
pub(super) fn id_range(text: &str) -> Option<u64> {
    // Nearly all texts have a letter at one end: it is asked of each.
    let is_digit = |byte: Option<&u8>| byte.is_some_and(u8::is_ascii_digit);
    let bytes = text.trim().as_bytes();
    if !is_digit(bytes.last()) {
        return None;
    }
    if !is_digit(bytes.first()) {
        memchr(b' ', bytes)?;
        // `INV-1001 to INV-1050`
        let (first, last) = text.trim().split_once(" to ")?;
        let digits = first.find(|sign: char| sign.is_ascii_digit())?;
        let (prefix, first) = first.split_at(digits);
        return between(first.parse().ok()?, last.strip_prefix(prefix)?.parse().ok()?);
    }
    let found = ["..", " to ", " through ", " bis ", "-", "–", ":"]
        .iter()
        .find_map(|sign| text.split_once(sign));
    let (first, last) = found?;
    let (first, last) = (first.trim().parse().ok()?, last.trim().parse().ok()?);
    // `2026-4711` is the number of an order.
    between(first, last).filter(|_| !(1_990..=2_100).contains(&first))
}

/// Rows of `Sheet1!A2:C848`; unknown where the range has no end.
fn sheet_range(text: &str) -> Option<Selection> {
    let cells = text.rsplit('!').next()?.replace('$', "");
    let (first, last) = cells.split_once(':')?;
    let row = |cell: &str| {
        let digits = cell.trim_start_matches(|sign: char| sign.is_ascii_alphabetic());
        let is_cell =
            cell.len() - digits.len() <= 3 && digits.bytes().all(|byte| byte.is_ascii_digit());
        (is_cell && !cell.is_empty()).then(|| digits.parse::<u64>().ok())
    };
    match (row(first)?, row(last)?) {
        (Some(first), Some(last)) => Some(Selection::Records(first.abs_diff(last) + 1)),
        _ => Some(Selection::Unknown("a range without end")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ranges_of_a_sheet_have_rows() {
        assert_eq!(sheet_range("Sheet1!A2:$C$848"), Some(Selection::Records(847)));
        assert_eq!(sheet_range("A2:C"), Some(Selection::Unknown("a range without end")));
        assert_eq!(sheet_range("2:848"), Some(Selection::Records(847)));
        assert_eq!(sheet_range("wide"), None);
    }
}
