//! The description of a stored intent: its title, its key fields and its view.

use ledger::Content;
use payload_views::describe::{Audience, Described, Description};
use policy::PolicySet;

/// Describes a stored intent. `payload` is `None` if there is none, or if it was not read.
#[must_use]
pub fn describe(
    (content, payload): (&Content, Option<&[u8]>),
    set: &PolicySet,
    audience: Audience,
) -> Description {
    let intent = Described {
        proposal: &content.proposal,
        reasons: &content.decision.reasons,
        payload,
        is_erased: content.redacted.is_some(),
    };
    Description::new(&intent, set, audience)
}
