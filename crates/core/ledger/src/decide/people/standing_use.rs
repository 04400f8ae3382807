//! Using a standing approval: an intent that policy would hold is allowed, and counted.
//!
//! Invariant: checking and counting are one step of the log, so its limits are exact on any number
//! of nodes, and no intent after its revocation, or equal to a rejected one, is covered.

use alloc::boxed::Box;
use alloc::format;

use policy::bindings::have_changed;
use policy::{ApprovalRule, Facts};
use types::{Feature, IntentId, Outcome, Reason};

use crate::decide::people::kind::KindOf;
use crate::decide::release::context::Context;
use crate::decide::release::{self, Request};
use crate::forms::people::{ApprovedRun, PeopleEvent, StandingRow};
use crate::forms::sameness::Write;
use crate::forms::{Event, Fault};
use crate::query::people::grants::standing_approvals;
use crate::query::sameness::rejections::{rejected_before, rejected_requests};
use crate::query::{Read, RequestDigests, previews, state};

/// The rule of the reason that names a standing approval.
pub const STANDING_RULE: &str = "standing_approval";

/// Whether a standing approval covers an intent.
pub(crate) enum Cover {
    /// People decide.
    None,
    /// One may, and the facts lack the payload's shape or the check of its bounds.
    FactsNeeded,
    /// This one does.
    By(Box<Use>),
}

/// A standing approval with one more intent counted.
pub(crate) struct Use {
    pub(crate) row: StandingRow,
    records: u64,
    /// The approvals that the intent's own rule requires, where the audit log records that.
    required: Option<u32>,
}

/// The oldest standing approval that covers a held intent, has room for it, and whose approvals
/// meet the intent's `rule`.
pub(crate) fn cover(
    context: &Context<'_, impl Read>,
    kind: KindOf<'_>,
    write: &Write<'_>,
    facts: &Facts,
    rule: &ApprovalRule,
) -> Result<Cover, Fault> {
    let (ledger, namespace, now) = (context.ledger, context.namespace, context.stamp.time);
    let (is_coverable, is_coverable_in_run) =
        (kind.needs_people().is_none(), kind.needs_people_in_run().is_none());
    if !is_coverable && !is_coverable_in_run {
        return Ok(Cover::None);
    }
    let mut open = standing_approvals(ledger, namespace, Some(kind.agent))?;
    open.retain(|row| row.is_open(now) && row.resource == kind.proposal.destination);
    open.retain(|row| match &row.run {
        Some(run) => is_coverable_in_run && run.covers(&kind),
        None => is_coverable,
    });
    let shape = match facts.shape {
        _ if open.is_empty() => return Ok(Cover::None),
        None => return Ok(Cover::FactsNeeded),
        Some(shape) => shape,
    };
    let level = state::feature_level(ledger)?;
    let scopes = kind.scopes(shape, level);
    open.retain(|row| scopes.contains(&row.scope) && !have_changed(&row.pins, facts.pins()));
    // Whoever sees a standing approval also sees the total of what it has covered.
    open.retain(|row| !rule.restricts_more_than(&row.rule));
    if Feature::Review.is_on_at(level) && was_rejected(context, write, &open)? {
        return Ok(Cover::None);
    }
    let records = facts.count().unwrap_or(u64::MAX).max(1);
    let required = Feature::ReleaseChecks.is_on_at(level).then_some(rule.count);
    for mut row in open {
        if row.bounds.is_some() {
            let check = facts.bounds.iter().flatten().find(|check| check.standing == row.id);
            let Some(check) = check else { return Ok(Cover::FactsNeeded) };
            let Some(amount) = check.amount else { continue };
            row.used_total = row.total().map(|_| row.used_total.unwrap_or_default().plus(amount));
        }
        row.used_intents = row.used_intents.saturating_add(1);
        row.used_records = row.used_records.saturating_add(records);
        let request = Request::Standing { rule, grant: &row };
        let has_room = row.limits.records.is_none_or(|max| row.used_records <= max)
            && row.total().is_none_or(|total| row.used_total <= Some(total.max));
        if has_room && release::is_released(context, request)? {
            return Ok(Cover::By(Box::new(Use { row, records, required })));
        }
    }
    Ok(Cover::None)
}

/// Whether people have rejected an equal request of the agent of these standing approvals.
fn was_rejected(
    context: &Context<'_, impl Read>,
    write: &Write<'_>,
    candidates: &[StandingRow],
) -> Result<bool, Fault> {
    if candidates.is_empty() {
        return Ok(false);
    }
    let Context { ledger, namespace, stamp } = *context;
    let request = RequestDigests::from_write(write);
    // Their own samples may have been rejected before rejections were remembered.
    for row in candidates.iter().filter(|row| !row.knows_operations) {
        let sample = state::expect_head(ledger, namespace, row.like)?;
        if rejected_requests(ledger, namespace, &sample)?.iter().any(|one| one.covers(&request)) {
            return Ok(true);
        }
    }
    Ok(rejected_before(ledger, namespace, &request, stamp.time)?.is_some())
}

impl ApprovedRun {
    /// Whether an intent belongs to this run, and has no objection that people were not shown.
    fn covers(&self, kind: &KindOf<'_>) -> bool {
        kind.run == Some(&self.name)
            && kind.objections().iter().all(|one| self.objections.binary_search(one).is_ok())
    }
}

impl Cover {
    /// The standing approval that covers the intent, if one does.
    pub(crate) fn used(&self) -> Option<&Use> {
        if let Self::By(used) = self { Some(used) } else { None }
    }
}

impl Use {
    /// The reason that allows the intent.
    pub(crate) fn reason(&self) -> Reason {
        let StandingRow { id, used_intents, limits, .. } = &self.row;
        let message =
            format!("Standing approval {id} covers it ({used_intents} of {})", limits.intents);
        Reason { outcome: Outcome::Allow, ..previews::reason(STANDING_RULE, message) }
    }

    pub(crate) fn event(&self, intent: IntentId) -> Event {
        let applied =
            PeopleEvent::StandingApplied(self.row.clone(), intent, self.records, self.required);
        Event::People(Box::new(applied))
    }
}
