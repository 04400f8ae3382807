//! `qgate cluster …`: the leader, the progress of the log and unreachable nodes; and changes of
//! members, votes and leadership.

use std::time::Duration;

use clap::{Args, Subcommand};
use client::Request;
use qgate_terminal::failure::{Exit, Outcome};
use qgate_terminal::global::Global;
use qgate_terminal::output::{
    Column, bytes, cell, harmless, line, micros, narrow_table_of, note, table_of, wrapped,
};
use qgate_terminal::recovery::{
    CheckBackupArgs, ForceNewArgs, RecoverAdminArgs, Recovery, RehearseArgs, RestoreArgs,
};
use types::limits::CLUSTER_CHANGE_MS_MAX;

use crate::cluster::certificates::CertificatesArgs;
use crate::duration::seconds;
use crate::intent::precaution::Release;

mod backup;
mod certificates;

const CLUSTER: &[Column<api::Cluster>] = &[
    ("cluster", |row| cell(&row.cluster_id)),
    ("mode", |row| cell(&row.mode)),
    ("queried node", |row| cell(&row.node_id)),
    ("leader", |row| cell(&row.leader_id).or(Some("none".into()))),
    ("term", |row| cell(&row.term)),
    ("changing", |row| cell(&row.changing)),
    ("profile", |row| cell(&row.profile)),
    ("committed", |row| cell(&row.committed_index)),
    ("applied", |row| cell(&row.applied_index)),
    ("level", |row| cell(&row.feature_level)),
    ("backup age", |row| {
        let age = row.backup.as_ref()?.age_seconds;
        Some(age.map_or_else(|| "no complete backup known".into(), |age| format!("{age} s")))
    }),
    ("archive", |row| {
        let api::ArchiveStatus { live_since, sealed_leaves, stale_segments } =
            row.archive.as_ref()?;
        cell(&format!(
            "{sealed_leaves} audit entries before {live_since}, \
             segments to rewrite: {stale_segments}"
        ))
    }),
];

const NODES: &[Column<api::Node>] = &[
    ("node", |row| cell(&row.id)),
    ("role", |row| cell(&row.role)),
    ("region", |row| cell(&row.region)),
    ("healthy", |row| cell(&row.healthy)),
    ("applied", |row| cell(&row.applied_index)),
    ("lag", |row| cell(&row.lag)),
    ("disk free", |row| bytes(row.disk_free_bytes)),
    ("version", |row| cell(&row.version)),
    ("level", |row| cell(&row.feature_level)),
];

const NODES_WIDE: &[Column<api::Node>] = &[
    ("node", |row| cell(&row.id)),
    ("role", |row| cell(&row.role)),
    ("region", |row| cell(&row.region)),
    ("priority", |row| cell(&row.priority)),
    ("http", |row| cell(&row.http)),
    ("peer", |row| cell(&row.peer)),
    ("applied", |row| cell(&row.applied_index)),
    ("lag", |row| cell(&row.lag)),
    ("rtt", |row| micros(row.round_trip_us?)),
    ("clock", |row| micros(row.clock_offset_us?)),
    ("healthy", |row| cell(&row.healthy)),
    ("disk free", |row| bytes(row.disk_free_bytes)),
    ("disk full", |row| cell(&row.disk_full)),
    ("sync", |row| micros(row.sync_us?)),
    ("version", |row| cell(&row.version)),
    ("level", |row| cell(&row.feature_level)),
];

const CHANGED: &[Column<api::ClusterChanged>] = &[
    ("change", |row| cell(&row.change)),
    ("node", |row| cell(&row.node)),
    ("leader", |row| cell(&row.leader_id)),
    ("index", |row| cell(&row.index)),
];

const RAISED: &[Column<api::RaisedLevel>] =
    &[("level", |row| cell(&row.feature_level)), ("index", |row| cell(&row.index))];

