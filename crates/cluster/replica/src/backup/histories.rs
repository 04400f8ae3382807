//! The clusters that back up to one URL, and which of them has replaced which.
//!
//! Invariant: only its own record says that a cluster has taken over. The times of two take-overs
//! decide only if each record names the other cluster, or neither does.

use std::sync::Arc;

use bucket::Bucket;
use cluster_keys::seal::DataKey;
use ledger::forms::cluster::ClusterRow;
use types::LogTime;

use crate::backup::chain::HEARTBEAT_MS;
use crate::backup::error::{BackupError, BackupKind, ListedBackup};
use crate::backup::folder::{BASE, Folder, HEAD, LOG, SKIPPED_SEGMENTS_MAX, folder_name};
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
    let folder = Folder::new(bucket, master_key(data_key), own);
    let is_running = |other: &&History| {
        let time = other.catalog.time;
        !other.is_copy_at(None) && time > own.created_at && now.since_ms(time) < SILENT_AFTER_MS
    };
    let all = relatives(&folder, ancestors).await?;
    Ok(all.iter().find(is_running).map(|found| found.listed(&all)))
}

/// The other backups at a cluster's URL that have a common origin with it.
pub(super) async fn relatives(
    own: &Folder,
    ancestors: &[String],
) -> Result<Vec<History>, BackupError> {
    let mut found = Vec::new();
    for folder in Folder::all(&own.bucket, &own.key).await? {
        if folder.name() == own.name() {
            continue;
        }
        found.push(History::from_newest(folder, SKIPPED_SEGMENTS_MAX).await?);
    }
    found.retain(|other| other.last > 0 && other.is_related(&own.cluster_id, ancestors));
    Ok(found)
}

/// What a cluster records after a take-over, given its record so far and its relatives.
pub(super) fn take_over(
    own: &ClusterRow,
    previous: Option<Status>,
    others: &[History],
    now: LogTime,
) -> Status {
    let name = folder_name(&own.id, own.created_at);
    if own.took_over_at.is_none() && others.iter().any(|other| other.names(&name)) {
        // A replaced cluster that starts again after its folder has expired replaces nobody.
        return Status::Production { since: now, replaced: Vec::new(), take_overs: Vec::new() };
    }
    let time = own.took_over_at.unwrap_or(now);
    let (since, mut replaced, mut take_overs) = match previous {
        Some(Status::Production { since, replaced, take_overs }) => (since, replaced, take_overs),
        _ => (own.unknown_until.map_or(LogTime(0), |_| time), Vec::new(), Vec::new()),
    };
    // If the bucket was unavailable, another cluster may have taken over since this one did.
    let (later, earlier): (Vec<_>, Vec<_>) = (others.iter())
        .filter(|other| !other.is_copy_at(None))
        .partition(|other| own.took_over_at.is_some_and(|at| other.began(None) > at));
    for other in earlier {
        // A cluster can return after its own folder and its successor's have expired.
        replaced.extend_from_slice(other.catalog.replaced());
        replaced.push(other.folder.name());
    }
    replaced.retain(|folder| {
        *folder != name && later.iter().all(|other| other.folder.name() != *folder)
    });
    replaced.sort_unstable();
    replaced.dedup();
    take_overs.push(time);
    Status::Production { since, replaced, take_overs }
}

/// The place of the backup that was production's at a time, or is now, if that is clear. Copies
/// count only if there is nothing else.
pub(super) fn production(all: &[History], at: Option<LogTime>) -> Option<usize> {
    let has_only_copies = all.iter().all(|one| one.is_copy_at(at));
    let counts = |one: &History| has_only_copies || !one.is_copy_at(at);
    let is_replaced = |one: &History| all.iter().any(|other| other.replaces(one, at));
    let mut left =
        (0..all.len()).filter(|place| counts(&all[*place]) && !is_replaced(&all[*place]));
    left.next().filter(|_| left.next().is_none())
}

impl History {
    /// Takes the newest catalog that can be read among this many segments.
    pub(super) async fn from_newest(folder: Folder, tries: usize) -> Result<Self, BackupError> {
        let (last, catalog) = folder.last_segment(tries).await?;
        Ok(Self { folder, last, catalog: catalog.unwrap_or_default() })
    }

