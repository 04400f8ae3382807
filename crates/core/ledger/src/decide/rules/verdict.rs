//! Whether an approval still stands against budgets and order rules, and holding an intent again.
//!
//! Invariant: an approval overrules the objections that people saw. Any other needs a new approval.

use alloc::boxed::Box;
use alloc::vec::Vec;

use policy::{ApprovalRule, Facts, PolicySet};
use types::{IntentId, NamespaceId, Outcome, Stamp};

use crate::decide::intents::judge::{Judged, approval_digest};
use crate::decide::release::context::Context;
use crate::decide::rules::check::{self, Checker, Pending};
use crate::decide::transition::Transition;
use crate::forms::intents::{ApprovalState, Content, Decision, Head, Involved, PolicyChanged};
use crate::forms::rules::{Grounds, RuleCause, RuleRefusal, RulesEvent};
use crate::forms::{Effect, Event, Fault, Refusal, Reply, Stop};
use crate::query::rules::accounts::Accounts;
use crate::query::{Read, state};

/// What the last vote on an intent leads to.
pub(crate) enum LastVote {
    /// It allows the intent, after these events.
    Allows(Option<Event>),
    /// A rule has a new objection, so people are asked again.
    AsksAgain(Transition),
}

/// Checks an intent against its accounts when its last vote is cast. `facts` are there if the
/// policy has changed since the intent was judged.
///
/// # Errors
/// Refused if a rule that blocks objects now or cannot be checked, and if the intent does not fit
/// after what is `pending`. Nothing changes then, since there may be room later.
pub(crate) fn at_last_vote(
    context: &Context<'_, impl Read>,
    head: &Head,
    facts: Option<&Facts>,
    pending: &mut Pending,
) -> Result<LastVote, Stop> {
    let Context { ledger, namespace, stamp } = *context;
    let content = state::content(ledger, namespace, head.id, head.revision)?;
    let shown = content.decision.grounds.as_deref();
    let version = state::policy_head(ledger, namespace)?.map_or(0, |head| head.version);
    let grounds = match facts.filter(|facts| facts.policy_version == version) {
        Some(facts) => Grounds::replacing(shown, facts),
        None => content.decision.grounds.clone(),
    };
    let replaced = (grounds.as_deref() != shown).then(|| {
        let event = RulesEvent::GroundsReplaced { intent: head.id, grounds: grounds.clone() };
        Event::Rules(Box::new(event))
    });
    let Some(mut grounds) = grounds.filter(|grounds| grounds.touches_accounts()) else {
        return Ok(LastVote::Allows(replaced));
    };
    let set = ledger.compiled(namespace, grounds.policy_version)?;
    let refused = |place, cause| {
        Err(Refusal::RuleBlocks(RuleRefusal { intent: head.id, place, cause }).into())
    };
    // Below feature level 16, a rule whose look-up failed is checked only before the intent runs.
    if let Some(place) = grounds.unchecked(&set).filter(|_| !grounds.has_failed_lookup) {
        return refused(place, RuleCause::Unchecked);
    }
    // A gate whose `when` is unknown only holds a submit, but its hard limits bind people too.
    grounds.stakes.iter_mut().for_each(|stake| stake.may_block = true);
    let checker =
        |pending| Checker { accounts: Accounts { ledger, namespace }, now: stamp.time, pending };
    let nothing = Pending::default();
    let objections = checker(&nothing).objections(&set, &grounds)?;
    if let Some(blocking) = objections.iter().find(|one| one.reason.outcome == Outcome::Block) {
        return refused(blocking.reason.place.clone(), RuleCause::Objects);
    }
    if objections.is_empty() {
        // No reason is stored for this: the other intents are not approved either then.
        if let Some(first) = checker(pending).objections(&set, &grounds)?.into_iter().next() {
            return refused(first.reason.place, RuleCause::Together);
        }
        let own = checker(pending).bookings(&set, head.id, &grounds)?;
        pending.add(own);
        return Ok(LastVote::Allows(replaced));
    }
    let mut decision = Decision { at: stamp.time, ..content.decision.clone() };
    check::show(objections, &mut grounds, &mut decision.outcome, &mut decision.reasons);
    let mut rule = head.approval.rule.clone();
    grounds.add_approvers(&set, &grounds.objections, &mut rule);
    decision.grounds = Some(grounds);
    let rule = (rule, head.approval.involved.clone());
    Ok(LastVote::AsksAgain(ask_again(namespace, head, &content, decision, rule)))
}

/// Holds an intent under another decision. Its votes are void.
pub(crate) fn ask_again(
    namespace: NamespaceId,
    head: &Head,
    content: &Content,
    decision: Decision,
    (rule, involved): (ApprovalRule, Option<Involved>),
) -> Transition {
    let approval = next_round(namespace, head, content, &decision, rule, involved);
    let digest = approval.digest;
    let (intent, decision) = (head.id, Box::new(decision));
    Transition {
        reply: Reply::PolicyChanged { intent, digest },
        events: alloc::vec![Event::PolicyChanged(PolicyChanged { intent, decision, approval })],
        effects: alloc::vec![Effect::PhaseChanged(intent)],
    }
}

/// The approvals of an intent under another decision, which no earlier vote fits.
pub(crate) fn next_round(
    namespace: NamespaceId,
    head: &Head,
    content: &Content,
    decision: &Decision,
    rule: ApprovalRule,
    involved: Option<Involved>,
) -> ApprovalState {
    let (digest, digests) = (head.approval.digest, head.approval.digests.saturating_add(1));
    let mut next = head.clone();
    next.approval = ApprovalState { rule, votes: Vec::new(), digest, digests, involved };
    ApprovalState { digest: approval_digest(namespace, &next, content, decision), ..next.approval }
}

/// Adds what budgets and order rules say of an intent that gets a new decision. What it has booked
/// under the standing one does not count against it, since that is given back.
pub(crate) fn check_again(
    ledger: &impl Read,
    (namespace, stamp): (NamespaceId, Stamp),
    (head, standing): (&Head, &Decision),
    (set, judged): (&PolicySet, &mut Judged),
) -> Result<(), Fault> {
    let own = Pending::releasing(head, standing.grounds.as_deref());
    judged.add_objections(&Context { ledger, namespace, stamp }, set, &own)
}

/// The event that stores the look-ups of some facts, if they have any.
pub(crate) fn evidence(intent: IntentId, facts: Option<&Facts>) -> Option<Event> {
    let answers = facts.map(Facts::answers).filter(|answers| !answers.is_empty())?.to_vec();
    Some(Event::Rules(Box::new(RulesEvent::EvidenceRecorded { intent, answers })))
}
