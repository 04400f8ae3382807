//! What the approval of an undo releases.
//!
//! It overrules every rule that would only hold a step, and budgets do not apply. Invariant: a step
//! is never held. It is blocked if a rule blocks it or may block it, if its destination has
//! changed, or if the policy now demands more of the approvers than the undo did.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use policy::judge::BLOCK_UNCHECKED;
use policy::{ApprovalRule, Facts, Finding, PolicySet, RuleKind, RuleList};
use types::{AgentId, IntentId, LogTime, NamespaceId, Outcome, Phase, Reason};

use crate::decide::intents::judge::by_policy;
use crate::decide::judgement::{Occasion, judge};
use crate::decide::release::context::Context;
use crate::decide::release::review::Claimant;
use crate::decide::retries::approved;
use crate::decide::rules::check::Pending;
use crate::decide::rules::verdict;
use crate::decide::transition::Transition;
use crate::forms::intents::{Decided, Decision, Ended, Head};
use crate::forms::{Effect, Event, Fault, Refusal, Reply};
use crate::query::rules::policies::policy_in_force;
use crate::query::undo::undos::undo_row;
use crate::query::{Read, outward, previews, state};

/// The rule of the reasons that the gate gives for undos and their steps.
pub(crate) const RULE: &str = "undo";

pub(super) const STOPPED: &str = "The undo was stopped";

const STRICTER: &str = "The policy now demands other approvers than the undo had; repeat the undo";

const MOVED: &str = "The destination has changed since the undo was planned; repeat the undo";

/// The reason for which a rule would block a step with these facts, or may do so. If there is none,
/// the hold by which a blocking rule leaves a rollback that it cannot read to people.
pub fn step_objection(
    ledger: &impl Read,
    namespace: NamespaceId,
    starter: AgentId,
    now: LogTime,
    facts: Facts,
) -> Result<Option<Reason>, Fault> {
    let policy = policy_in_force(ledger, namespace)?;
    let facts = without_budgets(&policy.set, facts);
    let context = Context::at(ledger, namespace, now);
    let judged = judge(&context, &policy, &facts, Occasion::Forecast(starter))?;
    let is_left_to_people = |reason: &&Reason| {
        let mut rules = policy.set.lists().flat_map(RuleList::all);
        rules.any(|one| {
            one.kind.blocks() && one.line == reason.place.line && one.kind.key() == reason.rule
        })
    };
    let mut reasons = judged.reasons.iter().filter(|reason| reason.outcome > Outcome::Allow);
    let blocking = reasons.clone().find(|reason| may_block(reason));
    Ok(blocking.or_else(|| reasons.find(is_left_to_people)).cloned())
}

/// Removes what budgets have found, so that a step is neither checked against them nor booked.
pub(crate) fn without_budgets(set: &PolicySet, mut facts: Facts) -> Facts {
    for scope in &mut facts.findings {
        let rules = set.list(scope.scope).and_then(|list| list.in_force(scope.environment));
        for (rule, finding) in rules.unwrap_or_default().iter().zip(&mut scope.findings) {
            if matches!(rule.kind, RuleKind::Budget(_)) {
                *finding = Finding::Charges(Vec::new(), None);
            }
        }
    }
    facts
}

/// Whether an undo covers a step that the policy has given these reasons. The first reason then
/// says why, or why not.
pub(crate) fn covers(
    context: &Context<'_, impl Read>,
    undo: &Head,
    resource: &str,
    reasons: &mut Vec<Reason>,
) -> Result<bool, Fault> {
    let Context { ledger, namespace, .. } = *context;
    let destination = outward::serving(ledger, namespace, resource)?.map(|found| found.digest);
    let targets = undo_row(ledger, namespace, undo.id)?.targets;
    let is_planned =
        targets.iter().any(|one| one.resource == resource && one.destination == destination);
    let objection = match reasons.iter().find(|reason| may_block(reason)) {
        Some(reason) if reason.outcome == Outcome::Block => return Ok(false),
        Some(_) => blocking_message(reasons),
        None if !is_planned => Some(MOVED.into()),
        None => stricter_rule(context, undo)?.map(|_| STRICTER.into()),
    };
    let is_covered = objection.is_none() && undo.phase == Phase::Allowed;
    let outcome = if is_covered { Outcome::Allow } else { Outcome::Block };
    let message = objection.unwrap_or_else(|| format!("The undo {} covers it", undo.id));
    reasons.insert(0, Reason { outcome, ..previews::reason(RULE, message) });
    Ok(is_covered)
}

