//! Submits: policy judges an intent, and the ledger accepts it, refuses a duplicate, or blocks it.
//!
//! Invariant: inside a dedup window, and under a bound `idempotency_key`, there is one accepted
//! intent, and every refused duplicate names it.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;

use policy::Facts;
use types::codec::encode;
use types::limits::{IDEMPOTENCY_KEY_KEPT_MS, REQUEST_KEY_KEPT_MS};
use types::{Digest, Feature, NamespaceId, Outcome, Phase, Role, Stamp};

use crate::decide::access::credential::{require_role, shared_principal};
use crate::decide::cluster::derived_keys;
use crate::decide::cluster::unknown_time::UNKNOWN_WINDOWS;
use crate::decide::intents::agent_scope::{
    DESTINATION_NOT_ALLOWED, POLICY_NOT_ALLOWED, ScopeCheck,
};
use crate::decide::intents::first_head::first_head;
use crate::decide::intents::judge::{Judged, approval_digest_with};
use crate::decide::judgement::{Occasion, Proposed, judge};
use crate::decide::people::standing_use::Cover;
use crate::decide::release::context::Context;
use crate::decide::release::{self, Request};
use crate::decide::retries::begin::NewDecision;
use crate::decide::sameness::duplicates::{bound_key_digest, window_open};
use crate::decide::sameness::recognise::{self, Recognition, recognise};
use crate::decide::sameness::submission::Submission;
use crate::decide::transition::Transition;
use crate::decide::undo::rollback;
use crate::decide::{self, runs, trial};
use crate::forms::cluster::TargetKey;
use crate::forms::intents::{Content, Decision, HELD_BEFORE_RESTORE, Head, Submit, Submitted};
use crate::forms::previews::{PreviewEvent, RowsWanted};
use crate::forms::quotas::QuotaEvent;
use crate::forms::rules::RulesEvent;
use crate::forms::runs::{RUN_PRECAUTION_MS, StartId};
use crate::forms::undo::UndoPart;
use crate::forms::{Effect, Envelope, Event, Fault, Refusal, Reply, Stop};
use crate::query::archive::catalog::may_be_archived;
use crate::query::rules::policies::{PolicyInForce, policy_in_force};
use crate::query::sameness::keys::{Keys, identity_of};
use crate::query::sameness::rejections;
use crate::query::{Read, outward, quotas, state};

/// The built-in rules that stop a submit whatever the policy says.
pub const RULES_OUTSIDE_POLICY: [&str; 4] =
    [DESTINATION_NOT_ALLOWED, POLICY_NOT_ALLOWED, UNKNOWN_WINDOWS, HELD_BEFORE_RESTORE];

/// Judges and accepts an intent.
///
/// # Errors
/// Refused for a key that may not submit; a block, a hold and a duplicate are replies.
pub(crate) fn submit(
    ledger: &impl Read,
    stamp: Stamp,
    envelope: &Envelope,
    command: &Submit,
) -> Result<Transition, Stop> {
    let namespace = envelope.namespace;
    if let Some(reply) = resent(ledger, namespace, command)? {
        return Ok(Transition::reply(reply));
    }
    let undoes = command.proposal.undoes;
    let (allows, needed): (fn(Role) -> bool, _) = match undoes {
        None => (Role::may_submit, "agent or admin"),
        Some(_) => (rollback::may_ask, "agent, reviewer or admin"),
    };
    let (agent, key) = shared_principal(ledger, envelope, stamp.time)?;
    require_role(&agent, allows, needed)?;
    if command.proposal.on_behalf_of_verified.is_some() && agent.verifies_users.is_none() {
        let needed = "an agent that verifies users".into();
        return Err(Refusal::Role { role: agent.role, needed }.into());
    }
    if let Some(first) = undoes {
        rollback::check(ledger, namespace, first, command.continues, &agent, stamp.time)?;
    }
    let policy = policy_in_force(ledger, namespace)?;
    let quotas = quotas::quotas_of(ledger, namespace, &policy.set, &agent)?;
    if let Some(exhausted) = quotas::exhausted(ledger, namespace, &quotas, stamp.time)? {
        return Err(Refusal::Quota(Box::new(exhausted)).into());
    }
    let context = Context { ledger, namespace, stamp };
    let run = command.labels.as_ref().and_then(|labels| labels.run.as_deref());
    runs::check_start(&context, agent.id, run, command.run_start)?;
    let identity = identity_of(ledger, command)?;
    let submission = Submission { command, agent: &agent, credential: key.id, identity };
    let Recognition { settled, twins } =
        recognise(&context, &submission, || check_facts(&context, &submission, &policy))?;
    let mut done = match settled {
        Some(done) => done,
        None => judge_new(&context, envelope, &submission, &policy)?,
    };
    recognise::bind(&submission, &mut done);
    decide::quotas::charge(&mut done, quotas, command);
    twins.update(&mut done);
    Ok(done)
}

