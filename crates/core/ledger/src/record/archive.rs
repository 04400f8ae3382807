//! Recording the row writes that a command of the archive has found.

use types::LogTime;

use crate::forms::Fault;
use crate::forms::archive::{ArchiveEvent, ArchiveState};
use crate::forms::retention::Ends;
use crate::forms::table::{self, Meta};
use crate::query::archive::catalog;
use crate::query::{Read, retention};
use crate::record::Recorder;

impl<R: Read> Recorder<R> {
    #[deny(clippy::wildcard_enum_match_arm)]
    pub(crate) fn record_archive(
        &mut self,
        now: LogTime,
        event: &ArchiveEvent,
    ) -> Result<(), Fault> {
        for (key, value) in &event.writes {
            match value {
                Some(value) => self.ledger.put(key, value),
                None => self.ledger.delete(key),
            }
        }
        self.ledger.chores().erasure |= event.needs_erasure;
        let Some((namespace, ends)) = event.unpruned else { return Ok(()) };
        // Pruning has passed these intents, or has planned its next pass without them.
        let pruning = retention::pruning(&self.ledger, namespace)?;
        if ends.from < pruning.next_leaf {
            self.look_back(now, namespace, Ends { to: ends.to.min(pruning.next_leaf), ..ends })?;
        } else if pruning.look > 0 {
            self.look_now(now, namespace)?;
        }
        Ok(())
    }

    /// A restore forks the audit log, so the new cluster writes a readable export of its own.
    pub(crate) fn restart_export(&mut self) -> Result<(), Fault> {
        let state = catalog::state(&self.ledger)?;
        if state.exported_to > 0 {
            let state = ArchiveState { exported_to: 0, ..state };
            self.ledger.put_encoded(table::meta(Meta::Archive), &state);
        }
        Ok(())
    }
}
