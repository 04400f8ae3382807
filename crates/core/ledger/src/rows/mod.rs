//! Durable rows. Fields are added with new numbers, never renumbered; golden tests hold the form.

mod approval;
pub(crate) mod audit;
pub(crate) mod breaker;
pub(crate) mod cluster;
mod decision;
pub(crate) mod effect;
pub(crate) mod freeze;
mod key;
pub(crate) mod labels;
pub(crate) mod link;
pub(crate) mod namespace;
pub(crate) mod new_content;
pub(crate) mod order;
pub(crate) mod outward;
pub(crate) mod preview;
mod requests;
pub(crate) mod restore;
pub(crate) mod retention;

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};
use types::ids::ExecutionId;
use types::{
    AgentId, AgentStatus, Digest, Effect, IntentId, KeyId, LogIndex, LogTime, Phase, Proposal,
    Risk, Role, Salt, StandingId, TraceContext,
};

use crate::identities::{Vote, is_zero};
use crate::people::rows::{Identity, SuspendedBy};
pub use crate::rows::approval::{ApprovalState, ApprovalWaits, Decided};
pub use crate::rows::decision::Decision;
pub(crate) use crate::rows::decision::HELD_BEFORE_RESTORE;
pub use crate::rows::key::KeyRow;
use crate::rows::labels::Labels;
use crate::rows::link::{Factor, LinkMark};
pub use crate::rows::namespace::NamespaceRow;
pub(crate) use crate::rows::requests::{IdempotencyKeyRow, ReplyRow, RequestKeyRow, StoredAnswer};
use crate::rows::restore::TargetKey;
use crate::rows::retention::Redaction;
use crate::undo::marks::{Revoked, UndoPart};

/// The cluster's own row.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct ClusterRow {
    /// 32 hex digits.
    #[n(0)]
    pub id: String,
    /// When it was created.
    #[n(1)]
    pub created_at: LogTime,
    /// Up to then things may have been done that this state lacks, since it was restored from a
    /// copy.
    #[n(2)]
    pub unknown_until: Option<LogTime>,
    /// Whether an operator has ended the precaution after that restore.
    #[cbor(n(3), skip_if = "types::codec::is_false")]
    pub has_ended_precaution: bool,
}

/// A principal.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct AgentRow {
    /// Its id.
    #[n(0)]
    pub id: AgentId,
    /// Its name; not unique.
    #[n(1)]
    pub name: String,
    /// Its owner.
    #[n(2)]
    pub owner: Option<String>,
    /// What it runs on.
    #[n(3)]
    pub framework: Option<String>,
    /// Any word.
    #[n(4)]
    pub risk_tier: String,
    /// What it may do.
    #[n(5)]
    pub role: Role,
    /// Whether it is active, suspended or revoked.
    #[n(6)]
    pub status: AgentStatus,
    /// Empty means all.
    #[n(7)]
    pub allowed_policies: Vec<String>,
    /// Empty means all.
    #[n(8)]
    pub allowed_destinations: Vec<String>,
    /// Canonical JSON text.
    #[n(9)]
    pub metadata: Option<String>,
    /// When it was registered.
    #[n(10)]
    pub created_at: LogTime,
    /// Its keys, oldest first; expired ones are dropped at rotation.
    #[n(11)]
    pub keys: Vec<KeyId>,
    /// How often its status or role was changed; counted from feature level 2 on.
    #[cbor(n(12), skip_if = "is_zero")]
    pub changes: u32,
    /// Who it is at the identity provider, if it signs in there; its keys are sessions then.
    #[n(13)]
    pub identity: Option<Box<Identity>>,
    /// Who suspended it; known from feature level 11 on. Otherwise only an admin resumes it.
    #[n(14)]
    pub suspended_by: Option<SuspendedBy>,
    /// Present if it may mark `on_behalf_of` as verified; from feature level 14 on.
    #[n(15)]
    pub verifies_users: Option<bool>,
}

