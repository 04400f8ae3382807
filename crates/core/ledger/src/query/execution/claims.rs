//! The claims of the executor that are still open.

use alloc::vec::Vec;

use types::limits::ORDER_MS;
use types::{ExecutionId, LogTime, NamespaceId, Phase};

use crate::forms::Fault;
use crate::forms::execution::OrderRow;
use crate::forms::table::{self, Table, inline, phase_byte};
use crate::query::overlay::Overlay;
use crate::query::read::{Direction, Read};
use crate::query::state::{self, go_on};

const CHECK_EVERY_MS: u64 = 60_000;

const _: () = assert!(CHECK_EVERY_MS < ORDER_MS, "a check must come after its claims");

/// Orders that the executor began, without an outcome, at most `limit`.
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

/// A view of the ledger in which the lists of claimed intents also have those with early claims.
pub(crate) fn with_early_claims<R: Read>(ledger: R) -> Result<Overlay<R>, Fault> {
    let mut view = Overlay::new(ledger);
    for (namespace, order) in open_claims(&view)? {
        view.put(inline::intent_by_phase(namespace, phase_byte(Phase::Claimed), order.intent), []);
    }
    Ok(view)
}

/// The concurrency of the destinations limits their number.
pub(crate) fn open_claims(ledger: &impl Read) -> Result<Vec<(NamespaceId, OrderRow)>, Fault> {
    let mut found = Vec::new();
    for execution in executor_claims(ledger, usize::MAX)? {
        if let Some((namespace, order)) = state::find_order(ledger, execution)?
            && state::expect_head(ledger, namespace, order.intent)?.has_early_claim.is_some()
        {
            found.push((namespace, order));
        }
    }
    Ok(found)
}

pub(crate) fn check_time(order: &OrderRow) -> LogTime {
    LogTime(order.expires_at.0 / CHECK_EVERY_MS * CHECK_EVERY_MS)
}
