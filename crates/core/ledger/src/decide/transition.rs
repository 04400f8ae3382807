//! The result of one command: reply, events and effects.
//!
//! Pure: reads through [`Read`], takes time from [`Stamp`], writes nothing.

use alloc::vec::Vec;

use crate::forms::intents::{Head, Submitted};
use crate::forms::{Effect, Event, Reply};

/// All results of one command.
#[derive(Debug, Clone, PartialEq)]
pub struct Transition {
    /// To the caller, after the batch is written.
    pub reply: Reply,
    /// To be recorded, in this order.
    pub events: Vec<Event>,
    /// Hints for the node that applies it.
    pub effects: Vec<Effect>,
}

impl Transition {
    /// A reply that changes nothing.
    pub(crate) fn reply(reply: Reply) -> Self {
        Self { reply, events: Vec::new(), effects: Vec::new() }
    }

    /// The head of the intent that the command has accepted, if it has accepted one.
    pub(crate) fn accepted(&self) -> Option<&Head> {
        self.events.iter().find_map(|event| match event {
            Event::Submitted(Submitted { head, .. }) => Some(&**head),
            _ => None,
        })
    }
}
