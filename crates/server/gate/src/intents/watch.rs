//! Long polls: a waiter sleeps until an intent or a feed changes, or its time ends.
//!
//! Hints only wake; the answer is always read from the ledger. A lost hint delays it at most until
//! the time-out, when every waiter reads again.

use std::sync::Arc;

use cluster_log::Progress;
use ledger::forms::Effect;
use ledger::forms::intents::{OwnRead, WaitingFor};
use ledger::query::{self, Read};
use tokio::sync::broadcast;
use tokio::time::{Instant, timeout_at};
use types::{AgentId, IntentId, NamespaceId, Phase};

use crate::errors::GateError;
use crate::handle::Gate;
use crate::intents::waiters::Watched;

/// What a long poll waits for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Until {
    /// The intent was decided, or has expired.
    Decided,
    /// The intent has ended, or is in doubt and needs a person.
    Done,
    /// The intent has ended, or waits for something else than the gate's own preview or write.
    Idle,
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

    /// Waits until an intent has reached a state on this node, or does not exist here. Returns
    /// false if the time is up first.
    ///
    /// It asks no other node. A node's state only advances, so after one linearizable read or one
    /// command of a request, all later local reads of that request are linearizable too.
    ///
    /// # Errors
    /// As [`Gate::read`].
    pub async fn wait_for(
        &self,
        namespace: NamespaceId,
        id: IntentId,
        until: Until,
        ends: Instant,
    ) -> Result<bool, GateError> {
        let waiter = self.waiters.join(Watched::Intent(id));
        self.command_batch.hurry(id);
        loop {
            let changed = waiter.notify.notified();
            tokio::pin!(changed);
            changed.as_mut().enable();
            let read =
                self.read_local(|state, at| self.has_reached(state, at, namespace, id, until));
            if read.await?.0 {
                return Ok(true);
            }
            if timeout_at(ends, changed).await.is_err() {
                return Ok(false);
            }
        }
    }

    fn has_reached(
        &self,
        state: &dyn Read,
        progress: Progress,
        namespace: NamespaceId,
        id: IntentId,
        until: Until,
    ) -> Result<bool, GateError> {
        let Some(head) = query::head(state, namespace, id)? else { return Ok(true) };
        Ok(match until {
            Until::Decided => head.phase != Phase::Held,
            Until::Done => head.phase.is_terminal() || head.phase == Phase::InDoubt,
            Until::Idle => !matches!(
                self.waiting_for(state, progress, namespace, &head)?,
                Some(WaitingFor::Read(OwnRead::Preview) | WaitingFor::Turn | WaitingFor::Target)
            ),
        })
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
