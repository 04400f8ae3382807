//! Queries on previews and rollbacks.

use alloc::vec::Vec;

use types::codec::decode;
use types::{IntentId, NamespaceId};

use crate::intents::preview;
use crate::intents::rollback;
use crate::query::outward::keys;
use crate::read::{Fault, Read};
use crate::rows::Head;
use crate::rows::preview::{PreviewRow, RowsRead, TargetRow, TargetRows};
use crate::table;
use crate::table::Table;

/// The state of the reading of a target's rows for an intent; `None` if it was never requested.
///
/// # Errors
/// See [`crate::query::state::cluster`]; so for every function here.
pub fn preview(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    intent: IntentId,
) -> Result<Option<PreviewRow>, Fault> {
    preview::row(ledger, namespace, intent)
}

/// Every reading of an intent that has ended and is still stored, oldest first. Below feature level
/// 13 that is only the newest one.
///
/// # Errors
/// See [`preview`].
pub fn previews(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    intent: IntentId,
) -> Result<Vec<PreviewRow>, Fault> {
    let earlier = preview::earlier(ledger, namespace, intent)?.into_iter().map(|one| one.row);
    let newest = preview::row(ledger, namespace, intent)?.filter(|row| row.number > 0);
    Ok(earlier.chain(newest.map(|row| PreviewRow { wanted: None, ..row })).collect())
}

/// What one reading found; `None` if it failed, or is not stored any more.
///
/// Below feature level 13, the numbers began again at 1 when a person revised the payload. Compare
/// the digest to be sure that it is the reading that an older leaf is about.
///
/// # Errors
/// See [`preview`].
pub fn preview_reading(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    intent: IntentId,
    number: u32,
) -> Result<Option<RowsRead>, Fault> {
    let found = previews(ledger, namespace, intent)?.into_iter().find(|row| row.number == number);
    Ok(found.and_then(|row| row.rows))
}

/// The number that the next reading of an intent must have.
///
/// # Errors
/// See [`preview`].
pub fn next_preview_number(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    intent: IntentId,
) -> Result<u32, Fault> {
    let last = previews(ledger, namespace, intent)?.last().map_or(0, |row| row.number);
    Ok(last.saturating_add(1))
}

/// One chunk of a reading, from 0, as it is encoded.
///
/// # Errors
/// See [`preview`].
pub fn preview_chunk(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    intent: IntentId,
    (number, chunk): (u32, u32),
) -> Result<Option<Vec<u8>>, Fault> {
    let earlier = preview::earlier(ledger, namespace, intent)?;
    let found = earlier.iter().find(|one| one.row.number == number);
    let stored_as = found.map_or(number, |one| one.stored_as);
    ledger.get(&table::preview_chunk(namespace, intent, stored_as, chunk))
}

/// One chunk of a reading, from 0; empty if there is none.
///
/// # Errors
/// See [`preview`].
pub fn preview_rows(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    intent: IntentId,
    (number, chunk): (u32, u32),
) -> Result<TargetRows, Fault> {
    match preview_chunk(ledger, namespace, intent, (number, chunk))? {
        Some(bytes) => Ok(decode(&bytes, "preview chunk")?),
        None => Ok(TargetRows::default()),
    }
}

/// All rows of a reading with so many chunks, in the order of the intent's records.
///
/// # Errors
/// See [`preview`].
pub fn all_preview_rows(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    intent: IntentId,
    (number, chunks): (u32, u32),
) -> Result<Vec<TargetRow>, Fault> {
    let mut rows = Vec::new();
    for chunk in 0..chunks {
        rows.extend(preview_rows(ledger, namespace, intent, (number, chunk))?.rows);
    }
    Ok(rows)
}

/// The intent that rolls this one back, or has done so.
///
/// # Errors
/// See [`preview`].
pub fn rolled_back_by(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    head: &Head,
) -> Result<Option<IntentId>, Fault> {
    rollback::standing(ledger, namespace, head)
}

/// Intents whose targets are to be read, after `after` if that is given, at most `limit`.
///
/// # Errors
/// See [`preview`].
pub fn rows_wanted(
    ledger: &(impl Read + ?Sized),
    after: Option<(NamespaceId, IntentId)>,
    limit: usize,
) -> Result<Vec<(NamespaceId, IntentId)>, Fault> {
    let prefix = table::prefix(NamespaceId::CLUSTER, Table::RowsWanted);
    let from = match after {
        Some((namespace, intent)) => table::end_of(&table::rows_wanted(namespace, intent)),
        None => prefix.clone(),
    };
    let keys = keys(ledger, &from, &table::end_of(&prefix), limit)?;
    let parts = keys.iter().filter_map(|key| table::last_in_namespace(key));
    Ok(parts.map(|(namespace, id)| (namespace, IntentId(id))).collect())
}
