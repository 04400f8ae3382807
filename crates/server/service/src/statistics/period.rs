//! The statistics of a period: reads the audit log backwards, in slices.
//!
//! Each slice is a long read of its own, so other readers get their turns in between.
//! Promise: if the reading stops early, the answer says so, and is exact for the shorter period.

use std::ops::{ControlFlow, Range};
use std::time::Duration;

use gate::Freshness;
use ledger::forms::Fault;
use ledger::query::{self, LeafScan, Read, archive};
use tokio::time::Instant;
use types::limits::{
    PAGE_LOOKS_MAX, STATISTICS_ENTRIES_MAX, STATISTICS_INTERVALS_MAX, STATISTICS_MS_MAX,
};
use types::{LogTime, NamespaceId};
use yaml_reader::duration::parse_ms;

use crate::access::reader::Visibility;
use crate::audit::log::READ_LOG;
use crate::audit::query::time;
use crate::operation::{Operation, get};
use crate::request::call::{Authed, Call};
use crate::response::answer::{Answer, Answered};
use crate::response::problem::Problem;
use crate::response::times::iso;
use crate::statistics::tally::{KINDS, Period, Tally};

const HOUR_MS: u64 = 60 * 60 * 1_000;
/// The length of the period without `since`.
const PERIOD_MS_DEFAULT: u64 = 24 * HOUR_MS;

pub(crate) fn operations() -> Vec<Operation> {
    vec![
        get("getStatistics", "/v1/statistics", READ_LOG, statistics)
            .summary("Count decisions by time, agent and rule")
            .query(&["since", "interval", "max_entries", "consistency", "min_index"]),
    ]
}

/// A reading in progress.
struct Reading {
    namespace: NamespaceId,
    tally: Tally,
    /// The requested start of the period.
    since: LogTime,
    /// The leaves that are left.
    range: Range<u64>,
    /// How many more leaves may be read before the period is shortened.
    entries_left: u64,
    /// The time of the oldest leaf that was counted.
    oldest: Option<LogTime>,
    /// The start of the period, if it was shortened.
    cut_at: Option<LogTime>,
    /// The start of the live period, if that has shortened it.
    live_since: Option<LogTime>,
}

async fn statistics(call: Authed) -> Answered<api::Statistics> {
    let (namespace, now) = (call.namespace(), call.app.gate.now());
    let (period, entries_left) = (period(&call, now)?, entries_max(&call)?);
    let begun = call.read_live(call.freshness()?, move |state, _, progress| {
        let version = query::policy_head(state, namespace)?.map_or(0, |head| head.version);
        let period = Period { until: now.max(progress.time), ..period };
        let range = query::first_leaf_since(state, period.since)?..query::tree_size(state)?;
        let tally = Tally::new(namespace, period, version);
        let mut reading = Reading {
            namespace,
            tally,
            since: period.since,
            range,
            entries_left,
            oldest: None,
            cut_at: None,
            live_since: None,
        };
        reading.skip_archived(state)?;
        Ok(reading)
    });
    let (mut reading, point) = begun.await?;
    // Leaves never change, so any later view has the same ones, unless they are archived.
    let later = Freshness::including(point.index);
    let deadline = Instant::now() + Duration::from_millis(STATISTICS_MS_MAX);
    while !reading.range.is_empty() {
        if Instant::now() >= deadline {
            reading.entries_left = 0;
        }
        let slice = call.read_live(later, move |state, reader, _| {
            Ok(reading.with_next_slice(state, &reader.viewer(state)?)?)
        });
        reading = slice.await?.0;
    }
    let answer = call.read_live(later, move |state, _, _| {
        let figures = reading.tally.finish(state, reading.cut_at)?;
        Ok(Answer::ok(&api::Statistics { live_since: reading.live_since.map(iso), ..figures }))
    });
    Ok(answer.await?.0.at(point))
}

impl Reading {
    /// Shortens the period to the live one, which can also shrink between slices.
    fn skip_archived(&mut self, state: &dyn Read) -> Result<(), Fault> {
        let since = self.cut_at.unwrap_or(self.since);
        if let Some(start) = archive::state(state)?.live_since.filter(|start| since < *start) {
            self.range.start = query::first_leaf_since(state, start)?.min(self.range.end);
            (self.cut_at, self.live_since) = (Some(start), Some(start));
        }
        Ok(())
    }

    fn with_next_slice(mut self, state: &dyn Read, viewer: &Visibility<'_>) -> Result<Self, Fault> {
        self.skip_archived(state)?;
        if let (0, Some(oldest)) = (self.entries_left, self.oldest) {
            // A period begins at a time, so the other leaves of that millisecond are still read.
            let start = query::first_leaf_since(state, oldest)?;
            if start > self.range.start {
                (self.range.start, self.cut_at) = (start, Some(oldest));
            }
        }
        let limit = match usize::try_from(self.entries_left) {
            Ok(left @ 1..PAGE_LOOKS_MAX) => left,
            _ => PAGE_LOOKS_MAX,
        };
        let range = self.range.clone();
        let scan = LeafScan { namespace: self.namespace, kinds: &KINDS, range, limit };
        let scanned = query::scan_leaves(state, &scan, &mut |leaf| {
            self.oldest = Some(leaf.time);
            if !viewer.sees_leaf(&leaf)? {
                return Ok(ControlFlow::Continue(()));
            }
            self.tally.add(state, leaf)
        })?;
        self.range.end = scanned.end;
        self.entries_left = self.entries_left.saturating_sub(scanned.read);
        Ok(self)
    }
}

fn period(call: &Call, until: LogTime) -> Result<Period, Problem> {
    let usual = LogTime(until.0.saturating_sub(PERIOD_MS_DEFAULT));
    let since = time(call, "since")?.unwrap_or(usual);
    let shortest_ms = until.since_ms(since).div_ceil(STATISTICS_INTERVALS_MAX);
    let interval_ms = match call.query("interval")?.filter(|text| !text.is_empty()) {
        None => shortest_ms.next_multiple_of(HOUR_MS).max(HOUR_MS),
        Some(text) => parse_ms(text).filter(|ms| *ms > 0 && ms % 1_000 == 0).ok_or_else(|| {
            Problem::field("interval", "expected a duration in whole seconds, such as `1h`")
        })?,
    };
    if interval_ms < shortest_ms {
        let message = format!(
            "a period has at most {STATISTICS_INTERVALS_MAX} intervals; use at least `{}s`",
            shortest_ms.div_ceil(1_000)
        );
        return Err(Problem::field("interval", message));
    }
    Ok(Period { since, until, interval_ms })
}

fn entries_max(call: &Call) -> Result<u64, Problem> {
    match call.query_number("max_entries")?.unwrap_or(STATISTICS_ENTRIES_MAX) {
        entries @ 1..=STATISTICS_ENTRIES_MAX => Ok(entries),
        _ => {
            let message = format!("expected a number from 1 to {STATISTICS_ENTRIES_MAX}");
            Err(Problem::field("max_entries", message))
        }
    }
}
