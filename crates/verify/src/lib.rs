//! Verifies receipts and exports of the audit log, archives and streams, offline: signatures,
//! consistency with the trusted head, every leaf, and that the leaves follow the rules.
//!
//! Promise: what passes was signed by the nodes whose keys were given. Only files are read.
#![forbid(unsafe_code)]

mod archive;
mod archive_files;
mod delegations;
mod disclosed;
mod export;
mod fault;
mod keys;
mod lifecycle;
mod meaning;
mod period;
mod quorum;
mod receipt;
mod standing;
mod story;
mod stream;
mod stream_line;
mod trusted;

use std::path::PathBuf;

use audit_json::times::read_time;
use clap::Args;
use types::LogTime;

pub use fault::Fault;
pub use meaning::LogChecker;

use crate::keys::Keys;
use crate::period::Coverage;
use crate::trusted::Trusted;

/// Starts the last line of an export that ends before its signed tree does. The hashes of the
/// consistency proof between the two follow, in base64 and separated by spaces.
pub const CONSISTENCY_PREFIX: &str = "consistency ";

/// The files to verify, and the trusted keys.
#[derive(Debug, Clone, Args)]
pub struct Files {
    /// File to verify, written by `qgate intent receipt`, `qgate audit export` or a sink,
    /// or a directory with the readable files of an archive, e.g. audit.txt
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
    #[command(flatten)]
    questions: Questions,
    /// Read the file as the output of an audit log sink, instead of as a receipt or an export
    #[arg(long, conflicts_with_all = ["witnesses", "explain", "document", "since", "until"])]
    stream: bool,
    /// Additional files from the same sink or archive, in any order, e.g. node-2.ndjson
    #[arg(value_name = "FILE")]
    more: Vec<PathBuf>,
}

/// What is asked of a file besides its validity.
#[derive(Debug, Clone, Default, Args)]
struct Questions {
    /// Tell the story of a receipt's intent in sentences
    #[arg(long)]
    explain: bool,
    /// Check that this file is the payload that a receipt discloses, e.g. refund.json
    #[arg(long, value_name = "FILE")]
    document: Option<PathBuf>,
    /// Check that an export or archive has every entry from this time or date on, e.g. 2026-11-01
    #[arg(long, value_name = "TIME", value_parser = read_time)]
    since: Option<LogTime>,
    /// Check that an export or archive has every entry before this time or date, e.g. 2026-12-01
    #[arg(long, value_name = "TIME", value_parser = read_time)]
    until: Option<LogTime>,
}

/// What a valid file proves, in words for people.
#[derive(Debug)]
pub struct Findings {
    /// One line about the file as a whole.
    pub summary: String,
    /// The answers to further questions, line by line.
    pub details: Vec<String>,
    /// What was not checked, although the user may expect it.
    pub warnings: Vec<String>,
}

impl Findings {
    fn new(summary: String) -> Self {
        Self { summary, details: Vec::new(), warnings: Vec::new() }
    }
}

impl VerifyOptions {
    /// Verifies the files.
    ///
    /// # Errors
    /// The first fault.
    pub fn check(&self) -> Result<Findings, Fault> {
        examine(&self.files, &self.more, &self.questions, self.stream)
    }
}

/// Verifies a receipt or an export with these keys, and for consistency with the trusted head,
/// which the new one replaces. Returns a summary for people.
///
/// # Errors
/// The first fault.
pub fn check(files: &Files) -> Result<String, Fault> {
    examine(files, &[], &Questions::default(), false).map(|findings| findings.summary)
}

/// Verifies the stream of a sink as [`check`] does: the file, and more files of the same log, in
/// any order.
///
/// # Errors
/// The first fault.
pub fn check_stream(files: &Files, more: &[PathBuf]) -> Result<String, Fault> {
    examine(files, more, &Questions::default(), true).map(|findings| findings.summary)
}

