//! Principals: registration, suspension, revocation, key rotation and roles.
//!
//! Invariant: a namespace that has an active admin keeps one; revocation is permanent.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;

use types::limits::KEYS_PER_AGENT_MAX;
use types::{AgentId, AgentStatus, Feature, LogTime, NamespaceId, Role, Stamp};

use crate::decide::access::credential::principal_who;
use crate::decide::access::suspension;
use crate::decide::transition::Transition;
use crate::forms::access::{
    AgentEvent, AgentRow, KeyRotated, KeyRow, RegisterAgent, RotateKey, SetAgentStatus, SetRole,
};
use crate::forms::cluster::FirstKey;
use crate::forms::people::PeopleRefusal;
use crate::forms::{Effect, Envelope, Event, Fault, Refusal, Reply, Stop, table};
use crate::query::access::live_key;
use crate::query::people::viewer::check_may_resume;
use crate::query::state::agent;
use crate::query::{Read, state};

/// A new principal with its first key.
///
/// # Errors
/// Refused unless an admin asks, or registration is open and the role is `agent`.
pub(crate) fn register(
    ledger: &impl Read,
    stamp: Stamp,
    envelope: &Envelope,
    command: &RegisterAgent,
) -> Result<Transition, Stop> {
    let by = match (envelope.credential, command.open) {
        (None, true) if command.role == Role::Agent && command.verifies_users.is_none() => None,
        _ => Some(principal_who(ledger, envelope, stamp.time, Role::may_administer, "admin")?),
    };
    if first_is_taken(ledger, envelope.namespace, &command.first)? {
        return Ok(Transition::reply(Reply::IdTaken));
    }
    let knows_makers = knows_makers(ledger)?;
    let row = AgentRow {
        owner: command.owner.clone(),
        framework: command.framework.clone(),
        risk_tier: command.risk_tier.clone(),
        role: command.role,
        allowed_policies: command.allowed_policies.clone(),
        allowed_destinations: command.allowed_destinations.clone(),
        metadata: command.metadata.clone(),
        verifies_users: command.verifies_users,
        ..first_agent(&command.first, stamp.time)
    };
    let mut key = first_key(&command.first, envelope.namespace, stamp.time);
    if let Some((by, used)) = &by {
        key.made_by = Some(by.id).filter(|_| knows_makers);
        key.through = passed_on(ledger, used)?;
    }
    let by = by.map(|(by, _)| by.id);
    Ok(Transition {
        reply: Reply::Agent(Box::new(row.clone())),
        events: alloc::vec![Event::Agent(AgentEvent::AgentRegistered {
            agent: Box::new(row),
            key,
            by
        })],
        effects: alloc::vec![Effect::PrincipalsChanged],
    })
}

/// Whether the id of a principal or of its key is in use already.
pub(crate) fn first_is_taken(
    ledger: &impl Read,
    namespace: NamespaceId,
    first: &FirstKey,
) -> Result<bool, Fault> {
    Ok(agent(ledger, namespace, first.agent)?.is_some()
        || ledger.get(&table::key(first.key))?.is_some()
        || ledger.get(&table::key_hash(&first.key_hash))?.is_some())
}

/// The admin that is created with a namespace.
pub(crate) fn first_agent(first: &FirstKey, at: LogTime) -> AgentRow {
    AgentRow {
        id: first.agent,
        name: first.name.clone(),
        owner: None,
        framework: None,
        risk_tier: String::from("standard"),
        role: Role::Admin,
        status: AgentStatus::Active,
        allowed_policies: Vec::new(),
        allowed_destinations: Vec::new(),
        metadata: None,
        created_at: at,
        keys: alloc::vec![first.key],
        changes: 0,
        identity: None,
        suspended_by: None,
        verifies_users: None,
    }
}

/// The first key of a principal.
pub(crate) fn first_key(first: &FirstKey, namespace: NamespaceId, at: LogTime) -> KeyRow {
    KeyRow {
        id: first.key,
        namespace,
        agent: first.agent,
        hash: first.key_hash,
        created_at: at,
        expires_at: None,
        made_by: None,
        through: None,
        provider_session: None,
        kept_until: None,
    }
}

/// Whether keys record who created them.
fn knows_makers(ledger: &impl Read) -> Result<bool, Fault> {
    state::has_feature(ledger, Feature::ApproverChecks)
}

/// Who else may hold a key that is created with this one.
fn passed_on(ledger: &impl Read, used: &KeyRow) -> Result<Option<AgentId>, Fault> {
    let is_known = state::has_feature(ledger, Feature::KeyChains)?;
    Ok(used.made_by.or(used.through).filter(|_| is_known))
}

/// Suspends, resumes or revokes a principal.
///
/// # Errors
/// Refused unless a reviewer or an admin asks, or only an admin where the principal is one; for a
/// revoked principal, and for the last admin. See [`suspension::change`] for feature level 11.
pub(crate) fn set_status(
    ledger: &impl Read,
    stamp: Stamp,
    envelope: &Envelope,
    command: &SetAgentStatus,
) -> Result<Transition, Stop> {
    let by = decider(ledger, stamp, envelope)?;
    let mut row = subject(ledger, envelope, command.agent)?;
    if row.role.may_administer() && !by.role.may_administer() {
        return Err(Refusal::Role { role: by.role, needed: "admin".into() }.into());
    }
    if row.status == AgentStatus::Suspended && command.status == AgentStatus::Active {
        check_may_resume(ledger, &by, &row.allowed_destinations)?;
    }
    let further = suspension::change(ledger, stamp.time, by.role, &mut row, command.status)?;
    if row.status == command.status && further.is_none() {
        return Ok(Transition::reply(Reply::Agent(Box::new(row))));
    }
    if row.status == AgentStatus::Revoked {
        return Err(Refusal::Revoked { id: row.id }.into());
    }
    if command.status != AgentStatus::Active {
        keep_an_admin(ledger, envelope.namespace, &row)?;
    }
    row.status = command.status;
    let changed = Event::Agent(AgentEvent::AgentStatusChanged {
        agent: row.id,
        status: command.status,
        by: by.id,
    });
    Ok(Transition {
        events: further.into_iter().chain([changed]).collect(),
        reply: Reply::Agent(Box::new(row)),
        effects: alloc::vec![Effect::PrincipalsChanged],
    })
}

