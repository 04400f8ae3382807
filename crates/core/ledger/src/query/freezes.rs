//! Queries on freezes.

use alloc::vec::Vec;

use types::codec::decode;
use types::{FreezeId, IntentId, LogIndex, LogTime, NamespaceId, Phase};

use crate::admin::freeze;
use crate::command::freeze::Settled;
use crate::query::claims::executor_claims;
use crate::query::holdups::has_freezes;
use crate::query::intents;
use crate::query::intents::IntentFilter;
use crate::query::state;
use crate::read::{Direction, Fault, Read, live};
use crate::rows::Head;
use crate::rows::freeze::{FreezeRow, Running};
use crate::table;
use crate::table::Table;

/// The freezes that a namespace's people can see, oldest first: those of the whole cluster, then
/// its own.
///
/// # Errors
/// See [`crate::query::state::cluster`]; so for every function here.
pub fn freezes(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    now: LogTime,
) -> Result<Vec<FreezeRow>, Fault> {
    let mut rows = freeze::in_force(ledger, NamespaceId::CLUSTER)?;
    rows.extend(freeze::in_force(ledger, namespace)?);
    rows.retain(|row| row.stands(now));
    Ok(rows)
}

/// A freeze of a namespace or of the whole cluster, also an expired one.
///
/// # Errors
/// See [`freezes`].
pub fn freeze(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    id: FreezeId,
) -> Result<Option<FreezeRow>, Fault> {
    match freeze::find(ledger, namespace, id)? {
        Some(row) => Ok(Some(row)),
        None => freeze::find(ledger, NamespaceId::CLUSTER, id),
    }
}

/// The freeze that keeps an intent from being claimed now.
///
/// # Errors
/// See [`freezes`].
pub fn frozen_by(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    intent: IntentId,
    now: LogTime,
) -> Result<Option<FreezeRow>, Fault> {
    if !has_freezes(ledger, namespace)? {
        return Ok(None);
    }
    match state::head(ledger, namespace, intent)? {
        Some(head) => freeze::covering(ledger, now, namespace, &head),
        None => Ok(None),
    }
}

/// Every freeze of every namespace with the namespace that holds it, and whether it is settled.
///
/// # Errors
/// See [`freezes`].
pub fn freeze_marks(
    ledger: &(impl Read + ?Sized),
) -> Result<Vec<(NamespaceId, FreezeId, bool)>, Fault> {
    let prefix = table::prefix(NamespaceId::CLUSTER, Table::FreezeMarks);
    let (mut marks, mut broken) = (Vec::new(), None);
    ledger.scan(&prefix, &table::end_of(&prefix), Direction::Ascending, &mut |key, bytes| {
        match (table::last_in_namespace(key), decode::<bool>(bytes, "freeze mark")) {
            (Some((home, id)), Ok(settled)) => marks.push((home, FreezeId(id), settled)),
            (None, _) => {}
            (_, Err(error)) => broken = Some(error),
        }
        state::go_on(broken.is_none())
    })?;
    broken.map_or(Ok(marks), |error| Err(error.into()))
}

/// Freezes to settle, with the executor's claims of this epoch that each of them covers.
///
/// # Errors
/// See [`freezes`].
pub fn unsettled_freezes(
    ledger: &(impl Read + ?Sized),
    epoch: LogIndex,
) -> Result<Vec<Settled>, Fault> {
    let mut unsettled = Vec::new();
    for (home, id, settled) in freeze_marks(ledger)? {
        let row = freeze::find(ledger, home, id)?.filter(|_| !settled);
        unsettled.extend(row.map(|row| (row, Vec::new())));
    }
    if unsettled.is_empty() {
        return Ok(Vec::new());
    }
    for execution in executor_claims(ledger, usize::MAX)? {
        let Some((namespace, order)) = state::find_order(ledger, execution)? else {
            continue;
        };
        if order.executor.is_none_or(|claim| claim.epoch != epoch) {
            continue;
        }
        let head = state::expect_head(ledger, namespace, order.intent)?;
        for (row, running) in &mut unsettled {
            if freeze::covers(ledger, row, namespace, &head)? {
                running.push(Running { execution, intent: order.intent });
            }
        }
    }
    let settled = unsettled.into_iter();
    Ok(settled
        .map(|(row, running)| Settled { home: row.home(), freeze: row.id, running })
        .collect())
}

/// What still runs under a freeze: the executor's calls that were in flight, orders that workers
/// hold, and intents in doubt, each with the newest order of its intent. Those of one namespace, or
/// of all that it covers. At most `limit` of them, and at most `looks` intents are examined; the
/// last value says whether there may be more.
/// # Errors
/// See [`freezes`].
pub fn running_under(
    ledger: &(impl Read + ?Sized),
    row: &FreezeRow,
    only: Option<NamespaceId>,
    limit: usize,
    looks: usize,
) -> Result<(Vec<Running>, bool), Fault> {
    let ledger = live(&ledger);
    let mut found = Vec::new();
    // Those are known by their ids, however many intents came since.
    for one in &row.running {
        let Some((namespace, _)) = state::find_order(ledger, one.execution)? else {
            continue;
        };
        let head = state::expect_head(ledger, namespace, one.intent)?;
        if only.is_none_or(|only| only == namespace)
            && let Some(one) = still_runs(ledger, row, namespace, &head)?
        {
            found.push(one);
        }
    }
    let namespaces = match only {
        Some(only) => alloc::vec![only],
        None if row.home() == NamespaceId::CLUSTER => {
            state::namespaces(ledger)?.into_iter().map(|row| row.id).collect()
        }
        None => alloc::vec![row.namespace],
    };
    let (mut left, mut more) = (looks, found.len() > limit);
    for namespace in namespaces {
        for phases in [&[Phase::Claimed], &[Phase::InDoubt]] {
            let filter = IntentFilter { phases, limit: left, ..IntentFilter::default() };
            let page = intents(ledger, namespace, filter)?;
            left = left.saturating_sub(page.heads.len());
            more |= page.next.is_some() || left == 0;
            for head in page.heads {
                let Some(one) = still_runs(ledger, row, namespace, &head)? else { continue };
                if found.contains(&one) {
                    continue;
                }
                if found.len() >= limit {
                    found.truncate(limit);
                    return Ok((found, true));
                }
                found.push(one);
            }
        }
    }
    found.truncate(limit);
    Ok((found, more))
}

/// The newest order of an intent, if something of it may still happen under a freeze.
fn still_runs(
    ledger: &(impl Read + ?Sized),
    row: &FreezeRow,
    namespace: NamespaceId,
    head: &Head,
) -> Result<Option<Running>, Fault> {
    if !matches!(head.phase, Phase::Claimed | Phase::InDoubt) {
        return Ok(None);
    }
    let Some(execution) = head.execution else { return Ok(None) };
    let Some(order) = state::order(ledger, namespace, execution)? else { return Ok(None) };
    let one = Running { execution, intent: head.id };
    // A claim of the executor's that it has not begun to carry out is given back. An earlier
    // attempt that is in doubt may be in flight all the same.
    let runs = head.phase == Phase::InDoubt
        || order.follows_a_doubt()
        || order.executor.is_none()
        || row.running.contains(&one);
    let counts = runs && !order.waits() && freeze::covers(ledger, row, namespace, head)?;
    Ok(counts.then_some(one))
}
