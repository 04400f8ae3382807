//! Records: what a payload is about, counted wherever and however it holds them.
//!
//! Lists of objects, objects keyed by id, rows, columns, lists of ids or addresses; several lists
//! add up. What belongs to one thing (its tags, the lines of an order, an embedding, a polygon) is
//! no list of records. A payload without any is one record.
//! Invariant: what says which records are meant but not how many makes the count unknown.

use serde_json::{Map, Value};

use crate::reading::commands::Selection;
use crate::reading::frames::Unnamed;
use crate::reading::gap::Gap;
use crate::reading::keyed::{columns, is_bulk_header, is_keyed, repeated, rows_of_cells};
use crate::reading::kinds::Kinds;
use crate::reading::names::{Name, Signs};
use crate::reading::parts::{
    Holder, PARTS_MAX, are_ids, has_own_id, is_fraction, is_part, is_patch, parts_of_definition,
};
use crate::reading::plain::is_plain;
use crate::reading::sent::Originals;
use crate::reading::statements::all;
use crate::reading::{commands, frames, names, shell, table};
use crate::text::path::Path;

/// A visitor of records and their paths.
pub(crate) type SeesRecord<'f> = dyn FnMut(&Value, &Path<'_>) + 'f;

/// What was counted.
#[derive(Default)]
pub(crate) struct Records {
    /// In lists and the like; 0 where the payload is one record.
    pub(crate) listed: u64,
    /// How many lists hold them.
    pub(crate) lists: u64,
    /// Where the longest is, and its length.
    pub(crate) longest: Option<(String, u64)>,
    /// What leaves their number open.
    pub(crate) unknown: Option<Gap>,
    /// What leaves their fields open, too: a statement or a file, but no filter or range.
    pub(crate) hidden: Option<Gap>,
    /// Rows whose cells have no names.
    pub(crate) unnamed: Unnamed,
}

/// Counts the records of an opened payload; `texts_ask` is false where no text of it may ask for
/// any ([`commands::may_ask`]).
pub(crate) fn count(payload: &Value, texts_ask: bool) -> Records {
    let ignore: &mut SeesRecord<'_> = &mut |_, _| {};
    let mut count = Count { texts_ask, ..Count::seen_by(ignore) };
    let listed = count.below(payload, &Path::Root, None, None);
    Records { listed, ..count.records }
}

/// Visits every record of an opened payload; where none is listed, the payload.
pub(crate) fn visit(payload: &Value, originals: &Originals<'_>, see: &mut SeesRecord<'_>) {
    let mut count = Count { originals: Some(originals), ..Count::seen_by(see) };
    if count.below(payload, &Path::Root, None, None) == 0 {
        see(payload, &Path::Root);
    }
}

/// A range may claim any number; sums of these still fit.
const ASKED_MAX: u64 = 1 << 32;

struct Count<'f, 's> {
    records: Records,
    /// The fields of one record are being visited.
    in_record: bool,
    /// Parts of one thing are being looked into.
    in_parts: bool,
    /// A text may ask for records.
    texts_ask: bool,
    /// Set if records are visited, not only counted.
    originals: Option<&'f Originals<'f>>,
    see: &'f mut SeesRecord<'s>,
}

impl<'f, 's> Count<'f, 's> {
    fn seen_by(see: &'f mut SeesRecord<'s>) -> Self {
        Self {
            records: Records::default(),
            in_record: false,
            in_parts: false,
            texts_ask: true,
            originals: None,
            see,
        }
    }

    /// Records in lists at or below a value; 0 if there are none.
    fn below(
        &mut self,
        value: &Value,
        path: &Path<'_>,
        name: Option<&Name>,
        holder: Holder<'_>,
    ) -> u64 {
        match value {
            Value::Array(items) => self.list(items, path, name, holder),
            Value::Object(members) => match name.and_then(|_| page(members)) {
                Some((member, items)) => self.list(items, &path.key(member), name, holder),
                None => {
                    let is_record =
                        name.is_some_and(Name::holds_fields) && holder.is_some_and(has_own_id);
                    let outside = core::mem::replace(&mut self.in_record, is_record);
                    let found = self.object(members, path, name);
                    self.in_record = outside;
                    found
                }
            },
            Value::String(text) => match commands::in_text(text, name) {
                Some(asked) => self.asked(asked, path),
                None => 0,
            },
            _ => 0,
        }
    }

    fn may_ask(&self, text: &str) -> bool {
        self.texts_ask && commands::may_ask(text, Kinds::of(text))
    }

