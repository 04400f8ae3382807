//! Runs the Pratt parser of the crate `cel` on input that is safe for it.
//!
//! That parser recurses without a limit on `? :`, builds chains such as `a.b.c` to any depth, and
//! copies the receiver of every call. Invariant: it sees only valid tokens in matched brackets
//! with a bounded depth, so its stack is bounded and its time is linear.

use cel::common::ast::IdedExpr;
use cel::parser::pratt_parser::{Lexer, Token, TokenKind};
use cel::parser::{ParseError, PrattParser};

use super::tokens::{Tokens, is_number, shortened};
use crate::error::CompileError;
use crate::limits::{DEPTH_MAX, SOURCE_BYTES_MAX};

pub(super) const HAS_ARGUMENT: &str = "`has()` takes a field, as in `has(a.b)`";

/// The estimate counts all operators of a term as nested, so it needs room above the exact limit.
const ESTIMATE_MAX: usize = 5 * DEPTH_MAX;

/// An upper bound of the depth of the tree within one pair of brackets.
#[derive(Default)]
struct Level {
    opening: usize,
    /// The operators of the current term. Terms end at `&&`, `||`, `?`, `:` and commas.
    operators: usize,
    /// The deepest brackets of the current term.
    inner: usize,
    /// The conditionals since the last comma.
    conditionals: usize,
    /// The deepest term since the last comma.
    term: usize,
    deepest: usize,
}

pub(super) fn parse(source: &str) -> Result<(IdedExpr, Tokens<'_>), CompileError> {
    let (tokens, partners) = checked_tokens(source)?;
    let parser = PrattParser::new()
        .enable_optional_syntax(true)
        .enable_ident_escape_syntax(true)
        .enable_variadic_operator_asts(true);
    match parser.parse(&with_small_numbers(source, &tokens)) {
        Ok(parsed) => Ok((parsed, Tokens::new(source, tokens, partners))),
        Err(failure) => Err(match failure.errors.iter().find(|error| error.pos.0 > 0) {
            Some(error) => reworded(source, &tokens, error),
            None => CompileError::at(source, 0, "the expression is not valid"),
        }),
    }
}

/// Returns at least one token, and the [partner](match_brackets) of each.
pub(super) fn checked_tokens(source: &str) -> Result<(Vec<Token>, Vec<usize>), CompileError> {
    if source.len() > SOURCE_BYTES_MAX {
        let message = format!("the expression is longer than {SOURCE_BYTES_MAX} bytes");
        return Err(CompileError::at(source, 0, message));
    }
    let tokens = lex(source)?;
    if tokens.is_empty() {
        return Err(CompileError::at(source, 0, "the expression is empty"));
    }
    let partners = match_brackets(source, &tokens)?;
    Ok((tokens, partners))
}

pub(super) fn too_deep() -> String {
    format!("the expression is nested more than {DEPTH_MAX} levels deep")
}

fn lex(source: &str) -> Result<Vec<Token>, CompileError> {
    let (mut lexer, mut tokens) = (Lexer::new(source), Vec::new());
    loop {
        let token = lexer.lex();
        let message = match token.kind {
            TokenKind::TokEnd => return Ok(tokens),
            TokenKind::TokWhitespace | TokenKind::TokComment => continue,
            TokenKind::TokEqual => "unexpected `=`; compare with `==`".to_owned(),
            TokenKind::TokError => match lexer.get_error().map(|error| error.message.as_str()) {
                None | Some("unexpected character") => {
                    let letter = source.get(token.start..).and_then(|rest| rest.chars().next());
                    format!("unexpected character `{}`", letter.unwrap_or(' ').escape_debug())
                }
                Some(message) if message.contains("trailing") => {
                    "a number is followed by a letter; write a duration as `duration(\"7d\")`"
                        .into()
                }
                Some(message) => message.replace('\'', "`"),
            },
            _ => {
                tokens.push(token);
                continue;
            }
        };
        return Err(CompileError::at(source, token.start, message));
    }
}

