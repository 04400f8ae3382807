//! The archive: the leader moves old intents and audit entries to a bucket, and every node fetches
//! them for reads. Decision 36 explains the design.
//!
//! Promise: no submit waits for the bucket.
//! Invariant: the ledger learns of an object only after that object has been read back.
#![forbid(unsafe_code)]

mod archiver;
mod check;
mod compare;
mod deletion;
mod error;
mod export;
mod folder;
mod leader;
mod markers;
mod meters;
mod moves;
mod node;
mod object;
mod retention;
mod seal;
mod settings;
mod source;

pub use archiver::{Archiver, watch_unconfigured};
pub use check::{find_damaged, find_missing};
pub use error::ArchiveError;
pub use object::load;
pub use settings::Settings;
pub use source::source;
