//! Tables in text: separated values as spreadsheets write and people paste them, and lists of ids
//! or addresses.
//!
//! Every row is kept, also a title above the header and the header itself: they cannot be
//! distinguished from data, and one row too many holds while one too few allows. Prose is no table:
//! its lines differ in their separators, and spaces follow its commas.

mod regular;

use crate::reading::names::Name;

/// Most lists of addresses and cells use one of these; a table may use any. The last one occurs in
/// times, addresses and speech, too.
const SEPARATORS: [char; 10] = ['\t', ';', '|', ',', '│', '\u{1f}', '^', '~', '§', ':'];

/// Fewer rows are a table only if nothing indicates prose.
const ROWS_CERTAIN: usize = 20;

/// Fewer lines with wide gaps are a letterhead or a signature.
const PRINTED_MIN: usize = 4;

/// Rows with as many fields as the others, of ten.
const REGULAR_TENTHS: usize = 8;

/// The rows of a text that is a table of two or more columns.
pub(crate) fn rows(text: &str) -> Option<Vec<Vec<&str>>> {
    let (declared, text) = declared_separator(text);
    if !text.trim().contains(['\n', '\r']) {
        return None;
    }
    if let Some(separator) = declared {
        return Some(split(text, separator).rows);
    }
    let mut best: Option<(usize, Vec<Vec<&str>>)> = None;
    let lines = text.bytes().filter(|byte| *byte == b'\n').count() + 1;
    for separator in SEPARATORS {
        let is_speech = match separator {
            ',' | ';' => {
                lines < ROWS_CERTAIN
                    && is_speech(text, separator)
                    && !regular::may_be_headed(text, separator)
            }
            ':' => best.is_some() || text.matches(':').take(2 * lines).count() < lines,
            _ => false,
        };
        if is_speech || !text.contains(separator) {
            continue;
        }
        let table = split(text, separator);
        let (width, regular) = table.usual_width();
        let is_headed = separator != ':' && regular::is_headed(&table.rows);
        // A title, or the sign that something was cut off, may be the one that differs. Where
        // cells have commas without quotes, each line still begins with its id.
        let is_regular = is_headed
            || begin_with_ids(&table.rows)
            || regular * 10 >= table.rows.len() * REGULAR_TENTHS
            || regular >= 3 && regular + 1 == table.rows.len();
        if width < 2 || !is_regular || table.rows.len() < 2 {
            continue;
        }
        if separator == ':' && (width < 3 || table.rows.iter().all(|row| begins_with_time(row))) {
            continue;
        }
        let is_sign =
            separator == ',' || separator == ';' && text.contains("; ") && !text.contains(" ;");
        if is_sign && !is_headed && table.rows.len() < ROWS_CERTAIN && is_prose(&table.rows) {
            continue;
        }
        if best.as_ref().is_none_or(|(most, _)| width > *most) {
            best = Some((width, table.rows));
        }
    }
    let best = best.map(|(_, rows)| without_blanks(without_frame(rows)));
    best.or_else(|| printed(text)).or_else(|| regular::by_ids(text))
}

/// A blank after a separator belongs to it.
fn without_blanks(mut rows: Vec<Vec<&str>>) -> Vec<Vec<&str>> {
    rows.iter_mut().flat_map(|row| row.iter_mut().skip(1)).for_each(|cell| {
        *cell = cell.strip_prefix(' ').unwrap_or(cell);
    });
    rows
}

/// `| 5 | 750 |` has nothing before the first separator and after the last.
fn without_frame(mut rows: Vec<Vec<&str>>) -> Vec<Vec<&str>> {
    let is_framed = |row: &Vec<&str>| {
        let ends = [row.first(), row.last()];
        row.len() > 2 && ends.iter().all(|end| end.is_some_and(|end| end.trim().is_empty()))
    };
    if rows.iter().filter(|row| row.len() > 1).all(is_framed) {
        for row in rows.iter_mut().filter(|row| row.len() > 2) {
            row.pop();
            row.remove(0);
        }
    }
    rows
}

