//! Refusals: what was refused, why, and what to do next; the ledger stayed as it was.

use alloc::string::String;

use minicbor::{Decode, Encode};
use policy::ProfileFault;
use types::ids::ExecutionId;
use types::limits::{FREEZES_MAX, KEYS_PER_AGENT_MAX, QUOTAS_MAX, STRING_BYTES_MAX};
use types::{AgentId, AgentStatus, Digest, FreezeId, IntentId, LogTime, NodeId, Phase, Role};

use crate::forms::intents::commands::{ReplayReason, RevisionFault};
use crate::forms::people::refusals::PeopleRefusal;
use crate::forms::quotas::Exhausted;
use crate::forms::retention::RetentionRefusal;
use crate::forms::rules::refusal::RuleRefusal;
use crate::forms::words::{profile_says, waits, what_next};

/// The reason of a refusal. The text is for people; the HTTP layer chooses a status by variant.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode, thiserror::Error)]
pub enum Refusal {
    /// The key is unknown, expired or of another namespace.
    #[n(0)]
    #[error("the API key is not valid any more; ask an admin for another")]
    InvalidKey,
    /// The principal is suspended or revoked.
    #[n(1)]
    #[error("this principal is {}{}", status.name(), what_next(status.name()))]
    Inactive {
        /// Its status.
        #[n(0)]
        status: AgentStatus,
    },
    /// The role does not allow it.
    #[n(2)]
    #[error("role {role} may not do this; it needs {needed}")]
    Role {
        /// The caller's role.
        #[n(0)]
        role: Role,
        /// The roles that may.
        #[n(1)]
        needed: String,
    },
    /// The intent does not exist in this namespace.
    #[n(3)]
    #[error("{id} not found; list intents with `qgate intent list`")]
    UnknownIntent {
        /// Which.
        #[n(0)]
        id: IntentId,
    },
    /// The principal does not exist in this namespace.
    #[n(4)]
    #[error("{id} not found; list agents with `qgate agent list`")]
    UnknownAgent {
        /// Which.
        #[n(0)]
        id: AgentId,
    },
    /// The intent cannot be decided any more.
    #[n(5)]
    #[error("{id} is {}; read it with `qgate intent show {id}`", waits(*phase))]
    NotHeld {
        /// Which.
        #[n(0)]
        id: IntentId,
        /// Its phase.
        #[n(1)]
        phase: Phase,
    },
    /// It has expired.
    #[n(6)]
    #[error("{id} has expired; the agent can submit it again")]
    Expired {
        /// Which.
        #[n(0)]
        id: IntentId,
    },
    /// The digest is not the present one.
    #[n(7)]
    #[error("this is not the current digest: read {id} again, then decide on digest {current}")]
    DigestMismatch {
        /// Which.
        #[n(0)]
        id: IntentId,
        /// The present digest.
        #[n(1)]
        current: Digest,
    },
    /// A digest must be named.
    #[n(8)]
    #[error("{id} has changed since it was held, so the decision must name digest {current}")]
    DigestRequired {
        /// Which.
        #[n(0)]
        id: IntentId,
        /// The present digest.
        #[n(1)]
        current: Digest,
    },
    /// The decision came from the submitter, its owner or its key.
    #[n(9)]
    #[error("submitters cannot approve their own intents; ask another reviewer to decide {id}")]
    SelfApproval {
        /// Which.
        #[n(0)]
        id: IntentId,
    },
    /// The policy in force blocks what was held under an older one.
    #[n(10)]
    #[error("the policy in force blocks {id}; reject it, or change the policy first")]
    PolicyBlocks {
        /// Which.
        #[n(0)]
        id: IntentId,
    },
    /// An `Idempotency-Key` header came with another body.
    #[n(11)]
    #[error("this Idempotency-Key was used with another body; use a new key")]
    RequestKeyReused,
    /// The limit of remembered `Idempotency-Key` headers is reached.
    #[n(12)]
    #[error("too many Idempotency-Keys are remembered; send the request without one, or later")]
    RequestKeysFull,
    /// The cluster has been initialised already.
    #[n(13)]
    #[error("the cluster is initialised already")]
    AlreadyInitialised,
    /// Another version is in force.
    #[n(14)]
    #[error("version {current} is in force, not the one named; read it and try again")]
    VersionMismatch {
        /// The version in force.
        #[n(0)]
        current: u64,
    },
    /// The name is in use.
    #[n(15)]
    #[error("a namespace of this name exists; choose another name")]
    NamespaceExists,
    /// The limit of namespaces is reached.
    #[n(16)]
    #[error("the cluster has reached its limit of namespaces; use an existing one")]
    NamespacesFull,
    /// No namespace has this name.
    #[n(64)]
    #[error("no namespace has this name; list them with `qgate namespace list`")]
    UnknownNamespace,
    /// Only temporary namespaces can be removed.
    #[n(65)]
    #[error("only a temporary namespace can be removed; revoke its agents to close this one")]
    NotTemporary,
    /// A temporary namespace has nothing that reaches other systems or must be kept.
    #[n(66)]
    #[error("a temporary namespace has only agents, policies, intents and freezes; use another")]
    InTemporaryNamespace,
    /// Revocation is permanent.
    #[n(17)]
    #[error("{id} is revoked permanently; register a new agent")]
    Revoked {
        /// Which.
        #[n(0)]
        id: AgentId,
    },
    /// A namespace keeps its last admin.
    #[n(18)]
    #[error("this would leave the namespace without an active admin; add another one first")]
    LastAdmin,
    /// Levels only rise, and only to what this build knows.
    #[n(19)]
    #[error("feature level {wanted} cannot be set; it is {current} and this build knows {known}")]
    FeatureLevel {
        /// Asked for.
        #[n(0)]
        wanted: u32,
        /// In force.
        #[n(1)]
        current: u32,
        /// The newest known.
        #[n(2)]
        known: u32,
    },
    /// Only its own agent and admins may do this.
    #[n(20)]
    #[error("{id} belongs to another agent; its own agent or an admin can do this")]
    NotYours {
        /// Which.
        #[n(0)]
        id: IntentId,
    },
    /// The intent may not be handed out now.
    #[n(21)]
    #[error("{id} is {}; only an allowed intent is handed out, and only once", phase.name())]
    NotAllowed {
        /// Which.
        #[n(0)]
        id: IntentId,
        /// Its phase.
        #[n(1)]
        phase: Phase,
    },
    /// The intent is not in doubt.
    #[n(22)]
    #[error("{id} is {}, not in doubt; read it with `qgate intent show {id}`", phase.name())]
    NotInDoubt {
        /// Which.
        #[n(0)]
        id: IntentId,
        /// Its phase.
        #[n(1)]
        phase: Phase,
    },
    /// The order does not exist in this namespace.
    #[n(23)]
    #[error("{id} not found")]
    UnknownExecution {
        /// Which.
        #[n(0)]
        id: ExecutionId,
    },
    /// Its dedup window has expired, and belongs to a later intent by now.
    #[n(26)]
    #[error("{first} is a later duplicate and holds the dedup window; run {id} after it has ended")]
    WindowHeld {
        /// Which.
        #[n(0)]
        id: IntentId,
        /// The intent that holds the window.
        #[n(1)]
        first: IntentId,
    },
    /// A request in the spelling of existing clients that no policy covers.
    #[n(25)]
    #[error("name a `policy`, or ask an admin for a gate that covers this destination")]
    NothingCovers,
    /// The limit of documents in a namespace is reached.
    #[n(27)]
    #[error("the namespace has reached its limit of these documents; delete one first")]
    SettingsFull,
    /// Another executor has taken over.
    #[n(28)]
    #[error("another executor has taken over; this one must stop")]
    EpochOver,
    /// A connector runs it, and there is no executor.
    #[n(29)]
    #[error("{id} is run by the gate, and no executor runs now; retry in a moment")]
    NoExecutor {
        /// Which.
        #[n(0)]
        id: IntentId,
    },
    /// The gate itself carries it out.
    #[n(30)]
    #[error("{id} is run by the gate itself, which also reports the outcome")]
    RunByGate {
        /// Which.
        #[n(0)]
        id: ExecutionId,
    },
    /// The order was reported before, with other content.
    #[n(24)]
    #[error("{id} was reported before and the first report is final; tell a reviewer")]
    AlreadyReported {
        /// Which.
        #[n(0)]
        id: ExecutionId,
    },
    /// The typed profile is missing, is another one, or does not match the metadata.
    #[n(34)]
    #[error("{}", profile_says(.0))]
    Profile(#[n(0)] ProfileFault),
    /// The decision is a replay, or too late.
    #[n(35)]
    #[error("{}: get a nonce from /v1/nonce, or set the clock, and decide again", reason.name())]
    Replay {
        /// The reason.
        #[n(0)]
        reason: ReplayReason,
    },
    /// Nobody delegated this decision.
    #[n(36)]
    #[error("no delegation lets this key decide for {principal}; leave the principal out")]
    NoDelegation {
        /// For whom.
        #[n(0)]
        principal: String,
    },
    /// The approval link does not exist.
    #[n(37)]
    #[error("approval link not found; ask the reviewer who sent it for another")]
    UnknownLink,
    /// An approval link can be used once.
    #[n(38)]
    #[error("this approval link was used already; read the intent to see its decision")]
    LinkUsed,
    /// The link expired with its intent.
    #[n(39)]
    #[error("this approval link expired with its intent; the agent may submit it again")]
    LinkExpired,
    /// The limit of valid keys of a principal is reached.
    #[n(40)]
    #[error(
        "{id} has {KEYS_PER_AGENT_MAX} valid keys, which is the limit; rotate with a shorter \
         overlap, or with none to end them all"
    )]
    KeysFull {
        /// Whose.
        #[n(0)]
        id: AgentId,
    },
    /// The agent of the intent is suspended or revoked.
    #[n(41)]
    #[error(
        "the agent that asked for {id} is {}, so it does not run; resume the agent, or cancel {id}",
        status.name()
    )]
    SubmitterInactive {
        /// Which.
        #[n(0)]
        id: IntentId,
        /// The status of its agent.
        #[n(1)]
        status: AgentStatus,
    },
    /// Node ids are never used again.
    #[n(42)]
    #[error(
        "node {node} {}; ids of nodes are never used again: give the node an empty data directory \
         and a new id, and let it join under that",
        if *removed { "was removed from the cluster" } else { "is registered with other data" }
    )]
    NodeIdUsed {
        /// Which.
        #[n(0)]
        node: NodeId,
        /// Whether it was removed; else it has other data.
        #[n(1)]
        removed: bool,
    },
    /// A freeze covers it.
    #[n(43)]
    #[error(
        "{id} is frozen by {freeze}: {reason}; retry once the freeze has ended, by itself or by \
         `qgate unfreeze {freeze}`"
    )]
    Frozen {
        /// Which.
        #[n(0)]
        id: IntentId,
        /// The freeze.
        #[n(1)]
        freeze: FreezeId,
        /// The reason of the freeze.
        #[n(2)]
        reason: String,
        /// When it ends by itself.
        #[n(3)]
        until: Option<LogTime>,
    },
    /// The freeze does not exist in this namespace, or has ended.
    #[n(44)]
    #[error("no active freeze {id}; list freezes with `qgate freeze --list`")]
    UnknownFreeze {
        /// Which.
        #[n(0)]
        id: FreezeId,
    },
    /// The freeze would expire before it begins.
    #[n(45)]
    #[error("`until` is in the past, so nothing is frozen; name a later time, or none")]
    FreezeOver,
    /// The limit of freezes is reached.
    #[n(46)]
    #[error(
        "{FREEZES_MAX} freezes are active, which is the limit; end one, or use one with a wider \
         scope"
    )]
    FreezesFull,
    /// The order has ended, so its worker must stop.
    #[n(47)]
    #[error("{id} has ended, and its intent is {}; stop, and report what was done", phase.name())]
    OrderOver {
        /// Which.
        #[n(0)]
        id: ExecutionId,
        /// The phase of its intent.
        #[n(1)]
        phase: Phase,
    },
    /// It wrote nothing that can be rolled back.
    #[n(50)]
    #[error("{id} is {} and wrote nothing that can be rolled back", phase.name())]
    NothingWritten {
        /// Which.
        #[n(0)]
        id: IntentId,
        /// Its phase.
        #[n(1)]
        phase: Phase,
    },
    /// It was rolled back, or will be.
    #[n(51)]
    #[error("{by} rolls back {id} already; read it with `qgate intent show {by}`")]
    RolledBack {
        /// Which.
        #[n(0)]
        id: IntentId,
        /// The rollback.
        #[n(1)]
        by: IntentId,
    },
    /// Its preview is not ready yet.
    #[n(48)]
    #[error("the preview of {id} is not ready yet; see `qgate intent diff {id}`, then decide")]
    PreviewPending {
        /// Which.
        #[n(0)]
        id: IntentId,
    },
    /// The node signs with a key that it has not registered.
    #[n(52)]
    #[error("node {node} signs with a key that is not registered")]
    UnknownSigner {
        /// Which.
        #[n(0)]
        node: NodeId,
    },
    /// The signer has another tree.
    #[n(53)]
    #[error("this cluster never had the tree of {size} leaves that was signed")]
    ForeignTree {
        /// The size that was named.
        #[n(0)]
        size: u64,
    },
    /// Interfaces accept only shorter names.
    #[n(54)]
    #[error(
        "a name in it has more than {STRING_BYTES_MAX} bytes, which the audit log has no room for; \
         choose a shorter one"
    )]
    NameTooLong,
    /// The payload stays as it was.
    #[n(55)]
    #[error("{id} was not revised: {why}")]
    NotRevised {
        /// Which.
        #[n(0)]
        id: IntentId,
        /// Why, and what to do.
        #[n(1)]
        why: RevisionFault,
    },
    /// A daily quota is exhausted.
    #[n(61)]
    #[error("{0}")]
    Quota(#[n(0)] alloc::boxed::Box<Exhausted>),
    /// Operators have set as many quotas as there may be.
    #[n(62)]
    #[error(
        "this namespace has {QUOTAS_MAX} quotas; remove some, or set one for all in its policy"
    )]
    QuotasFull,
    /// Redactions and legal holds.
    #[n(60)]
    #[error("{0}")]
    Retention(#[n(0)] RetentionRefusal),
    /// Its target has no rows to read.
    #[n(49)]
    #[error("{id} has no records that you can preview or roll back")]
    NoRows {
        /// Which.
        #[n(0)]
        id: IntentId,
    },
    /// See [`PeopleRefusal`].
    #[n(70)]
    #[error("{0}")]
    People(#[n(0)] PeopleRefusal),
    /// These intents of a decision on many cannot be decided as they were seen.
    #[n(71)]
    #[error("nothing was decided: {} of these cannot be decided as seen; look again", .0.len())]
    SelectionChanged(#[n(0)] alloc::vec::Vec<(IntentId, Refusal)>),
    /// A budget or an order rule does not let the last approval count.
    #[n(72)]
    #[error("{0}")]
    RuleBlocks(#[n(0)] RuleRefusal),
    /// An intent waits for a look-up that has met a passing fault.
    #[n(73)]
    #[error("{0}")]
    LookupUnavailable(#[n(0)] crate::forms::retries::UnavailableLookup),
    /// The archive has changed since the command was prepared.
    #[n(80)]
    #[error("the archive changed while the request was waiting; send it again")]
    ArchiveOutdated,
    /// Another start of the run has taken the place of this one.
    #[n(90)]
    #[error("another start of this run has superseded this one; stop, and let that one finish")]
    StartSuperseded,
}
