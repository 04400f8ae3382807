//! Moves intents between queues, and starts those that are ready.
//!
//! An intent is read when it changes, and joins its destination's queue. It is read again when it
//! gets a slot. Then it starts, or moves to the queue of its obstacle and is left alone there.
//! Invariant: a queue only says when to read an intent. The ledger says what is done for it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use gate::{
    EarlyClaim, FreeSlots, GateError, Obstacle, Pending, READ_BACK_OFF_MAX, READ_BACK_OFF_MIN,
};
use ledger::query::Step;
use tokio::time::Instant;
use types::limits::RETRY_AFTER_MS_MAX;
use types::{Destination, LogTime};

use crate::scheduler::attempt::{AttemptResult, LeaderTerm};
use crate::scheduler::lanes::{LaneId, Lanes, Slot};
use crate::scheduler::queues::{Job, Queues, Rank, Wait};
use crate::scheduler::tasks::{TaskResult, Tasks};

/// Intents that are read before other tasks get the thread.
pub(super) const READS_AT_A_TIME: usize = 128;
/// Back-off before an intent is claimed again, by the number of the attempt that ended.
const AGAIN_AFTER: [Duration; 5] = [
    Duration::from_secs(1),
    Duration::from_secs(1),
    Duration::from_secs(5),
    Duration::from_secs(30),
    Duration::from_secs(120),
];

/// The waiting and the running intents of one term.
pub(super) struct Dispatcher {
    term: Arc<LeaderTerm>,
    pub(super) queues: Queues,
    pub(super) lanes: Lanes,
    pub(super) tasks: Tasks,
    running: BTreeMap<Job, Running>,
    /// The `order_by` keys of the running claims.
    turns: BTreeSet<Wait>,
    /// The destinations for which this term has claimed an intent.
    tried: BTreeSet<LaneId>,
    /// The intents whose previews have failed in this term, and are retried.
    unread: BTreeMap<Job, Unread>,
}

#[derive(Clone, Copy)]
struct Unread {
    failures: u32,
    failed_at: Instant,
}

struct Running {
    slot: Slot,
    /// False once the call has succeeded, and only its report is left.
    has_slot: bool,
    is_retry: bool,
    rank: Rank,
    turn: Option<Wait>,
}

impl Dispatcher {
    pub(super) fn new(term: Arc<LeaderTerm>) -> Self {
        Self {
            term,
            queues: Queues::default(),
            lanes: Lanes::default(),
            tasks: Tasks::default(),
            running: BTreeMap::new(),
            turns: BTreeSet::new(),
            tried: BTreeSet::new(),
            unread: BTreeMap::new(),
        }
    }

    /// Frees the slots of calls that have succeeded, so that their reports can share a log entry
    /// with the next claims. Returns whether an intent waits for one of these slots.
    pub(super) fn free_slots(&mut self) -> bool {
        let mut has_backlog = false;
        for job in self.term.take_succeeded() {
            let Some(running) = self.running.get_mut(&job) else { continue };
            if std::mem::take(&mut running.has_slot) {
                self.lanes.give_back(&running.slot, true);
                has_backlog |= self.queues.first(&Wait::Claim(running.slot.lane.clone())).is_some();
            }
        }
        has_backlog
    }

    /// Frees what a task had, however it ended.
    pub(super) fn ended(&mut self, ended: TaskResult) {
        let (job, result) = ended;
        let Some(Running { slot, has_slot, is_retry, rank, turn }) = self.running.remove(&job)
        else {
            return;
        };
        if is_retry {
            self.lanes.of(&slot).is_retrying = false;
        }
        if has_slot {
            self.lanes.give_back(&slot, false);
        }
        if let Some(turn) = turn {
            self.turns.remove(&turn);
            self.queues.release_first(&turn);
        }
        let result = result.unwrap_or_else(|error| {
            // A started order stays open and is never called again here; its time-out puts it in
            // doubt. What was not claimed is retried after a back-off.
            let intent = job.intent;
            tracing::error!(%intent, %error, "an attempt ended without reporting its outcome");
            AttemptResult::Later(u32::MAX)
        });
        match result {
            AttemptResult::Done => self.queues.mark_changed(job),
            AttemptResult::Later(attempt) => self.back_off(job, attempt),
            AttemptResult::NoSecret => self.queues.put(job, Wait::Secret(slot.lane), rank),
            AttemptResult::Unread(retry_after) => self.retry_preview(job, &slot, retry_after),
        }
    }

    /// The intent backs off, and its destination pauses, so that the load on a failing target does
    /// not grow with the number of intents.
    fn retry_preview(&mut self, job: Job, slot: &Slot, retry_after: Duration) {
        let (now, first) = (Instant::now(), READ_BACK_OFF_MIN);
        let pause = retry_after.clamp(first, Duration::from_millis(RETRY_AFTER_MS_MAX));
        let lane = self.lanes.of(slot);
        lane.retry_at = lane.retry_at.max(Some(now + pause));
        let failures = self.unread.get(&job).map_or(0, |unread| unread.failures);
        self.unread.insert(job, Unread { failures: failures.saturating_add(1), failed_at: now });
        let back_off = backoff::exponential(first, failures).min(READ_BACK_OFF_MAX);
        self.queues.put(job, Wait::Until(now + back_off), Rank::Failed(now));
        // A reviewer may have decided during the read.
        self.queues.mark_changed(job);
    }

