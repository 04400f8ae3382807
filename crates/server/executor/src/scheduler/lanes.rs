//! Slots: how many tasks each destination may run at a time. A *lane* is one destination's account.
//!
//! A call cannot be interrupted, so hanging targets can fill the shared slots for minutes.
//! Invariant: a destination that has work gets a few slots even then.

use std::collections::BTreeMap;
use std::sync::Arc;

use tokio::time::Instant;
use types::{Destination, LogTime, NamespaceId};

/// The slots that any destination can take.
const SHARED_SLOTS: usize = 256;
/// The most slots that a destination gets while the shared ones are all taken.
const RESERVED_SLOTS: usize = 16;
/// All slots together.
const SLOTS_MAX: usize = 1_024;

/// A destination. The name is empty for intents that no destination serves any more.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct LaneId {
    pub(super) namespace: NamespaceId,
    pub(super) name: Arc<str>,
}

/// The destinations that have running or ready work.
#[derive(Default)]
pub(super) struct Lanes {
    lanes: BTreeMap<LaneId, Lane>,
    running: usize,
    /// The number of slots that have been taken so far.
    turns: u64,
}

#[derive(Default)]
pub(super) struct Lane {
    concurrency: usize,
    running: usize,
    /// The running tasks that began with a claim.
    claims: usize,
    last_turn: u64,
    /// The last task that gave back a slot had made a successful call.
    has_succeeded: bool,
    /// Its circuit breaker was found open, and admits one call from this time on.
    pub(super) probe_at: Option<LogTime>,
    /// The retry of a preview is running. There is one at a time.
    pub(super) is_retrying: bool,
    /// A preview has failed, and none is retried before this time.
    pub(super) retry_at: Option<Instant>,
}

/// The right to run one task.
pub(super) struct Slot {
    pub(super) lane: LaneId,
    pub(super) is_claim: bool,
}

impl LaneId {
    pub(super) fn new(namespace: NamespaceId, destination: Option<&Destination>) -> Self {
        Self { namespace, name: destination.map_or("", |found| found.name.as_str()).into() }
    }
}

impl Lane {
    pub(super) fn may_claim(&self, now: LogTime) -> bool {
        self.probe_at.is_none_or(|at| at <= now && self.claims == 0)
    }

    pub(super) fn may_retry(&self, now: Instant) -> bool {
        !self.is_retrying && self.retry_at.is_none_or(|at| at <= now)
    }
}

impl Lanes {
    /// Adds a lane, or updates its limit.
    pub(super) fn open(&mut self, id: &LaneId, concurrency: u16) -> &mut Lane {
        let lane = self.lanes.entry(id.clone()).or_default();
        lane.concurrency = usize::from(concurrency.max(1));
        lane
    }

    /// A lane that has a running task.
    pub(super) fn of(&mut self, slot: &Slot) -> &mut Lane {
        self.lanes.get_mut(&slot.lane).expect("a lane with a task is not closed")
    }

    /// The work that gets the next slot: that of the lane which runs the fewest tasks, and among
    /// those of the one that has waited longest.
    pub(super) fn choose<T>(&self, ready: impl Fn(&LaneId, &Lane) -> Option<T>) -> Option<T> {
        let limit = match self.running {
            ..SHARED_SLOTS => usize::MAX,
            SLOTS_MAX.. => 0,
            _ => (SHARED_SLOTS / self.lanes.len()).clamp(1, RESERVED_SLOTS),
        };
        self.lanes
            .iter()
            .filter(|(_, lane)| lane.running < lane.concurrency.min(limit))
            .filter_map(|(id, lane)| Some((lane, ready(id, lane)?)))
            .min_by_key(|(lane, _)| (lane.running, lane.last_turn))
            .map(|(_, work)| work)
    }

    /// The slots that early claims may take, which are shared ones. A destination gets them only
    /// while its calls succeed, because an early claim comes before any check of its secrets.
    pub(super) fn free(&self) -> impl Iterator<Item = (&LaneId, usize)> {
        let mut shared = SHARED_SLOTS.saturating_sub(self.running);
        self.lanes.iter().filter(|(_, lane)| lane.has_succeeded).filter_map(move |(id, lane)| {
            let count = lane.concurrency.saturating_sub(lane.running).min(shared);
            shared -= count;
            (count > 0).then_some((id, count))
        })
    }

