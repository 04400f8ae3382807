//! Events: facts in the past tense. The ledger is their fold, the audit trail their list.

pub(crate) mod audit;
pub(crate) mod intent;
pub(crate) mod namespace;
pub(crate) mod parts;
pub(crate) mod retention;

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;

use policy::{PolicySet, WindowToOpen};
use types::{
    AgentId, AgentStatus, Channel, Destination, Digest, Effect, ExecutionId, IntentId, KeyId,
    LogTime, NamespaceId, NodeId, Phase, Role, Salt,
};

use crate::command::cluster::{ClusterChange, NewNode};
use crate::command::outward::AttemptEnd;
use crate::event::audit::{SinkEvent, TreeEvent};
use crate::event::parts::{FreezeEnd, Judgement, RefusedBy};
use crate::event::retention::RetentionEvent;
use crate::identities::Vote;
use crate::rows::breaker::BreakerRow;
use crate::rows::freeze::FreezeRow;
use crate::rows::link::LinkRow;
use crate::rows::order::OrderRow;
use crate::rows::outward::{DeliveryRow, ExecutorRow, SetHead, WebhookRow};
use crate::rows::preview::{PreviewRow, RowsWanted};
use crate::rows::{
    AgentRow, ApprovalState, Content, Decided, Decision, Head, KeyRow, PolicyHead, SourceFile,
};

