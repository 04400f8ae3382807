//! The loop: while this node leads, runnable intents are claimed, called and reported, a bounded
//! number at a time.
//!
//! Hints only wake it; runnable intents are always read from the ledger, so a lost hint costs a
//! moment and no intent. Invariant: an order is called at most once by this process, whatever is
//! read twice.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures::future::BoxFuture;
use gate::{Gate, GateError, woken};
use ledger::{Effect, OrderRow};
use tokio::sync::watch;
use tokio::time::Instant;
use types::limits::DRAIN_MS_MAX;
use types::{ExecutionId, FreezeId, IntentId, NamespaceId};

use crate::context::Context;
use crate::meters::ExecutorMeters;
use crate::scheduler::attempt::{AttemptResult, LeaderTerm};
use crate::scheduler::lanes::Lanes;
use crate::scheduler::tasks::{TaskResult, Tasks};

/// Rows that are read in one round.
const ROUND_ROWS_MAX: usize = 4_096;
/// Intents that are remembered as frozen.
const FROZEN_MAX: usize = 65_536;
/// Intents remembered as frozen are checked again after this time: documents may have changed, so
/// that the freeze no longer covers them.
const FROZEN_FOR: Duration = Duration::from_secs(5);
/// The longest pause between two rounds.
const REST_MAX: Duration = Duration::from_secs(1);
/// How often a follower checks whether it leads, and the pause between rounds while more waits than
/// one round reads.
const LOOK_EVERY: Duration = Duration::from_millis(50);
/// Back-off before an intent is claimed again, by the number of the attempt that ended.
const AGAIN_AFTER: [Duration; 5] = [
    Duration::from_secs(1),
    Duration::from_secs(1),
    Duration::from_secs(5),
    Duration::from_secs(30),
    Duration::from_secs(120),
];

/// Runs what is runnable until the stop signal. Started calls then complete, limited by their own
/// time-outs, and no new ones start.
pub fn run(
    gate: Arc<Gate>,
    context: Arc<Context>,
    stopping: watch::Receiver<bool>,
) -> BoxFuture<'static, ()> {
    Box::pin(run_until_stopped(gate, context, stopping))
}

async fn run_until_stopped(
    gate: Arc<Gate>,
    context: Arc<Context>,
    mut stopping: watch::Receiver<bool>,
) {
    let meters = Arc::new(ExecutorMeters::default());
    loop {
        meters.leader_term(None);
        let leader_term = tokio::select! {
            _ = stopping.wait_for(|stop| *stop) => return,
            leader_term = begin(&gate, &context, &meters) => leader_term,
        };
        meters.leader_term(Some(leader_term.epoch));
        tracing::info!(epoch = leader_term.epoch.0, "the executor started");
        let mut round = Round::of(leader_term);
        round.run(&mut stopping).await;
        if *stopping.borrow() {
            round.drain(context.drain).await;
            meters.leader_term(None);
            return;
        }
    }
}

/// Waits until this node leads, and begins its term as executor.
async fn begin(
    gate: &Arc<Gate>,
    context: &Arc<Context>,
    meters: &Arc<ExecutorMeters>,
) -> Arc<LeaderTerm> {
    loop {
        // If leadership is lost before the take-over is committed, the term is over as it begins.
        if let Some(term) = gate.leading_term() {
            match gate.take_over().await {
                Ok(epoch) => {
                    let (gate, context) = (gate.clone(), context.clone());
                    return Arc::new(LeaderTerm::new(gate, context, meters.clone(), (epoch, term)));
                }
                Err(error) => tracing::debug!(%error, "the executor cannot start yet; retrying"),
            }
        }
        tokio::time::sleep(LOOK_EVERY).await;
    }
}

