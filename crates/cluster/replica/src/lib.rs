//! Consensus: one replicated log of command batches, and the state that it produces on every node.
//!
//! [`Replica`] is the node's part in it and implements [`cluster_log::Log`]. Promise: a reply comes
//! after its command is fsynced on a majority and applied here; a lost one is reported as unknown.
//! Invariant: Raft's own types stay inside this crate, and what it stores has our own encoding.
#![forbid(unsafe_code)]

mod backup;
pub mod clock;
mod config;
mod gate_log;
mod gather;
mod health;
mod leader;
mod log_time;
mod membership;
mod meters;
mod node;
mod peers;
mod pipeline;
mod propose;
mod queue;
pub mod raft;
mod reads;
mod replay;
mod route;
mod senders;
mod shared;
mod snapshots;
mod status;

pub use backup::archive_objects::ArchiveObjects;
pub use backup::error::{BackupError, BackupKind, ListedBackup};
pub use backup::histories::running_predecessor;
pub use backup::newer::newer_backup;
pub use backup::read::{BucketSource, CheckedBackup, ReadProgress, check_backup};
pub use backup::settings::BackupSettings;
pub use config::JoinPlan;
pub use config::{Begin, Config, ERASURE_DELAY_MAX, Profile, master_key};
pub use health::disk::DiskLimits;
pub use membership::begin::StartError;
pub use membership::rehearsal::rehearse_restore;
pub use membership::restore::{
    RestoreError, RestoreReason, Restored, Source, is_unfinished, restore_cluster,
    restore_from_bucket,
};
pub use node::Replica;
pub use raft::ahead::Ahead;
pub use raft::log_store::RaftLog;
pub use raft::state_machine::{Listeners, SnapshotBuilder, SnapshotDir, StateMachine};
pub use replay::{ReplayError, ReplayReport, ReplayVerdict, replay};
pub use store::{StoreError, reports_damage};
