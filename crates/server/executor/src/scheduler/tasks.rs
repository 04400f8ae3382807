//! Tasks that run intents: the slot that one holds is known also of a task that panics.

use std::collections::HashMap;
use std::time::Duration;

use tokio::task::{Id, JoinError, JoinSet};
use tokio::time::{Instant, timeout_at};

use crate::scheduler::attempt::AttemptResult;
use crate::scheduler::queues::Job;

/// How the task of an intent ended.
pub(crate) type TaskResult = (Job, Result<AttemptResult, JoinError>);

/// The running tasks.
#[derive(Default)]
pub(crate) struct Tasks {
    set: JoinSet<AttemptResult>,
    intents: HashMap<Id, Job>,
}

impl Tasks {
    pub(crate) fn spawn(
        &mut self,
        job: Job,
        run: impl Future<Output = AttemptResult> + Send + 'static,
    ) {
        let id = self.set.spawn(run).id();
        self.intents.insert(id, job);
    }

    /// The next one that ends; `None` while none is running.
    pub(crate) async fn next(&mut self) -> Option<TaskResult> {
        let ended = self.set.join_next_with_id().await?;
        self.of(ended)
    }

    /// One that has ended already.
    pub(crate) fn try_next(&mut self) -> Option<TaskResult> {
        let ended = self.set.try_join_next_with_id()?;
        self.of(ended)
    }

    /// Those that end within this time; returns earlier if all have.
    pub(crate) async fn ended_within(&mut self, within: Duration) -> Vec<TaskResult> {
        let (mut ended, ends) = (Vec::new(), Instant::now() + within);
        while let Ok(Some(one)) = timeout_at(ends, self.next()).await {
            ended.push(one);
        }
        ended
    }

    /// How many are running.
    pub(crate) fn len(&self) -> usize {
        self.set.len()
    }

    /// None is running.
    pub(crate) fn is_empty(&self) -> bool {
        self.set.is_empty()
    }

    /// Aborts those that are still running.
    pub(crate) async fn shutdown(&mut self) {
        self.set.shutdown().await;
    }

    fn of(&mut self, ended: Result<(Id, AttemptResult), JoinError>) -> Option<TaskResult> {
        let (id, after) = match ended {
            Ok((id, after)) => (id, Ok(after)),
            Err(error) => (error.id(), Err(error)),
        };
        Some((self.intents.remove(&id)?, after))
    }
}

#[cfg(test)]
mod tests {
    use types::limits::{CONNECTOR_TIMEOUT_MS_MAX, EXECUTOR_DRAIN_MS_DEFAULT};

    use super::*;

    fn job(number: u64) -> Job {
        Job { namespace: types::NamespaceId::DEFAULT, intent: types::IntentId(number) }
    }

    #[tokio::test(start_paused = true)]
    async fn the_longest_call_ends_before_a_stop_does_and_no_call_holds_it_up_for_ever() {
        let mut tasks = Tasks::default();
        for (intent, call_ms) in (1..).zip([1, 60_000, CONNECTOR_TIMEOUT_MS_MAX.into()]) {
            tasks.spawn(job(intent), async move {
                tokio::time::sleep(Duration::from_millis(call_ms)).await;
                AttemptResult::Done
            });
        }
        let within = Duration::from_millis(EXECUTOR_DRAIN_MS_DEFAULT);
        assert_eq!(tasks.ended_within(within).await.len(), 3);
        assert!(tasks.is_empty());
        tasks.spawn(job(9), std::future::pending());
        let an_hour = Duration::from_secs(3_600);
        let ended = tokio::time::timeout(an_hour, tasks.ended_within(within)).await.unwrap();
        assert!(ended.is_empty() && tasks.len() == 1);
    }

    #[tokio::test]
    async fn a_task_that_panics_gives_its_place_back() {
        let mut tasks = Tasks::default();
        tasks.spawn(job(1), async { panic!("a bug in a connector") });
        let (intent, after) = tasks.next().await.unwrap();
        assert_eq!((intent, after.is_err()), (job(1), true));
        tasks.spawn(job(2), async { AttemptResult::Done });
        let (intent, after) = tasks.next().await.unwrap();
        assert_eq!((intent, after.unwrap()), (job(2), AttemptResult::Done));
        assert!(tasks.next().await.is_none() && tasks.try_next().is_none());
        assert!(tasks.intents.is_empty());
    }
}
