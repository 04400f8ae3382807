//! Opens the texts of a payload: where a text holds JSON, a table, a form, a list, or any of these
//! in another encoding, the value it stands for takes its place.
//!
//! Tool calls carry their arguments as text, batch interfaces their bodies, people paste from
//! spreadsheets. Every rule looks at the opened payload, so the shape is no way around.
//! Bounds: a text is opened at most [`LEVELS_MAX`] deep, each way of reading is linear in it, and
//! all texts share one [`Budget`].
//! Invariant: where only a part of a text is opened, the text around that part is kept with it.

use std::borrow::Cow;

use serde_json::{Map, Value};

use crate::json;
use crate::reading::budget::Budget;
use crate::reading::embedded::EmbeddedData;
use crate::reading::encoded::{
    DataUri, Decoded, form_decoded, in_base64, in_hexadecimal, is_blank,
};
use crate::reading::gap::Gap;
use crate::reading::sent::Opened;
use crate::reading::statements::{bound, graphql, sql, statement};
use crate::reading::{embedded, frames, mail, markup, survey, table};
use crate::text::path::{KeptPath, Path};

/// Levels of text encoded within text: nobody writes more.
pub(super) const LEVELS_MAX: usize = 8;

/// Keys of a form such as `contacts[0][phone]` nest no deeper.
const FORM_DEPTH_MAX: usize = 8;

pub(super) const TOO_LARGE: &str = "more data than the gate reads";

/// What was found in the texts of a payload.
#[derive(Default)]
pub struct Texts {
    /// The texts that were opened, outer ones before those within them.
    pub opened: Vec<Opened>,
    /// Where a text looks like data and cannot be read, and what it is.
    pub unread: Vec<(KeptPath, &'static str)>,
    /// Why no rule may allow the payload: it has ambiguous JSON, or exceeds the budget.
    pub fault: Option<String>,
    /// A statement was read: its parameters may be next to it.
    has_calls: bool,
    /// The texts that are being opened are values that a statement stores.
    is_stored: bool,
    /// The declared database that runs the payload's SQL.
    pub(super) database: Option<sql::Database>,
    budget: Budget,
}

/// What a text means.
enum Meaning {
    /// Itself.
    Text,
    /// A value with every word of the text in it.
    Value(Value),
    /// A value that lacks words of the text, or has them in other places.
    Part(Value),
    /// What a statement does, which may lack values.
    Calls(Value),
    /// Data that cannot be read here.
    Unread(&'static str),
    /// JSON that parsers read differently.
    Fault(json::JsonError),
}

impl Texts {
    /// Opens the texts of a payload, in a copy if it is borrowed.
    pub(super) fn open_payload(&mut self, payload: &mut Cow<'_, Value>) {
        let size = json::Size::new(payload);
        let Some(budget) = Budget::after_copy(size) else {
            return self.note_unread(&Path::Root, TOO_LARGE);
        };
        self.budget = budget;
        if let Cow::Borrowed(sent) = *payload {
            if self.database.is_none() && survey::stays_as_sent(sent, None, &self.budget) {
                return;
            }
            *payload = Cow::Owned(size.copy(sent));
        }
        self.open(payload.to_mut(), &Path::Root, 0);
    }

