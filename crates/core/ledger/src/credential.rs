//! Authentication and authorisation of commands, checked again at apply: the edge is only a filter.
//!
//! Invariant: a key that was revoked, or a role that was withdrawn, at an earlier log position
//! stops every later command, whichever node accepted it.

use alloc::rc::Rc;

use types::codec::decode;
use types::{AgentId, AgentStatus, KeyId, LogIndex, LogTime, NamespaceId, Role};

use crate::command::Envelope;
use crate::decoded;
use crate::query::outward;
use crate::read::{Fault, Read};
use crate::reply::Refusal;
use crate::rows::{AgentRow, Head, KeyRow};
use crate::table::inline;
use crate::transition::Stop;

/// The principal behind a command, if its key is valid in the command's namespace.
pub(crate) fn principal(
    ledger: &impl Read,
    envelope: &Envelope,
    now: LogTime,
) -> Result<(AgentRow, KeyRow), Stop> {
    let (agent, key) = shared_principal(ledger, envelope, now)?;
    Ok((Rc::unwrap_or_clone(agent), Rc::unwrap_or_clone(key)))
}

/// The same, without copying the rows out of the ledger's cache.
pub(crate) fn shared_principal(
    ledger: &impl Read,
    envelope: &Envelope,
    now: LogTime,
) -> Result<(Rc<AgentRow>, Rc<KeyRow>), Stop> {
    let id = envelope.credential.ok_or(Refusal::InvalidKey)?;
    let key = decoded::row::<KeyRow>(ledger, &inline::key(id), "key")?;
    let is_valid = |key: &Rc<KeyRow>| is_live(key, now) && key.namespace == envelope.namespace;
    let key = key.filter(is_valid).ok_or(Refusal::InvalidKey)?;
    let agent =
        decoded::row::<AgentRow>(ledger, &inline::agent(key.namespace, key.agent), "agent")?;
    let agent = agent.ok_or(Refusal::InvalidKey)?;
    if agent.status != AgentStatus::Active {
        return Err(Refusal::Inactive { status: agent.status }.into());
    }
    Ok((agent, key))
}

/// A key that is known and has not ended.
pub(crate) fn live_key(
    ledger: &(impl Read + ?Sized),
    id: KeyId,
    now: LogTime,
) -> Result<Option<KeyRow>, Fault> {
    let Some(bytes) = ledger.get(&inline::key(id))? else { return Ok(None) };
    let key: KeyRow = decode(&bytes, "key")?;
    Ok(Some(key).filter(|key| is_live(key, now)))
}

fn is_live(key: &KeyRow, now: LogTime) -> bool {
    key.expires_at.is_none_or(|ends| now < ends)
}

/// The principal, if its role passes `allows`; `needed` names the roles that would.
pub(crate) fn principal_who(
    ledger: &impl Read,
    envelope: &Envelope,
    now: LogTime,
    allows: impl Fn(Role) -> bool,
    needed: &str,
) -> Result<(AgentRow, KeyRow), Stop> {
    let (agent, key) = principal(ledger, envelope, now)?;
    require_role(&agent, allows, needed)?;
    Ok((agent, key))
}

/// Refuses a principal whose role does not pass `allows`.
pub(crate) fn require_role(
    agent: &AgentRow,
    allows: impl Fn(Role) -> bool,
    needed: &str,
) -> Result<(), Stop> {
    if allows(agent.role) {
        Ok(())
    } else {
        Err(Refusal::Role { role: agent.role, needed: needed.into() }.into())
    }
}

/// A principal's row.
pub(crate) fn agent(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    id: AgentId,
) -> Result<Option<AgentRow>, Fault> {
    match ledger.get(&inline::agent(namespace, id))? {
        Some(bytes) => Ok(Some(decode(&bytes, "agent")?)),
        None => Ok(None),
    }
}

/// Continues only while the submitter of an intent may act: an intent of a suspended agent waits
/// until that is resumed.
///
/// # Errors
/// Refused while its agent is suspended or revoked.
pub(crate) fn submitter_acts(
    ledger: &impl Read,
    namespace: NamespaceId,
    head: &Head,
) -> Result<(), Stop> {
    let agent = agent(ledger, namespace, head.agent)?;
    match agent.map_or(AgentStatus::Revoked, |agent| agent.status) {
        AgentStatus::Active => Ok(()),
        status => Err(Refusal::SubmitterInactive { id: head.id, status }.into()),
    }
}

pub(crate) fn current(ledger: &impl Read, epoch: LogIndex) -> Result<(), Stop> {
    match outward::executor(ledger)? {
        Some(row) if row.epoch == epoch => Ok(()),
        _ => Err(Refusal::EpochOver.into()),
    }
}
