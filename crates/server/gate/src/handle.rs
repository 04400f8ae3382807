//! The gate itself: authenticates callers, sends commands to the log and waits for their replies.

use std::sync::atomic::AtomicU32;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use cluster_keys::random;
use cluster_keys::seal::DataKey;
use cluster_log::{Log, ProposeError, Reach};
use ledger::forms::audit::WitnessKey;
use ledger::forms::{Command, Envelope, LowSpace, Reply, RequestKey, Sender, encode_command};
use ledger::query;
use platform::FairPool;
use tokio::time::Instant;
use traces::{Span, SpanKind};
use types::{Digest, IntentId, NamespaceId, NodeId, Phase, TraceContext};

use crate::admin::checks::DocumentChecks;
use crate::archive::fetch::{Archive, RECALL_TRIES_MAX, overtaken};
use crate::errors::GateError;
use crate::execution::claim_queues::ClaimQueues;
use crate::execution::command_batch::CommandBatch;
use crate::fleet::quotas::Rates;
use crate::fleet::traffic::Traffic;
use crate::fleet::turns::Turns;
use crate::ids::IdSource;
use crate::intents::approver_checks::ApproverChecks;
use crate::intents::engines::Engines;
use crate::intents::equals::Equals;
use crate::intents::lookup_reader::LookupReader;
use crate::intents::waiters::Waiters;
use crate::long_reads::{Reader, long_read_pool};
use crate::meters::GateMeters;
use crate::people::accounts::AccountIndexes;
use crate::people::caller::{Caller, CommandReply, Queued, Receiver};
use crate::people::callers::Callers;
use crate::people::proposed_refusals::ProposedRefusals;
use crate::people::queue::Queues;
use crate::pool::LargeTaskPool;

/// How long a request waits for the log before its outcome is reported as unknown.
const REPLY_DEADLINE: Duration = Duration::from_secs(10);

/// The gate's part of the node's configuration.
#[derive(Debug, Clone)]
pub struct Settings {
    /// Principals of role `agent` can register without a key; only allowed on a loopback address.
    pub open_registration: bool,
    /// Encrypts tokens that the ledger stores; the same on every node of a cluster.
    pub data_key: DataKey,
    /// This node's checks for documents of destinations, channels and sinks.
    pub documents: DocumentChecks,
    /// Witnesses that cosign heads of the audit tree while this node is the leader.
    pub witnesses: Vec<WitnessKey>,
}

/// The gate.
pub struct Gate {
    pub(crate) log: Arc<dyn Log>,
    pub(crate) ids: Arc<IdSource>,
    pub(crate) engines: Engines,
    pub(crate) archive: Archive,
    pub(crate) lookup_reader: OnceLock<Arc<dyn LookupReader>>,
    /// The highest feature level that the state has shown.
    pub(crate) known_level: AtomicU32,
    callers: Callers,
    pub(crate) account_indexes: AccountIndexes,
    pub(crate) approver_checks: ApproverChecks,
    pub(crate) proposed_refusals: ProposedRefusals,
    pub(crate) waiters: Waiters,
    pub(crate) queues: ClaimQueues,
    pub(crate) command_batch: CommandBatch,
    review_queues: Queues,
    equals: Equals,
    pool: LargeTaskPool,
    pub(crate) long_reads: FairPool<Reader>,
    pub(crate) rates: Rates,
    turns: Turns,
    traffic: Traffic,
    node: NodeId,
    settings: Settings,
    meters: GateMeters,
}

impl Gate {
    /// A gate on this node's log.
    #[must_use]
    pub fn new(log: Arc<dyn Log>, node: NodeId, settings: Settings) -> Arc<Self> {
        let clock = log.clone();
        Arc::new(Self {
            log,
            ids: Arc::new(IdSource::new(node, move || clock.now())),
            engines: Engines::default(),
            archive: Archive::default(),
            lookup_reader: OnceLock::new(),
            known_level: AtomicU32::new(0),
            callers: Callers::default(),
            account_indexes: AccountIndexes::default(),
            approver_checks: ApproverChecks::default(),
            proposed_refusals: ProposedRefusals::default(),
            waiters: Waiters::default(),
            queues: ClaimQueues::default(),
            command_batch: CommandBatch::default(),
            review_queues: Queues::default(),
            equals: Equals::default(),
            pool: LargeTaskPool::default(),
            long_reads: long_read_pool(),
            rates: Rates::default(),
            turns: Turns::default(),
            traffic: Traffic::default(),
            node,
            settings,
            meters: GateMeters::default(),
        })
    }

