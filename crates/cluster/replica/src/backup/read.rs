//! Builds a state from the backup in a bucket, for a restore or a check.
//!
//! Promise: the bucket is only read, and damage never silently gives an older state.

use std::path::Path;
use std::sync::Arc;

use bucket::Bucket;
use bytes::Bytes;
use cluster_keys::seal::DataKey;
use futures::TryStreamExt as _;
use ledger::query;
use store::MasterKey;
use store::state::StateStore;
use types::{Digest, LogIndex, LogTime};

use crate::backup::base;
use crate::backup::error::{BackupError, ListedBackup};
use crate::backup::folder::{Folder, LOG};
use crate::backup::histories::{self, History};
use crate::backup::segment::{Base, Catalog, Segment};
use crate::config::master_key;
use crate::raft::apply::{self, Applied, Chunk};
use crate::raft::codec;
use crate::raft::types::Payload;

/// Which backup to read.
pub struct BucketSource<'a> {
    /// Where it is.
    pub bucket: Arc<dyn Bucket>,
    /// The beginning of its folder's name, if the bucket has several.
    pub cluster: Option<String>,
    /// The time of the wanted state. The default is the newest state.
    pub at: Option<LogTime>,
    /// Is told how far the work has come.
    pub report: &'a dyn Fn(ReadProgress<'_>),
}

/// How far the reading of a backup has come.
#[derive(Debug, Clone, Copy)]
pub enum ReadProgress<'a> {
    /// One more object or base backup is done.
    Step {
        /// The current stage, in words.
        stage: &'static str,
        /// The finished steps of that stage.
        done: u64,
        /// All its steps.
        total: u64,
    },
    /// The backup to read has been found.
    Chosen {
        /// That backup.
        chosen: &'a ListedBackup,
        /// The others that could have been meant.
        passed_over: &'a [ListedBackup],
    },
    /// A base backup is damaged, so an older one is used with more of the log.
    SkippedBase(&'a BackupError),
}

/// A backup whose objects are all intact.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CheckedBackup {
    /// Its folder in the bucket.
    pub folder: String,
    /// The time of its oldest base backup.
    pub oldest: LogTime,
    /// The last entry of that base backup.
    pub oldest_index: LogIndex,
    /// From this time on, the log has no gap.
    pub unbroken_since: LogTime,
    /// The time of its last upload.
    pub newest: LogTime,
    /// The number of its base backups.
    pub bases: usize,
    /// The last entry of the state that it gives.
    pub last_index: LogIndex,
    /// The hash of that state.
    pub state_hash: Digest,
    /// The number of leaves in that state's audit tree.
    pub tree_size: u64,
    /// The root over them.
    pub tree_root: Digest,
}

/// Reads every object of a backup, and builds its state in the empty directory `scratch`.
///
/// # Errors
/// [`BackupError`] names the first object that is missing or changed.
pub async fn check_backup(
    source: &BucketSource<'_>,
    data_key: &DataKey,
    scratch: &Path,
) -> Result<CheckedBackup, BackupError> {
    let key = master_key(data_key);
    let mut backup = source.select(&key).await?;
    while let Err(error) = source.verify(&backup).await {
        // The running cluster may have expired its oldest base meanwhile.
        let newer = source.select(&key).await?;
        if newer.catalog.bases.first() == backup.catalog.bases.first() {
            return Err(error);
        }
        backup = newer;
    }
    let state = source.build(&backup, scratch).await?;
    state.flush()?;
    let (index, state_hash) = state.state_hash()?;
    let tree = state.with_view(|view, _| query::tree(view))?;
    let (tree_size, tree_root) = tree.map_err(BackupError::other)?;
    let Catalog { bases, time, unbroken_since, .. } = backup.catalog;
    let unbroken = bases.iter().find(|base| base.segment >= unbroken_since);
    Ok(CheckedBackup {
        folder: backup.folder.name(),
        oldest: bases.first().map_or(time, |base| base.time),
        oldest_index: LogIndex(bases.first().map_or(0, |base| base.index)),
        unbroken_since: unbroken.map_or(time, |base| base.time),
        newest: time,
        bases: bases.len(),
        last_index: LogIndex(index.unwrap_or(0)),
        state_hash,
        tree_size,
        tree_root,
    })
}

