//! Small payloads that are about many records: statements, filters, ranges, wildcards and files.
//!
//! This is a best effort, and only ever raises a count or makes it unknown. The manual lists every
//! name that makes a count unknown by itself.

use serde_json::{Map, Value};

use crate::reading::files::data_file;
use crate::reading::gap::Gap;
use crate::reading::names::Name;
use crate::reading::statements::statement::{is_harmless_read, is_statement, is_statement_read};
use crate::reading::{names, shell};

/// Longer texts are neither a call nor a request in words.
const REQUEST_BYTES_MAX: usize = 512;

/// What a value asks for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Selection {
    /// Nobody can say here how many records it is about.
    Unknown(&'static str),
    /// So many.
    Records(u64),
}

const EVERYTHING: Selection = Selection::Unknown("everything");
const FILTER: Selection = Selection::Unknown("a filter");

/// What a text asks for. `name` is that of its member, and empty for a whole payload.
pub(super) fn in_text(text: &str, name: &str) -> Option<Selection> {
    let (is_whole, name, text) = (name.is_empty(), Name::of(name), text.trim());
    // A statement further down in a longer text is quoted, not sent.
    let mut breaks = memchr::memchr_iter(b'\n', text.as_bytes());
    let blank_line = breaks.find(|at| text[at + 1..].starts_with('\n'));
    let first_paragraph = &text[..blank_line.unwrap_or(text.len())];
    if name.is_in(&["soql", "sql"]) && !text.is_empty() || is_statement(first_paragraph) {
        return Some(Selection::Unknown(Gap::STATEMENT));
    }
    if name.is_in(&names::FILES) && data_file(text).is_some() {
        return Some(Selection::Unknown(Gap::FILE));
    }
    let is_everything =
        ["*", "%", "all", "everyone"].iter().any(|it| text.eq_ignore_ascii_case(it));
    if is_everything && (name.is_records() || name.is_any_id()) {
        return Some(EVERYTHING);
    }
    if let Some(count) = id_range(text).filter(|_| name.is_records()) {
        return Some(Selection::Records(count));
    }
    let is_request = is_whole || name.is_in(&["instruction", "instructions", "prompt", "task"]);
    let asked = in_address(text).or_else(|| in_call(text));
    let asked = asked.or_else(|| is_request.then(|| in_words(text)).flatten());
    let is_shell = || name.is_in(&names::SHELLS) || is_whole && shell::begins(text);
    asked.or_else(|| is_shell().then(|| shell::asked(text)).flatten())
}

/// What a member asks for by its name. `keys` are the declared columns that identify a row.
pub(super) fn in_member(
    name: &str,
    value: &Value,
    object: &Map<String, Value>,
    keys: &[String],
) -> Option<Selection> {
    if matches!(value, Value::Null | Value::Bool(false)) {
        // A statement without `WHERE` is about every row.
        return (name == "where" && is_statement_read(object)).then_some(EVERYTHING);
    }
    let name = Name::of(name);
    // Where the values are sent too, they are the rows.
    if name.is_in(&["range", "ranges"]) && !object.contains_key("values") {
        let ranges = value.as_array().map_or(core::slice::from_ref(value), Vec::as_slice);
        let rows: Option<Vec<_>> = ranges.iter().map(|it| sheet_rows(it.as_str()?)).collect();
        let total = rows?.into_iter().try_fold(0_u64, |sum, rows| sum.checked_add(rows?));
        return Some(total.map_or(Selection::Unknown("a range without end"), Selection::Records));
    }
    if name.is_in(&names::QUERIES) {
        let is_read = |value: &Value| value.as_object().is_some_and(is_statement_read);
        let changes = |name: &String| Name::of(name).is_in(&["action", "delete", "set", "update"]);
        return match value {
            Value::Object(filter) if lists_rows(filter, keys) => None,
            _ if !name.is_in(&["q", "query"]) => Some(FILTER),
            // The call around a query changes the rows that it finds.
            Value::Object(read) if is_harmless_read(read) && object.keys().any(changes) => {
                Some(FILTER)
            }
            // A search in words reads, and a statement says itself which rows it writes.
            Value::Array(statements) if statements.iter().all(is_read) => None,
            _ if value.is_string() || is_read(value) => None,
            _ => Some(FILTER),
        };
    }
    if name.is_in(&names::FLAGS) {
        return (*value == Value::Bool(true)).then_some(EVERYTHING);
    }
    // Somebody who is named joins the group, and the call is about that one.
    let names_one = |name: &String| Name::of(name).is_in(&names::IDENTITIES);
    (name.is_in(&names::GROUPS) && value != "" && !object.keys().any(names_one))
        .then_some(Selection::Unknown("a stored group"))
}

/// Whether a filter lists the values of `id` or of a declared key, which bounds its rows.
fn lists_rows(filter: &Map<String, Value>, keys: &[String]) -> bool {
    let is_operator = |(name, value): (&String, &Value)| {
        let name = Name::of(name.trim_start_matches('$'));
        name.is_in(&["eq", "equals", "oid"]) && !value.is_null()
            || name.is_in(&["in"]) && value.is_array()
    };
    filter.iter().any(|(name, value)| {
        let is_key =
            Name::of(name).is_in(&["id"]) || keys.iter().any(|it| names::is_same(it, name));
        is_key
            && match value {
                Value::Number(_) | Value::Array(_) => true,
                Value::String(text) => !text.is_empty() && !text.contains(['*', '%']),
                Value::Object(by) => !by.is_empty() && by.iter().all(is_operator),
                _ => false,
            }
    })
}

