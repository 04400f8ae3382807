//! `qgate cluster backup`, `restore` and `force-new`: a backup of a cluster's state, and a new
//! cluster created from one.
//!
//! Invariant: the last two work offline. They fill an empty data directory, on which the node
//! of the configuration starts.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use clap::builder::NonEmptyStringValueParser;
use client::Request;
use replica::{RestoreError, RestoreReason, Source, StoreError, restore_cluster};
use serde_json::{Value, json};
use types::limits::BACKUP_MS_MAX;

use crate::config::Config;
use crate::files;
use crate::keys::data_key;
use crate::node::replication::{identity, replica_config};
use crate::terminal::failure::{Exit, Failure, Outcome};
use crate::terminal::global::Global;
use crate::terminal::output::{Column, Output, cell, note};

const BACKUP: &[Column<api::Backup>] = &[
    ("node", |row| cell(&row.node_id)),
    ("directory on it", |row| cell(&row.path)),
    ("last entry", |row| cell(&row.index)),
    ("state hash", |row| cell(&row.state_hash)),
    ("audit leaves", |row| cell(&row.tree_size)),
    ("audit root", |row| cell(&row.tree_root)),
];

const BEGUN: &[Column<Value>] = &[
    ("cluster", |row| cell(&row["cluster_id"])),
    ("continues", |row| cell(&row["old_cluster_id"])),
    ("last entry", |row| cell(&row["last_index"])),
    ("of term", |row| cell(&row["last_term"])),
    ("audit leaves", |row| cell(&row["tree_size"])),
    ("put in doubt", |row| cell(&row["in_doubt"])),
    ("node", |row| cell(&row["node_id"])),
    ("data", |row| cell(&row["data_dir"])),
];

/// Restore a backup into an empty data directory, as a new single-node cluster. This works offline.
#[derive(Debug, Args)]
#[command(after_help = "Example: qgate cluster restore --config node.yaml \
    --from backup-00000000000000012345 \\\n    --by \"Ada Lovelace\" --reason \"the site burnt \
    down\"\n\n\
    The new node needs the old cluster's data key, and an id that no old node had. If it uses\n\
    peer.tls, it also needs a certificate for a new cluster id. The new cluster starts frozen,\n\
    and executes no intents until a person ends the freeze (docs/recovery.md).")]
pub(crate) struct RestoreArgs {
    /// Directory of the backup, e.g. backup-00000000000000012345
    #[arg(long, value_name = "DIR")]
    from: PathBuf,
    #[command(flatten)]
    begin: BeginArgs,
}

/// Create a new cluster from one surviving node, after a majority of nodes is permanently lost.
/// This works offline.
#[derive(Debug, Args)]
#[command(
    after_help = "Example: qgate cluster force-new --config node.yaml --from old/data \\\n    \
    --by \"Ada Lovelace\" --reason \"two of three sites are lost\"\n\n\
    The command does not change the old node's data. Never start any node of the old cluster\n\
    again, because both clusters would execute the same intents. The requirements of `qgate\n\
    cluster restore` also apply (docs/recovery.md)."
)]
pub(crate) struct ForceNewArgs {
    /// Data directory of the surviving node, which must be stopped, e.g. old/data
    #[arg(long, value_name = "DIR")]
    from: PathBuf,
    #[command(flatten)]
    begin: BeginArgs,
}

/// The new node, who creates it, and why.
#[derive(Debug, Args)]
struct BeginArgs {
    /// Configuration file of the new node, whose `data_dir` must be empty, e.g. node.yaml
    #[arg(long, value_name = "FILE")]
    config: PathBuf,
    /// Your name, for the audit log, e.g. "Ada Lovelace"
    #[arg(long, value_name = "NAME", value_parser = NonEmptyStringValueParser::new())]
    by: String,
    /// Reason for the recovery, shown in the audit log and as the reason for the freeze with which
    /// the new cluster starts, e.g. "the site burnt down"
    #[arg(long, value_name = "TEXT", value_parser = NonEmptyStringValueParser::new())]
    reason: String,
}

/// Runs `qgate cluster backup`.
pub(crate) async fn backup(global: &Global) -> Outcome {
    let request = Request::post(&["v1", "cluster", "backup"], &api::Empty {})
        .patience(Duration::from_millis(BACKUP_MS_MAX));
    let answer = global.client()?.fetch(request).await?;
    global.output().answer(&answer, BACKUP);
    note("copy it to another machine: on that node's disk it is lost with the node");
    Ok(Exit::Done)
}

/// Runs `qgate cluster restore`.
pub(crate) fn restore(output: Output, args: RestoreArgs) -> Outcome {
    begin(output, &Source::Backup(args.from), args.begin)
}

/// Runs `qgate cluster force-new`.
pub(crate) fn force_new(output: Output, args: ForceNewArgs) -> Outcome {
    begin(output, &Source::Node(args.from), args.begin)
}

fn begin(output: Output, from: &Source, args: BeginArgs) -> Outcome {
    let config = Config::load(&args.config).map_err(Failure::usage)?;
    if config.cluster.join.is_some() {
        let what = "cluster.join is for a node that joins a cluster, and this one creates one";
        return Err(Failure::usage(what).next("remove it from the configuration"));
    }
    // The old one: no other key decrypts what is sealed in the state.
    let data_key = data_key::load(&config.data_key_file, false)?;
    let settings = replica_config(&config, &data_key, identity(&config)?, true)?;
    files::make_private_dir(&config.data_dir)
        .map_err(|error| Failure::refused(error.to_string()))?;
    let words = RestoreReason { by: args.by, reason: args.reason };
    let begun = restore_cluster(&settings, from, &words).map_err(|error| failed(&error))?;
    let body = json!({
        "cluster_id": begun.cluster_id,
        "old_cluster_id": begun.old_cluster_id,
        "last_index": begun.last_index.0,
        "last_term": begun.last_term,
        "tree_size": begun.tree_size,
        "in_doubt": begun.in_doubt,
        "node_id": config.node.id,
        "data_dir": config.data_dir.display().to_string(),
    });
    output.fields(&body, &body, BEGUN);
    note(&format!(
        "start it with `qgate serve --config {}`; it executes nothing until somebody has checked \
         what is in doubt and ended the freeze (`qgate freeze --list`)",
        args.config.display()
    ));
    Ok(Exit::Done)
}

fn failed(error: &RestoreError) -> Failure {
    let failure = Failure::refused(error.to_string());
    match error {
        RestoreError::IdUsed { .. } => {
            failure.next("set another node.id, e.g. the highest plus one")
        }
        RestoreError::OtherKey(_) | RestoreError::Store(StoreError::OtherDataKey) => {
            failure.next("copy the old data.key to data_key_file; it decrypts the data")
        }
        RestoreError::SameCluster(_) => {
            failure.next("generate an id (`openssl rand -hex 16`) for `qgate cluster certificates`")
        }
        _ => failure,
    }
}