    /// Opens every text at or below a value, in place.
    fn open(&mut self, value: &mut Value, path: &Path<'_>, level: usize) {
        match value {
            Value::String(_) => self.open_text(value, path, level),
            Value::Array(items) => {
                // Cells get their names first: opened, a cell is no plain value any more.
                frames::of_rows(items, &mut self.budget);
                let has_texts = items.iter().any(Value::is_string);
                for (index, item) in items.iter_mut().enumerate() {
                    self.open(item, &path.item(index), level);
                }
                if has_texts {
                    frames::of_rows(items, &mut self.budget);
                }
            }
            Value::Object(members) => {
                // This is how Node writes bytes.
                if members.get("type").is_some_and(|kind| kind == "Buffer") {
                    self.note_unread(path, Gap::FILE);
                }
                if members.get("majorDimension").is_some_and(|major| major == "COLUMNS") {
                    return self.note_unread(path, "a sheet that is written by columns");
                }
                frames::of_members(members, &mut self.budget);
                // What a program or a manual says of data is no data. Its long lists still count.
                let is_source = markup::is_source_file(members);
                let (stored, is_stored) = (statement::stored_member(members), self.is_stored);
                for (name, member) in members.iter_mut() {
                    self.is_stored = is_stored || stored == Some(name);
                    if !(is_source && member.is_string() && markup::holds_source(name)) {
                        self.open(member, &path.key(name), level);
                    }
                }
                self.is_stored = is_stored;
                frames::of_members(members, &mut self.budget);
                if self.has_calls {
                    self.bind(members, path);
                }
            }
            _ => {}
        }
    }

    /// Binds the parameters of a statement. Once the budget is spent, nothing more is bound.
    fn bind(&mut self, members: &mut Map<String, Value>, path: &Path<'_>) {
        let is_bound = bound::fill(members).is_some_and(|bytes| self.budget.take(0, bytes));
        if !is_bound {
            self.has_calls = false;
            self.note_unread(path, "a statement with too many parameters");
        }
    }

    fn open_text(&mut self, value: &mut Value, path: &Path<'_>, level: usize) {
        let Value::String(text) = value else { return };
        let is_list = !survey::is_word(text) && path.names_records();
        let is_sql = self.database.is_some() && !self.is_stored && statement::is_sql(text, path);
        if !is_sql && !is_list && !survey::may_hold_data(text) {
            return;
        }
        if level == 0 {
            self.budget.grant(text);
        }
        if !self.budget.covers(text) {
            return self.note_unread(path, TOO_LARGE);
        }
        let meaning = match &self.database {
            Some(database) if is_sql => of_sql(text.trim_matches(is_blank), database),
            _ if survey::is_identifier(text) => Meaning::Text,
            _ => meaning_of(text, is_list),
        };
        let is_call = matches!(meaning, Meaning::Calls(_));
        self.has_calls |= is_call;
        let (opened, is_lossy) = match meaning {
            Meaning::Text => return,
            Meaning::Calls(_) if self.is_stored => return,
            _ if level >= LEVELS_MAX => {
                return self.note_unread(path, "text within text, too deep");
            }
            Meaning::Value(opened) => (opened, false),
            Meaning::Part(opened) | Meaning::Calls(opened) => (opened, true),
            Meaning::Unread(what) => return self.note_unread(path, what),
            Meaning::Fault(error) => {
                self.fault.get_or_insert_with(|| error.to_string());
                return;
            }
        };
        if !self.budget.take_value(&opened) || !self.take_path(path) {
            return self.note_unread(path, TOO_LARGE);
        }
        if let Value::String(text) = core::mem::replace(value, opened) {
            self.opened.push(Opened { place: path.to_kept(), text, is_lossy });
        }
        // Within a statement, a name such as `query` is only that of a column.
        let database = self.database.take_if(|_| is_call);
        self.open(value, path, level + 1);
        self.database = self.database.take().or(database);
    }

    /// Without a budget for its place, the whole payload counts as unread.
    pub(super) fn note_unread(&mut self, path: &Path<'_>, what: &'static str) {
        if what == TOO_LARGE {
            self.fault.get_or_insert_with(|| format!("it has {TOO_LARGE}"));
        }
        if self.take_path(path) {
            self.unread.push((path.to_kept(), what));
        } else if self.unread.last().is_none_or(|(place, _)| !place.is_root()) {
            self.unread.push((Path::Root.to_kept(), TOO_LARGE));
        }
    }

