//! Why a backup in a bucket cannot be written or read.

use bucket::BucketError;
use store::StoreError;
use types::LogTime;

/// Why a backup in a bucket cannot be written or read.
#[derive(Debug, thiserror::Error)]
pub enum BackupError {
    /// A request failed.
    #[error(transparent)]
    Bucket(#[from] BucketError),
    /// The local disk, or the files of a base backup.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The backup refers to an object that does not exist.
    #[error("the object {0} is missing")]
    Missing(String),
    /// An object does not decrypt.
    #[error("the object {0} was changed, or is encrypted with another data key")]
    Changed(String),
    /// An intact object has an unknown format.
    #[error("the object {0} was written by a newer version; use that version")]
    Newer(String),
    /// The log was purged before it was uploaded, or the newest segment was lost.
    #[error("the backup has a gap before {0}, because uploads were interrupted")]
    Gap(String),
    /// Entries are missing although no gap was recorded.
    #[error("the object {0} does not continue the one before it")]
    Unconnected(String),
    /// The log in the bucket is not a beginning of this node's log.
    #[error(
        "{0} has entries that this node's log lacks; unless the leader has just changed, a copy \
         of this cluster wrote them, so give this cluster another backup.bucket.url"
    )]
    Diverged(String),
    /// The replay cannot go beyond a time.
    #[error("{cause}")]
    EndsEarly {
        /// A restore to this time would succeed.
        at: LogTime,
        /// What stops it.
        cause: Box<Self>,
    },
    /// The requested time is before the oldest base backup, which has this time.
    #[error("the backup does not go back that far")]
    BeginsLater(LogTime),
    /// No cluster has completed a base backup there.
    #[error("no complete backup was found")]
    NotFound,
    /// A person must choose one of these.
    #[error("the bucket has backups of several clusters, and does not say which one is production")]
    SeveralClusters(Vec<ListedBackup>),
    /// The requested cluster is none of these.
    #[error("the bucket has no backup of that cluster")]
    UnknownCluster(Vec<ListedBackup>),
    /// Anything else.
    #[error("{0}")]
    Other(String),
}

/// What helps a person to choose among the backups in a bucket.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ListedBackup {
    /// Its folder.
    pub folder: String,
    /// What its cluster is.
    pub kind: BackupKind,
    /// When its cluster was created or restored.
    pub created_at: LogTime,
    /// The id of the cluster from which that one was restored.
    pub restored_from: Option<String>,
    /// `None` if its log cannot be read.
    pub last_upload: Option<LogTime>,
}

/// What the bucket says about the cluster of a backup.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BackupKind {
    /// It was never restored, or has taken over, and no other cluster has replaced it.
    Production,
    /// Another cluster has taken over from it.
    Replaced,
    /// It was restored, and has not taken over.
    Copy,
    /// Its log cannot be read, or `ed34ae8` restored it.
    Unknown,
}

impl BackupError {
    /// Whether the objects are at fault, so that a retry would not help.
    #[must_use]
    pub fn is_damage(&self) -> bool {
        match self {
            Self::Missing(_)
            | Self::Changed(_)
            | Self::Gap(_)
            | Self::Unconnected(_)
            | Self::EndsEarly { .. } => true,
            Self::Store(error) => error.is_damage(),
            _ => false,
        }
    }

    pub(super) fn other(error: impl std::fmt::Display) -> Self {
        Self::Other(format!("{error}"))
    }
}
