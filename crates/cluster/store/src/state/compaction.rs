//! Frees the space of archived rows, whose old table files the database would rarely compact.

use std::sync::atomic::Ordering;

use types::codec::encode;

use crate::error::StoreError;
use crate::{disk, engine};

use super::StateStore;
use super::changes::Changes;
use super::generation::{self, Generation};

const META_COMPACTED: &[u8] = b"compacted";

impl StateStore {
    /// The number of archived intents at the last compaction. It travels with snapshots.
    ///
    /// # Errors
    /// If the state cannot be read.
    pub fn archived_at_compaction(&self) -> Result<u64, StoreError> {
        Ok(generation::own_value(self.generation().db(), META_COMPACTED)?.unwrap_or(0))
    }

    /// Rewrites every table file, and replaces the snapshots, which keep the old files.
    ///
    /// # Errors
    /// If the disk's reserve would not stay free, or a file was not rewritten.
    pub fn compact(&self, archived: u64, reserve_bytes: u64) -> Result<(), StoreError> {
        let generation = self.generation();
        self.rewrite_tables(&generation, reserve_bytes)?;
        let mut changes = Changes::default();
        changes.add_meta(META_COMPACTED, Some(encode(&archived)));
        {
            let _only_writer = self.written.lock();
            generation.store(changes)?;
        }
        drop(generation);
        self.replace_snapshots()
    }

    pub(super) fn rewrite_tables(
        &self,
        generation: &Generation,
        reserve_bytes: u64,
    ) -> Result<(), StoreError> {
        // Snapshots keep the old files until the end.
        let space = disk::space(&self.data_dir)?;
        let needed =
            disk::used(&generation.number.dir(&self.data_dir))?.saturating_add(reserve_bytes);
        if space.free_bytes < needed {
            return Err(StoreError::NoRoomToRewrite { needed, free: space.free_bytes });
        }
        self.flush()?;
        let families = generation::family_names().collect::<Vec<_>>();
        let continues = || !self.is_closing.load(Ordering::Relaxed);
        engine::rewrite_tables(generation.db(), &families, continues)
    }
}
