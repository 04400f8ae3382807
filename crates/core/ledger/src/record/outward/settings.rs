//! Recording outgoing work: documents in force, the executor's epoch, circuit breakers, webhooks
//! and the outcomes of notifications.

use alloc::boxed::Box;

use types::codec::{decode, encode};
use types::limits::{DELIVERY_ATTEMPTS_MAX, DELIVERY_KEPT_MS};
use types::{LogTime, NamespaceId, Notice, Phase, Stamp};

use crate::forms::audit::{LeafBody, LeafBreaker, LeafDetail};
use crate::forms::execution::{BreakerRow, EXECUTOR};
use crate::forms::intents::Head;
use crate::forms::outward::{DeliveryRow, DeliveryStatus, OutwardEvent, Receiver};
use crate::forms::table::due::DueKind;
use crate::forms::table::{self, Meta};
use crate::forms::{Effect, Fault};
use crate::query::{Read, state};
use crate::record::Recorder;
use crate::record::outward::deliveries::Attribution;

impl<R: Read> Recorder<R> {
    #[deny(clippy::wildcard_enum_match_arm)]
    pub(crate) fn record_outward(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        event: &OutwardEvent,
    ) -> Result<(), Fault> {
        let nothing = LeafDetail::default();
        match event {
            OutwardEvent::DestinationsApplied { head, set } => {
                let version = head.version;
                let mut settings = state::settings_head(&self.ledger, namespace)?;
                settings.destinations = Some(*head);
                self.ledger.put(table::settings_head(namespace), encode(&settings));
                self.ledger.put(table::destinations(namespace, version), encode(set));
                let body = LeafBody::DestinationsApplied { version, digest: head.digest };
                self.leaf(stamp, namespace, Some(head.by), None, body, &nothing)?;
            }
            OutwardEvent::ChannelsApplied { head, set } => {
                let version = head.version;
                let mut settings = state::settings_head(&self.ledger, namespace)?;
                settings.channels = Some(*head);
                self.ledger.put(table::settings_head(namespace), encode(&settings));
                self.ledger.put(table::channels(namespace, version), encode(set));
                let body = LeafBody::ChannelsApplied { version, digest: head.digest };
                self.leaf(stamp, namespace, Some(head.by), None, body, &nothing)?;
            }
            OutwardEvent::ExecutorTookOver { row } => {
                self.ledger.put(table::meta(Meta::Executor), encode(row));
                let body = LeafBody::ExecutorTookOver(row.epoch, row.node);
                self.leaf(stamp, namespace, None, None, body, &nothing)?;
            }
            OutwardEvent::LeftToPeople { intent } => {
                let mut head = state::expect_head(&self.ledger, namespace, *intent)?;
                self.ledger.delete(table::runnable(namespace, *intent));
                head.runs_by = None;
                let phase = head.phase;
                self.change_phase(stamp, namespace, head, phase)?;
                self.leaf(stamp, namespace, None, Some(*intent), LeafBody::LeftToPeople, &nothing)?;
            }
            OutwardEvent::Expiring { intent } => {
                let head = state::expect_head(&self.ledger, namespace, *intent)?;
                let content = self.content(namespace, &head)?;
                self.notify(
                    stamp,
                    namespace,
                    &head,
                    Notice::Expiring,
                    &Attribution::by_policy(&content),
                )?;
                self.leaf(stamp, namespace, None, Some(*intent), LeafBody::Expiring, &nothing)?;
            }
            OutwardEvent::WebhookRegistered { intent, row, name } => {
                let head = state::expect_head(&self.ledger, namespace, *intent)?;
                let content = self.content(namespace, &head)?;
                self.ledger.put(table::webhook(namespace, *intent), encode(row));
                let url = content.salt.commit(row.url.as_bytes());
                let body = LeafBody::WebhookRegistered { webhook: row.id, url };
                let detail = LeafDetail { actor_name: Some(name.clone()), ..nothing };
                self.leaf(stamp, namespace, Some(row.by), Some(*intent), body, &detail)?;
            }
            OutwardEvent::DeliveryReported { was_due, row } => {
                self.delivery_reported(stamp, namespace, *was_due, row)?;
            }
        }
        Ok(())
    }

