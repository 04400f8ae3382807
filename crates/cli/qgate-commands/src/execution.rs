//! `qgate execution …`: what a worker does. It claims an order, renews its lease by heartbeats, and
//! reports the result.
//!
//! Invariant: an order's token is sent in place of the API key, and nowhere else.

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Subcommand};
use client::{Client, ReleasedForm, Request};
use qgate_terminal::failure::{Exit, Outcome};
use qgate_terminal::global::Global;
use qgate_terminal::output::{Column, cell, note};

use crate::common::read_json;
use crate::intent::{ORDER, wait};

/// The status of a claim without an order to return.
const NO_CONTENT: u16 = 204;

const HEARTBEAT: &[Column<api::Heartbeat>] = &[
    ("order", |row| cell(&row.execution_id)),
    ("intent", |row| cell(&row.intent_id)),
    ("status", |row| cell(&row.status)),
    ("lease ends", |row| cell(&row.lease_expires_at)),
    ("expires", |row| cell(&row.expires_at)),
];

/// Execution orders.
#[derive(Debug, Subcommand)]
pub(crate) enum ExecutionCommand {
    Claim(ClaimArgs),
    Heartbeat(HeartbeatArgs),
    Report(ReportArgs),
}

/// Reserve the oldest allowed intent that you may carry out, and print its execution order. Prints
/// nothing if there is no such intent.
#[derive(Debug, Args)]
#[command(after_help = "Example: qgate execution claim --destination 'crm.*' --wait 30s")]
pub(crate) struct ClaimArgs {
    /// Claim only intents for this destination, by name or pattern (repeatable), e.g. 'crm.*'
    #[arg(long = "destination", value_name = "NAME")]
    destinations: Vec<String>,
    /// How long to wait for an allowed intent if none is available, e.g. 30s
    #[arg(long, value_name = "TIME", value_parser = wait)]
    wait: Option<Duration>,
    /// How long the claim lasts without a heartbeat, from `5s` to `15m`, e.g. 2m. The default is
    /// `60s`
    #[arg(long, value_name = "TIME")]
    lease: Option<String>,
}

/// An order by its id, and its token.
#[derive(Debug, Args)]
struct OrderRef {
    /// Id of the execution order, e.g. exe_2b79489d5315d7fd
    #[arg(value_name = "ORDER", value_parser = execution_id)]
    id: String,
    /// Token of the execution order, used instead of an API key. Prefer the environment variable,
    /// since other users can see command-line arguments, e.g. gex_...
    #[arg(long, env = "QGATE_EXECUTION_TOKEN", value_name = "TOKEN", hide_env_values = true)]
    token: Option<String>,
}

/// Extend the time (lease) that a worker has to finish an execution order. This fails if the order
/// has ended, and the worker must then stop.
#[derive(Debug, Args)]
#[command(after_help = "Example: qgate execution heartbeat exe_2b79489d5315d7fd")]
pub(crate) struct HeartbeatArgs {
    #[command(flatten)]
    order: OrderRef,
}

/// Report the result of an execution order. Only the first report takes effect.
#[derive(Debug, Args)]
#[command(after_help = "Examples:\n  \
    qgate execution report exe_2b79489d5315d7fd --status succeeded --result result.json\n  \
    qgate execution report exe_2b79489d5315d7fd --status failed --effect none")]
pub(crate) struct ReportArgs {
    #[command(flatten)]
    order: OrderRef,
    /// Result of the execution, e.g. succeeded
    #[arg(long, value_parser = ["succeeded", "failed", "in_doubt"])]
    status: String,
    /// How much a failed execution changed at the target, e.g. none. The default is `unknown`. Only
    /// `none` lets the same write be submitted again immediately without counting as a duplicate
    #[arg(long, value_parser = ["none", "partial", "unknown"])]
    effect: Option<String>,
    /// File with a JSON object to store with the execution order, or `-` for standard input,
    /// e.g. result.json
    #[arg(long, value_name = "FILE")]
    result: Option<PathBuf>,
}

fn execution_id(text: &str) -> Result<String, String> {
    text.parse::<types::ExecutionId>().map(|id| id.to_string()).map_err(|error| error.to_string())
}

/// Runs `qgate execution …`.
pub(crate) async fn run(global: &Global, command: ExecutionCommand) -> Outcome {
    match command {
        ExecutionCommand::Claim(args) => claim(global, args).await,
        ExecutionCommand::Heartbeat(args) => {
            let request =
                Request::post(&["v1", "executions", &args.order.id, "heartbeat"], &api::Empty {});
            let answer = client(global, args.order.token)?.fetch(request).await?;
            global.output().answer(&answer, HEARTBEAT);
            Ok(Exit::Done)
        }
        ExecutionCommand::Report(args) => report(global, args).await,
    }
}

async fn claim(global: &Global, args: ClaimArgs) -> Outcome {
    let wait = args.wait.unwrap_or_default();
    let body = api::ClaimRequest {
        destinations: Some(args.destinations),
        restores: None,
        wait: Some(format!("{}ms", wait.as_millis())),
        lease: args.lease,
    };
    let request =
        Request::post(&["v1", "executions", "claim"], &body.released_form()).patience(wait);
    let (client, output) = (global.client()?, global.output());
    let answer = client.send(request).await?;
    if answer.status == NO_CONTENT {
        note("no order to claim");
        return Ok(Exit::Done);
    }
    let claimed: api::ClaimedOrder = answer.read()?;
    output.fields(&answer.body, &claimed.order, ORDER);
    let all = "qgate execution claim --output json";
    output.value("payload", &claimed.payload, all);
    output.value("metadata", &claimed.metadata, all);
    Ok(Exit::Done)
}

async fn report(global: &Global, args: ReportArgs) -> Outcome {
    let result = args.result.as_deref().map(read_json).transpose()?;
    let body = api::ReportRequest {
        status: args.status.as_str().into(),
        effect: args.effect.as_deref().map(Into::into),
        result,
        executed_at: None,
        undo: None,
    };
    let request =
        Request::post(&["v1", "executions", &args.order.id, "report"], &body.released_form());
    let answer = client(global, args.order.token)?.fetch(request).await?;
    global.output().answer(&answer, ORDER);
    Ok(Exit::Done)
}

/// A client that authenticates with the order's token, or the API key if there is none.
fn client(
    global: &Global,
    token: Option<String>,
) -> Result<Client, qgate_terminal::failure::Failure> {
    match token.filter(|token| !token.is_empty()) {
        Some(token) => global.client_as(token),
        None => global.client(),
    }
}
