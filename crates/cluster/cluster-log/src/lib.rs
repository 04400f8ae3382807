//! The gate's interface to the replicated log. `replica` implements it with Raft.
//!
//! Promise: a reply arrives only after its command is fsynced on a majority and applied here; an
//! unknown outcome is reported as unknown, never guessed.

use std::path::PathBuf;
use std::sync::{Arc, Weak};
use std::time::Duration;

use futures::future::BoxFuture;
use ledger::forms::{Effect, Fault, Reply};
use ledger::query::{ClusterMode, Read};
use tokio::sync::{broadcast, oneshot, watch};
use types::{Digest, LogIndex, LogTime, NodeId};

/// How far log time catches up with the voters' clocks without an operator's confirmation.
pub const CLOCK_GAP_MS_MAX: u64 = 300_000;

/// A command was committed and applied.
#[derive(Debug, Clone)]
pub struct Committed {
    /// Log index of its entry.
    pub index: LogIndex,
    /// The term of the entry.
    pub term: u64,
    /// The ledger's reply.
    pub reply: Reply,
}

/// Why a command got no reply.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum ProposeError {
    /// Nothing happened and nothing will: the queue is full.
    #[error("the log's queue is full; retry later")]
    QueueFull,
    /// Nothing happened and nothing will: it exceeds the size of a message between nodes.
    #[error("the request exceeds the size limit of the log; split it")]
    TooLarge,
    /// Nothing happened: no leader is known.
    #[error("no leader: a majority of the cluster cannot be reached")]
    NoLeader,
    /// Nothing happened and nothing will: it timed out in the leader's queue.
    #[error("the request timed out in the log's queue; retry later")]
    Slow,
    /// It may or may not be committed; a retry of the same request finds out.
    #[error("the reply was lost and the outcome is unknown; retry the same request to learn it")]
    Unknown,
    /// A read required an entry that was not applied here in time; nothing happened.
    #[error("this node has not applied the log up to `min_index`; retry, or use another node")]
    Behind,
    /// The node is stopping, or stopped itself after a fault.
    #[error("this node is stopping")]
    Stopping,
    /// Nothing happened, and nothing will here: the node's state is damaged, or differs from that
    /// of the majority.
    #[error("this node is out of service because its stored state is invalid; use another node")]
    OutOfService,
    /// Nothing happened: new data is refused while the disk is full up to its reserve.
    #[error(
        "the disk of the leader, or of a majority, is full up to its reserve or quota, so nothing \
         new is accepted; decisions, reports and reads continue; ask an operator to free space"
    )]
    DiskFull,
    /// Nothing happened: after an outage, the node cannot see whether its cluster was replaced.
    #[error(
        "this cluster may have been replaced, and sends nothing until it can read its backup; ask \
         an operator to follow the warning in `qgate cluster status`"
    )]
    AwaitsBackup,
}

/// Which nodes may propose a command.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Reach {
    /// The current leader, and the next one if that changes. The command must be idempotent.
    #[default]
    Cluster,
    /// Only this node: the command is void if it is not the leader.
    Leader,
}

/// An operator's change of the cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Change {
    /// Makes a learner a voter.
    Promote(NodeId),
    /// Makes a voter a learner.
    Demote(NodeId),
    /// Removes a node permanently.
    Remove(NodeId),
    /// Transfers leadership to this voter, or to the best one.
    TransferLeader(Option<NodeId>),
}

/// Why a change failed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ChangeError {
    /// It was refused, for this reason.
    #[error("{0}")]
    Refused(String),
    /// No leader is known.
    #[error("no leader: a majority of the cluster cannot be reached")]
    NoLeader,
    /// It may or may not have been applied; the status says.
    #[error("the outcome of the change is unknown: {0}; check the cluster's status")]
    Unknown(String),
}

/// A backup on a node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Backup {
    /// Its directory there.
    pub path: PathBuf,
    /// The last entry that it contains.
    pub index: LogIndex,
    /// Digest of all rows of the state.
    pub state_hash: Digest,
    /// Number of leaves of the audit tree.
    pub tree_size: u64,
    /// Its root.
    pub tree_root: Digest,
    /// The newest signed head of that tree, as text; `None` before the first.
    pub head: Option<String>,
}

