//! A held intent follows a change of the approvers that data names.
//!
//! Invariant: it stays held. It keeps votes only if its rules and look-ups are the same, so that
//! the same names merely stand for other people.

use alloc::boxed::Box;
use alloc::vec::Vec;

use policy::{ApprovalRule, Facts, GroupNeed};
use types::{Feature, LogTime, NamespaceId, Phase};

use crate::decide::cluster::unknown_time::keep_precaution;
use crate::decide::intents::exclusions::Exclusions;
use crate::decide::intents::judge::Judged;
use crate::decide::judgement::{Occasion, judge};
use crate::decide::previews::preview;
use crate::decide::release::context::Context;
use crate::decide::release::review::{Review, VALUES_CHANGED};
use crate::decide::rules::check::Pending;
use crate::decide::rules::verdict;
use crate::decide::transition::Transition;
use crate::forms::intents::{ApprovalState, ApprovalVoided, Head, NameApprovers, Vote};
use crate::forms::people::PeopleEvent;
use crate::forms::{Effect, Event, Fault, Reply, Stop};
use crate::query::retries::lookup_retry;
use crate::query::rules::policies::{policy_in_force, policy_set};
use crate::query::{Ballot, Read, Roster, previews, state};

/// Asks the approvers that some new facts name. It does nothing if they are asked already, or if
/// the intent or the policy has changed since the facts were made.
///
/// # Errors
/// Refused while the intent waits for a preview.
pub(crate) fn name_again(
    context: &Context<'_, impl Read>,
    NameApprovers { intent, digest, facts }: &NameApprovers,
) -> Result<Transition, Stop> {
    let Context { ledger, namespace, .. } = *context;
    let nothing = Transition::reply(Reply::Done);
    let head = state::head(ledger, namespace, *intent)?;
    let Some(head) = head.filter(|head| head.approval.digest == *digest) else {
        return Ok(nothing);
    };
    let Some(judged) = with_other_approvers(context, &head, facts)? else { return Ok(nothing) };
    preview::is_read(ledger, namespace, &head)?;
    let review = Review::new(context, &head)?;
    let has_same_names = facts.rules_digest == review.content.decision.rules_digest
        && !review.comparison().has_other_answers(facts)
        && judged.approvals.asked == head.approval.rule.asked;
    let events = match has_same_names {
        true => replace(&review, judged.approvals)?,
        false => hold_again(&review, judged, facts)?,
    };
    Ok(Transition { events, effects: alloc::vec![Effect::PhaseChanged(head.id)], ..nothing })
}

/// Whether [`crate::forms::Command::NameApprovers`] would change an intent with these facts.
///
/// # Errors
/// [`Fault`] if the state cannot be read.
pub fn names_other_approvers(
    ledger: &impl Read,
    namespace: NamespaceId,
    now: LogTime,
    head: &Head,
    facts: &Facts,
) -> Result<bool, Fault> {
    Ok(with_other_approvers(&Context::at(ledger, namespace, now), head, facts)?.is_some())
}

