//! Sessions of principals of the identity provider. A session is a key that expires, so every node
//! and every command checks it as it checks an API key.
//!
//! Invariant: a principal is as its newest token says, and no session outlives a change of its
//! role; suspension and revocation by an admin apply, whatever the provider says.

use alloc::boxed::Box;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use types::limits::{CLAIMS_BYTES_MAX, FORMER_NAMES_MAX, SESSIONS_MAX, STRING_BYTES_MAX};
use types::{AgentStatus, Feature, KeyId, LogTime, Stamp};

use crate::decide::access::principals::{first_agent, first_key};
use crate::decide::transition::Transition;
use crate::forms::access::{AccessEvent, AgentEvent, AgentRow, KeyRow};
use crate::forms::cluster::FirstKey;
use crate::forms::people::{FormerNames, Identity, PeopleEvent, PeopleRefusal, SignIn};
use crate::forms::{Effect, Envelope, Event, Fault, Refusal, Reply, Stop, table};
use crate::query::access::live_key;
use crate::query::people::grants::principal_of;
use crate::query::state::agent;
use crate::query::{Read, state};

/// Begins a session, and creates or updates its principal.
///
/// # Errors
/// Refused for a principal that is suspended or revoked, and for claims beyond the limits.
pub(crate) fn sign_in(
    ledger: &impl Read,
    stamp: Stamp,
    envelope: &Envelope,
    command: &SignIn,
) -> Result<Transition, Stop> {
    let (namespace, now) = (envelope.namespace, stamp.time);
    state::namespace(ledger, namespace)?.ok_or(Refusal::UnknownNamespace)?;
    check(command)?;
    let known = principal_of(ledger, namespace, &command.identity)?;
    let is_bearer = command.is_bearer == Some(true);
    if let Some(row) = known.as_ref().filter(|row| !row.may_sign_in(&command.identity, is_bearer)) {
        return Err(Refusal::Inactive { status: row.status }.into());
    }
    if let Some(session) = state::key_by_hash(ledger, &command.token_hash)? {
        let own = known.filter(|row| row.id == session.agent).ok_or(Refusal::InvalidKey)?;
        return Ok(Transition::reply(Reply::Agent(Box::new(own))));
    }
    let is_new = known.is_none();
    if state::key(ledger, command.key)?.is_some()
        || (is_new && agent(ledger, namespace, command.agent)?.is_some())
    {
        return Ok(Transition::reply(Reply::IdTaken));
    }
    let first = FirstKey {
        agent: known.as_ref().map_or(command.agent, |row| row.id),
        name: command.name.clone(),
        key: command.key,
        key_hash: command.token_hash,
    };
    let session = KeyRow {
        expires_at: Some(command.expires_at),
        provider_session: command.provider_session,
        ..first_key(&first, namespace, now)
    };
    let before = known.unwrap_or_else(|| AgentRow {
        role: command.role,
        keys: Vec::new(),
        ..first_agent(&first, now)
    });
    let (mut identity, owner) = updated(&before, command)?;
    if state::has_feature(ledger, Feature::Review)? {
        identity.confirmed_at = confirmed_at(&before, command, now);
        identity.former = former_names(&before, command, owner.as_ref())?;
    }
    let returned = (before.status != AgentStatus::Active)
        .then(|| AccessEvent::FollowedProvider(before.id, AgentStatus::Active).into());
    let has_other_role = before.role != command.role;
    let (mut keys, ended) = sessions_left(ledger, &before.keys, now, has_other_role)?;
    keys.push(session.id);
    let row = Box::new(AgentRow {
        name: first.name,
        owner,
        role: command.role,
        identity: Some(Box::new(identity)),
        changes: before.changes.saturating_add(u32::from(has_other_role)),
        keys,
        status: AgentStatus::Active,
        suspended_by: None,
        ..before
    });
    let registered = is_new.then(|| {
        Event::Agent(AgentEvent::AgentRegistered {
            agent: row.clone(),
            key: session.clone(),
            by: None,
        })
    });
    let events = [PeopleEvent::Forgotten(ended), PeopleEvent::SignedIn(row.clone(), session)];
    let events = events.map(|event| Event::People(Box::new(event)));
    Ok(Transition {
        reply: Reply::Agent(row),
        events: registered.into_iter().chain(returned).chain(events).collect(),
        effects: alloc::vec![Effect::PrincipalsChanged],
    })
}

/// The identity and the owner after a sign-in. A token that was issued earlier brings back no role
/// or group, and one without the address does not part a person from their agents and keys.
fn updated(before: &AgentRow, command: &SignIn) -> Result<(Identity, Option<String>), Refusal> {
    let (new, owner) = (&command.identity, command.owner.clone());
    let Some(old) = before.identity.as_deref() else { return Ok((new.clone(), owner)) };
    let is_older = new.issued_at.zip(old.issued_at).is_some_and(|(new, old)| new < old);
    if is_older && (before.role != command.role || old.groups != new.groups) {
        return Err(Refusal::People(PeopleRefusal::Superseded));
    }
    let predates_suspension = new.issued_at.zip(old.suspended_at).is_some_and(|(a, b)| a < b);
    if predates_suspension && command.is_bearer == Some(true) {
        return Err(Refusal::People(PeopleRefusal::Superseded));
    }
    let keeps_address = old.has_address && (is_older || !new.has_address);
    let identity = Identity {
        has_address: old.has_address || new.has_address,
        issued_at: new.issued_at.max(old.issued_at),
        suspended_at: old.suspended_at,
        ..new.clone()
    };
    Ok((identity, if keeps_address { before.owner.clone() } else { owner }))
}

