//! The files of a policy directory: which are policies, and which are skipped, never silently.
//!
//! Skipped silently are only hidden folders, temporary files of editors and systems, and files that
//! neither are named nor look like policies or their tests.

use std::collections::BTreeSet;
use std::fs::DirEntry;
use std::path::{Path, PathBuf};
use std::{fs, io};

use qgate_terminal::files;
use types::limits::POLICY_DOCUMENTS_MAX;

/// The most files and folders to check: more are no directory of policies.
const ENTRIES_MAX: usize = 10_000;

/// Bytes to read of a file that is not named as a policy, to see whether it is one.
const LOOKED_AT_BYTES: usize = 65_536;

/// The content of a directory and the folders below it, sorted by name.
#[derive(Debug, Default)]
pub(crate) struct DirectoryListing {
    /// Policies, as paths below the directory.
    pub(crate) policies: Vec<PathBuf>,
    /// Their tests (`*.test.yaml`), likewise.
    pub(crate) tests: Vec<PathBuf>,
    /// Skipped files that may have been meant as policies, and why.
    pub(crate) left_out: Vec<(PathBuf, String)>,
    /// All skipped files, except for the temporary ones of editors and systems.
    pub(crate) others: Vec<PathBuf>,
    entries: usize,
    seen: BTreeSet<PathBuf>,
}

/// Looks for policies in a directory and all folders below it.
///
/// # Errors
/// I/O errors, with the path; a policy's name on something that is no file; more than a directory
/// of policies can hold.
pub(crate) fn walk(directory: &Path) -> io::Result<DirectoryListing> {
    let mut found = DirectoryListing::default();
    found.enter(directory, Path::new(""))?;
    Ok(found)
}

impl DirectoryListing {
    fn enter(&mut self, directory: &Path, below: &Path) -> io::Result<()> {
        let folder = directory.join(below);
        // Links may form loops: each folder is read once.
        if !self.seen.insert(fs::canonicalize(&folder).map_err(|error| named(&folder, &error))?) {
            return Ok(());
        }
        let entries = fs::read_dir(&folder).and_then(Iterator::collect::<io::Result<Vec<_>>>);
        let mut entries = entries.map_err(|error| named(&folder, &error))?;
        entries.sort_by_key(DirEntry::file_name);
        for entry in entries {
            self.entries += 1;
            if self.entries > ENTRIES_MAX {
                let text = format!(
                    "more than {ENTRIES_MAX} files and folders in {}; name the directory that \
                     holds policies alone",
                    directory.display()
                );
                return Err(io::Error::other(text));
            }
            // The compiler reports that there are too many.
            if self.policies.len() <= POLICY_DOCUMENTS_MAX {
                self.look_at(directory, &below.join(entry.file_name()))?;
            }
        }
        Ok(())
    }

    fn look_at(&mut self, directory: &Path, below: &Path) -> io::Result<()> {
        let path = directory.join(below);
        let name = below.file_name().unwrap_or_default().to_string_lossy();
        if is_left_behind(&name) {
            return Ok(());
        }
        let is_policy = policy_compiler::is_policy_file(&name);
        let is_read = policy_compiler::policy_id(&name).is_some();
        let kind = match fs::metadata(&path) {
            Ok(kind) => kind,
            Err(error) if is_read => return Err(named(&path, &error)),
            Err(_) => return Ok(()),
        };
        if kind.is_dir() {
            let hidden = name.starts_with('.');
            return if hidden { Ok(()) } else { self.enter(directory, below) };
        }
        if is_read && !kind.is_file() {
            return Err(named(&path, &io::Error::other("not a regular file")));
        }
        if is_policy {
            self.policies.push(below.to_owned());
        } else if is_read {
            self.tests.push(below.to_owned());
        } else if kind.is_file() {
            self.left_out.extend(resembles(&name, &path).map(|why| (below.to_owned(), why)));
            self.others.push(below.to_owned());
        }
        Ok(())
    }
}

/// True for lock, backup and metadata files that editors and systems create.
fn is_left_behind(name: &str) -> bool {
    let starts = [".#", "._", ".~lock.", "~$"].iter().any(|start| name.starts_with(start));
    let ends = ["~", ".swp", ".swo", ".swx"].iter().any(|end| name.ends_with(end));
    starts || ends || (name.len() > 1 && name.starts_with('#') && name.ends_with('#'))
}

