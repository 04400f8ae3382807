//! Rows of typed cells, printed as a table, as JSON, or as CSV that a spreadsheet opens.
//!
//! Invariant: no text in a CSV file is evaluated as a formula or spills into another row.

use std::io::{self, Write as _};

use jiff::Timestamp;
use jiff::tz::TimeZone;
use serde_json::{Map, Value};

use crate::failure::Failure;
use crate::layout::terminal_width;
use crate::output::{Output, json, line, table_of_texts};

/// Excel moves whatever exceeds 32,767 UTF-16 units in a cell to the next row.
const CELL_UNITS_MAX: usize = 32_000;
/// The longest cell of a table, and of a wide table. All rows are padded to the longest one.
const TABLE_CHARS_MAX: usize = 200;
const WIDE_CHARS_MAX: usize = 2_000;
/// Without this mark, Excel reads UTF-8 in the system's legacy encoding.
const BYTE_ORDER_MARK: &str = "\u{feff}";
/// The characters with which a formula can begin, including their full-width forms.
const FORMULA_STARTS: [char; 8] = ['=', '+', '-', '@', '＝', '＋', '－', '＠'];

/// One value in a row.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Cell {
    /// No value.
    Empty,
    /// Any text.
    Text(String),
    /// A whole number.
    Number(u64),
    /// An exact decimal number, which may be negative.
    Decimal(serde_json::Number),
    /// A point in time.
    Time(Timestamp),
}

impl From<String> for Cell {
    fn from(text: String) -> Self {
        Self::Text(text)
    }
}

impl From<&str> for Cell {
    fn from(text: &str) -> Self {
        Self::Text(text.to_owned())
    }
}

impl From<u64> for Cell {
    fn from(number: u64) -> Self {
        Self::Number(number)
    }
}

impl From<Timestamp> for Cell {
    fn from(time: Timestamp) -> Self {
        Self::Time(time)
    }
}

impl<T: Into<Cell>> From<Option<T>> for Cell {
    fn from(value: Option<T>) -> Self {
        value.map_or(Self::Empty, Into::into)
    }
}

