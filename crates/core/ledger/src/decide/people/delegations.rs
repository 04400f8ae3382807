//! Creating and revoking delegations.
//!
//! Invariant: a delegate's vote counts only for what the delegator's own would, and takes the place
//! of both; so nothing is passed on further, and no quorum is lowered. An admin who arranges a
//! delegation gains no vote by it.

use alloc::boxed::Box;
use alloc::format;
use alloc::string::String;

use types::limits::{DELEGATED_PATTERN_BYTES_MAX, DELEGATED_PATTERNS_MAX};
use types::{Feature, LogTime, NamespaceId, Role, Stamp};

use crate::decide::access::credential::principal_who;
use crate::decide::intents::approve::is_among;
use crate::decide::people::grants::{Grant, check_end, make_room};
use crate::decide::transition::Transition;
use crate::forms::access::{AgentRow, KeyRow};
use crate::forms::people::{
    Actor, Arrangement, ChangeDelegation, DelegationRow, GrantEvent, NewDelegation, PeopleEvent,
    PeopleRefusal,
};
use crate::forms::{Envelope, Event, Refusal, Reply, Stop};
use crate::query::Read;
use crate::query::access::live_key;
use crate::query::people::grants::delegations;
use crate::query::state::{agent, has_feature};

const NEEDS_UPGRADE: &str = "this field needs feature level 18; finish the upgrade first";
const OWN_DELEGATE: &str = "the delegate is you, or has an API key that you made; choose somebody \
                            else, or ask another admin";

/// Changes one delegation. Its delegator, its delegate and admins may revoke it.
///
/// # Errors
/// The [`Refusal`] names the broken rule; the ledger stays as it was.
pub(crate) fn change(
    ledger: &impl Read,
    stamp: Stamp,
    envelope: &Envelope,
    command: &ChangeDelegation,
) -> Result<Transition, Stop> {
    let (person, _) =
        principal_who(ledger, envelope, stamp.time, Role::may_decide, "reviewer or admin")?;
    let stored = delegations(ledger, envelope.namespace, None)?;
    let (id, reason) = match command {
        ChangeDelegation::Create(new) if stored.iter().any(|row| row.id == new.id) => {
            return Ok(Transition::reply(Reply::IdTaken));
        }
        ChangeDelegation::Create(new) => {
            return create(ledger, stamp.time, envelope.namespace, &person, new, &stored);
        }
        ChangeDelegation::Revoke(id, reason) => (*id, reason),
    };
    let found = stored.into_iter().find(|row| row.id == id);
    let mut row = found.ok_or_else(|| PeopleRefusal::Unknown(format!("delegation {id}")))?;
    if ![row.from, row.to].contains(&person.id) && !person.role.may_administer() {
        let needed = "its delegator, its delegate or an admin".into();
        return Err(Refusal::Role { role: person.role, needed }.into());
    }
    let is_new = row.revoked_at.is_none();
    row.revoked_at.get_or_insert(stamp.time);
    let event = PeopleEvent::Grant(GrantEvent::DelegationRevoked(
        row.clone(),
        Actor::of(&person, reason.as_ref()),
    ));
    Ok(changed(row, is_new.then_some(event)))
}

fn create(
    ledger: &impl Read,
    now: LogTime,
    namespace: NamespaceId,
    sender: &AgentRow,
    new: &NewDelegation,
    stored: &[DelegationRow],
) -> Result<Transition, Stop> {
    check_end(now, new.until)?;
    if !has_feature(ledger, Feature::ArrangedDelegations)? {
        PeopleRefusal::unless(new.arrangement.is_none(), "from", NEEDS_UPGRADE)?;
        PeopleRefusal::unless(new.starts_at.is_none(), "starts_at", NEEDS_UPGRADE)?;
    }
    let starts_at = new.starts_at.filter(|start| now < *start);
    let is_ordered = starts_at.is_none_or(|start| start < new.until);
    PeopleRefusal::unless(is_ordered, "starts_at", "expected a time before `until`")?;
    let fits = |pattern: &String| (1..=DELEGATED_PATTERN_BYTES_MAX).contains(&pattern.len());
    let count = (1..=DELEGATED_PATTERNS_MAX).contains(&new.resources.len());
    let expected = format!(
        "expected 1 to {DELEGATED_PATTERNS_MAX} resources or patterns such as `crm.*`, each of at \
         most {DELEGATED_PATTERN_BYTES_MAX} bytes"
    );
    PeopleRefusal::unless(count && new.resources.iter().all(fits), "resources", &expected)?;
    let to = agent(ledger, namespace, new.to)?.ok_or(Refusal::UnknownAgent { id: new.to })?;
    let from = match &new.arrangement {
        Some(arrangement) => absent_person(ledger, now, namespace, sender, arrangement, &to)?,
        None => sender.clone(),
    };
    let decides = to.id != from.id && to.may_decide();
    PeopleRefusal::unless(decides, "to", "expected another reviewer or admin who is active")?;
    let grant = |row: &DelegationRow| {
        let ends_at = row.revoked_at.map_or(row.until, |at| at.min(row.until));
        Grant { key: row.key(namespace), of: row.to, ends_at }
    };
    let room = make_room(stored.iter().map(grant).collect(), to.id, now)?;
    let row = DelegationRow {
        id: new.id,
        from: from.id,
        changes: from.changes,
        to: to.id,
        resources: new.resources.clone(),
        until: new.until,
        created_at: now,
        revoked_at: None,
        reason: new.reason.as_ref().map(|reason| reason.text.clone()),
        starts_at,
        arranged_by: new.arrangement.as_ref().map(|_| sender.id),
    };
    let created = PeopleEvent::Grant(GrantEvent::DelegationCreated(
        row.clone(),
        Actor::of(sender, new.reason.as_ref()),
    ));
    Ok(changed(row, [room, created]))
}

/// The delegator of a delegation that the sender arranges.
fn absent_person(
    ledger: &impl Read,
    now: LogTime,
    namespace: NamespaceId,
    sender: &AgentRow,
    arrangement: &Arrangement,
    to: &AgentRow,
) -> Result<AgentRow, Stop> {
    if !sender.role.may_administer() {
        return Err(Refusal::Role { role: sender.role, needed: "admin".into() }.into());
    }
    let id = arrangement.from;
    let from = agent(ledger, namespace, id)?.ok_or(Refusal::UnknownAgent { id })?;
    PeopleRefusal::unless(from.may_decide(), "from", "expected a reviewer or admin who is active")?;
    let mut holders = alloc::vec![to.id];
    for key in &to.keys {
        holders.extend(live_key(ledger, *key, now)?.iter().flat_map(KeyRow::makers));
    }
    let is_own =
        arrangement.admin_controls_delegate || is_among(ledger, namespace, sender.id, holders)?;
    PeopleRefusal::unless(!is_own, "to", OWN_DELEGATE)?;
    Ok(from)
}

fn changed(row: DelegationRow, events: impl IntoIterator<Item = PeopleEvent>) -> Transition {
    let events = events.into_iter().map(|event| Event::People(Box::new(event))).collect();
    Transition { events, ..Transition::reply(Reply::Delegation(Box::new(row))) }
}
