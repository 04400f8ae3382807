//! `qgate audit keys`, `export` and `verify`, and `qgate intent receipt`: the audit log as files
//! that can be verified without a cluster.
//!
//! Promise: a file is replaced atomically: readers see the complete new one, or the old one.

use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Args;
use client::{Client, Request};
use qgate_terminal::failure::{Exit, Failure, Outcome};
use qgate_terminal::files::{NewFile, Readable};
use qgate_terminal::global::{Global, IntentRef};
use qgate_terminal::output::{Column, Output, cell, note};
use tlog::{LogKey, LogKeys};
use types::limits::{COSIGNED_WAIT_MS_MAX, PAGE_ROWS_MAX};

use crate::audit::entries::{self, Pages};
use crate::audit::period::{Period, PeriodArgs};

const KEYS: &[Column<api::AuditKey>] = &[
    ("node", |row| cell(&row.node_id)),
    ("since leaf", |row| cell(&row.since_leaf)),
    ("until leaf", |row| cell(&row.until_leaf)),
    ("at", |row| cell(&row.at)),
    ("key", |row| cell(&row.key)),
];

/// Show the public keys that verify the audit log, including retired keys.
#[derive(Debug, Args)]
#[command(after_help = "Example: qgate audit keys --out keys.txt")]
pub(crate) struct KeysArgs {
    /// Write the public keys to this file, for use with `qgate-verify`, e.g. keys.txt
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
}

/// Export the audit log to a file that `qgate-verify` checks offline.
#[derive(Debug, Args)]
#[command(after_help = "Examples:\n  \
    qgate audit export --out audit.txt\n  \
    qgate audit export --out november.txt --since 2026-11-01 --until 2026-12-01\n  \
    qgate audit export --out more.txt --from 1200")]
pub(crate) struct ExportArgs {
    /// Output file, e.g. audit.txt
    #[arg(long, value_name = "FILE")]
    out: PathBuf,
    /// Number of the first audit entry (leaf) to export, e.g. 1200. Use it to continue an earlier
    /// export that you have verified
    #[arg(long, value_name = "LEAF", default_value_t = 0, conflicts_with = "since")]
    from: u64,
    #[command(flatten)]
    period: PeriodArgs,
    #[command(flatten)]
    cosigned: Cosigned,
}

/// What the signed head of a file must have.
#[derive(Debug, Args)]
struct Cosigned {
    /// Wait until this many witnesses have cosigned everything in the file, e.g. 2
    #[arg(long, value_name = "NUMBER")]
    need: Option<usize>,
}

impl Cosigned {
    /// Adds that to a request, with the time that the node may wait for them.
    fn ask(&self, request: Request) -> Request {
        let Some(need) = self.need else { return request };
        let wait = Duration::from_millis(COSIGNED_WAIT_MS_MAX);
        request.query("witnesses", need.to_string()).patience(wait)
    }
}

/// Verify a receipt, an audit log export or the output of a sink. This works offline, like
/// `qgate-verify`.
#[derive(Debug, Args)]
#[command(after_help = "Examples:\n  \
    qgate audit verify audit.txt --keys keys.txt\n  \
    qgate audit verify --stream audit.ndjson --keys keys.txt")]
pub(crate) struct VerifyArgs {
    #[command(flatten)]
    asked: verify::VerifyOptions,
}

/// Write a receipt: a file with an intent's audit entries and proof that they are in the audit log.
#[derive(Debug, Args)]
#[command(after_help = "Example: qgate intent receipt int_2c2846cac3071a90 --out receipt.txt")]
pub(crate) struct ReceiptArgs {
    #[command(flatten)]
    intent: IntentRef,
    /// Output file, e.g. receipt.txt
    #[arg(long, value_name = "FILE")]
    out: PathBuf,
    /// Add the payloads, reasons and results, so that the receipt proves them too. Anyone who gets
    /// the file can read them
    #[arg(long)]
    disclose: bool,
    #[command(flatten)]
    cosigned: Cosigned,
}

pub(crate) async fn keys(client: &Client, output: Output, args: &KeysArgs) -> Result<(), Failure> {
    let request = Request::get(&["v1", "audit", "keys"]);
    let answer = client.fetch::<api::AuditKeys>(request).await?;
    let Some(out) = &args.out else {
        output.rows(&answer.body, &answer.data.keys, KEYS);
        return Ok(());
    };
    let keys =
        log_keys(&answer.data).ok_or_else(|| Failure::refused("the gate sent invalid keys"))?;
    write(out, &keys.to_string())?;
    note(&format!("keys written to {}; keep this file where no node can write", out.display()));
    Ok(())
}

/// The keys in an answer of the gate, if they are valid.
pub(crate) fn log_keys(answer: &api::AuditKeys) -> Option<LogKeys> {
    LogKeys::new(answer.keys.iter().map(log_key).collect::<Option<_>>()?)
}

