//! The regular expressions of `field_checks`.
//!
//! A class such as `\w` covers all of Unicode and compiles to some 50 KB, once for each repetition.
//! A pattern that is too large for that reason is compiled for ASCII text only.
//! Invariant: a pattern gives the answer that it would give without a size limit, or none.

use regex::{Error, Regex, RegexBuilder};
use types::limits::PATTERN_BYTES_MAX;

/// A compiled pattern.
pub(crate) struct Pattern {
    regex: Regex,
    is_ascii_only: bool,
}

impl Pattern {
    pub(super) fn new(source: &str) -> Result<Self, Error> {
        let compile = |source| RegexBuilder::new(source).size_limit(PATTERN_BYTES_MAX).build();
        match compile(source) {
            Ok(regex) => Ok(Self { regex, is_ascii_only: false }),
            Err(Error::CompiledTooBig(_)) => {
                Ok(Self { regex: compile(&with_ascii_classes(source))?, is_ascii_only: true })
            }
            Err(error) => Err(error),
        }
    }

    /// `None` for a text that this pattern cannot check.
    pub(super) fn is_match(&self, text: &str) -> Option<bool> {
        (!self.is_ascii_only || text.is_ascii()).then(|| self.regex.is_match(text))
    }
}

/// Intersects every Unicode class with ASCII, which changes nothing for ASCII text.
fn with_ascii_classes(source: &str) -> String {
    let (mut result, mut rest) = (String::new(), source);
    while let Some(at) = rest.find('\\') {
        result.push_str(&rest[..at]);
        rest = &rest[at..];
        let (length, is_class) = match rest.as_bytes() {
            [_, b'p' | b'P', b'{', ..] => (rest.find('}').map_or(rest.len(), |end| end + 1), true),
            [_, b'p' | b'P', letter, ..] if letter.is_ascii() => (3, true),
            [_, letter, ..] if letter.is_ascii() => (2, b"dDsSwW".contains(letter)),
            _ => (1, false),
        };
        let (escape, after) = rest.split_at(length);
        result.extend(if is_class { ["[", escape, "&&[:ascii:]]"] } else { ["", escape, ""] });
        rest = after;
    }
    result + rest
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(32))]

        #[test]
        fn ascii_classes_match_the_same_ascii_text(
            parts in prop::collection::vec(prop::sample::select(vec![
                r"\w", r"\W", r"[\w.]", r"[^\d]", r"\pL", r"\P{Lu}", r"\\w", r"\.", r"(?i)\p{Lu}",
            ]), 1..3),
            texts in prop::collection::vec(r"[aZw1_. \\]{1,3}", 20),
        ) {
            let source = format!("^{}$", parts.concat());
            let whole = Regex::new(&source).unwrap();
            let ascii = Regex::new(&with_ascii_classes(&source)).unwrap();
            for text in texts {
                prop_assert_eq!(ascii.is_match(&text), whole.is_match(&text), "{}", text);
            }
        }
    }
}