    /// Lists all objects, so that lost ones are noticed. `None` if the folder has no objects.
    pub(super) async fn read(folder: Folder) -> Result<Option<Self>, BackupError> {
        let mut last = 0;
        for kind in [BASE, HEAD, LOG] {
            last = last.max(folder.last_number(kind).await?);
        }
        let catalog = folder.catalog(last, SKIPPED_SEGMENTS_MAX).await?.unwrap_or_default();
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

    /// Whether this cluster had replaced another at a time, or has now.
    pub(super) fn replaces(&self, other: &Self, at: Option<LogTime>) -> bool {
        let is_later = self.began(at) > other.began(at);
        let (names, is_named) =
            (self.names(&other.folder.name()), other.names(&self.folder.name()));
        !self.is_copy_at(at)
            && match (names, is_named) {
                (true, false) => true,
                (false, true) => false,
                (true, true) => is_later,
                // The other's folder did not have its take-over yet.
                (false, false) => {
                    is_later
                        && !self.catalog.take_overs().is_empty()
                        && self.is_related(&other.folder.cluster_id, &other.catalog.ancestors)
                }
            }
    }

    /// Whether this cluster has replaced a running one, whose own folder may be outdated or gone.
    pub(super) fn succeeds(&self, own: &ClusterRow, ancestors: &[String]) -> bool {
        let names = self.names(&folder_name(&own.id, own.created_at));
        let Some(took_over_at) = own.took_over_at else { return names };
        let stops = !self.catalog.take_overs().is_empty();
        self.began(None) > took_over_at && (names || (stops && self.is_related(&own.id, ancestors)))
    }

    /// When this cluster last became production, up to a time or up to now.
    pub(super) fn began(&self, at: Option<LogTime>) -> LogTime {
        let Some(Status::Production { since, take_overs, .. }) = &self.catalog.status else {
            return self.folder.created_at;
        };
        let last = take_overs.iter().rfind(|time| at.is_none_or(|at| **time <= at));
        self.folder.created_at.max(*last.unwrap_or(since))
    }

    fn names(&self, folder: &String) -> bool {
        self.catalog.replaced().contains(folder)
    }

    /// Whether it has a common origin with the cluster that has this id and these ancestors.
    fn is_related(&self, cluster_id: &str, ancestors: &[String]) -> bool {
        let is_family = |id: &String| id == cluster_id || ancestors.contains(id);
        ancestors.contains(&self.folder.cluster_id) || self.catalog.ancestors.iter().any(is_family)
    }

    pub(super) fn listed(&self, all: &[Self]) -> ListedBackup {
        let folder = self.folder.name();
        let kind = if !self.is_copy_at(None) && all.iter().any(|other| other.replaces(self, None)) {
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
        let status = Status::Production { since: LogTime(5), replaced, take_overs: Vec::new() };
        all.push(history("c", Some(status)));
        assert_eq!(production(&all, None), Some(2));
        assert_eq!(production(&all, Some(LogTime(4))), None);
    }

    /// A cluster that has recorded these take-overs, and has named these clusters.
    fn taken_over(id: &str, times: &[u64], named: &[&str]) -> History {
        let take_overs: Vec<_> = times.iter().copied().map(LogTime).collect();
        let since = if id == "a" { LogTime(0) } else { take_overs[0] };
        let replaced = named.iter().map(|id| format!("{id}-1")).collect();
        history(id, Some(Status::Production { since, replaced, take_overs }))
    }

    #[test]
    fn each_time_belongs_to_the_cluster_that_last_took_over_before_it() {
        let all = [taken_over("a", &[20], &["b"]), taken_over("b", &[10, 30], &["a"])];
        for (at, expected) in [(Some(5), 0), (Some(15), 1), (Some(25), 0), (Some(35), 1), (None, 1)]
        {
            assert_eq!(production(&all, at.map(LogTime)), Some(expected), "{at:?}");
        }
    }

    #[test]
    fn a_take_over_that_is_recorded_late_does_not_replace_a_later_one() {
        let mut all = vec![taken_over("a", &[], &[]), taken_over("c", &[20], &["a"])];
        let own = ClusterRow {
            unknown_until: Some(LogTime(1)),
            took_over_at: Some(LogTime(10)),
            ..ClusterRow::new("b".into(), LogTime(1))
        };
        assert!(all[1].succeeds(&own, &["a".into()]));
        all.push(history("b", Some(take_over(&own, Some(Status::Copy), &all, LogTime(30)))));
        assert_eq!(production(&all, None), Some(1));
    }

    #[test]
    fn a_take_over_also_replaces_clusters_whose_folders_have_expired() {
        let own = ClusterRow::new("c".into(), LogTime(1));
        let record = take_over(&own, None, &[taken_over("b", &[10], &["a"])], LogTime(20));
        let successor = history("c", Some(record));
        for (id, expected) in [("a", true), ("b", true), ("x", false)] {
            let returned = ClusterRow::new(id.into(), LogTime(1));
            assert_eq!(successor.succeeds(&returned, &[]), expected, "{id}");
        }
    }
}
