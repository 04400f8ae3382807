//! Counting the records of a payload.
//!
//! Invariant: size bounds the count. A list, a map or a text with N entries counts as at least N,
//! wherever it is and whatever it is called. The exceptions are those of `shapes`, and each has a
//! bound. What says which records are meant, but not how many, makes the count unknown.

use policy::declared::RecordDeclaration;
use serde_json::{Map, Value};
use types::limits::RECORDS_MAX;

use crate::reading::entries::Entries;
use crate::reading::frames::{self, Unnamed};
use crate::reading::gap::Gap;
use crate::reading::names::{self, Name};
use crate::reading::selections::{self, Selection};
use crate::reading::sent::Originals;
use crate::reading::statements::statement;
use crate::reading::{encoded, markup, shapes, shell, table};
use crate::text::path::{self, KeptPath, Path};

/// Remarks on what was counted.
const OF_FIELDS: &str = "the fields of a large object";
const IN_KEY: &str = "the items in a key";

/// A visitor of records and their paths.
pub type SeesRecord<'f> = dyn FnMut(&Value, &Path<'_>) + 'f;

/// The object that has a value as a member.
type Holder<'v> = Option<&'v Map<String, Value>>;

/// What was counted.
#[derive(Default)]
pub struct Records {
    /// In lists and the like; 0 where the payload is one record.
    pub listed: u64,
    /// How many lists hold them.
    pub lists: u64,
    /// Where the longest is, and its length.
    pub(crate) longest: Option<(KeptPath, u64)>,
    /// The items of the last list are records themselves: none holds others, and none is a header.
    pub(crate) is_flat: bool,
    /// Why the longest counts, unless it is a plain list.
    pub(crate) remark: &'static str,
    /// What leaves their number open.
    pub unknown: Option<Gap>,
    /// What leaves their fields open, too: a statement or a file, but no filter or range.
    pub(crate) hidden: Option<Gap>,
    /// Rows whose cells have no names.
    pub unnamed: Unnamed,
}

/// Counts the records of an opened payload.
pub fn count(payload: &Value, declared: &RecordDeclaration) -> Records {
    let ignore: &mut SeesRecord<'_> = &mut |_, _| {};
    let mut count = Count::new(declared, None, ignore);
    let listed = count.payload(payload);
    // Only records that are really listed make a payload too large. More than that is unknown.
    if listed > RECORDS_MAX && count.certain <= RECORDS_MAX {
        Gap::note(&mut count.records.unknown, &Path::Root, "more entries than the gate counts");
        return Records { listed: RECORDS_MAX, ..count.records };
    }
    Records { listed, ..count.records }
}

