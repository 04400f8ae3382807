//! `qgate inspect`: checks the data of a stopped node.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use cluster_keys::seal::DataKey;
use qgate_terminal::failure::{Exit, Failure, Outcome};
use qgate_terminal::output::{Column, Output, cell};
use replica::{ReplayError, ReplayVerdict, StoreError};
use serde_json::{Value, json};

use crate::keys::data_key;

const REPLAY: &[Column<Value>] = &[
    ("applied", |row| cell(&row["applied_index"])),
    ("committed", |row| cell(&row["committed_index"])),
    ("state hash", |row| cell(&row["state_hash"])),
    ("replay hash", |row| cell(&row["replay_hash"])),
    ("audit leaves", |row| cell(&row["tree_size"])),
    ("audit root", |row| cell(&row["tree_root"])),
    ("equal", |row| cell(&row["equal"])),
    ("verdict", |row| cell(&row["verdict"])),
];

/// Check the data of a stopped node.
#[derive(Debug, Args)]
#[command(after_help = "Example: qgate inspect --data .qgate/dev/node-1/data replay")]
pub struct InspectArgs {
    /// The node's data directory, e.g. .qgate/dev/node-1/data
    #[arg(long, value_name = "DIR")]
    data: PathBuf,
    /// The cluster's data key, which decrypts the data, e.g. /etc/quorum-gate/data.key. The default
    /// is a file `data.key` one or two directories above the data, or else in /etc/quorum-gate
    #[arg(long, value_name = "FILE")]
    data_key_file: Option<PathBuf>,
    /// Directory for temporary files, instead of the system's, e.g. ./scratch. The files take less
    /// space if this directory is on the same file system as the data
    #[arg(long, value_name = "DIR")]
    scratch: Option<PathBuf>,
    #[command(subcommand)]
    what: InspectCommand,
}

/// What to check.
#[derive(Debug, Clone, Copy, Subcommand)]
enum InspectCommand {
    /// Replay the committed Raft log and compare the result with the stored state, without changing
    /// the data. Exits with 1 if the stored state differs, is behind the Raft log or is missing.
    #[command(after_help = "Example: qgate inspect --data .qgate/dev/node-1/data replay")]
    Replay,
}

/// Runs `qgate inspect`.
pub fn inspect(output: Output, args: &InspectArgs) -> Outcome {
    let InspectCommand::Replay = args.what;
    if !args.data.is_dir() {
        return Err(Failure::usage(format!("{}: no such directory", args.data.display())));
    }
    let place = args.scratch.clone().unwrap_or_else(std::env::temp_dir);
    let scratch = tempfile::Builder::new().prefix("qgate-inspect-").tempdir_in(&place);
    let scratch = scratch.map_err(|error| {
        Failure::refused(format!("cannot create a scratch directory: {error}"))
            .next("name a directory with free space with --scratch")
    })?;
    let report = replica::replay(&args.data, scratch.path(), &key_for(args)?);
    let report = report.map_err(|error| failed(&error))?;
    let (word, failure) = told(report.verdict);
    let body = json!({
        "applied_index": report.applied_index.0,
        "committed_index": report.committed_index.0,
        "state_hash": report.state_hash.to_string(),
        "replay_hash": report.replay_hash.to_string(),
        "tree_size": report.tree_size,
        "tree_root": report.tree_root.to_string(),
        "equal": report.verdict == ReplayVerdict::Equal,
        "verdict": word,
    });
    output.fields(&body, &body, REPLAY);
    failure.map_or(Ok(Exit::Done), Err)
}

/// The data key. Without one, only data from before feature level 15 can be read.
fn key_for(args: &InspectArgs) -> Result<DataKey, Failure> {
    let usual = [args.data.join(".."), args.data.join("../.."), PathBuf::from("/etc/quorum-gate")];
    let mut usual = usual.into_iter().map(|dir| dir.join("data.key"));
    match &args.data_key_file {
        Some(file) => data_key::load(file, false),
        None => {
            let found = usual.find_map(|file| data_key::load(&file, false).ok());
            Ok(found.unwrap_or_else(DataKey::draw))
        }
    }
}

/// The name of a verdict, and its failure for people.
fn told(verdict: ReplayVerdict) -> (&'static str, Option<Failure>) {
    match verdict {
        ReplayVerdict::Equal => ("equal", None),
        ReplayVerdict::Differs => (
            "differs",
            Some(
                Failure::refused("the stored state differs from the replay of its log")
                    .next("keep the data as it is, remove the node from its cluster and report it"),
            ),
        ),
        ReplayVerdict::Behind => (
            "behind",
            Some(
                Failure::refused("the log is ahead of the stored state, as after a kill")
                    .next("start the node once, stop it cleanly, and check again"),
            ),
        ),
        ReplayVerdict::Missing => (
            "missing",
            Some(
                Failure::refused("there is a log, but no state")
                    .next("restore `state` and `CURRENT`; keep the log unchanged"),
            ),
        ),
    }
}

fn failed(error: &ReplayError) -> Failure {
    let failure = Failure::refused(error.to_string());
    match error {
        ReplayError::InUse(_) => failure.next("stop the node first"),
        ReplayError::NoData(_) => {
            failure.next("name the node's data_dir, e.g. .qgate/dev/node-1/data")
        }
        ReplayError::Copy { .. } => failure.next("name a directory with free space with --scratch"),
        ReplayError::Store(StoreError::OtherDataKey) => {
            failure.next("name the cluster's data.key with --data-key-file")
        }
        ReplayError::Purged(_) => failure.next(
            "this is normal after a restore or a snapshot; to check the audit log instead, start \
             the node and use `qgate audit export` and `qgate audit verify`",
        ),
        _ => failure,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_purged_log_is_explained() {
        let next = failed(&ReplayError::Purged(7)).next.unwrap_or_default();
        assert!(next.contains("after a restore"), "{next}");
    }
}
