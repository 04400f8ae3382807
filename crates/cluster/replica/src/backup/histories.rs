//! The clusters that back up to one URL, and which of them has replaced which.
//!
//! Invariant: only its own record says that a cluster has taken over. Times decide only when a
//! replaced backup has expired, and whether a cluster still seems to run.

use std::sync::Arc;

use bucket::Bucket;
use cluster_keys::seal::DataKey;
use ledger::forms::cluster::ClusterRow;
use types::LogTime;

use crate::backup::chain::HEARTBEAT_MS;
use crate::backup::error::{BackupError, BackupKind, ListedBackup};
use crate::backup::folder::{BASE, Folder, HEAD, LOG};
use crate::backup::segment::{Catalog, Status};
use crate::config::master_key;

/// A cluster that has not uploaded for this long is not running, even if it is idle.
const SILENT_AFTER_MS: u64 = 2 * HEARTBEAT_MS;

/// The backup of one cluster.
pub(super) struct History {
    pub(super) folder: Folder,
    /// The last segment that is known to have been stored.
    pub(super) last: u64,
    /// The newest catalog that can be read, or an empty one.
    pub(super) catalog: Catalog,
}

/// Finds a cluster of the same descent that has uploaded since `own` was restored, and may still be
/// running. Copies that have not taken over do not count.
///
/// # Errors
/// If the bucket cannot be read.
pub async fn running_predecessor(
    bucket: Arc<dyn Bucket>,
    data_key: &DataKey,
    own: &ClusterRow,
    ancestors: &[String],
    now: LogTime,
) -> Result<Option<ListedBackup>, BackupError> {
    let (cluster_id, created_at) = (own.id.clone(), own.created_at);
    let folder = Folder { bucket, key: master_key(data_key), cluster_id, created_at };
    let is_running = |other: &&History| {
        let time = other.catalog.time;
        !other.is_copy_at(None) && time > created_at && now.since_ms(time) < SILENT_AFTER_MS
    };
    let all = relatives(&folder, ancestors).await?;
    Ok(all.iter().find(is_running).map(|found| found.listed(&all)))
}

/// The other backups at a cluster's URL that have a common origin with it.
pub(super) async fn relatives(
    own: &Folder,
    ancestors: &[String],
) -> Result<Vec<History>, BackupError> {
    let is_family = |id: &String| *id == own.cluster_id || ancestors.contains(id);
    let mut found = Vec::new();
    for folder in Folder::all(&own.bucket, &own.key).await? {
        if folder.name() == own.name() {
            continue;
        }
        let last = folder.last_segment().await?;
        let catalog = folder.catalog(last).await?.unwrap_or_default();
        let is_related =
            ancestors.contains(&folder.cluster_id) || catalog.ancestors.iter().any(is_family);
        found.extend((last > 0 && is_related).then_some(History { folder, last, catalog }));
    }
    Ok(found)
}

/// What a cluster records as it takes over.
pub(super) async fn take_over(
    own: &Folder,
    ancestors: &[String],
    now: LogTime,
) -> Result<Status, BackupError> {
    let mut others = relatives(own, ancestors).await?;
    // A replaced cluster that starts again after its folder has expired replaces nobody.
    let is_replaced = others.iter().any(|other| other.replaced().contains(&own.name()));
    others.retain(|other| !is_replaced && !other.is_copy_at(None));
    let replaced = others.iter().map(|other| other.folder.name()).collect();
    Ok(Status::Production { since: now, replaced })
}

/// The place of the backup that was production's at a time, or is now, if that is clear. Copies
/// count only if there is nothing else.
pub(super) fn production(all: &[History], at: Option<LogTime>) -> Option<usize> {
    let has_only_copies = all.iter().all(|one| one.is_copy_at(at));
    let counts = |one: &History| has_only_copies || !one.is_copy_at(at);
    let is_replaced = |one: &History| {
        let mut others = all.iter().filter(|other| !other.is_copy_at(at));
        others.any(|other| other.replaced().contains(&one.folder.name()))
    };
    let mut left =
        (0..all.len()).filter(|place| counts(&all[*place]) && !is_replaced(&all[*place]));
    left.next().filter(|_| left.next().is_none())
}

impl History {
    /// Lists all objects, so that lost ones are noticed. `None` if the folder has no objects.
    pub(super) async fn read(folder: Folder) -> Result<Option<Self>, BackupError> {
        let mut last = 0;
        for kind in [BASE, HEAD, LOG] {
            last = last.max(folder.last_number(kind).await?);
        }
        let catalog = folder.catalog(last).await?.unwrap_or_default();
        Ok((last > 0).then_some(Self { folder, last, catalog }))
    }

    /// Whether the cluster had not taken over at a time, or still has not.
    pub(super) fn is_copy_at(&self, at: Option<LogTime>) -> bool {
        match &self.catalog.status {
            Some(Status::Copy) => true,
            Some(Status::Production { since, .. }) => at.is_some_and(|at| at < *since),
            None => false,
        }
    }

    /// Whether nothing says if this cluster was ever in production.
    pub(super) fn is_ambiguous(&self) -> bool {
        let Catalog { number, status, ancestors, .. } = &self.catalog;
        *number == 0 || (status.is_none() && !ancestors.is_empty())
    }

    fn replaced(&self) -> &[String] {
        self.catalog.replaced()
    }

    pub(super) fn listed(&self, all: &[Self]) -> ListedBackup {
        let folder = self.folder.name();
        let kind = if all.iter().any(|other| other.replaced().contains(&folder)) {
            BackupKind::Replaced
        } else if self.is_copy_at(None) {
            BackupKind::Copy
        } else if self.is_ambiguous() {
            BackupKind::Unknown
        } else {
            BackupKind::Production
        };
        ListedBackup {
            folder,
            kind,
            created_at: self.folder.created_at,
            restored_from: self.catalog.ancestors.last().cloned(),
            last_upload: (self.catalog.number > 0).then_some(self.catalog.time),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Cluster `a` is the first, and each other one was restored from it.
    fn history(id: &str, status: Option<Status>) -> History {
        let bucket = bucket::open("file:///unused", |_| Err(String::new())).unwrap();
        let key = master_key(&DataKey::draw());
        let folder = Folder { bucket, key, cluster_id: id.into(), created_at: LogTime(1) };
        let ancestors = Vec::from_iter((id != "a").then(|| "a".to_owned()));
        History {
            folder,
            last: 1,
            catalog: Catalog { number: 1, ancestors, status, ..Catalog::default() },
        }
    }

    #[test]
    fn a_cluster_that_ed34ae8_restored_is_ambiguous_until_another_takes_over() {
        let mut all = vec![history("a", None), history("b", None)];
        assert_eq!(production(&all, None), None);
        assert_eq!([all[0].is_ambiguous(), all[1].is_ambiguous()], [false, true]);

        let replaced = vec!["a-1".into(), "b-1".into()];
        all.push(history("c", Some(Status::Production { since: LogTime(5), replaced })));
        assert_eq!(production(&all, None), Some(2));
        assert_eq!(production(&all, Some(LogTime(4))), None);
    }
}