    /// This node.
    pub(crate) fn node(&self) -> NodeId {
        self.node
    }

    /// The configuration.
    #[must_use]
    pub fn settings(&self) -> &Settings {
        &self.settings
    }

    /// Runs expensive work on large bodies.
    #[must_use]
    pub fn pool(&self) -> &LargeTaskPool {
        &self.pool
    }

    /// The queues of held intents.
    #[must_use]
    pub fn review_queues(&self) -> &Queues {
        &self.review_queues
    }

    /// The search for equal intents.
    #[must_use]
    pub fn equals(&self) -> &Equals {
        &self.equals
    }

    /// Turns between agents, for their submits.
    #[must_use]
    pub fn turns(&self) -> &Turns {
        &self.turns
    }

    /// What principals have sent to this node lately.
    #[must_use]
    pub fn traffic(&self) -> &Traffic {
        &self.traffic
    }

    /// The log, for its status.
    #[must_use]
    pub fn log(&self) -> &Arc<dyn Log> {
        &self.log
    }

    /// Authenticates a caller. Only a filter: the ledger checks again at apply.
    ///
    /// # Errors
    /// [`GateError::UnknownKey`] or [`GateError::Inactive`].
    pub fn authenticate(&self, key: &str) -> Result<Caller, GateError> {
        self.callers.find(self.log.as_ref(), &crate::keys::hash(key))
    }

    /// As [`Gate::authenticate`], by the hash of the key.
    ///
    /// # Errors
    /// As there.
    pub fn caller_of(&self, key_hash: &Digest) -> Result<Caller, GateError> {
        self.callers.find(self.log.as_ref(), key_hash)
    }