/// Visits every record of an opened payload; where none is listed, the payload.
pub fn visit(
    payload: &Value,
    (originals, declared): (&Originals<'_>, &RecordDeclaration),
    see: &mut SeesRecord<'_>,
) {
    let listed = Count::new(declared, Some(originals), see).payload(payload);
    if listed == 0 && declared.path.is_none() {
        see(payload, &Path::Root);
    }
}

/// The records of an object that is said to hold them.
pub fn in_map(members: &Map<String, Value>) -> u64 {
    if shapes::is_one_record(members) { 1 } else { members.len().max(1) as u64 }
}

struct Count<'f, 's> {
    records: Records,
    declared: &'f RecordDeclaration,
    /// How many more parts the current record may have.
    parts_left: usize,
    /// The plain fields of the current record so far, at any depth.
    fields: usize,
    /// The values that are being counted are stored by a statement.
    is_stored: bool,
    /// Records that are objects or rows, or in a list that is named after records.
    certain: u64,
    /// Set if records are visited, not only counted.
    originals: Option<&'f Originals<'f>>,
    see: &'f mut SeesRecord<'s>,
}

impl<'f, 's> Count<'f, 's> {
    fn new(
        declared: &'f RecordDeclaration,
        originals: Option<&'f Originals<'f>>,
        see: &'f mut SeesRecord<'s>,
    ) -> Self {
        let (records, parts_left) = (Records::default(), shapes::RECORD_PARTS_MAX);
        Self {
            records,
            declared,
            parts_left,
            fields: 0,
            is_stored: false,
            certain: 0,
            originals,
            see,
        }
    }

    fn payload(&mut self, payload: &Value) -> u64 {
        match &self.declared.path {
            _ if self.declared.is_one => 0,
            Some(dot_path) => self.at_declared(payload, &Path::Root, dot_path),
            None => self.record(&Path::Root, |count| count.below(payload, &Path::Root, "", None)),
        }
    }

    /// Each item or member at the declared path is one record, whatever it holds.
    fn at_declared(&mut self, value: &Value, path: &Path<'_>, dot_path: &str) -> u64 {
        if !dot_path.is_empty() {
            let (name, rest) = dot_path.split_once('.').unwrap_or((dot_path, ""));
            return match path::lookup(value, name).filter(|found| !found.is_null()) {
                Some(found) => self.at_declared(found, &path.key(name), rest),
                None => self.unknown(&path.key(name), "nothing, though the gate expects records"),
            };
        }
        let mut visit = |record: &Value, path: &Path<'_>| match record {
            Value::Array(items) if !shapes::is_row(items) => self.at_declared(record, path, ""),
            Value::String(text) => self.text(text, path, "ids", None).max(self.one(record, path)),
            _ => self.one(record, path),
        };
        let count = match value {
            Value::Array(items) => {
                items.iter().enumerate().map(|(at, item)| visit(item, &path.item(at))).sum()
            }
            Value::Object(members) if !shapes::is_one_record(members) => {
                members.iter().map(|(name, member)| visit(member, &path.key(name))).sum()
            }
            other => visit(other, path),
        };
        self.records.lists = 1;
        self.records.longest = Some((path.to_kept(), count));
        count
    }

    fn one(&mut self, record: &Value, path: &Path<'_>) -> u64 {
        (self.see)(record, path);
        self.certain += 1;
        1
    }

    /// Records in lists at or below a value; 0 if there are none.
    fn below(&mut self, value: &Value, path: &Path<'_>, name: &str, holder: Holder<'_>) -> u64 {
        match value {
            Value::Array(items) => self.list(items, path, name, holder),
            Value::Object(members) => self.object(members, path, name, false),
            Value::String(text) => self.text(text, path, name, holder),
            _ => 0,
        }
    }

    fn text(&mut self, text: &str, path: &Path<'_>, name: &str, holder: Holder<'_>) -> u64 {
        if encoded::is_image(text) {
            return 0;
        }
        if encoded::has_blob(text) {
            Gap::note(&mut self.records.unknown, path, Gap::FILE);
        }
        let is_data = |asked: &Selection| *asked != Selection::Unknown(Gap::STATEMENT);
        let asked = selections::in_text(text, name).filter(|it| !self.is_stored || is_data(it));
        let asked = asked.map_or(0, |asked| self.asked(asked, path));
        let Some(Entries { count, is_table }) = Entries::find(text) else { return asked };
        if is_table && !holder.is_some_and(markup::is_source_file) {
            self.records.unnamed.note(text, path);
        }
        match (count as u64).saturating_sub(asked) {
            0 => asked,
            more => asked + self.group(more, path, "the lines or items of a text"),
        }
    }

    fn asked(&mut self, asked: Selection, path: &Path<'_>) -> u64 {
        match asked {
            Selection::Unknown(what) => self.unknown(path, what),
            Selection::Records(count) => self.group(count.min(RECORDS_MAX + 1), path, ""),
        }
    }

    fn unknown(&mut self, path: &Path<'_>, what: &'static str) -> u64 {
        Gap::note(&mut self.records.unknown, path, what);
        if matches!(what, Gap::STATEMENT | Gap::FILE) {
            Gap::note(&mut self.records.hidden, path, what);
        }
        0
    }

    /// Notes a list of this many records.
    fn group(&mut self, count: u64, path: &Path<'_>, remark: &'static str) -> u64 {
        self.records.lists += 1;
        if self.records.longest.as_ref().is_none_or(|(_, longest)| count > *longest) {
            (self.records.longest, self.records.remark) = (Some((path.to_kept(), count)), remark);
        }
        count
    }

    /// `is_row` says that its keys are known to be fields, because other records have them too.
    fn object(
        &mut self,
        members: &Map<String, Value>,
        path: &Path<'_>,
        name: &str,
        is_row: bool,
    ) -> u64 {
        if let Some(rows) = shapes::columns(members) {
            if let Some(originals) = self.originals {
                frames::visit_columns(members, originals, path, self.see);
            }
            let cells = members.values().flat_map(frames::column_cells);
            let inside: u64 = cells.map(|cell| self.below(cell, path, "", None)).sum();
            return self.group(rows, path, "") + inside;
        }
        let is_wide = members.len() > shapes::FIELDS_MAX && !is_row;
        let is_map = is_wide || shapes::is_keyed(members, name);
        let mut sum = selections::in_object(members, name).map_or(0, |it| self.asked(it, path));
        sum += self.receivers(members, path);
        let (stored, is_stored) = (statement::stored_member(members), self.is_stored);
        for (name, member) in members {
            sum += Entries::find(name).map_or(0, |it| self.group(it.count as u64, path, IN_KEY));
            let path = path.key(name);
            if self.declared.parts.iter().any(|parts| path.is_at(parts)) {
                continue;
            }
            self.is_stored = is_stored || stored == Some(name);
            self.fields += usize::from(!is_map && !is_row && shapes::is_plain(member));
            sum += match selections::in_member(name, member, members, &self.declared.keys) {
                Some(asked) => self.asked(asked, &path),
                None if is_map => 0,
                // What a filter lists is never a part.
                None if member.is_object() && Name::of(name).is_in(&names::QUERIES) => {
                    self.with_parts(0, |count| count.below(member, &path, name, None))
                }
                None => self.below(member, &path, name, Some(members)),
            };
        }
        self.is_stored = is_stored;
        if is_map {
            let remark = if is_wide { OF_FIELDS } else { "" };
            let entries = members.iter().map(|(name, item)| (path.key(name), item));
            sum += self.items(entries, path, ("", remark));
        }
        sum
    }

    /// Counts the records within one record, which has its own bounds on parts and fields.
    fn record(&mut self, path: &Path<'_>, count: impl FnOnce(&mut Self) -> u64) -> u64 {
        let outer = core::mem::take(&mut self.fields);
        let inside = self.with_parts(shapes::RECORD_PARTS_MAX, count);
        match core::mem::replace(&mut self.fields, outer) {
            ..=shapes::RECORD_FIELDS_MAX => inside,
            fields => inside + self.group(fields as u64, path, OF_FIELDS),
        }
    }

    fn with_parts(&mut self, parts: usize, count: impl FnOnce(&mut Self) -> u64) -> u64 {
        let outer = core::mem::replace(&mut self.parts_left, parts);
        let counted = count(self);
        self.parts_left = outer;
        counted
    }

    /// One address each under `to`, `cc` and `bcc` are a list of them.
    fn receivers(&mut self, members: &Map<String, Value>, path: &Path<'_>) -> u64 {
        let is = |name: &str, known: &[&str]| known.iter().any(|it| name.eq_ignore_ascii_case(it));
        if !members.keys().any(|name| is(name, &["cc", "bcc"])) {
            return 0;
        }
        let is_one = |(name, address): &(&String, &Value)| {
            is(name, &["to", "cc", "bcc"])
                && address.as_str().is_some_and(|address| table::is_mailbox(address.trim()))
        };
        let count = members.iter().filter(is_one).count() as u64;
        if count > 0 { self.group(count, path, "") } else { 0 }
    }

    fn list(&mut self, items: &[Value], path: &Path<'_>, name: &str, holder: Holder<'_>) -> u64 {
        if items.is_empty() || shapes::is_measurement(items, name) {
            return 0;
        }
        let asked = shell::in_arguments(items, name).map_or(0, |it| self.asked(it, path));
        let entries = || items.iter().enumerate().map(|(at, item)| (path.item(at), item));
        let are_parts = |holder| shapes::are_parts(items, name, holder);
        if items.len() <= self.parts_left && holder.is_some_and(are_parts) {
            self.parts_left -= items.len();
            // Parts are no records, but may hold some.
            let inside = entries().map(|(path, item)| self.below(item, &path, "", None));
            return asked + inside.sum::<u64>();
        }
        if items.iter().all(Value::is_array) {
            let cells = items.iter().flat_map(frames::column_cells);
            for cell in cells.filter(|cell| shapes::is_plain(cell)) {
                self.records.unnamed.note(&cell.to_string(), path);
            }
        }
        asked + self.items(entries(), path, (name, ""))
    }

    /// Each item is one record, or as many as it holds itself.
    fn items<'p, 'v>(
        &mut self,
        items: impl Iterator<Item = (Path<'p>, &'v Value)> + Clone,
        path: &Path<'_>,
        (name, remark): (&str, &'static str),
    ) -> u64 {
        let (mut own, mut inner, mut widest) = (0, 0, 0);
        let header = shapes::header(items.clone().map(|(_, item)| item));
        let (mut before, mut items) = (None::<&Value>, items.enumerate().peekable());
        let (has_header, are_records) = (header.is_some(), names::is_of_records(name));
        while let Some((at, (path, item))) = items.next() {
            let (previous, next) = (before.replace(item), items.peek().map(|(_, next)| next.1));
            let is_header = header.is_some_and(|header| at <= header);
            let inside = self.record(&path, |count| match item {
                Value::Object(members) => {
                    let is_like = |other| shapes::has_same_keys(members, other);
                    let is_wide = members.len() > shapes::FIELDS_MAX;
                    let is_row =
                        is_wide && (has_header || previous.into_iter().chain(next).any(is_like));
                    widest = widest.max(if is_row { members.len() } else { 0 });
                    count.object(members, &path, "", is_row)
                }
                Value::Array(cells) if is_header || shapes::is_row(cells) => {
                    widest =
                        widest.max(if cells.len() > shapes::FIELDS_MAX { cells.len() } else { 0 });
                    cells.iter().map(|cell| count.below(cell, &path, "", None)).sum()
                }
                _ if shapes::is_ellipsis(item) => count.unknown(&path, "a part of the data"),
                _ => count.below(item, &path, name, None),
            });
            inner += inside;
            if inside == 0 {
                own += 1;
                self.certain += u64::from(are_records || item.is_object() || item.is_array());
                // A header, and the titles above it, have no fields.
                if !is_header {
                    (self.see)(item, &path);
                }
            }
        }
        self.records.is_flat = own > 0 && inner == 0 && !has_header;
        match (widest as u64).checked_sub(inner) {
            Some(fields) if fields > own => inner + self.group(fields, path, OF_FIELDS),
            _ if own > 0 => inner + self.group(own, path, remark),
            _ => inner,
        }
    }
}