    fn take_path(&mut self, path: &Path<'_>) -> bool {
        let (steps, bytes) = path.size();
        self.budget.take(1 + steps / 2, bytes)
    }
}

/// A text that a declared database will run is never taken for prose.
fn of_sql(body: &str, database: &sql::Database) -> Meaning {
    match database.opened(body).map(Meaning::Calls).or_else(|| of_json(body)) {
        Some(meaning) => meaning,
        None if body.is_empty() || database.only_reads(body) => Meaning::Text,
        None => Meaning::Unread(Gap::STATEMENT),
    }
}

/// Tries the formats that a text may have, the most certain first.
fn meaning_of(text: &str, is_list: bool) -> Meaning {
    if let Some(uri) = DataUri::of(text) {
        return of_decoded(uri.decode(), uri.is_table());
    }
    let body = text.trim_matches(is_blank);
    if let Some(decoded) = encoded_json(body) {
        return Meaning::Value(Value::String(decoded));
    }
    if let Some(meaning) = of_json(body) {
        return meaning;
    }
    if let Some(calls) = sql::opened(body).or_else(|| graphql::opened(body)) {
        return Meaning::Calls(calls);
    }
    // A fence within a quoted cell is a part of that cell.
    let is_fence = |row: &Vec<&str>| row[0].trim_start().starts_with("```");
    let is_table = || table::rows(body).is_some_and(|rows| !rows.iter().any(is_fence));
    if let Some((blocks, around)) = markup::fenced(body).filter(|_| !is_table()) {
        let named = |(at, block): (usize, &str)| (format!("code block {}", at + 1), block.into());
        let blocks = match blocks.as_slice() {
            [only] => Value::from(*only),
            _ => Value::Object(blocks.into_iter().enumerate().map(named).collect()),
        };
        return with_text_around(blocks, around);
    }
    if let Some(kind) = markup::data_language(body) {
        return Meaning::Unread(kind);
    }
    if let Some(decoded) = in_hexadecimal(body) {
        return Meaning::Value(Value::String(decoded));
    }
    if let Some(decoded) = in_base64(body) {
        return of_decoded(Some(decoded), false);
    }
    if mail::is_too_large(body) {
        return Meaning::Unread(TOO_LARGE);
    }
    if let Some(mail) = mail::opened(body) {
        return mail.map_or(Meaning::Unread(TOO_LARGE), Meaning::Part);
    }
    if let Some(text) = mail::unquoted(body) {
        return Meaning::Part(text.into());
    }
    if markup::is_program(body) {
        return Meaning::Text;
    }
    // Where most of a text is JSON, its commas make no table.
    let between = match embedded::data(body) {
        EmbeddedData::Values(value, around) if 2 * around.len() <= body.len() => {
            return with_text_around(value, around);
        }
        between => between,
    };
    // Whitespace at the end may be empty cells.
    let lines = text.trim_matches('\u{feff}');
    if !lines.contains('\n') && lines.matches("\\n").count() > 1 {
        // Escaped once more than was needed.
        return Meaning::Value(lines.replace("\\r", "").replace("\\n", "\n").into());
    }
    let by_name = || is_list.then(|| table::listed(body, true)).flatten().map(as_list);
    let found = of_form(body).or_else(|| of_lines(lines)).or_else(by_name);
    found.unwrap_or_else(|| match between {
        EmbeddedData::Values(value, around) => with_text_around(value, around),
        EmbeddedData::Broken => Meaning::Unread("JSON with a mistake"),
        EmbeddedData::Fault(error) => Meaning::Fault(error),
        EmbeddedData::Nothing => Meaning::Text,
    })
}

/// A document that was found in a text, and the rest of that text, which is opened in turn.
fn with_text_around(document: Value, around: String) -> Meaning {
    Meaning::Part(match around.contains(char::is_alphanumeric) {
        true => Value::Object(Map::from_iter([
            ("data".into(), document),
            ("text".into(), around.into()),
        ])),
        false => document,
    })
}

/// Decoded text replaces its encoded form, and is opened in turn.
fn of_decoded(decoded: Option<Decoded>, is_table: bool) -> Meaning {
    match decoded {
        // Text that is declared as a table may be something else.
        Some(Decoded::Text(text)) if is_table => match meaning_of(&text, false) {
            Meaning::Text => Meaning::Part(list(table::declared_rows(&text))),
            _ => Meaning::Value(Value::String(text)),
        },
        Some(Decoded::Text(text)) => Meaning::Value(Value::String(text)),
        Some(Decoded::Media) => Meaning::Text,
        Some(Decoded::File) => Meaning::Unread(Gap::FILE),
        None => Meaning::Unread("encoded data"),
    }
}

/// An object or list, one a line, or a JSON text of these; `None` if it does not look like JSON.
fn of_json(body: &str) -> Option<Meaning> {
    if body.starts_with('"') && body.ends_with('"') && body.contains("\\\"") {
        let Ok(Value::String(inner)) = json::parse_str(body) else {
            return None;
        };
        return of_json(inner.trim_matches(is_blank));
    }
    if !body.starts_with(['{', '[']) {
        return None;
    }
    match json::parse_str(body) {
        Ok(value) => return Some(Meaning::Value(value)),
        Err(error) if error.strictness => return Some(Meaning::Fault(error)),
        Err(_) => {}
    }
    let mut rows = Vec::new();
    for line in body.lines().map(|line| line.trim_matches(is_blank)).filter(|line| !line.is_empty())
    {
        match json::parse_str(line) {
            Ok(row @ (Value::Object(_) | Value::Array(_))) => rows.push(row),
            Err(error) if error.strictness => return Some(Meaning::Fault(error)),
            Ok(_) | Err(_) => {
                return embedded::printed(body).map(Meaning::Value).or_else(|| {
                    markup::is_nearly_json(body).then_some(Meaning::Unread("JSON with a mistake"))
                });
            }
        }
    }
    Some(Meaning::Value(Value::Array(rows)))
}

/// Decodes JSON in percent-encoding or with HTML entities.
fn encoded_json(body: &str) -> Option<String> {
    let starts = |signs: &[&str]| {
        signs.iter().any(|sign| {
            body.get(..sign.len()).is_some_and(|start| start.eq_ignore_ascii_case(sign))
        })
    };
    // JSON, a sentence or a statement, as the query of a URL has it.
    let codes = ["%20", "%22", "%2C", "%2c", "%0A", "%0a", "%3D", "%3d"];
    let is_encoded =
        !body.contains([' ', '=', '&', '/', '"']) && codes.iter().any(|it| body.contains(it));
    if is_encoded || starts(&["%7b", "%5b"]) {
        return Some(form_decoded(body));
    }
    let is_escaped = starts(&["{&quot;", "[{&quot;", "[&quot;", "{&#34;", "[{&#34;"]);
    is_escaped.then(|| html_escape::decode_html_entities(body).into_owned())
}

/// `name=value&name=value`, with values of any form and names such as `contacts[0][phone]`.
fn of_form(body: &str) -> Option<Meaning> {
    if body.contains(char::is_whitespace) || !body.contains('=') || !body.contains(['&', '%']) {
        return None;
    }
    let is_name = |name: &str| {
        !name.is_empty()
            && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_-.[]%$".contains(&byte))
    };
    let mut form = Value::Object(Map::new());
    for pair in body.split('&').filter(|pair| !pair.is_empty()) {
        let (name, value) = pair.split_once('=')?;
        if !is_name(name) {
            return None;
        }
        let name = form_decoded(name);
        let names: Vec<&str> = name
            .split(['[', ']'])
            .enumerate()
            .filter(|(at, part)| *at == 0 || !part.is_empty())
            .map(|(_, part)| part)
            .take(FORM_DEPTH_MAX)
            .collect();
        insert(&mut form, &names, Value::String(form_decoded(value)));
    }
    with_lists(&mut form);
    Some(Meaning::Value(form))
}

/// Members that are called 0, 1, 2 are the items of a list.
fn with_lists(value: &mut Value) {
    let Value::Object(members) = value else { return };
    members.values_mut().for_each(with_lists);
    let first = members.keys().next().and_then(|name| name.parse::<usize>().ok());
    let is_next = |(at, name): (usize, &String)| name.parse() == Ok(at + first.unwrap_or(0));
    if first.is_some_and(|first| first < 2) && members.keys().enumerate().all(is_next) {
        *value = core::mem::take(members).into_iter().map(|(_, item)| item).collect();
    }
}

/// A name that comes again makes a list.
fn insert(at: &mut Value, names: &[&str], value: Value) {
    let Some((name, rest)) = names.split_first() else {
        return match at {
            Value::Null => *at = value,
            Value::Array(items) => items.push(value),
            other => *other = Value::Array(vec![other.take(), value]),
        };
    };
    if !at.is_object() {
        let before = core::mem::replace(at, Value::Object(Map::new()));
        if let (Value::Object(members), false) = (&mut *at, before.is_null()) {
            members.insert(String::new(), before);
        }
    }
    if let Value::Object(members) = at {
        insert(members.entry(*name).or_insert(Value::Null), rest, value);
    }
}

/// YAML, a table, or a list of ids or addresses.
fn of_lines(body: &str) -> Option<Meaning> {
    if let Some(meaning) = markup::yaml(body) {
        return Some(match meaning {
            Some(value) => Meaning::Part(value),
            None => Meaning::Unread("YAML that cannot be parsed"),
        });
    }
    if let Some(rows) = table::rows(body) {
        return Some(Meaning::Part(list(rows)));
    }
    let items = table::listed(body, false)?;
    let has_header = !table::is_id(items[0]) && !table::is_mailbox(items[0]);
    if has_header {
        return Some(Meaning::Part(list(items.into_iter().map(|cell| vec![cell]).collect())));
    }
    Some(as_list(items))
}

fn as_list(items: Vec<&str>) -> Meaning {
    Meaning::Part(items.into_iter().map(Value::from).collect())
}

fn list(rows: Vec<Vec<&str>>) -> Value {
    let cells = |row: Vec<&str>| {
        let value = |cell: &str| match cell {
            "NULL" | "\\N" => Value::Null,
            cell => cell.replace("\"\"", "\"").into(),
        };
        row.into_iter().map(value).collect()
    };
    Value::Array(rows.into_iter().map(cells).collect())
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const WORDS: &str = "(select|update|with|use|--|0x|6964|aWQs|UEsDBA|[a-zA-Z0-9_+-]{1,9}){2,9}";
    const OTHERS: &str = "Buffer|COLUMNS|id|Ann Lee|c1 c2|a=1&b=2|\\[1,2,3\\]|a@x.example";

    fn payloads() -> impl Strategy<Value = Value> {
        let name = "type|majorDimension|columns|ids|id|note";
        let plain = prop_oneof![WORDS.prop_map(Value::from), OTHERS.prop_map(Value::from)];
        plain.prop_recursive(3, 12, 3, move |inner| {
            let members = prop::collection::vec((name, inner.clone()), 0..3);
            let object = members.prop_map(|members| Value::Object(Map::from_iter(members)));
            prop_oneof![prop::collection::vec(inner, 0..3).prop_map(Value::Array), object]
        })
    }

    proptest! {
        #[test]
        fn identifiers_have_no_other_meaning(word in WORDS, sign in "[@.,= ]?", end in WORDS) {
            for text in [format!("{word}{sign}{end}"), word] {
                let is_text = matches!(meaning_of(&text, false), Meaning::Text);
                prop_assert!(is_text || !survey::is_identifier(&text), "{}", text);
            }
        }

        /// An owned payload is always opened, and a borrowed one only if it may change.
        #[test]
        fn skipping_the_copy_changes_nothing(payload in payloads()) {
            let read = |mut value: Cow<'_, Value>| {
                let mut texts = Texts::default();
                texts.open_payload(&mut value);
                (value.to_string(), texts.opened.len(), texts.unread.len(), texts.fault)
            };
            prop_assert_eq!(read(Cow::Borrowed(&payload)), read(Cow::Owned(payload.clone())));
        }
    }
}
