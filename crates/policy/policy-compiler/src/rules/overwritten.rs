//! The facts of the rules on cleared and changed values, for a SQL statement that has a preview.
//!
//! The text of a statement does not say what its expressions give, so these rules use the preview.
//! Invariant: a rule holds the statement if the changes of a field that it checks are unknown.

use payloads::reading::fields::is_field;
use payloads::text::amount::CURRENCY_FIELDS;
use payloads::text::excerpt;
use payloads::text::path::Path;
use payloads::text::walk::Hits;
use policy::facts::{Finding, Objection};
use policy::rules::{RequireApprovalIfChangesOver, RequireApprovalIfClears, RuleKind};
use types::{OverwrittenField, ValueChanges};

/// Whether a rule holds a statement that overwrites these fields. It is `None` for the rules that
/// do not judge overwritten values.
#[must_use]
pub fn holds_overwriting(rule: &RuleKind, overwritten: &[OverwrittenField]) -> Option<bool> {
    match rule {
        RuleKind::RequireApprovalIfClears(rule) => Some(match cleared(rule, overwritten) {
            Finding::Cleared(found) => found.total > rule.over,
            finding => finding != Finding::Silent,
        }),
        RuleKind::RequireApprovalIfChangesOver(rule) => {
            Some(changed(rule, overwritten) != Finding::Silent)
        }
        _ => None,
    }
}

pub(super) fn cleared(rule: &RequireApprovalIfClears, overwritten: &[OverwrittenField]) -> Finding {
    let is_checked = |field: &&OverwrittenField| {
        let is_exempt = rule.except.iter().flatten().any(|name| has_name(field, name));
        !is_exempt && is_listed(field, rule.fields.as_deref())
    };
    let checked = overwritten.iter().filter(is_checked);
    // As for records, an empty list counts only if the rule says which fields it is about.
    let counts_lists = rule.fields.is_some() || rule.except.is_some();
    let (mut hits, mut total) = (Hits::default(), 0_u64);
    for (field, changes) in known(checked.clone()) {
        let count = changes.cleared + if counts_lists { changes.emptied_lists } else { 0 };
        if count > 0 {
            add_hit(&mut hits, field);
            total += count;
        }
    }
    if let Some(failure) = unknown(checked, "clears") {
        return failure;
    }
    if total == 0 {
        return Finding::Silent;
    }
    Finding::Cleared(Objection { total, ..hits.found("observed".into()) })
}

/// The hits name only the fields, because the agent reads them and may not see the new values.
pub(super) fn changed(
    rule: &RequireApprovalIfChangesOver,
    overwritten: &[OverwrittenField],
) -> Finding {
    let checked = overwritten.iter().filter(|field| is_listed(field, rule.fields.as_deref()));
    if let Some(failure) = unknown(checked.clone(), "changes") {
        return failure;
    }
    let mut hits = Hits::default();
    for (field, changes) in known(checked) {
        let is_number = changes.has_numbers || rule.fields.is_some();
        if is_number && changes.largest_change_percent > rule.percent {
            add_hit(&mut hits, field);
        }
    }
    if let Some(name) = hits.first_excerpt() {
        let percent = rule.percent;
        let message =
            format!("a number in `{name}` would change by more than {percent} % (observed)");
        return Finding::Found(hits.found(message));
    }
    // The same number in another currency is another amount.
    let is_currency = |field: &&_| CURRENCY_FIELDS.iter().any(|name| has_name(field, name));
    let Some(currency) = overwritten.iter().find(is_currency) else { return Finding::Silent };
    add_hit(&mut hits, currency);
    Finding::Found(hits.found("the statement replaces a currency".into()))
}

fn known<'f>(
    fields: impl Iterator<Item = &'f OverwrittenField>,
) -> impl Iterator<Item = (&'f OverwrittenField, ValueChanges)> {
    fields.filter_map(|field| Some((field, field.changes?)))
}

/// The finding of a rule that cannot check one of these fields.
fn unknown<'f>(
    mut fields: impl Iterator<Item = &'f OverwrittenField>,
    verb: &str,
) -> Option<Finding> {
    let name = excerpt(&fields.find(|field| field.changes.is_none())?.path.join("."));
    Some(Finding::Failed(format!(
        "the preview cannot compare the old and new values of `{name}`, so nobody can say what the \
         statement {verb}"
    )))
}

/// Whether the `fields` of a rule include a field. A path also includes the values around the one
/// that it names, because replacing those replaces it.
fn is_listed(field: &OverwrittenField, names: Option<&[String]>) -> bool {
    let is_key = |step: &&str| !step.bytes().all(|byte| byte == b'*' || byte.is_ascii_digit());
    let is_on_path = |path: &str| {
        let steps = path.split(['.', '[', ']']).filter(is_key);
        steps.zip(&field.path).all(|(step, key)| is_field(step, key))
    };
    let may_be_member = |name: &str| field.may_have_members && !name.contains(['.', '[']);
    let includes = |name: &String| has_name(field, name) || is_on_path(name) || may_be_member(name);
    names.is_none_or(|names| names.iter().any(includes))
}

fn has_name(field: &OverwrittenField, name: &str) -> bool {
    field.path.iter().any(|key| is_field(name, key))
}

fn add_hit(hits: &mut Hits, field: &OverwrittenField) {
    hits.add(&Path::Root.key("sql"), &field.path.join("."));
}
