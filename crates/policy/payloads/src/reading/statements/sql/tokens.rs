//! Splits a text as its database does, and makes the parser's tokens.
//!
//! Invariant: text that may be a string, a name or a comment, but may also be code, is an error.
//! Otherwise a statement could hide in it. That depends on the server's settings, and without a
//! dialect also on the database. The parser gets exactly the pieces that were checked, so it cannot
//! split the text in yet another way.

use std::sync::OnceLock;

use regex::Regex;
use sqlparser::dialect::GenericDialect;
use sqlparser::keywords::Keyword;
use sqlparser::tokenizer::{Token, Tokenizer, Word};
use types::limits::{SQL_TEXT_BYTES_MAX, SQL_TOKEN_NAME_BYTES_MAX};

use super::SqlError;
use super::database::Dialect::{
    self, BigQuery, Generic, MySql, PostgreSql, Snowflake, SqlServer, Sqlite,
};

/// The strings and the names in double quotes of standard SQL.
const QUOTED: &str = r#"[nN]?[qQ]' | [bBeEnNxX]?'(?:[^']|'')*' | "(?:[^"]|"")*""#;

/// The pieces that all dialects have.
const SHARED: &str = r"
      --[^\n]* | /\*.*?\*/ | /\* | //
    | 0x[[:xdigit:]]* | (?:[0-9]+\.?[0-9]* | \.[0-9]+) (?:[eE][+-]?[0-9]+)?
    | [?$][0-9]+ | %s(?-u:\b) | %\([[:word:]]+\)s | (?:@@?|:)? [[:word:][:^ascii:]]+
    | ->>? | <=> | <-> | !?~\*? | :: | [<>!=]= | <[<>@] | [=>@]> | \|\| | && | @@
    | [^\x20\t\n\r\x0C]";

/// Finds the next piece. The first alternative that matches wins.
fn pattern(dialect: Dialect) -> &'static Regex {
    static PATTERNS: [OnceLock<Regex>; 7] = [const { OnceLock::new() }; 7];
    let own: &[&str] = match dialect {
        // Some databases do not know square brackets as quotes, so this name is harmless as code.
        Generic => {
            &[QUOTED, r"`[^`]*` | \[ [[:alpha:]_.\x20\-[:^ascii:]] [[:word:].\x20\-[:^ascii:]]* \]"]
        }
        // Even in a raw string, a quote after a backslash does not end it.
        BigQuery => &[
            r#"[bBrR]{0,2} (?: '{3}(?:[^\\]|\\.)*?'{3} | "{3}(?:[^\\]|\\.)*?"{3} )"#,
            r#"[bBrR]{0,2} (?: '(?:[^'\\]|\\.)*' | "(?:[^"\\]|\\.)*" )"#,
            r"`[^`\\]*` | \#[^\n]*",
        ],
        MySql => &[QUOTED, r"`(?:[^`]|``)*` | \#[^\n]*"],
        PostgreSql => &[QUOTED, r"\#>>? | <\#> | \?[|&] | @\? | !?~~\*?"],
        Snowflake => &[
            r#"'(?:[^'\\]|\\.|'')*' | "(?:[^"]|"")*" | //[^\n]*"#,
            r"[[:alpha:]_][[:word:]]* (?:\$[[:word:]]+)+",
        ],
        Sqlite => &[QUOTED, r"`(?:[^`]|``)*` | \[[^\]]*\]"],
        SqlServer => &[QUOTED, r"\[(?:[^\]]|\]\])*\] | \#\#?[[:word:][:^ascii:]]+"],
    };
    PATTERNS[dialect as usize].get_or_init(|| {
        Regex::new(&format!("(?xs) {} | {SHARED}", own.join(" | "))).expect("a valid pattern")
    })
}

/// A token, and where it is in the text.
pub(super) struct Piece<'t> {
    pub(super) token: Token,
    /// As it was written, with its quotes.
    pub(super) text: &'t str,
    pub(super) offset: usize,
}