fn examine(
    files: &Files,
    more: &[PathBuf],
    questions: &Questions,
    is_stream: bool,
) -> Result<Findings, Fault> {
    if archive_files::is_archive(&files.file) {
        examine_archive(files, more, questions)
    } else if is_stream {
        examine_stream(files, more)
    } else if more.is_empty() {
        examine_file(files, questions)
    } else {
        Err(Fault::unreadable("check one receipt or export at a time; for a sink, add --stream"))
    }
}

fn examine_archive(
    files: &Files,
    more: &[PathBuf],
    questions: &Questions,
) -> Result<Findings, Fault> {
    let Files { file, keys, witnesses, trusted } = files;
    if questions.explain || questions.document.is_some() || witnesses.is_some() {
        let what = "--explain, --document and --witnesses do not apply to an archive";
        return Err(Fault::unreadable(what));
    }
    let keys = Keys::read(keys, None)?;
    let trusted = trusted.as_deref().map(|path| Trusted::read(path, &keys)).transpose()?;
    let coverage = Coverage::new(questions.since, questions.until)?;
    let paths = [file].into_iter().chain(more).cloned().collect();
    let (mut findings, note) = archive::check(paths, &keys, trusted.as_ref(), coverage)?;
    findings.warnings.extend(trusted.map(|old| old.replace(&note)).transpose()?.flatten());
    Ok(findings)
}

fn examine_file(files: &Files, questions: &Questions) -> Result<Findings, Fault> {
    let Files { file, keys, witnesses, trusted } = files;
    let keys = Keys::read(keys, witnesses.as_deref())?;
    let trusted = trusted.as_deref().map(|path| Trusted::read(path, &keys)).transpose()?;
    let coverage = Coverage::new(questions.since, questions.until)?;
    let mut lines = fault::open(file)?;
    let (first, blank_lines) = fault::first_line(&mut lines)?;
    if first.starts_with('{') {
        return Err(Fault::unreadable("this is the stream of a sink: check it with --stream"));
    }
    if first.starts_with("quorum-gate-export/") {
        if questions.explain || questions.document.is_some() {
            return Err(Fault::unreadable(
                "--explain and --document need a receipt, which `qgate intent receipt` writes",
            ));
        }
        let (mut findings, note) =
            export::check(&first, &mut lines, (&keys, trusted.as_ref()), coverage)?;
        findings.warnings.extend(trusted.map(|old| old.replace(&note)).transpose()?.flatten());
        return Ok(findings);
    }
    if !first.starts_with("quorum-gate-") {
        return Err(Fault::unreadable(format!(
            "line {} does not begin a receipt or an export; remove any text or spaces before \
             `quorum-gate-`",
            blank_lines + 1
        )));
    }
    // Otherwise the signed head of any receipt would be trusted from then on.
    if trusted.is_some() {
        return Err(Fault::unreadable(
            "a receipt does not prove that the log is consistent: check it without --trusted",
        ));
    }
    if coverage.is_requested() {
        return Err(Fault::unreadable(
            "--since and --until need an export, which `qgate audit export` writes",
        ));
    }
    let receipt::ProvenReceipt { summary, leaves, disclosed } =
        receipt::check((&first, blank_lines), &mut lines, &keys)?;
    let mut findings = Findings::new(summary);
    if questions.explain {
        findings.details = story::tell(&leaves, disclosed.as_ref());
    }
    if let Some(document) = &questions.document {
        findings.details.push(disclosed.unwrap_or_default().compare(document, &leaves)?);
    }
    Ok(findings)
}

fn examine_stream(files: &Files, more: &[PathBuf]) -> Result<Findings, Fault> {
    let Files { file, keys, witnesses, trusted } = files;
    let keys = Keys::read(keys, witnesses.as_deref())?;
    let trusted = trusted.as_deref().map(|path| Trusted::read(path, &keys)).transpose()?;
    let all = [file].into_iter().chain(more);
    let (summary, note) = stream::check(all, &keys, trusted.as_ref())?;
    let mut findings = Findings::new(summary);
    findings.warnings.extend(trusted.map(|old| old.replace(&note)).transpose()?.flatten());
    Ok(findings)
}
