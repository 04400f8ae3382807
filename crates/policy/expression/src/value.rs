//! Values of expressions. Cloning one is cheap, and JSON is borrowed one level at a time.
//!
//! Invariant: the keys of a map are visited in sorted order, however the JSON was written.

use std::cmp::Ordering;
use std::sync::Arc;

use jiff::SignedDuration;
use serde_json::Value as Json;

use crate::error::Outcome;
use crate::number::Number;
use crate::steps::{ALLOCATION_BYTES, Steps, search_depth};
use crate::unicode::composed;

/// The most that a long number takes on the heap, even inside an optional.
const BOXED_BYTES: usize = 192;

/// The value of a variable or of an expression.
#[derive(Clone, Debug)]
pub struct Value<'a>(pub(crate) Data<'a>);

/// A named list of a policy. It behaves as a list in its written order, but `in` finds a string or
/// a number by binary search.
#[derive(Clone, Debug, PartialEq)]
pub struct SortedList {
    items: Vec<Json>,
    /// The positions of the strings, sorted by their text.
    texts: Vec<usize>,
    /// The composed forms of the strings that are written in another form, sorted.
    recomposed: Vec<String>,
    numbers: Vec<Number>,
    /// The positions of the other items, of one string and of one number.
    samples: Vec<usize>,
}