impl Piece<'_> {
    /// Whether it is one of these words or symbols, without quotes.
    pub(super) fn is(&self, words: &[&str]) -> bool {
        words.iter().any(|word| self.text.eq_ignore_ascii_case(word))
    }
}

pub(super) fn word<'p>(piece: &'p Piece<'_>) -> Option<&'p Word> {
    if let Token::Word(word) = &piece.token { Some(word) } else { None }
}

/// Case matters only in a quoted name.
pub(super) fn folded(word: &Word) -> String {
    if word.quote_style.is_some() { word.value.clone() } else { word.value.to_lowercase() }
}

/// The tokens of a text, without its comments. Parameters become `$1`, `:name` or `@name`.
pub(super) fn split(
    text: &str,
    dialect: Dialect,
    tokens_max: usize,
) -> Result<Vec<Piece<'_>>, SqlError> {
    if text.len() > SQL_TEXT_BYTES_MAX {
        return Err(SqlError { what: "too much text", offset: SQL_TEXT_BYTES_MAX });
    }
    // Some drivers end the text there.
    if let Some(offset) = text.find('\0') {
        return Err(SqlError { what: "a NUL character", offset });
    }
    let mut pieces: Vec<Piece<'_>> = Vec::new();
    let (mut end, mut positional, mut brackets) = (0, 0, 0_usize);
    while let Some(found) = pattern(dialect).find_at(text, end) {
        let (offset, mut found) = (found.start(), found.as_str());
        let error = |what| SqlError { what, offset };
        let adjacent = pieces.last().filter(|last| last.offset + last.text.len() == offset);
        let is_operand =
            |last: &Piece<'_>| last.text.ends_with(|it| is_word(it) || ")]'\"`?".contains(it));
        let is_first_sign_alone = match (dialect, found.as_bytes()) {
            // These are a subscript, a path into JSON and a slice, and no name or parameter.
            (Generic, [b'[', ..]) => adjacent.is_some_and(is_operand),
            (Snowflake, [b':', ..]) => found != "::" && adjacent.is_some_and(is_operand),
            (PostgreSql, [b':', ..]) => {
                found != "::" && brackets > 0 && adjacent.is_some_and(is_operand)
            }
            // In `?||`, a parameter comes before an operator.
            (PostgreSql, b"?|" | b"?&") => text[offset + 2..].starts_with(['|', '&']),
            _ => false,
        };
        if is_first_sign_alone {
            found = &found[..1];
        }
        end = offset + found.len();
        let rest = &text[end..];
        // For SQL Server, square brackets quote a name, which ends at the first single `]`.
        if dialect == Generic
            && (brackets > 0 && found != "]" && found.contains(']')
                || found.ends_with(']') && rest.starts_with(']'))
        {
            return Err(error("ambiguous square brackets"));
        }
        brackets = (brackets + usize::from(found == "[")).saturating_sub(usize::from(found == "]"));
        if is_comment(found, dialect).map_err(error)? {
            continue;
        }
        if pieces.len() >= tokens_max {
            return Err(error("too many tokens"));
        }
        let mut token = token(found, rest, dialect, &mut positional).map_err(error)?;
        if let Token::Word(word) = &mut token {
            if found.len() > SQL_TOKEN_NAME_BYTES_MAX {
                return Err(error("a name that is too long"));
            }
            if adjacent.is_some_and(|last| last.text == ".") {
                word.keyword = Keyword::NoKeyword;
            }
        }
        pieces.push(Piece { token, text: found, offset });
    }
    Ok(pieces)
}

/// Whether a piece is a comment. It is an error if the database may see code in it.
fn is_comment(found: &str, dialect: Dialect) -> Result<bool, &'static str> {
    match (dialect, found.as_bytes()) {
        (_, [b'/', b'*', ..]) => check_block_comment(&found[2..]).map(|()| true),
        // MySQL reads `--1` as two signs.
        (Generic | MySql, [b'-', b'-', next, ..]) if !next.is_ascii_whitespace() => {
            Err("`--` without a space after it")
        }
        (BigQuery, [b'#', ..]) if found.to_ascii_lowercase().contains("legacysql") => {
            Err("a switch to legacy SQL")
        }
        (_, [b'-', b'-', ..]) | (BigQuery | MySql, [b'#', ..]) | (Snowflake, [b'/', b'/', ..]) => {
            // Only some databases end a line there.
            let has_return = found.trim_end_matches('\r').contains('\r');
            if has_return { Err("a carriage return in a comment") } else { Ok(true) }
        }
        _ => Ok(false),
    }
}

