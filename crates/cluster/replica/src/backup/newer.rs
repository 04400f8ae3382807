//! Compares the data of a surviving node with the continuous backup of its cluster.

use std::sync::Arc;

use bucket::Bucket;
use bytes::Bytes;
use cluster_keys::seal::DataKey;

use crate::backup::error::{BackupError, ListedBackup};
use crate::backup::folder::Folder;
use crate::backup::histories::{self, History};
use crate::config::master_key;
use crate::membership::restore::Restored;
use crate::raft::codec;

/// An idle cluster has an entry every hour, and an empty segment every minute.
const EMPTY_SEGMENTS_MAX: usize = 100;

/// The backup that is newer than a restored state: that of a cluster which has replaced the old
/// one, or the old one's own if it has entries that the state lacks.
///
/// # Errors
/// If the bucket or the old cluster's backup cannot be read, or that backup is not there.
pub async fn newer_backup(
    bucket: Arc<dyn Bucket>,
    data_key: &DataKey,
    restored: &Restored,
) -> Result<Option<ListedBackup>, BackupError> {
    let folder = Folder {
        bucket,
        key: master_key(data_key),
        cluster_id: restored.old_cluster_id.clone(),
        created_at: restored.old_created_at,
    };
    let (last, catalog) = folder.last_segment(1).await?;
    let catalog = match catalog {
        // The error names the damage.
        None if last > 0 => folder.segment(last).await?.catalog,
        found => found.unwrap_or_default(),
    };
    let others = histories::relatives(&folder, &catalog.ancestors).await?;
    let own = History { folder, last, catalog };
    let successors = others.iter().filter(|other| other.replaces(&own, None));
    if let Some(successor) = successors.max_by_key(|other| other.began(None)) {
        return Ok(Some(successor.listed(&others)));
    }
    // A directory that is not mounted looks like an empty bucket.
    if last == 0 {
        return Err(BackupError::other("it has no backup of that node's cluster"));
    }
    // A longer log of an older term ends in entries that were never committed.
    let is_newer = !own.catalog.bases.is_empty()
        && (own.catalog.last_index > restored.last_index.0
            || last_term(&own).await? > Some(restored.last_term));
    Ok(is_newer.then(|| own.listed(&others)))
}

/// The term of the backup's last entry, if a recent segment has it.
async fn last_term(backup: &History) -> Result<Option<u64>, BackupError> {
    let oldest = backup.catalog.bases.first().map_or(0, |base| base.segment);
    for number in (oldest + 1..=backup.last).rev().take(EMPTY_SEGMENTS_MAX) {
        let mut segment = backup.folder.segment(number).await?;
        if let Some(stored) = segment.entries.pop() {
            let stored = Bytes::from(Vec::<u8>::from(stored));
            let entry = codec::decode_entry(segment.catalog.last_index, &stored);
            return Ok(Some(entry.map_err(BackupError::other)?.log_id.leader_id.term));
        }
    }
    Ok(None)
}
