//! The ledger's part of conditions, look-ups, budgets and order rules.
//!
//! `grounds` is what a decision keeps of them, and `accounts` has the running totals. `check` asks
//! whether an intent fits, `record` books it and gives it back, and `evidence` keeps the answers of
//! look-ups. All of it exists from feature level 8 on.

pub(crate) mod accounts;
pub(crate) mod check;
pub(crate) mod events;
pub(crate) mod evidence;
pub(crate) mod grounds;
pub(crate) mod queries;
mod record;
pub(crate) mod refusal;
pub(crate) mod room;
mod undone;
pub(crate) mod verdict;
