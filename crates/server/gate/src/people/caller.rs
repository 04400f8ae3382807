//! Authenticated callers, and the answers to their commands.

use std::sync::Arc;

use cluster_log::{Committed, ProposeError};
use ledger::forms::Reply;
use ledger::forms::access::AgentRow;
use ledger::forms::intents::CallerAddress;
use tokio::sync::oneshot;
use tokio::time::Instant;
use types::{AgentId, KeyId, LogIndex, NamespaceId, Quota, QuotaSubject, Role};

use crate::errors::GateError;
use crate::long_reads::Reader;
use crate::meters::PendingCommand;

/// A caller with a valid key.
#[derive(Debug, Clone)]
pub struct Caller {
    /// The namespace of the key.
    pub namespace: NamespaceId,
    /// The principal that it belongs to.
    pub agent: Arc<AgentRow>,
    /// The key's id.
    pub key: KeyId,
    /// The quotas that limit it.
    pub quotas: Arc<[(QuotaSubject, Quota)]>,
    /// Where its request came from, if it came over the network.
    pub address: Option<CallerAddress>,
}

impl Caller {
    /// Identifies its principal among all namespaces.
    #[must_use]
    pub fn who(&self) -> (NamespaceId, AgentId) {
        (self.namespace, self.agent.id)
    }

    /// Identifies it for its turns at long reads.
    #[must_use]
    pub fn reader(&self) -> Reader {
        (self.namespace, Some(self.agent.id))
    }

    /// Itself as an approver, in the place of the principal that `on_behalf_of` names, if any.
    pub(crate) fn acting(&self, on_behalf_of: Option<&str>) -> Acting {
        let delegator = on_behalf_of.and_then(|principal| principal.parse().ok());
        Acting { namespace: self.namespace, person: self.agent.id, key: self.key, delegator }
    }

    /// Refuses callers whose role is not allowed; `needed` names the allowed roles.
    ///
    /// # Errors
    /// [`GateError::Forbidden`].
    pub fn need(&self, allows: impl Fn(Role) -> bool, needed: &str) -> Result<(), GateError> {
        if allows(self.agent.role) {
            return Ok(());
        }
        let role = self.agent.role;
        Err(GateError::Forbidden(format!("role {role} may not do this; it needs {needed}")))
    }
}

/// A person who is about to approve.
#[derive(Debug, Clone, Copy)]
pub struct Acting {
    /// The namespace of the key.
    pub namespace: NamespaceId,
    /// The principal that approves.
    pub person: AgentId,
    /// The key that they use.
    pub key: KeyId,
    /// The principal in whose place they approve.
    pub delegator: Option<AgentId>,
}

/// The ledger's answer and its position in the log.
#[derive(Debug, Clone)]
pub struct CommandReply {
    /// The ledger's reply.
    pub reply: Reply,
    /// Log index of the entry.
    pub index: LogIndex,
    /// Term of the entry.
    pub term: u64,
}

impl CommandReply {
    /// The ledger's reply, and whether it was replayed for an `Idempotency-Key`.
    #[must_use]
    pub fn unwrapped(&self) -> (&Reply, bool) {
        match &self.reply {
            Reply::Replayed(first) => (first, true),
            reply => (reply, false),
        }
    }
}

pub(crate) type Receiver = oneshot::Receiver<Result<Committed, ProposeError>>;

/// A command in the log's queue, or the error that kept it out.
pub(crate) struct Queued {
    pub(crate) sent: PendingCommand,
    pub(crate) namespace: NamespaceId,
    pub(crate) receiver: Result<Receiver, ProposeError>,
    /// The deadline after which its outcome is reported as unknown.
    pub(crate) ends: Instant,
    pub(crate) span: traces::Span,
}
