//! YAML as a tree whose nodes know their line and column.
//!
//! The library reads the grammar, expands anchors within a budget and refuses duplicate keys.
//! Numbers keep the text they were written with.

use core::fmt;

use payloads::text::excerpt;
use serde::de::{self, Deserialize, MapAccess, SeqAccess, Visitor};
use serde_yaml::budget::BudgetBreach;
use serde_yaml::{Error, Location, NonFiniteFloatPolicy, Spanned};
use types::limits::{POLICY_DEPTH_MAX, POLICY_NODES_MAX};
use types::text::{self, TextFault};

use super::problem::Problem;

/// One node.
#[derive(Debug, Clone)]
pub struct Node {
    /// The line where it begins.
    pub line: u32,
    /// The column where it begins.
    pub column: u32,
    value: Value,
}

#[derive(Debug, Clone)]
enum Value {
    Null,
    Flag(bool),
    /// The number, and the text that was written: `0x10` is 16 where a number is wanted, and stays
    /// `0x10` where a word is.
    Number {
        value: String,
        written: String,
    },
    /// A number whose text still lies in the source, until [`Node::resolve`] takes it from there.
    Spanned {
        start: u64,
        length: u64,
        value: String,
        is_real: bool,
    },
    Text(String),
    List(Vec<Node>),
    Map(Vec<(Node, Node)>),
}

impl Node {
    /// Whether it is null.
    pub fn is_null(&self) -> bool {
        matches!(self.value, Value::Null)
    }

    /// Whether it is a mapping.
    pub fn is_map(&self) -> bool {
        matches!(self.value, Value::Map(_))
    }

    /// Its text, if it is a string.
    pub fn text(&self) -> Option<&str> {
        match &self.value {
            Value::Text(text) => Some(text),
            _ => None,
        }
    }

    /// The number in decimal digits.
    pub fn number(&self) -> Option<&str> {
        match &self.value {
            Value::Number { value, .. } => Some(value),
            _ => None,
        }
    }

    /// The text of a word or a number, as it was written.
    pub fn written(&self) -> Option<&str> {
        match &self.value {
            Value::Text(written) | Value::Number { written, .. } => Some(written),
            _ => None,
        }
    }

    /// Its value, if it is `true` or `false`.
    pub fn flag(&self) -> Option<bool> {
        match self.value {
            Value::Flag(flag) => Some(flag),
            _ => None,
        }
    }

    /// Its items, if it is a list.
    pub fn list(&self) -> Option<&[Node]> {
        match &self.value {
            Value::List(items) => Some(items),
            _ => None,
        }
    }

    /// Its keys and values, if it is a mapping.
    pub fn map(&self) -> Option<&[(Node, Node)]> {
        match &self.value {
            Value::Map(members) => Some(members),
            _ => None,
        }
    }

    /// What it is, for messages.
    pub fn kind(&self) -> &'static str {
        match self.value {
            Value::Null => "nothing",
            Value::Flag(_) => "true or false",
            Value::Number { .. } | Value::Spanned { .. } => "a number",
            Value::Text(_) => "text",
            Value::List(_) => "a list",
            Value::Map(_) => "a mapping",
        }
    }

    /// A mapping made of some members of another one.
    pub fn mapping_at(place: &Self, members: Vec<(Self, Self)>) -> Self {
        Self { line: place.line, column: place.column, value: Value::Map(members) }
    }

    /// Nothing, in the place of another node.
    pub fn null_at(place: &Self) -> Self {
        Self { line: place.line, column: place.column, value: Value::Null }
    }

    /// Nothing, at the start of a line.
    pub fn at_line(line: u32) -> Self {
        Self { line, column: 1, value: Value::Null }
    }

    /// Text, in the place of another node.
    pub fn text_at(place: &Self, text: &str) -> Self {
        Self { line: place.line, column: place.column, value: Value::Text(text.into()) }
    }

    fn resolve(&mut self, source: &str) {
        match &mut self.value {
            Value::Spanned { start, length, value, is_real } => {
                let start = usize::try_from(*start).unwrap_or(usize::MAX);
                let end = start.saturating_add(usize::try_from(*length).unwrap_or(0));
                // A number in quotes has a tag that makes it one: its text is in the quotes.
                let found = source.get(start..end).unwrap_or_default().trim();
                let found = found.trim_matches(['"', '\'']);
                let written = if found.is_empty() { value.as_str() } else { found }.to_owned();
                let value = if *is_real { written.clone() } else { core::mem::take(value) };
                self.value = Value::Number { value, written };
            }
            Value::List(items) => items.iter_mut().for_each(|item| item.resolve(source)),
            Value::Map(members) => {
                for (key, value) in members {
                    key.resolve(source);
                    value.resolve(source);
                }
            }
            _ => {}
        }
    }
}

