//! The policies in force, the answers of look-ups, and the state of budgets.

pub(crate) mod accounts;
pub(crate) mod budgets;
pub(crate) mod evidence;
pub(crate) mod policies;
