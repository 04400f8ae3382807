//! `qgate-verify`: verifies a receipt or an export of the audit log, or the stream of a sink,
//! offline, and trusts only the keys that it is given.
//!
//! Promise: 0 only if the signature is valid, every leaf is the one that was signed, and the leaves
//! follow the rules; else the exit code says what is wrong, and the last line where.
#![forbid(unsafe_code)]

use std::io::Write as _;
use std::process::ExitCode;

use clap::Parser;

/// The exit code for invalid files and arguments.
const UNREADABLE: u8 = 5;

/// Verify a receipt, an audit log export, an archive or the output of a sink, offline.
#[derive(Debug, Parser)]
#[command(
    version,
    after_help = "Examples:\n  \
    qgate audit keys --out keys.txt\n  \
    qgate audit export --out audit.txt\n  \
    qgate-verify audit.txt --keys keys.txt --trusted checkpoint.txt\n  \
    qgate-verify audit.txt --keys keys.txt --since 2026-11-01 --until 2026-12-01\n  \
    qgate-verify receipt.txt --keys keys.txt --explain --document refund.json\n  \
    qgate-verify archive/readable --keys keys.txt --until 2026-12-01\n  \
    qgate-verify --stream audit.ndjson --keys keys.txt\n\n\
    Exit codes:\n  \
    0  The file is valid.\n  \
    1  No trusted key signed the file, or witness signatures are missing.\n  \
    2  The audit log forked or was rolled back.\n  \
    3  An entry or a disclosed value was changed, or an entry is missing or repeated.\n  \
    4  The recorded events violate the gate's rules.\n  \
    5  The file or the command line is invalid."
)]
struct Args {
    #[command(flatten)]
    asked: verify::VerifyOptions,
}

fn main() -> ExitCode {
    let Args { asked } = match Args::try_parse() {
        Ok(args) => args,
        Err(error) => {
            _ = error.print();
            // clap's usual 2 would mean that the log forked.
            return ExitCode::from(if error.use_stderr() { UNREADABLE } else { 0 });
        }
    };
    match asked.check() {
        Ok(verify::Findings { summary, details, warnings }) => {
            for line in [format!("ok: {summary}")].into_iter().chain(details) {
                _ = writeln!(std::io::stdout(), "{line}");
            }
            for warning in warnings {
                _ = writeln!(std::io::stderr(), "warning: {warning}");
            }
            ExitCode::SUCCESS
        }
        Err(fault) => {
            _ = writeln!(std::io::stderr(), "qgate-verify: {fault}");
            ExitCode::from(fault.exit_code())
        }
    }
}
