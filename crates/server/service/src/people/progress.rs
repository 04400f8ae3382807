//! How far the approval of a held intent has come, and what the caller can add to it.

use std::collections::BTreeMap;

use gate::{Approver, Caller};
use ledger::forms::intents::{Content, Head};
use ledger::forms::people::PeopleRefusal;
use ledger::forms::rules::RuleCause;
use ledger::forms::{Fault, Refusal};
use ledger::query::{self, Read};
use types::{AgentId, LogTime, Phase, Role};

use crate::people::named::approvers_view;
use crate::response::problem::Problem;
use crate::response::times::iso;

const NOT_HELD: &str = "This intent is not awaiting approval.";
const NO_ROLE: &str = "Only reviewers and admins can approve.";
const APPROVED: &str = "You have already approved this intent.";
const ASKED: &str = "This intent was submitted by you, on your behalf, or by whoever made your \
                     key, so another reviewer must approve it.";
const NOT_NEEDED: &str = "You are not in a group whose approval is still needed.";
const NOT_NAMED: &str = "You are not among the people whose approval is still needed.";
const NOT_OWNER: &str = "Only the agent's owner can confirm this intent, with a key that the agent \
                         has not used or made, and not after changing the intent or its rule. You \
                         are involved in it, so ask another reviewer to approve it.";

/// The members `approval` and `why_not` of an intent.
pub(crate) fn for_reader(
    state: &dyn Read,
    caller: &Caller,
    role: Role,
    head: &Head,
    content: &Content,
    now: LogTime,
) -> Result<(Option<api::ApprovalProgress>, Option<String>), Problem> {
    if head.phase != Phase::Held {
        return Ok((None, Some(NOT_HELD.into())));
    }
    if !role.may_read_all() {
        return Ok((None, Some(NO_ROLE.into())));
    }
    let (approval, why_not) = progress(state, caller, head, content, now)?;
    Ok((Some(approval), if role.may_decide() { why_not } else { Some(NO_ROLE.into()) }))
}

/// How far a held intent is, and why the caller can add no approval, not even as a delegate.
fn progress(
    state: &dyn Read,
    caller: &Caller,
    head: &Head,
    content: &Content,
    now: LogTime,
) -> Result<(api::ApprovalProgress, Option<String>), Problem> {
    let (namespace, person) = (caller.namespace, caller.agent.id);
    let mut approver = Approver::new(state, namespace, person, caller.key)?;
    let about = (head, content.proposal.on_behalf_of.as_deref());
    let part = approver.part(about, None, now)?;
    let delegations = query::delegations(state, namespace, Some(person))?;
    let resource = content.proposal.destination.as_str();
    let delegators = approver.delegators(&delegations, (about, resource), now)?;
    let delegator = delegators.keys().next().copied().filter(|_| !part.may_approve);
    let rule = &head.approval.rule;
    let names_people = rule.all_of.iter().any(|need| !need.people().is_empty());
    let not_needed = if names_people { NOT_NAMED } else { NOT_NEEDED };
    let why_not = match approver.objection(about, delegator, now)? {
        _ if part.has_approved => Some(APPROVED.into()),
        Some(Refusal::People(PeopleRefusal::NotNeeded(_))) => Some(not_needed.into()),
        Some(Refusal::SelfApproval { .. }) if head.is_confirmable(&content.decision) => {
            Some(NOT_OWNER.into())
        }
        Some(refusal) => Some(sentence(&refusal)),
        None => (!part.may_approve && delegator.is_none()).then(|| not_needed.into()),
    };
    let needs = rule.all_of.iter().enumerate().map(|(at, need)| {
        let escalation = need.escalation.as_ref();
        let named = need.named.as_ref().map(|named| approvers_view(state, namespace, named));
        Ok(api::GroupProgress {
            group: need.group.clone(),
            named: named.transpose()?,
            count: need.count,
            approved: need.count.saturating_sub(part.tally.seats.free_in(at)),
            escalates_to: escalation.map(|one| one.to.clone()),
            escalates_at: escalation.map(|one| iso(head.submitted_at.plus_ms(one.after_ms))),
        })
    });
    let approval = api::ApprovalProgress {
        required: rule.count.max(1),
        approved: part.tally.seats.taken(),
        you_approved: part.has_approved,
        may_approve: part.may_approve,
        may_confirm: part.may_confirm.then_some(true),
        reviser_may_approve: !rule.excludes_revisers,
        needs: needs.collect::<Result<_, Fault>>()?,
        on_behalf_of: delegators_view(&delegators),
    };
    Ok((approval, why_not))
}

/// A refusal for people who have the intent in front of them.
fn sentence(refusal: &Refusal) -> String {
    match refusal {
        Refusal::SelfApproval { .. } => ASKED.into(),
        Refusal::People(PeopleRefusal::Excluded(_, why)) => {
            format!("You {why}. Another reviewer must approve it.")
        }
        Refusal::PolicyBlocks { .. } => "The current policy blocks this intent.".into(),
        Refusal::RuleBlocks(refusal)
            if matches!(refusal.cause, RuleCause::Unchecked | RuleCause::UncheckedRollback) =>
        {
            "A blocking rule cannot be checked, so nobody can approve this.".into()
        }
        Refusal::PreviewPending { .. } => {
            "The gate is still reading what this intent would change.".into()
        }
        other => {
            let mut text = format!("{other}.");
            if let Some(first) = text.get_mut(..1) {
                first.make_ascii_uppercase();
            }
            text
        }
    }
}

/// Those in whose place the caller may approve.
pub(super) fn delegators_view(delegators: &BTreeMap<AgentId, String>) -> Vec<api::PersonRef> {
    let one = |(id, name): (&AgentId, &String)| api::PersonRef {
        agent_id: id.to_string(),
        name: Some(name.clone()),
    };
    delegators.iter().map(one).collect()
}
