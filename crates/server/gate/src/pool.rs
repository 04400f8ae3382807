//! A bounded thread pool for expensive work on large bodies, off the threads that serve requests.
//!
//! A node may have one thread for requests, consensus and effects, so expensive work must not block
//! it. Small work runs inline: switching threads would cost more than the work.
//! Invariant: at most `places` large tasks run at a time, so that cores remain for the rest.

use std::num::NonZero;
use std::sync::Arc;

use futures::future::{Either, ready};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use types::limits::INLINE_BYTES_MAX;

/// A large task panicked; the panic is in the log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Panicked;

/// Runs large tasks.
#[derive(Debug, Clone)]
pub struct LargeTaskPool(Arc<Semaphore>);

/// A permit for one large task.
#[derive(Debug)]
pub struct TaskPermit {
    _permit: OwnedSemaphorePermit,
}

impl Default for LargeTaskPool {
    fn default() -> Self {
        Self(Arc::new(Semaphore::new(permits())))
    }
}

/// How many large tasks run at a time: one less than there are cores, at least one.
#[must_use]
pub fn permits() -> usize {
    if platform::IS_SIMULATED {
        // A simulation must not depend on the machine that it runs on.
        return 1;
    }
    std::thread::available_parallelism().map_or(1, NonZero::get).saturating_sub(1).max(1)
}

impl LargeTaskPool {
    /// Runs a task whose cost grows with `bytes`: at once if it is small, else on the pool.
    ///
    /// # Errors
    /// [`Panicked`].
    pub fn run<T: Send + 'static>(
        &self,
        bytes: usize,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> impl Future<Output = Result<T, Panicked>> + Send {
        // An async function would keep several copies of `work` in the future of every caller.
        if bytes <= INLINE_BYTES_MAX {
            Either::Left(ready(Ok(work())))
        } else {
            Either::Right(Box::pin(self.large(work)))
        }
    }

    /// Runs a large task on the pool.
    ///
    /// # Errors
    /// [`Panicked`].
    pub async fn large<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, Panicked> {
        let place = self.permit().await;
        // The task owns the permit: if the caller is cancelled, the work continues and releases the
        // permit when it ends.
        let running = platform::blocking(move || (work(), place));
        let (done, _place) = running.await.map_err(|_| Panicked)?;
        Ok(done)
    }

    /// Waits for a permit.
    pub async fn permit(&self) -> TaskPermit {
        let permit = self.0.clone().acquire_owned().await;
        TaskPermit { _permit: permit.expect("the semaphore is never closed") }
    }
}

#[cfg(test)]
mod tests {
    use std::thread;

    use super::*;

    fn runtime() -> tokio::runtime::Runtime {
        tokio::runtime::Builder::new_current_thread().build().expect("a runtime")
    }

    #[test]
    fn small_work_stays_and_large_work_leaves_the_thread() {
        runtime().block_on(async {
            let (pool, here) = (LargeTaskPool::default(), thread::current().id());
            let at = |bytes| pool.run(bytes, || thread::current().id());
            assert_eq!(at(INLINE_BYTES_MAX).await, Ok(here));
            assert_ne!(at(INLINE_BYTES_MAX + 1).await, Ok(here));
            assert_eq!(pool.large(|| panic!("on purpose")).await, Err::<(), _>(Panicked));
        });
    }

    /// One thread, and every permit in use: large work waits, small work does not.
    #[test]
    fn large_work_waits_for_a_place_and_small_work_for_nothing() {
        runtime().block_on(async {
            let pool = LargeTaskPool::default();
            let mut taken = Vec::new();
            for _ in 0..permits() {
                taken.push(pool.permit().await);
            }
            let large = pool.run(INLINE_BYTES_MAX + 1, || "large");
            tokio::pin!(large);
            assert!(futures::poll!(&mut large).is_pending());
            assert_eq!(pool.run(1, || "small").await, Ok("small"));
            assert!(futures::poll!(&mut large).is_pending());
            taken.clear();
            assert_eq!(large.await, Ok("large"));
        });
    }
}
