//! `qgate undo`: shows the plan for a selection, starts and approves the undo, and follows it.

use std::collections::BTreeMap;
use std::time::Duration;

use api::{Phase, UndoField, UndoItem, UndoState};
use clap::Args;
use client::{Client, Decision};
use qgate_terminal::failure::{Exit, Failure, Outcome};
use qgate_terminal::global::Global;
use qgate_terminal::output::{Column, Output, cell, filled, harmless, json, narrow_table_of};
use types::IntentId;
use types::words::{counted, shortened};

use crate::intent::view::approvers;
use crate::people::{confirm, id};
use crate::selection::{SelectionArgs, as_option, as_options};

const FIRST_PAUSE: Duration = Duration::from_millis(100);
const PAUSE_MAX: Duration = Duration::from_secs(1);

/// How much a table shows of an item. JSON output has all of it.
const FIELDS_MAX: usize = 8;
const VALUE_CHARS_MAX: usize = 48;
const TEXT_CHARS_MAX: usize = 400;

const ITEMS: &[Column<UndoItem>] = &[
    ("state", |item| cell(&item.state)),
    ("resource", |item| filled(&item.resource)),
    ("record", |item| Some(shortened(&record_name(item), TEXT_CHARS_MAX))),
    ("details", |item| filled(&details(item))),
];

const STATES: [(UndoState, &str); 12] = [
    (UndoState::Pending, "will be restored"),
    (UndoState::Restored, "already restored"),
    (UndoState::Changed, "changed by others since; their values are kept"),
    (UndoState::InDoubt, "in doubt"),
    (UndoState::Running, "still running"),
    (UndoState::Irreversible, "cannot be undone"),
    (UndoState::Failed, "cannot be restored"),
    (UndoState::Kept, "kept, because something later is not restored"),
    (UndoState::Blocked, "blocked by a rule"),
    (UndoState::Deferred, "left for another undo"),
    (UndoState::Unchecked, "hidden or erased, and may belong to the selection"),
    (UndoState::LeftOut, "left out on request"),
];

/// The states that repeating an undo does not change.
const SETTLED: [UndoState; 6] = [
    UndoState::Restored,
    UndoState::Changed,
    UndoState::Irreversible,
    UndoState::Kept,
    UndoState::Unchecked,
    UndoState::LeftOut,
];

/// Restore what a selection of intents wrote, and withdraw those that have not run.
///
/// The command shows the plan first. Confirming it counts as your approval if the policy allows
/// that. Values that others have changed since are kept. The exit code is 1 if nothing matches, 10
/// if the undo needs more approvals, and 17 if it did not restore everything.
#[derive(Debug, Args)]
#[command(after_help = "Examples:\n  \
    qgate undo --agent enrichment-bot --since 3d\n  \
    qgate undo --agent enrichment-bot --run nightly-42 --dry-run\n  \
    qgate undo --show int_2c2846cac3071a90")]
pub(crate) struct UndoArgs {
    #[command(flatten)]
    selection: SelectionArgs,
    /// Leave this record as it is, e.g. 512. Repeat the option for several records
    #[arg(long, value_name = "ID", allow_hyphen_values = true)]
    except: Vec<String>,
    /// Only show the plan
    #[arg(long, conflicts_with_all = ["yes", "digest"])]
    dry_run: bool,
    /// Confirm the plan with this digest, as --dry-run prints it, e.g. 8f0fa505…
    #[arg(long, value_name = "DIGEST", conflicts_with = "yes")]
    digest: Option<String>,
    /// Confirm the plan without asking
    #[arg(long)]
    yes: bool,
    /// Reason for the undo, shown to its approvers, e.g. 'blanked lead scores'
    #[arg(long, value_name = "TEXT")]
    reason: Option<String>,
    /// Leave the approval to others
    #[arg(long)]
    no_approve: bool,
    /// Do not wait for the undo to end
    #[arg(long)]
    no_wait: bool,
    /// Maximum number of records to list, e.g. 1000
    #[arg(long, value_name = "N", default_value_t = 20)]
    limit: u64,
    /// Show an undo that has been started, and follow it, e.g. int_2c2846cac3071a90
    #[arg(long, value_name = "ID", value_parser = id::<IntentId>)]
    #[arg(conflicts_with_all = ["dry_run", "digest", "yes", "reason", "no_approve", "except"])]
    show: Option<String>,
}

