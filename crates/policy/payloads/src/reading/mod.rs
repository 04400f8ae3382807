//! One reading of a payload, made once, for every rule: texts are opened, tables become records,
//! and the records are counted.
//!
//! Rules decide by what the payload says, so the same records in another shape get the same
//! decision.
//! What cannot be read is never treated as harmless.

mod budget;
pub mod controls;
mod embedded;
pub mod encoded;
mod entries;
pub mod fields;
pub(crate) mod files;
pub mod frames;
mod gap;
pub(crate) mod mail;
mod markup;
pub mod names;
mod open;
pub mod records;
pub(crate) mod selections;
pub mod sent;
mod shapes;
pub mod shell;
pub mod statements;
mod survey;
mod table;

use std::borrow::Cow;

use serde_json::Value;

pub use gap::Gap;
pub use open::Texts;
use policy::declared::RecordDeclaration;
pub use shell::begins as begins_command_line;

use crate::reading::frames::Unnamed;
use crate::reading::statements::sql::Database;
use crate::text::path::{KeptPath, Path};
use survey::Survey;

/// A payload as rules see it.
pub struct Reading<'a> {
    /// With every text opened that holds data.
    pub value: Cow<'a, Value>,
    /// What was found in its texts.
    pub texts: Texts,
    /// Whether a text or a name is about something sensitive; unknown if texts were opened.
    pub is_sensitive: Option<bool>,
}

/// The records of a payload, with or without a gate's declaration.
#[derive(Default)]
pub struct Tally {
    /// At least so many if there is a gap; `None` if there is nothing to count.
    pub count: Option<u64>,
    /// What was counted and where, for people; `None` if the payload lists no records.
    pub found: Option<String>,
    /// The place of the only list or map, if its entries are all the records.
    pub(crate) only_list: Option<KeptPath>,
    /// What leaves the count open; a file only if nothing else does.
    pub gap: Option<Gap>,
    /// Where fields cannot be read.
    pub unread: Option<Gap>,
    /// Rows whose cells have no names.
    pub unnamed: Unnamed,
}

impl<'a> Reading<'a> {
    /// Reads a payload.
    pub fn of(payload: Cow<'a, Value>) -> Self {
        Self::with_database(payload, None)
    }

    /// Reads a payload whose resource may declare the database that runs its SQL.
    pub(crate) fn with_database(payload: Cow<'a, Value>, database: Option<&Database>) -> Self {
        let (mut value, mut texts) = (payload, Texts::default());
        let survey = Survey::of(&value);
        if survey.opens || database.is_some() {
            texts.database = database.cloned();
            texts.open_payload(&mut value);
        }
        Self { value, texts, is_sensitive: survey.is_sensitive }
    }

    /// The reading of a payload that was not parsed.
    pub(crate) fn too_large() -> Self {
        let mut texts = Texts::default();
        texts.note_unread(&Path::Root, open::TOO_LARGE);
        Self { value: Cow::Owned(Value::Null), texts, is_sensitive: None }
    }
}

impl Tally {
    /// Counts an opened payload.
    pub fn new(value: &Value, texts: &Texts, declared: &RecordDeclaration) -> Self {
        let records = records::count(value, declared);
        let (mut unread, mut gap) = (None, None);
        for (place, what) in &texts.unread {
            place.with(&mut |path| {
                Gap::note(&mut unread, path, what);
                if may_hold_records(path, declared) {
                    Gap::note(&mut gap, path, what);
                }
            });
        }
        let gap = [gap, records.unknown].into_iter().flatten().min_by_key(Gap::is_file);
        let found = records.longest.as_ref().map(|(place, longest)| {
            let (place, listed) = (place.shown(), records.listed);
            let mut found = match records.lists {
                1 if listed == 1 => format!("1 record in `{place}`"),
                1 => format!("{listed} records in `{place}`"),
                lists => format!(
                    "{listed} records in {lists} lists, the longest ({longest}) in `{place}`"
                ),
            };
            if !records.remark.is_empty() {
                found = format!("{found}: {}", records.remark);
            } else if texts.opened.iter().any(|text| place.starts_with(&text.place.shown())) {
                found.push_str(", read from text");
            }
            found
        });
        // A payload that lists nothing is one record, unless it only reads.
        let least = u64::from(declared.path.is_none() && !statements::statement::only_reads(value));
        let count = (records.listed > 0 || gap.is_none()).then_some(records.listed.max(least));
        let is_only = records.lists == 1 && records.is_flat;
        let only_list = records.longest.filter(|_| is_only).map(|(place, _)| place);
        let (unread, unnamed) = (unread.or(records.hidden), records.unnamed);
        Self { count, found, only_list, gap, unread, unnamed }
    }
}

/// Whether a declaration leaves it open that a text in this place has records.
fn may_hold_records(path: &Path<'_>, declared: &RecordDeclaration) -> bool {
    let is_inside = |parts: &String| path.is_within(parts);
    matches!(path, Path::Root) && !declared.is_one
        || match &declared.path {
            Some(records) => path.is_at(records),
            None => !declared.is_one && !declared.parts.iter().any(is_inside),
        }
}
