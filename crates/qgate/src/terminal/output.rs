//! What commands print: tables for people, JSON for programs.
//!
//! Promise: results go to stdout, everything else to stderr; JSON output is the server's unchanged
//! body. Invariant: text of agents never reaches a terminal with its control characters.

use std::io::{self, Write};

use bytesize::ByteSize;
use comfy_table::{ContentArrangement, Table, presets};
use serde_json::Value;

/// Lines of a value that are shown to people.
const VALUE_LINES_MAX: usize = 40;

/// The width of output that is wrapped.
const COLUMNS_MAX: u16 = 100;

/// How results are printed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum Format {
    /// For people.
    Table,
    /// For people, with all columns, and with ids next to names.
    Wide,
    /// For programs.
    Json,
}

/// A column of a table: its title and the fields that fill it, the first one present wins; a field
/// inside another is written `/outer/inner`. A number is shown with a unit if the name of its
/// field contains `bytes` or ends in `_us`.
pub(crate) type Column = (&'static str, &'static [&'static str]);

/// Prints results of one command.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Output {
    format: Format,
}

impl Output {
    pub(crate) fn new(format: Format) -> Self {
        Self { format }
    }

    pub(crate) fn is_json(self) -> bool {
        self.format == Format::Json
    }

    pub(crate) fn is_wide(self) -> bool {
        self.format == Format::Wide
    }

    /// Prints a sentence on stderr, except in JSON output, where programs parse stderr.
    pub(crate) fn remark(self, text: &str) {
        if !self.is_json() {
            note(text);
        }
    }

    /// Prints a body as JSON, or only the named fields of it for people.
    pub(crate) fn fields(self, body: &Value, columns: &[Column]) {
        if self.is_json() {
            return json(body);
        }
        let mut table = plain_table();
        for (title, names) in columns {
            if let Some(text) = first_cell(body, names) {
                table.add_row([(*title).to_owned(), text]);
            }
        }
        line(&trimmed(&table));
    }

    /// Prints the rows below `list` of a body, or the complete body as JSON.
    pub(crate) fn rows(self, body: &Value, list: &str, columns: &[Column]) {
        if self.is_json() {
            return json(body);
        }
        let rows = body.get(list).and_then(Value::as_array).map_or(&[][..], Vec::as_slice);
        if rows.is_empty() {
            return line("none");
        }
        line(&table_of(rows, columns));
    }

    /// Prints a value for people, cut after some lines, with the command that shows `all` of it;
    /// nothing in JSON output.
    pub(crate) fn value(self, title: &str, value: Option<&Value>, all: &str) {
        let Some(value) = value.filter(|value| !value.is_null()) else { return };
        self.text(title, &format!("{value:#}"), all);
    }

    /// The same for a text.
    pub(crate) fn text(self, title: &str, text: &str, all: &str) {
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
    pub(crate) fn say(self, text: &str) {
        if !self.is_json() {
            line(text);
        }
    }
}

/// Whether [`Output::value`] leaves lines of a value out.
pub(crate) fn is_cut(value: &Value) -> bool {
    format!("{value:#}").lines().nth(VALUE_LINES_MAX).is_some()
}

/// A table of JSON objects.
pub(crate) fn table_of(rows: &[Value], columns: &[Column]) -> String {
    trimmed(&filled_table(rows, columns))
}

/// A table whose longest cells are wrapped so that it fits a terminal.
pub(crate) fn narrow_table_of(rows: &[Value], columns: &[Column]) -> String {
    fitted(&mut filled_table(rows, columns))
}

/// A paragraph that is wrapped to the same width.
pub(crate) fn wrapped(text: &str) -> String {
    fitted(plain_table().add_row([text]))
}

/// A number with the unit that the name of its field implies.
pub(crate) fn with_unit(field: &str, number: u64) -> String {
    match number {
        _ if field.contains("bytes") => ByteSize(number).to_string(),
        _ if !field.ends_with("_us") => number.to_string(),
        0..1_000 => format!("{number} us"),
        1_000..1_000_000 => format!("{:.1} ms", number as f64 / 1e3),
        _ => format!("{:.1} s", number as f64 / 1e6),
    }
}

/// Prints JSON on stdout.
pub(crate) fn json(value: &Value) {
    line(&serde_json::to_string_pretty(value).unwrap_or_else(|_| value.to_string()));
}

/// Prints JSON on one line of stdout, for programs that read line by line.
pub(crate) fn json_line(value: &Value) {
    line(&value.to_string());
}

/// Prints a line on stdout. A closed pipe is ignored.
pub(crate) fn line(text: &str) {
    let _ = writeln!(io::stdout().lock(), "{text}");
}

/// Prints a line on stderr.
pub(crate) fn note(text: &str) {
    let _ = writeln!(io::stderr().lock(), "{text}");
}

/// Text that is safe for a terminal: control characters and other hidden ones become visible.
pub(crate) fn harmless(text: &str) -> String {
    types::name::visible(text)
}

fn filled_table(rows: &[Value], columns: &[Column]) -> Table {
    let mut table = plain_table();
    table.set_header(columns.iter().map(|(title, _)| title.to_uppercase()));
    for row in rows {
        table
            .add_row(columns.iter().map(|(_, names)| first_cell(row, names).unwrap_or("-".into())));
    }
    table
}

fn fitted(table: &mut Table) -> String {
    trimmed(table.set_content_arrangement(ContentArrangement::Dynamic).set_width(COLUMNS_MAX))
}

fn plain_table() -> Table {
    let mut table = Table::new();
    table.load_style(presets::NOTHING);
    table
}

/// The table without the padding at both ends of its lines.
fn trimmed(table: &Table) -> String {
    let text = table.to_string();
    let lines = text.lines().map(|line| line.strip_prefix(' ').unwrap_or(line).trim_end());
    lines.collect::<Vec<_>>().join("\n")
}

fn first_cell(row: &Value, names: &[&str]) -> Option<String> {
    names.iter().find_map(|name| {
        let value = if name.starts_with('/') { row.pointer(name) } else { row.get(name) };
        let value = value.filter(|value| !value.is_null())?;
        let Some(number) = value.as_i64() else { return Some(cell(value)) };
        let sign = if number < 0 { "-" } else { "" };
        Some(format!("{sign}{}", with_unit(name, number.unsigned_abs())))
    })
}

fn cell(value: &Value) -> String {
    match value {
        Value::String(text) => harmless(text),
        Value::Array(items) if items.iter().all(Value::is_string) => {
            items.iter().map(cell).collect::<Vec<_>>().join(", ")
        }
        other => harmless(&other.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    const COLUMNS: &[Column] =
        &[("id", &["intentId", "id"]), ("status", &["status"]), ("tags", &["tags"])];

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
    fn numbers_have_the_unit_of_their_field() {
        let cases = [
            ("free_bytes", 512_i64, "512 B"),
            ("free_bytes", 75_309_944_832, "70.1 GiB"),
            ("sync_us", 850, "850 us"),
            ("offset_us", -1_540, "-1.5 ms"),
            ("sync_us", 2_000_000, "2.0 s"),
            ("lag", 4_096, "4096"),
        ];
        for (field, number, expected) in cases {
            assert_eq!(first_cell(&json!({ field: number }), &[field]).unwrap(), expected);
        }
    }

    #[test]
    fn narrow_output_wraps_without_losing_text() {
        let rows = [json!({"id": 1, "status": "x".repeat(300)})];
        for shown in [narrow_table_of(&rows, COLUMNS), wrapped(&"xxx ".repeat(100))] {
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
