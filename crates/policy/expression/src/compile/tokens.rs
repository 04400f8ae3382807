//! Finds the source of each node, because the parser returns its tree without positions.
//!
//! Invariant: the tree is walked in source order, and each node takes the tokens that it was made
//! from. Tokens that leave no node, such as commas and grouping parentheses, are skipped.

use cel::parser::pratt_parser::{Token, TokenKind};

use crate::error::CompileError;

/// A longer quote loses its middle.
const QUOTE_CHARS_MAX: usize = 80;

pub(super) struct Tokens<'s> {
    source: &'s str,
    /// Never empty.
    tokens: Vec<Token>,
    partners: Vec<usize>,
    next: usize,
}

/// The indices of the first and the last token of a node.
#[derive(Clone, Copy)]
pub(super) struct Span {
    first: usize,
    last: usize,
}

impl Span {
    pub(super) fn to(self, end: Span) -> Span {
        Span { first: self.first, last: end.last.max(self.first) }
    }
}

impl<'s> Tokens<'s> {
    pub(super) fn new(source: &'s str, tokens: Vec<Token>, partners: Vec<usize>) -> Self {
        Tokens { source, tokens, partners, next: 0 }
    }

    /// Takes the next token of this kind.
    pub(super) fn take(&mut self, kind: TokenKind) -> Span {
        self.take_where(|found| found == kind)
    }

    /// Takes the next name or literal.
    pub(super) fn take_word(&mut self) -> Span {
        self.take_where(is_word)
    }

    /// Whether the next name or literal is the name of a call to `function`.
    pub(super) fn is_at_call(&self, function: &str) -> bool {
        let rest = self.tokens.iter().skip(self.next).skip_while(|token| !is_word(token.kind));
        rest.take(2).map(|token| &self.source[token.start..token.end]).eq([function, "("])
    }

    /// Checks that every name and literal was taken. Otherwise a number could have been misread.
    pub(super) fn finish(&self) -> Result<(), CompileError> {
        match self.tokens.iter().skip(self.next).find(|token| is_word(token.kind)) {
            Some(token) => Err(CompileError::at(self.source, token.start, "unsupported syntax")),
            None => Ok(()),
        }
    }

    /// Takes the next opening bracket of this kind. The span reaches to its closing bracket.
    pub(super) fn take_brackets(&mut self, opening: TokenKind) -> Span {
        let first = self.take(opening).first;
        Span { first, last: self.partners[first].max(first) }
    }

    /// The span of the next token, without taking it.
    pub(super) fn peek(&self) -> Span {
        let index = self.next.min(self.tokens.len() - 1);
        Span { first: index, last: index }
    }

    /// The source of a span, widened so that its parentheses match.
    pub(super) fn text(&self, span: Span) -> &'s str {
        let partners = &self.partners[span.first..=span.last];
        let first = partners.iter().copied().fold(span.first, usize::min);
        let last = partners.iter().copied().fold(span.last, usize::max);
        &self.source[self.tokens[first].start..self.tokens[last].end]
    }

    pub(super) fn error(&self, span: Span, message: impl Into<String>) -> CompileError {
        CompileError::at(self.source, self.tokens[span.first].start, message)
    }

    fn take_where(&mut self, is_wanted: impl Fn(TokenKind) -> bool) -> Span {
        self.next +=
            self.tokens.iter().skip(self.next).take_while(|it| !is_wanted(it.kind)).count();
        let span = self.peek();
        self.next += 1;
        span
    }
}

pub(super) fn is_number(kind: TokenKind) -> bool {
    matches!(kind, TokenKind::TokInt | TokenKind::TokUint | TokenKind::TokFloat)
}

pub(super) fn is_word(kind: TokenKind) -> bool {
    use TokenKind::{TokBytes, TokFalse, TokIdent, TokNull, TokReservedWord, TokString, TokTrue};
    is_number(kind)
        || matches!(kind, TokIdent | TokReservedWord | TokString | TokBytes)
        || matches!(kind, TokNull | TokFalse | TokTrue)
}

/// Source text on one line and of bounded length.
pub(super) fn shortened(text: &str) -> String {
    let lines: Vec<&str> = text.split(['\n', '\r']).map(str::trim).collect();
    let letters: Vec<char> = lines.join(" ").chars().collect();
    if letters.len() <= QUOTE_CHARS_MAX {
        return letters.into_iter().collect();
    }
    let (head, tail) = (QUOTE_CHARS_MAX / 2, letters.len() - QUOTE_CHARS_MAX / 2 + 1);
    letters[..head].iter().chain(&['…']).chain(&letters[tail..]).collect()
}
