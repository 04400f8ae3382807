//! Look-ups and scans in rows that are sorted by key, as those of bundles and audit segments are.

use core::ops::ControlFlow;

use crate::forms::archive::Row;
use crate::query::read::{Direction, Visit};

pub(crate) fn find<'r>(rows: &'r [Row], key: &[u8]) -> Option<&'r [u8]> {
    let at = rows.binary_search_by(|(stored, _)| stored.as_slice().cmp(key)).ok()?;
    Some(rows[at].1.as_slice())
}

/// The rows with `from <= key < to`.
pub(crate) fn between<'r>(rows: &'r [Row], from: &[u8], to: &[u8]) -> &'r [Row] {
    let rows = &rows[rows.partition_point(|(key, _)| key.as_slice() < from)..];
    &rows[..rows.partition_point(|(key, _)| key.as_slice() < to)]
}

pub(crate) fn visit_all(
    rows: &[Row],
    direction: Direction,
    visit: &mut Visit<'_>,
) -> ControlFlow<()> {
    let visit_row = |(key, value): &Row| visit(key.as_slice(), value.as_slice());
    match direction {
        Direction::Ascending => rows.iter().try_for_each(visit_row),
        Direction::Descending => rows.iter().rev().try_for_each(visit_row),
    }
}