impl AgentRow {
    /// Its vote with this key, for itself.
    pub(crate) fn vote(&self, credential: KeyId, at: LogTime) -> Vote {
        let Self { id: agent, name, owner, changes, .. } = self;
        let (agent, name, owner, changes) = (*agent, name.clone(), owner.clone(), *changes);
        Vote {
            agent,
            name,
            credential,
            owner,
            at,
            factor: None,
            changes,
            delegated: None,
            origin: None,
        }
    }

    /// Whether it is an active admin of its namespace.
    #[must_use]
    pub fn is_active_admin(&self) -> bool {
        self.role.may_administer() && self.status == AgentStatus::Active
    }

    /// Whether it is an active reviewer or admin.
    #[must_use]
    pub fn may_decide(&self) -> bool {
        self.role.may_decide() && self.status == AgentStatus::Active
    }
}

/// An intent: the part that changes.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Head {
    /// Its id.
    #[n(0)]
    pub id: IntentId,
    /// From 1; a revised payload is a new revision.
    #[n(1)]
    pub revision: u32,
    /// Who asks.
    #[n(2)]
    pub agent: AgentId,
    /// With which key.
    #[n(3)]
    pub credential: KeyId,
    /// Its phase.
    #[n(4)]
    pub phase: Phase,
    /// When it was accepted.
    #[n(5)]
    pub submitted_at: LogTime,
    /// When it expires: from then on it cannot be decided or run.
    #[n(6)]
    pub expires_at: LogTime,
    /// Digest of the request that created it.
    #[n(7)]
    pub request_digest: Digest,
    /// What people approve, and who has approved it.
    #[n(8)]
    pub approval: ApprovalState,
    /// How it left `held` or ended.
    #[n(9)]
    pub decided: Option<Decided>,
    /// The known effect of a failed intent.
    #[n(10)]
    pub effect: Option<Effect>,
    /// It was `allowed` at some time, so its agent may have acted.
    #[n(11)]
    pub was_allowed: bool,
    /// It holds dedup windows.
    #[n(12)]
    pub has_windows: bool,
    /// Audit sequence of its first leaf.
    #[n(13)]
    pub first_leaf: u64,
    /// Log index of its last change.
    #[n(14)]
    pub changed_index: LogIndex,
    /// Time of its last change.
    #[n(15)]
    pub changed_at: LogTime,
    /// How often it was handed out.
    #[n(16)]
    pub attempts: u32,
    /// The newest order.
    #[n(17)]
    pub execution: Option<ExecutionId>,
    /// The destination document whose connector runs it without a request, once it is allowed.
    #[n(18)]
    pub runs_by: Option<Digest>,
    /// Approval links to it, if any was issued.
    #[n(21)]
    pub link: Option<LinkMark>,
    /// When it was allowed, by policy or the last vote; `None` once it is held again.
    #[n(22)]
    pub allowed_at: Option<LogTime>,
    /// Which of its agent's submits it was, from 0.
    #[n(23)]
    pub number: u64,
    /// The newest rollback of it.
    #[n(24)]
    pub undone_by: Option<IntentId>,
    /// Intents for the same destination with the same key are carried out serially.
    #[n(25)]
    pub order_key: Option<Digest>,
    /// What equal submits join it by, while it is open.
    #[n(26)]
    pub join_key: Option<Digest>,
    /// How often people have revised its payload, if at all.
    #[n(27)]
    pub revised: Option<u32>,
    /// The standing approval that allowed it; `None` once it is held again.
    #[n(28)]
    pub standing: Option<StandingId>,
    /// When the last of its escalations began that was announced.
    #[n(29)]
    pub escalated_at: Option<LogTime>,
    /// How it was rejected, if neither with a key nor through a link.
    #[n(30)]
    pub rejected_through: Option<Factor>,
    /// When it was booked in budgets and order rules; `None` once that is given back.
    #[n(31)]
    pub booked_at: Option<LogTime>,
    /// Present while it has a share in the counters of gates in shadow mode.
    #[n(32)]
    pub counts_in_shadow: Option<bool>,
    /// The longest lifetime of a key or window that names it; from feature level 16 on.
    #[n(33)]
    pub binds_ms: Option<u64>,
    /// Its part in an undo; from feature level 16 on.
    #[n(40)]
    pub undo: Option<UndoPart>,
    /// The digest that its repeat window is bound to, while it is open; from feature level 16 on.
    #[n(41)]
    pub repeat_binding: Option<Box<Digest>>,
    /// Like `join_key`, with what its submit stated for its metadata; from feature level 17 on.
    #[n(42)]
    pub stated_join_key: Option<Box<Digest>>,
    /// The longest lifetime that a submit has asked for its key; from feature level 17 on.
    #[n(43)]
    pub key_lifetime_ms: Option<u64>,
    /// For a rollback: the writes whose marks for `require_earlier` it takes back; from feature
    /// level 17 on.
    #[n(44)]
    pub revokes: Option<Box<Revoked>>,
    /// How many rollbacks have taken back its marks; from feature level 17 on.
    #[n(45)]
    pub revocations: Option<u32>,
    /// All its rollbacks, oldest first, once one was requested at feature level 17 or later.
    #[n(46)]
    pub rollbacks: Option<Vec<IntentId>>,
    /// Its newest leaf at the end of the last log entry, if it was submitted at feature level 17
    /// or later.
    #[n(47)]
    pub last_leaf: Option<u64>,
    /// Present while it has a claim that the executor made in the log entry of its submit; from
    /// feature level 17 on.
    #[n(48)]
    pub has_early_claim: Option<bool>,
}

