//! Redactions: the payload of an intent that has ended is erased, with all texts about it.
//!
//! What stays is the clear text of the audit tree, who did what, and numbers. Leaves have
//! everything else only as digests, with a salt that is erased too: the tree and its proofs stay as
//! they are. Invariant: nothing is erased that may still be decided, carried out or rolled back,
//! nor what a legal hold covers.

use alloc::boxed::Box;
use alloc::vec::Vec;

use types::limits::REDACTION_ROWS_MAX;
use types::{Digest, IntentId, NamespaceId, Proposal, Salt, Stamp};

use crate::admin::agents::admin;
use crate::audit::LeafBody;
use crate::audit::leaf::LeafDetail;
use crate::command::Envelope;
use crate::command::retention::{Redact, Redacted, RetentionRefusal};
use crate::event::Event;
use crate::event::parts::elsewhere;
use crate::event::retention::{Justification, RetentionEvent};
use crate::intents::rollback;
use crate::query::{audit, state};
use crate::read::{Fault, Read, missing};
use crate::reply::{Refusal, Reply};
use crate::retention::legal_hold;
use crate::rows::order::{OrderReport, OrderRow};
use crate::rows::retention::Redaction;
use crate::rows::{Content, Head};
use crate::table;
use crate::transition::{Stop, Transition};
use crate::undo;

/// Replaces erased texts.
pub(crate) const REDACTED: &str = "redacted";

impl From<RetentionRefusal> for Stop {
    fn from(refusal: RetentionRefusal) -> Self {
        Self::Refused(Refusal::Retention(refusal))
    }
}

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
            let holds = legal_hold::in_force(ledger, namespace)?;
            let hold = legal_hold::covering(&holds, &head, &content);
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
        audit::leaf(ledger, head.first_leaf)?.ok_or_else(|| missing("an audit leaf"))?;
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
    match rollback::standing(ledger, namespace, head)? {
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
    let trail = audit::trail(ledger, namespace, head.id, None, REDACTION_ROWS_MAX)?;
    let rollbacks = trail.entries.iter().filter_map(|(leaf, _)| match leaf.body {
        LeafBody::RollbackBegan(rollback) => Some(rollback),
        _ => None,
    });
    let mut found = Vec::new();
    let undos = undo::queries::copies(ledger, namespace, head)?;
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

/// Proposal and decision without the texts of agents and people.
pub(crate) fn content_without_words(content: Content, redaction: Redaction) -> Content {
    let Content { proposal, salt, mut decision, risk, record_count, trace, .. } = content;
    for reason in &mut decision.reasons {
        reason.message = REDACTED.into();
        reason.hits = Vec::new();
    }
    decision.rows = None;
    decision.grounds = None;
    let proposal = Proposal {
        action: REDACTED.into(),
        trigger: None,
        payload_digest: None,
        payload_type: None,
        record_count_claim: None,
        value_usd_micros: None,
        sensitivity_tags: Vec::new(),
        idempotency_key: None,
        on_behalf_of: None,
        on_behalf_of_verified: None,
        metadata: None,
        profile: None,
        ..proposal
    };
    let (salt, redacted) = (next(&salt), Some(redaction));
    let (environment, context, counted) = (None, None, None);
    Content {
        proposal,
        salt,
        decision,
        risk,
        record_count,
        environment,
        redacted,
        context,
        counted,
        by_value: None,
        trace,
        labels: None,
        place: None,
        resembles: Vec::new(),
        target_key: None,
    }
}

/// The salt of later leaves about the intent. It reveals nothing of the one before.
fn next(salt: &Salt) -> Salt {
    Salt(Digest::of_parts(&[b"quorum-gate redacted", &salt.0]).0)
}

/// Removes the texts of people, and the digests of what an agent did.
pub(crate) fn strip_head(head: &mut Head) {
    if let Some(decided) = &mut head.decided {
        decided.reason = None;
    }
    head.order_key = None;
    head.join_key = None;
    head.stated_join_key = None;
    head.repeat_binding = None;
    head.has_windows = false;
}

/// Whether an order has texts of a target or a worker.
pub(crate) fn order_has_words(order: &OrderRow) -> bool {
    let report = order.report.as_ref();
    order.account.is_some()
        || report.is_some_and(|report| report.result.is_some() || report.states.is_some())
}

/// An order without the texts of its target or its worker.
pub(crate) fn order_without_words(order: OrderRow) -> OrderRow {
    let without =
        |report| OrderReport { result: None, states: None, digest: Digest([0; 32]), ..report };
    let report = order.report.map(without);
    OrderRow { report, account: None, ..order }
}

impl LeafDetail {
    /// The same decision without its texts.
    pub(crate) fn without_words(&self, redaction: Redaction) -> Self {
        if self.reason.is_none() && self.salt.is_none() {
            return self.clone();
        }
        Self { reason: None, salt: None, redacted: Some(redaction), ..self.clone() }
    }
}
