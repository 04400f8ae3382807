//! Exact versions of the keywords for which the library converts numbers to floats.
//!
//! Its own `maximum: 100` accepts 100.00000000000000001, and its `uniqueItems` takes quadratic time
//! for numbers that differ only in their last digits.

use std::collections::BTreeSet;

use expression::{Number, Steps, Value as Operand};
use jsonschema::{Keyword, ValidationError};
use payloads::variable;
use serde_json::{Map, Value};

/// The keywords that [`keyword`] compiles.
pub(super) const NAMES: [&str; 6] =
    ["minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum", "multipleOf", "uniqueItems"];

struct Check<F> {
    passes: F,
    /// The end of a sentence that begins with the value's place.
    message: String,
}

/// Compiles one keyword of a schema.
pub(super) fn keyword(name: &str, schema: &Map<String, Value>) -> Box<dyn Keyword> {
    let is_true = |name: &str| schema.get(name) == Some(&Value::Bool(true));
    let (relation, test): (&str, fn(&Number, &Number) -> bool) = match name {
        "uniqueItems" if is_true(name) => {
            let message = "must not repeat an item".into();
            return Box::new(Check { passes: has_unique_items, message });
        }
        // In draft 4, the exclusive keywords are flags that change the plain ones.
        "minimum" if !is_true("exclusiveMinimum") => ("at least", |one, limit| one >= limit),
        "maximum" if !is_true("exclusiveMaximum") => ("at most", |one, limit| one <= limit),
        "minimum" | "exclusiveMinimum" => ("greater than", |one, limit| one > limit),
        "maximum" | "exclusiveMaximum" => ("less than", |one, limit| one < limit),
        "multipleOf" => ("a multiple of", |one, unit| one.remainder(unit) == Some(Number::from(0))),
        _ => ("anything", |_, _| true),
    };
    let limit = number(&schema[name]);
    let passes = move |value: &Value| {
        number(value).zip(limit.as_ref()).is_none_or(|(one, limit)| test(&one, limit))
    };
    Box::new(Check { passes, message: format!("must be {relation} {}", schema[name]) })
}

impl<F: Fn(&Value) -> bool + Send + Sync> Keyword for Check<F> {
    fn validate<'i>(&self, value: &'i Value) -> Result<(), ValidationError<'i>> {
        if self.is_valid(value) { Ok(()) } else { Err(ValidationError::custom(&self.message)) }
    }

    fn is_valid(&self, value: &Value) -> bool {
        (self.passes)(value)
    }
}

/// Numbers that cannot be parsed were refused before the validator runs.
fn number(value: &Value) -> Option<Number> {
    Number::parse(value.as_number()?.as_str())
}

fn has_unique_items(value: &Value) -> bool {
    let mut seen = BTreeSet::new();
    value.as_array().into_iter().flatten().all(|item| {
        let mut steps = Steps::new(variable::limits(variable::weight(item)));
        let canonical = Operand::from_json(item).to_json(&mut steps);
        canonical.is_ok_and(|item| seen.insert(item.to_string()))
    })
}
