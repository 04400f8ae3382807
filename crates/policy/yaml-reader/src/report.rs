//! The report of one document: problems and warnings as they are found, and the readers of values
//! that write them.

use std::collections::BTreeSet;

use expression::NamedExpressions;
use payloads::text::decimal::Decimal;
use payloads::text::excerpt;
use types::limits::{
    LIST_ITEMS_MAX, POLICY_COMPILED_BYTES_MAX, POLICY_PATTERNS_MAX, STRING_BYTES_MAX,
};
use types::name_fault;

use super::node::Node;
use super::problem::{Problem, nearest};

/// Typographic quotes, which editors and web pages make of straight ones; not the `«»` of mail
/// merge.
const TYPOGRAPHIC_QUOTES: [char; 8] = ['“', '”', '„', '‟', '‘', '’', '‚', '‛'];

/// Collects what is wrong with one document.
pub struct Report<'a> {
    file: &'a str,
    /// Why the document is refused.
    pub problems: Vec<Problem>,
    /// What loads but may not do what its author thinks.
    pub warnings: Vec<Problem>,
    /// Of the rules read so far.
    pub compiled_bytes: usize,
    /// How many regular expressions were read so far.
    pub patterns: usize,
    /// How many expressions were read so far.
    pub expressions: usize,
    /// The variables that the lists and look-ups of the whole set add.
    pub declared: &'a [String],
    /// The named expressions of the whole set.
    pub named: &'a NamedExpressions,
    /// Those of their names that this document has used so far.
    pub used_names: BTreeSet<String>,
    /// The text of the document, to find places inside expressions.
    pub source: String,
}

/// The members of a mapping whose keys are all known.
pub struct Fields<'n> {
    members: Vec<(&'n str, &'n Node)>,
}

impl<'n> Fields<'n> {
    /// The value of a key.
    pub fn get(&self, key: &str) -> Option<&'n Node> {
        self.members.iter().find(|(name, _)| *name == key).map(|(_, value)| *value)
    }
}

impl<'a> Report<'a> {
    /// An empty report for a file.
    pub fn new(file: &'a str) -> Self {
        let (problems, warnings) = (Vec::new(), Vec::new());
        let (compiled_bytes, patterns, expressions, source) = (0, 0, 0, String::new());
        Self {
            file,
            problems,
            warnings,
            compiled_bytes,
            patterns,
            expressions,
            declared: &[],
            named: NamedExpressions::NONE,
            used_names: BTreeSet::new(),
            source,
        }
    }

    fn problem(&self, node: &Node, message: &str, nearest: Option<&str>) -> Problem {
        Problem {
            file: self.file.to_owned(),
            line: node.line,
            column: node.column,
            message: message.to_owned(),
            nearest: nearest.map(Into::into),
        }
    }

    /// Records a problem.
    pub fn error(&mut self, node: &Node, message: &str) {
        self.problems.push(self.problem(node, message, None));
    }

    /// Records a problem, with the word that was probably meant.
    pub fn error_near(&mut self, node: &Node, message: &str, word: &str) {
        self.problems.push(self.problem(node, message, Some(word)));
    }

    /// Records a warning.
    pub fn warn(&mut self, node: &Node, message: &str) {
        self.warnings.push(self.problem(node, message, None));
    }

    /// Counts rules about to be compiled; nothing if they would be too many.
    pub fn compiles(&mut self, node: &Node, bytes: usize) -> Option<()> {
        self.compiled_bytes = self.compiled_bytes.saturating_add(bytes);
        if self.compiled_bytes <= POLICY_COMPILED_BYTES_MAX {
            return Some(());
        }
        let message = format!(
            "the compiled form is longer than {POLICY_COMPILED_BYTES_MAX} bytes from here on; \
             every environment is a whole list of rules"
        );
        self.error(node, &message);
        None
    }

    /// Counts a regular expression about to be compiled; nothing if there are too many.
    pub fn has_pattern(&mut self, node: &Node) -> Option<()> {
        self.patterns += 1;
        if self.patterns > POLICY_PATTERNS_MAX {
            let message = format!("more than {POLICY_PATTERNS_MAX} patterns in one document");
            self.error(node, &message);
            return None;
        }
        Some(())
    }

    /// A word that is none of the valid ones.
    pub fn unknown_word(&mut self, node: &Node, what: &str, word: &str, valid: &[&str]) {
        let shown = excerpt(word);
        let message = format!("no such {what}: `{shown}`; known are {}", valid.join(", "));
        match nearest(word, valid) {
            Some(near) => self.error_near(node, &message, near),
            None => self.error(node, &message),
        }
    }

    /// A key that is none of the valid ones.
    pub fn unknown_key(&mut self, key: &Node, name: &str, valid: &[&str]) {
        let message = format!("unknown key `{}`", excerpt(name));
        match nearest(name, valid) {
            Some(word) => self.error_near(key, &message, word),
            None => {
                let list: Vec<String> = valid.iter().map(|word| format!("`{word}`")).collect();
                self.error(key, &format!("{message}; known are {}", list.join(", ")));
            }
        }
    }

