//! The errors of the archive.

use bucket::BucketError;
use gate::GateError;

/// Why work on the archive failed.
#[derive(Debug, thiserror::Error)]
pub enum ArchiveError {
    /// A request failed.
    #[error(transparent)]
    Bucket(#[from] BucketError),
    /// The ledger could not be read or changed.
    #[error(transparent)]
    Gate(#[from] GateError),
    /// The bucket lacks an object.
    #[error(
        "the archive's object {0} is missing; check that archive.bucket names the same shared \
         place on all nodes, or recover the object from a copy"
    )]
    Missing(String),
    /// An object does not have the recorded hash.
    #[error("the archive's object {0} has been changed; recover it from a copy")]
    Changed(String),
    /// An intact object cannot be decoded.
    #[error("the archive's object {0} has an unknown format; upgrade this node")]
    UnknownFormat(String),
    /// A readable file exists with other content.
    #[error("the file {0} differs from this cluster's audit log; move it out of the archive")]
    ForeignFile(String),
    /// Another cluster has this cluster's folder.
    #[error(
        "a copy of this cluster has used the same archive, so nothing is deleted there; once that \
         copy is gone for good, delete the object {0}"
    )]
    SharedFolder(String),
    /// The ledger refused an uploaded segment.
    #[error("a segment changed while it was being uploaded")]
    Outdated,
    /// Retention would fill a disk.
    #[error("retention of archived intents is waiting, because a node's disk is nearly full")]
    DiskNearlyFull,
    /// Work on another thread did not finish.
    #[error("a task of the archive was interrupted")]
    Interrupted,
}

impl ArchiveError {
    pub(crate) fn is_damage(&self) -> bool {
        matches!(self, Self::Missing(_) | Self::Changed(_) | Self::UnknownFormat(_))
    }
}

/// Keeps work on large objects away from the threads that serve requests.
pub(crate) async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, ArchiveError> {
    platform::blocking(work).await.map_err(|_| ArchiveError::Interrupted)
}
