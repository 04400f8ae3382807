//! `qgate channel …`: who is notified of what happens to intents.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use client::Request;
use qgate_terminal::failure::{Exit, Outcome};
use qgate_terminal::global::Global;
use qgate_terminal::output::{Column, cell};
use qgate_terminal::shell;

use crate::setting;
use crate::setting::{ChangeArgs, Kind};

const KIND: Kind = Kind {
    route: "channels",
    problems: |name, source| documents::channel(name, source).err().unwrap_or_default(),
};

const LIST: &[Column<api::ListedChannel>] = &[
    ("name", |row| cell(&row.name)),
    ("kind", |row| cell(&row.compiled.kind)),
    ("events", |row| cell(&row.compiled.events)),
    ("resources", |row| cell(&row.compiled.resources)),
    ("groups", |row| cell(&row.compiled.groups)),
    ("signed", |row| cell(&row.compiled.signed)),
    ("url", |row| cell(&row.compiled.url)),
];

const DELIVERIES: &[Column<api::Delivery>] = &[
    ("delivery", |row| cell(&row.id)),
    ("status", |row| cell(&row.status)),
    ("event", |row| cell(&row.event)),
    ("intent", |row| cell(&row.intent_id)),
    ("attempts", |row| cell(&row.attempts)),
    ("fired", |row| cell(&row.fired_at)),
    ("next attempt", |row| cell(&row.next_attempt_at)),
    ("ended", |row| cell(&row.ended_at)),
    ("error", |row| cell(&row.error)),
];

/// Channels.
#[derive(Debug, Subcommand)]
pub(crate) enum ChannelCommand {
    /// List the configured channels.
    #[command(after_help = "Example: qgate channel list")]
    List,
    Show(ShowArgs),
    Put(PutArgs),
    Delete(DeleteArgs),
    Deliveries(DeliveriesArgs),
}

/// Show the definition of a channel.
#[derive(Debug, Args)]
#[command(after_help = "Example: qgate channel show ops")]
pub(crate) struct ShowArgs {
    /// Name of the channel, e.g. ops
    name: String,
}

/// Create or replace a channel.
#[derive(Debug, Args)]
#[command(after_help = "Example: qgate channel put ops ops.yaml --if-version 3")]
pub(crate) struct PutArgs {
    /// Name of the channel, made of letters, digits, `.`, `_` and `-`, e.g. ops
    name: String,
    /// YAML file that defines the channel, or `-` for standard input, e.g. ops.yaml
    #[arg(value_name = "FILE")]
    file: PathBuf,
    #[command(flatten)]
    change: ChangeArgs,
}

/// Delete one channel.
#[derive(Debug, Args)]
#[command(after_help = "Example: qgate channel delete ops")]
pub(crate) struct DeleteArgs {
    /// Name of the channel, e.g. ops
    name: String,
    #[command(flatten)]
    change: ChangeArgs,
}

/// List a channel's sent and pending notifications (deliveries), newest first.
#[derive(Debug, Args)]
#[command(after_help = "Example: qgate channel deliveries ops --limit 20")]
pub(crate) struct DeliveriesArgs {
    /// Name of the channel, which may be a deleted one, e.g. ops
    name: String,
    /// Maximum number of rows to show, e.g. 20
    #[arg(long, value_name = "N")]
    limit: Option<u64>,
    /// Show deliveries older than this one, to continue from the previous page,
    /// e.g. del_2c2846cac3071a90
    #[arg(long, value_name = "DELIVERY")]
    before: Option<String>,
}

/// Runs `qgate channel …`.
pub(crate) async fn run(global: &Global, command: ChannelCommand) -> Outcome {
    match command {
        ChannelCommand::List => setting::list::<api::ChannelList>(global, &KIND, LIST).await,
        ChannelCommand::Show(args) => {
            setting::show(global, &KIND, &args.name, |channel: api::Channel| channel.document).await
        }
        ChannelCommand::Put(args) => {
            setting::put(global, &KIND, &args.name, &args.file, args.change).await
        }
        ChannelCommand::Delete(args) => {
            setting::delete(global, &KIND, &args.name, args.change).await
        }
        ChannelCommand::Deliveries(args) => deliveries(global, args).await,
    }
}

async fn deliveries(global: &Global, args: DeliveriesArgs) -> Outcome {
    let request = Request::get(&["v1", "channels", &args.name, "deliveries"])
        .query_if("limit", args.limit.map(|limit| limit.to_string()))
        .query_if("before", args.before);
    let answer = global.client()?.fetch::<api::DeliveryList>(request).await?;
    let output = global.output();
    output.rows(&answer.body, &answer.data.deliveries, DELIVERIES);
    if let Some(next) = answer.data.next {
        let name = shell::operand(&args.name);
        output.say(&format!("\nmore: qgate channel deliveries --before {next} {name}"));
    }
    Ok(Exit::Done)
}
