//! The age of the backup, and how long the rest of the node waits for uploads.
//!
//! Invariant: every such wait is bounded, so no bucket can make the log grow without limit.

use std::sync::atomic::Ordering;
use std::time::Duration;

use cluster_log::{BackupStatus, Warning};
use tokio::time::{Instant, sleep};

use crate::backup::settings::BackupSettings;
use crate::shared::Core;

/// The status warns of an older backup.
const STALE_AFTER: Duration = Duration::from_secs(60);

/// For uploads, the log keeps up to this many times its usual number of entries.
const KEPT_ENTRIES_FACTOR: u64 = 10;

/// An erasure or a shutdown waits for this many intervals between uploads.
const INTERVALS_AWAITED: u32 = 3;

const POLL_EVERY: Duration = Duration::from_millis(20);

impl Core {
    fn backup_settings(&self) -> Option<&BackupSettings> {
        self.config.backup.as_ref().filter(|_| self.is_backed_up())
    }

    /// `None` if continuous backup is off.
    pub(crate) fn backup_status(&self) -> Option<BackupStatus> {
        self.backup_settings()?;
        let age_ms = self.backup.complete_at().map(|time| self.now().since_ms(time));
        Some(BackupStatus { age: age_ms.map(Duration::from_millis) })
    }

    /// The age, or this node's uptime while it knows of no complete backup.
    pub(crate) fn backup_age(&self) -> Option<Duration> {
        Some(self.backup_status()?.age.unwrap_or_else(|| self.started.elapsed()))
    }

    pub(crate) fn is_backup_maintenance_failing(&self) -> bool {
        self.backup.is_maintenance_failing.load(Ordering::Relaxed)
    }

    pub(crate) fn backup_warnings(&self) -> Vec<Warning> {
        let warning = |code, message| Warning { code, is_only_advice: false, node: None, message };
        let mut warnings = Vec::from_iter(self.successor_warning());
        if let Some(age) = self.backup_age().filter(|age| *age > STALE_AFTER) {
            let message = format!(
                "the backup has not been up to date for {} s: see the leader's log, and check \
                 that its configuration has `backup`",
                age.as_secs()
            );
            warnings.push(warning("backup_stale", message));
        }
        if self.is_backup_maintenance_failing() {
            let message = "the backup is damaged, or a base backup or an expiry failed: see the \
                           leader's log";
            warnings.push(warning("backup_maintenance_failing", message.to_owned()));
        }
        let folders = self.backup.unexpiring_folders.lock().join(", ");
        if !folders.is_empty() {
            let message = format!(
                "the backup's URL has folders of restored copies, which never expire and keep \
                 erased data: {folders}; delete those whose clusters are gone"
            );
            warnings.push(Warning { is_only_advice: true, ..warning("backup_copies", message) });
        }
        warnings
    }

    /// The last entry that the backup lets the log drop, given the index of the newest snapshot.
    pub(crate) fn purge_limit(&self, snapshot: u64) -> u64 {
        if self.backup_settings().is_none() || !self.disk.has_room() {
            return u64::MAX;
        }
        let kept = self.config.log_kept_entries.saturating_mul(KEPT_ENTRIES_FACTOR);
        self.backup.uploaded().max(snapshot.saturating_sub(kept))
    }

    /// Gives the leader a few seconds to upload the log up to an index.
    pub(crate) async fn wait_for_upload(&self, index: u64) {
        let Some(settings) = self.backup_settings() else { return };
        let ends = Instant::now() + settings.upload_every * INTERVALS_AWAITED;
        while self.backup.uploaded() < index && Instant::now() < ends {
            sleep(POLL_EVERY).await;
        }
    }
}