/// Everything that can happen. Each is one audit leaf, unless it says otherwise.
#[derive(Debug, Clone, PartialEq)]
pub enum Event {
    /// The cluster got its id and its first admin.
    Bootstrapped {
        /// 32 hex digits.
        cluster_id: String,
        /// The first admin.
        admin: Box<AgentRow>,
        /// Its key.
        key: KeyRow,
        /// The node that created the cluster.
        node: Option<NewNode>,
        /// Its feature level.
        level: u32,
    },
    /// An intent was accepted and judged.
    Submitted {
        /// Its head; `first_leaf` and the change marks are filled in when it is recorded.
        head: Box<Head>,
        /// The proposal and the decision.
        content: Box<Content>,
        /// The encoding of that proposal, which the row and the audit leaf reuse.
        encoded_proposal: Vec<u8>,
        /// Its payload.
        payload: Option<Vec<u8>>,
        /// Dedup windows that it opens.
        windows: Vec<WindowToOpen>,
        /// Digest under which its `idempotency_key` is bound.
        bound_key: Option<Digest>,
        /// Equal submits may join it even if it is not held.
        is_joinable: bool,
        /// Its target is read before anybody decides.
        rows: Option<RowsWanted>,
    },
    /// An intent is to be rolled back.
    RollbackBegan {
        /// The intent.
        intent: IntentId,
        /// Its rollback.
        rollback: IntentId,
        /// Who asks for it.
        by: AgentId,
        /// Under which name.
        name: String,
    },
    /// The target is to be read again: on request, or (without a leaf) because it is another one.
    RowsWanted {
        /// For which intent.
        intent: IntentId,
        /// What may follow.
        wanted: RowsWanted,
        /// Who, under which name.
        by: Option<(AgentId, String)>,
    },
    /// A part of the target's rows. No leaf: the reading has one when it ends.
    RowsKept {
        /// For which intent.
        intent: IntentId,
        /// Which reading.
        number: u32,
        /// Which part of it.
        chunk: u32,
        /// Encoded [`crate::TargetRows`].
        rows: Vec<u8>,
    },
    /// The target was read, or could not be.
    RowsRead {
        /// For which intent.
        intent: IntentId,
        /// The reading.
        row: Box<PreviewRow>,
        /// What policy says now; `None` of what was decided before.
        judgement: Option<Box<Judgement>>,
    },
    /// The target's rows are not those that were decided on: nothing was written.
    Drifted {
        /// What.
        intent: IntentId,
        /// Under which order.
        execution: ExecutionId,
        /// Which fields differ.
        why: Option<String>,
        /// What may follow once they are read again.
        wanted: RowsWanted,
        /// What a statement changed before it was rolled back.
        measured: Option<String>,
    },
    /// A duplicate was refused. Its leaf is in the first intent's trail.
    DuplicateRefused {
        /// The first intent.
        first: IntentId,
        /// Who submitted the duplicate.
        agent: AgentId,
        /// Its name.
        name: String,
        /// Commitment to the duplicate's payload digest.
        payload_commitment: Option<Digest>,
        /// The duplicate's own salt, stored with the leaf.
        salt: Salt,
        /// What refused it.
        by: RefusedBy,
    },
    /// An approval is void: who gave it was suspended or revoked, or has another role.
    ApprovalVoided {
        /// To what.
        intent: IntentId,
        /// Whose.
        vote: Vote,
    },
    /// A person approved an intent.
    Approved {
        /// To what.
        intent: IntentId,
        /// Who.
        vote: Vote,
        /// The digest that was approved.
        digest: Digest,
        /// Votes with this one.
        votes: u32,
        /// Votes needed.
        required: u32,
        /// The person's reason.
        reason: Option<String>,
    },
    /// An intent may run.
    Allowed {
        /// Which.
        intent: IntentId,
        /// By whose last vote.
        decided: Decided,
        /// The destination document whose connector runs it.
        runs_by: Option<Digest>,
    },
    /// An intent ended without running: rejected, cancelled or expired.
    Ended {
        /// Which.
        intent: IntentId,
        /// How.
        phase: Phase,
        /// By whom, or time.
        decided: Decided,
    },
    /// Another policy, a budget or a look-up has a new objection: the intent's votes are void.
    PolicyChanged {
        /// Which.
        intent: IntentId,
        /// What the policy in force says.
        decision: Box<Decision>,
        /// What is to be approved now.
        approval: ApprovalState,
    },
    /// An intent was handed out.
    OrderIssued {
        /// The order.
        order: Box<OrderRow>,
        /// The caller's name.
        name: String,
    },
    /// The heartbeat of a worker. No leaf.
    LeaseRenewed {
        /// The order.
        order: Box<OrderRow>,
    },
    /// An order is scheduled: its lease was extended, or its early claim is still open. No leaf.
    LeaseContinued {
        /// Which order.
        execution: ExecutionId,
        /// When it is due now.
        ends_at: LogTime,
    },
    /// The executor begins a requested order.
    ExecutionClaimed {
        /// The order.
        order: Box<OrderRow>,
    },
    /// A worker reported the outcome.
    Reported {
        /// The order with its report.
        order: Box<OrderRow>,
        /// The phase that the intent enters.
        phase: Phase,
        /// What a failure is known to have done.
        effect: Option<Effect>,
        /// Whose key reported; `None` for the order's token.
        by: Option<AgentId>,
    },
    /// The outcome of an order is unknown: it expired, or the executor could not tell.
    DoubtBegan {
        /// Which intent.
        intent: IntentId,
        /// Which order.
        execution: ExecutionId,
        /// Why the executor could not tell.
        why: Option<String>,
        /// What it knows nevertheless, as canonical JSON.
        account: Option<String>,
        /// The executor may retry the call.
        repeats: bool,
        /// It stopped between two requests of a list.
        is_interrupted: bool,
    },
    /// A circuit breaker was opened or closed.
    DestinationPausedOrResumed {
        /// Its name.
        destination: String,
        /// `None` if it was closed.
        row: Option<BreakerRow>,
    },
    /// The executor reports what it knows of an attempt that is in doubt already.
    AccountGiven {
        /// With the account.
        order: Box<OrderRow>,
    },
    /// A late report on an attempt in doubt, after its intent has continued: it changes nothing.
    ReportedLate {
        /// The order, with the time of the report.
        order: Box<OrderRow>,
        /// The reported outcome.
        ended: AttemptEnd,
        /// The reason, where it did not succeed.
        why: Option<String>,
    },
    /// The executor made no call, and the intent is allowed as before.
    GivenBack {
        /// Which intent.
        intent: IntentId,
        /// Which order.
        execution: ExecutionId,
        /// Why.
        why: Option<String>,
    },
    /// An executor began.
    ExecutorTookOver {
        /// Its epoch and node.
        row: ExecutorRow,
    },
    /// The executor will not run an intent again; people may handle it.
    LeftToPeople {
        /// Which.
        intent: IntentId,
    },
    /// People are notified that a held intent expires soon.
    Expiring {
        /// Which.
        intent: IntentId,
    },
    /// A person resolved an intent in doubt.
    Resolved {
        /// Which.
        intent: IntentId,
        /// How.
        phase: Phase,
        /// What a failure is known to have done.
        effect: Option<Effect>,
        /// By whom, and why.
        decided: Decided,
    },
    /// A principal was registered.
    AgentRegistered {
        /// It.
        agent: Box<AgentRow>,
        /// Its first key.
        key: KeyRow,
        /// By whom; `None` for open registration.
        by: Option<AgentId>,
    },
    /// A principal was suspended, resumed or revoked.
    AgentStatusChanged {
        /// Which.
        agent: AgentId,
        /// What it is now.
        status: AgentStatus,
        /// By whom.
        by: AgentId,
    },
    /// A principal got a new key.
    KeyRotated {
        /// The new key.
        key: KeyRow,
        /// Keys that end, and when.
        ending: Vec<KeyId>,
        /// When they end.
        ends_at: LogTime,
        /// By whom.
        by: AgentId,
    },
    /// A principal got another role.
    RoleChanged {
        /// Which.
        agent: AgentId,
        /// The new role.
        role: Role,
        /// By whom.
        by: AgentId,
    },
    /// See [`crate::NamespaceEvent`].
    Namespace(namespace::NamespaceEvent),
    /// A set of policies is in force.
    PoliciesApplied {
        /// Version, digest, by whom.
        head: PolicyHead,
        /// As written.
        files: Vec<SourceFile>,
        /// As compiled.
        compiled: Box<PolicySet>,
    },
    /// A set of destinations is in force.
    DestinationsApplied {
        /// Version, digest, by whom.
        head: SetHead,
        /// The set.
        set: Vec<Destination>,
    },
    /// A set of channels is in force.
    ChannelsApplied {
        /// Version, digest, by whom.
        head: SetHead,
        /// The set.
        set: Vec<Channel>,
    },
    /// A webhook was registered for the decision on an intent.
    WebhookRegistered {
        /// Which intent.
        intent: IntentId,
        /// The registration.
        row: WebhookRow,
        /// The name of who registered it.
        name: String,
    },
    /// An attempt to deliver a notification ended.
    DeliveryReported {
        /// Until when it had waited.
        was_due: LogTime,
        /// The notification with the attempt counted.
        row: Box<DeliveryRow>,
    },
    /// Commands of a newer level are accepted.
    FeatureLevelRaised {
        /// The level in force now.
        level: u32,
        /// By whom.
        by: AgentId,
    },
    /// A node was admitted.
    NodeAdmitted {
        /// Its id, and that of its data.
        node: NewNode,
    },
    /// A node was removed from the cluster, and its id is never used again.
    NodeRemoved {
        /// Which.
        node: NodeId,
        /// By whom.
        by: AgentId,
    },
    /// A change of voters or of the leader was requested, or a backup.
    ClusterChangeRequested {
        /// What was asked for.
        change: ClusterChange,
        /// Of which node; `None` lets the cluster choose.
        node: Option<NodeId>,
        /// By whom.
        by: AgentId,
    },
    /// A join token was issued.
    JoinTokenIssued {
        /// When it expires.
        expires_at: LogTime,
        /// By whom.
        by: AgentId,
    },
    /// An event in another namespace than the command's: a tick works for all of them.
    Elsewhere {
        /// Where.
        namespace: NamespaceId,
        /// What.
        event: Box<Event>,
    },
    /// An approval link was issued.
    LinkIssued {
        /// The link.
        row: Box<LinkRow>,
        /// The reviewer's name.
        name: String,
    },
    /// A decision came through an approval link.
    LinkUsed {
        /// The link, used up.
        row: Box<LinkRow>,
        /// The decision was a rejection.
        rejected: bool,
    },
    /// From now on nothing that it covers is claimed.
    Frozen {
        /// The freeze.
        row: Box<FreezeRow>,
        /// Of the commitment to its reason.
        salt: Salt,
    },
    /// The executor starts nothing any more that it covers.
    FreezeSettled {
        /// The freeze, with the calls that were in flight.
        row: Box<FreezeRow>,
    },
    /// A person voted to end a freeze, and more votes are needed.
    UnfreezeVoted {
        /// The freeze, with the vote.
        row: Box<FreezeRow>,
        /// Who, and why.
        by: Box<FreezeEnd>,
    },
    /// A freeze ended.
    Unfrozen {
        /// The freeze as it was.
        row: Box<FreezeRow>,
        /// By whose last vote; `None` for time.
        by: Option<Box<FreezeEnd>>,
    },
    /// Another cluster continues with a copy of this state.
    ClusterRestored(Box<crate::command::restore::RestoreCluster>),
    /// An intent was allowed when the copy was made.
    OutcomeUnknown {
        /// Which.
        intent: IntentId,
        /// Why its outcome is unknown.
        why: String,
    },
    /// See [`crate::OpenEvent`].
    Open(intent::OpenEvent),
    /// See [`crate::TreeEvent`].
    Tree(TreeEvent),
    /// See [`RetentionEvent`].
    Retention(RetentionEvent),
    /// See [`crate::SinkEvent`].
    Sink(SinkEvent),
    /// See [`crate::QuotaEvent`].
    Quota(Box<crate::quota::forms::QuotaEvent>),
    /// See [`crate::PeopleEvent`].
    People(Box<crate::people::events::PeopleEvent>),
    /// See [`crate::RulesEvent`].
    Rules(Box<crate::rules::events::RulesEvent>),
    /// See [`crate::SecretEvent`].
    Secret(Box<crate::secrets::forms::SecretEvent>),
    /// A nonce was used; the decision that it came with has a leaf. No leaf of its own.
    NonceUsed {
        /// SHA-256 of its text.
        digest: Digest,
        /// Until when it is remembered.
        until: LogTime,
    },
    /// The schedule was processed up to a time. No leaf.
    SweptTo {
        /// Nothing before it is due any more.
        time: LogTime,
    },
    /// A row of the schedule was processed. No leaf.
    Swept {
        /// The row of the schedule.
        due: Vec<u8>,
        /// Expired rows to delete.
        rows: Vec<Vec<u8>>,
        /// What is left of it for the next tick.
        left: Vec<u8>,
    },
}
