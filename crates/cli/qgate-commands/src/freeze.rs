//! `qgate freeze` and `qgate unfreeze`: stop and resume the execution of allowed intents.

use std::time::Duration;

use audit_json::times::iso;
use clap::Args;
use client::{ReleasedForm, Request};
use gate::ids;
use qgate_terminal::failure::{Exit, Failure, Outcome};
use qgate_terminal::global::Global;
use qgate_terminal::names::{self, Names};
use qgate_terminal::output::{Column, cell, harmless, note};
use types::limits::FREEZE_WAIT_MS_MAX;
use types::{FREEZE_SCOPES, LogTime};

use crate::duration::seconds;

const COLUMNS: &[Column<api::Freeze>] = &[
    ("freeze", |row| cell(&row.id)),
    ("scope", |row| cell(&row.scope)),
    ("match", |row| cell(&row.matches)),
    ("reason", |row| cell(&row.reason)),
    ("by", |row| cell(&row.by_name)),
    ("since", |row| cell(&row.since)),
    ("until", |row| cell(&row.until)),
    ("settled", |row| cell(&row.settled)),
    ("people to end it", |row| cell(&row.persons_to_unfreeze)),
];

const RUNNING: &[Column<api::RunningOrder>] =
    &[("execution", |row| cell(&row.execution_id)), ("intent", |row| cell(&row.intent_id))];

/// Pause the execution of allowed intents. Once the command returns, no matching intent starts.
#[derive(Debug, Args)]
#[command(after_help = "Examples:\n  \
    qgate freeze all --reason \"incident 42\"\n  \
    qgate freeze resource 'crm.*' --reason \"vendor outage\" --for 2h\n  \
    qgate freeze --list")]
pub(crate) struct FreezeArgs {
    /// What to freeze, e.g. resource
    #[arg(value_name = "SCOPE", value_parser = FREEZE_SCOPES, required_unless_present = "list")]
    scope: Option<String>,
    /// Agent (name or id), resource, destination or environment to freeze, e.g. 'crm.*'. Resources
    /// and destinations may be patterns
    #[arg(value_name = "MATCH")]
    matches: Option<String>,
    /// Reason for the freeze, shown to those whom it affects, e.g. "vendor outage"
    #[arg(long, value_name = "TEXT", required_unless_present = "list")]
    reason: Option<String>,
    /// How long the freeze lasts, e.g. 2h. By default it lasts until somebody ends it
    #[arg(long = "for", value_name = "TIME", value_parser = seconds)]
    seconds: Option<u64>,
    /// Show the active freezes
    #[arg(long, conflicts_with_all = ["scope", "matches", "reason", "seconds"])]
    list: bool,
}

/// End a freeze. If the policy requires several people to end it, each must run this command.
#[derive(Debug, Args)]
#[command(after_help = "Example: qgate unfreeze frz_2c2846cac3071a90 --reason \"vendor is back\"")]
pub(crate) struct UnfreezeArgs {
    /// Id of the freeze, e.g. frz_2c2846cac3071a90
    #[arg(value_name = "FREEZE", value_parser = freeze_id)]
    id: String,
    /// Reason for ending the freeze, e.g. "vendor is back"
    #[arg(long, value_name = "TEXT")]
    reason: Option<String>,
    /// Only show the intents that will run or resume once it ends
    #[arg(long, conflicts_with = "reason")]
    dry_run: bool,
    /// Take over although the cluster that this one replaces has uploaded its backup in the last
    /// two minutes. Make sure that all its nodes are stopped
    #[arg(long, conflicts_with = "dry_run")]
    even_if_old_cluster_runs: bool,
}

fn freeze_id(text: &str) -> Result<String, String> {
    text.parse::<types::FreezeId>().map(|id| id.to_string()).map_err(|error| error.to_string())
}

