//! Backups: a snapshot in a directory of its own, with what is needed to verify it.
//!
//! Promise: a backup gets its name only once all of it is on the disk, was opened there and read.
//! Invariant: a backup is never written to again; a restore only reads it.

use std::path::{Path, PathBuf};

use ledger::forms::Fault;
use ledger::forms::audit::CheckpointRow;
use ledger::forms::cluster::ClusterRow;
use ledger::query::{self, Read};
use minicbor::{Decode, Encode};
use types::Digest;
use types::codec::{decode, encode};

use crate::error::StoreError;
use crate::files;
use crate::keyring::MasterKey;

use super::StateStore;
use super::snapshot::{Held, Snapshot};

/// The snapshot in a backup's directory.
const STATE: &str = "state";
/// The manifest next to it.
const MANIFEST: &str = "backup";
/// The format of the manifest.
const FORMAT: u64 = 1;

/// The manifest of a backup.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct BackupManifest {
    #[n(0)]
    format: u64,
    /// The cluster whose state it is.
    #[n(1)]
    pub cluster_id: String,
    /// Index of the last entry that it contains.
    #[n(2)]
    pub index: u64,
    /// Over all rows, see [`StateStore::state_hash`].
    #[n(3)]
    pub state_hash: Digest,
    /// Leaves of the audit tree.
    #[n(4)]
    pub tree_size: u64,
    /// The root over them.
    #[n(5)]
    pub tree_root: Digest,
    /// The newest signed head of that tree, as text; `None` before the first.
    #[n(6)]
    pub head: Option<String>,
}

impl BackupManifest {
    /// The manifest of a state.
    fn of(state: &StateStore) -> Result<Self, StoreError> {
        let (index, state_hash) = state.state_hash()?;
        let told = state.with_view(|view, _| told(view))?;
        let (cluster, (tree_size, tree_root), head) =
            told.map_err(|fault| StoreError::damaged(fault.0))?;
        let cluster = cluster.ok_or_else(|| StoreError::damaged("a state without a cluster"))?;
        Ok(Self {
            format: FORMAT,
            index: index.unwrap_or(0),
            state_hash,
            tree_size,
            tree_root,
            head: head.map(|head| head.note(&cluster).to_string()),
            cluster_id: cluster.id,
        })
    }
}

/// A complete backup in its directory.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Backup {
    /// Where it is.
    pub dir: PathBuf,
    /// Its manifest.
    pub manifest: BackupManifest,
    snapshot: Snapshot,
}

impl Backup {
    /// Opens the backup in a directory and compares every file with its recorded digest.
    ///
    /// # Errors
    /// [`StoreError::NotWhole`] names the first difference.
    pub fn open(dir: &Path) -> Result<Self, StoreError> {
        let read = || -> Result<Self, StoreError> {
            let bytes = files::read_if_there(&dir.join(MANIFEST))?;
            let bytes = bytes.ok_or_else(|| StoreError::damaged("its manifest is missing"))?;
            let manifest: BackupManifest = decode(&bytes, "backup manifest")
                .map_err(|error| StoreError::damaged(error.to_string()))?;
            if manifest.format > FORMAT {
                return Err(StoreError::Newer(format!("the backup (format {})", manifest.format)));
            }
            let snapshot = Snapshot::open(&dir.join(STATE))?;
            snapshot.verify_files()?;
            Ok(Self { dir: dir.to_owned(), manifest, snapshot })
        };
        read().map_err(|error| not_whole(dir, error))
    }

    /// Creates its state in an empty data directory, and compares that with the manifest.
    ///
    /// # Errors
    /// [`StoreError::NotWhole`] if the state differs, [`StoreError::OtherDataKey`], or an error of
    /// the disk.
    pub fn unpack(&self, data_dir: &Path, master: &MasterKey) -> Result<StateStore, StoreError> {
        let state = unpacked(&self.snapshot, data_dir, master);
        let state = state.map_err(|error| not_whole(&self.dir, error))?;
        if BackupManifest::of(&state)? != self.manifest {
            let other = StoreError::damaged("its state differs from its manifest");
            return Err(not_whole(&self.dir, other));
        }
        Ok(state)
    }
}

