//! The title of an update of records, which names their fields and a few ids, but no new value.

use serde_json::Value;
use types::Proposal;

use super::fields::is_field;
use super::layout::{Kind, Layout};
use super::titles::{NAMED_MAX, listed, plain, quoted};
use crate::declared::Declared;

/// The update of one record.
struct Update<'v> {
    id: &'v Value,
    fields: Vec<(&'v String, &'v Value)>,
}

/// Such as `Clear phone of record 7 in crm.contacts`; `None` if the payload may do anything else.
pub(super) fn title(
    proposal: &Proposal,
    payload: &Value,
    layout: &Layout<'_>,
    declared: &Declared,
) -> Option<String> {
    let is_declared = match declared.operation {
        _ if proposal.undoes.is_some() || declared.amount.is_some() => return None,
        Some("update") => true,
        None if declared.recipients.is_empty() => false,
        _ => return None,
    };
    let records = match layout.part("records") {
        Some(part) if is_declared || part.path == ["records"] => part.value.as_array()?.as_slice(),
        None if layout.kind == Kind::Fields => core::slice::from_ref(payload),
        _ => return None,
    };
    let updates = records.iter().map(|record| Update::read(record, is_declared));
    let updates: Vec<Update<'_>> = updates.collect::<Option<_>>()?;
    let first = updates.first()?;
    if !updates.iter().all(|update| update.names().eq(first.names())) {
        return None;
    }
    let mut fields = updates.iter().flat_map(|update| &update.fields);
    let clears = fields.all(|(_, value)| value.is_null() || value.as_str() == Some(""));
    let verb = if clears { "Clear" } else { "Update" };
    let fields = listed(first.names().map(|name| quoted(&name.into())), "field");
    let resource = plain(&proposal.destination);
    if updates.len() > NAMED_MAX {
        return clears.then(|| format!("Clear {fields} on {}", many(updates.len(), &resource)));
    }
    let noun = if updates.len() == 1 { "record" } else { "records" };
    let ids = listed(updates.iter().map(|update| quoted(update.id)), "record");
    Some(format!("{verb} {fields} of {noun} {ids} in {resource}"))
}

/// `30 contacts` for a resource such as `crm.contacts`, and otherwise `30 records in crm.update`.
fn many(count: usize, resource: &str) -> String {
    let name = resource.rsplit('.').next().unwrap_or_default();
    let is_plural = name.ends_with('s') && !["ss", "us"].iter().any(|end| name.ends_with(end));
    if is_plural && name.bytes().all(|letter| letter.is_ascii_lowercase()) {
        format!("{count} {name}")
    } else {
        format!("{count} records in {resource}")
    }
}

impl<'v> Update<'v> {
    /// Only a declaration makes an update of a record that has no `set`.
    fn read(record: &'v Value, is_declared: bool) -> Option<Self> {
        if record.get("op").is_some_and(|op| op != "update") {
            return None;
        }
        let members = record.as_object()?.iter().filter(|(name, _)| *name != "op");
        let members = members.filter(|(name, value)| *name != "before" || !value.is_object());
        let (ids, others): (Vec<_>, Vec<_>) =
            members.partition(|(name, _)| name.eq_ignore_ascii_case("id"));
        let [(_, id @ (Value::String(_) | Value::Number(_)))] = ids[..] else { return None };
        let fields: Vec<_> = match others[..] {
            [(name, Value::Object(set))] if is_declared || name == "set" => set.iter().collect(),
            _ if is_declared && others.iter().all(|(_, value)| is_field(value)) => others,
            _ => return None,
        };
        (!fields.is_empty()).then_some(Self { id, fields })
    }

    fn names(&self) -> impl Iterator<Item = &str> {
        self.fields.iter().map(|(name, _)| name.as_str())
    }
}
