//! Queries of the executor and the notifier, and about their work.

use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use types::codec::decode;
use types::{
    Channel, DeliveryId, Destination, Digest, ExecutionId, IntentId, LogTime, NamespaceId, Notice,
    Phase, destination,
};

use crate::forms::execution::ExecutorRow;
use crate::forms::intents::Head;
use crate::forms::outward::{DeliveryRow, WebhookRow};
use crate::forms::table::{self, Table};
use crate::forms::{Fault, missing};
use crate::query::read::{Direction, Read};
use crate::query::state::{self, go_on, row};
use crate::query::undo::undos::undo_row;

/// Bits for the receivers of one event in a notification's id: the webhook, every channel, and the
/// messages that are updated.
pub(crate) const RECEIVERS_BITS: u32 = 9;

/// The present executor, if one ever began.
pub fn executor(ledger: &(impl Read + ?Sized)) -> Result<Option<ExecutorRow>, Fault> {
    match ledger.get(&table::meta(table::Meta::Executor))? {
        Some(bytes) => Ok(Some(decode(&bytes, "executor")?)),
        None => Ok(None),
    }
}

/// Intents that the executor is to claim, after `after` if that is given, at most `limit`.
pub fn runnable(
    ledger: &(impl Read + ?Sized),
    after: Option<(NamespaceId, IntentId)>,
    limit: usize,
) -> Result<Vec<(NamespaceId, IntentId)>, Fault> {
    let prefix = table::prefix(NamespaceId::CLUSTER, Table::Runnable);
    let from = after.map_or_else(
        || prefix.clone(),
        |(namespace, intent)| {
            let mut key = table::runnable(namespace, intent);
            key.push(0);
            key
        },
    );
    let keys = keys(ledger, &from, &table::end_of(&prefix), limit)?;
    let parts = keys.iter().filter_map(|key| table::last_in_namespace(key));
    Ok(parts.map(|(namespace, id)| (namespace, IntentId(id))).collect())
}

/// Requested orders that the executor has not begun, after `after` if that is given, at most
/// `limit`.
pub fn waiting_orders(
    ledger: &(impl Read + ?Sized),
    after: Option<ExecutionId>,
    limit: usize,
) -> Result<Vec<(ExecutionId, NamespaceId, IntentId)>, Fault> {
    let prefix = table::prefix(NamespaceId::CLUSTER, Table::WaitingOrders);
    let from = match after {
        Some(id) => table::waiting_order(ExecutionId(id.0.saturating_add(1))),
        None => prefix.clone(),
    };
    let mut found = Vec::new();
    let mut broken = None;
    if limit > 0 {
        ledger.scan(&from, &table::end_of(&prefix), Direction::Ascending, &mut |key, value| {
            match decode::<(NamespaceId, IntentId)>(value, "waiting order") {
                Ok((namespace, intent)) => {
                    let id = ExecutionId(table::last_u64(key).unwrap_or_default());
                    found.push((id, namespace, intent));
                }
                Err(error) => broken = Some(error),
            }
            go_on(broken.is_none() && found.len() < limit)
        })?;
    }
    broken.map_or(Ok(found), |error| Err(error.into()))
}

/// The webhook of an intent.
pub fn webhook(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    id: IntentId,
) -> Result<Option<WebhookRow>, Fault> {
    row(ledger, &table::webhook(namespace, id), |bytes| decode(bytes, "webhook"))
}

/// A notification.
pub fn delivery(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    id: DeliveryId,
) -> Result<Option<DeliveryRow>, Fault> {
    row(ledger, &table::delivery(namespace, id), |bytes| decode(bytes, "delivery"))
}

/// Notifications that will be tried, with when, in order of time from `since` on, at most `limit`.
pub fn pending_deliveries(
    ledger: &(impl Read + ?Sized),
    since: LogTime,
    limit: usize,
) -> Result<Vec<(LogTime, NamespaceId, DeliveryId)>, Fault> {
    let prefix = table::prefix(NamespaceId::CLUSTER, Table::PendingDeliveries);
    let mut from = prefix.clone();
    from.extend_from_slice(&since.0.to_be_bytes());
    let mut found = Vec::new();
    ledger.scan(&from, &table::end_of(&prefix), Direction::Ascending, &mut |key, _| {
        let at = key.get(prefix.len()..prefix.len() + 8).and_then(table::last_u64);
        if let (Some(at), Some((namespace, id))) = (at, table::last_in_namespace(key)) {
            found.push((LogTime(at), namespace, DeliveryId(id)));
        }
        go_on(found.len() < limit)
    })?;
    Ok(found)
}

