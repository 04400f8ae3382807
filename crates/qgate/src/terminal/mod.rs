//! What all commands share: options, output and failures.

pub(crate) mod connection;
pub(crate) mod contexts;
pub(crate) mod failure;
pub(crate) mod global;
pub(crate) mod names;
pub(crate) mod output;
pub(crate) mod sheet;
