//! The functions of lists.

use std::cmp::Ordering;
use std::collections::BTreeSet;

use super::call::Call;
use crate::compare;
use crate::error::{EvalError, Outcome};
use crate::json::check_depth;
use crate::operand::{MISORDERED, Operand};
use crate::operators::{duration, exact};
use crate::steps::{Steps, search_depth};
use crate::value::{Data, List, Value};

pub(super) fn size<'a>(call: &Call<'_, 'a>, steps: &mut Steps) -> Outcome<Value<'a>> {
    steps.charge(call[0].value.steps())?;
    Ok(Value::from_count(match (&call[0].value.0, call[0].value.as_text()) {
        (_, Some(text)) => text.chars().count(),
        (Data::Bytes(bytes), _) => bytes.len(),
        (Data::List(list), _) => list.len(),
        (Data::Map(map), _) => map.len(),
        _ => return Err(call[0].expected("a string, a list or a map")),
    }))
}

pub(super) fn first<'a>(call: &Call<'_, 'a>, steps: &mut Steps) -> Outcome<Value<'a>> {
    let list = call[0].list()?;
    (list.len() > 0).then(|| list.item(0, steps)).transpose().map(Value::from_option)
}

pub(super) fn last<'a>(call: &Call<'_, 'a>, steps: &mut Steps) -> Outcome<Value<'a>> {
    let list = call[0].list()?;
    list.len().checked_sub(1).map(|at| list.item(at, steps)).transpose().map(Value::from_option)
}

pub(super) fn min<'a>(call: &Call<'_, 'a>, steps: &mut Steps) -> Outcome<Value<'a>> {
    extreme(&call[0], Ordering::Less, steps)
}

pub(super) fn max<'a>(call: &Call<'_, 'a>, steps: &mut Steps) -> Outcome<Value<'a>> {
    extreme(&call[0], Ordering::Greater, steps)
}

pub(super) fn sum<'a>(call: &Call<'_, 'a>, steps: &mut Steps) -> Outcome<Value<'a>> {
    let (list, mut total) = (call[0].list()?, Value::from_u64(0));
    for position in 0..list.len() {
        let item = list.item(position, steps)?;
        total = match (&total.0, &item.0) {
            (Data::Number(a), Data::Number(b)) => {
                steps.charge(a.steps() + b.steps())?;
                exact(call.quote, a.add(b))?
            }
            (Data::Duration(a), Data::Duration(b)) => duration(call.quote, a.checked_add(*b))?,
            (_, Data::Duration(_)) if position == 0 => item,
            _ => return Err(call[0].expected_items(&item, total.type_name())),
        };
    }
    Ok(total)
}

pub(super) fn join<'a>(call: &Call<'_, 'a>, steps: &mut Steps) -> Outcome<Value<'a>> {
    let (list, mut joined) = (call[0].list()?, String::new());
    let separator = call.get(1).map_or(Ok(""), Operand::text)?;
    for position in 0..list.len() {
        let item = list.item(position, steps)?;
        let text = item.as_text().ok_or_else(|| call[0].expected_items(&item, "a string"))?;
        steps.charge_bytes(separator.len() + text.len())?;
        steps.allocate(separator.len() + text.len())?;
        joined.extend([if position == 0 { "" } else { separator }, text]);
    }
    Ok(Value::from_copied_text(&joined))
}

pub(super) fn flatten<'a>(call: &Call<'_, 'a>, steps: &mut Steps) -> Outcome<Value<'a>> {
    let levels = call.get(1).map_or(Ok(1), Operand::whole)?;
    let levels = usize::try_from(levels).map_err(|_| call[1].error("is negative"))?;
    let mut items = Vec::new();
    flatten_into(&mut items, call[0].list()?, 0, levels, steps)?;
    Ok(Value::from_items(items))
}

/// Keeps the first of equal items. Equal values have equal JSON, which makes this `O(n log n)`.
pub(super) fn distinct<'a>(call: &Call<'_, 'a>, steps: &mut Steps) -> Outcome<Value<'a>> {
    let list = call[0].list()?;
    let (mut seen, mut items, mut first_type) = (BTreeSet::new(), Vec::new(), None);
    for position in 0..list.len() {
        let item = list.item(position, steps)?;
        if !item.is_null() {
            let first_type = *first_type.get_or_insert(item.type_name());
            if first_type != item.type_name() {
                return Err(mixed(&call[0], first_type, item.type_name()));
            }
        }
        let before = steps.allocated_bytes();
        let key = match item.to_json(steps) {
            Ok(json) => json.to_string().into_boxed_str(),
            Err(error) if error.is_limit() => return Err(error),
            Err(_) => return Err(call[0].error("has an item that cannot be compared")),
        };
        steps.charge_bytes(search_depth(seen.len()) * (key.len() + 8))?;
        steps.release_to(before);
        let key_bytes = size_of::<String>() + key.len();
        if seen.insert(key) {
            steps.allocate(key_bytes)?;
            items.push(item.stored(steps)?);
        }
    }
    Ok(Value::from_items(items))
}

fn extreme<'a>(of: &Operand<'a>, wanted: Ordering, steps: &mut Steps) -> Outcome<Value<'a>> {
    let list = of.list()?;
    if list.len() == 0 {
        return Err(of.error("is empty"));
    }
    let mut best = list.item(0, steps)?;
    // The first item is compared with itself, which finds a type that has no order.
    for position in 0..list.len() {
        let item = list.item(position, steps)?;
        if compare::is_misordered(&item, &best, steps)? {
            return Err(of.error(&format!("contains {MISORDERED}")));
        }
        match compare::order(&item, &best, steps)? {
            Some(order) if order == wanted => best = item,
            Some(_) => {}
            None if position > 0 => return Err(mixed(of, best.type_name(), item.type_name())),
            None => {
                return Err(of.error(&format!("contains {}, which has no order", item.type_name())));
            }
        }
    }
    Ok(best)
}

fn flatten_into<'a>(
    items: &mut Vec<Value<'a>>,
    list: &List<'a>,
    depth: usize,
    levels: usize,
    steps: &mut Steps,
) -> Outcome<()> {
    check_depth(depth)?;
    for position in 0..list.len() {
        match list.item(position, steps)? {
            Value(Data::List(inner)) if depth < levels => {
                flatten_into(items, &inner, depth + 1, levels, steps)?;
            }
            item => items.push(item.stored(steps)?),
        }
    }
    Ok(())
}

fn mixed(list: &Operand<'_>, one: &str, another: &str) -> EvalError {
    list.error(&format!("contains both {one} and {another}"))
}
