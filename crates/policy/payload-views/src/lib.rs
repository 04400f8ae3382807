//! Views of payloads for people: titles, key fields, listings of records, outlines, differences
//! and reasons.
//!
//! They use the same readers as the rules do.

pub mod changes;
mod declared;
pub mod describe;
pub mod diff;
pub mod listing;
mod operations;
mod outline;
pub mod reasons;

pub use declared::{Declared, DeclaredAmount, declaration_of, with_decimals, with_reader};
pub use expression::Number;
pub use outline::{Amount, Amounts, Figure, Outline, Sample, Shown};