/// Notifications of a channel, newest first, only older than `before`, at most `limit`.
pub fn channel_deliveries(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    channel: &str,
    before: Option<DeliveryId>,
    limit: usize,
) -> Result<Vec<DeliveryRow>, Fault> {
    let from = table::channel_deliveries(namespace, channel);
    let to = match before {
        Some(id) => table::channel_delivery(namespace, channel, id),
        None => table::end_of(&from),
    };
    let mut ids = Vec::new();
    if limit > 0 {
        ledger.scan(&from, &to, Direction::Descending, &mut |key, _| {
            ids.push(DeliveryId(table::last_u64(key).unwrap_or_default()));
            go_on(ids.len() < limit)
        })?;
    }
    let listed = |id| delivery(ledger, namespace, id)?.ok_or_else(|| missing("a notification"));
    ids.into_iter().map(listed).collect()
}

pub(crate) fn keys(
    ledger: &(impl Read + ?Sized),
    from: &[u8],
    end: &[u8],
    limit: usize,
) -> Result<Vec<Vec<u8>>, Fault> {
    let mut keys = Vec::new();
    if limit > 0 {
        ledger.scan(from, end, Direction::Ascending, &mut |key, _| {
            keys.push(key.to_vec());
            go_on(keys.len() < limit)
        })?;
    }
    Ok(keys)
}

/// The version of the destinations in force; `None` before the first set.
pub(crate) fn destinations_version(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
) -> Result<Option<u64>, Fault> {
    Ok(state::settings_head(ledger, namespace)?.destinations.map(|head| head.version))
}

/// A destination of the set in force, kept in memory with its set.
#[derive(Debug, Clone)]
pub struct Serving {
    set: Arc<Vec<Destination>>,
    at: usize,
    /// The version of the set.
    pub version: u64,
}

impl Serving {
    /// All destinations of its set.
    #[must_use]
    pub fn all(&self) -> &[Destination] {
        &self.set
    }
}

impl core::ops::Deref for Serving {
    type Target = Destination;

    fn deref(&self) -> &Destination {
        &self.set[self.at]
    }
}

/// The destination that serves a resource now.
pub fn serving(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    resource: &str,
) -> Result<Option<Serving>, Fault> {
    serving_in(ledger, namespace, destinations_version(ledger, namespace)?, resource)
}

/// The destination that serves an intent now.
pub fn serving_intent(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    head: &Head,
) -> Result<Option<Serving>, Fault> {
    serving(ledger, namespace, &state::resource(ledger, namespace, head)?)
}

/// The destination that served a resource under one version of them; none before the first.
pub(crate) fn serving_in(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    version: Option<u64>,
    resource: &str,
) -> Result<Option<Serving>, Fault> {
    let Some(version) = version else { return Ok(None) };
    let set = ledger.destinations(namespace, version)?;
    Ok(destination::serving_at(&set, resource).map(|at| Serving { set, at, version }))
}

/// The document whose connector runs an intent as soon as it is allowed.
pub(crate) fn runs_by(
    ledger: &impl Read,
    namespace: NamespaceId,
    head: &Head,
) -> Result<Option<Digest>, Fault> {
    let serving = serving_intent(ledger, namespace, head)?;
    Ok(serving.filter(|found| found.runs_on_approval()).map(|found| found.digest))
}

/// Ids of the notifications that were made for the event with this leaf: from the first one on,
/// up to the second.
pub(crate) fn deliveries_of_leaf(leaf: u64) -> (DeliveryId, DeliveryId) {
    let first = |leaf: u64| DeliveryId(leaf << RECEIVERS_BITS);
    (first(leaf), first(leaf.saturating_add(1)))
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
pub(crate) fn listening_at(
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
