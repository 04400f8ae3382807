//! `qgate cluster …`: the leader, the progress of the log and unreachable nodes; and changes of
//! members, votes and leadership.

use std::time::Duration;

use clap::{Args, Subcommand};
use client::{Request, Shape};
use serde_json::{Value, json};
use types::limits::CLUSTER_CHANGE_MS_MAX;

use crate::commands::agent::seconds;
use crate::commands::cluster::certificates::CertificatesArgs;
use crate::commands::cluster::restore::{ForceNewArgs, RestoreArgs};
use crate::terminal::failure::{Exit, Failure, Outcome};
use crate::terminal::global::Global;
use crate::terminal::output::{Column, harmless, line, narrow_table_of, note, table_of, wrapped};

pub(crate) mod certificates;

pub(crate) mod restore;

const CLUSTER: &[Column] = &[
    ("cluster", &["cluster_id"]),
    ("queried node", &["node_id"]),
    ("leader", &["leader_id"]),
    ("term", &["term"]),
    ("changing", &["changing"]),
    ("profile", &["profile"]),
    ("committed", &["committed_index"]),
    ("applied", &["applied_index"]),
    ("level", &["feature_level"]),
];

const NODES: &[Column] = &[
    ("node", &["id"]),
    ("role", &["role"]),
    ("region", &["region"]),
    ("healthy", &["healthy"]),
    ("applied", &["applied_index"]),
    ("lag", &["lag"]),
    ("disk free", &["disk_free_bytes"]),
    ("version", &["version"]),
    ("level", &["feature_level"]),
];

const NODES_WIDE: &[Column] = &[
    ("node", &["id"]),
    ("role", &["role"]),
    ("region", &["region"]),
    ("priority", &["priority"]),
    ("http", &["http"]),
    ("peer", &["peer"]),
    ("applied", &["applied_index"]),
    ("lag", &["lag"]),
    ("rtt", &["round_trip_us"]),
    ("clock", &["clock_offset_us"]),
    ("healthy", &["healthy"]),
    ("disk free", &["disk_free_bytes"]),
    ("disk full", &["disk_full"]),
    ("sync", &["sync_us"]),
    ("version", &["version"]),
    ("level", &["feature_level"]),
];

const CHANGED: &[Column] = &[
    ("change", &["change"]),
    ("node", &["node"]),
    ("leader", &["leader_id"]),
    ("index", &["index"]),
];

const RAISED: &[Column] = &[("level", &["feature_level"]), ("index", &["index"])];

/// The cluster.
#[derive(Debug, Subcommand)]
pub(crate) enum ClusterCommand {
    /// Show the cluster as the queried node knows it; works without a quorum too.
    #[command(after_help = "Example: qgate cluster status --endpoint http://127.0.0.1:4000\n\n\
        With -o wide it also shows addresses, priorities, round trips, clock offsets and syncs.")]
    Status,
    /// Print a token with which a new node can join the cluster.
    #[command(after_help = "Example: qgate cluster token --valid 15m > join.token")]
    Token(TokenArgs),
    /// Promote a learner (a node without a vote) to a voter.
    #[command(after_help = "Example: qgate cluster promote 4")]
    Promote(NodeArgs),
    /// Demote a voter to a learner, which does not vote until you promote it again.
    #[command(after_help = "Example: qgate cluster demote 4")]
    Demote(NodeArgs),
    /// Remove a node permanently: its id is never used again.
    #[command(after_help = "Example: qgate cluster remove 4 && qgate cluster status")]
    Remove(NodeArgs),
    /// Transfer leadership to another voter: the named one, or the best candidate.
    #[command(after_help = "Example: qgate cluster transfer-leader 2")]
    TransferLeader(TransferArgs),
    /// Raise the feature level, once every node runs a build that supports it. Irreversible.
    #[command(after_help = "Example: qgate cluster status && qgate cluster raise-level")]
    RaiseLevel(RaiseLevelArgs),
    /// Write a backup of the cluster's state on the queried node, without stopping it.
    #[command(after_help = "Example: qgate cluster backup --endpoint http://127.0.0.1:4010")]
    Backup,
    Restore(RestoreArgs),
    ForceNew(ForceNewArgs),
    Certificates(CertificatesArgs),
}

/// A node of the cluster.
#[derive(Debug, Args)]
pub(crate) struct NodeArgs {
    /// Id of the node, e.g. 4
    #[arg(value_name = "NODE", value_parser = clap::value_parser!(u64).range(1..))]
    node: u64,
}

/// The new level.
#[derive(Debug, Args)]
pub(crate) struct RaiseLevelArgs {
    /// Feature level, by default the newest that every node supports, e.g. 2
    #[arg(value_name = "LEVEL")]
    level: Option<u32>,
}

