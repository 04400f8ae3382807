//! Opens the texts of a payload: where a text holds JSON, a table, a form, a list, or any of these
//! in another encoding, the value it stands for takes its place.
//!
//! Tool calls carry their arguments as text, batch interfaces their bodies, people paste from
//! spreadsheets. Every rule looks at the opened payload, so the shape is no way around.
//! Bounds: a text is opened at most [`LEVELS_MAX`] deep; each way of reading is linear in it.

use serde_json::{Map, Value, json};

use crate::json;
use crate::reading::encoded::{
    DataUri, Decoded, form_decoded, in_base64, in_hexadecimal, is_blank, of_bytes,
};
use crate::reading::gap::Gap;
use crate::reading::kinds::Kinds;
use crate::reading::prose::EmbeddedData;
use crate::reading::sent::Opened;
use crate::reading::statements::{bound, graphql, sql};
use crate::reading::{frames, mail, marked, markup, names, prose, survey, table};
use crate::text::path::Path;

/// Levels of text encoded within text: nobody writes more.
const LEVELS_MAX: usize = 8;

/// Keys of a form such as `contacts[0][phone]` nest no deeper.
const FORM_DEPTH_MAX: usize = 8;

/// What was found in the texts of a payload.
#[derive(Default)]
pub(crate) struct Texts {
    /// The texts that were opened, outer ones before those within them.
    pub(crate) opened: Vec<Opened>,
    /// Where a text looks like data and cannot be read.
    pub(crate) unread: Option<Gap>,
    /// Why a text that another parser would take for JSON must not be judged.
    pub(crate) fault: Option<String>,
    /// A statement was read: its parameters may be next to it.
    has_calls: bool,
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
    /// Opens every text at or below a value, in place.
    pub(crate) fn open(&mut self, value: &mut Value, path: &Path<'_>, level: usize) {
        match value {
            Value::String(text) => {
                let kinds = Kinds::of(text);
                let is_list = kinds.has(Kinds::OF_LISTS) && path.names_records();
                if !is_list && !survey::may_hold_data(text, kinds) {
                    return;
                }
                let mut meaning = meaning_of(text, path.names_records());
                if level >= LEVELS_MAX && !matches!(meaning, Meaning::Text) {
                    meaning = Meaning::Unread("text within text, too deep");
                }
                self.has_calls |= matches!(meaning, Meaning::Calls(_));
                match meaning {
                    Meaning::Text => {}
                    Meaning::Value(opened) => self.replace(value, opened, path, level, false),
                    Meaning::Part(opened) | Meaning::Calls(opened) => {
                        self.replace(value, opened, path, level, true);
                    }
                    Meaning::Unread(what) => Gap::note(&mut self.unread, path, what),
                    Meaning::Fault(error) => {
                        self.fault.get_or_insert_with(|| error.to_string());
                    }
                }
            }
            Value::Array(items) => {
                // Cells get their names first: opened, a cell is no plain value any more.
                frames::of_rows(items);
                let has_texts = items.iter().any(Value::is_string);
                for (index, item) in items.iter_mut().enumerate() {
                    self.open(item, &path.item(index), level);
                }
                if has_texts {
                    frames::of_rows(items);
                }
            }
            Value::Object(members) => {
                if let Some(text) = of_buffer(members).filter(|_| level < LEVELS_MAX) {
                    self.replace(value, text, path, level, false);
                    return;
                }
                unfold(members);
                frames::turn(members);
                frames::of_members(members);
                let is_source = markup::is_source_file(members);
                for (name, member) in members.iter_mut() {
                    // What a program or a manual says of data is no data.
                    if is_source && names::holds_source(name) {
                        continue;
                    }
                    self.open(member, &path.key(name), level);
                }
                frames::of_members(members);
                if self.has_calls && bound::fill(members).is_none() {
                    Gap::note(&mut self.unread, path, "a statement with too many parameters");
                }
            }
            _ => {}
        }
    }

