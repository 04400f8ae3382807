//! The notifier: notifies people and programs of what happens to intents, and sends the audit log
//! to sinks.
//!
//! Pending notifications are rows of the ledger; this sends them and reports the results. After a
//! restart or a change of leader it continues from the rows, so a receiver may get a notification
//! twice, under one id.
//! Invariant: whether a receiver answers changes nothing about an intent.
#![forbid(unsafe_code)]

mod context;
mod email;
#[cfg(test)]
mod fixtures;
mod json;
mod message;
mod meters;
mod pace;
mod run;
mod send;
mod sinks;
mod slack;
mod test_message;
mod undelivered;
mod values;
mod webhook;

pub use context::Context;
pub use run::run;
pub use send::check;
pub use sinks::{SinkContext, run_sinks};
pub use slack::clicks::{Click, Interaction, SlackSignature};
pub use test_message::send_test;
pub use webhook::signature;
