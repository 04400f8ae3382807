//! What an operator meets when nodes die, stop or lose their data, and when links fail.
//!
//! `QGATE_FAULTS_GATE` names another binary to test.

mod links;
mod nodes;

use std::path::PathBuf;

fn gate() -> PathBuf {
    std::env::var_os("QGATE_FAULTS_GATE").unwrap_or(env!("CARGO_BIN_EXE_qgate").into()).into()
}
