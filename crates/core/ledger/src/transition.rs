//! The result of one command: reply, events and effects.
//!
//! Pure: reads through [`Read`], takes time from [`Stamp`], writes nothing.

use alloc::vec::Vec;

use crate::event::Event;
use crate::event::intent::Submitted;
use crate::people::refusals::PeopleRefusal;
use crate::read::Fault;
use crate::reply::{Effect, Refusal, Reply};
use crate::rows::Head;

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

/// Why a command stopped early.
pub(crate) enum Stop {
    /// The request was refused.
    Refused(Refusal),
    /// State cannot be read: the node stops.
    Fault(Fault),
}

impl From<Refusal> for Stop {
    fn from(refusal: Refusal) -> Self {
        Self::Refused(refusal)
    }
}

impl From<PeopleRefusal> for Stop {
    fn from(refusal: PeopleRefusal) -> Self {
        Self::Refused(Refusal::People(refusal))
    }
}

impl From<Fault> for Stop {
    fn from(fault: Fault) -> Self {
        Self::Fault(fault)
    }
}

impl From<types::codec::CodecError> for Stop {
    fn from(error: types::codec::CodecError) -> Self {
        Self::Fault(error.into())
    }
}
