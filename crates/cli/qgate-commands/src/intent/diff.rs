//! `qgate intent diff`: what an intent would change, record by record.

use api::PreviewState;
use clap::Args;
use client::Request;
use payload_views::changes::{is_amount, is_fivefold};
use qgate_terminal::failure::{Exit, Outcome};
use qgate_terminal::global::{Global, IntentRef};
use qgate_terminal::output::{Column, Output, cell, table_of};
use serde_json::{Value, json};
use types::words::counted;

use crate::intent::changes::{print_warnings, size_note};

/// A field that changes, or a note about a whole record.
#[derive(Default)]
struct Change {
    record: Value,
    field: Option<String>,
    before: Option<String>,
    after: Option<String>,
    note: String,
}

const CHANGES: &[Column<Change>] = &[
    ("record", |row| cell(&row.record)),
    ("field", |row| cell(&row.field)),
    ("before", |row| cell(&row.before)),
    ("after", |row| cell(&row.after)),
    ("", |row| cell(&row.note)),
];

const TABLES: &[Column<api::AffectedTable>] = &[
    ("table", |row| cell(&row.table)),
    ("rows", |row| cell(&row.rows)),
    ("", |row| {
        Some(if row.measured { "measured in a run that was rolled back" } else { "" }.into())
    }),
];

/// Show what an intent would change, with the current and the new value of each field.
#[derive(Debug, Args)]
#[command(after_help = "Examples:\n  \
    qgate intent diff int_2c2846cac3071a90\n  \
    qgate intent diff int_2c2846cac3071a90 --refresh\n  \
    qgate intent diff int_2c2846cac3071a90 --preview 1")]
pub(crate) struct DiffArgs {
    #[command(flatten)]
    intent: IntentRef,
    /// Maximum number of records to show, e.g. 100
    #[arg(long, value_name = "N", default_value_t = 100)]
    limit: u64,
    /// Skip this many records, to continue from the previous page, e.g. 100
    #[arg(long, value_name = "N")]
    after: Option<u64>,
    /// Read the current values from the target first. If they changed, earlier approvals are void
    #[arg(long)]
    refresh: bool,
    /// Show this revision with its last preview, instead of the current revision, e.g. 1
    #[arg(long, value_name = "N", conflicts_with = "refresh")]
    revision: Option<u32>,
    /// Show the preview with this number, as `qgate audit report approvals` lists it, e.g. 1
    #[arg(long, value_name = "N", conflicts_with_all = ["refresh", "revision"])]
    preview: Option<u32>,
}

pub(crate) async fn diff(global: &Global, args: DiffArgs) -> Outcome {
    let (client, output) = (global.client()?, global.output());
    let id = &args.intent.id;
    if args.refresh {
        let answer = client
            .post(&["v1", "intents", id, "preview"], &api::Empty {})
            .await?
            .typed::<api::PreviewRequested>()?;
        if !output.is_json() {
            output.say("the target is read again; ask for the diff in a moment\n");
        } else {
            output.answer(&answer, &[]);
            return Ok(Exit::Done);
        }
    }
    let request = Request::get(&["v1", "intents", id, "diff"])
        .query_if("revision", args.revision.map(|number| number.to_string()))
        .query_if("preview", args.preview.map(|number| number.to_string()))
        .query_if("summary", (!output.is_json()).then_some("true"))
        .query("limit", args.limit.to_string())
        .query_if("after", args.after.map(|after| after.to_string()).as_deref());
    let answer = client.fetch::<api::Diff>(request).await?;
    if output.is_json() {
        output.answer(&answer, &[]);
        return Ok(Exit::Done);
    }
    let diff = answer.data;
    let version = match (args.revision, args.preview) {
        (Some(number), _) => format!(" --revision {number}"),
        (_, Some(number)) => format!(" --preview {number}"),
        (None, None) => String::new(),
    };
    if diff.approval_digest.is_empty() {
        let preview = diff.preview_number.map(|number| format!(", preview {number}"));
        let preview = preview.unwrap_or_default();
        output.say(&format!("revision {}{preview}, which has been replaced", diff.revision));
    }
    match (&diff.statement, &diff.preview.read_at) {
        (Some(statement), Some(at)) if diff.preview.state == PreviewState::Observed => {
            let cleared = diff.preview.counts.as_ref().map(cleared_values);
            let rows = counted(statement.rows, "row");
            output
                .say(&format!("read at the target at {at}: {rows}{}", cleared.unwrap_or_default()));
        }
        _ => output.say(&in_short(&diff.preview, diff.redacted.as_ref())),
    }
    if diff.preview.state == PreviewState::Redacted {
        return Ok(Exit::Done);
    }
    match &diff.statement {
        Some(statement) => print_statement(output, statement),
        None => print(output, &diff)?,
    }
    if let Some(changes) = &diff.changes {
        print_warnings(output, changes);
    }
    if let Some(next) = diff.next {
        let limit = args.limit;
        output.say(&format!(
            "\nmore: qgate intent diff {id}{version} --limit {limit} --after {next}"
        ));
    }
    Ok(Exit::Done)
}

