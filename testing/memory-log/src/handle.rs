//! One node's handle on the log, and what it shares with the other nodes.
//!
//! Invariant: `Cluster::writing` is locked before the state. The state is not locked while
//! listeners are told of an entry, so they may read it.

use std::collections::{BTreeMap, VecDeque};
use std::sync::atomic::{AtomicBool, AtomicIsize, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Weak};

use cluster_log::Progress;
use ledger::forms::Effect;
use parking_lot::{Mutex, RwLock};
use tokio::sync::{broadcast, watch};
use types::limits::EFFECTS_KEPT_MAX;
use types::{LogIndex, LogTime, NodeId};

use crate::apply::Entry;
use crate::clock::{Stopwatch, wall_clock};
use crate::nodes::AnswerChange;
use crate::pending::Pending;
use crate::state::State;
use crate::status::EditStatus;

/// One node's log. The switches for faults affect only this handle.
pub struct MemoryLog {
    /// The state that all nodes share. No listener learns of a change that a test makes here.
    pub state: Arc<RwLock<State>>,
    /// The entries of the commands that were proposed through this handle.
    pub entries: Mutex<Vec<Entry>>,
    /// The number of reads that a majority has confirmed.
    pub confirmations: AtomicU64,
    /// What the voters' wall clocks show, if that is not log time.
    pub wall: Mutex<Option<LogTime>>,
    /// The oldest state of the continuous backup, if there is one.
    pub oldest_backup: Mutex<Option<LogIndex>>,
    /// No majority: no commits and no linearizable reads.
    pub alone: AtomicBool,
    /// The queue is full.
    pub full: AtomicBool,
    /// Remaining capacity of the queue.
    pub places: AtomicUsize,
    /// The disk is full up to its reserve.
    pub no_room: AtomicBool,
    /// Commands are applied and their replies lost.
    pub deaf: AtomicBool,
    /// The next command makes the node panic.
    pub broken: AtomicBool,
    /// Every entry makes the caches of keys, principals and policies stale.
    pub expires_caches: AtomicBool,
    pub(crate) node: NodeId,
    pub(crate) cluster: Arc<Cluster>,
    pub(crate) stopped: Arc<AtomicBool>,
    pub(crate) replies_to_lose: AtomicUsize,
    /// How many more reads of the state succeed; negative once one has met damage.
    pub(crate) good_reads: AtomicIsize,
    /// The stale state that this node shows until a linearizable read makes it catch up.
    pub(crate) stale: Mutex<Option<Arc<State>>>,
    /// Pending commands, while applying is paused.
    pub(crate) pending: Mutex<Option<VecDeque<Pending>>>,
    /// The commands that will share the next entry of a running log.
    pub(crate) next_entry: Mutex<Vec<Pending>>,
    pub(crate) this: Weak<Self>,
}

/// What the nodes share besides the state.
pub(crate) struct Cluster {
    /// Held while an entry is applied and announced, or a node stops.
    pub(crate) writing: Mutex<()>,
    /// Each member, and whether its newest handle is stopped.
    pub(crate) members: Mutex<BTreeMap<NodeId, Arc<AtomicBool>>>,
    pub(crate) progress: watch::Sender<Progress>,
    pub(crate) effects: broadcast::Sender<Arc<Vec<Effect>>>,
    pub(crate) edit_status: Mutex<Option<Arc<EditStatus>>>,
    pub(crate) answer_change: Mutex<Option<Arc<AnswerChange>>>,
    pub(crate) stopwatch: Option<Stopwatch>,
}

impl MemoryLog {
    /// The leader and only node of a cluster with this state. Only the test moves its log time.
    #[must_use]
    pub fn new(state: State) -> Arc<Self> {
        Self::create(state, None)
    }

    /// Node 1, which leads a new cluster. Log time starts at the wall clock, and advances with the
    /// clock of the current runtime.
    #[must_use]
    pub fn running() -> Arc<Self> {
        let state = State { term: 0, ..State::new(wall_clock()) };
        let log = Self::create(state, Some(Stopwatch::start()));
        log.lead();
        log
    }

    fn create(state: State, stopwatch: Option<Stopwatch>) -> Arc<Self> {
        let cluster = Cluster {
            writing: Mutex::default(),
            members: Mutex::default(),
            progress: watch::Sender::new(state.applied),
            effects: broadcast::Sender::new(EFFECTS_KEPT_MAX),
            edit_status: Mutex::default(),
            answer_change: Mutex::default(),
            stopwatch,
        };
        let node = state.leader;
        Self::attach(node, Arc::new(RwLock::new(state)), Arc::new(cluster))
    }

    /// A new handle for a node that has no running one.
    pub(crate) fn attach(
        node: NodeId,
        state: Arc<RwLock<State>>,
        cluster: Arc<Cluster>,
    ) -> Arc<Self> {
        let stopped = Arc::new(AtomicBool::new(false));
        let earlier = cluster.members.lock().insert(node, stopped.clone());
        let is_free = earlier.is_none_or(|stopped| stopped.load(Ordering::SeqCst));
        assert!(is_free, "node {node} is already running");
        Arc::new_cyclic(|this| Self {
            state,
            entries: Mutex::default(),
            confirmations: AtomicU64::new(0),
            wall: Mutex::default(),
            oldest_backup: Mutex::default(),
            alone: AtomicBool::new(false),
            full: AtomicBool::new(false),
            places: AtomicUsize::new(usize::MAX),
            no_room: AtomicBool::new(false),
            deaf: AtomicBool::new(false),
            broken: AtomicBool::new(false),
            expires_caches: AtomicBool::new(false),
            node,
            cluster,
            stopped,
            replies_to_lose: AtomicUsize::new(0),
            good_reads: AtomicIsize::new(isize::MAX),
            stale: Mutex::default(),
            pending: Mutex::default(),
            next_entry: Mutex::default(),
            this: this.clone(),
        })
    }

    /// Advances log time.
    pub fn advance_ms(&self, span: u64) {
        let mut state = self.state.write();
        state.now = state.now.plus_ms(span);
    }

    /// Log time as a command would get it now.
    pub fn leader_ms(&self) -> u64 {
        self.time_of(&self.state.read_recursive()).0
    }

    /// Index of the last applied entry.
    pub fn applied(&self) -> u64 {
        self.state.read_recursive().applied.index.0
    }

    pub(crate) fn time_of(&self, state: &State) -> LogTime {
        state.now.plus_ms(self.cluster.stopwatch.as_ref().map_or(0, Stopwatch::elapsed_ms))
    }

    /// Reads the state that this node shows. Such reads may be nested, and run on several threads.
    pub(crate) fn view<T>(&self, read: impl FnOnce(&State) -> T) -> T {
        let stale = self.stale.lock().clone();
        match stale {
            Some(state) => read(&state),
            None => read(&self.state.read_recursive()),
        }
    }
}
