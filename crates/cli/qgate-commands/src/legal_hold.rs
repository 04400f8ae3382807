//! `qgate legal-hold …`: protect payloads that may be evidence from erasure.

use clap::{Args, Subcommand};
use client::{ReleasedForm, Request};
use qgate_terminal::failure::{Exit, Outcome};
use qgate_terminal::global::Global;
use qgate_terminal::names::{self, Names};
use qgate_terminal::output::{Column, cell};

const COLUMNS: &[Column<api::LegalHold>] = &[
    ("legal hold", |row| cell(&row.id)),
    ("intent", |row| cell(&row.intent)),
    ("agent", |row| cell(&row.agent)),
    ("resource", |row| cell(&row.resource)),
    ("since", |row| cell(&row.since)),
    ("until", |row| cell(&row.until)),
    ("reason", |row| cell(&row.reason)),
    ("by", |row| cell(&row.by_name)),
    ("placed", |row| cell(&row.placed_at)),
];

/// Legal holds.
#[derive(Debug, Subcommand)]
pub(crate) enum LegalHoldCommand {
    Place(PlaceArgs),
    Lift(LiftArgs),
    /// List the active legal holds.
    #[command(after_help = "Example: qgate legal-hold list")]
    List,
}

/// Protect intents from automatic and manual erasure. The legal hold covers existing and future
/// intents that match all the given options.
#[derive(Debug, Args)]
#[command(after_help = "Examples:\n  \
    qgate legal-hold place --intent int_2c2846cac3071a90 --reason 'case 4711'\n  \
    qgate legal-hold place --resource 'crm.*' --since 2026-11-01 --reason 'case 4711'")]
pub(crate) struct PlaceArgs {
    #[command(flatten)]
    scope: Scope,
    /// Reason to record in the audit log, e.g. 'case 4711'
    #[arg(long, value_name = "TEXT")]
    reason: String,
}

#[derive(Debug, Args)]
#[group(required = true, multiple = true)]
struct Scope {
    /// Protect this intent, e.g. int_2c2846cac3071a90
    #[arg(long, value_name = "INTENT")]
    intent: Option<String>,
    /// Protect the intents of this agent, by name or id, e.g. crm-bot
    #[arg(long, value_name = "AGENT")]
    agent: Option<String>,
    /// Protect the intents for this resource, by name or pattern, e.g. 'crm.*'
    #[arg(long, value_name = "NAME")]
    resource: Option<String>,
    /// Protect the intents submitted at or after this time, e.g. 2026-11-01
    #[arg(long, value_name = "TIME")]
    since: Option<String>,
    /// Protect the intents submitted before this time, e.g. 2026-12-01T00:00:00Z
    #[arg(long, value_name = "TIME")]
    until: Option<String>,
}

/// Lift a legal hold, so that it no longer protects intents from erasure.
#[derive(Debug, Args)]
#[command(after_help = "Example: qgate legal-hold lift lgh_00000000002b0000 --reason 'it is over'")]
pub(crate) struct LiftArgs {
    /// Id of the legal hold, e.g. lgh_00000000002b0000
    #[arg(value_name = "HOLD", value_parser = legal_hold_id)]
    id: String,
    /// Reason to record in the audit log, e.g. 'it is over'
    #[arg(long, value_name = "TEXT")]
    reason: String,
}

fn legal_hold_id(text: &str) -> Result<String, String> {
    text.parse::<types::LegalHoldId>().map(|id| id.to_string()).map_err(|error| error.to_string())
}

/// Runs `qgate legal-hold …`.
pub(crate) async fn run(global: &Global, command: LegalHoldCommand) -> Outcome {
    let (client, output) = (global.client()?, global.output());
    match command {
        LegalHoldCommand::Place(PlaceArgs { mut scope, reason }) => {
            names::resolve(&client, &mut scope.agent).await?;

            let Scope { intent, agent, resource, since, until } = scope;
            let body = api::LegalHoldRequest { intent, agent, resource, since, until, reason }
                .released_form();
            let request = Request::put(&["v1", "legal-holds"], &body);
            let mut answer = client.fetch::<api::LegalHold>(request).await?;
            Names::new(&client, output).replace(&mut answer.data.agent).await;
            output.answer(&answer, COLUMNS);
        }
        LegalHoldCommand::Lift(args) => {
            let body = api::RequiredReason { reason: args.reason };
            let request = Request::post(&["v1", "legal-holds", &args.id, "lift"], &body);
            let mut answer = client.fetch::<api::LegalHold>(request).await?;
            Names::new(&client, output).replace(&mut answer.data.agent).await;
            output.answer(&answer, COLUMNS);
            output.say(&format!("\nlifted legal hold {}", args.id));
        }
        LegalHoldCommand::List => {
            let request = Request::get(&["v1", "legal-holds"]);
            let mut answer = client.fetch::<api::LegalHoldList>(request).await?;
            Names::new(&client, output)
                .replace(answer.data.legal_holds.iter_mut().flat_map(|hold| &mut hold.agent))
                .await;
            output.rows(&answer.body, &answer.data.legal_holds, COLUMNS);
        }
    }
    Ok(Exit::Done)
}
