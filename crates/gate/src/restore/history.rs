//! Loads executed writes from the ledger, with the rollbacks that have restored a part of them.

use std::collections::{BTreeMap, BTreeSet};

use ledger::{Head, LeafBody, Read, query};
use serde_json::{Map, Value};
use templates::members::MembersRead;
use types::{Connector, IntentId, LogIndex, NamespaceId, PostgresTarget, RestTarget};

use super::account::Report;
use super::aliases::Aliases;
use super::hints::Hints;
use super::net::{NetChange, net_changes};
use super::write::Write;
use crate::errors::GateError;

/// The audit entries of an intent that are read at a time.
const TRAIL_PAGE: usize = 1_000;

/// The writes that a rollback or an undo is about.
#[derive(Default)]
pub struct History {
    writes: BTreeMap<IntentId, (Turn, Write)>,
    bytes: usize,
}

/// Why the gate cannot restore the records of an intent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Unrestorable {
    /// It is not known to have written anything.
    NothingWritten,
    /// Its data was erased.
    Redacted,
    /// It ran a SQL statement.
    Statement,
    /// Its target has no records that the gate reads.
    NoRows,
}

/// The place of a write in the order of execution.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Turn {
    /// The claim of its first attempt. A retry may only confirm what that attempt wrote, and it
    /// never writes over a later change.
    claimed: LogIndex,
    first_leaf: u64,
}

impl Unrestorable {
    /// The reason as people read it.
    #[must_use]
    pub fn reason(self) -> &'static str {
        match self {
            Self::NothingWritten => "it wrote nothing",
            Self::Redacted => "its data was erased",
            Self::Statement => "the gate does not keep the rows that a SQL statement changes",
            Self::NoRows => "the gate did not read the earlier state",
        }
    }
}

impl History {
    /// Adds an intent, or returns why it cannot be restored. Intents may come in any order.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub fn add(
        &mut self,
        state: &dyn Read,
        namespace: NamespaceId,
        head: &Head,
    ) -> Result<Option<Unrestorable>, GateError> {
        let write = match read_write(state, namespace, head)? {
            Ok(write) => write,
            Err(why) => return Ok(Some(why)),
        };
        self.insert(Turn::read(state, namespace, head)?, write);
        for id in query::rollbacks_of(state, namespace, head)? {
            if !self.writes.contains_key(&id)
                && let Some(rollback) = query::head(state, namespace, id)?
                && query::succeeded_rollback(state, namespace, &rollback)?.is_none()
                && let Ok(write) = read_write(state, namespace, &rollback)?
            {
                let turn = Turn::read(state, namespace, &rollback)?;
                self.insert(turn, Write { is_selected: false, ..write });
            }
        }
        Ok(None)
    }

    /// The size of the payloads, rows and results that were loaded.
    #[must_use]
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// What restores each record, newest change first. Records are left out if their changes
    /// cancel out, or if earlier rollbacks have restored them.
    #[must_use]
    pub fn net_changes(&self) -> Vec<NetChange> {
        self.net_changes_with(&Aliases::default())
    }

    pub(super) fn resources(&self) -> BTreeSet<&str> {
        self.writes.values().map(|(_, write)| write.resource.as_str()).collect()
    }

    pub(super) fn net_changes_with(&self, aliases: &Aliases) -> Vec<NetChange> {
        let mut writes: Vec<_> = self.writes.values().collect();
        writes.sort_by_key(|(turn, _)| *turn);
        net_changes(writes.into_iter().map(|(_, write)| write), aliases)
    }

    pub(crate) fn forget_rollbacks(&mut self) {
        self.writes.retain(|_, (_, write)| write.is_selected);
    }

    fn insert(&mut self, turn: Turn, write: Write) {
        let rows = write.rows.iter().filter_map(|row| row.before.as_ref());
        let texts: usize = rows.chain(&write.report.result).map(String::len).sum();
        self.bytes += write.payload.len() + texts;
        self.writes.insert(write.intent, (turn, write));
    }
}

