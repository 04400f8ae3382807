//! Which writes a script has made after one of its requests was answered with an error.
//!
//! Pure. Such a write may take back an earlier one, whose stored answer would then mislead the next
//! start. An error counts until the script sends the same request again.

use std::collections::HashMap;
use std::ops::Range;

use calls::Phase;
use types::Digest;

/// A write of the journal. Times are Unix milliseconds.
pub(super) struct PastWrite {
    pub(super) identity: Digest,
    pub(super) phase: Phase,
    /// Whether it has had an effect, or may have.
    pub(super) has_effect: bool,
    pub(super) is_reviewed: bool,
    pub(super) created_ms: i64,
    pub(super) changed_ms: i64,
}

/// The errors that count, besides rejections and blocks.
#[derive(Clone, Copy)]
pub(super) struct Errors {
    /// When the start that is examined began.
    pub(super) since_ms: i64,
    /// Whether its holds reached the script.
    pub(super) holds: bool,
    /// Whether failed writes count.
    pub(super) failures: bool,
}

impl Errors {
    pub(super) const ALL: Self = Self { since_ms: 0, holds: true, failures: true };
}

/// The positions of the writes that followed an error.
pub(super) fn after_errors(journal: &[PastWrite], errors: Errors) -> Vec<usize> {
    let (mut found, mut periods) = (Vec::new(), HashMap::<Digest, Range<i64>>::new());
    for (at, write) in journal.iter().enumerate() {
        periods.remove(&write.identity);
        if write.has_effect && write.created_ms >= errors.since_ms {
            if periods.values().any(|period| period.contains(&write.created_ms)) {
                found.push(at);
            } else {
                periods.retain(|_, period| period.end > write.created_ms);
            }
        }
        if let Some(period) = period_of_error(write, journal.get(at + 1), errors) {
            periods.insert(write.identity, period);
        }
    }
    found
}

/// The time in which the script may have acted on an error for this write.
fn period_of_error(
    write: &PastWrite,
    next: Option<&PastWrite>,
    errors: Errors,
) -> Option<Range<i64>> {
    let (always, afterwards) = (0..i64::MAX, write.changed_ms..i64::MAX);
    let is_earlier = write.changed_ms < errors.since_ms;
    match write.phase {
        Phase::Held | Phase::Allowed => errors.holds.then_some(always),
        // A start gets an earlier failure again only if the script had gone on after it.
        Phase::Failed if errors.failures => {
            let was_passed = next.is_some_and(|next| next.created_ms < errors.since_ms);
            (!is_earlier || was_passed).then_some(afterwards)
        }
        _ if is_earlier => None,
        Phase::Expired | Phase::Cancelled | Phase::Rejected if errors.holds => Some(always),
        Phase::Rejected | Phase::Blocked => Some(afterwards),
        // The gate or a later request has carried it out, perhaps long after the script went on.
        _ => (errors.holds && write.is_reviewed).then_some(0..write.changed_ms),
    }
}

#[cfg(test)]
mod tests {
    use calls::Phase::{Blocked, Expired, Failed, Held, Rejected, Succeeded};

    use super::*;

    #[test]
    #[rustfmt::skip]
    fn writes_count_from_an_error_until_its_request_is_repeated() {
        let job = Errors { holds: false, ..Errors::ALL };
        let plain = Errors { failures: false, ..Errors::ALL };
        let second_start = Errors { since_ms: 10, ..job };
        // Each write has its content, its phase, and the times of its submit and its last change.
        let cases: [(&[_], _, &[usize]); 12] = [
            (&[("a", Held, 1, 1), ("b", Succeeded, 2, 2)],      plain, &[1]),
            (&[("a", Held, 1, 1), ("b", Succeeded, 2, 2)],      job,   &[]),
            (&[("a", Expired, 1, 9), ("b", Succeeded, 2, 2)],   plain, &[1]),
            (&[("a", Succeeded, 1, 9), ("b", Succeeded, 2, 2)], plain, &[1]),
            (&[("a", Succeeded, 1, 2), ("b", Succeeded, 2, 2)], plain, &[]),
            (&[("a", Failed, 1, 1), ("b", Succeeded, 2, 2)],    plain, &[]),
            (&[("a", Blocked, 1, 1), ("b", Failed, 2, 2)],      job,   &[]),
            (&[("a", Rejected, 1, 3), ("b", Succeeded, 2, 2), ("c", Succeeded, 4, 4)], job, &[2]),
            (&[("a", Failed, 1, 1), ("a", Succeeded, 2, 2), ("b", Succeeded, 3, 3)], job, &[]),
            (&[("a", Rejected, 1, 2), ("b", Succeeded, 11, 11)], second_start, &[]),
            (&[("a", Failed, 1, 2), ("b", Succeeded, 11, 11)],   second_start, &[]),
            (&[("a", Failed, 1, 1), ("b", Succeeded, 2, 2), ("c", Succeeded, 11, 11)],
             second_start, &[2]),
        ];
        for (writes, errors, expected) in cases {
            let past = |&(content, phase, created_ms, changed_ms): &(&str, _, _, _)| PastWrite {
                identity: Digest::of(content.as_bytes()),
                phase,
                has_effect: phase == Succeeded,
                is_reviewed: true,
                created_ms,
                changed_ms,
            };
            let journal: Vec<_> = writes.iter().map(past).collect();
            assert_eq!(after_errors(&journal, errors), expected, "{writes:?}");
        }
    }
}
