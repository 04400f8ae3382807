//! The records of a payload for people, from the same reading that rules judge.
//!
//! Promise: records are in the order of the payload, so pages of one payload fit together. Prose
//! and other texts within a field are shown as they were sent.
//! Bound: what is too large to be shown value by value is shown in the text of the whole payload.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::ops::Range;

use payloads::Payload;
use payloads::json::Size;
use payloads::reading::names::Name;
use payloads::reading::sent::Originals;
use payloads::reading::{Reading, Tally, fields, frames, records};
use payloads::text::path::{Path, is_missing};
use payloads::text::tokens::{Pattern, Scanner};
use payloads::text::walk;
use policy::declared::RecordDeclaration;
use policy::rules::RuleKind;
use policy::set::PolicySet;
use serde_json::{Map, Value};
use types::Reason;
use types::limits::{HITS_MAX, RECORDS_MAX};

use crate::diff::is_same;

/// The values and the members of a record that is listed.
const RECORD_VALUES_MAX: usize = 10_000;
const RECORD_MEMBERS_MAX: usize = 2_500;
/// The names of its fields may be this long together, plus a multiple of its own size.
const NAMES_BYTES_BASE: usize = 1024;
const NAMES_BYTES_PER_BYTE: usize = 4;
/// The values around the records that are shown as JSON.
const REST_VALUES_MAX: usize = 20_000;

/// Some records of a payload.
#[derive(Debug, Default, PartialEq)]
pub struct Listing {
    /// All records that can be listed; a header is none, and neither is what a range stands for.
    pub total: usize,
    /// Those that were asked for.
    pub records: Vec<Record>,
    /// The payload without its listed records, with encoded data decoded; null if nothing is left.
    /// If that or a record is too large, it is the whole payload as a text.
    pub rest: Value,
}

/// One record.
#[derive(Debug, PartialEq)]
pub struct Record {
    /// Where it is, such as `$.arguments.records[3]`.
    pub path: String,
    /// Its id, its key, or itself in a list of ids; null if it has none.
    pub id: Value,
    /// What it sets, without what it reports as unchanged.
    pub fields: Vec<Field>,
}

/// One value that a record sets.
#[derive(Debug, PartialEq)]
pub struct Field {
    /// Its name, or its dot path in the record.
    pub name: String,
    /// What the agent says that it was.
    pub before: Option<Value>,
    /// What it would be.
    pub after: Value,
    /// It would have no value, and is not known to have none now.
    pub clears: bool,
}

/// Finds placeholders that were not filled in, as `require_approval_if_template_error` does.
pub struct Placeholders(Scanner);

impl Default for Placeholders {
    fn default() -> Self {
        Self(Scanner::Defaults)
    }
}

impl Placeholders {
    /// With the patterns of the first such rule that gave one of these reasons; else the defaults.
    #[must_use]
    pub fn of(set: &PolicySet, reasons: &[Reason]) -> Self {
        let objects = |document: u32, line: u32| {
            let file = set.documents.get(document as usize).map(|document| &document.file);
            reasons.iter().any(|one| Some(&one.place.file) == file && one.place.line == line)
        };
        let mut rules = set.lists().flat_map(|list| list.all().map(|rule| (list.document, rule)));
        let patterns = rules.find_map(|(document, rule)| match &rule.kind {
            RuleKind::RequireApprovalIfTemplateError(own) if objects(document, rule.line) => {
                Some(own.patterns.as_ref())
            }
            _ => None,
        });
        patterns.flatten().map_or_else(Self::default, |globs| {
            Self(Scanner::of(globs.iter().filter_map(|glob| Pattern::parse(glob)).collect()))
        })
    }

    /// The first different placeholders in the strings of a value.
    #[must_use]
    pub fn find(&self, value: &Value) -> Vec<String> {
        let mut found: Vec<String> = Vec::new();
        walk::strings(value, &mut |text, _| {
            self.0.scan(text, &mut |token| {
                if found.len() < HITS_MAX && !found.iter().any(|known| known == token) {
                    found.push(token.to_owned());
                }
            });
        });
        found
    }
}

/// Lists the records with these numbers, from 0. A payload that is one thing has a record only if
/// it clears a field or reports what one was.
#[must_use]
pub fn list(payload: &Payload, wanted: Range<usize>) -> Listing {
    let mut records = Vec::new();
    let listing = visit(payload, wanted, &mut |_, record| records.push(record));
    Listing { records, ..listing }
}