/// What runs now.
struct Round {
    leader_term: Arc<LeaderTerm>,
    lanes: Lanes,
    /// Where the last round stopped reading intents, while more wait than one round reads.
    after: Option<(NamespaceId, IntentId)>,
    /// The same for requested orders.
    after_order: Option<ExecutionId>,
    not_before: HashMap<IntentId, Instant>,
    /// What waits for a freeze to end, and since when: it is checked again as soon as that has.
    frozen: HashMap<IntentId, (FreezeId, Instant)>,
    tasks: Tasks,
}

/// What is to start for an intent.
enum Begin {
    /// A claim of its own.
    Intent,
    /// A requested order.
    Waiting(ExecutionId),
    /// An order that is claimed already.
    Open(Box<OrderRow>),
    /// Reading what it would change.
    Rows,
}

/// Where the next round continues; nowhere if this one read everything.
fn next<T: Copy>(rows: &[T]) -> Option<T> {
    rows.last().copied().filter(|_| rows.len() == ROUND_ROWS_MAX)
}

impl Round {
    fn of(leader_term: Arc<LeaderTerm>) -> Self {
        Self {
            leader_term,
            lanes: Lanes::default(),
            after: None,
            after_order: None,
            not_before: HashMap::new(),
            frozen: HashMap::new(),
            tasks: Tasks::default(),
        }
    }

    /// Continues until the stop signal or the end of the term.
    async fn run(&mut self, stopping: &mut watch::Receiver<bool>) {
        let mut effects = self.leader_term.gate.effects();
        while self.leader_term.is_current() {
            let rest = match self.begin_runnable() {
                Ok(rest) => rest,
                Err(error) => {
                    tracing::warn!(%error, "runnable intents cannot be read; retrying");
                    REST_MAX
                }
            };
            self.leader_term.meters.running(self.tasks.len());
            tokio::select! {
                _ = stopping.wait_for(|stop| *stop) => return,
                () = woken(&mut effects, &[Effect::Runnable, Effect::FreezesChanged]) => {}
                () = tokio::time::sleep(rest) => {}
                Some(ended) = self.tasks.next() => self.ended(ended),
            }
        }
        self.leader_term.over.store(true, Ordering::Release);
        // Calls still running are in doubt for the next executor by now; their outcome is still
        // reported, and counts unless a newer attempt runs.
        tracing::info!(epoch = self.leader_term.epoch.0, "the executor has stopped");
        self.drain(Duration::from_millis(DRAIN_MS_MAX)).await;
    }

    /// Starts what may run and has a slot; returns the time until something may be claimed again.
    fn begin_runnable(&mut self) -> Result<Duration, GateError> {
        // Completed tasks first: they are not among the open claims that are read after this.
        while let Some(ended) = self.tasks.try_next() {
            self.ended(ended);
        }
        let now = Instant::now();
        self.lanes.begin_round();
        self.not_before.retain(|_, at| *at > now);
        self.look_at_freezes()?;
        for (namespace, order) in
            self.leader_term.gate.open_claims(self.leader_term.epoch, ROUND_ROWS_MAX)?
        {
            if !self.lanes.are_full() && !self.leader_term.has_begun(order.id) {
                self.begin(now, namespace, order.intent, Begin::Open(Box::new(order)))?;
            }
        }
        let mut rest = REST_MAX;
        for (namespace, intent) in self.leader_term.gate.rows_wanted(ROUND_ROWS_MAX)? {
            if !self.lanes.are_full() {
                rest = rest.min(self.begin(now, namespace, intent, Begin::Rows)?);
            }
        }
        // What can start may be listed after much that cannot: the next round continues where this
        // one ends, and after the last entry starts from the first.
        let mut saw_all = self.after_order.is_none() && self.after.is_none();
        let orders = self.leader_term.gate.waiting_orders(self.after_order, ROUND_ROWS_MAX)?;
        for (order, namespace, intent) in &orders {
            if self.lanes.are_full() {
                return Ok(rest);
            }
            rest = rest.min(self.begin(now, *namespace, *intent, Begin::Waiting(*order))?);
        }
        self.after_order = next(&orders).map(|(order, ..)| order);
        let runnable = self.leader_term.gate.runnable(self.after, ROUND_ROWS_MAX)?;
        for (namespace, intent) in &runnable {
            if self.lanes.are_full() {
                return Ok(rest);
            }
            rest = rest.min(self.begin(now, *namespace, *intent, Begin::Intent)?);
        }
        self.after = next(&runnable);
        saw_all &= self.after_order.is_none() && self.after.is_none();
        if saw_all && self.leader_term.waiting.count() > 0 {
            let asked_for = orders.iter().map(|(_, _, intent)| *intent);
            let still: HashSet<_> =
                runnable.iter().map(|(_, intent)| *intent).chain(asked_for).collect();
            let count = self.leader_term.waiting.keep(|intent| still.contains(&intent));
            self.leader_term.meters.without_secret(count);
        }
        Ok(if saw_all { rest } else { rest.min(LOOK_EVERY) })
    }

