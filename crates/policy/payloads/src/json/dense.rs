//! Dense JSON: so many short values that parsing it would take too much memory for its size.
//!
//! A parsed value takes 80 bytes or more, though it can be written in two. A dense payload is
//! therefore checked as strictly as any other, but it is kept as canonical text.

use core::fmt::{self, Write as _};
use core::ops::Range;
use std::collections::BTreeMap;

use serde::de::{self, DeserializeSeed, MapAccess, SeqAccess, Visitor};
use serde_json::Value;
use serde_json::value::RawValue;

use super::read::{self, NUMBER_KEY, State, Step, Written};
use super::{JsonError, write_string};

/// The memory that the values of a text may take: a base, and a share for each of its bytes. The
/// share is smaller for a long text, since a node also holds several copies of the text itself.
const MEMORY_BASE: usize = 20 * 1024 * 1024;
const MEMORY_PER_BYTE: usize = 9;
const MEMORY_PER_FIRST_BYTE: usize = 13;
const FIRST_BYTES: usize = 5 * 1024 * 1024;
/// What an entry of a list or an object takes, and what a member and an object take in addition.
/// They are written out so that every platform makes the same decisions.
const ENTRY_BYTES: usize = 80;
const MEMBER_BYTES: usize = 64;
const OBJECT_BYTES: usize = 56;

/// The member of a request that may be dense.
pub const PAYLOAD: &str = "payload";
/// The values that a dense request may have outside its payload.
const OTHER_VALUES_MAX: usize = 20_000;

/// Whether parsing a text of JSON would take too much memory for its size.
#[must_use]
pub fn is_dense(text: &[u8]) -> bool {
    let first = text.len().min(FIRST_BYTES);
    let share = MEMORY_PER_FIRST_BYTE * first + MEMORY_PER_BYTE * (text.len() - first);
    takes_more_than(text, MEMORY_BASE + share)
}

fn takes_more_than(text: &[u8], limit: usize) -> bool {
    if text.len() * (ENTRY_BYTES + OBJECT_BYTES) <= limit {
        return false;
    }
    let (mut at, mut memory) = (0, 0);
    while let Some(byte) = text.get(at) {
        at += 1;
        match byte {
            b'"' => at = read::string_end(text, at),
            b'[' | b',' => memory += ENTRY_BYTES,
            b'{' => memory += ENTRY_BYTES + OBJECT_BYTES,
            b':' => memory += MEMBER_BYTES,
            _ => {}
        }
    }
    memory > limit
}

/// Reads the body of a request. If its member [`PAYLOAD`] is dense, the value lacks that member,
/// and its canonical text is returned next to it.
///
/// # Errors
/// As [`super::parse`], and if the body is dense outside its payload.
pub fn parse_request(bytes: &[u8]) -> Result<(Value, Option<String>), JsonError> {
    // The payload's canonical text decides, so that it is dense here if it is when it is stored.
    if takes_more_than(bytes, MEMORY_BASE) {
        let others_max = if is_dense(bytes) { OTHER_VALUES_MAX } else { usize::MAX };
        let (value, payload) = read::parse_around_payload(bytes, others_max)?;
        match payload {
            Some(payload) if !is_dense(payload.as_bytes()) => {}
            payload => return Ok((value, payload)),
        }
    }
    Ok((read::parse(bytes)?, None))
}

/// The value at a dot path of a dense text, unless that value is dense too.
pub(crate) fn lookup(text: &str, dot_path: &str) -> Option<Value> {
    let found = dot_path.split('.').try_fold(text.trim_start(), |text, name| {
        if text.starts_with('[') {
            let items: Vec<&RawValue> = serde_json::from_str(text).ok()?;
            return items.into_iter().nth(name.parse().ok()?).map(RawValue::get);
        }
        let mut members: BTreeMap<String, &RawValue> = serde_json::from_str(text).ok()?;
        members.remove(name).map(RawValue::get)
    })?;
    (!is_dense(found.as_bytes())).then(|| read::parse_str(found).ok()).flatten()
}

