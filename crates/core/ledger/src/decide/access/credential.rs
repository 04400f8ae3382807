//! Authentication and authorisation of commands, checked again at apply: the edge is only a filter.
//!
//! Invariant: a key that was revoked, or a role that was withdrawn, at an earlier log position
//! stops every later command, whichever node accepted it.

use alloc::rc::Rc;

use types::{AgentStatus, LogIndex, LogTime, NodeId, Role};

use crate::forms::access::{AgentRow, KeyRow};
use crate::forms::table::inline;
use crate::forms::{Envelope, Refusal, Stop};
use crate::query::access::is_live;
use crate::query::{Read, decoded, outward, state};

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
    let agent = state::shared_agent(ledger, key.namespace, key.agent)?;
    let agent = agent.ok_or(Refusal::InvalidKey)?;
    if agent.status != AgentStatus::Active {
        return Err(Refusal::Inactive { status: agent.status }.into());
    }
    Ok((agent, key))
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

/// The node of the executor with this epoch. Refused if another one has taken over.
pub(crate) fn current(ledger: &impl Read, epoch: LogIndex) -> Result<NodeId, Stop> {
    match outward::executor(ledger)? {
        Some(row) if row.epoch == epoch => Ok(row.node),
        _ => Err(Refusal::EpochOver.into()),
    }
}