/// Whether an intent asks somebody by name who is no longer an active reviewer or admin.
///
/// # Errors
/// [`Fault`] if the state cannot be read.
pub fn names_former_reviewer(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    head: &Head,
) -> Result<bool, Fault> {
    for id in head.approval.rule.all_of.iter().flat_map(GroupNeed::people) {
        if state::agent(ledger, namespace, *id)?.is_none_or(|person| !person.may_decide()) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// The judgement of some facts, if its approvers from data take the place of the present ones.
fn with_other_approvers(
    context: &Context<'_, impl Read>,
    head: &Head,
    facts: &Facts,
) -> Result<Option<Judged>, Fault> {
    let Context { ledger, namespace, .. } = *context;
    let policy = policy_in_force(ledger, namespace)?;
    if !state::has_feature(ledger, Feature::FollowedApprovers)?
        || head.phase != Phase::Held
        || head.undo.is_some()
        || lookup_retry(ledger, head)?.is_some()
        || !policy.fits(ledger, namespace, facts)?
    {
        return Ok(None);
    }
    let judged = judge(context, &policy, facts, Occasion::Vote(head))?;
    let (before, now) = (&head.approval.rule, &judged.approvals);
    // After a change of its destination, an intent also keeps the approvers that it had before.
    let may_drop_some =
        now.asked != before.asked || names_former_reviewer(ledger, namespace, head)?;
    let differs = named(now).any(|need| !before.all_of.contains(need))
        || (may_drop_some && !named(now).eq(named(before)));
    Ok(differs.then_some(judged))
}

fn named(rule: &ApprovalRule) -> impl Iterator<Item = &GroupNeed> {
    rule.all_of.iter().filter(|need| need.named.is_some())
}

/// Begins a new round of approvals under a new decision, as the next vote would.
fn hold_again(
    review: &Review<'_, impl Read>,
    mut judged: Judged,
    facts: &Facts,
) -> Result<Vec<Event>, Fault> {
    let (context, earlier) = (review.context, &review.content.decision);
    if facts.rules_digest == earlier.rules_digest && review.comparison().has_other_answers(facts) {
        judged.reasons.push(previews::reason("lookups_changed", VALUES_CHANGED.into()));
    }
    let set = policy_set(context.ledger, context.namespace)?;
    judged.add_objections(
        context,
        &set,
        &Pending::releasing(review.head, earlier.grounds.as_deref()),
    )?;
    keep_precaution(earlier, &mut judged);
    review.explain_hold(&mut judged);
    Ok(review.hold_again(judged, facts)?.events)
}

/// Puts other approvers from data into the rule of an intent, whose decision stays as it is.
fn replace(review: &Review<'_, impl Read>, found: ApprovalRule) -> Result<Vec<Event>, Fault> {
    let Context { ledger, namespace, .. } = *review.context;
    let (head, content) = (review.head, review.content.as_ref());
    let (before, decision) = (&head.approval, &content.decision);
    let mut rule = ApprovalRule { count: found.count, all_of: found.all_of, ..before.rule.clone() };
    let groups = before.rule.all_of.iter().filter(|need| need.named.is_none());
    rule.add(1, &Vec::from_iter(groups.cloned()));
    if let Some(grounds) = &decision.grounds {
        let set = ledger.compiled(namespace, grounds.policy_version)?;
        grounds.add_approvers(&set, &grounds.objections, &mut rule);
    }
    let mut approval =
        verdict::next_round(namespace, head, content, decision, rule, before.involved.clone());
    approval.votes = kept_votes(review.context, head, &approval)?;
    let void = before.votes.iter().filter(|vote| !approval.votes.contains(vote));
    let mut events: Vec<_> = void
        .map(|vote| Event::ApprovalVoided(ApprovalVoided { intent: head.id, vote: vote.clone() }))
        .collect();
    events
        .push(Event::People(Box::new(PeopleEvent::ApproversReplaced(head.id, Box::new(approval)))));
    Ok(events)
}

/// The votes that count in the next round too. One stays missing, since only a vote allows.
fn kept_votes(
    context: &Context<'_, impl Read>,
    head: &Head,
    approval: &ApprovalState,
) -> Result<Vec<Vote>, Fault> {
    let Context { ledger, namespace, stamp } = *context;
    let (mut roster, mut exclusions) =
        (Roster::new(ledger, namespace), Exclusions::new(ledger, namespace));
    let next = Head { approval: approval.clone(), ..head.clone() };
    let mut votes = Vec::new();
    for vote in roster.tally(Ballot::of(head), stamp.time)?.counted {
        let Some(person) = roster.person(vote.counts_as())? else { continue };
        // Nobody has checked how the person got into a group that is newly asked.
        let checked = exclusions.for_voter(head, person)?;
        if exclusions.for_voter(&next, person)?.iter().all(|one| checked.contains(one)) {
            votes.push(vote);
        }
    }
    let mut tally = roster.tally(Ballot { votes: &votes, ..Ballot::of(&next) }, stamp.time)?;
    if tally.seats.are_full() {
        tally.counted.pop();
    }
    Ok(tally.counted)
}