/// A key as the gate shows it.
fn log_key(row: &api::AuditKey) -> Option<LogKey> {
    Some(LogKey { key: row.key.parse().ok()?, since: row.since_leaf, until: row.until_leaf })
}

pub(crate) async fn export(client: &Client, args: &ExportArgs) -> Result<(), Failure> {
    let unwritten = |error: std::io::Error| Failure::refused(error.to_string());
    let (first, end) = export_range(client, args).await?;
    let mut file = begin(&args.out)?;
    let mut line = |text: &str| file.write(format!("{text}\n").as_bytes()).map_err(unwritten);
    let (mut from, mut to, mut signed) = (first, None, None);
    let mut seen_index = None;
    loop {
        let request = Request::get(&["v1", "audit", "export"])
            .query("from", from.to_string())
            .query("limit", PAGE_ROWS_MAX.min(end - from).to_string())
            .query_if("to", to.map(|to: u64| to.to_string()))
            .seen_index(seen_index);
        let answer = client.send(args.cosigned.ask(request)).await?;
        let page: api::AuditExport = answer.read()?;
        seen_index = answer.index();
        if signed.is_none() {
            line(&page.head)?;
            (signed, to) = (page.note, Some(page.to));
        }
        for leaf in &page.lines {
            line(leaf)?;
        }
        match page.next {
            Some(next) if next > from && next < end => from = next,
            _ => break,
        }
    }
    let signed = signed.ok_or_else(|| Failure::refused("the gate sent no signed head"))?;
    let to = to.unwrap_or_default();
    if end < to {
        let request = Request::get(&["v1", "audit", "proof", "consistency"])
            .query("from", end.to_string())
            .query("to", to.to_string());
        let hashes = client.fetch::<api::ConsistencyProof>(request).await?.data.proof;
        line(&format!("{}{}", verify::CONSISTENCY_PREFIX, hashes.join(" ")))?;
    }
    line(tlog::CHECKPOINT_LINE)?;
    file.write(signed.as_bytes()).and_then(|()| file.finish()).map_err(unwritten)?;
    let leaves = to.min(end).saturating_sub(first);
    note(&format!("{leaves} leaves written to {}", args.out.display()));
    Ok(())
}

/// The first leaf to export, and the one after the last. The export of a period includes the
/// nearest leaf on each side of it, which proves that nothing of the period is missing.
async fn export_range(client: &Client, args: &ExportArgs) -> Result<(u64, u64), Failure> {
    let (mut first, mut end) = (args.from, u64::MAX);
    let Period { since, until } = args.period.resolve()?;
    if since.is_some() {
        let earlier = entries::search(&Period { since: None, until: since });
        let nearest = Pages::new(client, earlier.query("order", "newest")).first().await?;
        first = nearest.map_or(0, |entry| entry.sequence);
    }
    if until.is_some() {
        let later = entries::search(&Period { since: until, until: None });
        match Pages::new(client, later).first().await? {
            Some(entry) => end = entry.sequence + 1,
            None => note(
                "warning: nothing was recorded after --until yet, so the export cannot prove that \
                 it has the end of the period",
            ),
        }
    }
    if first >= end {
        return Err(Failure::usage("the export would end before it starts")
            .next("make --until later than --since or --from"));
    }
    Ok((first, end))
}

pub(crate) fn verify(output: Output, args: &VerifyArgs) -> Result<(), Failure> {
    let found = args.asked.check();
    let found = found.map_err(|fault| Failure::refused(fault.to_string()))?;
    output.say(&format!("ok: {}", found.summary));
    found.details.iter().for_each(|line| output.say(line));
    found.warnings.iter().for_each(|warning| note(&format!("warning: {warning}")));
    Ok(())
}

pub(crate) async fn receipt(global: &Global, args: ReceiptArgs) -> Outcome {
    let request = Request::get(&["v1", "intents", &args.intent.id, "receipt"])
        .query_if("disclose", args.disclose.then_some("true"));
    let answer = global.client()?.fetch::<api::Receipt>(args.cosigned.ask(request)).await?;
    write(&args.out, &answer.data.receipt)?;
    note(&format!("receipt of {} written to {}", args.intent.id, args.out.display()));
    Ok(Exit::Done)
}

/// Writes a file atomically.
fn write(path: &Path, text: &str) -> Result<(), Failure> {
    let mut file = begin(path)?;
    let written = file.write(text.as_bytes()).and_then(|()| file.finish());
    written.map_err(|error| Failure::refused(error.to_string()))
}

fn begin(path: &Path) -> Result<NewFile, Failure> {
    let begun = NewFile::create(path, Readable::All);
    begun.map_err(|error| Failure::usage(error.to_string()))
}
