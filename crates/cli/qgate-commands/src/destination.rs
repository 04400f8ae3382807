//! `qgate destination …`: how allowed intents are carried out, target by target.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use qgate_terminal::failure::Outcome;
use qgate_terminal::global::Global;
use qgate_terminal::output::{Column, cell, harmless, note};
use yaml_reader::Problem;

use crate::doctor::{Changed, warn_about_changes};
use crate::setting;
use crate::setting::{ChangeArgs, Kind};

const KIND: Kind = Kind { route: "destinations", problems };

const LIST: &[Column<api::ListedDestination>] = &[
    ("name", |row| cell(&row.name)),
    ("kind", |row| cell(&row.kind)),
    ("execute", |row| cell(&row.execute)),
    ("environment", |row| cell(&row.environment)),
    ("idempotency", |row| cell(&row.idempotency)),
    ("promise", |row| cell(&row.promise)),
    ("paused_until", |row| cell(&row.paused.as_ref()?.next_try_at)),
];

/// The problems that the gate would report in a document, templates included; declared secrets are
/// known to nodes alone.
fn problems(name: &str, source: &[u8]) -> Vec<Problem> {
    let destination = match documents::destination(name, source) {
        Ok(destination) => destination,
        Err(problems) => return problems,
    };
    let checked = executor::connectors::check(&destination);
    let problem = |message: String| {
        let field = message.split_once(": ").map_or("", |(field, _)| field).to_owned();
        documents::problem_in(name, source, &field, message)
    };
    checked.err().map(problem).into_iter().collect()
}

/// Destinations.
#[derive(Debug, Subcommand)]
pub(crate) enum DestinationCommand {
    /// List the configured destinations.
    #[command(after_help = "Example: qgate destination list")]
    List,
    Show(ShowArgs),
    Put(PutArgs),
    Delete(DeleteArgs),
}

/// Show the definition of a destination.
#[derive(Debug, Args)]
#[command(after_help = "Example: qgate destination show crm.contacts")]
pub(crate) struct ShowArgs {
    /// Name of the destination, e.g. crm.contacts
    name: String,
}

/// Create or replace a destination.
#[derive(Debug, Args)]
#[command(after_help = "Example: qgate destination put crm.contacts crm.yaml --if-version 3")]
pub(crate) struct PutArgs {
    /// Resource that the destination serves, by name or pattern, e.g. 'crm.*'
    name: String,
    /// YAML file that defines the destination, or `-` for standard input, e.g. crm.yaml
    #[arg(value_name = "FILE")]
    file: PathBuf,
    #[command(flatten)]
    change: ChangeArgs,
}

/// Delete one destination.
#[derive(Debug, Args)]
#[command(after_help = "Example: qgate destination delete crm.contacts")]
pub(crate) struct DeleteArgs {
    /// Name of the destination, e.g. crm.contacts
    name: String,
    #[command(flatten)]
    change: ChangeArgs,
}

/// Runs `qgate destination …`.
pub(crate) async fn run(global: &Global, command: DestinationCommand) -> Outcome {
    match command {
        DestinationCommand::List => {
            setting::list::<api::DestinationList>(global, &KIND, LIST).await
        }
        DestinationCommand::Show(args) => setting::show(global, &KIND, &args.name, describe).await,
        DestinationCommand::Put(args) => {
            let exit = setting::put(global, &KIND, &args.name, &args.file, args.change).await?;
            if !args.change.dry_run {
                warn_about_changes(&global.client()?, &[(Changed::Destination, &args.name)]).await;
            }
            Ok(exit)
        }
        DestinationCommand::Delete(args) => {
            setting::delete(global, &KIND, &args.name, args.change).await
        }
    }
}

/// Prints the promise and the circuit breaker on stderr, and returns the document.
fn describe(destination: api::Destination) -> api::Document {
    note(&format!("promise: {}", harmless(&destination.promise)));
    if let Some(api::CircuitBreaker { since, next_try_at, why, .. }) = destination.paused {
        note(&harmless(&format!(
            "circuit breaker open since {since}, next try at {next_try_at}: {why}"
        )));
    }
    destination.document
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_template_that_is_never_closed_is_found_before_it_is_sent() {
        let document = |body: &str| {
            format!("kind: http\nrequest:\n  url: https://a.example/\n  body: \"{body}\"\n")
        };
        assert_eq!(problems("t.x", document("{{ payload }}").as_bytes()), []);
        let found = problems("t.x", document("{{ payload ").as_bytes());
        let [problem] = found.as_slice() else { panic!("{found:?}") };
        assert_eq!((problem.line, problem.column), (4, 9));
        assert!(problem.message.starts_with("request.body: "), "{problem}");
    }
}
