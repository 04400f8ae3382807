//! Approvals: people allow an intent that policy has held.
//!
//! Pure: time arrives in [`Stamp`], side effects leave as [`Effect`]. Invariant: an intent is
//! allowed only after enough distinct people approved exactly its present digest, none of whom
//! submitted it, owns the submitter, or is [excluded](crate::forms::intents::Exclusion). Where
//! policy permits it, the owner [confirms](super::confirm) instead.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;

use failpoints::Bug;
use types::{
    AgentId, AgentStatus, DelegationId, Digest, Feature, KeyId, LogIndex, LogTime, NamespaceId,
    NodeId, Phase, Role, Stamp,
};

use crate::decide::access::credential::principal_who;
use crate::decide::intents::confirm::is_confirmation;
use crate::decide::intents::exclusions::Exclusions;
use crate::decide::intents::expired::too_late;
use crate::decide::intents::guard;
use crate::decide::previews::preview;
use crate::decide::release::context::{Context, Stored};
use crate::decide::release::{self, Request, Verdict};
use crate::decide::retries::begin::check_not_retried;
use crate::decide::rules::check::Pending;
use crate::decide::transition::Transition;
use crate::forms::access::{AgentRow, KeyRow};
use crate::forms::intents::{
    Allowed, ApprovalVoided, Approve, Approved, Decided, Delegated, Exclusion, Factor, Head,
    Identities, LINK_NAME, Vote, VoteChannel, VoteOrigin,
};
use crate::forms::people::{Actor, PeopleEvent, PeopleRefusal};
use crate::forms::{Effect, Envelope, Event, Fault, Refusal, Reply, Stop};
use crate::query::access::{live_key, submitter_acts};
use crate::query::people::grants;
use crate::query::people::viewer::head_for;
use crate::query::state::agent;
use crate::query::{Ballot, Read, Roster, Tally, outward, state};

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
    cast(
        &Context { ledger, namespace: envelope.namespace, stamp },
        &voter,
        command,
        &mut Pending::default(),
    )
}

/// The refusal that an approval by a person who may decide would get now. Nothing is changed.
pub fn approval_objection(
    ledger: &impl Read,
    namespace: NamespaceId,
    time: LogTime,
    person: AgentRow,
    credential: KeyId,
    command: &Approve,
) -> Result<Option<Refusal>, Fault> {
    let stamp = Stamp { index: LogIndex(0), position: 0, time, proposer: NodeId(0) };
    let voter = Voter { person, credential, factor: None };
    match cast(&Context { ledger, namespace, stamp }, &voter, command, &mut Pending::default()) {
        Ok(Transition { reply: Reply::Refused(refusal), .. }) | Err(Stop::Refused(refusal)) => {
            Ok(Some(refusal))
        }
        Ok(_) => Ok(None),
        Err(Stop::Fault(fault)) => Err(fault),
    }
}

/// Somebody who may decide, and how the decision came.
pub(crate) struct Voter {
    pub(crate) person: AgentRow,
    pub(crate) credential: KeyId,
    pub(crate) factor: Option<Factor>,
}

/// In whose name a person votes.
enum Capacity {
    /// In their own.
    Reviewer,
    /// Under this delegation, for this delegator.
    Delegate(DelegationId, Box<AgentRow>),
    /// As the owner of the agent, who confirms.
    Owner,
}

impl Voter {
    /// How the decision came; `None` below the feature level that records it.
    pub(crate) fn origin(
        &self,
        ledger: &impl Read,
        stated: Option<VoteChannel>,
        digest: Option<Digest>,
    ) -> Result<Option<VoteOrigin>, Fault> {
        if !state::has_feature(ledger, Feature::Review)? {
            return Ok(None);
        }
        let channel = match self.factor {
            None => stated,
            Some(Factor::Link) => Some(VoteChannel::Link),
            Some(Factor::Slack) => Some(VoteChannel::Slack),
        };
        Ok(channel.map(|channel| VoteOrigin::new(channel, digest.is_some())))
    }

    /// The name that the decision is shown under.
    pub(crate) fn shown_name(&self) -> String {
        match self.factor {
            None | Some(Factor::Slack) => self.person.name.clone(),
            Some(Factor::Link) => LINK_NAME.into(),
        }
    }
}

