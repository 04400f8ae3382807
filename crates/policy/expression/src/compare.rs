//! Equality, order and membership.
//!
//! Invariant: unlike types are never simply unequal. The exception is a comparison with null.

use std::cmp::Ordering;

use crate::error::Outcome;
use crate::json::check_depth;
use crate::number::Number;
use crate::operand::Operand;
use crate::steps::{SLOW_STEPS, Steps};
use crate::unicode::composed;
use crate::value::{Data, List, Map, Value};

/// The outcome of comparing two values.
#[derive(Clone, Copy)]
enum Equality {
    Equal,
    Different,
    /// The names of two types that cannot be compared.
    Unlike(&'static str, &'static str),
}

pub(crate) fn equals(left: &Operand<'_>, right: &Operand<'_>, steps: &mut Steps) -> Outcome<bool> {
    match equality(&left.value, &right.value, 0, steps)? {
        Equality::Equal => Ok(true),
        Equality::Different => Ok(false),
        Equality::Unlike(..) if left.value.type_name() != right.value.type_name() => {
            Err(left.unlike(right))
        }
        Equality::Unlike(ours, theirs) => {
            Err(left.error(&format!("has {ours} where `{}` has {theirs}", right.quote)))
        }
    }
}

/// The order of two values, or `None` if their types are unlike or have no order.
pub(crate) fn order(
    left: &Value<'_>,
    right: &Value<'_>,
    steps: &mut Steps,
) -> Outcome<Option<Ordering>> {
    let (ours, theirs) = (left.steps(), right.steps());
    // Comparing strings stops at the end of the shorter one.
    steps.charge(if matches!(left.0, Data::Number(_)) {
        ours + theirs
    } else {
        ours.min(theirs)
    })?;
    Ok(match (&left.0, &right.0) {
        (Data::Number(left), Data::Number(right)) => Some(left.cmp(right)),
        (Data::Bool(left), Data::Bool(right)) => Some(left.cmp(right)),
        (Data::Bytes(left), Data::Bytes(right)) => Some(left.cmp(right)),
        (Data::Timestamp(left), Data::Timestamp(right)) => Some(left.cmp(right)),
        (Data::Duration(left), Data::Duration(right)) => Some(left.cmp(right)),
        _ => left.as_text().zip(right.as_text()).map(|(left, right)| left.cmp(right)),
    })
}

/// Whether two strings spell numbers that are not known to be in the same order as their text.
pub(crate) fn is_misordered(
    left: &Value<'_>,
    right: &Value<'_>,
    steps: &mut Steps,
) -> Outcome<bool> {
    let Some((left, right)) = left.as_text().zip(right.as_text()) else { return Ok(false) };
    steps.charge_bytes(left.len() + right.len())?;
    if left == right || !spells_number(left) || !spells_number(right) {
        return Ok(false);
    }
    let numbers = Number::parse(left.trim()).zip(Number::parse(right.trim()));
    steps.charge(numbers.as_ref().map_or(SLOW_STEPS, |(a, b)| a.steps() + b.steps()))?;
    Ok(numbers.is_none_or(|(a, b)| a.cmp(&b) != left.cmp(right)))
}

/// This includes numbers beyond the limits, so padding an amount with zeros does not make it text.
fn spells_number(text: &str) -> bool {
    text.trim().parse::<f64>().is_ok() && text.bytes().any(|byte| byte.is_ascii_digit())
}

/// `item in collection`. Like `exists`, it is true if any item is equal, whatever the others are.
pub(crate) fn contains(
    collection: &Operand<'_>,
    item: &Operand<'_>,
    steps: &mut Steps,
) -> Outcome<bool> {
    let list = match &collection.value.0 {
        Data::List(list) => list,
        Data::Map(_) if item.value.is_null() => return Ok(false),
        Data::Map(map) => return Ok(entry(map, collection.quote, item, steps)?.is_some()),
        _ => return Err(collection.expected("a list or a map")),
    };
    let samples = match list {
        List::Sorted(sorted) if sorted.is_indexed(&item.value, steps)? => return Ok(true),
        List::Sorted(sorted) => Some(sorted.samples()),
        _ => None,
    };
    let mut unlike = None;
    for index in 0..samples.map_or(list.len(), <[usize]>::len) {
        let other = list.item(samples.map_or(index, |samples| samples[index]), steps)?;
        match equality(&item.value, &other, 0, steps)? {
            Equality::Equal => return Ok(true),
            Equality::Different => {}
            Equality::Unlike(ours, theirs) => unlike = unlike.or(Some((ours, theirs))),
        }
    }
    let Some((ours, theirs)) = unlike else { return Ok(false) };
    let verb = if ours == item.value.type_name() { "is" } else { "contains" };
    Err(item.error(&format!("{verb} {ours}, but `{}` contains {theirs}", collection.quote)))
}

