//! Tokens: placeholders of templates that were not filled in.
//!
//! A pattern is a glob: literal text with `*` for any characters. A hit lies within one string,
//! starts with the first literal and ends with the nearest last literal, which `*` never crosses;
//! hits do not overlap. Every scan is linear in the text for each pattern.
//!
//! Without patterns the default set applies (`defaults`).

mod defaults;
mod encoded;
#[cfg(test)]
mod examples;
mod fields;
mod greetings;
mod marks;
mod signs;

use memchr::{memchr, memchr2, memchr3, memmem};

/// One glob, split at its stars. Leading and trailing stars have no effect and are dropped.
#[derive(Debug, Clone)]
pub struct Pattern {
    literals: Vec<String>,
    /// The last of them, where it is not the only one.
    closing: Option<memmem::Finder<'static>>,
}

impl Pattern {
    /// `None` if there is no literal text.
    pub fn parse(glob: &str) -> Option<Self> {
        let literals: Vec<String> =
            glob.split('*').filter(|literal| !literal.is_empty()).map(Into::into).collect();
        let closing = literals.get(1..)?.last();
        let closing = closing.map(|literal| memmem::Finder::new(literal).into_owned());
        Some(Self { literals, closing })
    }

    fn opening(&self) -> &str {
        self.literals.first().map_or("", String::as_str)
    }

    /// Where the hit that starts with the opening literal at `start` ends.
    fn end_of(&self, text: &str, start: usize) -> Result<usize, DeadUntil> {
        let inner = start + self.opening().len();
        let Some(closing) = &self.closing else { return Ok(inner) };
        let found = closing.find(&text.as_bytes()[inner..]);
        let Some(close) = found.map(|at| inner + at) else {
            return Err(DeadUntil(text.len()));
        };
        let mut rest = &text[inner..close];
        for middle in &self.literals[1..self.literals.len() - 1] {
            match rest.find(middle.as_str()) {
                Some(at) => rest = &rest[at + middle.len()..],
                // Openings before this closing have the same closing and less text before it.
                None => return Err(DeadUntil(close)),
            }
        }
        Ok(close + closing.needle().len())
    }
}

/// Up to so many patterns a scan allocates no memory.
const PATTERNS_USUAL: usize = 8;

/// No hit of this pattern starts before this position.
struct DeadUntil(usize);

/// What one rule looks for.
pub enum Scanner {
    /// What mailers and templating tools leave.
    Defaults,
    /// The patterns of a rule.
    Own(Box<Globs>),
}

impl Scanner {
    /// A scanner for the patterns of a rule.
    pub fn of(patterns: Vec<Pattern>) -> Self {
        Self::Own(Box::new(Globs::of(patterns)))
    }

    /// Calls `hit` with every token of the text.
    pub fn scan(&self, text: &str, hit: &mut dyn FnMut(&str)) {
        match self {
            Self::Defaults => defaults::scan(text, hit),
            Self::Own(globs) => globs.scan(text, hit),
        }
    }
}

/// The patterns that a policy writes.
pub struct Globs {
    patterns: Vec<Pattern>,
    /// Bytes with which a hit can start, each once.
    first_bytes: Vec<u8>,
}

impl Globs {
    fn of(patterns: Vec<Pattern>) -> Self {
        let first = |pattern: &Pattern| pattern.opening().bytes().next();
        let mut first_bytes: Vec<u8> = patterns.iter().filter_map(first).collect();
        first_bytes.sort_unstable();
        first_bytes.dedup();
        Self { patterns, first_bytes }
    }

    /// Where a hit can start next.
    fn next_start(&self, bytes: &[u8]) -> Option<usize> {
        match *self.first_bytes.as_slice() {
            [one] => memchr(one, bytes),
            [one, two] => memchr2(one, two, bytes),
            [one, two, three] => memchr3(one, two, three, bytes),
            _ => bytes.iter().position(|byte| self.first_bytes.contains(byte)),
        }
    }

    /// Left to right.
    fn scan(&self, text: &str, hit: &mut dyn FnMut(&str)) {
        let Some(mut at) = self.next_start(text.as_bytes()) else { return };
        let (mut few, mut many) = ([0; PATTERNS_USUAL], Vec::new());
        let dead_until = if self.patterns.len() <= PATTERNS_USUAL {
            &mut few[..self.patterns.len()]
        } else {
            many.resize(self.patterns.len(), 0);
            many.as_mut_slice()
        };
        loop {
            if let Some(end) = self.token_at(text, at, dead_until) {
                hit(&text[at..end]);
                at = end;
            } else {
                at += 1;
            }
            let Some(step) = self.next_start(&text.as_bytes()[at..]) else { return };
            at += step;
        }
    }

    /// `at` need not be a character's start: then nothing starts there.
    fn token_at(&self, text: &str, at: usize, dead_until: &mut [usize]) -> Option<usize> {
        let rest = text.get(at..)?;
        for (pattern, dead) in self.patterns.iter().zip(dead_until) {
            if at < *dead || !rest.starts_with(pattern.opening()) {
                continue;
            }
            match pattern.end_of(text, at) {
                Ok(end) => return Some(end),
                Err(DeadUntil(position)) => *dead = position,
            }
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hits(scanner: &Scanner, text: &str) -> Vec<String> {
        let mut found = Vec::new();
        scanner.scan(text, &mut |token| found.push(token.to_owned()));
        found
    }

    #[test]
    fn own_patterns_replace_the_defaults() {
        let cases: [(&str, &str, &[&str]); 9] = [
            ("{{*}}", "{{a}} ${b} undefined", &["{{a}}"]),
            ("<<*>>", "x <<name>> y", &["<<name>>"]),
            ("{*|*}", "{a|b} {c} {d|e}", &["{a|b}", "{d|e}"]),
            ("{*|*}", "{a} |}", &[]),
            ("TODO", "a TODO b TODO", &["TODO", "TODO"]),
            ("*TODO*", "a TODO b", &["TODO"]),
            ("a**b", "a-b", &["a-b"]),
            ("é*é", "é1é 2é", &["é1é"]),
            ("{{*}}", "{{}}", &["{{}}"]),
        ];
        for (glob, text, expected) in cases {
            let scanner = Scanner::of(vec![Pattern::parse(glob).unwrap()]);
            assert_eq!(hits(&scanner, text), expected, "{glob:?} in {text:?}");
        }
        assert!(Pattern::parse("").is_none() && Pattern::parse("**").is_none());
    }

    /// Adversarial text: openings without closings, and closings without middles.
    #[test]
    fn hostile_text_is_scanned_in_linear_time() {
        let scanner =
            Scanner::of(vec![Pattern::parse("{{*}}").unwrap(), Pattern::parse("{*|*;*]").unwrap()]);
        assert_eq!(hits(&scanner, &"{".repeat(2_000_000)), Vec::<String>::new());
        let far = format!("{}]", "{a|".repeat(500_000));
        assert_eq!(hits(&scanner, &far), Vec::<String>::new());
    }
}
