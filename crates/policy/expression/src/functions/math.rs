//! The functions of the namespace `math`.

use bigdecimal::RoundingMode;

use super::call::Call;
use crate::error::Outcome;
use crate::operators::{exact, negate};
use crate::steps::{SLOW_STEPS, Steps};
use crate::value::{Data, Value};

pub(super) fn abs<'a>(call: &Call<'_, 'a>, steps: &mut Steps) -> Outcome<Value<'a>> {
    if call[0].number()?.is_negative() {
        return negate(call.quote, &call[0], steps);
    }
    Ok(call[0].value.clone())
}

pub(super) fn round<'a>(
    call: &Call<'_, 'a>,
    steps: &mut Steps,
    mode: RoundingMode,
) -> Outcome<Value<'a>> {
    steps.charge(SLOW_STEPS)?;
    exact(call.quote, call[0].number()?.rounded(mode))
}

/// The greatest or least of a list of numbers, or a single number.
pub(super) fn extreme<'a>(
    call: &Call<'_, 'a>,
    steps: &mut Steps,
    pick: fn(&Call<'_, 'a>, &mut Steps) -> Outcome<Value<'a>>,
) -> Outcome<Value<'a>> {
    if !matches!(call[0].value.0, Data::List(_)) {
        return call[0].number().cloned().map(Value::from_number);
    }
    match pick(call, steps)? {
        value @ Value(Data::Number(_)) => Ok(value),
        other => Err(call[0].expected_items(&other, "a number")),
    }
}
