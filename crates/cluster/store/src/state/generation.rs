//! One generation of the state: a RocksDB directory that a snapshot install replaces completely.
//!
//! Invariant: the file `CURRENT` of the data directory names the live generation; a replaced
//! generation is kept for its last reader and deleted after it.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};

use failpoints::Bug;
use ledger::forms::rules::PolicySet;
use ledger::forms::table::{self, Meta, Table};
use minicbor::{Decode, Encode};
use parking_lot::Mutex;
use types::codec::{CodecError, decode, encode};
use types::levels::FEATURE_LEVEL;
use types::{Channel, Destination, Feature, NamespaceId};

use crate::engine::{self, DB, FlushOptions, ReadOptions, WriteBatch, family};
use crate::error::{Context as _, StoreError};
use crate::files;
use crate::keyring::{Keyring, MasterKey};

use super::AppliedMeta;
use super::Damage;
use super::SnapshotFile;
use super::buffer::Buffer;
use super::changes::Changes;
use super::hot::Hot;
use super::layout::{self, ROW_FAMILIES, family_of};
use super::rewrite::Rewrite;
use super::versions::Versions;

/// Where a submit looks for its windows and keys, its id and its reply.
const PROBED: [&str; 3] = ["rows", "intents", "replies"];
/// Column family of this node's own data, such as the applied entry and the membership.
pub(super) const META: &str = "meta";
const META_APPLIED: &[u8] = b"applied";
const META_MEMBERSHIP: &[u8] = b"membership";
const META_FORMAT: &[u8] = b"format";
const META_KEYS: &[u8] = b"keys";
/// The format of the tables and their rows. A database without one has format 1.
pub(super) const FORMAT: u64 = 9;
/// The same rows from [`types::Feature::StateGuard`] on. Builds that know only [`FORMAT`] do not
/// look at the level of a state, and would go on with it by their older rules.
const GUARDED_FORMAT: u64 = 10;
/// Rows in the forms of [`super::layout`], from [`types::Feature::Encryption`] on.
const ENCRYPTED_FORMAT: u64 = 11;

/// The number of a generation; its directory is `state/gen-<n>`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
#[cbor(transparent)]
pub(super) struct Number(#[n(0)] pub(super) u64);

impl fmt::Display for Number {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "gen-{}", self.0)
    }
}

impl Number {
    pub(super) fn parse(name: &str) -> Option<Self> {
        Some(Self(name.trim_end().strip_prefix("gen-")?.parse().ok()?))
    }

    pub(super) fn dir(self, data_dir: &Path) -> PathBuf {
        data_dir.join("state").join(self.to_string())
    }
}

/// The live generation, as named by the file `CURRENT`.
pub(super) fn current(data_dir: &Path) -> Result<Option<Number>, StoreError> {
    let path = data_dir.join("CURRENT");
    let Some(bytes) = files::read_if_there(&path)? else { return Ok(None) };
    let number = std::str::from_utf8(&bytes).ok().and_then(Number::parse);
    number.map(Some).ok_or_else(|| StoreError::damaged(format!("{}", path.display())))
}

/// Makes a generation the live one, atomically.
pub(super) fn switch(data_dir: &Path, number: Number) -> Result<(), StoreError> {
    files::write_atomic(&data_dir.join("CURRENT"), format!("{number}\n").as_bytes())
}

/// The applied entry as it is stored.
#[derive(Encode, Decode)]
struct StoredApplied {
    #[n(0)]
    index: u64,
    #[cbor(n(1), with = "minicbor::bytes")]
    applied: Vec<u8>,
}

/// An open generation.
pub(super) struct Generation {
    db: Option<DB>,
    pub(super) number: Number,
    pub(super) keys: Keyring,
    /// The options of reads without a snapshot.
    pub(super) current: ReadOptions,
    /// Set before the first encrypted row is written, and never cleared.
    is_encrypted: AtomicBool,
    /// Cleared after the last row of an encrypted table has lost its plain form, and never set.
    has_plain_rows: AtomicBool,
    pub(super) buffer: Buffer,
    pub(super) hot: Hot,
    pub(super) policies: Versions<PolicySet>,
    pub(super) destinations: Versions<Vec<Destination>>,
    pub(super) channels: Versions<Vec<Channel>>,
    /// Digests of table files: a table never changes under its name.
    pub(super) digests: Mutex<BTreeMap<String, SnapshotFile>>,
    pub(super) damage: Damage,
    dir: PathBuf,
    replaced: AtomicBool,
}

