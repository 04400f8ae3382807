//! The scheduler of one term: follows the ledger's hints, and sends claims and reports in batches.
//!
//! Invariant: no intent depends on a hint. A *sweep* reads all that the ledger lists for the
//! executor. It runs at full speed when the term begins and whenever hints may be missing, and
//! otherwise advances by one page at each review.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use gate::{Collector, GateError};
use ledger::forms::Effect;
use ledger::query::PendingCursor;
use tokio::sync::broadcast::error::RecvError;
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until};

use crate::scheduler::attempt::LeaderTerm;
use crate::scheduler::dispatch::{Dispatcher, READS_AT_A_TIME};
use crate::scheduler::queues::{Job, Wait};

/// The longest pause between two rounds.
const REST_MAX: Duration = Duration::from_secs(1);
/// The pause before the settling of a freeze is tried again.
const SETTLE_AGAIN_AFTER: Duration = Duration::from_millis(50);
/// How often a missing secret is tried, and the ledger is read without a hint.
const REVIEW_EVERY: Duration = Duration::from_secs(5);
/// While a destination has a backlog, how long reports and claims wait for those of other calls.
/// A log entry costs about as much as ten commands in it.
const LINGER: Duration = Duration::from_millis(2);

pub(super) struct Scheduler {
    term: Arc<LeaderTerm>,
    dispatcher: Dispatcher,
    cursor: PendingCursor,
    /// How often the sweep must still reach the end of the lists at full speed.
    sweeps_left: u8,
    review_at: Instant,
    /// When freezes and the other hold-ups are to be read again.
    holdups_at: Instant,
    /// Until when the collected commands wait for more.
    send_at: Option<Instant>,
    /// Until when the collected reports wait for the next submit.
    report_at: Option<Instant>,
}

impl Scheduler {
    pub(super) fn new(term: Arc<LeaderTerm>) -> Self {
        let now = Instant::now();
        Self {
            dispatcher: Dispatcher::new(term.clone()),
            term,
            cursor: PendingCursor::default(),
            sweeps_left: 1,
            review_at: now + REVIEW_EVERY,
            holdups_at: now,
            send_at: None,
            report_at: None,
        }
    }

    /// Continues until the stop signal or the end of the term.
    pub(super) async fn run(&mut self, stopping: &mut watch::Receiver<bool>) {
        // Before the first sweep, so that no change falls between the two.
        let mut effects = self.term.gate.effects();
        let collector = Collector::new(self.term.gate.clone());
        let mut timer = std::pin::pin!(sleep_until(Instant::now()));
        while self.term.is_current() {
            let has_more = self.round(&collector);
            let timers = [self.send_at, self.report_at, self.dispatcher.queues.next_timer()];
            let wake_at = timers.into_iter().flatten().fold(self.holdups_at, Instant::min);
            if timer.deadline() != wake_at {
                timer.as_mut().reset(wake_at);
            }
            if has_more {
                tokio::task::yield_now().await;
            }
            tokio::select! {
                biased;
                _ = stopping.wait_for(|stop| *stop) => break,
                hints = effects.recv(), if !effects.is_closed() => self.note(hints),
                Some(ended) = self.dispatcher.tasks.next() => self.dispatcher.ended(ended),
                () = collector.added() => {}
                () = std::future::ready(()), if has_more => {}
                () = &mut timer => {}
            }
            // A round can take longer than an entry, and a freeze must not queue behind its hints.
            for _ in 0..effects.len() {
                if !effects.is_empty() {
                    self.note(effects.recv().await);
                }
            }
        }
        // Their tasks give the orders back, which would otherwise be in doubt.
        self.start_early_claims(&collector);
    }

    /// Lets started calls complete; what has not by then is in doubt.
    pub(super) async fn drain(&mut self, within: Duration) {
        self.term.draining.store(true, Ordering::Release);
        // The last fifth is for the step that is running, and for the report.
        _ = self.term.last_steps_by.set((Instant::now() + within * 4 / 5).into_std());
        for ended in self.dispatcher.tasks.ended_within(within).await {
            self.dispatcher.ended(ended);
        }
        if !self.dispatcher.tasks.is_empty() {
            let left = self.dispatcher.tasks.len();
            tracing::warn!(left, "calls timed out on shutdown; they will be in doubt");
        }
        self.dispatcher.tasks.shutdown().await;
    }