fn check_block_comment(body: &str) -> Result<(), &'static str> {
    if body.is_empty() {
        return Err("a comment without an end");
    }
    if body.contains("/*") {
        return Err("a nested comment");
    }
    // MySQL, MariaDB and TiDB run what is in these, and read quotes in a hint.
    let runs = ["!", "M!", "T!"].iter().any(|mark| body.starts_with(mark));
    if runs || body.starts_with('+') && body.contains(['\'', '"', '`']) {
        return Err("an executable comment");
    }
    Ok(())
}

/// The token of a piece that a declared dialect reads in its own way.
fn own_token(found: &str, rest: &str, dialect: Dialect) -> Result<Option<Token>, &'static str> {
    Ok(Some(match (dialect, found.as_bytes()) {
        (Generic, _) => return Ok(None),
        (BigQuery, [_, .., b'\'' | b'"']) => {
            let quoted = found.trim_start_matches(char::is_alphabetic);
            let quotes = if quoted.starts_with(&quoted[..1].repeat(3)) { 3 } else { 1 };
            Token::SingleQuotedString(quoted[quotes..quoted.len() - quotes].into())
        }
        (Snowflake, [b'\'', _, ..]) => Token::SingleQuotedString(inside(found)),
        // If a setting made the backslash an escape, this string would have no end.
        (PostgreSql, b"'\\'") if !rest.contains('\'') => Token::SingleQuotedString(inside(found)),
        (_, [quote @ (b'`' | b'['), _, ..]) => name(inside(found), char::from(*quote)),
        (
            PostgreSql,
            [b'#', ..] | [b'~', b'~', ..] | [b'!', b'~', b'~', ..] | b"<#>" | b"?|" | b"?&" | b"@?",
        ) => Token::CustomBinaryOperator(found.into()),
        (PostgreSql, b"?")
            if rest.trim_start().starts_with(['\'', '$'])
                || rest.trim_start().starts_with("%s") =>
        {
            Token::CustomBinaryOperator(found.into())
        }
        (PostgreSql | Snowflake, b":") if !rest.starts_with('/') => Token::Colon,
        (Snowflake, b"{") => Token::LBrace,
        (Snowflake, b"}") => Token::RBrace,
        (Snowflake, [b'A'..=b'Z' | b'a'..=b'z' | b'_', ..]) if found.contains('$') => {
            Token::make_word(found, None)
        }
        (SqlServer, [b'#', _, ..]) => Token::make_word(found, None),
        // Snowflake chains statements with `->>`. The path of one of its stages can contain quotes
        // and the signs of comments.
        (Snowflake, b"->>" | [b'@', ..]) | (Sqlite | SqlServer, b"[") => {
            return Err("an unexpected character");
        }
        _ => return Ok(None),
    }))
}

