//! The continuous backup of a run, and the states that it gives.
//!
//! Its bucket never loses an object, so a restore must never miss one.

use std::cell::Cell;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use cluster_keys::seal::DataKey;
use replica::{
    ArchiveObjects, BackupError, BackupSettings, BucketSource, CheckedBackup, check_backup,
};
use types::LogTime;

use crate::archiving::Archive;
use crate::faulty_bucket::{FaultyBucket, Odds};

/// Smaller seeds have no backup: they include the recorded runs of the other planted bugs.
const FIRST_SEED: u64 = 200_000;

/// An expiry needs dozens of successful reads in a row.
const ODDS: Odds = Odds { writes: 100, reads: 600, answers_late: false };

pub(crate) struct Backup {
    pub(crate) bucket: FaultyBucket,
    base_every: Duration,
    retention: Duration,
    /// If there is one, each restored state must find its objects there.
    archive: Option<Archive>,
    attempts: Cell<u64>,
    /// The last entry of the last successful restore.
    restored: Cell<u64>,
}

impl Backup {
    /// The backup of an ordinary run, if it has one.
    pub(crate) fn for_seed(seed: u64) -> Option<Self> {
        let (base_every, retention) = (Duration::from_secs(10), Duration::from_secs(12));
        let is_in_run = seed >= FIRST_SEED && seed % 11 >= 3;
        is_in_run.then(|| Self::new(FaultyBucket::new(seed, ODDS), base_every, retention))
    }

    /// A backup whose bases expire soon, so that the archive may delete what they refer to.
    pub(crate) fn with_archive(seed: u64, archive: Archive) -> Self {
        let bucket = FaultyBucket::new(seed, Odds { answers_late: true, ..ODDS });
        let backup = Self::new(bucket, Duration::from_secs(3), Duration::from_secs(2));
        Self { archive: Some(archive), ..backup }
    }

    fn new(bucket: FaultyBucket, base_every: Duration, retention: Duration) -> Self {
        Self {
            bucket,
            base_every,
            retention,
            archive: None,
            attempts: Cell::new(0),
            restored: Cell::new(0),
        }
    }

    pub(crate) fn settings(&self) -> BackupSettings {
        BackupSettings {
            bucket: Arc::new(self.bucket.clone()),
            url: "s3://simulated/backup".into(),
            upload_every: Duration::from_millis(250),
            base_every: self.base_every,
            retention: self.retention,
        }
    }

    /// The backup as it is now, without faults.
    pub(crate) fn source(&self, at: Option<LogTime>) -> BucketSource<'static> {
        let bucket = Arc::new(self.bucket.reliable_copy());
        BucketSource { bucket, cluster: None, at, report: &|_| {} }
    }

    /// Builds the state as if all nodes were lost now. `None` while the backup waits for a base.
    pub(crate) async fn restore(&self, key: &DataKey) -> Option<CheckedBackup> {
        match self.build(key, None).await {
            Ok(checked) => {
                let index = checked.last_index.0;
                assert!(self.restored.replace(index) <= index, "the backup went back to {index}");
                Some(checked)
            }
            Err(BackupError::NotFound) if self.restored.get() == 0 => None,
            Err(BackupError::EndsEarly { cause, .. }) if matches!(*cause, BackupError::Gap(_)) => {
                None
            }
            Err(error) => panic!("the backup cannot be restored: {error}"),
        }
    }

    /// Builds the state of the oldest base, if there is one. No gap may prevent that.
    pub(crate) async fn restore_oldest(&self, key: &DataKey) -> Option<CheckedBackup> {
        let mut built = self.build(key, Some(LogTime(0))).await;
        if let Err(BackupError::BeginsLater(oldest)) = built {
            built = self.build(key, Some(oldest)).await;
        }
        match built {
            Ok(checked) => Some(checked),
            Err(BackupError::NotFound) if self.restored.get() == 0 => None,
            Err(error) => panic!("the oldest backup cannot be restored: {error}"),
        }
    }

    async fn build(
        &self,
        key: &DataKey,
        at: Option<LogTime>,
    ) -> Result<CheckedBackup, BackupError> {
        self.attempts.set(self.attempts.get() + 1);
        let dir = PathBuf::from(format!("restore-{}", self.attempts.get()));
        let checked = check_backup(&self.source(at), key, &dir).await;
        if let (Ok(checked), Some(archive)) = (&checked, &self.archive) {
            let mut objects = ArchiveObjects::open(&dir, key)?;
            let state = format!("the backup of entry {}", checked.last_index.0);
            while let Some(page) = objects.next_page()? {
                archive.assert_stored(&page, &state);
            }
        }
        _ = std::fs::remove_dir_all(dir);
        checked
    }
}
