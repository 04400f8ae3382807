//! Range scans, which cost a move far less than a look-up for each row.

use core::ops::RangeInclusive;

use types::NamespaceId;

use crate::forms::Fault;
use crate::forms::archive::first_number;
use crate::forms::table::{self, Table};
use crate::query::read::{Direction, Read};
use crate::query::state::go_on;

/// Numbers that are further apart get separate scans, so that a scan skips few rows.
const GAP_MAX: u64 = 64;

/// Visits the rows whose keys begin with one of these numbers, while `visit` returns true. It gets
/// the number, the key and the value.
pub(crate) fn scan_numbers(
    ledger: &dyn Read,
    namespace: NamespaceId,
    kind: Table,
    numbers: &RangeInclusive<u64>,
    mut visit: impl FnMut(u64, &[u8], &[u8]) -> Result<bool, Fault>,
) -> Result<(), Fault> {
    if numbers.is_empty() {
        return Ok(());
    }
    let from = table::with_u64(namespace, kind, *numbers.start());
    let to = table::end_of(&table::with_u64(namespace, kind, *numbers.end()));
    let mut result = Ok(true);
    ledger.scan(&from, &to, Direction::Ascending, &mut |key, value| {
        result = visit(first_number(key).unwrap_or_default(), key, value);
        go_on(result == Ok(true))
    })?;
    result.map(drop)
}

/// Divides ascending numbers into ranges without large gaps.
pub(crate) fn dense_ranges(numbers: &[u64]) -> impl Iterator<Item = RangeInclusive<u64>> {
    let runs = numbers.chunk_by(|one, next| next.saturating_sub(*one) <= GAP_MAX);
    runs.filter_map(|run| Some(*run.first()?..=*run.last()?))
}
