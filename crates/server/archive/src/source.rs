//! Fetches objects for reads, and keeps the recent ones in memory.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use bucket::Bucket;
use futures::future::BoxFuture;
use gate::ArchiveSource;
use ledger::forms::archive::{Object, ObjectRef};
use parking_lot::Mutex;
use telemetry::Counter;
use tokio::sync::Semaphore;
use tokio::time::{Instant, timeout};
use types::Digest;

use crate::error::ArchiveError;
use crate::meters::Meters;
use crate::object::load;

const CACHE_BYTES_MAX: usize = 64 * 1024 * 1024;
const CACHE_OBJECTS_MAX: usize = 1_024;

/// Nobody uses a replaced object, so this also limits how long redacted text stays in memory.
const UNUSED_MAX: Duration = Duration::from_secs(5 * 60);

const FETCHES_AT_ONCE: usize = 4;
const FETCH_WITHIN: Duration = Duration::from_secs(20);

/// Long enough for the alert to fire.
const REPORT_DAMAGE_FOR: Duration = Duration::from_secs(60 * 60);

/// A source with an empty cache.
#[must_use]
pub fn source(bucket: Arc<dyn Bucket>) -> Arc<dyn ArchiveSource> {
    Arc::new(Source::new(bucket, Meters::default().fetches))
}

#[derive(Clone)]
pub(crate) struct Source {
    bucket: Arc<dyn Bucket>,
    permits: Arc<Semaphore>,
    /// The least recently used object is first.
    cache: Arc<Mutex<VecDeque<Cached>>>,
    /// The last object that was found missing or changed, and when.
    damage: Arc<Mutex<Option<(Digest, Instant)>>>,
    fetches: Counter,
}

struct Cached {
    hash: Digest,
    content: Arc<Object>,
    bytes: usize,
    used_at: Instant,
}

impl ArchiveSource for Source {
    fn fetch<'a>(&'a self, object: &'a ObjectRef) -> BoxFuture<'a, Result<Arc<Object>, String>> {
        Box::pin(async move {
            match timeout(FETCH_WITHIN, self.get(object)).await {
                Ok(result) => result.map_err(|error| error.to_string()),
                Err(_) => Err(format!("the bucket did not return {} in time", object.name)),
            }
        })
    }
}

impl Source {
    pub(crate) fn new(bucket: Arc<dyn Bucket>, fetches: Counter) -> Self {
        let permits = Arc::new(Semaphore::new(FETCHES_AT_ONCE));
        Self { bucket, permits, cache: Arc::default(), damage: Arc::default(), fetches }
    }

    /// The newest object stays even if it exceeds the limit, so that a retried read finds it.
    pub(crate) fn insert(&self, hash: Digest, content: Arc<Object>) {
        let bytes = content.memory_bytes();
        let mut cache = self.cache.lock();
        cache.retain(|cached| cached.hash != hash);
        let mut total = bytes + cache.iter().map(|cached| cached.bytes).sum::<usize>();
        while (total > CACHE_BYTES_MAX || cache.len() >= CACHE_OBJECTS_MAX)
            && let Some(oldest) = cache.pop_front()
        {
            total -= oldest.bytes;
        }
        cache.push_back(Cached { hash, content, bytes, used_at: Instant::now() });
    }

    pub(crate) fn drop_unused(&self) {
        self.cache.lock().retain(|cached| cached.used_at.elapsed() < UNUSED_MAX);
    }

    pub(crate) fn clear(&self) {
        self.cache.lock().clear();
    }

    pub(crate) fn has_found_damage(&self) -> bool {
        self.damage.lock().is_some_and(|(_, at)| at.elapsed() < REPORT_DAMAGE_FOR)
    }

    async fn get(&self, object: &ObjectRef) -> Result<Arc<Object>, ArchiveError> {
        if let Some(content) = self.cached(object.hash) {
            return Ok(content);
        }
        let permit = self.permits.clone().acquire_owned().await.expect("it is never closed");
        let (source, object) = (self.clone(), object.clone());
        // A read of a directory cannot be cancelled. If a timeout released the permit, a hanging
        // mount would collect all threads of the node.
        let fetching = tokio::spawn(async move {
            let _permit = permit;
            source.fill(&object).await
        });
        fetching.await.map_err(|_| ArchiveError::Interrupted)?
    }

    async fn fill(&self, object: &ObjectRef) -> Result<Arc<Object>, ArchiveError> {
        // Another read may have fetched it while this one waited for its permit.
        if let Some(content) = self.cached(object.hash) {
            return Ok(content);
        }
        self.fetches.increment(1);
        let loaded = load(self.bucket.as_ref(), object).await;
        if loaded.as_ref().is_err_and(ArchiveError::is_damage) {
            *self.damage.lock() = Some((object.hash, Instant::now()));
        }
        let content = Arc::new(loaded?);
        self.damage.lock().take_if(|(hash, _)| *hash == object.hash);
        self.insert(object.hash, content.clone());
        Ok(content)
    }

    fn cached(&self, hash: Digest) -> Option<Arc<Object>> {
        let mut cache = self.cache.lock();
        let place = cache.iter().position(|cached| cached.hash == hash)?;
        let found = cache.remove(place)?;
        let content = found.content.clone();
        cache.push_back(Cached { used_at: Instant::now(), ..found });
        Some(content)
    }
}
