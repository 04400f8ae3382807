//! JSON objects that are parsed one level deep.
//!
//! Invariant: a member that is not set keeps its bytes, and no key occurs twice.

use std::collections::HashSet;
use std::fmt;

use serde::de::{DeserializeOwned, Error as _, MapAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::value::{RawValue, to_raw_value};

/// Any JSON value, as it was written.
pub type Raw = Box<RawValue>;

/// The members of an object, in their order.
#[derive(Debug, Clone, Default)]
pub struct Object(Vec<(String, Raw)>);

impl Object {
    /// Parses an object, and refuses a key that occurs twice.
    pub fn parse(text: &str) -> Result<Self, serde_json::Error> {
        serde_json::from_str(text)
    }

    /// The members of a value; none if it is not an object.
    pub fn of(value: &impl Serialize) -> Self {
        Self::parse(raw(value).get()).unwrap_or_default()
    }

    /// The names of its members.
    pub fn keys(&self) -> impl Iterator<Item = &str> {
        self.0.iter().map(|(key, _)| key.as_str())
    }

    /// Whether it has no members.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// A member that is present and not null.
    pub fn raw(&self, key: &str) -> Option<&RawValue> {
        let (_, value) = self.0.iter().find(|(name, _)| name == key)?;
        (value.get() != "null").then_some(value)
    }

    /// Whether a member is present and not null.
    pub fn has(&self, key: &str) -> bool {
        self.raw(key).is_some()
    }

    /// A member, if it has this type.
    pub fn get<T: DeserializeOwned>(&self, key: &str) -> Option<T> {
        serde_json::from_str(self.raw(key)?.get()).ok()
    }

    /// A member, if it is a string.
    pub fn text(&self, key: &str) -> Option<String> {
        self.get(key)
    }

    /// Whether a member is this string.
    pub fn is(&self, key: &str, text: &str) -> bool {
        self.text(key).is_some_and(|found| found == text)
    }

    /// A member that is an object; else an empty one.
    pub fn object(&self, key: &str) -> Self {
        self.get(key).unwrap_or_default()
    }

    /// Replaces a member in its place, or appends it.
    pub fn with(mut self, key: &str, value: &(impl Serialize + ?Sized)) -> Self {
        match self.0.iter_mut().find(|(name, _)| name == key) {
            Some((_, old)) => *old = raw(value),
            None => self.0.push((key.to_owned(), raw(value))),
        }
        self
    }

    /// Removes a member.
    pub fn without(mut self, key: &str) -> Self {
        self.0.retain(|(name, _)| name != key);
        self
    }

    /// Only these members.
    pub fn only(&self, keys: &[&str]) -> Self {
        Self(self.0.iter().filter(|(key, _)| keys.contains(&key.as_str())).cloned().collect())
    }

    /// Changes a member that is an object, or creates it.
    pub fn editing(self, key: &str, edit: impl FnOnce(Self) -> Self) -> Self {
        let edited = edit(self.object(key));
        self.with(key, &edited)
    }
}

/// Serialises a value.
pub fn raw(value: &(impl Serialize + ?Sized)) -> Raw {
    to_raw_value(value).expect("our values have string keys only")
}

impl fmt::Display for Object {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(raw(self).get())
    }
}

impl Serialize for Object {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self.0.iter().map(|(key, value)| (key, value)))
    }
}

impl<'de> Deserialize<'de> for Object {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(Members)
    }
}

struct Members;

impl<'de> Visitor<'de> for Members {
    type Value = Object;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Object, A::Error> {
        let (mut members, mut seen) = (Vec::new(), HashSet::new());
        while let Some((key, value)) = map.next_entry::<String, Raw>()? {
            // Parsers disagree on which of the two counts.
            if !seen.insert(key.clone()) {
                return Err(A::Error::custom("a key occurs twice"));
            }
            members.push((key, value));
        }
        Ok(Object(members))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_edit_leaves_all_else_as_it_was_written() {
        let object = Object::parse(r#"{"z":1.50,"a":{"n":1E400,"s":"\ud800"},"b":[ 1 ]}"#).unwrap();
        let edited = object.editing("a", |inner| inner.with("new", &true));
        let expected = r#"{"z":1.50,"a":{"n":1E400,"s":"\ud800","new":true},"b":[ 1 ]}"#;
        assert_eq!(edited.to_string(), expected);
    }
}
