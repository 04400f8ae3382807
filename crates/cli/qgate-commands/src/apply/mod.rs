//! `qgate apply`: brings groups, destinations, channels, sinks and policies to a folder's state.
//!
//! Promise: nothing changes unless the whole folder has passed the gate's checks, and a second run
//! makes only the changes that the first one did not make.

mod folder;
mod group_file;
mod plan;
mod report;
mod stray_files;

use std::path::PathBuf;

use clap::Args;
use client::Client;
use qgate_terminal::failure::{Exit, Failure, Outcome};
use qgate_terminal::global::Global;
use qgate_terminal::output::{Output, harmless};
use qgate_terminal::signals::StopSignals;

pub use self::folder::Folder;
use self::plan::{Plan, Step};
use self::report::{Kind, Report};
use crate::doctor;
use crate::policy::losses::{APPLY_AGAIN, Confirmed};

/// Bring groups, destinations, channels, sinks and policies to the state of a folder.
#[derive(Debug, Args)]
#[command(after_help = "Examples:\n  \
    qgate apply gate --dry-run\n  \
    qgate apply gate\n  \
    qgate apply gate --prune\n\n\
    The folder has the subfolder policies, and optionally groups, destinations, channels and\n\
    sinks. Each YAML file in them defines what it is named after. `qgate init` writes such a\n\
    folder. Nothing changes unless every file is valid.")]
pub(crate) struct ApplyArgs {
    /// The folder, e.g. ./gate
    #[arg(value_name = "DIR")]
    directory: PathBuf,
    /// Check the folder and show its difference from the gate, but change nothing
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    confirmed: Confirmed,
    /// Leave members who do not exist yet out of their groups, and accept rules that the groups
    /// then cannot meet. Such rules hold their intents until you apply the folder again
    #[arg(long)]
    allow_missing_members: bool,
}

/// How a folder is applied.
#[derive(Debug, Clone, Default)]
pub struct ApplyOptions {
    /// Whether to show the changes instead of making them.
    pub dry_run: bool,
    /// Whether to delete what has no file in its subfolder.
    pub prune: bool,
    /// Whether the policies may forget histories, or shorten retention.
    pub allow_forgetting: bool,
    /// Whether a member who does not exist is a warning instead of a problem.
    pub allow_missing_members: bool,
    /// The names of people who join each group that has missing members, or members by claim.
    pub stand_ins: Vec<String>,
}

/// Runs `qgate apply`.
pub(crate) async fn run(global: &Global, args: ApplyArgs) -> Outcome {
    let ApplyArgs { directory, dry_run, confirmed, allow_missing_members } = args;
    let Confirmed { prune, allow_forgetting } = confirmed;
    let options = ApplyOptions {
        dry_run,
        prune,
        allow_forgetting,
        allow_missing_members,
        stand_ins: Vec::new(),
    };
    let folder = Folder::read(&directory)?;
    let (client, mut stop) = (global.client()?, StopSignals::new()?);
    let mut report = Report::new(global.output(), dry_run);
    let applied = tokio::select! {
        applied = apply(&client, &folder, &options, &mut report) => applied,
        signal = stop.wait() => Err(Failure::refused(format!("stopped by {signal}"))),
    };
    report.finish(applied)?;
    let changes = report.checkable_changes();
    tokio::select! {
        () = doctor::warn_about_changes(&client, &changes) => {}
        _ = stop.wait() => {}
    }
    Ok(Exit::Done)
}

/// Applies a folder, and prints its problems, warnings and changes.
///
/// # Errors
/// A folder with problems, and errors of the gate.
pub async fn apply_folder(
    client: &Client,
    folder: &Folder,
    options: &ApplyOptions,
    output: Output,
) -> Result<(), Failure> {
    let mut report = Report::new(output, options.dry_run);
    let applied = apply(client, folder, options, &mut report).await;
    report.finish(applied)
}

async fn apply(
    client: &Client,
    folder: &Folder,
    options: &ApplyOptions,
    report: &mut Report,
) -> Result<(), Failure> {
    let planned = plan::plan(client, folder, options, report).await;
    // The folder's own problems are worth showing even if the gate does not answer.
    report.print_findings();
    let Plan { steps, mut versions } = planned?;
    if !report.problems.is_empty() {
        let (count, place) = (report.problems.len(), folder.directory.display());
        let what = harmless(&format!("{count} problem(s) in {place}; nothing was changed"));
        return Err(Failure::refused(what).next(APPLY_AGAIN));
    }
    report.begin(steps.iter().flat_map(|step| step.changes.iter().cloned()).collect());
    if options.dry_run {
        return Ok(());
    }
    for Step { kind, mut request, changes } in steps {
        // The gate refuses the change if somebody else has made one since the check.
        if let Some(version) = versions.get(&kind) {
            request = request.header("If-Match", version.to_string());
        }
        let answer = client.send(request).await?;
        report.record_done(changes.len());
        if kind != Kind::Group {
            versions.insert(kind, answer.read::<NewVersion>()?.version);
        }
    }
    Ok(())
}

/// What the answers to all changes of documents and policies have in common.
#[derive(serde::Deserialize)]
struct NewVersion {
    version: u64,
}
