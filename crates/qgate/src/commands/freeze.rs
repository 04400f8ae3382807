//! `qgate freeze` and `qgate unfreeze`: stop and resume the execution of allowed intents.

use std::time::Duration;

use audit_json::times::iso;
use clap::Args;
use client::{Client, Request, Shape};
use gate::ids;
use serde_json::{Value, json};
use types::limits::FREEZE_WAIT_MS_MAX;
use types::{FREEZE_SCOPES, LogTime, glob};

use crate::commands::agent::seconds;
use crate::terminal::failure::{Exit, Outcome};
use crate::terminal::global::Global;
use crate::terminal::names::{self, Names};
use crate::terminal::output::{Column, harmless, note};

const COLUMNS: &[Column] = &[
    ("freeze", &["id"]),
    ("scope", &["scope"]),
    ("match", &["match"]),
    ("reason", &["reason"]),
    ("by", &["by_name"]),
    ("since", &["since"]),
    ("until", &["until"]),
    ("settled", &["settled"]),
    ("people to end it", &["persons_to_unfreeze"]),
];

const RUNNING: &[Column] = &[("execution", &["execution_id"]), ("intent", &["intent_id"])];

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
    /// Agent (name or id), resource, destination or environment to freeze. Resources and
    /// destinations may be patterns, e.g. 'crm.*'
    #[arg(value_name = "MATCH")]
    matches: Option<String>,
    /// Reason for the freeze, shown to those whom it affects, e.g. "vendor outage"
    #[arg(long, value_name = "TEXT", required_unless_present = "list")]
    reason: Option<String>,
    /// How long the freeze lasts. By default it lasts until somebody ends it, e.g. 2h
    #[arg(long = "for", value_name = "TIME", value_parser = seconds)]
    seconds: Option<u64>,
    /// Show the active freezes
    #[arg(long, conflicts_with_all = ["scope", "matches", "reason", "seconds"])]
    list: bool,
}

/// End a freeze; policy may require more than one person.
#[derive(Debug, Args)]
#[command(after_help = "Example: qgate unfreeze frz_2c2846cac3071a90 --reason \"vendor is back\"")]
pub(crate) struct UnfreezeArgs {
    /// Id of the freeze, e.g. frz_2c2846cac3071a90
    #[arg(value_name = "FREEZE", value_parser = freeze_id)]
    id: String,
    /// Reason for ending the freeze, e.g. "vendor is back"
    #[arg(long, value_name = "TEXT")]
    reason: Option<String>,
}

fn freeze_id(text: &str) -> Result<String, String> {
    text.parse::<types::FreezeId>().map(|id| id.to_string()).map_err(|error| error.to_string())
}

/// Runs `qgate freeze`.
pub(crate) async fn freeze(global: &Global, mut args: FreezeArgs) -> Outcome {
    let output = global.output();
    if args.list {
        let request = Request::get(&["v1", "freezes"]).expecting(&[("freezes", Shape::List)]);
        let client = global.client()?;
        let mut answer = client.send(request).await?;
        Names::new(&client, output).replace(&mut answer.body["freezes"], "/match").await;
        output.rows(&answer.body, "freezes", COLUMNS);
        return Ok(Exit::Done);
    }
    if args.scope.as_deref() == Some("agent") {
        names::resolve(&global.client()?, &mut args.matches).await?;
    }
    let until = args
        .seconds
        .map(|seconds| iso(LogTime(ids::unix_ms().saturating_add(seconds.saturating_mul(1_000)))));
    let body = json!({
        "scope": args.scope, "match": args.matches, "reason": args.reason, "until": until,
    });
    // Longer than the cluster waits for calls in flight.
    let client = global.client_within(Duration::from_millis(3 * FREEZE_WAIT_MS_MAX))?;
    let request = Request::put(&["v1", "freezes"], &body).expecting(&[("id", Shape::Text)]);
    let mut answer = client.send(request).await?;
    Names::new(&client, output).replace(&mut answer.body, "/match").await;
    output.fields(&answer.body, COLUMNS);
    if !output.is_json() {
        say_running(&answer.body);
        if answer.body["running"].as_array().is_some_and(|calls| !calls.is_empty()) {
            output.rows(&answer.body, "running", RUNNING);
        }
        if args.scope.as_deref() == Some("destination") {
            say_if_unknown(&client, args.matches.as_deref().unwrap_or_default()).await;
        }
    }
    Ok(Exit::Done)
}

/// Warns of a misspelled name, which stops nothing, if the caller may read destinations.
async fn say_if_unknown(client: &Client, pattern: &str) {
    let Ok(answer) = client.get(&["v1", "destinations"]).await else { return };
    let all = answer.body["destinations"].as_array().into_iter().flatten();
    let names: Vec<&str> = all.filter_map(|row| row["name"].as_str()).collect();
    if !names.iter().any(|name| glob::matches(pattern, name)) {
        let known = if names.is_empty() { "none".to_owned() } else { names.join(", ") };
        note(&format!("no destination matches {pattern}; there are: {}", harmless(&known)));
    }
}

fn say_running(body: &Value) {
    let count = body["running"].as_array().map_or(0, Vec::len);
    match (count, body["running_more"].as_bool().unwrap_or_default()) {
        (0, false) => note("nothing that it covers is in flight, and nothing starts any more"),
        (count, more) => {
            let least = if more { "at least " } else { "" };
            note(&format!(
                "nothing that it covers starts any more; {least}{count} were in flight, are \
                 with workers, or are in doubt:"
            ));
        }
    }
}

/// Runs `qgate unfreeze`.
pub(crate) async fn unfreeze(global: &Global, args: UnfreezeArgs) -> Outcome {
    let (client, output) = (global.client()?, global.output());
    let body = args.reason.map_or_else(|| json!({}), |reason| json!({ "reason": reason }));
    let request = Request::post(&["v1", "freezes", &args.id, "unfreeze"], &body);
    let mut answer = client.send(request.expecting(&[("ended", Shape::Any)])).await?;
    Names::new(&client, output).replace(&mut answer.body, "/match").await;
    output.fields(&answer.body, COLUMNS);
    let votes = answer.body["votes"].as_array().map_or(0, Vec::len);
    let needed = &answer.body["persons_to_unfreeze"];
    note(&match answer.body["ended"].as_bool() {
        Some(true) => "it has ended: what it stopped resumes".to_owned(),
        _ => {
            format!("{votes} of {needed} people voted to end it; it is active until the others do")
        }
    });
    Ok(Exit::Done)
}