    /// Releases what waited for a freeze that has ended, and settles new freezes.
    fn look_at_freezes(&mut self) -> Result<(), GateError> {
        let marks = self.leader_term.gate.freeze_marks()?;
        if !self.frozen.is_empty() {
            let remaining: HashSet<FreezeId> = marks.iter().map(|(_, id, _)| *id).collect();
            self.frozen.retain(|_, (freeze, since)| {
                remaining.contains(freeze) && since.elapsed() < FROZEN_FOR
            });
        }
        if marks.iter().any(|(.., settled)| !settled) {
            self.leader_term.clone().settle();
        }
        Ok(())
    }

    /// Starts what is not running, if it is its turn and its destination has a slot; returns the
    /// time until it may be claimed again.
    fn begin(
        &mut self,
        now: Instant,
        namespace: NamespaceId,
        intent: IntentId,
        what: Begin,
    ) -> Result<Duration, GateError> {
        if self.lanes.runs(intent) {
            return Ok(REST_MAX);
        }
        // Nothing delays a claim that is to be released, or a read.
        let is_new = !matches!(what, Begin::Open(_) | Begin::Rows);
        if is_new && self.frozen.contains_key(&intent) {
            return Ok(REST_MAX);
        }
        if let Some(at) = self.not_before.get(&intent) {
            return Ok(*at - now);
        }
        if !self.lanes.enter(&self.leader_term.gate, namespace, intent, is_new)? {
            return Ok(REST_MAX);
        }
        let leader_term = self.leader_term.clone();
        self.tasks.spawn(intent, async move {
            match what {
                Begin::Open(order) => leader_term.run_open(namespace, &order).await,
                Begin::Rows => leader_term.read_rows(namespace, intent).await,
                Begin::Waiting(order) => {
                    leader_term.claim_and_run(namespace, intent, Some(order)).await
                }
                Begin::Intent => leader_term.claim_and_run(namespace, intent, None).await,
            }
        });
        Ok(REST_MAX)
    }

    /// Releases the slot, however an attempt ended.
    fn ended(&mut self, (intent, after): TaskResult) {
        self.lanes.leave(intent);
        let after = after.unwrap_or_else(|error| {
            // A started order stays open and is never called again here; its time-out puts it in
            // doubt. What was not claimed is retried after a back-off.
            tracing::error!(%intent, %error, "an attempt ended without reporting its outcome");
            AttemptResult::Later(u32::MAX)
        });
        match after {
            AttemptResult::Done => {}
            AttemptResult::Later(attempt) => {
                let at = usize::try_from(attempt).unwrap_or(usize::MAX);
                let wait = AGAIN_AFTER[at.min(AGAIN_AFTER.len() - 1)];
                self.not_before.insert(intent, Instant::now() + wait);
            }
            AttemptResult::Frozen(freeze) => {
                if self.frozen.len() >= FROZEN_MAX {
                    // Those that are forgotten are checked again, which only costs time.
                    self.frozen.clear();
                }
                self.frozen.insert(intent, (freeze, Instant::now()));
            }
        }
    }

