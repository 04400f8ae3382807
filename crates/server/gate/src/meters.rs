//! Metrics of the gate: commands and their replies, and gauges of the state.
//!
//! All metric handles are created with the gate; a command costs two array look-ups.

use std::time::{Duration, Instant};

use cluster_log::{ProposeError, Status};
use ledger::forms::audit::WitnessKey;
use ledger::forms::{COMMANDS, Command, Fault, Reply};
use ledger::query::{self, Read};
use telemetry::{Counter, Gauge, Histogram, number};
use types::{LogTime, Outcome, Phase};

use crate::people::caller::CommandReply;

/// Intents in doubt that one scrape reads per namespace.
const DOUBTS_MAX: usize = 1_000;

/// Metrics of one kind of command.
struct CommandMeters {
    done: Counter,
    refused: Counter,
    replayed: Counter,
    again: Counter,
    failed: Counter,
    seconds: Histogram,
}

impl CommandMeters {
    fn new(command: &'static str) -> Self {
        let counter = |outcome| telemetry::COMMANDS.counter(&[command, outcome]);
        Self {
            done: counter("done"),
            refused: counter("refused"),
            replayed: counter("replayed"),
            again: counter("again"),
            failed: counter("failed"),
            seconds: telemetry::COMMAND_SECONDS.histogram(&[command]),
        }
    }
}

/// Commands without a reply, by reason.
struct FailedMeters {
    queue_full: Counter,
    no_leader: Counter,
    unknown: Counter,
    stopping: Counter,
    disk_quota: Counter,
}

/// Decisions of policy.
struct DecisionMeters {
    allow: Counter,
    hold: Counter,
    block: Counter,
    duplicate: Counter,
}

impl DecisionMeters {
    fn of(&self, outcome: Outcome) -> &Counter {
        match outcome {
            Outcome::Allow => &self.allow,
            Outcome::Hold => &self.hold,
            Outcome::Block => &self.block,
            Outcome::Duplicate => &self.duplicate,
        }
    }
}

/// Recognised duplicates and retries.
struct DedupMeters {
    window: Counter,
    idempotency_key: Counter,
    request_key: Counter,
}

/// How long intents waited for people, by decision.
struct WaitMeters {
    approved: Histogram,
    rejected: Histogram,
}

/// A command that waits for its reply.
pub(crate) struct PendingCommand {
    place: usize,
    is_submit: bool,
    at: Instant,
}

/// All of the gate's metrics.
pub(crate) struct GateMeters {
    commands: [CommandMeters; COMMANDS.len()],
    decisions: DecisionMeters,
    dedup: DedupMeters,
    waits: WaitMeters,
    failed: FailedMeters,
    packed: [Counter; 2],
    intents: [(Phase, Gauge); Phase::ALL.len()],
    audit_tree_size: Gauge,
    namespaces: Gauge,
    feature_level: Gauge,
    destinations_paused: Gauge,
    due_age: Gauge,
    in_doubt_age: Gauge,
    pub(crate) heads: HeadMeters,
    standing: RoleGauges,
}

impl Default for GateMeters {
    fn default() -> Self {
        let dedup = |kind| telemetry::DEDUP_HITS.counter(&[kind]);
        let waited = |outcome| telemetry::APPROVAL_WAIT_SECONDS.histogram(&[outcome]);
        let decision = |outcome: Outcome| telemetry::DECISIONS.counter(&[outcome.name()]);
        let failed = |reason| telemetry::COMMANDS_FAILED.counter(&[reason]);
        Self {
            commands: COMMANDS.map(|command| CommandMeters::new(command.name)),
            decisions: DecisionMeters {
                allow: decision(Outcome::Allow),
                hold: decision(Outcome::Hold),
                block: decision(Outcome::Block),
                duplicate: decision(Outcome::Duplicate),
            },
            dedup: DedupMeters {
                window: dedup("window"),
                idempotency_key: dedup("idempotency_key"),
                request_key: dedup("request_key"),
            },
            waits: WaitMeters { approved: waited("approved"), rejected: waited("rejected") },
            failed: FailedMeters {
                queue_full: failed("queue_full"),
                no_leader: failed("no_leader"),
                unknown: failed("unknown"),
                stopping: failed("stopping"),
                disk_quota: failed("disk_quota"),
            },
            packed: ["raw", "packed"].map(|form| telemetry::PACKED_BYTES.counter(&[form])),
            intents: Phase::ALL.map(|phase| (phase, telemetry::INTENTS.gauge(&[phase.name()]))),
            audit_tree_size: telemetry::AUDIT_TREE_SIZE.gauge(&[]),
            namespaces: telemetry::NAMESPACES.gauge(&[]),
            feature_level: telemetry::FEATURE_LEVEL.gauge(&[]),
            destinations_paused: telemetry::DESTINATIONS_PAUSED.gauge(&[]),
            due_age: telemetry::DUE_AGE_SECONDS.gauge(&[]),
            in_doubt_age: telemetry::IN_DOUBT_AGE_SECONDS.gauge(&[]),
            heads: HeadMeters::default(),
            standing: RoleGauges::default(),
        }
    }
}

