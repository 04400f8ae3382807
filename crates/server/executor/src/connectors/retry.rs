//! How long failed connections are retried, and whether the call is still wanted.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use outbound::OutboundAnswer;
use tokio::time::sleep;
use types::limits;

/// How often a call checks, between two steps, whether this node certainly still leads, and the
/// pause between two checks.
const LEAD_LOOKS_MAX: u32 = 20;
const LEAD_LOOK: Duration = Duration::from_millis(100);

/// The longest `Retry-After` that a call waits for; for a longer one the intent waits.
pub(super) const PAUSE_MAX: Duration = Duration::from_secs(60);

/// How long connections are retried.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RetryPolicy {
    /// Retries after the first try.
    pub tries_max: u32,
    /// No retry starts later than this after the first try.
    pub within: Duration,
    /// The first back-off; each is twice as long as the one before.
    pub first_pause: Duration,
}

impl Default for RetryPolicy {
    fn default() -> Self {
        Self {
            tries_max: limits::CONNECT_TRIES_MAX,
            within: Duration::from_millis(limits::CONNECT_WITHIN_MS),
            first_pause: Duration::from_millis(500),
        }
    }
}

/// Whether a call is still to be made. A closure gives the same answer in all places.
pub trait CallGuard: Send + Sync {
    /// Whether it still is; nothing of it was written.
    fn still(&self) -> bool;

    /// The same, right before it is written: it counts as started if so.
    fn starts(&self) -> bool {
        self.still()
    }

    /// Of a started call of several steps: whether its next step is to be made.
    fn continues(&self) -> bool {
        self.still()
    }

    /// Whether a freeze has covered it since it started, even one that has ended.
    fn was_frozen(&self) -> bool {
        false
    }
}

impl<F: Fn() -> bool + Send + Sync> CallGuard for F {
    fn still(&self) -> bool {
        self()
    }
}

/// Exponential back-off with jitter, between half of the delay and all of it.
pub(crate) fn pause(first: Duration, tries: u32) -> Duration {
    let mut byte = [0_u8; 1];
    // Without random numbers it is the full delay: slower, not wrong.
    let drawn = getrandom::fill(&mut byte).map_or(u8::MAX, |()| byte[0]);
    backoff::with_jitter(backoff::exponential(first, tries.min(10)), drawn)
}

/// The same, or the target's `Retry-After`, at most [`PAUSE_MAX`].
pub(super) fn pause_after(answer: &OutboundAnswer, first: Duration, tries: u32) -> Duration {
    let asked = answer.retry_after().unwrap_or_default();
    asked.min(PAUSE_MAX).max(pause(first, tries))
}

/// A call of several steps: the first one starts it, and each other one is checked separately.
pub(super) struct Steps<'a> {
    wanted: &'a dyn CallGuard,
    /// A step was written, or was about to be.
    has_started: AtomicBool,
}

impl<'a> Steps<'a> {
    pub(super) fn of(wanted: &'a dyn CallGuard) -> Self {
        Self { wanted, has_started: AtomicBool::new(false) }
    }

    pub(super) fn have_started(&self) -> bool {
        self.has_started.load(Ordering::Relaxed)
    }

    /// A leader that lost contact with its majority for a moment continues after it: else the rest
    /// of a list would never be done.
    pub(super) async fn wait_for_the_lead(&self) {
        for _ in 0..LEAD_LOOKS_MAX {
            if self.still() || self.was_frozen() {
                return;
            }
            sleep(LEAD_LOOK).await;
        }
    }
}

impl CallGuard for Steps<'_> {
    fn still(&self) -> bool {
        if self.have_started() { self.wanted.continues() } else { self.wanted.still() }
    }

    fn starts(&self) -> bool {
        if self.have_started() {
            return self.wanted.continues();
        }
        let starts = self.wanted.starts();
        self.has_started.store(starts, Ordering::Relaxed);
        starts
    }

    fn was_frozen(&self) -> bool {
        self.wanted.was_frozen()
    }
}
