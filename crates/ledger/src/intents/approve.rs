//! Approvals: people allow an intent that policy has held.
//!
//! Pure: time arrives in [`Stamp`], side effects leave as [`Effect`]. Invariant: an intent is
//! allowed only after enough distinct people approved exactly its present digest, none of whom
//! submitted it or owns the submitter.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;

use failpoints::Bug;
use policy::{ApprovalRule, Facts};
use types::{
    AgentId, AgentStatus, Digest, KeyId, NamespaceId, Outcome, Phase, Reason, Role, Stamp,
};

use crate::admin::settings;
use crate::command::{Approve, Envelope};
use crate::credential::{agent, principal_who, submitter_acts};
use crate::event::Event;
use crate::identities::{Identities, Vote};
use crate::intents::expired::too_late;
use crate::intents::guard;
use crate::intents::judge::{approval_digest, judge_again, policy_in_force};
use crate::intents::preview;
use crate::query::state;
use crate::read::{Fault, Read};
use crate::reply::{Effect, Refusal, Reply};
use crate::rows::link::{Factor, LINK_NAME};
use crate::rows::preview::RowsWanted;
use crate::rows::{AgentRow, ApprovalState, Decided, Decision, Head};
use crate::transition::{Stop, Transition};

/// Records one approval. The last one needed allows the intent.
///
/// # Errors
/// The [`Refusal`] names the broken rule; the ledger stays as it was.
pub(crate) fn approve(
    ledger: &impl Read,
    stamp: Stamp,
    envelope: &Envelope,
    command: &Approve,
) -> Result<Transition, Stop> {
    let (person, key) =
        principal_who(ledger, envelope, stamp.time, Role::may_decide, "reviewer or admin")?;
    let voter = Voter { person, credential: key.id, factor: None };
    cast(ledger, stamp, envelope.namespace, &voter, command)
}

/// Somebody who may decide, and how the decision came.
pub(crate) struct Voter {
    pub(crate) person: AgentRow,
    pub(crate) credential: KeyId,
    pub(crate) factor: Option<Factor>,
}

impl Voter {
    /// The name that the decision is shown under.
    pub(crate) fn shown_name(&self) -> String {
        match self.factor {
            None => self.person.name.clone(),
            Some(Factor::Link) => LINK_NAME.into(),
        }
    }
}

/// Records the approval of a person who may decide, in the order of checks of existing clients.
pub(crate) fn cast(
    ledger: &impl Read,
    stamp: Stamp,
    namespace: NamespaceId,
    voter: &Voter,
    command: &Approve,
) -> Result<Transition, Stop> {
    let id = command.intent;
    let mut head = state::head(ledger, namespace, id)?.ok_or(Refusal::UnknownIntent { id })?;
    if head.phase == Phase::Allowed && stamp.time < head.expires_at {
        if let Some(digest) = command.digest {
            check_digest(&head, Some(digest))?;
        }
        let at = head.decided.as_ref().map_or(head.submitted_at, |decided| decided.at);
        return Ok(Transition::reply(Reply::Approved {
            intent: id,
            at,
            already: true,
            votes: None,
        }));
    }
    if !matches!(head.phase, Phase::Held | Phase::Allowed) {
        return Err(Refusal::NotHeld { id, phase: head.phase }.into());
    }
    guard::check(ledger, stamp.time, command.guard.as_ref())?;
    if stamp.time >= head.expires_at && !Bug::ApproveAfterExpiry.is_planted() {
        return Ok(too_late(&head, stamp.time));
    }
    preview::is_read(ledger, namespace, &head)?;
    check_digest(&head, command.digest)?;
    let asked = command.who.as_ref().is_some_and(|who| who.asked);
    if asked || asked_for_it(ledger, namespace, &head, &voter.person, voter.credential)? {
        return Err(Refusal::SelfApproval { id }.into());
    }
    // Suspended ones may be resumed; what a revoked one asked for never runs.
    match submitter_acts(ledger, namespace, &head) {
        Err(Stop::Refused(Refusal::SubmitterInactive { status, .. }))
            if status != AgentStatus::Revoked => {}
        acts => acts?,
    }
    if let Some(principal) = &command.on_behalf_of {
        return Err(Refusal::NoDelegation { principal: principal.clone() }.into());
    }
    if let Some(changed) =
        judged_by_changed_policy(ledger, stamp, namespace, &head, command.facts.as_ref())?
    {
        return Ok(changed);
    }
    let runs_by = settings::runs_by(ledger, namespace, &head)?;
    let void = void_votes(ledger, namespace, &head)?;
    head.approval.votes.retain(|vote| !void.contains(vote));
    let mut done = vote(stamp, &head, voter, command, runs_by);
    if !done.events.is_empty() {
        let voided = |vote| Event::ApprovalVoided { intent: id, vote };
        done.events.splice(0..0, void.into_iter().map(voided));
    }
    guard::use_up(command.guard.as_ref(), &mut done.events);
    Ok(done)
}

