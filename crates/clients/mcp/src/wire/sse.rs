//! Server-sent events that carry JSON-RPC messages.

pub(crate) use sse::{Decoder, Event};

use calls::json::Object;

/// Access to the data of an event as a message.
pub(crate) trait JsonEvent {
    /// Returns the message that the event carries.
    fn message(&self) -> Option<Object>;

    /// Replaces the message and keeps the other fields, so that clients can resume.
    fn carrying(self, message: &Object) -> Self;
}

impl JsonEvent for Event {
    fn message(&self) -> Option<Object> {
        Object::parse(self.data.as_deref()?).ok()
    }

    fn carrying(mut self, message: &Object) -> Self {
        self.data = Some(message.to_string());
        self
    }
}
