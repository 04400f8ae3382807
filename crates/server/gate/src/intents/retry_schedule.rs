//! When the leader retries failed look-ups.
//!
//! Each destination has a lane. A round of a lane probes the destination with one intent. Once that
//! gets its answers, the others are judged, oldest first. A lane holds only the back-off, so a new
//! leader starts from the ledger's list.
//!
//! Invariant: the load on a destination that is down does not grow with the intents that wait.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::future::{join_all, try_join_all};
use futures::stream::{FuturesUnordered, StreamExt as _};
use ledger::forms::retries::LookupRetry;
use ledger::query;
use tokio::time::{Instant, MissedTickBehavior};
use types::{IntentId, NamespaceId};

use crate::errors::GateError;
use crate::handle::Gate;
use crate::intents::retries::RetryReading;

/// The first back-off of a preview or a look-up that meets a passing fault.
pub const READ_BACK_OFF_MIN: Duration = Duration::from_secs(1);
/// The longest such back-off.
pub const READ_BACK_OFF_MAX: Duration = Duration::from_secs(30);
/// How often the list is read.
const POLL_EVERY: Duration = Duration::from_secs(1);
/// The longest pause between two probes of a destination that a held intent waits for, since its
/// `retry_for` may be short.
const HELD_PAUSE_MAX: Duration = Duration::from_secs(8);
/// Intents whose look-ups are read together from a destination that has recovered.
const READ_TOGETHER: usize = 8;
/// Intents that are retried at a time. Later ones wait until these have left the list.
const LISTED_MAX: usize = 100_000;

/// A namespace and the name of one of its destinations.
type LaneId = (NamespaceId, String);

/// What the leader remembers of one destination between rounds.
#[derive(Default)]
struct Lane {
    pause: Duration,
    failed_at: Option<Instant>,
    /// How often each intent has failed as the probe.
    probes: BTreeMap<IntentId, u32>,
    /// Intents whose look-ups failed although the probe's did not. They are only read as probes.
    failing: BTreeSet<IntentId>,
}

/// Retries look-ups while this node leads. It runs until it is dropped.
pub async fn run_lookup_retries(gate: Arc<Gate>) {
    let gauge = telemetry::LOOKUP_RETRY_INTENTS.gauge(&[]);
    let mut clock = tokio::time::interval(POLL_EVERY);
    clock.set_missed_tick_behavior(MissedTickBehavior::Delay);
    // A lane is `None` while its round runs.
    let mut lanes: BTreeMap<LaneId, Option<Lane>> = BTreeMap::new();
    let mut rounds = FuturesUnordered::new();
    loop {
        let waiting = waiting(gate.clone()).await;
        gauge.set(telemetry::number(waiting.values().map(|all| all.len() as u64).sum()));
        lanes.retain(|id, lane| lane.is_none() || waiting.contains_key(id));
        for (id, intents) in waiting {
            let lane = lanes.entry(id.clone()).or_insert_with(|| Some(Lane::default()));
            let has_held = intents.iter().any(|one| !one.is_approved);
            if let Some(lane) = lane.take_if(|lane| lane.is_due(has_held)) {
                rounds.push(lane.run(&gate, id, intents));
            }
        }
        loop {
            tokio::select! {
                _ = clock.tick() => break,
                Some((id, lane)) = rounds.next() => {
                    lanes.insert(id, Some(lane));
                }
            }
        }
    }
}

/// The listed intents of each lane, oldest first. A follower has none.
async fn waiting(gate: Arc<Gate>) -> BTreeMap<LaneId, Vec<LookupRetry>> {
    let mut lanes: BTreeMap<LaneId, Vec<LookupRetry>> = BTreeMap::new();
    if gate.leading_term().is_none() {
        return lanes;
    }
    let read = platform::blocking(move || {
        match gate.look(|state, _| Ok(query::lookup_retries(state, LISTED_MAX)?)) {
            Ok((listed, _)) => {
                for one in listed {
                    lanes.entry((one.namespace, one.destination.clone())).or_default().push(one);
                }
            }
            Err(error) => tracing::warn!(%error, "cannot read which look-ups to retry"),
        }
        lanes
    });
    read.await.unwrap_or_default()
}

