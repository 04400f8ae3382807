//! Namespaces: created by admins of `default`, who run the cluster. Only one that was created as
//! temporary can be removed, by them or by its expiry.
//!
//! Invariant: a temporary namespace has nothing that reaches other systems or must be kept, so no
//! task of a node works on it, and after its removal no command does. Its number is not used again.

use alloc::boxed::Box;

use types::limits::{NAMESPACE_LIFETIME_MS_MAX, NAMESPACES_MAX, REMOVAL_ROWS_MAX};
use types::{NamespaceId, Stamp};

use crate::decide::access::principals::{first_agent, first_is_taken, first_key};
use crate::decide::cluster::bootstrap::cluster_admin;
use crate::decide::transition::Transition;
use crate::forms::access::ChangeAccess;
use crate::forms::cluster::{FirstKey, NamespaceEvent, NamespaceRow};
use crate::forms::table::due::DueKind;
use crate::forms::table::inline;
use crate::forms::{Command, Effect, Envelope, Event, Fault, Refusal, Reply, Stop};
use crate::query::{Read, decoded, state};

/// Creates a namespace with its first admin; with a lifetime, a temporary one.
///
/// # Errors
/// Refused for others than admins of `default`, for a name that is in use, and at the limit of
/// namespaces.
pub(crate) fn create(
    ledger: &impl Read,
    stamp: Stamp,
    envelope: &Envelope,
    name: &str,
    admin: &FirstKey,
    lifetime_ms: Option<u64>,
) -> Result<Transition, Stop> {
    let by = cluster_admin(ledger, stamp, envelope)?;
    if state::namespace_by_name(ledger, name)?.is_some() {
        return Err(Refusal::NamespaceExists.into());
    }
    let last = state::last_namespace(ledger)?;
    if last >= NAMESPACES_MAX && state::namespaces(ledger)?.len() >= NAMESPACES_MAX as usize {
        return Err(Refusal::NamespacesFull.into());
    }
    // The range of its rows ends at the next number.
    let id = last.checked_add(1).filter(|id| *id < u32::MAX);
    let id = NamespaceId(id.ok_or(Refusal::NamespacesFull)?);
    if first_is_taken(ledger, id, admin)? {
        return Ok(Transition::reply(Reply::IdTaken));
    }
    let created_at = stamp.time;
    let expires_at = lifetime_ms.map(|ms| created_at.plus_ms(ms.min(NAMESPACE_LIFETIME_MS_MAX)));
    let event = NamespaceEvent::Created {
        row: NamespaceRow { id, name: name.into(), created_at, expires_at, removal: None },
        admin: Box::new(first_agent(admin, created_at)),
        key: Box::new(first_key(admin, id, created_at)),
        by,
    };
    Ok(Transition {
        reply: Reply::Namespace(id),
        events: alloc::vec![Event::Namespace(event)],
        effects: alloc::vec![Effect::PrincipalsChanged],
    })
}

/// Removes a temporary namespace.
///
/// # Errors
/// Refused for others than admins of `default`, and unless a temporary one has this name.
pub(crate) fn remove(
    ledger: &impl Read,
    stamp: Stamp,
    envelope: &Envelope,
    name: &str,
) -> Result<Transition, Stop> {
    let by = Some(cluster_admin(ledger, stamp, envelope)?);
    let id = state::namespace_by_name(ledger, name)?.ok_or(Refusal::UnknownNamespace)?;
    if state::namespace(ledger, id)?.is_none_or(|row| row.expires_at.is_none()) {
        return Err(Refusal::NotTemporary.into());
    }
    let mut done = Transition::reply(Reply::Namespace(id));
    done.events.push(Event::Namespace(NamespaceEvent::Removed { id, by }));
    Ok(done)
}

/// A namespace has expired, or has more rows to delete. Returns about how many rows that touches.
pub(crate) fn due(kind: DueKind, number: u64, done: &mut Transition) -> Result<usize, Fault> {
    let id = u32::try_from(number).map_err(|_| Fault("a due row names no namespace".into()))?;
    let id = NamespaceId(id);
    done.events.push(Event::Namespace(match kind {
        DueKind::NamespaceEnd => NamespaceEvent::Removed { id, by: None },
        _ => NamespaceEvent::Emptied(id),
    }));
    Ok(REMOVAL_ROWS_MAX)
}

/// Why a namespace does not accept a command, if it does not.
pub(crate) fn objection(ledger: &impl Read, envelope: &Envelope) -> Result<Option<Refusal>, Fault> {
    let id = envelope.namespace;
    if id == NamespaceId::DEFAULT || id == NamespaceId::CLUSTER {
        return Ok(None);
    }
    let row = decoded::row::<NamespaceRow>(ledger, &inline::namespace(id), "namespace")?;
    let Some(row) = row.filter(|row| row.removal.is_none()) else {
        return Ok(state::is_removed(ledger, id)?.then_some(Refusal::InvalidKey));
    };
    let is_refused = row.expires_at.is_some() && !stays_inside(&envelope.command);
    Ok(is_refused.then_some(Refusal::InTemporaryNamespace))
}

/// The commands whose rows a removal deletes. Any other one is refused, also a future one.
fn stays_inside(command: &Command) -> bool {
    if let Command::ChangeAccess(change) = command {
        return matches!(**change, ChangeAccess::ActionRefused(_) | ChangeAccess::Disclosed(_));
    }
    matches!(
        command,
        Command::Submit(_)
            | Command::Approve(_)
            | Command::Reject(_)
            | Command::DecideMany(_)
            | Command::Cancel(_)
            | Command::Revise(_)
            | Command::Redact(_)
            | Command::RegisterAgent(_)
            | Command::SetAgentStatus(_)
            | Command::RotateKey(_)
            | Command::SetRole(_)
            | Command::ApplyPolicies(_)
            | Command::IssueOrder(_)
            | Command::ChangeRun(_)
            | Command::ClaimOrder(_)
            | Command::Heartbeat(_)
            | Command::ReportOrder(_)
            | Command::Resolve(_)
            | Command::Freeze(_)
            | Command::Unfreeze(_)
    )
}
