//! The section `backup` of a node's configuration.

use std::path::Path;
use std::time::Duration;

use node::Egress;
use qgate_terminal::failure::Failure;
use replica::BackupSettings;
use serde::Deserialize;

use crate::config::object_storage::BucketSettings;

/// With the time of an upload, this keeps the loss below five seconds.
const UPLOAD_EVERY: Duration = Duration::from_secs(2);

/// Every segment lists all base backups.
const BASES_MAX: u64 = 1_000;

const DAY_SECONDS: u64 = 24 * 60 * 60;

/// Continuous backup.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Backup {
    /// Where the backup is stored.
    pub(crate) bucket: BucketSettings,
    /// How many seconds back a restore can go. The cluster deletes what no such restore needs.
    #[serde(default = "retention_seconds")]
    #[schemars(range(min = 1))]
    pub(crate) retention_seconds: u64,
    /// The number of seconds between two base backups. It must be at least a thousandth of
    /// `retention_seconds`.
    #[serde(default = "base_interval_seconds")]
    #[schemars(range(min = 1))]
    base_interval_seconds: u64,
}

fn retention_seconds() -> u64 {
    7 * DAY_SECONDS
}

fn base_interval_seconds() -> u64 {
    DAY_SECONDS
}

impl Backup {
    /// Checks the section without making a request. Files are relative to `base`.
    pub(crate) fn settings(&self, egress: &Egress, base: &Path) -> Result<BackupSettings, Failure> {
        if self.retention_seconds == 0 {
            return Err(Failure::usage("backup.retention_seconds must be at least 1"));
        }
        let least = self.retention_seconds.div_ceil(BASES_MAX);
        if self.base_interval_seconds < least {
            let what = format!("the backup would keep more than {BASES_MAX} base backups");
            return Err(Failure::usage(what).next(format!(
                "set backup.base_interval_seconds to at least {least}, or lower retention_seconds"
            )));
        }
        let bucket = self.bucket.open(egress, base, bucket::Retries::Brief);
        Ok(BackupSettings {
            bucket: bucket.map_err(|why| invalid_bucket(&why))?,
            url: self.bucket.url.clone(),
            upload_every: UPLOAD_EVERY,
            base_every: Duration::from_secs(self.base_interval_seconds),
            retention: Duration::from_secs(self.retention_seconds),
        })
    }
}

pub(crate) fn invalid_bucket(why: &str) -> Failure {
    Failure::usage(format!("backup.bucket: {why}")).next("see docs/guides/operate/backup.md")
}
