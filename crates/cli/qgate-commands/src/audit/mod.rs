//! `qgate audit …`: the trail of an intent, the whole log, and its checkpoint.
//!
//! Promise: a trail is shown completely, however many pages the gate splits it into.

mod entries;
pub(crate) mod files;
pub(crate) mod period;
pub(crate) mod query;
pub(crate) mod reports;
mod words;

use api::field;
use clap::Subcommand;
use client::{Client, Error, Request, TypedBody, decode};
use qgate_terminal::failure::{Exit, Failure, Outcome};
use qgate_terminal::global::{Consistency, Global, IntentRef};
use qgate_terminal::output::{Column, cell};
use serde_json::Value;
use types::limits::PAGE_ROWS_MAX;

/// The details of an event in the gate's order, which [`api::EventDetails`] does not keep.
#[derive(serde::Deserialize)]
struct Details {
    metadata: Value,
}

const EVENTS: &[Column<TypedBody<api::AuditEvent>>] = &[
    ("time", |row| cell(&row.data.created_at)),
    ("event", |row| cell(&row.data.event_type)),
    ("actor", |row| cell(&row.data.actor)),
    ("leaf", |row| cell(&row.data.sequence)),
    ("details", |row| cell(&decode::<Details>(&row.body).ok()?.metadata)),
];

const CHECKPOINT: &[Column<api::Checkpoint>] = &[
    ("leaves", |row| cell(&row.size)),
    ("root", |row| cell(&row.root)),
    ("log index", |row| cell(&row.index)),
    ("signed", |row| cell(&row.signed.as_ref()?.size)),
    ("cosigned", |row| cell(&row.cosigned.as_ref()?.size)),
    ("by", |row| cell(&row.witnesses.as_ref()?.cosigned)),
    ("missing", |row| cell(&row.witnesses.as_ref()?.missing)),
];

/// The audit trail.
#[derive(Debug, Subcommand)]
pub(crate) enum AuditCommand {
    /// Show every audit log entry about one intent.
    #[command(after_help = "Example: qgate audit show int_2c2846cac3071a90")]
    Show(IntentRef),
    Query(Box<query::QueryArgs>),
    Report(Box<reports::ReportArgs>),
    Tail(Box<query::TailArgs>),
    /// Show the size and root hash of the audit log, and how much of it is signed by nodes and
    /// cosigned by witnesses.
    #[command(after_help = "Example: qgate audit checkpoint --output json")]
    Checkpoint,
    Keys(files::KeysArgs),
    Export(files::ExportArgs),
    Verify(files::VerifyArgs),
}

impl AuditCommand {
    /// Whether the command supports `--output csv`.
    pub(crate) fn has_csv(&self) -> bool {
        matches!(self, Self::Query(_) | Self::Report(_))
    }
}

/// Runs `qgate audit …`.
pub(crate) async fn run(global: &Global, command: AuditCommand) -> Outcome {
    let (client, output) = (global.client()?, global.output());
    match command {
        AuditCommand::Show(intent) => {
            let mut trail = whole_trail(&client, &intent.id).await?;
            let body = trail.body.clone();
            output.rows(&body, &trail.take_rows(), EVENTS);
        }
        AuditCommand::Query(args) => query::query(&client, output, *args).await?,
        AuditCommand::Report(args) => reports::run(&client, output, *args).await?,
        // The gate would end the stream again and again, since it cannot confirm it.
        AuditCommand::Tail(_) if global.consistency == Consistency::Stale => {
            return Err(Failure::usage("following the audit log needs a majority of the nodes")
                .next("read a node's copy with `qgate audit query --consistency stale --newest`"));
        }
        AuditCommand::Tail(args) => query::tail(&client, output, *args).await?,
        AuditCommand::Checkpoint => {
            let request = Request::get(&["v1", "audit", "checkpoint"]);
            output.answer(&client.fetch(request).await?, CHECKPOINT);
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
pub(crate) async fn whole_trail(
    client: &Client,
    intent: &str,
) -> Result<TypedBody<api::AuditTrail>, Error> {
    let mut events = Vec::new();
    let mut after: Option<u64> = None;
    loop {
        let request = Request::get(&["v1", "intents", intent, "audit"])
            .query("limit", PAGE_ROWS_MAX.to_string())
            .query_if("after", after.map(|after| after.to_string()));
        let mut page = client.fetch::<api::AuditTrail>(request).await?;
        // `truncated` says so where the gate has no next page, and stays in the output.
        let next = page.data.next.filter(|next| Some(*next) > after);
        events.extend(page.take_rows());
        if next.is_none() {
            return Ok(with_events(page, events));
        }
        after = next;
    }
}

/// The last page of a trail, with the events of all pages.
fn with_events(
    mut last: TypedBody<api::AuditTrail>,
    events: Vec<TypedBody<api::AuditEvent>>,
) -> TypedBody<api::AuditTrail> {
    last.data.count = events.len();
    last.body[field!(api::AuditTrail, count).name()] = events.len().into();
    last.set_rows(events);
    last
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn pages_make_one_trail() {
        let event = |sequence: &u64| {
            json!({
                "id": "e", "proposal_id": "i", "event_type": "proposed", "actor": "a",
                "metadata": {}, "created_at": "", "sequence": sequence, "index": 1, "newer": 1,
            })
        };
        let page = |sequences: &[u64], next: Option<u64>| {
            let events: Vec<_> = sequences.iter().map(event).collect();
            let body = json!({
                "intentId": "i", "proposalId": "i", "count": events.len(), "events": events,
                "next": next, "truncated": next.is_some(),
            });
            TypedBody::<api::AuditTrail> { data: decode(&body).unwrap(), body }
        };
        let (mut first, mut last) = (page(&[1, 2], Some(2)), page(&[3], None));
        let events = [first.take_rows(), last.take_rows()].concat();
        assert_eq!(with_events(last, events).body, page(&[1, 2, 3], None).body);
    }
}