/// Records the approval of a person who may decide, in the order of checks of existing clients.
pub(crate) fn cast(
    context: &Context<'_, impl Read>,
    voter: &Voter,
    command: &Approve,
    pending: &mut Pending,
) -> Result<Transition, Stop> {
    let Context { ledger, namespace, stamp } = *context;
    let id = command.intent;
    let head = head_for(ledger, namespace, &voter.person, id, stamp.time)?;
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
    check_not_retried(ledger, &head, stamp.time)?;
    check_digest(&head, command.digest)?;
    let confirms = is_confirmation(ledger, namespace, &head, voter, command)?;
    if confirms {
        check_not_excluded(ledger, namespace, &head, &voter.person, false)?;
    } else {
        let asked = command.who.as_ref().is_some_and(|who| who.asked);
        check_independent(ledger, namespace, &head, &voter.person, voter.credential, asked)?;
    }
    if head.approval.rule.requires_digest && command.digest.is_none() {
        return Err(PeopleRefusal::DigestRequired(id).into());
    }
    // Suspended ones may be resumed; what a revoked one asked for never runs.
    match submitter_acts(ledger, namespace, &head) {
        Err(Stop::Refused(Refusal::SubmitterInactive { status, .. }))
            if status != AgentStatus::Revoked => {}
        acts => acts?,
    }
    let capacity = match &command.on_behalf_of {
        Some(principal) => delegation(context, &head, voter, principal, command.who.as_ref())?,
        None if confirms => Capacity::Owner,
        None => Capacity::Reviewer,
    };
    let intent = Stored { head: &head, facts: command.facts.as_ref() };
    if let Some(changed) = release::before_vote(context, intent)? {
        return Ok(changed);
    }
    let mut done =
        vote(&Context { ledger, namespace, stamp }, &head, voter, capacity, command, pending)?;
    if !matches!(done.reply, Reply::PolicyChanged { .. }) {
        guard::use_up(command.guard.as_ref(), &mut done.events);
    }
    Ok(done)
}

/// The delegation under which a voter may approve an intent for a principal, and that principal.
fn delegation(
    context: &Context<'_, impl Read>,
    head: &Head,
    voter: &Voter,
    principal: &str,
    who: Option<&Identities>,
) -> Result<Capacity, Stop> {
    let Context { ledger, namespace, stamp } = *context;
    let resource = state::resource(ledger, namespace, head)?;
    let (from, mut roster) = (principal.parse::<AgentId>().ok(), Roster::new(ledger, namespace));
    let given = grants::delegations(ledger, namespace, Some(voter.person.id))?;
    let mut refusal = Stop::from(Refusal::NoDelegation { principal: principal.into() });
    for row in given.iter().filter(|row| Some(row.from) == from) {
        let Some(delegator) = roster.delegator(row, &resource, stamp.time)? else { continue };
        head_for(ledger, namespace, delegator, head.id, stamp.time)?;
        check_independent(ledger, namespace, head, delegator, voter.credential, false)?;
        if let Some(admin) = row.arranged_by {
            let key = live_key(ledger, voter.credential, stamp.time)?;
            let involved = head.approval.revisers().iter().copied().chain([head.agent, row.to]);
            let involved = involved.chain(key.iter().flat_map(KeyRow::makers));
            if !who.is_some_and(|who| who.arranged.contains(&row.id))
                || is_among(ledger, namespace, admin, involved)?
            {
                refusal = PeopleRefusal::Excluded(head.id, Exclusion::Arranged).into();
                continue;
            }
        }
        return Ok(Capacity::Delegate(row.id, Box::new(delegator.clone())));
    }
    Err(refusal)
}

