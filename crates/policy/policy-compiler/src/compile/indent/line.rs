//! Lines of a document without their indentation: what each begins with, and what it leaves open.

/// One line that says something, with the lines that continue its brackets.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Line<'s> {
    /// Its place in the source, from 0.
    pub(super) at: usize,
    /// What it is indented with.
    pub(super) indent: &'s str,
    /// It is an entry of a list.
    pub(super) is_entry: bool,
    /// Bytes of its indentation and its dash.
    pub(super) skipped: usize,
    pub(super) content: Content<'s>,
    /// How many lines after it belong to its brackets.
    pub(super) continued: usize,
}

/// What a line says.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Content<'s> {
    /// `key:` or `key: value`.
    Key(&'s str, Value<'s>),
    /// A text of its own.
    Word(&'s str),
    /// `{key: …}`, by its first key.
    Braces(&'s str),
}

/// What follows a key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Value<'s> {
    /// Nothing: what belongs to the key follows.
    Below,
    /// One text or number.
    Word(&'s str),
    /// A mapping or a list in brackets.
    Brackets,
}

impl Line<'_> {
    /// Characters before the dash, or before the text where there is none.
    pub(super) fn column(&self) -> usize {
        self.indent.chars().count()
    }

    /// Characters before the text; a dash and its space count two.
    pub(super) fn text_column(&self) -> usize {
        self.column() + if self.is_entry { 2 } else { 0 }
    }

    /// The text by which messages call it.
    pub(super) fn name(&self) -> &str {
        match self.content {
            Content::Key(name, _) | Content::Word(name) | Content::Braces(name) => name,
        }
    }
}

/// Whitespace that editors, web pages and chats indent with; YAML accepts spaces alone.
pub(super) fn is_blank(character: char) -> bool {
    character.is_whitespace() || matches!(character, '\u{200b}' | '\u{feff}')
}

/// The lines that say something. `None` if one cannot be read by itself, such as text over several
/// lines.
pub(super) fn lines(source: &str) -> Option<Vec<Line<'_>>> {
    let mut found = Vec::new();
    let mut rows = source.lines().enumerate();
    while let Some((at, row)) = rows.next() {
        let text = row.trim_start_matches(is_blank);
        if text.is_empty() || text.starts_with('#') || (row.trim_end() == "---" && found.is_empty())
        {
            continue;
        }
        let indent = &row[..row.len() - text.len()];
        let entry = text.strip_prefix('-').filter(|rest| rest.starts_with(is_blank));
        let said = entry.map_or(text, |rest| rest.trim_start_matches(is_blank));
        let mut open = 0;
        let first = shape(said, &mut open)?;
        let mut continued = 0;
        while open > 0 {
            shape(rows.next()?.1, &mut open)?;
            continued += 1;
        }
        let content = content(&said[..first])?;
        let (is_entry, skipped) = (entry.is_some(), row.len() - said.len());
        found.push(Line { at, indent, is_entry, skipped, content, continued });
    }
    Some(found)
}

/// How far the text goes before its comment, while brackets are counted. `None` for a quote that
/// is not closed in its line and for brackets that close nothing.
fn shape(text: &str, open: &mut usize) -> Option<usize> {
    let mut quote = None;
    let mut before = ' ';
    let mut escaped = false;
    for (at, character) in text.char_indices() {
        let begins = is_blank(before) || matches!(before, '[' | '{' | ',' | ':');
        match (quote, character) {
            (Some('"'), '\\') if !escaped => {
                escaped = true;
                continue;
            }
            (Some(mark), _) if mark == character && !escaped => quote = None,
            (Some(_), _) => {}
            (None, '"' | '\'') if begins => quote = Some(character),
            (None, '#') if is_blank(before) => return Some(at),
            // Inside plain text brackets are letters, but not where brackets are open.
            (None, '[' | '{') if begins || *open > 0 => *open += 1,
            (None, ']' | '}') if *open > 0 => *open -= 1,
            _ => {}
        }
        escaped = false;
        before = character;
    }
    quote.is_none().then_some(text.len())
}

/// What a text without its comment says. `None` for what this does not read: text in blocks, and
/// lists inside lists.
fn content(text: &str) -> Option<Content<'_>> {
    let text = text.trim_end_matches(is_blank);
    if let Some(inside) = text.strip_prefix('{') {
        let (key, _) = key_of(inside.trim_start_matches(is_blank))?;
        return Some(Content::Braces(key));
    }
    let Some((key, value)) = key_of(text) else {
        let unread = ["- ", "[", "&", "*", "!", "|", ">", "?", "%", "@", "`"];
        let readable = !unread.iter().any(|start| text.starts_with(start));
        return readable.then(|| Content::Word(unquoted(text)));
    };
    let value = value.trim_start_matches(is_blank);
    Some(Content::Key(
        key,
        match value.chars().next() {
            None => Value::Below,
            Some('{' | '[') => Value::Brackets,
            Some('|' | '>' | '&' | '!') => return None,
            Some(_) => Value::Word(unquoted(value)),
        },
    ))
}

/// A key and what follows its colon.
fn key_of(text: &str) -> Option<(&str, &str)> {
    let quoted = text.chars().next().filter(|first| matches!(first, '"' | '\''));
    if let Some(quote) = quoted {
        let (key, rest) = text[1..].split_once(quote)?;
        return Some((key, rest.trim_start_matches(is_blank).strip_prefix(':')?));
    }
    let ends = |(at, _): &(usize, &str)| text[at + 1..].chars().next().is_none_or(is_blank);
    let (at, _) = text.match_indices(':').find(ends)?;
    Some((text[..at].trim_end_matches(is_blank), &text[at + 1..]))
}

fn unquoted(text: &str) -> &str {
    let inside = |quote| text.strip_prefix(quote).and_then(|text| text.strip_suffix(quote));
    inside('"').or_else(|| inside('\'')).unwrap_or(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_is_read_without_its_indentation() {
        let cases = [
            ("gates:", false, Content::Key("gates", Value::Below)),
            ("  - name: x # note", true, Content::Key("name", Value::Word("x"))),
            ("\u{a0}\u{a0}key: 'a: b'", false, Content::Key("key", Value::Word("a: b"))),
            ("idempotency_key: # note", false, Content::Key("idempotency_key", Value::Below)),
            ("- \"{{*}}\"", true, Content::Word("{{*}}")),
            ("- {path: a}", true, Content::Braces("path")),
            ("\"crm.*\":", false, Content::Key("crm.*", Value::Below)),
            ("fields: [a, b]\r", false, Content::Key("fields", Value::Brackets)),
            ("- http://a:80", true, Content::Word("http://a:80")),
        ];
        for (text, is_entry, content) in cases {
            let found = lines(text).unwrap();
            assert_eq!((found[0].is_entry, found[0].content), (is_entry, content), "{text:?}");
        }
    }

    #[test]
    fn brackets_go_on_and_texts_over_lines_are_not_read() {
        let found = lines("a: [b, # one [\n  'c]',\n]\n\n# note\nd: 1\n").unwrap();
        let places: Vec<_> = found.iter().map(|line| (line.at, line.continued)).collect();
        assert_eq!(places, [(0, 2), (5, 0)]);
        for text in ["notes: |\n  a\n", "a: 'b\n  c'\n", "a: [b\n", "- - a\n- [a]\n"] {
            let found = lines(text);
            assert!(found.is_none(), "{text:?}: {found:?}");
        }
    }
}
