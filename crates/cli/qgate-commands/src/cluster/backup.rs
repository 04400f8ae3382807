//! `qgate cluster backup`: a backup of a cluster's state, on the disk of a running node.

use std::time::Duration;

use client::Request;
use qgate_terminal::failure::{Exit, Outcome};
use qgate_terminal::global::Global;
use qgate_terminal::output::{Column, cell, note};
use types::limits::BACKUP_MS_MAX;

const BACKUP: &[Column<api::Backup>] = &[
    ("node", |row| cell(&row.node_id)),
    ("directory on it", |row| cell(&row.path)),
    ("last entry", |row| cell(&row.index)),
    ("state hash", |row| cell(&row.state_hash)),
    ("audit leaves", |row| cell(&row.tree_size)),
    ("audit root", |row| cell(&row.tree_root)),
];

/// Runs `qgate cluster backup`.
pub(crate) async fn run(global: &Global) -> Outcome {
    let request = Request::post(&["v1", "cluster", "backup"], &api::Empty {})
        .patience(Duration::from_millis(BACKUP_MS_MAX));
    let answer = global.client()?.fetch(request).await?;
    global.output().answer(&answer, BACKUP);
    note("copy it to another machine: on that node's disk it is lost with the node");
    Ok(Exit::Done)
}
