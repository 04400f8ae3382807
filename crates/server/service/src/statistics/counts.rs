//! The categories of statistics, and their counters.

use types::limits::STATISTICS_EXAMPLES_MAX;
use types::{IntentId, Outcome};

/// The upper bounds of the ranges of times to decide, in seconds.
const RANGES_SECONDS: [u64; 6] = [60, 5 * 60, 15 * 60, 60 * 60, 4 * 60 * 60, 24 * 60 * 60];

/// The first decision of policy about a request.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Decision {
    Allowed,
    Standing,
    Held,
    Blocked,
    Duplicate,
}

/// How the first review of a held intent ended.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Review {
    Approved,
    Revised,
    Confirmed,
    Rejected,
    Expired,
    Cancelled,
    Waiting,
}

impl Decision {
    pub(super) fn count_in(self, counts: &mut api::DecisionCounts) {
        *match self {
            Self::Allowed => &mut counts.allowed,
            Self::Standing => &mut counts.standing,
            Self::Held => &mut counts.held,
            Self::Blocked => &mut counts.blocked,
            Self::Duplicate => &mut counts.duplicates,
        } += 1;
    }
}

impl Review {
    pub(super) fn count_in(self, counts: &mut api::ReviewCounts) {
        *match self {
            Self::Approved => &mut counts.approved,
            Self::Revised => &mut counts.revised,
            Self::Confirmed => counts.confirmed.get_or_insert(0),
            Self::Rejected => &mut counts.rejected,
            Self::Expired => &mut counts.expired,
            Self::Cancelled => &mut counts.cancelled,
            Self::Waiting => &mut counts.waiting,
        } += 1;
    }

    pub(super) fn is_by_people(self) -> bool {
        matches!(self, Self::Approved | Self::Revised | Self::Confirmed | Self::Rejected)
    }
}

/// Counts an intent for which a shadow gate had this outcome, and the enforced rules this decision.
pub(super) fn count_shadow(
    counts: &mut api::ShadowCounts,
    intent: IntentId,
    outcome: Outcome,
    enforced: Decision,
) {
    match outcome {
        Outcome::Allow => return,
        Outcome::Hold => counts.held += 1,
        Outcome::Duplicate => counts.duplicates += 1,
        Outcome::Block => counts.blocked += 1,
    }
    counts.allowed += u64::from(matches!(enforced, Decision::Allowed | Decision::Standing));
    add_example(&mut counts.examples, intent);
}

pub(super) fn add_example(examples: &mut Vec<String>, intent: IntentId) {
    if examples.len() < STATISTICS_EXAMPLES_MAX {
        examples.push(intent.to_string());
    }
}

pub(super) fn requests(counts: &api::DecisionCounts) -> u64 {
    counts.allowed + counts.standing + counts.held + counts.blocked + counts.duplicates
}

/// Summarizes times to decide. A percentile is always one of the times (the nearest rank).
pub(super) fn decision_times(mut times_ms: Vec<u64>) -> api::DecisionTimes {
    times_ms.sort_unstable();
    let count = times_ms.len();
    let percentile = |percent: usize| {
        (count * percent).div_ceil(100).checked_sub(1).map(|index| times_ms[index])
    };
    let mut counted = 0;
    let ranges = RANGES_SECONDS.map(Some).into_iter().chain([None]).map(|under_seconds| {
        let is_under = |ms: &u64| under_seconds.is_none_or(|seconds| *ms < seconds * 1_000);
        let before = std::mem::replace(&mut counted, times_ms.partition_point(is_under));
        api::DecisionTimeRange { under_seconds, count: counted - before }
    });
    let histogram = ranges.collect();
    api::DecisionTimes { count, median_ms: percentile(50), p90_ms: percentile(90), histogram }
}