    /// The hash of the newest key of the principal that a client certificate names, as `agt_…` or
    /// `NAMESPACE/agt_…`. The principal acts as with that key.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub fn key_of_certified(&self, common_name: &str) -> Result<Option<Digest>, GateError> {
        let (namespace, id) = common_name.rsplit_once('/').unwrap_or(("default", common_name));
        let Ok(id) = id.parse() else { return Ok(None) };
        let (hash, _) = self.look(|state, _| {
            let Some(namespace) = query::namespace_by_name(state, namespace)? else {
                return Ok(None);
            };
            let agent = query::agent(state, namespace, id)?;
            let Some(key) = agent.and_then(|agent| agent.keys.last().copied()) else {
                return Ok(None);
            };
            Ok(query::key(state, key)?.map(|row| row.hash))
        })?;
        Ok(hash)
    }

    /// Sends a command of a caller and waits for its answer.
    pub(crate) async fn command(
        &self,
        caller: &Caller,
        request_key: Option<RequestKey>,
        command: Command,
    ) -> Result<CommandReply, GateError> {
        self.send(Envelope {
            request: random(),
            credential: Some(caller.key),
            namespace: caller.namespace,
            request_key,
            command,
        })
        .await
    }

    /// Sends a command without an API key: one of the cluster itself, or one that is authorized by
    /// a token.
    pub(crate) async fn without_key(
        &self,
        namespace: NamespaceId,
        command: Command,
    ) -> Result<CommandReply, GateError> {
        self.send(Envelope {
            request: random(),
            credential: None,
            namespace,
            request_key: None,
            command,
        })
        .await
    }

    /// Sends an envelope and waits for its answer. If it names archived intents, recalls them.
    pub(crate) async fn send(&self, mut envelope: Envelope) -> Result<CommandReply, GateError> {
        if matches!(envelope.command, Command::IssueOrder(_) | Command::ClaimOrder(_)) {
            self.log.wait_for_successor_check().await?;
        }
        for _ in 0..RECALL_TRIES_MAX {
            let answer = self.answer(self.queue(&envelope, || encode_command(&envelope))).await?;
            let (namespace, key) = (envelope.namespace, envelope.credential);
            // The leader's own commands are about open intents.
            if !matches!(answer.reply, Reply::Refused(_))
                || matches!(envelope.command.properties().sender, Sender::Leader)
                || !Box::pin(self.recall_unknown(namespace, key, &answer)).await?
            {
                return Ok(answer);
            }
            // The ledger would repeat its refusal for the same request id.
            envelope.request = random();
        }
        Err(overtaken())
    }

    /// Puts an envelope into the log's queue, in this encoding.
    pub(crate) fn queue(&self, envelope: &Envelope, bytes: impl FnOnce() -> Vec<u8>) -> Queued {
        self.queue_in_trace(envelope, traces::current(), bytes)
    }

    /// The same for a command that does not belong to the trace of the current task.
    pub(crate) fn queue_in_trace(
        &self,
        envelope: &Envelope,
        trace: Option<TraceContext>,
        bytes: impl FnOnce() -> Vec<u8>,
    ) -> Queued {
        let sent = self.meters.sent(&envelope.command);
        let span = Span::child("gate.commit", SpanKind::Internal, trace);
        let waits = envelope.command.properties().low_space == LowSpace::Waits;
        let receiver = if waits && !self.log.has_room() {
            Err(ProposeError::DiskFull)
        } else {
            let bytes = bytes();
            self.meters.packed(&bytes);
            self.log.propose(bytes, reach(&envelope.command))
        };
        let ends = Instant::now() + REPLY_DEADLINE;
        Queued { sent, namespace: envelope.namespace, receiver, ends, span }
    }

    /// Waits for the answer to a queued command.
    pub(crate) async fn answer(&self, queued: Queued) -> Result<CommandReply, GateError> {
        let Queued { sent, namespace, receiver, ends, mut span } = queued;
        let answer = committed(receiver, ends).await;
        match &answer {
            Ok(CommandReply { index, term, .. }) => {
                span.set_number("gate.raft.index", index.0);
                span.set_number("gate.raft.term", *term);
            }
            Err(ProposeError::Unknown) => span.fail("outcome_unknown"),
            Err(_) => span.fail("not_committed"),
        }
        self.meters.answered(&sent, &answer);
        if let Ok(CommandReply { reply, .. }) = &answer {
            traces::logs::note_commit();
            self.note_wait(namespace, reply);
        }
        Ok(answer?)
    }

    /// Records how long an intent waited for its approval or rejection.
    fn note_wait(&self, namespace: NamespaceId, reply: &Reply) {
        let intent = match reply {
            Reply::Approved { intent, already: false, .. }
            | Reply::Ended { intent, phase: Phase::Rejected, .. } => *intent,
            Reply::DecidedMany(all) => {
                let decided = all.iter().filter(|one| one.phase != Phase::Held);
                return decided.for_each(|one| self.note_decided(namespace, one.id));
            }
            _ => return,
        };
        self.note_decided(namespace, intent);
    }

    fn note_decided(&self, namespace: NamespaceId, intent: IntentId) {
        let head = self.look(|state, _| Ok(query::head(state, namespace, intent)?));
        // Ignores a fault: this is only a metric, and others report it.
        if let Ok((Some(head), _)) = head
            && let Some(decided) = &head.decided
        {
            self.meters.decided(head.phase, decided.at.since_ms(head.submitted_at));
        }
    }

    /// Updates the metrics that are computed at each scrape.
    pub fn sample(&self) {
        self.meters.status(&self.log.status());
        let now = self.log.leader_time();
        let counted = self.look(|state, progress| {
            let now = now.unwrap_or(progress.time);
            self.meters.state(state, now)?;
            Ok(self.meters.heads.state(state, now, &self.settings.witnesses)?)
        });
        if let Err(error) = counted {
            tracing::warn!(%error, "cannot read the state for metrics");
            self.meters.state_unknown();
        }
    }
}

async fn committed(
    receiver: Result<Receiver, ProposeError>,
    ends: Instant,
) -> Result<CommandReply, ProposeError> {
    let committed = match tokio::time::timeout_at(ends, receiver?).await {
        Ok(Ok(committed)) => committed?,
        Ok(Err(_)) | Err(_) => return Err(ProposeError::Unknown),
    };
    Ok(CommandReply { reply: committed.reply, index: committed.index, term: committed.term })
}

/// Commands that the leader issues for itself are void after its term.
fn reach(command: &Command) -> Reach {
    match command.properties().sender {
        Sender::Leader => Reach::Leader,
        Sender::Client => Reach::Cluster,
    }
}
