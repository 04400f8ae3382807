//! The HTTP API as clients see it: the router with a real gate and an in-memory log.
#![cfg(test)]

#[path = "../support/mod.rs"]
mod support;

mod access;
mod admin;
mod approvals;
mod archived;
mod archiver;
mod audit;
mod execution;
mod intents;
mod lookup_answers;
mod old_rows;
mod people;
mod server;
mod statistics;
