//! The events of intents, from their submit to their decision.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;

use policy::WindowToOpen;
use types::{AgentId, Digest, IntentId, KeyId, LogTime, Phase, Salt};

use crate::forms::intents::address::CallerAddress;
use crate::forms::intents::content::Content;
use crate::forms::intents::head::{ApprovalState, Decided, Decision, Head};
use crate::forms::intents::votes::Vote;
use crate::forms::previews::readings::RowsWanted;
use crate::forms::table::due::DueKind;
use crate::forms::undo::UndoEvent;

/// An intent was accepted and judged.
#[derive(Debug, Clone, PartialEq)]
pub struct Submitted {
    /// Its head; `first_leaf` and the change marks are filled in when it is recorded.
    pub head: Box<Head>,
    /// The proposal and the decision.
    pub content: Box<Content>,
    /// The encoding of that proposal, which the row and the audit leaf reuse.
    pub encoded_proposal: Vec<u8>,
    /// Its payload.
    pub payload: Option<Vec<u8>>,
    /// Dedup windows that it opens.
    pub windows: Vec<WindowToOpen>,
    /// Digest under which its `idempotency_key` is bound.
    pub bound_key: Option<Digest>,
    /// Equal submits may join it even if it is not held.
    pub is_joinable: bool,
    /// Its target is read before anybody decides.
    pub rows: Option<RowsWanted>,
}

/// A duplicate was refused. Its leaf is in the first intent's trail.
#[derive(Debug, Clone, PartialEq)]
pub struct DuplicateRefused {
    /// The first intent.
    pub first: IntentId,
    /// Who submitted the duplicate.
    pub agent: AgentId,
    /// Its name.
    pub name: String,
    /// Commitment to the duplicate's payload digest.
    pub payload_commitment: Option<Digest>,
    /// The duplicate's own salt, stored with the leaf.
    pub salt: Salt,
    /// The key that was used.
    pub credential: KeyId,
    /// Where the duplicate came from.
    pub address: Option<CallerAddress>,
    /// What refused it.
    pub by: RefusedBy,
}

/// An approval is void: who gave it was suspended or revoked, or has another role.
#[derive(Debug, Clone, PartialEq)]
pub struct ApprovalVoided {
    /// To what.
    pub intent: IntentId,
    /// Whose.
    pub vote: Vote,
}

/// A person approved an intent.
#[derive(Debug, Clone, PartialEq)]
pub struct Approved {
    /// To what.
    pub intent: IntentId,
    /// Who.
    pub vote: Vote,
    /// The digest that was approved.
    pub digest: Digest,
    /// Votes with this one.
    pub votes: u32,
    /// Votes needed.
    pub required: u32,
    /// The person's reason.
    pub reason: Option<String>,
}

/// An intent may run.
#[derive(Debug, Clone, PartialEq)]
pub struct Allowed {
    /// Which.
    pub intent: IntentId,
    /// By whose last vote.
    pub decided: Decided,
    /// The destination document whose connector runs it.
    pub runs_by: Option<Digest>,
}

/// An intent ended without running: rejected, cancelled or expired.
#[derive(Debug, Clone, PartialEq)]
pub struct Ended {
    /// Which.
    pub intent: IntentId,
    /// How.
    pub phase: Phase,
    /// By whom, or time.
    pub decided: Decided,
}

/// Another policy, a budget or a look-up has a new objection: the intent's votes are void.
#[derive(Debug, Clone, PartialEq)]
pub struct PolicyChanged {
    /// Which.
    pub intent: IntentId,
    /// What the policy in force says.
    pub decision: Box<Decision>,
    /// What is to be approved now.
    pub approval: ApprovalState,
}

/// See [`crate::forms::Event::Open`].
#[derive(Debug, Clone, PartialEq)]
pub enum OpenEvent {
    /// An equal submit of its agent joined an intent.
    Joined {
        /// Which.
        intent: IntentId,
        /// With which key.
        credential: KeyId,
        /// From where.
        address: Option<CallerAddress>,
    },
    /// A person replaced the payload of a held intent.
    Revised(Box<Revision>),
    /// An undo has started, advanced or finished.
    Undo(IntentId, UndoEvent),
    /// An intent is added to the index of twins, if it is joinable and not there yet. No leaf.
    TwinIndexed {
        /// Which.
        intent: IntentId,
        /// What it has in common with its twins.
        digest: Digest,
    },
    /// More of the older intents are in that index. No leaf.
    TwinIndexAdvanced {
        /// The key of the next joinable intent to add; `None` once all are added.
        next: Option<Vec<u8>>,
    },
    /// An intent belongs to the run that has started it. No leaf.
    StartedInRun {
        /// The intent.
        intent: IntentId,
        /// The run.
        run: String,
    },
    /// A call is bound to an intent in place of any other, to refuse its repeats. No leaf.
    RepeatBound {
        /// The intent that it created or started.
        intent: IntentId,
        /// What it has in common with its repeats.
        digest: Digest,
        /// How long after the intent's end they are refused.
        window_ms: u64,
    },
    /// A row that lasts as long as its intent was due, and is looked at again later. No leaf.
    KeptLonger {
        /// The kind of row.
        kind: DueKind,
        /// Its subject on the schedule.
        subject: Vec<u8>,
        /// When it is due again.
        until: LogTime,
    },
}

/// A new payload with its judgement.
#[derive(Debug, Clone, PartialEq)]
pub struct Revision {
    /// The head with the new revision and approval.
    pub head: Head,
    /// The new proposal and decision.
    pub content: Content,
    /// The new payload.
    pub payload: Option<Vec<u8>>,
    /// Dedup windows that it opens, in place of those before.
    pub windows: Vec<WindowToOpen>,
    /// Its target is read before anybody decides.
    pub reads_rows: bool,
    /// Who revised it.
    pub by: AgentId,
    /// Under which name.
    pub name: String,
    /// With which key.
    pub credential: KeyId,
    /// The person's reason.
    pub reason: Option<String>,
}

/// What refused a duplicate.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RefusedBy {
    /// A dedup window.
    Window {
        /// Its gate.
        gate: String,
        /// Its fingerprint.
        fingerprint: Digest,
    },
    /// The body's `idempotency_key`.
    Key {
        /// Digest of agent and key.
        digest: Digest,
    },
}

/// The judgement of policy once the target's rows are in view.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Judgement {
    /// The decision in force now.
    pub decision: Decision,
    /// The approval that people are asked for now.
    pub approval: ApprovalState,
    /// The revision that it is about: a new one if other rows were decided on before.
    pub revision: u32,
    /// Whether the intent now ends as blocked, so that nobody is asked.
    pub is_final: bool,
}
