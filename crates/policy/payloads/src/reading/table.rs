//! Tables in text: separated values as spreadsheets write and people paste them, and lists of ids
//! or addresses.
//!
//! Every row is kept, also a title above the header and the header itself: they cannot be
//! distinguished from data, and one row too many holds while one too few allows. Prose is no table:
//! its lines differ in their separators, and spaces follow its commas.

/// Most tables use one of the first four.
const SEPARATORS: [char; 9] = ['\t', ';', '|', ',', '│', '\u{1}', '\u{1f}', '^', '~'];

/// Fewer rows are a table only if nothing indicates prose.
const ROWS_CERTAIN: usize = 20;

/// Rows with as many fields as the others, of ten.
const REGULAR_TENTHS: usize = 8;

/// The rows of a text that is a table of two or more columns.
pub(crate) fn rows(text: &str) -> Option<Vec<Vec<&str>>> {
    let (declared, text) = declared_separator(text);
    if !text.trim().contains(['\n', '\r']) {
        return None;
    }
    if let Some(separator) = declared {
        return Some(split(text, separator));
    }
    let mut best: Option<(usize, Vec<Vec<&str>>)> = None;
    for separator in SEPARATORS.into_iter().filter(|separator| text.contains(*separator)) {
        let table = split(text, separator);
        let (width, regular) = usual_width(&table);
        let is_headed = is_headed(&table);
        // A title, or the sign that something was cut off, may be the one that differs.
        let is_regular = is_headed
            || regular * 10 >= table.len() * REGULAR_TENTHS
            || regular >= 3 && regular + 1 == table.len();
        if width < 2 || !is_regular || table.len() < 2 {
            continue;
        }
        let is_sign =
            separator == ',' || separator == ';' && text.contains("; ") && !text.contains(" ;");
        if is_sign && !is_headed && table.len() < ROWS_CERTAIN && is_prose(&table) {
            continue;
        }
        if best.as_ref().is_none_or(|(most, _)| width > *most) {
            best = Some((width, table));
        }
    }
    best.map(|(_, rows)| without_frame(rows))
}

/// A row of short names, and below it only rows of its width, in which a column holds data.
fn is_headed(rows: &[Vec<&str>]) -> bool {
    // Titles and dates precede a header. Fewer rows below it may be an address or a signature.
    const TITLES_MAX: usize = 8;
    const ROWS_MIN: usize = 3;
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

/// `| 5 | 750 |` has nothing before the first separator and after the last. A blank after a
/// separator belongs to it.
fn without_frame(mut rows: Vec<Vec<&str>>) -> Vec<Vec<&str>> {
    for cell in rows.iter_mut().flat_map(|row| row.iter_mut().skip(1)) {
        *cell = cell.strip_prefix(' ').unwrap_or(cell);
    }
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

/// The rows of a text that says itself that it is a table: one column is enough.
pub(crate) fn declared_rows(text: &str) -> Vec<Vec<&str>> {
    let separator = || SEPARATORS[..4].iter().copied().max_by_key(|it| text.matches(*it).count());
    rows(text).unwrap_or_else(|| split(text, separator().unwrap_or(',')))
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

/// The number of fields that most rows have, and how many rows have it.
fn usual_width(rows: &[Vec<&str>]) -> (usize, usize) {
    let mut widths: Vec<usize> = rows.iter().map(Vec::len).collect();
    widths.sort_unstable();
    let same = widths.chunk_by(|one, other| one == other);
    same.map(|same| (same[0], same.len())).max_by_key(|(_, rows)| *rows).unwrap_or((0, 0))
}

/// Rows that are not blank. Quotes count where a field begins (`12" pipe` has none), and may hold
/// line breaks.
fn split(text: &str, separator: char) -> Vec<Vec<&str>> {
    let mut quotes = true;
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
                    return rows;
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

/// The ids or addresses that a text lists, and nothing else: two or more. A column may have a
/// header. Under a name of records (`is_named`), any few words are an item too.
pub(crate) fn listed(text: &str, is_named: bool) -> Option<Vec<&str>> {
    const SIGNS: [char; 10] = [',', ';', '\n', '\r', '|', '\t', '&', '、', '，', '،'];
    let is_item = |item: &str| {
        is_id(item) || is_mailbox(item) || is_named && item.split_whitespace().nth(4).is_none()
    };
    // Bullets, numbers such as `1.` and check boxes are no items.
    let is_word = |word: &&str| {
        word.contains(char::is_alphanumeric) && !word.ends_with(['.', ']']) && *word != "and"
            || word.len() > 4
    };
    let words = || text.split(SIGNS).flat_map(|part| part.split(' ')).filter(is_word);
    let is_one = |word: &str| is_mailbox(word) || is_named && (is_id(word) || word.contains('@'));
    let parts = text.split(SIGNS).map(|part| part.trim().trim_start_matches(['-', '*', '•', ' ']));
    let mut parts = parts.map(|part| part.trim_matches('"')).filter(|part| !part.is_empty());
    let items: Vec<&str> = if words().all(is_one) {
        words().collect()
    } else {
        let is_header = |first: &str| text.contains('\n') && !first.contains([' ', ':']);
        let first = parts.next().filter(|first| is_item(first) || is_header(first))?;
        let others = parts.map(|part| is_item(part).then_some(part));
        core::iter::once(Some(first)).chain(others).collect::<Option<_>>()?
    };
    (items.len() >= 2 && (is_named || !is_one_number(text))).then_some(items)
}

/// `1,847,000` and `52.52,13.40` are values and no lists.
fn is_one_number(text: &str) -> bool {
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
            ("id, name\nc1, Ann Lee\nc2, Bob\nc3, \"Ray, Cy\"\n", Some(4)),
            ("Hello, Ann\nthanks, really\nsee you, soon\nbest, Bob", None),
            ("id,note\n1,\"two\nlines\"\n2,\"a \"\"b\"\", c\"\n", Some(3)),
            (",id,phone\n0,c1,\n1,c2,\n", Some(3)),
            ("id,note\n1,\"we met at the fair, and she wants a demo\"\n", Some(2)),
            ("Hi Ann,\nthanks, see you soon", None),
            ("Hello team,\n\nplease call them, all of them.\n\nBest,\nBob", None),
            ("one line, no more", None),
            ("Ann: hello\nBob: hello\n", None),
            ("10:30:12 started\n10:30:15 ended\n", None),
            ("id,at\n1,2026-01-01T10:30:00Z\n2,2026-01-01T10:30:00Z\n", Some(3)),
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
            ("- a@x.example\n- b@x.example", Some(2)),
            ("+49301234567; +49301234568", Some(2)),
            ("1,847,000", None),
            ("52.52,13.40", None),
            ("vip, newsletter", None),
            ("Main Street 5, 10115 Berlin", None),
            ("ann@x.example", None),
        ];
        for (text, count) in cases {
            assert_eq!(listed(text, false).map(|list| list.len()), count, "{text:?}");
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
