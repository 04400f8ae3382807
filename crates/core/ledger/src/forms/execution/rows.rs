//! The rows of execution orders, of the executor and of circuit breakers.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};
use types::ids::ExecutionId;
use types::limits::ORDER_MS;
use types::{AgentId, Digest, IntentId, LogIndex, LogTime, NodeId, Role};

use crate::forms::access::principals::AgentRow;
use crate::forms::intents::head::Head;

/// An execution order.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct OrderRow {
    /// Its id.
    #[n(0)]
    pub id: ExecutionId,
    /// The intent.
    #[n(1)]
    pub intent: IntentId,
    /// Number of the attempt, from 1.
    #[n(2)]
    pub attempt: u32,
    /// Log index of the claim: a target that has seen one refuses smaller ones.
    #[n(3)]
    pub fence: LogIndex,
    /// The mode, as the caller named it.
    #[n(4)]
    pub mode: String,
    /// SHA-256 of the token.
    #[n(5)]
    pub token_hash: Digest,
    /// The token, sealed with the data key of the nodes.
    #[cbor(n(6), with = "minicbor::bytes")]
    pub token_sealed: Vec<u8>,
    /// Who requested it.
    #[n(7)]
    pub issued_to: AgentId,
    /// When.
    #[n(8)]
    pub issued_at: LogTime,
    /// Without a report by then the intent is in doubt.
    #[n(9)]
    pub expires_at: LogTime,
    /// Its status.
    #[n(10)]
    pub status: OrderStatus,
    /// The report.
    #[n(11)]
    pub report: Option<OrderReport>,
    /// Set where the executor runs it: the executor's epoch, and the destination document.
    #[n(12)]
    pub executor: Option<ExecutorClaim>,
    /// Set where it is held by heartbeats: `expires_at` is then the end of the lease as it is now.
    #[n(13)]
    pub lease: Option<Lease>,
    /// What the executor knows of an attempt in doubt, as canonical JSON: how far it got.
    #[n(14)]
    pub account: Option<String>,
    /// When a late report on an attempt in doubt arrived, after the intent had continued.
    #[n(15)]
    pub late: Option<LogTime>,
    /// When the first attempt was claimed, if this is a later one.
    #[n(16)]
    pub first_at: Option<LogTime>,
    /// Set where its list was interrupted, by this attempt or the one before.
    #[n(17)]
    pub interruption: Option<Interruption>,
    /// The [nonce](crate::forms::execution::SubmitClaim::nonce) of the submit that claimed it, if
    /// one did.
    #[n(18)]
    pub nonce: Option<Digest>,
    /// What the target recognises a repeat of the caller's write by; from feature level 18 on.
    #[n(19)]
    pub target_key: Option<String>,
}

/// The part of an order in a list that was interrupted between two requests.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
#[cbor(index_only)]
pub enum Interruption {
    /// It ended that way, so another claim may follow it at any target.
    #[n(0)]
    Ended,
    /// It follows one that ended that way.
    #[n(1)]
    Resumed,
}

/// The lease of a worker on an order that it claimed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct Lease {
    /// Its length after each heartbeat, in milliseconds.
    #[n(0)]
    pub span_ms: u64,
    /// Its latest end.
    #[n(1)]
    pub last: LogTime,
}

impl Lease {
    /// The lease of an order that is issued now.
    pub(crate) fn starting(now: LogTime, span_ms: u64) -> Self {
        Self { span_ms, last: now.plus_ms(ORDER_MS) }
    }

    /// When it ends after a heartbeat at this time.
    pub(crate) fn ends_after(self, now: LogTime) -> LogTime {
        now.plus_ms(self.span_ms).min(self.last)
    }
}

/// A claim of the executor's own.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct ExecutorClaim {
    /// Log index at which the executor that runs it began.
    #[n(0)]
    pub epoch: LogIndex,
    /// Digest of the destination document that is executed.
    #[n(1)]
    pub destination: Digest,
    /// When it was requested, while the executor has not begun it: no call was made.
    #[n(2)]
    pub waits_since: Option<LogTime>,
    /// The version of the namespace's destinations that has the document.
    #[n(3)]
    pub version: Option<u64>,
    /// The node whose executor has begun it; from feature level 18 on.
    #[n(4)]
    pub node: Option<NodeId>,
}

