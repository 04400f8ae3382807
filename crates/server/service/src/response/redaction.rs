//! The redaction mark that every view of an intent shows.

use ledger::forms::retention::Redaction;

use crate::response::times::iso;

/// Time and actor of the redaction; the actor is null if policy did it.
pub(crate) fn redaction_view(redaction: &Redaction) -> api::Redaction {
    api::Redaction {
        at: iso(redaction.at),
        by: redaction.by.map(|by| by.to_string()),
        index: redaction.index.0,
    }
}