/// The new leader.
#[derive(Debug, Args)]
pub(crate) struct TransferArgs {
    /// Id of the new leader, by default the best candidate, e.g. 2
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
pub(crate) async fn run(global: &Global, command: ClusterCommand) -> Outcome {
    match command {
        ClusterCommand::Status => status(global).await,
        ClusterCommand::Certificates(args) => {
            certificates::run(global.output(), &args)?;
            Ok(Exit::Done)
        }
        ClusterCommand::Backup => restore::backup(global).await,
        ClusterCommand::Restore(args) => restore::restore(global.output(), args),
        ClusterCommand::ForceNew(args) => restore::force_new(global.output(), args),
        ClusterCommand::Token(args) => token(global, args.valid).await,
        ClusterCommand::Promote(args) => {
            change(global, "promote", &json!({ "node": args.node })).await
        }
        ClusterCommand::Demote(args) => {
            change(global, "demote", &json!({ "node": args.node })).await
        }
        ClusterCommand::Remove(args) => {
            change(global, "remove", &json!({ "node": args.node })).await
        }
        ClusterCommand::RaiseLevel(args) => {
            let body = args.level.map_or_else(|| json!({}), |level| json!({ "level": level }));
            let request = Request::post(&["v1", "cluster", "raise-level"], &body)
                .expecting(&[("feature_level", Shape::Number)]);
            let raised = global.client()?.send(request).await.map_err(|error| {
                Failure::from(error).next_if_unknown("this node runs an older build: upgrade it")
            })?;
            global.output().fields(&raised.body, RAISED);
            Ok(Exit::Done)
        }
        ClusterCommand::TransferLeader(args) => {
            let body = args.node.map_or_else(|| json!({}), |node| json!({ "node": node }));
            change(global, "transfer-leader", &body).await
        }
    }
}

async fn status(global: &Global) -> Outcome {
    let (client, output) = (global.client()?, global.output());
    let answer = client
        .send(Request::get(&["v1", "cluster"]).expecting(&[
            ("cluster_id", Shape::Text),
            ("term", Shape::Number),
            ("nodes", Shape::List),
        ]))
        .await?;
    let mut shown = answer.body.clone();
    if !output.is_json() && shown["leader_id"].is_null() {
        shown["leader_id"] = "none".into();
    }
    output.fields(&shown, CLUSTER);
    if !output.is_json() {
        output.say("");
        let nodes = answer.body["nodes"].as_array().map_or(&[][..], Vec::as_slice);
        line(&if output.is_wide() {
            table_of(nodes, NODES_WIDE)
        } else {
            narrow_table_of(nodes, NODES)
        });
        say_more(&answer.body);
    }
    Ok(Exit::Done)
}

/// Warnings of the queried node.
fn say_more(body: &Value) {
    let text = |value: &Value, name: &str| harmless(value[name].as_str().unwrap_or_default());
    let say = |text: &str| line(&format!("\n{}", wrapped(text)));
    if body["leader_id"].is_null() {
        say("warning: there is no leader, and possibly no quorum, as far as the queried node \
             knows. It cannot decide intents until a majority of the voters elects a leader.");
    }
    for node in body["nodes"].as_array().into_iter().flatten() {
        if node["healthy"].is_null() {
            say(&format!("warning: node {}: it does not answer the queried node", node["id"]));
        }
    }
    if let Some(over) = body.get("lead_given_away").filter(|over| !over.is_null()) {
        let (why, ago) = (text(over, "why"), &over["seconds_ago"]);
        say(&format!("the queried node transferred leadership {ago} s ago: {why}"));
    }
    for warning in body["warnings"].as_array().into_iter().flatten() {
        let node = warning["node"].as_u64().map_or_else(String::new, |id| format!(" node {id}:"));
        let (level, message) = (text(warning, "level"), text(warning, "message"));
        say(&format!("{level}:{node} {message} ({})", text(warning, "code")));
    }
}

async fn change(global: &Global, verb: &str, body: &Value) -> Outcome {
    let request = Request::post(&["v1", "cluster", verb], body)
        // A node catches up before it votes.
        .patience(Duration::from_millis(CLUSTER_CHANGE_MS_MAX))
        .expecting(&[("change", Shape::Text), ("index", Shape::Number)]);
    let answer = global.client()?.send(request).await?;
    global.output().fields(&answer.body, CHANGED);
    Ok(Exit::Done)
}

async fn token(global: &Global, valid: u64) -> Outcome {
    let body = json!({ "valid_seconds": valid });
    let request = Request::post(&["v1", "cluster", "join-token"], &body)
        .expecting(&[("token", Shape::Text), ("expires_at", Shape::Text)]);
    let answer = global.client()?.send(request).await?;
    if global.output().is_json() {
        global.output().fields(&answer.body, &[]);
        return Ok(Exit::Done);
    }
    line(answer.text("token").unwrap_or_default());
    note(&format!(
        "it is valid until {}; name its file as cluster.join.token_file of the new node",
        answer.text("expires_at").unwrap_or_default()
    ));
    Ok(Exit::Done)
}
