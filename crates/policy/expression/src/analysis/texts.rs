//! Searches in strings that find nothing, and text that is not read as its author meant it.

use cel::parser::pratt_parser::{Lexer, TokenKind};
use regex_syntax::hir::{Hir, HirKind, Look};

use super::cases::{Bound, Cases, Scalar};
use super::shape::{Shape, Type};
use super::walk::{Term, Walk};
use crate::pattern::Pattern;
use crate::tree::Node;

/// Why a string that is compared character by character was probably meant otherwise. The result
/// follows the string in a sentence.
pub(super) fn literal_fault(text: &str) -> Option<&'static str> {
    if !text.contains(char::is_alphanumeric) {
        return None;
    }
    let is_unseen = |letter: char| matches!(letter, '\u{a0}' | '\u{ad}' | '\u{200b}' | '\u{feff}');
    // `select *`, `s3:*` and `a | b` are ordinary text.
    let is_word = !text.contains([' ', ':']);
    let is_pattern = text.starts_with(['*', '^'])
        || text.ends_with('*')
        || text.starts_with("(?i)")
        || text.contains(".*")
        || text.starts_with('%') && text.ends_with('%') && text.contains(char::is_lowercase)
        || text.contains('|') && text.split('|').all(|word| word.chars().all(char::is_alphabetic));
    if text.contains(is_unseen) {
        Some("has an invisible character; type it again")
    } else if is_word && is_pattern {
        Some("looks like a pattern, but is compared as plain text; use `matches` for a pattern")
    } else if ["payload.", "record.", "lists.", "lookup."].iter().any(|it| text.starts_with(it)) {
        Some("looks like a variable, but is compared as plain text")
    } else {
        None
    }
}

/// The message for a comment that follows code and has more code in it.
pub(super) fn swallowing_comment(source: &str) -> Option<String> {
    let mut lexer = Lexer::new(source);
    loop {
        let token = lexer.lex();
        match token.kind {
            TokenKind::TokEnd | TokenKind::TokError => return None,
            TokenKind::TokComment => {}
            _ => continue,
        }
        let comment = source.get(token.start..token.end)?.trim();
        let follows_code = !source.get(..token.start)?.rsplit('\n').next()?.trim().is_empty();
        if follows_code && (comment.contains("&&") || comment.contains("||")) {
            return Some(format!(
                "all of `{comment}` is a comment; YAML joins the lines of an expression unless it \
                 begins with `|`"
            ));
        }
    }
}

impl<'p> Walk<'p> {
    /// `contains`, `startsWith` or `endsWith`.
    pub(super) fn search(&mut self, function: &str, text: &Term<'p>, part: &Term<'p>) -> Term<'p> {
        self.require(part, &[Type::Text]);
        let bound = |part: &str| match function {
            "startsWith" => Bound::Prefix(part.to_owned()),
            "endsWith" => Bound::Suffix(part.to_owned()),
            _ => Bound::Present,
        };
        for part in part.shape.written().unwrap_or_default().iter().filter_map(Scalar::as_text) {
            let is_in =
                |text: &str| text.contains(part) && bound(part).admits(&Scalar::Text(text.into()));
            if can_have(&text.shape, part, is_in) {
                self.check_literal(text, part);
            } else {
                let (name, rule) = (text.quote, text.shape.description());
                let search = format!("`{function}` never finds {part:?} in `{name}`");
                self.report(format!("{search}, because that is {rule}"), None);
            }
        }
        let Some(Scalar::Text(part)) = part.shape.single() else { return Term::new(Type::Bool) };
        Term::condition(text.within(bound(&part)), Cases::possible_if(!part.is_empty()))
    }

    pub(super) fn matches(&mut self, text: &'p Node, pattern: &Pattern) -> Term<'p> {
        let (text, regex) = (self.term(text), pattern.regex());
        let fits = self.require(&text, &[Type::Text]);
        let tree = regex_syntax::parse(regex.as_str()).ok().filter(|_| fits);
        let Some(tree) = tree else { return Term::new(Type::Bool) };
        let fault = if can_have(&text.shape, "", |text| regex.is_match(text)) {
            pattern_fault(&tree, &text.shape)
        } else {
            Some(format!("never matches, because that is {}", text.shape.description()))
        };
        if let Some(fault) = fault {
            self.report(format!("the pattern for `{}` {fault}", text.quote), None);
        }
        let properties = tree.properties();
        let matches_all = properties.minimum_len() == Some(0) && properties.look_set().is_empty();
        Term::condition(text.within(Bound::Present), Cases::possible_if(!matches_all))
    }
}

/// Whether a string can have the characters of `part`. Strings that can be listed are tested.
fn can_have(shape: &Shape, part: &str, test: impl Fn(&str) -> bool) -> bool {
    let mut texts = shape.forms().filter(|form| form.kind == Type::Text);
    shape.types().is_empty()
        || texts.any(|form| match form.values() {
            Some(values) => values.iter().filter_map(Scalar::as_text).any(&test),
            None => form.text.iter().all(|rule| !part.contains(rule.lacks)),
        })
}

/// The first part of a pattern that cannot match.
fn pattern_fault(tree: &Hir, shape: &Shape) -> Option<String> {
    let consumes = |part: &Hir| part.properties().minimum_len() != Some(0);
    let is_at = |part: &Hir, look: Look| *part.kind() == HirKind::Look(look);
    let is_beyond_an_end = |pair: &[Hir]| {
        consumes(&pair[0]) && is_at(&pair[1], Look::Start)
            || is_at(&pair[0], Look::End) && consumes(&pair[1])
    };
    match tree.kind() {
        HirKind::Literal(literal) => {
            let part = String::from_utf8_lossy(&literal.0);
            if part.contains('\u{8}') {
                let why = r#"has a backspace; for a word boundary, write a raw string: `r"\b"`"#;
                return Some(why.to_owned());
            }
            let why = || format!("looks for {part:?}, but the text is {}", shape.description());
            (!can_have(shape, &part, |text| text.contains(&*part))).then(why)
        }
        HirKind::Concat(parts) if parts.windows(2).any(is_beyond_an_end) => {
            Some("expects text before `^` or after `$`; remove it, or escape the sign".to_owned())
        }
        HirKind::Repetition(repetition) if repetition.min == 0 => None,
        kind => kind.subs().iter().find_map(|part| pattern_fault(part, shape)),
    }
}
