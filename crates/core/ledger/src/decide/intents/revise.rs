//! Revisions: a reviewer replaces the payload of a held intent, and policy judges it again.
//!
//! Invariant: a revision never allows anything. The intent stays held, earlier votes are void, and
//! a payload that policy blocks, or that repeats another intent, changes nothing.

use alloc::boxed::Box;
use alloc::vec::Vec;

use failpoints::Bug;
use policy::ApprovalRule;
use types::limits::REVISIONS_MAX;
use types::{NamespaceId, Outcome, Phase, Role, Stamp};

use crate::decide::access::credential::principal_who;
use crate::decide::intents::approve::check_digest;
use crate::decide::intents::exclusions::replace_rule;
use crate::decide::intents::expired::too_late;
use crate::decide::intents::judge::{Judged, approval_digest};
use crate::decide::intents::submit::how_counted;
use crate::decide::judgement::{Occasion, judge};
use crate::decide::release::context::Context;
use crate::decide::rules::verdict;
use crate::decide::transition::Transition;
use crate::forms::intents::{
    ApprovalState, Content, Head, Involved, OpenEvent, Revise, Revision, RevisionFault,
};
use crate::forms::people::PeopleRefusal;
use crate::forms::{Effect, Envelope, Event, OpenIntent, Refusal, Reply, Stop};
use crate::query::people::viewer::head_for;
use crate::query::rules::policies::policy_in_force;
use crate::query::sameness::rejections;
use crate::query::{Read, Sight, Viewer, outward, state};

/// Replaces the payload of a held intent.
///
/// # Errors
/// The [`Refusal`] names the broken rule; the ledger stays as it was.
pub(crate) fn revise(
    ledger: &impl Read,
    stamp: Stamp,
    envelope: &Envelope,
    command: &Revise,
) -> Result<Transition, Stop> {
    let (namespace, id) = (envelope.namespace, command.intent);
    let (person, key) =
        principal_who(ledger, envelope, stamp.time, Role::may_decide, "reviewer or admin")?;
    let head = head_for(ledger, namespace, &person, id, stamp.time)?;
    if head.phase != Phase::Held {
        return Err(Refusal::NotHeld { id, phase: head.phase }.into());
    }
    if stamp.time >= head.expires_at {
        return Ok(too_late(&head, stamp.time));
    }
    check_digest(&head, command.digest)?;
    let before = state::content(ledger, namespace, id, head.revision)?;
    let proposal = command.change.applied_to(&before.proposal);
    if proposal == before.proposal {
        return Ok(Transition::reply(Reply::Revised(OpenIntent::of(&head))));
    }
    let policy = policy_in_force(ledger, namespace)?;
    let facts = &command.facts;
    if command.based_on != head.revision || !policy.fits(ledger, namespace, facts)? {
        return Ok(Transition::reply(Reply::FactsNeeded { version: policy.version }));
    }
    let serving = outward::serving(ledger, namespace, &proposal.destination)?;
    let (earlier, serving) = (before.decision.clone(), serving.as_deref());
    let occasion = Occasion::Revision { head: &head, earlier: &earlier, serving };
    let judged = judge(&Context { ledger, namespace, stamp }, &policy, facts, occasion)?;
    // This comes first, because the other refusals say what the gate's rules have found.
    let restrictions = &judged.approvals.restrictions;
    if !restrictions.is_empty()
        && let Sight::Hidden(by) = Viewer::new(ledger, namespace, &person, stamp.time)?
            .sight_of_write(restrictions, &proposal.destination, proposal.trigger.as_deref())?
    {
        return Err(PeopleRefusal::WouldBeHidden(id, by).into());
    }
    if let Some(why) = fault(&head, &before, &judged) {
        return Err(Refusal::NotRevised { id, why }.into());
    }
    let content = Content {
        proposal,
        decision: judged.decision(serving),
        risk: facts.risk.clone(),
        record_count: facts.record_count,
        counted: how_counted(ledger, facts)?,
        by_value: rejections::by_value(ledger, facts)?,
        environment: facts.environment.clone(),
        ..before
    };
    let (new, rule) = (&content.decision, judged.approvals.clone());
    let rule = replace_rule(ledger, namespace, &head, &earlier, new, rule, Some(person.id))?;
    let head = next_head(namespace, head, &content, &judged, rule);
    let reply = Reply::Revised(OpenIntent::of(&head));
    let (payload, reason) = (command.payload.clone(), command.reason.clone());
    let Judged { windows, reads_rows, .. } = judged;
    let (by, name, credential) = (person.id, person.name, key.id);
    let revision =
        Revision { head, content, payload, windows, reads_rows, by, name, credential, reason };
    let mut events = alloc::vec![Event::Open(OpenEvent::Revised(Box::new(revision)))];
    events.extend(verdict::evidence(id, Some(facts)));
    Ok(Transition { reply, events, effects: alloc::vec![Effect::PhaseChanged(id)] })
}

fn fault(head: &Head, before: &Content, judged: &Judged) -> Option<RevisionFault> {
    if before.proposal.undoes.is_some() || head.is_undo() {
        return Some(RevisionFault::Rollback);
    }
    if head.revised.is_some_and(|times| times >= REVISIONS_MAX) {
        return Some(RevisionFault::TooOften);
    }
    if let Some(reason) = judged.reasons.iter().find(|reason| reason.outcome == Outcome::Block) {
        return Some(RevisionFault::Blocked(reason.rule.clone()));
    }
    judged.duplicate.as_ref().map(|of| RevisionFault::Duplicate(of.first))
}

fn next_head(
    namespace: NamespaceId,
    head: Head,
    content: &Content,
    judged: &Judged,
    (rule, involved): (ApprovalRule, Option<Involved>),
) -> Head {
    let mut next = Head {
        revision: head.revision.saturating_add(1),
        revised: Some(head.revised.unwrap_or(0).saturating_add(1)),
        approval: ApprovalState {
            rule,
            involved,
            votes: if Bug::RevisionKeepsVotes.is_planted() {
                head.approval.votes.clone()
            } else {
                Vec::new()
            },
            digest: head.approval.digest,
            digests: head.approval.digests.saturating_add(1),
        },
        has_windows: !judged.windows.is_empty(),
        order_key: judged.order_key,
        ..head
    };
    next.approval.digest = approval_digest(namespace, &next, content, &content.decision);
    next
}
