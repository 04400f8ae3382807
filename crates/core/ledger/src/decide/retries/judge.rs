//! Judging a listed intent with the new answers of its look-ups.
//!
//! Invariant: the intent is released only as a new submit would be, by the policy in force or by a
//! standing approval, and with the present totals of its budgets.

use alloc::boxed::Box;
use alloc::vec::Vec;

use policy::Facts;
use types::{NamespaceId, Outcome, Phase, Stamp};

use crate::decide::intents::judge::{approval_digest, by_policy};
use crate::decide::people::kind::KindOf;
use crate::decide::people::standing_use::{self, Cover};
use crate::decide::previews::preview::{self, Judged};
use crate::decide::release::context::Context;
use crate::decide::release::{self, Request};
use crate::decide::rules::verdict;
use crate::decide::transition::Transition;
use crate::forms::intents::{Allowed, ApprovalState, Content, Decided, Ended, Head};
use crate::forms::previews::{PreviewEvent, RowsWanted};
use crate::forms::retries::{LookupRetry, RetryEvent, RetryLookups};
use crate::forms::sameness::Write;
use crate::forms::{Effect, Event, Reply, Stop};
use crate::query::retries::{is_retry_over, lookup_retry};
use crate::query::{Read, outward, previews, state};

const WAS_HELD_ANYWAY: &str =
    "No rule objects now, but the failed look-up was not the only reason to hold this";

/// Judges a listed intent again, or ends its retries. It does nothing if the intent has changed
/// since its look-ups were read.
///
/// # Errors
/// Refused while the intent waits for a preview.
pub(crate) fn retry(
    ledger: &impl Read,
    stamp: Stamp,
    namespace: NamespaceId,
    command: &RetryLookups,
) -> Result<Transition, Stop> {
    let nothing = Transition::reply(Reply::Done);
    let Some(head) = state::head(ledger, namespace, command.intent)? else { return Ok(nothing) };
    let Some(retry) = lookup_retry(ledger, &head)? else { return Ok(nothing) };
    if is_retry_over(ledger, &retry, &head, stamp.time)? {
        return Ok(changed(&head, alloc::vec![RetryEvent::GivenUp(head.id).into()]));
    }
    preview::is_read(ledger, namespace, &head)?;
    match command.facts.as_ref().filter(|_| command.based_on == head.changed_index) {
        Some(facts) => decide(&Context { ledger, namespace, stamp }, &head, &retry, facts),
        None => Ok(nothing),
    }
}

fn decide(
    context: &Context<'_, impl Read>,
    head: &Head,
    retry: &LookupRetry,
    facts: &Facts,
) -> Result<Transition, Stop> {
    let Context { ledger, namespace, stamp } = *context;
    let intent = head.id;
    let content = state::content(ledger, namespace, intent, head.revision)?;
    let rows = previews::preview_row(ledger, namespace, intent)?
        .and_then(|row| row.standing(head.revision).copied());
    let facts_needed = |version| Ok(Transition::reply(Reply::FactsNeeded { version }));
    let mut judged = match Judged::again(context, head, &content, rows.as_ref(), Some(facts))? {
        Ok(judged) => judged,
        Err(version) => return facts_needed(version),
    };
    let decision = &mut judged.decision;
    // The preview has usually failed together with the look-up.
    let serving = outward::serving(ledger, namespace, &content.proposal.destination)?;
    let needs_preview =
        rows.is_none() && preview::comes_first(serving.as_deref(), decision.outcome, facts);
    if needs_preview {
        decision.outcome = Outcome::Hold;
        decision.reasons.push(previews::pending_reason());
    } else if decision.outcome == Outcome::Allow && !retry.may_allow {
        decision.outcome = Outcome::Hold;
        decision.reasons.insert(0, previews::reason("lookups_changed", WAS_HELD_ANYWAY.into()));
    }

    let is_released = release::decide(context, Request::Policy(decision))?.is_released();
    let counts = rows.map(|rows| rows.counts);
    let kind = KindOf { decision, ..KindOf::stored(head.agent, &content, counts) };
    let used = match standing_use::cover(
        context,
        kind,
        &Write::from_content(head.agent, &content),
        facts,
        &judged.rule,
    )? {
        Cover::FactsNeeded => return facts_needed(facts.policy_version),
        Cover::By(used) => Some(used).inspect(|used| used.allow(decision)),
        Cover::None => None,
    };

    let next = if is_released || used.is_some() {
        let runs_by = outward::runs_by(ledger, namespace, head)?;
        Some(Event::Allowed(Allowed { intent, decided: by_policy(stamp.time), runs_by }))
    } else if decision.outcome == Outcome::Block {
        let reason = decision.reasons.first().map(|reason| reason.message.clone());
        let decided = Decided { reason, ..by_policy(stamp.time) };
        Some(Event::Ended(Ended { intent, phase: Phase::Blocked, decided }))
    } else {
        let wanted = RowsWanted { may_allow: true, is_void: false };
        needs_preview.then_some(Event::Preview(PreviewEvent::RowsWanted {
            intent,
            wanted,
            by: None,
        }))
    };
    let mut events = alloc::vec![judgement(namespace, head, &content, judged)];
    events.extend(verdict::evidence(intent, Some(facts)));
    events.extend(used.map(|used| used.event(intent)));
    events.extend(next);
    Ok(changed(head, events))
}

/// The event that replaces the decision. An approval of the earlier one no longer fits.
fn judgement(namespace: NamespaceId, head: &Head, content: &Content, judged: Judged) -> Event {
    let Judged { decision, rule, involved } = judged;
    let (mut next, digests) = (head.clone(), head.approval.digests.saturating_add(1));
    let digest = head.approval.digest;
    next.approval = ApprovalState { rule, votes: Vec::new(), digest, digests, involved };
    next.approval.digest = approval_digest(namespace, &next, content, &decision);
    let (decision, approval) = (Box::new(decision), Box::new(next.approval));
    RetryEvent::Judged { intent: head.id, decision, approval }.into()
}

fn changed(head: &Head, events: Vec<Event>) -> Transition {
    Transition { reply: Reply::Done, events, effects: alloc::vec![Effect::PhaseChanged(head.id)] }
}