/// As [`list`], but hands each record to `each` with its number instead of keeping it.
pub fn visit(
    payload: &Payload,
    wanted: Range<usize>,
    each: &mut dyn FnMut(usize, Record),
) -> Listing {
    let reading = Reading::of(match payload {
        Payload::Absent => return Listing::default(),
        Payload::Reference(text) | Payload::Dense(text) => {
            return Listing { rest: text.as_str().into(), ..Listing::default() };
        }
        Payload::Text(text) => Cow::Owned(text.as_str().into()),
        Payload::Json(value) => Cow::Borrowed(value),
    });
    let (value, opened) = (&*reading.value, &reading.texts.opened);
    let originals = Originals::of(value, opened.iter().filter(|opened| opened.is_lossy));
    let (mut listing, mut listed) = (Listing::default(), BTreeSet::new());
    let tally = Tally::new(value, &reading.texts, RecordDeclaration::NONE);
    let mut is_complete = true;
    records::visit(value, (&originals, RecordDeclaration::NONE), &mut |record, path| {
        if listing.total as u64 >= RECORDS_MAX || !is_listable(record) {
            // A payload that is one thing is shown in the rest anyway.
            is_complete &= tally.found.is_none();
            return;
        }
        if tally.found.is_some() {
            listed.insert(core::ptr::from_ref(record));
        } else {
            let tells = |field: &Field| field.clears || field.before.is_some();
            let is_change = || Record::of(record, path, &originals).fields.iter().any(tells);
            if tally.gap.is_some() || !record.is_object() || !is_change() {
                return;
            }
        }
        if wanted.contains(&listing.total) {
            each(listing.total, Record::of(record, path, &originals));
        }
        listing.total += 1;
    });
    listing.rest = if is_complete && unlisted_values(value, &listed) <= REST_VALUES_MAX {
        without(value, &listed, &originals).0.unwrap_or_default()
    } else {
        match payload {
            Payload::Text(text) => text.as_str().into(),
            Payload::Json(sent) => sent.to_string().into(),
            Payload::Absent | Payload::Reference(_) | Payload::Dense(_) => Value::Null,
        }
    };
    listing
}

fn is_listable(record: &Value) -> bool {
    let size = Size::new(record);
    size.values <= RECORD_VALUES_MAX
        && size.members <= RECORD_MEMBERS_MAX
        && size.path_bytes <= NAMES_BYTES_BASE + NAMES_BYTES_PER_BYTE * size.bytes
}

fn unlisted_values(value: &Value, listed: &BTreeSet<*const Value>) -> usize {
    if listed.contains(&core::ptr::from_ref(value)) {
        return 0;
    }
    let mut count = 1;
    walk::children(value, &Path::Root, &mut |child, _| count += unlisted_values(child, listed));
    count
}

impl Record {
    fn of(record: &Value, path: &Path<'_>, originals: &Originals<'_>) -> Self {
        let key = match path {
            Path::Key(_, key) => Some(Value::from(*key)),
            _ => None,
        };
        let cell = |name, cell| Field::of(name, None, originals.restored(cell).into_owned());
        let (id, fields) = match record {
            Value::Object(members) => {
                let restored = |member| originals.restored(member).into_owned();
                let members = members.iter().map(|(name, member)| (name.clone(), restored(member)));
                let (id, fields) = id_and_fields(&members.collect());
                (id.or(key), fields)
            }
            Value::Array(cells) => {
                let names = (0..).map(frames::column_name);
                (key, names.zip(cells).map(|(name, value)| cell(name, value)).collect())
            }
            value if key.is_some() => (key, vec![cell("value".into(), value)]),
            id => (Some(id.clone()), Vec::new()),
        };
        Self { path: path.shown(), id: id.unwrap_or_default(), fields }
    }
}

impl Field {
    fn of(name: String, before: Option<Value>, after: Value) -> Self {
        let clears = is_missing(&after) && !before.as_ref().is_some_and(is_missing);
        Self { name, before, after, clears }
    }
}

fn id_and_fields(record: &Value) -> (Option<Value>, Vec<Field>) {
    let id = record.as_object().and_then(own_id);
    let mut found = Vec::new();
    fields::visit_record(record, &mut |name, path, after, before| {
        let is_id = id.is_some_and(|id| core::ptr::eq(id, after));
        if is_id || before.is_some_and(|before| is_same(before, after)) {
            return;
        }
        let mut names = path.names();
        // A change may name its field in words.
        if names.last() == Some(&name) {
            names.pop();
        }
        names.retain(|name| !fields::is_wrapper(name));
        names.push(name);
        found.push(Field::of(names.join("."), before.cloned(), after.clone()));
    });
    (id.cloned(), found)
}

/// `id` before `contact_id`; a statement has it in its condition.
fn own_id(members: &Map<String, Value>) -> Option<&Value> {
    let find = |is_id: &dyn Fn(Name) -> bool| {
        let is_value = |id: &Value| (id.is_string() || id.is_number()) && !is_missing(id);
        members.iter().find(|(name, id)| is_id(Name::of(name)) && is_value(id)).map(|(_, id)| id)
    };
    find(&|name| name.is_in(&["id", "uuid"]))
        .or_else(|| find(&|name| name.is_any_id()))
        .or_else(|| own_id(members.get("where")?.as_object()?))
}