/// The rows of tables between paragraphs, if they have addresses or a column of ids.
pub(crate) fn within(text: &str) -> Option<Vec<Vec<&str>>> {
    let mut found = Vec::new();
    for paragraph in text.split("\n\n").filter(|paragraph| paragraph.lines().nth(2).is_some()) {
        let Some(rows) = rows(paragraph) else { continue };
        let cells = || rows.first().into_iter().flatten();
        let has_ids = cells().any(|name| {
            let name = Name::of(name.trim());
            name.is_any_id() || name.is_in(&["email", "mail"])
        });
        let has_address = |row: &&Vec<&str>| row.iter().any(|cell| is_mailbox(cell.trim()));
        if has_ids || 2 * rows.iter().filter(has_address).count() > rows.len() {
            found.extend(rows);
        }
    }
    (!found.is_empty()).then_some(found)
}

/// Nearly all rows of a longer table do.
fn begin_with_ids(rows: &[Vec<&str>]) -> bool {
    let begins = |row: &&Vec<&str>| {
        row.len() > 1 && row.first().is_some_and(|cell| is_id(cell) || is_mailbox(cell))
    };
    rows.len() >= ROWS_CERTAIN && 10 * rows.iter().filter(begins).count() >= 9 * rows.len()
}

/// `10:30:12 started`, cut at its colons.
fn begins_with_time(row: &[&str]) -> bool {
    let digits = |text: &str| text.len() == 2 && text.bytes().all(|byte| byte.is_ascii_digit());
    let ends = |text: &str| text.len() >= 2 && text.get(text.len() - 2..).is_some_and(digits);
    row.len() > 1 && ends(row[0]) && digits(row[1])
}

/// Rows of a table as programs print it: columns are aligned, two spaces apart or more.
fn printed(text: &str) -> Option<Vec<Vec<&str>>> {
    if !text.as_bytes().windows(2).any(|pair| pair == b"  ") {
        return None;
    }
    let mut rows: Vec<Vec<&str>> = Vec::new();
    for line in text.lines() {
        let cells = line.split("  ").map(str::trim).filter(|cell| !cell.is_empty());
        rows.push(cells.collect());
    }
    rows.retain(|row| !row.is_empty());
    let table = Table { rows };
    let (width, regular) = table.usual_width();
    // The header has no name for the number of a row, and a last line may count them.
    let is_regular =
        regular * 10 >= table.rows.len() * REGULAR_TENTHS || regular + 2 >= table.rows.len();
    let is_table = width >= 2 && regular >= PRINTED_MIN && is_regular && !is_prose(&table.rows);
    is_table.then_some(table.rows)
}

/// The rows of a text that says itself that it is a table: one column is enough.
pub(crate) fn declared_rows(text: &str) -> Vec<Vec<&str>> {
    rows(text).unwrap_or_else(|| {
        let often = |separator: &char| text.matches(*separator).count();
        let separator = SEPARATORS[..4].iter().copied().max_by_key(often);
        split(text, separator.unwrap_or(',')).rows
    })
}

/// Spreadsheets may write `sep=;` above everything.
fn declared_separator(text: &str) -> (Option<char>, &str) {
    let body = text.trim_start_matches(crate::reading::encoded::is_blank);
    let declared = body.get(..4).filter(|head| head.eq_ignore_ascii_case("sep=")).and_then(|_| {
        let separator = body[4..].chars().next()?;
        let rest = &body[4 + separator.len_utf8()..];
        rest.starts_with(['\r', '\n']).then_some((separator, rest))
    });
    declared.map_or((None, text), |(separator, rest)| (Some(separator), rest))
}

struct Table<'t> {
    rows: Vec<Vec<&'t str>>,
}

impl Table<'_> {
    /// The number of fields that most rows have, and how many rows have it.
    fn usual_width(&self) -> (usize, usize) {
        let mut widths: Vec<usize> = self.rows.iter().map(Vec::len).collect();
        widths.sort_unstable();
        let same = widths.chunk_by(|one, other| one == other);
        same.map(|same| (same[0], same.len())).max_by_key(|(_, rows)| *rows).unwrap_or((0, 0))
    }
}

/// Rows that are not blank. Quotes count where a field begins (`12" pipe` has none), may hold
/// line breaks, and are plain characters where a quoted field would swallow rows.
fn split(text: &str, separator: char) -> Table<'_> {
    let quoted = split_quoted(text, separator, true);
    let width = quoted.usual_width().0;
    let swallows = |field: &&str| {
        let inner = field.trim_matches(['\r', '\n']);
        inner.contains(['\n', '\r'])
            && inner.lines().skip(1).any(|line| line.split(separator).count() >= width.max(2))
    };
    if quoted.rows.iter().flatten().any(swallows) {
        return split_quoted(text, separator, false);
    }
    quoted
}

