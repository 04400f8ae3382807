//! Judging a listed intent with the new answers of its look-ups.
//!
//! Invariant: the intent is released only as a new submit would be, by the policy in force or by a
//! standing approval, and with the present totals of its budgets.

use alloc::boxed::Box;
use alloc::vec::Vec;

use policy::Facts;
use types::{NamespaceId, Outcome, Stamp};

use crate::decide::intents::judge::{blocked_by_policy, by_policy};
use crate::decide::judgement::{HeldIntent, Occasion, judge};
use crate::decide::people::standing_use::Cover;
use crate::decide::previews::preview;
use crate::decide::release::context::Context;
use crate::decide::release::{self, Request};
use crate::decide::retries::approved;
use crate::decide::rules::verdict;
use crate::decide::transition::Transition;
use crate::forms::intents::{Allowed, Head};
use crate::forms::previews::{PreviewEvent, RowsWanted};
use crate::forms::retries::{LookupRetry, RetryEvent, RetryLookups};
use crate::forms::{Effect, Event, Reply, Stop};
use crate::query::retries::{is_retry_over, lookup_retry};
use crate::query::rules::policies::policy_in_force;
use crate::query::{Read, outward, previews, state};

/// Judges a listed intent again, or ends its retries. It does nothing if a held intent has changed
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
    if retry.is_approved {
        return Ok(approved::resume(namespace, &head));
    }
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
    let policy = policy_in_force(ledger, namespace)?;
    let facts_needed = Transition::reply(Reply::FactsNeeded { version: policy.version });
    if !policy.fits(ledger, namespace, facts)? {
        return Ok(facts_needed);
    }
    let serving = outward::serving(ledger, namespace, &content.proposal.destination)?;
    let held =
        HeldIntent { head, content: &content, serving: serving.as_deref(), rows: rows.as_ref() };
    let judged =
        judge(context, &policy, facts, Occasion::Retry { held, may_allow: retry.may_allow })?;
    if matches!(judged.cover, Cover::FactsNeeded) {
        return Ok(facts_needed);
    }

    let (decision, used) =
        (held.decision(&judged), judged.cover.used().map(|used| used.event(intent)));
    let next = if release::is_released(context, Request::Policy(&decision))? {
        let runs_by = outward::runs_by(ledger, namespace, head)?;
        Some(Event::Allowed(Allowed { intent, decided: by_policy(stamp.time), runs_by }))
    } else if decision.outcome == Outcome::Block {
        Some(blocked_by_policy(intent, &decision, stamp.time))
    } else {
        let wanted = RowsWanted { may_allow: true, is_void: false };
        judged.reads_rows.then_some(Event::Preview(PreviewEvent::RowsWanted {
            intent,
            wanted,
            by: None,
        }))
    };
    let approval = verdict::next_round(
        namespace,
        head,
        &content,
        &decision,
        judged.approvals,
        judged.involved,
    );
    let (decision, approval) = (Box::new(decision), Box::new(approval));
    let mut events = alloc::vec![RetryEvent::Judged { intent, decision, approval }.into()];
    events.extend(verdict::evidence(intent, Some(facts)));
    events.extend(used);
    events.extend(next);
    Ok(changed(head, events))
}

fn changed(head: &Head, events: Vec<Event>) -> Transition {
    Transition { reply: Reply::Done, events, effects: alloc::vec![Effect::PhaseChanged(head.id)] }
}
