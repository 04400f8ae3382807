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
use types::{Channel, DeliveryId, Feature, IntentId, LogTime, NamespaceId, Notice, Phase, Stamp};

use crate::command::Envelope;
use crate::command::outward::{RegisterWebhook, ReportDelivery};
use crate::credential::principal;
use crate::event::Event;
use crate::event::outward::OutwardEvent;
use crate::people::viewer::head_for;
use crate::query::outward;
use crate::query::state;
use crate::read::{Fault, Read};
use crate::record::Recorder;
use crate::reply::{Effect, Refusal, Reply};
use crate::rows::outward::{
    DeliveryOutcome, DeliveryRow, DeliveryStatus, PostedMessage, Receiver, WebhookRow,
};
use crate::rows::{Content, Decided, Head};
use crate::table;
use crate::table::DueKind;
use crate::table::outward::posted_messages;
use crate::transition::{Stop, Transition};
use crate::undo::queries::undo_row;

/// Delay before each attempt, in milliseconds.
const WAITS_MS: [u64; DELIVERY_ATTEMPTS_MAX as usize] = [0, 5_000, 30_000, 120_000, 600_000];

/// The longest time between a reminder and the expiry of a held intent, in milliseconds.
const REMINDER_MS_MAX: u64 = 24 * 60 * 60 * 1_000;

/// Messages with buttons that are kept of one intent, each of another channel.
const POSTED_MESSAGES_MAX: usize = 128;

/// Bits for the receivers of one event in a notification's id: the webhook, every channel, and the
/// messages that are updated.
const RECEIVERS_BITS: u32 = 9;

const _: () = assert!(1 + SETTINGS_MAX + POSTED_MESSAGES_MAX < 1 << RECEIVERS_BITS);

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
    let wait = WAITS_MS.get(usize::try_from(command.attempt).unwrap_or(usize::MAX));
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

/// Ids of the notifications that were made for the event with this leaf: from the first one on,
/// up to the second.
pub(crate) fn of_leaf(leaf: u64) -> (DeliveryId, DeliveryId) {
    let first = |leaf: u64| DeliveryId(leaf << RECEIVERS_BITS);
    (first(leaf), first(leaf.saturating_add(1)))
}

