//! Legal holds: possible evidence is kept, whatever policy or people want.
//!
//! A hold selects intents by properties that are never erased, so it also covers later ones.
//! Invariant: while one covers an intent, its payload and all texts about it are kept.

use alloc::boxed::Box;
use alloc::vec::Vec;

use types::limits::LEGAL_HOLDS_MAX;
use types::{LegalHoldId, Stamp};

use crate::decide::access::principals::admin;
use crate::decide::freezes::number_at;
use crate::decide::transition::Transition;
use crate::forms::retention::{
    Justification, LegalHold, LiftLegalHold, PlaceLegalHold, RetentionEvent, RetentionRefusal,
};
use crate::forms::{Envelope, Event, Refusal, Reply, Stop};
use crate::query::retention::{legal_hold, legal_holds};
use crate::query::state::agent;
use crate::query::{Read, state};

/// Keeps what it covers from being erased.
///
/// # Errors
/// Refused for others than admins, for an unknown intent or agent, for an intent that is redacted
/// already or that the rest of the scope excludes, and beyond [`LEGAL_HOLDS_MAX`].
pub(crate) fn place(
    ledger: &impl Read,
    stamp: Stamp,
    envelope: &Envelope,
    command: &PlaceLegalHold,
) -> Result<Transition, Stop> {
    let person = admin(ledger, stamp, envelope)?;
    let (namespace, scope) = (envelope.namespace, &command.scope);
    if let Some(id) = scope.intent {
        let head = state::head(ledger, namespace, id)?.ok_or(Refusal::UnknownIntent { id })?;
        let content = state::content(ledger, namespace, id, head.revision)?;
        if let Some(gone) = content.redacted {
            return Err(RetentionRefusal::Redacted { id, at: gone.at }.into());
        }
        if !scope.covers(&head, &content.proposal.destination) {
            return Err(RetentionRefusal::CoversNothing { id }.into());
        }
    }
    if let Some(id) = scope.agent
        && agent(ledger, namespace, id)?.is_none()
    {
        return Err(Refusal::UnknownAgent { id }.into());
    }
    let standing = legal_holds(ledger, namespace)?;
    let same = |hold: &&LegalHold| {
        (&hold.scope, &hold.reason, hold.by) == (scope, &command.reason, person.id)
    };
    // A repeated request, perhaps because a node did not receive the first reply.
    if let Some(first) = standing.iter().find(same) {
        return Ok(Transition::reply(Reply::LegalHold(Box::new(first.clone()))));
    }
    if standing.len() >= LEGAL_HOLDS_MAX {
        return Err(RetentionRefusal::HoldsFull.into());
    }
    let hold = Box::new(LegalHold {
        id: LegalHoldId(number_at(stamp)),
        scope: scope.clone(),
        reason: command.reason.clone(),
        by: person.id,
        name: person.name,
        at: stamp.time,
        index: stamp.index,
        kept: None,
    });
    let event = RetentionEvent::HoldPlaced { hold: hold.clone(), salt: command.salt };
    Ok(Transition {
        reply: Reply::LegalHold(hold),
        events: alloc::vec![Event::Retention(event)],
        effects: Vec::new(),
    })
}

/// Lifts a legal hold: policy and people may erase again what it has kept.
///
/// # Errors
/// Refused for others than admins, and if it does not exist.
pub(crate) fn lift(
    ledger: &impl Read,
    stamp: Stamp,
    envelope: &Envelope,
    command: &LiftLegalHold,
) -> Result<Transition, Stop> {
    let person = admin(ledger, stamp, envelope)?;
    let (namespace, id) = (envelope.namespace, command.hold);
    let hold = legal_hold(ledger, namespace, id)?.ok_or(RetentionRefusal::UnknownHold { id })?;
    let hold = Box::new(hold);
    let by = Box::new(Justification {
        agent: person.id,
        name: person.name,
        reason: command.reason.clone(),
        salt: command.salt,
    });
    let event = RetentionEvent::HoldLifted { hold: hold.clone(), by };
    Ok(Transition {
        reply: Reply::LegalHold(hold),
        events: alloc::vec![Event::Retention(event)],
        effects: Vec::new(),
    })
}
