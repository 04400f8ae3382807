//! The getters of timestamps and durations.

use jiff::civil::DateTime;
use jiff::tz::TimeZone;

use super::call::Call;
use crate::error::Outcome;
use crate::number::Number;
use crate::steps::{SLOW_STEPS, Steps};
use crate::time::{self, SECOND_NS, TIMESTAMP_RANGE};
use crate::value::{Data, Value};

/// A part of a timestamp, in UTC or in the zone that the argument names.
pub(super) fn date<'a>(
    call: &Call<'_, 'a>,
    steps: &mut Steps,
    part: fn(DateTime) -> i16,
) -> Outcome<Value<'a>> {
    let Data::Timestamp(time) = call[0].value.0 else {
        return Err(call[0].expected("a timestamp"));
    };
    steps.charge(SLOW_STEPS)?;
    let zone = match call.get(1) {
        None => TimeZone::UTC,
        Some(name) => {
            steps.charge(name.value.steps())?;
            time::zone_or_offset(name.text()?).ok_or_else(|| name.error("is not a time zone"))?
        }
    };
    let civil = time::civil(time, &zone).ok_or_else(|| call[0].error(TIMESTAMP_RANGE))?;
    Ok(Value::from_number(Number::from(i64::from(part(civil)))))
}

pub(super) fn hours<'a>(call: &Call<'_, 'a>, steps: &mut Steps) -> Outcome<Value<'a>> {
    clock(call, steps, |at| at.hour().into(), |nanos| nanos / (3600 * SECOND_NS))
}

pub(super) fn minutes<'a>(call: &Call<'_, 'a>, steps: &mut Steps) -> Outcome<Value<'a>> {
    clock(call, steps, |at| at.minute().into(), |nanos| nanos / (60 * SECOND_NS))
}

pub(super) fn seconds<'a>(call: &Call<'_, 'a>, steps: &mut Steps) -> Outcome<Value<'a>> {
    clock(call, steps, |at| at.second().into(), |nanos| nanos / SECOND_NS)
}

/// Unlike the other getters of a duration, CEL defines this one as a part and not as a total.
pub(super) fn milliseconds<'a>(call: &Call<'_, 'a>, steps: &mut Steps) -> Outcome<Value<'a>> {
    clock(call, steps, |at| at.millisecond(), |nanos| nanos % SECOND_NS / 1_000_000)
}

fn clock<'a>(
    call: &Call<'_, 'a>,
    steps: &mut Steps,
    of_timestamp: fn(DateTime) -> i16,
    of_duration: fn(i64) -> i64,
) -> Outcome<Value<'a>> {
    match (&call[0].value.0, call.get(1)) {
        (Data::Duration(nanos), None) => Ok(Value::from_number(Number::from(of_duration(*nanos)))),
        _ => date(call, steps, of_timestamp),
    }
}
