//! What the gate does outside, with real processes, real targets on loopback and real faults.
//!
//! Each test has a node and targets of its own. Tests wait for what targets are asked and for what
//! the gate answers, each with a deadline.

mod canary;
mod channels;
mod commands;
mod databases;
mod early_claims;
mod faults;
mod freezes;
mod halfway;
mod interfaces;
mod lookup_outages;
mod mails;
mod orders;
mod outages;
mod paused;
mod proxied;
mod restoring;
mod revisions;
mod sinks;
mod statement_values;
mod tokens;
mod undo_command;
