//! The records that an expression with `record` runs for.
//!
//! Invariant: every record that the gate counts is visited, or the caller learns that some are
//! unknown. A field that the expression reads is never passed over because it stands elsewhere.

use std::borrow::Cow;
use std::collections::BTreeSet;

use payloads::reading::names::Name;
use payloads::reading::sent::Originals;
use payloads::text::amount::Amount;
use payloads::text::decimal::Decimal;
use payloads::text::path::Path;
use payloads::{Content, View};
use serde_json::Value;

/// Sees a record, and returns why it could not be evaluated.
pub(super) type SeesRecord<'f> = dyn FnMut(&Value, &Path<'_>) -> Result<(), String> + 'f;

/// Visits every record, with its texts as they were sent.
///
/// `fields` are those that decide the expression. A payload that lists records and has one of these
/// fields itself is visited too, so that a harmless list cannot hide the real amount.
///
/// # Errors
/// Why some records are unknown, or else the first error of a record. All known records have been
/// visited in either case.
pub(super) fn visit(
    view: &View<'_>,
    fields: &BTreeSet<String>,
    see: &mut SeesRecord<'_>,
) -> Result<(), String> {
    let payload = match &view.content {
        Content::Json(value) => value.as_ref(),
        Content::Absent => return Err("no payload was sent, so there is no `record`".into()),
        Content::Text(_) | Content::Opaque(_) => {
            return Err("the payload is not JSON, so there is no `record`".into());
        }
    };
    let (originals, is_list, mut first) = (view.originals(), view.found.is_some(), None);
    let mut show = |record: &Value, path: &Path<'_>| {
        let result = see(&as_sent(record, &originals), path);
        if let Err(why) = result.and_then(|()| check_set(record, fields)) {
            first.get_or_insert_with(|| placed(why, (record, path), is_list));
        }
    };
    let mut visited = u64::from(!is_list);
    if is_list {
        view.visit_records((payload, &originals), &mut |record, path| {
            visited += 1;
            show(record, path);
        });
    }
    if !is_list || fields.iter().any(|field| field_of(payload, field).is_some()) {
        show(payload, &Path::Root);
    }
    if let Some(gap) = &view.gap {
        return Err(format!("the records are unknown: {gap}"));
    }
    // The header of a table is counted, and is no record.
    let counted = view.count.unwrap_or(0);
    if visited == 0 && counted > 0 || visited + 1 < counted {
        return Err(format!("the payload stands for {counted} records, but lists {visited}"));
    }
    first.map_or(Ok(()), Err)
}

/// Refuses a record that lacks a field and has it further down. `has(record.amount)` is false for
/// such a record, and the rule would pass over the amount. Nor may a number hide a larger one.
pub(super) fn check_nothing_hidden(
    record: &Value,
    fields: &BTreeSet<String>,
) -> Result<(), String> {
    let Value::Object(members) = record else { return Ok(()) };
    for field in fields {
        // The expression looks into the members that it names, and `before` is not written.
        let mut others =
            members.iter().filter(|(name, _)| *name != "before" && !fields.contains(*name));
        let Some(own) = expression::member(members, field) else {
            if others.any(|(_, member)| has_field(member, field)) {
                return Err(format!(
                    "`record.{field}` is missing, but the record has a `{field}` further down"
                ));
            }
            continue;
        };
        if let Some(amount) = Amount::from_value(own)
            && others.any(|(_, member)| has_larger(member, field, &amount.number))
            && !Name::of(field).is_any_id()
        {
            return Err(format!("`record.{field}` hides a larger `{field}` further down"));
        }
    }
    Ok(())
}

fn field_of<'v>(value: &'v Value, field: &str) -> Option<&'v Value> {
    expression::member(value.as_object()?, field)
}

fn has_field(value: &Value, field: &str) -> bool {
    match value {
        Value::Array(items) => items.iter().any(|item| has_field(item, field)),
        Value::Object(members) => {
            members.contains_key(field) || members.values().any(|member| has_field(member, field))
        }
        _ => false,
    }
}

/// It does not look into lists, whose items may be records that are evaluated themselves.
fn has_larger(value: &Value, field: &str, than: &Decimal) -> bool {
    let Value::Object(members) = value else { return false };
    let amount = members.get(field).and_then(Amount::from_value);
    amount.is_some_and(|amount| amount.number > *than)
        || members.values().any(|member| has_larger(member, field, than))
}

/// Refuses a record that has one value for a field and sets another.
fn check_set(record: &Value, fields: &BTreeSet<String>) -> Result<(), String> {
    let Some(set) = field_of(record, "set") else { return Ok(()) };
    let differs =
        |field: &&String| record.get(field).zip(set.get(field)).is_some_and(|(a, b)| a != b);
    match fields.iter().find(differs) {
        Some(field) => Err(format!("`record.{field}` differs from `record.set.{field}`")),
        None => Ok(()),
    }
}

/// An error with the place of its record.
fn placed(why: String, (record, path): (&Value, &Path<'_>), is_list: bool) -> String {
    match path {
        Path::Root if is_list => format!("{why} (in the payload itself, around its records)"),
        Path::Root => why,
        _ if record.is_object() => format!("{why} (at {})", path.shown()),
        _ => format!("{why} (at {}; the call's own fields are in `payload`)", path.shown()),
    }
}

/// A record with its texts as they were sent. The fields of its `set` are its own too, since that
/// is how a destination takes records.
fn as_sent<'v>(record: &'v Value, originals: &Originals<'_>) -> Cow<'v, Value> {
    let Value::Object(members) = record else { return originals.restored(record) };
    let mut whole = if originals.text(record).is_some() {
        // The record itself was read from a text, and stays a record.
        let member = |(name, value): (&String, &Value)| {
            (name.clone(), originals.restored(value).into_owned())
        };
        Cow::Owned(Value::Object(members.iter().map(member).collect()))
    } else {
        originals.restored(record)
    };
    if let Some(set) = field_of(&whole, "set").and_then(Value::as_object).cloned()
        && let Value::Object(members) = whole.to_mut()
    {
        // `record.set` and `before` keep their meaning, whatever fields are written.
        members.extend(set.into_iter().filter(|(name, _)| name != "set" && name != "before"));
    }
    whole
}
