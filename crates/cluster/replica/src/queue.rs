//! Commands queued for the log, and who waits for their answers.
//!
//! Promise: every queued command is answered, if only with an error; a full queue refuses at once.
//! Invariant: the commands of one API key leave in the order in which they came, and keys take
//! turns by bytes; a command that is retried goes first.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use bytes::Bytes;
use cluster_log::{Committed, ProposeError, Reach};
use failpoints::Bug;
use parking_lot::Mutex;
use tokio::sync::{Notify, oneshot};
use types::limits::{
    BATCH_BYTES_MAX, BATCH_COMMANDS_MAX, LOG_COMMAND_BYTES_MAX, QUEUE_BYTES_MAX, QUEUE_COMMANDS_MAX,
};

use crate::gather::ReplySlot;
use crate::senders::Senders;

/// Waits for the answer.
pub(crate) type Receiver = oneshot::Receiver<Result<Committed, ProposeError>>;

/// Who waits for an answer.
pub(crate) enum ReplySender {
    /// A caller on this node.
    Here(oneshot::Sender<Result<Committed, ProposeError>>),
    /// Another node, which forwarded the command in a batch.
    There(ReplySlot),
}

/// A command and who waits for it.
pub(crate) struct Item {
    pub(crate) command: Bytes,
    reach: Reach,
    answer: ReplySender,
    queued_at: Instant,
    /// It may be in the log already.
    was_sent: bool,
    /// Its virtual start time.
    start: u64,
}

impl Item {
    /// Answers it. A caller that is gone is ignored.
    pub(crate) fn end(self, result: Result<Committed, ProposeError>) {
        match self.answer {
            ReplySender::Here(answer) => _ = answer.send(result),
            ReplySender::There(place) => place.fill(result),
        }
    }

    /// Each with its answer; the items alone if the numbers differ.
    pub(crate) fn with_answers<A>(
        items: Vec<Self>,
        mut answers: Vec<A>,
    ) -> Result<impl Iterator<Item = (Self, A)>, Vec<Self>> {
        if Bug::ForwardedAnswersSwapped.is_planted() {
            answers.reverse();
        }
        if items.len() == answers.len() { Ok(items.into_iter().zip(answers)) } else { Err(items) }
    }

    /// Answers that the leader's queue is full: nothing happened, unless an earlier attempt
    /// succeeded.
    pub(crate) fn refuse_full(self) {
        self.fail_with(ProposeError::QueueFull);
    }

    /// Whether it may go to another leader than this node.
    fn is_for_any_leader(&self) -> bool {
        matches!(self.answer, ReplySender::Here(_)) && self.reach == Reach::Cluster
    }

    /// Those that may go to another leader than this node; the others are answered with an error.
    pub(crate) fn for_any_leader(items: Vec<Self>) -> Vec<Self> {
        let (any, here): (Vec<_>, Vec<_>) = items.into_iter().partition(Self::is_for_any_leader);
        here.into_iter().for_each(Self::fail);
        any
    }

    /// Whether nobody waits for it any more.
    fn is_given_up(&self) -> bool {
        match &self.answer {
            ReplySender::Here(answer) => answer.is_closed(),
            ReplySender::There(_) => false,
        }
    }

    /// Answers with the error that fits: never sent, or unknown.
    fn fail(self) {
        self.fail_with(ProposeError::NoLeader);
    }

    /// The same, with the reason why it was never sent.
    fn fail_with(self, never_sent: ProposeError) {
        let error = if self.was_sent { ProposeError::Unknown } else { never_sent };
        self.end(Err(error));
    }

    /// Whether it is retried after a failed attempt; otherwise its caller gets an error.
    fn stays(&self, patience: Duration) -> bool {
        self.is_for_any_leader() && !self.is_given_up() && self.queued_at.elapsed() < patience
    }
}

#[derive(Default)]
struct Waiting {
    items: VecDeque<Item>,
    senders: Senders,
    bytes: usize,
    is_closed: bool,
}

/// The queue between the servers and the log.
pub(crate) struct Queue {
    waiting: Mutex<Waiting>,
    filled: Notify,
    patience: Duration,
}

impl Queue {
    /// A queue in which a command waits this long for a leader.
    pub(crate) fn new(patience: Duration) -> Self {
        Self { waiting: Mutex::default(), filled: Notify::new(), patience }
    }

