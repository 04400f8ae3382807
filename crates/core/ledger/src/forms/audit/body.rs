//! Audit leaves: one per event, more where it has no room, appended in the batch of the change.
//! Agent data enters only as `SHA-256(salt ‖ value)`; its text is a separate, erasable row.
//! Invariant: the form of a leaf never changes under its version; golden tests hold it.

use alloc::{boxed::Box, string::String, vec::Vec};

use minicbor::{Decode, Encode};
use types::{AgentId, AgentStatus, DeliveryId, Digest, Effect, ExecutionId, FreezeId, IntentId};
use types::{KeyId, LogIndex, LogTime, NodeId, Notice, Outcome, Phase, Role, WebhookId};

use crate::forms::{audit::cluster::*, audit::leaf::*, cluster::nodes::ClusterChange, undo::*};
use crate::forms::{freezes::Running, intents::votes::*, outward::DeliveryStatus};
use crate::forms::{people::events::LeafPeople, quotas::QuotaRow, rules::events::LeafEvidence};

/// What happened, by kind.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub enum LeafBody {
    /// See [`crate::forms::Event::Bootstrapped`].
    #[n(0)]
    Bootstrapped {
        /// 32 hex digits.
        #[n(0)]
        cluster_id: String,
        /// The first admin.
        #[n(1)]
        admin: AgentId,
        /// Its key.
        #[n(2)]
        key: KeyId,
        /// The node that created the cluster.
        #[n(3)]
        node: Option<NodeId>,
    },
    /// See [`crate::forms::Event::Submitted`].
    #[n(1)]
    Submitted {
        /// The phase that it entered.
        #[n(0)]
        phase: Phase,
        /// The resource.
        #[n(1)]
        destination: String,
        /// The named policy.
        #[n(2)]
        policy: Option<String>,
        /// Commitment to the payload's digest.
        #[n(3)]
        payload: Option<Digest>,
        /// Commitment to the complete proposal.
        #[n(4)]
        proposal: Digest,
        /// The version in force.
        #[n(5)]
        policy_version: u64,
        /// Digest of its bytes.
        #[n(6)]
        policy_digest: Option<Digest>,
        /// Digest of the rules that matched.
        #[n(7)]
        rules_digest: Digest,
        /// Rule by rule.
        #[n(8)]
        reasons: Vec<LeafReason>,
        /// What people approve.
        #[n(9)]
        approval_digest: Digest,
        /// How many of them.
        #[n(10)]
        approvals_needed: u32,
        /// Commitments to the fingerprints of the windows that it opens.
        #[n(11)]
        windows: Vec<Digest>,
        /// Until when it may wait.
        #[n(12)]
        expires_at: LogTime,
        /// The key that was used.
        #[n(13)]
        credential: KeyId,
    },
    /// See [`crate::forms::Event::DuplicateRefused`].
    #[n(2)]
    DuplicateRefused {
        /// The gate of the window; `None` for an `idempotency_key`.
        #[n(0)]
        gate: Option<String>,
        /// Commitment to fingerprint or key digest, under the first intent's salt.
        #[n(1)]
        fingerprint: Digest,
        /// Commitment to the duplicate's payload digest, under the duplicate's salt.
        #[n(2)]
        payload: Option<Digest>,
    },
    /// See [`crate::forms::Event::Approved`].
    #[n(3)]
    Approved {
        /// What was approved.
        #[n(0)]
        digest: Digest,
        /// Votes with this one.
        #[n(1)]
        votes: u32,
        /// Votes needed.
        #[n(2)]
        required: u32,
        /// The key that was used.
        #[n(3)]
        credential: KeyId,
        /// Commitment to the reason.
        #[n(4)]
        reason: Option<Digest>,
        /// Commitment to the voter's owner: two voters with the same one are one person.
        #[n(5)]
        owner: Option<Digest>,
        /// How it was given; from feature level 11 on.
        #[n(6)]
        origin: Option<VoteOrigin>,
    },
    /// See [`crate::forms::Event::Allowed`].
    #[n(4)]
    Allowed,
    /// See [`crate::forms::Event::Ended`].
    #[n(5)]
    Ended {
        /// How.
        #[n(0)]
        phase: Phase,
        /// Commitment to the reason.
        #[n(1)]
        reason: Option<Digest>,
        /// More about a rejection; from feature level 11 on.
        #[n(2)]
        rejection: Option<Rejection>,
    },
    /// See [`crate::forms::Event::PolicyChanged`].
    #[n(6)]
    PolicyChanged {
        /// The version in force.
        #[n(0)]
        policy_version: u64,
        /// Digest of the rules that match now.
        #[n(1)]
        rules_digest: Digest,
        /// Their outcome.
        #[n(2)]
        outcome: Outcome,
        /// What is to be approved now.
        #[n(3)]
        approval_digest: Digest,
        /// Present if retried look-ups led to it, which can allow it.
        #[n(4)]
        is_retry: Option<bool>,
    },
    /// See [`crate::forms::access::AgentEvent::AgentRegistered`].
    #[n(7)]
    AgentRegistered {
        /// Whom.
        #[n(0)]
        agent: AgentId,
        /// Its role.
        #[n(1)]
        role: Role,
        /// Its key.
        #[n(2)]
        key: KeyId,
        /// See [`crate::forms::access::AgentRow::verifies_users`].
        #[n(3)]
        verifies_users: Option<bool>,
    },
    /// See [`crate::forms::access::AgentEvent::AgentStatusChanged`].
    #[n(8)]
    AgentStatusChanged {
        /// Whom.
        #[n(0)]
        agent: AgentId,
        /// To what.
        #[n(1)]
        status: AgentStatus,
    },
    /// See [`crate::forms::Event::KeyRotated`].
    #[n(9)]
    KeyRotated {
        /// Whose.
        #[n(0)]
        agent: AgentId,
        /// The new key.
        #[n(1)]
        key: KeyId,
        /// When the older ones end.
        #[n(2)]
        ends_at: LogTime,
    },
    /// See [`crate::forms::access::AgentEvent::RoleChanged`].
    #[n(10)]
    RoleChanged {
        /// Whose.
        #[n(0)]
        agent: AgentId,
        /// The new role.
        #[n(1)]
        role: Role,
    },
    /// See [`crate::forms::cluster::NamespaceEvent::Created`]: its name and its first admin.
    #[n(11)]
    NamespaceCreated(#[n(0)] String, #[n(1)] AgentId),
    /// See [`crate::forms::audit::LeafTemporary`]; from feature level 6 on.
    #[n(63)]
    Temporary(#[n(0)] Box<LeafTemporary>),
    /// See [`crate::forms::Event::PoliciesApplied`].
    #[n(12)]
    PoliciesApplied {
        /// The version in force now.
        #[n(0)]
        version: u64,
        /// Digest of its bytes.
        #[n(1)]
        digest: Digest,
    },
    /// See [`crate::forms::cluster::ClusterEvent::FeatureLevelRaised`]: the new level.
    #[n(13)]
    FeatureLevelRaised(#[n(0)] u32),
    /// See [`crate::forms::execution::OrderEvent::OrderIssued`].
    #[n(14)]
    OrderIssued {
        /// Which.
        #[n(0)]
        execution: ExecutionId,
        /// Number of the attempt, from 1.
        #[n(1)]
        attempt: u32,
        /// The fencing token.
        #[n(2)]
        fence: LogIndex,
        /// The mode, as the caller named it.
        #[n(3)]
        mode: String,
        /// Without a report by then the intent is in doubt.
        #[n(4)]
        expires_at: LogTime,
    },
    /// See [`crate::forms::Event::Reported`].
    #[n(15)]
    Reported {
        /// Which.
        #[n(0)]
        execution: ExecutionId,
        /// The phase that the intent enters.
        #[n(1)]
        phase: Phase,
        /// What a failure is known to have done.
        #[n(2)]
        effect: Option<Effect>,
        /// Commitment to the result.
        #[n(3)]
        result: Option<Digest>,
        /// True where earlier attempts were in doubt and are ruled out with this one.
        #[n(4)]
        rules_out: Option<bool>,
    },
    /// See [`crate::forms::Event::DoubtBegan`].
    #[n(16)]
    DoubtBegan {
        /// Which.
        #[n(0)]
        execution: ExecutionId,
        /// Commitment to the reason why the executor could not tell.
        #[n(1)]
        why: Option<Digest>,
    },
    /// See [`crate::forms::Event::Resolved`].
    #[n(17)]
    Resolved {
        /// How.
        #[n(0)]
        phase: Phase,
        /// What a failure is known to have done.
        #[n(1)]
        effect: Option<Effect>,
        /// Commitment to the reason.
        #[n(2)]
        reason: Option<Digest>,
    },
    /// See [`crate::forms::outward::OutwardEvent::DestinationsApplied`].
    #[n(18)]
    DestinationsApplied {
        /// The version in force now.
        #[n(0)]
        version: u64,
        /// Over its documents.
        #[n(1)]
        digest: Digest,
    },
    /// See [`crate::forms::outward::OutwardEvent::ChannelsApplied`].
    #[n(19)]
    ChannelsApplied {
        /// The version in force now.
        #[n(0)]
        version: u64,
        /// Over its documents.
        #[n(1)]
        digest: Digest,
    },
    /// See [`crate::forms::outward::OutwardEvent::ExecutorTookOver`]: its epoch and its node.
    #[n(20)]
    ExecutorTookOver(#[n(0)] LogIndex, #[n(1)] NodeId),
    /// See [`crate::forms::outward::OutwardEvent::LeftToPeople`].
    #[n(21)]
    LeftToPeople,
    /// See [`crate::forms::outward::OutwardEvent::Expiring`]; from feature level 3 on.
    #[n(57)]
    Expiring,
    /// See [`crate::forms::Event::GivenBack`].
    #[n(24)]
    GivenBack {
        /// Which.
        #[n(0)]
        execution: ExecutionId,
        /// Commitment to the reason.
        #[n(1)]
        why: Option<Digest>,
    },
    /// See [`crate::forms::execution::OrderEvent::ExecutionClaimed`].
    #[n(29)]
    ExecutionClaimed {
        /// Which.
        #[n(0)]
        execution: ExecutionId,
        /// Log index at which the executor that runs it began.
        #[n(1)]
        epoch: LogIndex,
        /// Without a report by then the intent is in doubt.
        #[n(2)]
        expires_at: LogTime,
    },
    /// See [`crate::forms::outward::OutwardEvent::WebhookRegistered`].
    #[n(22)]
    WebhookRegistered {
        /// Which.
        #[n(0)]
        webhook: WebhookId,
        /// Commitment to the url.
        #[n(1)]
        url: Digest,
    },
    /// See [`crate::forms::outward::OutwardEvent::DeliveryReported`].
    #[n(23)]
    DeliveryReported {
        /// Which.
        #[n(0)]
        delivery: DeliveryId,
        /// The channel; `None` for the intent's webhook.
        #[n(1)]
        channel: Option<String>,
        /// The event that it reports.
        #[n(2)]
        notice: Notice,
        /// Attempts with this one.
        #[n(3)]
        attempts: u32,
        /// Its status.
        #[n(4)]
        status: DeliveryStatus,
        /// Commitment to the reason why the attempt failed.
        #[n(5)]
        error: Option<Digest>,
    },
    /// See [`crate::forms::intents::LinkEvent::LinkIssued`]: when it expires.
    #[n(27)]
    LinkIssued(#[n(0)] LogTime),
    /// See [`crate::forms::intents::LinkEvent::LinkUsed`]: its key. The decision has its own leaf.
    #[n(28)]
    LinkUsed(#[n(0)] KeyId),
    /// See [`crate::forms::cluster::ClusterEvent::NodeAdmitted`].
    #[n(30)]
    NodeAdmitted {
        /// Which.
        #[n(0)]
        node: NodeId,
        /// Generated with its data directory.
        #[cbor(n(1), with = "minicbor::bytes")]
        incarnation: [u8; 16],
    },
    /// See [`crate::forms::cluster::ClusterEvent::NodeRemoved`]: which.
    #[n(31)]
    NodeRemoved(#[n(0)] NodeId),
    /// See [`crate::forms::cluster::ClusterEvent::ClusterChangeRequested`].
    #[n(32)]
    ClusterChangeRequested {
        /// What was asked for.
        #[n(0)]
        change: ClusterChange,
        /// Of which node.
        #[n(1)]
        node: Option<NodeId>,
    },
    /// See [`crate::forms::cluster::ClusterEvent::JoinTokenIssued`]: when it expires.
    #[n(33)]
    JoinTokenIssued(#[n(0)] LogTime),
    /// See [`crate::forms::freezes::FreezeEvent::Frozen`].
    #[n(34)]
    Frozen(#[n(0)] Box<LeafFreeze>),
    /// See [`crate::forms::freezes::FreezeEvent::FreezeSettled`].
    #[n(35)]
    FreezeSettled {
        /// Which.
        #[n(0)]
        freeze: FreezeId,
        /// Calls that were in flight; those that have no room here are in the next leaf.
        #[n(1)]
        running: Vec<Running>,
    },
    /// See [`crate::forms::freezes::FreezeEvent::UnfreezeVoted`].
    #[n(36)]
    UnfreezeVoted {
        /// Which.
        #[n(0)]
        freeze: FreezeId,
        /// Votes with this one.
        #[n(1)]
        votes: u32,
        /// Votes needed.
        #[n(2)]
        needed: u32,
        /// Commitment to the reason.
        #[n(3)]
        reason: Option<Digest>,
    },
    /// See [`crate::forms::freezes::FreezeEvent::Unfrozen`].
    #[n(37)]
    Unfrozen {
        /// Which.
        #[n(0)]
        freeze: FreezeId,
        /// Votes for it; none if time ended it.
        #[n(1)]
        votes: u32,
        /// Votes needed; none if time ended it.
        #[n(2)]
        needed: u32,
        /// Commitment to the reason.
        #[n(3)]
        reason: Option<Digest>,
    },
    /// See [`crate::forms::previews::PreviewEvent::RowsWanted`].
    #[n(38)]
    RowsWanted,
    /// See [`crate::forms::previews::PreviewEvent::RowsRead`].
    #[n(39)]
    RowsRead(#[n(0)] Box<LeafRows>),
    /// See [`crate::forms::Event::Drifted`]: the order, and a commitment to which fields differ.
    #[n(40)]
    Drifted(#[n(0)] ExecutionId, #[n(1)] Option<Digest>),
    /// See [`crate::forms::previews::PreviewEvent::RollbackBegan`].
    #[n(41)]
    RollbackBegan(#[n(0)] IntentId),
    /// See [`crate::forms::Event::DestinationPausedOrResumed`].
    #[n(42)]
    DestinationPausedOrResumed(#[n(0)] Box<LeafBreaker>),
    /// See [`crate::forms::audit::TreeEvent`].
    #[n(43)]
    Tree(#[n(0)] LeafTree),
    /// See [`crate::forms::execution::OrderEvent::ReportedLate`].
    #[n(44)]
    ReportedLate(#[n(0)] Box<LeafLate>),
    /// Continues the leaf before it, which had no room for all lists of the submit.
    #[n(45)]
    SubmissionContinued(#[n(0)] Box<LeafLists>),
    /// See [`crate::forms::retention::RetentionEvent`].
    #[n(46)]
    Retention(#[n(0)] Box<LeafRetention>),
    /// See [`crate::forms::audit::LeafRestore`].
    #[n(50)]
    Restored(#[n(0)] Box<LeafRestore>),
    /// See [`crate::forms::audit::SinkEvent`]: the new version, and the digest of its documents.
    #[n(55)]
    SinksApplied(#[n(0)] u64, #[n(1)] Digest),
    /// See [`crate::forms::Event::ApprovalVoided`]: whose.
    #[n(56)]
    ApprovalVoided(#[n(0)] AgentId),
    /// See [`crate::forms::intents::OpenEvent::Joined`]: the key that was used.
    #[n(58)]
    Joined(#[n(0)] KeyId),
    /// See [`crate::forms::intents::OpenEvent::Revised`].
    #[n(59)]
    Revised(#[n(0)] Box<LeafRevision>),
    /// See [`crate::forms::quotas::QuotaEvent::Set`].
    #[n(60)]
    QuotaSet(#[n(0)] Box<QuotaRow>),
    /// See [`crate::forms::people::LeafPeople`]; from feature level 7 on.
    #[n(64)]
    People(#[n(0)] Box<LeafPeople>),
    /// See [`crate::forms::rules::RulesEvent::EvidenceRecorded`]; from feature level 8 on.
    #[n(65)]
    Evidence(#[n(0)] Box<LeafEvidence>),
    /// A gate in shadow mode would have stopped the intent; from feature level 13 on.
    #[n(66)]
    Shadow(#[n(0)] Box<LeafShadow>),
    /// See [`crate::forms::undo::LeafUndo`].
    #[n(70)]
    Undo(#[n(0)] LeafUndo),
}
