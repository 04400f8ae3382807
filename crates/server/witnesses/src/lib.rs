//! Outside witnesses: while this node leads it asks them to cosign the head of the audit tree, and
//! the cluster stores their answers.
//!
//! They use the protocol of <https://c2sp.org/tlog-witness>, so anybody may run one.
//! Invariant: nothing but its own cosignature waits for a witness.
#![forbid(unsafe_code)]

mod ask;
mod meters;
mod run;

pub use run::{Context, Witness, run};
