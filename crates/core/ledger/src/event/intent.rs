//! Events of intents, from their submit to their decision.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;

use policy::WindowToOpen;
use types::{AgentId, Digest, IntentId, Phase, Salt};

use crate::event::parts::RefusedBy;
use crate::identities::Vote;
use crate::rows::preview::RowsWanted;
use crate::rows::{ApprovalState, Content, Decided, Decision, Head};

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