    /// The name of a key; a number is its own name.
    pub fn key<'n>(&mut self, key: &'n Node) -> Option<&'n str> {
        let name = key.written();
        match name {
            None => self.error(key, &format!("a key must be text, not {}", key.kind())),
            Some(name) if name.len() > STRING_BYTES_MAX => {
                self.error(key, &format!("a key longer than {STRING_BYTES_MAX} bytes"));
                return None;
            }
            Some(_) => {}
        }
        name
    }

    /// The members of a mapping; unknown keys are errors.
    pub fn fields<'n>(&mut self, node: &'n Node, known: &[&str]) -> Option<Fields<'n>> {
        let Some(members) = node.map() else {
            let list: Vec<String> = known.iter().map(|word| format!("`{word}`")).collect();
            let (kind, keys) = (node.kind(), list.join(", "));
            self.error(node, &format!("expected a mapping with {keys}, found {kind}"));
            return None;
        };
        let before = self.problems.len();
        let mut fields = Fields { members: Vec::with_capacity(members.len()) };
        for (key, value) in members {
            let Some(name) = self.key(key) else {
                continue;
            };
            if known.contains(&name) {
                fields.members.push((name, value));
            } else {
                self.unknown_key(key, name, known);
            }
        }
        (self.problems.len() == before).then_some(fields)
    }

    /// The value of a key that must be there.
    pub fn required<'n>(
        &mut self,
        node: &Node,
        fields: &Fields<'n>,
        key: &str,
    ) -> Option<&'n Node> {
        let value = fields.get(key);
        if value.is_none() {
            self.error(node, &format!("`{key}` is missing"));
        }
        value
    }

    fn expected<T>(&mut self, node: &Node, what: &str) -> Option<T> {
        self.error(node, &format!("expected {what}, found {}", node.kind()));
        None
    }

    /// `true` or `false`.
    pub fn flag(&mut self, node: &Node) -> Option<bool> {
        match node.flag() {
            Some(flag) => Some(flag),
            None => self.expected(node, "true or false"),
        }
    }

    /// Text that is not empty; a number counts as its text.
    pub fn text(&mut self, node: &Node) -> Option<String> {
        let Some(text) = node.written() else {
            return self.expected(node, "text");
        };
        if text.is_empty() {
            self.error(node, "expected text, found empty text");
            return None;
        }
        if text.len() > STRING_BYTES_MAX {
            self.error(node, &format!("text longer than {STRING_BYTES_MAX} bytes"));
            return None;
        }
        Some(text.to_owned())
    }

    /// Text that may be any word. YAML takes some words for something else, unless in quotes.
    pub fn any_text(&mut self, node: &Node) -> Option<String> {
        if node.flag().is_some() || node.is_null() {
            let message = format!("expected text, found {}; a word needs quotes", node.kind());
            self.error(node, &message);
            return None;
        }
        self.text(node)
    }

    /// Text that names something, such as `the resource`.
    pub fn name(&mut self, node: &Node, what: &str) -> Option<String> {
        let name = self.any_text(node)?;
        self.judge_name(node, &name, what);
        Some(name)
    }

    /// Refuses a name that people would take for another one.
    pub fn judge_name(&mut self, node: &Node, name: &str, what: &str) {
        let Some(fault) = name_fault(name) else {
            return;
        };
        let message = format!("{what} has {fault}");
        match without_ends(name) {
            Some(meant) => self.error_near(node, &message, meant),
            None => self.error(node, &message),
        }
    }

    /// One of the words that a key may have.
    pub fn word<'w>(&mut self, node: &Node, key: &str, valid: &[&'w str]) -> Option<&'w str> {
        let written = self.text(node)?;
        let found = valid.iter().find(|word| **word == written);
        if found.is_none() {
            let message = match valid {
                [words @ .., last] => format!("`{key}` is {} or {last}", words.join(", ")),
                [] => format!("`{key}` has no valid word"),
            };
            match nearest(&written, valid) {
                Some(near) => self.error_near(node, &message, near),
                None => self.error(node, &message),
            }
        }
        found.copied()
    }

    /// A list of texts with at least one entry.
    pub fn text_list(&mut self, node: &Node) -> Option<Vec<String>> {
        let Some(items) = node.list() else {
            return self.expected(node, "a list of texts");
        };
        if items.is_empty() || items.len() > LIST_ITEMS_MAX {
            let found = items.len();
            self.error(node, &format!("expected 1 to {LIST_ITEMS_MAX} entries, found {found}"));
            return None;
        }
        items.iter().map(|item| self.any_text(item)).collect()
    }

    /// The same for texts that are looked for in payloads.
    pub fn sought_texts(&mut self, node: &Node) -> Option<Vec<String>> {
        let texts = self.text_list(node)?;
        let mut are_bare = true;
        for (item, text) in node.list()?.iter().zip(&texts) {
            are_bare &= self.is_bare(item, text);
        }
        are_bare.then_some(texts)
    }

    /// Refuses a text within an editor's own quotes: they would be a part of it, and the rule would
    /// never find anything.
    pub fn is_bare(&mut self, node: &Node, text: &str) -> bool {
        let is_quote = |end: char| TYPOGRAPHIC_QUOTES.contains(&end);
        let mut inside = text.chars();
        let (first, last) = (inside.next(), inside.next_back());
        let Some(found) = first.filter(|first| is_quote(*first) && last.is_some_and(is_quote))
        else {
            return true;
        };
        let message = format!(
            "the typographic quotes (U+{:04X} {found}) would be a part of the text, and nothing \
             would match; use straight ones",
            u32::from(found)
        );
        self.error_near(node, &message, inside.as_str());
        false
    }

    /// Refuses a field with an invisible character at its ends. Within it any character is allowed.
    fn has_plain_ends(&mut self, node: &Node, field: &str) -> bool {
        let length = field.chars().count();
        let fault = name_fault(field).filter(|fault| [1, length].contains(&fault.number));
        if let Some(fault) = fault {
            self.error(node, &format!("the field has {fault}"));
        }
        fault.is_none()
    }

    /// A list of fields by their names.
    pub fn field_names(&mut self, node: &Node) -> Option<Vec<String>> {
        let names = self.text_list(node)?;
        let mut are_plain = true;
        for (item, name) in node.list()?.iter().zip(&names) {
            are_plain &= self.has_plain_ends(item, name);
        }
        are_plain.then_some(names)
    }

    /// A dot path, such as `customer.id`.
    pub fn path(&mut self, node: &Node) -> Option<String> {
        let path = self.text(node)?;
        if !self.has_plain_ends(node, &path) {
            return None;
        }
        if path.split('.').any(str::is_empty) {
            self.error(node, "expected a dot path such as `customer.id`");
            return None;
        }
        if let Some(fault) = payloads::text::path::fault(&path) {
            self.error(node, &fault);
            return None;
        }
        Some(path)
    }

    /// The name of a time zone, as the IANA database spells it.
    pub fn time_zone(&mut self, node: &Node) -> Option<String> {
        let name = self.text(node)?;
        if let Some(zone) = expression::time_zone(&name) {
            return Some(zone.iana_name().map_or(name, Into::into));
        }
        let message = format!(
            "no such time zone: `{}`; write a name such as `Europe/Berlin`",
            excerpt(&name)
        );
        let names: Vec<String> = expression::time_zone_names().collect();
        match nearest(&name, &names.iter().map(String::as_str).collect::<Vec<_>>()) {
            Some(near) => self.error_near(node, &message, near),
            None => self.error(node, &message),
        }
        None
    }

    /// A list of dot paths.
    pub fn paths(&mut self, node: &Node) -> Option<Vec<String>> {
        self.text_list(node)?;
        node.list()?.iter().map(|item| self.path(item)).collect()
    }

    /// A whole number from 0 to `max`.
    pub fn whole_number(&mut self, node: &Node, max: u64) -> Option<u64> {
        let Some(written) = node.number() else {
            return self.expected(node, "a whole number");
        };
        let number = written.parse::<u64>().ok().filter(|number| *number <= max);
        if number.is_none() {
            let limit = if max == u64::MAX { String::new() } else { format!(" up to {max}") };
            self.error(node, &format!("expected a whole number from 0{limit}, found {written}"));
        }
        number
    }

    /// A duration in milliseconds, such as `30m`; `what` names it in messages.
    pub fn span(&mut self, node: &Node, what: &str, max_ms: u64) -> Option<u64> {
        const DAY_MS: u64 = 86_400_000;
        let text = self.text(node)?;
        let span = crate::duration::parse_seconds(&text).map(|seconds| seconds * 1_000);
        let span = span.filter(|ms| (1..=max_ms).contains(ms));
        if span.is_none() {
            let message = format!(
                "{what} is a duration in whole seconds, such as `30m`, `24h` or `7d`, at most {}d",
                max_ms / DAY_MS
            );
            self.error(node, &message);
        }
        span
    }

    /// Any number, as a decimal.
    pub fn number(&mut self, node: &Node) -> Option<String> {
        let Some(written) = node.number() else {
            return self.expected(node, "a number");
        };
        if Decimal::parse(written).is_none() {
            self.error(node, &format!("expected a decimal number, found {written}"));
            return None;
        }
        Some(written.to_owned())
    }
}

/// The name without stray characters at its ends, if that leaves one.
fn without_ends(name: &str) -> Option<&str> {
    let mut rest = name;
    while let Some(fault) = name_fault(rest) {
        let (first, last) = (rest.chars().next(), rest.chars().next_back());
        let width = fault.character.len_utf8();
        rest = match fault.character {
            quote @ ('"' | '\'' | '`') => rest.trim_matches(quote),
            character if first == Some(character) => &rest[width..],
            character if last == Some(character) => &rest[..rest.len() - width],
            _ => return None,
        };
    }
    (!rest.is_empty()).then_some(rest)
}
