//! Wakes a background task after the ledger has changed, so that an idle node does not poll.
//!
//! A new leader applies an entry of its own, so a task also wakes when its node starts to lead.

use std::time::Duration;

use cluster_log::Progress;
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until, timeout_at};

use crate::handle::Gate;

/// The longest wait. It limits the harm of a change that no entry announces, such as the clock's.
const WAIT_MAX: Duration = Duration::from_secs(1);

/// The wake-ups of one task. Waiting for one can be cancelled without losing it.
pub struct Wakeups {
    progress: watch::Receiver<Progress>,
    pause: Duration,
    last: Instant,
}

impl Gate {
    /// Wake-ups that are at least `pause` apart, however many entries are applied.
    #[must_use]
    pub fn wakeups(&self, pause: Duration) -> Wakeups {
        Wakeups::new(self.log.progress(), pause)
    }
}

impl Wakeups {
    fn new(progress: watch::Receiver<Progress>, pause: Duration) -> Self {
        Self { progress, pause, last: Instant::now() }
    }

    /// Waits until an entry has been applied since the last wake-up.
    pub async fn after_entry(&mut self) {
        self.after_entry_or(WAIT_MAX).await;
    }

    /// The same, but for no longer than `wait`.
    pub async fn after_entry_or(&mut self, wait: Duration) {
        let ends = Instant::now() + wait.min(WAIT_MAX);
        // An idle node needs only one timer for each wake-up.
        if let Ok(Err(_closed)) = timeout_at(ends, self.progress.changed()).await {
            sleep_until(ends).await;
        }
        self.progress.mark_changed();
        if self.last.elapsed() < self.pause {
            sleep_until(self.last + self.pause).await;
        }
        self.progress.mark_unchanged();
        self.last = Instant::now();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    #[rustfmt::skip]
    async fn a_task_wakes_after_an_entry_or_at_its_deadline() {
        let cases = [
            // an entry after, the task's deadline, it wakes after (all in milliseconds)
            (Some(300), 5_000, 300),
            (Some(10),  5_000, 50),
            (Some(300), 200,   200),
            (None,      0,     50),
            (None,      5_000, 1_000),
        ];
        for (entry_ms, deadline_ms, expected_ms) in cases {
            let progress = watch::Sender::new(Progress::default());
            let mut wakeups = Wakeups::new(progress.subscribe(), Duration::from_millis(50));
            let (began, applier) = (Instant::now(), progress.clone());
            if let Some(entry_ms) = entry_ms {
                tokio::spawn(async move {
                    sleep_until(began + Duration::from_millis(entry_ms)).await;
                    applier.send_replace(Progress::default());
                });
            }
            wakeups.after_entry_or(Duration::from_millis(deadline_ms)).await;
            assert_eq!(began.elapsed().as_millis(), expected_ms, "{entry_ms:?}, {deadline_ms}");
        }
    }
}