fn split_quoted(text: &str, separator: char, mut quotes: bool) -> Table<'_> {
    let mut rows = Vec::new();
    let mut row = Vec::new();
    let mut rest = text;
    loop {
        if quotes && !row.is_empty() && rest.starts_with(" \"") {
            rest = &rest[1..];
        }
        let quoted = if quotes && rest.starts_with('"') {
            let end = quoted_end(&rest[1..], separator);
            // Without an end once, there is none further on either.
            quotes = end.is_some();
            end.map(|end| (&rest[1..=end], &rest[end + 2..]))
        } else {
            None
        };
        let (field, after) = quoted.unwrap_or_else(|| {
            let end = rest.find([separator, '\n', '\r']).unwrap_or(rest.len());
            (&rest[..end], &rest[end..])
        });
        row.push(field);
        let mut signs = after.chars();
        match signs.next() {
            Some(next) if next == separator => rest = signs.as_str(),
            next => {
                if row.iter().any(|field| !is_rule(field)) {
                    rows.push(core::mem::take(&mut row));
                }
                row.clear();
                if next.is_none() {
                    return Table { rows };
                }
                rest = signs.as_str();
            }
        }
    }
}

/// Nothing, or lines between the rows of a table that is drawn.
fn is_rule(field: &str) -> bool {
    let is_line = |sign| matches!(sign, '-' | ':' | '=' | '+' | '\u{2500}'..='\u{257f}');
    field.chars().all(|sign| crate::reading::encoded::is_blank(sign) || is_line(sign))
}

/// The position of the quote that ends a field: before a separator, a line break or the end.
fn quoted_end(text: &str, separator: char) -> Option<usize> {
    let mut at = 0;
    while let Some(step) = text[at..].find('"') {
        at += step;
        let after = &text[at + 1..];
        if after.starts_with('"') {
            at += 2;
            continue;
        }
        if after.is_empty() || after.starts_with([separator, '\n', '\r']) {
            return Some(at);
        }
        at += 1;
    }
    None
}

/// Most of these separators precede a space: a quick check that saves splitting prose.
fn is_speech(text: &str, sign: char) -> bool {
    let bytes = text.as_bytes();
    let (mut all, mut spaced) = (0, 0);
    for (at, byte) in bytes.iter().enumerate() {
        if char::from(*byte) == sign {
            all += 1;
            spaced += usize::from(bytes.get(at + 1) == Some(&b' '));
        }
    }
    2 * spaced > all && !text.contains('"')
}

/// Blanks follow its commas, or its first line ends with one, as a greeting does.
fn is_prose(rows: &[Vec<&str>]) -> bool {
    let cells = || rows.iter().flat_map(|row| row.iter().skip(1));
    let spaced = cells().filter(|cell| cell.starts_with([' ', '\u{a0}'])).count();
    let greets = rows.first().is_some_and(|row| row.iter().any(|cell| cell.trim().is_empty()));
    let long = rows.iter().flatten().filter(|cell| cell.split_whitespace().count() > 6).count();
    2 * spaced > cells().count() || (greets || 4 * long > rows.len()) && !has_header(rows)
}

/// The first row with a separator has short names, of which some may be blank: `,id,note`.
fn has_header(rows: &[Vec<&str>]) -> bool {
    let is_name = |cell: &&str| {
        !cell.starts_with([' ', '\u{a0}'])
            && !cell.ends_with(['.', '!', '?'])
            && cell.split_whitespace().count() <= 3
    };
    let header = rows.iter().find(|row| row.len() > 1);
    header
        .is_some_and(|row| row.iter().all(is_name) && row[1..].iter().any(|cell| !cell.is_empty()))
}

/// What a text lists whose member is named after records: ids, addresses or names, two or more.
pub(crate) fn listed_by_name(text: &str) -> Option<Vec<&str>> {
    let is_item = |item: &&str| item.len() <= 128 && item.split_whitespace().count() <= 4;
    let items: Vec<&str> = items(text, &SIGNS).collect();
    if items.len() < 2 {
        let words = || text.split_whitespace();
        // `@ann @bob` and `<@U01AAA> <@U01BBB>` call people.
        let is_call = |word: &str| word.starts_with('@') || word.starts_with("<@");
        let are_ids = words().all(|word| is_id(word) || is_mailbox(word) || is_call(word));
        return (words().nth(1).is_some() && are_ids).then(|| words().collect());
    }
    items.iter().all(is_item).then_some(items)
}

