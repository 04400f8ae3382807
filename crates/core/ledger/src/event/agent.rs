//! Events of principals and their keys.

use alloc::boxed::Box;
use alloc::vec::Vec;

use types::{AgentId, AgentStatus, KeyId, LogTime, Role};

use crate::rows::{AgentRow, KeyRow};

/// What happens to a principal.
#[derive(Debug, Clone, PartialEq)]
pub enum AgentEvent {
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
    /// A principal got another role.
    RoleChanged {
        /// Which.
        agent: AgentId,
        /// The new role.
        role: Role,
        /// By whom.
        by: AgentId,
    },
}

/// A principal got a new key.
#[derive(Debug, Clone, PartialEq)]
pub struct KeyRotated {
    /// The new key.
    pub key: KeyRow,
    /// Keys that end, and when.
    pub ending: Vec<KeyId>,
    /// When they end.
    pub ends_at: LogTime,
    /// By whom.
    pub by: AgentId,
}
