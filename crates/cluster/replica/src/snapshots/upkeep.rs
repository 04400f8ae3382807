//! Keeps restarts short and the log bounded: flushes, snapshots, and with them purges. Also checks
//! the free disk space, and empties the state's buffer, which slows down scans.
//!
//! Invariant: a snapshot flushes the state before Raft learns of it, and Raft purges only entries
//! before a snapshot, so nothing leaves the log that is needed after a power failure.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use failpoints::Bug;
use store::StoreError;

use crate::health::strain;
use crate::shared::Core;

/// The polling interval.
const INTERVAL: Duration = Duration::from_millis(500);

/// A state that has been quiet for this many intervals is flushed, so that a stop finds little
/// left to write.
const QUIET_LOOKS: u32 = 4;

/// A state is quiet if fewer bytes are written to it in an interval.
const QUIET_BYTES: u64 = 64 * 1024;

/// Fewer bytes are flushed in no time, and are not worth their files before that.
const QUIET_FLUSH_BYTES_MIN: u64 = 4 * 1024 * 1024;

/// Runs until the node stops, or the disk fails or is full, which stops the node.
pub(crate) async fn run(core: Arc<Core>) {
    let mut stopping = core.stopping.subscribe();
    let (_, snapshot) = core.applied_and_snapshot();
    let mut marks = Marks::new(snapshot);
    let mut quiet = Quiet::default();
    loop {
        tokio::select! {
            _ = stopping.wait_for(|stopping| *stopping) => return,
            () = tokio::time::sleep(INTERVAL) => {}
        }
        let looking = core.clone();
        let look = move || {
            looking.disk.look(&looking.config.data_dir);
            looking.state.store_buffer()
        };
        // A check that panicked leaves the last result.
        let stored = platform::blocking(look).await;
        if core.disk.is_at_end() {
            return strain::stop_without_room(&core).await;
        }
        if let Ok(Err(error)) = stored {
            return fail(&core, &error);
        }
        if (quiet.is_time_to_flush(core.state.unflushed_bytes()) || core.state.needs_flush())
            && let Err(error) = flush(&core).await
        {
            return fail(&core, &error);
        }
        if Bug::PurgeAheadOfState.is_planted() {
            let applied = core.state.applied().unwrap_or_else(|| unreachable!("it has started"));
            _ = core.log.purge_through(applied.index, &applied.applied);
        }
        let bytes = core.log.stats().entry_bytes;
        let (applied, snapshot) = core.applied_and_snapshot();
        let entries_since = applied.saturating_sub(snapshot);
        let purged = core.log.purged().unwrap_or(0);
        let is_due = entries_since >= core.config.snapshot_entries
            || (entries_since > 0 && bytes - marks.last_bytes() >= core.config.snapshot_bytes);
        if is_due {
            marks.push(Mark { index: applied, bytes });
            if core.raft.trigger().snapshot().await.is_err() {
                return;
            }
        }
        // Raft delays a purge while it sends some of the entries, and purges nothing that is not in
        // a snapshot: then it is asked again. A node that receives a snapshot needs the entries
        // after it, or it would need another snapshot when it has installed this one.
        let by_entries = snapshot.saturating_sub(core.config.log_kept_entries);
        let by_bytes = marks.end_of_old(bytes, core.config.log_kept_bytes).unwrap_or(0);
        let index = by_entries.min(core.purge_limit(snapshot)).max(by_bytes);
        if purged < index.min(snapshot)
            && !core.peers.tallies.is_sending()
            && core.raft.trigger().purge_log(index).await.is_err()
        {
            return;
        }
    }
}

/// For how many intervals little was written to the state.
#[derive(Default)]
struct Quiet {
    unflushed_bytes: u64,
    looks: u32,
}

impl Quiet {
    fn is_time_to_flush(&mut self, unflushed_bytes: u64) -> bool {
        let is_quiet = unflushed_bytes.abs_diff(self.unflushed_bytes) < QUIET_BYTES;
        self.looks = if is_quiet { self.looks.saturating_add(1) } else { 0 };
        self.unflushed_bytes = unflushed_bytes;
        self.looks >= QUIET_LOOKS && unflushed_bytes >= QUIET_FLUSH_BYTES_MIN
    }
}

/// The size of the log when a snapshot was requested, in entries and in bytes since the start.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Mark {
    index: u64,
    bytes: u64,
}

/// Marks, the oldest first; always at least one.
struct Marks {
    oldest: Mark,
    later: VecDeque<Mark>,
}

impl Marks {
    /// Of the log from before the start only the end is known.
    fn new(index: u64) -> Self {
        Self { oldest: Mark { index, bytes: 0 }, later: VecDeque::new() }
    }

    fn push(&mut self, mark: Mark) {
        self.later.push_back(mark);
    }

    fn last_bytes(&self) -> u64 {
        self.later.back().unwrap_or(&self.oldest).bytes
    }

    /// The last mark after which at least this many bytes were written, once there is one. Drops
    /// those before it.
    fn end_of_old(&mut self, bytes: u64, kept: u64) -> Option<u64> {
        let old = bytes.checked_sub(kept)?;
        while let Some(mark) = self.later.pop_front_if(|mark| mark.bytes <= old) {
            self.oldest = mark;
        }
        Some(self.oldest.index)
    }
}

fn fail(core: &Core, error: &StoreError) {
    tracing::error!(%error, "cannot write the state, stopping");
    core.fail(error.to_string());
}

async fn flush(core: &Arc<Core>) -> Result<(), StoreError> {
    let state = core.state.clone();
    match platform::blocking(move || state.flush()).await {
        Ok(result) => result,
        Err(error) if error.is_cancelled() => Ok(()),
        // A flush that panicked made nothing durable, so no entry may be purged for it.
        Err(error) => std::panic::resume_unwind(error.into_panic()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn much_is_flushed_once_it_is_quiet_and_little_is_not() {
        let flushes = |mib: &[u64]| {
            let mut quiet = Quiet::default();
            mib.iter().position(|mib| quiet.is_time_to_flush(mib << 20))
        };
        assert_eq!(flushes(&[10, 20, 30, 40, 50, 60]), None);
        assert_eq!(flushes(&[10, 20, 20, 20, 20, 20]), Some(5));
        assert_eq!(flushes(&[3; 20]), None);
    }

    #[test]
    fn what_is_old_ends_at_the_last_mark_with_enough_behind_it() {
        let mut marks = Marks::new(7);
        assert_eq!(marks.end_of_old(99, 100), None);
        assert_eq!(marks.end_of_old(100, 100), Some(7), "what was there before the start goes");
        for (index, bytes) in [(20, 50), (21, 90), (40, 160)] {
            marks.push(Mark { index, bytes });
        }
        assert_eq!(marks.last_bytes(), 160);
        let steps = [(149, 7), (150, 20), (189, 20), (190, 21), (259, 21), (260, 40), (999, 40)];
        for (bytes, expected) in steps {
            assert_eq!(marks.end_of_old(bytes, 100), Some(expected), "{bytes}");
        }
        assert_eq!(marks.last_bytes(), 160);
    }
}