#[derive(Clone, Debug)]
pub(crate) enum Data<'a> {
    Null,
    Bool(bool),
    Number(Number),
    /// A JSON number beyond the limits. Using it is an error, but its neighbours stay usable.
    OutOfRange,
    Text(&'a str),
    SharedText(Arc<str>),
    Bytes(Arc<[u8]>),
    /// The time since the Unix epoch.
    Timestamp(SignedDuration),
    /// Nanoseconds.
    Duration(i64),
    List(List<'a>),
    Map(Map<'a>),
    Optional(Option<Arc<Value<'a>>>),
    Type(&'static str),
}

#[derive(Clone, Debug)]
pub(crate) enum List<'a> {
    Json(&'a [Json]),
    Sorted(&'a SortedList),
    Built(Arc<[Value<'a>]>),
}

#[derive(Clone, Debug)]
pub(crate) enum Map<'a> {
    Json(&'a serde_json::Map<String, Json>),
    /// Sorted by [`key_order`], without repeated keys.
    Built(Arc<[(Value<'a>, Value<'a>)]>),
}

impl<'a> Value<'a> {
    /// The value `null`.
    pub const NULL: Value<'static> = Value(Data::Null);

    /// Borrows JSON. Numbers are read exactly from their digits.
    pub fn from_json(json: &'a Json) -> Self {
        Value(match json {
            Json::Null => Data::Null,
            Json::Bool(value) => Data::Bool(*value),
            Json::Number(number) => {
                Number::parse(number.as_str()).map_or(Data::OutOfRange, Data::Number)
            }
            Json::String(text) => Data::Text(text),
            Json::Array(items) => Data::List(List::Json(items)),
            Json::Object(fields) => Data::Map(Map::Json(fields)),
        })
    }

    /// A bool.
    pub fn from_bool(value: bool) -> Self {
        Value(Data::Bool(value))
    }

    /// A whole number.
    pub fn from_u64(value: u64) -> Self {
        Self::from_number(Number::from_i128(value.into()))
    }

    /// A number.
    pub fn from_number(number: Number) -> Self {
        Value(Data::Number(number))
    }

    /// A borrowed string.
    pub fn from_text(text: &'a str) -> Self {
        Value(Data::Text(text))
    }

    /// A copy of a string.
    pub fn from_copied_text(text: &str) -> Self {
        Value(Data::SharedText(text.into()))
    }

    /// A timestamp, given in milliseconds since the Unix epoch.
    pub fn from_unix_ms(unix_ms: i64) -> Self {
        Value(Data::Timestamp(SignedDuration::from_millis(unix_ms)))
    }

    /// Borrows a named list.
    pub fn from_list(list: &'a SortedList) -> Self {
        Value(Data::List(List::Sorted(list)))
    }

    /// A list of values.
    pub fn from_items(items: Vec<Value<'a>>) -> Self {
        Value(Data::List(List::Built(items.into())))
    }

    /// The type as messages name it, such as "a string" or "null".
    pub fn type_name(&self) -> &'static str {
        match self.0 {
            Data::Null => "null",
            Data::Bool(_) => "a bool",
            Data::Number(_) => "a number",
            Data::OutOfRange => "an out-of-range number",
            Data::Text(_) | Data::SharedText(_) => "a string",
            Data::Bytes(_) => "bytes",
            Data::Timestamp(_) => "a timestamp",
            Data::Duration(_) => "a duration",
            Data::List(_) => "a list",
            Data::Map(_) => "a map",
            Data::Optional(_) => "an optional",
            Data::Type(_) => "a type",
        }
    }

    /// The text, if this is a string.
    pub fn as_text(&self) -> Option<&str> {
        match &self.0 {
            Data::Text(text) => Some(text),
            Data::SharedText(text) => Some(text),
            _ => None,
        }
    }

    /// The number, if this is one within the limits.
    pub fn as_number(&self) -> Option<Number> {
        if let Data::Number(number) = &self.0 { Some(number.clone()) } else { None }
    }

    /// The bool, if this is one.
    pub fn as_bool(&self) -> Option<bool> {
        if let Data::Bool(value) = self.0 { Some(value) } else { None }
    }

    /// Whether this is `null`.
    pub fn is_null(&self) -> bool {
        matches!(self.0, Data::Null)
    }

    pub(crate) fn from_count(count: usize) -> Self {
        Self::from_u64(count as u64)
    }

    pub(crate) fn from_option(value: Option<Value<'a>>) -> Self {
        Value(Data::Optional(value.map(Arc::new)))
    }

    /// A clone that avoids the shared counter of a string, for which threads would contend.
    pub(crate) fn borrowed(&'a self) -> Self {
        self.as_text().map_or_else(|| self.clone(), Value::from_text)
    }

    /// What reading all of a scalar costs.
    pub(crate) fn steps(&self) -> usize {
        let bytes = match &self.0 {
            Data::Number(number) => return number.steps(),
            Data::Bytes(bytes) => bytes.len(),
            _ => self.as_text().map_or(0, str::len),
        };
        bytes / crate::limits::BYTES_PER_STEP
    }

    /// Charges for the memory that this value takes as an item of a new collection. The contents of
    /// strings and collections were charged when they were built.
    pub(crate) fn stored(self, steps: &mut Steps) -> Outcome<Self> {
        let boxed_bytes = match &self.0 {
            Data::Number(number) if number.steps() > 0 => BOXED_BYTES,
            Data::Optional(Some(_)) => BOXED_BYTES,
            Data::List(List::Built(_)) | Data::Map(Map::Built(_)) => ALLOCATION_BYTES,
            _ => 0,
        };
        steps.allocate(size_of::<Self>() + boxed_bytes).map(|()| self)
    }

    /// An upper bound on the charged memory that this value keeps in use.
    pub(crate) fn retained_bytes(&self) -> usize {
        match &self.0 {
            Data::SharedText(text) => ALLOCATION_BYTES + text.len(),
            Data::Bytes(bytes) => ALLOCATION_BYTES + bytes.len(),
            Data::List(List::Built(_)) | Data::Map(Map::Built(_)) | Data::Optional(_) => usize::MAX,
            _ => 0,
        }
    }

    /// A copy of a string, charged to `steps`.
    pub(crate) fn copy_text(text: &str, steps: &mut Steps) -> Outcome<Self> {
        steps.allocate_text(text.len()).map(|()| Self::from_copied_text(text))
    }

    /// Borrows an item or a field, and charges for reading the digits of a long number.
    fn read(json: &'a Json, steps: &mut Steps) -> Outcome<Self> {
        if let Some(reads) = &mut steps.reads {
            reads.insert(json);
        }
        let value = Value::from_json(json);
        if let Json::Number(digits) = json {
            steps.charge(value.steps() + digits.as_str().len() / 8)?;
        }
        Ok(value)
    }
}

impl SortedList {
    /// Indexes `items`.
    pub fn new(items: Vec<Json>) -> Self {
        let (mut texts, mut numbers, mut samples) = (Vec::new(), Vec::new(), Vec::new());
        for (position, item) in items.iter().enumerate() {
            let is_sample = match Value::from_json(item).0 {
                Data::Text(_) => {
                    texts.push(position);
                    texts.len() == 1
                }
                Data::Number(number) => {
                    numbers.push(number);
                    numbers.len() == 1
                }
                _ => true,
            };
            samples.extend(is_sample.then_some(position));
        }
        texts.sort_by_key(|position| items[*position].as_str());
        numbers.sort();
        let recompose = |text: &str| {
            let form = composed(text.into());
            (form != text).then(|| form.into_owned())
        };
        let mut recomposed: Vec<String> =
            items.iter().filter_map(Json::as_str).filter_map(recompose).collect();
        recomposed.sort();
        SortedList { items, texts, recomposed, numbers, samples }
    }

    /// The items in their written order.
    pub fn items(&self) -> &[Json] {
        &self.items
    }

    /// Whether `value` is one of the strings or numbers.
    pub(crate) fn is_indexed(&self, value: &Value<'_>, steps: &mut Steps) -> Outcome<bool> {
        steps.charge(search_depth(self.items.len()) * (1 + value.steps()))?;
        Ok(match (&value.0, value.as_text()) {
            (Data::Number(number), _) => self.numbers.binary_search(number).is_ok(),
            (_, None) => false,
            (_, text) => {
                self.texts.binary_search_by_key(&text, |at| self.items[*at].as_str()).is_ok()
            }
        })
    }

    /// Whether one of the strings has this composed form.
    pub(crate) fn has_composed(&self, form: &str, steps: &mut Steps) -> Outcome<bool> {
        Ok(self.is_indexed(&Value::from_text(form), steps)?
            || self.recomposed.binary_search_by_key(&form, String::as_str).is_ok())
    }

    /// Comparing a value that is not indexed with these items has the same outcome as comparing
    /// it with all items.
    pub(crate) fn samples(&self) -> &[usize] {
        &self.samples
    }
}

impl<'a> List<'a> {
    pub(crate) fn len(&self) -> usize {
        match self {
            List::Json(items) => items.len(),
            List::Sorted(list) => list.items.len(),
            List::Built(items) => items.len(),
        }
    }

    /// The item at `position`, which must be within the list. Reading it costs a step.
    pub(crate) fn item(&self, position: usize, steps: &mut Steps) -> Outcome<Value<'a>> {
        steps.charge(1)?;
        match self {
            List::Json(items) => Value::read(&items[position], steps),
            List::Sorted(list) => Value::read(&list.items[position], steps),
            List::Built(items) => Ok(items[position].clone()),
        }
    }

    pub(crate) fn append_to(&self, items: &mut Vec<Value<'a>>, steps: &mut Steps) -> Outcome<()> {
        for position in 0..self.len() {
            items.push(self.item(position, steps)?.stored(steps)?);
        }
        Ok(())
    }
}

/// A member of a JSON object. Most records have few, and comparing their names is faster than
/// hashing one.
#[must_use]
pub fn member<'j>(members: &'j serde_json::Map<String, Json>, name: &str) -> Option<&'j Json> {
    const COMPARED_MAX: usize = 16;
    if members.len() > COMPARED_MAX {
        return members.get(name);
    }
    members.iter().find_map(|(known, value)| (known == name).then_some(value))
}

impl<'a> Map<'a> {
    pub(crate) fn len(&self) -> usize {
        match self {
            Map::Json(fields) => fields.len(),
            Map::Built(entries) => entries.len(),
        }
    }

    pub(crate) fn get(&self, key: &Value<'_>, steps: &mut Steps) -> Outcome<Option<Value<'a>>> {
        match self {
            Map::Json(fields) => {
                steps.charge(key.steps())?;
                let field = key.as_text().and_then(|name| member(fields, name));
                field.map(|json| Value::read(json, steps)).transpose()
            }
            Map::Built(entries) => {
                steps.charge(search_depth(entries.len()) * key.steps())?;
                let found = entries.binary_search_by(|(other, _)| key_order(other, key));
                Ok(found.ok().map(|position| entries[position].1.clone()))
            }
        }
    }

    /// The type of a key that cannot be compared with `key`, if there is one.
    pub(crate) fn unlike_key(&self, key: &Value<'_>) -> Option<&'static str> {
        let ends = match self {
            Map::Json(_) => [Some("a string"), None],
            Map::Built(entries) => {
                [entries.first(), entries.last()].map(|end| end.map(|(key, _)| key.type_name()))
            }
        };
        ends.into_iter().flatten().find(|name| *name != key.type_name())
    }

    /// The entries in the order of their keys.
    pub(crate) fn entries(&self, steps: &mut Steps) -> Outcome<Arc<[(Value<'a>, Value<'a>)]>> {
        let fields = match self {
            Map::Json(fields) => *fields,
            Map::Built(entries) => return steps.charge(entries.len()).map(|()| entries.clone()),
        };
        let (mut entries, depth) = (Vec::new(), search_depth(fields.len()));
        for (name, json) in fields {
            let key = Value::from_text(name);
            steps.charge(depth * (1 + key.steps()))?;
            entries.push((key.stored(steps)?, Value::read(json, steps)?.stored(steps)?));
        }
        entries.sort_by(|left, right| key_order(&left.0, &right.0));
        Ok(entries.into())
    }
}

/// The order of map keys: bools, then numbers, then strings, each in ascending order.
pub(crate) fn key_order(left: &Value<'_>, right: &Value<'_>) -> Ordering {
    match (&left.0, &right.0) {
        (Data::Bool(left), Data::Bool(right)) => left.cmp(right),
        (Data::Number(left), Data::Number(right)) => left.cmp(right),
        _ => (left.type_name(), left.as_text()).cmp(&(right.type_name(), right.as_text())),
    }
}
