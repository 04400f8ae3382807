//! What the reply to a submit means for its caller.
//!
//! A stored reply describes the intent as it was then. Its write may have come into doubt or been
//! undone since, so this reads the earlier intent again.

use types::{IntentId, NamespaceId, Phase};

use crate::forms::{Fault, Reply};
use crate::query::undo::rollbacks::undone_by;
use crate::query::{Read, state};

/// How a submit relates to the earlier writes of the namespace.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Answer {
    /// It has created an intent.
    New,
    /// It shares an equal intent that is still open.
    Join,
    /// Its key was used for the same request, so it gets that request's intent.
    Replay,
    /// It repeats a write whose outcome is unknown.
    InDoubt,
    /// It repeats a write that this rollback has undone, or may have.
    Undone(IntentId),
    /// It was refused, and has no intent.
    Conflict,
}

/// The answer for a submit that got this reply.
pub fn answer(ledger: &dyn Read, namespace: NamespaceId, reply: &Reply) -> Result<Answer, Fault> {
    let (reply, is_replay) = match reply {
        Reply::Replayed(first) => (&**first, true),
        reply => (reply, false),
    };
    let (earlier, answer) = match reply {
        Reply::Submitted(head, _) if is_replay => (head.id, Answer::Replay),
        Reply::Submitted(..) => return Ok(Answer::New),
        Reply::Joined(open) if is_replay => (open.id, Answer::Replay),
        Reply::Joined(open) => (open.id, Answer::Join),
        Reply::Duplicate(found) => (found.first, Answer::Conflict),
        _ => return Ok(Answer::Conflict),
    };
    // The stored refusal of a duplicate does not keep the first intent out of the archive.
    let Some(head) = state::head(ledger, namespace, earlier)? else { return Ok(answer) };
    if head.phase == Phase::InDoubt {
        return Ok(Answer::InDoubt);
    }
    Ok(undone_by(ledger, namespace, &head)?.map_or(answer, Answer::Undone))
}
