//! Brings the files of a node in line with its rows: it finishes a change of the storage keys, and
//! erases redacted data from the log, the table files and the snapshots.
//!
//! Promise: an erasure begins at most [`crate::Config::erasure_delay`] after a redaction, on every
//! node for itself. It needs no leader, and adds nothing to the log.

use std::sync::Arc;
use std::time::Duration;

use store::StoreError;
use store::log::{KeyChange, LogStore};
use store::state::{StateStore, Unerased};
use tokio::time::{Instant, sleep};

use crate::raft::codec;
use crate::raft::types::Payload;
use crate::shared::Core;
use crate::snapshots::compaction::compact_if_due;

/// The polling interval.
const INTERVAL: Duration = Duration::from_millis(500);

/// The delay after an erasure has failed.
const RETRY_AFTER: Duration = Duration::from_secs(60);

/// A node rests for this many times as long as a compaction took.
const COMPACTION_REST_FACTOR: u32 = 4;

/// How many log entries are examined in one step. A node that stops waits for the step to end.
const ENTRIES_PER_STEP: u64 = 64;

/// Runs until it is aborted, or the state cannot be rewritten, which stops the node.
pub(crate) async fn run(core: Arc<Core>) {
    let mut next_compaction = Instant::now();
    loop {
        sleep(INTERVAL).await;
        if let Err(error) = rewrite(&core).await {
            tracing::error!(%error, "cannot encrypt the state with its new key, stopping");
            return core.fail(error.to_string());
        }
        // Compactions run in this task, so that none overlaps an erasure.
        if Instant::now() >= next_compaction && core.is_in_service() {
            let (began, reserve) = (Instant::now(), core.disk.reserve());
            let pause = blocking(&core.state, move |state| compact_if_due(state, reserve)).await;
            next_compaction = Instant::now() + pause.max(began.elapsed() * COMPACTION_REST_FACTOR);
        }
        let Some(unerased) = core.state.unerased() else { continue };
        if !unerased.is_urgent && age(&core, unerased) < core.config.erasure_delay {
            continue;
        }
        // The files of a node that is out of service are evidence.
        if !core.is_in_service() {
            continue;
        }
        let began = Instant::now();
        tracing::info!("erasing redacted data and old keys from the files of this node");
        match erase(&core, unerased).await {
            Ok(()) => tracing::info!(seconds = began.elapsed().as_secs(), "erasure complete"),
            Err(error) => {
                tracing::warn!(%error, "the erasure failed; it begins again in a minute");
                sleep(RETRY_AFTER).await;
            }
        }
    }
}

/// For how long data has waited for its erasure.
pub(crate) fn age(core: &Core, unerased: Unerased) -> Duration {
    Duration::from_millis(core.now().since_ms(unerased.since))
}

/// Takes the steps of a rewrite, and rests for as long as each took, so that commands have the
/// state to themselves for at least half of the time.
async fn rewrite(core: &Core) -> Result<(), StoreError> {
    while core.state.is_rewriting() && core.is_in_service() {
        // Rewritten rows take space until the old files are erased.
        if !core.disk.has_room() {
            return Ok(());
        }
        let began = Instant::now();
        if !blocking(&core.state, StateStore::rewrite_some).await? {
            break;
        }
        sleep(began.elapsed().max(Duration::from_millis(1))).await;
    }
    Ok(())
}

async fn erase(core: &Core, unerased: Unerased) -> Result<(), StoreError> {
    let change = core.log.change_key();
    let reserve = core.disk.reserve();
    let applied = blocking(&core.state, move |state| state.erase_from_tables(reserve)).await?;
    // Entries that are not committed yet can keep an older key alive. Only a rotation waits for
    // them, because a node without a majority must still erase.
    let rotation = change.filter(|_| unerased.is_urgent);
    let applied = applied.unwrap_or(0);
    let last = if unerased.is_urgent { applied } else { last_to_erase(core, applied).await };
    purge(core, last, rotation).await;
    blocking(&core.log, move |log| log.erase_purged(change)).await?;
    let _none_is_uploaded = core.backup.uploading_base.lock().await;
    let _none_arrives = core.receiving.lock().await;
    blocking(&core.state, StateStore::finish_erasure).await
}

/// The last applied entry that may contain erased text. Later entries stay in the log, so that a
/// follower which lacks only those needs no snapshot.
async fn last_to_erase(core: &Core, applied: u64) -> u64 {
    let mut last = applied;
    while last > 0 {
        let (before, log) = (last.saturating_sub(ENTRIES_PER_STEP), core.log.clone());
        let step = move |state: &StateStore| {
            (before + 1..=last).rfind(|index| !can_stay(&log, state, *index))
        };
        if let Some(index) = blocking(&core.state, step).await {
            return index;
        }
        last = before;
    }
    0
}

/// An entry that is purged already, or cannot be read, cannot stay.
fn can_stay(log: &LogStore, state: &StateStore, index: u64) -> bool {
    let entries = log.read(index..index + 1, usize::MAX).unwrap_or_default();
    let Some((_, bytes)) = entries.first() else { return false };
    match codec::decode_entry(index, bytes).map(|entry| entry.payload) {
        Ok(Payload::Blank | Payload::Membership(_)) => true,
        Ok(Payload::Normal(batch)) => {
            let is_free =
                state.with_view(|view, _| ledger::decide::is_free_of_erased_text(view, &batch.0));
            matches!(is_free, Ok(Ok(true)))
        }
        Err(_) => false,
    }
}

/// Has Raft purge the log up to an index, and all entries from before a change of the key.
async fn purge(core: &Core, index: u64, change: Option<KeyChange>) {
    let has_old_key = || change.is_some_and(|change| core.log.has_entries_before(change));
    let last = change.map_or(index, |change| index.max(change.next_index.saturating_sub(1)));
    core.wait_for_upload(last).await;
    while core.log.purged() < Some(index) || has_old_key() {
        let (applied, snapshot) = core.applied_and_snapshot();
        // These fail only if Raft has stopped, and then this task is aborted.
        if snapshot < last.min(applied) {
            _ = core.raft.trigger().snapshot().await;
        } else if !core.peers.tallies.is_sending() {
            // A node that receives a snapshot needs the entries after it.
            _ = core.raft.trigger().purge_log(last).await;
        }
        sleep(INTERVAL).await;
    }
}

/// Works on a store in another thread. A node that stops waits until the store is released.
async fn blocking<S: Send + Sync + 'static, T: Send + 'static>(
    store: &Arc<S>,
    work: impl FnOnce(&S) -> T + Send + 'static,
) -> T {
    let store = store.clone();
    match platform::blocking(move || work(&store)).await {
        Ok(done) => done,
        // The runtime is shutting down.
        Err(error) if error.is_cancelled() => std::future::pending().await,
        Err(error) => std::panic::resume_unwind(error.into_panic()),
    }
}