/// Whether a list has a string that differs from `item` at most in its Unicode form. An item in
/// ASCII is not searched for, so that it costs no further steps.
pub(crate) fn contains_other_form(
    collection: &Value<'_>,
    item: &Value<'_>,
    steps: &mut Steps,
) -> Outcome<bool> {
    let text = item.as_text().filter(|text| !text.is_ascii());
    let (Data::List(list), Some(text)) = (&collection.0, text) else { return Ok(false) };
    steps.charge(text.len())?;
    let form = composed(text.into());
    if let List::Sorted(sorted) = list {
        return sorted.has_composed(&form, steps);
    }
    for index in 0..list.len() {
        let other = list.item(index, steps)?;
        steps.charge(other.steps())?;
        if other.as_text().is_some_and(|other| composed(other.into()) == form) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// The value under `key`. A key that is absent must have the type of the map's keys.
pub(crate) fn entry<'a>(
    map: &Map<'a>,
    map_quote: &str,
    key: &Operand<'_>,
    steps: &mut Steps,
) -> Outcome<Option<Value<'a>>> {
    let found = map.get(&key.value, steps)?;
    if found.is_none()
        && let Some(theirs) = map.unlike_key(&key.value)
    {
        let ours = key.value.type_name();
        return Err(key.error(&format!("is {ours}, but a key of `{map_quote}` is {theirs}")));
    }
    Ok(found)
}

fn equality(
    left: &Value<'_>,
    right: &Value<'_>,
    depth: usize,
    steps: &mut Steps,
) -> Outcome<Equality> {
    check_depth(depth)?;
    let unlike = || Equality::Unlike(left.type_name(), right.type_name());
    let is_equal = match (&left.0, &right.0) {
        (Data::Optional(Some(left)), Data::Optional(Some(right))) => {
            steps.charge(1)?;
            return equality(left, right, depth + 1, steps);
        }
        (Data::Optional(left), Data::Optional(right)) => left.is_none() && right.is_none(),
        // Otherwise `a.?b == null` would be false for every input.
        (Data::Optional(_), _) | (_, Data::Optional(_)) => return Ok(unlike()),
        (Data::Null, _) | (_, Data::Null) => left.is_null() && right.is_null(),
        (Data::Type(left), Data::Type(right)) => left == right,
        (Data::List(left), Data::List(right)) => return lists(left, right, depth + 1, steps),
        (Data::Map(left), Data::Map(right)) => {
            let before = steps.allocated_bytes();
            return maps(left, right, depth + 1, steps).inspect(|_| steps.release_to(before));
        }
        _ => match order(left, right, steps)? {
            Some(order) => order.is_eq(),
            None => return Ok(unlike()),
        },
    };
    Ok(if is_equal { Equality::Equal } else { Equality::Different })
}

/// Like `&&`, a pair of items that differs decides, whatever the other pairs are.
fn lists(left: &List<'_>, right: &List<'_>, depth: usize, steps: &mut Steps) -> Outcome<Equality> {
    if left.len() != right.len() {
        return Ok(Equality::Different);
    }
    let mut result = Equality::Equal;
    for position in 0..left.len() {
        match equality(&left.item(position, steps)?, &right.item(position, steps)?, depth, steps)? {
            Equality::Equal => {}
            Equality::Different => return Ok(Equality::Different),
            unlike => result = unlike,
        }
    }
    Ok(result)
}

fn maps(left: &Map<'_>, right: &Map<'_>, depth: usize, steps: &mut Steps) -> Outcome<Equality> {
    if left.len() != right.len() {
        return Ok(Equality::Different);
    }
    let mut result = Equality::Equal;
    for (key, ours) in left.entries(steps)?.iter() {
        let pair = match (right.get(key, steps)?, right.unlike_key(key)) {
            (Some(theirs), _) => equality(ours, &theirs, depth, steps)?,
            (None, Some(theirs)) => Equality::Unlike(key.type_name(), theirs),
            (None, None) => Equality::Different,
        };
        match pair {
            Equality::Equal => {}
            Equality::Different => return Ok(Equality::Different),
            unlike => result = unlike,
        }
    }
    Ok(result)
}
