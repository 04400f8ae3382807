//! Turns between the API keys whose commands wait for the log: start-time fair queueing.
//!
//! Each command gets a virtual start time, after the bytes that its key has queued before it.
//! Invariant: the start times of one key grow, so its commands keep their order.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::time::Instant;
use types::KeyId;

/// What a command costs besides its bytes.
const COMMAND_COST: u64 = 256;
/// Bytes of one key in an entry while others are active: they wait for the entry before theirs.
const ROUND: u64 = 128 * 1024;
/// How long a key counts as active.
const ACTIVE: Duration = Duration::from_secs(1);

/// `None` stands for the cluster itself, and for requests with a token.
#[derive(Default)]
pub(crate) struct Senders {
    finish: BTreeMap<Option<KeyId>, u64>,
    virtual_time: u64,
    last: Option<KeyId>,
    shared_until: Option<Instant>,
}

impl Senders {
    /// The virtual start time of a new command.
    pub(crate) fn start(&mut self, sender: Option<KeyId>, bytes: usize) -> u64 {
        if let Some(key) = sender
            && self.last.replace(key).is_some_and(|last| last != key)
        {
            self.shared_until = Some(Instant::now() + ACTIVE);
        }
        let finish = self.finish.entry(sender).or_default();
        let start = self.virtual_time.max(*finish);
        *finish = start + COMMAND_COST + bytes as u64;
        start
    }

    /// Whether a command of this sender may still be waiting.
    pub(crate) fn has_backlog(&self, sender: Option<KeyId>) -> bool {
        self.finish.get(&sender).is_some_and(|finish| *finish > self.virtual_time)
    }

    /// The virtual time at which an entry ends whose first command has this start.
    pub(crate) fn round_ends(&mut self, first: u64) -> u64 {
        let now = self.virtual_time;
        self.finish.retain(|_, finish| *finish > now);
        let is_shared = self.shared_until.is_some_and(|until| Instant::now() < until);
        if is_shared { first.max(now) + ROUND } else { u64::MAX }
    }

    /// A command with this start has left the queue, or a round has ended here.
    pub(crate) fn reached(&mut self, time: u64) {
        self.virtual_time = self.virtual_time.max(time);
    }

    /// Nothing waits, so nobody is ahead.
    pub(crate) fn drained(&mut self) {
        self.finish.clear();
    }
}
