//! The strict reader: `serde_json` does the grammar, this file refuses what is ambiguous.
//!
//! Numbers of arbitrary precision reach a visitor as a map with one reserved key and an *owned*
//! text; a real object with that key hands out borrowed or transient text. That tells them apart,
//! and a test watches that it stays so.

use core::fmt;

use serde::de::{self, DeserializeSeed, MapAccess, SeqAccess, Visitor};
use serde_json::map::Entry;
use serde_json::{Map, Number, Value};
use types::limits::{JSON_DEPTH_MAX, JSON_KEY_BYTES_MAX, JSON_VALUES_MAX};

use super::dense::{Canonical, PAYLOAD};
use super::{JsonError, place};

/// The prefix of the keys that `serde_json` keeps for itself.
const RESERVED: &str = "$serde_json::private::";
/// Bytes of an error's path: the message repeats it.
const PATH_BYTES_MAX: usize = 128;

/// Reads one JSON value from bytes.
///
/// # Errors
/// [`JsonError`] names the place.
pub fn parse(bytes: &[u8]) -> Result<Value, JsonError> {
    parse_str(utf8(bytes)?)
}

/// Reads one JSON value from text.
///
/// # Errors
/// [`JsonError`] names the place.
pub fn parse_str(text: &str) -> Result<Value, JsonError> {
    State::new(text).read(text)
}

/// Reads a request without its payload, and the canonical text of that. The other members may have
/// `values_max` values.
pub(super) fn parse_around_payload(
    bytes: &[u8],
    values_max: usize,
) -> Result<(Value, Option<String>), JsonError> {
    let text = utf8(bytes)?;
    let mut state = State { skips_payload: true, parsed_left: values_max, ..State::new(text) };
    Ok((state.read(text)?, state.payload))
}

fn utf8(bytes: &[u8]) -> Result<&str, JsonError> {
    core::str::from_utf8(bytes).map_err(|error| {
        let before = &bytes[..error.valid_up_to()];
        let line_start = before.iter().rposition(|byte| *byte == b'\n').map_or(0, |at| at + 1);
        JsonError {
            path: "$".into(),
            message: "invalid UTF-8".into(),
            line: 1 + before.iter().filter(|byte| **byte == b'\n').count(),
            column: 1 + before.len() - line_start,
            strictness: true,
        }
    })
}

/// The number of entries of each list and object, in the order in which they begin.
///
/// A list that grows by doubling takes up to four times the memory of its items, so each is
/// allocated once. For a text that is refused the numbers may be wrong, but their sum is bounded.
fn lengths(text: &[u8]) -> Vec<u32> {
    let mut lengths: Vec<u32> = Vec::with_capacity((text.len() / 16).min(128));
    let (mut open, mut depth) = ([0; JSON_DEPTH_MAX], 0);
    let (mut at, mut entries, mut is_first) = (0, 0, false);
    while let Some(&byte) = text.get(at) {
        at += 1;
        if byte <= b' ' {
            continue;
        }
        if core::mem::take(&mut is_first) && !matches!(byte, b']' | b'}') || byte == b',' {
            entries += 1;
            if depth == 0 || entries > JSON_VALUES_MAX {
                break;
            }
            lengths[open[depth - 1]] += 1;
        }
        match byte {
            b'"' => at = string_end(text, at),
            b'[' | b'{' if depth == JSON_DEPTH_MAX || lengths.len() > entries => break,
            b'[' | b'{' => {
                open[depth] = lengths.len();
                lengths.push(0);
                (depth, is_first) = (depth + 1, true);
            }
            b']' | b'}' if depth <= 1 => break,
            b']' | b'}' => depth -= 1,
            _ => {}
        }
    }
    lengths
}

/// The position after the string whose content begins at `at`.
pub(super) fn string_end(text: &[u8], mut at: usize) -> usize {
    while let Some(step) = text.get(at..).and_then(|rest| memchr::memchr2(b'"', b'\\', rest)) {
        if text[at + step] == b'"' {
            return at + step + 1;
        }
        at += step + 2;
    }
    text.len()
}

/// The library's message without its own position.
fn plain_message(error: &serde_json::Error) -> String {
    let text = error.to_string();
    match text.rfind(" at line ") {
        Some(at) => text[..at].to_owned(),
        None => text,
    }
}

