//! The settings of continuous backup.

use std::sync::Arc;
use std::time::Duration;

use bucket::Bucket;

/// Where and how often a cluster backs itself up.
#[derive(Clone)]
pub struct BackupSettings {
    /// Where the objects go.
    pub bucket: Arc<dyn Bucket>,
    /// The URL of that bucket.
    pub url: String,
    /// The time between two uploads of log entries.
    pub upload_every: Duration,
    /// The time between two base backups.
    pub base_every: Duration,
    /// How far back a restore can go.
    pub retention: Duration,
}
