//! `qgate audit query` and `qgate audit tail`: the audit log by what its leaves are about, as it is
//! and as it grows.

use std::net::IpAddr;

use api::field;
use clap::Args;
use client::{Client, Request, TypedBody};
use qgate_terminal::failure::Failure;
use qgate_terminal::names;
use qgate_terminal::output::{Output, harmless, json, json_line, line, note};
use serde_json::Value;
use types::KeyId;
use types::limits::{PAGE_ROWS_DEFAULT, PAGE_ROWS_MAX};

use crate::audit::entries::{self, Pages};
use crate::audit::period::{Period, PeriodArgs, ZoneArg};
use crate::completion::Suggested;
use crate::selection::{MatchArgs, OutcomeArg};

/// The intents that a search or a report is about.
#[derive(Debug, Args)]
pub(crate) struct IntentFilters {
    #[command(flatten)]
    matching: MatchArgs,
    #[command(flatten)]
    outcome: OutcomeArg,
    /// Include only intents that were checked against this `gates` entry or named policy,
    /// e.g. crm-enrichment-guard
    #[arg(long, value_name = "NAME")]
    gate: Option<String>,
    /// Include only intents with at least this many records, or with records that the gate could
    /// not count, e.g. 500
    #[arg(long, value_name = "N")]
    min_records: Option<u64>,
}

/// Which leaves: those that have all of this.
#[derive(Debug, Args)]
pub(crate) struct Filters {
    #[command(flatten)]
    intents: IntentFilters,
    /// Show only entries after which the intent was in this phase, e.g. in_doubt
    #[arg(long, value_name = "PHASE", value_parser = Suggested::phases())]
    phase: Option<String>,
    /// Show only these kinds of event, named as here or as in `qgate audit show`. Separate them
    /// with commas, or repeat the option, e.g. frozen,unfrozen
    #[arg(long, value_name = "KIND")]
    kind: Vec<String>,
    /// Show only entries caused by this agent or person, by name or id, e.g. rita
    #[arg(long, value_name = "AGENT")]
    actor: Option<String>,
    /// Show only entries about this intent, e.g. int_2c2846cac3071a90
    #[arg(long, value_name = "INTENT")]
    intent: Option<String>,
    /// Show only entries about what was submitted with the API key that has this id,
    /// e.g. key_5f0c6b1a9d3e7c42
    #[arg(long, value_name = "ID", value_parser = key_id)]
    key_id: Option<KeyId>,
    /// Show only entries about what was submitted from this IP address. It needs the key of an
    /// admin or an auditor, e.g. 192.0.2.7
    #[arg(long, value_name = "IP")]
    address: Option<IpAddr>,
    /// Show only entries about the attempts of this node to carry out a write, e.g. 2
    #[arg(long, value_name = "NODE")]
    node: Option<u64>,
}

impl IntentFilters {
    pub(super) async fn add(&self, client: &Client, request: Request) -> Result<Request, Failure> {
        let outcome = self.outcome.outcome.clone();
        let selection = self.matching.resolve(client, outcome, Period::default()).await?;
        if let Some(gate) = &self.gate {
            warn_if_unused(client, gate).await?;
        }
        Ok(request
            .selection(&selection)
            .query_if("gate", self.gate.as_deref())
            .query_if("min_records", self.min_records.map(|least| least.to_string())))
    }
}

/// An empty result for a mistyped name must not pass for the answer that nothing happened. It is
/// not an error, because a new gate has no entries yet either.
async fn warn_if_unused(client: &Client, gate: &str) -> Result<(), Failure> {
    let search = entries::search(&Period::default()).query("gate", gate);
    if Pages::new(client, search).first().await?.is_none() {
        note(&format!(
            "warning: no intent has ever been checked against a gate or a named policy called \
             `{}`; check the name with `qgate policy list`",
            harmless(gate)
        ));
    }
    Ok(())
}

impl Filters {
    async fn add(mut self, client: &Client, request: Request) -> Result<Request, Failure> {
        names::resolve(client, &mut self.actor).await?;
        let request = self.intents.add(client, request).await?;
        let names = self.kind.iter().flat_map(|list| list.split(',')).map(str::trim);
        let kinds: Vec<&str> = names.flat_map(api::kinds_shown_as).collect();
        Ok(request
            .query_if("phase", self.phase)
            .query_if("kind", (!kinds.is_empty()).then(|| kinds.join(",")))
            .query_if("actor", self.actor)
            .query_if("intent", self.intent)
            .query_if("key_id", self.key_id.map(|id| id.to_string()))
            .query_if("address", self.address.map(|address| address.to_string()))
            .query_if("node", self.node.map(|node| node.to_string())))
    }
}