impl Turn {
    fn read(state: &dyn Read, namespace: NamespaceId, head: &Head) -> Result<Self, GateError> {
        let mut turn = Self { claimed: head.changed_index, first_leaf: head.first_leaf };
        let mut after = None;
        loop {
            let page = query::trail_of(state, namespace, head, after, TRAIL_PAGE)?;
            for (leaf, _) in &page.entries {
                // An attempt that was given back or has drifted does not count.
                if let LeafBody::OrderIssued { attempt: 1, .. }
                | LeafBody::ExecutionClaimed { .. } = leaf.body
                {
                    turn.claimed = leaf.index;
                }
            }
            after = page.next;
            if after.is_none() {
                return Ok(turn);
            }
        }
    }
}

fn read_write(
    state: &dyn Read,
    namespace: NamespaceId,
    head: &Head,
) -> Result<Result<Write, Unrestorable>, GateError> {
    if !head.has_written() {
        return Ok(Err(Unrestorable::NothingWritten));
    }
    let intent = head.id;
    let (content, payload) = query::content_and_payload(state, namespace, intent, head.revision)?;
    if content.redacted.is_some() {
        return Ok(Err(Unrestorable::Redacted));
    }
    let preview = query::preview(state, namespace, intent)?.unwrap_or_default();
    let Some(read) = preview.rows else { return Ok(Err(Unrestorable::NoRows)) };
    let mut rows = Vec::new();
    for number in 0..read.chunks {
        let chunk = query::preview_rows(state, namespace, intent, (preview.number, number))?;
        if chunk.affected().is_some() {
            return Ok(Err(Unrestorable::Statement));
        }
        rows.extend(chunk.rows);
    }
    let proposal = content.proposal;
    let sent = proposal.metadata.as_deref().unwrap_or("{}");
    let serving = query::serving(state, namespace, &proposal.destination)?;
    let writer = serving.as_ref().map(|found| found.writer());
    let replaces_records =
        matches!(writer, Some(Connector::Rest(target)) if Hints::needs_resending(target));
    let (metadata, location) = match writer {
        Some(Connector::Rest(target)) => {
            (named_in(target.texts(), sent), rest_location(target, &proposal.destination, sent))
        }
        Some(Connector::Postgres(target)) => (Map::new(), table_location(target)),
        _ => (Map::new(), proposal.destination.clone()),
    };
    Ok(Ok(Write {
        intent,
        resource: proposal.destination,
        metadata,
        location,
        replaces_records,
        order_key: head.order_key,
        payload: payload.unwrap_or_default(),
        rows,
        report: Report::read(state, namespace, head)?,
        is_rollback: proposal.undoes.is_some(),
        is_selected: true,
    }))
}

/// With row security, the same id may be another row for another user.
fn table_location(target: &PostgresTarget) -> String {
    let PostgresTarget { user, host, port, database, table, key, .. } = target;
    format!("{user}@{host}:{port}/{database}/{table}/{key}")
}

/// Resources share their records if they read them alike, by nothing but ids and metadata.
fn rest_location(target: &RestTarget, resource: &str, metadata: &str) -> String {
    let mut placeholders = target.read.request.texts().flat_map(|text| text.split("{{").skip(1));
    let is_shared = placeholders
        .all(|rest| ["record", "metadata"].iter().any(|name| rest.trim_start().starts_with(name)));
    let resource = if is_shared { "" } else { resource };
    let named = Value::Object(named_in(target.read.request.texts(), metadata));
    format!("{resource} {named} {:?} {:?}", target.read, target.names)
}

/// The members of an intent's metadata that templates may read.
fn named_in<'t>(templates: impl Iterator<Item = &'t str>, metadata: &str) -> Map<String, Value> {
    let read: Vec<_> = templates.filter_map(|text| MembersRead::new(text, "metadata")).collect();
    if read.is_empty() {
        return Map::new();
    }
    let mut members: Map<String, Value> = serde_json::from_str(metadata).unwrap_or_default();
    members.retain(|key, _| read.iter().any(|read| read.contains(key)));
    members
}