    pub(super) fn take(&mut self, slot: &Slot) {
        let lane = self.lanes.entry(slot.lane.clone()).or_default();
        self.turns += 1;
        self.running += 1;
        lane.running += 1;
        lane.claims += usize::from(slot.is_claim);
        lane.last_turn = self.turns;
    }

    pub(super) fn give_back(&mut self, slot: &Slot, has_succeeded: bool) {
        self.running -= 1;
        let lane = self.of(slot);
        lane.running -= 1;
        lane.claims -= usize::from(slot.is_claim);
        lane.has_succeeded = has_succeeded;
    }

    /// Has every circuit breaker read again before its next claim.
    pub(super) fn forget_pauses(&mut self) {
        self.lanes.values_mut().for_each(|lane| lane.probe_at = None);
    }

    /// Removes the lanes that have neither running nor ready work, nor a pause between retries.
    pub(super) fn close_idle(&mut self, has_work: impl Fn(&LaneId) -> bool) {
        let now = Instant::now();
        self.lanes.retain(|id, lane| lane.running > 0 || !lane.may_retry(now) || has_work(id));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lane(number: usize) -> LaneId {
        LaneId { namespace: NamespaceId::DEFAULT, name: number.to_string().into() }
    }

    /// Gives out every free slot, to lanes whose work never runs out.
    fn fill(lanes: &mut Lanes) -> Vec<Slot> {
        let mut taken = Vec::new();
        while let Some(slot) = lanes.choose(|id, _| Some(Slot { lane: id.clone(), is_claim: true }))
        {
            lanes.take(&slot);
            taken.push(slot);
        }
        taken
    }

    #[test]
    fn each_destination_gets_slots_beside_many_hanging_ones() {
        let mut lanes = Lanes::default();
        let mut got = Vec::new();
        for number in 0..200 {
            lanes.open(&lane(number), 256);
            got.push(fill(&mut lanes).len());
        }
        assert_eq!([got[0], got[1], got[15], got[31], got[99]], [256, 16, 16, 8, 2]);
        assert_eq!(got.iter().sum::<usize>(), SLOTS_MAX);
    }

    #[test]
    fn early_claims_get_the_shared_slots_of_destinations_whose_calls_succeed() {
        let mut lanes = Lanes::default();
        for (number, concurrency, has_succeeded) in [(0, 4, true), (1, 4, false), (2, 256, true)] {
            let slot = Slot { lane: lane(number), is_claim: true };
            lanes.open(&slot.lane, concurrency);
            (0..2).for_each(|_| lanes.take(&slot));
            lanes.give_back(&slot, has_succeeded);
        }
        let free: Vec<_> = lanes.free().collect();
        assert_eq!(free, [(&lane(0), 3), (&lane(2), SHARED_SLOTS - 3 - 3)]);
    }

    #[test]
    fn an_idle_lane_keeps_its_pause_between_retries() {
        let (mut lanes, now) = (Lanes::default(), Instant::now());
        let later = now + std::time::Duration::from_secs(3_600);
        lanes.open(&lane(0), 4).retry_at = Some(later);
        lanes.close_idle(|_| false);
        let paused = lanes.open(&lane(0), 4);
        assert!(!paused.may_retry(now) && paused.may_retry(later));
        paused.is_retrying = true;
        assert!(!paused.may_retry(later), "one at a time");
    }

    #[test]
    fn freed_slots_even_out_the_shares() {
        let mut lanes = Lanes::default();
        lanes.open(&lane(0), 256);
        let first = fill(&mut lanes);
        lanes.open(&lane(1), 256);
        lanes.open(&lane(2), 4);
        for slot in &first {
            lanes.give_back(slot, true);
            fill(&mut lanes);
        }
        let running: Vec<_> = lanes.lanes.values().map(|lane| lane.running).collect();
        assert_eq!(running, [126, 126, 4]);
    }
}
