//! Finds the uses of named expressions in a source, and the macro variables around each of them.
//!
//! This works on tokens, because a source such as `s.matches(expr.pattern)` compiles only once the
//! name is written out.

use std::collections::BTreeSet;
use std::ops::Range;

use cel::parser::pratt_parser::{Token, TokenKind};

use super::pairs::loop_kind;
use super::syntax::checked_tokens;
use super::tokens::is_word;
use crate::error::CompileError;

/// What the tokens of a source show.
pub(crate) struct Outline<'s> {
    /// The bytes from the first token to the last, without the comments around them.
    pub(crate) code: Range<usize>,
    pub(crate) references: Vec<Reference<'s>>,
    /// The variables and types that it names, apart from those of its own macros.
    pub(crate) free_names: BTreeSet<&'s str>,
    /// Whether it has an operator outside of all brackets.
    pub(crate) has_operator: bool,
}

/// One `expr.NAME`.
pub(crate) struct Reference<'s> {
    pub(crate) name: &'s str,
    pub(crate) bytes: Range<usize>,
    pub(crate) locals: Vec<&'s str>,
    /// Whether it is a whole source, argument or item, so that no operator applies to it.
    pub(crate) stands_alone: bool,
}

/// An open bracket.
struct Bracket<'s> {
    /// The variables that it declares, if it belongs to a macro.
    locals: Vec<&'s str>,
    is_bind: bool,
    commas: usize,
}

impl<'s> Outline<'s> {
    pub(crate) fn new(source: &'s str) -> Result<Self, CompileError> {
        let (tokens, _) = checked_tokens(source)?;
        let text = |token: &Token| &source[token.start..token.end];
        let texts: Vec<&'s str> = tokens.iter().map(text).collect();
        let (mut references, mut free_names) = (Vec::new(), BTreeSet::new());
        let mut open: Vec<Bracket<'s>> = Vec::new();
        let mut has_operator = false;
        for (index, token) in tokens.iter().enumerate() {
            let (before, after) = (&texts[..index], &texts[index + 1..]);
            match texts[index] {
                "(" | "[" | "{" => open.push(Bracket::new(before, &texts[index..])),
                ")" | "]" | "}" => _ = open.pop(),
                "," if let Some(bracket) = open.last_mut() => bracket.commas += 1,
                "." => {}
                _ if matches!(before, [.., "."] | [.., ".", "?"]) => {}
                word if token.kind == TokenKind::TokIdent && !matches!(after, ["(", ..]) => {
                    let locals: Vec<&str> =
                        open.iter().flat_map(Bracket::visible).copied().collect();
                    match (word, after) {
                        _ if locals.contains(&word) => {}
                        ("expr", [".", name, rest @ ..]) if !matches!(rest, ["(", ..]) => {
                            let stands_alone = matches!(before, [] | [.., "(" | "[" | ","])
                                && matches!(rest, [] | [")" | "]" | ",", ..]);
                            let bytes = token.start..tokens[index + 2].end;
                            references.push(Reference { name, bytes, locals, stands_alone });
                        }
                        _ => _ = free_names.insert(word),
                    }
                }
                _ => has_operator |= open.is_empty() && !is_word(token.kind),
            }
        }
        let code = tokens[0].start..tokens[tokens.len() - 1].end;
        Ok(Self { code, references, free_names, has_operator })
    }
}

impl<'s> Bracket<'s> {
    /// `rest` begins with the bracket itself.
    fn new(before: &[&'s str], rest: &[&'s str]) -> Self {
        let method = if let [.., ".", name] = before { *name } else { "" };
        let may_have_two = loop_kind(method).is_some();
        let is_macro = may_have_two || matches!(method, "map" | "filter" | "bind");
        // The parser accepts parentheses around the name of a variable.
        let mut depth = 0;
        let inside = rest.iter().copied().take_while(|word| {
            depth += i32::from(*word == "(") - i32::from(*word == ")");
            depth > 0
        });
        let words: Vec<&str> = inside.filter(|word| !matches!(*word, "(" | ")")).take(4).collect();
        let locals = match words[..] {
            [first, ",", second, ","] if may_have_two => vec![first, second],
            [first, ",", ..] if is_macro => vec![first],
            _ => Vec::new(),
        };
        Self { locals, is_bind: method == "bind", commas: 0 }
    }

    /// The value of `cel.bind` does not see the name that it is bound to.
    fn visible(&self) -> &[&'s str] {
        if self.is_bind && self.commas == 1 { &[] } else { &self.locals }
    }
}
