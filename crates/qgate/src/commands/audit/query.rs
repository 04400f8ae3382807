//! `qgate audit query` and `qgate audit tail`: the audit log by what its leaves are about, as it is
//! and as it grows.

use clap::Args;
use client::{Client, Request};
use serde_json::Value;

use crate::commands::setup::completion::Suggested;
use crate::terminal::failure::Failure;
use crate::terminal::names::{self, Names};
use crate::terminal::output::{Column, Output, cell, json_line, line, table_of};

const ENTRIES: &[Column<api::AuditEntry>] = &[
    ("leaf", |row| cell(&row.sequence)),
    ("time", |row| cell(&row.created_at)),
    ("event", |row| cell(&row.event_type)),
    ("actor", |row| cell(&row.actor).or_else(|| cell(&row.actor_id))),
    ("intent", |row| cell(&row.intent_id)),
    ("details", |row| cell(&row.metadata)),
];

/// Which leaves: those that have all of this.
#[derive(Debug, Args)]
pub(crate) struct Filters {
    /// Show only entries about intents of this agent, by name or id, e.g. crm-bot
    #[arg(long, value_name = "AGENT")]
    agent: Option<String>,
    /// Show only entries about intents for this resource, e.g. crm.contacts
    #[arg(long, value_name = "NAME", alias = "destination")]
    resource: Option<String>,
    /// Show only entries about intents that were checked against this `gates` entry or named
    /// policy, e.g. crm-enrichment-guard
    #[arg(long, value_name = "NAME")]
    gate: Option<String>,
    /// Show only entries after which the intent was in this phase, e.g. in_doubt
    #[arg(long, value_name = "PHASE", value_parser = Suggested::phases())]
    phase: Option<String>,
    /// Show only entries for this kind of event, e.g. duplicate_refused
    #[arg(long, value_name = "KIND")]
    kind: Option<String>,
    /// Show only entries caused by this agent or person, by name or id, e.g. rita
    #[arg(long, value_name = "AGENT")]
    actor: Option<String>,
    /// Show only entries about this intent, e.g. int_2c2846cac3071a90
    #[arg(long, value_name = "INTENT")]
    intent: Option<String>,
}

impl Filters {
    async fn add(mut self, client: &Client, request: Request) -> Result<Request, Failure> {
        names::resolve(client, self.agent.iter_mut().chain(&mut self.actor)).await?;
        Ok(request
            .query_if("agent", self.agent)
            .query_if("resource", self.resource)
            .query_if("gate", self.gate)
            .query_if("phase", self.phase)
            .query_if("kind", self.kind)
            .query_if("actor", self.actor)
            .query_if("intent", self.intent))
    }
}

/// Search the audit log. Its entries (leaves) cover intents and changes to policies, destinations,
/// channels, agents, roles and API keys.
#[derive(Debug, Args)]
#[command(after_help = "Examples:\n  \
    qgate audit query --newest --limit 20\n  \
    qgate audit query --agent agt_45c0f6b0910eccd2 --since 2026-11-20\n  \
    qgate audit query --kind duplicate_refused --gate outbound-call-dedup")]
pub(crate) struct QueryArgs {
    #[command(flatten)]
    filters: Filters,
    /// Show only entries recorded at or after this time, e.g. 2026-11-20T17:00:00Z
    #[arg(long, value_name = "TIME")]
    since: Option<String>,
    /// Show only entries recorded before this time, e.g. 2026-11-21
    #[arg(long, value_name = "TIME")]
    until: Option<String>,
    /// Show the newest entries first
    #[arg(long)]
    newest: bool,
    /// Maximum number of rows to show, e.g. 100
    #[arg(long, value_name = "N")]
    limit: Option<u64>,
    /// Start after the entry with this number, as shown in the `LEAF` column, e.g. 1200
    #[arg(long, value_name = "LEAF", conflicts_with_all = ["newest", "cursor"])]
    after: Option<u64>,
    /// Continue from the cursor that the previous page printed, e.g. 1234.1200.5f0c6b1a9d3e7c42.
    /// Use the same filters
    #[arg(long, value_name = "CURSOR")]
    cursor: Option<String>,
}

/// Print new audit entries until interrupted. If a node fails, continue at the next URL in
/// `--endpoint`.
#[derive(Debug, Args)]
#[command(after_help = "Examples:\n  \
    qgate audit tail\n  \
    qgate audit tail --phase in_doubt --output json\n  \
    qgate audit tail --after 1200")]
pub(crate) struct TailArgs {
    #[command(flatten)]
    filters: Filters,
    /// Start after the entry with this number, e.g. 1200. By default only new entries are shown
    #[arg(long, value_name = "LEAF")]
    after: Option<u64>,
}

pub(crate) async fn query(client: &Client, output: Output, args: QueryArgs) -> Result<(), Failure> {
    let request = Request::get(&["v1", "audit", "entries"])
        .query_if("since", args.since)
        .query_if("until", args.until)
        .query_if("order", args.newest.then(|| "newest".to_owned()))
        .query_if("limit", args.limit.map(|limit| limit.to_string()))
        .query_if("after", args.after.map(|after| after.to_string()))
        .query_if("cursor", args.cursor);
    let request = args.filters.add(client, request).await?;
    let mut answer = client.fetch::<api::AuditEntries>(request).await?;
    Names::new(client, output)
        .replace(answer.data.entries.iter_mut().flat_map(|entry| &mut entry.actor_id))
        .await;
    output.rows(&answer.body, &answer.data.entries, ENTRIES);
    if let Some(cursor) = answer.data.cursor {
        output.say(&format!("\nmore: the same with --cursor {cursor}"));
    }
    Ok(())
}

pub(crate) async fn tail(client: &Client, output: Output, args: TailArgs) -> Result<(), Failure> {
    let request = Request::get(&["v1", "audit", "stream"])
        .query_if("after", args.after.map(|after| after.to_string()));
    let mut events = client.events(args.filters.add(client, request).await?);
    let mut names = Names::new(client, output);
    loop {
        let event = events.next().await?;
        // Other events only say that nothing is missing up to now.
        if event.name == "message" {
            let mut entry: api::AuditEntry = client::decode(&event.data)?;
            names.replace(&mut entry.actor_id).await;
            print(output, &event.data, entry);
        }
    }
}

fn print(output: Output, body: &Value, entry: api::AuditEntry) {
    if output.is_json() {
        return json_line(body);
    }
    // A table of one row: its second line, since the first names the columns.
    let table = table_of(&[entry], ENTRIES);
    table.lines().skip(1).for_each(line);
}
