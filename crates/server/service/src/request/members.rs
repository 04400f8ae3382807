//! Reads a body with serde, with the leniency and the error messages of [`Fields`].
//!
//! Null counts as absent. An absent string that the type requires is read as empty, so that the
//! operation can say what it is needed for. Types with flattened parts are not supported.

use api::Field;
use serde::de::{self, DeserializeOwned, DeserializeSeed, Visitor};
use serde::{Deserializer, forward_to_deserialize_any};

use crate::request::body::Json;
use crate::request::fields::Fields;
use crate::response::problem::Problem;

impl<T: DeserializeOwned> Json<T> {
    /// Reads the fields, which may have the old spellings in a table of [`api::legacy::aliases`].
    ///
    /// # Errors
    /// 400 that names a field that is unknown, has the wrong type, or is beyond its limit.
    pub(crate) fn read(self, aliases: &[(&'static str, &'static str)]) -> Result<T, Problem> {
        let mut members = Members { fields: Fields::of(self.0.value), aliases, names: &[] };
        let request = T::deserialize(&mut members).map_err(|error| members.problem(error))?;
        members.fields.nothing_else(&[])?;
        Ok(request)
    }
}

impl Json<api::OptionalReason> {
    pub(crate) fn reason(self) -> Result<Option<String>, Problem> {
        Ok(self.read(&[])?.reason.filter(|reason| !reason.is_empty()))
    }
}

/// Refuses an empty `reason`.
pub(crate) fn required_reason(reason: String) -> Result<String, Problem> {
    let missing = || Problem::field("$.reason", "required; it stays in the audit log");
    Some(reason).filter(|reason| !reason.is_empty()).ok_or_else(missing)
}

struct Members<'a> {
    fields: Fields,
    aliases: &'a [(&'static str, &'static str)],
    /// The fields that are left, beginning with the one that is being read.
    names: &'static [&'static str],
}

#[derive(Debug, thiserror::Error)]
enum Invalid {
    #[error("{0:?}")]
    Field(Problem),
    #[error("{0}")]
    Other(String),
}

impl de::Error for Invalid {
    fn custom<T: std::fmt::Display>(message: T) -> Self {
        Self::Other(message.to_string())
    }
}

impl Members<'_> {
    fn field<T>(&self) -> Field<T> {
        Field::new(self.names.first().unwrap_or(&""), |value: &T| value)
    }

    fn problem(&self, error: Invalid) -> Problem {
        match error {
            Invalid::Field(problem) => problem,
            Invalid::Other(message) => {
                Problem::field(self.fields.path(self.field::<()>()), message)
            }
        }
    }
}

impl<'de> de::SeqAccess<'de> for Members<'_> {
    type Error = Invalid;

    fn next_element_seed<S: DeserializeSeed<'de>>(
        &mut self,
        seed: S,
    ) -> Result<Option<S::Value>, Invalid> {
        let Some((_, rest)) = self.names.split_first() else { return Ok(None) };
        let value = seed.deserialize(&mut *self)?;
        self.names = rest;
        Ok(Some(value))
    }
}

impl<'de> Deserializer<'de> for &mut Members<'_> {
    type Error = Invalid;

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &str,
        names: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Invalid> {
        let is_nested = !self.names.is_empty();
        if is_nested {
            return self.deserialize_any(visitor);
        }
        for &(one, other) in self.aliases {
            let (known, old) = if names.contains(&other) { (other, one) } else { (one, other) };
            self.fields.respell(known, old).map_err(Invalid::Field)?;
        }
        self.names = names;
        visitor.visit_seq(self)
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Invalid> {
        let field = self.field::<()>();
        if self.fields.left().any(|name| name == field.name()) {
            return visitor.visit_some(self);
        }
        self.fields.value(field);
        visitor.visit_none()
    }

    fn deserialize_string<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Invalid> {
        let text = self.fields.string(self.field::<String>()).map_err(Invalid::Field)?;
        visitor.visit_string(text.unwrap_or_default())
    }

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Invalid> {
        visitor.visit_bool(self.fields.flag(self.field()).map_err(Invalid::Field)?)
    }

    fn deserialize_u64<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Invalid> {
        let number = self.fields.whole(self.field::<u64>(), u64::MAX).map_err(Invalid::Field)?;
        visitor.visit_u64(number.ok_or_else(|| Invalid::Other("required".into()))?)
    }

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Invalid> {
        let value = self.fields.value(self.field::<()>()).unwrap_or_default();
        value.deserialize_any(visitor).map_err(de::Error::custom)
    }

    forward_to_deserialize_any! {
        i8 i16 i32 i64 u8 u16 u32 f32 f64 char str bytes byte_buf unit unit_struct newtype_struct
        seq tuple tuple_struct map enum identifier ignored_any
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::request::body::JsonBody;

    #[derive(serde::Deserialize)]
    struct Request {
        name: String,
        max_count: Option<u64>,
    }

    #[test]
    #[rustfmt::skip]
    fn bodies_are_read_leniently_and_errors_name_the_field() {
        for (text, expected) in [
            (r#"{"name": "a", "maxCount": "5"}"#, "a Some(5)"),
            (r#"{"max_count": null}"#, " None"),
            (r#"{"name": 1}"#, "$.name: expected a string, found a number"),
            (r#"{"maxCount": []}"#, "$.maxCount: expected a whole number, found a list"),
            (r#"{"nam": "a"}"#, "$.nam: no such field; did you mean `name`?"),
        ] {
            let body = Json(JsonBody::parse(text.as_bytes()).unwrap(), Default::default());
            let shown = |Request { name, max_count }| format!("{name} {max_count:?}");
            let read = body.read(&[("maxCount", "max_count")]);
            assert_eq!(read.map_or_else(Problem::into_message, shown), expected);
        }
    }
}
