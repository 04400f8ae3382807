//! Fits a table to the width of a terminal, by wrapping its cells or by printing a block per row.
//!
//! Invariant: no value is left out, and lines break only between words, so that an id can be
//! copied. The terminal itself wraps a word that is wider than the room for it.

use comfy_table::{Cell, ColumnConstraint, Row, Table, Width, presets};
use unicode_width::UnicodeWidthStr as _;

/// The cell of a row that has no value in a column.
pub(crate) const NO_VALUE: &str = "-";
/// The spaces between two columns.
const GAP: usize = 2;
/// Sentences are hard to read in a narrower column.
const WRAPPED_WIDTH_MIN: usize = 16;

/// The width of the terminal on stdout, less an indentation. A pipe or a file has no width.
pub fn terminal_width(indentation: usize) -> Option<usize> {
    let columns = rustix::termios::tcgetwinsize(std::io::stdout()).ok()?.ws_col;
    // A terminal that does not know its size reports 0.
    (columns > 0).then(|| usize::from(columns).saturating_sub(indentation))
}

/// The text of a table with titles, within the width if there is one.
pub(crate) fn columns(mut table: Table, width: Option<usize>) -> String {
    let Some(width) = width.filter(|_| !table.is_empty()) else { return trimmed(&table) };
    let fitting = constraints(&table, width, |_| true)
        .or_else(|| constraints(&table, width, |column| has_values(&table, column)));
    match fitting {
        Some(constraints) => trimmed(table.set_constraints(constraints)),
        None => blocks(&table, width),
    }
}

/// A line for each title and its value, within the width if there is one.
pub(crate) fn fields(fields: &[[String; 2]], width: Option<usize>) -> String {
    let Some(width) = width else { return trimmed(plain_table().add_rows(fields)) };
    let title_width = fields.iter().map(|[title, _]| title.width()).max().unwrap_or(0);
    let room = width.saturating_sub(title_width + GAP);
    // Each field is a table of its own, so that one long word does not widen the others.
    let lines = fields.iter().map(|field| {
        let widths = [title_width, room.max(narrowest(&field[1]))];
        trimmed(plain_table().add_row(field).set_constraints(widths.map(exactly)))
    });
    lines.collect::<Vec<_>>().join("\n")
}

pub(crate) fn plain_table() -> Table {
    let mut table = Table::new();
    table.load_style(presets::NOTHING);
    table
}

/// The table without the padding at both ends of its lines.
pub(crate) fn trimmed(table: &Table) -> String {
    let text = table.to_string();
    let lines = text.lines().map(|line| line.strip_prefix(' ').unwrap_or(line).trim_end());
    lines.collect::<Vec<_>>().join("\n")
}

/// Narrows the widest columns first. `None` if the table is too wide even then.
fn constraints(
    table: &Table,
    width: usize,
    is_shown: impl Fn(usize) -> bool,
) -> Option<Vec<ColumnConstraint>> {
    let bounds = table.column_max_content_widths().into_iter().enumerate().map(|(column, most)| {
        let cells = table.column_cells_with_header_iter(column).flatten();
        let least = cells.map(|cell| narrowest(&cell.content())).max().unwrap_or(0);
        is_shown(column).then_some((least, usize::from(most)))
    });
    let bounds: Vec<Option<(usize, usize)>> = bounds.collect();
    let capped = |cap: usize| {
        bounds.iter().map(move |bounds| bounds.map(|(least, most)| cap.min(most).max(least)))
    };
    let total = |cap| capped(cap).flatten().map(|width| width + GAP).sum::<usize>();
    let cap = (0..=width).rev().find(|&cap| total(cap) <= width + GAP)?;
    Some(capped(cap).map(|width| width.map_or(ColumnConstraint::Hidden, exactly)).collect())
}

/// The least width that a text needs. Scripts that are written without spaces may break anywhere.
fn narrowest(text: &str) -> usize {
    let words = text.split(' ').filter(|word| word.contains(|c: char| c.is_ascii_alphanumeric()));
    words.map(|word| word.width()).fold(text.width().min(WRAPPED_WIDTH_MIN), usize::max)
}

fn blocks(table: &Table, width: usize) -> String {
    let block = |row: &Row| {
        let titles = table.header().into_iter().flat_map(Row::cell_iter);
        let cells = titles.zip(row.cell_iter()).map(|pair| <[_; 2]>::from(pair).map(Cell::content));
        fields(&cells.filter(|[_, text]| is_value(text)).collect::<Vec<_>>(), Some(width))
    };
    table.row_iter().map(block).collect::<Vec<_>>().join("\n\n")
}

fn has_values(table: &Table, column: usize) -> bool {
    table.column_cells_iter(column).flatten().any(|cell| is_value(&cell.content()))
}

fn is_value(text: &str) -> bool {
    !text.is_empty() && text != NO_VALUE
}

fn exactly(width: usize) -> ColumnConstraint {
    ColumnConstraint::Absolute(Width::Fixed(u16::try_from(width + GAP).unwrap_or(u16::MAX)))
}

#[cfg(test)]
mod tests {
    use super::*;

    const ID: &str = "int_2c2846cac3071a90";

    fn table(note: &str) -> Table {
        let mut table = plain_table();
        table.set_header(["ID", "AGENT", "NOTE"]).add_row([ID, NO_VALUE, note]);
        table
    }

    #[test]
    fn a_table_is_wrapped_and_then_becomes_blocks() {
        let note = "clears the phone number of 705 contacts";
        let cases = [
            (68, columns(table(note), None)),
            (
                52,
                format!(
                    "ID                    AGENT  NOTE\n\
                     {ID}  -      clears the phone number\n{:29}of 705 contacts",
                    ""
                ),
            ),
            (
                44,
                format!("ID{:20}NOTE\n{ID}  clears the phone\n{:22}number of 705 contacts", "", ""),
            ),
            (30, format!("ID    {ID}\nNOTE  clears the phone number\n      of 705 contacts")),
        ];
        for (width, expected) in cases {
            assert_eq!(columns(table(note), Some(width)), expected, "{width}");
        }
    }

    #[test]
    fn every_width_keeps_ids_and_all_text() {
        let note = format!("{} repeats {ID} {}", "顧客".repeat(30), "x ".repeat(40));
        for width in 0..200 {
            let shown = columns(table(&note), Some(width));
            let counts = [ID, "顧", "客", "x"].map(|part| shown.matches(part).count());
            assert_eq!(counts, [2, 30, 30, 40], "{shown}");
            assert!(shown.lines().all(|line| line.width() <= width.max(26)), "{width}\n{shown}");
        }
    }

    #[test]
    fn a_long_key_stays_whole_and_does_not_widen_other_fields() {
        let key = format!("gate_sk_{}", "a".repeat(48));
        let rows = [["key".into(), key.clone()], ["note".into(), "word ".repeat(10)]];
        let shown = fields(&rows, Some(40));
        assert_eq!(Vec::from_iter(shown.lines().filter(|line| line.len() > 40)).len(), 1);
        assert!(shown.starts_with(&format!("key   {key}\n")), "{shown}");
    }
}