fn print(output: Output, diff: &api::Diff) -> Result<(), client::Error> {
    let mut rows = Vec::new();
    // A value that was not read is unknown; null would mean that it is empty.
    let is_known = |field: &api::DiffField| {
        diff.preview.state == PreviewState::Observed || !field.before.is_null()
    };
    for record in &diff.records {
        let record: api::DiffRecord = client::decode(&json!(record))?;
        let noted = |note: &str| Change {
            record: record.id.clone(),
            note: note.into(),
            ..Change::default()
        };
        rows.extend(record.op.as_deref().map(noted));
        if record.exists == Some(false) && record.op.as_deref() != Some("insert") {
            rows.push(noted("not found"));
        }
        for field in &record.fields {
            let note = match (field.stays, field.clears) {
                (true, _) => "changed since: stays as it is".into(),
                (_, true) if is_known(field) => "cleared".into(),
                (_, true) => "would be empty".into(),
                _ if matches!(record.op.as_deref(), Some("insert" | "delete")) => String::new(),
                _ => compared(&field.field, Some(&field.before), &field.after),
            };
            rows.push(Change {
                field: Some(field.field.clone()),
                before: Some(if is_known(field) { shown(&field.before) } else { "?".into() }),
                after: Some(shown(&field.after)),
                ..noted(&note)
            });
        }
    }
    if rows.is_empty() {
        output.say(match diff.preview.state {
            _ if diff.matching < diff.total => "only reviewers, auditors and admins see the values",
            PreviewState::Claimed => {
                "the payload names no records to compare; `qgate intent show` has it"
            }
            PreviewState::Observed => "no record would change",
            _ => "the changes are unknown until the target has been read",
        });
    } else {
        output.say(&table_of(&rows, CHANGES));
    }
    Ok(())
}

/// The rows that a SQL statement affects.
fn print_statement(output: Output, statement: &api::StatementPreview) {
    output.say(&table_of(&statement.tables, TABLES));
    let (some, all) = (statement.sample.len() as u64, statement.tables.first().map(|one| one.rows));
    if let Some(all) = all.filter(|all| (1..*all).contains(&some)) {
        output.say(&format!("\nonly a sample is shown: {some} of {}", counted(all, "row")));
    }
    if !statement.new_values.is_empty() {
        output.say(&format!("\n{}", table_of(&assignments(statement), CHANGES)));
    } else if !statement.sample.is_empty() {
        let sample = table_of(&statement.sample, &[("sample", |row| Some(row.to_string()))]);
        output.say(&format!("\n{sample}"));
    }
    output.say("\nthe statement is rolled back if it affects more rows, cascades included");
    output.say(&qgate_terminal::output::harmless(&match &statement.irreversible_reason {
        Some(reason) => format!("it cannot be undone completely: {reason}"),
        None if statement.reversible => "it can be undone".into(),
        None => "it cannot be undone".into(),
    }));
    if !statement.unidentified_tables.is_empty() {
        output.say(&format!(
            "the gate cannot identify the rows of {}: an approval limits how many change there, \
             but not which ones",
            statement.unidentified_tables.join(", ")
        ));
    }
}

/// The values that an `UPDATE` assigns in the rows of its sample.
fn assignments(statement: &api::StatementPreview) -> Vec<Change> {
    let mut changes = Vec::new();
    for (row, new) in statement.sample.iter().zip(&statement.new_values) {
        let key: Vec<_> = statement.key.iter().map(|column| shown(&row[column])).collect();
        changes.extend(statement.assigned.iter().map(|column| Change {
            record: key.join(", ").into(),
            field: Some(column.clone()),
            before: Some(row.get(column).map_or("?".into(), shown)),
            after: Some(new.get(column).map_or("?".into(), shown)),
            note: match new.get(column) {
                Some(value) => compared(column, row.get(column), value),
                None => "computed when it runs".into(),
            },
        }));
    }
    changes
}

/// The size of a change, if it is that of an amount.
fn compared(field: &str, before: Option<&Value>, after: &Value) -> String {
    let (old, new) = (before.map(shown).unwrap_or_default(), shown(after));
    let amounts = is_amount(field, before, after).then_some([old.as_str(), new.as_str()]);
    size_note(amounts, is_fivefold(field, before, after))
}

/// As JSON, so that null and "" are visible.
fn shown(value: &Value) -> String {
    match value {
        Value::String(text) if !text.is_empty() => text.clone(),
        other => other.to_string(),
    }
}

/// What follows the number of a statement's rows.
fn cleared_values(counts: &api::PreviewCounts) -> String {
    match (counts.cleared_fields, counts.incomplete) {
        (0, false) => String::new(),
        (0, true) => ", the number of cleared values is unknown".into(),
        (cleared, false) => format!(", {} cleared", counted(cleared, "value")),
        (cleared, true) => format!(", at least {} cleared", counted(cleared, "value")),
    }
}

/// One sentence: what was counted, and whether it was read at the target.
pub(crate) fn in_short(preview: &api::Preview, redacted: Option<&api::Redaction>) -> String {
    let counts = preview.counts.clone().unwrap_or_default();
    match preview.state {
        PreviewState::Observed if counts.incomplete => format!(
            "read at the target at {}: {}{}",
            preview.read_at.as_deref().unwrap_or_default(),
            counted(counts.records, "record"),
            cleared_values(&counts),
        ),
        PreviewState::Observed => format!(
            "read at the target at {}: {}, {} to change, {} to be cleared, {} not found",
            preview.read_at.as_deref().unwrap_or_default(),
            counted(counts.records, "record"),
            counted(counts.changed_fields, "field"),
            counts.cleared_fields,
            counted(counts.unknown_records, "record"),
        ),
        PreviewState::Pending => "the target is being read".into(),
        PreviewState::Redacted => {
            format!("redacted at {}", redacted.map_or("?", |redacted| &redacted.at))
        }
        PreviewState::Failed => format!(
            "the target could not be read: {}",
            preview.error.as_deref().unwrap_or_default()
        ),
        _ => "as the agent reports it; the target was not read".into(),
    }
}