/// How fresh a read must be.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Consistency {
    /// Includes everything that was answered before the read began.
    #[default]
    Linearizable,
    /// By the leader's lease, without a round trip to the majority: linearizable if clock drift is
    /// bounded.
    Lease,
    /// The state that this node has applied.
    Stale,
}

/// The point that state on this node has reached.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ReadPoint {
    /// Applied up to here, at least.
    pub index: LogIndex,
    /// Term of this node.
    pub term: u64,
}

/// How far this node has applied the log. Changes with every applied batch of entries.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Progress {
    /// Last applied entry.
    pub index: LogIndex,
    /// Log time after it.
    pub time: LogTime,
}

/// The version of keys, principals, policies and freezes, to validate caches of them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct CacheVersion {
    /// Log index of their last change.
    pub changed: LogIndex,
    /// Log time after the last applied entry.
    pub time: LogTime,
}

/// What this node knows of the cluster without a request to others.
#[derive(Debug, Clone)]
pub struct Status {
    /// This node.
    pub node: NodeId,
    /// Generated at initialisation, 32 hex digits.
    pub cluster_id: String,
    /// The leader, if it was heard within an election time-out; this node, if a majority was.
    pub leader: Option<NodeId>,
    /// Current term.
    pub term: u64,
    /// Last committed entry known here.
    pub committed: LogIndex,
    /// Last applied entry.
    pub applied: LogIndex,
    /// Every node of the membership.
    pub members: Vec<Member>,
    /// A membership change is in progress (joint consensus).
    pub changing: bool,
    /// The node is in service and not stopping.
    pub healthy: bool,
    /// Its disk has space for new intents.
    pub has_room: bool,
    /// This node as others see it; its round trip and clock offset are 0.
    pub own: Option<PeerStatus>,
    /// The configured profile for the distance between nodes.
    pub profile: &'static str,
    /// When its certificate for other nodes, and the last CA that it trusts, expire.
    pub certificates: Vec<(&'static str, LogTime)>,
    /// The last time that this node transferred leadership because of its disk or its links.
    pub given_away: Option<HandOver>,
    /// The continuous backup, if this node is configured for one.
    pub backup: Option<BackupStatus>,
    /// Warnings for operators, as far as this node knows.
    pub warnings: Vec<Warning>,
}

impl Status {
    /// The recent status of a member, which may be this node; `None` if it does not answer.
    #[must_use]
    pub fn seen<'s>(&'s self, member: &'s Member) -> Option<&'s PeerStatus> {
        if member.node == self.node { self.own.as_ref() } else { member.seen.as_ref() }
    }
}

/// How current the continuous backup is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BackupStatus {
    /// How much history a restore would lose; `None` until a complete backup is known.
    pub age: Option<Duration>,
}

/// A leadership transfer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HandOver {
    /// `slow_disk`, `stuck_disk`, `full_disk`, `disk_end` or `unreachable`.
    pub why: &'static str,
    /// The new leader; `None` if there was no better one.
    pub to: Option<NodeId>,
    /// How long ago.
    pub ago: Duration,
}

/// A problem that does not stop the node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Warning {
    /// Code for programs.
    pub code: &'static str,
    /// Whether it is only a recommendation.
    pub is_only_advice: bool,
    /// The affected node.
    pub node: Option<NodeId>,
    /// Message for people: the problem, and what to do.
    pub message: String,
}

/// One node of the cluster.
#[derive(Debug, Clone)]
pub struct Member {
    /// Its id.
    pub node: NodeId,
    /// Whether it is a voter, not a learner.
    pub voter: bool,
    /// Address of its HTTP listener.
    pub http: String,
    /// Address for other nodes.
    pub peer: String,
    /// Where it runs, if configured.
    pub region: String,
    /// Random id of its data directory.
    pub incarnation: [u8; 16],
    /// Leadership goes to the up-to-date voter with the highest priority.
    pub priority: u32,
    /// Last entry that the leader knows to be stored there; on a follower its own log.
    pub matched: Option<LogIndex>,
    /// Its last probe; `None` for this node, and for one that does not answer.
    pub seen: Option<PeerStatus>,
}

