//! Sameness: whether a submit is a new write, or repeats an earlier one.
//!
//! [`Write`] defines the content and the place of a write. The settings of a submit and the policy
//! choose how it is compared with earlier ones. The first setting in this table that finds an
//! earlier intent decides, and [`answer`] says what that means for the caller.
//!
//! | setting | module | finds an intent that | reply |
//! |---|---|---|---|
//! | `Idempotency-Key`, `Gate-Call-Key` | `keys` | has the key | the first reply |
//! | `twins=refuse` | `twins` | is open, whatever its metadata | a refusal |
//! | `repeat_window` | `repeats` | is equal, and has run | a duplicate |
//! | `join` | `join` | is equal, and is open | that intent |
//! | `idempotency_key` in the body | `duplicates` | has the key | a duplicate |
//! | a dedup rule | `windows` | has the rule's values | a duplicate |
//!
//! All commands have request keys, so a session looks at those before it runs one. Dedup windows
//! are found by the judgement. `recognise` tries the others. For a new intent, `rejections`
//! says whether people have rejected an equal one.
//!
//! Invariant: the order and the digests are those of every release, because old logs must replay
//! to the same state, and old intents must be recognised.

pub(crate) mod answer;
pub(crate) mod duplicates;
mod join;
pub(crate) mod recognise;
pub(crate) mod repeats;
pub(crate) mod submission;
mod twins;