pub(super) enum Step {
    Key(String),
    Item(usize),
}

/// The path of the value being read; after an error it stays there.
pub(super) struct State {
    pub(super) steps: Vec<Step>,
    /// The [`lengths`] of the lists and objects that have not begun yet.
    lengths: std::vec::IntoIter<u32>,
    /// Values begun so far.
    values: usize,
    strictness: bool,
    /// How many more values may be built.
    parsed_left: usize,
    /// The member [`PAYLOAD`] is not built, but written to `payload`.
    skips_payload: bool,
    payload: Option<String>,
}

impl State {
    fn new(text: &str) -> Self {
        Self {
            steps: Vec::new(),
            lengths: lengths(text.as_bytes()).into_iter(),
            values: 0,
            strictness: false,
            parsed_left: usize::MAX,
            skips_payload: false,
            payload: None,
        }
    }

    fn read(&mut self, text: &str) -> Result<Value, JsonError> {
        let mut deserializer = serde_json::Deserializer::from_str(text);
        let value = Strict { state: self }.deserialize(&mut deserializer);
        let value = value.and_then(|value| deserializer.end().map(|()| value));
        value.map_err(|error| JsonError {
            path: self.path(),
            message: plain_message(&error),
            line: error.line().max(1),
            column: error.column().max(1),
            strictness: self.strictness,
        })
    }

    /// Reads the next value of an object as the payload.
    fn take_payload<'de, A: MapAccess<'de>>(&mut self, members: &mut A) -> Result<(), A::Error> {
        if self.payload.is_some() {
            return Err(self.refuse_twice(PAYLOAD));
        }
        let mut text = String::new();
        self.steps.push(Step::Key(PAYLOAD.into()));
        members.next_value_seed(Canonical { state: self, text: &mut text })?;
        self.steps.pop();
        self.payload = Some(text);
        Ok(())
    }

    /// Begins a list or an object, and returns its length.
    pub(super) fn enter<E: de::Error>(&mut self) -> Result<usize, E> {
        if self.steps.len() >= JSON_DEPTH_MAX {
            return Err(self.refuse(format!("nested deeper than {JSON_DEPTH_MAX}")));
        }
        Ok(self.lengths.next().unwrap_or(0) as usize)
    }

    pub(super) fn refuse_twice<E: de::Error>(&mut self, key: &str) -> E {
        self.steps.push(Step::Key(key.into()));
        self.refuse("the same key twice in one object")
    }

    fn path(&self) -> String {
        let shown = |step| match step {
            &Step::Item(index) => place::Step::Item(index),
            Step::Key(name) => place::Step::Key(name),
        };
        place::text(&self.steps.iter().map(shown).collect::<Vec<_>>(), PATH_BYTES_MAX)
    }

    /// Counts a value that begins.
    pub(super) fn begin<E: de::Error>(&mut self) -> Result<(), E> {
        self.values += 1;
        if self.values > JSON_VALUES_MAX {
            return Err(self.refuse(format!("more than {JSON_VALUES_MAX} values")));
        }
        Ok(())
    }

    pub(super) fn key<E: de::Error>(&mut self, key: &str) -> Result<(), E> {
        if key.starts_with(RESERVED) {
            return Err(self.refuse("a key is reserved"));
        }
        if key.len() > JSON_KEY_BYTES_MAX {
            return Err(self.refuse(format!("a key is longer than {JSON_KEY_BYTES_MAX} bytes")));
        }
        self.text(key)
    }

    fn refuse<E: de::Error>(&mut self, message: impl fmt::Display) -> E {
        self.strictness = true;
        E::custom(message)
    }

    pub(super) fn text<E: de::Error>(&mut self, text: &str) -> Result<(), E> {
        if text.contains('\0') {
            return Err(self.refuse("a string contains NUL"));
        }
        Ok(())
    }
}

struct Strict<'a> {
    state: &'a mut State,
}

