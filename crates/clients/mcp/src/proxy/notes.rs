//! What a proxy knows about calls and the gate cannot, kept so that it outlasts the process.
//!
//! A note is an empty file whose name has ids and digests, never arguments or results. All proxies
//! of a host that have the same `--name` share the directory.
//! Invariant: a note that cannot be stored stays in memory, so a full disk stops no call.

use std::collections::HashSet;
use std::fs::{self, DirBuilder, File, TryLockError};
use std::io;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::PathBuf;
use std::sync::{Arc, Once};
use std::time::{SystemTime, UNIX_EPOCH};

use parking_lot::Mutex;

use crate::limits::{NOTE_LIFE, NOTES_MAX};

/// How long a new lock's file may exist before it is locked.
const LOCKING_MS: u64 = 60_000;

pub(super) struct Notes {
    directory: Option<PathBuf>,
    unstored: Mutex<HashSet<Note>>,
    warning: Once,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Kind {
    /// A client has not received the outcome of this intent.
    Undelivered,
    /// Its client has withdrawn this intent, and the gate has not confirmed that.
    Withdrawn,
    /// The server has answered this intent with a success after it became a doubt.
    SucceededLate,
    /// This client is connected for as long as the note is locked.
    Connected,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) struct Note {
    kind: Kind,
    pub(super) at_ms: u64,
    /// The first says what the note is about. None contains a dot.
    pub(super) fields: Vec<String>,
}

/// A note that lasts until this is dropped, or the process is killed.
pub(super) struct Lock {
    notes: Arc<Notes>,
    note: Note,
    _file: Option<File>,
}

impl Notes {
    /// Opens the notes of the proxies with this name, and removes those that are out of date.
    pub(super) fn open(name: &str) -> Arc<Self> {
        let named = std::env::var_os("XDG_STATE_HOME").map(PathBuf::from);
        let named = named.filter(|path| path.is_absolute());
        let base = named.or_else(|| Some(std::env::home_dir()?.join(".local/state")));
        let directory = base.map(|base| base.join("qgate/mcp").join(name));
        let notes = Self { directory, unstored: Mutex::default(), warning: Once::new() };
        for note in notes.all(Kind::Connected) {
            if note.at_ms + LOCKING_MS < now_ms() && !notes.is_locked(&note) {
                notes.remove(&note);
            }
        }
        Arc::new(notes)
    }

    /// The notes of a kind, oldest first.
    pub(super) fn all(&self, kind: Kind) -> Vec<Note> {
        let entries = self.directory.iter().flat_map(fs::read_dir).flatten().flatten();
        let mut all: Vec<Note> =
            entries.filter_map(|entry| Note::parse(kind, entry.file_name().to_str()?)).collect();
        all.extend(self.unstored.lock().iter().filter(|note| note.kind == kind).cloned());
        all.sort_by_key(|note| note.at_ms);
        all
    }

    pub(super) fn about(&self, kind: Kind, subject: &str) -> impl Iterator<Item = Note> {
        self.all(kind).into_iter().filter(move |note| note.fields[0] == subject)
    }

    pub(super) fn has(&self, kind: Kind, subject: &str) -> bool {
        self.about(kind, subject).next().is_some()
    }

    /// Adds a note, unless one says the same.
    pub(super) fn add(&self, note: &Note) {
        let all = self.all(note.kind);
        if all.iter().any(|other| other.fields == note.fields) {
            return;
        }
        let excess = (all.len() + 1).saturating_sub(NOTES_MAX);
        let oldest_ms = u128::from(now_ms()).saturating_sub(NOTE_LIFE.as_millis());
        for (at, old) in all.iter().enumerate() {
            if at < excess || u128::from(old.at_ms) < oldest_ms {
                self.remove(old);
            }
        }
        self.store(note);
    }

    pub(super) fn remove(&self, note: &Note) {
        if !self.unstored.lock().remove(note) {
            // Another proxy may have removed it already.
            let _ = self.path(note).and_then(fs::remove_file);
        }
    }

    pub(super) fn remove_all(&self, kind: Kind, subject: &str) {
        self.about(kind, subject).for_each(|note| self.remove(&note));
    }

    pub(super) fn lock(self: &Arc<Self>, subject: String) -> Lock {
        let note = Note::new(Kind::Connected, vec![subject, client::fresh_key()]);
        let file = self.store(&note).filter(|file| file.lock().is_ok());
        Lock { notes: self.clone(), note, _file: file }
    }

    pub(super) fn is_locked(&self, note: &Note) -> bool {
        let is_locked =
            |file: File| matches!(file.try_lock_shared(), Err(TryLockError::WouldBlock));
        self.unstored.lock().contains(note)
            || self.path(note).and_then(File::open).is_ok_and(is_locked)
    }

    fn store(&self, note: &Note) -> Option<File> {
        let stored = self.path(note).and_then(|path| {
            let directory = path.parent().expect("a note is in a directory");
            DirBuilder::new().recursive(true).mode(0o700).create(directory)?;
            File::create(&path)
        });
        if let Err(error) = &stored {
            self.warning.call_once(|| {
                tracing::warn!(
                    %error,
                    "cannot write to the state directory, so a restart forgets undelivered results \
                     and unconfirmed withdrawals; set XDG_STATE_HOME to a writable directory"
                );
            });
            self.unstored.lock().insert(note.clone());
        }
        stored.ok()
    }

    fn path(&self, note: &Note) -> io::Result<PathBuf> {
        let name = format!("{}.{}.{}", note.kind.name(), note.at_ms, note.fields.join("."));
        Ok(self.directory.as_ref().ok_or(io::ErrorKind::NotFound)?.join(name))
    }
}

impl Kind {
    fn name(self) -> &'static str {
        match self {
            Self::Undelivered => "undelivered",
            Self::Withdrawn => "withdrawn",
            Self::SucceededLate => "succeeded",
            Self::Connected => "connected",
        }
    }
}

impl Note {
    pub(super) fn new(kind: Kind, fields: Vec<String>) -> Self {
        Self { kind, at_ms: now_ms(), fields }
    }

    fn parse(kind: Kind, name: &str) -> Option<Self> {
        let (at_ms, fields) = name.strip_prefix(kind.name())?.strip_prefix('.')?.split_once('.')?;
        let fields = fields.split('.').map(str::to_owned).collect();
        Some(Self { kind, at_ms: at_ms.parse().ok()?, fields })
    }
}

impl Drop for Lock {
    fn drop(&mut self) {
        self.notes.remove(&self.note);
    }
}

pub(super) fn now_ms() -> u64 {
    let elapsed = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::try_from(elapsed.as_millis()).unwrap_or(u64::MAX)
}
