//! Fields that an input has in another letter case than the expression.
//!
//! Invariant: such a field is never taken for absent, since the target may well read it.

use crate::error::Outcome;
use crate::operand::Operand;
use crate::steps::Steps;
use crate::value::{Data, Map};

/// Most names differ in their first letter, so several are compared in one step.
const NAMES_PER_STEP: usize = 8;
/// Names whose lengths differ by more bytes are not compared.
const LENGTH_DIFFERENCE_MAX: usize = 8;

/// Whether two names differ at most by letter case, as `vendor_id`, `vendorId` and `VENDOR_ID` do.
pub fn is_same_name(one: &str, other: &str) -> bool {
    one.len().abs_diff(other.len()) <= LENGTH_DIFFERENCE_MAX && letters(one).eq(letters(other))
}

/// Fails if `parent` lacks the field, and has it in a letter case that `source` does not mention.
pub(crate) fn check(
    parent: &Operand<'_>,
    field: &str,
    source: &str,
    steps: &mut Steps,
) -> Outcome<()> {
    let value = match &parent.value.0 {
        Data::Optional(Some(inner)) => &inner.0,
        value => value,
    };
    let Data::Map(Map::Json(members)) = value else { return Ok(()) };
    steps.charge(members.len() / NAMES_PER_STEP)?;
    for name in members.keys().filter(|name| is_same_name(name, field)) {
        steps.charge_bytes(source.len())?;
        if !mentions(source, name) {
            let why = format!("has `{field}` only in another letter case; spell it `{field}`");
            return Err(parent.error(&why));
        }
    }
    Ok(())
}

/// A leading separator counts, because `_id` and `id` are different fields.
fn letters(name: &str) -> impl Iterator<Item = char> {
    let kept = name.char_indices().filter(|(at, letter)| *at == 0 || !"_- ".contains(*letter));
    kept.flat_map(|(_, letter)| letter.to_uppercase())
}

/// Whether the source has a name after a dot or in quotes.
fn mentions(source: &str, name: &str) -> bool {
    let is_in_name = |letter: char| letter.is_alphanumeric() || letter == '_';
    source.match_indices(name).any(|(at, _)| {
        source[..at].ends_with(['.', '?', '"', '\'', '`'])
            && !source[at + name.len()..].starts_with(is_in_name)
    })
}
