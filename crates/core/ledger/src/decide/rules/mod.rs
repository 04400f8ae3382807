//! Applying policies, and checking intents against their budgets and order rules.

pub(crate) mod check;
pub(crate) mod policies;
pub(crate) mod room;
pub(crate) mod verdict;
