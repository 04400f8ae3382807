//! What all commands share: options, output and failures.

pub(crate) mod failure;
pub(crate) mod global;
pub(crate) mod output;