/// Votes that do not count any more: since then the voter was suspended or revoked, or got another
/// role. Changes before feature level 2 are not known, and have no effect.
///
/// # Errors
/// [`Fault`] where state cannot be read.
pub fn void_votes(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    head: &Head,
) -> Result<Vec<Vote>, Fault> {
    let mut void = Vec::new();
    if head.phase != Phase::Held {
        return Ok(void);
    }
    for vote in &head.approval.votes {
        let person = agent(ledger, namespace, vote.agent)?;
        if person.is_none_or(|person| person.changes != vote.changes) {
            void.push(vote.clone());
        }
    }
    Ok(void)
}

/// A decision names the present digest; without one it counts only while there has been one.
pub(crate) fn check_digest(head: &Head, named: Option<Digest>) -> Result<(), Refusal> {
    let (id, current) = (head.id, head.approval.digest);
    match named {
        Some(digest) if digest == current => Ok(()),
        Some(_) => Err(Refusal::DigestMismatch { id, current }),
        None if head.revision == 1 && head.approval.digests == 1 => Ok(()),
        None => Err(Refusal::DigestRequired { id, current }),
    }
}

/// The submitting agent, its owner, or anyone with the same credential.
pub(crate) fn asked_for_it(
    ledger: &impl Read,
    namespace: NamespaceId,
    head: &Head,
    person: &AgentRow,
    credential: KeyId,
) -> Result<bool, Fault> {
    if head.agent == person.id || head.credential == credential {
        return Ok(true);
    }
    let Some(submitter) = agent(ledger, namespace, head.agent)? else { return Ok(false) };
    Ok(same_person(PersonIdentity::of(&submitter), PersonIdentity::of(person)))
}

/// What is known of a person's identity.
#[derive(Clone, Copy)]
struct PersonIdentity<'a> {
    id: AgentId,
    name: &'a str,
    owner: Option<&'a str>,
}

impl<'a> PersonIdentity<'a> {
    fn of(agent: &'a AgentRow) -> Self {
        Self { id: agent.id, name: &agent.name, owner: agent.owner.as_deref() }
    }

    fn answers_for(self, other: Self) -> bool {
        other
            .owner
            .is_some_and(|owner| owner == self.name || owner == alloc::format!("{}", self.id))
    }
}

/// Whether two principals are one person, as far as the rows can tell: the same principal, one that
/// owns the other by id or name, or two with the same owner. Names are not unique; a coincidence
/// may cost an approval, but never adds one.
fn same_person(one: PersonIdentity<'_>, other: PersonIdentity<'_>) -> bool {
    one.id == other.id
        || one.answers_for(other)
        || other.answers_for(one)
        || (one.owner.is_some() && one.owner == other.owner)
}

/// If the matching rules have changed, the intent is judged again before a vote counts.
pub(crate) fn judged_by_changed_policy(
    ledger: &impl Read,
    stamp: Stamp,
    namespace: NamespaceId,
    head: &Head,
    facts: Option<&Facts>,
) -> Result<Option<Transition>, Stop> {
    let policy = policy_in_force(ledger, namespace)?;
    let content = state::content(ledger, namespace, head.id, head.revision)?;
    let standing = &content.decision;
    let serving = settings::serving(ledger, namespace, &content.proposal.destination)?;
    let destination = serving.as_ref().map(|destination| destination.digest);
    let moved = destination != standing.destination;
    if policy.version == standing.policy_version && !moved {
        return Ok(blocked_by(head, standing));
    }
    let destinations = settings::destinations_version(ledger, namespace)?;
    let made_for_now = |facts: &&Facts| {
        facts.policy_version == policy.version && facts.destinations_version == destinations
    };
    let Some(facts) = facts.filter(made_for_now) else {
        return Ok(Some(Transition::reply(Reply::FactsNeeded { version: policy.version })));
    };
    // People approved, or are about to, under the earlier document. Where rows can be read now,
    // nobody has seen these.
    let reads_rows = moved && serving.is_some_and(|destination| destination.reads_rows());
    let asks_again = moved && (head.phase == Phase::Held || is_by_person(head) || reads_rows);
    if facts.rules_digest == standing.rules_digest && !asks_again {
        return Ok(blocked_by(head, standing));
    }
    let mut judged = judge_again(head.agent, stamp.time, &policy, facts)?;
    let stricter =
        judged.outcome > standing.outcome || is_stricter(&judged.approvals, &head.approval.rule);
    if !stricter && !asks_again {
        return Ok(None);
    }
    if asks_again {
        judged.outcome = judged.outcome.max(Outcome::Hold);
        judged.reasons.push(destination_changed());
    }
    let decision = Decision {
        outcome: judged.outcome,
        reasons: judged.reasons,
        policy_version: policy.version,
        policy_digest: policy.digest,
        rules_digest: facts.rules_digest,
        at: stamp.time,
        destination,
        rows: standing.rows,
        rate_limit_ends_at: None,
    };
    let mut changed = head.clone();
    changed.approval = ApprovalState {
        rule: judged.approvals,
        votes: Vec::new(),
        digest: head.approval.digest,
        digests: head.approval.digests.saturating_add(1),
    };
    let digest = approval_digest(namespace, &changed, &content, &decision);
    changed.approval.digest = digest;
    let mut events = alloc::vec![Event::PolicyChanged {
        intent: head.id,
        decision: Box::new(decision),
        approval: changed.approval,
    }];
    if reads_rows {
        let may_allow = head.phase != Phase::Held && !is_by_person(head);
        let wanted = RowsWanted { may_allow, is_void: true };
        events.push(Event::RowsWanted { intent: head.id, wanted, by: None });
    }
    Ok(Some(Transition {
        reply: Reply::PolicyChanged { intent: head.id, digest },
        events,
        effects: alloc::vec![Effect::PhaseChanged(head.id)],
    }))
}

