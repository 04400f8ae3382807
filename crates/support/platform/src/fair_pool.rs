//! A bounded number of threads for slow work, shared fairly between callers.
//!
//! Each caller has its own queue, and only the first task of each queue waits for a thread. Callers
//! therefore take turns, however many tasks each of them has.
//! Invariant: the first task of a caller waits for at most one queued task of each other caller.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use tokio::sync::{Mutex, OwnedSemaphorePermit, Semaphore};

/// Why a task has no result.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TaskError {
    /// No thread became free in time, and the task did not run.
    Busy,
    /// The task panicked; the panic is in the log.
    Panicked,
}

/// The pool, for callers that are identified by a `K`.
#[derive(Debug)]
pub struct FairPool<K> {
    threads: Arc<Semaphore>,
    wait_max: Duration,
    queues: parking_lot::Mutex<BTreeMap<K, Weak<Mutex<()>>>>,
}

/// One caller's access to the pool.
#[derive(Debug, Clone)]
pub struct PoolShare {
    threads: Arc<Semaphore>,
    wait_max: Duration,
    /// Tokio's locks and semaphores are first come, first served.
    queue: Arc<Mutex<()>>,
}

impl<K: Ord> FairPool<K> {
    /// A pool that runs this many tasks at a time, and refuses a task that has waited `wait_max`.
    #[must_use]
    pub fn new(threads: usize, wait_max: Duration) -> Self {
        let threads = Arc::new(Semaphore::new(threads));
        Self { threads, wait_max, queues: parking_lot::Mutex::default() }
    }

    /// The share of a caller.
    pub fn share(&self, caller: K) -> PoolShare {
        let mut queues = self.queues.lock();
        let queue = queues.get(&caller).and_then(Weak::upgrade).unwrap_or_else(|| {
            queues.retain(|_, queue| queue.strong_count() > 0);
            let queue = Arc::default();
            queues.insert(caller, Arc::downgrade(&queue));
            queue
        });
        PoolShare { threads: self.threads.clone(), wait_max: self.wait_max, queue }
    }
}

impl PoolShare {
    /// Runs a task on a thread of the pool, when it is this caller's turn.
    ///
    /// # Errors
    /// [`TaskError`].
    pub async fn run<T: Send + 'static>(
        &self,
        task: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, TaskError> {
        let thread = self.reserve().await?;
        // The task owns the permit, because it continues if the caller is cancelled.
        let running = crate::blocking(move || {
            let _thread = thread;
            task()
        });
        running.await.map_err(|_| TaskError::Panicked)
    }

    /// Waits for this caller's turn, and reserves a thread until the permit is dropped.
    ///
    /// # Errors
    /// [`TaskError::Busy`].
    pub async fn reserve(&self) -> Result<OwnedSemaphorePermit, TaskError> {
        let turn = async {
            let _first = self.queue.lock().await;
            self.threads.clone().acquire_owned().await.expect("the semaphore is never closed")
        };
        tokio::time::timeout(self.wait_max, turn).await.map_err(|_| TaskError::Busy)
    }
}

#[cfg(test)]
mod tests {
    use tokio::task::{JoinSet, yield_now};

    use super::*;

    const WAIT_MAX: Duration = Duration::from_secs(600);

    #[tokio::test]
    async fn a_caller_with_many_tasks_delays_another_by_one_of_them() {
        let pool = FairPool::new(1, WAIT_MAX);
        let reserved = pool.share('-').reserve().await.unwrap();
        let (order, mut tasks) = (Arc::new(parking_lot::Mutex::new(String::new())), JoinSet::new());
        for caller in "aaaaabc".chars() {
            let (share, order) = (pool.share(caller), order.clone());
            tasks.spawn(async move { share.run(move || order.lock().push(caller)).await.unwrap() });
        }
        yield_now().await;
        assert_eq!(*order.lock(), "");
        drop(reserved);
        tasks.join_all().await;
        assert_eq!(*order.lock(), "abcaaaa");
        pool.share('d');
        assert_eq!(pool.queues.lock().len(), 1, "callers without tasks are forgotten");
    }

    #[tokio::test(start_paused = true)]
    async fn a_task_that_times_out_or_panics_leaves_the_pool_usable() {
        let share = FairPool::new(1, WAIT_MAX).share(());
        let reserved = share.reserve().await.unwrap();
        assert_eq!(share.run(|| ()).await, Err(TaskError::Busy));
        drop(reserved);
        assert_eq!(share.run(|| panic!("on purpose")).await, Err::<(), _>(TaskError::Panicked));
        assert_eq!(share.run(|| 7).await, Ok(7));
    }
}
