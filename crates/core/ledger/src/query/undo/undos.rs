//! The keys of undos, and queries on them.

use alloc::vec::Vec;

use types::codec::decode;
use types::{IntentId, NamespaceId, Phase};

use crate::forms::intents::Head;
use crate::forms::table::{self, Table};
use crate::forms::undo::UndoRow;
use crate::forms::{Fault, missing};
use crate::query::read::{Direction, Read};
use crate::query::state;

/// The row of an intent that is an undo.
pub fn undo_row(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    undo: IntentId,
) -> Result<UndoRow, Fault> {
    state::row(ledger, &row_key(namespace, undo), |bytes| decode(bytes, "undo"))?
        .ok_or_else(|| missing("an undo"))
}

/// The rollback of a step, if it was submitted.
pub fn undo_step(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    undo: IntentId,
    number: u64,
) -> Result<Option<IntentId>, Fault> {
    state::row(ledger, &step_key(namespace, undo, number), |bytes| decode(bytes, "undo step"))
}

/// The undos of all namespaces that the leader has yet to finish.
pub fn unfinished_undos(
    ledger: &(impl Read + ?Sized),
) -> Result<Vec<(NamespaceId, IntentId)>, Fault> {
    let from = table::prefix(NamespaceId::CLUSTER, Table::UnfinishedUndos);
    let mut found = Vec::new();
    ledger.scan(&from, &table::end_of(&from), Direction::Ascending, &mut |key, _| {
        found.extend(table::last_in_namespace(key).map(|(home, id)| (home, IntentId(id))));
        state::go_on(true)
    })?;
    Ok(found)
}

/// Whether an intent is about to run, is running, or is in doubt and will be retried.
pub fn is_under_way(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    head: &Head,
) -> Result<bool, Fault> {
    Ok(match head.phase {
        Phase::Allowed | Phase::Claimed => true,
        Phase::InDoubt => ledger.get(&table::runnable(namespace, head.id))?.is_some(),
        _ => false,
    })
}

/// The held or running undo whose plan has a write. Nothing else may restore it meanwhile.
pub fn reserving_undo(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    write: IntentId,
) -> Result<Option<IntentId>, Fault> {
    for undo in undos_of(ledger, namespace, write)? {
        if !state::expect_head(ledger, namespace, undo)?.phase.is_terminal() {
            return Ok(Some(undo));
        }
    }
    Ok(None)
}

/// The undos whose plans have a write.
pub fn undos_of(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    write: IntentId,
) -> Result<Vec<IntentId>, Fault> {
    let mut found = Vec::new();
    let from = table::with_u64(namespace, Table::UndosOfWrites, write.0);
    ledger.scan(&from, &table::end_of(&from), Direction::Ascending, &mut |key, _| {
        found.extend(table::last_u64(key).map(IntentId));
        state::go_on(true)
    })?;
    Ok(found)
}

/// The undos whose plans have values of an intent, or the steps if it is an undo itself.
pub(crate) fn copies(
    ledger: &impl Read,
    namespace: NamespaceId,
    head: &Head,
) -> Result<Vec<IntentId>, Fault> {
    let mut found = Vec::from_iter(head.step_of());
    found.extend(undos_of(ledger, namespace, head.id)?);
    if head.is_undo() {
        for number in 0..undo_row(ledger, namespace, head.id)?.next {
            found.extend(undo_step(ledger, namespace, head.id, number)?);
        }
    }
    Ok(found)
}

pub(crate) fn row_key(namespace: NamespaceId, undo: IntentId) -> Vec<u8> {
    table::with_u64(namespace, Table::Undos, undo.0)
}

pub(crate) fn step_key(namespace: NamespaceId, undo: IntentId, number: u64) -> Vec<u8> {
    let mut key = table::with_u64(namespace, Table::UndoSteps, undo.0);
    key.extend(number.to_be_bytes());
    key
}

pub(crate) fn write_key(namespace: NamespaceId, write: IntentId, undo: IntentId) -> Vec<u8> {
    let mut key = table::with_u64(namespace, Table::UndosOfWrites, write.0);
    key.extend(undo.0.to_be_bytes());
    key
}

pub(crate) fn unfinished_key(namespace: NamespaceId, undo: IntentId) -> Vec<u8> {
    let mut key = table::prefix(NamespaceId::CLUSTER, Table::UnfinishedUndos);
    key.extend(namespace.0.to_be_bytes());
    key.extend(undo.0.to_be_bytes());
    key
}
