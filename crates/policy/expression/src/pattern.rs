//! Regular expressions of `matches`, compiled once and charged by their size.

use regex::{Regex, RegexBuilder};

use crate::error::Outcome;
use crate::limits::PATTERN_BYTES_MAX;
use crate::steps::Steps;

#[derive(Debug)]
pub(crate) struct Pattern {
    regex: Regex,
    /// At worst, matching takes time in proportion to the compiled size times the input.
    size_kib: usize,
}

impl Pattern {
    pub(crate) fn new(source: &str) -> Result<Pattern, String> {
        let source = with_ascii_classes(source);
        // The library does not report a size, only whether a limit is exceeded.
        for limit in [64, 16, 4, 1].map(|part| PATTERN_BYTES_MAX / part) {
            let mut builder = RegexBuilder::new(&source);
            match builder.size_limit(limit).nest_limit(32).build() {
                Ok(regex) => return Ok(Pattern { regex, size_kib: limit / 1024 }),
                Err(regex::Error::CompiledTooBig(_)) => {}
                Err(error) => {
                    let text = error.to_string();
                    let reason = text.lines().last().unwrap_or_default();
                    return Err(format!(
                        "invalid pattern: {}",
                        reason.trim_start_matches("error: ")
                    ));
                }
            }
        }
        Err("the pattern is too large; use smaller repetition counts".to_owned())
    }

    pub(crate) fn regex(&self) -> &Regex {
        &self.regex
    }

    pub(crate) fn is_match(&self, text: &str, steps: &mut Steps) -> Outcome<bool> {
        steps.charge_bytes((text.len() + 1).saturating_mul(self.size_kib))?;
        Ok(self.regex.is_match(text))
    }
}

/// CEL uses RE2, in which `\d`, `\s`, `\w` and `\b` cover ASCII only. In the crate `regex` they
/// cover Unicode, so `^\d+$` would accept the digits of any script.
fn with_ascii_classes(source: &str) -> String {
    let (mut result, mut letters) = (String::new(), source.chars());
    while let Some(letter) = letters.next() {
        if letter != '\\' {
            result.push(letter);
            continue;
        }
        match letters.next() {
            Some('d') => result.push_str("[0-9]"),
            Some('D') => result.push_str("[^0-9]"),
            Some('s') => result.push_str(r"[\t\n\f\r\x20]"),
            Some('S') => result.push_str(r"[^\t\n\f\r\x20]"),
            Some('w') => result.push_str("[0-9A-Za-z_]"),
            Some('W') => result.push_str("[^0-9A-Za-z_]"),
            Some('b') => result.push_str(r"(?-u:\b)"),
            Some('B') => result.push_str(r"(?-u:\B)"),
            // These are plain characters in RE2, but word boundaries in `regex`.
            Some('<') => result.push_str(r"\x3C"),
            Some('>') => result.push_str(r"\x3E"),
            other => result.extend(['\\'].into_iter().chain(other)),
        }
    }
    result
}
