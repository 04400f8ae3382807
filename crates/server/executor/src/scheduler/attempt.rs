//! One attempt: claimed, called, reported.
//!
//! Invariant: a target is called after the claim was committed, at most once per claim, and only
//! during the term of the executor that claimed. An attempt's outcome is reported until it is
//! acknowledged.

use std::collections::HashSet;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use failpoints::Bug;
use gate::{Claimed, EarlyClaim, Gate, GateError, Pending};
use ledger::forms::execution::{AttemptEnd, OrderRow, ReportAttempt};
use ledger::query::{Serving, Step};
use parking_lot::Mutex;
use types::{Destination, ExecutionId, IntentId, LogIndex, NamespaceId};

use crate::connectors::{self, Outcome};
use crate::context::Context;
use crate::meters::ExecutorMeters;
use crate::scheduler::breakers::{Health, HealthSignal};
use crate::scheduler::in_flight::InFlight;
use crate::scheduler::lanes::LaneId;
use crate::scheduler::queues::Job;
use crate::scheduler::report::{command, counted, log, not_started, reported};
use crate::scheduler::rollbacks::RollbackTurns;
use crate::scheduler::spans;
use crate::scheduler::waiting::Waiting;
use crate::slots::DestinationSlots;

/// Back-off before an unacknowledged report is sent again.
pub(crate) const REPORT_AGAIN_AFTER: Duration = Duration::from_millis(200);

/// Index of the back-off before a claim that fits what only the outside can change.
pub(crate) const NOT_READY: u32 = 2;

/// What all attempts of one executor share.
pub(crate) struct LeaderTerm {
    pub(crate) gate: Arc<Gate>,
    pub(crate) context: Arc<Context>,
    /// Log index at which it began.
    pub(crate) epoch: LogIndex,
    /// The Raft term of its leadership: it ends with that, also if the node is elected again at
    /// once.
    term: u64,
    /// Another executor has started, or this node is no longer the leader.
    pub(crate) over: AtomicBool,
    /// This node is stopping: started calls complete, and no new ones start.
    pub(crate) draining: AtomicBool,
    /// When a call of several steps may start no further one, so that it can still report its
    /// progress; none while this node keeps running.
    pub(crate) last_steps_by: OnceLock<Instant>,
    /// Intents that cannot run because a secret is unavailable.
    pub(crate) waiting: Waiting,
    pub(crate) meters: Arc<ExecutorMeters>,
    health: Health,
    pub(super) rollbacks: RollbackTurns,
    pub(super) slots: DestinationSlots,
    /// Calls that were started here and have no committed outcome: none is started twice.
    begun: Mutex<HashSet<ExecutionId>>,
    pub(super) in_flight: InFlight,
    /// Calls that have succeeded since the scheduler last asked. Their reports wake it.
    succeeded: Mutex<Vec<Job>>,
    /// Freezes are being settled.
    settling: AtomicBool,
}

/// How an attempt leaves its intent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum AttemptResult {
    /// Its next step, if it has one, may follow at once.
    Done,
    /// It may be claimed again after a back-off; the number of the attempt that ended.
    Later(u32),
    /// It may be claimed again once its destination's secrets are available.
    NoSecret,
    /// Its preview is retried after a back-off; the target's `Retry-After`, or zero.
    Unread(Duration),
}

impl LeaderTerm {
    pub(crate) fn new(
        gate: Arc<Gate>,
        context: Arc<Context>,
        meters: Arc<ExecutorMeters>,
        (epoch, term): (LogIndex, u64),
    ) -> Self {
        Self {
            gate,
            context,
            epoch,
            term,
            over: AtomicBool::new(false),
            draining: AtomicBool::new(false),
            last_steps_by: OnceLock::new(),
            waiting: Waiting::default(),
            meters,
            health: Health::default(),
            rollbacks: RollbackTurns::default(),
            slots: DestinationSlots::default(),
            begun: Mutex::default(),
            in_flight: InFlight::default(),
            succeeded: Mutex::default(),
            settling: AtomicBool::new(false),
        }
    }

