//! `qgate sink …`: where the audit log goes as it grows.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use qgate_terminal::failure::Outcome;
use qgate_terminal::global::Global;
use qgate_terminal::output::{Column, cell};

use crate::setting;
use crate::setting::{ChangeArgs, Kind};

const KIND: Kind = Kind {
    route: "sinks",
    problems: |name, source| documents::sink(name, source).err().unwrap_or_default(),
};

const LIST: &[Column<api::ListedSink>] = &[
    ("name", |row| cell(&row.name)),
    ("kind", |row| cell(&row.state.kind)),
    ("next leaf", |row| cell(&row.state.next_leaf)),
    ("lag", |row| cell(&row.state.lag_leaves)),
    ("since", |row| cell(&row.state.lag_since)),
    ("fault", |row| cell(&row.state.fault)),
    ("to", |row| cell(&row.state.to)),
];

/// Sinks.
#[derive(Debug, Subcommand)]
pub(crate) enum SinkCommand {
    /// List the configured sinks, and how much of the audit log each has received.
    #[command(after_help = "Example: qgate sink list")]
    List,
    Show(ShowArgs),
    #[command(visible_alias = "apply")]
    Put(PutArgs),
    #[command(visible_alias = "remove")]
    Delete(DeleteArgs),
}

/// Show the definition of a sink.
#[derive(Debug, Args)]
#[command(after_help = "Example: qgate sink show siem")]
pub(crate) struct ShowArgs {
    /// Name of the sink, e.g. siem
    name: String,
}

/// Create or replace a sink. A replacement continues from the old sink's position in the audit log.
#[derive(Debug, Args)]
#[command(after_help = "Example: qgate sink put siem siem.yaml")]
pub(crate) struct PutArgs {
    /// Name of the sink, made of letters, digits, `.`, `_` and `-`, e.g. siem
    name: String,
    /// YAML file that defines the sink, or `-` for standard input, e.g. siem.yaml
    #[arg(value_name = "FILE")]
    file: PathBuf,
    #[command(flatten)]
    change: ChangeArgs,
}

/// Delete a sink and its saved position in the audit log.
#[derive(Debug, Args)]
#[command(after_help = "Example: qgate sink delete siem")]
pub(crate) struct DeleteArgs {
    /// Name of the sink, e.g. siem
    name: String,
    #[command(flatten)]
    change: ChangeArgs,
}

/// Runs `qgate sink …`.
pub(crate) async fn run(global: &Global, command: SinkCommand) -> Outcome {
    match command {
        SinkCommand::List => setting::list::<api::SinkList>(global, &KIND, LIST).await,
        SinkCommand::Show(args) => {
            setting::show(global, &KIND, &args.name, |sink: api::Sink| sink.document).await
        }
        SinkCommand::Put(args) => {
            setting::put(global, &KIND, &args.name, &args.file, args.change).await
        }
        SinkCommand::Delete(args) => setting::delete(global, &KIND, &args.name, args.change).await,
    }
}
