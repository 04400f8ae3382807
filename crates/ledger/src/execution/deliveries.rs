//! Notifications: who is notified of events of intents, and the outcome of each delivery.
//!
//! A notification is a row that stays until a receiver accepted it or its attempts are used up, so
//! a restart loses none. Delivery is at least once: the id is the same on every attempt. Invariant:
//! whether a receiver answers changes nothing about an intent.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;

use types::codec::decode;
use types::limits::{DELIVERY_ATTEMPTS_MAX, DELIVERY_KEPT_MS, SETTINGS_MAX};
use types::{DeliveryId, LogTime, NamespaceId, Notice, Phase, Stamp};

use crate::command::Envelope;
use crate::command::outward::{RegisterWebhook, ReportDelivery};
use crate::credential::principal;
use crate::event::Event;
use crate::query::outward;
use crate::query::state;
use crate::read::{Fault, Read};
use crate::record::Recorder;
use crate::reply::{Effect, Refusal, Reply};
use crate::rows::outward::{DeliveryRow, DeliveryStatus, Receiver, WebhookRow};
use crate::rows::{Content, Decided, Head};
use crate::table;
use crate::table::DueKind;
use crate::transition::{Stop, Transition};

/// Delay before each attempt, in milliseconds.
const WAITS_MS: [u64; DELIVERY_ATTEMPTS_MAX as usize] = [0, 5_000, 30_000, 120_000, 600_000];

/// The longest time between a reminder and the expiry of a held intent, in milliseconds.
const REMINDER_MS_MAX: u64 = 24 * 60 * 60 * 1_000;

/// Bits for the receivers of one event in a notification's id: the webhook and every channel.
const RECEIVERS_BITS: u32 = 9;

const _: () = assert!(SETTINGS_MAX + 1 < 1 << RECEIVERS_BITS);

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
    let head = state::head(ledger, namespace, id)?.ok_or(Refusal::UnknownIntent { id })?;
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
        events: alloc::vec![Event::WebhookRegistered { intent: id, row, name: caller.name }],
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
    let wait = WAITS_MS.get(usize::try_from(command.attempt).unwrap_or(usize::MAX));
    (row.status, row.at) = match (&command.error, wait) {
        (None, _) => (DeliveryStatus::Delivered, stamp.time),
        (Some(_), Some(wait)) => (DeliveryStatus::Pending, stamp.time.plus_ms(*wait)),
        (Some(_), None) => (DeliveryStatus::Failed, stamp.time),
    };
    let event = Event::DeliveryReported { was_due: before.at, row: Box::new(row) };
    Ok(Transition { reply: Reply::Done, events: alloc::vec![event], effects: alloc::vec![] })
}

/// Ids of the notifications that were made for the event with this leaf: from the first one on,
/// up to the second.
pub(crate) fn of_leaf(leaf: u64) -> (DeliveryId, DeliveryId) {
    let first = |leaf: u64| DeliveryId(leaf << RECEIVERS_BITS);
    (first(leaf), first(leaf.saturating_add(1)))
}

/// The actor, and the reason.
pub(crate) struct Attribution<'t> {
    pub(crate) actor: &'t str,
    pub(crate) reason: Option<&'t String>,
}

impl<'t> Attribution<'t> {
    pub(crate) fn by(decided: &'t Decided) -> Self {
        Self { actor: &decided.name, reason: decided.reason.as_ref() }
    }

    /// The text of policy is the message of its most severe rule.
    pub(crate) fn by_policy(content: &'t Content) -> Self {
        let reason = content.decision.reasons.first().map(|reason| &reason.message);
        Self { actor: "system", reason }
    }
}

impl<R: Read> Recorder<R> {
    /// Notifies all receivers that an intent enters a phase.
    pub(crate) fn tell(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        head: &Head,
        phase: Phase,
        told: &Attribution<'_>,
    ) -> Result<(), Fault> {
        let Some(notice) = notice_of(phase) else { return Ok(()) };
        self.notify(stamp, namespace, head, notice, told)
    }

