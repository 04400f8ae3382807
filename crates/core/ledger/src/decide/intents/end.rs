//! Ending an intent before it runs: by the rejection of one person, whatever the number of
//! approvals it needs, or by withdrawal, also by its own agent.
//!
//! Invariant: an intent with a claim or an order cannot be withdrawn; whichever comes first in the
//! log wins. Only the rest of a write that is paused halfway can be.

use alloc::string::String;

use types::{IntentId, NamespaceId, Phase, Role, Stamp};

use crate::decide::access::credential::{principal, principal_who};
use crate::decide::execution::paused;
use crate::decide::intents::approve::{Voter, check_digest};
use crate::decide::intents::expired::too_late;
use crate::decide::intents::guard;
use crate::decide::transition::Transition;
use crate::forms::intents::{Cancel, Decided, Ended, Head, Reject, Rejection, ReplayGuard};
use crate::forms::{Effect, Envelope, Event, Refusal, Reply, Stop};
use crate::query::archive::catalog::may_be_archived;
use crate::query::people::viewer::head_for;
use crate::query::{Read, paused_order, state};

/// The reason of a rejection without one.
const REJECTED: &str = "Rejected by reviewer";

/// The reason where a held intent is withdrawn without one.
const CANCELLED: &str = "Approval request cancelled";

/// The reason where an allowed intent is withdrawn without one.
const WITHDRAWN: &str = "Withdrawn before it ran";

/// The reason where a paused write is stopped without one.
const STOPPED: &str = "Cancelled while it was paused halfway";

/// Rejects a held intent.
///
/// # Errors
/// The [`Refusal`] names the broken rule; the ledger stays as it was.
pub(crate) fn reject(
    ledger: &impl Read,
    stamp: Stamp,
    envelope: &Envelope,
    command: &Reject,
) -> Result<Transition, Stop> {
    let voter = decider(ledger, stamp, envelope)?;
    reject_as(ledger, stamp, envelope.namespace, &voter, command)
}

/// Records the rejection of a person who may decide.
pub(crate) fn reject_as(
    ledger: &impl Read,
    stamp: Stamp,
    namespace: NamespaceId,
    voter: &Voter,
    command: &Reject,
) -> Result<Transition, Stop> {
    let origin = voter.origin(ledger, command.channel, command.digest)?;
    let (credential, requests_changes) = (voter.credential, command.requests_changes == Some(true));
    let end = End {
        intent: command.intent,
        phase: Phase::Rejected,
        guard: command.guard.as_ref(),
        said: command.reason.as_ref(),
        otherwise: REJECTED,
        rejection: origin.map(|origin| Rejection { credential, origin, requests_changes }),
    };
    let id = command.intent;
    let head = head_for(ledger, namespace, &voter.person, id, stamp.time)?;
    if head.phase != Phase::Held {
        return Err(Refusal::NotHeld { id, phase: head.phase }.into());
    }
    end.of(ledger, stamp, &head, voter, || check_digest(&head, command.digest))
}

/// Cancels the approval request while an intent is held; or the intent itself, also while it is
/// allowed and not handed out or is paused halfway, which its own agent may do too.
///
/// # Errors
/// Refused for others than reviewers and admins, and once the request is decided, or the intent is
/// claimed or has ended.
pub(crate) fn cancel(
    ledger: &impl Read,
    stamp: Stamp,
    envelope: &Envelope,
    command: &Cancel,
) -> Result<Transition, Stop> {
    let (person, key) = principal(ledger, envelope, stamp.time)?;
    let id = command.intent;
    let head = state::head(ledger, envelope.namespace, id)?;
    let withdraws = command.withdraws == Some(true);
    // Only a recall can show whose intent it is.
    if withdraws && may_be_archived(ledger, envelope.namespace, id)? {
        return Err(Refusal::UnknownIntent { id }.into());
    }
    let own = withdraws && head.as_ref().is_some_and(|head| head.agent == person.id);
    if !own && !person.role.may_decide() {
        let needed =
            if withdraws { "reviewer, admin or its own agent" } else { "reviewer or admin" };
        let needed = needed.into();
        return Err(Refusal::Role { role: person.role, needed }.into());
    }
    let head = head_for(ledger, envelope.namespace, &person, id, stamp.time)?;
    let voter = Voter { person, credential: key.id, factor: None };
    if withdraws && let Some(order) = paused_order(ledger, envelope.namespace, &head)? {
        guard::check(ledger, stamp.time, command.guard.as_ref())?;
        let reason = command.reason.clone().unwrap_or_else(|| STOPPED.into());
        let mut done = paused::stop(order, decided_by(&voter, stamp, reason));
        guard::use_up(command.guard.as_ref(), &mut done.events);
        return Ok(done);
    }
    let otherwise = match head.phase {
        Phase::Held => CANCELLED,
        Phase::Allowed if withdraws => WITHDRAWN,
        phase => return Err(Refusal::NotHeld { id, phase }.into()),
    };
    let end = End {
        intent: id,
        phase: Phase::Cancelled,
        guard: command.guard.as_ref(),
        said: command.reason.as_ref(),
        otherwise,
        rejection: None,
    };
    end.of(ledger, stamp, &head, &voter, || Ok(()))
}

fn decided_by(voter: &Voter, stamp: Stamp, reason: String) -> Decided {
    let (by, name) = (Some(voter.person.id), voter.shown_name());
    Decided { at: stamp.time, by, name, reason: Some(reason), rejection: None }
}

/// Whoever sends a command, if that is a person who may decide.
fn decider(ledger: &impl Read, stamp: Stamp, envelope: &Envelope) -> Result<Voter, Stop> {
    let (person, key) =
        principal_who(ledger, envelope, stamp.time, Role::may_decide, "reviewer or admin")?;
    Ok(Voter { person, credential: key.id, factor: None })
}

/// An end by a person.
struct End<'c> {
    intent: IntentId,
    phase: Phase,
    guard: Option<&'c ReplayGuard>,
    said: Option<&'c String>,
    /// The reason if none was given.
    otherwise: &'static str,
    rejection: Option<Rejection>,
}

impl End<'_> {
    fn of(
        self,
        ledger: &impl Read,
        stamp: Stamp,
        head: &Head,
        voter: &Voter,
        may: impl FnOnce() -> Result<(), Refusal>,
    ) -> Result<Transition, Stop> {
        let Self { intent: id, phase, guard, said, otherwise, rejection } = self;
        guard::check(ledger, stamp.time, guard)?;
        if stamp.time >= head.expires_at {
            return Ok(too_late(head, stamp.time));
        }
        may()?;
        let kept = said.cloned().unwrap_or_else(|| otherwise.into());
        let decided = Decided { rejection, ..decided_by(voter, stamp, kept) };
        let mut events = alloc::vec![Event::Ended(Ended { intent: id, phase, decided })];
        guard::use_up(guard, &mut events);
        Ok(Transition {
            reply: Reply::Ended { intent: id, phase, reason: said.cloned() },
            events,
            effects: alloc::vec![Effect::PhaseChanged(id)],
        })
    }
}