/// Gives a principal a new key; its older ones end after the overlap.
///
/// # Errors
/// Refused unless an admin, or the principal itself, asks, and while it would keep more valid keys
/// than one principal may have.
pub(crate) fn rotate_key(
    ledger: &impl Read,
    stamp: Stamp,
    envelope: &Envelope,
    command: &RotateKey,
) -> Result<Transition, Stop> {
    let (caller, used) = principal_who(ledger, envelope, stamp.time, |_| true, "")?;
    if caller.id != command.agent && !caller.role.may_administer() {
        return Err(Refusal::Role { role: caller.role, needed: "admin".into() }.into());
    }
    let row = subject(ledger, envelope, command.agent)?;
    if row.status == AgentStatus::Revoked {
        return Err(Refusal::Revoked { id: row.id }.into());
    }
    if row.identity.is_some() {
        return Err(PeopleRefusal::HasNoKey(row.id).into());
    }
    let taken = ledger.get(&table::key(command.key))?.is_some()
        || ledger.get(&table::key_hash(&command.key_hash))?.is_some();
    if taken {
        return Ok(Transition::reply(Reply::IdTaken));
    }
    let ends_at = stamp.time.plus_ms(command.overlap_ms);
    if stamp.time < ends_at && live_keys(ledger, &row, stamp.time)? >= KEYS_PER_AGENT_MAX {
        return Err(Refusal::KeysFull { id: row.id }.into());
    }
    let is_known = knows_makers(ledger)?;
    let key = KeyRow {
        id: command.key,
        namespace: envelope.namespace,
        agent: row.id,
        hash: command.key_hash,
        created_at: stamp.time,
        expires_at: None,
        made_by: Some(caller.id).filter(|by| *by != row.id && is_known),
        through: passed_on(ledger, &used)?,
        provider_session: None,
        kept_until: None,
    };
    Ok(Transition {
        reply: Reply::KeyAdded { agent: row.id, key: command.key },
        events: alloc::vec![Event::KeyRotated(KeyRotated {
            key,
            ending: row.keys,
            ends_at,
            by: caller.id
        })],
        effects: alloc::vec![Effect::PrincipalsChanged],
    })
}

/// How many keys of a principal are valid. Expired ones leave its row at the next rotation.
fn live_keys(ledger: &impl Read, row: &AgentRow, now: LogTime) -> Result<usize, Fault> {
    let mut live = 0;
    for id in &row.keys {
        live += usize::from(live_key(ledger, *id, now)?.is_some());
    }
    Ok(live)
}

/// Gives a principal another role.
///
/// # Errors
/// Refused unless an admin asks, for a revoked principal, and for the last admin.
pub(crate) fn set_role(
    ledger: &impl Read,
    stamp: Stamp,
    envelope: &Envelope,
    command: &SetRole,
) -> Result<Transition, Stop> {
    let by = admin(ledger, stamp, envelope)?;
    let mut row = subject(ledger, envelope, command.agent)?;
    if row.status == AgentStatus::Revoked {
        return Err(Refusal::Revoked { id: row.id }.into());
    }
    if row.role == command.role {
        return Ok(Transition::reply(Reply::Agent(Box::new(row))));
    }
    keep_an_admin(ledger, envelope.namespace, &row)?;
    row.role = command.role;
    Ok(Transition {
        events: alloc::vec![Event::Agent(AgentEvent::RoleChanged {
            agent: row.id,
            role: command.role,
            by: by.id
        })],
        reply: Reply::Agent(Box::new(row)),
        effects: alloc::vec![Effect::PrincipalsChanged],
    })
}

/// The admin who sends a command.
pub(crate) fn admin(
    ledger: &impl Read,
    stamp: Stamp,
    envelope: &Envelope,
) -> Result<AgentRow, Stop> {
    let (admin, _) = principal_who(ledger, envelope, stamp.time, Role::may_administer, "admin")?;
    Ok(admin)
}

/// Existing clients let reviewers suspend and revoke agents, but not admins.
fn decider(ledger: &impl Read, stamp: Stamp, envelope: &Envelope) -> Result<AgentRow, Stop> {
    let (person, _) =
        principal_who(ledger, envelope, stamp.time, Role::may_decide, "reviewer or admin")?;
    Ok(person)
}

fn subject(ledger: &impl Read, envelope: &Envelope, id: AgentId) -> Result<AgentRow, Stop> {
    Ok(agent(ledger, envelope.namespace, id)?.ok_or(Refusal::UnknownAgent { id })?)
}

/// The last active admin of a namespace stays.
fn keep_an_admin(
    ledger: &impl Read,
    namespace: NamespaceId,
    leaving: &AgentRow,
) -> Result<(), Stop> {
    if leaving.is_active_admin() && state::active_admins(ledger, namespace)? <= 1 {
        return Err(Refusal::LastAdmin.into());
    }
    Ok(())
}
