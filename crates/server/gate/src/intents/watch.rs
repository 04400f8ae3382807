//! Long polls: a waiter sleeps until an intent or a feed changes, or its time ends.
//!
//! Hints only wake; the answer is always read from the ledger. A lost hint delays it at most until
//! the time-out, when every waiter reads again.

use std::sync::Arc;
use std::time::Duration;

use cluster_log::ReadPoint;
use ledger::forms::Effect;
use ledger::forms::intents::Head;
use ledger::query;
use tokio::sync::broadcast;
use types::{AgentId, IntentId, NamespaceId, Phase};

use crate::errors::GateError;
use crate::handle::Gate;
use crate::intents::waiters::Watched;
use crate::read::Freshness;

/// What a long poll waits for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Until {
    /// The intent was decided, or has expired.
    Decided,
    /// The intent has ended, or is in doubt and needs a person.
    Done,
}

impl Until {
    fn is_reached(self, phase: Phase) -> bool {
        match self {
            Self::Decided => phase != Phase::Held,
            Self::Done => phase.is_terminal() || phase == Phase::InDoubt,
        }
    }
}

impl Gate {
    /// Wakes waiters as entries are applied, until the log is closed.
    pub async fn run_watch(self: Arc<Self>) {
        let mut effects = self.log.effects();
        loop {
            match effects.recv().await {
                Ok(batch) => {
                    for effect in batch.iter() {
                        match effect {
                            Effect::PhaseChanged(id) => self.waiters.wake(Watched::Intent(*id)),
                            Effect::FeedGrew(agent) => self.waiters.wake(Watched::Feed(*agent)),
                            _ => {}
                        }
                    }
                }
                Err(broadcast::error::RecvError::Lagged(_)) => self.waiters.wake_all(),
                Err(broadcast::error::RecvError::Closed) => return,
            }
        }
    }

    /// Waits at most `wait` until an intent reaches a state, and returns its head from a fresh
    /// read; `None` if it does not exist here.
    ///
    /// # Errors
    /// As [`Gate::read`]: without confirmation by a majority it fails and returns no stale data.
    pub async fn wait_for(
        &self,
        namespace: NamespaceId,
        id: IntentId,
        until: Until,
        wait: Duration,
        freshness: Freshness,
    ) -> Result<(Option<Head>, ReadPoint), GateError> {
        let ends = tokio::time::Instant::now() + wait;
        let waiter = self.waiters.join(Watched::Intent(id));
        self.command_batch.hurry(id);
        loop {
            let changed = waiter.notify.notified();
            tokio::pin!(changed);
            changed.as_mut().enable();
            let read =
                self.read(freshness, |state, _| Ok(query::head(state, namespace, id)?)).await;
            let (head, point) = match read {
                Ok(read) => read,
                Err(error) => return Err(error),
            };
            let reached = head.as_ref().is_none_or(|head| until.is_reached(head.phase));
            if reached || tokio::time::Instant::now() >= ends {
                return Ok((head, point));
            }
            let _ = tokio::time::timeout_at(ends, changed).await;
        }
    }

    /// Waits until this node has applied a change of an agent's intents after the leaf `after`.
    /// The caller limits the time, and then reads the feed.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub async fn wait_for_feed(
        &self,
        (namespace, agent): (NamespaceId, AgentId),
        after: u64,
    ) -> Result<(), GateError> {
        let waiter = self.waiters.join(Watched::Feed(agent));
        let changed = waiter.notify.notified();
        tokio::pin!(changed);
        changed.as_mut().enable();
        let (page, _) =
            self.look(|state, _| Ok(query::feed(state, namespace, agent, after, 1)?))?;
        let is_archived = after.saturating_add(1) < self.sealed_leaves()?;
        if page.changes.is_empty() && !page.has_more && !is_archived {
            changed.await;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::intents::waiters::Waiters;

    #[test]
    fn the_last_one_who_leaves_takes_the_entry_along() {
        let waiters = Waiters::default();
        let watched = Watched::Intent(IntentId(1));
        let (one, two) = (waiters.join(watched), waiters.join(watched));
        drop(one);
        assert_eq!(waiters.by_watched.lock().len(), 1);
        drop(two);
        assert!(waiters.by_watched.lock().is_empty());
    }
}