pub(crate) async fn run(global: &Global, args: UndoArgs) -> Outcome {
    let (client, output) = (global.client()?, global.output());
    let selection = args.selection.resolve(&client).await?;
    if selection.is_empty() == args.show.is_none() {
        return Err(Failure::usage("name either the intents to undo, or an undo with --show")
            .next("for example: qgate undo --agent NAME --since 2h"));
    }
    if let Some(id) = &args.show {
        if !output.is_json() && client.undo(id, 0).await?.data.phase == Phase::Held {
            print_plan(output, &client.undo_plan(id, args.limit).await?.data);
            let reasons = client.intent(id).await?.read::<api::Intent>()?.reasons;
            if let Some(reason) = reasons.iter().find(|one| one.rule == "held_before_restore") {
                output.say(&harmless(&format!("warning: {}", reason.message)));
            }
        }
        return follow(&client, output, id, &args).await;
    }
    let exception =
        |id: &String| api::UndoException { record: id.clone(), resource: None, table: None };
    // An idempotency key is bound to the body, so an empty list stays out of it.
    let except =
        (!args.except.is_empty()).then(|| args.except.iter().map(exception).collect::<Vec<_>>());
    let request = api::UndoPlanRequest {
        selection: selection.clone(),
        except: except.clone(),
        limit: Some(args.limit),
    };
    let answer = client.plan_undo(&request).await?;
    let plan = &answer.data;
    if plan.selected == 0 {
        let next = plan.warning.as_deref().unwrap_or("check the filters with: qgate intent list");
        return Err(Failure::refused("no intent matches the selection").next(harmless(next)));
    }
    print_plan(output, plan);
    let approves = plan.starter_may_approve && !args.no_approve;
    let has_work = plan.open > 0 || has_values_to_restore(plan);
    let command = undo_command(&selection, except.as_deref().unwrap_or_default());
    let command = format!("{command} --digest {}", plan.digest);
    if args.dry_run || !has_work {
        if output.is_json() {
            json(&answer.body);
        }
        let is_complete =
            count(plan, &UndoState::Restored) + count(plan, &UndoState::LeftOut) == plan.total;
        let next = format!("to start it: {command}");
        output.say(if has_work { &next } else { "nothing can be restored or withdrawn" });
        return Ok(if args.dry_run || is_complete { Exit::Done } else { Exit::Incomplete });
    }
    if !args.yes && args.digest.is_none() {
        let verbs = if approves { "Start and approve" } else { "Start" };
        confirm(output, &format!("{verbs} this undo?"), &command)?;
    }
    let digest = args.digest.clone().unwrap_or_else(|| plan.digest.clone());
    let request = api::UndoRequest { selection, except, digest, reason: args.reason.clone() };
    let undo = client.start_undo(&request).await?.data;
    output.say(&format!("started {}", undo.intent_id));
    if approves {
        let decision = Decision { digest: Some(undo.approval_digest), ..Decision::default() };
        match client.approve(&undo.intent_id, &decision).await {
            Ok(_) => {}
            Err(client::Error::Refused(why)) => {
                output.remark(&harmless(&format!("your approval did not count: {}", why.message)));
            }
            Err(error) => return Err(lost(&undo.intent_id, error)),
        }
    }
    follow(&client, output, &undo.intent_id, &args).await
}

