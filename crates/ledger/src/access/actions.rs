//! Refused actions: requests that a node answered with 401 or 403, and redactions that a legal hold
//! stopped. All of it needs feature level 13.
//!
//! Invariant: unknown callers have a limit of their own, and no principal can use up that of its
//! namespace. A leaf has only ids and words of the gate's own, never a text of the caller.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};
use types::codec::{decode, encode};
use types::levels::HISTORY_LEVEL;
use types::limits::{
    REFUSED_ACTIONS_MAX, REFUSED_ACTIONS_PER_INTENT_MAX, REFUSED_ACTIONS_PER_PRINCIPAL_MAX,
    REFUSED_SIGN_INS_WINDOW_MS,
};
use types::{AgentId, Digest, IntentId, KeyId, LegalHoldId, LogTime, NamespaceId, Role, Stamp};

use crate::access::forms::{AccessEvent, LeafAccess};
use crate::audit::LeafBody;
use crate::audit::leaf::LeafDetail;
use crate::people::events::LeafPeople;
use crate::query::state;
use crate::read::{Fault, Read};
use crate::record::Recorder;
use crate::reply::Reply;
use crate::table;
use crate::transition::Transition;

/// A request that a node has refused.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct RefusedAction {
    /// The method and the template of the route, such as `POST /v1/intents/{id}/approve`.
    #[n(0)]
    pub route: String,
    /// The HTTP status of the answer.
    #[n(1)]
    pub status: u16,
    /// The error code, or for a 401 what was wrong with the credentials.
    #[n(2)]
    pub cause: String,
    /// Who sent it, if the credentials are or were those of a principal.
    #[n(3)]
    pub caller: Option<RefusedPrincipal>,
    /// The intent that a known caller named, if it exists.
    #[n(4)]
    pub intent: Option<IntentId>,
    /// The legal hold that stopped a redaction.
    #[n(5)]
    pub legal_hold: Option<LegalHoldId>,
}

/// The principal whose request was refused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct RefusedPrincipal {
    /// Its id.
    #[n(0)]
    pub agent: AgentId,
    /// The API key or the session that it used.
    #[n(1)]
    pub key: KeyId,
    /// Its role at that time.
    #[n(2)]
    pub role: Role,
}

/// Refused actions that count towards one limit, each with its principal and its digest.
#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
pub struct RecentActions {
    /// When the window began.
    #[n(0)]
    since: LogTime,
    #[n(1)]
    seen: Vec<(Option<AgentId>, Digest)>,
}

impl RefusedAction {
    /// Equal refusals have the same digest.
    #[must_use]
    pub fn digest(&self) -> Digest {
        Digest::of(&encode(self))
    }

    fn agent(&self) -> Option<AgentId> {
        self.caller.map(|caller| caller.agent)
    }
}

impl RecentActions {
    /// Begins a new window if the current one, which has this length, has ended.
    pub fn renew(&mut self, now: LogTime, window_ms: u64) {
        if self.seen.is_empty() || now >= self.since.plus_ms(window_ms) {
            *self = Self { since: now, seen: Vec::new() };
        }
    }

    /// Counts an action. Returns false, and changes nothing, for a repeat or above a limit.
    pub fn admit(&mut self, action: &RefusedAction) -> bool {
        let entry = (action.agent(), action.digest());
        let is_admitted = !self.is_full_for(action.agent()) && !self.seen.contains(&entry);
        if is_admitted {
            self.seen.push(entry);
        }
        is_admitted
    }

    fn is_full_for(&self, agent: Option<AgentId>) -> bool {
        let own = self.seen.iter().filter(|(other, _)| agent.is_some() && *other == agent).count();
        self.seen.len() >= REFUSED_ACTIONS_MAX || own >= REFUSED_ACTIONS_PER_PRINCIPAL_MAX
    }
}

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
    if state::feature_level(ledger)? < HISTORY_LEVEL {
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
        let intent = match action.intent {
            Some(id) => self.take_place_in_history(namespace, id)?.then_some(id),
            None => None,
        };
        let leaf = LeafAccess::ActionRefused(Box::new(action.clone()), limited_until);
        let body = LeafBody::People(Box::new(LeafPeople::Access(leaf)));
        self.leaf(stamp, namespace, action.agent(), intent, body, &LeafDetail::default())
    }

    /// A receipt has every leaf of its intent, and a limited size. Without this limit, even a
    /// revoked key could in time make the receipt of any intent too large.
    fn take_place_in_history(
        &mut self,
        namespace: NamespaceId,
        id: IntentId,
    ) -> Result<bool, Fault> {
        let key = table::refused_actions_of(namespace, id);
        let count = state::row(&self.ledger, &key, |bytes| decode(bytes, "refused actions"))?;
        let count: u32 = count.unwrap_or(0);
        let has_room = count < REFUSED_ACTIONS_PER_INTENT_MAX
            && state::head(&self.ledger, namespace, id)?.is_some();
        if has_room {
            self.ledger.put_encoded(key, &count.saturating_add(1));
        }
        Ok(has_room)
    }
}
