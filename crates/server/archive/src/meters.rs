//! The metrics of the archive.

use telemetry::{Counter, Gauge};

pub(crate) struct Meters {
    pub(crate) failing: Gauge,
    pub(crate) intents: Gauge,
    pub(crate) seals: Counter,
    pub(crate) moves: Counter,
    pub(crate) rewrites: Counter,
    pub(crate) recalls: Counter,
    pub(crate) exports: Counter,
    pub(crate) deletions: Counter,
    pub(crate) fetches: Counter,
}

impl Default for Meters {
    fn default() -> Self {
        let counter = |operation| telemetry::ARCHIVE_OPERATIONS.counter(&[operation]);
        Self {
            failing: telemetry::ARCHIVE_FAILING.gauge(&[]),
            intents: telemetry::ARCHIVED_INTENTS.gauge(&[]),
            seals: counter("seal"),
            moves: counter("move"),
            rewrites: counter("rewrite"),
            recalls: counter("recall"),
            exports: counter("export"),
            deletions: counter("delete"),
            fetches: counter("fetch"),
        }
    }
}
