//! What the nodes of a cluster agree on.

use cluster_log::Progress;
use ledger::query::MapState;
use types::{LogIndex, LogTime, NodeId};

/// The state of a cluster. A log can start from a copy of it.
#[derive(Clone)]
pub struct State {
    /// The ledger's rows.
    pub rows: MapState,
    /// Log time. A [running](crate::MemoryLog::running) log adds the time since its start.
    pub now: LogTime,
    /// The cluster's id, as the status reports it.
    pub cluster_id: String,
    /// The node that leads, unless it is stopped.
    pub leader: NodeId,
    /// Its term.
    pub term: u64,
    /// The last applied entry.
    pub applied: Progress,
    /// The last entry that changed keys, principals, policies or freezes.
    pub caches_changed: LogIndex,
}

impl State {
    /// A cluster without rows, which node 1 leads.
    #[must_use]
    pub fn new(now: LogTime) -> Self {
        Self {
            rows: MapState::default(),
            now,
            cluster_id: format!("{:032x}", 1),
            leader: NodeId(1),
            term: 1,
            applied: Progress::default(),
            caches_changed: LogIndex::default(),
        }
    }
}