impl Generation {
    pub(super) fn open(
        data_dir: &Path,
        number: Number,
        master: &MasterKey,
        damage: Damage,
    ) -> Result<Self, StoreError> {
        let dir = number.dir(data_dir);
        check_families(&dir)?;
        let db = engine::open_state(&dir, &families(), &PROBED)?;
        files::sync(&dir)?;
        let is_encrypted = own_value(&db, META_FORMAT)? == Some(ENCRYPTED_FORMAT);
        let keys = db.get_cf(family(&db, META), META_KEYS).context("read the storage keys")?;
        let has_plain_rows = Rewrite::stored(&db)?.is_some_and(|rewrite| rewrite.has_plain_rows);
        Ok(Self {
            db: Some(db),
            number,
            keys: Keyring::load(master, keys.as_deref())?,
            current: ReadOptions::default(),
            is_encrypted: AtomicBool::new(is_encrypted),
            has_plain_rows: AtomicBool::new(has_plain_rows || !is_encrypted),
            buffer: Buffer::default(),
            hot: Hot::default(),
            policies: Versions::default(),
            destinations: Versions::default(),
            channels: Versions::default(),
            digests: Mutex::default(),
            damage,
            dir,
            replaced: AtomicBool::new(false),
        })
    }

    pub(super) fn db(&self) -> &DB {
        self.db.as_ref().expect("the database is closed only by drop")
    }

    /// Whether rows are written in the forms of [`super::layout`].
    pub(super) fn is_encrypted(&self) -> bool {
        self.is_encrypted.load(Ordering::SeqCst)
    }

    /// Whether rows of encrypted tables may still be plain.
    pub(super) fn has_plain_rows(&self) -> bool {
        self.has_plain_rows.load(Ordering::SeqCst)
    }

    /// Reads need not look for plain rows in encrypted tables any more.
    pub(super) fn forget_plain_rows(&self) {
        self.has_plain_rows.store(false, Ordering::SeqCst);
    }

    /// Adds the format that a new feature level needs, after [`add_applied`]. Returns whether
    /// encryption begins with this write.
    pub(super) fn add_format_of(&self, changes: &mut Changes<'_>, level: &[u8]) -> bool {
        let format = match decode::<u32>(level, "feature level") {
            Ok(level) if Feature::Encryption.is_on_at(level) => ENCRYPTED_FORMAT,
            Ok(level) if Feature::StateGuard.is_on_at(level) => GUARDED_FORMAT,
            _ => return false,
        };
        changes.add_meta(META_FORMAT, Some(encode(&format)));
        format == ENCRYPTED_FORMAT && !self.is_encrypted.swap(true, Ordering::SeqCst)
    }

    /// Stores changes atomically, with any key that is new. Returns about how many bytes they are.
    pub(super) fn store(&self, mut changes: Changes<'_>) -> Result<u64, StoreError> {
        if let Some(keys) = self.keys.take_changed() {
            changes.add_meta(META_KEYS, Some(keys));
        }
        engine::write(self.db(), || changes.batch(self.db()), false).context("write the state")?;
        Ok(changes.bytes() as u64)
    }

    /// Deletes the rows of a table, of the first namespace. For a planted bug in the simulation.
    pub(super) fn lose(&self, table: Table) -> Result<(), StoreError> {
        let from = table::prefix(NamespaceId::DEFAULT, table);
        let mut batch = WriteBatch::default();
        let rows = family(self.db(), ROW_FAMILIES[family_of(&from)]);
        for from in [layout::within(layout::SINGLES, &from), from] {
            batch.delete_range_cf(rows, from.as_slice(), table::end_of(&from).as_slice());
        }
        self.db().write(batch).context("lose rows")
    }

    pub(super) fn applied(&self) -> Result<Option<AppliedMeta>, StoreError> {
        applied(self.db(), &ReadOptions::default())
    }

    /// The directory is deleted when the last reader is done.
    pub(super) fn mark_replaced(&self) {
        self.replaced.store(true, Ordering::SeqCst);
    }
}

impl Drop for Generation {
    fn drop(&mut self) {
        drop(self.db.take());
        if self.replaced.load(Ordering::SeqCst) {
            // What cannot be deleted is removed at the next start.
            _ = files::remove(&self.dir);
        }
    }
}

/// Adds the applied entry, the membership if it is new, and the first time the format.
pub(super) fn add_applied(changes: &mut Changes<'_>, new: &AppliedMeta, old: Option<&AppliedMeta>) {
    let stored = StoredApplied { index: new.index, applied: new.applied.clone() };
    changes.add_meta(META_APPLIED, Some(encode(&stored)));
    if old.is_none() {
        changes.add_meta(META_FORMAT, Some(encode(&FORMAT)));
    }
    let is_new = old.is_none_or(|old| old.membership != new.membership);
    if is_new && !Bug::SnapshotWithoutMembership.is_planted() {
        changes.add_meta(META_MEMBERSHIP, Some(new.membership.clone()));
    }
}

