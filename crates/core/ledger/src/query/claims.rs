//! The claims of the executor that are still open.

use alloc::vec::Vec;

use types::{ExecutionId, NamespaceId};

use crate::query::state::go_on;
use crate::read::{Direction, Fault, Read};
use crate::table::{self, Table};

/// Orders that the executor began, without an outcome, at most `limit`.
///
/// # Errors
/// [`Fault`] if state cannot be read.
pub fn executor_claims(
    ledger: &(impl Read + ?Sized),
    limit: usize,
) -> Result<Vec<ExecutionId>, Fault> {
    let (prefix, mut open) =
        (table::prefix(NamespaceId::CLUSTER, Table::ExecutorClaims), Vec::new());
    ledger.scan(&prefix, &table::end_of(&prefix), Direction::Ascending, &mut |key, _| {
        open.extend(table::last_u64(key).map(ExecutionId));
        go_on(open.len() < limit)
    })?;
    open.truncate(limit);
    Ok(open)
}