impl OrderRow {
    /// The latest time when it ends, however often its lease is renewed.
    #[must_use]
    pub fn last(&self) -> LogTime {
        self.lease.map_or(self.expires_at, |lease| lease.last)
    }

    /// Whether the executor is to run it and has not begun: no call was made.
    #[must_use]
    pub fn waits(&self) -> bool {
        self.executor.is_some_and(|claim| claim.waits_since.is_some())
    }

    /// Who may report on it, besides holders of its token: an admin, and who carries it out. That
    /// is the worker that claimed it, while it has that role; where nobody did, the intent's own
    /// agent.
    #[must_use]
    pub fn belongs_to(&self, caller: &AgentRow, head: &Head) -> bool {
        let carries_it_out = match self.lease {
            Some(_) => {
                self.issued_to == caller.id && (caller.role.may_work() || head.agent == caller.id)
            }
            None => head.agent == caller.id,
        };
        carries_it_out || caller.role == Role::Admin
    }

    /// Whether an earlier attempt of the intent is in doubt: the executor claims again only what
    /// was, and an attempt without a call does not count. A failure of such an order says nothing
    /// about the effect of the intent.
    pub(crate) fn follows_a_doubt(&self) -> bool {
        self.attempt > 1
    }

    /// Whether it stopped between two requests of a list, and has reported all that it sent.
    pub(crate) fn was_interrupted(&self) -> bool {
        self.interruption == Some(Interruption::Ended)
    }
}

/// The status of an order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
#[cbor(index_only)]
pub enum OrderStatus {
    /// Handed out.
    #[n(0)]
    Scheduled,
    /// Reported as done.
    #[n(1)]
    Succeeded,
    /// Reported as failed.
    #[n(2)]
    Failed,
    /// It expired without a report; its token may still report once.
    #[n(3)]
    Expired,
    /// The executor or a worker made the call, and the outcome is unknown.
    #[n(4)]
    InDoubt,
    /// The executor gave it back without a call.
    #[n(5)]
    GivenBack,
}

impl OrderStatus {
    /// The name used on the wire.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Scheduled => "scheduled",
            Self::Succeeded => "succeeded",
            Self::Failed => "failed",
            Self::Expired => "expired",
            Self::InDoubt => "in_doubt",
            Self::GivenBack => "given_back",
        }
    }
}

/// The report on an order.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct OrderReport {
    /// When it arrived.
    #[n(0)]
    pub at: LogTime,
    /// When the worker carried it out, Unix milliseconds by its own clock.
    #[n(1)]
    pub executed_at: Option<u64>,
    /// Canonical JSON text.
    #[n(2)]
    pub result: Option<String>,
    /// Digest of the report, which tells a repeat from a contradiction.
    #[n(3)]
    pub digest: Digest,
    /// What a rollback of the write needs; from feature level 16 on.
    #[n(4)]
    pub states: Option<Box<KeptStates>>,
}

/// What a caller read at its target right before and right after its write.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct KeptStates {
    /// The name under which a worker claims the rollback.
    #[n(0)]
    pub function: String,
    /// The earlier state, as canonical JSON text.
    #[n(1)]
    pub before: String,
    /// The later state, as canonical JSON text.
    #[n(2)]
    pub after: String,
}

/// The executor's name in trails.
pub(crate) const EXECUTOR: &str = "executor";

/// The present executor.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct ExecutorRow {
    /// Log index at which it began.
    #[n(0)]
    pub epoch: LogIndex,
    /// Where it runs.
    #[n(1)]
    pub node: NodeId,
}

/// An open circuit breaker.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct BreakerRow {
    /// Digest of its document.
    #[n(0)]
    pub document: Digest,
    /// When it was opened.
    #[n(1)]
    pub since: LogTime,
    /// From then on one call at a time is tried, as a probe.
    #[n(2)]
    pub probe_at: LogTime,
    /// How often it was opened in a row.
    #[n(3)]
    pub times: u32,
    /// The error of the last call.
    #[n(4)]
    pub why: String,
}