    fn replace(
        &mut self,
        value: &mut Value,
        opened: Value,
        path: &Path<'_>,
        level: usize,
        is_lossy: bool,
    ) {
        if let Value::String(text) = core::mem::replace(value, opened) {
            self.opened.push(Opened { place: path.to_kept(), text, is_lossy });
        }
        self.open(value, path, level + 1);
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
    let blocks = markup::fenced(body);
    if !blocks.is_empty() {
        // Each is opened in turn.
        let named = |(at, block): (usize, &str)| (format!("code block {}", at + 1), block.into());
        return Meaning::Part(match blocks.as_slice() {
            [only] => Value::from(*only),
            _ => Value::Object(blocks.into_iter().enumerate().map(named).collect()),
        });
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
    if let Some(mail) = mail::opened(body) {
        return Meaning::Part(mail);
    }
    if let Some(text) = mail::unquoted(body) {
        return Meaning::Part(text.into());
    }
    if markup::is_program(body) {
        return Meaning::Text;
    }
    // Where most of a text is JSON, its commas make no table.
    let between = prose::data(body);
    if let EmbeddedData::Values(value, taken) = &between
        && 2 * taken >= body.len()
    {
        return Meaning::Part(value.clone());
    }
    // Whitespace at the end may be empty cells.
    let lines = text.trim_matches('\u{feff}');
    if !lines.contains('\n') && lines.matches("\\n").count() > 1 {
        // Escaped once more than was needed.
        return Meaning::Value(lines.replace("\\r", "").replace("\\n", "\n").into());
    }
    let marked = || marked::records(lines).map(|records| Meaning::Part(Value::Array(records)));
    let within = || table::within(lines).map(|rows| Meaning::Part(list(rows)));
    let found = of_form(body).or_else(|| of_lines(lines)).or_else(marked).or_else(within);
    let by_name = || table::listed_by_name(body).filter(|_| is_list).map(as_list);
    found.or_else(by_name).unwrap_or_else(|| of_sentence(body, between))
}

/// Words, and the data between them.
fn of_sentence(body: &str, between: EmbeddedData) -> Meaning {
    match between {
        EmbeddedData::Values(value, _) => Meaning::Part(value),
        EmbeddedData::Broken => Meaning::Unread("JSON with a mistake"),
        EmbeddedData::Fault(error) => Meaning::Fault(error),
        EmbeddedData::Nothing => {
            let calls = || {
                let called = prose::calls(body)?;
                // The arguments of a call are no record of their own.
                Some(Meaning::Part(called.iter().map(|call| json!({ "call": call })).collect()))
            };
            let card = marked::card(body).map(Meaning::Part);
            let ids = || prose::ids(body).map(as_list);
            card.or_else(calls).or_else(ids).unwrap_or(Meaning::Text)
        }
    }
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
                return marked::printed(body).map(Meaning::Value).or_else(|| {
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
    if starts(&["%7b", "%5b"]) {
        return form_decoded(body);
    }
    // A sentence or a statement, as the query of a URL has it.
    let is_encoded = |body: &str| {
        let codes = ["%20", "%22", "%2C", "%2c", "%0A", "%0a", "%3D", "%3d"];
        !body.contains([' ', '=', '&', '/', '"']) && codes.iter().any(|code| body.contains(code))
    };
    if is_encoded(body) {
        return form_decoded(body);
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
        let name = form_decoded(name)?;
        let names: Vec<&str> = name
            .split(['[', ']'])
            .enumerate()
            .filter(|(at, part)| *at == 0 || !part.is_empty())
            .map(|(_, part)| part)
            .take(FORM_DEPTH_MAX)
            .collect();
        insert(&mut form, &names, Value::String(form_decoded(value)?));
    }
    with_lists(&mut form);
    Some(Meaning::Value(form))
}

const PATH_SIGNS: [char; 4] = ['[', ']', '.', '/'];

/// Members whose names are paths into a list: `contacts[0].phone`, `InstanceId.1`,
/// `users/1/active`.
fn unfold(members: &mut Map<String, Value>) {
    let is_index = |part: &str| !part.is_empty() && part.bytes().all(|byte| byte.is_ascii_digit());
    let is_path = |name: &String| {
        name.contains(['[', '.', '/']) && name.split(PATH_SIGNS).skip(1).any(is_index)
    };
    if !members.keys().any(is_path) {
        return;
    }
    let mut unfolded = Value::Object(Map::new());
    for (name, value) in core::mem::take(members) {
        let parts = name.split(PATH_SIGNS).filter(|part| !part.is_empty());
        let names: Vec<&str> =
            if is_path(&name) { parts.take(FORM_DEPTH_MAX).collect() } else { vec![name.as_str()] };
        insert(&mut unfolded, &names, value);
    }
    with_lists(&mut unfolded);
    if let Value::Object(unfolded) = unfolded {
        *members = unfolded;
    }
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

/// The text in `{"type": "Buffer", "data": [105, 100, …]}`, as Node writes bytes.
fn of_buffer(members: &Map<String, Value>) -> Option<Value> {
    let is_buffer = members.len() == 2 && members.get("type")?.as_str() == Some("Buffer");
    let bytes = members.get("data")?.as_array().filter(|_| is_buffer)?;
    let byte = |value: &Value| value.as_u64().and_then(|byte| u8::try_from(byte).ok());
    match of_bytes(&bytes.iter().map(byte).collect::<Option<Vec<u8>>>()?) {
        Decoded::Text(text) => Some(text.into()),
        Decoded::Media | Decoded::File => None,
    }
}

/// A name that comes again makes a list.
fn insert(at: &mut Value, names: &[&str], value: Value) {
    let Some((name, rest)) = names.split_first() else {
        *at = match core::mem::take(at) {
            Value::Null => value,
            Value::Array(mut items) => {
                items.push(value);
                Value::Array(items)
            }
            other => Value::Array(vec![other, value]),
        };
        return;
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
            Some(value) => Meaning::Value(value),
            None => Meaning::Unread("YAML with a mistake"),
        });
    }
    if let Some(outline) = markup::outline(body) {
        return Some(Meaning::Part(outline));
    }
    if let Some(rows) = table::rows(body) {
        return Some(Meaning::Part(list(rows)));
    }
    let items = table::listed(body)?;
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
