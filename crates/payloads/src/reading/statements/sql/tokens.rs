//! Checks that every database splits a text in the same way, and makes the parser's tokens.
//!
//! Invariant: text that one database takes for a string, a name or a comment and another for code
//! is an error. Otherwise a statement could hide in it. The parser gets exactly the pieces that
//! were checked, so it cannot split the text in yet another way.

use std::sync::LazyLock;

use regex::Regex;
use sqlparser::dialect::GenericDialect;
use sqlparser::keywords::Keyword;
use sqlparser::tokenizer::{Token, Tokenizer, Word};
use types::limits::{SQL_TEXT_BYTES_MAX, SQL_TOKEN_NAME_BYTES_MAX};

use super::SqlError;

/// Some databases do not know square brackets as quotes, so a name in them is harmless as code.
const PIECES: &str = r#"(?xs)
      --[^\n]* | /\*.*?\*/ | /\* | //
    | [nN]?[qQ]' | [bBeEnNxX]?'(?:[^']|'')*' | "(?:[^"]|"")*" | `[^`]*`
    | \[ [[:alpha:]_.\x20\-[:^ascii:]] [[:word:].\x20\-[:^ascii:]]* \]
    | 0x[[:xdigit:]]* | (?:[0-9]+\.?[0-9]* | \.[0-9]+) (?:[eE][+-]?[0-9]+)?
    | [?$][0-9]+ | %s(?-u:\b) | %\([[:word:]]+\)s | (?:@@?|:)? [[:word:][:^ascii:]]+
    | ->>? | <=> | <-> | !?~\*? | :: | [<>!=]= | <[<>@] | [=>@]> | \|\| | && | @@
    | [^\x20\t\n\r\x0C]"#;

static PIECE: LazyLock<Regex> = LazyLock::new(|| Regex::new(PIECES).expect("a valid pattern"));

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

/// The tokens of a text, without its comments. Parameters become `$1`, `:name` or `@name`.
pub(super) fn split(text: &str, tokens_max: usize) -> Result<Vec<Piece<'_>>, SqlError> {
    if text.len() > SQL_TEXT_BYTES_MAX {
        return Err(SqlError { what: "too much text", offset: SQL_TEXT_BYTES_MAX });
    }
    // Some drivers end the text there.
    if let Some(offset) = text.find('\0') {
        return Err(SqlError { what: "a NUL character", offset });
    }
    let mut pieces: Vec<Piece<'_>> = Vec::new();
    let (mut end, mut positional, mut brackets) = (0, 0, 0_usize);
    while let Some(found) = PIECE.find_at(text, end) {
        let (offset, mut found) = (found.start(), found.as_str());
        let error = |what| SqlError { what, offset };
        let adjacent = pieces.last().filter(|last| last.offset + last.text.len() == offset);
        let is_operand =
            |last: &Piece<'_>| last.text.ends_with(|it| is_word(it) || ")]'\"`?".contains(it));
        if found.starts_with('[') && adjacent.is_some_and(is_operand) {
            found = "[";
        }
        end = offset + found.len();
        // For SQL Server, square brackets quote a name, which ends at the first single `]`.
        if brackets > 0 && found != "]" && found.contains(']')
            || found.ends_with(']') && text[end..].starts_with(']')
        {
            return Err(error("ambiguous square brackets"));
        }
        brackets = (brackets + usize::from(found == "[")).saturating_sub(usize::from(found == "]"));
        if found.starts_with("--") || found.starts_with("/*") {
            check_comment(found).map_err(error)?;
            continue;
        }
        if pieces.len() >= tokens_max {
            return Err(error("too many tokens"));
        }
        let mut token = token(found, &text[end..], &mut positional).map_err(error)?;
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

fn check_comment(comment: &str) -> Result<(), &'static str> {
    let (start, body) = comment.split_at(2);
    if start == "--" {
        // MySQL reads `--1` as two signs, and only PostgreSQL ends a line at a carriage return.
        if body.starts_with(|first: char| !first.is_ascii_whitespace()) {
            return Err("`--` without a space after it");
        }
        let has_return = body.trim_end_matches('\r').contains('\r');
        return if has_return { Err("a carriage return in a comment") } else { Ok(()) };
    }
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

fn token(found: &str, rest: &str, positional: &mut usize) -> Result<Token, &'static str> {
    let name = |value, quote| {
        Token::Word(Word { value, quote_style: Some(quote), keyword: Keyword::NoKeyword })
    };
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

/// A string or a name in which a doubled quote stands for a quote.
fn unquoted(quoted: &str) -> Result<String, &'static str> {
    let (quote, inner) = (&quoted[..1], &quoted[1..quoted.len() - 1]);
    if inner.starts_with(quote) {
        return Err("triple quotes");
    }
    // After an even number of backslashes, every database sees a quote.
    if inner.split(quote).any(|part| (part.len() - part.trim_end_matches('\\').len()) % 2 == 1) {
        return Err("a backslash before a quote");
    }
    Ok(inner.replace(&quote.repeat(2), quote))
}

fn is_word(sign: char) -> bool {
    sign.is_alphanumeric() || sign == '_'
}