/// What the members of an object ask for together: a range of ids, a whole table or collection.
pub(super) fn in_object(members: &Map<String, Value>, name: &str) -> Option<Selection> {
    let member = |wanted: &[&str]| {
        let mut found = members.iter().filter(|(name, _)| Name::of(name).is_in(wanted));
        found.next().map(|(_, value)| value)
    };
    if members.len() < 2 || !members.keys().any(|name| Name::of(name).is_in(&names::PAIRED)) {
        return None;
    }
    let span = |first, last| between(member(first)?.as_u64()?, member(last)?.as_u64()?);
    let is_of_ids = Name::of(name).is_records() || Name::of(name).is_any_id();
    let ids = span(&["firstid", "startid", "startrow"], &["endid", "endrow", "lastid"])
        .or_else(|| span(&["startrowindex"], &["endrowindex"]))
        .or_else(|| span(&["$gt", "$gte", "from"], &["$lt", "$lte", "to"]).filter(|_| is_of_ids));
    if let Some(count) = ids {
        return Some(Selection::Records(count));
    }
    let verb = member(&["action", "method", "operation"]).and_then(Value::as_str);
    let deletes = verb.is_some_and(|it| Name::of(it).is_in(&["delete", "drop", "truncate"]));
    if deletes && members.values().filter_map(Value::as_str).any(|text| text.contains('*')) {
        return Some(Selection::Unknown("a wildcard"));
    }
    if let Some(address) = member(&["url"]).and_then(Value::as_str).filter(|_| deletes) {
        let last = address.trim_end_matches('/').rsplit('/').next().unwrap_or_default();
        let names_some = last.contains(|sign: char| sign.is_ascii_digit() || sign == '@');
        return (!names_some).then_some(EVERYTHING);
    }
    let set = member(&["set"]).and_then(Value::as_object);
    let changes = deletes || set.is_some_and(|set| !set.contains_key("id"));
    (members.len() == 2 && changes && member(&["collection", "table"]).is_some())
        .then_some(EVERYTHING)
}

/// `/tickets/update_many.json?ids=1001,1002`
fn in_address(text: &str) -> Option<Selection> {
    let query = &text[memchr::memchr(b'?', text.as_bytes())? + 1..];
    let pairs = query.split('&').filter_map(|pair| pair.split_once('='));
    let lists =
        pairs.filter(|(name, _)| Name::of(name.trim_end_matches(['s', '[', ']'])).is_any_id());
    let count: usize = lists.map(|(_, list)| list.replace("%2C", ",").split(',').count()).sum();
    (count > 1).then_some(Selection::Records(count as u64))
}

/// `prisma.contact.deleteMany({})`, or only the name of such a call.
fn in_call(text: &str) -> Option<Selection> {
    #[rustfmt::skip]
    const CALLS: [&str; 8] = [
        ").delete()", ").update(", "deleteMany", "delete_all", "delete_many", "destroy_all",
        "updateMany", "update_all",
    ];
    let is_code = (10..=REQUEST_BYTES_MAX).contains(&text.len())
        && memchr::memchr2(b'\n', b'/', text.as_bytes()).is_none();
    // Each call has one of these, and most texts have none.
    let may_call = || memchr::memchr3(b'(', b'M', b'_', text.as_bytes()).is_some();
    (is_code && may_call() && CALLS.iter().any(|call| text.contains(call)))
        .then_some(Selection::Unknown("a bulk call"))
}

/// `Delete all 847 inactive contacts`, `Please email every customer`
fn in_words(text: &str) -> Option<Selection> {
    const VERBS: [&str; 9] =
        ["archive", "cancel", "close", "delete", "email", "refund", "remove", "send", "update"];
    let mut words = text.split(' ').skip_while(|word| word.eq_ignore_ascii_case("please"));
    if text.len() > REQUEST_BYTES_MAX || !Name::of(words.next()?).is_in(&VERBS) {
        return None;
    }
    let words: Vec<&str> = words.collect();
    let is_plural = |word: &&str| word.len() > 3 && Name::of(word).is_records();
    let counted = |at: usize| {
        let count = words[at].replace(',', "").parse().ok()?;
        words[at + 1..].iter().take(3).any(is_plural).then_some(count)
    };
    let is_all = |word: &&str| Name::of(word).is_in(&["all", "every", "everyone"]);
    let count = (0..words.len()).find_map(counted).filter(|count| *count > 1);
    count.map(Selection::Records).or_else(|| words.iter().any(is_all).then_some(EVERYTHING))
}

fn between(first: u64, last: u64) -> Option<u64> {
    (last > first).then(|| (last - first).saturating_add(1))
}

/// `1-848`, where ids are expected. `2026-4711` is the number of an order.
fn id_range(text: &str) -> Option<u64> {
    if !text.starts_with(|sign: char| sign.is_ascii_digit()) {
        return None;
    }
    let signs = ["..", " to ", " through ", "-", "–"];
    let (first, last) = signs.iter().find_map(|sign| text.split_once(sign))?;
    let (first, last) = (first.trim().parse().ok()?, last.trim().parse().ok()?);
    between(first, last).filter(|_| !(1_990..=2_100).contains(&first))
}

/// Rows of `Sheet1!A2:C848`; `Some(None)` where the range has no end.
fn sheet_rows(text: &str) -> Option<Option<u64>> {
    let cells = text.rsplit('!').next()?.replace('$', "");
    let (first, last) = cells.split_once(':')?;
    let row = |cell: &str| {
        let digits = cell.trim_start_matches(|sign: char| sign.is_ascii_alphabetic());
        let is_cell =
            cell.len() - digits.len() <= 3 && digits.bytes().all(|byte| byte.is_ascii_digit());
        (is_cell && !cell.is_empty()).then(|| digits.parse::<u64>().ok())
    };
    Some(row(first)?.zip(row(last)?).map(|(first, last)| first.abs_diff(last).saturating_add(1)))
}