fn is_by_person(head: &Head) -> bool {
    head.decided.as_ref().is_some_and(|decided| decided.by.is_some())
}

fn destination_changed() -> Reason {
    let message = "The destination's document changed since this was held: look again";
    preview::reason("destination_changed", message.into())
}

/// More people, or other groups, than before.
fn is_stricter(now: &ApprovalRule, before: &ApprovalRule) -> bool {
    now.count > before.count || (now.all_of != before.all_of && !now.all_of.is_empty())
}

/// A held intent that the policy in force blocks can be rejected, not approved.
fn blocked_by(head: &Head, standing: &Decision) -> Option<Transition> {
    (standing.outcome == Outcome::Block)
        .then(|| Transition::reply(Reply::Refused(Refusal::PolicyBlocks { id: head.id })))
}

fn vote(
    stamp: Stamp,
    head: &Head,
    voter: &Voter,
    command: &Approve,
    runs_by: Option<Digest>,
) -> Transition {
    let (person, reason) = (&voter.person, command.reason.clone());
    let mut votes = head.approval.votes.clone();
    let required = head.approval.rule.count.max(1);
    let voted = votes.iter().any(|vote| is_same_person(vote, person, command.who.as_ref()));
    if voted && !Bug::ApproverCountsTwice.is_planted() {
        return Transition::reply(recorded(head, &votes, required));
    }
    let cast = Vote {
        agent: person.id,
        name: person.name.clone(),
        credential: voter.credential,
        owner: person.owner.clone(),
        at: stamp.time,
        factor: voter.factor,
        changes: person.changes,
    };
    votes.push(cast.clone());
    let count = u32::try_from(votes.len()).unwrap_or(u32::MAX);
    let mut events = alloc::vec![Event::Approved {
        intent: head.id,
        vote: cast,
        digest: head.approval.digest,
        votes: count,
        required,
        reason: reason.clone(),
    }];
    if count < required {
        return Transition { reply: recorded(head, &votes, required), events, effects: Vec::new() };
    }
    events.push(Event::Allowed {
        intent: head.id,
        decided: Decided { at: stamp.time, by: Some(person.id), name: voter.shown_name(), reason },
        runs_by,
    });
    Transition {
        reply: Reply::Approved {
            intent: head.id,
            at: stamp.time,
            already: false,
            votes: Some(votes),
        },
        events,
        effects: alloc::vec![Effect::PhaseChanged(head.id)],
    }
}

pub(crate) fn is_same_person(vote: &Vote, person: &AgentRow, who: Option<&Identities>) -> bool {
    if who.is_some_and(|who| who.same.contains(&vote.agent)) {
        return true;
    }
    let voter = PersonIdentity { id: vote.agent, name: &vote.name, owner: vote.owner.as_deref() };
    same_person(voter, PersonIdentity::of(person))
}

fn recorded(head: &Head, votes: &[Vote], required: u32) -> Reply {
    Reply::VoteRecorded {
        intent: head.id,
        votes: u32::try_from(votes.len()).unwrap_or(u32::MAX),
        required,
        voted_by: votes.iter().map(|vote| vote.shown_name().into()).collect(),
    }
}