/// Asks for other facts if these were made for other policies or destinations.
///
/// # Errors
/// Refused if the facts say that the submit is invalid.
fn check_facts(
    context: &Context<'_, impl Read>,
    submission: &Submission<'_>,
    policy: &PolicyInForce,
) -> Result<Option<Reply>, Stop> {
    let Submission { command, agent, .. } = *submission;
    if !policy.fits(context.ledger, context.namespace, &command.facts)? {
        return Ok(Some(Reply::FactsNeeded { version: policy.version }));
    }
    if command.facts.peer_uncovered {
        return Err(Refusal::NothingCovers.into());
    }
    match &command.facts.profile_fault {
        Some(fault) if !ScopeCheck::new(context.ledger, agent, command)?.skips_rules => {
            Err(Refusal::Profile(fault.clone()).into())
        }
        _ => Ok(None),
    }
}

/// Judges a submit whose facts are current, and that repeats no earlier one by its own settings.
fn judge_new(
    context: &Context<'_, impl Read>,
    envelope: &Envelope,
    submission: &Submission<'_>,
    policy: &PolicyInForce,
) -> Result<Transition, Stop> {
    let Context { ledger, namespace, .. } = *context;
    let Submission { command, agent, identity, .. } = *submission;
    let Submit { intent, ref proposal, ref facts, .. } = *command;
    let serving =
        outward::serving_in(ledger, namespace, facts.destinations_version, &proposal.destination)?;
    let serving = serving.as_deref();
    let target_key = derived_keys::for_submit(context, envelope, submission, serving)?;
    let key_lifetime_ms = longest_key_ms(ledger, envelope, command, target_key)?;
    let new = Proposed { sent: submission, serving, key_lifetime_ms };
    let mut judged = judge(context, policy, facts, Occasion::Submit(new))?;
    if judged.outcome == Outcome::Duplicate
        && let Some(done) = window_open(ledger, namespace, submission, &judged)?
    {
        return Ok(done);
    }
    if matches!(judged.cover, Cover::FactsNeeded) {
        return Ok(Transition::reply(Reply::FactsNeeded { version: policy.version }));
    }
    if judged.rate_limit_ends_at.is_some() && !state::has_feature(ledger, Feature::Quotas)? {
        judged.rate_limit_ends_at = None;
    }

    let (used, is_held) = (judged.cover.used(), judged.outcome == Outcome::Hold);
    let mut content = content(command, judged.decision(serving));
    content.place = identity.and_then(|identity| identity.place);
    content.target_key = target_key;
    if is_held || used.is_some() {
        content.by_value = rejections::by_value(ledger, facts)?;
    }
    if is_held {
        content.counted = how_counted(ledger, facts)?;
    }
    let decision = &mut content.decision;
    let phase = match decision.outcome {
        _ if release::is_released(context, Request::Policy(decision))? => Phase::Allowed,
        Outcome::Block => Phase::Blocked,
        _ => Phase::Held,
    };
    let retry = NewDecision { namespace, intent, decision, facts }.begin_retries(ledger)?;
    let bound_key = bound_key_digest(agent.id, proposal);
    let runs_by = serving.filter(|found| found.runs_on_approval()).map(|found| found.digest);
    let new = NewIntent { content, phase, bound_key, runs_by, undo: None };

    let mut done = accepted(context, submission, &judged, new);
    done.events.extend(evidence(command));
    done.events.extend(retry.map(Event::from));
    done.events.extend(used.map(|used| used.event(intent)));
    if !judged.skips_rules {
        done.events.extend(trial::judged(context, submission, policy)?);
    }
    if !judged.counted_in.is_empty() && phase != Phase::Blocked {
        done.events.push(Event::Quota(Box::new(QuotaEvent::Counted(agent.id, judged.counted_in))));
    }
    if let Some(first) = proposal.undoes {
        let (by, name) = (agent.id, agent.name.clone());
        let began = PreviewEvent::RollbackBegan { intent: first, rollback: intent, by, name };
        done.events.push(Event::Preview(began));
    }
    Ok(done)
}

/// How the count of some facts came about, if the cluster stores that.
pub(crate) fn how_counted(ledger: &impl Read, facts: &Facts) -> Result<Option<String>, Fault> {
    let Some(counted) = &facts.counted else { return Ok(None) };
    Ok(state::has_feature(ledger, Feature::Statements)?.then(|| counted.clone()))
}