/// When the provider last vouched for the claims. A bearer token is as old as its `iat`.
fn confirmed_at(before: &AgentRow, command: &SignIn, now: LogTime) -> Option<LogTime> {
    let issued = command.identity.issued_at.filter(|_| command.is_bearer == Some(true));
    let at = issued.map_or(now, |seconds| now.min(LogTime(seconds.saturating_mul(1_000))));
    Some(at).max(before.identity.as_ref().and_then(|old| old.confirmed_at))
}

/// What a person was called before this sign-in, and is no longer. Nothing is ever dropped, since
/// that would separate them from the agents and API keys that were registered under it.
fn former_names(
    before: &AgentRow,
    command: &SignIn,
    owner: Option<&String>,
) -> Result<Option<FormerNames>, PeopleRefusal> {
    let Some(old) = before.identity.as_deref() else { return Ok(None) };
    let mut former = old.former.clone().unwrap_or_default();
    if !before.role.is_for_programs() {
        former.addresses.extend(before.owner.clone().filter(|_| old.has_address));
        former.names.push(before.name.clone());
    }
    former.addresses.retain(|address| Some(address) != owner);
    former.names.retain(|name| *name != command.name);
    let count = former.addresses.len().saturating_add(former.names.len());
    let expected = format!(
        "this person has had {FORMER_NAMES_MAX} other names and addresses, which is the limit; \
         restore one of them at the identity provider"
    );
    PeopleRefusal::unless(count <= FORMER_NAMES_MAX, "claims", &expected)?;
    Ok((count > 0).then_some(former))
}

fn check(SignIn { identity, name, owner, .. }: &SignIn) -> Result<(), PeopleRefusal> {
    let texts = [&identity.issuer, &identity.subject, name].into_iter().chain(owner);
    let expected =
        format!("issuer, subject, name and address have at most {STRING_BYTES_MAX} bytes");
    PeopleRefusal::unless(
        { texts }.all(|text| text.len() <= STRING_BYTES_MAX),
        "claims",
        &expected,
    )?;
    let bytes = identity.groups.iter().map(|group| group.len().saturating_add(4));
    let expected = format!(
        "the groups of this person have more than {CLAIMS_BYTES_MAX} bytes; let the provider send \
         only those that the gate needs"
    );
    PeopleRefusal::unless(
        bytes.fold(0, usize::saturating_add) <= CLAIMS_BYTES_MAX,
        "claims",
        &expected,
    )
}

/// The sessions that continue or must be remembered, with room for one more, and the rows of the
/// others.
fn sessions_left(
    ledger: &impl Read,
    sessions: &[KeyId],
    now: LogTime,
    ends_all: bool,
) -> Result<(Vec<KeyId>, Vec<Vec<u8>>), Fault> {
    let (mut left, mut ended) = (Vec::new(), Vec::new());
    for id in sessions.iter().rev() {
        let Some(row) = state::key(ledger, *id)? else { continue };
        let is_live = row.expires_at.is_some_and(|ends| now < ends);
        let is_kept = row.kept_until.is_some_and(|ends| now < ends);
        if (is_kept || (is_live && !ends_all)) && left.len() + 1 < SESSIONS_MAX {
            left.push(row.id);
        } else {
            ended.extend(rows_of(&row));
        }
    }
    left.reverse();
    Ok((left, ended))
}

fn rows_of(session: &KeyRow) -> [Vec<u8>; 2] {
    [table::key(session.id), table::key_hash(&session.hash)]
}

/// Ends the session that sends the command, also that of a suspended principal.
///
/// # Errors
/// Refused for an API key.
pub(crate) fn sign_out(
    ledger: &impl Read,
    stamp: Stamp,
    envelope: &Envelope,
) -> Result<Transition, Stop> {
    let id = envelope.credential.ok_or(Refusal::InvalidKey)?;
    let live = live_key(ledger, id, stamp.time)?.filter(|key| key.namespace == envelope.namespace);
    let session = live.ok_or(Refusal::InvalidKey)?;
    let row = agent(ledger, session.namespace, session.agent)?.ok_or(Refusal::InvalidKey)?;
    let mut row = Some(row).filter(|row| row.identity.is_some()).ok_or(PeopleRefusal::NoSession)?;
    row.keys.retain(|key| *key != id);
    let events = [
        PeopleEvent::Forgotten(rows_of(&session).into()),
        PeopleEvent::SignedOut(Box::new(row), id),
    ];
    Ok(Transition {
        reply: Reply::Done,
        events: events.map(|event| Event::People(Box::new(event))).into(),
        effects: alloc::vec![Effect::PrincipalsChanged],
    })
}
