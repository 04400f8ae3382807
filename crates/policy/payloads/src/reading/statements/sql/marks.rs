//! The highlighting of SQL, from the tokens that rules are judged with.
//!
//! Invariant: text is marked as a string or a comment only if every database reads it as one. In
//! any other text, each destructive word is marked wherever it stands.

use sqlparser::tokenizer::Token;
use types::limits::SQL_TOKENS_MAX;

use super::database::Dialect;
use super::tokens::{self, Piece};
use super::words::{self, has};
use crate::highlight::{self, Canvas, MarkKind};

/// Words that delete or overwrite data, or that change who may do so.
const DESTRUCTIVE: &[&str] =
    &["alter", "cascade", "delete", "drop", "grant", "merge", "revoke", "truncate", "update"];

/// Common keywords besides the reserved words and the verbs. The parser's own list has many words
/// that are usually the names of columns.
#[rustfmt::skip]
const KEYWORDS: &[&str] = &[
    "add", "all", "and", "as", "asc", "between", "by", "column", "conflict", "constraint", "cross",
    "database", "default", "desc", "distinct", "do", "else", "except", "exists", "explain", "false",
    "full", "group", "having", "if", "ilike", "in", "index", "inner", "intersect", "interval", "is",
    "join", "left", "like", "limit", "nothing", "null", "offset", "on", "or", "order", "outer",
    "replace", "returning", "right", "schema", "show", "then", "to", "true", "union", "using",
    "values", "view", "when", "with",
];

pub(crate) fn is_destructive(word: &str) -> bool {
    has(DESTRUCTIVE, word)
}

/// Highlights a SQL text.
pub fn paint(text: &str, canvas: &mut Canvas) {
    let Ok(pieces) = tokens::split(text, Dialect::Generic, SQL_TOKENS_MAX) else {
        for (bytes, _) in highlight::words(text, "_").filter(|(_, word)| is_destructive(word)) {
            canvas.paint(bytes, MarkKind::Destructive);
        }
        return;
    };
    let statements = super::statements(text, &mut { SQL_TOKENS_MAX }).unwrap_or_default();
    let tables: std::collections::BTreeSet<&String> =
        statements.iter().flat_map(|statement| &statement.tables).collect();
    let mut end = 0;
    for (at, piece) in pieces.iter().enumerate() {
        paint_comments(text, end..piece.offset, canvas);
        end = piece.offset + piece.text.len();
        let kind = match &piece.token {
            Token::Number(..) => MarkKind::Number,
            Token::Word(_) if destroys(&pieces, at) => MarkKind::Destructive,
            Token::Word(word) if tables.contains(&word.value.to_lowercase()) => MarkKind::Name,
            Token::Word(_) if is_keyword(piece.text) => MarkKind::Keyword,
            _ if piece.text.ends_with('\'') => MarkKind::String,
            _ => continue,
        };
        canvas.paint(piece.offset..end, kind);
    }
    paint_comments(text, end..text.len(), canvas);
}

/// Between two tokens there is nothing but white space and comments.
fn paint_comments(text: &str, gap: core::ops::Range<usize>, canvas: &mut Canvas) {
    let between = &text[gap.clone()];
    let start = gap.end - between.trim_start().len();
    canvas.paint(start..start + between.trim().len(), MarkKind::Comment);
}

fn destroys(pieces: &[Piece<'_>], at: usize) -> bool {
    let is_after = |words| at.checked_sub(1).is_some_and(|before| pieces[before].is(words));
    let is_before = |words| pieces.get(at + 1).is_some_and(|next| next.is(words));
    // `FOR UPDATE` only locks, and `replace(…)` is a function.
    is_destructive(pieces[at].text) && !is_after(&["for", "."])
        || pieces[at].is(&["replace"]) && !is_before(&["("])
}

fn is_keyword(word: &str) -> bool {
    [KEYWORDS, words::RESERVED, words::VERBS].iter().any(|list| has(list, word))
}
