//! Checks that an export covers a period without gaps.
//!
//! The times of leaves never decrease. An export without gaps therefore has every leaf of a period
//! if it also has one from before the period, or starts the log, and one from after the period.

use audit_json::times::iso;
use types::LogTime;

use crate::fault::Fault;

/// A period, and what an export has of it so far.
#[derive(Default)]
pub(crate) struct Coverage {
    since: Option<LogTime>,
    until: Option<LogTime>,
    first: Option<LogTime>,
    last: Option<LogTime>,
    readable: u64,
    /// Hashes have no time. These lie next to a leaf of the period, or between its two neighbours.
    hashes: u64,
    /// The hashes since the last readable leaf.
    recent_hashes: u64,
}

impl Coverage {
    pub(crate) fn new(since: Option<LogTime>, until: Option<LogTime>) -> Result<Self, Fault> {
        if since.zip(until).is_some_and(|(since, until)| since >= until) {
            return Err(Fault::unreadable("--since must be earlier than --until"));
        }
        Ok(Self { since, until, ..Self::default() })
    }

    pub(crate) fn is_requested(&self) -> bool {
        self.since.is_some() || self.until.is_some()
    }

    pub(crate) fn has_start(&self) -> bool {
        self.since.is_some()
    }

    /// Takes the next line of the export: the time of its leaf, or `None` if it is only a hash.
    pub(crate) fn take(&mut self, time: Option<LogTime>) {
        let Some(time) = time else {
            self.recent_hashes += 1;
            return;
        };
        let hashes = std::mem::take(&mut self.recent_hashes);
        if !self.is_before(time) && !self.last.is_some_and(|last| self.is_after(last)) {
            self.hashes += hashes;
        }
        self.readable += u64::from(!self.is_before(time) && !self.is_after(time));
        (self.first, self.last) = (self.first.or(Some(time)), Some(time));
    }

    /// Returns what the export proves about the period, and a warning if it hides leaves of it.
    /// `from` is its first leaf, and `reaches_head` says that it ends with the signed tree.
    pub(crate) fn conclude(
        &self,
        from: u64,
        reaches_head: bool,
    ) -> Result<(String, Option<String>), Fault> {
        let incomplete = |what: String| Err(Fault::Leaf(None, what));
        let (Some(first), Some(last)) = (self.first, self.last) else {
            return incomplete("the export has no leaf that shows a time".into());
        };
        if from > 0 && !self.is_before(first) {
            return incomplete(format!(
                "the export starts at {}, so it does not prove that no earlier leaf belongs to \
                 the period: ask for an export with the same --since",
                iso(first)
            ));
        }
        if !self.is_after(last) && (self.until.is_some() || !reaches_head) {
            return incomplete(format!(
                "the export ends at {}, so it does not prove that no later leaf belongs to the \
                 period: ask for a new export after the gate has recorded a later event",
                iso(last)
            ));
        }
        let hashes = self.hashes + if self.is_after(last) { 0 } else { self.recent_hashes };
        let since = self.since.map_or("the start of the log".into(), iso);
        let until = self.until.map_or_else(|| format!("its last leaf at {}", iso(last)), iso);
        let leaves = self.readable;
        if hashes == 0 {
            return Ok((format!("complete from {since} to {until}: {leaves} leaves"), None));
        }
        let warning = format!(
            "{hashes} leaves that may belong to the period are only hashes. The gate exports \
             other namespaces in this way, but a hash does not prove which namespace it is from"
        );
        let found =
            format!("no gaps from {since} to {until}: {leaves} leaves, and {hashes} hashes");
        Ok((found, Some(warning)))
    }

    /// The same for the files of an archive, which hide no leaves.
    pub(crate) fn conclude_archive(&self, from: u64) -> Result<String, Fault> {
        self.conclude(from, true).map(|(found, _)| found).map_err(|_| {
            let [first, last] = [self.first, self.last].map(Option::unwrap_or_default);
            let side = if from > 0 && !self.is_before(first) { "earlier" } else { "later" };
            let what = format!(
                "the files cover {} to {}, so they do not prove that the period is complete: add \
                 {side} files",
                iso(first),
                iso(last)
            );
            Fault::Leaf(None, what)
        })
    }

    fn is_before(&self, time: LogTime) -> bool {
        self.since.is_some_and(|since| time < since)
    }

    fn is_after(&self, time: LogTime) -> bool {
        self.until.is_some_and(|until| time >= until)
    }
}