/// The cluster.
#[derive(Debug, Subcommand)]
pub(crate) enum ClusterCommand {
    /// Show the status of the cluster, as seen by the node that answers. This works without a
    /// quorum.
    #[command(after_help = "Example: qgate cluster status --endpoint http://127.0.0.1:4000\n\n\
        Use -o wide to add addresses, priorities, round-trip times, clock offsets and disk\n\
        sync times.")]
    Status,
    /// Print a token with which a new node can join the cluster.
    #[command(after_help = "Example: qgate cluster token --valid 15m > join.token")]
    Token(TokenArgs),
    /// Promote a learner (a node that replicates data but has no Raft vote) to a voter.
    #[command(after_help = "Example: qgate cluster promote 4")]
    Promote(NodeArgs),
    /// Demote a voter to a learner, which has no Raft vote until you promote it again.
    #[command(after_help = "Example: qgate cluster demote 4")]
    Demote(NodeArgs),
    /// Remove a node permanently. Its id can never be used again.
    #[command(after_help = "Example: qgate cluster remove 4 && qgate cluster status")]
    Remove(NodeArgs),
    /// Transfer leadership to another voter. If you do not give a node, the cluster chooses one.
    /// Higher priorities than the new leader's are suspended for an hour.
    #[command(after_help = "Example: qgate cluster transfer-leader 2")]
    TransferLeader(TransferArgs),
    /// Confirm that the voters' clocks are right, so that log time jumps forward to them. Whatever
    /// is due by then expires, and you cannot undo the change.
    #[command(after_help = "Example: qgate cluster confirm-time 2026-11-27T18:00:00Z")]
    ConfirmTime(ConfirmTimeArgs),
    /// Stop holding intents as a precaution after a restore. From then on, a retry can repeat a
    /// lost write, and budgets do not count the lost writes.
    #[command(after_help = "Example: qgate cluster end-precaution --release")]
    EndPrecaution(EndPrecautionArgs),
    /// Raise a feature level that `cluster.hold_feature_level` has held. Every node must support
    /// the new level, and you cannot undo the change.
    #[command(after_help = "Example: qgate cluster status && qgate cluster raise-level")]
    RaiseLevel(RaiseLevelArgs),
    /// Write a backup of the cluster's state to the disk of the node in `--endpoint`, while that
    /// node keeps running.
    #[command(after_help = "Example: qgate cluster backup --endpoint http://127.0.0.1:4010")]
    Backup,
    /// Make every node encrypt its data with new storage keys, and destroy the old ones. The nodes
    /// do this in the background. The file `data.key` does not change.
    #[command(after_help = "Example: qgate cluster rotate-storage-keys")]
    RotateStorageKeys,
    CheckBackup(CheckBackupArgs),
    Rehearse(RehearseArgs),
    Restore(RestoreArgs),
    ForceNew(ForceNewArgs),
    RecoverAdmin(RecoverAdminArgs),
    Certificates(CertificatesArgs),
}

/// The options of `qgate cluster end-precaution`.
#[derive(Debug, Args)]
pub(crate) struct EndPrecautionArgs {
    /// List the intents that only the precaution holds, and approve them after you confirm
    #[arg(long)]
    release: bool,
    /// Do not ask for confirmation
    #[arg(long, requires = "release")]
    yes: bool,
}

/// A node of the cluster.
#[derive(Debug, Args)]
pub(crate) struct NodeArgs {
    /// Id of the node, e.g. 4
    #[arg(value_name = "NODE", value_parser = clap::value_parser!(u64).range(1..))]
    node: u64,
}

/// The time that an operator confirms.
#[derive(Debug, Args)]
pub(crate) struct ConfirmTimeArgs {
    /// The present time by a clock that you trust, e.g. 2026-11-27T18:00:00Z
    #[arg(value_name = "TIME")]
    time: String,
}

/// The new level.
#[derive(Debug, Args)]
pub(crate) struct RaiseLevelArgs {
    /// Feature level, by default the newest that every node supports, e.g. 19
    #[arg(value_name = "LEVEL")]
    level: Option<u32>,
}

/// The new leader.
#[derive(Debug, Args)]
pub(crate) struct TransferArgs {
    /// Id of the new leader, e.g. 2. If you omit it, voters with a higher priority are preferred
    #[arg(value_name = "NODE", value_parser = clap::value_parser!(u64).range(1..))]
    node: Option<u64>,
}

/// How long a token is valid.
#[derive(Debug, Args)]
pub(crate) struct TokenArgs {
    /// How long the token is valid, up to 24 hours, e.g. 1h
    #[arg(long, value_name = "TIME", default_value = "1h", value_parser = seconds)]
    valid: u64,
}

