//! What commands print: tables for people, JSON for programs.
//!
//! Promise: results go to stdout, everything else to stderr; JSON output is the server's unchanged
//! body. Invariant: text of agents never reaches a terminal with its control characters.

use bytesize::ByteSize;
use client::TypedBody;
use comfy_table::{ContentArrangement, Table};
use serde::Serialize;
use serde_json::Value;

use crate::layout::{self, NO_VALUE, plain_table, terminal_width, trimmed};
use crate::print_queue;

/// Lines of a value that are shown to people.
const VALUE_LINES_MAX: usize = 40;

/// The width of output that is wrapped.
const COLUMNS_MAX: u16 = 100;

/// How results are printed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum Format {
    /// Human-readable output.
    Table,
    /// Human-readable output with all columns, and with ids next to names.
    Wide,
    /// Machine-readable JSON.
    Json,
    /// CSV for spreadsheets, from `audit query`, `audit report`, `intent list` and `intent totals`.
    Csv,
}

/// A column of a table: its title, and the function that gives the text of a row's cell, if any.
pub type Column<T> = (&'static str, fn(&T) -> Option<String>);

/// Prints results of one command.
#[derive(Debug, Clone, Copy)]
pub struct Output {
    format: Format,
}

impl Output {
    /// Prints in this format.
    pub fn new(format: Format) -> Self {
        Self { format }
    }

    /// Whether the format is JSON.
    pub fn is_json(self) -> bool {
        self.format == Format::Json
    }

    /// Whether the format is CSV.
    pub fn is_csv(self) -> bool {
        self.format == Format::Csv
    }

    /// Whether tables have all their columns.
    pub fn is_wide(self) -> bool {
        self.format == Format::Wide
    }

    /// Prints a sentence on stderr, except in JSON output, where programs parse stderr.
    pub fn remark(self, text: &str) {
        if !self.is_json() {
            note(text);
        }
    }

    /// Prints a body as JSON, or the fields of `data` for people.
    pub fn fields<T>(self, body: &Value, data: &T, columns: &[Column<T>]) {
        if self.is_json() { json(body) } else { line(&fields_of(data, columns)) }
    }

    /// Prints an answer as JSON, or its fields for people.
    pub fn answer<T>(self, answer: &TypedBody<T>, columns: &[Column<T>]) {
        self.fields(&answer.body, &answer.data, columns);
    }

    /// Prints a body as JSON, or its rows for people.
    pub fn rows<T>(self, body: &Value, rows: &[T], columns: &[Column<T>]) {
        if self.is_json() {
            return json(body);
        }
        if rows.is_empty() {
            return line("none");
        }
        line(&table_of(rows, columns));
    }

    /// Prints a value for people, cut after some lines, with the command that shows `all` of it;
    /// nothing in JSON output.
    pub fn value(self, title: &str, value: &impl Serialize, all: &str) {
        let value = serde_json::json!(value);
        if !value.is_null() {
            self.text(title, &format!("{value:#}"), all);
        }
    }

    /// The same for a text.
    pub fn text(self, title: &str, text: &str, all: &str) {
        if self.is_json() {
            return;
        }
        let lines: Vec<&str> = text.split_terminator('\n').collect();
        line(&format!("\n{title}"));
        for text in lines.iter().take(VALUE_LINES_MAX) {
            line(&format!("  {}", harmless(text)));
        }
        let rest = lines.len().saturating_sub(VALUE_LINES_MAX);
        if rest > 0 {
            line(&format!("  ... {rest} more lines; all of it: {all}"));
        }
    }

    /// Prints a sentence for people; nothing in JSON output.
    pub fn say(self, text: &str) {
        if !self.is_json() {
            line(text);
        }
    }
}

/// Whether [`Output::value`] leaves lines of a value out.
pub fn is_cut(value: &Value) -> bool {
    format!("{value:#}").lines().nth(VALUE_LINES_MAX).is_some()
}

/// The fields that have a value, one on each line.
pub fn fields_of<T>(data: &T, columns: &[Column<T>]) -> String {
    text_fields(columns.len(), &|column| (columns[column].0, columns[column].1(data)))
}

fn text_fields(count: usize, field: &dyn Fn(usize) -> (&'static str, Option<String>)) -> String {
    let filled = |(title, text): (&str, Option<String>)| Some([title.to_owned(), harmless(&text?)]);
    let fields: Vec<_> = (0..count).map(field).filter_map(filled).collect();
    layout::fields(&fields, terminal_width(0))
}

/// A table that fits the terminal. In a pipe, it has a line for each row.
pub fn table_of<T>(rows: &[T], columns: &[Column<T>]) -> String {
    table_within(rows, columns, terminal_width(0))
}

/// A table that fits this width, if there is one.
pub fn table_within<T>(rows: &[T], columns: &[Column<T>], width: Option<usize>) -> String {
    layout::columns(filled_table(rows, columns), width)
}

/// The same for cells that are already text.
pub fn table_of_texts(
    mut titles: impl Iterator<Item = String>,
    mut rows: impl Iterator<Item = Vec<Option<String>>>,
    width: Option<usize>,
) -> String {
    layout::columns(text_table(&mut titles, &mut rows), width)
}

/// A table whose longest cells are wrapped, even in a pipe.
pub fn narrow_table_of<T>(rows: &[T], columns: &[Column<T>]) -> String {
    match terminal_width(0) {
        None => fitted(&mut filled_table(rows, columns), COLUMNS_MAX),
        width => table_within(rows, columns, width),
    }
}

/// A paragraph that is wrapped, even in a pipe.
pub fn wrapped(text: &str) -> String {
    let width = terminal_width(0).and_then(|width| u16::try_from(width).ok());
    fitted(plain_table().add_row([text]), width.unwrap_or(COLUMNS_MAX).min(COLUMNS_MAX))
}

/// The cell for a value. Null has no text, and a list of strings is joined with commas.
pub fn cell(value: &impl Serialize) -> Option<String> {
    json_cell(serde_json::json!(value))
}

fn json_cell(value: Value) -> Option<String> {
    match value {
        Value::Null => None,
        Value::String(text) => Some(text),
        Value::Array(items) if items.iter().all(Value::is_string) => {
            Some(items.iter().filter_map(Value::as_str).collect::<Vec<_>>().join(", "))
        }
        other => Some(other.to_string()),
    }
}

/// The cell for a text that counts as missing if it is empty.
pub fn filled(text: &str) -> Option<String> {
    (!text.is_empty()).then(|| text.to_owned())
}

/// The cell for a size in bytes.
pub fn bytes(size: impl Into<Option<u64>>) -> Option<String> {
    size.into().map(|size| ByteSize(size).to_string())
}

/// The cell for a time in microseconds.
pub fn micros(time: impl TryInto<i64>) -> Option<String> {
    let time = time.try_into().ok()?;
    Some(match time.unsigned_abs() {
        0..1_000 => format!("{time} us"),
        1_000..1_000_000 => format!("{:.1} ms", time as f64 / 1e3),
        _ => format!("{:.1} s", time as f64 / 1e6),
    })
}

/// Prints JSON on stdout.
pub fn json(value: &Value) {
    line(&serde_json::to_string_pretty(value).unwrap_or_else(|_| value.to_string()));
}

/// Prints JSON on one line of stdout, for programs that read line by line.
pub fn json_line(value: &Value) {
    line(&value.to_string());
}

/// Prints a line on stdout. A closed pipe is ignored.
pub fn line(text: &str) {
    print_queue::stdout_line(text);
}

/// Prints a line on stderr.
pub fn note(text: &str) {
    print_queue::stderr_line(text);
}

/// Text that is safe for a terminal: control characters and other hidden ones become visible.
pub fn harmless(text: &str) -> String {
    types::name::visible(text)
}

fn filled_table<T>(rows: &[T], columns: &[Column<T>]) -> Table {
    let cell = |row: usize, column: usize| columns[column].1(&rows[row]);
    indexed_table(rows.len(), columns.len(), &|column| columns[column].0, &cell)
}

/// Takes its cells by row and column, so that it is compiled once for all types of rows.
fn indexed_table(
    rows: usize,
    columns: usize,
    title: &dyn Fn(usize) -> &'static str,
    cell: &dyn Fn(usize, usize) -> Option<String>,
) -> Table {
    let cells = |row| (0..columns).map(|column| cell(row, column)).collect();
    text_table(&mut (0..columns).map(title).map(str::to_owned), &mut (0..rows).map(cells))
}

fn text_table(
    titles: &mut dyn Iterator<Item = String>,
    rows: &mut dyn Iterator<Item = Vec<Option<String>>>,
) -> Table {
    let mut table = plain_table();
    table.set_header(titles.map(|title| title.to_uppercase()));
    for row in rows {
        table.add_row(row.iter().map(|cell| harmless(cell.as_deref().unwrap_or(NO_VALUE))));
    }
    table
}

fn fitted(table: &mut Table, width: u16) -> String {
    trimmed(table.set_content_arrangement(ContentArrangement::Dynamic).set_width(width))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    const COLUMNS: &[Column<Value>] = &[
        ("id", |row| cell(&row["intentId"]).or_else(|| cell(&row["id"]))),
        ("status", |row| cell(&row["status"])),
        ("tags", |row| cell(&row["tags"])),
    ];

    #[test]
    fn tables_align_and_take_the_first_field_present() {
        let rows = [
            json!({"id": "int_1", "status": "approved", "tags": ["a", "b"]}),
            json!({"intentId": "int_22", "id": "other", "status": null}),
        ];
        let expected = "\
ID      STATUS    TAGS
int_1   approved  a, b
int_22  -         -";
        assert_eq!(table_of(&rows, COLUMNS), expected);
    }

    #[test]
    fn sizes_and_times_have_units() {
        let cases = [
            (bytes(512), "512 B"),
            (bytes(75_309_944_832), "70.1 GiB"),
            (micros(850), "850 us"),
            (micros(-1_540), "-1.5 ms"),
            (micros(2_000_000), "2.0 s"),
            (cell(&4_096), "4096"),
        ];
        for (shown, expected) in cases {
            assert_eq!(shown.unwrap(), expected);
        }
    }

    #[test]
    fn narrow_output_wraps_without_losing_text() {
        let rows = [json!({"id": 1, "status": "x".repeat(300)})];
        let table = fitted(&mut filled_table(&rows, COLUMNS), COLUMNS_MAX);
        for shown in [table, wrapped(&"xxx ".repeat(100))] {
            assert!(shown.lines().all(|line| line.len() <= 100), "{shown}");
            assert_eq!(shown.matches('x').count(), 300);
        }
    }

    #[test]
    fn text_of_agents_cannot_steer_a_terminal() {
        let rows = [json!({"id": "\u{1b}[2J\u{7}x\ny", "status": "a\u{202e}b", "tags": 3})];
        let shown = table_of(&rows, COLUMNS);
        assert!(shown.contains("\\u{1b}[2J\\u{7}x\\u{a}y"), "{shown}");
        assert!(shown.contains("a\\u{202e}b"), "{shown}");
        assert!(!shown.chars().any(|c| c.is_control() && c != '\n'), "{shown}");
    }
}
