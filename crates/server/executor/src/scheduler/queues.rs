//! The queues in which intents wait, one for each thing that they can wait for.
//!
//! They contain only the ids of intents that the ledger lists as unfinished, which bounds their
//! size. Invariant: an intent is in at most one queue, and all orders are deterministic.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use tokio::time::Instant;
use types::{AgentId, Digest, FreezeId, IntentId, NamespaceId};

use crate::scheduler::lanes::LaneId;

/// An intent with its namespace.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Job {
    pub(crate) namespace: NamespaceId,
    pub(crate) intent: IntentId,
}

/// What an intent waits for. [`Queues::next_timer`] and [`Queues::holdups`] rely on this order.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Wait {
    /// The end of its back-off.
    Until(Instant),
    /// A slot, for a step that needs no claim.
    Slot(LaneId),
    /// A slot, and the end of its destination's pause.
    Claim(LaneId),
    /// A slot that nothing else needs, and its destination's next retry of a preview.
    Retry(LaneId),
    /// The turn of its `order_by` key.
    Turn(NamespaceId, Digest),
    /// The end of a freeze.
    Frozen(FreezeId),
    /// The end of its agent's suspension.
    Suspended(NamespaceId, AgentId),
    /// A secret of its destination.
    Secret(LaneId),
}

/// The position in a queue. Orders that callers have requested come first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Rank {
    /// The log index of the request.
    Requested(u64),
    /// The number of the intent's first audit entry.
    Submitted(u64),
    /// When its preview last failed, so that the retries of a destination take turns.
    Failed(Instant),
}

type Queue = BTreeSet<(Rank, Job)>;

#[derive(Default)]
pub(super) struct Queues {
    /// None of them is empty.
    queues: BTreeMap<Arc<Wait>, Queue>,
    places: BTreeMap<Job, (Arc<Wait>, Rank)>,
    /// Intents to read again. They go before released queues, which may be long.
    changed: BTreeSet<Job>,
    released: VecDeque<Queue>,
}

impl Queues {
    /// Moves an intent into a queue.
    pub(super) fn put(&mut self, job: Job, wait: Wait, rank: Rank) {
        self.remove(job);
        let queue = self.queues.entry(Arc::new(wait));
        self.places.insert(job, (queue.key().clone(), rank));
        queue.or_default().insert((rank, job));
    }

    pub(super) fn remove(&mut self, job: Job) {
        let Some((wait, rank)) = self.places.remove(&job) else { return };
        let Some(queue) = self.queues.get_mut(&wait) else { return };
        queue.remove(&(rank, job));
        if queue.is_empty() {
            self.queues.remove(&wait);
        }
    }

    /// What an intent was last found waiting for.
    pub(super) fn wait_of(&self, job: Job) -> Option<&Wait> {
        self.places.get(&job).map(|(wait, _)| wait.as_ref())
    }

    pub(super) fn first(&self, wait: &Wait) -> Option<Job> {
        self.queues.get(wait)?.first().map(|(_, job)| *job)
    }

    /// Has an intent read again.
    pub(super) fn mark_changed(&mut self, job: Job) {
        self.changed.insert(job);
    }

    /// Takes the first intent out of a queue, and has it read again.
    pub(super) fn release_first(&mut self, wait: &Wait) {
        if let Some(job) = self.first(wait) {
            self.remove(job);
            self.mark_changed(job);
        }
    }

    /// Has a whole queue read again. The cost of this call does not depend on the queue's length.
    pub(super) fn release(&mut self, wait: &Wait) {
        self.released.extend(self.queues.remove(wait));
    }

    /// The number of intents that are marked as changed.
    pub(super) fn changed(&self) -> usize {
        self.changed.len()
    }

    pub(super) fn has_unread(&self) -> bool {
        !self.changed.is_empty() || !self.released.is_empty()
    }

    /// The next intent to read again.
    pub(super) fn next_unread(&mut self) -> Option<Job> {
        if let Some(job) = self.changed.pop_first() {
            return Some(job);
        }
        let queue = self.released.front_mut()?;
        let first = queue.pop_first();
        if queue.is_empty() {
            self.released.pop_front();
        }
        first.map(|(_, job)| job)
    }

    /// When the next back-off ends.
    pub(super) fn next_timer(&self) -> Option<Instant> {
        match self.queues.keys().next()?.as_ref() {
            Wait::Until(at) => Some(*at),
            _ => None,
        }
    }

    /// The freezes, suspensions and secrets that intents wait for.
    pub(super) fn holdups(&self) -> Vec<Arc<Wait>> {
        let first = Wait::Frozen(FreezeId(0));
        self.queues.range::<Wait, _>(first..).map(|(wait, _)| wait.clone()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn job(number: u64) -> Job {
        Job { namespace: NamespaceId::DEFAULT, intent: IntentId(number) }
    }

    #[test]
    fn a_released_queue_is_read_in_order_after_new_changes() {
        let (mut queues, frozen, now) =
            (Queues::default(), Wait::Frozen(FreezeId(7)), Instant::now());
        queues.put(job(1), frozen.clone(), Rank::Submitted(5));
        queues.put(job(2), frozen.clone(), Rank::Submitted(4));
        queues.put(job(3), frozen.clone(), Rank::Requested(9));
        queues.put(job(4), frozen.clone(), Rank::Submitted(1));
        queues.put(job(4), Wait::Until(now), Rank::Submitted(1));
        assert!(!queues.has_unread(), "waiting intents are not read");
        assert_eq!(queues.holdups(), [Arc::new(frozen.clone())]);
        assert_eq!(queues.next_timer(), Some(now));

        queues.release(&frozen);
        queues.mark_changed(job(8));
        let read: Vec<_> = std::iter::from_fn(|| queues.next_unread()).collect();
        assert_eq!(read, [8, 3, 2, 1].map(job));
        (1..=4).for_each(|number| queues.remove(job(number)));
        assert!(queues.places.is_empty() && queues.queues.is_empty() && !queues.has_unread());
    }
}