/// Begins a new round of approvals if the policy demands more than when the undo was held.
pub(crate) fn before_vote(
    context: &Context<'_, impl Read>,
    undo: &Head,
) -> Result<Option<Transition>, Fault> {
    let Context { ledger, namespace, stamp } = *context;
    let Some(rule) = stricter_rule(context, undo)? else { return Ok(None) };
    let policy = policy_in_force(ledger, namespace)?;
    let content = state::content(ledger, namespace, undo.id, undo.revision)?;
    let decision = Decision {
        policy_version: policy.version,
        policy_digest: policy.digest,
        at: stamp.time,
        ..content.decision.clone()
    };
    Ok(Some(verdict::ask_again(namespace, undo, &content, decision, (rule, None))))
}

/// Refuses the claim of an undo, and of a step that the claimant may not run or whose undo ended.
pub(crate) fn refuse_claim(
    context: &Context<'_, impl Read>,
    head: &Head,
    by: Claimant,
) -> Result<Option<Transition>, Fault> {
    let is_gates_step = head.step_of().is_some() && head.runs_by.is_some();
    if head.is_undo() || (is_gates_step && by == Claimant::Caller) {
        let refusal = Refusal::NotAllowed { id: head.id, phase: head.phase };
        return Ok(Some(Transition::reply(Reply::Refused(refusal))));
    }
    if let Some(id) = head.step_of()
        && state::expect_head(context.ledger, context.namespace, id)?.phase != Phase::Allowed
    {
        return Ok(Some(withdraw(head.id, context.stamp.time)));
    }
    Ok(None)
}

/// Blocks a step that its undo does not cover with these new facts, unless a look-up may recover.
pub(crate) fn before_claim(
    context: &Context<'_, impl Read>,
    undo: IntentId,
    step: &Head,
    facts: &Facts,
) -> Result<Option<Transition>, Fault> {
    let Context { ledger, namespace, stamp } = *context;
    let policy = policy_in_force(ledger, namespace)?;
    let content = state::shared_content(ledger, namespace, step)?;
    let facts = without_budgets(&policy.set, facts.clone());
    let mut judged = judge(context, &policy, &facts, Occasion::Claim(step))?;
    let own = Pending::releasing(step, content.decision.grounds.as_deref());
    judged.add_objections(context, &policy.set, &own)?;
    let undo = state::expect_head(ledger, namespace, undo)?;
    if covers(context, &undo, &content.proposal.destination, &mut judged.reasons)? {
        return Ok(None);
    }
    if let Some(waiting) = approved::wait(context, step, &facts)? {
        return Ok(Some(waiting));
    }
    let reason = judged.reasons.into_iter().next().map(|reason| reason.message);
    Ok(Some(end(step.id, Phase::Blocked, reason, stamp.time)))
}

/// Ends a step that had not started when its undo was stopped.
pub(crate) fn withdraw(step: IntentId, now: LogTime) -> Transition {
    end(step, Phase::Cancelled, Some(STOPPED.into()), now)
}

fn end(intent: IntentId, phase: Phase, reason: Option<String>, now: LogTime) -> Transition {
    let decided = Decided { reason, ..by_policy(now) };
    Transition {
        reply: Reply::Refused(Refusal::NotAllowed { id: intent, phase }),
        events: alloc::vec![Event::Ended(Ended { intent, phase, decided })],
        effects: alloc::vec![Effect::PhaseChanged(intent)],
    }
}

fn stricter_rule(
    context: &Context<'_, impl Read>,
    undo: &Head,
) -> Result<Option<ApprovalRule>, Fault> {
    let policy = policy_in_force(context.ledger, context.namespace)?;
    let row = undo_row(context.ledger, context.namespace, undo.id)?;
    let rule = row.strictest_rule(&policy.set, undo.approval.rule.clone());
    Ok(Some(rule).filter(|rule| *rule != undo.approval.rule))
}

/// The message of the first rule that blocks, or that may do so and could not be checked.
pub(super) fn blocking_message(reasons: &[Reason]) -> Option<String> {
    let blocking = reasons.iter().find(|reason| may_block(reason))?;
    // The rule's own reason comes first, and says why it could not be checked.
    let cause = reasons.iter().find(|reason| reason.place == blocking.place);
    Some(cause.unwrap_or(blocking).message.clone())
}

fn may_block(reason: &Reason) -> bool {
    reason.outcome == Outcome::Block || reason.rule == BLOCK_UNCHECKED
}