/// Reads a document of at most `bytes_max` bytes.
///
/// # Errors
/// The one problem that stopped the reading.
pub fn read(file: &str, bytes: &[u8], bytes_max: usize) -> Result<Node, Problem> {
    let limit = NodeLimit { max: POLICY_NODES_MAX, message: too_many_nodes };
    read_within(file, bytes, bytes_max, limit)
}

/// How many nodes a document may have, and the error for one that has more.
#[derive(Clone, Copy)]
pub(crate) struct NodeLimit {
    pub(crate) max: usize,
    pub(crate) message: fn() -> String,
}

pub(crate) fn too_many_nodes() -> String {
    format!("the document has more than {POLICY_NODES_MAX} nodes, anchors expanded")
}

pub(crate) fn read_within(
    file: &str,
    bytes: &[u8],
    bytes_max: usize,
    limit: NodeLimit,
) -> Result<Node, Problem> {
    let problem = |line: u32, column: u32, message: String| Problem {
        file: file.to_owned(),
        line,
        column,
        message,
        nearest: None,
    };
    if let Some(crossing) = bytes.get(..=bytes_max) {
        let (line, column) = position(crossing, bytes_max);
        let message = format!("the document is longer than {bytes_max} bytes");
        return Err(problem(line, column, message));
    }
    let source = text::decode(bytes).map_err(|fault| {
        let at = if let TextFault::Utf8 { at } = fault { at } else { 0 };
        let (line, column) = position(bytes, at);
        problem(line, column, fault.to_string())
    })?;
    if let Some(at) = source.find('\0') {
        let (line, column) = position(source.as_bytes(), at);
        return Err(problem(line, column, "NUL in the document".into()));
    }
    let parsed = serde_yaml::from_str_with_options::<Node>(&source, options(limit.max));
    let mut node = parsed.map_err(|error| {
        let error = error.without_snippet();
        let (line, column) = match error.location() {
            Some(place) if place != Location::UNKNOWN => line_and_column(place),
            _ => (1, 1),
        };
        let text = source.lines().nth(line as usize - 1).unwrap_or_default();
        let message = if has_tag(text) { LEADING_TAG.into() } else { message_of(error, limit) };
        problem(line, column, message)
    })?;
    node.resolve(&source);
    Ok(node)
}

/// The error for an expression that begins with a negation and has no quotes.
pub const LEADING_TAG: &str =
    "YAML takes a leading `!` for a tag; put the expression in double quotes";

/// Whether a line has a key of an expression whose value begins with `!`.
fn has_tag(line: &str) -> bool {
    let is_key = |before: &str| ["when:", "if:"].iter().any(|key| before.trim_end().ends_with(key));
    line.match_indices('!').any(|(at, _)| is_key(&line[..at]))
}

fn options(nodes_max: usize) -> serde_yaml::Options {
    serde_yaml::options! {
        budget: serde_yaml::budget! {
            max_nodes: nodes_max,
            max_depth: POLICY_DEPTH_MAX,
            max_documents: 1,
            max_aliases: POLICY_NODES_MAX,
        },
        alias_limits: serde_yaml::alias_limits! {
            max_total_replayed_events: 4 * POLICY_NODES_MAX,
        },
        strict_booleans: true,
        leading_zero_numbers_as_strings: true,
        underscored_numbers_as_strings: true,
        reject_unsupported_tags: true,
        // The text is taken from the source, so nothing is lost; who wants a number refuses it.
        non_finite_float_policy: NonFiniteFloatPolicy::PassThrough,
        with_snippet: false,
    }
}

/// The library's error, on one line and without its position.
fn message_of(mut error: &Error, limit: NodeLimit) -> String {
    while let Error::AliasError { error: inner, .. } | Error::WithSnippet { error: inner, .. } =
        error
    {
        error = inner;
    }
    match error {
        Error::Budget { breach, .. } => match breach {
            BudgetBreach::Nodes { .. } => (limit.message)(),
            BudgetBreach::Depth { .. } => format!("nested deeper than {POLICY_DEPTH_MAX}"),
            BudgetBreach::Documents { .. } => "more than one document in a file".into(),
            _ => "the document expands beyond the limits".into(),
        },
        Error::AliasReplayLimitExceeded { .. } => "anchors expand beyond the limits".into(),
        Error::DuplicateMappingKey { key: Some(key), .. } => {
            format!("duplicate key `{}`", excerpt(key))
        }
        Error::DuplicateMappingKey { key: None, .. } => "duplicate key".into(),
        other => plain_yaml(&other.to_string()),
    }
}