    fn asked(&mut self, asked: Selection, path: &Path<'_>) -> u64 {
        match asked {
            Selection::Unknown(what) => {
                Gap::note(&mut self.records.unknown, path, what);
                if matches!(what, "a statement" | Gap::FILE) {
                    Gap::note(&mut self.records.hidden, path, what);
                }
                0
            }
            Selection::Records(count) => self.group(count.min(ASKED_MAX), path),
            Selection::Nothing => 0,
        }
    }

    /// Notes a list of this many records.
    fn group(&mut self, count: u64, path: &Path<'_>) -> u64 {
        self.records.lists += 1;
        if self.records.longest.as_ref().is_none_or(|(_, longest)| count > *longest) {
            self.records.longest = Some((path.shown(), count));
        }
        count
    }

    fn object(
        &mut self,
        members: &Map<String, Value>,
        path: &Path<'_>,
        name: Option<&Name>,
    ) -> u64 {
        if let Some(rows) = columns(members) {
            if let Some(originals) = self.originals {
                frames::visit_columns(members, originals, path, self.see);
            }
            return self.group(rows, path);
        }
        if let Some(count) = name.and_then(|name| commands::span(members, name)) {
            return self.group(count.min(ASKED_MAX), path);
        }
        if let Some(rows) = name.and_then(|name| rows_of_cells(members, name)) {
            return self.group(rows, path);
        }
        if is_keyed(members, name) {
            return self.items(members.iter().map(|(name, item)| (path.key(name), item)), path);
        }
        let signs = Signs::of(members.keys().map(String::as_str));
        if signs.verb && all::acts_by_address(members) {
            return self.asked(Selection::Unknown("a bulk request"), path);
        }
        let is_all = signs.verb && (all::acts_on_all(members) || all::wipes_by_attribute(members))
            || signs.table && all::changes_table(members);
        if is_all {
            return self.asked(Selection::Unknown("everything"), path);
        }
        if let Some(asked) = signs.verb.then(|| all::in_call(members)).flatten() {
            return self.asked(asked, path);
        }
        if signs.definition && !self.in_parts && has_parts_alone(members) {
            return 0;
        }
        let mut sum = 0;
        if signs.receiver {
            sum += self.receivers(members, path);
        }
        let said_twice = repeated(members);
        for (name, member) in members {
            if said_twice == Some(name) {
                continue;
            }
            let is_plain = match member {
                Value::String(text) => !self.may_ask(text),
                Value::Array(_) | Value::Object(_) => false,
                _ => true,
            };
            let may_tell = names::may_tell(name);
            if is_plain && !may_tell {
                continue;
            }
            let (path, letters) = (path.key(name), Name::of(name));
            // The name of a file that is there, not one that is to be read.
            if letters.is_in(&["filename", "name", "title"]) && is_file(members) {
                continue;
            }
            // A few others that it belongs to; many are what it is about.
            if letters.is_in(&names::RELATIONS) && !self.in_parts {
                let mut ignore = |_: &Value, _: &Path<'_>| {};
                let mut look = Count { in_parts: true, ..Count::seen_by(&mut ignore) };
                if look.below(member, &path, None, None) <= PARTS_MAX as u64 {
                    continue;
                }
            }
            let told = if may_tell { commands::in_member(&letters, member, members) } else { None };
            match told {
                Some(asked) => sum += self.asked(asked, &path),
                None => sum += self.below(member, &path, Some(&letters), Some(members)),
            }
        }
        sum
    }

    /// One address each under `to`, `cc` and `bcc` are a list of them.
    fn receivers(&mut self, members: &Map<String, Value>, path: &Path<'_>) -> u64 {
        let is_copy = |name: &String| {
            name.len() <= 3 && ["cc", "bcc"].iter().any(|copy| name.eq_ignore_ascii_case(copy))
        };
        // Most mails go to one person.
        if !members.keys().any(is_copy) {
            return 0;
        }
        let is_one = |(name, address): &(&String, &Value)| {
            (is_copy(name) || name.eq_ignore_ascii_case("to"))
                && address.as_str().is_some_and(|address| table::is_mailbox(address.trim()))
        };
        let count = members.iter().filter(is_one).count() as u64;
        if count > 0 { self.group(count, path) } else { 0 }
    }

