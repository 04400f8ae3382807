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
    limits: Mutex<Limits>,
}

struct Limits {
    /// The digest of the document that they come from.
    document: Option<Digest>,
    /// The slots that exist, and that should. A surplus is removed as its slots become free.
    total: usize,
    wanted: usize,
    /// The destination has asked for no look-ups before this time.
    resumes: Instant,
}

/// The slots of the destinations that are in use, by namespace and name.
#[derive(Default)]
pub(crate) struct DestinationSlots(Mutex<BTreeMap<(String, String), Arc<Slots>>>);

impl DestinationSlots {
    /// The slots of a destination: as many as its `concurrency`, up to `most`. Tasks that began
    /// with an earlier document count too.
    pub(crate) fn get(&self, namespace: &str, destination: &Destination, most: u16) -> Arc<Slots> {
        let (key, mut all) = ((namespace.to_owned(), destination.name.clone()), self.0.lock());
        if !all.contains_key(&key) {
            all.retain(|_, slots| Arc::strong_count(slots) > 1 || slots.pause_left().is_some());
        }
        let slots = all.entry(key).or_insert_with(|| Arc::new(Slots::new(1)));
        slots.follow(destination.digest, destination.concurrency.min(most));
        slots.clone()
    }
}

impl Slots {
    /// This many free slots, and at least one.
    #[must_use]
    pub fn new(count: u16) -> Self {
        let (total, resumes) = (count.max(1).into(), Instant::now());
        let limits = Mutex::new(Limits { document: None, total, wanted: total, resumes });
        Self { free: Semaphore::new(total), limits }
    }

    /// Takes the number of slots from a document that may be new.
    fn follow(&self, document: Digest, count: u16) {
        let mut limits = self.limits.lock();
        if limits.document != Some(document) {
            let wanted = usize::from(count.max(1));
            self.free.add_permits(wanted.saturating_sub(limits.total));
            let (document, total) = (Some(document), limits.total.max(wanted));
            *limits = Limits { document, total, wanted, resumes: Instant::now() };
        }
    }

    /// Waits for a free slot, first come first served.
    #[expect(clippy::missing_panics_doc, reason = "the semaphore is never closed")]
    pub async fn take(&self) -> SemaphorePermit<'_> {
        loop {
            let slot = self.free.acquire().await.expect("the semaphore is never closed");
            if let Some(slot) = self.unless_surplus(slot) {
                return slot;
            }
        }
    }

    /// A free slot that nobody is waiting for.
    fn borrow(&self) -> Option<SemaphorePermit<'_>> {
        std::iter::from_fn(|| self.free.try_acquire().ok())
            .find_map(|slot| self.unless_surplus(slot))
    }

    fn unless_surplus<'s>(&self, slot: SemaphorePermit<'s>) -> Option<SemaphorePermit<'s>> {
        let mut limits = self.limits.lock();
        if limits.total == limits.wanted {
            return Some(slot);
        }
        limits.total -= 1;
        slot.forget();
        None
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
                let slot = if running.is_empty() { None } else { self.borrow() };
                if has_failed || slot.is_none() && !running.is_empty() {
                    break;
                }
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
        let resumes = &mut self.limits.lock().resumes;
        *resumes = until.max(*resumes);
    }

    /// How much longer the destination is paused, if it is.
    pub(crate) fn pause_left(&self) -> Option<Duration> {
        self.limits
            .lock()
            .resumes
            .checked_duration_since(Instant::now())
            .filter(|left| !left.is_zero())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slots_that_are_in_use_count_towards_a_new_limit() {
        let slots = Slots::new(4);
        let free = || std::iter::from_fn(|| slots.borrow()).collect::<Vec<_>>();
        let mut used = free();
        slots.follow(Digest::of(b"the same limit"), 4);
        assert_eq!((used.len(), free().len()), (4, 0));
        slots.follow(Digest::of(b"a lower limit"), 2);
        for (left, expected) in [(3, 0), (2, 0), (1, 1)] {
            used.truncate(left);
            assert_eq!(free().len(), expected, "with {left} in use");
        }
        slots.follow(Digest::of(b"a higher limit"), 5);
        assert_eq!(free().len(), 4);
    }
}