/// What is left of a value without the listed records, and whether it had any.
fn without(
    value: &Value,
    listed: &BTreeSet<*const Value>,
    originals: &Originals<'_>,
) -> (Option<Value>, bool) {
    let is_listed = |value| listed.contains(&core::ptr::from_ref(value));
    if is_listed(value) {
        return (None, true);
    }
    let mut had_records = false;
    let mut left = |child| {
        let (left, had) = without(child, listed, originals);
        had_records |= had;
        left
    };
    let (rest, is_empty) = match value {
        Value::Array(items) => {
            let mut rest: Vec<Value> = items.iter().filter_map(&mut left).collect();
            // The header of a table is in the names of its fields.
            if items.iter().any(is_listed) {
                rest.retain(|item| !item.is_array());
            }
            let is_empty = rest.is_empty();
            (Value::Array(rest), is_empty)
        }
        Value::Object(members) => {
            let rest =
                members.iter().filter_map(|(name, child)| Some((name.clone(), left(child)?)));
            let rest: Map<String, Value> = rest.collect();
            let is_empty = rest.is_empty();
            (Value::Object(rest), is_empty)
        }
        other => (other.clone(), false),
    };
    match originals.text(value) {
        Some(text) if !had_records => (Some(text.into()), false),
        _ => ((!had_records || !is_empty).then_some(rest), had_records),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn shown(listing: &Listing) -> String {
        let field = |field: &Field| format!(" {}={}", field.name, field.after);
        let record = |record: &Record| {
            format!("{}{}", record.id, record.fields.iter().map(field).collect::<String>())
        };
        listing.records.iter().map(record).collect::<Vec<_>>().join("; ")
    }

    #[test]
    #[rustfmt::skip]
    fn records_are_listed_in_every_shape_and_the_rest_is_kept() {
        const TWO: &str = r#""c1" phone=""; "c2" phone="5""#;
        let letter = json!({"to": "a@x.example", "body": "Order: 5\nPhone: 7\n"});
        let cases = [
            (json!("id,phone\nc1,\nc2,5\n"), TWO, json!(null)),
            (json!({"op": "save", "csv": "aWQscGhvbmUKYzEsCmMyLDUK"}), TWO, json!({"op": "save"})),
            (json!({"contacts": {"c1": {"phone": ""}, "c2": {"phone": "5"}}}), TWO, json!(null)),
            (json!({"create": [{"id": "c1", "properties": {"phone": ""}}],
                    "update": [{"id": "c2", "set": {"phone": "5"}}]}), TWO, json!(null)),
            (json!({"id": ["c1", "c2"], "phone": ["", "5"]}), TWO,
             json!({"id": ["c1", "c2"], "phone": ["", "5"]})),
            (json!({"op": "delete", "ids": [101, 102]}), "101; 102", json!({"op": "delete"})),
            (json!({"rows": [[7, ""]]}), r#"null column 1=7 column 2="""#, json!(null)),
            (json!({"id": 7, "phone": null}), "7 phone=null", json!({"id": 7, "phone": null})),
            (json!({"arguments": "{\"id\":7}"}), "", json!({"arguments": {"id": 7}})),
            (letter.clone(), "", letter),
        ];
        for (payload, records, rest) in cases {
            let listing = list(&Payload::Json(payload.clone()), 0..9);
            assert_eq!((shown(&listing).as_str(), &listing.rest), (records, &rest), "{payload}");
        }
        let page = list(&Payload::Json(json!({"ids": [101, 102, 103]})), 1..2);
        assert_eq!((page.total, shown(&page).as_str()), (3, "102"));
        assert_eq!(page.records[0].path, "$.ids[1]");
    }

    #[test]
    fn oversized_parts_are_shown_as_the_text_of_the_payload() {
        let fields = |count| (1..=count).map(|at| ("f".repeat(at), json!(""))).collect::<Value>();
        let cases = [
            (json!({ "records": [{ "id": 1 }, { "id": 2, "k".repeat(999): fields(20) }] }), 1),
            (json!({ "ids": vec![1; 100_001] }), 100_000),
            (json!({ "id": vec![1; REST_VALUES_MAX], "n": vec![2; REST_VALUES_MAX] }), 20_000),
        ];
        for (payload, total) in cases {
            let listing = list(&Payload::Json(payload.clone()), 0..1);
            assert_eq!(listing.total, total);
            assert_eq!(listing.rest.as_str(), Some(payload.to_string().as_str()));
        }
    }
}
