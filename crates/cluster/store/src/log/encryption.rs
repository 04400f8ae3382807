//! Encryption of the log, and the removal of purged entries and older keys from its files.
//!
//! Invariant: a key is written in the same batch as the first entry that needs it, and is dropped
//! only when every entry that it can have encrypted is purged.

use failpoints::crash_point;

use crate::engine::{self, FlushOptions, LOG_FAMILIES, WriteBatch, family};
use crate::error::{Context as _, StoreError};
use crate::keyring::KeyNumber;

use super::{LOG, LogStore, META};

/// Key in `meta` of the storage keys.
pub(super) const META_KEYS: u8 = 0xf4;

/// The point at which the log switched to a new key.
#[derive(Debug, Clone, Copy)]
pub struct KeyChange {
    key: KeyNumber,
    /// Only entries before this index can have an older key, or none.
    pub next_index: u64,
}

impl LogStore {
    /// Whether new entries are encrypted.
    #[must_use]
    pub fn is_encrypted(&self) -> bool {
        self.window.read().is_encrypted
    }

    /// Encrypts all entries from now on. Older builds cannot open the log after the first of them.
    pub fn begin_encryption(&self) {
        self.window.write().is_encrypted = true;
    }

    /// Switches to a new key, if the log is encrypted.
    #[must_use]
    pub fn change_key(&self) -> Option<KeyChange> {
        let window = self.window.write();
        window.is_encrypted.then(|| KeyChange { key: self.keys.renew(), next_index: window.next })
    }

    /// Whether an entry from before a change of the key is still in the log.
    #[must_use]
    pub fn has_entries_before(&self, change: KeyChange) -> bool {
        let window = self.window.read();
        window.first < change.next_index.min(window.next)
    }

    /// Removes purged and truncated entries from all files, and the keys from before `change` if no
    /// entry needs them.
    ///
    /// # Errors
    /// If the disk refuses. It can be tried again, unless the store is poisoned.
    pub fn erase_purged(&self, change: Option<KeyChange>) -> Result<(), StoreError> {
        self.queue.healthy()?;
        if let Some(change) = change.filter(|change| !self.has_entries_before(*change)) {
            self.keys.retire_before(change.key);
        }
        {
            let window = self.window.write();
            let end = window.purged.map_or(0, |purged| purged + 1);
            let (log, from, to) = (family(&self.db, LOG), 0_u64.to_be_bytes(), end.to_be_bytes());
            self.write_with_keys(|batch| batch.delete_range_cf(log, from, to))?;
        }
        self.flush()?;
        engine::rewrite_tables(&self.db, &LOG_FAMILIES, || true)?;
        crash_point("erasure.log");
        #[cfg(not(feature = "simulated"))]
        super::spares::replace_all(self)?;
        Ok(())
    }

    /// Ends the current WAL file, if anything was written to it.
    pub(super) fn flush(&self) -> Result<(), StoreError> {
        let mut wait = FlushOptions::default();
        wait.set_wait(true);
        let families = LOG_FAMILIES.map(|name| family(&self.db, name));
        self.db.flush_cfs_opt(&families, &wait).context("flush the log")
    }

    /// Writes a batch, with the keys if they have changed. The caller holds the window's lock.
    pub(super) fn write_with_keys(&self, fill: impl Fn(&mut WriteBatch)) -> Result<(), StoreError> {
        let (keys, meta) = (self.keys.take_changed(), family(&self.db, META));
        self.write(|batch| {
            if let Some(keys) = &keys {
                batch.put_cf(meta, [META_KEYS], keys);
            }
            fill(batch);
        })
    }
}
