//! The signed and cosigned heads of the audit tree, and the keys that sign them.

use alloc::vec::Vec;

use types::codec::decode;
use types::limits::COSIGNED_BEHIND_MS_MAX;
use types::{NamespaceId, NodeId};

use crate::forms::Fault;
use crate::forms::audit::{AuditKeyRow, CheckpointRow, CosignedRow};
use crate::forms::table::{self, Meta, Table};
use crate::query::read::{Direction, Read};
use crate::query::state;

/// The newest signed head, if there is one yet.
pub fn checkpoint(ledger: &(impl Read + ?Sized)) -> Result<Option<CheckpointRow>, Fault> {
    state::row(ledger, &table::meta(Meta::Checkpoint), |bytes| decode(bytes, "checkpoint"))
}

/// Every key with which nodes have signed, oldest first.
pub fn audit_keys(ledger: &(impl Read + ?Sized)) -> Result<Vec<AuditKeyRow>, Fault> {
    let from = table::prefix(NamespaceId::CLUSTER, Table::AuditKeys);
    let (mut rows, mut broken) = (Vec::new(), None);
    ledger.scan(&from, &table::end_of(&from), Direction::Ascending, &mut |_, value| {
        match decode(value, "audit key") {
            Ok(row) => rows.push(row),
            Err(error) => broken = Some(error),
        }
        state::go_on(broken.is_none())
    })?;
    broken.map_or(Ok(rows), |error| Err(error.into()))
}

/// The key with which a node signs now; none if it was removed.
pub fn key_of(ledger: &(impl Read + ?Sized), node: NodeId) -> Result<Option<AuditKeyRow>, Fault> {
    Ok(audit_keys(ledger)?.into_iter().rfind(|row| row.node == node && row.until.is_none()))
}

/// The newest head that witnesses have cosigned, if there is one.
pub fn cosigned(ledger: &(impl Read + ?Sized)) -> Result<Option<CosignedRow>, Fault> {
    state::row(ledger, &table::cosigned(), |bytes| decode(bytes, "cosigned head"))
}

/// A signed head of at least so many leaves that at least so many witnesses have cosigned. A
/// cosigned one is preferred to a newer one.
pub fn head_with(
    ledger: &(impl Read + ?Sized),
    leaves: u64,
    witnesses: usize,
) -> Result<Option<CosignedRow>, Fault> {
    let has_all = |row: &CosignedRow| row.head.size >= leaves && row.witnesses.len() >= witnesses;
    if let Some(row) = cosigned(ledger)?.filter(has_all) {
        return Ok(Some(row));
    }
    let newest = checkpoint(ledger)?.map(CosignedRow::alone);
    Ok(newest.filter(has_all))
}

/// The head that programs get that ask for no size: the cosigned one, unless it lags too far
/// behind.
pub fn shown_head(ledger: &(impl Read + ?Sized)) -> Result<Option<CosignedRow>, Fault> {
    let Some(newest) = checkpoint(ledger)? else { return Ok(None) };
    let is_near = |row: &CosignedRow| newest.at.since_ms(row.head.at) <= COSIGNED_BEHIND_MS_MAX;
    let known = cosigned(ledger)?.filter(is_near);
    Ok(Some(known.unwrap_or_else(|| CosignedRow::alone(newest))))
}