    /// It is not over.
    pub(crate) fn is_current(&self) -> bool {
        !self.over.load(Ordering::Acquire)
            && self.gate.leading_term() == Some(self.term)
            && !self.gate.may_be_replaced()
    }

    /// It still starts claims and calls.
    pub(super) fn begins(&self) -> bool {
        !self.draining.load(Ordering::Acquire) && self.is_current()
    }

    /// A call of this order was started here.
    pub(crate) fn has_begun(&self, execution: ExecutionId) -> bool {
        self.begun.lock().contains(&execution)
    }

    /// The calls that have succeeded since this was last called.
    pub(crate) fn take_succeeded(&self) -> Vec<Job> {
        std::mem::take(&mut *self.succeeded.lock())
    }

    /// Does what the ledger says is next for an intent.
    pub(crate) async fn take_step(
        &self,
        namespace: NamespaceId,
        pending: &Pending,
    ) -> AttemptResult {
        match &pending.step {
            None => AttemptResult::Done,
            Some(Step::ReadRows | Step::RetryRows) => {
                self.read_rows(namespace, pending.head.id).await
            }
            Some(Step::Call(order)) => {
                self.run_open(namespace, order, pending.destination.as_deref()).await
            }
            Some(Step::Begin(order)) => {
                self.claim_and_run(namespace, pending, Some(order.id)).await
            }
            Some(Step::Claim) => self.claim_and_run(namespace, pending, None).await,
        }
    }

    /// Runs an intent if the claim that was sent with its submit is granted.
    pub(crate) async fn run_early_claim(&self, claim: EarlyClaim) -> AttemptResult {
        let namespace = claim.namespace;
        match self.gate.early_claim_result(claim).await {
            Ok(Claimed::Run(order, destination)) => self.run(namespace, &order, &destination).await,
            // The intent is read next, and the ledger says what is left to do for it.
            Ok(_) | Err(_) => AttemptResult::Done,
        }
    }

    /// Claims an intent, or a requested order for it that is waiting, and runs it.
    async fn claim_and_run(
        &self,
        namespace: NamespaceId,
        pending: &Pending,
        order: Option<ExecutionId>,
    ) -> AttemptResult {
        let intent = pending.head.id;
        match self.has_secrets(namespace, pending).await {
            Ok(true) => {}
            Ok(false) => return AttemptResult::NoSecret,
            Err(error) => {
                tracing::warn!(%intent, %error, "not claimed: its namespace cannot be read");
                return AttemptResult::Later(0);
            }
        }
        if !self.begins() {
            return AttemptResult::Later(0);
        }
        if Bug::ExecuteBeforeClaim.is_planted() {
            self.call_first(namespace, intent).await;
        }
        let claimed = match order {
            None => self.gate.claim(self.epoch, namespace, intent).await,
            Some(order) => self.gate.begin_order(self.epoch, namespace, intent, order).await,
        };
        match claimed {
            Ok(Claimed::Run(order, destination)) => self.run(namespace, &order, &destination).await,
            // A refusal that changes nothing must not be repeated as fast as the log can take it.
            Ok(Claimed::Nothing) => match self.gate.pending(self.epoch, namespace, intent) {
                Ok(Some(now)) if now.head == pending.head => AttemptResult::Later(0),
                _ => AttemptResult::Done,
            },
            // Once they are stored it is claimed in the next round.
            Ok(Claimed::RowsFirst) => self.read_rows(namespace, intent).await,
            Ok(Claimed::Frozen(_)) => AttemptResult::Done,
            Ok(Claimed::EpochOver) => {
                self.meters.fenced_off();
                self.over.store(true, Ordering::Release);
                AttemptResult::Done
            }
            Err(error) => {
                // The claim may be committed all the same; it is found among the open ones then.
                tracing::debug!(%intent, %error, "a claim got no answer");
                AttemptResult::Later(0)
            }
        }
    }

