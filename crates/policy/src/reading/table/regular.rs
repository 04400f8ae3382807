//! Short tables that would pass for prose by their punctuation, and are known by their regularity:
//! below titles, with blanks after their separators, or as lines that each begin with an id.

use super::{is_id, is_mailbox, without_bullet};

/// Titles and dates precede a header, not whole paragraphs.
const TITLES_MAX: usize = 8;
/// Fewer rows below a header may be an address or a signature.
const ROWS_MIN: usize = 3;
/// Fewer lines with ids may be the quarters of a year.
const LINES_MIN: usize = 5;

/// A quick check that saves splitting prose: the last lines all have the separator.
pub(super) fn may_be_headed(text: &str, separator: char) -> bool {
    let lines = text.lines().rev().filter(|line| !line.trim().is_empty());
    lines.take(ROWS_MIN + 1).filter(|line| line.contains(separator)).count() > ROWS_MIN
}

/// A row of short names, and below it only rows of its width, in which a column holds data.
pub(super) fn is_headed(rows: &[Vec<&str>]) -> bool {
    let is_name = |cell: &&str| {
        let name = cell.trim();
        name.starts_with(char::is_alphabetic)
            && !name.ends_with(['.', '!', '?'])
            && name.split_whitespace().count() <= 3
    };
    let is_data = |cell: &str| is_id(cell) || is_mailbox(cell) || cell.parse::<f64>().is_ok();
    (0..rows.len().saturating_sub(ROWS_MIN).min(TITLES_MAX)).any(|at| {
        let (header, below) = (&rows[at], &rows[at + 1..]);
        header.len() > 1
            && header.iter().all(is_name)
            && below.iter().all(|row| row.len() == header.len())
            && (0..header.len()).any(|column| below.iter().all(|row| is_data(row[column].trim())))
    })
}

/// Lines that each begin with an id of one kind, `- c1: …` or `id=c1 …`, as that id and the rest.
pub(super) fn by_ids(text: &str) -> Option<Vec<Vec<&str>>> {
    let kind = |id: &str| id.replace(|sign: char| sign.is_ascii_digit(), "");
    let mut rows: Vec<Vec<&str>> = Vec::new();
    for line in text.lines().map(without_bullet).filter(|line| !line.is_empty()) {
        let (first, rest) = line.split_once(' ')?;
        let first = first.trim_end_matches([':', ',']);
        let named = first.strip_prefix("id=").filter(|id| is_id(id));
        // Versions, dates, times and amounts begin lines too.
        let is_bare =
            is_id(first) && first.starts_with(char::is_alphabetic) && !first.contains('.');
        let id = named.or(is_bare.then_some(first))?;
        if rows.last().is_some_and(|last| last[0] == id || is_bare && kind(last[0]) != kind(id)) {
            return None;
        }
        rows.push(vec![id, rest]);
    }
    (rows.len() >= LINES_MIN).then_some(rows)
}

#[cfg(test)]
mod tests {
    use crate::reading::table::rows;

    #[test]
    #[rustfmt::skip]
    fn regular_lines_are_rows_and_prose_is_not() {
        let cases = [
            ("id, name, phone\nc1, Ann Lee, \nc2, Bob, 5\nc3, \"Ray, Cy\", 5\n", Some(4)),
            ("name; amount\nAnn; 1.50\nBob; 2\nCy; 3", Some(4)),
            ("Leads of May,,\n,,\nname,city,zip\nAnn,Ulm,1\nBob,Ulm,2\nCy,Ulm,3\n", Some(5)),
            ("# Exported: today\n# By: Ann\nid,phone\nc1,\nc2,5\nc3,5\n", Some(6)),
            ("- c1: call\n- c2: call\n- c3: mail\n- c4: call\n- c5: call", Some(5)),
            ("id=1 a=b\nid=2 a=b\nid=3 a=b\nid=4 a=b\nid=5 a=b\n", Some(5)),
            ("Hello, Ann\nthanks, really\nsee you, soon\nbest, Bob", None),
            ("Ann Lee, Sales\nAcme, Inc.\nMain St 5, Ulm\nPhone, 555", None),
            ("Q1: up\nQ2: up\nQ3: down\nQ4: up", None),
            ("v1.1 a\nv1.2 b\nv1.3 c\nv1.4 d\nv1.5 e", None),
            ("2 eggs\n3 cups\n4 pears\n5 nuts\n6 figs", None),
        ];
        for (text, count) in cases {
            assert_eq!(rows(text).map(|rows| rows.len()), count, "{text:?}");
        }
        let spaced = rows("id, name\nc1, \"Ray, Cy\"\nc2, Ann\nc3, ").unwrap();
        assert_eq!(spaced[1..], [["c1", "Ray, Cy"], ["c2", "Ann"], ["c3", ""]]);
    }
}