/// Checks a value and appends its canonical form to a text, without building the value.
pub(super) struct Canonical<'a> {
    pub(super) state: &'a mut State,
    pub(super) text: &'a mut String,
}

impl Canonical<'_> {
    fn inner(&mut self) -> Canonical<'_> {
        Canonical { state: self.state, text: self.text }
    }

    /// Sorts the members of the object that begins at `start`. Each has its name and its place.
    fn sort<E: de::Error>(
        &mut self,
        start: usize,
        mut members: Vec<(Box<str>, Range<usize>)>,
    ) -> Result<(), E> {
        if members.is_sorted_by(|one, next| one.0 < next.0) {
            return Ok(());
        }
        members.sort_unstable_by(|one, other| one.0.cmp(&other.0));
        if let Some(twice) = members.windows(2).find(|pair| pair[0].0 == pair[1].0) {
            return Err(self.state.refuse_twice(&twice[0].0));
        }
        let unsorted = self.text.split_off(start);
        for (_, place) in members {
            self.text.push_str(&unsorted[place.start - start..place.end - start]);
        }
        Ok(())
    }

    /// Closes a list or an object, each of whose entries ends with a comma.
    fn close(self, bracket: char) {
        if self.text.ends_with(',') {
            self.text.pop();
        }
        self.text.push(bracket);
    }

    fn plain<E>(self, value: impl fmt::Display) -> Result<(), E> {
        _ = write!(self.text, "{value}");
        Ok(())
    }
}

