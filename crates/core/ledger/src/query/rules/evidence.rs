//! The stored answers of look-ups.
//!
//! They are rows of their own, apart from the intent's content, which its agent may read. Each
//! reading has a row and an audit leaf; redaction deletes the rows.

use alloc::vec::Vec;
use core::ops::ControlFlow;

use types::codec::decode;
use types::{Digest, IntentId, LogTime, LookupAnswer, NamespaceId};

use crate::forms::Fault;
use crate::forms::rules::LookupsRow;
use crate::forms::table::{self, Table};
use crate::query::read::{Direction, Read};
use crate::query::state;
use crate::query::trial::shadow_verdict;

/// The start of the keys of an intent's readings.
pub(crate) fn prefix(namespace: NamespaceId, intent: IntentId) -> Vec<u8> {
    table::with_u64(namespace, Table::Lookups, intent.0)
}

/// The key of the reading that a leaf commits to.
pub(crate) fn key(namespace: NamespaceId, intent: IntentId, leaf: u64) -> Vec<u8> {
    [prefix(namespace, intent), leaf.to_be_bytes().into()].concat()
}

/// The reading of look-ups that a leaf commits to, unless it was erased.
pub fn lookups_of_leaf(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    intent: IntentId,
    leaf: u64,
) -> Result<Option<LookupsRow>, Fault> {
    state::row(ledger, &key(namespace, intent, leaf), |bytes| decode(bytes, "look-ups"))
}

/// The newest reading of an intent's look-ups: of all, or of those with this digest. A decision
/// names the one that it was made with in [`crate::forms::rules::Grounds::lookups`].
pub fn lookups(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    intent: IntentId,
    digest: Option<Digest>,
) -> Result<Option<LookupsRow>, Fault> {
    let (from, mut found) = (prefix(namespace, intent), None);
    ledger.scan(&from, &table::end_of(&from), Direction::Descending, &mut |_, bytes| {
        match decode::<LookupsRow>(bytes, "look-ups") {
            Ok(row) if digest.is_some_and(|digest| digest != row.digest) => {
                return ControlFlow::Continue(());
            }
            row => found = Some(row),
        }
        ControlFlow::Break(())
    })?;
    Ok(found.transpose()?)
}

/// All answers that were recorded for an intent up to a time, newest first. Those that only gates
/// in shadow mode have read come last.
pub fn lookups_until(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    intent: IntentId,
    time: LogTime,
) -> Result<Vec<LookupAnswer>, Fault> {
    let (from, mut rows) = (prefix(namespace, intent), Vec::new());
    ledger.scan(&from, &table::end_of(&from), Direction::Descending, &mut |_, bytes| {
        rows.push(decode::<LookupsRow>(bytes, "look-ups"));
        ControlFlow::Continue(())
    })?;
    let mut answers = Vec::new();
    for row in rows {
        answers.extend(
            Some(row?).filter(|row| row.at <= time).into_iter().flat_map(|row| row.answers),
        );
    }
    answers
        .extend(shadow_verdict(ledger, namespace, intent)?.into_iter().flat_map(|row| row.answers));
    Ok(answers)
}
