//! `qgate cluster restore` and `force-new`: a new cluster from a backup or from a surviving node.
//!
//! Invariant: both work offline. They fill an empty data directory, on which the node of the
//! configuration starts.

use qgate_terminal::failure::{Exit, Failure, Outcome};
use qgate_terminal::files;
use qgate_terminal::output::{Column, Output, cell, note};
use qgate_terminal::recovery::{BeginArgs, ForceNewArgs, RestoreArgs};
use replica::{RestoreError, RestoreReason, Source, StoreError, restore_cluster};
use serde_json::{Value, json};

use crate::config::Config;
use crate::keys::data_key;
use crate::replication::{identity, replica_config};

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

/// Runs `qgate cluster restore`.
pub fn restore(output: Output, args: RestoreArgs) -> Outcome {
    begin(output, &Source::Backup(args.from), args.begin)
}

/// Runs `qgate cluster force-new`.
pub fn force_new(output: Output, args: ForceNewArgs) -> Outcome {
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