    /// Queues a command of this node.
    pub(crate) fn push(&self, command: Vec<u8>, reach: Reach) -> Result<Receiver, ProposeError> {
        let (answer, receiver) = oneshot::channel();
        match self.add(command.into(), reach, ReplySender::Here(answer)) {
            Ok(()) => Ok(receiver),
            Err((error, _)) => Err(error),
        }
    }

    /// Queues a command that another node forwarded to its leader.
    pub(crate) fn push_brought(&self, command: Bytes, place: ReplySlot) {
        if let Err((error, answer)) = self.add(command, Reach::Leader, ReplySender::There(place))
            && let ReplySender::There(place) = answer
        {
            place.fill(Err(error));
        }
    }

    fn add(
        &self,
        command: Bytes,
        reach: Reach,
        answer: ReplySender,
    ) -> Result<(), (ProposeError, ReplySender)> {
        // The leader would append it, but could never send the entry to a follower.
        if command.len() > LOG_COMMAND_BYTES_MAX {
            return Err((ProposeError::TooLarge, answer));
        }
        let sender = ledger::forms::sender_of(&command);
        let mut waiting = self.waiting.lock();
        if waiting.is_closed {
            return Err((ProposeError::Stopping, answer));
        }
        let bytes = waiting.bytes + command.len();
        // The last eighth is for senders with nothing in the queue.
        let eighths = if sender.is_some() && waiting.senders.has_backlog(sender) { 7 } else { 8 };
        if waiting.items.len() >= QUEUE_COMMANDS_MAX / 8 * eighths
            || bytes > QUEUE_BYTES_MAX / 8 * eighths
        {
            return Err((ProposeError::QueueFull, answer));
        }
        waiting.bytes = bytes;
        let queued_at = Instant::now();
        let start = waiting.senders.start(sender, ledger::forms::unpacked_bytes(&command));
        let at = waiting.items.partition_point(|item| item.start <= start);
        waiting
            .items
            .insert(at, Item { command, reach, answer, queued_at, was_sent: false, start });
        drop(waiting);
        self.filled.notify_one();
        Ok(())
    }

    /// Waits for commands and takes as many as one entry may carry; `None` once it is closed.
    pub(crate) async fn take(&self) -> Option<Vec<Item>> {
        loop {
            let filled = self.filled.notified();
            {
                let mut waiting = self.waiting.lock();
                if waiting.is_closed {
                    return None;
                }
                let batch = waiting.take();
                if !batch.is_empty() {
                    return Some(batch);
                }
            }
            filled.await;
        }
    }

    /// Puts a batch back after a failed attempt. `was_sent`: it may be in the log anyway; sent
    /// again it is recognised. What must not be retried is answered with an error.
    pub(crate) fn put_back(&self, items: Vec<Item>, was_sent: bool) {
        let mut failed = Vec::new();
        let mut waiting = self.waiting.lock();
        for mut item in items.into_iter().rev() {
            item.was_sent |= was_sent;
            if !waiting.is_closed && item.stays(self.patience) {
                waiting.bytes += item.command.len();
                waiting.items.push_front(Item { start: 0, ..item });
            } else {
                failed.push(item);
            }
        }
        drop(waiting);
        self.filled.notify_one();
        failed.into_iter().for_each(Item::fail);
    }

    /// Answers everything that has waited too long with `why`, and, on a node that does not lead,
    /// what is for a leader alone.
    pub(crate) fn expire(&self, leads: bool, why: ProposeError) {
        let mut expired = VecDeque::new();
        let mut waiting = self.waiting.lock();
        let is_due = |item: &Item| {
            let is_late = item.queued_at.elapsed() >= self.patience || item.is_given_up();
            is_late || (!leads && !item.stays(self.patience))
        };
        if waiting.items.iter().any(is_due) {
            (expired, waiting.items) = waiting.items.drain(..).partition(is_due);
            waiting.bytes -= expired.iter().map(|item| item.command.len()).sum::<usize>();
        }
        drop(waiting);
        expired.into_iter().for_each(|item| item.fail_with(why));
    }

    /// How many commands wait.
    pub(crate) fn len(&self) -> usize {
        self.waiting.lock().items.len()
    }

