//! `qgate intent diff` and `rollback`: what an intent would change, record by record, and how its
//! changes are rolled back.

use clap::Args;
use client::{Request, Shape};
use serde_json::{Value, json};

use crate::terminal::failure::{Exit, Outcome};
use crate::terminal::global::{Global, IntentRef};
use crate::terminal::output::{Column, Output, table_of};

const CHANGES: &[Column] = &[
    ("record", &["record"]),
    ("field", &["field"]),
    ("before", &["before"]),
    ("after", &["after"]),
    ("", &["note"]),
];

const TABLES: &[Column] = &[("table", &["table"]), ("rows", &["rows"]), ("", &["note"])];

const SUBMITTED: &[Column] = &[
    ("intent", &["intentId"]),
    ("status", &["status"]),
    ("phase", &["phase"]),
    ("reason", &["blockReason"]),
];

/// Show what an intent would change: each field as it is and as it would be.
#[derive(Debug, Args)]
#[command(after_help = "Examples:\n  \
    qgate intent diff int_2c2846cac3071a90\n  \
    qgate intent diff int_2c2846cac3071a90 --refresh")]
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
}

/// Submit a new intent that undoes what an intent wrote. Later changes by others are kept.
#[derive(Debug, Args)]
#[command(after_help = "Example: qgate intent rollback int_2c2846cac3071a90 --reason 'wrong list'")]
pub(crate) struct RollbackArgs {
    #[command(flatten)]
    intent: IntentRef,
    /// Reason for the rollback, shown to its reviewers, e.g. 'wrong list'
    #[arg(long, value_name = "TEXT")]
    reason: Option<String>,
}

pub(crate) async fn roll_back(global: &Global, args: RollbackArgs) -> Outcome {
    let path = ["v1", "intents", &args.intent.id, "rollback"];
    let answer = global.client()?.post(&path, &json!({ "reason": args.reason })).await?;
    let output = global.output();
    output.fields(&answer.body, SUBMITTED);
    if let Some(id) = answer.text("intentId") {
        output.say(&format!("\nwhat it restores: qgate intent diff {id}"));
    }
    Ok(Exit::Done)
}

pub(crate) async fn diff(global: &Global, args: DiffArgs) -> Outcome {
    let (client, output) = (global.client()?, global.output());
    let id = &args.intent.id;
    if args.refresh {
        let answer = client.post(&["v1", "intents", id, "preview"], &json!({})).await?;
        if !output.is_json() {
            output.say("the target is read again; ask for the diff in a moment\n");
        } else {
            output.fields(&answer.body, &[]);
            return Ok(Exit::Done);
        }
    }
    let request = Request::get(&["v1", "intents", id, "diff"])
        .query("limit", args.limit.to_string())
        .query_if("after", args.after.map(|after| after.to_string()).as_deref())
        .expecting(&[("records", Shape::List), ("state", Shape::Text)]);
    let answer = client.send(request).await?;
    if output.is_json() {
        output.fields(&answer.body, &[]);
        return Ok(Exit::Done);
    }
    output.say(&in_short(&answer.body));
    if answer.body["state"] == "redacted" {
        return Ok(Exit::Done);
    }
    match answer.body.get("statement") {
        Some(statement) => print_statement(output, statement),
        None => print(output, &answer.body),
    }
    if let Some(next) = answer.body["next"].as_u64() {
        output
            .say(&format!("\nmore: qgate intent diff {id} --limit {} --after {next}", args.limit));
    }
    Ok(Exit::Done)
}

fn print(output: Output, body: &Value) {
    let mut rows = Vec::new();
    // A value that was not read is unknown; null would mean that it is empty.
    let is_known = |field: &Value| body["state"] == "observed" || !field["before"].is_null();
    for record in body["records"].as_array().into_iter().flatten() {
        if let Some(operation) = record["op"].as_str() {
            rows.push(json!({ "record": record["id"], "note": operation }));
        }
        if record["exists"] == json!(false) && record["op"] != "insert" {
            rows.push(json!({ "record": record["id"], "note": "not found" }));
        }
        for field in record["fields"].as_array().into_iter().flatten() {
            rows.push(json!({
                "record": record["id"],
                "field": field["field"],
                "before": if is_known(field) { shown(&field["before"]) } else { "?".into() },
                "after": shown(&field["after"]),
                "note": match (&field["stays"], &field["clears"]) {
                    (Value::Bool(true), _) => "changed since: stays as it is",
                    (_, Value::Bool(true)) if is_known(field) => "cleared",
                    (_, Value::Bool(true)) => "would be empty",
                    _ => "",
                },
            }));
        }
    }
    if rows.is_empty() {
        output.say(match body["state"].as_str() {
            Some("claimed") => {
                "the payload names no records to compare; `qgate intent show` has it"
            }
            _ => "no record would change",
        });
    } else {
        output.say(&table_of(&rows, CHANGES));
    }
}

/// The rows that a SQL statement affects.
fn print_statement(output: Output, statement: &Value) {
    let row = |table: &Value| {
        let note =
            if table["measured"] == true { "measured in a run that was rolled back" } else { "" };
        json!({ "table": table["table"], "rows": table["rows"], "note": note })
    };
    let tables: Vec<Value> =
        statement["tables"].as_array().into_iter().flatten().map(row).collect();
    output.say(&table_of(&tables, TABLES));
    let sample = statement["sample"].as_array().into_iter().flatten();
    let sample: Vec<Value> = sample.map(|row| json!({ "row": row.to_string() })).collect();
    if !sample.is_empty() {
        output.say(&format!("\n{}", table_of(&sample, &[("sample", &["row"])])));
    }
    output.say("\nthe statement is rolled back if it affects more rows, cascades included");
}

/// As JSON, so that null and "" are visible.
fn shown(value: &Value) -> String {
    match value {
        Value::String(text) if !text.is_empty() => text.clone(),
        other => other.to_string(),
    }
}

/// One sentence: what was counted, and whether it was read at the target.
pub(crate) fn in_short(preview: &Value) -> String {
    let text = |name: &str| preview[name].as_str().unwrap_or_default();
    let count = |name: &str| preview["counts"][name].as_u64().unwrap_or_default();
    match text("state") {
        "observed" => format!(
            "read at the target at {}: {} records, {} fields change, {} are cleared, {} records \
             not found",
            text("read_at"),
            count("records"),
            count("changed_fields"),
            count("cleared_fields"),
            count("unknown_records"),
        ),
        "pending" => "the target is being read".into(),
        "redacted" => format!("redacted at {}", preview["redacted"]["at"].as_str().unwrap_or("?")),
        "failed" => format!("the target could not be read: {}", text("error")),
        _ => "as the agent reports it; the target was not read".into(),
    }
}
