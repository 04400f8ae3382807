//! SQL as data: what a statement writes, and to which rows, as the same call has it in JSON.
//!
//! `UPDATE contacts SET phone = NULL WHERE id = 5` reads as
//! `{"where": {"id": 5}, "set": {"phone": null}}`, so every rule finds its records and fields.
//! A text of nothing but harmless reads is `{"read": true}`.
//! Invariant: a text that does anything else, or that is not fully understood, is not opened.

mod calls;
mod expressions;
mod parser;
mod queries;
mod script;
mod tokens;
mod words;
mod writes;

use serde_json::{Value, json};
use types::limits::SQL_TOKENS_MAX;

use calls::Source;
pub(super) use calls::{UNCERTAIN, restricts};
pub(crate) use parser::Statement;
use tokens::SqlError;

use super::statement::is_statement;

#[rustfmt::skip]
const FIRST_WORDS: [&str; 13] = [
    "begin", "delete", "desc", "describe", "explain", "insert", "pragma", "replace", "select",
    "show", "start", "update", "with",
];

/// Quick check whether a text may be SQL that can be opened.
pub(crate) fn may_be(text: &str) -> bool {
    let text = text.trim_ascii_start();
    let word = first_word(text.strip_prefix('(').unwrap_or(text));
    text.starts_with("-- ")
        || text.starts_with("/*")
        || FIRST_WORDS.iter().any(|known| word.eq_ignore_ascii_case(known))
}

/// The calls that the statements of a text make. `None` if one of them is anything else.
pub(crate) fn opened(text: &str) -> Option<Value> {
    if !may_be(text) {
        return None;
    }
    let parser = script::parse(text, SQL_TOKENS_MAX).ok().filter(|parser| parser.is_countable)?;
    let source = Source { text, tokens: &parser.tokens };
    let calls = parser.changes.iter().map(|change| source.call(change));
    let mut calls: Vec<Value> = calls.collect::<Option<_>>()?;
    match calls.len() {
        0 => (!is_sentence(text, &parser.statements)).then(|| json!({ "read": true })),
        1 => calls.pop(),
        _ => Some(Value::Array(calls)),
    }
}

/// The statements of a text. Its tokens are subtracted from those that are left.
pub(crate) fn statements(text: &str, tokens_left: &mut usize) -> Result<Vec<Statement>, SqlError> {
    let parser = script::parse(text, *tokens_left)?;
    *tokens_left -= parser.tokens.len();
    Ok(parser.statements)
}

/// "Select 2 items", "Show details" and "begin work" are valid SQL, but more likely English.
fn is_sentence(text: &str, statements: &[Statement]) -> bool {
    let is_capitalized = matches!(first_word(text).as_bytes(), [b'A'..=b'Z', b'a'..=b'z', ..]);
    statements.iter().all(|statement| matches!(statement.verb, "begin" | "commit" | "rollback"))
        || is_capitalized && !is_statement(text)
}

/// Empty if the text has nothing after the word, or the word is longer than any verb.
fn first_word(text: &str) -> &str {
    &text[..text.bytes().take(9).position(|byte| !byte.is_ascii_alphabetic()).unwrap_or(0)]
}

#[cfg(test)]
mod tests;