/// Why a file that is not named as a policy may have been meant as one.
fn resembles(name: &str, path: &Path) -> Option<String> {
    let lower = name.to_ascii_lowercase();
    let was_policy = [".yaml", ".yml"].iter().any(|ending| lower.contains(ending));
    if was_policy {
        return Some("not read: the name of a policy ends in `.yaml`".into());
    }
    let start = files::read_start(path, LOOKED_AT_BYTES).ok()?;
    let text = match types::text::decode(&start) {
        Ok(text) => text,
        // The last character may be incomplete.
        Err(types::text::TextFault::Utf8 { at }) => String::from_utf8_lossy(&start[..at]),
        Err(_) => return None,
    };
    let begins = ["gates:", "gate:", "{\"gates\"", "{\"gate\""];
    let is_gates = |line: &str| begins.iter().any(|begin| line.starts_with(begin));
    // Manuals and programs have examples: what begins with gates was meant as a policy.
    let may_be_text = [".txt", ".text", ".json"].iter().any(|end| lower.ends_with(end));
    let says = |line: &&str| !line.trim().is_empty() && !line.starts_with(['#', '-', '`']);
    let holds_gates = if may_be_text || !lower.contains('.') {
        text.lines().any(is_gates)
    } else {
        text.lines().find(says).is_some_and(is_gates)
    };
    holds_gates.then(|| "not read, but contains gates: rename it to `.yaml`".into())
}

fn named(path: &Path, error: &io::Error) -> io::Error {
    io::Error::new(error.kind(), format!("{}: {error}", path.display()))
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    fn directory(names: &[&str]) -> tempfile::TempDir {
        let dir = tempfile::tempdir().unwrap();
        for name in names {
            let path = dir.path().join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, "gates: []\n").unwrap();
        }
        dir
    }

    #[test]
    fn a_policy_is_found_however_its_file_is_called() {
        let names = ["A.YAML", "b.Yml", "c.yaml.txt", "d.yml.TXT", "eu/crm/e.yaml", "f.yml"];
        let dir = directory(&names);
        let found = walk(dir.path()).unwrap();
        assert_eq!(found.policies, names.map(PathBuf::from));
        assert!(found.left_out.is_empty(), "{:?}", found.left_out);
    }

    #[test]
    fn only_what_nobody_takes_for_a_policy_is_left_out_in_silence() {
        let silent = [
            "a.test.yaml",
            ".git/config.yaml",
            "gates.yaml~",
            ".gates.yaml.swp",
            "._gates.yaml",
            "#gates.yaml#",
        ];
        let told =
            ["LIST", "gates.json", "gates.txt", "gates.yaml.bak", "notes.md", "old.yml.disabled"];
        let dir = directory(&[&silent[..], &told[..]].concat());
        fs::write(dir.path().join("README.md"), "Our gates\n\n```yaml\ngates: []\n```\n").unwrap();
        // An editor's lock is a dangling link.
        symlink("me@here.1", dir.path().join(".#gates.yaml")).unwrap();
        let found = walk(dir.path()).unwrap();
        assert!(found.policies.is_empty(), "{:?}", found.policies);
        let left_out: Vec<_> = found.left_out.iter().map(|(path, _)| path.clone()).collect();
        assert_eq!(left_out, told.map(PathBuf::from));
        assert_eq!(found.tests, [PathBuf::from("a.test.yaml")]);
    }

    #[test]
    fn links_are_followed_once_and_a_broken_one_is_an_error() {
        let dir = directory(&["..data/gates.yaml", "real/a.yaml"]);
        symlink("..data/gates.yaml", dir.path().join("gates.yaml")).unwrap();
        symlink(".", dir.path().join("again")).unwrap();
        let found = walk(dir.path()).unwrap();
        assert_eq!(found.policies, ["gates.yaml", "real/a.yaml"].map(PathBuf::from));
        symlink("gone", dir.path().join("b.yaml")).unwrap();
        let error = walk(dir.path()).unwrap_err().to_string();
        assert!(error.contains("b.yaml: "), "{error}");
    }
}
