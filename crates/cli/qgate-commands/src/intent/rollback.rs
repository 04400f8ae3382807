//! `qgate intent rollback`: submits a rollback, and says what it has restored and left.

use std::time::{Duration, Instant};

use api::{Phase, PreviewState};
use clap::Args;
use client::{Client, ReleasedForm, Request};
use qgate_terminal::failure::{Exit, Outcome};
use qgate_terminal::global::{Global, IntentRef};
use qgate_terminal::output::{Column, Output, cell, filled, table_of};
use serde_json::json;

/// How long the command follows a rollback that needs nobody's approval.
const FOLLOW_MAX: Duration = Duration::from_secs(30);
const POLL_EVERY: Duration = Duration::from_millis(200);

const SUBMITTED: &[Column<api::SubmitAnswer>] = &[
    ("intent", |row| cell(&row.intent.intent_id)),
    ("phase", |row| cell(&row.intent.phase)),
    ("reason", |row| cell(&row.intent.created.as_ref()?.block_reason)),
];

const SIDE_EFFECTS: &[Column<api::SideEffect>] = &[
    ("table", |row| cell(&row.table)),
    ("inserted", |row| cell(&row.inserted)),
    ("updated", |row| cell(&row.updated)),
    ("deleted", |row| cell(&row.deleted)),
];

const LEFT: &[Column<api::UnrestoredRecord>] = &[
    ("not restored", |row| cell(&row.record)),
    ("fields", |row| filled(&row.fields.join(", "))),
    ("reason", |row| cell(&row.reason)),
];

/// Submit a new intent that undoes what an intent wrote. Later changes by others are kept.
#[derive(Debug, Args)]
#[command(after_help = "Example: qgate intent rollback int_2c2846cac3071a90 --wait")]
pub(crate) struct RollbackArgs {
    #[command(flatten)]
    intent: IntentRef,
    /// Reason for the rollback, shown to its reviewers, e.g. 'wrong list'
    #[arg(long, value_name = "TEXT")]
    reason: Option<String>,
    /// Wait up to 30 seconds for the result, unless the rollback is held. The exit code is 17 if it
    /// has not restored everything by then
    #[arg(long)]
    wait: bool,
}

pub(super) async fn run(global: &Global, args: RollbackArgs) -> Outcome {
    let (client, output) = (global.client()?, global.output());
    let path = ["v1", "intents", &args.intent.id, "rollback"];
    let body = api::OptionalReason { reason: args.reason }.released_form();
    let mut answer = client.fetch::<api::SubmitAnswer>(Request::post(&path, &body)).await?;
    let id = answer.data.intent.intent_id.clone();
    let ended = if args.wait { follow(&client, &id).await } else { None };
    if let Some(result) = ended.as_ref().and_then(|intent| intent.rollback_result.as_ref()) {
        answer.body["rollback_result"] = json!(result);
    }
    output.answer(&answer, SUBMITTED);
    let Some(intent) = ended else {
        output.say(&format!("\nwhat it restores: qgate intent diff {id}"));
        let read =
            client.intent(&id).await.ok().and_then(|answer| answer.typed::<api::Intent>().ok());
        if read.is_some_and(|read| awaits_request(&read.data)) {
            output.say(&format!("start it once it is allowed: qgate intent execute {id}"));
        }
        output.say(&format!("its result: qgate intent wait {id} --until done"));
        return Ok(if args.wait { Exit::Incomplete } else { Exit::Done });
    };
    if intent.rollback_result.is_none() {
        output.say(&format!("\nresult: {}", intent.summary.phase.as_str()));
        if let Some(error) = reported_error(&client, &intent).await {
            output.say(&error);
        }
    }
    print_result(output, &intent);
    // Only this command knows that it is no step of an undo, which restores several writes.
    if let Some(original) = intent.undoes.as_ref().filter(|_| has_left_records(&intent)) {
        output.say(&format!("\nto try the rest again: qgate intent rollback {original} --wait"));
    }
    let is_complete = intent.summary.phase == Phase::Succeeded
        && !has_left_records(&intent)
        && intent
            .rollback_result
            .iter()
            .flat_map(|result| &result.side_effects)
            .all(|one| one.updated + one.deleted == 0);
    Ok(if is_complete { Exit::Done } else { Exit::Incomplete })
}

/// Whether an intent is a rollback that has not restored all its records.
fn has_left_records(intent: &api::Intent) -> bool {
    intent.rollback_result.as_ref().is_some_and(|result| result.restored < result.records)
}

/// Prints what an intent has restored, if it is a rollback that has run.
pub(super) fn print_result(output: Output, intent: &api::Intent) {
    let Some(result) = &intent.rollback_result else { return };
    output.say(&format!("\nrestored {} of {} records", result.restored, result.records));
    if !result.side_effects.is_empty() {
        output.say("triggers or cascades have changed these rows, which are not restored:");
        output.say(&table_of(&result.side_effects, SIDE_EFFECTS));
    }
    if has_left_records(intent) {
        output.say(&table_of(&result.left, LEFT));
    }
}

/// What the worker of a guarded rollback has reported as its error, if anything.
async fn reported_error(client: &Client, intent: &api::Intent) -> Option<String> {
    let request = Request::get(&["v1", "executions", intent.execution_id.as_deref()?]);
    let result = client.fetch::<api::Order>(request).await.ok()?.data.result?;
    cell(result.get("error")?)
}

/// Whether its destination will not start it without a request.
fn awaits_request(intent: &api::Intent) -> bool {
    let execute = intent.carried_out_by.as_ref().and_then(|by| by.execute.as_deref());
    execute == Some("on_request") && matches!(intent.summary.phase, Phase::Held | Phase::Allowed)
}

/// The rollback once it has run; `None` if it does not run now, or cannot be read.
async fn follow(client: &Client, id: &str) -> Option<api::Intent> {
    let started = Instant::now();
    while started.elapsed() < FOLLOW_MAX {
        let intent: api::Intent = client.intent(id).await.ok()?.typed().ok()?.data;
        let preview = intent.preview.as_ref().map(|preview| &preview.state);
        match intent.summary.phase {
            Phase::Succeeded | Phase::Failed | Phase::InDoubt => return Some(intent),
            // The policy may allow it once the target has been read.
            Phase::Held if preview == Some(&PreviewState::Pending) => {}
            Phase::Allowed if awaits_request(&intent) => return None,
            Phase::Allowed | Phase::Claimed if intent.frozen_by.is_none() => {}
            _ => return None,
        }
        tokio::time::sleep(POLL_EVERY).await;
    }
    None
}
