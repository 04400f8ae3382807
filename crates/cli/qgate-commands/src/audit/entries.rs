//! Reads the entries of a search page by page, and turns them into rows.

use client::{Client, Request, TypedBody};
use jiff::Timestamp;
use jiff::tz::TimeZone;
use qgate_terminal::failure::Failure;
use qgate_terminal::output::Output;
use qgate_terminal::sheet::{Cell, Sheet};
use serde::de::DeserializeOwned;
use serde_json::value::RawValue;
use types::limits::PAGE_ROWS_MAX;

use crate::audit::period::Period;
use crate::audit::words;

/// The columns of [`row`].
#[rustfmt::skip]
const COLUMNS: [&str; 16] = [
    "leaf", "time", "event", "actor", "actor_id", "intent", "agent", "agent_id", "resource",
    "records", "reason", "details", "previous", "key_id", "address", "node_id",
];

/// A CSV file lacks the columns of the origin.
const CSV_COLUMNS: usize = 13;

/// The pages of one search. All of them show the log as it was at the first one.
pub(super) struct Pages<'c> {
    client: &'c Client,
    search: Request,
    position: Position,
}

enum Position {
    Start,
    After(u64),
    Cursor(String),
    End,
}

/// A search of a period, to which the caller adds its filters.
pub(super) fn search(period: &Period) -> Request {
    during(Request::get(&["v1", "audit", "entries"]), period)
}

/// Limits a search that has no period yet to this one.
pub(super) fn during(search: Request, period: &Period) -> Request {
    search.query_if("since", period.since.as_deref()).query_if("until", period.until.as_deref())
}

impl<'c> Pages<'c> {
    pub(super) fn new(client: &'c Client, search: Request) -> Self {
        Self { client, search, position: Position::Start }
    }

    /// Starts at a cursor or after a leaf, if one of them is given.
    pub(super) fn starting_at(self, cursor: Option<String>, after: Option<u64>) -> Self {
        let position = cursor.map(Position::Cursor).or(after.map(Position::After));
        Self { position: position.unwrap_or(Position::Start), ..self }
    }

    /// The next page, which may have fewer entries than the limit although more follow.
    pub(super) async fn next(
        &mut self,
        limit: u64,
    ) -> Result<Option<TypedBody<api::AuditEntries>>, Failure> {
        let request = self.search.clone().query("limit", limit.to_string());
        let request = match std::mem::replace(&mut self.position, Position::End) {
            Position::Start => request,
            Position::After(leaf) => request.query("after", leaf.to_string()),
            Position::Cursor(cursor) => request.query("cursor", cursor),
            Position::End => return Ok(None),
        };
        let page = self.client.fetch::<api::AuditEntries>(request).await?;
        self.position = page.data.cursor.clone().map_or(Position::End, Position::Cursor);
        Ok(Some(page))
    }

    /// The first entry, if there is one.
    pub(super) async fn first(mut self) -> Result<Option<api::AuditEntry>, Failure> {
        while let Some(page) = self.next(1).await? {
            if let Some(entry) = page.data.entries.into_iter().next() {
                return Ok(Some(entry));
            }
        }
        Ok(None)
    }

    /// Passes every entry to a function.
    pub(super) async fn for_each(
        mut self,
        mut take: impl FnMut(api::AuditEntry) -> Result<(), Failure>,
    ) -> Result<(), Failure> {
        while let Some(page) = self.next(PAGE_ROWS_MAX).await? {
            page.data.entries.into_iter().try_for_each(&mut take)?;
        }
        Ok(())
    }
}

/// A sheet for the rows of entries.
pub(super) fn sheet(output: Output, zone: &TimeZone) -> Sheet<16> {
    Sheet::new(output, zone, COLUMNS).with_csv_columns(CSV_COLUMNS)
}

/// The row of an entry, with names in place of the ids in its details.
pub(super) fn row(entry: api::AuditEntry, output: Output) -> Result<[Cell; 16], Failure> {
    let words = is_plain(output).then(|| words::details(&entry.event_type, &entry.metadata));
    let details = words.flatten().unwrap_or_else(|| with_names(&entry.metadata, &entry, output));
    let previous = entry.previous.as_deref().map(|previous| with_names(previous, &entry, output));
    Ok([
        entry.sequence.into(),
        time(&entry.created_at)?.into(),
        entry.event_type.into(),
        entry.actor.or_else(|| entry.actor_id.clone()).into(),
        entry.actor_id.into(),
        entry.intent_id.into(),
        entry.agent.into(),
        entry.agent_id.into(),
        entry.resource.into(),
        entry.record_count.into(),
        entry.reason.into(),
        details.into(),
        previous.into(),
        entry.submitted_with.into(),
        entry.submitted_from.into(),
        entry.node_id.into(),
    ])
}

/// The name of a principal that an entry mentions, or else its id.
pub(super) fn name<'e>(entry: &'e api::AuditEntry, id: &'e str) -> &'e str {
    entry.names.get(id).map_or(id, String::as_str)
}

/// Reads a time that the gate sent.
pub(super) fn time(text: &str) -> Result<Timestamp, Failure> {
    text.parse().map_err(|_| Failure::refused("the gate sent an invalid time"))
}

/// Reads the `metadata` or the `previous` value of an entry.
pub(super) fn members<T: DeserializeOwned>(details: &RawValue) -> Result<T, Failure> {
    serde_json::from_str(details.get())
        .map_err(|error| Failure::refused(format!("the gate sent an invalid entry: {error}")))
}

/// Adds the name to each id of a principal, as in `rita (agt_…)`. A plain table has only the name.
fn with_names(details: &RawValue, entry: &api::AuditEntry, output: Output) -> String {
    let keeps_ids = !is_plain(output);
    let mut text = details.get().to_owned();
    for (id, name) in entry.names.iter().filter(|(id, _)| details.get().contains(*id)) {
        let named = if keeps_ids { format!("{name} ({id})") } else { name.clone() };
        text = text.replace(&format!("\"{id}\""), &serde_json::Value::from(named).to_string());
    }
    text
}

/// Whether the output is a table for people, which may leave out what programs need.
fn is_plain(output: Output) -> bool {
    !(output.is_wide() || output.is_csv() || output.is_json())
}