/// Whether a principal is the same person as one of these.
pub(crate) fn is_among(
    ledger: &impl Read,
    namespace: NamespaceId,
    person: AgentId,
    others: impl IntoIterator<Item = AgentId>,
) -> Result<bool, Fault> {
    let person = agent(ledger, namespace, person)?;
    for other in others {
        if let Some((person, other)) = person.as_ref().zip(agent(ledger, namespace, other)?)
            && same_person(PersonIdentity::of(person), PersonIdentity::of(&other))
        {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Votes that do not count any more: since then the voter was suspended or revoked, got another
/// role or left their group, or the delegation that they used was revoked.
///
/// # Errors
/// [`Fault`] where state cannot be read.
pub fn void_votes(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    head: &Head,
    now: LogTime,
) -> Result<Vec<Vote>, Fault> {
    if head.phase != Phase::Held {
        return Ok(Vec::new());
    }
    Ok(Roster::new(ledger, namespace).tally(Ballot::of(head), now)?.void)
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

/// Refuses a person who asked for an intent or is excluded from approving it. `asked` is the same
/// finding of the node, which also compares spellings of names and the makers of keys.
pub(crate) fn check_independent(
    ledger: &impl Read,
    namespace: NamespaceId,
    head: &Head,
    person: &AgentRow,
    credential: KeyId,
    asked: bool,
) -> Result<(), Stop> {
    let id = head.id;
    if !head.submitter_may_approve() && asked_for_it(ledger, namespace, head, person, credential)? {
        return Err(Refusal::SelfApproval { id }.into());
    }
    check_not_excluded(ledger, namespace, head, person, asked)
}

fn check_not_excluded(
    ledger: &impl Read,
    namespace: NamespaceId,
    head: &Head,
    person: &AgentRow,
    asked: bool,
) -> Result<(), Stop> {
    let id = head.id;
    let excluded = Exclusions::new(ledger, namespace).for_voter(head, person)?;
    for (other, why) in &excluded {
        let Some(other) = agent(ledger, namespace, *other)? else { continue };
        if same_person(PersonIdentity::of(&other), PersonIdentity::of(person)) {
            return Err(PeopleRefusal::Excluded(id, *why).into());
        }
    }
    match (asked, excluded.is_empty()) {
        (false, _) => Ok(()),
        (true, true) => Err(Refusal::SelfApproval { id }.into()),
        (true, false) => Err(PeopleRefusal::Involved(id).into()),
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

/// Counts the vote of a person who may approve, unless they or their delegator have voted.
fn vote(
    context: &Context<'_, impl Read>,
    head: &Head,
    voter: &Voter,
    capacity: Capacity,
    command: &Approve,
    pending: &mut Pending,
) -> Result<Transition, Stop> {
    let Context { ledger, namespace, stamp } = *context;
    let (id, person, reason) = (head.id, &voter.person, command.reason.clone());
    let (mut roster, ballot) = (Roster::new(ledger, namespace), Ballot::of(head));
    let mut tally = roster.tally(ballot, stamp.time)?;
    let required = ballot.rule.count.max(1);
    let has_voted =
        |one| tally.counted.iter().any(|vote| is_same_person(vote, one, command.who.as_ref()));
    let voted =
        has_voted(person) || matches!(&capacity, Capacity::Delegate(_, from) if has_voted(from));
    if voted && !Bug::ApproverCountsTwice.is_planted() {
        return Ok(Transition::reply(recorded(head, &tally.counted, required)));
    }
    let factor = voter.factor;
    let (mut delegated, mut origin) =
        (None, voter.origin(ledger, command.channel, command.digest)?);
    match capacity {
        Capacity::Reviewer => {}
        Capacity::Delegate(id, from) => {
            let AgentRow { id: agent, name, owner, .. } = *from;
            delegated = Some(Box::new(Delegated { id, agent, name, owner }));
        }
        Capacity::Owner => {
            let unstated = VoteOrigin::new(VoteChannel::Api, command.digest.is_some());
            origin.get_or_insert(unstated).is_confirmation = true;
        }
    }
    let cast = Vote { factor, delegated, origin, ..person.vote(voter.credential, stamp.time) };
    if !tally.seats.take(roster.counts_for(ballot, cast.counts_as(), stamp.time)?) {
        return Err(tally.not_needed(ballot.rule).into());
    }
    let Tally { counted: mut votes, void, seats } = tally;
    let mut events: Vec<Event> = void
        .into_iter()
        .map(|vote| Event::ApprovalVoided(ApprovalVoided { intent: id, vote }))
        .collect();
    events.extend(cast.delegated.as_ref().map(|used| {
        let used = PeopleEvent::DelegationUsed(id, used.id, used.agent, Actor::of(person, None));
        Event::People(Box::new(used))
    }));
    votes.push(cast.clone());
    let (digest, said) = (head.approval.digest, reason.clone());
    events.push(Event::Approved(Approved {
        intent: id,
        vote: cast,
        digest,
        votes: seats.taken(),
        required,
        reason: said,
    }));
    let intent = Stored { head, facts: command.facts.as_ref() };
    let request = Request::Votes { intent, votes: &votes, pending };
    match release::decide(&Context { ledger, namespace, stamp }, request)? {
        Verdict::Released(first) => _ = events.splice(0..0, first),
        Verdict::Withheld => {
            return Ok(Transition {
                events,
                ..Transition::reply(recorded(head, &votes, required))
            });
        }
        Verdict::Instead(again) => return Ok(again),
    }
    let (by, name) = (Some(person.id), voter.shown_name());
    let decided = Decided { at: stamp.time, by, name, reason, rejection: None };
    let runs_by = outward::runs_by(ledger, namespace, head)?.filter(|_| !head.is_undo());
    events.push(Event::Allowed(Allowed { intent: id, decided, runs_by }));
    let reply = Reply::Approved { intent: id, at: stamp.time, already: false, votes: Some(votes) };
    Ok(Transition { reply, events, effects: alloc::vec![Effect::PhaseChanged(id)] })
}

/// Whether a person has cast a vote, or delegated to who cast it.
pub(crate) fn is_same_person(vote: &Vote, person: &AgentRow, who: Option<&Identities>) -> bool {
    let voter = PersonIdentity { id: vote.agent, name: &vote.name, owner: vote.owner.as_deref() };
    let delegator = vote.delegated.as_ref().map(|from| PersonIdentity {
        id: from.agent,
        name: &from.name,
        owner: from.owner.as_deref(),
    });
    core::iter::once(voter).chain(delegator).any(|one| {
        who.is_some_and(|who| who.same.contains(&one.id))
            || same_person(one, PersonIdentity::of(person))
    })
}

fn recorded(head: &Head, votes: &[Vote], required: u32) -> Reply {
    Reply::VoteRecorded {
        intent: head.id,
        votes: u32::try_from(votes.len()).unwrap_or(u32::MAX),
        required,
        voted_by: votes.iter().map(|vote| vote.shown_name().into()).collect(),
    }
}
