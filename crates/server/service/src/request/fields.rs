//! Reads the fields of a JSON body one by one; null counts as absent.
//!
//! Clients rely on its error messages and on its leniency, such as accepting `"5"` for 5. Each
//! method takes an [`api::field!`], so a read compiles only if the request type declares that field
//! with a matching type. `Json::read` does the same for a whole type.
//!
//! Invariant: a field of the wrong type, or beyond its limit, is a 400 that names it by its path.

use api::Field;
use serde_json::{Map, Value};
use types::limits::{LIST_ITEMS_MAX, STRING_BYTES_MAX};
use types::name_fault;

use crate::response::problem::Problem;

/// The members of an object that are not read yet.
pub(crate) struct Fields {
    members: Map<String, Value>,
    /// The [`length_bit`] of each name that the members have had.
    lengths: u64,
    /// Fields that were sent under an alias, with that alias.
    respelled: Vec<(&'static str, &'static str)>,
    /// Names that the route has read, present or not.
    asked: Vec<&'static str>,
    /// Aliases that the route accepts for them.
    others: Vec<&'static str>,
}

/// The declared types of the fields that are read as a string.
pub(crate) trait Text {}
impl Text for String {}
impl Text for Option<String> {}
impl Text for api::OrderStatus {}
impl Text for api::Role {}
impl Text for Option<api::Role> {}
impl Text for Option<api::Effect> {}

/// The declared types of the fields that are read as a list of strings.
pub(crate) trait TextList {}
impl TextList for Vec<String> {}
impl TextList for Option<Vec<String>> {}

/// The declared types of the fields that are read as a whole number.
pub(crate) trait Whole {}
impl Whole for u64 {}
impl Whole for Option<u64> {}
impl Whole for Option<u32> {}

/// The declared types of the fields that are read as an object.
pub(crate) trait Object {}
impl Object for Map<String, Value> {}
impl Object for Option<Map<String, Value>> {}
impl Object for Option<Value> {}

/// About as many names as a route asks for.
const NAMES: usize = 32;

/// Shorter names are too similar to unrelated words.
const LONG_CHARS_MIN: usize = 9;

impl Fields {
    /// The members of a body; [`crate::request::body::JsonBody`] accepts only objects.
    pub(crate) fn of(body: Value) -> Self {
        let members = match body {
            Value::Object(members) => members,
            _ => Map::new(),
        };
        Self {
            lengths: members.keys().fold(0, |lengths, name| lengths | length_bit(name)),
            members,
            respelled: Vec::new(),
            asked: Vec::with_capacity(NAMES),
            others: Vec::with_capacity(NAMES),
        }
    }

    /// Most names are absent, which their length or a look at the members shows sooner than a hash.
    fn take(&mut self, name: &str) -> Option<Value> {
        if self.lengths & length_bit(name) == 0 || !self.members.keys().any(|one| one == name) {
            return None;
        }
        self.members.swap_remove(name)
    }

    /// Accepts an alias for a field.
    ///
    /// # Errors
    /// 400 if both were sent with different values.
    pub(crate) fn respell(
        &mut self,
        known: &'static str,
        other: &'static str,
    ) -> Result<(), Problem> {
        self.others.push(other);
        let value = self.take(other).filter(|value| !value.is_null());
        let Some(value) = value else { return Ok(()) };
        match self.members.get(known) {
            None | Some(Value::Null) => {
                self.members.insert(known.to_owned(), value);
                self.lengths |= length_bit(known);
                self.respelled.push((known, other));
                Ok(())
            }
            Some(first) if same(first, &value) => Ok(()),
            Some(_) => {
                let known = self.path_as_sent(known);
                let message = format!("conflicts with {known}; send one of them");
                Err(Problem::field(path(other), message))
            }
        }
    }

    /// The path of a field as it was sent.
    pub(crate) fn path<T>(&self, field: Field<T>) -> String {
        self.path_as_sent(field.name())
    }

    fn path_as_sent(&self, name: &str) -> String {
        let sent = self.respelled.iter().find(|(known, _)| *known == name);
        path(sent.map_or(name, |(_, sent)| sent))
    }

    /// Names of the unread members that are not null.
    pub(crate) fn left(&self) -> impl Iterator<Item = &str> {
        self.members.iter().filter(|(_, value)| !value.is_null()).map(|(name, _)| name.as_str())
    }

    /// Any value but null. The caller checks its type.
    pub(crate) fn value<T>(&mut self, field: Field<T>) -> Option<Value> {
        self.asked.push(field.name());
        self.take(field.name()).filter(|value| !value.is_null())
    }

    /// Any value, null too; `None` only if the member is absent.
    pub(crate) fn sent<T>(&mut self, field: Field<T>) -> Option<Value> {
        self.asked.push(field.name());
        self.take(field.name())
    }

