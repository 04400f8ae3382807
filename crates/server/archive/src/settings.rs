//! The settings of the archive.

use std::sync::Arc;
use std::time::Duration;

use bucket::Bucket;

/// Where and when a cluster archives.
#[derive(Clone)]
pub struct Settings {
    /// Where the objects go.
    pub bucket: Arc<dyn Bucket>,
    /// The age at which audit entries and finished intents move.
    pub after: Duration,
    /// The least time for which a replaced object is kept. With `None`, it is never deleted.
    pub keep_replaced: Option<Duration>,
    /// Whether the audit entries are also written as JSON lines.
    pub readable: bool,
    /// The most leaves in an audit segment, which is a multiple of 256.
    pub leaves_max: u64,
    /// The most intents in an intent segment.
    pub intents_max: usize,
}

impl Settings {
    /// Settings with the usual sizes of segments, which export and delete nothing.
    #[must_use]
    pub fn new(bucket: Arc<dyn Bucket>, after: Duration) -> Self {
        Self {
            bucket,
            after,
            keep_replaced: None,
            readable: false,
            leaves_max: 16_384,
            intents_max: 1_024,
        }
    }
}

pub(crate) fn millis(span: Duration) -> u64 {
    u64::try_from(span.as_millis()).unwrap_or(u64::MAX)
}