    /// Lets started calls complete; what has not by then is in doubt.
    async fn drain(&mut self, within: Duration) {
        self.leader_term.draining.store(true, Ordering::Release);
        // The last fifth is for the step that is running, and for the report.
        _ = self.leader_term.last_steps_by.set((Instant::now() + within * 4 / 5).into_std());
        let ended = self.tasks.ended_within(within).await;
        for one in ended {
            self.ended(one);
        }
        if !self.tasks.is_empty() {
            let left = self.tasks.len();
            tracing::warn!(left, "calls timed out on shutdown; they will be in doubt");
        }
        self.tasks.shutdown().await;
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::AtomicU64;

    use cluster_keys::seal::DataKey;
    use cluster_log::{
        CacheVersion, Change, ChangeError, Committed, Consistency, Log, Progress, ProposeError,
        Reach, ReadPoint, Status,
    };
    use futures::future::BoxFuture;
    use gate::{DocumentChecks, Settings};
    use ledger::{Fault, Read};
    use outbound::{AddressRule, Client, Roots, Secrets};
    use tokio::sync::{broadcast, oneshot};
    use types::{LogIndex, LogTime, NodeId};

    use super::*;
    use crate::connectors::retry::RetryPolicy;

    /// The log of a node that leads in this term, and of which nothing else is asked.
    struct Leads(AtomicU64);

    #[rustfmt::skip]
    impl Log for Leads {
        fn leading_term(&self) -> Option<u64> { Some(self.0.load(Ordering::SeqCst)) }
        fn leader_time(&self) -> Option<LogTime> { Some(LogTime(0)) }
        fn holds_lease(&self) -> bool { true }
        fn propose(&self, _: Vec<u8>, _: Reach)
            -> Result<oneshot::Receiver<Result<Committed, ProposeError>>, ProposeError>
        { Err(ProposeError::Stopping) }
        fn read_point(&self, _: Consistency, _: LogIndex)
            -> BoxFuture<'_, Result<ReadPoint, ProposeError>>
        { Box::pin(async { Err(ProposeError::Stopping) }) }
        fn with_state(&self, _: &mut dyn FnMut(&dyn Read, Progress)) -> Result<(), Fault> {
            Err(Fault("there is none".into()))
        }
        fn cache_version(&self) -> CacheVersion { CacheVersion::default() }
        fn effects(&self) -> broadcast::Receiver<Arc<Vec<Effect>>> { broadcast::channel(1).1 }
        fn progress(&self) -> watch::Receiver<Progress> { watch::channel(Progress::default()).1 }
        fn status(&self) -> Status { unreachable!("nobody asks") }
        fn change(&self, _: Change) -> BoxFuture<'_, Result<LogIndex, ChangeError>> {
            unreachable!("nobody asks")
        }
    }

    /// Another executor may have started between the two, and somebody may have resolved its doubt
    /// about a call that still waits for its connection here.
    #[tokio::test]
    async fn a_lead_that_was_lost_and_won_again_is_another_term() {
        let log = Arc::new(Leads(AtomicU64::new(7)));
        let settings = Settings {
            open_registration: false,
            data_key: DataKey::draw(),
            documents: DocumentChecks::default(),
            witnesses: Vec::new(),
        };
        let gate = Gate::new(log.clone(), NodeId(1), settings);
        let context = Context {
            client: Client::new(AddressRule::new::<&str>(&[]).unwrap(), Roots::none()),
            secrets: Secrets::new(Vec::new()).unwrap(),
            retries: RetryPolicy::default(),
            drain: Duration::ZERO,
        };
        let leader_term =
            LeaderTerm::new(gate, Arc::new(context), Arc::default(), (LogIndex(1), 7));
        assert!(leader_term.is_current());
        log.0.store(9, Ordering::SeqCst);
        assert!(!leader_term.is_current(), "it leads again, in a newer term");
    }
}