/// The event that commits to the look-ups and the context of a submit, if it has any.
pub(crate) fn evidence(command: &Submit) -> Option<Event> {
    let (intent, answers) = (command.intent, command.facts.answers());
    let recorded = || RulesEvent::EvidenceRecorded { intent, answers: answers.to_vec() };
    (!answers.is_empty() || command.context.is_some()).then(|| Event::Rules(Box::new(recorded())))
}

/// How long a key or the repeat window of a submit lasts at most, if it has one. The earlier
/// writes of a job count as keys. Keys do not count if the target recognises a retry itself.
pub(crate) fn longest_key_ms(
    ledger: &impl Read,
    envelope: &Envelope,
    command: &Submit,
    target_key: Option<TargetKey>,
) -> Result<Option<u64>, Fault> {
    let repeats = command.repeats.map(|repeats| repeats.window_ms.max(REQUEST_KEY_KEPT_MS));
    let superseding = command.run_start.filter(|start| *start != StartId::FIRST);
    let repeats = repeats.max(superseding.map(|_| RUN_PRECAUTION_MS));
    if target_key.is_some_and(|key| key.in_use_since.is_some()) {
        return Ok(repeats);
    }
    let header = Keys::from_envelope(ledger, envelope)?.map(Keys::lifetime_ms);
    let body = command.proposal.idempotency_key.as_ref().map(|_| IDEMPOTENCY_KEY_KEPT_MS);
    Ok(header.max(repeats).max(body))
}

/// The first reply to the same request, or a request for another id.
pub(crate) fn resent(
    ledger: &impl Read,
    namespace: NamespaceId,
    command: &Submit,
) -> Result<Option<Reply>, Stop> {
    match state::head(ledger, namespace, command.intent)? {
        // It may have been accepted before, and another id would then submit it twice.
        None if may_be_archived(ledger, namespace, command.intent)? => {
            Err(Refusal::ArchiveOutdated.into())
        }
        None => Ok(None),
        Some(head) if head.request_digest == command.request_digest => {
            Ok(Some(state::submitted(ledger, namespace, command.intent)?))
        }
        Some(_) => Ok(Some(Reply::IdTaken)),
    }
}

/// An intent that is about to be stored.
pub(crate) struct NewIntent {
    pub(crate) content: Content,
    pub(crate) phase: Phase,
    pub(crate) bound_key: Option<Digest>,
    /// The destination whose connector runs it once it is allowed.
    pub(crate) runs_by: Option<Digest>,
    pub(crate) undo: Option<UndoPart>,
}

/// The proposal with its decision.
pub(crate) fn content(command: &Submit, decision: Decision) -> Content {
    Content {
        proposal: command.proposal.clone(),
        salt: command.salt,
        risk: command.facts.risk.clone(),
        record_count: command.facts.record_count,
        environment: command.facts.environment.clone(),
        decision,
        redacted: None,
        context: command.context.clone(),
        counted: None,
        by_value: None,
        trace: command.trace,
        labels: command.labels.clone(),
        place: None,
        resembles: command.facts.resembles.clone(),
        target_key: None,
        address: command.address,
    }
}

pub(crate) fn accepted(
    context: &Context<'_, impl Read>,
    submission: &Submission<'_>,
    judged: &Judged,
    NewIntent { content, phase, bound_key, runs_by, undo }: NewIntent,
) -> Transition {
    let Context { namespace, stamp, .. } = *context;
    let Submission { command, agent, credential, .. } = *submission;
    let runs_by = runs_by.filter(|_| phase == Phase::Allowed);
    let has_windows = phase != Phase::Blocked && !judged.windows.is_empty();
    let by_policy = judged.expires_after_ms.filter(|_| phase == Phase::Held);
    let expires_at = stamp.time.plus_ms(by_policy.unwrap_or(command.proposal.expires_in_ms));
    let first = first_head(stamp, command, agent.id, credential, phase, judged.approvals.clone());
    let (order_key, standing) = (judged.order_key, judged.cover.used().map(|used| used.row.id));
    let mut head = Head { expires_at, runs_by, has_windows, order_key, standing, undo, ..first };
    let proposal = encode(&content.proposal);
    head.approval.digest =
        approval_digest_with(namespace, &head, &content, &proposal, &content.decision);
    let windows = if head.has_windows { judged.windows.clone() } else { Vec::new() };
    Transition {
        // `final_reply` replaces it.
        reply: Reply::Done,
        effects: alloc::vec![Effect::PhaseChanged(head.id)],
        events: alloc::vec![Event::Submitted(Submitted {
            head: Box::new(head),
            content: Box::new(content),
            encoded_proposal: proposal,
            payload: command.payload.clone(),
            windows,
            bound_key,
            is_joinable: command.joins == Some(true),
            rows: judged.reads_rows.then_some(RowsWanted { may_allow: true, is_void: false }),
        })],
    }
}
