//! Freezes: from one log position on nothing that is covered is claimed, until people end the
//! freeze or it expires.
//!
//! A claim before that position may not have been carried out yet. The executor that holds it
//! reports which calls are in flight and starts none of the others: only then a freeze is
//! *settled*, and only then its request is answered. Without an open claim it is settled at once.
//! Invariant: no claim follows a freeze that covers it in the log; where it is unclear whether one
//! covers an intent, it does.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;

use failpoints::Bug;
use types::limits::{APPROVALS_MAX, FREEZES_MAX};
use types::{
    AgentId, AgentStatus, FreezeId, FreezeScope, LogTime, NamespaceId, Phase, Role, Stamp,
};

use crate::decide::access::credential::{current, principal_who};
use crate::decide::cluster::restore;
use crate::decide::execution::doubt;
use crate::decide::intents::approve::is_same_person;
use crate::decide::transition::Transition;
use crate::forms::access::AgentRow;
use crate::forms::cluster::{RecordSuccessor, RestoreCluster};
use crate::forms::freezes::{Freeze, FreezeEnd, FreezeEvent, FreezeRow, SettleFreezes, Unfreeze};
use crate::forms::intents::Vote;
use crate::forms::{Effect, Envelope, Event, Fault, Refusal, Reply, Stop, elsewhere};
use crate::query::execution::claims::executor_claims;
use crate::query::freezes::{covers, find, in_force};
use crate::query::people::viewer::check_may_resume;
use crate::query::rules::policies::policy_in_force;
use crate::query::state::agent;
use crate::query::{Read, outward, state};

const PEOPLE: &str = "reviewer, operator or admin";

const EVERYWHERE: &str = "operator or admin of namespace default";

/// Begins a freeze.
///
/// # Errors
/// Refused for others than reviewers, operators and admins, for a freeze of everything unless an
/// operator of the cluster asks, for an unknown agent, and beyond [`FREEZES_MAX`].
pub(crate) fn freeze(
    ledger: &impl Read,
    stamp: Stamp,
    envelope: &Envelope,
    command: &Freeze,
) -> Result<Transition, Stop> {
    let (person, _) = principal_who(ledger, envelope, stamp.time, Role::may_freeze, PEOPLE)?;
    let namespace = envelope.namespace;
    if command.scope == FreezeScope::All {
        runs_the_cluster(&person, namespace)?;
    }
    if let FreezeScope::Agent(id) = command.scope
        && agent(ledger, namespace, id)?.is_none()
    {
        return Err(Refusal::UnknownAgent { id }.into());
    }
    if command.until.is_some_and(|until| until <= stamp.time) {
        return Err(Refusal::FreezeOver.into());
    }
    let (scope, reason) = (command.scope.clone(), command.reason.clone());
    let mut row = begun(ledger, stamp, namespace, scope, reason, Some(person.id), person.name)?;
    row.until = command.until;
    let standing = in_force(ledger, row.home())?;
    let same = |other: &FreezeRow| {
        (&other.scope, &other.reason, other.until, other.by)
            == (&row.scope, &row.reason, row.until, row.by)
    };
    // A repeated request, perhaps because a node did not receive the first reply.
    if let Some(first) = standing.iter().find(|other| same(other)) {
        return Ok(Transition::reply(Reply::Freeze(Box::new(first.clone()))));
    }
    if standing.len() >= FREEZES_MAX {
        return Err(Refusal::FreezesFull.into());
    }
    if !covers_an_open_claim(ledger, &row)? || Bug::FreezeAnsweredEarly.is_planted() {
        row.settled_at = Some(stamp.time);
    }
    Ok(Transition {
        reply: Reply::Freeze(Box::new(row.clone())),
        events: alloc::vec![Event::Freeze(FreezeEvent::Frozen {
            row: Box::new(row),
            salt: command.salt
        })],
        effects: alloc::vec![Effect::FreezesChanged],
    })
}

/// The freeze that a restored cluster begins with. It does not expire, and nothing has to be
/// settled: no executor of this cluster has claimed anything.
pub(crate) fn of_all(
    ledger: &impl Read,
    stamp: Stamp,
    command: &RestoreCluster,
) -> Result<Event, Stop> {
    let (reason, by) = (command.reason.clone(), command.by.clone());
    let mut row = begun(ledger, stamp, NamespaceId::DEFAULT, FreezeScope::All, reason, None, by)?;
    row.settled_at = Some(stamp.time);
    Ok(Event::Freeze(FreezeEvent::Frozen { row: Box::new(row), salt: command.salt }))
}

