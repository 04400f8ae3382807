//! Builds and records the event of the archive's commands.
//!
//! A command finds all its row writes before any is made, because each write slows down the later
//! scans of the same table in a session.

use alloc::boxed::Box;
use alloc::vec::Vec;

use minicbor::Encode;
use types::LogTime;
use types::codec::encode;

use crate::archive::catalog;
use crate::archive::forms::{ArchiveEvent, ArchiveState};
use crate::event::Event;
use crate::event::retention::RetentionEvent;
use crate::read::{Fault, Read};
use crate::record::Recorder;
use crate::reply::{Refusal, Reply};
use crate::retention::prune;
use crate::rows::retention::Ends;
use crate::table::{self, Meta};
use crate::transition::Transition;

impl ArchiveEvent {
    /// The refusal of a command, which is in the log all the same.
    pub(super) fn outdated(needs_erasure: bool) -> Transition {
        let done = Self { needs_erasure, ..Self::default() }.done();
        Transition { reply: Reply::Refused(Refusal::ArchiveOutdated), ..done }
    }

    pub(super) fn put(&mut self, key: Vec<u8>, value: &impl Encode<()>) {
        self.writes.push((key, Some(encode(value))));
    }

    pub(super) fn put_empty(&mut self, key: Vec<u8>) {
        self.writes.push((key, Some(Vec::new())));
    }

    pub(super) fn delete(&mut self, key: Vec<u8>) {
        self.writes.push((key, None));
    }

    pub(super) fn done(self) -> Transition {
        let event = Event::Retention(RetentionEvent::Archive(Box::new(self)));
        Transition { reply: Reply::Done, events: alloc::vec![event], effects: Vec::new() }
    }
}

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
        let pruning = prune::standing(&self.ledger, namespace)?;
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
