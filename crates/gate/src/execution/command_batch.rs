//! The executor's commands that wait to share a log entry.

use std::sync::atomic::AtomicUsize;

use ledger::Envelope;
use parking_lot::Mutex;
use tokio::sync::{Notify, oneshot};

use crate::people::caller::Queued;

#[derive(Default)]
pub(crate) struct CommandBatch {
    /// At most one for each task of the executor. `None` without a collector.
    pub(super) collected: Mutex<Option<Vec<Collected>>>,
    pub(super) added: Notify,
    pub(super) unanswered: AtomicUsize,
}

pub(super) struct Collected {
    pub(super) envelope: Envelope,
    pub(super) bytes: Vec<u8>,
    pub(super) queued: oneshot::Sender<Queued>,
}