/// Rows with `N` columns. CSV is printed as the rows arrive, and other formats at the end.
pub struct Sheet<const N: usize> {
    output: Output,
    zone: TimeZone,
    columns: [&'static str; N],
    /// How many of the columns a CSV file has.
    csv_columns: usize,
    rows: Vec<[Cell; N]>,
    csv: Option<csv::Writer<io::Stdout>>,
}

impl<const N: usize> Sheet<N> {
    /// An empty sheet whose times are shown in this zone.
    pub fn new(output: Output, zone: &TimeZone, columns: [&'static str; N]) -> Self {
        Self { output, zone: zone.clone(), columns, csv_columns: N, rows: Vec::new(), csv: None }
    }

    /// Limits CSV to the first columns, since its readers may find the time zone by its position.
    #[must_use]
    pub fn with_csv_columns(self, csv_columns: usize) -> Self {
        Self { csv_columns, ..self }
    }

    /// Adds a row.
    ///
    /// # Errors
    /// If standard output cannot be written.
    pub fn push(&mut self, row: [Cell; N]) -> Result<(), Failure> {
        if !self.output.is_csv() {
            self.rows.push(row);
            return Ok(());
        }
        let zone = self.zone.iana_name().unwrap_or("UTC").to_owned();
        let cells = row.iter().take(self.csv_columns);
        let cells: Vec<String> = cells.map(|cell| csv_cell(cell, &self.zone)).collect();
        self.csv()?.write_record(cells.iter().chain([&zone])).map_err(unwritten)
    }

    /// Prints what is not printed yet.
    ///
    /// # Errors
    /// If standard output cannot be written.
    pub fn finish(mut self) -> Result<(), Failure> {
        if self.output.is_csv() {
            return self.csv()?.flush().map_err(unwritten);
        }
        if self.output.is_json() {
            let object = |row: &[Cell; N]| {
                let names = self.columns.iter().map(|name| (*name).to_owned());
                let members = names.zip(row.iter().map(|cell| self.value(cell)));
                Value::Object(members.collect::<Map<_, _>>())
            };
            json(&self.rows.iter().map(object).collect());
        } else if self.rows.is_empty() {
            line("none");
        } else {
            line(&self.table(terminal_width(0)));
        }
        Ok(())
    }

    /// The rows so far as a table for people. Only wide output has the columns with ids.
    pub fn table(&self, width: Option<usize>) -> String {
        let is_shown = |name: &str| self.output.is_wide() || !name.ends_with("_id");
        let titles = self.columns.into_iter().filter(|name| is_shown(name));
        let chars_max = if self.output.is_wide() { WIDE_CHARS_MAX } else { TABLE_CHARS_MAX };
        let shortened = |text: String| match text.char_indices().nth(chars_max) {
            Some((end, _)) => with_omission(&text[..end], &text[end..]),
            None => text,
        };
        let rows = self.rows.iter().map(|row| {
            let cells = row.iter().zip(self.columns).filter(|(_, name)| is_shown(name));
            cells.map(|(cell, _)| self.text(cell).map(shortened)).collect()
        });
        table_of_texts(titles.map(|name| name.replace('_', " ")), rows, width)
    }

    /// Starts the file with its first row, so that a failed request prints nothing.
    fn csv(&mut self) -> Result<&mut csv::Writer<io::Stdout>, Failure> {
        let writer = match self.csv.take() {
            Some(writer) => writer,
            None => {
                let mut stdout = io::stdout();
                stdout.write_all(BYTE_ORDER_MARK.as_bytes()).map_err(unwritten)?;
                let mut writer =
                    csv::WriterBuilder::new().terminator(csv::Terminator::CRLF).from_writer(stdout);
                writer
                    .write_record(self.columns.iter().take(self.csv_columns).chain(&["time_zone"]))
                    .map_err(unwritten)?;
                writer
            }
        };
        Ok(self.csv.insert(writer))
    }

    fn value(&self, cell: &Cell) -> Value {
        match cell {
            Cell::Number(number) => (*number).into(),
            other => self.text(other).into(),
        }
    }

    fn text(&self, cell: &Cell) -> Option<String> {
        match cell {
            Cell::Empty => None,
            Cell::Text(text) => Some(text.clone()),
            Cell::Decimal(number) => Some(number.to_string()),
            Cell::Number(number) => Some(number.to_string()),
            Cell::Time(time) if self.zone == TimeZone::UTC => Some(format!("{time:.3}")),
            Cell::Time(time) => {
                Some(format!("{:.3}", time.display_with_offset(self.zone.to_offset(*time))))
            }
        }
    }
}

fn unwritten(error: impl std::fmt::Display) -> Failure {
    Failure::refused(format!("the output is incomplete: {error}"))
}

fn with_omission(shown: &str, omitted: &str) -> String {
    format!("{shown}… ({} more characters)", omitted.chars().count())
}

fn csv_cell(cell: &Cell, zone: &TimeZone) -> String {
    match cell {
        Cell::Empty => String::new(),
        Cell::Text(text) => inert(text),
        Cell::Number(number) => number.to_string(),
        Cell::Decimal(number) => number.to_string(),
        // Spreadsheets read a time with an offset as text, and hide the date of one with fractions.
        Cell::Time(time) => zone.to_datetime(*time).strftime("%Y-%m-%d %H:%M:%S").to_string(),
    }
}

/// Puts an apostrophe before whatever could start a formula, and shortens an overlong text.
///
/// Where the list separator is a semicolon, Excel also starts a cell after each semicolon and each
/// line break, whatever the quotes say.
fn inert(text: &str) -> String {
    let (mut safe, mut units, mut starts_cell) = (String::with_capacity(text.len()), 0, true);
    for (at, character) in text.char_indices() {
        if units >= CELL_UNITS_MAX {
            return with_omission(&safe, &text[at..]);
        }
        if starts_cell && FORMULA_STARTS.contains(&character) {
            safe.push('\'');
            units += 1;
        }
        starts_cell = matches!(character, ';' | '\t' | '\n' | '\r')
            || (starts_cell && (character == '"' || character.is_whitespace()));
        if types::name::is_unseen(character) && !character.is_whitespace() {
            let escaped = character.escape_unicode();
            units += escaped.len();
            safe.extend(escaped);
        } else {
            units += character.len_utf16();
            safe.push(character);
        }
    }
    safe
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_never_starts_a_formula() {
        let cases = [
            ("=1+1", "'=1+1"),
            ("+49 30 1234", "'+49 30 1234"),
            ("-2", "'-2"),
            ("@SUM(A1)", "'@SUM(A1)"),
            ("＝1", "'＝1"),
            ("  =1", "  '=1"),
            ("\t=1", "\t'=1"),
            ("a;=1", "a;'=1"),
            ("a;\"=1\"", "a;\"'=1\""),
            ("a\n=1", "a\n'=1"),
            ("a=1, b - 2, rita@example.com", "a=1, b - 2, rita@example.com"),
            ("Zoë\u{1b}[2J", "Zoë\\u{1b}[2J"),
        ];
        for (text, expected) in cases {
            assert_eq!(inert(text), expected, "{text:?}");
        }
    }

    #[test]
    fn a_long_text_stays_in_its_cell_and_says_what_is_missing() {
        let cell = inert(&"😀".repeat(20_000));
        assert!(cell.encode_utf16().count() <= 32_767);
        assert!(cell.ends_with("… (4000 more characters)"));
    }
}
