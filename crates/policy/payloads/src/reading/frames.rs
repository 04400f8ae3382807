//! Rows and columns become records: a table whose header is known is a list of objects, so that
//! rules find its fields by name.
//!
//! Rows at and above the header stay lists. They count as records, because nobody can tell a header
//! from data, and have no fields.
//! Invariant: all rows below a header get names, or none does; then rules on fields hold.

use std::collections::BTreeSet;

use serde_json::{Map, Value};

use crate::reading::budget::Budget;
use crate::reading::gap::Gap;
use crate::reading::names::Name;
use crate::reading::records::SeesRecord;
use crate::reading::sent::Originals;
use crate::reading::shapes::is_plain;
use crate::reading::{names, table};
use crate::text::path::{Path, is_blank, is_missing};

/// Bounds of a header: its names are copied into every row.
const COLUMNS_MAX: usize = 1_000;
const NAME_BYTES_MAX: usize = 128;

/// Titles and dates precede a header, not whole paragraphs.
const ABOVE_HEADER_MAX: usize = 8;

/// Names the cells of rows by the header among them, if there is no doubt about it.
pub(crate) fn of_rows(rows: &mut [Value], budget: &mut Budget) {
    if !are_rows(rows) {
        return;
    }
    let Some(at) = header_at(rows) else { return };
    let (above, below) = rows.split_at_mut(at + 1);
    name_cells(below, cells(&above[at]), budget);
}

/// Whether a value is a list of lists of plain values.
pub(crate) fn are_rows(items: &[Value]) -> bool {
    let is_row = |item: &Value| item.as_array().is_some_and(|row| row.iter().all(is_plain));
    items.len() >= 2 && items.iter().all(is_row)
}

fn cells(row: &Value) -> &[Value] {
    row.as_array().map_or(&[], Vec::as_slice)
}

fn filled(row: &Value) -> usize {
    cells(row).iter().filter(|cell| !is_missing(cell)).count()
}

/// The row that names the cells of those below it; only titles are above it.
fn header_at(rows: &[Value]) -> Option<usize> {
    let may_be = |at: &usize| may_be_header(&rows[*at], &rows[at + 1]);
    let candidates = || (0..ABOVE_HEADER_MAX.min(rows.len() - 1)).filter(may_be);
    let names_id = |at: &usize| {
        let mut names = cells(&rows[*at]).iter().filter_map(Value::as_str);
        names.any(|name| Name::of(name).is_in(&names::IDENTITIES))
    };
    let has_titles = |at: usize, most: usize| rows[..at].iter().all(|row| filled(row) <= most);
    let by_id = candidates().find(names_id);
    if let Some(at) = by_id.filter(|at| has_titles(*at, (filled(&rows[*at]) - 1).max(1))) {
        return Some(at);
    }
    let at = candidates().next().filter(|at| has_titles(*at, 1))?;
    // Spreadsheets pad a title of several cells, so the header may be the next row.
    let is_padded = cells(&rows[at]).last().is_some_and(is_missing);
    let is_title = is_padded && candidates().nth(1) == Some(at + 1);
    (!is_title).then_some(at)
}

/// Texts that are no numbers, no addresses and unlike the cells below them; some may be blank.
fn may_be_header(row: &Value, next: &Value) -> bool {
    let is_name = |cell: &Value| {
        is_missing(cell)
            || cell.as_str().map(str::trim).is_some_and(|text| {
                text.len() <= NAME_BYTES_MAX && text.parse::<f64>().is_err() && !text.contains('@')
            })
    };
    let names = cells(row);
    let has_enough = match (filled(row), names) {
        (0, _) => false,
        // One column, also after the index of a data frame.
        (1, [_]) => cells(next).len() == 1,
        (1, [first, _]) => is_missing(first),
        (filled, _) => filled > 1,
    };
    let is_data = || row != next && names.iter().zip(cells(next)).any(are_alike);
    has_enough && names.len() <= COLUMNS_MAX && names.iter().all(is_name) && !is_data()
}

/// Two values of one column: equal ones, or ids of one kind such as `c1` and `c2`.
fn are_alike((one, other): (&Value, &Value)) -> bool {
    let (Some(one), Some(other)) = (one.as_str(), other.as_str()) else { return false };
    let letters = |text: &str| text.replace(|sign: char| sign.is_ascii_digit(), "");
    let is_long = one.len() >= 15 && one.len() == other.len();
    let are_ids = table::is_id(one) && table::is_id(other);
    one == other && !one.trim().is_empty() || are_ids && (is_long || letters(one) == letters(other))
}

