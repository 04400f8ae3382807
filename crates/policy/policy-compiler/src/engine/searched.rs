//! What the rules see that search the whole payload.
//!
//! A preview or a rollback puts the target's values into each record's `before`. These rules must
//! not see them: they would block the write that removes a card number, and quote the target's data
//! to the agent. A `before` that an agent sent is searched like the rest. They also see the words
//! of a text that has stray control characters.

use std::cell::OnceCell;

use payloads::reading::controls::cleaned_payloads;
use payloads::{Payload, Subject, View};
use policy::RuleKind;
use policy::facts::Finding;

/// Owns the copies of a payload from which [`Searched`] borrows.
pub(super) struct Copies {
    is_searched: bool,
    written: OnceCell<Option<Payload>>,
    cleaned: OnceCell<Vec<Payload>>,
}

/// The views that are searched in place of the intent's own, and in addition to it.
#[derive(Default)]
pub(super) struct Searched<'a> {
    written: Option<View<'a>>,
    cleaned: Vec<View<'a>>,
}

pub(super) fn searches_payload(rule: &RuleKind) -> bool {
    matches!(
        rule,
        RuleKind::BlockIfTerms(_)
            | RuleKind::BlockIfPii(_)
            | RuleKind::AllowedRecipients(_)
            | RuleKind::RequireApprovalIfTemplateError(_)
    )
}

impl Copies {
    pub(super) fn new<'r>(mut rules: impl Iterator<Item = &'r RuleKind>) -> Self {
        Self {
            is_searched: rules.any(searches_payload),
            written: OnceCell::new(),
            cleaned: OnceCell::new(),
        }
    }

    /// Copies nothing unless a rule searches the payload.
    pub(super) fn views<'a>(&'a self, subject: &Subject<'a>, own: &View<'a>) -> Searched<'a> {
        if !self.is_searched {
            return Searched::default();
        }
        let view = |payload| View::with_meanings(&Subject { payload, ..*subject }, own.meanings);
        let written = self.written.get_or_init(|| written(subject)).as_ref().map(view);
        let clean = || cleaned_payloads(written.as_ref().unwrap_or(own));
        let cleaned = self.cleaned.get_or_init(clean);
        Searched { cleaned: cleaned.iter().map(view).collect(), written }
    }
}

impl Searched<'_> {
    /// The first objection that a search finds in any view, or else its first failure.
    pub(super) fn finding(&self, own: &View<'_>, search: impl Fn(&View<'_>) -> Finding) -> Finding {
        let mut finding = search(self.written.as_ref().unwrap_or(own));
        for view in &self.cleaned {
            finding = match finding {
                Finding::Silent => search(view),
                Finding::Failed(_) => match search(view) {
                    found @ Finding::Found(_) => found,
                    _ => finding,
                },
                _ => break,
            };
        }
        finding
    }
}

/// The payload without the values that the gate added, if it has any.
fn written(subject: &Subject<'_>) -> Option<Payload> {
    let has_old_values = subject.has_rows || subject.proposal.undoes.is_some();
    let Payload::Json(value) = subject.payload else { return None };
    let mut value = has_old_values.then(|| value.clone())?;
    let records = value.get_mut("records")?.as_array_mut()?;
    for record in records.iter_mut().filter_map(|record| record.as_object_mut()) {
        record.shift_remove("before");
    }
    Some(Payload::Json(value))
}
