//! The executor's claims and reports, collected so that they share a log entry.
//!
//! The log combines the commands that wait in its queue, but an idle log takes the first one alone.
//! Invariant: commands keep their order, and are collected only while a [`Collector`] exists.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use cluster_keys::random;
use cluster_log::ProposeError;
use ledger::forms::{Command, Envelope, encode_command};
use tokio::sync::oneshot;
use tokio::time::Instant;
use traces::{Span, SpanKind};
use types::{IntentId, NamespaceId};

use crate::errors::GateError;
use crate::execution::command_batch::{Collected, EarlyClaim, FreeSlots};
use crate::handle::Gate;
use crate::intents::waiters::Watched;
use crate::people::caller::CommandReply;

/// Decides when claims and reports go to the log. Dropping it sends them, and ends the collecting.
pub struct Collector(Arc<Gate>);

/// Counts a command until it is answered, or its task is aborted.
pub(super) struct Unanswered<'a>(&'a AtomicUsize);

impl Collector {
    /// Starts to collect. A gate has one executor, and so one collector at a time.
    #[must_use]
    pub fn new(gate: Arc<Gate>) -> Self {
        gate.command_batch.open.lock().get_or_insert_default();
        Self(gate)
    }

    /// Waits until another command has been collected, or one has become urgent.
    pub async fn added(&self) {
        self.0.command_batch.added.notified().await;
    }

    /// The number of claims and reports that have no answer yet, whether sent or not.
    #[must_use]
    pub fn unanswered(&self) -> usize {
        self.0.command_batch.unanswered.load(Ordering::Acquire)
    }

    /// Puts the collected commands into the log's queue. If all of them are waiting for the next
    /// submit, it leaves them, and returns when to call it again.
    #[must_use]
    pub fn send(&self, now: Instant) -> Option<Instant> {
        let mut open = self.0.command_batch.open.lock();
        let collected = &mut open.as_mut()?.collected;
        let first = collected.iter().map(|it| it.waits.map_or(now, |(_, until)| until)).min()?;
        if first > now {
            return Some(first);
        }
        self.0.queue_collected(collected);
        None
    }

    /// Lets submits take these slots for early claims.
    pub fn offer(&self, slots: impl Iterator<Item = FreeSlots>) {
        if let Some(open) = self.0.command_batch.open.lock().as_mut() {
            open.free.extend(slots);
        }
    }

    /// Withdraws the offered slots, and returns the early claims that have taken some.
    #[must_use]
    pub fn withdraw_offer(&self) -> Vec<EarlyClaim> {
        let mut open = self.0.command_batch.open.lock();
        let Some(open) = open.as_mut() else { return Vec::new() };
        open.free.clear();
        std::mem::take(&mut open.early_claims)
    }
}

impl Drop for Collector {
    fn drop(&mut self) {
        // The lock is kept, so that no later command overtakes these.
        let mut open = self.0.command_batch.open.lock();
        if let Some(mut open) = open.take() {
            self.0.queue_collected(&mut open.collected);
        }
    }
}

impl Gate {
    /// Sends a command of the executor with the next batch, and waits for its answer. The command
    /// may wait for the next submit if `may_wait` names its intent, and no caller waits for that.
    pub(crate) async fn send_in_batch(
        &self,
        namespace: NamespaceId,
        command: Command,
        may_wait: Option<IntentId>,
    ) -> Result<CommandReply, GateError> {
        let envelope =
            Envelope { request: random(), credential: None, namespace, request_key: None, command };
        let (batch, bytes) = (&self.command_batch, encode_command(&envelope));
        let (queued, receiver) = oneshot::channel();
        let span = match batch.open.lock().as_mut() {
            Some(open) => {
                let may_wait = may_wait.filter(|id| !self.waiters.has(Watched::Intent(*id)));
                let waits = may_wait.zip(open.next_submit_by(Instant::now()));
                open.collected.push(Collected { envelope, bytes, queued, waits });
                // The task that queues it does not know this command's trace.
                Some(Span::child("gate.commit", SpanKind::Internal, traces::current()))
            }
            None => {
                _ = queued.send(self.queue(&envelope, || bytes));
                None
            }
        };
        let _unanswered = Unanswered::new(&batch.unanswered);
        batch.added.notify_one();
        let mut queued = receiver.await.map_err(|_| ProposeError::Stopping)?;
        if let Some(span) = span {
            queued.span = span;
        }
        self.answer(queued).await
    }

    pub(super) fn queue_collected(&self, collected: &mut Vec<Collected>) {
        for Collected { envelope, bytes, queued, .. } in collected.drain(..) {
            _ = queued.send(self.queue_in_trace(&envelope, None, || bytes));
        }
    }
}

impl<'a> Unanswered<'a> {
    pub(super) fn new(count: &'a AtomicUsize) -> Self {
        count.fetch_add(1, Ordering::AcqRel);
        Self(count)
    }
}

impl Drop for Unanswered<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::AcqRel);
    }
}