    fn note(&mut self, hints: Result<Arc<Vec<Effect>>, RecvError>) {
        let Ok(hints) = hints else { return self.read_everything() };
        for hint in hints.iter() {
            match *hint {
                Effect::WorkChanged(namespace, intent) => {
                    self.dispatcher.queues.mark_changed(Job { namespace, intent });
                }
                Effect::BreakerSwitched => self.dispatcher.lanes.forget_pauses(),
                Effect::FreezesChanged | Effect::PrincipalsChanged => {
                    self.holdups_at = Instant::now();
                }
                // Any intent may have another destination now. A snapshot gives this hint too.
                Effect::SettingsChanged => self.read_everything(),
                _ => {}
            }
        }
    }

    fn read_everything(&mut self) {
        if self.sweeps_left == 0 {
            self.cursor = PendingCursor::default();
        }
        // A fast sweep is finished first, or frequent changes would keep it from the last intents.
        self.sweeps_left = (self.sweeps_left + 1).min(2);
        self.holdups_at = Instant::now();
        self.dispatcher.lanes.forget_pauses();
    }

    /// Takes back the slots that were offered, and starts a task for each one that was taken.
    fn start_early_claims(&mut self, collector: &Collector) {
        for claim in collector.withdraw_offer() {
            self.dispatcher.start_early_claim(claim);
        }
    }

    /// Does a bounded amount of work, and returns whether more is left.
    fn round(&mut self, collector: &Collector) -> bool {
        let now = Instant::now();
        self.start_early_claims(collector);
        while let Some(ended) = self.dispatcher.tasks.try_next() {
            self.dispatcher.ended(ended);
        }
        if self.dispatcher.free_slots() {
            self.send_at.get_or_insert(now + LINGER);
        }
        let read = self.read_ledger(now);
        if let Err(error) = &read {
            tracing::warn!(%error, "runnable intents cannot be read; retrying");
        }
        let has_more =
            self.dispatcher.advance(self.term.gate.log().leader_time().unwrap_or_default());
        let tasks = self.dispatcher.tasks.len();
        self.report_at = None;
        // Once every task waits for the log, no further command can come.
        if self.send_at.is_none_or(|at| at <= now) || collector.unanswered() >= tasks {
            self.send_at = None;
            self.report_at = collector.send(now);
        }
        if !has_more && self.sweeps_left == 0 {
            collector.offer(self.dispatcher.free_for_early_claims());
        }
        self.term.meters.running(tasks);
        self.term.meters.without_secret(self.term.waiting.count());
        has_more || (read.is_ok() && self.sweeps_left > 0)
    }

    fn read_ledger(&mut self, now: Instant) -> Result<(), GateError> {
        if self.holdups_at <= now {
            self.holdups_at = now + REST_MAX;
            self.dispatcher.close_idle_lanes();
            self.release_holdups(now)?;
        }
        if self.review_at <= now {
            self.review_at = now + REVIEW_EVERY;
            self.dispatcher.lanes.forget_pauses();
            let queues = &mut self.dispatcher.queues;
            for wait in queues.holdups() {
                if matches!(*wait, Wait::Secret(_)) {
                    queues.release_first(&wait);
                }
            }
            self.sweep_page()?;
        } else if self.sweeps_left > 0 && self.dispatcher.queues.changed() < READS_AT_A_TIME {
            self.sweep_page()?;
        }
        Ok(())
    }

    /// Settles new freezes, and releases the queues whose hold-up has ended.
    fn release_holdups(&mut self, now: Instant) -> Result<(), GateError> {
        let marks = self.term.gate.freeze_marks()?;
        if marks.iter().any(|(.., is_settled)| !is_settled) {
            self.term.clone().settle();
            self.holdups_at = now + SETTLE_AGAIN_AFTER;
        }
        for wait in self.dispatcher.queues.holdups() {
            let lasts = match &*wait {
                Wait::Frozen(freeze) => marks.iter().any(|(_, id, _)| id == freeze),
                Wait::Suspended(namespace, agent) => {
                    self.term.gate.is_suspended(*namespace, *agent)?
                }
                Wait::Secret(lane) => self.term.waiting.lacks(lane),
                _ => true,
            };
            if !lasts {
                self.dispatcher.queues.release(&wait);
            }
        }
        Ok(())
    }

    fn sweep_page(&mut self) -> Result<(), GateError> {
        let page = self.term.gate.pending_page(self.cursor, READS_AT_A_TIME)?;
        let queues = &mut self.dispatcher.queues;
        for (namespace, intent) in page.intents {
            let job = Job { namespace, intent };
            // One intent tries a missing secret for all, unless documents may have changed.
            if self.sweeps_left > 0 || !matches!(queues.wait_of(job), Some(Wait::Secret(_))) {
                queues.mark_changed(job);
            }
        }
        self.cursor = page.next.unwrap_or_default();
        if page.next.is_none() {
            self.sweeps_left = self.sweeps_left.saturating_sub(1);
        }
        Ok(())
    }
}