    /// Reads some changed intents, and starts some ready ones. Returns whether more are left.
    pub(super) fn advance(&mut self, now: LogTime) -> bool {
        while let Some(at) = self.queues.next_timer().filter(|at| *at <= Instant::now()) {
            self.queues.release_first(&Wait::Until(at));
        }
        for _ in 0..READS_AT_A_TIME {
            let Some(job) = self.queues.next_unread() else { break };
            if let Err(error) = self.enqueue(job) {
                self.unreadable(job, &error);
            }
        }
        for _ in 0..READS_AT_A_TIME {
            let next = self.lanes.choose(|id, lane| {
                let claim = || self.queues.first(&Wait::Claim(id.clone()));
                let other = self.queues.first(&Wait::Slot(id.clone()));
                let retry = || self.queues.first(&Wait::Retry(id.clone()));
                other
                    .or_else(|| lane.may_claim(now).then(claim).flatten())
                    .or_else(|| retry().filter(|_| lane.may_retry(Instant::now())))
            });
            let Some(job) = next else { return self.queues.has_unread() };
            if let Err(error) = self.try_to_start(job, now) {
                self.unreadable(job, &error);
            }
        }
        true
    }

    /// The slots for early claims. Call it only when [`Self::advance`] has nothing left to start.
    pub(super) fn free_for_early_claims(&self) -> impl Iterator<Item = FreeSlots> {
        self.lanes.free().map(|(lane, count)| FreeSlots {
            epoch: self.term.epoch,
            namespace: lane.namespace,
            destination: lane.name.clone(),
            count,
        })
    }

    /// Starts the task of a claim that was sent with its submit.
    pub(super) fn start_early_claim(&mut self, claim: EarlyClaim) {
        let job = Job { namespace: claim.namespace, intent: claim.intent };
        // Its id may be that of another intent. That is read after its task, with any open claim.
        if self.running.contains_key(&job) {
            return;
        }
        let lane = LaneId::new(job.namespace, Some(&claim.destination));
        let slot = Slot { lane, is_claim: true };
        let rank = Rank::Submitted(0);
        self.mark_running(job, Running { slot, has_slot: true, is_retry: false, rank, turn: None });
        let term = self.term.clone();
        self.tasks.spawn(job, async move { term.run_early_claim(claim).await });
    }

    pub(super) fn close_idle_lanes(&mut self) {
        self.lanes.close_idle(|id| {
            let waits = [Wait::Slot(id.clone()), Wait::Claim(id.clone()), Wait::Retry(id.clone())];
            waits.iter().any(|wait| self.queues.first(wait).is_some())
        });
    }

    /// Puts a changed intent into its destination's queue, or forgets it.
    fn enqueue(&mut self, job: Job) -> Result<(), GateError> {
        // A running intent is read after its task has ended.
        if self.running.contains_key(&job) {
            return Ok(());
        }
        let pending = self.term.gate.pending(self.term.epoch, job.namespace, job.intent)?;
        let Some(pending) = self.unless_finished(job, pending) else { return Ok(()) };
        if !pending.needs_claim() {
            self.pass_turn(job, &pending);
        }
        // What a reviewer has approved or refreshed does not wait for the back-off of its preview.
        let is_overtaken = !is_retry(&pending) && self.unread.remove(&job).is_some();
        if is_overtaken || !matches!(self.queues.wait_of(job), Some(Wait::Until(_))) {
            let lane = LaneId::new(job.namespace, pending.destination.as_deref());
            self.lanes.open(&lane, concurrency(&pending));
            let failed = self.unread.get(&job).map(|unread| Rank::Failed(unread.failed_at));
            self.queues.put(job, ready_queue(lane, &pending), failed.unwrap_or(rank(&pending)));
        }
        Ok(())
    }