    /// A string within the general length limit.
    pub(crate) fn string(&mut self, field: Field<impl Text>) -> Result<Option<String>, Problem> {
        match self.value(field) {
            None => Ok(None),
            Some(Value::String(text)) if text.len() <= STRING_BYTES_MAX => Ok(Some(text)),
            Some(Value::String(_)) => {
                let message = format!("longer than {STRING_BYTES_MAX} bytes");
                Err(Problem::field(self.path(field), message))
            }
            Some(other) => Err(self.wrong_type(field, "a string", &other)),
        }
    }

    /// A string that is not blank.
    pub(crate) fn words(&mut self, field: Field<impl Text>) -> Result<Option<String>, Problem> {
        Ok(self.string(field)?.filter(|text| !text.is_empty()))
    }

    /// A name that rules refer to: invisible characters, for example from copying, would make it a
    /// different one, so they are refused.
    pub(crate) fn name(&mut self, field: Field<impl Text>) -> Result<Option<String>, Problem> {
        let found = self.words(field)?;
        if let Some(found) = &found {
            check_name(found, || self.path(field))?;
        }
        Ok(found)
    }

    /// A list of names; absent is empty.
    pub(crate) fn names(&mut self, field: Field<impl TextList>) -> Result<Vec<String>, Problem> {
        let names = self.strings(field)?;
        for (index, found) in names.iter().enumerate() {
            check_name(found, || format!("{}[{index}]", self.path(field)))?;
        }
        Ok(names)
    }

    /// A list of strings; absent is empty.
    pub(crate) fn strings(&mut self, field: Field<impl TextList>) -> Result<Vec<String>, Problem> {
        let items = match self.value(field) {
            None => return Ok(Vec::new()),
            Some(Value::Array(items)) => items,
            Some(other) => return Err(self.wrong_type(field, "a list of strings", &other)),
        };
        if items.len() > LIST_ITEMS_MAX {
            let message = format!("more than {LIST_ITEMS_MAX} items");
            return Err(Problem::field(self.path(field), message));
        }
        let item = |(index, item)| match item {
            Value::String(text) if text.len() <= STRING_BYTES_MAX => Ok(text),
            Value::String(_) => {
                let message = format!("longer than {STRING_BYTES_MAX} bytes");
                Err(Problem::field(format!("{}[{index}]", self.path(field)), message))
            }
            other => {
                Err(wrong_type_at(format!("{}[{index}]", self.path(field)), "a string", &other))
            }
        };
        items.into_iter().enumerate().map(item).collect()
    }

    /// An object.
    pub(crate) fn object(
        &mut self,
        field: Field<impl Object>,
    ) -> Result<Option<Map<String, Value>>, Problem> {
        match self.value(field) {
            None => Ok(None),
            Some(Value::Object(members)) => Ok(Some(members)),
            Some(other) => Err(self.wrong_type(field, "an object", &other)),
        }
    }

    /// Refuses unknown members, for routes where ignoring a misspelled one would be harmful.
    /// `unused` are those that existing clients may send and that are ignored.
    ///
    /// # Errors
    /// 400 that names the field that was probably meant, or all that the route accepts.
    pub(crate) fn nothing_else(&self, unused: &[&str]) -> Result<(), Problem> {
        let found = self.members.keys().find(|name| !unused.contains(&name.as_str()));
        let Some(name) = found else { return Ok(()) };
        let taken = self.taken();
        if let Some(meant) = nearest(name, taken.iter().copied()) {
            return Err(misspelled(name, meant));
        }
        let taken = if taken.is_empty() { "no fields".into() } else { taken.join(", ") };
        Err(Problem::field(path(name), format!("no such field; this request takes {taken}")))
    }

    /// Refuses unknown members that resemble a known one, for routes where refusing a request
    /// because of other unknown members would be harmful.
    ///
    /// # Errors
    /// 400 that names the field that was probably meant.
    pub(crate) fn nothing_misspelled(&self) -> Result<(), Problem> {
        for name in self.left() {
            if let Some(meant) = nearest(name, self.taken().into_iter()) {
                return Err(misspelled(name, meant));
            }
        }
        Ok(())
    }

