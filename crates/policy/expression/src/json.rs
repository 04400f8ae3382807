//! Values as JSON, and scalars as text. Equal values give equal JSON.

use base64::Engine;
use serde_json::Value as Json;

use crate::error::{EvalError, Outcome};
use crate::limits::VALUE_DEPTH_MAX;
use crate::steps::{SLOW_STEPS, Steps};
use crate::time;
use crate::value::{Data, Value};

impl Value<'_> {
    /// Copies the value into JSON. Numbers have plain digits without trailing zeros, keys are
    /// sorted, timestamps follow RFC 3339, durations look like `"90s"`, and bytes are base64.
    ///
    /// # Errors
    /// The value contains an optional or something out of range, or `steps` are used up.
    pub fn to_json(&self, steps: &mut Steps) -> Result<Json, EvalError> {
        convert(self, 0, steps)
    }
}

/// The text of a bool, number, string, timestamp or duration.
pub(crate) fn scalar_text(value: &Value<'_>, steps: &mut Steps) -> Outcome<Option<String>> {
    steps.charge(1 + value.steps())?;
    steps.allocate_text(value.as_text().map_or(0, str::len))?;
    Ok(match &value.0 {
        Data::Bool(value) => Some(value.to_string()),
        Data::Number(number) => Some(number.to_string()),
        Data::Timestamp(time) => steps.charge(SLOW_STEPS).map(|()| time::timestamp_text(*time))?,
        Data::Duration(nanos) => Some(time::duration_text(*nanos)),
        _ => value.as_text().map(str::to_owned),
    })
}

pub(crate) fn check_depth(depth: usize) -> Outcome<()> {
    if depth > VALUE_DEPTH_MAX {
        return Err(EvalError::new(format!("a value has more than {VALUE_DEPTH_MAX} levels")));
    }
    Ok(())
}

fn convert(value: &Value<'_>, depth: usize, steps: &mut Steps) -> Outcome<Json> {
    check_depth(depth)?;
    steps.charge(1)?;
    steps.allocate(size_of::<Json>())?;
    let unfit = || EvalError::new(format!("the result contains {}", value.type_name()));
    Ok(match &value.0 {
        Data::Null => Json::Null,
        Data::Bool(value) => Json::Bool(*value),
        Data::Number(number) => {
            steps.charge(number.steps())?;
            let digits = number.to_string();
            steps.allocate_text(digits.len())?;
            Json::Number(digits.parse().map_err(|_| unfit())?)
        }
        Data::Bytes(bytes) => {
            steps.charge_bytes(bytes.len())?;
            steps.allocate_text(bytes.len().div_ceil(3) * 4)?;
            Json::String(base64::engine::general_purpose::STANDARD.encode(bytes))
        }
        Data::Type(name) => Json::from(*name),
        Data::List(list) => {
            let item = |position| convert(&list.item(position, steps)?, depth + 1, steps);
            Json::Array((0..list.len()).map(item).collect::<Outcome<_>>()?)
        }
        Data::Map(map) => {
            steps.allocate(map.len() * size_of::<String>())?;
            let mut fields = serde_json::Map::with_capacity(map.len());
            for (key, value) in map.entries(steps)?.iter() {
                let name = scalar_text(key, steps)?.ok_or_else(unfit)?;
                if fields.insert(name, convert(value, depth + 1, steps)?).is_some() {
                    return Err(EvalError::new("two keys of a map are the same in JSON"));
                }
            }
            Json::Object(fields)
        }
        _ => Json::String(scalar_text(value, steps)?.ok_or_else(unfit)?),
    })
}
