//! JSON Schemas of payloads and of look-up answers. This is the only user of `jsonschema`.
//!
//! Invariant: no schema reads a file or the network, and a value that cannot be checked never fits.

mod cost;
mod exact;
mod messages;
pub(crate) mod outline;

use std::borrow::Cow;

use expression::Number;
use jsonschema::{PatternOptions, Retrieve, Uri, ValidationError, Validator};
use serde_json::Value;
use types::limits::PATTERN_BYTES_MAX;

pub(crate) use self::outline::{KEYWORDS, Outline, SchemaError};

/// A compiled schema.
pub(crate) struct Schema {
    source: Value,
    validator: Validator,
    has_alternatives: bool,
    /// The library compares two objects member by member, in their order. If the schema has such a
    /// comparison, the keys of the schema and of each value are therefore sorted first.
    compares_objects: bool,
}

/// A schema of a stored set. If this build cannot compile it, no value fits.
pub(crate) struct StoredSchema(Option<Schema>);

/// Refuses every reference to another document, whichever features the library was built with.
struct Offline;

const NOT_COMPILED: &str = "this node cannot compile the schema";
const OUT_OF_RANGE: &str = "a number has more digits than the gate reads";

/// Why a policy could not declare this schema.
#[must_use]
pub fn schema_fault(source: &Value) -> Option<String> {
    Schema::compile(source.clone()).err().map(|error| error.message)
}

impl Schema {
    pub(crate) fn compile(mut source: Value) -> Result<Self, SchemaError> {
        let Outline { has_alternatives, compares_objects, .. } = Outline::new(&source)?;
        if !has_bounded_numbers(&source) {
            return Err(SchemaError { pointer: String::new(), message: OUT_OF_RANGE.into() });
        }
        if compares_objects {
            source.sort_all_objects();
        }
        let options = exact::NAMES.into_iter().fold(jsonschema::options(), |options, name| {
            options.with_keyword(name, move |schema, _, _| Ok(exact::keyword(name, schema)))
        });
        let validator = options
            .with_retriever(Offline)
            .with_pattern_options(PatternOptions::regex().size_limit(PATTERN_BYTES_MAX))
            .should_validate_formats(false)
            .build(&source)
            .map_err(|error| messages::invalid_schema(&error))?;
        Ok(Self { source, validator, has_alternatives, compares_objects })
    }

    /// As many errors as can be found within the limit on their cost.
    fn errors<'v>(&'v self, value: &'v Value) -> Vec<ValidationError<'v>> {
        if cost::can_list_errors(&self.source, value) {
            self.validator.iter_errors(value).collect()
        } else if self.has_alternatives {
            // Even the first error would contain all errors of each alternative.
            Vec::new()
        } else {
            self.validator.validate(value).err().into_iter().collect()
        }
    }
}

impl StoredSchema {
    pub(crate) fn new(json: &str) -> Self {
        Self(serde_json::from_str(json).ok().and_then(|source| Schema::compile(source).ok()))
    }

    /// Checks a payload. The error says what to change, and quotes field names but no values.
    pub(crate) fn check_payload(&self, payload: &Value) -> Result<(), String> {
        self.check(payload, |schema, payload| {
            messages::corrections(&schema.source, &schema.errors(payload))
        })
    }

    /// Checks the answer of a look-up. Agents see the error, so it quotes only the schema.
    pub(crate) fn check_answer(&self, answer: &Value) -> Result<(), String> {
        self.check(answer, |schema, answer| match schema.errors(answer).first() {
            Some(error) => format!("see `#{}`", error.schema_path().as_str()),
            None => "it is too large to say where".into(),
        })
    }

    fn check(
        &self,
        value: &Value,
        explain: impl FnOnce(&Schema, &Value) -> String,
    ) -> Result<(), String> {
        let schema = self.0.as_ref().ok_or(NOT_COMPILED)?;
        if !has_bounded_numbers(value) {
            return Err(OUT_OF_RANGE.into());
        }
        let mut value = Cow::Borrowed(value);
        if schema.compares_objects {
            value.to_mut().sort_all_objects();
        }
        if schema.validator.is_valid(&value) { Ok(()) } else { Err(explain(schema, &value)) }
    }
}

impl Retrieve for Offline {
    fn retrieve(&self, _: &Uri<String>) -> Result<Value, Box<dyn std::error::Error + Send + Sync>> {
        Err("the gate loads no other schemas".into())
    }
}

/// The validator computes exactly, and would write out all the digits of `1e999999`.
fn has_bounded_numbers(value: &Value) -> bool {
    match value {
        Value::Number(number) => {
            let exponent = number.as_str().split_once(['e', 'E']).map(|(_, exponent)| exponent);
            exponent.is_none_or(|digits| digits.trim_start_matches(['+', '-']).len() <= 3)
                && Number::parse(number.as_str()).is_some()
        }
        Value::Array(items) => items.iter().all(has_bounded_numbers),
        Value::Object(members) => members.values().all(has_bounded_numbers),
        _ => true,
    }
}