impl StateStore {
    /// Writes a backup into a directory, under a name with the index of its last entry. It contains
    /// at least what was applied at the call.
    ///
    /// # Errors
    /// If nothing is applied yet, or the disk returns an error. Nothing has the name of a backup
    /// then.
    pub fn back_up(&self, to: &Path) -> Result<Backup, StoreError> {
        // An empty state has no snapshot, which is not damage.
        let was_empty = self.applied().is_none();
        // Newer snapshots may be published while this one is copied.
        let snapshot = self.held_checkpoint().inspect_err(|error| {
            if !was_empty {
                self.damage.note_error(error);
            }
        })?;
        let name = format!("backup-{:020}", snapshot.manifest.index);
        let dir = to.join(&name);
        if dir.is_dir() {
            return Backup::open(&dir);
        }
        // An incomplete one that a crash leaves has this name and can be deleted.
        let unfinished = to.join(format!("{name}.unfinished"));
        let made = written(&snapshot, &unfinished, &self.master).and_then(|made| {
            files::rename(&unfinished, &dir)?;
            Ok(made)
        });
        // The copy may also have been damaged by the disk that it was written to.
        if made.as_ref().is_err_and(StoreError::is_damage) {
            _ = self.verify_snapshot(&snapshot);
        }
        let (copy, manifest) = made.inspect_err(|_| _ = files::remove(&unfinished))?;
        let snapshot = Snapshot { dir: dir.join(STATE), ..copy };
        Ok(Backup { dir, manifest, snapshot })
    }

    /// Reads all of a snapshot of this state, and records any damage as the state's.
    ///
    /// # Errors
    /// As [`Held::verify_contents`], which ends early when the node stops.
    pub fn verify_snapshot(&self, snapshot: &Held) -> Result<(), StoreError> {
        snapshot.verify_contents(&self.is_closing).inspect_err(|error| {
            self.damage.note_error(error);
        })
    }
}

/// Copies a snapshot, and verifies the copy: what cannot be opened and read is not a backup.
fn written(
    snapshot: &Snapshot,
    dir: &Path,
    master: &MasterKey,
) -> Result<(Snapshot, BackupManifest), StoreError> {
    files::remove(dir)?;
    // It contains every payload, and is outside of the directory that protects those from others.
    files::create_private_dir(dir)?;
    let copy = snapshot.copy_to(dir.join(STATE))?;
    let scratch = dir.join("scratch");
    let manifest = BackupManifest::of(&unpacked(&copy, &scratch, master)?)?;
    files::remove(&scratch)?;
    files::write_atomic(&dir.join(MANIFEST), &encode(&manifest))?;
    Ok((copy, manifest))
}

/// What a backup records about the ledger in addition to its hash.
type LedgerSummary = (Option<ClusterRow>, (u64, Digest), Option<CheckpointRow>);

fn told(view: &dyn Read) -> Result<LedgerSummary, Fault> {
    Ok((query::cluster(view)?, query::tree(view)?, query::checkpoint(view)?))
}

/// The state of a snapshot in a directory of its own.
fn unpacked(
    snapshot: &Snapshot,
    data_dir: &Path,
    master: &MasterKey,
) -> Result<StateStore, StoreError> {
    let state = StateStore::open(data_dir, master)?;
    state.install(&snapshot.dir)?;
    Ok(state)
}

/// Damage of a backup is not damage of the node.
fn not_whole(dir: &Path, error: StoreError) -> StoreError {
    match error {
        StoreError::Damaged(what) => StoreError::NotWhole { dir: dir.to_owned(), what },
        other => other,
    }
}
