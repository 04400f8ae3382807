//! Fetches the objects of the archive that a read has missed.
//!
//! Invariant: an object that is unavailable fails the read. It never looks like absent rows.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use futures::future::{BoxFuture, try_join_all};
use ledger::forms::archive::{Fetched, Object, ObjectRef};
use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::timeout;

use crate::errors::GateError;

/// Tries of a command or a recall, each of which the archiver can overtake.
pub(crate) const RECALL_TRIES_MAX: usize = 5;
/// Reads that keep objects in memory at the same time.
const READS_MAX: usize = 8;
/// How long a read waits to become one of them.
const TURN_WAIT_MAX: Duration = Duration::from_secs(30);
/// Bytes of objects after which a read gets no more. Pages of searches end well below this.
const READ_BYTES_MAX: usize = 512 * 1024 * 1024;
/// Objects that one read fetches at a time.
const FETCHES_AT_ONCE: usize = 4;

/// Provides the objects of the archive.
pub trait ArchiveSource: Send + Sync {
    /// Returns a verified object within a deadline, or the reason for this node's log.
    fn fetch<'a>(&'a self, object: &'a ObjectRef) -> BoxFuture<'a, Result<Arc<Object>, String>>;
}

/// The archive of one node.
pub(crate) struct Archive {
    pub(crate) source: OnceLock<Arc<dyn ArchiveSource>>,
    pub(crate) failure: Mutex<Option<String>>,
    turns: Arc<Semaphore>,
}

/// The objects that one read has fetched so far.
#[derive(Default)]
pub(crate) struct Fetches {
    pub(crate) objects: Fetched,
    bytes: usize,
    turn: Option<OwnedSemaphorePermit>,
}

impl Default for Archive {
    fn default() -> Self {
        Self {
            source: OnceLock::new(),
            failure: Mutex::default(),
            turns: Arc::new(Semaphore::new(READS_MAX)),
        }
    }
}

impl Archive {
    /// Adds objects to those of a read.
    pub(crate) async fn fetch(
        &self,
        fetches: &mut Fetches,
        mut missed: Vec<ObjectRef>,
    ) -> Result<(), GateError> {
        let failed = |why: &str| GateError::Archive(why.into());
        let source = self.source.get().ok_or(GateError::ArchiveUnconfigured)?;
        missed.retain(|object| !fetches.objects.contains_key(&object.hash));
        if missed.is_empty() {
            return Err(failed("an object does not have the expected content"));
        }
        if fetches.turn.is_none() {
            let turn = timeout(TURN_WAIT_MAX, self.turns.clone().acquire_owned()).await;
            let Ok(Ok(turn)) = turn else { return Err(failed("other reads still wait for it")) };
            fetches.turn = Some(turn);
        }
        for part in missed.chunks(FETCHES_AT_ONCE) {
            if fetches.bytes > READ_BYTES_MAX {
                return Err(failed("one request needs too much of it; use a smaller `limit`"));
            }
            let requests: Vec<_> = part.iter().map(|object| source.fetch(object)).collect();
            let objects = try_join_all(requests).await.map_err(GateError::Archive)?;
            for (reference, object) in part.iter().zip(objects) {
                fetches.bytes += object.memory_bytes();
                fetches.objects.insert(reference.hash, object);
            }
        }
        Ok(())
    }
}

/// The error after [`RECALL_TRIES_MAX`] tries.
pub(crate) fn overtaken() -> GateError {
    GateError::Archive("a segment kept changing while its intent was recalled".into())
}