    fn list(
        &mut self,
        items: &[Value],
        path: &Path<'_>,
        name: Option<&Name>,
        holder: Holder<'_>,
    ) -> u64 {
        if items.is_empty() {
            return 0;
        }
        if items.iter().any(Value::is_object) {
            if holder.is_none() && is_patch(items) {
                return 0;
            }
            if holder.is_some_and(|holder| is_part(items, name, holder)) {
                return self.inside_parts(items, path);
            }
            // A model says something around its calls.
            let is_content = name.is_some_and(|name| name.is_in(&["content"]));
            let has = |item: &Value, member| item.get(member).is_some();
            let is_said = |item: &Value| {
                is_content && has(item, "type") && (has(item, "text") || has(item, "thinking"))
            };
            let items = items.iter().enumerate().filter(|(_, item)| !is_said(item));
            return self.items(items.map(|(at, item)| (path.item(at), item)), path);
        }
        if items.iter().any(Value::is_array) {
            // Columns of a sheet that are too long to be turned.
            let by_column = holder.is_some_and(|holder| {
                holder.values().any(|value| value.as_str() == Some("COLUMNS"))
            });
            let longest = items.iter().filter_map(Value::as_array).map(Vec::len).max();
            if let Some(rows) = longest.filter(|_| by_column) {
                self.records.unnamed.note(items, path);
                return self.group(rows as u64, path);
            }
            let is_table = name.is_some_and(|name| name.is_in(&names::TABLES));
            if let ([Value::Array(only)], false) = (items, is_table) {
                let listed = self.list(only, &path.item(0), name, holder);
                return if listed > 0 { listed } else { self.rows(items, path, name) };
            }
            return self.rows(items, path, name);
        }
        // `["crm", "delete", "101", "102"]`
        if name.is_some_and(|name| name.is_in(&["args", "argv", "cmd", "command"])) {
            let words: Option<Vec<&str>> = items.iter().map(Value::as_str).collect();
            if let Some(asked) = words.and_then(|words| shell::asked(&words.join(" "))) {
                return self.asked(asked, path);
            }
        }
        if name.is_some_and(|name| name.is_in(&names::RANGES)) {
            let ranges = items.iter().enumerate();
            return ranges.map(|(at, item)| self.below(item, &path.item(at), name, None)).sum();
        }
        // A field may name the few records that one links to.
        if self.in_record && items.len() <= PARTS_MAX {
            return 0;
        }
        let is_all =
            |item: &Value| item.as_str().is_some_and(|item| matches!(item.trim(), "*" | "%"));
        if items.len() == 1 && is_all(&items[0]) {
            return self.asked(Selection::Unknown("everything"), path);
        }
        // Nothing but people: `["Ann Lee", "Bob Ray"]`.
        let is_person = |item: &Value| item.as_str().is_some_and(table::is_person);
        let are_people = matches!(path, Path::Root) && items.iter().all(is_person);
        if !are_people && !are_ids(items, name, holder) {
            return 0;
        }
        // `["1-400", "401-847", "900"]`
        let range = |item: &Value| item.as_str().and_then(commands::id_range);
        let is_ranges = name.is_some_and(|name| name.is_ids() || name.is_in(&names::COLLECTIONS));
        if is_ranges && items.iter().any(|item| range(item).is_some()) {
            let count = |item: &Value| range(item).unwrap_or(1).min(ASKED_MAX);
            return self.group(items.iter().map(count).sum(), path);
        }
        self.plain(items, path)
    }

    /// Parts are no records, and may carry many: the arguments of a tool call in a conversation.
    fn inside_parts(&mut self, items: &[Value], path: &Path<'_>) -> u64 {
        let has_many = |items: &[Value]| {
            let mut ignore = |_: &Value, _: &Path<'_>| {};
            let mut look = Count { in_parts: true, ..Count::seen_by(&mut ignore) };
            look.members_of(items, path) > PARTS_MAX as u64
        };
        // A trial count starts no further one: the work would double with each level.
        if !self.in_parts && !has_many(items) {
            return 0;
        }
        let outside = core::mem::replace(&mut self.in_parts, true);
        let sum = self.members_of(items, path);
        self.in_parts = outside;
        sum
    }

    fn members_of(&mut self, items: &[Value], path: &Path<'_>) -> u64 {
        let mut sum = 0;
        for (at, item) in items.iter().enumerate() {
            for (name, member) in item.as_object().into_iter().flatten() {
                if member.is_array() || member.is_object() {
                    let item = path.item(at);
                    sum += self.below(member, &item.key(name), Some(&Name::of(name)), None);
                }
            }
        }
        sum
    }

