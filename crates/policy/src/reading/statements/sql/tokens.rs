//! Splits SQL into tokens, in one pass.
//!
//! Invariant: text that one database takes for a string, a name or a comment and another for code
//! is an error. Otherwise a statement could hide in it.

use std::fmt;

use types::limits::SQL_TOKEN_NAME_BYTES_MAX;

/// Why SQL was not parsed. It has nothing of the text, which may be sensitive.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct SqlError {
    pub(super) what: &'static str,
    pub(super) offset: usize,
}

impl fmt::Display for SqlError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} at byte {}", self.what, self.offset)
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    /// A keyword or a name.
    Word,
    /// A name that cannot be a keyword: it is quoted, or follows a dot.
    Name,
    String,
    Number,
    /// A parameter with a name or a number, such as `:id` or `$1`.
    Parameter,
    /// `?` or `%s`, with its position among them, from 1.
    Positional(u32),
    Symbol,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Token<'t> {
    pub(super) kind: Kind,
    /// As it was written, with its quotes.
    pub(super) text: &'t str,
    pub(super) offset: usize,
}

impl Token<'_> {
    /// Whether it is this keyword or symbol.
    pub(super) fn is(&self, word: &str) -> bool {
        matches!(self.kind, Kind::Word | Kind::Symbol) && self.text.eq_ignore_ascii_case(word)
    }

    /// Whether its text is in a sorted list of lower-case words.
    pub(super) fn is_in(&self, words: &[&str]) -> bool {
        let lower = || self.text.bytes().map(|byte| byte.to_ascii_lowercase());
        words.binary_search_by(|word| word.bytes().cmp(lower())).is_ok()
    }

    /// A name or a string without its quotes.
    pub(super) fn unquoted(&self) -> String {
        let inner = || &self.text[1..self.text.len() - 1];
        match self.text.as_bytes().first() {
            Some(b'\'') => inner().replace("''", "'"),
            Some(b'"') => inner().replace("\"\"", "\""),
            Some(b'`' | b'[') => inner().into(),
            _ => self.text.into(),
        }
    }
}

/// Longer ones come before those that they start with.
#[rustfmt::skip]
const SYMBOLS: [&str; 40] = [
    "(", ")", ",", ";", ".", "->>", "<=>", "<->", "!~*", "->", "::", "<=", ">=", "<>", "!=", "==",
    "=>", "||", "&&", "@>", "<@", "@@", "!~", "~*", "<<", ">>", "=", "+", "-", "*", "/", "%", "<",
    ">", "&", "|", "^", "~", "[", "]",
];

type Length = Result<usize, &'static str>;

/// The tokens of a text, without its comments.
pub(super) fn split(text: &str, tokens_max: usize) -> Result<Vec<Token<'_>>, SqlError> {
    let mut tokens: Vec<Token<'_>> = Vec::new();
    let (mut offset, mut positional, mut brackets) = (0, 0, 0_usize);
    // Some drivers end the text there.
    if let Some(offset) = text.find('\0') {
        return Err(SqlError { what: "a NUL character", offset });
    }
    loop {
        offset = text.len() - text[offset..].trim_ascii_start().len();
        let rest = &text[offset..];
        if rest.is_empty() {
            return Ok(tokens);
        }
        let error = move |what| SqlError { what, offset };
        let (kind, length) = if rest.starts_with("--") || rest.starts_with("/*") {
            (None, comment(rest).map_err(error)?)
        } else {
            let (kind, length) = next(rest, tokens.last(), offset).map_err(error)?;
            (Some(kind), length)
        };
        let found = &rest[..length];
        // For SQL Server, square brackets quote a name, which ends at the first single `]`.
        if brackets > 0 && (found != "]" && found.contains(']') || rest.starts_with("]]")) {
            return Err(error("ambiguous square brackets"));
        }
        match found {
            "[" => brackets += 1,
            "]" => brackets = brackets.saturating_sub(1),
            _ => {}
        }
        if let Some(mut kind) = kind {
            if tokens.len() >= tokens_max {
                return Err(error("too many tokens"));
            }
            if matches!(kind, Kind::Word | Kind::Name) && length > SQL_TOKEN_NAME_BYTES_MAX {
                return Err(error("a name that is too long"));
            }
            if let Kind::Positional(position) = &mut kind {
                positional += 1;
                *position = positional;
            }
            tokens.push(Token { kind, text: found, offset });
        }
        offset += length;
    }
}

fn comment(rest: &str) -> Length {
    let body = &rest[2..];
    if rest.starts_with("--") {
        let line = body.split('\n').next().unwrap_or_default();
        // MySQL reads `--1` as two signs, and only PostgreSQL ends a line at a carriage return.
        if line.starts_with(|first: char| !first.is_ascii_whitespace()) {
            return Err("`--` without a space after it");
        }
        if line.trim_end_matches('\r').contains('\r') {
            return Err("a carriage return in a comment");
        }
        return Ok(2 + line.len());
    }
    let end = body.find("*/").ok_or("a comment without an end")?;
    if body[..=end].contains("/*") {
        return Err("a nested comment");
    }
    // MySQL, MariaDB and TiDB run what is in these, and read quotes in a hint.
    let runs = ["!", "M!", "T!"].iter().any(|mark| body.starts_with(mark));
    if runs || body.starts_with('+') && body[..end].contains(['\'', '"', '`']) {
        return Err("an executable comment");
    }
    Ok(end + 4)
}

