//! Retries of look-ups: an intent that a failed look-up holds is judged again once that answers.
//!
//! The ledger lists such intents, so any leader can continue with them. `begin` says which intents
//! are listed, and `judge` decides one with new answers. `approved` lists an intent whose look-up
//! fails after its approval.
//!
//! Invariant: a held intent is listed only while no reviewer has acted on it, and an approved one
//! only until its phase changes.

pub(crate) mod approved;
pub(crate) mod begin;
pub(crate) mod judge;