    /// Each item is one record, or as many as it lists itself.
    fn items<'p, 'v>(
        &mut self,
        items: impl Iterator<Item = (Path<'p>, &'v Value)>,
        path: &Path<'_>,
    ) -> u64 {
        let (mut own, mut listed) = (0, 0);
        let mut header = false;
        // Records of a list are alike.
        let mut plain = None;
        let mut items = items.peekable();
        while let Some((path, item)) = items.next() {
            // What is to be done, on a line above what it is done to.
            if !header && is_bulk_header(item) {
                header = true;
                continue;
            }
            own += u64::from(header && is_bulk_header(item));
            header = false;
            let inside = match item {
                Value::Object(members) if !self.texts_ask && is_plain(members, plain) => {
                    plain = Some(members);
                    0
                }
                Value::Object(members) => self.object(members, &path, None),
                _ if is_rest(item) => self.asked(Selection::Unknown("a part of the data"), &path),
                // The first row of a sheet, which names the fields of the others.
                Value::Array(_) if items.peek().is_some_and(|(_, next)| is_below(item, next)) => 0,
                Value::Array(items) => self.list(items, &path, None, None),
                _ => 0,
            };
            if inside > 0 {
                listed += inside;
                continue;
            }
            own += 1;
            // A header among records has no fields.
            if !item.is_array() {
                (self.see)(item, &path);
            }
        }
        own += u64::from(header);
        if own > 0 { self.group(own, path) + listed } else { listed }
    }

    fn rows(&mut self, rows: &[Value], path: &Path<'_>, name: Option<&Name>) -> u64 {
        let cells = || rows.iter().filter_map(Value::as_array).flatten();
        if name.is_some_and(|name| name.is_in(&names::SERIES)) {
            return 0;
        }
        if cells().any(|cell| cell.is_object() || cell.is_array()) {
            self.records.unnamed.note(rows, path);
            return self.items(rows.iter().enumerate().map(|(at, row)| (path.item(at), row)), path);
        }
        let is_table = name.is_some_and(|name| name.is_in(&names::TABLES));
        // A polygon, a matrix, a list of embeddings.
        if !is_table && cells().all(Value::is_number) && cells().any(is_fraction) {
            return 0;
        }
        self.records.unnamed.note(rows, path);
        self.plain(rows, path)
    }

    /// A list whose items are records without fields.
    fn plain(&mut self, items: &[Value], path: &Path<'_>) -> u64 {
        for (at, item) in items.iter().enumerate() {
            (self.see)(item, &path.item(at));
        }
        self.group(items.len() as u64, path)
    }
}

/// Whether an object defines one thing, and all that it holds are parts of that.
fn has_parts_alone(members: &Map<String, Value>) -> bool {
    let most = parts_of_definition(members);
    let mut ignore = |_: &Value, _: &Path<'_>| {};
    let mut look = Count { in_parts: true, ..Count::seen_by(&mut ignore) };
    most > 0 && look.object(members, &Path::Root, None) <= most && look.records.unknown.is_none()
}

fn is_file(members: &Map<String, Value>) -> bool {
    members.keys().any(|name| Name::of(name).is_in(&["documentid", "fileid"]))
}

/// The items of an API's paginated list: `{"object": "list", "data": […], "has_more": false}`.
fn page(members: &Map<String, Value>) -> Option<(&str, &[Value])> {
    const AROUND: [&str; 8] =
        ["count", "hasmore", "nextcursor", "object", "pageinfo", "total", "totalcount", "url"];
    let (name, items) = members.iter().find_map(|(name, value)| {
        let items =
            value.as_array().filter(|_| ["data", "edges", "nodes"].contains(&name.as_str()));
        Some((name, items?))
    })?;
    let is_around = |(other, value): (&String, &Value)| {
        other == name || Name::of(other).is_in(&AROUND) && *value != Value::Bool(true)
    };
    members.iter().all(is_around).then_some((name, items))
}

/// Whether a row has its names from this header; it may end early.
fn is_below(header: &Value, row: &Value) -> bool {
    let (Value::Array(names), Value::Object(cells)) = (header, row) else { return false };
    let is_named = |name: &Value| name.as_str().is_some_and(|name| cells.contains_key(name.trim()));
    cells.len() == names.len() || cells.len() < names.len() && names.iter().any(is_named)
}

/// `…`, `... 837 more`, or a row that begins so: whoever wrote this left something out.
fn is_rest(item: &Value) -> bool {
    let first = item.as_array().map_or(Some(item), |row| row.first());
    first.and_then(Value::as_str).is_some_and(|text| {
        let text = text.trim();
        text == ".." || ["…", "...", "[...", "(..."].iter().any(|sign| text.starts_with(sign))
    })
}