impl GateMeters {
    /// Starts to measure a command.
    pub(crate) fn sent(&self, command: &Command) -> PendingCommand {
        let is_submit = matches!(command, Command::Submit(_));
        PendingCommand { place: command.kind(), is_submit, at: Instant::now() }
    }

    /// Counts the bytes of a command before and after compression.
    pub(crate) fn packed(&self, command: &[u8]) {
        let raw = ledger::forms::unpacked_bytes(command);
        if raw > command.len() {
            let [before, after] = &self.packed;
            before.increment(raw as u64);
            after.increment(command.len() as u64);
        }
    }

    /// Records the reply to a command, or its failure.
    pub(crate) fn answered(
        &self,
        sent: &PendingCommand,
        answer: &Result<CommandReply, ProposeError>,
    ) {
        let meters = &self.commands[sent.place];
        meters.seconds.record(sent.at.elapsed().as_secs_f64());
        let answer = match answer {
            Ok(answer) => answer,
            Err(error) => {
                meters.failed.increment(1);
                return self.failed.of(*error).increment(1);
            }
        };
        let outcome = match &answer.reply {
            Reply::Refused(_) | Reply::Twins { .. } => &meters.refused,
            Reply::Replayed(_) => &meters.replayed,
            Reply::FactsNeeded { .. } | Reply::IdTaken => &meters.again,
            _ => &meters.done,
        };
        outcome.increment(1);
        match &answer.reply {
            Reply::Submitted(_, content) if sent.is_submit => {
                self.decisions.of(content.decision.outcome).increment(1);
            }
            Reply::Duplicate(found) if sent.is_submit => {
                self.decisions.duplicate.increment(1);
                let by_window = found.gate.is_some();
                let kind = if by_window { &self.dedup.window } else { &self.dedup.idempotency_key };
                kind.increment(1);
            }
            Reply::Replayed(_) => self.dedup.request_key.increment(1),
            _ => {}
        }
    }

    /// Records how long an intent waited for people.
    pub(crate) fn decided(&self, phase: Phase, waited_ms: u64) {
        let seconds = Duration::from_millis(waited_ms).as_secs_f64();
        match phase {
            Phase::Rejected => self.waits.rejected.record(seconds),
            _ => self.waits.approved.record(seconds),
        }
    }

    /// Updates the gauges of the cluster.
    pub(crate) fn status(&self, status: &Status) {
        self.standing.take(status);
    }

    /// Updates the gauges of the state.
    pub(crate) fn state(&self, state: &dyn Read, now: LogTime) -> Result<(), Fault> {
        let namespaces = query::namespaces(state)?;
        let (mut intents, mut paused) = ([0; Phase::ALL.len()], 0);
        for namespace in &namespaces {
            let counts = query::phase_counts(state, namespace.id)?;
            for (sum, (_, count)) in intents.iter_mut().zip(counts) {
                *sum += count;
            }
            paused += query::paused_destinations(state, namespace.id)?.len() as u64;
        }
        let doubted_at = oldest_doubt(state, &namespaces)?;
        let leaves = query::tree_size(state)?;
        let level = query::feature_level(state)?;
        let due = query::next_due(state)?.map_or(0, |at| now.0.saturating_sub(at.0));
        for ((_, gauge), count) in self.intents.iter().zip(intents) {
            gauge.set(number(count));
        }
        self.audit_tree_size.set(number(leaves));
        self.namespaces.set(number(namespaces.len() as u64));
        self.feature_level.set(level);
        self.destinations_paused.set(number(paused));
        let in_doubt_ms = doubted_at.map_or(0, |at| now.0.saturating_sub(at.0));
        self.in_doubt_age.set(Duration::from_millis(in_doubt_ms).as_secs_f64());
        self.due_age.set(Duration::from_millis(due).as_secs_f64());
        Ok(())
    }

    /// Sets the gauges to NaN, so that they do not show stale values.
    pub(crate) fn state_unknown(&self) {
        let more = [
            &self.audit_tree_size,
            &self.namespaces,
            &self.feature_level,
            &self.destinations_paused,
            &self.due_age,
            &self.in_doubt_age,
        ];
        let gauges = self.intents.iter().map(|(_, gauge)| gauge).chain(more);
        gauges.for_each(|gauge| gauge.set(f64::NAN));
        self.heads.unknown();
    }
}

