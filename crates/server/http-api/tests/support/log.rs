//! A log in memory that applies commands at once, or in the order that a test chooses.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicIsize, AtomicU64, AtomicUsize, Ordering};
use std::time::Duration;

use cluster_log::{
    CacheVersion, Change, ChangeError, Committed, Consistency, HandOver, Log, Member, PeerStatus,
    Progress, ProposeError, Reach, ReadPoint, Status, Warning,
};
use futures::FutureExt;
use futures::future::BoxFuture;
use ledger::forms::{
    BatchHeader, Command, Effect, Fault, decode_batch, encode_batch, encode_command,
};
use ledger::query::{MapState, Read};
use ledger::session::Session;
use parking_lot::{Mutex, RwLock};
use tokio::sync::{broadcast, oneshot, watch};
use types::{LogIndex, LogTime, NodeId};

const TERM: u64 = 7;

/// One node that is always the leader, unless a test says otherwise.
pub(crate) struct MemoryLog {
    pub(crate) state: Mutex<(MapState, Progress)>,
    /// The stale state that this node shows until a linearizable read makes it catch up.
    old: RwLock<Option<(MapState, Progress)>>,
    effects: broadcast::Sender<Arc<Vec<Effect>>>,
    progress: watch::Sender<Progress>,
    clock_ms: AtomicU64,
    /// What the voters' wall clocks show, if that is not log time.
    pub(crate) wall: Mutex<Option<LogTime>>,
    /// No majority: no commits and no linearizable reads.
    pub(crate) alone: AtomicBool,
    /// The number of reads that a majority has confirmed.
    pub(crate) confirmations: AtomicU64,
    /// The queue is full.
    pub(crate) full: AtomicBool,
    /// The disk is full up to its reserve.
    pub(crate) no_room: AtomicBool,
    /// Commands are applied and their replies lost.
    pub(crate) deaf: AtomicBool,
    /// The next command makes the node panic.
    pub(crate) broken: AtomicBool,
    /// How many more reads of the state succeed; negative once one has met damage.
    good_reads: AtomicIsize,
    /// Remaining capacity of the queue.
    pub(crate) places: AtomicUsize,
    /// Requested changes of the cluster, with the last entry applied before each.
    pub(crate) changes: Mutex<Vec<(Change, u64)>>,
    /// How many of its nodes vote: those with the smallest ids.
    pub(crate) voters: Mutex<u64>,
    /// Whether the other nodes report their status.
    pub(crate) peers_answer: AtomicBool,
    /// Changes what node 2 reports.
    pub(crate) second_node: Mutex<fn(&mut PeerStatus)>,
    /// The oldest state of the continuous backup, if there is one.
    pub(crate) oldest_backup: Mutex<Option<LogIndex>>,
    /// A node that was removed.
    pub(crate) left: Mutex<Option<NodeId>>,
    /// The results of the next changes.
    pub(crate) change_answer: Mutex<Result<u64, ChangeError>>,
    /// Pending commands, while applying is paused.
    kept: Mutex<Option<VecDeque<PendingCommand>>>,
}

/// A command that is not applied yet, and who waits for it.
type PendingCommand = (Vec<u8>, oneshot::Sender<Result<Committed, ProposeError>>);

impl MemoryLog {
    pub(super) fn new() -> Arc<Self> {
        Arc::new(Self {
            state: Mutex::default(),
            old: RwLock::default(),
            effects: broadcast::channel(1_024).0,
            progress: watch::channel(Progress::default()).0,
            clock_ms: AtomicU64::new(gate::ids::unix_ms()),
            wall: Mutex::default(),
            alone: AtomicBool::new(false),
            confirmations: AtomicU64::new(0),
            full: AtomicBool::new(false),
            no_room: AtomicBool::new(false),
            deaf: AtomicBool::new(false),
            broken: AtomicBool::new(false),
            good_reads: AtomicIsize::new(isize::MAX),
            places: AtomicUsize::new(usize::MAX),
            changes: Mutex::default(),
            voters: Mutex::new(2),
            peers_answer: AtomicBool::new(false),
            second_node: Mutex::new(|_| {}),
            oldest_backup: Mutex::default(),
            left: Mutex::new(None),
            change_answer: Mutex::new(Ok(0)),
            kept: Mutex::default(),
        })
    }

    /// Advances log time.
    pub(crate) fn advance_ms(&self, span: u64) {
        self.clock_ms.fetch_add(span, Ordering::SeqCst);
    }

    /// Log time as a command would get it now.
    pub(crate) fn leader_ms(&self) -> u64 {
        self.clock_ms.load(Ordering::SeqCst)
    }

