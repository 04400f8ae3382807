//! The starts of an agent's run: which one may write, and how the latest ones have ended.
//!
//! A run's writes are its intents. Its row has only what these cannot say, in a fixed size.

use alloc::vec::Vec;

use minicbor::{Decode, Encode};
use types::{AgentId, Digest, LogTime, NamespaceId};

use crate::forms::retention::DAY_MS;
use crate::forms::table::{Table, with_digest};

/// How long the row of a run outlasts its last change, in milliseconds.
pub const RUN_KEPT_MS: u64 = 90 * DAY_MS;
/// How long after a restore the writes of a job or a resumed run are held, in milliseconds. The
/// HTTP proxy resumes a run for as long.
pub(crate) const RUN_PRECAUTION_MS: u64 = 7 * DAY_MS;

/// Names the start of a run that may write. Workers that share a run also share its start.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Encode, Decode)]
#[cbor(transparent)]
pub struct StartId(#[n(0)] pub u64);

/// See [`crate::forms::Command::ChangeRun`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct ChangeRun {
    /// The digest of the run's name, which a redaction could not erase from the log.
    #[n(0)]
    pub name: Digest,
    /// What happens.
    #[n(1)]
    pub action: RunAction,
}

/// A step of a program that writes in a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub enum RunAction {
    /// A program begins beside the others of the present start.
    #[n(0)]
    Join,
    /// From now on only this start may write. The node generates its id, so that no restored
    /// cluster uses one again.
    #[n(1)]
    Supersede(#[n(0)] StartId),
    /// That start has checked the earlier writes, and runs its program.
    #[n(2)]
    Begin {
        /// Which.
        #[n(0)]
        start: StartId,
        /// Whether holds are kept from its program.
        #[n(1)]
        is_job: bool,
        /// Whether it will report an exit with 0.
        #[n(2)]
        reports_exit: bool,
        /// Whether its user has accepted the writes that followed an error.
        #[n(3)]
        accepts_writes: bool,
    },
    /// A program has exited with 0.
    #[n(3)]
    Succeed {
        /// Its start.
        #[n(0)]
        start: StartId,
        /// Whether this finishes a job.
        #[n(1)]
        is_job: bool,
    },
    /// A job's program has failed by itself, so its last writes may be a clean-up.
    #[n(4)]
    Fail {
        /// Its start.
        #[n(0)]
        start: StartId,
        /// Set if it has instead left out writes of such a start: the time of the first one.
        #[n(1)]
        left_out_from: Option<LogTime>,
    },
}

/// A run of one agent. A run without a row has the default one.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Encode, Decode)]
pub struct RunRow {
    /// The only start that may write.
    #[n(0)]
    pub start: StartId,
    /// When the row was created.
    #[n(1)]
    pub created_at: Option<LogTime>,
    /// When a superseding start last ran its program.
    #[n(2)]
    pub began_at: Option<LogTime>,
    /// Whether that was a job, and no other program has joined it.
    #[n(3)]
    pub is_job: bool,
    /// The programs since then that have failed, or are still running.
    #[n(4)]
    pub unfinished: u32,
    /// When a user last accepted the writes that followed an error.
    #[n(5)]
    pub accepted_at: Option<LogTime>,
    /// When it finished as a job.
    #[n(6)]
    pub finished_at: Option<LogTime>,
    /// Whether one of its intents was redacted, and so has left the run.
    #[n(7)]
    pub is_erased: bool,
    /// When the row is removed.
    #[n(8)]
    pub kept_until: LogTime,
    /// When a job's program last failed by itself.
    #[n(9)]
    pub failed_at: Option<LogTime>,
    /// A later start has left out writes from this time up to that failure, and a user has not
    /// accepted that yet.
    #[n(10)]
    pub left_out_from: Option<LogTime>,
    /// The first and the last time of the writes that a user has allowed starts to leave out.
    #[n(11)]
    pub optional_writes: Option<(LogTime, LogTime)>,
}

impl StartId {
    /// The start of a run that was never superseded.
    pub const FIRST: Self = Self(0);
}

/// Identifies a run in its namespace, by its agent and the digest of its name.
pub(crate) fn run_id(agent: AgentId, name: &Digest) -> Digest {
    Digest::of_parts(&[b"run", &agent.0.to_be_bytes(), &name.0])
}

pub(crate) fn run_key(namespace: NamespaceId, id: &Digest) -> Vec<u8> {
    with_digest(namespace, Table::Runs, id)
}