/// The freeze of a cluster that another one has replaced. It does not expire.
pub(crate) fn of_replaced(
    ledger: &impl Read,
    stamp: Stamp,
    command: &RecordSuccessor,
) -> Result<Event, Stop> {
    let reason = alloc::format!(
        "cluster {} has replaced this one; send requests to that cluster",
        command.successor.cluster_id
    );
    let by = String::from("system");
    let mut row = begun(ledger, stamp, NamespaceId::DEFAULT, FreezeScope::All, reason, None, by)?;
    row.settled_at = (!covers_an_open_claim(ledger, &row)?).then_some(stamp.time);
    Ok(Event::Freeze(FreezeEvent::Frozen { row: Box::new(row), salt: command.salt }))
}

/// A freeze as it begins, without an end.
fn begun(
    ledger: &impl Read,
    stamp: Stamp,
    namespace: NamespaceId,
    scope: FreezeScope,
    reason: String,
    by: Option<AgentId>,
    name: String,
) -> Result<FreezeRow, Stop> {
    Ok(FreezeRow {
        id: FreezeId(number_at(stamp)),
        namespace,
        scope,
        reason,
        by,
        name,
        since: stamp.time,
        index: stamp.index,
        until: None,
        persons: persons(ledger, namespace)?,
        votes: Vec::new(),
        settled_at: None,
        running: Vec::new(),
        destinations: outward::destinations_version(ledger, namespace)?,
    })
}

/// Ends a freeze, once enough people have voted for it.
///
/// # Errors
/// Refused for others than may begin one, for a reviewer of fewer resources than it covers, and if
/// it does not exist.
pub(crate) fn unfreeze(
    ledger: &impl Read,
    stamp: Stamp,
    envelope: &Envelope,
    command: &Unfreeze,
) -> Result<Transition, Stop> {
    let (person, key) = principal_who(ledger, envelope, stamp.time, Role::may_freeze, PEOPLE)?;
    let id = command.freeze;
    let found = match find(ledger, envelope.namespace, id)? {
        Some(row) => Some(row),
        None => find(ledger, NamespaceId::CLUSTER, id)?,
    };
    let standing = found.filter(|row| row.stands(stamp.time));
    let mut row = standing.ok_or(Refusal::UnknownFreeze { id })?;
    if row.scope == FreezeScope::All {
        runs_the_cluster(&person, envelope.namespace)?;
    }
    let resources = match &row.scope {
        FreezeScope::Resource(name) | FreezeScope::Destination(name) => alloc::vec![name.clone()],
        FreezeScope::Agent(id) => agent(ledger, row.namespace, *id)?
            .map(|frozen| frozen.allowed_destinations)
            .unwrap_or_default(),
        FreezeScope::All | FreezeScope::Namespace | FreezeScope::Environment(_) => Vec::new(),
    };
    check_may_resume(ledger, &person, &resources)?;
    let needed = row.persons.max(persons(ledger, row.namespace)?);
    drop_votes_of_others(ledger, &mut row)?;
    let voted = row.votes.iter().any(|vote| is_same_person(vote, &person, command.who.as_ref()));
    let vote = person.vote(key.id, stamp.time);
    if voted && count(&row.votes) < needed {
        return Ok(Transition::reply(Reply::Unfreeze { row: Box::new(row), needed, ended: false }));
    }
    if !voted {
        row.votes.push(vote.clone());
    }
    let votes = count(&row.votes);
    let (reason, salt) = (command.reason.clone(), command.salt);
    let by = Box::new(FreezeEnd { vote, votes, needed, reason, salt });
    if votes < needed {
        return Ok(Transition {
            reply: Reply::Unfreeze { row: Box::new(row.clone()), needed, ended: false },
            events: alloc::vec![elsewhere(
                row.namespace,
                Event::Freeze(FreezeEvent::UnfreezeVoted { row: Box::new(row.clone()), by })
            )],
            effects: Vec::new(),
        });
    }
    let mut done = Transition {
        reply: Reply::Unfreeze { row: Box::new(row.clone()), needed, ended: true },
        events: alloc::vec![elsewhere(
            row.namespace,
            Event::Freeze(FreezeEvent::Unfrozen { row: Box::new(row.clone()), by: Some(by) })
        )],
        effects: alloc::vec![Effect::FreezesChanged],
    };
    restore::go_back(ledger, stamp, &row, &mut done)?;
    Ok(done)
}