    /// Starts the first intent of a lane that has a free slot, or finds out what it waits for.
    fn try_to_start(&mut self, job: Job, now: LogTime) -> Result<(), GateError> {
        let Job { namespace, intent } = job;
        let pending = self.term.gate.pending_with_obstacle(self.term.epoch, namespace, intent)?;
        let Some(pending) = self.unless_finished(job, pending) else { return Ok(()) };
        let lane = LaneId::new(namespace, pending.destination.as_deref());
        if self.queues.wait_of(job) != Some(&ready_queue(lane.clone(), &pending)) {
            return self.enqueue(job);
        }
        if let Some(wait) = self.obstacle_queue(job, &pending) {
            self.queues.put(job, wait, rank(&pending));
            // It may have been released to try the secret for the others.
            self.queues.release_first(&Wait::Secret(lane));
            return Ok(());
        }
        let account = self.lanes.open(&lane, concurrency(&pending));
        if let Some(Obstacle::Paused(probe_at)) = pending.obstacle {
            // A new leader may reach a target that the last one could not.
            let waits = |found: &Destination| self.term.gate.waits_if_unreachable(found);
            let probes_now =
                !self.tried.contains(&lane) && pending.destination.as_deref().is_some_and(waits);
            account.probe_at = Some(if probes_now { now } else { probe_at });
            if !account.may_claim(now) {
                return Ok(());
            }
        }
        self.start(job, lane, pending);
        Ok(())
    }

    /// The queue of an intent that must wait although others of its destination may run.
    fn obstacle_queue(&mut self, job: Job, pending: &Pending) -> Option<Wait> {
        let turn = turn_queue(job, pending).filter(|_| pending.needs_claim());
        let wait = match pending.obstacle {
            Some(Obstacle::Behind(intent)) => {
                // The ledger's order of a key differs from the queue's if orders were requested.
                let first = Job { intent, ..job };
                if matches!(self.queues.wait_of(first), Some(Wait::Turn(..))) {
                    self.queues.mark_changed(first);
                }
                return turn;
            }
            None | Some(Obstacle::Paused(_)) => return turn.filter(|key| self.turns.contains(key)),
            Some(Obstacle::Frozen(freeze)) => Wait::Frozen(freeze),
            Some(Obstacle::Suspended) => Wait::Suspended(job.namespace, pending.head.agent),
        };
        tracing::debug!(intent = %job.intent, ?wait, "not claimed");
        self.pass_turn(job, pending);
        Some(wait)
    }

    fn start(&mut self, job: Job, lane: LaneId, pending: Pending) {
        let slot = Slot { lane, is_claim: pending.needs_claim() };
        let turn = turn_queue(job, &pending).filter(|_| slot.is_claim);
        if slot.is_claim {
            self.tried.insert(slot.lane.clone());
        }
        let (is_retry, rank) = (is_retry(&pending), rank(&pending));
        self.mark_running(job, Running { slot, has_slot: true, is_retry, rank, turn });
        let term = self.term.clone();
        self.tasks.spawn(job, async move { term.take_step(job.namespace, &pending).await });
    }

    fn mark_running(&mut self, job: Job, running: Running) {
        self.queues.remove(job);
        self.lanes.take(&running.slot);
        self.lanes.of(&running.slot).is_retrying |= running.is_retry;
        self.turns.extend(running.turn.clone());
        self.running.insert(job, running);
    }

    /// Forgets an intent for which nothing is left to do.
    fn unless_finished(&mut self, job: Job, pending: Option<Pending>) -> Option<Pending> {
        match pending.as_ref().and_then(|pending| pending.step.as_ref()) {
            None => {}
            Some(Step::Call(order)) if self.term.has_begun(order.id) => {}
            Some(_) => return pending,
        }
        self.queues.remove(job);
        self.unread.remove(&job);
        self.term.waiting.forget(job.intent);
        self.pass_turn(job, &pending?);
        None
    }

    /// An intent is not claimed now, so the next one with its `order_by` key may be.
    fn pass_turn(&mut self, job: Job, pending: &Pending) {
        if let Some(turn) = turn_queue(job, pending) {
            self.queues.release_first(&turn);
        }
    }

    fn unreadable(&mut self, job: Job, error: &GateError) {
        tracing::warn!(intent = %job.intent, %error, "a waiting intent cannot be read; retrying");
        self.back_off(job, 0);
    }

    fn back_off(&mut self, job: Job, attempt: u32) {
        let at = usize::try_from(attempt).unwrap_or(usize::MAX).min(AGAIN_AFTER.len() - 1);
        self.queues.put(job, Wait::Until(Instant::now() + AGAIN_AFTER[at]), Rank::Submitted(0));
    }
}

fn ready_queue(lane: LaneId, pending: &Pending) -> Wait {
    match pending.step {
        Some(Step::RetryRows) => Wait::Retry(lane),
        _ if pending.needs_claim() => Wait::Claim(lane),
        _ => Wait::Slot(lane),
    }
}

fn is_retry(pending: &Pending) -> bool {
    matches!(pending.step, Some(Step::RetryRows))
}

fn turn_queue(job: Job, pending: &Pending) -> Option<Wait> {
    pending.head.order_key.map(|key| Wait::Turn(job.namespace, key))
}

fn rank(pending: &Pending) -> Rank {
    match &pending.step {
        Some(Step::Begin(order) | Step::Call(order)) => Rank::Requested(order.fence.0),
        _ => Rank::Submitted(pending.head.first_leaf),
    }
}

fn concurrency(pending: &Pending) -> u16 {
    pending.destination.as_ref().map_or(1, |destination| destination.concurrency)
}
