//! Appends the leader's applied entries to the segments in the bucket.
//!
//! Invariant: a segment continues the one before it only if that one ends in this node's own log.
//! If a number is taken, the object that has it counts, whoever wrote it.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use failpoints::Bug;
use ledger::forms::Fault;
use ledger::query::{self, ClusterMode, Read};
use parking_lot::Mutex;
use store::log::LogStore;
use types::{Digest, LogTime};

use crate::backup::error::BackupError;
use crate::backup::folder::{Folder, LOG, OBJECT_BYTES, SKIPPED_SEGMENTS_MAX, blocking};
use crate::backup::histories;
use crate::backup::segment::{Base, Catalog, Segment, Status};
use crate::backup::settings::BackupSettings;
use crate::raft::codec;
use crate::raft::types::Payload;
use crate::shared::Core;

/// An idle cluster writes an empty segment this often, which shows that it and the bucket work.
pub(super) const HEARTBEAT_MS: u64 = 60_000;

/// The backup as one leader sees it during one term.
pub(super) struct Chain {
    pub(super) core: Arc<Core>,
    pub(super) settings: BackupSettings,
    pub(super) folder: Folder,
    pub(super) ancestors: Vec<String>,
    /// The catalog after the last successful round.
    pub(super) confirmed: Mutex<Option<Catalog>>,
    pub(super) wanted: Mutex<Wanted>,
}

/// What maintenance asks of the next segments.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Wanted {
    /// An uploaded base to add.
    pub(super) base: Option<Base>,
    /// Bases that began before this segment have expired.
    pub(super) keep_from: u64,
    /// The base that began at this segment, or a segment after it, is damaged.
    pub(super) damaged: Option<u64>,
}

/// Where the next segment goes.
pub(super) struct End {
    /// The highest number that is taken.
    number: u64,
    /// The newest catalog that can be read. Its number is lower if the last segment is damaged.
    catalog: Option<Catalog>,
    /// The highest number whose head this node has written.
    head: u64,
}

impl Chain {
    /// `None` until the ledger has a cluster.
    pub(super) fn new(core: &Arc<Core>, settings: &BackupSettings) -> Option<Self> {
        let read = |view: &dyn Read, _| -> Result<_, Fault> {
            Ok((query::cluster(view)?, query::ancestors(view)?))
        };
        let (cluster, ancestors) = core.state.with_view(read).ok()?.ok()?;
        let folder = Folder::new(settings.bucket.clone(), core.config.master_key(), &cluster?);
        Some(Self {
            core: core.clone(),
            settings: settings.clone(),
            folder,
            ancestors,
            confirmed: Mutex::default(),
            wanted: Mutex::default(),
        })
    }

    /// The base from which the newest state can be restored, as far as this node knows.
    pub(super) fn usable_base(&self, catalog: &Catalog) -> Option<Base> {
        catalog.current_base().filter(|base| Some(base.segment) != self.wanted.lock().damaged)
    }

    /// If the end that this finds is too early, the next upload finds its number taken.
    pub(super) async fn find_end(&self) -> Result<End, BackupError> {
        let (number, catalog) = self.folder.last_segment(SKIPPED_SEGMENTS_MAX).await?;
        Ok(End { number, catalog, head: 0 })
    }

    /// Uploads all entries that are applied now. After an error, `end` is still valid.
    pub(super) async fn catch_up(&self, end: &mut End) -> Result<(), BackupError> {
        let core = &self.core;
        let (began, has_majority) = (core.now(), core.hears_majority());
        let target = self.applied();
        while let Some(segment) = self.next_segment(end).await? {
            let catalog = segment.catalog.clone();
            let (number, last_index) = (catalog.number, catalog.last_index);
            let is_created = self.folder.create_segment(segment).await?;
            if !is_created && !Bug::UploadAssumedStored.is_planted() {
                self.adopt(end, number).await?;
                continue;
            }
            (end.number, end.catalog) = (number, Some(catalog));
            core.backup.advance(last_index, None);
            if last_index >= target {
                break;
            }
        }
        if end.head < end.number {
            self.folder.create_head(end.number).await?;
            end.head = end.number;
        }
        if let Some(catalog) = &end.catalog {
            // Without a majority, another leader may have answered requests that this node lacks.
            let is_complete = has_majority && self.usable_base(catalog).is_some();
            core.backup.advance(catalog.last_index, is_complete.then_some(began));
            let oldest = catalog.bases.iter().map(|base| base.index).min();
            core.backup.oldest_base.store(oldest.unwrap_or(0), Ordering::Relaxed);
            *self.confirmed.lock() = Some(catalog.clone());
        }
        Ok(())
    }

    pub(super) fn applied(&self) -> u64 {
        self.core.listeners.progress.borrow().index.0
    }

    /// Continues after a segment of another leader, or of an upload whose answer was lost.
    async fn adopt(&self, end: &mut End, number: u64) -> Result<(), BackupError> {
        match self.folder.segment(number).await {
            Ok(segment) => end.catalog = Some(segment.catalog),
            Err(error @ BackupError::Changed(_)) => tracing::warn!(%error, "the backup is damaged"),
            Err(error) => return Err(error),
        }
        end.number = number;
        Ok(())
    }

