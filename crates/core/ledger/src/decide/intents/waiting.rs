//! The one place that says what an open intent waits for.
//!
//! Invariant: no command depends on the answer, so it may use what only a node can work out.

use alloc::string::String;
use alloc::vec::Vec;

use policy::Facts;
use types::{AgentStatus, Feature, LogTime, NamespaceId, Outcome, Phase};

use crate::decide::release::approvers::names_former_reviewer;
use crate::decide::release::context::Context;
use crate::decide::rules::check::Pending;
use crate::decide::rules::verdict;
use crate::forms::intents::{Content, Head, Impasse, OwnRead, WaitingFor};
use crate::forms::rules::{RuleCause, RuleRefusal};
use crate::forms::{Fault, Refusal, Stop};
use crate::query::execution::holdups;
use crate::query::sameness::windows;
use crate::query::undo::{rollbacks, undos};
use crate::query::{Ballot, Read, Roster, freezes, previews, retries, state};

/// What the ledger cannot work out about a held intent, because it compiles no policy and compares
/// no names.
pub trait NodeFindings {
    /// Why the node has no answer.
    type Error: From<Fault>;

    /// Whether the rules and the destination that judged the intent are still in force. If not, the
    /// next vote has it judged again.
    ///
    /// # Errors
    /// If the state cannot be read.
    fn has_current_rules(&self, content: &Content) -> Result<bool, Self::Error>;

    /// The facts of an intent under the policy in force, with its stored look-ups. `None` if that
    /// policy has no budget or order rule that blocks, or needs other look-ups.
    ///
    /// # Errors
    /// If the state cannot be read.
    fn facts_for_limits(&self, head: &Head) -> Result<Option<Facts>, Self::Error>;

    /// Whether enough people may approve the intent before it expires.
    ///
    /// # Errors
    /// If the state cannot be read.
    fn has_enough_approvers(&self, head: &Head, content: &Content) -> Result<bool, Self::Error>;
}

/// What an intent waits for at this time; `None` once it has ended.
///
/// # Errors
/// If the state cannot be read.
pub fn waiting_for<N: NodeFindings>(
    ledger: &impl Read,
    namespace: NamespaceId,
    head: &Head,
    now: LogTime,
    node: &N,
) -> Result<Option<WaitingFor>, N::Error> {
    let context = Context::at(ledger, namespace, now);
    Ok(Some(match head.phase {
        phase if phase.is_terminal() => return Ok(None),
        Phase::Held => while_held(&context, head, node)?,
        Phase::InDoubt if !undos::is_under_way(ledger, namespace, head)? => WaitingFor::Resolution,
        _ => once_allowed(&context, head)?,
    }))
}

fn while_held<N: NodeFindings>(
    context: &Context<'_, impl Read>,
    head: &Head,
    node: &N,
) -> Result<WaitingFor, N::Error> {
    let Context { ledger, namespace, .. } = *context;
    if agent_status(context, head)? == AgentStatus::Revoked {
        return Ok(WaitingFor::Nobody(Impasse::AgentRevoked));
    }
    let content = state::shared_content(ledger, namespace, head)?;
    if let Some(read) = own_read(context, head, &content)? {
        return Ok(WaitingFor::Read(read));
    }
    let impasse = if head.is_undo() {
        None
    } else if node.has_current_rules(&content)? {
        objection(context, head, &content)?
    } else {
        // The next vote replaces the decision, unless a limit refuses that vote.
        let facts = node.facts_for_limits(head)?;
        facts.map(|facts| limit(context, head, Some(&facts))).transpose()?.flatten()
    };
    if let Some(impasse) = impasse {
        return Ok(WaitingFor::Nobody(impasse));
    }
    Ok(match node.has_enough_approvers(head, &content)? {
        true => WaitingFor::People(missing_approvers(context, head)?),
        false if awaits_successor(context, head, &content)? => WaitingFor::Read(OwnRead::Successor),
        false => WaitingFor::Nobody(Impasse::TooFewApprovers),
    })
}

/// Whether the leader has yet to repeat the look-up that named a former reviewer.
fn awaits_successor(
    context: &Context<'_, impl Read>,
    head: &Head,
    content: &Content,
) -> Result<bool, Fault> {
    Ok(head.undo.is_none()
        && content.decision.lookups().is_some()
        && state::has_feature(context.ledger, Feature::FollowedApprovers)?
        && names_former_reviewer(context.ledger, context.namespace, head)?)
}

/// The read that a held intent waits for. A preview that is only refreshed for people who already
/// have one does not count.
fn own_read(
    context: &Context<'_, impl Read>,
    head: &Head,
    content: &Content,
) -> Result<Option<OwnRead>, Fault> {
    let preview = previews::preview_row(context.ledger, context.namespace, head.id)?;
    let preview = preview.unwrap_or_default();
    let may_allow = preview.due().is_some_and(|wanted| wanted.may_allow);
    Ok(if preview.wanted.is_some() {
        Some(OwnRead::Preview)
    } else if preview.awaits_first_rows() || may_allow {
        Some(OwnRead::FailedPreview)
    } else if content.decision.lookups().is_some() {
        retries::lookup_retry(context.ledger, head)?.map(|_| OwnRead::FailedLookup)
    } else {
        None
    })
}