/// Leaves all rows as they are if one is wider than the header: a separator within a cell has
/// shifted the others.
fn name_cells(rows: &mut [Value], header: &[Value], budget: &mut Budget) {
    let width = header.len();
    // A separator may end every row.
    let ends_blank = |row: &Value| cells(row).len() == width + 1 && is_missing(&cells(row)[width]);
    let fits = rows.iter().all(|row| cells(row).len() <= width)
        || rows.len() > 1 && rows.iter().all(|row| ends_blank(row) && filled(row) == width);
    let names = distinct_names(header);
    let name_bytes: usize = names.iter().map(String::len).sum();
    // A larger table stays a list of lists: it is counted, and rules that ask for fields hold.
    if !fits || !budget.take(rows.len() * width.div_ceil(2), rows.len() * name_bytes) {
        return;
    }
    for row in rows {
        let Value::Array(cells) = core::mem::take(row) else { continue };
        // Under a blank name an empty cell is padding.
        let named = names.iter().zip(header).zip(cells);
        let named = named.filter(|((_, title), cell)| !is_missing(title) || !is_missing(cell));
        let mut record = Map::with_capacity(named.size_hint().1.unwrap_or(0));
        record.extend(named.map(|((name, _), cell)| (name.clone(), cell)));
        *row = Value::Object(record);
    }
}

/// A blank name becomes `column 3` and a repeated one `column 3/note`, which rules take for `note`.
fn distinct_names(header: &[Value]) -> Vec<String> {
    let mut taken = BTreeSet::new();
    let name = |(at, cell): (usize, &Value)| {
        let mut name = cell.as_str().unwrap_or_default().trim_matches(is_blank).to_owned();
        if name.is_empty() {
            name = column_name(at);
        }
        while !taken.insert(name.clone()) {
            name = format!("{}/{name}", column_name(at));
        }
        name
    };
    header.iter().enumerate().map(name).collect()
}

/// What a column without a name is called.
pub fn column_name(at: usize) -> String {
    format!("column {}", at + 1)
}

pub(crate) fn names_header(name: &str) -> bool {
    Name::of(name).is_in(&["columns", "fields", "header", "headers"])
}

/// `{"columns": ["id", …], "data": [["c1", …], …]}`: the header is separate from the rows.
pub(crate) fn of_members(members: &mut Map<String, Value>, budget: &mut Budget) {
    let header = members.iter().find_map(|(name, value)| {
        let cells = value.as_array().filter(|cells| cells.len() <= COLUMNS_MAX)?;
        let is_name = |cell: &Value| cell.as_str().is_some_and(|name| name.len() <= NAME_BYTES_MAX);
        (names_header(name) && cells.iter().all(is_name)).then(|| cells.clone())
    });
    let Some(header) = header else { return };
    for rows in members.values_mut().filter_map(Value::as_array_mut) {
        let is_table = !rows.is_empty() && rows.iter().all(Value::is_array);
        if is_table && rows.iter().any(|row| cells(row).len() == header.len()) {
            let is_repeated = rows.len() > 1 && cells(&rows[0]) == header;
            name_cells(&mut rows[usize::from(is_repeated)..], &header, budget);
        }
    }
}

/// Visits the rows of a data frame that is written column by column, as records.
pub(super) fn visit_columns(
    members: &Map<String, Value>,
    originals: &Originals<'_>,
    path: &Path<'_>,
    see: &mut SeesRecord<'_>,
) {
    let mut columns: Vec<_> =
        members.iter().map(|(name, column)| (name, column_cells(column))).collect();
    for row in 0.. {
        let cells = columns.iter_mut().map(|(name, cells)| {
            Some(((*name).clone(), originals.restored(cells.next()?).into_owned()))
        });
        let Some(record) = cells.collect::<Option<Value>>() else { return };
        see(&record, &path.item(row));
    }
}

/// The cells of a column, which is a list or an object keyed by row.
pub fn column_cells(column: &Value) -> impl Iterator<Item = &Value> {
    cells(column).iter().chain(column.as_object().into_iter().flat_map(Map::values))
}

/// Rows that count as records and whose cells have no names: where the first table is that has a
/// cell of each kind.
#[derive(Default, Clone)]
pub struct Unnamed {
    /// The first of them.
    pub any: Option<Gap>,
    /// The first with a blank cell.
    pub blank: Option<Gap>,
    /// The first with a digit.
    pub digit: Option<Gap>,
}

impl Unnamed {
    /// Notes the text of a table, or the JSON of one cell.
    pub(super) fn note(&mut self, text: &str, path: &Path<'_>) {
        const BLANKS: [&str; 9] = [",,", ";;", "\"\"", "''", ",\n", ";\n", ",\r", "null", "false"];
        let text = text.replace(|sign| sign != '\n' && sign != '\r' && is_blank(sign), "");
        let has_blank = BLANKS.iter().any(|blank| text.contains(blank));
        let has_digit = text.contains(|sign: char| sign.is_ascii_digit());
        let kinds =
            [(&mut self.any, true), (&mut self.blank, has_blank), (&mut self.digit, has_digit)];
        for (kept, _) in kinds.into_iter().filter(|(_, is_of_kind)| *is_of_kind) {
            Gap::note(kept, path, "a table whose columns have no names");
        }
    }
}
