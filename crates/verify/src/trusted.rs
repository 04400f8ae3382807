//! The last trusted signed head: the log must be consistent with it.

use std::fs::{self, File};
use std::io::Write as _;
use std::path::{Path, PathBuf};

use tlog::{Checkpoint, Note};

use crate::fault::{self, Fault};
use crate::keys::Keys;

/// The file of the trusted head; as long as there is none, every signed head is accepted.
pub(crate) struct Trusted {
    path: PathBuf,
    head: Option<Checkpoint>,
}

impl Trusted {
    pub(crate) fn read(path: &Path, keys: &Keys) -> Result<Self, Fault> {
        let named = |what: String| Fault::unreadable(format!("{}: {what}", path.display()));
        let head = match fs::exists(path) {
            Ok(true) => {
                let text = fault::rest(&mut fault::open(path)?)?;
                let note: Note =
                    text.parse().map_err(|error: tlog::NoteError| named(error.to_string()))?;
                // Cosignatures may be required only since then.
                Some(keys.signed(&note)?)
            }
            Ok(false) => None,
            Err(error) => return Err(named(error.to_string())),
        };
        Ok(Self { path: path.to_owned(), head })
    }

    /// The trusted head, if there is one.
    pub(crate) fn head(&self) -> Option<&Checkpoint> {
        self.head.as_ref()
    }

    /// Refuses a head that is older, or a different one of the same size.
    pub(crate) fn must_not_go_back(&self, new: &Checkpoint) -> Result<(), Fault> {
        let Some(old) = &self.head else { return Ok(()) };
        if new.size < old.size {
            let what = "the log was rolled back, or this is an older export";
            let what = format!("{what}: {} leaves, the trusted head has {}", new.size, old.size);
            return Err(Fault::Fork(what));
        }
        if new.size == old.size && new.root != old.root {
            return Err(Fault::Fork(format!("the log forked: two heads of {} leaves", new.size)));
        }
        Ok(())
    }

    /// Trusts a newer head from now on; the old one stays if this cannot be written. Returns a
    /// warning if there was no old one, because a mistyped file name looks like a first run.
    pub(crate) fn replace(&self, note: &Note) -> Result<Option<String>, Fault> {
        let next = self.path.with_extension("next");
        let write = |mut file: File| {
            file.write_all(note.to_string().as_bytes())?;
            // Otherwise a power failure could leave an empty file, and no trusted head.
            file.sync_all()
        };
        let written =
            File::create(&next).and_then(write).and_then(|()| fs::rename(&next, &self.path));
        let path = self.path.display();
        written.map_err(|error| Fault::unreadable(format!("{path}: {error}")))?;
        Ok(self.head.is_none().then(|| {
            format!(
                "{path} did not exist, so the log was not compared with an earlier head. The file \
                 now has this head; if you have an earlier one, check the file name"
            )
        }))
    }
}