impl Head {
    /// Whether people have decided it, one by one or by a standing approval.
    pub(crate) fn is_decided_by_people(&self) -> bool {
        self.standing.is_some() || self.is_approved()
    }

    /// For an allowed intent, whether people voted on this very one.
    pub(crate) fn is_approved(&self) -> bool {
        self.decided.as_ref().is_some_and(|decided| decided.by.is_some())
    }

    /// Whether it was carried out, at least partially.
    #[must_use]
    pub fn has_written(&self) -> bool {
        let in_part = self.phase == Phase::Failed && self.effect == Some(Effect::Partial);
        self.phase == Phase::Succeeded || in_part
    }

    /// Whether a rollback may be requested, by its own agent or by reviewers.
    #[must_use]
    pub fn may_be_undone_by(&self, person: &AgentRow) -> bool {
        self.agent == person.id || person.role.may_decide()
    }
}

/// The proposal and its judgement, one row per revision. Only a change of policy rewrites the
/// judgement, and then [`crate::table::Table::FirstAnswers`] keeps the first.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Content {
    /// The proposal.
    #[n(0)]
    pub proposal: Proposal,
    /// For the commitments in the audit tree.
    #[n(1)]
    pub salt: Salt,
    /// The decision of policy.
    #[n(2)]
    pub decision: Decision,
    /// The risk score for existing clients.
    #[n(3)]
    pub risk: Risk,
    /// Records counted in the payload, or claimed where it cannot be read.
    #[n(4)]
    pub record_count: Option<u64>,
    /// The environment that the agent said it was in.
    #[n(5)]
    pub environment: Option<String>,
    /// Payload and texts are erased.
    #[n(6)]
    pub redacted: Option<Redaction>,
    /// What the agent says about the call, as canonical JSON. It is no part of the proposal, so it
    /// does not make the call another one.
    #[n(7)]
    pub context: Option<String>,
    /// See [`policy::Facts::counted`]. Kept for held intents, from feature level 9 on.
    #[n(8)]
    pub counted: Option<String>,
    /// See [`policy::Facts::by_value`]. Kept for held intents, from feature level 11 on.
    #[n(9)]
    pub by_value: Option<Digest>,
    /// The span of the submit, which later spans continue; from feature level 14 on.
    #[n(10)]
    pub trace: Option<TraceContext>,
    /// What it was indexed by when it was submitted, if anything; from feature level 16 on.
    #[n(11)]
    pub labels: Option<Box<Labels>>,
    /// See [`crate::SubmitIdentity::place`]; from feature level 17 on.
    #[n(12)]
    pub place: Option<Digest>,
    /// See [`policy::Facts::resembles`].
    #[cbor(n(13), skip_if = "Vec::is_empty")]
    pub resembles: Vec<String>,
    /// Present if its destination derives keys; from feature level 17 on.
    #[n(14)]
    pub target_key: Option<TargetKey>,
}

