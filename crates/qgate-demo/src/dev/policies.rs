//! The policies of a development cluster: which `dev` applied last, and which are in force.
//!
//! They differ after `qgate policy apply`, and after a directory was edited that `dev` is not given
//! again. Neither is undone silently: `dev` says it.

use std::fs;
use std::path::{Path, PathBuf};

use client::Client;
use qgate_commands::Sources;
use qgate_terminal::failure::Failure;
use qgate_terminal::files::Readable;
use qgate_terminal::output::harmless;
use serde::{Deserialize, Serialize};
use types::Digest;

use crate::dev::state::{DevDir, read_json, write_json};

/// The policies that `dev` applied last.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Applied {
    directory: PathBuf,
    digest: String,
}

impl Applied {
    fn new(directory: &Path, digest: &Digest) -> Self {
        let directory = fs::canonicalize(directory).unwrap_or_else(|_| directory.to_path_buf());
        Self { directory, digest: digest.to_string() }
    }
}

impl DevDir {
    /// These policies are not the ones applied last.
    ///
    /// # Errors
    /// A file that cannot be read.
    pub(crate) fn must_apply(&self, directory: &Path, digest: &Digest) -> Result<bool, Failure> {
        let last: Option<Applied> = read_json(&self.applied_file())?;
        Ok(last != Some(Applied::new(directory, digest)))
    }

    /// Records the policies that were applied.
    ///
    /// # Errors
    /// I/O errors.
    pub(crate) fn keep_applied(&self, directory: &Path, digest: &Digest) -> Result<(), Failure> {
        write_json(&self.applied_file(), &Applied::new(directory, digest), Readable::All)
    }

    /// For people: the policies in force, and whether the directory that was applied last differs.
    ///
    /// # Errors
    /// Errors of the gate, and a file that cannot be read.
    pub(crate) async fn policies_in_force(&self, admin: &Client) -> Result<String, Failure> {
        let active: api::PolicyList = admin.get(&["v1", "policies"]).await?.read()?;
        let ids = harmless(&active.policies.join(", "));
        let in_force = match active.version {
            0 => "No policies are in force; name a directory with --policies".into(),
            version => format!("Policies in force: version {version} ({ids})"),
        };
        let Some(Applied { directory, .. }) = read_json(&self.applied_file())? else {
            return Ok(in_force);
        };
        // One that is gone or invalid differs too.
        let compiled = Sources::of_directory(&directory).ok().and_then(|read| read.compile().ok());
        if compiled.is_some_and(|compiled| active.digest == Some(compiled.set.digest.to_string())) {
            return Ok(in_force);
        }
        let directory = directory.display();
        Ok(format!(
            "{in_force}\nThey differ from {directory}; to apply that:\n  \
             QGATE_API_KEY=$QGATE_ADMIN_KEY qgate policy apply '{directory}'"
        ))
    }

    fn applied_file(&self) -> PathBuf {
        self.path().join("applied-policies.json")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn policies_are_applied_when_they_differ_from_the_last_ones() {
        let dir = tempfile::tempdir().unwrap();
        let dev = DevDir::take(dir.path()).unwrap();
        let (one, two) = (Digest::of(b"1"), Digest::of(b"2"));
        let (here, there) = (Path::new("/here"), Path::new("/there"));
        assert!(dev.must_apply(here, &one).unwrap());
        dev.keep_applied(here, &one).unwrap();
        let cases = [(here, &one, false), (here, &two, true), (there, &one, true)];
        for (directory, digest, expected) in cases {
            assert_eq!(dev.must_apply(directory, digest).unwrap(), expected, "{directory:?}");
        }
    }
}
