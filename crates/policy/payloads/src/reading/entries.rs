//! The entries of a text that no parser has read: its longest table or list, in any format.
//!
//! Nothing here knows a format or a name. It finds what repeats: lines, paragraphs, items between
//! separators, addresses, and elements of markup. Prose and source code repeat too, but
//! not for long.

use std::collections::BTreeMap;

use crate::reading::table::{is_id, is_mailbox};

/// A table or list in a text is long if it has more entries than this.
pub(super) const SHORT_MAX: usize = 20;
/// An entry with more words is a sentence.
const ENTRY_WORDS_MAX: usize = 6;
/// Elements that are nested deeper count as children of the deepest one.
const ELEMENTS_DEPTH_MAX: usize = 64;
const SEPARATORS: [char; 14] =
    [',', ';', '|', '\t', '\'', '~', '&', '^', '、', '，', '،', '\u{1}', '\u{1e}', '\u{1f}'];

/// The longest table or list of a text.
pub(super) struct Entries {
    pub(super) count: usize,
    /// The text is that table and little else, so its entries may have fields.
    pub(super) is_table: bool,
}

impl Entries {
    /// `None` unless the text has a long table or list.
    pub(super) fn find(text: &str) -> Option<Self> {
        if text.len() <= 2 * SHORT_MAX || is_plain_prose(text) {
            return None;
        }
        Self::search(text)
    }

    fn search(text: &str) -> Option<Self> {
        // One pass rules out most texts: a long list repeats some byte between its entries.
        let mut occurrences = [0_usize; 256];
        text.bytes().for_each(|byte| occurrences[usize::from(byte)] += 1);
        let has_many = |bytes: &[u8]| {
            bytes.iter().map(|byte| occurrences[usize::from(*byte)]).sum::<usize>() >= SHORT_MAX
        };
        let (mut count, mut blocks, mut alike) = (0, 1, 0);
        if has_many(b"\n\r") {
            let text = text.replace("\r\n", "\n").replace('\r', "\n");
            (blocks, alike) = (text.split("\n\n").count(), paragraphs(&text));
            count = lines(&text).max(alike);
        }
        let repeats = |sign: &&char| has_many(&sign.encode_utf8(&mut [0; 4]).as_bytes()[..1]);
        let separators = SEPARATORS.iter().filter(repeats);
        count = separators.map(|sign| items(text, *sign)).fold(count, usize::max);
        if has_many(b"{(") {
            let between = ["},{", "}, {", "}{", "),(", "), ("];
            count = count.max(1 + between.iter().map(|it| text.matches(it).count()).sum::<usize>());
        }
        if has_many(b"0123456789") {
            let words = without_drawings(text).flat_map(str::split_whitespace);
            let joins = |word: &str| ["and", "or"].iter().any(|it| word.eq_ignore_ascii_case(it));
            count = count.max(longest_run(words.filter(|word| !joins(word)).map(is_id)));
        }
        if has_many(b"@") {
            let words = text.split(|sign: char| sign.is_whitespace() || ",;<>\"'()".contains(sign));
            count = count.max(words.filter(|word| is_mailbox(word)).count());
        }
        let elements = if has_many(b"<") { elements(text) } else { 0 };
        let is_table = elements == 0 && blocks <= alike + 2;
        Some(Self { count: count.max(elements), is_table }).filter(|it| it.count > SHORT_MAX)
    }
}

/// Whether a text has too few bytes other than letters and spaces to separate many entries.
fn is_plain_prose(text: &str) -> bool {
    let is_sign = |byte: &u8| u8::from(!byte.is_ascii_alphabetic() && *byte != b' ');
    let mut signs = 0;
    // The sum of a block fits into a byte, so its bytes are compared at once (SIMD).
    text.as_bytes().chunks(128).all(|block| {
        signs += usize::from(block.iter().map(is_sign).fold(0, u8::wrapping_add));
        signs < SHORT_MAX
    })
}

fn longest_run(continues: impl Iterator<Item = bool>) -> usize {
    let runs = continues.scan(0, |run, continues| {
        *run = if continues { *run + 1 } else { 0 };
        Some(*run)
    });
    runs.max().unwrap_or(0)
}

fn is_short(text: &str) -> bool {
    text.len() <= 128 && text.split_whitespace().nth(ENTRY_WORDS_MAX).is_none()
}

/// The lines of a text, without the coordinates of an SVG path.
fn without_drawings(text: &str) -> impl Iterator<Item = &str> {
    text.split_inclusive('\n').filter(|line| !(line.contains("<path ") && line.contains(" d=\"")))
}

