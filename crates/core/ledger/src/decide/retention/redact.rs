//! Redactions: the payload of an intent that has ended is erased, with all texts about it.
//!
//! What stays is the clear text of the audit tree, who did what, and numbers. Leaves have
//! everything else only as digests, with a salt that is erased too: the tree and its proofs stay as
//! they are. Invariant: nothing is erased that may still be decided, carried out or rolled back,
//! nor what a legal hold covers.

use alloc::boxed::Box;
use alloc::vec::Vec;

use types::limits::REDACTION_ROWS_MAX;
use types::{IntentId, NamespaceId, Stamp};

use crate::decide::access::principals::admin;
use crate::decide::transition::Transition;
use crate::forms::audit::LeafBody;
use crate::forms::intents::{Content, Head};
use crate::forms::retention::{
    Justification, Redact, Redacted, Redaction, RetentionEvent, RetentionRefusal,
};
use crate::forms::{Envelope, Event, Fault, Refusal, Reply, Stop, elsewhere, missing, table};
use crate::query::audit::trail;
use crate::query::undo::{rollbacks, undos};
use crate::query::{Read, retention, state};

/// Erases the payload of an intent. A repeated request erases what was added since.
///
/// # Errors
/// Refused for others than admins, until the intent and its rollback have ended, and while a legal
/// hold covers it.
pub(crate) fn redact(
    ledger: &impl Read,
    stamp: Stamp,
    envelope: &Envelope,
    command: &Redact,
) -> Result<Transition, Stop> {
    let person = admin(ledger, stamp, envelope)?;
    let (namespace, intent) = (envelope.namespace, command.intent);
    let unknown = Refusal::UnknownIntent { id: intent };
    let head = state::head(ledger, namespace, intent)?.ok_or(unknown)?;
    let content = state::content(ledger, namespace, intent, head.revision)?;
    let needed = match still_needed(ledger, namespace, &head)? {
        None => {
            let holds = retention::legal_holds(ledger, namespace)?;
            let hold = retention::covering(&holds, &head, &content);
            hold.map(|hold| RetentionRefusal::Held { id: intent, hold })
        }
        needed => needed,
    };
    let (redaction, event) = match (content.redacted, needed) {
        (Some(first), None) => (first, Some(RetentionEvent::WordsErased { intent, from: 0 })),
        (Some(first), Some(_)) => (first, None),
        (None, Some(refusal)) => return Err(refusal.into()),
        (None, None) => {
            let by = Justification {
                agent: person.id,
                name: person.name,
                reason: command.reason.clone(),
                salt: command.salt,
            };
            let by = Some(Box::new(by));
            let redaction = Redaction { at: stamp.time, by: Some(person.id), index: stamp.index };
            (redaction, Some(RetentionEvent::Redacted { intent, by }))
        }
    };
    let (first, _) =
        trail::leaf(ledger, head.first_leaf)?.ok_or_else(|| missing("an audit leaf"))?;
    let copies = copies(ledger, namespace, &head, &content)?;
    let redacted = Redacted { intent, redaction, since: first.index, copies };
    Ok(Transition {
        reply: Reply::Redacted(Box::new(redacted)),
        events: event.map(Event::Retention).into_iter().collect(),
        effects: Vec::new(),
    })
}

/// The remaining texts of an intent are due; the subject says where to continue.
pub(crate) fn continued(namespace: NamespaceId, subject: &[u8]) -> Event {
    let intent = subject.get(..8).and_then(table::last_u64).unwrap_or_default();
    let from = table::last_u64(subject).unwrap_or_default();
    let event = RetentionEvent::WordsErased { intent: IntentId(intent), from };
    elsewhere(namespace, Event::Retention(event))
}

/// Why the payload of an intent must stay for now.
pub(crate) fn still_needed(
    ledger: &impl Read,
    namespace: NamespaceId,
    head: &Head,
) -> Result<Option<RetentionRefusal>, Fault> {
    let not_over = |head: &Head| {
        let (id, phase) = (head.id, head.phase);
        (!phase.is_terminal()).then_some(RetentionRefusal::NotOver { id, phase })
    };
    if let Some(refusal) = not_over(head) {
        return Ok(Some(refusal));
    }
    // If the rollback fails, another one needs the same rows.
    match rollbacks::rolled_back_by(ledger, namespace, head)? {
        Some(id) => {
            let other = state::expect_head(ledger, namespace, id)?;
            // When a step of an undo ends, retention comes back only to the write that it names.
            let named = state::shared_content(ledger, namespace, &other)?.proposal.undoes;
            Ok(not_over(&other).filter(|_| named == Some(head.id)))
        }
        None => Ok(None),
    }
}

/// Other intents that have values of this one in their own payloads.
fn copies(
    ledger: &impl Read,
    namespace: NamespaceId,
    head: &Head,
    content: &Content,
) -> Result<Vec<IntentId>, Fault> {
    let trail = trail::trail(ledger, namespace, head.id, None, REDACTION_ROWS_MAX)?;
    let rollbacks = trail.entries.iter().filter_map(|(leaf, _)| match leaf.body {
        LeafBody::RollbackBegan(rollback) => Some(rollback),
        _ => None,
    });
    let mut found = Vec::new();
    let undos = undos::copies(ledger, namespace, head)?;
    // The newest one is known, however long the trail is.
    for id in rollbacks.chain(head.undone_by).chain(content.proposal.undoes).chain(undos) {
        if found.contains(&id) {
            continue;
        }
        match state::head(ledger, namespace, id)? {
            Some(other) if state::is_redacted(ledger, namespace, &other)? => {}
            // An archived intent may still have its payload.
            _ => found.push(id),
        }
    }
    Ok(found)
}
