//! Writes the JSON of responses.
//!
//! Answers consist mostly of short strings that need no escapes. `serde_json` looks at each byte of
//! a string, and makes several calls for it. This writer checks eight bytes at a time, and leaves
//! everything unusual to `serde_json`.
//! Invariant: the bytes are those that `serde_json` writes.

use std::fmt::Display;

use serde::ser::{self, Impossible, Serialize};

/// How `serde_json` names the structs whose only field is JSON text: numbers and raw values.
const RAW_STRUCT: &str = "$serde_json::";

/// Appends a value. Nothing is appended if it cannot be JSON, which no wire type does.
pub(crate) fn append(out: &mut Vec<u8>, value: &impl Serialize) {
    let start = out.len();
    if value.serialize(&mut Writer { out, is_raw: false }).is_ok() {
        return;
    }
    out.truncate(start);
    if serde_json::to_writer(&mut *out, value).is_err() {
        out.truncate(start);
    }
}

/// Ends each element and member with a comma, and removes the last one when it closes their list.
struct Writer<'a> {
    out: &'a mut Vec<u8>,
    /// Inside a [`RAW_STRUCT`].
    is_raw: bool,
}

/// The value has a part that this writer leaves to `serde_json`.
#[derive(Debug)]
struct Unsupported;

type Written = Result<(), Unsupported>;

impl Writer<'_> {
    #[inline]
    fn put(&mut self, text: &str) -> Written {
        self.out.extend_from_slice(text.as_bytes());
        Ok(())
    }

    fn delegate(&mut self, value: &(impl Serialize + ?Sized)) -> Written {
        serde_json::to_writer(&mut *self.out, value).map_err(|_| Unsupported)
    }

    fn string(&mut self, text: &str) -> Written {
        if needs_escape(text.as_bytes()) {
            return self.delegate(text);
        }
        self.out.push(b'"');
        self.out.extend_from_slice(text.as_bytes());
        self.out.push(b'"');
        Ok(())
    }

    #[inline]
    fn element(&mut self, value: &(impl Serialize + ?Sized)) -> Written {
        value.serialize(&mut *self)?;
        self.out.push(b',');
        Ok(())
    }

    fn close(&mut self, bracket: u8) -> Written {
        match self.out.last_mut() {
            Some(last @ b',') => *last = bracket,
            _ => self.out.push(bracket),
        }
        Ok(())
    }
}

/// Whether a text has a quote, a backslash or a control character.
#[inline]
fn needs_escape(text: &[u8]) -> bool {
    const ONES: u64 = u64::from_ne_bytes([1; 8]);
    let Some(last) = text.last_chunk::<8>() else {
        return text.iter().any(|byte| matches!(byte, ..b' ' | b'"' | b'\\'));
    };
    // A high bit is set in the result if, and only if, a byte of the word is below the limit.
    let below = |word: u64, limit: u8| word.wrapping_sub(ONES * u64::from(limit)) & !word;
    let equal = |word: u64, byte: u8| below(word ^ (ONES * u64::from(byte)), 1);
    let special = |word: u64| below(word, b' ') | equal(word, b'"') | equal(word, b'\\');
    let mut found = special(u64::from_ne_bytes(*last));
    for word in text.as_chunks::<8>().0 {
        found |= special(u64::from_ne_bytes(*word));
    }
    found & (ONES << 7) != 0
}

macro_rules! integers {
    ($($method:ident: $type:ty,)*) => {$(
        fn $method(self, value: $type) -> Written {
            self.put(itoa::Buffer::new().format(value))
        }
    )*};
}

impl ser::Serializer for &mut Writer<'_> {
    type Ok = ();
    type Error = Unsupported;
    type SerializeSeq = Self;
    type SerializeMap = Self;
    type SerializeStruct = Self;
    type SerializeTuple = Impossible<(), Unsupported>;
    type SerializeTupleStruct = Impossible<(), Unsupported>;
    type SerializeTupleVariant = Impossible<(), Unsupported>;
    type SerializeStructVariant = Impossible<(), Unsupported>;

    integers! {
        serialize_i8: i8,
        serialize_i16: i16,
        serialize_i32: i32,
        serialize_i64: i64,
        serialize_i128: i128,
        serialize_u8: u8,
        serialize_u16: u16,
        serialize_u32: u32,
        serialize_u64: u64,
        serialize_u128: u128,
    }

    fn serialize_bool(self, value: bool) -> Written {
        self.put(if value { "true" } else { "false" })
    }

    fn serialize_f32(self, value: f32) -> Written {
        self.delegate(&value)
    }

    fn serialize_f64(self, value: f64) -> Written {
        self.delegate(&value)
    }

    fn serialize_char(self, value: char) -> Written {
        self.delegate(&value)
    }

    #[inline]
    fn serialize_str(self, text: &str) -> Written {
        if self.is_raw { self.put(text) } else { self.string(text) }
    }

    fn serialize_bytes(self, bytes: &[u8]) -> Written {
        self.delegate(bytes)
    }

    fn serialize_none(self) -> Written {
        self.put("null")
    }

    #[inline]
    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> Written {
        value.serialize(self)
    }

    fn serialize_unit(self) -> Written {
        self.put("null")
    }

    fn serialize_unit_struct(self, _: &'static str) -> Written {
        self.put("null")
    }

    fn serialize_unit_variant(self, _: &'static str, _: u32, variant: &'static str) -> Written {
        self.string(variant)
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(
        self,
        _: &'static str,
        value: &T,
    ) -> Written {
        value.serialize(self)
    }

    fn serialize_seq(self, _: Option<usize>) -> Result<Self, Unsupported> {
        self.out.push(b'[');
        Ok(self)
    }

    fn serialize_map(self, _: Option<usize>) -> Result<Self, Unsupported> {
        self.out.push(b'{');
        Ok(self)
    }

    fn serialize_struct(self, name: &'static str, _: usize) -> Result<Self, Unsupported> {
        self.is_raw = name.starts_with(RAW_STRUCT);
        if !self.is_raw {
            self.out.push(b'{');
        }
        Ok(self)
    }

    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        _: &'static str,
        _: u32,
        _: &'static str,
        _: &T,
    ) -> Written {
        Err(Unsupported)
    }

    fn serialize_tuple(self, _: usize) -> Result<Self::SerializeTuple, Unsupported> {
        Err(Unsupported)
    }

    fn serialize_tuple_struct(
        self,
        _: &'static str,
        _: usize,
    ) -> Result<Self::SerializeTupleStruct, Unsupported> {
        Err(Unsupported)
    }

    fn serialize_tuple_variant(
        self,
        _: &'static str,
        _: u32,
        _: &'static str,
        _: usize,
    ) -> Result<Self::SerializeTupleVariant, Unsupported> {
        Err(Unsupported)
    }

    fn serialize_struct_variant(
        self,
        _: &'static str,
        _: u32,
        _: &'static str,
        _: usize,
    ) -> Result<Self::SerializeStructVariant, Unsupported> {
        Err(Unsupported)
    }
}

