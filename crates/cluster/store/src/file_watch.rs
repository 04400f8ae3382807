//! Notices files that are deleted, truncated, replaced or unmounted under a running node.
//!
//! The databases keep their files open, so their writes and syncs continue to succeed, although
//! the next start will not find what they wrote.
//! Invariant: an error that may be temporary, such as too many open files, is never a loss.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::ErrorKind;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use parking_lot::Mutex;

use crate::engine::{self, NeededFile};
use crate::log::LogStore;
use crate::state::StateStore;

/// Which file was lost, and how.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Loss {
    /// Votes and entries are not durable any more.
    Log(String),
    /// The log is intact.
    State(String),
}

/// Compares a data directory with what its open stores need.
pub struct FileWatch {
    data_dir: PathBuf,
    log: Mutex<SeenFiles>,
    state: Mutex<SeenFiles>,
}

impl FileWatch {
    /// The first check remembers the files, and later ones notice if they are replaced.
    #[must_use]
    pub fn new(data_dir: &Path) -> Self {
        Self { data_dir: data_dir.to_owned(), log: Mutex::default(), state: Mutex::default() }
    }

    /// Looks for a lost file, and records any damage that a compaction has found. Blocks on the
    /// disk, but reads no table file.
    pub fn check(&self, log: &LogStore, state: &StateStore) -> Option<Loss> {
        let lost = self.log.lock().find_loss(|| {
            let mut needed = engine::needed_files(&log.db, true);
            needed.push(NeededFile::in_use(self.data_dir.join("hwm")));
            needed
        });
        lost.map(Loss::Log).or_else(|| self.check_state(state).map(Loss::State))
    }

    fn check_state(&self, state: &StateStore) -> Option<String> {
        for path in ["CURRENT", "snap"].map(|name| self.data_dir.join(name)) {
            if path.try_exists().is_ok_and(|exists| !exists) {
                return Some(format!("{} is missing", path.display()));
            }
        }
        state.with_database(|db| {
            if let Err(error) = engine::check_background_work(db) {
                state.damage().note_error(&error);
            }
            self.state.lock().find_loss(|| engine::needed_files(db, false))
        })
    }
}

/// The files that were in use at the last check.
#[derive(Default)]
struct SeenFiles(BTreeMap<PathBuf, SeenFile>);

struct SeenFile {
    /// While it is open, no other file can get its inode.
    file: File,
    bytes: u64,
}

impl SeenFiles {
    fn find_loss(&mut self, list: impl Fn() -> Vec<NeededFile>) -> Option<String> {
        let needed = list();
        self.0.retain(|path, _| needed.iter().any(|file| file.path == *path));
        needed.iter().find_map(|file| {
            let problem = self.problem(file)?;
            // The database itself may have discarded the file since it was listed.
            list().contains(file).then(|| format!("{} {problem}", file.path.display()))
        })
    }

    fn problem(&mut self, needed: &NeededFile) -> Option<&'static str> {
        let found = match fs::metadata(&needed.path) {
            Ok(found) => found,
            Err(error) => {
                let gone = [ErrorKind::NotFound, ErrorKind::NotADirectory];
                return gone.contains(&error.kind()).then_some("is missing");
            }
        };
        if let Some(bytes) = needed.final_bytes {
            return (found.len() != bytes).then_some("has the wrong size");
        }
        let Some(seen) = self.0.get_mut(&needed.path) else {
            let file = File::open(&needed.path).ok()?;
            self.0.insert(needed.path.clone(), SeenFile { file, bytes: found.len() });
            return None;
        };
        let open = seen.file.metadata().ok()?;
        if (open.dev(), open.ino()) != (found.dev(), found.ino()) {
            return Some("was replaced");
        }
        if found.is_file() && found.len() < seen.bytes {
            return Some("was truncated");
        }
        seen.bytes = found.len();
        None
    }
}
