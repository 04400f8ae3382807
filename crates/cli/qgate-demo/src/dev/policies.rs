//! The policies of a development cluster: which `dev` applied last, and which are in force.
//!
//! They differ after `qgate policy apply`, and after a directory was edited that `dev` is not given
//! again. Neither is undone silently: `dev` says it.

use std::fs;
use std::path::{Path, PathBuf};

use client::Client;
use policy_compiler::Compiled;
use qgate_commands::{Sources, apply_set, checked, shown};
use qgate_terminal::failure::Failure;
use qgate_terminal::files::Readable;
use qgate_terminal::output::{harmless, note};
use qgate_terminal::shell;
use serde::{Deserialize, Serialize};
use types::Digest;

use crate::dev::state::{DevDir, read_json, write_json};

/// Policies that were read and validated.
pub(crate) struct Checked {
    pub(crate) sources: Sources,
    compiled: Compiled,
}

impl Checked {
    /// Compiles policies, and shows their warnings or problems.
    ///
    /// # Errors
    /// Policies that cannot be used.
    pub(crate) fn new(sources: Sources) -> Result<Self, Failure> {
        let compiled = checked(&sources)?;
        for warning in &compiled.warnings {
            note(&format!("warning: {}", shown(warning)));
        }
        Ok(Self { sources, compiled })
    }
}

/// Reads the policies of a directory and shows their warnings.
///
/// # Errors
/// Policies that cannot be read or used.
pub(crate) fn read_policies(directory: &Path) -> Result<Checked, Failure> {
    Checked::new(Sources::of_directory(directory)?)
}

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
    /// Applies policies, unless they are the ones that `dev` applied last.
    ///
    /// # Errors
    /// Errors of the gate, and I/O errors.
    pub(crate) async fn apply_if_changed(
        &self,
        admin: &Client,
        policies: &Checked,
    ) -> Result<(), Failure> {
        if self.must_apply(&policies.sources.directory, &policies.compiled.set.digest)? {
            self.apply(admin, policies).await?;
        }
        Ok(())
    }

    /// Applies policies, and records that.
    ///
    /// # Errors
    /// Errors of the gate. Once the policies are in force, nothing is an error.
    pub(crate) async fn apply(&self, admin: &Client, policies: &Checked) -> Result<(), Failure> {
        let Checked { sources, compiled } = policies;
        apply_set(admin, sources, &compiled.warnings, None).await?;
        self.record_applied(sources, compiled);
        Ok(())
    }

    /// Records that these policies were applied last.
    pub(super) fn record_applied(&self, sources: &Sources, compiled: &Compiled) {
        if let Err(failure) = self.keep_applied(&sources.directory, &compiled.set.digest) {
            note(&format!("warning: {}; the next start applies the policies again", failure.what));
        }
    }

    /// Whether the policies in force are neither these nor the ones that `dev` applied last.
    ///
    /// # Errors
    /// Errors of the gate, and a file that cannot be read.
    pub(crate) async fn has_other_policies(
        &self,
        admin: &Client,
        policies: &Checked,
    ) -> Result<bool, Failure> {
        let active: api::PolicyList = admin.get(&["v1", "policies"]).await?.read()?;
        let last: Option<Applied> = read_json(&self.applied_file())?;
        let own = [last.map(|last| last.digest), Some(policies.compiled.set.digest.to_string())];
        Ok(!own.contains(&active.digest))
    }

    /// For people: the policies in force, and whether the directory that was applied last differs.
    ///
    /// # Errors
    /// Errors of the gate, and a file that cannot be read.
    pub(crate) async fn policies_in_force(&self, admin: &Client) -> Result<String, Failure> {
        let active: api::PolicyList = admin.get(&["v1", "policies"]).await?.read()?;
        let in_force = describe(&active);
        let Some(Applied { directory, .. }) = read_json(&self.applied_file())? else {
            return Ok(in_force);
        };
        // One that is gone or invalid differs too.
        let compiled = Sources::of_directory(&directory).ok().and_then(|read| read.compile().ok());
        if compiled.is_some_and(|compiled| active.digest == Some(compiled.set.digest.to_string())) {
            return Ok(in_force);
        }
        let directory = shell::path(&directory);
        Ok(format!(
            "{in_force}\nThey differ from {directory}; to apply that:\n  \
             QGATE_API_KEY=$QGATE_ADMIN_KEY qgate policy apply {directory}"
        ))
    }

    fn must_apply(&self, directory: &Path, digest: &Digest) -> Result<bool, Failure> {
        let last: Option<Applied> = read_json(&self.applied_file())?;
        Ok(last != Some(Applied::new(directory, digest)))
    }

    fn keep_applied(&self, directory: &Path, digest: &Digest) -> Result<(), Failure> {
        write_json(&self.applied_file(), &Applied::new(directory, digest), Readable::All)
    }

    fn applied_file(&self) -> PathBuf {
        self.path().join("applied-policies.json")
    }
}

/// For people: the version and the names of the policies in force.
pub(crate) fn describe(active: &api::PolicyList) -> String {
    let ids = harmless(&active.policies.join(", "));
    match active.version {
        0 => "No policies are in force; name a directory with --policies".into(),
        version => format!("Policies in force: version {version} ({ids})"),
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
