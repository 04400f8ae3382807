//! The values that an intent writes, without those that it replaces.
//!
//! A preview or a rollback puts the target's values into each record's `before`. Rules that search
//! the whole payload must not see them: they would block the write that removes a card number, and
//! quote the target's data to the agent. A `before` that an agent sent is searched like the rest.

use payloads::{Payload, Subject};
use policy::RuleKind;

pub(super) fn searches_payload(rule: &RuleKind) -> bool {
    matches!(
        rule,
        RuleKind::BlockIfTerms(_)
            | RuleKind::BlockIfPii(_)
            | RuleKind::AllowedRecipients(_)
            | RuleKind::RequireApprovalIfTemplateError(_)
    )
}

/// The payload without the values that the gate added, if it has any and a rule would search them.
pub(super) fn payload<'r>(
    subject: &Subject<'_>,
    mut rules: impl Iterator<Item = &'r RuleKind>,
) -> Option<Payload> {
    let has_old_values = subject.has_rows || subject.proposal.undoes.is_some();
    let Payload::Json(value) = subject.payload else { return None };
    let mut value = (has_old_values && rules.any(searches_payload)).then(|| value.clone())?;
    let records = value.get_mut("records")?.as_array_mut()?;
    for record in records.iter_mut().filter_map(|record| record.as_object_mut()) {
        record.shift_remove("before");
    }
    Some(Payload::Json(value))
}