    /// Runs an order whose claim's reply was lost.
    async fn run_open(
        &self,
        namespace: NamespaceId,
        order: &OrderRow,
        serving: Option<&Destination>,
    ) -> AttemptResult {
        let claimed = order.executor.map(|claim| claim.destination);
        match serving.filter(|destination| Some(destination.digest) == claimed) {
            Some(destination) => self.run(namespace, order, destination).await,
            None => {
                let why = "the destination's document changed before the call";
                self.report(namespace, command(order, not_started(why)), None).await;
                AttemptResult::Later(0)
            }
        }
    }

    /// If a secret is unavailable here, the intent stays unclaimed, for another node or later.
    async fn has_secrets(
        &self,
        namespace: NamespaceId,
        pending: &Pending,
    ) -> Result<bool, GateError> {
        let Some(serving) = pending.destination.as_deref() else { return Ok(true) };
        let (intent, name) = (pending.head.id, self.gate.namespace_name(namespace)?);
        let key = LaneId::new(namespace, Some(serving));
        let ready = connectors::of(serving.writer()).ready(&name, &self.context.secrets).await;
        let report =
            self.gate.report_secrets(self.epoch, (namespace, intent), &serving.name, ready.is_ok());
        if let Err(error) = report.await {
            tracing::debug!(%intent, %error, "the state of its secrets is not stored yet");
        }
        match ready {
            Ok(()) => {
                if self.waiting.has(&key, intent) {
                    tracing::info!(destination = serving.name, "its secrets are available again");
                }
                Ok(true)
            }
            Err(error) => {
                self.meters.secret_unavailable();
                if self.waiting.wants(key, intent, &error.to_string()) {
                    let (code, destination) = (error.code(), &serving.name);
                    tracing::warn!(code, destination, %intent, %error, "secret unavailable");
                }
                Ok(false)
            }
        }
    }

    /// The destination that serves an intent's resource now.
    pub(crate) fn serving(
        &self,
        namespace: NamespaceId,
        intent: IntentId,
    ) -> Result<Option<Serving>, GateError> {
        match self.gate.resource(namespace, intent)? {
            Some(resource) => self.gate.serving(namespace, &resource),
            None => Ok(None),
        }
    }

    async fn run(
        &self,
        namespace: NamespaceId,
        order: &OrderRow,
        destination: &Destination,
    ) -> AttemptResult {
        if !self.begun.lock().insert(order.id) {
            return AttemptResult::Done;
        }
        let (began, mut signal) = (Instant::now(), HealthSignal::None);
        let work = self.gate.work(namespace, order.intent);
        let span = spans::attempt(work.as_ref().ok().and_then(Option::as_ref), order, destination);
        let trace = span.context();
        let (ended, result, why) = match work {
            Ok(Some(work)) => {
                let call = self.call(work, destination, order);
                let outcome = spans::within(trace, call).await;
                let outcome = self.wait_if_unreachable(outcome, destination);
                signal = HealthSignal::of(&outcome);
                reported(outcome)
            }
            Ok(None) => not_started("the intent cannot be found"),
            Err(error) => not_started(&error.to_string()),
        };
        self.meters.ended(destination.connector.kind(), counted(ended), began.elapsed());
        // Any other outcome may open the circuit breaker, which the next claim must see.
        if ended == AttemptEnd::Succeeded {
            self.succeeded.lock().push(Job { namespace, intent: order.intent });
        }
        // If the leader fails before the report, the call is repeated, and nobody has to decide.
        let may_wait = ended == AttemptEnd::Succeeded
            && destination.may_repeat()
            && destination.order_by.is_none();
        let reporting = async {
            if let Some(why) = &why {
                log(ended, order, &destination.name, why);
            }
            let report = command(order, (ended, result, why));
            self.report(namespace, report, may_wait.then_some(order.intent)).await
        };
        let is_reported = spans::within(trace, reporting).await;
        spans::end_attempt(span, ended);
        if is_reported {
            self.begun.lock().remove(&order.id);
            self.in_flight.end(order.id);
        }
        self.note_health(namespace, destination, signal).await;
        match ended {
            AttemptEnd::Succeeded | AttemptEnd::RuledOut | AttemptEnd::Drifted => {
                AttemptResult::Done
            }
            // After an attempt in doubt the doubt remains, and it may be retried.
            AttemptEnd::Failed(_) if order.attempt == 1 => AttemptResult::Done,
            AttemptEnd::Failed(_) | AttemptEnd::InDoubt => AttemptResult::Later(order.attempt),
            // The circuit breaker, or the missing secret, delays the next claim.
            AttemptEnd::NotStarted | AttemptEnd::Interrupted => AttemptResult::Later(0),
        }
    }

