//! `qgate sink …`: where the audit log goes as it grows.

use std::path::PathBuf;

use clap::{Args, Subcommand};

use crate::commands::setting;
use crate::commands::setting::Kind;
use crate::terminal::failure::Outcome;
use crate::terminal::global::Global;

const KIND: Kind = Kind {
    route: "sinks",
    rows: &[
        ("name", &["name"]),
        ("kind", &["kind"]),
        ("next leaf", &["next_leaf"]),
        ("lag", &["lag_leaves"]),
        ("since", &["lag_since"]),
        ("fault", &["fault"]),
        ("to", &["to"]),
    ],
    changed: &[
        ("name", &["name"]),
        ("kind", &["kind"]),
        ("deleted", &["deleted"]),
        ("version", &["version"]),
        ("changed", &["changed"]),
        ("digest", &["digest"]),
    ],
    problems: |name, source| policy::documents::sink(name, source).err().unwrap_or_default(),
};

/// Sinks.
#[derive(Debug, Subcommand)]
pub(crate) enum SinkCommand {
    /// List the sinks in force, and their progress.
    #[command(after_help = "Example: qgate sink list")]
    List,
    Show(ShowArgs),
    #[command(visible_alias = "apply")]
    Put(PutArgs),
    #[command(visible_alias = "remove")]
    Delete(DeleteArgs),
}

/// Show one sink as it was put.
#[derive(Debug, Args)]
#[command(after_help = "Example: qgate sink show siem")]
pub(crate) struct ShowArgs {
    /// Its name, e.g. siem
    name: String,
}

/// Create or replace a sink; the new one continues at the cursor of the old one.
#[derive(Debug, Args)]
#[command(after_help = "Example: qgate sink put siem siem.yaml")]
pub(crate) struct PutArgs {
    /// Its name: letters, digits, `.`, `_` and `-`, e.g. siem
    name: String,
    /// Its YAML document, - reads standard input, e.g. siem.yaml
    #[arg(value_name = "FILE")]
    file: PathBuf,
    /// Only if this version of the sinks is in force, e.g. 3
    #[arg(long, value_name = "N")]
    if_version: Option<u64>,
}

/// Delete a sink and its cursor.
#[derive(Debug, Args)]
#[command(after_help = "Example: qgate sink delete siem")]
pub(crate) struct DeleteArgs {
    /// Its name, e.g. siem
    name: String,
    /// Only if this version of the sinks is in force, e.g. 3
    #[arg(long, value_name = "N")]
    if_version: Option<u64>,
}

/// Runs `qgate sink …`.
pub(crate) async fn run(global: &Global, command: SinkCommand) -> Outcome {
    match command {
        SinkCommand::List => setting::list(global, &KIND).await,
        SinkCommand::Show(args) => setting::show(global, &KIND, &args.name).await,
        SinkCommand::Put(args) => {
            setting::put(global, &KIND, &args.name, &args.file, args.if_version).await
        }
        SinkCommand::Delete(args) => {
            setting::delete(global, &KIND, &args.name, args.if_version).await
        }
    }
}
