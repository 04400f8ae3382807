//! The data key of a node: created on its first start, required ever after.
//!
//! Invariant: data that may contain sealed tokens is never opened with a new key.

use std::path::Path;

use cluster_keys::seal::DataKey;
use qgate_terminal::failure::Failure;
use qgate_terminal::key_file;

const NAME: &str = "data key";

const NEXT: &str = "restore the file from your copy, or copy it from another node of the \
                    cluster; data_key_file is its path";

/// Reads the key, or creates it where that is allowed: for a new cluster.
///
/// # Errors
/// An invalid key file, and a missing one where none may be created.
pub fn load(path: &Path, may_make: bool) -> Result<DataKey, Failure> {
    match key_file::read(path, NAME).map_err(|failure| failure.next(NEXT))? {
        Some(key) => Ok(key),
        None if may_make => key_file::make(path, NAME),
        None => {
            let what = format!("the data key cannot be read: {} does not exist", path.display());
            Err(Failure::refused(what).next(NEXT))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_is_made_once_and_never_for_existing_data() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("data.key");
        let failure = load(&path, false).unwrap_err();
        assert!(failure.what.contains("cannot be read"), "{failure}");
        let made = load(&path, true).unwrap();
        for may_make in [false, true] {
            assert!(load(&path, may_make).unwrap() == made);
        }
        std::fs::write(&path, "short").unwrap();
        let failure = load(&path, true).unwrap_err();
        assert!(failure.what.contains("not 64 hex digits"), "{failure}");
    }
}
