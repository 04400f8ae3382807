//! Files that hold 32 secret random bytes as hex digits: read if they exist, created where that is
//! allowed.
//!
//! Invariant: nobody but the node's own user can read a file created here.

use std::io;
use std::path::Path;

use cluster_keys::seal::DataKey;
use ledger::forms::audit::SigningKey;

use crate::failure::Failure;
use crate::files;
use crate::files::Readable;

/// Bytes of such a file: room for a data key that was replaced 60 times.
const FILE_BYTES_MAX: usize = 4096;

/// Reads a signing key, or creates it: a lost one can be replaced.
///
/// # Errors
/// An invalid key file, and I/O errors.
pub fn signing(path: &Path, name: &str) -> Result<SigningKey, Failure> {
    let kept = read(path, name)
        .map_err(|failure| failure.next("restore the file, or delete it to create another key"))?;
    let key = kept.map_or_else(|| make(path, name), Ok)?;
    Ok(key.signing_key())
}

/// Reads a key, which errors call by this name; `None` if there is no such file.
///
/// # Errors
/// An invalid key file, and I/O errors.
pub fn read(path: &Path, name: &str) -> Result<Option<DataKey>, Failure> {
    match files::read_word(path, FILE_BYTES_MAX) {
        Ok(text) => DataKey::parse(&text).map(Some).map_err(|error| {
            Failure::refused(format!("{}: invalid {name}: {error}", path.display()))
        }),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(Failure::refused(format!("the {name} cannot be read: {error}"))),
    }
}

/// Generates a key and stores it in a file.
///
/// # Errors
/// I/O errors.
pub fn make(path: &Path, name: &str) -> Result<DataKey, Failure> {
    let key = DataKey::draw();
    let made = files::replace(path, format!("{}\n", key.to_hex()).as_bytes(), Readable::Owner);
    made.map_err(|error| Failure::refused(format!("cannot create the {name}: {error}")))?;
    Ok(key)
}
