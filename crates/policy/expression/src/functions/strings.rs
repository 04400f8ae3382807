//! The functions of strings. Positions count Unicode code points, from 0.

use super::call::Call;
use crate::error::Outcome;
use crate::number::Number;
use crate::operand::Operand;
use crate::steps::Steps;
use crate::value::{Data, Value};

pub(super) fn contains<'a>(call: &Call<'_, 'a>, steps: &mut Steps) -> Outcome<Value<'a>> {
    Ok(Value::from_bool(read(&call[0], steps)?.contains(read(&call[1], steps)?)))
}

/// `startsWith` and `endsWith`, which read no more than the length of the argument.
pub(super) fn affix<'a>(
    call: &Call<'_, 'a>,
    steps: &mut Steps,
    test: fn(&str, &str) -> bool,
) -> Outcome<Value<'a>> {
    Ok(Value::from_bool(test(call[0].text()?, read(&call[1], steps)?)))
}

/// A function whose result is no longer than its receiver.
pub(super) fn edit<'a>(
    call: &Call<'_, 'a>,
    steps: &mut Steps,
    change: fn(&str) -> String,
) -> Outcome<Value<'a>> {
    let text = read(&call[0], steps)?;
    steps.allocate_text(text.len())?;
    Ok(Value::from_copied_text(&change(text)))
}

pub(super) fn index_of<'a>(call: &Call<'_, 'a>, steps: &mut Steps) -> Outcome<Value<'a>> {
    let (text, part) = (read(&call[0], steps)?, read(&call[1], steps)?);
    let start = call.get(2).map_or(Ok(0), |start| offset(&call[0], start))?;
    Ok(match text[start..].find(part) {
        Some(found) => Value::from_count(text[..start + found].chars().count()),
        None => Value::from_number(Number::from(-1)),
    })
}

pub(super) fn substring<'a>(call: &Call<'_, 'a>, steps: &mut Steps) -> Outcome<Value<'a>> {
    let text = read(&call[0], steps)?;
    let start = offset(&call[0], &call[1])?;
    let end = call.get(2).map_or(Ok(text.len()), |end| offset(&call[0], end))?;
    let part = text.get(start..end).ok_or_else(|| call[1].error("is after the end position"))?;
    Value::copy_text(part, steps)
}

pub(super) fn replace<'a>(call: &Call<'_, 'a>, steps: &mut Steps) -> Outcome<Value<'a>> {
    let (text, old, new) = (read(&call[0], steps)?, read(&call[1], steps)?, call[2].text()?);
    let found = text.matches(old).take(count(call.get(3))?).count();
    steps.charge(found.saturating_mul(1 + call[2].value.steps()))?;
    let unchanged_bytes = text.len() - found * old.len();
    steps.allocate_text(found.saturating_mul(new.len()).saturating_add(unchanged_bytes))?;
    Ok(Value::from_copied_text(&text.replacen(old, new, found)))
}

pub(super) fn split<'a>(call: &Call<'_, 'a>, steps: &mut Steps) -> Outcome<Value<'a>> {
    let (text, separator) = (read(&call[0], steps)?, read(&call[1], steps)?);
    let (most, mut parts, mut start) = (count(call.get(2))?, Vec::new(), 0);
    if most == 0 || (text.is_empty() && separator.is_empty()) {
        return Ok(Value::from_items(parts));
    }
    // An empty separator splits between characters, but not before the first or after the last.
    let cuts = text.match_indices(separator).map(|(cut, _)| cut);
    let cuts = cuts.filter(|cut| !separator.is_empty() || (1..text.len()).contains(cut));
    for cut in cuts.take(most - 1).chain([text.len()]) {
        steps.charge(2)?;
        let part = match call[0].value.0 {
            Data::Text(borrowed) => Value::from_text(&borrowed[start..cut]),
            _ => Value::copy_text(&text[start..cut], steps)?,
        };
        parts.push(part.stored(steps)?);
        start = cut + separator.len();
    }
    Ok(Value::from_items(parts))
}

fn read<'o>(operand: &'o Operand<'_>, steps: &mut Steps) -> Outcome<&'o str> {
    steps.charge(operand.value.steps())?;
    operand.text()
}

/// A limit on replacements or parts. A negative one means that there is no limit.
fn count(limit: Option<&Operand<'_>>) -> Outcome<usize> {
    Ok(usize::try_from(limit.map_or(Ok(-1), Operand::whole)?).unwrap_or(usize::MAX))
}

/// The byte offset of a position, which may be the end of the string.
fn offset(string: &Operand<'_>, position: &Operand<'_>) -> Outcome<usize> {
    let text = string.text()?;
    let mut offsets = text.char_indices().map(|(offset, _)| offset).chain([text.len()]);
    let found = usize::try_from(position.whole()?).ok().and_then(|index| offsets.nth(index));
    found.ok_or_else(|| position.error(&format!("is not a position in `{}`", string.quote)))
}
