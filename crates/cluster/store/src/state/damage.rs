//! Known damage of a state.
//!
//! Invariant: this is never reset: a disk that returned one wrong byte is not trusted any more.

use std::sync::{Arc, OnceLock};

use crate::error::StoreError;

/// The first damage that was found. Clones share it.
#[derive(Debug, Clone, Default)]
pub struct Damage(Arc<OnceLock<String>>);

impl Damage {
    /// Records that something is not what was written.
    pub fn note(&self, what: impl Into<String>) {
        // The first finding is enough.
        _ = self.0.set(what.into());
    }

    /// Records an error from this node's own files, unless its cause may be temporary.
    pub fn note_error(&self, error: &StoreError) {
        match error {
            StoreError::Damaged(what) => self.note(format!("stored data is damaged: {what}")),
            other if other.is_damage() => self.note(other.to_string()),
            _ => {}
        }
    }

    /// What was found, if anything was.
    #[must_use]
    pub fn what(&self) -> Option<&str> {
        self.0.get().map(String::as_str)
    }
}