    /// Creates a notification for every receiver.
    pub(crate) fn notify(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        head: &Head,
        notice: Notice,
        told: &Attribution<'_>,
    ) -> Result<(), Fault> {
        let intent = head.id;
        let mut receivers = Vec::new();
        if !matches!(notice, Notice::Held | Notice::Expiring)
            && let Some(row) = outward::webhook(&self.ledger, namespace, intent)?
            && row.wants(notice)
        {
            receivers.push(Receiver::Webhook(row.id));
        }
        let channels = listening(&self.ledger, namespace, head, notice)?;
        receivers.extend(channels.into_iter().map(Receiver::Channel));
        for to in receivers {
            let id = self.next_delivery();
            let row = DeliveryRow {
                id,
                to,
                intent,
                notice,
                fired_at: stamp.time,
                actor: told.actor.into(),
                reason: told.reason.cloned(),
                attempts: 0,
                status: DeliveryStatus::Pending,
                at: stamp.time,
                error: None,
            };
            if let Receiver::Channel(name) = &row.to {
                let listed = table::channel_delivery(namespace, name, id);
                self.ledger.put(listed, []);
            }
            self.put_delivery(namespace, &row);
            self.effects.push(Effect::DeliveryDue);
        }
        Ok(())
    }

    /// Schedules a reminder, a quarter of its time before a held intent expires, if a channel wants
    /// it.
    pub(crate) fn schedule_reminder(
        &mut self,
        now: LogTime,
        namespace: NamespaceId,
        head: &Head,
    ) -> Result<(), Fault> {
        // An intent that was held before is on the schedule already.
        let is_new = head.allowed_at.is_none_or(|at| at == head.submitted_at);
        if !is_new || state::feature_level(&self.ledger)? < 3 {
            return Ok(());
        }
        let ahead = (head.expires_at.since_ms(head.submitted_at) / 4).min(REMINDER_MS_MAX);
        let at = LogTime(head.expires_at.0.saturating_sub(ahead));
        if now < at && !listening(&self.ledger, namespace, head, Notice::Expiring)?.is_empty() {
            self.schedule.add(at, namespace, DueKind::Expiring, &head.id.0.to_be_bytes());
        }
        Ok(())
    }

    /// From the number of the event's leaf, so that no two are equal and later ones are larger.
    fn next_delivery(&mut self) -> DeliveryId {
        let leaf = self.next_leaf();
        let (of, made) = self.deliveries;
        let number = if of == leaf { made } else { 0 };
        self.deliveries = (leaf, number + 1);
        DeliveryId((leaf << RECEIVERS_BITS) | number)
    }

    pub(crate) fn put_delivery(&mut self, namespace: NamespaceId, row: &DeliveryRow) {
        let bytes = types::codec::encode(row);
        self.ledger.put(table::delivery(namespace, row.id), bytes);
        if row.status == DeliveryStatus::Pending {
            let pending = table::pending_delivery(row.at, namespace, row.id);
            self.ledger.put(pending, []);
        }
    }
}

/// The channels that are notified of this.
pub(crate) fn listening(
    ledger: &impl Read,
    namespace: NamespaceId,
    head: &Head,
    notice: Notice,
) -> Result<Vec<String>, Fault> {
    let Some(set) = state::settings_head(ledger, namespace)?.channels else {
        return Ok(Vec::new());
    };
    let channels = ledger.channels(namespace, set.version)?;
    if !channels.iter().any(|channel| channel.events.contains(&notice)) {
        return Ok(Vec::new());
    }
    let content = state::content(ledger, namespace, head.id, head.revision)?;
    let resource = &content.proposal.destination;
    let wanted = channels.iter().filter(|channel| channel.wants(notice, resource));
    Ok(wanted.map(|channel| channel.name.clone()).collect())
}

/// The notice for a phase that an intent enters.
pub(crate) fn notice_of(phase: Phase) -> Option<Notice> {
    match phase {
        Phase::Held => Some(Notice::Held),
        Phase::Allowed => Some(Notice::Approved),
        Phase::Rejected => Some(Notice::Rejected),
        Phase::Cancelled => Some(Notice::Cancelled),
        Phase::Expired => Some(Notice::Expired),
        Phase::Succeeded | Phase::Delivered => Some(Notice::Executed),
        Phase::Failed => Some(Notice::Failed),
        Phase::InDoubt => Some(Notice::InDoubt),
        Phase::Claimed | Phase::Blocked | Phase::Superseded => None,
    }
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