/// The kind and the length of the token that a text starts with.
fn next(
    rest: &str,
    previous: Option<&Token<'_>>,
    offset: usize,
) -> Result<(Kind, usize), &'static str> {
    let adjacent = previous.filter(|token| token.offset + token.text.len() == offset);
    let follows_operand =
        adjacent.is_some_and(|token| token.kind != Kind::Symbol || token.is(")") || token.is("]"));
    let is_digit = |at: usize| rest.as_bytes().get(at).is_some_and(u8::is_ascii_digit);
    if rest.starts_with('\'') {
        if adjacent.is_some_and(|token| token.is("q") || token.is("nq")) {
            return Err("a string in alternative quotes");
        }
        return Ok((Kind::String, quoted(rest)?));
    }
    if rest.starts_with('"') {
        return Ok((Kind::Name, quoted(rest)?));
    }
    if rest.starts_with('`') {
        return Ok((Kind::Name, plain_name(rest, '`').ok_or("punctuation in backticks")?));
    }
    if rest.starts_with('[')
        && !follows_operand
        && !is_digit(1)
        && let Some(length) = plain_name(rest, ']')
    {
        return Ok((Kind::Name, length));
    }
    if is_digit(0) || rest.starts_with('.') && is_digit(1) {
        return Ok((Kind::Number, number(rest)?));
    }
    if let length @ 1.. = word(rest) {
        let is_qualified = adjacent.is_some_and(|token| token.is("."));
        return Ok((if is_qualified { Kind::Name } else { Kind::Word }, length));
    }
    if let Some(parameter) = parameter(rest) {
        return Ok(parameter);
    }
    if rest.starts_with('#') || rest.starts_with("//") {
        return Err("a sign that starts a comment in some databases");
    }
    if rest.starts_with('$') {
        return Err("a dollar-quoted string");
    }
    let symbol = SYMBOLS.iter().find(|symbol| rest.starts_with(**symbol));
    symbol.map(|symbol| (Kind::Symbol, symbol.len())).ok_or("an unexpected character")
}

/// A string or a name in which a doubled quote stands for a quote.
fn quoted(rest: &str) -> Length {
    let bytes = rest.as_bytes();
    let quote = bytes[0];
    if bytes.starts_with(&[quote; 3]) {
        return Err("triple quotes");
    }
    let mut at = 1;
    loop {
        at += memchr::memchr(quote, &bytes[at..]).ok_or("a quote without an end")?;
        // After an even number of backslashes, every database sees a quote here.
        if bytes[..at].iter().rev().take_while(|byte| **byte == b'\\').count() % 2 == 1 {
            return Err("a backslash before a quote");
        }
        if bytes.get(at + 1) != Some(&quote) {
            return Ok(at + 1);
        }
        at += 2;
    }
}

/// A name in quotes that some databases do not know, so it must be harmless as code too.
fn plain_name(rest: &str, close: char) -> Option<usize> {
    let is_plain = |sign: char| sign.is_alphanumeric() || matches!(sign, '_' | ' ' | '-' | '.');
    let end = 1 + rest[1..].find(|sign| !is_plain(sign))?;
    let is_closed = rest[end..].starts_with(close) && !rest[end + 1..].starts_with(close);
    (end > 1 && is_closed && !rest[..end].contains("--")).then_some(end + 1)
}

fn word(rest: &str) -> usize {
    rest.find(|sign: char| !sign.is_alphanumeric() && sign != '_').unwrap_or(rest.len())
}

fn number(rest: &str) -> Length {
    let bytes = rest.as_bytes();
    let run = |from: usize, is_digit: fn(&u8) -> bool| {
        from + bytes[from..].iter().take_while(|byte| is_digit(byte)).count()
    };
    let mut end = run(0, u8::is_ascii_digit);
    if rest.starts_with("0x") {
        end = run(2, u8::is_ascii_hexdigit);
    } else {
        if bytes.get(end) == Some(&b'.') {
            end = run(end + 1, u8::is_ascii_digit);
        }
        match bytes[end..] {
            [b'e' | b'E', b'0'..=b'9', ..] | [b'e' | b'E', b'+' | b'-', b'0'..=b'9', ..] => {
                end = run(end + 2, u8::is_ascii_digit);
            }
            _ => {}
        }
    }
    // `1delete` is a name for MySQL, and a number and a keyword for SQL Server.
    if word(&rest[end..]) > 0 { Err("a letter directly after a number") } else { Ok(end) }
}

/// `?`, `%s`, `?1`, `$1`, `:id`, `@id`, `@@version` and `%(id)s`.
fn parameter(rest: &str) -> Option<(Kind, usize)> {
    let named = |from: usize| match word(&rest[from..]) {
        0 => None,
        length => Some((Kind::Parameter, from + length)),
    };
    match rest.as_bytes() {
        [b'?' | b'$', b'0'..=b'9', ..] => Some((Kind::Parameter, 1 + number(&rest[1..]).ok()?)),
        [b'?', ..] => Some((Kind::Positional(0), 1)),
        [b'%', b's', ..] if word(&rest[2..]) == 0 => Some((Kind::Positional(0), 2)),
        [b'%', b'(', ..] => {
            let (kind, end) = named(2)?;
            rest[end..].starts_with(")s").then_some((kind, end + 2))
        }
        [b'@', b'@', ..] => named(2),
        [b':' | b'@', ..] => named(1),
        _ => None,
    }
}