impl ser::SerializeSeq for &mut Writer<'_> {
    type Ok = ();
    type Error = Unsupported;

    fn serialize_element<T: Serialize + ?Sized>(&mut self, value: &T) -> Written {
        self.element(value)
    }

    fn end(self) -> Written {
        self.close(b']')
    }
}

impl ser::SerializeMap for &mut Writer<'_> {
    type Ok = ();
    type Error = Unsupported;

    #[inline]
    fn serialize_key<T: Serialize + ?Sized>(&mut self, key: &T) -> Written {
        let start = self.out.len();
        key.serialize(&mut **self)?;
        self.out.push(b':');
        if self.out[start] == b'"' { Ok(()) } else { Err(Unsupported) }
    }

    #[inline]
    fn serialize_value<T: Serialize + ?Sized>(&mut self, value: &T) -> Written {
        self.element(value)
    }

    fn end(self) -> Written {
        self.close(b'}')
    }
}

impl ser::SerializeStruct for &mut Writer<'_> {
    type Ok = ();
    type Error = Unsupported;

    fn serialize_field<T: Serialize + ?Sized>(&mut self, name: &'static str, value: &T) -> Written {
        if self.is_raw {
            return value.serialize(&mut **self);
        }
        self.string(name)?;
        self.out.push(b':');
        self.element(value)
    }

    fn end(self) -> Written {
        if std::mem::take(&mut self.is_raw) { Ok(()) } else { self.close(b'}') }
    }
}

impl Display for Unsupported {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.write_str("left to serde_json")
    }
}

impl std::error::Error for Unsupported {}

impl ser::Error for Unsupported {
    fn custom<T: Display>(_: T) -> Self {
        Self
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::collection::vec;
    use proptest::prelude::*;
    use serde_json::Value;
    use serde_json::value::to_raw_value;

    use super::*;

    fn assert_as_serde_json(value: &impl Serialize) {
        let mut out = b"[1,".to_vec();
        append(&mut out, value);
        let expected = format!("[1,{}", serde_json::to_string(value).unwrap());
        assert_eq!(String::from_utf8(out).unwrap(), expected);
    }

    fn values() -> impl Strategy<Value = Value> {
        let text = || prop_oneof![".{0,20}", "[a-z,]{0,20}"];
        let leaf = prop_oneof![
            any::<Option<bool>>().prop_map(Value::from),
            any::<i64>().prop_map(Value::from),
            any::<f64>().prop_map(Value::from),
            text().prop_map(Value::from),
        ];
        leaf.prop_recursive(3, 30, 5, move |inner| {
            prop_oneof![
                vec(inner.clone(), 0..5).prop_map(Value::from),
                vec((text(), inner), 0..5).prop_map(Value::from_iter),
            ]
        })
    }

    #[test]
    fn every_character_is_escaped_alike_at_every_position() {
        for length in 1..=25 {
            for at in 0..length {
                for character in '\0'..='\u{100}' {
                    let text = (0..length).map(|place| if place == at { character } else { 'a' });
                    assert_as_serde_json(&text.collect::<String>());
                }
            }
        }
    }

    #[test]
    fn unusual_types_are_written_alike() {
        #[derive(serde::Serialize)]
        enum Shape {
            Unit,
            Newtype(u8),
            Tuple(u8, u8),
            Struct { member: () },
        }
        for shape in
            [Shape::Unit, Shape::Newtype(1), Shape::Tuple(1, 2), Shape::Struct { member: () }]
        {
            assert_as_serde_json(&vec![shape]);
        }
        assert_as_serde_json(&BTreeMap::from([(1, 'a'), (2, '"')]));
        assert_as_serde_json(&vec![f64::NAN, 0.1, 1e300]);
        assert_as_serde_json(&vec![(u128::MAX, i8::MIN)]);
    }

    proptest! {
        #[test]
        fn values_are_written_alike_without_the_fallback(value in values()) {
            let payload = Some(to_raw_value(&value).unwrap());
            let intent = api::IntentFields { metadata: Some(value), ..Default::default() };
            let request = api::SubmitRequest { intent, payload };
            assert_as_serde_json(&request);
            let mut writer = Writer { out: &mut Vec::new(), is_raw: false };
            prop_assert!(request.serialize(&mut writer).is_ok());
        }
    }
}
