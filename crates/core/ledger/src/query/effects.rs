//! Queries on what writes were measured to do.

use types::codec::decode;
use types::{IntentId, NamespaceId};

use crate::query::state::go_on;
use crate::read::{Direction, Fault, Read};
use crate::rows::effect::MEASURED;
use crate::rows::preview::TargetRows;
use crate::table;

/// One chunk of a write's effect, from 0, if it was kept.
///
/// # Errors
/// Fails if the ledger cannot be read.
pub fn effect_chunk(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    intent: IntentId,
    chunk: u32,
) -> Result<Option<TargetRows>, Fault> {
    let bytes = ledger.get(&table::preview_chunk(namespace, intent, MEASURED, chunk))?;
    Ok(bytes.map(|bytes| decode(&bytes, "effect chunk")).transpose()?)
}

/// The number of chunks of a write's effect.
///
/// # Errors
/// Fails if the ledger cannot be read.
pub fn effect_chunks(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    intent: IntentId,
) -> Result<u32, Fault> {
    let [from, to] = [0, u32::MAX].map(|at| table::preview_chunk(namespace, intent, MEASURED, at));
    let mut chunks = 0_u32;
    ledger.scan(&from, &to, Direction::Ascending, &mut |_, _| {
        chunks = chunks.saturating_add(1);
        go_on(true)
    })?;
    Ok(chunks)
}