async fn follow(client: &Client, output: Output, id: &str, args: &UndoArgs) -> Outcome {
    let (mut pause, mut last_line) = (FIRST_PAUSE, String::new());
    let answer = loop {
        let answer = client.undo(id, args.limit).await.map_err(|error| lost(id, error))?;
        let undo = &answer.data;
        if undo.done || undo.phase == Phase::Held || args.no_wait {
            break answer;
        }
        let waiting = undo.waiting_for.as_ref().map(|what| format!(", waiting for {what}"));
        let (done, steps) = (undo.steps_done, undo.steps);
        let line = format!("{done} of {steps} steps done{}", waiting.unwrap_or_default());
        if line != last_line {
            output.remark(&harmless(&line));
            last_line = line;
        }
        tokio::time::sleep(pause).await;
        pause = PAUSE_MAX.min(pause + FIRST_PAUSE);
    };
    if output.is_json() {
        json(&answer.body);
    }
    Ok(print_result(output, &answer.data))
}

fn undo_command(selection: &api::Selection, except: &[api::UndoException]) -> String {
    let except = except.iter().map(|one| as_option("except", &one.record));
    format!("qgate undo{}{}", as_options(selection), except.collect::<String>())
}

fn record_name(item: &UndoItem) -> String {
    match (&item.record, &item.table) {
        (Some(record), Some(table)) => format!("{table} {record}"),
        (record, _) => record.as_ref().unwrap_or(&item.intent_id).clone(),
    }
}

fn print_added_rows(output: Output, added: &BTreeMap<String, u64>) {
    for (table, rows) in added {
        output.say(&harmless(&format!(
            "{} that triggers added to {table} will stay",
            counted(*rows, "row")
        )));
    }
}

fn lost(id: &str, error: client::Error) -> Failure {
    Failure::from(error).next(format!("see how far the undo is with: qgate undo --show {id}"))
}

/// A record that others have changed may have further fields, which are restored. Only the step
/// can tell whether a row to delete differs just in columns that the table maintains.
fn has_values_to_restore(plan: &api::UndoPlan) -> bool {
    let is_kept = |item: &&UndoItem| {
        item.state == UndoState::Changed
            && !is_delete(item)
            && item.fields.iter().all(|field| field.changed)
    };
    let kept = plan.items.iter().filter(is_kept).count() as u64;
    count(plan, &UndoState::Pending) + count(plan, &UndoState::Changed) > kept
}

fn is_delete(item: &UndoItem) -> bool {
    item.operation.as_deref() == Some("delete")
}

fn count(plan: &api::UndoPlan, state: &UndoState) -> u64 {
    plan.counts.get(state.as_str()).copied().unwrap_or(0)
}

pub(crate) fn print_plan(output: Output, plan: &api::UndoPlan) {
    output.say(&harmless(&plan.title));
    print_items(output, &plan.items, plan.total);
    let counts = STATES.map(|(state, text)| (count(plan, &state), text));
    for (number, text) in
        counts.into_iter().chain([(plan.open, "waiting or paused, to be withdrawn")])
    {
        if number > 0 {
            output.say(&format!("{number:>7}  {text}"));
        }
    }
    if plan.items.iter().any(|item| item.arguments.is_some()) {
        output.say("The current state of calls was not read. A worker keeps any that has changed.");
    }
    print_added_rows(output, &plan.added_rows);
    if let Some(warning) = &plan.warning {
        output.say(&harmless(warning));
    }
    if plan.open == 0 && !has_values_to_restore(plan) {
        return;
    }
    let others = if plan.starter_may_approve { "" } else { ", not counting whoever starts it" };
    let named =
        plan.named_approvals.iter().map(|one| approvers(&one.label, one.approvers.fallback));
    let groups: Vec<String> = plan.approver_groups.iter().cloned().chain(named).collect();
    let groups = filled(&groups.join(", ")).map(|names| format!(" ({names})"));
    let groups = harmless(&groups.unwrap_or_default());
    output.say(&format!("approvals required: {}{groups}{others}\n", plan.approvals_required));
}

