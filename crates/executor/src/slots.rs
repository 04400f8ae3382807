//! The limit on the requests that a destination gets at a time.
//!
//! A task waits for one slot, and keeps it until it ends. For requests that it makes side by side,
//! it borrows slots that nobody is waiting for. So no task waits between a read and its write.
//! Invariant: a job that has started is never dropped because another one has failed.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt as _;
use futures::future::{BoxFuture, join, ready};
use futures::stream::FuturesUnordered;
use parking_lot::Mutex;
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::time::Instant;
use types::limits::LOOKUP_PAUSE_MS_MAX;
use types::{Destination, Digest};

/// The slots of one destination.
pub struct Slots {
    free: Semaphore,
    /// The destination has asked for no look-ups before this time.
    resumes: Mutex<Instant>,
}

/// The namespace, the destination's name and the digest of its document.
type DestinationKey = (String, String, Digest);

/// The slots of the destinations that are in use.
#[derive(Default)]
pub(crate) struct DestinationSlots(Mutex<BTreeMap<DestinationKey, Arc<Slots>>>);

impl DestinationSlots {
    /// The slots of a destination: as many as its `concurrency`, up to `most`.
    pub(crate) fn get(&self, namespace: &str, destination: &Destination, most: u16) -> Arc<Slots> {
        let key = (namespace.to_owned(), destination.name.clone(), destination.digest);
        let mut all = self.0.lock();
        if let Some(slots) = all.get(&key) {
            return slots.clone();
        }
        all.retain(|_, slots| Arc::strong_count(slots) > 1 || slots.pause_left().is_some());
        let slots = Arc::new(Slots::new(destination.concurrency.min(most)));
        all.insert(key, slots.clone());
        slots
    }
}

impl Slots {
    /// This many free slots, and at least one.
    #[must_use]
    pub fn new(count: u16) -> Self {
        Self { free: Semaphore::new(count.max(1).into()), resumes: Mutex::new(Instant::now()) }
    }

    /// Waits for a free slot, first come first served.
    #[expect(clippy::missing_panics_doc, reason = "the semaphore is never closed")]
    pub async fn take(&self) -> SemaphorePermit<'_> {
        self.free.acquire().await.expect("the semaphore is never closed")
    }

    /// Starts jobs in their order: one on the caller's slot, and others on free ones. After an
    /// error it starts no more, and returns that of the earliest job once the others have ended.
    pub(crate) async fn side_by_side<'j, T, E>(
        &self,
        mut next_job: impl FnMut() -> Option<BoxFuture<'j, Result<T, E>>>,
    ) -> Result<Vec<T>, E> {
        let (mut running, mut borrowed) = (FuturesUnordered::new(), Vec::new());
        let (mut results, mut has_failed) = (BTreeMap::new(), false);
        loop {
            borrowed.truncate(running.len().saturating_sub(1));
            loop {
                let slot = (!running.is_empty()).then(|| self.free.try_acquire()).transpose();
                let (Ok(slot), false) = (slot, has_failed) else { break };
                let Some(job) = next_job() else { break };
                borrowed.extend(slot);
                running.push(join(ready(results.len() + running.len()), job));
            }
            let Some((at, result)) = running.next().await else {
                return results.into_values().collect();
            };
            has_failed |= result.is_err();
            results.insert(at, result);
        }
    }

    /// Notes a `Retry-After`, which applies to all look-ups at the destination.
    pub(crate) fn pause(&self, asked: Duration) {
        let until = Instant::now() + asked.min(Duration::from_millis(LOOKUP_PAUSE_MS_MAX));
        let mut resumes = self.resumes.lock();
        *resumes = until.max(*resumes);
    }

    /// How much longer the destination is paused, if it is.
    pub(crate) fn pause_left(&self) -> Option<Duration> {
        self.resumes.lock().checked_duration_since(Instant::now()).filter(|left| !left.is_zero())
    }
}