    /// Index of the last applied entry.
    pub(crate) fn applied(&self) -> u64 {
        self.state.lock().1.index.0
    }

    /// After this many reads of the state, the next meets damage and the node leaves service.
    pub(crate) fn damage_after(&self, reads: isize) {
        self.good_reads.store(reads, Ordering::SeqCst);
    }

    pub(crate) fn is_damaged(&self) -> bool {
        self.good_reads.load(Ordering::SeqCst) < 0
    }

    /// Makes this node lag: later entries are not visible before a linearizable read.
    pub(crate) fn fall_behind(&self) {
        *self.old.write() = Some(self.state.lock().clone());
    }

    /// Pauses applying, except for commands that [`MemoryLog::let_go`] releases.
    pub(crate) fn keep_waiting(&self) {
        *self.kept.lock() = Some(VecDeque::new());
    }

    /// Number of pending commands.
    pub(crate) fn waiting(&self) -> usize {
        self.kept.lock().as_ref().map_or(0, VecDeque::len)
    }

    /// Changes the pending commands.
    pub(crate) fn edit_waiting(&self, edit: impl Fn(&mut Command)) {
        for (bytes, _) in self.kept.lock().iter_mut().flatten() {
            let header = BatchHeader { level: 1, time: LogTime(0), proposer: NodeId(1) };
            let batch = encode_batch(&header, &[&bytes[..]]);
            let mut envelope = decode_batch(&batch).expect("a command").1.remove(0);
            edit(&mut envelope.command);
            *bytes = encode_command(&envelope);
        }
    }

    /// Applies the first pending commands.
    pub(crate) fn let_go(&self, count: usize) {
        (0..count).for_each(|_| self.let_one_go(0));
    }

    /// Applies one of the pending commands, out of order.
    pub(crate) fn let_one_go(&self, at: usize) {
        let found = self.kept.lock().as_mut().and_then(|kept| kept.remove(at));
        let (command, sender) = found.expect("a command waits");
        // The caller may have disconnected.
        let _ = sender.send(Ok(self.apply(&command)));
    }

    /// Applies all pending commands, and resumes.
    pub(crate) fn keep_no_longer(&self) {
        self.let_go(self.waiting());
        *self.kept.lock() = None;
    }

    fn apply(&self, command: &[u8]) -> Committed {
        let mut state = self.state.lock();
        let index = LogIndex(state.1.index.0 + 1);
        let time = LogTime(self.clock_ms.load(Ordering::SeqCst));
        let header = BatchHeader { level: types::levels::FEATURE_LEVEL, time, proposer: NodeId(1) };
        let batch = encode_batch(&header, &[command]);
        let mut session = Session::open(&state.0).expect("state is readable").checked();
        let mut replies = session.apply(index, &batch).expect("the batch applies");
        let effects = session.take_effects();
        let writes = session.finish().expect("the writes are made");
        state.0.write(&writes);
        state.1 = Progress { index, time };
        drop(state);
        self.progress.send_replace(Progress { index, time });
        // There may be no receiver.
        let _ = self.effects.send(Arc::new(effects));
        Committed { index, term: TERM, reply: replies.remove(0) }
    }
}

impl Log for MemoryLog {
    fn propose(
        &self,
        command: Vec<u8>,
        _reach: Reach,
    ) -> Result<oneshot::Receiver<Result<Committed, ProposeError>>, ProposeError> {
        assert!(!self.broken.load(Ordering::SeqCst), "broken on purpose");
        if self.is_damaged() {
            return Err(ProposeError::OutOfService);
        }
        if self.full.load(Ordering::SeqCst) {
            return Err(ProposeError::QueueFull);
        }
        if self.alone.load(Ordering::SeqCst) {
            return Err(ProposeError::NoLeader);
        }
        let took = |left: usize| left.checked_sub(1);
        if self.places.fetch_update(Ordering::SeqCst, Ordering::SeqCst, took).is_err() {
            return Err(ProposeError::QueueFull);
        }
        let (sender, receiver) = oneshot::channel();
        if let Some(kept) = &mut *self.kept.lock() {
            kept.push_back((command, sender));
            return Ok(receiver);
        }
        let committed = self.apply(&command);
        let lost = self.deaf.load(Ordering::SeqCst);
        let _ = sender.send(if lost { Err(ProposeError::Unknown) } else { Ok(committed) });
        Ok(receiver)
    }

