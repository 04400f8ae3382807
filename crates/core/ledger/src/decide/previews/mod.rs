//! Reading the target before a write, and judging the intent by what was read.

mod invalid_statement;
pub(crate) mod needed;
pub(crate) mod preview;
mod retry;
