//! When an intent waits for its preview, and when for people whatever the preview shows.

use types::{Destination, Outcome, Reason};

use crate::query::previews::reason;

/// Whether an intent's target is read before it is decided.
#[must_use]
pub fn comes_first(serving: Option<&Destination>, outcome: Outcome, facts: &policy::Facts) -> bool {
    let wants_rows = facts.wants_rows || serving.is_some_and(Destination::takes_statements);
    let is_decided = outcome == Outcome::Block || (outcome == Outcome::Allow && !wants_rows);
    !is_decided && serving.is_some_and(Destination::reads_rows)
}

/// A reason that tells people that the payload is not the agent's own.
pub(crate) fn revised() -> Reason {
    reason("revised", "A reviewer revised the payload: it needs approval as it is now".into())
}