/// Runs `qgate cluster …`.
pub(crate) async fn run(global: &Global, command: ClusterCommand, recovery: Recovery) -> Outcome {
    match command {
        ClusterCommand::Status => status(global).await,
        ClusterCommand::Certificates(args) => {
            certificates::run(global.output(), &args)?;
            Ok(Exit::Done)
        }
        ClusterCommand::Backup => backup::run(global).await,
        ClusterCommand::RotateStorageKeys => {
            let exit = change(global, "rotate-storage-keys", &api::Empty {}).await?;
            note("a node has finished when its metric gate_storage_rewriting is 0 again");
            Ok(exit)
        }
        ClusterCommand::CheckBackup(args) => (recovery.check_backup)(global.output(), args),
        ClusterCommand::Rehearse(args) => (recovery.rehearse)(global.output(), args),
        ClusterCommand::Restore(args) => (recovery.restore)(global.output(), args),
        ClusterCommand::ForceNew(args) => (recovery.force_new)(global.output(), args),
        ClusterCommand::RecoverAdmin(args) => (recovery.recover_admin)(global.output(), args),
        ClusterCommand::Token(args) => token(global, args.valid).await,
        ClusterCommand::Promote(args) => {
            change(global, "promote", &api::NodeRequest { node: args.node }).await
        }
        ClusterCommand::Demote(args) => {
            change(global, "demote", &api::NodeRequest { node: args.node }).await
        }
        ClusterCommand::Remove(args) => {
            change(global, "remove", &api::NodeRequest { node: args.node }).await
        }
        ClusterCommand::EndPrecaution(args) => end_precaution(global, args).await,
        ClusterCommand::ConfirmTime(args) => {
            change(global, "confirm-time", &api::ConfirmTimeRequest { time: args.time }).await
        }
        ClusterCommand::RaiseLevel(args) => {
            let body = api::RaiseLevelRequest { level: args.level };
            let request = Request::post(&["v1", "cluster", "raise-level"], &body);
            let raised = global.client()?.fetch(request).await?;
            global.output().answer(&raised, RAISED);
            Ok(Exit::Done)
        }
        ClusterCommand::TransferLeader(args) => {
            let body = api::TransferLeaderRequest { node: args.node };
            change(global, "transfer-leader", &body).await
        }
    }
}

async fn status(global: &Global) -> Outcome {
    let (client, output) = (global.client()?, global.output());
    let answer = client.fetch(Request::get(&["v1", "cluster"])).await?;
    output.answer(&answer, CLUSTER);
    if !output.is_json() {
        output.say("");
        let nodes = &answer.data.nodes;
        line(&if output.is_wide() {
            table_of(nodes, NODES_WIDE)
        } else {
            narrow_table_of(nodes, NODES)
        });
        say_more(&answer.data);
    }
    Ok(Exit::Done)
}

/// Warnings of the queried node.
fn say_more(cluster: &api::Cluster) {
    let say = |text: &str| line(&format!("\n{}", wrapped(&harmless(text))));
    if cluster.leader_id.is_none() {
        say("warning: there is no leader, and possibly no quorum, as far as the queried node \
             knows. It cannot decide intents until a majority of the voters elects a leader.");
    }
    for node in &cluster.nodes {
        if node.healthy.is_none() {
            say(&format!("warning: node {}: it does not answer the queried node", node.id));
        }
    }
    if let Some(over) = &cluster.lead_given_away {
        let (why, ago) = (&over.why, over.seconds_ago);
        say(&format!("the queried node transferred leadership {ago} s ago: {why}"));
    }
    for api::ClusterWarning { code, level, node, message } in &cluster.warnings {
        let node = node.map_or_else(String::new, |id| format!(" node {id}:"));
        say(&format!("{level}:{node} {message} ({code})"));
    }
}

async fn change(global: &Global, verb: &str, body: &impl serde::Serialize) -> Outcome {
    let request = Request::post(&["v1", "cluster", verb], body)
        // A node catches up before it votes.
        .patience(Duration::from_millis(CLUSTER_CHANGE_MS_MAX));
    let answer = global.client()?.fetch(request).await?;
    global.output().answer(&answer, CHANGED);
    Ok(Exit::Done)
}

async fn end_precaution(global: &Global, args: EndPrecautionArgs) -> Outcome {
    if !args.release {
        let exit = change(global, "end-precaution", &api::Empty {}).await?;
        note("intents that are already held still need a decision; --release approves them");
        return Ok(exit);
    }
    let release = Release::confirm(global, args.yes).await?;
    let request = Request::post(&["v1", "cluster", "end-precaution"], &api::Empty {});
    global.client()?.fetch::<api::ClusterChanged>(request).await?;
    global.output().say("the precaution has ended");
    release.run().await
}

async fn token(global: &Global, valid: u64) -> Outcome {
    let body = api::JoinTokenRequest { valid_seconds: Some(valid) };
    let request = Request::post(&["v1", "cluster", "join-token"], &body);
    let answer = global.client()?.fetch::<api::JoinToken>(request).await?;
    if global.output().is_json() {
        global.output().answer(&answer, &[]);
        return Ok(Exit::Done);
    }
    line(&answer.data.token);
    note(&format!(
        "it is valid until {}; name its file as cluster.join.token_file of the new node",
        answer.data.expires_at
    ));
    Ok(Exit::Done)
}