const SIGNS: [char; 10] = [',', ';', '\n', '\r', '|', '\t', '&', '、', '，', '،'];

/// The items of a list in words: `c1, c2 and c3`, each without its bullet.
pub(super) fn items<'t>(text: &'t str, signs: &'t [char]) -> impl Iterator<Item = &'t str> {
    let parts = text.split(signs).flat_map(|part| part.split(" and ")).map(without_bullet);
    let items = parts.map(|item| item.strip_prefix("and ").unwrap_or(item));
    items.filter(|item| !item.is_empty())
}

/// `- `, `* ` and `1. ` before an item.
pub(super) fn without_bullet(item: &str) -> &str {
    let item = item.trim();
    let number = item.trim_start_matches(|sign: char| sign.is_ascii_digit());
    let is_numbered = number.len() < item.len();
    let rest = if is_numbered {
        number.strip_prefix(['.', ')'])
    } else {
        item.strip_prefix(['-', '*', '•'])
    };
    let item = rest.and_then(|rest| rest.strip_prefix(' ')).map_or(item, str::trim);
    item.strip_prefix("[ ] ").or_else(|| item.strip_prefix("[x] ")).unwrap_or(item)
}

/// The ids or addresses that a text lists, and nothing else besides: two or more.
pub(crate) fn listed(text: &str) -> Option<Vec<&str>> {
    if is_one_number(text) {
        return None;
    }
    // `a@x.example / b@x.example`
    let words = || text.split([' ', '/', '\n', ',', ';']).filter(|word| !word.is_empty());
    if text.contains('@') && words().nth(1).is_some() && words().all(is_mailbox) {
        return Some(words().collect());
    }
    let parts = text.split(SIGNS).map(without_bullet);
    let parts = parts.filter(|part| !part.is_empty());
    let mut found = Vec::new();
    for part in parts {
        if !is_id(part) && !is_mailbox(part) {
            // A column has a header.
            if found.is_empty() && text.contains('\n') && is_word(part) {
                found.push(part);
                continue;
            }
            return None;
        }
        found.push(part);
    }
    (found.len() >= 2).then_some(found)
}

/// `1,847,000` and `52.52,13.40` are values and no lists.
pub(super) fn is_one_number(text: &str) -> bool {
    let parts: Vec<&str> = text.trim().split(',').map(str::trim).take(4).collect();
    let digits = |part: &str| !part.is_empty() && part.bytes().all(|byte| byte.is_ascii_digit());
    let grouped = parts[0].len() <= 3 && parts[1..].iter().all(|part| part.len() == 3);
    let is_decimal = |part: &&str| part.contains('.') && part.parse::<f64>().is_ok();
    // `900,00`
    if parts.len() == 2 && parts.iter().all(|part| digits(part)) && parts[1].len() <= 2 {
        return true;
    }
    (parts.iter().all(|part| digits(part)) && grouped) || parts.iter().all(is_decimal)
}

fn is_word(text: &str) -> bool {
    text.chars().all(|character| character.is_alphanumeric() || matches!(character, '_' | '-'))
}

/// `ann@x.example` or `Ann <ann@x.example>`.
pub(crate) fn is_mailbox(text: &str) -> bool {
    let within = |open: char, close: char| text.strip_suffix(close)?.rsplit_once(open);
    let address = match within('<', '>').or_else(|| within('(', ')')) {
        Some((_, address)) => address,
        None => text,
    };
    let Some((name, domain)) = address.split_once('@') else {
        return false;
    };
    let plain = |part: &str| !part.is_empty() && !part.contains([' ', '@', ',', ';', '<', '\n']);
    plain(name) && plain(domain)
}

/// `+49 30 123 45 67`, `(030) 1234567`
pub(crate) fn is_phone(text: &str) -> bool {
    let digits = text.bytes().filter(u8::is_ascii_digit).count();
    (7..=15).contains(&digits)
        && text.bytes().all(|byte| byte.is_ascii_digit() || b" +-/().".contains(&byte))
}

