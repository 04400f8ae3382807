//! Selections: the one set of filters behind lists, the queue, audit queries, totals and undo.
//!
//! Invariant: indexes only propose intents. [`Matcher::matches`] decides, so a filter means the
//! same on every route.

mod archived;
mod candidates;
mod filters;
mod matcher;
mod meanings;
pub(crate) mod sums;
mod text;
pub(crate) mod totals;
pub(crate) mod unchecked;
pub(crate) mod values;

pub(crate) use filters::Selection;
pub(crate) use matcher::Matcher;

/// The query parameters of a route: those of a selection, and its own.
macro_rules! query {
    ($($own:literal),* $(,)?) => {
        $crate::selection::query![without times: "since", "until", $($own),*]
    };
    (without times: $($own:literal),* $(,)?) => {
        &["agent", "resource", "run", "subject", "record", "outcome", "search", "approver",
            $($own),*]
    };
}
pub(crate) use query;
