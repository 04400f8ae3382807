//! Pools: the open connections of each destination, and the limit on its reads in flight.
//!
//! Invariant: a connection serves one read at a time, and only the namespace and the version of the
//! document that it was opened for.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::time::Instant;
use types::limits::LOOKUP_PAUSE_MS_MAX;
use types::{Destination, Digest};

/// Even a busy connection is replaced after this long, so that changes of DNS records and of
/// passwords take effect.
const AGE_MAX: Duration = Duration::from_secs(300);

/// A connection that a pool can keep.
pub(super) trait Pooled {
    /// When it was established.
    fn opened(&self) -> Instant;
}

/// The namespace, the destination's name and the digest of its document.
type PoolKey = (String, String, Digest);

/// The pools of all destinations that were read lately.
pub(super) struct Pools<C> {
    pools: Mutex<HashMap<PoolKey, Arc<Pool<C>>>>,
    /// The most reads at a time, whatever a destination's `concurrency` allows.
    size_max: u16,
}

/// The connections of one destination.
pub(super) struct Pool<C> {
    permits: Semaphore,
    /// Each with the end of its last read, the most recent last.
    idle: Mutex<Vec<(C, Instant)>>,
    /// The destination has asked for no requests before this time.
    resumes: Mutex<Instant>,
}

/// The right to make one read.
pub(super) struct Lease<'p, C> {
    /// A read takes the connection out, and puts it back only if it can be used again. What is here
    /// when the lease ends returns to the pool.
    pub(super) connection: Option<C>,
    pool: &'p Pool<C>,
    _permit: SemaphorePermit<'p>,
}

impl<C> Pools<C> {
    pub(super) fn new(size_max: u16) -> Self {
        Self { pools: Mutex::default(), size_max }
    }

    /// The pool of a destination.
    pub(super) fn get(&self, namespace: &str, destination: &Destination) -> Arc<Pool<C>> {
        let size = destination.concurrency.min(self.size_max);
        let key = (namespace.to_owned(), destination.name.clone(), destination.digest);
        let new = || Pool {
            permits: Semaphore::new(size.into()),
            idle: Mutex::default(),
            resumes: Mutex::new(Instant::now()),
        };
        self.pools.lock().entry(key).or_insert_with(|| Arc::new(new())).clone()
    }

    /// Closes connections that were idle for this long, and forgets pools that nothing uses.
    pub(super) fn close_idle(&self, idle_max: Duration) {
        self.pools.lock().retain(|_, pool| {
            // This is read first: a read that ends now returns its connection before its pool.
            let is_in_use = Arc::strong_count(pool) > 1;
            let mut idle = pool.idle.lock();
            idle.retain(|(_, since)| since.elapsed() < idle_max);
            is_in_use || !idle.is_empty() || pool.pause_left().is_some()
        });
    }
}

impl<C> Pool<C> {
    /// Notes a `Retry-After`, which applies to all reads of the destination.
    pub(super) fn pause(&self, asked: Duration) {
        let until = Instant::now() + asked.min(Duration::from_millis(LOOKUP_PAUSE_MS_MAX));
        let mut resumes = self.resumes.lock();
        *resumes = until.max(*resumes);
    }

    /// How much longer the destination is paused, if it is.
    pub(super) fn pause_left(&self) -> Option<Duration> {
        self.resumes.lock().checked_duration_since(Instant::now()).filter(|left| !left.is_zero())
    }
}

impl<C: Pooled> Pool<C> {
    /// Waits for a free slot, first come first served.
    pub(super) async fn lease(&self) -> Lease<'_, C> {
        let permit = self.permits.acquire().await.expect("the semaphore is never closed");
        // The most recent one is used, so that the others become idle when the load drops.
        let connection = self.idle.lock().pop().map(|(connection, _)| connection);
        let connection = connection.filter(|found| found.opened().elapsed() < AGE_MAX);
        Lease { connection, pool: self, _permit: permit }
    }
}

impl<C> Drop for Lease<'_, C> {
    fn drop(&mut self) {
        if let Some(connection) = self.connection.take() {
            self.pool.idle.lock().push((connection, Instant::now()));
        }
    }
}