    /// How many bytes of commands wait.
    pub(crate) fn bytes(&self) -> usize {
        self.waiting.lock().bytes
    }

    /// Refuses new and waiting commands.
    pub(crate) fn close(&self) {
        self.waiting.lock().is_closed = true;
        self.refuse_all(ProposeError::Stopping);
        self.filled.notify_one();
    }

    /// Answers all waiting commands with `why`.
    pub(crate) fn refuse_all(&self, why: ProposeError) {
        let mut waiting = self.waiting.lock();
        waiting.bytes = 0;
        let items = std::mem::take(&mut waiting.items);
        drop(waiting);
        items.into_iter().for_each(|item| item.fail_with(why));
    }
}

impl Waiting {
    fn take(&mut self) -> Vec<Item> {
        let mut batch = Vec::new();
        let mut bytes = 0;
        let ends = self.senders.round_ends(self.items.front().map_or(0, |first| first.start));
        while let Some(next) = self.items.front() {
            // Packed commands are unpacked where they are applied.
            bytes += ledger::forms::unpacked_bytes(&next.command);
            let is_full = batch.len() >= BATCH_COMMANDS_MAX || bytes > BATCH_BYTES_MAX;
            if is_full && !batch.is_empty() {
                break;
            }
            if next.start >= ends {
                // Also a round that was not used up is over, or `next` would hardly get nearer.
                self.senders.reached(ends);
                break;
            }
            if let Some(item) = self.items.pop_front() {
                self.bytes -= item.command.len();
                self.senders.reached(item.start);
                batch.push(item);
            }
        }
        if self.items.is_empty() {
            self.senders.drained();
        }
        batch
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn queue() -> Queue {
        Queue::new(Duration::from_secs(60))
    }

    fn push(queue: &Queue, bytes: usize) -> Result<Receiver, ProposeError> {
        queue.push(vec![0; bytes], Reach::Cluster)
    }

    async fn taken(queue: &Queue) -> Vec<usize> {
        let batch = queue.take().await.expect("open");
        batch.iter().map(|item| item.command.len()).collect()
    }

    #[tokio::test]
    async fn batches_are_cut_by_count_and_bytes_and_keep_their_order() {
        let queue = queue();
        let receivers: Vec<_> =
            (0..BATCH_COMMANDS_MAX + 2).map(|at| push(&queue, at % 7).expect("room")).collect();
        assert_eq!(taken(&queue).await.len(), BATCH_COMMANDS_MAX);
        assert_eq!(taken(&queue).await.len(), 2);
        drop(receivers);
        let half = BATCH_BYTES_MAX / 2;
        for bytes in [half, half, 1, BATCH_BYTES_MAX + 1, 3] {
            _ = push(&queue, bytes).expect("room");
        }
        assert_eq!(taken(&queue).await, [half, half]);
        assert_eq!(taken(&queue).await, [1]);
        assert_eq!(taken(&queue).await, [BATCH_BYTES_MAX + 1], "a large one travels alone");
        assert_eq!(taken(&queue).await, [3]);
        assert_eq!(queue.bytes(), 0);
    }

    #[tokio::test]
    async fn keys_take_turns_and_none_fills_the_queue() {
        let queue = queue();
        let of = |key: u8, bytes: usize| {
            let mut command = [&[0x85, 0x40, key][..], &vec![0; bytes]].concat();
            command.truncate(bytes);
            queue.push(command, Reach::Cluster)
        };
        let loud: Vec<_> = (0..).map_while(|at| of(1, 100_000 + at).ok()).collect();
        let _quiet = [of(2, 10).expect("room"), of(3, 20).expect("room"), of(2, 30).expect("room")];
        assert!(loud.len() > 100);
        assert_eq!(taken(&queue).await, [100_000, 10, 20, 30, 100_001]);
        let _later = of(2, 40).expect("room");
        assert_eq!(taken(&queue).await, [40, 100_002]);

        queue.refuse_all(ProposeError::NoLeader);
        let _large = [of(4, 800_000).expect("room"), of(4, 50).expect("room")];
        let mut entries = 0;
        while !taken(&queue).await.contains(&50) {
            _ = of(2, 10).expect("room");
            entries += 1;
        }
        assert_eq!(entries, 6, "a round for each 128 KiB, however little the others send");
    }

    #[tokio::test]
    async fn what_is_packed_counts_in_a_batch_as_what_it_unpacks_to() {
        let queue = queue();
        let half = u32::try_from(BATCH_BYTES_MAX / 2).expect("it fits");
        for _ in 0..3 {
            let packed = [&[1], &half.to_be_bytes()[..], &[0; 4]].concat();
            _ = queue.push(packed, Reach::Cluster).expect("room");
        }
        assert_eq!(queue.bytes(), 27, "it waits as it is");
        assert_eq!(taken(&queue).await, [9, 9]);
        assert_eq!(taken(&queue).await, [9]);
        assert_eq!(queue.bytes(), 0);
    }

    #[tokio::test]
    async fn a_full_queue_refuses_at_once_and_a_closed_one_answers_all() {
        let queue = queue();
        let waiting: Vec<_> =
            (0..QUEUE_COMMANDS_MAX).map(|_| push(&queue, 1).expect("room")).collect();
        assert_eq!(push(&queue, 1).err(), Some(ProposeError::QueueFull));
        queue.close();
        for receiver in waiting {
            let answer = receiver.await.expect("answered");
            assert_eq!(answer.err(), Some(ProposeError::Stopping));
        }
        assert_eq!(push(&queue, 1).err(), Some(ProposeError::Stopping));
        assert!(queue.take().await.is_none());
        let big = Queue::new(Duration::from_secs(60));
        for _ in 0..QUEUE_BYTES_MAX / LOG_COMMAND_BYTES_MAX {
            _ = push(&big, LOG_COMMAND_BYTES_MAX).expect("room");
        }
        assert_eq!(push(&big, LOG_COMMAND_BYTES_MAX).err(), Some(ProposeError::QueueFull));
        assert_eq!(push(&big, LOG_COMMAND_BYTES_MAX + 1).err(), Some(ProposeError::TooLarge));
    }

    #[tokio::test]
    async fn what_comes_back_keeps_its_place_and_what_was_sent_is_unknown() {
        let queue = queue();
        let waiting: Vec<_> = (1..4).map(|bytes| push(&queue, bytes).expect("room")).collect();
        let batch = queue.take().await.expect("open");
        let late = push(&queue, 9).expect("room");
        queue.put_back(batch, true);
        assert_eq!(queue.bytes(), 1 + 2 + 3 + 9);
        queue.close();
        for receiver in waiting {
            assert_eq!(receiver.await.expect("answered").err(), Some(ProposeError::Unknown));
        }
        assert_eq!(late.await.expect("answered").err(), Some(ProposeError::Stopping));
    }

    #[tokio::test]
    async fn what_nobody_waits_for_is_not_tried_again() {
        let queue = queue();
        let (first, second) = (push(&queue, 1).expect("room"), push(&queue, 2).expect("room"));
        let leader_only = queue.push(vec![0; 3], Reach::Leader).expect("room");
        let batch = queue.take().await.expect("open");
        drop(first);
        queue.put_back(batch, false);
        assert_eq!(taken(&queue).await, [2]);
        assert_eq!(leader_only.await.expect("answered").err(), Some(ProposeError::NoLeader));
        drop(second);
    }

    #[tokio::test]
    async fn what_is_for_a_leader_alone_waits_while_this_node_leads() {
        let queue = queue();
        let mut leader_only = queue.push(vec![0; 3], Reach::Leader).expect("room");
        queue.expire(true, ProposeError::Slow);
        assert!(leader_only.try_recv().is_err(), "it waits");
        queue.expire(false, ProposeError::NoLeader);
        assert_eq!(leader_only.await.expect("answered").err(), Some(ProposeError::NoLeader));
    }

    #[tokio::test]
    async fn patience_ends() {
        let queue = Queue::new(Duration::ZERO);
        let sent = push(&queue, 1).expect("room");
        let batch = queue.take().await.expect("open");
        queue.put_back(batch, true);
        assert_eq!(sent.await.expect("answered").err(), Some(ProposeError::Unknown));
        for (leads, why) in [(true, ProposeError::Slow), (false, ProposeError::NoLeader)] {
            let waited = push(&queue, 1).expect("room");
            queue.expire(leads, why);
            assert_eq!(waited.await.expect("answered").err(), Some(why));
        }
        assert_eq!((queue.len(), queue.bytes()), (0, 0));
    }
}
