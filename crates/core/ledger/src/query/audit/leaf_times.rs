//! Finds a time in the audit log, whose leaves are in the order of time.

use types::LogTime;
use types::codec::decode;

use crate::forms::audit::Leaf;
use crate::forms::{Fault, missing, table};
use crate::query::archive::catalog;
use crate::query::audit::bisect::bisect;
use crate::query::read::{Direction, Read, live};
use crate::query::state::{go_on, row, tree_size};

/// The position after the last leaf that is older than a time. Without the archive, only live
/// leaves count.
pub fn first_leaf_since(ledger: &(impl Read + ?Sized), time: LogTime) -> Result<u64, Fault> {
    let is_older = |ledger: &dyn Read, leaf: u64| -> Result<bool, Fault> {
        Ok(next_time(ledger, leaf)?.is_some_and(|found| found < time))
    };
    let among_live = bisect(0..tree_size(ledger)?, |leaf| is_older(live(&ledger), leaf))?;
    let sealed_to = ledger.archived().map_or(Ok(0), |archived| archived.sealed_to())?;
    if among_live >= sealed_to {
        return Ok(among_live);
    }
    let start = first_segment_since(&ledger, time)?;
    let Some(segment) = catalog::audit_segment(ledger, start)? else { return Ok(start) };
    bisect(start..segment.end, |leaf| is_older(&ledger, leaf))
}

/// The end of the audit segments that are wholly older than a time. It needs no object.
pub(crate) fn first_segment_since(ledger: &dyn Read, time: LogTime) -> Result<u64, Fault> {
    bisect(0..catalog::state(ledger)?.sealed_to, |leaf| {
        let segment = catalog::audit_segment(ledger, leaf)?;
        Ok(segment.ok_or_else(|| missing("an audit segment"))?.last_time < time)
    })
}

/// The time of a leaf or, if that has moved, of the next live one.
fn next_time(ledger: &dyn Read, leaf: u64) -> Result<Option<LogTime>, Fault> {
    let time = |bytes: &[u8]| decode::<Leaf>(bytes, "audit leaf").map(|leaf| leaf.time);
    let (key, mut next) = (table::leaf(leaf), None);
    if let Some(own) = row(ledger, &key, time)? {
        return Ok(Some(own));
    }
    ledger.scan(&key, &table::leaf(u64::MAX), Direction::Ascending, &mut |_, bytes| {
        next = Some(time(bytes));
        go_on(false)
    })?;
    Ok(next.transpose()?)
}
