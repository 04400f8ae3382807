//! Refused actions: requests that a node answered with 401 or 403, and redactions that a legal hold
//! stopped. All of it needs feature level 13.
//!
//! Invariant: unknown callers have a limit of their own, and no principal can use up that of its
//! namespace. A leaf has only ids and words of the gate's own, never a text of the caller.

use alloc::boxed::Box;

use types::codec::decode;
use types::limits::{REFUSED_ACTIONS_PER_INTENT_MAX, REFUSED_SIGN_INS_WINDOW_MS};
use types::{Feature, IntentId, LogTime, NamespaceId, Stamp};

use crate::access::action_forms::{RecentActions, RefusedAction};
use crate::access::forms::{AccessEvent, LeafAccess};
use crate::audit::LeafBody;
use crate::audit::leaf::LeafDetail;
use crate::people::events::LeafPeople;
use crate::query::state;
use crate::read::{Fault, Read};
use crate::record::Recorder;
use crate::reply::Reply;
use crate::table::{self, Table};
use crate::transition::Transition;

/// Whether a refused action would be recorded. A node proposes no other one, so that a flood of
/// refusals does not reach the replicated log.
///
/// # Errors
/// [`Fault`] if state cannot be read.
pub fn refused_action_has_effect(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    action: &RefusedAction,
    now: LogTime,
) -> Result<bool, Fault> {
    Ok(!record(ledger, namespace, action, now)?.events.is_empty())
}

/// Records a refused action if there is room for it.
pub(super) fn record(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    action: &RefusedAction,
    now: LogTime,
) -> Result<Transition, Fault> {
    let mut done = Transition::reply(Reply::Done);
    if !state::has_feature(ledger, Feature::History)? {
        return Ok(done);
    }
    let key = table::recent_refused_actions(namespace, action.caller.is_some());
    let stored = state::row(ledger, &key, |bytes| decode(bytes, "refused actions"))?;
    let mut recent: RecentActions = stored.unwrap_or_default();
    recent.renew(now, REFUSED_SIGN_INS_WINDOW_MS);
    if recent.admit(action) {
        done.events.push(AccessEvent::ActionRefused(Box::new(action.clone()), recent).into());
    }
    Ok(done)
}

impl<R: Read> Recorder<R> {
    pub(super) fn record_refused_action(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        action: &RefusedAction,
        recent: &RecentActions,
    ) -> Result<(), Fault> {
        let key = table::recent_refused_actions(namespace, action.caller.is_some());
        self.ledger.put_encoded(key, recent);
        let ends = recent.since.plus_ms(REFUSED_SIGN_INS_WINDOW_MS);
        let limited_until = recent.is_full_for(action.agent()).then_some(ends);
        let (counts, max) = (Table::RefusedActionCounts, REFUSED_ACTIONS_PER_INTENT_MAX);
        let intent = self.take_place_in_history(namespace, action.intent, counts, max)?;
        let leaf = LeafAccess::ActionRefused(Box::new(action.clone()), limited_until);
        let body = LeafBody::People(Box::new(LeafPeople::Access(leaf)));
        self.leaf(stamp, namespace, action.agent(), intent, body, &LeafDetail::default())
    }

    /// Returns the intent if its history has room for another leaf of those that `counts` counts.
    /// A receipt has every leaf of its intent, and a limited size. Without this limit, even a
    /// revoked key could in time make the receipt of any intent too large.
    pub(super) fn take_place_in_history(
        &mut self,
        namespace: NamespaceId,
        intent: Option<IntentId>,
        counts: Table,
        max: u32,
    ) -> Result<Option<IntentId>, Fault> {
        let Some(id) = intent else { return Ok(None) };
        let key = table::with_u64(namespace, counts, id.0);
        let count = state::row(&self.ledger, &key, |bytes| decode(bytes, "count"))?;
        let count: u32 = count.unwrap_or(0);
        let has_room = count < max && state::head(&self.ledger, namespace, id)?.is_some();
        if has_room {
            self.ledger.put_encoded(key, &count.saturating_add(1));
        }
        Ok(has_room.then_some(id))
    }
}
