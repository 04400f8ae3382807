//! Conversions between types.

use std::ops::RangeInclusive;

use bigdecimal::RoundingMode;
use jiff::SignedDuration;

use super::call::Call;
use crate::error::Outcome;
use crate::json::scalar_text;
use crate::number::Number;
use crate::operand::Operand;
use crate::steps::{SLOW_STEPS, Steps};
use crate::time::{self, SECOND_NS};
use crate::value::{Data, Value};

/// Each type as messages name it and as expressions name it.
pub(crate) const TYPE_NAMES: [(&str, &str); 11] = [
    ("null", "null_type"),
    ("a bool", "bool"),
    ("a number", "number"),
    ("a string", "string"),
    ("bytes", "bytes"),
    ("a timestamp", "google.protobuf.Timestamp"),
    ("a duration", "google.protobuf.Duration"),
    ("a list", "list"),
    ("a map", "map"),
    ("an optional", "optional_type"),
    ("a type", "type"),
];

pub(super) fn type_of<'a>(call: &Call<'_, 'a>, _: &mut Steps) -> Outcome<Value<'a>> {
    // A number that is out of range has no entry: `type(x) == number` must not let it slip by.
    let found = TYPE_NAMES.iter().find(|(name, _)| *name == call[0].value.type_name());
    found.map(|(_, name)| Value(Data::Type(name))).ok_or_else(|| call[0].expected("a number"))
}

pub(super) fn bool<'a>(call: &Call<'_, 'a>, _: &mut Steps) -> Outcome<Value<'a>> {
    Ok(Value::from_bool(match call[0].value.as_text() {
        Some("1" | "t" | "true" | "TRUE" | "True") => true,
        Some("0" | "f" | "false" | "FALSE" | "False") => false,
        Some(_) => return Err(call[0].error("is a string that is neither true nor false")),
        None => call[0].bool()?,
    }))
}

pub(super) fn bytes<'a>(call: &Call<'_, 'a>, steps: &mut Steps) -> Outcome<Value<'a>> {
    if let Data::Bytes(_) = call[0].value.0 {
        return Ok(call[0].value.clone());
    }
    steps.charge(call[0].value.steps())?;
    let text = call[0].text()?;
    steps.allocate_text(text.len())?;
    Ok(Value(Data::Bytes(text.as_bytes().into())))
}

pub(super) fn string<'a>(call: &Call<'_, 'a>, steps: &mut Steps) -> Outcome<Value<'a>> {
    match &call[0].value.0 {
        Data::Text(_) | Data::SharedText(_) => Ok(call[0].value.clone()),
        Data::Bytes(bytes) => {
            steps.charge_bytes(bytes.len())?;
            let text = str::from_utf8(bytes).map_err(|_| call[0].error("is not valid UTF-8"))?;
            Value::copy_text(text, steps)
        }
        _ => match scalar_text(&call[0].value, steps)? {
            Some(text) => Value::copy_text(&text, steps),
            None => {
                let found = call[0].value.type_name();
                Err(call[0].error(&format!("is {found}, which `string()` cannot convert")))
            }
        },
    }
}

pub(super) fn decimal<'a>(call: &Call<'_, 'a>, steps: &mut Steps) -> Outcome<Value<'a>> {
    number(&call[0], &['e', 'E'], "a plain decimal such as 12.50", steps).map(Value::from_number)
}

pub(super) fn double<'a>(call: &Call<'_, 'a>, steps: &mut Steps) -> Outcome<Value<'a>> {
    number(&call[0], &[], "a number", steps).map(Value::from_number)
}

pub(super) fn int<'a>(call: &Call<'_, 'a>, steps: &mut Steps) -> Outcome<Value<'a>> {
    if let Data::Timestamp(time) = call[0].value.0 {
        return Ok(Value::from_number(Number::from_i128(
            time.as_nanos().div_euclid(SECOND_NS.into()),
        )));
    }
    truncate(&call[0], &(i64::MIN.into()..=i64::MAX.into()), "int", steps)
}

pub(super) fn uint<'a>(call: &Call<'_, 'a>, steps: &mut Steps) -> Outcome<Value<'a>> {
    truncate(&call[0], &(0..=u64::MAX.into()), "uint", steps)
}

pub(super) fn timestamp<'a>(call: &Call<'_, 'a>, steps: &mut Steps) -> Outcome<Value<'a>> {
    steps.charge(SLOW_STEPS)?;
    let time = match &call[0].value.0 {
        Data::Timestamp(time) => Ok(*time),
        Data::Number(_) => {
            time::in_range(SignedDuration::from_secs(call[0].whole()?)).ok_or(time::TIMESTAMP_RANGE)
        }
        _ => time::parse_timestamp(call[0].text()?),
    };
    time.map(|time| Value(Data::Timestamp(time))).map_err(|reason| call[0].error(reason))
}

pub(super) fn duration<'a>(call: &Call<'_, 'a>, steps: &mut Steps) -> Outcome<Value<'a>> {
    if let Data::Duration(_) = call[0].value.0 {
        return Ok(call[0].value.clone());
    }
    let text = call[0].text()?;
    steps.charge(SLOW_STEPS + text.len())?;
    let nanos = time::parse_duration(text).map_err(|reason| call[0].error(reason))?;
    Ok(Value(Data::Duration(nanos)))
}

/// A number, or a string that spells one without any of the `refused` characters.
fn number(of: &Operand<'_>, refused: &[char], wanted: &str, steps: &mut Steps) -> Outcome<Number> {
    let Some(text) = of.value.as_text() else { return of.number().cloned() };
    steps.charge(text.len() / 4)?;
    let number = Number::parse(text).filter(|_| !text.contains(refused));
    let number = number.ok_or_else(|| of.error(&format!("is a string that is not {wanted}")))?;
    steps.charge(number.steps())?;
    Ok(number)
}

fn truncate<'a>(
    of: &Operand<'_>,
    range: &RangeInclusive<i128>,
    name: &str,
    steps: &mut Steps,
) -> Outcome<Value<'a>> {
    steps.charge(SLOW_STEPS)?;
    let whole = number(of, &['.', 'e', 'E'], "a whole number", steps)?.rounded(RoundingMode::Down);
    let whole = whole.filter(|whole| whole.to_fixed(0).is_some_and(|it| range.contains(&it)));
    let beyond = || of.error(&format!("is outside the range of `{name}()`"));
    whole.map(Value::from_number).ok_or_else(beyond)
}
