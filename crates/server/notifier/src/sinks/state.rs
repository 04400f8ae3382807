//! The state of one sink as the leader knows it: what it is sent next, when, and what of that is
//! not stored in the ledger yet.
//!
//! Pure: times are parameters. Invariant: nothing is sent further ahead of the cursor than a
//! checker of the stream remembers, so that every repeat can be recognised.

use std::time::Duration;

use ledger::forms::audit::{ReportSink, SinkRow};
use tokio::time::Instant;
use types::LogIndex;
use types::limits::{SINK_AHEAD_MAX, SINK_CURSOR_MS, SINK_LEAVES_MAX, SINK_PAUSE_MS_MAX};

/// The first back-off after a fault, in milliseconds; each is twice as long as the one before.
const PAUSE_MS: u64 = 500;

/// The longest `Retry-After` that is followed.
const ASKED_MAX: Duration = Duration::from_secs(600);

/// One sink.
#[derive(Debug)]
pub(super) struct SinkState {
    /// As the ledger has it.
    row: SinkRow,
    /// The first leaf that it has not accepted.
    next: u64,
    /// Why the last part failed.
    fault: Option<String>,
    /// Consecutive failures.
    faults: u32,
    /// Leaves of the next part at most. Fewer after each fault: a sink that rejects long requests,
    /// or is too slow for them, still makes progress.
    leaves: u64,
    not_before: Instant,
    /// Since when it waits for its turn.
    pub(super) waits_since: Instant,
    /// A part is being sent.
    pub(super) is_sent_to: bool,
    /// Its cursor is being stored.
    is_reported: bool,
    report_not_before: Instant,
}

impl SinkState {
    pub(super) fn new(row: SinkRow, now: Instant) -> Self {
        Self {
            next: row.next,
            fault: row.fault.clone(),
            faults: 0,
            leaves: SINK_LEAVES_MAX,
            not_before: now,
            waits_since: now,
            is_sent_to: false,
            is_reported: false,
            report_not_before: now,
            row,
        }
    }

    /// The ledger has this row now, and its document may have changed: it is retried at once.
    /// Another node may have led since it was last read, and sent more.
    pub(super) fn renew(&mut self, row: SinkRow, other_led: bool, now: Instant) {
        if row.since != self.row.since {
            // The running part belongs to the previous one.
            *self = Self::new(row, now);
            return;
        }
        self.next = self.next.max(row.next);
        if other_led {
            self.fault.clone_from(&row.fault);
        }
        self.row = row;
        self.not_before = now;
    }

    /// Which sink of its name this is.
    pub(super) fn since(&self) -> LogIndex {
        self.row.since
    }

    /// The last part failed.
    pub(super) fn is_failing(&self) -> bool {
        self.faults > 0
    }

    /// Leaves that it is to be sent now, the last one excluded, when so many are signed.
    pub(super) fn wants(&self, signed: u64, now: Instant) -> Option<(u64, u64)> {
        let ahead = self.row.next.saturating_add(SINK_AHEAD_MAX);
        let to = signed.min(ahead).min(self.next.saturating_add(self.leaves));
        (!self.is_sent_to && now >= self.not_before && self.next < to).then_some((self.next, to))
    }

    /// It has accepted all leaves before this one. True if it had failed before.
    pub(super) fn took(&mut self, next: u64, now: Instant) -> bool {
        self.is_sent_to = false;
        self.waits_since = now;
        self.next = self.next.max(next);
        self.leaves = (self.leaves + self.leaves / 8 + 1).min(SINK_LEAVES_MAX);
        self.faults = 0;
        self.fault.take().is_some()
    }

    /// It failed; `drawn` is the jitter of the back-off, and the sink may ask for a longer one.
    /// True if that is new.
    pub(super) fn failed(
        &mut self,
        why: String,
        (drawn, asked): (u8, Option<Duration>),
        now: Instant,
    ) -> bool {
        self.is_sent_to = false;
        self.waits_since = now;
        let asked = asked.unwrap_or_default().min(ASKED_MAX);
        self.not_before = now + pause(self.faults, drawn).max(asked);
        self.leaves = (self.leaves / 2).max(1);
        self.faults = self.faults.saturating_add(1);
        let is_news = self.fault.as_ref() != Some(&why);
        self.fault = Some(why);
        is_news
    }

    /// What is to be stored now for the sink of this name.
    pub(super) fn report(&mut self, name: &str, now: Instant) -> Option<ReportSink> {
        let is_news = self.next > self.row.next || self.fault != self.row.fault;
        if !is_news || self.is_reported || now < self.report_not_before {
            return None;
        }
        self.is_reported = true;
        self.report_not_before = now + Duration::from_millis(SINK_CURSOR_MS);
        let (sink, fault) = (name.to_owned(), self.fault.clone());
        Some(ReportSink { sink, since: self.row.since, next: self.next, fault })
    }

    /// This was stored, or that is unknown.
    pub(super) fn reported(&mut self, heard: Option<ReportSink>) {
        self.is_reported = false;
        // A report of the previous sink does not apply to this one.
        if let Some(heard) = heard.filter(|heard| heard.since == self.row.since) {
            self.row.next = self.row.next.max(heard.next);
            self.row.fault = heard.fault;
        }
    }
}