impl Content {
    /// The conversation or job that the agent has named.
    #[must_use]
    pub fn run(&self) -> Option<&str> {
        self.labels.as_ref()?.run.as_deref()
    }
}

/// A stored content, together with small related values: one row is cheaper than three.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct ContentRow {
    /// What was asked, and how policy judged it.
    #[n(0)]
    pub content: Content,
    /// Payload bytes as sent, if they are few.
    #[cbor(n(1), with = "minicbor::bytes")]
    pub payload: Option<Vec<u8>>,
    /// Windows that it opened, with their lengths in milliseconds, if they are few; the head says
    /// whether it holds them still.
    #[n(2)]
    pub windows: Vec<(Digest, u64)>,
    /// The earlier revision whose row of a large payload this one shares: the target's rows have
    /// changed, but not the payload.
    #[n(3)]
    pub payload_of: Option<u32>,
}

/// Payload bytes up to which the payload is in the row of the content; it is read with that.
pub(crate) const PAYLOAD_WITH_CONTENT_MAX: usize = 1_024;

/// Number of windows up to which they are in that row.
pub(crate) const WINDOWS_WITH_CONTENT_MAX: usize = 16;

/// Payload bytes as sent.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct PayloadRow {
    /// The bytes.
    #[cbor(n(0), with = "minicbor::bytes")]
    pub bytes: Vec<u8>,
}

/// An open dedup window.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct WindowRow {
    /// The intent that opened it.
    #[n(0)]
    pub first: IntentId,
    /// Its length.
    #[n(1)]
    pub window_ms: u64,
    /// Latest of acceptance, release by approval and last claim.
    #[n(2)]
    pub since: LogTime,
    /// `None` while the intent's phase holds it open.
    #[n(3)]
    pub ends_at: Option<LogTime>,
    /// When a tick deletes it without reading it, from feature level 17 on.
    #[n(4)]
    pub removed_at: Option<LogTime>,
}

/// The policy version in force.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct PolicyHead {
    /// From 1.
    #[n(0)]
    pub version: u64,
    /// Digest of its bytes.
    #[n(1)]
    pub digest: Digest,
    /// When it was applied.
    #[n(2)]
    pub applied_at: LogTime,
    /// By whom.
    #[n(3)]
    pub by: AgentId,
    /// Where it came from.
    #[n(4)]
    pub origin: Option<String>,
}

/// The documents of one version as written.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct PolicySourceRow {
    /// Who applied it, and when.
    #[n(0)]
    pub head: PolicyHead,
    /// The documents.
    #[n(1)]
    pub files: Vec<SourceFile>,
}

/// One of an agent's submits.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct AgentSubmit {
    #[n(0)]
    pub(crate) intent: IntentId,
    #[n(1)]
    pub(crate) at: LogTime,
}

/// One policy document as written.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct SourceFile {
    /// File name, such as `gates.yaml`.
    #[n(0)]
    pub name: String,
    /// Its bytes.
    #[cbor(n(1), with = "minicbor::bytes")]
    pub bytes: Vec<u8>,
}
