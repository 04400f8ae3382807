//! The reply to an accepted submit.
//!
//! It has the same head and content as the submit's event. A session moves them out of that event
//! once it is recorded, so they are never copied.

use types::Stamp;

use crate::forms::intents::Submitted;
use crate::forms::{Event, Reply};

/// The reply of a command, given its events. Only that of an accepted submit changes.
pub(crate) fn final_reply(reply: Reply, mut events: impl Iterator<Item = Event>) -> Reply {
    let submitted = events.find(|event| matches!(event, Event::Submitted(_)));
    let Some(Event::Submitted(Submitted { head, mut content, .. })) = submitted else {
        return reply;
    };
    // No answer shows the grounds, and another thread would have to free them.
    content.decision.grounds = None;
    Reply::Submitted(head, content)
}

/// Puts the sequence of the submit's leaf, the first of its command, into the reply.
pub(crate) fn filled_in(reply: Reply, stamp: Stamp, first_leaf: u64) -> Reply {
    match reply {
        Reply::Submitted(mut head, content)
            if head.changed_index == stamp.index && head.first_leaf == 0 =>
        {
            head.first_leaf = first_leaf;
            Reply::Submitted(head, content)
        }
        reply => reply,
    }
}