fn key_id(text: &str) -> Result<KeyId, &'static str> {
    text.parse().map_err(|_| "see the ids of keys with `qgate audit query --output wide`")
}

/// Search the audit log. Its entries (leaves) cover intents and changes to policies, destinations,
/// channels, agents, roles and API keys.
#[derive(Debug, Args)]
#[command(after_help = "Examples:\n  \
    qgate audit query --newest --limit 20\n  \
    qgate audit query --kind duplicate_refused --gate outbound-call-dedup\n  \
    qgate audit query --agent crm-bot --since 1h --tz Europe/Berlin --all --output csv")]
pub(crate) struct QueryArgs {
    #[command(flatten)]
    filters: Filters,
    #[command(flatten)]
    period: PeriodArgs,
    /// Show the newest entries first
    #[arg(long)]
    newest: bool,
    /// Maximum number of rows to show, e.g. 100. The default is 50
    #[arg(long, value_name = "N")]
    limit: Option<u64>,
    /// Show all matching entries
    #[arg(long, conflicts_with = "limit")]
    all: bool,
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
    #[command(flatten)]
    zone: ZoneArg,
    /// Start after the entry with this number, e.g. 1200. By default only new entries are shown
    #[arg(long, value_name = "LEAF")]
    after: Option<u64>,
    /// The `index` of that entry, e.g. 4711. The command then fails if a restore has lost it
    #[arg(long, value_name = "INDEX", requires = "after")]
    seen_index: Option<u64>,
}

pub(crate) async fn query(client: &Client, output: Output, args: QueryArgs) -> Result<(), Failure> {
    let search =
        entries::search(&args.period.resolve()?).query_if("order", args.newest.then_some("newest"));
    let search = args.filters.add(client, search).await?;
    let mut pages = Pages::new(client, search).starting_at(args.cursor, args.after);
    let mut sheet = entries::sheet(output, &args.period.zone());
    let (mut left, mut all, mut last) = (args.limit.unwrap_or(PAGE_ROWS_DEFAULT), Vec::new(), None);
    while let Some(mut page) = pages.next(if args.all { PAGE_ROWS_MAX } else { left }).await? {
        left = left.saturating_sub(page.data.entries.len() as u64);
        if output.is_json() {
            if let Value::Array(entries) = page.body[ENTRIES].take() {
                all.extend(entries);
            }
        } else {
            for entry in std::mem::take(&mut page.data.entries) {
                sheet.push(entries::row(entry, output)?)?;
            }
        }
        last = Some(page);
        if left == 0 && !args.all {
            break;
        }
    }
    let Some(TypedBody { data, mut body }) = last else { return Ok(()) };
    if output.is_json() {
        body[field!(api::AuditEntries, count).name()] = all.len().into();
        body[ENTRIES] = all.into();
        json(&body);
        return Ok(());
    }
    sheet.finish()?;
    match data.cursor {
        None => {}
        Some(_) if output.is_csv() => {
            output.remark("warning: there may be more entries; add --all to get them");
        }
        // A cursor is bound to its period, and an age means another period each time.
        Some(_) if args.period.is_relative() => output.say("\nmore: the same with --all"),
        Some(cursor) => output.say(&format!("\nmore: the same with --cursor {cursor}")),
    }
    Ok(())
}

const ENTRIES: &str = field!(api::AuditEntries, entries).name();

pub(crate) async fn tail(client: &Client, output: Output, args: TailArgs) -> Result<(), Failure> {
    let request = Request::get(&["v1", "audit", "stream"])
        .query_if("after", args.after.map(|after| after.to_string()))
        .seen_index(args.seen_index);
    let mut events = client.events(args.filters.add(client, request).await?);
    let zone = args.zone.get();
    loop {
        let event = events.next().await?;
        // Other events only say that nothing is missing up to now.
        if event.name != "message" {
            continue;
        }
        let entry: api::AuditEntry = client::decode(&event.data)?;
        if output.is_json() {
            json_line(&event.data);
            continue;
        }
        let mut sheet = entries::sheet(output, &zone);
        sheet.push(entries::row(entry, output)?)?;
        // The first line of the table names the columns. As in any log, an entry is one line.
        sheet.table(None).lines().skip(1).for_each(line);
    }
}