    /// `None` if there is nothing to write.
    async fn next_segment(&self, end: &End) -> Result<Option<Segment>, BackupError> {
        let previous = end.catalog.clone().unwrap_or_default();
        let is_intact = end.catalog.is_some() && previous.number == end.number;
        let (log, applied) = (self.core.log.clone(), self.applied());
        // It is read after `applied`, so that no segment has the take-over but lacks its record.
        let status = self.status(previous.status.clone()).await?;
        let next = Catalog {
            number: end.number + 1,
            status,
            time: self.core.now(),
            ancestors: self.ancestors.clone(),
            retention_seconds: Some(self.settings.retention.as_secs()),
            ..previous.clone()
        };
        let name = self.folder.object(LOG, end.number);
        let mut segment = blocking(move || {
            if !is_intact || log.purged() > Some(next.last_index) {
                return after_gap(&log, next, applied);
            }
            if !ends_in(&log, &next)? {
                return Err(BackupError::Diverged(name));
            }
            continued(&log, next, applied)
        })
        .await?;
        let (catalog, wanted) = (&mut segment.catalog, *self.wanted.lock());
        // Only entries in the bucket prove that the base belongs to the same history.
        if let Some(base) = wanted.base
            && catalog.accepts(base.segment)
            && base.index <= catalog.last_index
        {
            catalog.bases.push(base);
        }
        catalog.bases.retain(|base| base.segment >= wanted.keep_from);
        let is_needed = !segment.entries.is_empty()
            || catalog.unbroken_since != previous.unbroken_since
            || catalog.bases != previous.bases
            || catalog.status != previous.status
            || catalog.time.since_ms(previous.time) >= HEARTBEAT_MS;
        Ok(is_needed.then_some(segment))
    }

    async fn status(&self, previous: Option<Status>) -> Result<Option<Status>, BackupError> {
        let read = |view: &dyn Read, _| -> Result<_, Fault> {
            Ok((query::cluster_mode(view)?, query::cluster(view)?, query::last_restore(view)?))
        };
        let (mode, cluster, restore) =
            self.core.state.with_view(read)?.map_err(BackupError::other)?;
        let was_in_production =
            matches!(mode, Some(ClusterMode::Production | ClusterMode::Replaced));
        let cluster = cluster.filter(|_| was_in_production);
        let took_over_at = cluster.as_ref().and_then(|row| row.took_over_at);
        if let Some(Status::Production { take_overs, .. }) = &previous
            && take_overs.last() >= took_over_at.as_ref()
        {
            return Ok(previous);
        }
        let Some(cluster) = cluster else { return Ok(Some(Status::Copy)) };
        if took_over_at.is_none() && cluster.unknown_until.is_none() {
            let (replaced, take_overs) = (Vec::new(), Vec::new());
            return Ok(Some(Status::Production { since: LogTime(0), replaced, take_overs }));
        }
        if took_over_at.is_none() && restore.is_none() && previous.is_none() {
            // In `ed34ae8`, rehearsals ended their freezes too.
            return Ok(None);
        }
        let others = histories::relatives(&self.folder, &self.ancestors).await?;
        Ok(Some(histories::take_over(&cluster, previous, &others, self.core.now())))
    }
}

/// Whether the last entry of the backup is the log's own, as far as the log can tell.
fn ends_in(log: &LogStore, catalog: &Catalog) -> Result<bool, BackupError> {
    Ok(match fingerprint_at(log, catalog.last_index)? {
        Some(own) => catalog.last_entry.is_none_or(|stored| stored == own),
        None => log.purged() >= Some(catalog.last_index),
    })
}

fn continued(log: &LogStore, mut catalog: Catalog, applied: u64) -> Result<Segment, BackupError> {
    let first = catalog.last_index + 1;
    let entries = log.read(first..applied + 1, OBJECT_BYTES)?;
    // The log may have been purged a moment ago.
    if first <= applied && entries.first().map(|(index, _)| *index) != Some(first) {
        return after_gap(log, catalog, applied);
    }
    if let Some((index, entry)) = entries.last() {
        (catalog.last_index, catalog.last_entry) = (*index, Some(fingerprint(*index, entry)?));
    }
    let entries = entries.into_iter().map(|(_, entry)| Vec::<u8>::from(entry).into()).collect();
    Ok(Segment { catalog, entries })
}

/// Starts again at the applied entry. Earlier ones are of no use, because a new base must follow.
fn after_gap(log: &LogStore, mut catalog: Catalog, applied: u64) -> Result<Segment, BackupError> {
    catalog.unbroken_since = catalog.number;
    (catalog.last_index, catalog.last_entry) = (applied, fingerprint_at(log, applied)?);
    Ok(Segment { catalog, entries: Vec::new() })
}

fn fingerprint_at(log: &LogStore, index: u64) -> Result<Option<Digest>, BackupError> {
    let entries = log.read(index..index + 1, 0)?;
    entries.first().map(|(_, entry)| fingerprint(index, entry)).transpose()
}

/// Leaves out memberships, which two releases may encode differently.
fn fingerprint(index: u64, stored: &Bytes) -> Result<Digest, BackupError> {
    let entry = codec::decode_entry(index, stored).map_err(BackupError::other)?;
    let batch: &[u8] = match &entry.payload {
        Payload::Normal(batch) => &batch.0,
        Payload::Blank | Payload::Membership(_) => &[],
    };
    Ok(Digest::of_parts(&[codec::encode_log_id(&entry.log_id).as_slice(), batch]))
}
