//! `qgate legal-hold …`: protect payloads that may be evidence from erasure.

use clap::{Args, Subcommand};
use client::{Request, Shape};
use serde_json::json;

use crate::terminal::failure::{Exit, Outcome};
use crate::terminal::global::Global;
use crate::terminal::names::Names;
use crate::terminal::output::Column;

const COLUMNS: &[Column] = &[
    ("legal hold", &["id"]),
    ("intent", &["intent"]),
    ("agent", &["agent"]),
    ("resource", &["resource"]),
    ("since", &["since"]),
    ("until", &["until"]),
    ("reason", &["reason"]),
    ("by", &["by_name"]),
    ("placed", &["placed_at"]),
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

/// Protect intents from erasure, by policy or by people: those that match all options given, also
/// future ones.
#[derive(Debug, Args)]
#[command(after_help = "Examples:\n  \
    qgate legal-hold place --intent int_2c2846cac3071a90 --reason 'case 4711'\n  \
    qgate legal-hold place --resource 'crm.*' --since 2026-11-01 --reason 'case 4711'")]
pub(crate) struct PlaceArgs {
    #[command(flatten)]
    scope: Scope,
    /// Why; it stays in the audit log, e.g. 'case 4711'
    #[arg(long, value_name = "TEXT")]
    reason: String,
}

#[derive(Debug, Args)]
#[group(required = true, multiple = true)]
struct Scope {
    /// This intent, e.g. int_2c2846cac3071a90
    #[arg(long, value_name = "INTENT")]
    intent: Option<String>,
    /// Intents of this agent, e.g. agt_45c0f6b0910eccd2
    #[arg(long, value_name = "AGENT")]
    agent: Option<String>,
    /// Intents for this resource, or for those that a pattern matches, e.g. 'crm.*'
    #[arg(long, value_name = "NAME")]
    resource: Option<String>,
    /// Intents submitted then or later, e.g. 2026-11-01
    #[arg(long, value_name = "TIME")]
    since: Option<String>,
    /// Intents submitted before that, e.g. 2026-12-01T00:00:00Z
    #[arg(long, value_name = "TIME")]
    until: Option<String>,
}

/// Lift a legal hold: what it protected may be erased again.
#[derive(Debug, Args)]
#[command(after_help = "Example: qgate legal-hold lift lgh_00000000002b0000 --reason 'it is over'")]
pub(crate) struct LiftArgs {
    /// Id of the legal hold, e.g. lgh_00000000002b0000
    #[arg(value_name = "HOLD", value_parser = legal_hold_id)]
    id: String,
    /// Why; it stays in the audit log, e.g. 'it is over'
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
        LegalHoldCommand::Place(PlaceArgs { scope, reason }) => {
            let body = json!({
                "intent": scope.intent, "agent": scope.agent, "resource": scope.resource,
                "since": scope.since, "until": scope.until, "reason": reason,
            });
            let request = Request::put(&["v1", "legal-holds"], &body);
            let mut answer = client.send(request.expecting(&[("id", Shape::Text)])).await?;
            Names::new(&client, output).replace(&mut answer.body, "/agent").await;
            output.fields(&answer.body, COLUMNS);
        }
        LegalHoldCommand::Lift(args) => {
            let body = json!({ "reason": args.reason });
            let request = Request::post(&["v1", "legal-holds", &args.id, "lift"], &body);
            let mut answer = client.send(request.expecting(&[("id", Shape::Text)])).await?;
            Names::new(&client, output).replace(&mut answer.body, "/agent").await;
            output.fields(&answer.body, COLUMNS);
        }
        LegalHoldCommand::List => {
            let request = Request::get(&["v1", "legal-holds"]);
            let request = request.expecting(&[("legal_holds", Shape::List)]);
            let mut answer = client.send(request).await?;
            Names::new(&client, output).replace(&mut answer.body["legal_holds"], "/agent").await;
            output.rows(&answer.body, "legal_holds", COLUMNS);
        }
    }
    Ok(Exit::Done)
}
