//! Recording notifications: who is told of an event, the messages that were posted, and reminders.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;

use types::codec::decode;
use types::limits::SETTINGS_MAX;
use types::{DeliveryId, Feature, IntentId, LogTime, NamespaceId, Notice, Phase, Stamp};

use crate::forms::intents::{Content, Decided, Head};
use crate::forms::outward::{DeliveryRow, DeliveryStatus, PostedMessage, Receiver};
use crate::forms::people::DelegationRow;
use crate::forms::table::due::DueKind;
use crate::forms::table::outward::posted_messages;
use crate::forms::{Effect, Fault, table};
use crate::query::outward::{self, RECEIVERS_BITS, listening, listening_at, notice_of};
use crate::query::{Read, state};
use crate::record::Recorder;

/// The longest time between a reminder and the expiry of a held intent, in milliseconds.
const REMINDER_MS_MAX: u64 = 24 * 60 * 60 * 1_000;

/// Messages with buttons that are kept of one intent, each of another channel.
const POSTED_MESSAGES_MAX: usize = 128;

const _: () = assert!(1 + SETTINGS_MAX + POSTED_MESSAGES_MAX < 1 << RECEIVERS_BITS);

/// Messages whose buttons decide an intent, each with the name of its channel.
type Messages = Vec<(String, PostedMessage)>;

/// The actor, and the reason.
pub(crate) struct Attribution<'t> {
    pub(crate) actor: &'t str,
    pub(crate) reason: Option<&'t String>,
}

/// What a notification says, whoever gets it.
struct Announcement<'t> {
    intent: IntentId,
    notice: Notice,
    told: &'t Attribution<'t>,
    delegation: Option<&'t DelegationRow>,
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
                self.update_messages(stamp, namespace, head.id, phase, told, outdated);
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
        let announcement = Announcement { intent, notice, told, delegation: None };
        for to in receivers {
            self.add_delivery(stamp, namespace, &announcement, to, None);
        }
        Ok(())
    }

    /// Notifies the delegator of what an admin has arranged, through the first channel of each kind
    /// that can address them.
    pub(crate) fn tell_delegator(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        row: &DelegationRow,
        admin: &str,
    ) -> Result<(), Fault> {
        let Some(set) = state::settings_head(&self.ledger, namespace)?.channels else {
            return Ok(());
        };
        let announcement = Announcement {
            intent: IntentId(0),
            notice: Notice::Delegated,
            told: &Attribution { actor: admin, reason: None },
            delegation: Some(&DelegationRow { reason: None, ..row.clone() }),
        };
        let channels = self.ledger.channels(namespace, set.version)?;
        let mut kinds = Vec::new();
        for channel in channels.iter().filter(|channel| channel.reaches(row.from)) {
            if !kinds.contains(&channel.kind) {
                kinds.push(channel.kind);
                let to = Receiver::Channel(channel.name.clone());
                self.add_delivery(stamp, namespace, &announcement, to, None);
            }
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
        self.update_messages(stamp, namespace, head.id, head.phase, &told, outdated);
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
        intent: IntentId,
        phase: Phase,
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
            let (to, updates) = (Receiver::Channel(channel), Some(Box::new(message)));
            self.add_delivery(
                stamp,
                namespace,
                &Announcement { intent, notice, told, delegation: None },
                to,
                updates,
            );
        }
    }

    fn add_delivery(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        &Announcement { intent, notice, told, delegation }: &Announcement<'_>,
        to: Receiver,
        updates: Option<Box<PostedMessage>>,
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
            delegation: delegation.cloned().map(Box::new),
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