/// Why the stored decision lets no approval succeed.
fn objection(
    context: &Context<'_, impl Read>,
    head: &Head,
    content: &Content,
) -> Result<Option<Impasse>, Fault> {
    let decision = &content.decision;
    if decision.outcome == Outcome::Block {
        return Ok(Some(Impasse::Blocked));
    }
    let grounds = decision.grounds.as_deref();
    if decision.unchecked().is_some() {
        // A vote repeats a look-up that has failed.
        let may_recover = grounds.is_some_and(|grounds| grounds.has_failed_lookup);
        return Ok((!may_recover).then_some(Impasse::Unchecked));
    }
    if grounds.is_none_or(|grounds| !grounds.touches_accounts()) {
        return Ok(None);
    }
    limit(context, head, None)
}

/// Why a budget or an order rule would refuse the last vote.
fn limit(
    context: &Context<'_, impl Read>,
    head: &Head,
    facts: Option<&Facts>,
) -> Result<Option<Impasse>, Fault> {
    match verdict::at_last_vote(context, head, facts, &mut Pending::default()) {
        Ok(_) => Ok(None),
        Err(Stop::Refused(Refusal::RuleBlocks(RuleRefusal {
            cause: RuleCause::Objects, ..
        }))) => Ok(Some(Impasse::LimitReached)),
        Err(Stop::Refused(_)) => Ok(Some(Impasse::Unchecked)),
        Err(Stop::Fault(fault)) => Err(fault),
    }
}

/// The groups and named people whose approvals are missing, and those who may stand in by now.
fn missing_approvers(context: &Context<'_, impl Read>, head: &Head) -> Result<Vec<String>, Fault> {
    let now = context.stamp.time;
    let seats = Roster::new(context.ledger, context.namespace).tally(Ballot::of(head), now)?.seats;
    let mut names = Vec::new();
    for (at, need) in head.approval.rule.all_of.iter().enumerate() {
        if seats.free_in(at) > 0 {
            let begun = need.escalation.iter();
            let begun = begun.filter(|one| head.submitted_at.plus_ms(one.after_ms) <= now);
            names.push(need.group.clone());
            names.extend(begun.map(|one| one.to.clone()));
        }
    }
    names.sort();
    names.dedup();
    Ok(names)
}

/// For an intent that is allowed, is claimed, or will be claimed again after a doubt.
fn once_allowed(context: &Context<'_, impl Read>, head: &Head) -> Result<WaitingFor, Fault> {
    let Context { ledger, namespace, stamp } = *context;
    let claim = head.execution.filter(|_| head.phase == Phase::Claimed);
    let order = claim.map(|id| state::order(ledger, namespace, id)).transpose()?.flatten();
    let is_gates = match &order {
        Some(order) => order.executor.is_some(),
        None => head.runs_by.is_some() || head.is_undo() || head.phase == Phase::InDoubt,
    };
    let writer = if is_gates { WaitingFor::Target } else { WaitingFor::Caller };
    if order.is_some_and(|order| !order.waits()) {
        return Ok(writer);
    }
    Ok(match agent_status(context, head)? {
        AgentStatus::Revoked if head.phase == Phase::InDoubt => WaitingFor::Resolution,
        AgentStatus::Revoked => WaitingFor::Nobody(Impasse::AgentRevoked),
        AgentStatus::Suspended => WaitingFor::SuspendedAgent,
        AgentStatus::Active => {
            if freezes::covering(ledger, stamp.time, namespace, head)?.is_some() {
                WaitingFor::Freeze
            } else if is_behind_another(context, head)? {
                WaitingFor::Turn
            } else if retries::waits_for_lookup(ledger, head)? {
                WaitingFor::Read(OwnRead::FailedLookup)
            } else if head.phase == Phase::Allowed
                && windows::window_holder(ledger, namespace, head, stamp.time)?.is_some()
            {
                WaitingFor::Nobody(Impasse::Duplicate)
            } else {
                writer
            }
        }
    })
}

fn is_behind_another(context: &Context<'_, impl Read>, head: &Head) -> Result<bool, Fault> {
    let Context { ledger, namespace, .. } = *context;
    if holdups::before_it(ledger, namespace, head)?.is_some() {
        return Ok(true);
    }
    let proposal = &state::shared_content(ledger, namespace, head)?.proposal;
    Ok(rollbacks::restored_by(ledger, namespace, proposal)?.is_some()
        && rollbacks::running(ledger, namespace, head)?.is_some())
}

fn agent_status(context: &Context<'_, impl Read>, head: &Head) -> Result<AgentStatus, Fault> {
    let agent = state::agent(context.ledger, context.namespace, head.agent)?;
    Ok(agent.map_or(AgentStatus::Revoked, |agent| agent.status))
}
