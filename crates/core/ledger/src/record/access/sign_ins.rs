//! Recording suspensions, logouts, disclosures, and refused sign-ins and actions.
//!
//! Invariant: the name and the subject of a refused sign-in are only in the erasable detail of its
//! leaf. The leaf has a commitment to them, whose salt is erased too.

use alloc::boxed::Box;
use alloc::format;

use types::codec::decode;
use types::limits::{
    DISCLOSURES_PER_INTENT_MAX, REFUSED_ACTIONS_PER_INTENT_MAX, REFUSED_SIGN_INS_MAX,
    REFUSED_SIGN_INS_WINDOW_MS,
};
use types::{AgentId, IntentId, NamespaceId, Stamp};

use crate::forms::Fault;
use crate::forms::access::{
    AccessEvent, Disclosure, LeafAccess, RecentActions, RecentDisclosures, RecentRefusals,
    RefusedAction, RefusedSignIn, is_full,
};
use crate::forms::audit::{LeafBody, LeafDetail};
use crate::forms::people::LeafPeople;
use crate::forms::retention::Redaction;
use crate::forms::table::{self, Table, with_u64};
use crate::query::{Read, state};
use crate::record::Recorder;

impl<R: Read> Recorder<R> {
    #[deny(clippy::wildcard_enum_match_arm)]
    pub(crate) fn record_access(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        event: &AccessEvent,
    ) -> Result<(), Fault> {
        let (actor, leaf, detail): (Option<AgentId>, _, _) = match event {
            AccessEvent::Updated(row, ended) => {
                ended.iter().for_each(|session| self.put_key(session));
                return self.put_agent(namespace, row);
            }
            AccessEvent::FollowedProvider(agent, status) => {
                let body = LeafBody::AgentStatusChanged { agent: *agent, status: *status };
                return self.leaf(stamp, namespace, None, None, body, &LeafDetail::default());
            }
            AccessEvent::Refused(refusal, known, recent) => {
                self.ledger.put_encoded(table::recent_refusals(namespace), recent);
                let (leaf, detail) = refused(refusal, recent);
                (*known, leaf, detail)
            }
            AccessEvent::ActionRefused(action, recent) => {
                return self.record_refused_action(stamp, namespace, action, recent);
            }
            AccessEvent::Disclosed(disclosure, recent) => {
                return self.record_disclosure(stamp, namespace, *disclosure, recent);
            }
            AccessEvent::LoggedOut(agent, name, ended) => {
                ended.iter().for_each(|session| self.put_key(session));
                let leaf = LeafAccess::LoggedOut(ended.iter().map(|session| session.id).collect());
                let detail = LeafDetail { actor_name: Some(name.clone()), ..LeafDetail::default() };
                (Some(*agent), leaf, detail)
            }
            AccessEvent::Redacted(by, name, entries, reason) => {
                let redacted =
                    Some(Redaction { at: stamp.time, by: Some(*by), index: stamp.index });
                let erased = LeafDetail { redacted, ..LeafDetail::default() };
                self.ledger.chores().erasure = true;
                for sequence in entries {
                    self.ledger.put_encoded(table::leaf_detail(namespace, *sequence), &erased);
                }
                let detail = LeafDetail {
                    actor_name: Some(name.clone()),
                    reason: Some(reason.text.clone()),
                    salt: Some(reason.salt),
                    ..LeafDetail::default()
                };
                let commitment = reason.salt.commit(reason.text.as_bytes());
                (Some(*by), LeafAccess::Redacted(entries.clone(), commitment), detail)
            }
        };
        let body = LeafBody::People(Box::new(LeafPeople::Access(leaf)));
        self.leaf(stamp, namespace, actor, None, body, &detail)
    }
}

fn refused(refusal: &RefusedSignIn, recent: &RecentRefusals) -> (LeafAccess, LeafDetail) {
    let RefusedSignIn { identity, name, cause, salt, .. } = refusal;
    let text = format!("{name} has the subject {} at {}", identity.subject, identity.issuer);
    let is_full = recent.seen.len() >= REFUSED_SIGN_INS_MAX;
    let leaf = LeafAccess::Refused {
        cause: *cause,
        who: salt.commit(text.as_bytes()),
        limited_until: is_full.then(|| recent.since.plus_ms(REFUSED_SIGN_INS_WINDOW_MS)),
    };
    let detail = LeafDetail {
        actor_name: Some(name.clone()),
        reason: Some(text),
        salt: Some(*salt),
        ..LeafDetail::default()
    };
    (leaf, detail)
}

impl<R: Read> Recorder<R> {
    pub(crate) fn record_refused_action(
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
    pub(crate) fn take_place_in_history(
        &mut self,
        namespace: NamespaceId,
        intent: Option<IntentId>,
        counts: Table,
        max: u32,
    ) -> Result<Option<IntentId>, Fault> {
        let Some(id) = intent else { return Ok(None) };
        let key = with_u64(namespace, counts, id.0);
        let count = state::row(&self.ledger, &key, |bytes| decode(bytes, "count"))?;
        let count: u32 = count.unwrap_or(0);
        let has_room = count < max && state::head(&self.ledger, namespace, id)?.is_some();
        if has_room {
            self.ledger.put_encoded(key, &count.saturating_add(1));
        }
        Ok(has_room.then_some(id))
    }

    pub(crate) fn record_disclosure(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        Disclosure { to, key, what }: Disclosure,
        recent: &RecentDisclosures,
    ) -> Result<(), Fault> {
        self.ledger.put_encoded(with_u64(namespace, Table::RecentDisclosures, to.0), recent);
        let (counts, max) = (Table::DisclosureCounts, DISCLOSURES_PER_INTENT_MAX);
        let intent = self.take_place_in_history(namespace, what.intent(), counts, max)?;
        let leaf = LeafAccess::Disclosed(what, key, is_full(recent, what).then_some(recent.until));
        let body = LeafBody::People(Box::new(LeafPeople::Access(leaf)));
        self.leaf(stamp, namespace, Some(to), intent, body, &LeafDetail::default())
    }
}