/// A number from the position in the log: unique, also after the row was deleted. One entry holds
/// far fewer commands than so many bits count.
pub(crate) fn number_at(stamp: Stamp) -> u64 {
    const POSITION_BITS: u32 = 16;
    (stamp.index.0 << POSITION_BITS) | u64::from(stamp.position)
}

/// Removes the votes of people who may not end a freeze any more.
fn drop_votes_of_others(ledger: &impl Read, row: &mut FreezeRow) -> Result<(), Stop> {
    let mut votes = Vec::with_capacity(row.votes.len());
    for vote in row.votes.drain(..) {
        let person = agent(ledger, row.namespace, vote.agent)?;
        let counts = person.is_some_and(|person| {
            let is_as_then = person.changes == vote.changes;
            is_as_then && person.status == AgentStatus::Active && person.role.may_freeze()
        });
        votes.extend(counts.then_some(vote));
    }
    row.votes = votes;
    Ok(())
}

fn count(votes: &[Vote]) -> u32 {
    u32::try_from(votes.len()).unwrap_or(u32::MAX)
}

/// How many votes end a freeze of a namespace, as its policies say.
fn persons(ledger: &impl Read, namespace: NamespaceId) -> Result<u32, Stop> {
    let policy = policy_in_force(ledger, namespace)?;
    Ok(policy.set.unfreeze_persons.unwrap_or(1).clamp(1, APPROVALS_MAX))
}

fn runs_the_cluster(person: &AgentRow, namespace: NamespaceId) -> Result<(), Refusal> {
    if namespace == NamespaceId::DEFAULT && person.role.may_operate() {
        return Ok(());
    }
    Err(Refusal::Role { role: person.role, needed: EVERYWHERE.into() })
}

/// The executor starts nothing any more that these freezes cover, and returns what it has not
/// started.
///
/// # Errors
/// Refused for an older epoch: its calls are not those of the present executor.
pub(crate) fn settle(
    ledger: &impl Read,
    stamp: Stamp,
    command: &SettleFreezes,
) -> Result<Transition, Stop> {
    current(ledger, command.epoch)?;
    let (mut events, mut effects) = (Vec::new(), alloc::vec![Effect::FreezesChanged]);
    for execution in &command.taken_back {
        let Some((namespace, order)) = state::find_order(ledger, *execution)? else {
            continue;
        };
        let head = state::expect_head(ledger, namespace, order.intent)?;
        let is_open = head.phase == Phase::Claimed && head.execution == Some(order.id);
        let is_own = order.executor.is_some_and(|claim| claim.epoch == command.epoch);
        if is_open && is_own && !order.waits() {
            let why = Some("a freeze came first".into());
            events.extend(doubt::not_started(ledger, stamp, namespace, &order, why)?);
            effects.push(Effect::PhaseChanged(head.id));
        }
    }
    for settled in &command.settled {
        let Some(mut row) = find(ledger, settled.home, settled.freeze)? else { continue };
        if row.settled_at.is_none() {
            row.settled_at = Some(stamp.time);
            row.running.clone_from(&settled.running);
            events.push(elsewhere(
                row.namespace,
                Event::Freeze(FreezeEvent::FreezeSettled { row: Box::new(row) }),
            ));
        }
    }
    Ok(Transition { reply: Reply::Done, events, effects })
}

/// Ends a freeze that has expired, if it is still active.
pub(crate) fn over(
    ledger: &impl Read,
    home: NamespaceId,
    id: FreezeId,
    now: LogTime,
    done: &mut Transition,
) -> Result<(), Fault> {
    let Some(row) = find(ledger, home, id)?.filter(|row| !row.stands(now)) else { return Ok(()) };
    let event = Event::Freeze(FreezeEvent::Unfrozen { row: Box::new(row.clone()), by: None });
    done.events.push(elsewhere(row.namespace, event));
    done.effects.push(Effect::FreezesChanged);
    Ok(())
}

/// Whether the executor holds a claim that the freeze covers: only then there is anything to
/// settle.
fn covers_an_open_claim(ledger: &impl Read, row: &FreezeRow) -> Result<bool, Fault> {
    for id in executor_claims(ledger, usize::MAX)? {
        let Some((namespace, order)) = state::find_order(ledger, id)? else { continue };
        let head = state::expect_head(ledger, namespace, order.intent)?;
        if covers(ledger, row, namespace, &head)? {
            return Ok(true);
        }
    }
    Ok(false)
}
