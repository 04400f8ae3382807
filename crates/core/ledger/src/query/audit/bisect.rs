//! Binary search over numbered rows.

use core::ops::Range;

use crate::forms::Fault;

/// The first number of a range for which `is_before` is false, or the range's end.
pub(crate) fn bisect(
    Range { mut start, mut end }: Range<u64>,
    is_before: impl Fn(u64) -> Result<bool, Fault>,
) -> Result<u64, Fault> {
    while start < end {
        let middle = start.midpoint(end);
        if is_before(middle)? {
            start = middle.saturating_add(1);
        } else {
            end = middle;
        }
    }
    Ok(start)
}
