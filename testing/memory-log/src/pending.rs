//! Keeps commands waiting, so that a test chooses when they are applied, and in which order.

use std::collections::VecDeque;
use std::time::Duration;

use cluster_log::{Committed, ProposeError, Reach};
use ledger::forms::{BatchHeader, Command, decode_batch, encode_batch, encode_command};
use tokio::sync::oneshot;
use types::limits::BATCH_COMMANDS_MAX;
use types::{LogTime, NodeId};

use crate::handle::MemoryLog;

/// The ledger compares times, so a command must be later than the answer that it follows.
const ENTRY_TAKES: Duration = Duration::from_millis(1);

/// A command that is not applied yet, and who waits for it.
pub(crate) struct Pending {
    pub(crate) command: Vec<u8>,
    pub(crate) reach: Reach,
    pub(crate) reply: oneshot::Sender<Result<Committed, ProposeError>>,
}

impl MemoryLog {
    /// Pauses applying, except for commands that [`Self::let_go`] releases.
    pub fn keep_waiting(&self) {
        *self.pending.lock() = Some(VecDeque::new());
    }

    /// Number of pending commands.
    pub fn waiting(&self) -> usize {
        self.pending.lock().as_ref().map_or(0, VecDeque::len)
    }

    /// Changes the pending commands.
    pub fn edit_waiting(&self, edit: impl Fn(&mut Command)) {
        for pending in self.pending.lock().iter_mut().flatten() {
            let header = BatchHeader { level: 1, time: LogTime(0), proposer: NodeId(1) };
            let batch = encode_batch(&header, &[&pending.command[..]]);
            let mut envelope = decode_batch(&batch).expect("a command").1.remove(0);
            edit(&mut envelope.command);
            pending.command = encode_command(&envelope);
        }
    }

    /// Applies the first pending commands.
    pub fn let_go(&self, count: usize) {
        (0..count).for_each(|_| self.let_one_go(0));
    }

    /// Applies one of the pending commands, out of order.
    pub fn let_one_go(&self, at: usize) {
        let found = self.pending.lock().as_mut().and_then(|all| all.remove(at));
        self.commit(vec![found.expect("a command waits")]);
    }

    /// Applies all pending commands, and resumes.
    pub fn keep_no_longer(&self) {
        let all = self.pending.lock().take();
        all.into_iter().flatten().for_each(|pending| self.commit(vec![pending]));
    }

    /// Applies a command, unless applying is paused. A [running](Self::running) log first lets
    /// other tasks add to the entry, as a real leader does; any other applies it at once.
    pub(crate) fn enqueue(&self, pending: Pending) {
        if let Some(all) = &mut *self.pending.lock() {
            all.push_back(pending);
            return;
        }
        if self.cluster.stopwatch.is_none() {
            return self.commit(vec![pending]);
        }
        self.next_entry.lock().push(pending);
        let log = self.this.upgrade().expect("it is borrowed");
        tokio::spawn(async move {
            tokio::time::sleep(ENTRY_TAKES).await;
            // The lock keeps the entries in the order of their commands.
            let mut waiting = log.next_entry.lock();
            let count = waiting.len().min(BATCH_COMMANDS_MAX);
            log.commit(waiting.drain(..count).collect());
        });
    }
}
