//! What the tasks of a node know about the backup. Followers learn its progress from probes.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use types::LogTime;

use crate::backup::mode::Succession;

#[derive(Default)]
pub(crate) struct BackupState {
    uploaded: AtomicU64,
    complete_at_ms: AtomicU64,
    /// The last entry of the oldest base, as of this node's last upload, or 0.
    pub(crate) oldest_base: AtomicU64,
    /// This node leads, and its last base backup or expiry has failed.
    pub(crate) is_maintenance_failing: AtomicBool,
    pub(super) succession: parking_lot::Mutex<Succession>,
    /// While this node leads: the folders of copies at the backup's URL, which nobody deletes.
    pub(crate) unexpiring_folders: parking_lot::Mutex<Vec<String>>,
    /// Held while a base backup keeps the files of a snapshot.
    pub(crate) uploading_base: tokio::sync::Mutex<()>,
}

impl BackupState {
    /// The index up to which the backup no longer needs the log.
    pub(crate) fn uploaded(&self) -> u64 {
        self.uploaded.load(Ordering::Relaxed)
    }

    /// A restore would have everything that was answered before this time.
    pub(crate) fn complete_at(&self) -> Option<LogTime> {
        Some(self.complete_at_ms.load(Ordering::Relaxed)).filter(|ms| *ms > 0).map(LogTime)
    }

    pub(crate) fn advance(&self, uploaded: u64, complete_at: Option<LogTime>) {
        self.uploaded.fetch_max(uploaded, Ordering::Relaxed);
        self.complete_at_ms.fetch_max(complete_at.map_or(0, |time| time.0), Ordering::Relaxed);
    }
}