/// When the oldest doubt began, among the newest [`DOUBTS_MAX`] of each namespace.
fn oldest_doubt(
    state: &dyn Read,
    namespaces: &[ledger::forms::cluster::NamespaceRow],
) -> Result<Option<LogTime>, Fault> {
    let mut oldest: Option<LogTime> = None;
    for namespace in namespaces {
        let filter =
            query::IntentFilter { phases: &[Phase::InDoubt], limit: DOUBTS_MAX, ..<_>::default() };
        for head in query::intents(state, namespace.id, filter)?.heads {
            oldest = Some(oldest.map_or(head.changed_at, |at| at.min(head.changed_at)));
        }
    }
    Ok(oldest)
}

impl FailedMeters {
    /// `Behind` occurs only for reads.
    fn of(&self, error: ProposeError) -> &Counter {
        match error {
            ProposeError::QueueFull | ProposeError::Slow | ProposeError::TooLarge => {
                &self.queue_full
            }
            ProposeError::NoLeader => &self.no_leader,
            ProposeError::Unknown | ProposeError::Behind => &self.unknown,
            ProposeError::Stopping | ProposeError::OutOfService | ProposeError::AwaitsBackup => {
                &self.stopping
            }
            ProposeError::DiskFull => &self.disk_quota,
        }
    }
}

/// Gauges of this node's role in the cluster.
struct RoleGauges {
    healthy: Gauge,
    has_leader: Gauge,
    is_leader: Gauge,
    term: Gauge,
    voters: Gauge,
    learners: Gauge,
    committed_index: Gauge,
    applied_index: Gauge,
    apply_lag: Gauge,
}

impl Default for RoleGauges {
    fn default() -> Self {
        Self {
            healthy: telemetry::HEALTHY.gauge(&[]),
            has_leader: telemetry::HAS_LEADER.gauge(&[]),
            is_leader: telemetry::IS_LEADER.gauge(&[]),
            term: telemetry::TERM.gauge(&[]),
            voters: telemetry::VOTERS.gauge(&[]),
            learners: telemetry::LEARNERS.gauge(&[]),
            committed_index: telemetry::COMMITTED_INDEX.gauge(&[]),
            applied_index: telemetry::APPLIED_INDEX.gauge(&[]),
            apply_lag: telemetry::APPLY_LAG.gauge(&[]),
        }
    }
}

impl RoleGauges {
    fn take(&self, status: &Status) {
        let voters = status.members.iter().filter(|member| member.voter).count();
        let is_behind = status.own.as_ref().is_some_and(|own| own.behind);
        self.healthy.set(u32::from(status.healthy && !is_behind));
        self.has_leader.set(u32::from(status.leader.is_some()));
        self.is_leader.set(u32::from(status.leader == Some(status.node)));
        self.term.set(number(status.term));
        self.voters.set(number(voters as u64));
        self.learners.set(number((status.members.len() - voters) as u64));
        self.committed_index.set(number(status.committed.0));
        self.applied_index.set(number(status.applied.0));
        self.apply_lag.set(number(status.committed.0.saturating_sub(status.applied.0)));
    }
}

/// Lag of signatures and cosignatures behind the audit tree.
pub(crate) struct HeadMeters {
    checkpoint_age: Gauge,
    cosign_age: Gauge,
    witnesses_missing: Gauge,
}

impl Default for HeadMeters {
    fn default() -> Self {
        Self {
            checkpoint_age: telemetry::CHECKPOINT_AGE_SECONDS.gauge(&[]),
            cosign_age: telemetry::WITNESS_COSIGN_AGE_SECONDS.gauge(&[]),
            witnesses_missing: telemetry::WITNESSES_MISSING.gauge(&[]),
        }
    }
}

impl HeadMeters {
    /// Compares the tree with its newest signed and cosigned heads.
    pub(crate) fn state(
        &self,
        state: &dyn Read,
        now: LogTime,
        witnesses: &[WitnessKey],
    ) -> Result<(), Fault> {
        let size = query::tree_size(state)?;
        let age = |covered: u64| -> Result<f64, Fault> {
            let oldest = if covered < size { query::leaf(state, covered)? } else { None };
            let age_ms = oldest.map_or(0, |(leaf, _)| now.since_ms(leaf.time));
            Ok(Duration::from_millis(age_ms).as_secs_f64())
        };
        let signed = query::checkpoint(state)?.map_or(0, |row| row.size);
        self.checkpoint_age.set(age(signed)?);
        let cosigned = query::cosigned(state)?;
        let covered = cosigned.as_ref().map_or(0, |row| row.head.size);
        self.cosign_age.set(if witnesses.is_empty() { f64::NAN } else { age(covered)? });
        let has_said = |key: &&WitnessKey| cosigned.as_ref().is_some_and(|row| row.is_by(key));
        let missing = witnesses.len() - witnesses.iter().filter(has_said).count();
        self.witnesses_missing.set(number(missing as u64));
        Ok(())
    }

    /// Sets the gauges to NaN, so that they do not show stale values.
    pub(crate) fn unknown(&self) {
        let all = [&self.checkpoint_age, &self.cosign_age, &self.witnesses_missing];
        all.into_iter().for_each(|gauge| gauge.set(f64::NAN));
    }
}
