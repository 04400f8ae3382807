//! A value together with the source text that produced it, from which errors are worded.
//!
//! Invariant: messages are made of quotes, type names and fixed words only.

use crate::error::{EvalError, Outcome};
use crate::number::Number;
use crate::value::{Data, List, Value};

pub(crate) const NUMBER_RANGE: &str = "cannot be represented exactly: it has too many digits";
pub(crate) const MISORDERED: &str =
    "numbers in strings, which would be ordered as text; convert them with `decimal()`";

#[derive(Debug)]
pub(crate) struct Operand<'a> {
    pub(crate) value: Value<'a>,
    pub(crate) quote: &'a str,
}

impl<'a> Operand<'a> {
    pub(crate) fn bool(&self) -> Outcome<bool> {
        self.value.as_bool().ok_or_else(|| self.expected("a bool"))
    }

    pub(crate) fn text(&self) -> Outcome<&str> {
        self.value.as_text().ok_or_else(|| self.expected("a string"))
    }

    pub(crate) fn number(&self) -> Outcome<&Number> {
        match &self.value.0 {
            Data::Number(number) => Ok(number),
            _ => Err(self.expected("a number")),
        }
    }

    /// A position or a count. Larger numbers saturate, since nothing is that long.
    pub(crate) fn whole(&self) -> Outcome<i64> {
        let number = self.number()?;
        if !number.is_whole() {
            return Err(self.error("is not a whole number"));
        }
        let beyond = if number.is_negative() { i64::MIN } else { i64::MAX };
        Ok(number.to_fixed(0).and_then(|whole| i64::try_from(whole).ok()).unwrap_or(beyond))
    }

    pub(crate) fn list(&self) -> Outcome<&List<'a>> {
        match &self.value.0 {
            Data::List(list) => Ok(list),
            _ => Err(self.expected("a list")),
        }
    }

    pub(crate) fn optional(&self) -> Outcome<Option<&Value<'a>>> {
        match &self.value.0 {
            Data::Optional(value) => Ok(value.as_deref()),
            _ => Err(self.expected("an optional")),
        }
    }

    pub(crate) fn error(&self, predicate: &str) -> EvalError {
        error(self.quote, predicate)
    }

    pub(crate) fn expected(&self, wanted: &str) -> EvalError {
        let found = self.value.type_name();
        self.error(&format!("is {found}, not {wanted}{}", hint(found, wanted)))
    }

    /// The error for a list with an item of the wrong type.
    pub(crate) fn expected_items(&self, item: &Value<'_>, wanted: &str) -> EvalError {
        let found = item.type_name();
        self.error(&format!("has an item that is {found}, not {wanted}{}", hint(found, wanted)))
    }

    /// The error for two operands of unlike types. A string comes first, since the hint is for it.
    pub(crate) fn unlike(&self, other: &Operand<'_>) -> EvalError {
        let (ours, theirs) = (self.value.type_name(), other.value.type_name());
        if hint(ours, theirs).is_empty() && !hint(theirs, ours).is_empty() {
            return other.unlike(self);
        }
        self.error(&format!("is {ours}, but `{}` is {theirs}{}", other.quote, hint(ours, theirs)))
    }
}

/// An error about the expression `quote`.
pub(crate) fn error(quote: &str, predicate: &str) -> EvalError {
    EvalError::new(format!("`{quote}` {predicate}"))
}

/// How to turn a value of the type `found` into one of the type `wanted`.
fn hint(found: &str, wanted: &str) -> &'static str {
    match (found, wanted) {
        ("an optional", _) => "; unwrap it with `orValue()` or test it with `hasValue()`",
        ("a string", "a number") => "; convert it with `decimal()`",
        ("a string", "a timestamp") => "; convert it with `timestamp()`",
        ("a string", "a duration") => "; convert it with `duration()`",
        ("a string", "a bool") => "; convert it with `bool()`",
        _ => "",
    }
}
