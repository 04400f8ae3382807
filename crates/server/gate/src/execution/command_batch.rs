//! The executor's commands that wait to share a log entry, and the slots that it has left.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;
use std::time::Duration;

use ledger::forms::Envelope;
use ledger::query::Serving;
use parking_lot::Mutex;
use tokio::sync::{Notify, oneshot};
use tokio::time::Instant;
use types::{IntentId, LogIndex, NamespaceId};

use crate::people::caller::Queued;

/// How long a success waits for the entry of the next submit.
const REPORT_WAIT_MAX: Duration = Duration::from_millis(10);
/// The number of early claims from which the rate of submits is estimated.
const CLAIMS_REMEMBERED: u32 = 8;

#[derive(Default)]
pub(crate) struct CommandBatch {
    /// `None` without a collector.
    pub(super) open: Mutex<Option<OpenBatch>>,
    pub(super) added: Notify,
    pub(super) unanswered: AtomicUsize,
}

#[derive(Default)]
pub(super) struct OpenBatch {
    /// At most one for each task of the executor.
    pub(super) collected: Vec<Collected>,
    pub(super) free: Vec<FreeSlots>,
    /// Those that the executor has not taken yet.
    pub(super) early_claims: Vec<EarlyClaim>,
    /// When the newest early claims were made, oldest first.
    claimed_at: VecDeque<Instant>,
}

pub(super) struct Collected {
    pub(super) envelope: Envelope,
    pub(super) bytes: Vec<u8>,
    pub(super) queued: oneshot::Sender<Queued>,
    /// For the success of an intent: until when it waits for the entry of another command.
    pub(super) waits: Option<(IntentId, Instant)>,
}

/// The calls that the executor could start for a destination now.
#[derive(Debug)]
pub struct FreeSlots {
    /// The executor's epoch.
    pub epoch: LogIndex,
    /// The destination's namespace.
    pub namespace: NamespaceId,
    /// Its name.
    pub destination: Arc<str>,
    /// The number of calls.
    pub count: usize,
}

/// A claim that was sent together with its submit, and has taken a free slot.
pub struct EarlyClaim {
    /// The intent's namespace.
    pub namespace: NamespaceId,
    /// The submitted intent.
    pub intent: IntentId,
    /// The destination whose slot it has.
    pub destination: Serving,
    pub(super) queued: Queued,
}

impl CommandBatch {
    /// Ends the wait of an intent's report, because a caller wants to know the outcome.
    pub(crate) fn hurry(&self, intent: IntentId) {
        for command in self.open.lock().iter_mut().flat_map(|open| &mut open.collected) {
            if command.waits.take_if(|(waiting, _)| *waiting == intent).is_some() {
                self.added.notify_one();
            }
        }
    }
}

impl OpenBatch {
    pub(super) fn add_early_claim(&mut self, claim: EarlyClaim) {
        self.early_claims.push(claim);
        self.note_claim(Instant::now());
    }

    fn note_claim(&mut self, now: Instant) {
        if self.claimed_at.len() == CLAIMS_REMEMBERED as usize {
            self.claimed_at.pop_front();
        }
        self.claimed_at.push_back(now);
    }

    /// The end of a report's wait, if submits are so frequent that one is expected by then.
    pub(super) fn next_submit_by(&self, now: Instant) -> Option<Instant> {
        let oldest = self.claimed_at.iter().nth_back(CLAIMS_REMEMBERED as usize - 1)?;
        (now - *oldest < REPORT_WAIT_MAX * CLAIMS_REMEMBERED).then(|| now + REPORT_WAIT_MAX)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_report_waits_only_while_submits_are_frequent() {
        // The number of submits, the milliseconds between them, and whether a report waits.
        for (submits, gap_ms, waits) in
            [(8, 7, true), (50, 9, true), (7, 1, false), (50, 11, false)]
        {
            let (mut open, mut now) = (OpenBatch::default(), Instant::now());
            for _ in 0..submits {
                open.note_claim(now);
                now += Duration::from_millis(gap_ms);
            }
            let expected = waits.then(|| now + REPORT_WAIT_MAX);
            assert_eq!(open.next_submit_by(now), expected, "{submits} submits, {gap_ms} ms apart");
        }
    }
}
