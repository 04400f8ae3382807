//! The disk: the replicated log ([`log`]) and the state built from it ([`state`]), on RocksDB.
//!
//! Promise: what was reported durable survives a crash, or opening fails with an error.
//! Invariant: two databases without a common transaction; the state never needs an entry that the
//! log has dropped, because the log is purged only up to a flushed state.
#![forbid(unsafe_code)]

pub mod ballast;
pub mod disk;
mod engine;
mod error;
mod file_watch;
mod files;
mod keyring;
pub mod log;
mod meters;
pub mod state;

#[cfg(feature = "simulated")]
pub use engine::simulated::disk as simulated;
pub use error::{NO_SPACE, StoreError, reports_damage};
pub use file_watch::{FileWatch, Loss};
pub use keyring::MasterKey;
