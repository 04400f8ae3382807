//! Refused actions: requests that a node answered with 401 or 403, and redactions that a legal hold
//! stopped. All of it needs feature level 13.
//!
//! Invariant: unknown callers have a limit of their own, and no principal can use up that of its
//! namespace. A leaf has only ids and words of the gate's own, never a text of the caller.

use alloc::boxed::Box;

use types::codec::decode;
use types::limits::REFUSED_SIGN_INS_WINDOW_MS;
use types::{Feature, LogTime, NamespaceId};

use crate::decide::transition::Transition;
use crate::forms::access::{AccessEvent, RecentActions, RefusedAction};
use crate::forms::{Fault, Reply, table};
use crate::query::{Read, state};

/// Whether a refused action would be recorded. A node proposes no other one, so that a flood of
/// refusals does not reach the replicated log.
pub fn refused_action_has_effect(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    action: &RefusedAction,
    now: LogTime,
) -> Result<bool, Fault> {
    Ok(!record(ledger, namespace, action, now)?.events.is_empty())
}

/// Records a refused action if there is room for it.
pub(crate) fn record(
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