/// Returns the index of the matching bracket for each bracket, and its own for any other token.
fn match_brackets(source: &str, tokens: &[Token]) -> Result<Vec<usize>, CompileError> {
    let text = |index: usize| &source[tokens[index].start..tokens[index].end];
    let fail = |index: usize, message| Err(CompileError::at(source, tokens[index].start, message));
    let mut partners: Vec<usize> = (0..tokens.len()).collect();
    let (mut level, mut outer) = (Level::default(), Vec::new());
    for index in 0..tokens.len() {
        match text(index) {
            "(" | "[" | "{" => {
                level.operators += usize::from(text(index) == "[");
                outer.push(level);
                level = Level { opening: index, ..Level::default() };
            }
            closing @ (")" | "]" | "}") => {
                let pair = (text(level.opening), closing);
                let (Some(parent), ("(", ")") | ("[", "]") | ("{", "}")) = (outer.pop(), pair)
                else {
                    return fail(index, format!("unexpected `{closing}`"));
                };
                (partners[index], partners[level.opening]) = (level.opening, index);
                level = Level { inner: parent.inner.max(level.deepest + 1), ..parent };
            }
            "," => {
                level = Level { opening: level.opening, deepest: level.deepest, ..Level::default() }
            }
            "&&" | "||" | ":" => (level.operators, level.inner) = (0, 0),
            "?" if index > 0 && matches!(text(index - 1), "." | "[") => {}
            "?" => {
                (level.operators, level.inner) = (0, 0);
                level.conditionals += 1;
            }
            "." | "!" | "+" | "-" | "*" | "/" | "%" | "==" | "!=" | "<" | "<=" | ">" | ">="
            | "in" => level.operators += 1,
            _ => {}
        }
        level.term = level.term.max(level.operators + level.inner);
        level.deepest = level.deepest.max(level.term + level.conditionals);
        // The parser's stack grows with what is open, and the tree with what is closed.
        let open = level.conditionals + outer.iter().map(|it| it.conditionals + 1).sum::<usize>();
        if open > DEPTH_MAX || level.deepest > ESTIMATE_MAX {
            return fail(index, too_deep());
        }
    }
    if !outer.is_empty() {
        return fail(level.opening, format!("`{}` is never closed", text(level.opening)));
    }
    Ok(partners)
}

/// Replaces each number by `1` or `.1`, padded to its length. The parser would refuse a 20-digit
/// id and round a fraction, so numbers are read from the source, and only their sign from the tree.
fn with_small_numbers(source: &str, tokens: &[Token]) -> String {
    let mut masked = source.to_owned();
    for token in tokens.iter().filter(|token| is_number(token.kind)) {
        let small = if source[token.start..].starts_with('.') { ".1" } else { "1" };
        let width = token.end - token.start;
        masked.replace_range(token.start..token.end, &format!("{small:width$}"));
    }
    masked
}

fn reworded(source: &str, tokens: &[Token], error: &ParseError) -> CompileError {
    let [line, column] = [error.pos.0, error.pos.1].map(|from_one| from_one.max(1).unsigned_abs());
    let start: usize = source.split_inclusive('\n').take(line - 1).map(str::len).sum();
    let offset = start + column - 1;
    let Some(token) = tokens.iter().find(|token| token.end > offset) else {
        return CompileError::at(source, source.trim_end().len(), "the expression ends too early");
    };
    let found = shortened(&source[token.start..token.end]);
    let message = match error.msg.as_str() {
        text if text.contains("has()") => HAS_ARGUMENT.to_owned(),
        text if text.contains("simple name") => {
            "the first argument must be a name, as in `items.all(item, item > 0)`".to_owned()
        }
        text if text.contains("unescape") || text.contains("code point") => {
            "invalid escape sequence; write a pattern as a raw string, such as `r\"\\d\"`"
                .to_owned()
        }
        text if text.starts_with("reserved") => format!("`{found}` is a reserved word"),
        text if text.starts_with("expected") => {
            format!("unexpected `{found}`; {}", text.replace('\'', "`"))
        }
        _ => match found.as_str() {
            "and" | "AND" => format!("unexpected `{found}`; write `&&`"),
            "or" | "OR" => format!("unexpected `{found}`; write `||`"),
            _ => format!("unexpected `{found}`"),
        },
    };
    CompileError::at(source, token.start, message)
}