fn print_result(output: Output, undo: &api::Undo) -> Exit {
    let api::Undo { intent_id: id, restored, total, approvals, approvals_required, .. } = undo;
    if undo.phase == Phase::Held {
        output.say(&format!("held with {approvals} of {approvals_required} approvals"));
        output.say(&format!("to review or follow it: qgate undo --show {id}"));
        let digest = &undo.approval_digest;
        output.say(&format!("to approve it: qgate intent approve {id} --digest {digest}"));
        return Exit::Held;
    }
    if !undo.done {
        output.say(&format!("running; to follow it: qgate undo --show {id}"));
        return Exit::Done;
    }
    let Some(selection) = &undo.selection else {
        output.say(&format!("{}; its plan and its result have been erased", undo.phase));
        return Exit::Done;
    };
    if !matches!(undo.phase, Phase::Succeeded | Phase::Failed) {
        output.say(&format!("the undo ended early: {}", undo.phase));
    }
    output.say(&match undo.partly_restored {
        0 => format!("restored {restored} of {total}"),
        partly => format!("restored {restored} of {total}, and {partly} in part"),
    });
    print_added_rows(output, &undo.added_rows);
    if let Some(warning) = &undo.warning {
        output.say(&harmless(warning));
    }
    if undo.phase == Phase::InDoubt {
        output.say(&format!(
            "resolve it first: qgate intent resolve {id} --outcome failed --reason interrupted"
        ));
    }
    if undo.complete {
        return Exit::Done;
    }
    print_items(output, &undo.rest, total.saturating_sub(*restored));
    let is_settled = |name: &String| SETTLED.iter().any(|state| state.as_str() == name.as_str());
    output.say(&if undo.counts.keys().all(is_settled) {
        "the undo has done all that it can; check the rest by hand".to_owned()
    } else {
        harmless(&format!("to try the rest again: {}", undo_command(selection, &undo.except)))
    });
    Exit::Incomplete
}

fn print_items(output: Output, items: &[UndoItem], total: u64) {
    if !items.is_empty() {
        output.say(&format!("\n{}", narrow_table_of(items, ITEMS)));
    }
    match total.saturating_sub(items.iter().map(UndoItem::weight).sum()) {
        0 => output.say(""),
        more => output.say(&format!("and {more} more; raise --limit to see them\n")),
    }
}

fn details(item: &UndoItem) -> String {
    let mut fields = Vec::from_iter(&item.fields);
    let more = fields.len().saturating_sub(FIELDS_MAX);
    if more > 0 {
        // The fields that are kept explain the item's state.
        fields.sort_by_key(|one| !one.changed);
    }
    let more = (more > 0).then(|| format!("and {}", counted(more, "more field")));
    let fields = fields.into_iter().take(FIELDS_MAX).map(field_change).chain(more);
    let call = item.arguments.as_ref().map(|arguments| format!("call with {arguments}"));
    let operation = call.or_else(|| item.operation.clone().filter(|name| name != "update"));
    let is_explained = item.state == UndoState::Changed
        && item.fields.iter().any(|one| one.changed && one.current.is_some());
    let reason = item.reason.as_ref().filter(|_| !is_explained || is_delete(item));
    let reason = reason.map(|text| shortened(text, TEXT_CHARS_MAX));
    let rows = item.rows.map(|rows| counted(rows, "row"));
    rows.into_iter().chain(operation).chain(fields).chain(reason).collect::<Vec<_>>().join("; ")
}

fn field_change(one: &UndoField) -> String {
    let name = shortened(&one.field, VALUE_CHARS_MAX);
    let shown = |value: &serde_json::Value| shortened(&value.to_string(), VALUE_CHARS_MAX);
    match (&one.current, one.changed) {
        (Some(current), true) => format!("{name}: keeps {}", shown(current)),
        (None, true) => format!("{name}: kept"),
        (_, false) => format!("{name}: {} -> {}", shown(&one.written), shown(&one.restores)),
    }
}