/// Exponential back-off with jitter, between half of the delay and all of it.
fn pause(faults: u32, drawn: u8) -> Duration {
    let delay = backoff::exponential(Duration::from_millis(PAUSE_MS), faults);
    backoff::with_jitter(delay.min(Duration::from_millis(SINK_PAUSE_MS_MAX)), drawn)
}

#[cfg(test)]
mod tests {
    use types::LogTime;

    use super::*;

    fn row(since: u64, next: u64) -> SinkRow {
        SinkRow { since: LogIndex(since), next, at: LogTime(0), fault: None }
    }

    #[test]
    fn leaves_go_out_in_order_and_never_too_far_ahead_of_the_cursor() {
        let now = Instant::now();
        let mut sink = SinkState::new(row(1, 10), now);
        assert_eq!(sink.wants(10, now), None, "it has all that is signed");
        assert_eq!(sink.wants(12, now), Some((10, 12)));
        sink.is_sent_to = true;
        assert_eq!(sink.wants(12, now), None, "one part at a time");
        sink.is_sent_to = false;
        let mut parts = 0;
        while let Some((from, to)) = sink.wants(u64::MAX, now) {
            assert_eq!(from, sink.next);
            sink.took(to, now);
            parts += 1;
        }
        assert_eq!(parts, SINK_AHEAD_MAX / SINK_LEAVES_MAX);
        let report = sink.report("siem", now).unwrap();
        assert_eq!((report.next, report.fault.as_ref()), (10 + SINK_AHEAD_MAX, None));
        assert_eq!(sink.report("siem", now), None, "one report at a time");
        sink.reported(Some(report));
        assert!(sink.wants(u64::MAX, now).is_some());
    }

    #[test]
    fn a_cursor_moves_once_a_second_and_only_for_news() {
        let (now, second) = (Instant::now(), Duration::from_millis(SINK_CURSOR_MS));
        let mut sink = SinkState::new(row(1, 0), now);
        assert_eq!(sink.report("a", now), None);
        sink.took(5, now);
        let first = sink.report("a", now).unwrap();
        sink.reported(Some(first));
        sink.took(6, now);
        assert_eq!(sink.report("a", now), None);
        // It is unknown whether it was stored: it is reported again.
        assert_eq!(sink.report("a", now + second).map(|report| report.next), Some(6));
        sink.reported(None);
        assert_eq!(sink.report("a", now + second * 2).map(|report| report.next), Some(6));
    }

    #[test]
    fn a_sink_that_fails_backs_off_for_longer_each_time_and_never_for_ever() {
        let now = Instant::now();
        let mut sink = SinkState::new(row(1, 0), now);
        let mut pauses = Vec::new();
        for attempt in 0..8 {
            let is_news = sink.failed("down".into(), (u8::MAX, None), now);
            assert_eq!(is_news, attempt == 0);
            pauses.push(sink.not_before.duration_since(now).as_millis());
        }
        assert_eq!(pauses, [500, 1_000, 2_000, 4_000, 8_000, 16_000, 30_000, 30_000]);
        assert_eq!(pause(0, 0), Duration::from_millis(250));
        assert_eq!(sink.wants(9, now), None);
        assert_eq!(sink.report("a", now).unwrap().fault.as_deref(), Some("down"));
        sink.renew(row(1, 0), false, now);
        assert_eq!(sink.fault.as_deref(), Some("down"), "the ledger has not stored it yet");
        assert_eq!(sink.wants(9, now), Some((0, 2)), "a new document is tried at once");
        assert!(sink.took(2, now) && !sink.is_failing());
        sink.renew(row(7, 0), false, now);
        assert_eq!(sink.wants(9, now), Some((0, 9)), "a new sink has its own cursor");
    }

    #[test]
    fn a_retry_after_is_heeded_up_to_a_limit() {
        let (now, minute) = (Instant::now(), Duration::from_secs(60));
        for (asked, heeded) in [(minute, minute), (minute * 10_000, ASKED_MAX)] {
            let mut sink = SinkState::new(row(1, 0), now);
            sink.failed("the receiver answered 503".into(), (0, Some(asked)), now);
            assert_eq!(sink.wants(9, now + heeded - Duration::from_millis(1)), None);
            assert!(sink.wants(9, now + heeded).is_some());
        }
    }

    #[test]
    fn who_takes_only_short_requests_gets_the_whole_log() {
        let (now, whole) = (Instant::now(), 10 * SINK_LEAVES_MAX);
        let (mut sink, mut attempts) = (SinkState::new(row(1, 0), now), 0);
        while let Some((from, to)) = sink.wants(whole, now + Duration::from_secs(3_600)) {
            attempts += 1;
            if to - from > 100 {
                sink.failed("the receiver answered 413".into(), (0, None), now);
            } else {
                sink.took(to, now);
            }
        }
        assert_eq!(sink.next, whole);
        assert!(attempts < 100, "{attempts}");
    }

    #[test]
    fn what_another_leader_got_on_with_has_no_fault_any_more() {
        let now = Instant::now();
        let mut sink = SinkState::new(row(1, 0), now);
        sink.failed("down".into(), (0, None), now);
        sink.renew(row(1, 20), true, now);
        assert_eq!(sink.report("a", now), None);
    }
}
