//! The executor's claims and reports, collected so that they share a log entry.
//!
//! The log combines the commands that wait in its queue, but an idle log takes the first one alone.
//! Invariant: commands keep their order, and are collected only while a [`Collector`] exists.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use cluster_keys::random;
use cluster_log::ProposeError;
use ledger::{Command, Envelope, encode_command};
use tokio::sync::oneshot;
use traces::{Span, SpanKind};
use types::NamespaceId;

use crate::errors::GateError;
use crate::execution::command_batch::Collected;
use crate::handle::Gate;
use crate::people::caller::CommandReply;

/// Decides when claims and reports go to the log. Dropping it sends them, and ends the collecting.
pub struct Collector(Arc<Gate>);

/// Counts a command until it is answered, or its task is aborted.
struct Unanswered<'a>(&'a AtomicUsize);

impl Collector {
    /// Starts to collect. A gate has one executor, and so one collector at a time.
    #[must_use]
    pub fn new(gate: Arc<Gate>) -> Self {
        gate.command_batch.collected.lock().get_or_insert_default();
        Self(gate)
    }

    /// Waits until another command has been collected.
    pub async fn added(&self) {
        self.0.command_batch.added.notified().await;
    }

    /// The number of claims and reports that have no answer yet, whether sent or not.
    #[must_use]
    pub fn unanswered(&self) -> usize {
        self.0.command_batch.unanswered.load(Ordering::Acquire)
    }

    /// Puts the collected commands into the log's queue.
    pub fn send(&self) {
        self.send_and_leave(Some(Vec::new()));
    }

    fn send_and_leave(&self, next: Option<Vec<Collected>>) {
        let mut collected = self.0.command_batch.collected.lock();
        let commands = std::mem::replace(&mut *collected, next).unwrap_or_default();
        for Collected { envelope, bytes, queued } in commands {
            _ = queued.send(self.0.queue(&envelope, || bytes));
        }
    }
}

impl Drop for Collector {
    fn drop(&mut self) {
        self.send_and_leave(None);
    }
}

impl Gate {
    /// Sends a command of the executor with the next batch, and waits for its answer.
    pub(crate) async fn send_in_batch(
        &self,
        namespace: NamespaceId,
        command: Command,
    ) -> Result<CommandReply, GateError> {
        let envelope =
            Envelope { request: random(), credential: None, namespace, request_key: None, command };
        let (batch, bytes) = (&self.command_batch, encode_command(&envelope));
        let (queued, receiver) = oneshot::channel();
        let span = match batch.collected.lock().as_mut() {
            Some(collected) => {
                collected.push(Collected { envelope, bytes, queued });
                // The collector's task does not know this command's trace.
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
}

impl<'a> Unanswered<'a> {
    fn new(count: &'a AtomicUsize) -> Self {
        count.fetch_add(1, Ordering::AcqRel);
        Self(count)
    }
}

impl Drop for Unanswered<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::AcqRel);
    }
}
