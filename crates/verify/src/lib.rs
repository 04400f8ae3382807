//! Verifies receipts and exports of the audit log, and the streams of sinks, offline: signatures,
//! consistency with the trusted head, every leaf, and that the leaves follow the rules.
//!
//! Promise: what passes was signed by the nodes whose keys were given. Only files are read.
#![forbid(unsafe_code)]

mod export;
mod fault;
mod keys;
mod lifecycle;
mod meaning;
mod quorum;
mod receipt;
mod standing;
mod stream;
mod stream_line;
mod trusted;

use std::path::PathBuf;

use clap::Args;

pub use fault::Fault;

use crate::keys::Keys;
use crate::trusted::Trusted;

/// The files to verify, and the trusted keys.
#[derive(Debug, Clone, Args)]
pub struct Files {
    /// File to verify, written by `qgate intent receipt`, `qgate audit export` or a sink,
    /// e.g. audit.txt
    pub file: PathBuf,
    /// File with the nodes' public keys, from `qgate audit keys --out`, e.g. keys.txt. Keep your
    /// own copy, because anyone who can change this file can forge signatures
    #[arg(long, value_name = "FILE")]
    pub keys: PathBuf,
    /// File that specifies which witnesses must have cosigned the checkpoint, in C2SP tlog-policy
    /// format, e.g. witnesses.txt
    #[arg(long, value_name = "FILE")]
    pub witnesses: Option<PathBuf>,
    /// File that stores the last checkpoint that you verified, e.g. checkpoint.txt. The audit log
    /// must be consistent with that checkpoint, and the file is then updated
    #[arg(long, value_name = "FILE")]
    pub trusted: Option<PathBuf>,
}

/// The arguments of the command line.
#[derive(Debug, Clone, Args)]
pub struct VerifyOptions {
    #[command(flatten)]
    files: Files,
    /// Read the file as the output of an audit log sink, instead of as a receipt or an export
    #[arg(long, conflicts_with = "witnesses")]
    stream: bool,
    /// Additional files from the same sink, in any order, for use with --stream, e.g. node-2.ndjson
    #[arg(value_name = "FILE", requires = "stream")]
    more: Vec<PathBuf>,
}

impl VerifyOptions {
    /// Verifies the files; returns a summary for people.
    ///
    /// # Errors
    /// The first fault.
    pub fn check(&self) -> Result<String, Fault> {
        if self.stream { check_stream(&self.files, &self.more) } else { check(&self.files) }
    }
}

/// Verifies a receipt or an export with these keys, and for consistency with the trusted head,
/// which the new one replaces. Returns a summary for people.
///
/// # Errors
/// The first fault.
pub fn check(files: &Files) -> Result<String, Fault> {
    let Files { file, keys, witnesses, trusted } = files;
    let keys = Keys::read(keys, witnesses.as_deref())?;
    let trusted = trusted.as_deref().map(|path| Trusted::read(path, &keys)).transpose()?;
    let mut lines = fault::open(file)?;
    let first = fault::line(&mut lines)?.ok_or_else(|| Fault::unreadable("the file is empty"))?;
    if first.starts_with('{') {
        return Err(Fault::unreadable("this is the stream of a sink: check it with --stream"));
    }
    if !first.starts_with("quorum-gate-export/") {
        // Otherwise the signed head of any receipt would be trusted from then on.
        return match trusted {
            None => receipt::check(&first, &mut lines, &keys),
            Some(_) => Err(Fault::unreadable(
                "a receipt does not prove that the log is consistent: check it without --trusted",
            )),
        };
    }
    let (found, note) = export::check(&first, &mut lines, &keys, trusted.as_ref())?;
    if let Some(trusted) = &trusted {
        trusted.replace(&note)?;
    }
    Ok(found)
}

/// Verifies the stream of a sink as [`check`] does: the file, and more files of the same log, in
/// any order.
///
/// # Errors
/// The first fault.
pub fn check_stream(files: &Files, more: &[PathBuf]) -> Result<String, Fault> {
    let Files { file, keys, witnesses, trusted } = files;
    let keys = Keys::read(keys, witnesses.as_deref())?;
    let trusted = trusted.as_deref().map(|path| Trusted::read(path, &keys)).transpose()?;
    let all = [file].into_iter().chain(more);
    let (found, note) = stream::check(all, &keys, trusted.as_ref())?;
    if let Some(trusted) = &trusted {
        trusted.replace(&note)?;
    }
    Ok(found)
}
