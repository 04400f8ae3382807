//! Why a proxy or hook cannot start or continue.

/// What went wrong, and what to do.
#[derive(Debug, thiserror::Error)]
#[error("{what}")]
pub struct Error {
    /// What went wrong and why.
    pub what: String,
    /// What to do about it.
    pub next: &'static str,
}
