//! Builds the event of the archive's commands.
//!
//! A command finds all its row writes before any is made, because each write slows down the later
//! scans of the same table in a session.

use alloc::boxed::Box;
use alloc::vec::Vec;

use minicbor::Encode;
use types::codec::encode;

use crate::decide::transition::Transition;
use crate::forms::archive::ArchiveEvent;
use crate::forms::retention::RetentionEvent;
use crate::forms::{Event, Refusal, Reply};

impl ArchiveEvent {
    /// The refusal of a command, which is in the log all the same.
    pub(crate) fn outdated(needs_erasure: bool) -> Transition {
        let done = Self { needs_erasure, ..Self::default() }.done();
        Transition { reply: Reply::Refused(Refusal::ArchiveOutdated), ..done }
    }

    pub(crate) fn put(&mut self, key: Vec<u8>, value: &impl Encode<()>) {
        self.writes.push((key, Some(encode(value))));
    }

    pub(crate) fn put_empty(&mut self, key: Vec<u8>) {
        self.writes.push((key, Some(Vec::new())));
    }

    pub(crate) fn delete(&mut self, key: Vec<u8>) {
        self.writes.push((key, None));
    }

    pub(crate) fn done(self) -> Transition {
        let event = Event::Retention(RetentionEvent::Archive(Box::new(self)));
        Transition { reply: Reply::Done, events: alloc::vec![event], effects: Vec::new() }
    }
}
