//! WAL files that wait to be written again: preallocating them, and erasing what they contained.

use std::fs::{File, Metadata};
use std::io::{self, Read as _};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use crate::disk;
use crate::engine::{self, DB, FlushOptions, WAL_SPARES, family, properties};
use crate::error::{Context as _, StoreError};
use crate::files;

use super::{LOG, LogStore, META};

/// Key in `meta` of the bytes that preallocate a WAL file; deleted again at once.
const META_FILLER: u8 = 0xf3;
/// Bytes of one write that preallocates a spare.
const FILLER_BYTES: usize = 64 * 1024;
/// Spares are preallocated only where this many times their size is free.
const SPACE_TO_FILL: u64 = 8;
/// A WAL file outgrows its memtable by less than one part in this many.
const WAL_SLACK: usize = 8;
/// Two rounds replace all files, unless the database takes one meanwhile.
const REPLACE_ROUNDS_MAX: usize = 8;

/// Creates WAL files that are already full, so that later appends overwrite allocated blocks: a
/// sync then writes the data alone, where a growing file needs the file system's journal as well
/// (docs/development/decisions/0009-log-files-are-written-again.md).
///
/// They improve speed alone: a disk that is nearly full keeps its free space.
pub(super) fn fill(db: &DB, dir: &Path, memtable_bytes: usize) -> Result<(), StoreError> {
    let bytes = WAL_SPARES * (memtable_bytes + memtable_bytes / WAL_SLACK);
    if disk::space(dir)?.free_bytes / SPACE_TO_FILL < bytes as u64 {
        return Ok(());
    }
    let (log, meta) = (family(db, LOG), family(db, META));
    let filler = vec![0xff; FILLER_BYTES.min(memtable_bytes)];
    for _ in 0..WAL_SPARES {
        for _ in 0..(memtable_bytes + memtable_bytes / WAL_SLACK).div_ceil(filler.len()) {
            db.put_cf(meta, [META_FILLER], &filler).context("preallocate a log file")?;
        }
        db.delete_cf(meta, [META_FILLER]).context("preallocate a log file")?;
        engine::sync_wal(db)?;
        db.flush_cfs_opt(&[log, meta], &FlushOptions::default()).context("end a log file")?;
    }
    Ok(())
}

/// Replaces every WAL file that exists now. A reused file keeps its old entries until new ones
/// overwrite them, which can take months in a quiet cluster.
///
/// Each round ends the current file, and renames files of zeros over the spares. The database takes
/// a spare by renaming it, so it gets either the old file or the new one, never a mixture.
pub(super) fn replace_all(log: &LogStore) -> Result<(), StoreError> {
    let dir = log.db.path();
    let old = open_all(dir)?;
    let is_old = |file: &WalFile| old.iter().any(|old| old.metadata.ino() == file.metadata.ino());
    for _ in 0..REPLACE_ROUNDS_MAX {
        log.write(|batch| batch.delete_cf(family(&log.db, META), [META_FILLER]))?;
        log.flush()?;
        let first_in_use = log.db.property_int_value(properties::MIN_LOG_NUMBER_TO_KEEP);
        let first_in_use = first_in_use.context("find the spare log files")?.unwrap_or(0);
        for file in open_all(dir)?.iter().filter(|file| file.number < first_in_use) {
            if is_old(file) {
                replace_by_zeros(&file.path, file.metadata.len())?;
            }
        }
        if !open_all(dir)?.iter().any(is_old) {
            return Ok(());
        }
    }
    Err(StoreError::NotRewritten("the files of the Raft log".into()))
}

struct WalFile {
    number: u64,
    path: PathBuf,
    metadata: Metadata,
    /// Keeps a new file from getting the same inode.
    _open: File,
}

/// The WAL files in a directory. It is listed again if a file is renamed or deleted meanwhile.
fn open_all(dir: &Path) -> Result<Vec<WalFile>, StoreError> {
    let open = |name: String| {
        let (number, path) = (name.strip_suffix(".log")?.parse().ok()?, dir.join(name));
        let file = File::open(&path).and_then(|open| Ok((open.metadata()?, open)));
        Some(file.map(|(metadata, open)| WalFile { number, path, metadata, _open: open }))
    };
    loop {
        match files::names(dir)?.into_iter().filter_map(open).collect::<io::Result<_>>() {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            all => return all.map_err(|error| StoreError::file("open a log file in", dir, error)),
        }
    }
}

fn replace_by_zeros(path: &Path, length: u64) -> Result<(), StoreError> {
    let new = path.with_file_name("spare.new");
    let written = File::create(&new).and_then(|mut file| {
        io::copy(&mut io::repeat(0).take(length), &mut file)?;
        file.sync_all()
    });
    written.map_err(|error| StoreError::file("write", &new, error))?;
    files::rename(&new, path)
}