/// Reads and decodes one of this node's own values.
pub(super) fn own_value<T: for<'b> Decode<'b, ()>>(
    db: &DB,
    key: &[u8],
) -> Result<Option<T>, StoreError> {
    let bytes = db.get_cf(family(db, META), key).context("read the node's own data")?;
    Ok(bytes.map(|bytes| decode(&bytes, "node's own data")).transpose()?)
}

pub(super) fn applied(db: &DB, options: &ReadOptions) -> Result<Option<AppliedMeta>, StoreError> {
    let meta = family(db, META);
    let read = |key| db.get_cf_opt(meta, key, options).context("read the applied entry");
    let Some(bytes) = read(META_APPLIED)? else { return Ok(None) };
    let damaged = |error: CodecError| StoreError::damaged(error.to_string());
    let format = read(META_FORMAT)?.map(|bytes| decode(&bytes, "format").map_err(damaged));
    match format.transpose()? {
        Some(FORMAT | GUARDED_FORMAT | ENCRYPTED_FORMAT) => {}
        None | Some(0..FORMAT) => return Err(StoreError::Format { known: FORMAT }),
        Some(newer) => return Err(StoreError::Newer(format!("the state (format {newer})"))),
    }
    let key = table::meta(Meta::FeatureLevel);
    let level = db.get_cf_opt(family(db, ROW_FAMILIES[family_of(&key)]), &key, options);
    if let Some(level) = level.context("read the feature level")? {
        let level = decode(&level, "feature level").map_err(damaged)?;
        if level > FEATURE_LEVEL {
            return Err(StoreError::Level { found: level, known: FEATURE_LEVEL });
        }
    }
    let stored: StoredApplied = decode(&bytes, "applied entry").map_err(damaged)?;
    let membership = read(META_MEMBERSHIP)?.unwrap_or_default();
    Ok(Some(AppliedMeta { index: stored.index, applied: stored.applied, membership }))
}

/// Index of the applied entry alone, for views.
pub(super) fn applied_index(db: &DB, options: &ReadOptions) -> Result<Option<u64>, StoreError> {
    let bytes = db
        .get_pinned_cf_opt(family(db, META), META_APPLIED, options)
        .context("read the applied entry")?;
    let Some(bytes) = bytes else { return Ok(None) };
    let stored: StoredApplied =
        decode(&bytes, "applied entry").map_err(|error| StoreError::damaged(error.to_string()))?;
    Ok(Some(stored.index))
}

/// Reads the applied entry from a snapshot's own files, so that it cannot disagree with them. The
/// database's diagnostic files go to `scratch`.
pub(super) fn applied_of_image(
    image: &Path,
    scratch: &Path,
) -> Result<Option<AppliedMeta>, StoreError> {
    let db = engine::open_image(image, &families(), scratch)?;
    applied(&db, &ReadOptions::default())
}

/// Every column family of a generation except for the one that RocksDB always has.
pub(super) fn family_names() -> impl Iterator<Item = &'static str> {
    ROW_FAMILIES.into_iter().chain([META])
}

/// Another format may have other families. Opening it would create the missing ones, and leave a
/// database that no build reads.
fn check_families(dir: &Path) -> Result<(), StoreError> {
    if !dir.join("CURRENT").exists() {
        return Ok(());
    }
    let found = engine::families_of(dir)?;
    let known = family_names().chain(["default"]);
    let (found, known): (BTreeSet<&str>, BTreeSet<&str>) =
        (found.iter().map(String::as_str).collect(), known.collect());
    if found != known && found.is_superset(&known) {
        return Err(StoreError::Newer("the state".into()));
    }
    if found == known { Ok(()) } else { Err(StoreError::Format { known: FORMAT }) }
}

fn families() -> Vec<&'static str> {
    family_names().collect()
}

/// Makes everything written so far durable, in all families at once.
pub(super) fn flush(db: &DB) -> Result<(), StoreError> {
    let mut wait = FlushOptions::default();
    wait.set_wait(true);
    let families: Vec<_> = family_names().map(|name| family(db, name)).collect();
    db.flush_cfs_opt(&families, &wait).context("flush the state")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn generations_have_one_name() {
        assert_eq!(Number::parse(&Number(12).to_string()), Some(Number(12)));
        assert_eq!(Number::parse("gen-3\n"), Some(Number(3)));
        for bad in ["", "gen-", "gen-x", "3", "gen-1.tmp"] {
            assert_eq!(Number::parse(bad), None, "{bad}");
        }
    }
}
