//! The command line in daily use: contexts, output formats, filters, waiting and completion.

mod contexts;
mod intents;
mod names;
mod output;
mod pasting;
mod people;
mod selections;
mod submits;

use std::process::Output;

/// The standard output of a command that must have succeeded.
#[track_caller]
fn stdout(done: Output) -> String {
    assert!(done.status.success(), "{done:?}");
    String::from_utf8(done.stdout).unwrap()
}

#[track_caller]
fn json(done: Output) -> serde_json::Value {
    serde_json::from_str(&stdout(done)).unwrap()
}

#[track_caller]
fn assert_fails(done: &Output, code: i32, message: &str) {
    assert_eq!(done.status.code(), Some(code), "{done:?}");
    assert!(String::from_utf8_lossy(&done.stderr).contains(message), "{done:?}");
}

fn words(line: &str) -> Vec<&str> {
    line.split_whitespace().collect()
}