/// The recent status of another node, or of this one.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PeerStatus {
    /// Network round-trip time.
    pub round_trip: Duration,
    /// Offset of its wall clock from that of this node, in microseconds; positive if it is ahead.
    pub clock_offset_us: i64,
    /// Its last applied entry.
    pub applied: LogIndex,
    /// Free space on its disk.
    pub disk_free_bytes: u64,
    /// Size of its disk.
    pub disk_size_bytes: u64,
    /// The highest feature level that its build supports.
    pub feature_level: u32,
    /// Its configuration keeps the cluster from raising the feature level by itself.
    pub holds_level: bool,
    /// It is in service.
    pub healthy: bool,
    /// It has lacked a leader, or an entry that another node has applied, for too long.
    pub behind: bool,
    /// Its disk has space for new intents.
    pub has_room: bool,
    /// Typical duration of a log fsync, in microseconds; `None` if unknown.
    pub sync_us: Option<u64>,
    /// Its fsyncs are much slower than those of another node.
    pub slow_disk: bool,
    /// Its profile: `lan`, `continental`, `regional` or `global`.
    pub profile: Option<&'static str>,
    /// The version of its build; `None` for builds that do not report it.
    pub version: Option<String>,
    /// It can become leader.
    pub may_lead: bool,
    /// Its data key is not that of this node.
    pub has_other_data_key: bool,
}

/// Runs this node's part of `qgate doctor` for another node.
pub trait Examiner: Send + Sync {
    /// Takes an encoded request, and returns the encoded results or why there are none.
    fn examine(&self, request: Vec<u8>) -> BoxFuture<'_, Result<Vec<u8>, String>>;
}

/// Why another node's [`Examiner`] gave no results.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ExamineError(pub String);