impl<'de> DeserializeSeed<'de> for Canonical<'_> {
    type Value = ();

    fn deserialize<D: de::Deserializer<'de>>(self, deserializer: D) -> Result<(), D::Error> {
        self.state.begin()?;
        deserializer.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for Canonical<'_> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a JSON value")
    }

    fn visit_unit<E: de::Error>(self) -> Result<(), E> {
        self.plain("null")
    }

    fn visit_bool<E: de::Error>(self, flag: bool) -> Result<(), E> {
        self.plain(flag)
    }

    fn visit_u64<E: de::Error>(self, number: u64) -> Result<(), E> {
        self.plain(number)
    }

    fn visit_i64<E: de::Error>(self, number: i64) -> Result<(), E> {
        self.plain(number)
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<(), E> {
        self.state.text(text)?;
        write_string(self.text, text);
        Ok(())
    }

    fn visit_seq<A: SeqAccess<'de>>(mut self, mut items: A) -> Result<(), A::Error> {
        self.state.enter()?;
        self.state.steps.push(Step::Item(0));
        self.text.push('[');
        while items.next_element_seed(self.inner())?.is_some() {
            self.text.push(',');
            if let Some(Step::Item(index)) = self.state.steps.last_mut() {
                *index += 1;
            }
        }
        self.state.steps.pop();
        self.close(']');
        Ok(())
    }

    fn visit_map<A: MapAccess<'de>>(mut self, mut members: A) -> Result<(), A::Error> {
        let mut next = members.next_key::<String>()?;
        if next.as_deref() == Some(NUMBER_KEY)
            && let Ok(Written(Some(number))) = members.next_value::<Written>()
        {
            return self.plain(number);
        }
        let mut written = Vec::with_capacity(self.state.enter()?);
        self.text.push('{');
        let start = self.text.len();
        while let Some(key) = next {
            self.state.key(&key)?;
            let (name, from) = (Box::from(key.as_str()), self.text.len());
            write_string(self.text, &key);
            self.text.push(':');
            self.state.steps.push(Step::Key(key));
            members.next_value_seed(self.inner())?;
            self.state.steps.pop();
            self.text.push(',');
            written.push((name, from..self.text.len()));
            next = members.next_key()?;
        }
        self.sort(start, written)?;
        self.close('}');
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde_json::json;

    use super::*;
    use crate::json::{canonical, canonical_request, parse};

    fn around(payload: &str) -> Result<(Value, Option<String>), JsonError> {
        let body = format!(r#"{{"a":[1],"payload":{payload},"b":[2,3]}}"#);
        read::parse_around_payload(body.as_bytes(), usize::MAX)
    }

    fn zeros(count: usize) -> String {
        format!("[{}]", vec!["0"; count].join(","))
    }

    fn json_text() -> impl Strategy<Value = String> {
        let name = || "[ab,é\"\\\\\n😀]{0,2}".prop_map(|name| json!(name).to_string());
        let number = "-?(0|[1-9][0-9]{0,22})(\\.[0-9]{1,3})?([eE][+-]?[0-9])?";
        prop_oneof![name(), number, "null|true|false"].prop_recursive(4, 40, 5, move |inner| {
            let member = (name(), inner.clone()).prop_map(|(name, it)| format!("{name} : {it}"));
            prop_oneof![
                prop::collection::vec(inner, 0..5).prop_map(|all| format!("[{}]", all.join(", "))),
                prop::collection::vec(member, 0..4)
                    .prop_map(|all| format!("{{{}}}", all.join(","))),
            ]
        })
    }

    proptest! {
        #[test]
        fn the_text_is_that_of_the_parsed_value(payload in json_text()) {
            let parsed = parse(payload.as_bytes()).map(|value| canonical(&value)).ok();
            let expected = parsed.map(|text| (json!({ "a": [1], "b": [2, 3] }), Some(text)));
            prop_assert_eq!(around(&payload).ok(), expected);
        }
    }

    #[test]
    fn an_unparsed_payload_is_checked_as_strictly() {
        let (deep, many) = ("[".repeat(64) + &"]".repeat(64), zeros(1_000_000));
        let cases = [
            (r#"[{"b":1,"a":2,"\u0062":3}]"#, "the same key twice in one object", "$.payload[0].b"),
            (r#"[1,"\u0000"]"#, "a string contains NUL", "$.payload[1]"),
            (r#"{"$serde_json::private::Number":"1"}"#, "a key is reserved", "$.payload"),
            (r#"1,"payload":2"#, "the same key twice in one object", "$.payload"),
            (&deep, "nested deeper than 64", "$.payload[0]"),
            (&many, "more than 1000000 values", "$.payload[9"),
        ];
        for (payload, message, path) in cases {
            let error = around(payload).unwrap_err();
            assert_eq!(error.message, message);
            assert!(error.path.starts_with(path), "{error}");
        }
    }

    #[test]
    fn only_a_dense_payload_stays_unparsed() {
        let read = |name: &str, value: &str| {
            parse_request(format!(r#"{{"resource":"crm","{name}":{value}}}"#).as_bytes())
        };
        let dense = zeros(900_000);
        let unparsed = Ok((json!({ "resource": "crm" }), Some(dense.clone())));
        assert!(read(PAYLOAD, &dense) == unparsed);
        // White space makes the request larger, but not what is stored.
        assert!(read(PAYLOAD, &dense.replace(',', ",           ")) == unparsed);
        let refused = read("other", &dense).unwrap_err();
        assert!(refused.message.contains("outside `payload`"), "{refused}");

        let record = r#"{"id":12345,"set":{"lead_score":71,"owner":"rep-7","tier":"b"}}"#;
        let records = format!("[{}]", vec![record; 100_000].join(","));
        for name in [PAYLOAD, "other"] {
            let (value, dense) = read(name, &records).unwrap();
            assert_eq!((value[name].as_array().map(Vec::len), dense), (Some(100_000), None));
        }
    }

    #[test]
    fn a_request_has_one_canonical_form_whether_it_is_parsed_or_not() {
        let whole = json!({ "a": [1], "payload": { "z": 1.5, "y": [] }, "b": [2, 3] });
        let (others, payload) = around(&whole[PAYLOAD].to_string()).unwrap();
        assert_eq!(canonical_request(&others, payload.as_deref()), canonical(&whole));
    }

    #[test]
    fn a_value_is_found_in_a_dense_text() {
        let text = format!(r#"{{"all":{},"order":[{{"id":7}}]}}"#, zeros(900_000));
        let found = ["order.0.id", "order.1", "all", "all.5.x"].map(|path| lookup(&text, path));
        assert_eq!(found, [Some(json!(7)), None, None, None]);
    }
}