impl BucketSource<'_> {
    /// Builds the wanted state in an empty directory, and also returns the time of the last upload.
    pub(crate) async fn state(
        &self,
        dir: &Path,
        key: &MasterKey,
    ) -> Result<(StateStore, LogTime), BackupError> {
        let backup = self.select(key).await?;
        Ok((self.build(&backup, dir).await?, backup.catalog.time))
    }

    async fn select(&self, key: &MasterKey) -> Result<History, BackupError> {
        let mut all: Vec<History> = Vec::new();
        let mut others = Vec::new();
        for folder in Folder::all(&self.bucket, key).await? {
            let is_named = self.cluster.as_ref().is_none_or(|name| folder.name().starts_with(name));
            let is_too_new = !all.is_empty() && self.at.is_some_and(|at| at < folder.created_at);
            if !is_named || is_too_new {
                others.push(folder);
            } else {
                all.extend(History::read(folder).await?);
            }
        }
        let listed = |all: &[History]| all.iter().map(|one| one.listed(all)).collect::<Vec<_>>();
        if all.is_empty() {
            for folder in others {
                all.extend(History::read(folder).await?);
            }
            if all.is_empty() {
                return Err(BackupError::NotFound);
            }
            return Err(BackupError::UnknownCluster(listed(&all)));
        }
        let mut passed_over = listed(&all);
        let is_usable = |place: &usize| all.len() == 1 || !all[*place].catalog.bases.is_empty();
        let Some(place) = histories::production(&all, self.at).filter(is_usable) else {
            return Err(BackupError::SeveralClusters(passed_over));
        };
        let (found, chosen) = (all.remove(place), passed_over.remove(place));
        (self.report)(ReadProgress::Chosen { chosen: &chosen, passed_over: &passed_over });
        if found.catalog.bases.is_empty() {
            // Damage or a wrong key is the better explanation.
            found.folder.segment(found.last).await?;
            return Err(BackupError::NotFound);
        }
        Ok(found)
    }

    async fn verify(&self, backup: &History) -> Result<(), BackupError> {
        // With an outdated key, the catalog is an old one, whose bases may have expired.
        backup.folder.segment(backup.last).await?;
        let bases = &backup.catalog.bases;
        for (place, base) in bases.iter().enumerate() {
            let last = bases.get(place + 1).map_or(backup.last, |next| next.segment);
            backup.folder.verify(*base, last).await?;
            self.step("checking base backups and their logs", place as u64 + 1, bases.len() as u64);
        }
        Ok(())
    }

    async fn build(&self, backup: &History, dir: &Path) -> Result<StateStore, BackupError> {
        let state = StateStore::open(dir, &backup.folder.key)?;
        let base = self.install_base(backup, &state).await?;
        let applied = Applied::of(&state).map_err(BackupError::other)?;
        let mut replay = Replay { state: &state, applied, until: self.at };
        let replayed = self.replay(backup, base, &mut replay).await;
        let reached = replay.applied.time.max(base.time);
        match replayed {
            Err(error) if !error.is_damage() => Err(error),
            Err(error) if self.at.is_none_or(|at| at > reached) => {
                Err(BackupError::EndsEarly { at: reached, cause: Box::new(error) })
            }
            _ => Ok(state),
        }
    }

    /// Installs the newest intact base from before the wanted time.
    async fn install_base(
        &self,
        backup: &History,
        state: &StateStore,
    ) -> Result<Base, BackupError> {
        let mut bases = backup.catalog.bases.clone();
        let oldest = bases.first().ok_or(BackupError::NotFound)?.time;
        bases.retain(|base| self.at.is_none_or(|at| base.time <= at));
        while let Some(base) = bases.pop() {
            let report = |done| self.step("downloading the base backup", done, base.parts);
            match base::download(&backup.folder, base, state, report).await {
                Err(error) if error.is_damage() && !bases.is_empty() => {
                    (self.report)(ReadProgress::SkippedBase(&error));
                }
                result => return result.map(|()| base),
            }
        }
        Err(BackupError::BeginsLater(oldest))
    }

    async fn replay(
        &self,
        backup: &History,
        base: Base,
        replay: &mut Replay<'_>,
    ) -> Result<(), BackupError> {
        let mut segments = backup.folder.segments(base.segment + 1..backup.last + 1);
        while let Some(segment) = segments.try_next().await? {
            let number = segment.catalog.number;
            if segment.catalog.unbroken_since > base.segment {
                return Err(BackupError::Gap(backup.folder.object(LOG, number)));
            }
            if segment.first_index() > replay.applied.index().0 + 1 {
                return Err(BackupError::Unconnected(backup.folder.object(LOG, number)));
            }
            if !replay.apply(segment)? {
                break;
            }
            self.step("replaying the log", number - base.segment, backup.last - base.segment);
        }
        Ok(())
    }

    fn step(&self, stage: &'static str, done: u64, total: u64) {
        (self.report)(ReadProgress::Step { stage, done, total });
    }
}

struct Replay<'a> {
    state: &'a StateStore,
    applied: Applied,
    until: Option<LogTime>,
}

impl Replay<'_> {
    /// Applies the entries that the state lacks. Returns false at one after the wanted time.
    fn apply(&mut self, segment: Segment) -> Result<bool, BackupError> {
        let mut chunk = Chunk::default();
        for (index, stored) in (segment.first_index()..).zip(segment.entries) {
            if index <= self.applied.index().0 {
                continue;
            }
            let stored = Bytes::from(Vec::<u8>::from(stored));
            let entry = codec::decode_entry(index, &stored).map_err(BackupError::other)?;
            if let (Some(until), Payload::Normal(batch)) = (self.until, &entry.payload)
                && ledger::forms::batch_time(&batch.0) > Some(until)
            {
                return self.write(chunk).map(|()| false);
            }
            if chunk.push(entry, false) {
                self.write(std::mem::take(&mut chunk))?;
            }
        }
        self.write(chunk).map(|()| true)
    }

    fn write(&mut self, chunk: Chunk) -> Result<(), BackupError> {
        if !chunk.is_empty() {
            apply::apply(self.state, &mut self.applied, chunk).map_err(BackupError::other)?;
        }
        if self.state.needs_flush() {
            self.state.flush()?;
        }
        Ok(())
    }
}