    /// Counts a target that was not reached, and applies its destination's `if_unreachable`.
    fn wait_if_unreachable(&self, outcome: Outcome, destination: &Destination) -> Outcome {
        let Outcome::Unreachable { why, .. } = &outcome else { return outcome };
        self.meters.target_unreachable();
        if !self.gate.waits_if_unreachable(destination) {
            return outcome;
        }
        Outcome::Unavailable { why: why.clone(), retry_after: Duration::ZERO }
    }

    /// Opens or closes a destination's circuit breaker, if this signal changes it.
    pub(super) async fn note_health(
        &self,
        namespace: NamespaceId,
        destination: &Destination,
        signal: HealthSignal,
    ) {
        let by = (self.gate.as_ref(), self.epoch);
        if let Err(error) = self.health.take_note(by, namespace, destination, signal).await {
            tracing::debug!(%error, "the circuit breaker's state is not stored yet");
        }
    }

    /// Whether no freeze covers a call, as of the state applied here.
    pub(super) fn is_free(&self, namespace: NamespaceId, order: &OrderRow) -> bool {
        let (intent, execution) = (order.intent, order.id);
        if Bug::FreezeIgnored.is_planted() || Bug::FreezeAnsweredEarly.is_planted() {
            return true;
        }
        match self.gate.frozen_by(namespace, intent) {
            Ok(None) => !self.in_flight.is_taken_back(execution),
            Ok(Some(freeze)) => {
                tracing::info!(%intent, %execution, %freeze, "not called: frozen");
                false
            }
            Err(error) => {
                tracing::warn!(%intent, %execution, %error, "not called: freezes cannot be read");
                false
            }
        }
    }

    /// Cancels calls that freezes cover and that have not started, and reports those that have:
    /// whoever requested a freeze waits for that.
    pub(crate) fn settle(self: Arc<Self>) {
        if self.settling.swap(true, Ordering::AcqRel) {
            return;
        }
        tokio::spawn(async move {
            match self.settle_freezes().await {
                Ok(true) => {}
                Ok(false) => self.over.store(true, Ordering::Release),
                Err(error) => tracing::debug!(%error, "freezes are not settled yet"),
            }
            self.settling.store(false, Ordering::Release);
        });
    }

    async fn settle_freezes(&self) -> Result<bool, GateError> {
        let mut freezes = self.gate.unsettled_freezes(self.epoch)?;
        if freezes.is_empty() {
            return Ok(true);
        }
        let taken_back = self.in_flight.take_back(&mut freezes);
        self.gate.settle_freezes(self.epoch, freezes, taken_back).await
    }

    /// Reports how an attempt ended until it is acknowledged, or until another executor has to.
    /// False if it never was: the order ends in doubt then.
    async fn report(
        &self,
        namespace: NamespaceId,
        report: ReportAttempt,
        may_wait: Option<IntentId>,
    ) -> bool {
        loop {
            match self.gate.report_attempt(namespace, report.clone(), may_wait).await {
                Ok(_) => return true,
                Err(error) => {
                    let execution = report.execution;
                    tracing::debug!(%execution, %error, "a report got no answer");
                }
            }
            if self.over.load(Ordering::Acquire) {
                return false;
            }
            tokio::time::sleep(REPORT_AGAIN_AFTER).await;
        }
    }
}