/// The library's message, reworded for somebody who looks at the line; unknown ones stay.
#[rustfmt::skip]
const PLAIN_WORDS: [(&str, &str); 5] = [
    ("did not find expected '-' indicator",
     "the line belongs to no entry of the list above: indent it like the entry, or begin it with \
      `-`"),
    ("did not find expected key",
     "the line belongs to no mapping above: keys of one mapping start in one column"),
    ("tabs disallowed", "a tab cannot indent; use spaces"),
    ("mapping values are not allowed",
     "a `:` where no key is allowed: check the indentation, or put the text in quotes"),
    ("invalid indentation", "the indentation fits nothing above"),
];

/// The YAML library's message on one line, without its position, reworded for somebody who looks
/// at the line.
#[must_use]
pub fn plain_yaml(said: &str) -> String {
    let first = said.lines().next().unwrap_or_default();
    let cut = first.find(" at line ").or_else(|| first.find(" (line "));
    let said = first[..cut.unwrap_or(first.len())].trim_end();
    if said.contains("recursion limit") {
        return format!("nested deeper than {POLICY_DEPTH_MAX}");
    }
    let known = PLAIN_WORDS.iter().find(|(library, _)| said.contains(library));
    known.map_or_else(|| excerpt(said), |(_, plain)| (*plain).to_owned())
}

fn line_and_column(place: Location) -> (u32, u32) {
    let narrow = |number: u64| u32::try_from(number).unwrap_or(u32::MAX).max(1);
    (narrow(place.line()), narrow(place.column()))
}

/// Line and column of a byte, both from 1.
pub fn position(bytes: &[u8], at: usize) -> (u32, u32) {
    let before = &bytes[..at];
    let line = before.iter().filter(|byte| **byte == b'\n').count();
    let line_start = before.iter().rposition(|byte| *byte == b'\n').map_or(0, |found| found + 1);
    let column = String::from_utf8_lossy(&before[line_start..]).chars().count();
    let narrow = |number: usize| u32::try_from(number).unwrap_or(u32::MAX);
    (narrow(line + 1), narrow(column + 1))
}

impl<'de> Deserialize<'de> for Node {
    fn deserialize<D: de::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let spanned = Spanned::<Raw>::deserialize(deserializer)?;
        let (line, column) = line_and_column(spanned.referenced);
        let value = match spanned.value.0 {
            Value::Spanned { value, is_real, .. } => {
                let span = spanned.defined.span();
                let (start, length) =
                    (span.byte_offset().unwrap_or(0), span.byte_len().unwrap_or(0));
                Value::Spanned { start, length, value, is_real }
            }
            value => value,
        };
        Ok(Self { line, column, value })
    }
}

/// A node's value before its place is known.
struct Raw(Value);

impl Raw {
    fn number(value: String, is_real: bool) -> Self {
        Self(Value::Spanned { start: 0, length: 0, value, is_real })
    }
}

impl<'de> Deserialize<'de> for Raw {
    fn deserialize<D: de::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(RawVisitor)
    }
}

struct RawVisitor;

impl<'de> Visitor<'de> for RawVisitor {
    type Value = Raw;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a YAML value")
    }

    fn visit_unit<E: de::Error>(self) -> Result<Raw, E> {
        Ok(Raw(Value::Null))
    }

    fn visit_bool<E: de::Error>(self, flag: bool) -> Result<Raw, E> {
        Ok(Raw(Value::Flag(flag)))
    }

    fn visit_u64<E: de::Error>(self, number: u64) -> Result<Raw, E> {
        Ok(Raw::number(number.to_string(), false))
    }

    fn visit_i64<E: de::Error>(self, number: i64) -> Result<Raw, E> {
        Ok(Raw::number(number.to_string(), false))
    }

    fn visit_u128<E: de::Error>(self, number: u128) -> Result<Raw, E> {
        Ok(Raw::number(number.to_string(), false))
    }

    fn visit_i128<E: de::Error>(self, number: i128) -> Result<Raw, E> {
        Ok(Raw::number(number.to_string(), false))
    }

    /// The float is never used: the text is taken from the source.
    fn visit_f64<E: de::Error>(self, number: f64) -> Result<Raw, E> {
        Ok(Raw::number(number.to_string(), true))
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<Raw, E> {
        Ok(Raw(Value::Text(text.to_owned())))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Raw, A::Error> {
        let mut list = Vec::new();
        while let Some(item) = items.next_element::<Node>()? {
            list.push(item);
        }
        Ok(Raw(Value::List(list)))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut members: A) -> Result<Raw, A::Error> {
        let mut map = Vec::new();
        while let Some(member) = members.next_entry::<Node, Node>()? {
            map.push(member);
        }
        Ok(Raw(Value::Map(map)))
    }
}
