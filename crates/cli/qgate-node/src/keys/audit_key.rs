//! The signing key of a node for the audit tree: created on its first start, in its data directory.
//!
//! Invariant: nobody but the node's own user can read it. A node that lost it creates another,
//! which the cluster endorses; signatures of the old one stay valid.

use std::path::Path;

use gate::SigningKey;
use qgate_terminal::failure::Failure;
use qgate_terminal::key_file;

/// Its path below the data directory.
const FILE: &str = "audit.key";

/// Reads the key, or creates it.
///
/// # Errors
/// A file that is no key, and I/O errors.
pub(crate) fn load(data_dir: &Path) -> Result<SigningKey, Failure> {
    key_file::signing(&data_dir.join(FILE), "audit key")
}