    /// Names that the route accepts, without aliases that differ only in case and separators.
    fn taken(&self) -> Vec<&'static str> {
        let mut taken = self.asked.clone();
        for other in &self.others {
            if !taken.iter().any(|known| bare(known) == bare(other)) {
                taken.push(other);
            }
        }
        taken
    }

    /// 400 for a value of the wrong type.
    pub(crate) fn wrong_type<T>(&self, field: Field<T>, expected: &str, found: &Value) -> Problem {
        wrong_type_at(self.path(field), expected, found)
    }

    /// A span of time in milliseconds, as `read` parses it.
    pub(crate) fn span(
        &mut self,
        field: Field<impl Text>,
        read: impl Fn(&str) -> Option<u64>,
        expected: &str,
    ) -> Result<Option<u64>, Problem> {
        let Some(text) = self.string(field)? else { return Ok(None) };
        read(&text).map(Some).ok_or_else(|| Problem::field(self.path(field), expected))
    }

    /// True or false; false if absent.
    pub(crate) fn flag(&mut self, field: Field<Option<bool>>) -> Result<bool, Problem> {
        match self.value(field) {
            None => Ok(false),
            Some(Value::Bool(flag)) => Ok(flag),
            Some(other) => Err(self.wrong_type(field, "true or false", &other)),
        }
    }

    /// A whole number from 0 on, as a number or as text; 5.0 is 5.
    pub(crate) fn whole(
        &mut self,
        field: Field<impl Whole>,
        max: u64,
    ) -> Result<Option<u64>, Problem> {
        let text = match self.value(field) {
            None => return Ok(None),
            Some(Value::Number(number)) => {
                payloads::json::plain_number(number.as_str()).unwrap_or_default()
            }
            Some(Value::String(text)) => text,
            Some(other) => return Err(self.wrong_type(field, "a whole number", &other)),
        };
        let number = whole(&text).filter(|number| *number <= max);
        let message = || format!("expected a whole number from 0 to {max}");
        number.map(Some).ok_or_else(|| Problem::field(self.path(field), message()))
    }
}

fn length_bit(name: &str) -> u64 {
    1 << (name.len() % 64)
}

/// Refuses an invalid name.
///
/// # Errors
/// 400 that shows the character.
pub(crate) fn check_name(name: &str, place: impl FnOnce() -> String) -> Result<(), Problem> {
    match name_fault(name) {
        Some(fault) => Err(Problem::field(place(), format!("the name has {fault}"))),
        None => Ok(()),
    }
}

/// Parses a whole number, also with a decimal point and zeros.
fn whole(text: &str) -> Option<u64> {
    let (digits, zeros) = text.split_once('.').unwrap_or((text, "0"));
    let all_digits = !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit());
    let is_whole = !zeros.is_empty() && zeros.bytes().all(|byte| byte == b'0');
    (all_digits && is_whole).then(|| digits.parse().ok()).flatten()
}

/// The path of a member whose name is only known at run time.
pub(crate) fn path(name: &str) -> String {
    format!("$.{name}")
}

/// The nearest known name: one or two edits apart, ignoring case and separators.
pub(crate) fn nearest<'k>(name: &str, known: impl Iterator<Item = &'k str>) -> Option<&'k str> {
    let edits_max = if name.chars().count() < LONG_CHARS_MIN { 1 } else { 2 };
    let bare = bare(name);
    // Each character that a known name lacks takes an edit, which rules out most of them cheaply.
    let may_be_near = |known: &&str| {
        let is_lacking = |one: &char| !known.chars().any(|own| own.eq_ignore_ascii_case(one));
        !known.is_ascii() || bare.chars().filter(is_lacking).count() <= edits_max
    };
    let near = known.filter(may_be_near).map(|known| (edits(&bare, known), known));
    let (distance, known) = near.min()?;
    (distance <= edits_max).then_some(known)
}

/// 400 for a misspelled field.
pub(crate) fn misspelled(name: &str, meant: &str) -> Problem {
    let message = format!("no such field; did you mean `{meant}`?");
    Problem::field(path(name), message).with(|body| &mut body.nearest, meant.to_owned())
}

/// Edit distance between two names, ignoring case and separators.
fn edits(bare_name: &str, known: &str) -> usize {
    yaml_reader::distance(bare_name, &bare(known))
}

fn bare(name: &str) -> String {
    let letters = name.chars().filter(|character| !matches!(character, '_' | '-' | ' '));
    letters.flat_map(char::to_lowercase).take(64).collect()
}

/// Whether two values are equal; a number equals any notation of it, also as text.
fn same(one: &Value, other: &Value) -> bool {
    let number = |value: &Value| match value {
        Value::Number(number) => payloads::json::plain_number(&number.to_string()),
        Value::String(text) => payloads::json::plain_number(text),
        _ => None,
    };
    let numbers = one.is_number() || other.is_number();
    one == other || (numbers && number(one).is_some_and(|one| Some(one) == number(other)))
}

/// 400 for a value of the wrong type.
pub(crate) fn wrong_type(name: &str, expected: &str, found: &Value) -> Problem {
    wrong_type_at(path(name), expected, found)
}

fn wrong_type_at(path: String, expected: &str, found: &Value) -> Problem {
    let found = match found {
        Value::Null => "null",
        Value::Bool(_) => "a boolean",
        Value::Number(_) => "a number",
        Value::String(_) => "a string",
        Value::Array(_) => "a list",
        Value::Object(_) => "an object",
    };
    Problem::field(path, format!("expected {expected}, found {found}"))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn nearest_skips_only_distant_names(name in "[a-dA_é]{0,11}", known in "[a-eB_É]{0,11}") {
            let edits_max = if name.chars().count() < LONG_CHARS_MIN { 1 } else { 2 };
            let is_near = edits(&bare(&name), &known) <= edits_max;
            prop_assert_eq!(nearest(&name, [known.as_str()].into_iter()).is_some(), is_near);
        }
    }
}