/// The pause that follows this one, if a read meets a fault again.
pub(crate) fn next_pause(pause: Duration) -> Duration {
    (pause * 2).clamp(READ_BACK_OFF_MIN, READ_BACK_OFF_MAX)
}

impl Lane {
    fn is_due(&self, has_held_intents: bool) -> bool {
        let pause = if has_held_intents { self.pause.min(HELD_PAUSE_MAX) } else { self.pause };
        self.failed_at.is_none_or(|at| at + pause <= Instant::now())
    }

    async fn run(mut self, gate: &Gate, id: LaneId, intents: Vec<LookupRetry>) -> (LaneId, Self) {
        let listed: BTreeSet<IntentId> = intents.iter().map(|one| one.intent).collect();
        self.probes.retain(|intent, _| listed.contains(intent));
        self.failing.retain(|intent| listed.contains(intent));
        if let Err(error) = self.round(gate, id.0, &intents).await {
            tracing::debug!(%error, "a round of look-up retries ended early");
            self.back_off();
        }
        (id, self)
    }

    async fn round(
        &mut self,
        gate: &Gate,
        namespace: NamespaceId,
        listed: &[LookupRetry],
    ) -> Result<(), GateError> {
        let now = gate.log.leader_time();
        let (mut intents, mut overdue) = (Vec::new(), Vec::new());
        for one in listed {
            let group = if now < Some(one.until) { &mut intents } else { &mut overdue };
            group.push(one.intent);
        }
        self.judge_in_order(gate, namespace, &overdue).await?;
        if self.probe(gate, namespace, &intents).await? {
            intents.retain(|intent| !self.failing.contains(intent));
            self.judge_in_order(gate, namespace, &intents).await?;
        }
        Ok(())
    }

    /// Whether the destination answers. The probe is not judged yet, or it would overtake others.
    async fn probe(
        &mut self,
        gate: &Gate,
        namespace: NamespaceId,
        intents: &[IntentId],
    ) -> Result<bool, GateError> {
        // Intents take turns, so that a key which always fails does not hide the recovery. The
        // newest comes first, because such keys gather at the start of the list.
        let mut candidates: Vec<IntentId> = intents.iter().rev().copied().collect();
        candidates.sort_by_key(|intent| self.probes.get(intent).copied());
        for intent in candidates {
            match gate.read_for_retry(namespace, intent).await? {
                RetryReading::Skipped => tokio::task::yield_now().await,
                RetryReading::Over(end) => {
                    gate.report_retry(namespace, end).await?;
                }
                RetryReading::Ready(_) => {
                    self.failing.remove(&intent);
                    self.pause = Duration::ZERO;
                    return Ok(true);
                }
                RetryReading::Failed => {
                    *self.probes.entry(intent).or_default() += 1;
                    self.back_off();
                    break;
                }
            }
        }
        Ok(false)
    }

    /// Stops once a whole group has failed, since the destination may be down again.
    async fn judge_in_order(
        &mut self,
        gate: &Gate,
        namespace: NamespaceId,
        intents: &[IntentId],
    ) -> Result<(), GateError> {
        for group in intents.chunks(READ_TOGETHER) {
            let mut reads = Vec::new();
            for intent in group {
                reads.push(gate.read_for_retry(namespace, *intent));
            }
            let readings = join_all(reads).await;
            let (mut has_failure, mut reports) = (false, Vec::new());
            for (intent, reading) in group.iter().zip(readings) {
                match reading? {
                    RetryReading::Skipped => {}
                    RetryReading::Failed => {
                        has_failure = true;
                        self.failing.insert(*intent);
                    }
                    RetryReading::Ready(reading) | RetryReading::Over(reading) => {
                        reports.push(gate.report_retry(namespace, reading));
                    }
                }
            }
            if has_failure && reports.is_empty() {
                break;
            }
            // They enter the log's queue in this order, and share the wait for their commit.
            try_join_all(reports).await?;
        }
        Ok(())
    }

    fn back_off(&mut self) {
        self.pause = next_pause(self.pause);
        self.failed_at = Some(Instant::now());
    }
}
