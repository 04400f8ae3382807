//! The ledger from the outside: commands in, replies and state out.
#![cfg(test)]

mod support;

mod admin;
mod archive;
mod archived;
mod audit;
mod execution;
mod formats;
mod intents;
mod people;
mod rules;
