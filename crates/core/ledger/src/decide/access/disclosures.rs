//! Recording who opened a restricted intent, got a disclosing receipt, or exported the audit log.
//!
//! Invariant: every principal has a limit of their own for each kind, so nothing that others do
//! keeps a person's reads out of the log. The entry that reaches a limit says so.

use alloc::vec::Vec;

use types::codec::decode;
use types::limits::DISCLOSURES_WINDOW_MS;
use types::{Feature, LogTime, NamespaceId};

use crate::decide::transition::Transition;
use crate::forms::access::{AccessEvent, Disclosure, RecentDisclosures, is_full};
use crate::forms::table::{Table, with_u64};
use crate::forms::{Fault, Reply};
use crate::query::{Read, state};

/// Whether a disclosure would be recorded. A node proposes no other one.
pub fn disclosure_has_effect(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    disclosure: Disclosure,
    now: LogTime,
) -> Result<bool, Fault> {
    Ok(!record(ledger, namespace, disclosure, now)?.events.is_empty())
}

/// Records a disclosure, unless it is a repeat or above the limit.
pub(crate) fn record(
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