fn token(
    found: &str,
    rest: &str,
    dialect: Dialect,
    positional: &mut usize,
) -> Result<Token, &'static str> {
    let is_parameter = found.starts_with([':', '@', '$']) && found.ends_with(is_word);
    if is_parameter && dialect.may_be(Sqlite) && has_ambiguous_suffix(rest) {
        return Err("punctuation in parentheses after a parameter");
    }
    if let Some(token) = own_token(found, rest, dialect)? {
        return Ok(token);
    }
    let unquoted = |quoted: &str| check_quotes(quoted, dialect).map(|()| inside(quoted));
    Ok(match found.as_bytes() {
        b"'" | b"\"" | b"`" => return Err("a quote without an end"),
        b"#" | b"//" => return Err("a sign that starts a comment in some databases"),
        b"$" => return Err("a dollar-quoted string"),
        [b'\'', ..] => Token::SingleQuotedString(unquoted(found)?),
        [b'"', ..] => name(unquoted(found)?, '"'),
        [quote @ (b'`' | b'['), _, ..] => {
            let inner = &found[1..found.len() - 1];
            let is_plain = inner.chars().all(|it| is_word(it) || " -.".contains(it));
            if !is_plain || inner.contains("--") || rest.starts_with('`') {
                return Err("punctuation in backticks or square brackets");
            }
            name(inner.into(), char::from(*quote))
        }
        [b'q' | b'Q', b'\''] | [_, b'q' | b'Q', b'\''] => {
            return Err("a string in alternative quotes");
        }
        [b'b' | b'B', b'\'', ..] => Token::SingleQuotedByteStringLiteral(unquoted(&found[1..])?),
        [b'x' | b'X', b'\'', ..] => Token::HexStringLiteral(unquoted(&found[1..])?),
        [_, b'\'', ..] => Token::SingleQuotedString(unquoted(&found[1..])?),
        // `1delete` is a name for MySQL, and a number and a keyword for SQL Server.
        [b'0'..=b'9', ..] | [b'.' | b'?' | b'$', _, ..] if rest.starts_with(is_word) => {
            return Err("a letter directly after a number");
        }
        [b'0'..=b'9', ..] | [b'.', _, ..] => Token::Number(found.into(), false),
        b"?" | b"%s" => {
            *positional += 1;
            Token::Placeholder(format!("${positional}"))
        }
        [b'?' | b'$', ..] => Token::Placeholder(format!("${}", &found[1..])),
        [b'%', b'(', ..] => Token::Placeholder(format!(":{}", &found[2..found.len() - 2])),
        b"<->" => Token::CustomBinaryOperator(found.into()),
        b"@" | b":" | b"!" => return Err("an unexpected character"),
        _ if found.trim_start_matches(['@', ':']).chars().all(is_word)
            && found.ends_with(is_word) =>
        {
            if found.starts_with(':') {
                Token::Placeholder(found.into())
            } else {
                Token::make_word(found, None)
            }
        }
        _ if found.chars().all(|sign| "()[],;.:=<>!~+-*/%&|^@".contains(sign)) => {
            let tokens = Tokenizer::new(&GenericDialect, found).tokenize().unwrap_or_default();
            let [token] = tokens.try_into().map_err(|_| "an unexpected character")?;
            token
        }
        _ => return Err("an unexpected character"),
    })
}

/// For SQLite, all of `:a::b(')` is one parameter, so its quote starts no string.
fn has_ambiguous_suffix(mut rest: &str) -> bool {
    while let Some(part) = rest.strip_prefix("::") {
        rest = part.trim_start_matches(is_word);
    }
    rest.strip_prefix('(').is_some_and(|inner| {
        !inner.trim_start_matches(|sign| is_word(sign) || sign == ',').starts_with([')', ' '])
    })
}

/// Checks that a string or a name certainly ends at its last quote.
fn check_quotes(quoted: &str, dialect: Dialect) -> Result<(), &'static str> {
    let (quote, inner) = (&quoted[..1], &quoted[1..quoted.len() - 1]);
    if dialect == Generic && inner.starts_with(quote) {
        return Err("triple quotes");
    }
    // In these databases, no setting makes a backslash an escape.
    if matches!(dialect, Sqlite | SqlServer) {
        return Ok(());
    }
    // After an even number of backslashes, every database sees a quote.
    if inner.split(quote).any(|part| (part.len() - part.trim_end_matches('\\').len()) % 2 == 1) {
        return Err("a backslash before a quote");
    }
    Ok(())
}

/// The text between two quotes, in which a doubled closing quote stands for one.
fn inside(quoted: &str) -> String {
    let (opened, quote) = quoted.split_at(quoted.len() - 1);
    opened[1..].replace(&quote.repeat(2), quote)
}

fn name(value: String, quote: char) -> Token {
    Token::Word(Word { value, quote_style: Some(quote), keyword: Keyword::NoKeyword })
}

fn is_word(sign: char) -> bool {
    sign.is_alphanumeric() || sign == '_'
}