/// The replicated log and the state that it produces.
pub trait Log: Send + Sync + 'static {
    /// Queues one encoded command ([`ledger::forms::Envelope`]) without waiting. The receiver gets
    /// the reply once the command is durable and applied.
    ///
    /// # Errors
    /// [`ProposeError::QueueFull`], [`ProposeError::NoLeader`], [`ProposeError::Stopping`] or
    /// [`ProposeError::OutOfService`]; in these cases nothing was queued.
    fn propose(
        &self,
        command: Vec<u8>,
        reach: Reach,
    ) -> Result<oneshot::Receiver<Result<Committed, ProposeError>>, ProposeError>;

    /// Waits until state here satisfies `consistency` and includes `min_index`.
    fn read_point(
        &self,
        consistency: Consistency,
        min_index: LogIndex,
    ) -> BoxFuture<'_, Result<ReadPoint, ProposeError>>;

    /// Runs `read` on one consistent view of the applied state.
    ///
    /// # Errors
    /// [`Fault`] if the view cannot be made; `read` was not called then.
    fn with_state(&self, read: &mut dyn FnMut(&dyn Read, Progress)) -> Result<(), Fault>;

    /// The version for caches of keys, principals and policies; cheap. It changes before the reply
    /// to a command that changes them is sent, but not before [`Self::with_state`] shows the
    /// change, so data that is read after it is at least as new.
    fn cache_version(&self) -> CacheVersion;

    /// Hints about the effects of applied entries, in order. A receiver that lags must read the
    /// ledger.
    fn effects(&self) -> broadcast::Receiver<Arc<Vec<Effect>>>;

    /// Applied progress, for long polls and the tick.
    fn progress(&self) -> watch::Receiver<Progress>;

    /// The log time that a command proposed now would get, if this node is the leader.
    fn leader_time(&self) -> Option<LogTime>;

    /// This node's estimate of log time, which also advances while the cluster is idle. Compare
    /// the ledger's times with it, and never with the wall clock.
    fn now(&self) -> LogTime {
        self.leader_time().unwrap_or_else(|| self.cache_version().time)
    }

    /// Whether this node has learned the log time since its start. Until then, [`Self::now`] rests
    /// on its wall clock alone.
    fn knows_time(&self) -> bool {
        true
    }

    /// Waits until [`Self::knows_time`], or fails as a command without a leader would.
    fn wait_for_time(&self) -> BoxFuture<'_, Result<(), ProposeError>> {
        Box::pin(std::future::ready(Ok(())))
    }

    /// The time by the wall clocks of a majority of the voters, if so many answer.
    fn wall_time(&self) -> Option<LogTime> {
        Some(self.now())
    }

    /// The term in which this node is the leader, if it is. A term has at most one leader, so an
    /// unchanged value means that no other node led in between.
    fn leading_term(&self) -> Option<u64> {
        self.leader_time().map(|_| self.status().term)
    }

    /// This node holds the leader's lease: a majority answered recently, so no other node can lead.
    fn holds_lease(&self) -> bool;

    /// What this node knows of the cluster.
    fn status(&self) -> Status;

    /// Changes membership or leadership, and returns once that has taken effect.
    fn change(&self, change: Change) -> BoxFuture<'_, Result<LogIndex, ChangeError>>;

    /// Refuses if no live majority would be left without this node. Changes nothing. A log that is
    /// not replicated has no majority to lose.
    fn check_removal(&self, _node: NodeId) -> BoxFuture<'_, Result<(), ChangeError>> {
        Box::pin(async { Ok(()) })
    }

    /// Writes a backup of this node's state, with at least what is applied now, to the configured
    /// directory.
    fn back_up(&self) -> BoxFuture<'_, Result<Backup, ChangeError>> {
        let why = "this log has no state on disk";
        Box::pin(std::future::ready(Err(ChangeError::Refused(why.into()))))
    }

    /// Sets who answers when other nodes [examine](Self::examine) this one.
    fn set_examiner(&self, _examiner: Weak<dyn Examiner>) {}

    /// Sends a request to the [`Examiner`] of another member. The caller sets a deadline.
    fn examine(
        &self,
        _node: NodeId,
        _request: Vec<u8>,
    ) -> BoxFuture<'_, Result<Vec<u8>, ExamineError>> {
        Box::pin(std::future::ready(Err(ExamineError("this log has no peers".into()))))
    }

    /// No restore from the continuous backup can give a state from before this entry. It is 0 while
    /// this node cannot tell, and `None` if the cluster has no such backup.
    fn oldest_backup(&self) -> Option<LogIndex> {
        None
    }

    /// The cluster's mode, which is `Replaced` as soon as this node has found a successor. `None`
    /// if it is unknown.
    fn cluster_mode(&self) -> Option<ClusterMode> {
        None
    }

    /// Whether the cluster is replaced, or this node has yet to look for a successor after an
    /// outage. The node must send nothing to other systems then.
    fn may_be_replaced(&self) -> bool {
        false
    }

    /// Waits a few seconds at most, until the cluster is not [replaced](Self::may_be_replaced), or
    /// the ledger says that it is. Only then may a claim be proposed.
    fn wait_for_successor_check(&self) -> BoxFuture<'_, Result<(), ProposeError>> {
        Box::pin(std::future::ready(Ok(())))
    }

    /// Waits a few seconds at most, until the continuous backup has all that is applied here.
    fn wait_for_upload(&self) -> BoxFuture<'_, ()> {
        Box::pin(std::future::ready(()))
    }

    /// A fatal fault: this node gives up leadership and exits with this reason.
    fn give_up(&self, why: String) {
        tracing::error!(why, "fatal fault, but this log has no node to stop");
    }

    /// This node's state is damaged: the node leaves service.
    fn found_damage(&self, what: &str) {
        tracing::error!(what, "damaged state, but this log has no node to take out of service");
    }

    /// Whether the disks of the leader and of a majority have space for new intents.
    fn has_room(&self) -> bool {
        true
    }

    /// How long a readiness check waits for a read index.
    fn ready_wait(&self) -> Duration {
        Duration::from_millis(types::limits::READY_WAIT_MS_MAX)
    }
}
