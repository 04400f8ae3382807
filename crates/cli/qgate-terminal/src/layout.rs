//! Fits a table to the width of a terminal, by wrapping its cells or by printing a block per row.
//!
//! Invariant: no text is left out, and lines break only between words, so that an id can be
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
    let Some(width) = width else { return trimmed(&table) };
    let Some(widths) = column_widths(&table, width) else { return blocks(&table, width) };
    table.set_constraints(widths.into_iter().map(exactly));
    trimmed(&table)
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
fn column_widths(table: &Table, width: usize) -> Option<Vec<usize>> {
    let natural = table.column_max_content_widths();
    let room = width.checked_sub(GAP * natural.len().saturating_sub(1))?;
    let bounds = natural.into_iter().enumerate().map(|(column, widest)| {
        let cells = table.column_cells_with_header_iter(column).flatten();
        (cells.map(|cell| narrowest(&cell.content())).max().unwrap_or(0), usize::from(widest))
    });
    let bounds: Vec<(usize, usize)> = bounds.collect();
    let capped = |cap: usize| -> Vec<usize> {
        bounds.iter().map(|&(least, most)| cap.min(most).max(least)).collect()
    };
    (0..=room).rev().map(capped).find(|widths| widths.iter().sum::<usize>() <= room)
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
        fields(&cells.filter(|[_, text]| text != NO_VALUE).collect::<Vec<_>>(), Some(width))
    };
    table.row_iter().map(block).collect::<Vec<_>>().join("\n\n")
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
