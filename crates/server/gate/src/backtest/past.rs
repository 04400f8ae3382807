//! What policy said about an intent at the time, according to the audit log.

use ledger::decide::RULES_OUTSIDE_POLICY;
use ledger::forms::audit::{Leaf, LeafBody, LeafReason};
use ledger::forms::intents::Head;
use ledger::forms::previews::PREVIEW_PENDING;
use ledger::forms::trial::TrialVerdict;
use ledger::query::{self, Read};
use types::{NamespaceId, Outcome, RuleSource};

use crate::errors::GateError;

/// The leaves of an intent that are read at a time.
const TRAIL_PAGE: usize = 16;

/// The first decision of policy about an intent. A standing approval is no part of it.
pub(super) struct Past {
    pub(super) outcome: Outcome,
    /// The most severe rule that objected, and what it said if that is still known.
    pub(super) cause: Option<(LeafReason, Option<String>)>,
    /// All rules that objected.
    pub(super) objections: Vec<LeafReason>,
    pub(super) approvals: u32,
    /// What the built-in rules said that no policy changes.
    pub(super) at_least: Outcome,
    pub(super) preview: Preview,
}

/// Whether the decision waited for the target's rows.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Preview {
    NotNeeded,
    /// The rows could not be read, or the intent ended first.
    NeverRead,
    /// Policy judged with them at the leaf with this sequence number.
    ReadAt(u64),
}

impl Past {
    /// Reads the decision of a submit. `stored` has the reasons that the intent has now.
    pub(super) fn read(
        state: &dyn Read,
        (namespace, end): (NamespaceId, u64),
        head: &Head,
        (reasons, approvals): (&[LeafReason], u32),
        stored: &[types::Reason],
    ) -> Result<Self, GateError> {
        let built_in = reasons.iter().filter(|reason| reason.source == RuleSource::System);
        let outside = built_in.clone().filter(|one| RULES_OUTSIDE_POLICY.contains(&&*one.rule));
        let mut past = Self {
            outcome: reasons.iter().map(|reason| reason.outcome).max().unwrap_or(Outcome::Allow),
            cause: None,
            objections: reasons
                .iter()
                .filter(|one| one.outcome > Outcome::Allow)
                .cloned()
                .collect(),
            approvals: approvals.max(1),
            at_least: outside.map(|reason| reason.outcome).max().unwrap_or(Outcome::Allow),
            preview: Preview::NotNeeded,
        };
        if built_in.into_iter().any(|reason| reason.rule == PREVIEW_PENDING) {
            past.preview = Preview::NeverRead;
            if let Some((leaf, outcome)) = first_reading(state, (namespace, end), head)? {
                (past.preview, past.outcome) = (Preview::ReadAt(leaf), outcome);
            }
        }
        // A leaf has the reasons of the submit, but not those that came with the rows.
        if let Preview::ReadAt(_) = past.preview {
            let objecting = stored.iter().filter(|reason| reason.outcome > Outcome::Allow);
            past.objections = objecting.map(LeafReason::from).collect();
        }
        let cause = past.objections.iter().find(|reason| reason.outcome == past.outcome);
        past.cause = cause.map(|cause| {
            let same = stored.iter().find(|reason| LeafReason::from(*reason) == *cause);
            (cause.clone(), same.map(|reason| reason.message.clone()))
        });
        Ok(past)
    }

    /// Whether a verdict has another outcome, or holds for another number of approvals.
    pub(super) fn differs_from(&self, verdict: &TrialVerdict) -> bool {
        let outcome = verdict.outcome.max(self.at_least);
        outcome != self.outcome || (outcome == Outcome::Hold && verdict.approvals != self.approvals)
    }
}

/// The leaf before `end` at which policy judged the submitted payload with the target's rows, and
/// its outcome.
fn first_reading(
    state: &dyn Read,
    (namespace, end): (NamespaceId, u64),
    head: &Head,
) -> Result<Option<(u64, Outcome)>, GateError> {
    let (mut after, mut found) = (None, None::<(Leaf, Outcome)>);
    'pages: loop {
        let page = query::trail_of(state, namespace, head, after, TRAIL_PAGE)?;
        for (leaf, _) in page.entries {
            match (&mut found, &leaf.body) {
                (Some((read, _)), _) if read.index != leaf.index => break 'pages,
                (Some((_, outcome)), body) if body.kind() == LeafBody::STANDING_APPLIED => {
                    *outcome = Outcome::Hold;
                }
                (None, _) if leaf.sequence >= end => break 'pages,
                (None, LeafBody::Revised(_)) => break 'pages,
                (None, LeafBody::RowsRead(read)) => match read.rows.and(read.outcome) {
                    Some(outcome) => found = Some((leaf, outcome)),
                    None => break 'pages,
                },
                _ => {}
            }
        }
        after = page.next;
        if after.is_none() {
            break;
        }
    }
    Ok(found.map(|(leaf, outcome)| (leaf.sequence, outcome)))
}