/// Messages whose buttons decide an intent, each with the name of its channel.
type Messages = Vec<(String, PostedMessage)>;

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
    /// Notifies all receivers that an intent enters a phase, or is held with another digest. `head`
    /// still has the phase that it leaves.
    pub(crate) fn tell(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        head: &Head,
        phase: Phase,
        told: &Attribution<'_>,
    ) -> Result<(), Fault> {
        if head.phase == Phase::Held {
            let is_current = |message: &PostedMessage| {
                phase == Phase::Held && message.digest == head.approval.digest
            };
            let messages = self.messages(namespace, head.id)?.into_iter();
            let (kept, outdated): (Messages, Messages) =
                messages.partition(|(_, message)| is_current(message));
            if !outdated.is_empty() {
                self.keep_messages(namespace, head.id, &kept);
                self.update_messages(stamp, namespace, (head.id, phase), told, outdated);
            }
        }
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
        if !notice.asks_for_approval()
            && let Some(row) = outward::webhook(&self.ledger, namespace, intent)?
            && row.wants(notice)
        {
            receivers.push(Receiver::Webhook(row.id));
        }
        // An escalation that was due only after the decision has brought in nobody.
        let decided_at = head.allowed_at.or(head.decided.as_ref().map(|decided| decided.at));
        let at = decided_at.filter(|_| !notice.asks_for_approval()).unwrap_or(stamp.time);
        let channels = listening_at(&self.ledger, namespace, head, notice, at)?;
        receivers.extend(channels.into_iter().map(Receiver::Channel));
        for to in receivers {
            self.add_delivery(stamp, namespace, (intent, notice), told, (to, None));
        }
        Ok(())
    }

    /// Keeps a message that was posted, in place of its channel's earlier one. If the intent has
    /// changed while it was on its way, it is updated at once.
    pub(crate) fn message_posted(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        head: &Head,
        posted: (String, PostedMessage),
    ) -> Result<(), Fault> {
        let mut outdated = Vec::new();
        if head.phase == Phase::Held && posted.1.digest == head.approval.digest {
            let mut kept: Messages;
            let messages = self.messages(namespace, head.id)?.into_iter();
            (outdated, kept) = messages.partition(|(channel, _)| *channel == posted.0);
            kept.push(posted);
            // The buttons of a message that is not kept stay, and tell who has decided.
            kept.truncate(POSTED_MESSAGES_MAX);
            self.keep_messages(namespace, head.id, &kept);
        } else {
            outdated.push(posted);
        }
        let by_nobody = Attribution { actor: "system", reason: None };
        let told = head.decided.as_ref().map_or(by_nobody, Attribution::by);
        self.update_messages(stamp, namespace, (head.id, head.phase), &told, outdated);
        Ok(())
    }

    fn messages(&self, namespace: NamespaceId, intent: IntentId) -> Result<Messages, Fault> {
        match self.ledger.get(&posted_messages(namespace, intent))? {
            Some(bytes) => Ok(decode(&bytes, "posted messages")?),
            None => Ok(Vec::new()),
        }
    }

    fn keep_messages(&mut self, namespace: NamespaceId, intent: IntentId, messages: &Messages) {
        let key = posted_messages(namespace, intent);
        if messages.is_empty() {
            self.ledger.delete(key);
        } else {
            self.ledger.put_encoded(key, messages);
        }
    }

    /// Creates the notifications that take the buttons off messages, whatever events their channels
    /// ask for.
    fn update_messages(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        (intent, phase): (IntentId, Phase),
        told: &Attribution<'_>,
        messages: Messages,
    ) {
        let notice = match phase {
            Phase::Held => Notice::Held,
            Phase::Rejected => Notice::Rejected,
            Phase::Expired => Notice::Expired,
            Phase::Cancelled | Phase::Blocked | Phase::Superseded => Notice::Cancelled,
            Phase::Allowed
            | Phase::Claimed
            | Phase::Succeeded
            | Phase::Delivered
            | Phase::Failed
            | Phase::InDoubt => Notice::Approved,
        };
        for (channel, message) in messages {
            let to = (Receiver::Channel(channel), Some(Box::new(message)));
            self.add_delivery(stamp, namespace, (intent, notice), told, to);
        }
    }

    fn add_delivery(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        (intent, notice): (IntentId, Notice),
        told: &Attribution<'_>,
        (to, updates): (Receiver, Option<Box<PostedMessage>>),
    ) {
        let row = DeliveryRow {
            id: self.next_delivery(),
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
            posted: None,
            updates,
        };
        if let Receiver::Channel(name) = &row.to {
            self.ledger.put(table::channel_delivery(namespace, name, row.id), []);
        }
        self.put_delivery(namespace, &row);
        self.effects.push(Effect::DeliveryDue);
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
        if !is_new || !state::has_feature(&self.ledger, Feature::Expiry)? {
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

/// The channels that may be notified of this before the intent expires.
pub(crate) fn listening(
    ledger: &impl Read,
    namespace: NamespaceId,
    head: &Head,
    notice: Notice,
) -> Result<Vec<String>, Fault> {
    listening_at(ledger, namespace, head, notice, head.expires_at)
}

/// The channels that are notified of this, with the escalations that have begun at a time.
fn listening_at(
    ledger: &impl Read,
    namespace: NamespaceId,
    head: &Head,
    notice: Notice,
    at: LogTime,
) -> Result<Vec<String>, Fault> {
    let Some(set) = state::settings_head(ledger, namespace)?.channels else {
        return Ok(Vec::new());
    };
    let channels = ledger.channels(namespace, set.version)?;
    let is_listed = |channel: &Channel| channel.events.contains(&notice);
    if notice != Notice::Escalated && !channels.iter().any(is_listed) {
        return Ok(Vec::new());
    }
    let content = state::content(ledger, namespace, head.id, head.revision)?;
    let resource = &content.proposal.destination;
    let undo = head.is_undo().then(|| undo_row(ledger, namespace, head.id)).transpose()?;
    // An undo also goes to the channels that cover all of its resources.
    let wants = |channel: &Channel, notice: Notice| {
        channel.wants(notice, resource)
            || undo.as_ref().is_some_and(|row| {
                row.targets.iter().all(|one| channel.wants(notice, &one.resource))
            })
    };
    let asks_by_name = head.asks_owner(&content.decision)
        || head.approval.rule.all_of.iter().any(|need| !need.people().is_empty());
    let wanted = channels.iter().filter(|channel| {
        if channel.mails_approvers() && !asks_by_name {
            return false;
        }
        let Some(groups) = &channel.groups else { return wants(channel, notice) };
        let needs = &head.approval.rule.all_of;
        // Where no rule names a group, the approvers are those who can see the intent.
        let mut admitted = head.approval.rule.restrictions.iter().flat_map(|one| &one.groups);
        let is_admitted = needs.is_empty() && admitted.any(|group| groups.contains(group));
        let mut asked = needs.iter().flat_map(policy::GroupNeed::groups);
        if is_admitted || asked.any(|group| groups.contains(group)) {
            return wants(channel, notice);
        }
        let mut escalations = needs.iter().filter_map(|need| need.escalation.as_ref());
        let is_brought_in = escalations
            .any(|one| groups.contains(&one.to) && head.submitted_at.plus_ms(one.after_ms) <= at);
        // For these people the intent is held from the escalation on.
        let is_new = notice == Notice::Escalated && wants(channel, Notice::Held);
        is_brought_in && (is_new || wants(channel, notice))
    });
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
