//! Recording who opened a restricted intent, got a disclosing receipt, or exported the audit log.
//!
//! Invariant: every principal has a limit of their own for each kind, so nothing that others do
//! keeps a person's reads out of the log. The entry that reaches a limit says so.

use alloc::boxed::Box;
use alloc::vec::Vec;

use types::codec::decode;
use types::limits::{
    DISCLOSURES_PER_INTENT_MAX, DISCLOSURES_PER_PRINCIPAL_MAX, DISCLOSURES_WINDOW_MS,
};
use types::{Feature, LogTime, NamespaceId, Stamp};

use crate::access::disclosure_forms::{Disclosed, Disclosure, RecentDisclosures};
use crate::access::forms::{AccessEvent, LeafAccess};
use crate::audit::LeafBody;
use crate::audit::leaf::LeafDetail;
use crate::people::events::LeafPeople;
use crate::query::state;
use crate::read::{Fault, Read};
use crate::record::Recorder;
use crate::reply::Reply;
use crate::table::{Table, with_u64};
use crate::transition::Transition;

/// Whether a disclosure would be recorded. A node proposes no other one.
///
/// # Errors
/// [`Fault`] if state cannot be read.
pub fn disclosure_has_effect(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    disclosure: Disclosure,
    now: LogTime,
) -> Result<bool, Fault> {
    Ok(!record(ledger, namespace, disclosure, now)?.events.is_empty())
}

/// Records a disclosure, unless it is a repeat or above the limit.
pub(super) fn record(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    disclosure: Disclosure,
    now: LogTime,
) -> Result<Transition, Fault> {
    let mut done = Transition::reply(Reply::Done);
    if !state::has_feature(ledger, Feature::Privacy)? {
        return Ok(done);
    }
    let key = with_u64(namespace, Table::RecentDisclosures, disclosure.to.0);
    let stored: Option<RecentDisclosures> =
        state::row(ledger, &key, |bytes| decode(bytes, "disclosures"))?;
    let new = RecentDisclosures { until: now.plus_ms(DISCLOSURES_WINDOW_MS), seen: Vec::new() };
    let mut recent = stored.filter(|recent| now < recent.until).unwrap_or(new);
    if !recent.seen.contains(&disclosure.what) && !is_full(&recent, disclosure.what) {
        recent.seen.push(disclosure.what);
        done.events.push(AccessEvent::Disclosed(disclosure, recent).into());
    }
    Ok(done)
}

fn is_full(recent: &RecentDisclosures, like: Disclosed) -> bool {
    let of_kind = recent.seen.iter().filter(|one| one.kind() == like.kind());
    of_kind.count() >= DISCLOSURES_PER_PRINCIPAL_MAX
}

impl<R: Read> Recorder<R> {
    pub(super) fn record_disclosure(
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
