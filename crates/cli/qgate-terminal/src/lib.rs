//! What all commands of `qgate` share: options, output and failures, and the files, logs, signals
//! and runtime of their process.
#![forbid(unsafe_code)]

pub mod authority_dir;
pub mod connection;
pub mod contexts;
pub mod failure;
pub mod files;
pub mod global;
pub mod key_file;
pub mod layout;
pub mod logging;
pub mod names;
pub mod output;
pub mod print_queue;
pub mod profile;
pub mod recovery;
pub mod runtime;
pub mod sheet;
pub mod shell;
pub mod signals;
pub mod small_server;
pub mod trace_export;
