//! The ballast: a placeholder file to delete. A disk that is completely full has free space again
//! at once, without a decision about any real data.
//!
//! Promise: its blocks are allocated, not only reserved; a file under its name is complete.
//! Invariant: a ballast that cannot be created is left out: it never keeps a node from running.

use std::fs::{self, File};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use rustix::fs::{FallocateFlags, fallocate};

use crate::error::StoreError;
use crate::files;

/// Its name in the data directory.
pub const NAME: &str = "ballast";
/// Its name while it is created.
const NAME_NEW: &str = "ballast.new";
/// The unit in which the system counts blocks of files.
const BLOCK_BYTES: u64 = 512;

/// The path of the ballast.
#[must_use]
pub fn path(data_dir: &Path) -> PathBuf {
    data_dir.join(NAME)
}

/// Whether a name in the data directory is the ballast's.
pub(crate) fn is_name(name: &std::ffi::OsStr) -> bool {
    name == NAME || name == NAME_NEW
}

/// Bytes that it uses on the disk; 0 if it does not exist.
#[must_use]
pub fn size(data_dir: &Path) -> u64 {
    fs::symlink_metadata(path(data_dir)).map_or(0, |found| {
        let taken = found.blocks().saturating_mul(BLOCK_BYTES);
        if found.is_file() { taken.min(found.len()) } else { 0 }
    })
}

/// Creates it, or replaces one of another size. A repeated call does nothing.
///
/// # Errors
/// If the file system is full, or cannot preallocate blocks. There is no ballast then.
pub fn make(data_dir: &Path, bytes: u64) -> Result<(), StoreError> {
    if size(data_dir) == bytes {
        return Ok(());
    }
    remove(data_dir)?;
    let new = data_dir.join(NAME_NEW);
    let made = take_blocks(&new, bytes);
    if made.is_err() {
        // An incomplete ballast is of no use.
        _ = files::remove(&new);
    }
    made?;
    files::rename(&new, &path(data_dir))
}

/// Removes it, and an incomplete one.
///
/// # Errors
/// If the file system refuses.
pub fn remove(data_dir: &Path) -> Result<(), StoreError> {
    files::remove(&data_dir.join(NAME_NEW))?;
    files::remove(&path(data_dir))
}

fn take_blocks(path: &Path, bytes: u64) -> Result<(), StoreError> {
    let failed = |action| move |error| StoreError::file(action, path, error);
    let file = File::create(path).map_err(failed("create"))?;
    fallocate(&file, FallocateFlags::empty(), 0, bytes)
        .map_err(|error| failed("preallocate")(error.into()))?;
    file.sync_all().map_err(failed("sync"))
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: u64 = 1024 * 1024;

    #[test]
    fn it_takes_its_bytes_is_replaced_and_goes() {
        let dir = tempfile::tempdir().expect("a directory");
        assert_eq!(size(dir.path()), 0);
        fs::write(dir.path().join(NAME_NEW), b"cut short").expect("written");
        for bytes in [3 * MIB, 3 * MIB, MIB] {
            make(dir.path(), bytes).expect("there is room");
            assert_eq!(size(dir.path()), bytes);
            let found = fs::metadata(path(dir.path())).expect("it is there");
            assert!(found.blocks() * BLOCK_BYTES >= bytes, "its blocks are taken");
            assert_eq!(fs::read_dir(dir.path()).expect("a list").count(), 1);
        }
        remove(dir.path()).expect("removed");
        remove(dir.path()).expect("nothing is fine");
        assert_eq!(fs::read_dir(dir.path()).expect("a list").count(), 0);
    }

    #[test]
    fn a_file_that_only_promises_its_bytes_is_recreated() {
        let dir = tempfile::tempdir().expect("a directory");
        File::create(path(dir.path())).and_then(|file| file.set_len(MIB)).expect("a hole");
        assert_eq!(size(dir.path()), 0);
        make(dir.path(), MIB).expect("there is room");
        assert_eq!(size(dir.path()), MIB);
    }

    #[test]
    fn without_room_nothing_is_left() {
        let dir = tempfile::tempdir().expect("a directory");
        // More than a file can have. More than the disk has would do too, but would take the space
        // of whatever runs at the same time.
        assert!(make(dir.path(), 1 << 62).is_err());
        assert_eq!(fs::read_dir(dir.path()).expect("a list").count(), 0);
    }
}
