//! `qgate intent list`: the intents that match all filters, newest first.

use api::field;
use clap::Args;
use client::{Request, TypedBody};
use jiff::Timestamp;
use qgate_terminal::failure::{Exit, Failure, Outcome};
use qgate_terminal::global::Global;
use qgate_terminal::output::{Column, cell, filled};
use qgate_terminal::sheet::{Cell, Sheet};
use serde_json::json;
use types::Phase;
use types::limits::PAGE_ROWS_DEFAULT;

use crate::completion::Suggested;
use crate::intent::changes::{decided_by, in_line};
use crate::selection::{ArchivedArg, SelectionArgs, as_option, as_options, note_archived};

const LIST: &[Column<TypedBody<api::ListedIntent>>] = &[
    ("intent", |row| cell(&row.data.summary.id)),
    ("phase", |row| cell(&row.data.summary.phase)),
    ("resource", |row| cell(&row.data.summary.resource)),
    ("agent", |row| cell(&row.data.agent_name)),
    ("records", |row| {
        cell(&row.data.summary.estimated_records).or_else(|| cell(&row.data.summary.record_count))
    }),
    ("created", |row| cell(&row.data.summary.created_at)),
    ("decision", |row| cell(&row.data.decided_by.as_ref().map(decided_by))),
    ("action", |row| filled(&row.data.description.title)),
    ("changes", |row| cell(&row.data.changes.as_ref().map(in_line))),
];

/// The same columns as in the review page's export.
const CSV: [&str; 10] = [
    "intent", "time", "agent", "resource", "action", "changes", "records", "decision", "outcome",
    "run",
];

const WIDE: &[Column<TypedBody<api::ListedIntent>>] = &[
    ("agent id", |row| cell(&row.data.summary.sender_agent_id)),
    ("verified user", |row| {
        cell(&row.data.summary.on_behalf_of).filter(|_| row.data.summary.on_behalf_of_verified)
    }),
    ("run", |row| cell(&row.data.summary.run)),
    ("expires", |row| cell(&row.data.summary.expires_at)),
    ("reason", |row| cell(&row.data.summary.block_reason)),
];

/// List intents, newest first.
#[derive(Debug, Args)]
#[command(after_help = "Example: qgate intent list --agent pricing-bot --since yesterday")]
pub(crate) struct ListArgs {
    #[command(flatten)]
    selection: SelectionArgs,
    #[command(flatten)]
    scope: ArchivedArg,
    /// Show only intents with this status or in this phase, e.g. held
    #[arg(long, value_parser = Suggested::statuses())]
    status: Option<String>,
    /// Maximum number of rows to show, e.g. 20. CSV has all rows by default
    #[arg(long, value_name = "N")]
    limit: Option<u64>,
    /// Show only intents in this phase, e.g. held
    #[arg(long, value_parser = Suggested::phases())]
    phase: Option<String>,
    /// Show intents older than this one, to continue from the previous page,
    /// e.g. int_2c2846cac3071a90
    #[arg(long, value_name = "INTENT")]
    before: Option<String>,
}

pub(super) async fn run(global: &Global, mut args: ListArgs) -> Outcome {
    read_status_as_phase(&mut args)?;
    let (client, output) = (global.client()?, global.output());
    let selection = args.selection.resolve_for_list(&client).await?;
    let wanted = args.limit.unwrap_or(if output.is_csv() { u64::MAX } else { PAGE_ROWS_DEFAULT });
    let mut sheet = output.is_csv().then(|| Sheet::new(output, &args.selection.period.zone(), CSV));
    let (mut rows, mut count, mut before) = (Vec::new(), 0, args.before.clone());
    let filters = [("status", &args.status), ("phase", &args.phase)];
    let filters = filters.iter().filter_map(|(name, value)| Some((*name, value.as_deref()?)));
    // A page may be short, or empty, where the filter leaves few rows: continue until there are as
    // many as were asked for, or no more.
    let (next, live_since) = loop {
        let left = wanted.saturating_sub(count);
        let left = if args.limit.is_some() { left } else { left.min(PAGE_ROWS_DEFAULT) };
        let request = filters
            .clone()
            .fold(Request::get(&["v1", "intents"]), |request, (name, value)| {
                request.query(name, value)
            })
            .selection(&selection)
            .query_if("archived", args.scope.archived.then_some("true"))
            .query("limit", left.to_string())
            .query_if("before", before.as_deref());
        let mut answer = client.fetch::<api::IntentList>(request).await.map_err(explain_filter)?;
        let page = answer.take_rows();
        count += page.len() as u64;
        match &mut sheet {
            Some(sheet) => page.iter().try_for_each(|row| sheet.push(csv_row(&row.data)))?,
            None => rows.extend(page),
        }
        let next = answer.data.next;
        if next.is_none() || next == before || count >= wanted {
            break (next, answer.data.live_since);
        }
        before = next;
    };
    if let Some(sheet) = sheet {
        note_archived(output, live_since.as_deref());
        return sheet.finish().map(|()| Exit::Done);
    }
    let mut body = json!({
        field!(api::IntentList, intents).name(): rows,
        field!(api::IntentList, count).name(): rows.len(),
        field!(api::IntentList, next).name(): next,
    });
    if let Some(since) = &live_since {
        body[field!(api::IntentList, live_since).name()] = json!(since);
    }
    output.rows(&body, &rows, &[LIST, if output.is_wide() { WIDE } else { &[] }].concat());
    note_archived(output, live_since.as_deref());
    if rows.is_empty() && selection.record.is_some() {
        output.remark("--record reads JSON fields such as `id`; --search finds an id anywhere");
    }
    if let Some(next) = next {
        let filters: String = filters.map(|(name, value)| as_option(name, value)).collect();
        let scope = if args.scope.archived { " --archived" } else { "" };
        let filters = filters + &as_options(&selection) + scope;
        output.say(&format!("\nmore: qgate intent list{filters} --before {next}"));
    }
    Ok(Exit::Done)
}

fn csv_row(row: &api::ListedIntent) -> [Cell; CSV.len()] {
    let summary = &row.summary;
    [
        summary.id.as_str().into(),
        summary.created_at.parse::<Timestamp>().ok().into(),
        row.agent_name.as_deref().into(),
        summary.resource.as_str().into(),
        row.description.title.as_str().into(),
        row.changes.as_ref().map(in_line).into(),
        summary.estimated_records.into(),
        row.decided_by.as_ref().map(decided_by).into(),
        cell(&summary.phase).into(),
        summary.run.as_deref().into(),
    ]
}

/// Turns `--status held` into `--phase held`. A word that the gate accepts as a status stays one:
/// `blocked`, for example, includes rejected intents.
fn read_status_as_phase(args: &mut ListArgs) -> Result<(), Failure> {
    let only_phases = Phase::ALL
        .into_iter()
        .filter(|phase| phase.name() != phase.status() && *phase != Phase::Delivered);
    let mut names = only_phases.map(Phase::name);
    let Some(status) = args.status.take_if(|status| names.any(|name| name == status)) else {
        return Ok(());
    };
    if *args.phase.get_or_insert_with(|| status.clone()) != status {
        return Err(Failure::usage("--status and --phase name different phases")
            .next("leave out one of them"));
    }
    Ok(())
}

pub(super) fn explain_filter(error: client::Error) -> Failure {
    let failure = Failure::from(error);
    match failure.refusal.as_ref().and_then(|refusal| refusal.details().field).as_deref() {
        Some("status" | "phase") => {
            failure.next(format!("name a phase: {}", Phase::ALL.map(Phase::name).join(", ")))
        }
        _ => failure,
    }
}
