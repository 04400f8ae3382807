//! Parts of events that more than one place makes.

use alloc::boxed::Box;
use alloc::string::String;

use types::{Digest, NamespaceId, Salt};

use crate::event::Event;
use crate::identities::Vote;
use crate::rows::{ApprovalState, Decision};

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

/// A person's vote to end a freeze.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FreezeEnd {
    /// Whose.
    pub vote: Vote,
    /// Votes with this one.
    pub votes: u32,
    /// Votes needed.
    pub needed: u32,
    /// The person's reason.
    pub reason: Option<String>,
    /// Of the commitment to the reason.
    pub salt: Salt,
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
}

/// The namespace whose trail an event belongs to, where it is not the command's own.
pub(crate) fn namespace_of(event: &Event, command: NamespaceId) -> NamespaceId {
    match event {
        Event::Bootstrapped(_) => NamespaceId::DEFAULT,
        Event::Elsewhere { namespace, .. } => *namespace,
        _ => command,
    }
}

pub(crate) fn elsewhere(namespace: NamespaceId, event: Event) -> Event {
    Event::Elsewhere { namespace, event: Box::new(event) }
}