    fn delivery_reported(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        was_due: LogTime,
        row: &DeliveryRow,
    ) -> Result<(), Fault> {
        self.ledger.delete(table::pending_delivery(was_due, namespace, row.id));
        self.put_delivery(namespace, row);
        if row.status != DeliveryStatus::Pending {
            let kept_until = row.at.plus_ms(DELIVERY_KEPT_MS);
            let subject = row.id.0.to_be_bytes();
            self.schedule.add(kept_until, namespace, DueKind::DeliveryEnd, &subject);
        } else if row.attempts > DELIVERY_ATTEMPTS_MAX {
            // An outage must not fill the audit log.
            return Ok(());
        }
        if row.delegation.is_some() {
            // The leaf of a delivery belongs to the trail of an intent.
            return Ok(());
        }
        let head = state::expect_head(&self.ledger, namespace, row.intent)?;
        let content = self.content(namespace, &head)?;
        let channel = match &row.to {
            Receiver::Channel(name) => Some(name.clone()),
            Receiver::Webhook(_) => None,
        };
        if let (Some(channel), Some(message)) = (&channel, &row.posted) {
            self.message_posted(stamp, namespace, &head, (channel.clone(), (**message).clone()))?;
        }
        let error = row.error.as_ref();
        let body = LeafBody::DeliveryReported {
            delivery: row.id,
            channel,
            notice: row.notice,
            attempts: row.attempts,
            status: row.status,
            error: error.map(|error| content.salt.commit(error.as_bytes())),
        };
        let detail = LeafDetail { reason: error.cloned(), ..LeafDetail::default() };
        self.leaf(stamp, namespace, None, Some(row.intent), body, &detail)
    }

    /// Removes a deleted notification from its channel's list.
    pub(crate) fn unlist_delivery(
        &mut self,
        namespace: NamespaceId,
        key: &[u8],
    ) -> Result<(), Fault> {
        let Some(bytes) = self.ledger.get(key)? else { return Ok(()) };
        let row: DeliveryRow = decode(&bytes, "delivery")?;
        if let Receiver::Channel(name) = &row.to {
            self.ledger.delete(table::channel_delivery(namespace, name, row.id));
        }
        Ok(())
    }

    /// Maintains the executor's list: what a connector will run while it is allowed.
    pub(crate) fn list_runnable(&mut self, namespace: NamespaceId, head: &Head, phase: Phase) {
        let key = || table::runnable(namespace, head.id);
        if phase == Phase::Allowed && head.runs_by.is_some() {
            self.ledger.put(key(), []);
            self.effects.push(Effect::WorkChanged(namespace, head.id));
        } else if (head.phase == Phase::Allowed && head.runs_by.is_some())
            || head.phase == Phase::InDoubt
        {
            self.ledger.delete(key());
            self.effects.push(Effect::WorkChanged(namespace, head.id));
        }
        if phase == Phase::Allowed && head.runs_by.is_none() {
            self.effects.push(Effect::Offered(head.id));
        }
    }

    pub(crate) fn destination_paused_or_resumed(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        destination: &str,
        row: Option<&BreakerRow>,
    ) -> Result<(), Fault> {
        let key = table::breaker(namespace, destination);
        match row {
            Some(row) => self.ledger.put(key, encode(row)),
            None => self.ledger.delete(key),
        }
        let body = LeafBody::DestinationPausedOrResumed(Box::new(LeafBreaker {
            destination: destination.into(),
            probe_at: row.map(|row| row.probe_at),
            times: row.map_or(0, |row| row.times),
        }));
        let detail = LeafDetail {
            actor_name: Some(EXECUTOR.into()),
            reason: row.map(|row| row.why.clone()),
            ..LeafDetail::default()
        };
        self.leaf(stamp, namespace, None, None, body, &detail)
    }
}
