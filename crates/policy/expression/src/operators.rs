//! The operators that evaluate all of their operands: arithmetic, comparison and selection.

use std::cmp::Ordering;

use jiff::SignedDuration;

use crate::compare;
use crate::error::Outcome;
use crate::number::Number;
use crate::operand::{MISORDERED, NUMBER_RANGE, Operand, error};
use crate::steps::{SLOW_STEPS, Steps};
use crate::time::{self, DURATION_RANGE, TIMESTAMP_RANGE};
use crate::value::{Data, Value};

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Operator {
    Equal,
    NotEqual,
    Less,
    LessOrEqual,
    Greater,
    GreaterOrEqual,
    In,
    Add,
    Subtract,
    Multiply,
    Divide,
    Remainder,
    Index,
    OptionalIndex,
}

/// What is asked about a field: `a.b`, `a.?b` or `has(a.b)`.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Selection {
    Required,
    Optional,
    Presence,
}

/// Applies `operator`. `quote` is the source of the whole operation.
pub(crate) fn apply<'a>(
    operator: Operator,
    quote: &str,
    left: &Operand<'a>,
    right: &Operand<'a>,
    steps: &mut Steps,
) -> Outcome<Value<'a>> {
    let result = match operator {
        Operator::Equal => compare::equals(left, right, steps)?,
        Operator::NotEqual => !compare::equals(left, right, steps)?,
        Operator::Less => order(left, right, steps)?.is_lt(),
        Operator::LessOrEqual => order(left, right, steps)?.is_le(),
        Operator::Greater => order(left, right, steps)?.is_gt(),
        Operator::GreaterOrEqual => order(left, right, steps)?.is_ge(),
        Operator::In => compare::contains(right, left, steps)?,
        Operator::Index | Operator::OptionalIndex => {
            return index(quote, left, right, operator == Operator::OptionalIndex, steps);
        }
        _ => return arithmetic(operator, quote, left, right, steps),
    };
    Ok(Value::from_bool(result))
}

pub(crate) fn negate<'a>(quote: &str, of: &Operand<'a>, steps: &mut Steps) -> Outcome<Value<'a>> {
    if let Data::Duration(nanos) = of.value.0 {
        return duration(quote, nanos.checked_neg());
    }
    let number = of.number()?;
    steps.charge(number.steps())?;
    exact(quote, number.negated())
}

pub(crate) fn select<'a>(
    quote: &str,
    parent: &Operand<'a>,
    field: &str,
    selection: Selection,
    steps: &mut Steps,
) -> Outcome<Value<'a>> {
    let (value, is_optional) = unwrapped(&parent.value, selection == Selection::Optional);
    let found = match value {
        None => None,
        Some(Value(Data::Map(map))) => map.get(&Value::from_text(field), steps)?,
        Some(other) => {
            let found = other.type_name();
            return Err(parent.error(&format!("is {found}, so it has no field `{field}`")));
        }
    };
    match selection {
        Selection::Presence => Ok(Value::from_bool(found.is_some())),
        _ if is_optional => Ok(Value::from_option(found)),
        _ => found.ok_or_else(|| error(quote, "is missing")),
    }
}

/// A computed number, or the error that it is beyond the limits.
pub(crate) fn exact<'a>(quote: &str, number: Option<Number>) -> Outcome<Value<'a>> {
    number.map(Value::from_number).ok_or_else(|| error(quote, NUMBER_RANGE))
}

pub(crate) fn duration<'a>(quote: &str, nanos: Option<i64>) -> Outcome<Value<'a>> {
    nanos.map(|nanos| Value(Data::Duration(nanos))).ok_or_else(|| error(quote, DURATION_RANGE))
}

pub(crate) fn timestamp<'a>(quote: &str, time: Option<SignedDuration>) -> Outcome<Value<'a>> {
    let time = time.and_then(time::in_range).ok_or_else(|| error(quote, TIMESTAMP_RANGE))?;
    Ok(Value(Data::Timestamp(time)))
}

/// What to select from, if anything, and whether the result is an optional. Once a path is
/// optional, the rest of it is too, and null counts as absent along the way.
fn unwrapped<'v, 'a>(value: &'v Value<'a>, is_optional: bool) -> (Option<&'v Value<'a>>, bool) {
    match &value.0 {
        Data::Optional(inner) => (inner.as_deref().filter(|inner| !inner.is_null()), true),
        Data::Null if is_optional => (None, true),
        _ => (Some(value), is_optional),
    }
}

