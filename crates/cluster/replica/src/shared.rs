//! What the replica and its tasks share.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, OnceLock, Weak};
use std::time::Instant;

use cluster_log::{Examiner, ProposeError};
use ledger::query;
use openraft::alias::WatchReceiverOf;
use openraft::async_runtime::watch::WatchReceiver as _;
use openraft::{Raft, RaftMetrics, ServerState};
use parking_lot::Mutex;
use store::log::LogStore;
use store::state::StateStore;
use tokio::sync::{mpsc, oneshot, watch};
use types::Feature;
use types::levels::FIRST_FEATURE_LEVEL;

use crate::backup::shared::BackupState;
use crate::config::Config;
use crate::health::degradation::Degradation;
use crate::health::disk::DiskWatch;
use crate::health::lag::Lag;
use crate::log_time::Timekeeper;
use crate::meters::ReplicaMeters;
use crate::peers::connections::Peers;
use crate::peers::held::HeldBytes;
use crate::peers::look::PeerView;
use crate::queue::Queue;
use crate::raft::pacing::LogEnds;
use crate::raft::state_machine::{Listeners, StateMachine};
use crate::raft::types::{NodeAddress, TypeConfig, Vote};
use crate::route::{Route, Routes};

/// What the replica and its tasks share.
pub(crate) struct Core {
    pub(crate) config: Config,
    pub(crate) cluster_id: String,
    pub(crate) started: Instant,
    pub(crate) raft: Raft<TypeConfig, StateMachine>,
    pub(crate) metrics: WatchReceiverOf<TypeConfig, RaftMetrics<TypeConfig>>,
    pub(crate) log: Arc<LogStore>,
    pub(crate) state: Arc<StateStore>,
    pub(crate) listeners: Listeners,
    pub(crate) queue: Queue,
    pub(crate) route: Routes,
    pub(crate) peers: Arc<Peers>,
    /// Held while the membership changes.
    pub(crate) changing: tokio::sync::Mutex<()>,
    pub(crate) handing_over: Mutex<Option<HandingOver>>,
    /// Held while a snapshot is received.
    pub(crate) receiving: tokio::sync::Mutex<()>,
    /// Held while a backup is written.
    pub(crate) backing_up: Arc<tokio::sync::Mutex<()>>,
    pub(crate) backup: BackupState,
    pub(crate) reads: mpsc::Sender<Ask>,
    pub(crate) stopping: watch::Sender<bool>,
    pub(crate) fault: watch::Sender<Option<String>>,
    pub(crate) time: Timekeeper,
    /// The active feature level, as last read; 0 before that.
    pub(crate) level: AtomicU32,
    pub(crate) meters: ReplicaMeters,
    pub(crate) disk: DiskWatch,
    pub(crate) look: PeerView,
    pub(crate) lag: Lag,
    pub(crate) strain: Degradation,
    pub(crate) held: HeldBytes,
    pub(crate) ends: LogEnds,
    pub(crate) examiner: OnceLock<Weak<dyn Examiner>>,
}

impl Core {
    /// The term in which this node leads, if it does.
    pub(crate) fn leading_term(&self) -> Option<u64> {
        let metrics = self.metrics.borrow_watched();
        (metrics.state == ServerState::Leader).then_some(metrics.current_term)
    }

    /// Whether leadership may be transferred to this node.
    pub(crate) fn may_lead(&self) -> bool {
        // It must be able to ask a majority for votes, and to get their requests.
        let is_connected = !self.has_lost_majority() && !self.is_unreachable();
        is_connected
            && self.is_healthy()
            && self.look.barred().is_none()
            && self.time.is_fit_to_lead()
    }

    /// The feature level that entries are marked with. It may be slightly out of date: the entry
    /// that raises it has its own.
    pub(crate) fn feature_level(&self) -> u32 {
        // Nodes that join learn from this mark that they have to encrypt an entry.
        let least = if self.state.is_encrypted() {
            Feature::Encryption.level()
        } else {
            FIRST_FEATURE_LEVEL
        };
        self.level.load(Ordering::Relaxed).max(least)
    }

    /// Reads the active feature level.
    pub(crate) fn learn_feature_level(&self) {
        let read = self.state.with_view(|view, _| query::feature_level(view));
        if let Ok(Ok(level)) = read {
            self.level.store(level, Ordering::Relaxed);
        }
    }

    /// The addresses of a node of the cluster.
    pub(crate) fn address_of(&self, node: u64) -> Option<NodeAddress> {
        let metrics = self.metrics.borrow_watched();
        metrics.membership_config.membership().get_node(&node).cloned()
    }

    /// The other members, with their addresses.
    pub(crate) fn other_members(&self) -> BTreeMap<u64, NodeAddress> {
        let metrics = self.metrics.borrow_watched();
        let all = metrics.membership_config.membership().nodes();
        all.filter(|(node, _)| **node != metrics.id).map(|(node, at)| (*node, at.clone())).collect()
    }

    /// The Raft vote on this node's disk.
    pub(crate) fn saved_vote(&self) -> Vote {
        self.metrics.borrow_watched().vote
    }

    pub(crate) fn term(&self) -> u64 {
        self.metrics.borrow_watched().current_term
    }

    /// Index of the last applied entry and of the last snapshot.
    pub(crate) fn applied_and_snapshot(&self) -> (u64, u64) {
        let metrics = self.metrics.borrow_watched();
        let index = |id: &Option<crate::raft::types::LogId>| id.as_ref().map_or(0, |id| id.index);
        (index(&metrics.last_applied), index(&metrics.snapshot))
    }

    /// Stops answering because of a fault. The first reason is kept.
    pub(crate) fn fail(&self, reason: String) {
        self.fault.send_if_modified(|fault| {
            let is_first = fault.is_none();
            fault.get_or_insert(reason);
            is_first
        });
        self.queue.close();
    }

    /// Whether its state is intact and equal to the majority's, as far as it knows.
    pub(crate) fn is_in_service(&self) -> bool {
        !self.look.is_out_of_service() && self.state.damage().what().is_none()
    }

    pub(crate) fn is_healthy(&self) -> bool {
        self.is_in_service()
            && !*self.stopping.borrow()
            && self.fault.borrow().is_none()
            && self.log.poisoned().is_none()
            && !self.strain.is_stuck()
            && self.metrics.borrow_watched().running_state.is_ok()
    }
}

/// A requested leadership transfer.
#[derive(Clone, Copy)]
pub(crate) struct HandingOver {
    /// This node, in the term in which it leads.
    pub(crate) route: Route,
    pub(crate) to: u64,
    pub(crate) ends: Instant,
}

/// Requests the index up to which the state must be applied.
pub(crate) type Ask = oneshot::Sender<Result<u64, ProposeError>>;