/// `Ann Lee`: a few words that begin with a capital letter.
pub(crate) fn is_person(text: &str) -> bool {
    let is_name = |word: &str| {
        word.starts_with(char::is_uppercase)
            && word.chars().all(|sign| sign.is_alphabetic() || matches!(sign, '-' | '\'' | '.'))
    };
    (2..=4).contains(&text.split(' ').count()) && text.split(' ').all(is_name)
}

/// One word with a digit in it, made as ids, phone numbers and links are.
pub(crate) fn is_id(text: &str) -> bool {
    let fits = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.+:/#@()".contains(&byte);
    let is_fraction = || text.contains('.') && text.parse::<f64>().is_ok();
    text.len() <= 128
        && text.bytes().any(|byte| byte.is_ascii_digit())
        && text.bytes().all(fits)
        && !is_fraction()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[rustfmt::skip]
    fn rows_are_found_as_people_save_them() {
        let cases = [
            ("id,phone\r\nc1,\r\nc2,5\r\n", Some(3)),
            ("id;phone\nc1;\nc2;\nc3;", Some(4)),
            ("id\tphone\nc1\t\n", Some(2)),
            ("id|phone\nc1|5\n", Some(2)),
            ("sep=;\r\nid;phone\r\nc1;5\r\n", Some(2)),
            ("Leads of May\n\nid,phone\nc1,5\nc2,5\nc3,5\nc4,5\nc5,5\n,,\n", Some(7)),
            ("id;size\n1;12\" pipe\n2;x\n3;x\n4;9\" pipe\n", Some(5)),
            ("id;size\n1;\"12 pipe\n2;x\n3;x\n4;\"9 pipe\n", Some(5)),
            ("id,note\n1,\"two\nlines\"\n2,\"a \"\"b\"\", c\"\n", Some(3)),
            (",id,phone\n0,c1,\n1,c2,\n", Some(3)),
            ("id,note\n1,\"we met at the fair, and she wants a demo\"\n", Some(2)),
            ("Hi Ann,\nthanks, see you soon", None),
            ("Hello team,\n\nplease call them, all of them.\n\nBest,\nBob", None),
            ("one line, no more", None),
            ("1::Ann::5\n2::Bob::5\n", Some(2)),
            ("Ann: hello\nBob: hello\n", None),
            ("10:30:12 started\n10:30:15 ended\n", None),
            ("id,at\n1,2026-01-01T10:30:00Z\n2,2026-01-01T10:30:00Z\n", Some(3)),
            ("    id  phone\n0   c1   None\n1   c2   None\n2   c3   None\n3   c4   No\n", Some(5)),
            ("Hello Ann.  Thank you.\nWe call.  On Monday.\n", None),
            ("a\nb", None),
        ];
        for (text, count) in cases {
            assert_eq!(rows(text).map(|rows| rows.len()), count, "{text:?}");
        }
    }

    #[test]
    fn a_table_that_is_declared_may_have_one_column() {
        let cases = [("", 0), ("a,b", 1), ("a\n\n \nb\n", 2), ("a,\"two\nlines\"\nb", 2)];
        for (text, count) in cases {
            assert_eq!(declared_rows(text).len(), count, "{text:?}");
        }
        assert_eq!(declared_rows("a,\"broken\nb\nc").len(), 3);
    }

    #[test]
    fn lists_of_ids_and_addresses_are_no_prose_and_no_numbers() {
        let cases = [
            ("a@x.example, Bob <b@x.example>;c@x.example", Some(3)),
            ("email\na@x.example\nb@x.example", Some(3)),
            ("c1,c2,c3", Some(3)),
            ("a@x.example / b@x.example", Some(2)),
            ("- [ ] a@x.example\n- [x] b@x.example", Some(2)),
            ("+49301234567; +49301234568", Some(2)),
            ("1,847,000", None),
            ("52.52,13.40", None),
            ("vip, newsletter", None),
            ("Main Street 5, 10115 Berlin", None),
            ("ann@x.example", None),
        ];
        for (text, count) in cases {
            assert_eq!(listed(text).map(|list| list.len()), count, "{text:?}");
        }
    }

    /// Unclosed quotes, and separators without lines.
    #[test]
    fn hostile_text_is_split_in_linear_time() {
        assert!(rows(&"\",\n".repeat(300_000)).is_some());
        assert!(rows(&",".repeat(2_000_000)).is_none());
        assert!(rows(&"\"a\n".repeat(300_000)).is_none());
    }
}
