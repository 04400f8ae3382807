//! `qgate audit …`: the trail of an intent, the whole log, and its checkpoint.
//!
//! Promise: a trail is shown completely, however many pages the gate splits it into.

pub(crate) mod files;
pub(crate) mod query;

use clap::Subcommand;
use client::{Client, Error, Request, Shape};
use serde_json::Value;
use types::limits::PAGE_ROWS_MAX;

use crate::terminal::failure::{Exit, Outcome};
use crate::terminal::global::{Global, IntentRef};
use crate::terminal::output::Column;

const EVENTS: &[Column] = &[
    ("time", &["created_at"]),
    ("event", &["event_type"]),
    ("actor", &["actor"]),
    ("leaf", &["sequence"]),
    ("details", &["metadata"]),
];

const CHECKPOINT: &[Column] = &[
    ("leaves", &["size"]),
    ("root", &["root"]),
    ("log index", &["index"]),
    ("signed", &["/signed/size"]),
    ("cosigned", &["/cosigned/size"]),
    ("by", &["/witnesses/cosigned"]),
    ("missing", &["/witnesses/missing"]),
];

/// The audit trail.
#[derive(Debug, Subcommand)]
pub(crate) enum AuditCommand {
    /// Show every event of one intent.
    #[command(after_help = "Example: qgate audit show int_2c2846cac3071a90")]
    Show(IntentRef),
    #[command(alias = "entries")]
    Query(query::QueryArgs),
    Tail(query::TailArgs),
    /// Show the size and root hash of the audit log, and how much of it is signed by nodes and
    /// cosigned by witnesses.
    #[command(after_help = "Example: qgate audit checkpoint --output json")]
    Checkpoint,
    Keys(files::KeysArgs),
    Export(files::ExportArgs),
    Verify(files::VerifyArgs),
}

/// Runs `qgate audit …`.
pub(crate) async fn run(global: &Global, command: AuditCommand) -> Outcome {
    let (client, output) = (global.client()?, global.output());
    match command {
        AuditCommand::Show(intent) => {
            output.rows(&whole_trail(&client, &intent.id).await?, "events", EVENTS);
        }
        AuditCommand::Query(args) => query::query(&client, output, args).await?,
        AuditCommand::Tail(args) => query::tail(&client, output, args).await?,
        AuditCommand::Checkpoint => {
            let request = Request::get(&["v1", "audit", "checkpoint"])
                .expecting(&[("size", Shape::Number), ("root", Shape::Text)]);
            output.fields(&client.send(request).await?.body, CHECKPOINT);
        }
        AuditCommand::Keys(args) => files::keys(&client, output, &args).await?,
        AuditCommand::Export(args) => files::export(&client, &args).await?,
        AuditCommand::Verify(args) => files::verify(output, &args)?,
    }
    Ok(Exit::Done)
}

/// All pages of an intent's trail, merged into one.
///
/// # Errors
/// Errors of the gate.
pub(crate) async fn whole_trail(client: &Client, intent: &str) -> Result<Value, Error> {
    let mut whole: Option<Value> = None;
    let mut after: Option<u64> = None;
    loop {
        let request = Request::get(&["v1", "intents", intent, "audit"])
            .query("limit", PAGE_ROWS_MAX.to_string())
            .query_if("after", after.map(|after| after.to_string()))
            .expecting(&[("events", Shape::List), ("truncated", Shape::Truth)]);
        let answer = client.send(request).await?;
        // `truncated` says so where the gate has no next page, and stays in the output.
        let next = answer.body["next"].as_u64().filter(|next| Some(*next) > after);
        let mut page = answer.body;
        if let Some(whole) = &mut whole {
            append(whole, &mut page);
        }
        let whole = whole.get_or_insert(page);
        if next.is_none() {
            return Ok(whole.take());
        }
        after = next;
    }
}

/// Appends the events of a page to those of the pages before it.
fn append(whole: &mut Value, page: &mut Value) {
    let more = page["events"].as_array_mut().map(std::mem::take).unwrap_or_default();
    if let Some(events) = whole["events"].as_array_mut() {
        events.extend(more);
        let count = events.len();
        whole["count"] = count.into();
    }
    for name in ["next", "truncated"] {
        whole[name] = page[name].take();
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn pages_make_one_trail() {
        let mut whole = json!({ "events": [1, 2], "count": 2, "next": 7, "truncated": true });
        let mut page = json!({ "events": [3], "count": 1, "next": null, "truncated": false });
        append(&mut whole, &mut page);
        let expected = json!({ "events": [1, 2, 3], "count": 3, "next": null, "truncated": false });
        assert_eq!(whole, expected);
    }
}
