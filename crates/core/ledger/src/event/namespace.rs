//! Events of namespaces.

use alloc::boxed::Box;

use types::{AgentId, NamespaceId};

use crate::rows::{AgentRow, KeyRow, NamespaceRow};

/// See [`crate::event::Event::Namespace`].
#[derive(Debug, Clone, PartialEq)]
pub enum NamespaceEvent {
    /// A namespace was created. A temporary one has a second leaf, in `default`.
    Created {
        /// It.
        row: NamespaceRow,
        /// Its first admin.
        admin: Box<AgentRow>,
        /// The admin's key.
        key: Box<KeyRow>,
        /// By whom.
        by: AgentId,
    },
    /// A temporary namespace accepts no more commands, and its rows will be deleted.
    Removed {
        /// Which.
        id: NamespaceId,
        /// By whom, or by its expiry.
        by: Option<AgentId>,
    },
    /// The next rows of a removed namespace are deleted. No leaf.
    Emptied(NamespaceId),
}
