//! Metrics of look-ups: reads by destination and result, and their duration.
//!
//! Invariant: every read is counted once, also one that is dropped before its end.

use std::collections::HashMap;
use std::sync::Arc;

use gate::LookupRead;
use parking_lot::Mutex;
use telemetry::{Counter, Histogram};
use tokio::time::Instant;
use types::LookupResult;

/// Destinations with series of their own. Series are never removed, so further ones share `OTHER`.
const DESTINATIONS_MAX: usize = 100;
const OTHER: &str = "other";

/// The series of all destinations.
pub(super) struct LookupMeters {
    named: Mutex<HashMap<String, Arc<Series>>>,
    other: Arc<Series>,
}

/// One read in flight.
pub(super) struct Measurement {
    series: Arc<Series>,
    started: Instant,
    is_finished: bool,
}

struct Series {
    found: Counter,
    not_found: Counter,
    failed: Counter,
    cancelled: Counter,
    seconds: Histogram,
}

impl Default for LookupMeters {
    fn default() -> Self {
        Self { named: Mutex::default(), other: Arc::new(Series::new(OTHER)) }
    }
}

impl LookupMeters {
    pub(super) fn start(&self, namespace: &str, destination: &str) -> Measurement {
        let label = match namespace {
            "default" => destination.to_owned(),
            _ => format!("{namespace}/{destination}"),
        };
        let mut named = self.named.lock();
        let series = if named.len() < DESTINATIONS_MAX || named.contains_key(&label) {
            named.entry(label).or_insert_with_key(|label| Arc::new(Series::new(label))).clone()
        } else {
            self.other.clone()
        };
        Measurement { series, started: Instant::now(), is_finished: false }
    }
}

impl Measurement {
    pub(super) fn finish(mut self, result: &LookupRead) {
        let counter = match result {
            LookupRead::Final(LookupResult::Found(_)) => &self.series.found,
            LookupRead::Final(LookupResult::NotFound) => &self.series.not_found,
            LookupRead::Final(LookupResult::Failed(_)) | LookupRead::PassingFault(_) => {
                &self.series.failed
            }
        };
        counter.increment(1);
        self.is_finished = true;
    }
}

impl Drop for Measurement {
    fn drop(&mut self) {
        if !self.is_finished {
            self.series.cancelled.increment(1);
        }
        self.series.seconds.record(self.started.elapsed().as_secs_f64());
    }
}

impl Series {
    fn new(destination: &str) -> Self {
        let reads = |result: &str| {
            telemetry::LOOKUP_READS.named_counter(&[destination.to_owned(), result.to_owned()])
        };
        Self {
            found: reads("found"),
            not_found: reads("not_found"),
            failed: reads("failed"),
            cancelled: reads("cancelled"),
            seconds: telemetry::LOOKUP_READ_SECONDS.named_histogram(&[destination.to_owned()]),
        }
    }
}