fn index<'a>(
    quote: &str,
    parent: &Operand<'a>,
    key: &Operand<'a>,
    is_optional: bool,
    steps: &mut Steps,
) -> Outcome<Value<'a>> {
    let (value, is_optional) = unwrapped(&parent.value, is_optional);
    let found = match value {
        None => None,
        Some(Value(Data::Map(map))) => compare::entry(map, parent.quote, key, steps)?,
        Some(Value(Data::List(list))) => {
            let position = usize::try_from(key.whole()?).ok().filter(|at| *at < list.len());
            position.map(|position| list.item(position, steps)).transpose()?
        }
        Some(other) => {
            return Err(parent.error(&format!("is {}, not a list or a map", other.type_name())));
        }
    };
    if is_optional {
        return Ok(Value::from_option(found));
    }
    found.ok_or_else(|| error(quote, "is missing"))
}

fn order(left: &Operand<'_>, right: &Operand<'_>, steps: &mut Steps) -> Outcome<Ordering> {
    if compare::is_misordered(&left.value, &right.value, steps)? {
        return Err(left.error(&format!("and `{}` are {MISORDERED}", right.quote)));
    }
    compare::order(&left.value, &right.value, steps)?.ok_or_else(|| match left.value.type_name() {
        name if name == right.value.type_name() => {
            left.error(&format!("is {name}, which has no order"))
        }
        _ => left.unlike(right),
    })
}

fn arithmetic<'a>(
    operator: Operator,
    quote: &str,
    left: &Operand<'a>,
    right: &Operand<'a>,
    steps: &mut Steps,
) -> Outcome<Value<'a>> {
    use Operator::{Add, Divide, Multiply, Remainder, Subtract};
    steps.charge(left.value.steps() + right.value.steps())?;
    match (operator, &left.value.0, &right.value.0) {
        (Add, Data::Number(a), Data::Number(b)) => exact(quote, a.add(b)),
        (Subtract, Data::Number(a), Data::Number(b)) => exact(quote, a.subtract(b)),
        (Multiply, Data::Number(a), Data::Number(b)) => exact(quote, a.multiply(b)),
        (Divide | Remainder, Data::Number(_), Data::Number(b)) if b.is_zero() => {
            Err(error(quote, "divides by zero"))
        }
        (Divide, Data::Number(a), Data::Number(b)) => {
            steps.charge(SLOW_STEPS)?;
            exact(quote, a.divide(b))
        }
        (Remainder, Data::Number(a), Data::Number(b)) => exact(quote, a.remainder(b)),
        (Add, Data::Duration(a), Data::Duration(b)) => duration(quote, a.checked_add(*b)),
        (Subtract, Data::Duration(a), Data::Duration(b)) => duration(quote, a.checked_sub(*b)),
        (Add, Data::Timestamp(time), Data::Duration(nanos))
        | (Add, Data::Duration(nanos), Data::Timestamp(time)) => {
            timestamp(quote, time.checked_add(SignedDuration::from_nanos(*nanos)))
        }
        (Subtract, Data::Timestamp(time), Data::Duration(nanos)) => {
            timestamp(quote, time.checked_sub(SignedDuration::from_nanos(*nanos)))
        }
        (Subtract, Data::Timestamp(a), Data::Timestamp(b)) => {
            duration(quote, i64::try_from(a.as_nanos() - b.as_nanos()).ok())
        }
        (Add, Data::Bytes(a), Data::Bytes(b)) => {
            steps.allocate_text(a.len() + b.len())?;
            Ok(Value(Data::Bytes([&**a, b].concat().into())))
        }
        (Add, Data::List(a), Data::List(b)) => {
            let mut items = Vec::new();
            a.append_to(&mut items, steps)?;
            b.append_to(&mut items, steps)?;
            Ok(Value::from_items(items))
        }
        (Add, Data::Timestamp(_), _) => Err(right.expected("a duration")),
        _ => match (operator, left.value.as_text(), right.value.as_text()) {
            (Add, Some(a), Some(b)) => {
                steps.allocate_text(a.len() + b.len())?;
                Ok(Value::from_copied_text(&[a, b].concat()))
            }
            (Add | Subtract, ..) if left.value.type_name() != right.value.type_name() => {
                Err(left.unlike(right))
            }
            _ if matches!(left.value.0, Data::Number(_)) => Err(right.expected("a number")),
            _ => Err(left.expected("a number")),
        },
    }
}