impl<'de> DeserializeSeed<'de> for Strict<'_> {
    type Value = Value;

    fn deserialize<D: de::Deserializer<'de>>(self, deserializer: D) -> Result<Value, D::Error> {
        self.state.begin()?;
        let Some(left) = self.state.parsed_left.checked_sub(1) else {
            return Err(self.state.refuse("too many short values outside `payload`"));
        };
        self.state.parsed_left = left;
        deserializer.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for Strict<'_> {
    type Value = Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a JSON value")
    }

    fn visit_unit<E: de::Error>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }

    fn visit_bool<E: de::Error>(self, flag: bool) -> Result<Value, E> {
        Ok(Value::Bool(flag))
    }

    fn visit_u64<E: de::Error>(self, number: u64) -> Result<Value, E> {
        Ok(Value::Number(number.into()))
    }

    fn visit_i64<E: de::Error>(self, number: i64) -> Result<Value, E> {
        Ok(Value::Number(number.into()))
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<Value, E> {
        self.state.text(text)?;
        Ok(Value::String(text.to_owned()))
    }

    fn visit_string<E: de::Error>(self, text: String) -> Result<Value, E> {
        self.state.text(&text)?;
        Ok(Value::String(text))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Value, A::Error> {
        let mut list = Vec::with_capacity(self.state.enter()?);
        self.state.steps.push(Step::Item(0));
        while let Some(item) = items.next_element_seed(Strict { state: &mut *self.state })? {
            list.push(item);
            if let Some(Step::Item(index)) = self.state.steps.last_mut() {
                *index = list.len();
            }
        }
        self.state.steps.pop();
        Ok(Value::Array(list))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut members: A) -> Result<Value, A::Error> {
        let mut object = Map::new();
        let mut first = true;
        while let Some(key) = members.next_key::<String>()? {
            if first {
                if key == NUMBER_KEY
                    && let Ok(Written(Some(number))) = members.next_value::<Written>()
                {
                    return Ok(Value::Number(number));
                }
                object = Map::with_capacity(self.state.enter()?);
                first = false;
            }
            self.state.key(&key)?;
            if self.state.skips_payload && self.state.steps.is_empty() && key == PAYLOAD {
                self.state.take_payload(&mut members)?;
                continue;
            }
            self.state.steps.push(Step::Key(key));
            let value = members.next_value_seed(Strict { state: &mut *self.state })?;
            let Some(Step::Key(key)) = self.state.steps.pop() else {
                unreachable!("the step pushed above");
            };
            match object.entry(key) {
                Entry::Vacant(entry) => entry.insert(value),
                Entry::Occupied(entry) => return Err(self.state.refuse_twice(entry.key())),
            };
        }
        if first {
            self.state.enter()?;
        }
        Ok(Value::Object(object))
    }
}

pub(super) const NUMBER_KEY: &str = "$serde_json::private::Number";

/// The digits of a number, or nothing where an object only looks like one.
pub(super) struct Written(pub(super) Option<Number>);

impl<'de> de::Deserialize<'de> for Written {
    fn deserialize<D: de::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(WrittenVisitor)
    }
}

struct WrittenVisitor;

impl Visitor<'_> for WrittenVisitor {
    type Value = Written;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the digits of a number")
    }

    fn visit_string<E: de::Error>(self, digits: String) -> Result<Written, E> {
        Ok(Written(Some(digits.parse().map_err(E::custom)?)))
    }

    fn visit_str<E: de::Error>(self, _: &str) -> Result<Written, E> {
        Ok(Written(None))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lists_have_no_spare_capacity() {
        let text = r#"[ 1.5, {"a,[\"": [ ], "b\\": { }}, [[0]], "]", [1, 2, 3, 4, 5] ]"#;
        assert_eq!(lengths(text.as_bytes()), [5, 2, 0, 0, 1, 1, 5]);
        let value = parse_str(text).unwrap();
        let capacities = [&value, &value[2], &value[4]].map(|it| it.as_array().unwrap().capacity());
        assert_eq!(capacities, [5, 1, 5]);
    }

    #[test]
    fn invalid_text_reserves_no_more_than_valid_text() {
        for unit in [",", "[", "[]", "]", "\"\\"] {
            let lengths = lengths(format!("[{}", unit.repeat(JSON_VALUES_MAX + 9)).as_bytes());
            assert!(lengths.len() <= JSON_DEPTH_MAX, "{unit}");
            assert!(lengths.iter().sum::<u32>() as usize <= JSON_VALUES_MAX, "{unit}");
        }
    }
}