/// The most lines in a row that have the same indentation, or the same length. A line that is
/// indented further belongs to the one above it.
fn lines(text: &str) -> usize {
    let is_patch = text.lines().any(|line| line.starts_with("@@"));
    let (mut runs, mut longest) = (Vec::<(usize, usize)>::new(), 0);
    for line in text.lines() {
        let line = line.strip_prefix(['+', '-', ' ']).filter(|_| is_patch).unwrap_or(line);
        let body = line.trim_start();
        let indent = line.len() - body.len();
        while runs.last().is_some_and(|(open, _)| *open > indent || body.is_empty()) {
            runs.pop();
        }
        if body.is_empty() || body.starts_with(['<', '}', ')', ']']) {
            continue;
        }
        match runs.last_mut() {
            Some((open, run)) if *open == indent => *run += 1,
            _ => runs.push((indent, 1)),
        }
        longest = longest.max(runs[runs.len() - 1].1);
    }
    let widths = || text.lines().map(|line| line.chars().count());
    let aligned = widths().zip(widths().skip(1)).map(|(one, next)| one == next && one > 0);
    longest.max(1 + longest_run(aligned))
}

/// The most paragraphs in a row that begin with the same word, or that are a few words each.
fn paragraphs(text: &str) -> usize {
    let start = |paragraph: &str| {
        let first = paragraph.lines().next().unwrap_or_default().trim_end();
        let is_code = first.ends_with(['{', ')', '(']) || first.starts_with(['#', '@', '/', '<']);
        if is_code || first.ends_with("):") {
            return None;
        }
        let is_entry = first == paragraph && is_short(first) && !first.ends_with(['.', '。', ':']);
        let word = first.split_whitespace().next().filter(|_| !is_entry).unwrap_or_default();
        Some(word.replace(|sign: char| sign.is_ascii_digit(), ""))
    };
    let mut before = None;
    let all = text.split("\n\n").map(str::trim).filter(|paragraph| !paragraph.is_empty());
    1 + longest_run(all.map(start).map(|start| {
        let is_alike = start.is_some() && start == before;
        before = start;
        is_alike
    }))
}

/// The most short items in a row between one kind of separator. Only a list with commas continues
/// on the next line, because the other signs also end the statements of a program.
fn items(text: &str, separator: char) -> usize {
    let pieces = without_drawings(text).flat_map(|line| {
        let ends = separator != ',' || !line.trim_end().ends_with(',');
        let pieces = line.split(separator).filter(|piece| piece.contains(char::is_alphanumeric));
        pieces.map(|piece| is_short(piece) && !piece.contains('。')).chain(ends.then_some(false))
    });
    longest_run(pieces)
}

/// The most children of one element that have the same name. Cells and paragraphs are no entries.
fn elements(text: &str) -> usize {
    /// HTML lets these go without an end tag, so they never have children here.
    const FLAT: [&str; 12] =
        ["br", "dd", "dt", "hr", "img", "li", "link", "meta", "option", "p", "td", "tr"];
    let (mut open, mut longest) = (vec![(String::new(), BTreeMap::<String, usize>::new())], 0);
    for piece in text.split('<').skip(1) {
        let (tag, after) = piece.split_once('>').unwrap_or((piece, ""));
        let name = tag.trim_start_matches('/').split([' ', '/', '\n', '\t', '\r']).next();
        let name = name.unwrap_or_default().to_ascii_lowercase();
        if !name.starts_with(char::is_alphabetic) || name == "td" || name == "th" {
            continue;
        }
        if tag.starts_with('/') {
            let end = open.iter().rposition(|(known, _)| *known == name);
            open.truncate(end.unwrap_or(open.len()));
            continue;
        }
        let depth = open.len();
        let children = &mut open[depth - 1].1;
        let is_paragraph = (name == "p" || name == "br") && !is_short(after);
        if !is_paragraph && children.len() < 1_000 {
            let count = children.entry(name.clone()).or_default();
            *count += 1;
            longest = longest.max(*count);
        }
        longest = longest.max(children.len().saturating_sub(SHORT_MAX));
        if !tag.ends_with('/') && !FLAT.contains(&name.as_str()) && depth < ELEMENTS_DEPTH_MAX {
            open.push((name, BTreeMap::new()));
        }
    }
    longest
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn plain_prose_has_no_entries(
            word in "[a-zA-Z ]{2,12}",
            sign in "[,;|\t'~&^、，،\n\r{(0-9@<]|\\},\\{|<li>",
            count in 15..25_usize,
        ) {
            let text = vec![word; count + 1].join(&sign);
            prop_assert!(!is_plain_prose(&text) || Entries::search(&text).is_none());
        }
    }
}