/// Runs `qgate freeze`.
pub(crate) async fn freeze(global: &Global, mut args: FreezeArgs) -> Outcome {
    let output = global.output();
    if args.list {
        let request = Request::get(&["v1", "freezes"]);
        let client = global.client()?;
        let mut answer = client.fetch::<api::FreezeList>(request).await?;
        Names::new(&client, output)
            .replace(answer.data.freezes.iter_mut().flat_map(|freeze| &mut freeze.matches))
            .await;
        output.rows(&answer.body, &answer.data.freezes, COLUMNS);
        return Ok(Exit::Done);
    }
    if args.scope.as_deref() == Some("agent") {
        names::resolve(&global.client()?, &mut args.matches).await?;
    }
    let until = args
        .seconds
        .map(|seconds| iso(LogTime(ids::unix_ms().saturating_add(seconds.saturating_mul(1_000)))));
    let body = api::FreezeRequest {
        scope: args.scope.unwrap_or_default(),
        r#match: args.matches,
        reason: args.reason.unwrap_or_default(),
        until,
    };
    // Longer than the cluster waits for calls in flight.
    let client = global.client_within(Duration::from_millis(3 * FREEZE_WAIT_MS_MAX))?;
    let request = Request::put(&["v1", "freezes"], &body.released_form());
    let mut answer = client.fetch::<api::Freeze>(request).await?;
    Names::new(&client, output).replace(&mut answer.data.matches).await;
    output.answer(&answer, COLUMNS);
    if let Some(warning) = &answer.data.warning {
        let id = &answer.data.id;
        let next = format!("freeze the right name, then end this one with `qgate unfreeze {id}`");
        return Err(Failure::refused(harmless(warning)).next(next));
    }
    if !output.is_json() {
        say_running(&answer.data);
        if let Some(running) = answer.data.running.filter(|calls| !calls.is_empty()) {
            output.rows(&answer.body, &running, RUNNING);
        }
    }
    Ok(Exit::Done)
}

fn say_running(freeze: &api::Freeze) {
    let count = freeze.running.as_ref().map_or(0, Vec::len);
    match (count, freeze.running_more.unwrap_or_default()) {
        (0, false) => note("nothing that it covers is in flight, and nothing starts any more"),
        (count, more) => {
            let least = if more { "at least " } else { "" };
            note(&format!(
                "{least}{count} were in flight, are with workers, or are in doubt, and may still \
                 reach their targets; nothing else that it covers starts any more:"
            ));
        }
    }
}

fn say_resuming(freeze: &api::Freeze) {
    let resuming: Vec<_> = freeze.running.iter().flatten().filter(|call| call.resumes).collect();
    if resuming.is_empty() {
        return;
    }
    let least = if freeze.running_more == Some(true) { "at least " } else { "" };
    let writes = types::words::counted(resuming.len() as u64, "started write");
    note(&format!("{least}{writes} will resume once it ends, unless a new rule blocks the rest"));
    for call in resuming {
        note(&harmless(&format!("         {}", call.intent_id)));
    }
}

fn say_waiting(freeze: &api::Freeze) {
    say_resuming(freeze);
    let count: u64 = freeze.waiting.iter().map(|group| group.intents).sum();
    let least = if freeze.waiting_more { "at least " } else { "" };
    note(&format!(
        "{least}{} will run once it ends",
        types::words::counted(count, "allowed intent")
    ));
    for api::WaitingIntents { agent_name, resource, intents, .. } in &freeze.waiting {
        note(&harmless(&format!("{intents:>7}  by {agent_name} to {resource}")));
    }
}

/// Runs `qgate unfreeze`.
pub(crate) async fn unfreeze(global: &Global, args: UnfreezeArgs) -> Outcome {
    let (client, output) = (global.client()?, global.output());
    let standing = client.fetch::<api::Freeze>(Request::get(&["v1", "freezes", &args.id]));
    if args.dry_run {
        let standing = standing.await?;
        if output.is_json() {
            qgate_terminal::output::json(&standing.body);
        } else {
            say_waiting(&standing.data);
        }
        return Ok(Exit::Done);
    }
    if !output.is_json()
        && let Ok(standing) = standing.await
    {
        say_waiting(&standing.data);
    }
    let even_if_old_cluster_runs = args.even_if_old_cluster_runs.then_some(true);
    let body = api::UnfreezeRequest { reason: args.reason, even_if_old_cluster_runs };
    let request = Request::post(&["v1", "freezes", &args.id, "unfreeze"], &body);
    let mut answer = client.fetch::<api::Freeze>(request).await?;
    Names::new(&client, output).replace(&mut answer.data.matches).await;
    output.answer(&answer, COLUMNS);
    let (votes, needed) = (answer.data.votes.len(), answer.data.persons_to_unfreeze);
    note(&match answer.data.ended {
        Some(true) => {
            "it has ended: what it stopped resumes, unless another freeze covers it".to_owned()
        }
        _ => {
            format!("{votes} of {needed} people voted to end it; it is active until the others do")
        }
    });
    Ok(Exit::Done)
}