    fn read_point(
        &self,
        consistency: Consistency,
        min_index: LogIndex,
    ) -> BoxFuture<'_, Result<ReadPoint, ProposeError>> {
        async move {
            if self.is_damaged() {
                return Err(ProposeError::OutOfService);
            }
            if self.alone.load(Ordering::SeqCst) && consistency != Consistency::Stale {
                return Err(ProposeError::NoLeader);
            }
            if consistency != Consistency::Stale {
                self.confirmations.fetch_add(1, Ordering::SeqCst);
                *self.old.write() = None;
            }
            let mut progress = self.progress.subscribe();
            let applied = progress.wait_for(|progress| progress.index >= min_index).await;
            let index = applied.map_err(|_| ProposeError::Stopping)?.index;
            Ok(ReadPoint { index, term: TERM })
        }
        .boxed()
    }

    fn with_state(&self, read: &mut dyn FnMut(&dyn Read, Progress)) -> Result<(), Fault> {
        if self.good_reads.fetch_sub(1, Ordering::SeqCst) <= 0 {
            return Err(Fault("block checksum mismatch".into()));
        }
        match &*self.old.read() {
            Some((state, progress)) => read(state, *progress),
            None => {
                let state = self.state.lock();
                read(&state.0, state.1);
            }
        }
        Ok(())
    }

    fn cache_version(&self) -> CacheVersion {
        // As with a real log, this may be called during a read of the state.
        let shown = self.old.read_recursive().as_ref().map(|(_, progress)| *progress);
        let Progress { index, time } = shown.unwrap_or_else(|| *self.progress.borrow());
        CacheVersion { changed: index, time }
    }

    fn effects(&self) -> broadcast::Receiver<Arc<Vec<Effect>>> {
        self.effects.subscribe()
    }

    fn progress(&self) -> watch::Receiver<Progress> {
        self.progress.subscribe()
    }

    fn leader_time(&self) -> Option<LogTime> {
        Some(LogTime(self.clock_ms.load(Ordering::SeqCst)))
    }

    fn wall_time(&self) -> Option<LogTime> {
        self.wall.lock().or(self.leader_time())
    }

    fn oldest_backup(&self) -> Option<LogIndex> {
        *self.oldest_backup.lock()
    }

    fn has_room(&self) -> bool {
        !self.no_room.load(Ordering::SeqCst)
    }

    fn holds_lease(&self) -> bool {
        true
    }

    fn status(&self) -> Status {
        let applied = self.state.lock().1.index;
        let voters = *self.voters.lock();
        let member = |node, matched| Member {
            node: NodeId(node),
            voter: node <= voters,
            http: format!("127.0.0.1:{}", 4_000 + 10 * node),
            peer: format!("127.0.0.1:{}", 4_002 + 10 * node),
            region: "eu".into(),
            incarnation: [u8::try_from(node).expect("a small id"); 16],
            priority: 0,
            seen: self.peers_answer.load(Ordering::SeqCst).then(|| own(applied)),
            matched,
        };
        let left = *self.left.lock();
        let mut members = vec![member(1, Some(applied)), member(2, Some(applied)), member(3, None)];
        members[1].seen.iter_mut().for_each(*self.second_node.lock());
        members.retain(|member| Some(member.node) != left);
        Status {
            node: NodeId(1),
            cluster_id: "c".repeat(32),
            leader: (!self.alone.load(Ordering::SeqCst)).then_some(NodeId(1)),
            term: TERM,
            committed: applied,
            applied,
            members,
            changing: false,
            healthy: true,
            has_room: !self.no_room.load(Ordering::SeqCst),
            own: Some(own(applied)),
            profile: "lan",
            certificates: Vec::new(),
            backup: None,
            given_away: Some(HandOver {
                why: "slow_disk",
                to: Some(NodeId(2)),
                ago: Duration::from_secs(9),
            }),
            warnings: vec![Warning {
                code: "disk_full",
                is_only_advice: false,
                node: Some(NodeId(1)),
                message: "it is full".into(),
            }],
        }
    }

    fn change(&self, change: Change) -> BoxFuture<'_, Result<LogIndex, ChangeError>> {
        self.changes.lock().push((change, self.applied()));
        let answer = self.change_answer.lock().clone();
        async move { answer.map(LogIndex) }.boxed()
    }
}

/// A node with a full disk.
fn own(applied: LogIndex) -> PeerStatus {
    PeerStatus {
        round_trip: Duration::ZERO,
        clock_offset_us: 0,
        applied,
        disk_free_bytes: 1,
        disk_size_bytes: 2,
        feature_level: types::levels::FEATURE_LEVEL,
        holds_level: false,
        healthy: true,
        behind: false,
        has_room: false,
        sync_us: Some(1_500),
        slow_disk: false,
        profile: Some("lan"),
        version: Some("0.1.0".into()),
        may_lead: true,
        has_other_data_key: false,
    }
}
