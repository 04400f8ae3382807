//! The gate as programs and people use it: command line, HTTP, gRPC, and the files for operators.
#![cfg(test)]

mod bench;
mod blocked_output;
mod command_line;
mod demo;
mod deploy;
mod dev;
mod dev_edits;
mod doctor;
mod dry_runs;
mod first_steps;
mod fleet;
mod folder;
mod grpc;
mod held_back;
mod open_files;
mod policy_init;
mod policy_tests;
mod proxy;
mod python_client;
mod resolve;
mod retries;
mod reviewing;
mod sign_in;
#[path = "../support/mod.rs"]
mod support;
mod tls;
mod verify;
mod worker;
