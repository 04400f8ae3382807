//! Requests that wait for an intent to change, or for any intent of an agent.

use std::collections::HashMap;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::Notify;
use types::{AgentId, IntentId};

/// What a request waits for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Watched {
    Intent(IntentId),
    Feed(AgentId),
}

/// Waiting requests by what they wait for.
#[derive(Default)]
pub(crate) struct Waiters {
    pub(crate) by_watched: Mutex<HashMap<Watched, Arc<Notify>>>,
}

impl Waiters {
    pub(crate) fn join(&self, watched: Watched) -> Waiter<'_> {
        let notify = self.by_watched.lock().entry(watched).or_default().clone();
        Waiter { waiters: self, watched, notify }
    }

    pub(crate) fn has(&self, watched: Watched) -> bool {
        self.by_watched.lock().contains_key(&watched)
    }

    pub(crate) fn wake(&self, watched: Watched) {
        if let Some(notify) = self.by_watched.lock().get(&watched) {
            notify.notify_waiters();
        }
    }

    pub(crate) fn wake_all(&self) {
        for notify in self.by_watched.lock().values() {
            notify.notify_waiters();
        }
    }
}

/// A waiting request. Dropping it unregisters it, also when its client disconnects.
pub(crate) struct Waiter<'w> {
    waiters: &'w Waiters,
    watched: Watched,
    pub(crate) notify: Arc<Notify>,
}

impl Drop for Waiter<'_> {
    /// Removes an entry with its last waiter.
    fn drop(&mut self) {
        let mut by_watched = self.waiters.by_watched.lock();
        // One reference in the map, and this one.
        if Arc::strong_count(&self.notify) == 2 {
            by_watched.remove(&self.watched);
        }
    }
}
