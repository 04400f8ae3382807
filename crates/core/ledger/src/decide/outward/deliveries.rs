//! Notifications: who is notified of events of intents, and the outcome of each delivery.
//!
//! A notification is a row that stays until a receiver accepted it or its attempts are used up, so
//! a restart loses none. One that asks people to act stays as long as its intent waits for that.
//! Delivery is at least once: the id is the same on every attempt.
//! Invariant: whether a receiver answers changes nothing about an intent.

use alloc::boxed::Box;
use alloc::vec::Vec;

use types::codec::decode;
use types::limits::{DELIVERY_ATTEMPTS_MAX, DELIVERY_KEPT_MS};
use types::{DeliveryId, Feature, LogTime, NamespaceId, Notice, Phase, Stamp};

use crate::decide::access::credential::principal;
use crate::decide::transition::Transition;
use crate::forms::outward::{
    DeliveryOutcome, DeliveryRow, DeliveryStatus, OutwardEvent, Receiver, RegisterWebhook,
    ReportDelivery, WebhookRow,
};
use crate::forms::{Envelope, Event, Fault, Refusal, Reply, Stop, table};
use crate::query::people::viewer::head_for;
use crate::query::{Read, outward, state};

/// Delay before each attempt, in milliseconds.
const WAITS_MS: [u64; DELIVERY_ATTEMPTS_MAX as usize] = [0, 5_000, 30_000, 120_000, 600_000];

/// Registers a webhook for the decision on an intent; a second registration replaces the first.
///
/// # Errors
/// Refused for others than the intent's agent, reviewers and admins.
pub(crate) fn register_webhook(
    ledger: &impl Read,
    stamp: Stamp,
    envelope: &Envelope,
    command: &RegisterWebhook,
) -> Result<Transition, Stop> {
    let (namespace, id) = (envelope.namespace, command.intent);
    let (caller, _) = principal(ledger, envelope, stamp.time)?;
    let head = head_for(ledger, namespace, &caller, id, stamp.time)?;
    if head.agent != caller.id && !caller.role.may_decide() {
        return Err(Refusal::NotYours { id }.into());
    }
    let standing = outward::webhook(ledger, namespace, id)?;
    let row = WebhookRow {
        id: standing.map_or(command.webhook, |row| row.id),
        url: command.url.clone(),
        secret_sealed: command.secret_sealed.clone(),
        by: caller.id,
        at: stamp.time,
        events: command.events.clone(),
    };
    Ok(Transition {
        reply: Reply::Webhook(row.id),
        events: alloc::vec![Event::Outward(OutwardEvent::WebhookRegistered {
            intent: id,
            row,
            name: caller.name
        })],
        effects: alloc::vec![],
    })
}

/// Records the outcome of a delivery attempt. One that is reported twice counts once.
///
/// # Errors
/// Faults only.
pub(crate) fn report_delivery(
    ledger: &impl Read,
    stamp: Stamp,
    envelope: &Envelope,
    command: &ReportDelivery,
) -> Result<Transition, Stop> {
    let standing = outward::delivery(ledger, envelope.namespace, command.delivery)?;
    let expected = |row: &DeliveryRow| {
        row.status == DeliveryStatus::Pending && row.attempts.saturating_add(1) == command.attempt
    };
    let Some(before) = standing.filter(expected) else {
        return Ok(Transition::reply(Reply::Done));
    };
    let mut row = before.clone();
    row.attempts = command.attempt;
    row.error.clone_from(&command.error);
    let wait = match WAITS_MS.get(usize::try_from(command.attempt).unwrap_or(usize::MAX)) {
        None if is_still_needed(ledger, envelope.namespace, &row)? => WAITS_MS.last(),
        wait => wait,
    };
    let wait = wait.filter(|_| command.outcome != Some(DeliveryOutcome::Final));
    if let (None, Some(DeliveryOutcome::Posted(message))) = (&command.error, &command.outcome) {
        row.posted = Some(message.clone());
    }
    (row.status, row.at) = match (&command.error, wait) {
        (None, _) => (DeliveryStatus::Delivered, stamp.time),
        (Some(_), Some(wait)) => (DeliveryStatus::Pending, stamp.time.plus_ms(*wait)),
        (Some(_), None) => (DeliveryStatus::Failed, stamp.time),
    };
    let event =
        Event::Outward(OutwardEvent::DeliveryReported { was_due: before.at, row: Box::new(row) });
    Ok(Transition { reply: Reply::Done, events: alloc::vec![event], effects: alloc::vec![] })
}

/// Whether a channel's notification asks people for something that its intent still waits for.
fn is_still_needed(
    ledger: &impl Read,
    namespace: NamespaceId,
    row: &DeliveryRow,
) -> Result<bool, Fault> {
    let is_new_message = matches!(row.to, Receiver::Channel(_)) && row.updates.is_none();
    let is_of_intent = row.delegation.is_none();
    if !is_new_message || !is_of_intent || !state::has_feature(ledger, Feature::LastingNotices)? {
        return Ok(false);
    }
    Ok(match state::expect_head(ledger, namespace, row.intent)?.phase {
        Phase::Held => row.notice.asks_for_approval(),
        Phase::InDoubt => row.notice == Notice::InDoubt,
        _ => false,
    })
}

/// The keys of a notification that has expired.
pub(crate) fn over(
    ledger: &impl Read,
    namespace: NamespaceId,
    id: DeliveryId,
    now: LogTime,
) -> Result<Option<Vec<u8>>, Fault> {
    let key = table::delivery(namespace, id);
    let Some(bytes) = ledger.get(&key)? else { return Ok(None) };
    let row: DeliveryRow = decode(&bytes, "delivery")?;
    let kept = row.at.plus_ms(DELIVERY_KEPT_MS);
    Ok((row.status != DeliveryStatus::Pending && now >= kept).then_some(key))
}
