//! Finds the writes of others that have reached some records through the gate.
//!
//! Comparing values cannot tell an agent's value from the same value that somebody has set again.
//! Invariant: such a write counts as somebody else's change unless it has been undone.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use ledger::forms::audit::Term;
use ledger::forms::intents::Head;
use ledger::query::{self, Direction, Read};
use payload_views::diff::operation;
use serde_json::{Value, json};
use types::{Connector, IntentId, NamespaceId, Operation, Phase};

use super::account::{id_text, records};
use super::hints::Hints;
use super::place::{Place, StatementTable};
use super::write::{Role, Write};
use crate::errors::GateError;
use crate::execution::run::Work;
use crate::handle::Gate;
use crate::intents::labels::record_id;

/// The writes that one search reads, newest first, and the bytes of those that it finds.
const READ_MAX: usize = 100_000;
const FOUND_BYTES_MAX: usize = 128 * 1024 * 1024;
/// The audit entries that are read at a time.
const PAGE: usize = 1_000;

/// A search for writes.
#[derive(Default)]
pub(super) struct LaterWrites {
    /// They ended at this place in the audit log, or after it.
    pub(super) from_leaf: u64,
    /// These are not among them.
    pub(super) known: BTreeSet<IntentId>,
    /// The resources whose records they have reached.
    pub(super) resources: BTreeSet<String>,
    /// The ids of those records, by storage.
    pub(super) ids: BTreeMap<String, BTreeSet<String>>,
}

type Visitor<'v> = dyn FnMut(&Head, Write) -> Result<(), GateError> + 'v;

impl LaterWrites {
    pub(super) fn add(&mut self, place: &Place, ids: impl Iterator<Item = String>) {
        self.resources.insert(place.resource.clone());
        let ids: Vec<String> = ids.collect();
        for storage in &place.storages {
            self.ids.entry(storage.clone()).or_default().extend(ids.iter().cloned());
        }
    }

    /// Hands each write to `each`. Returns false if it stopped at a limit.
    pub(super) fn visit(
        mut self,
        state: &dyn Read,
        namespace: NamespaceId,
        each: &mut Visitor<'_>,
    ) -> Result<bool, GateError> {
        if self.ids.is_empty() {
            return Ok(true);
        }
        let resources = self.related_resources(state, namespace)?;
        let (mut read, mut bytes) = (0, 0);
        for phase in [Phase::Failed, Phase::Succeeded] {
            let mut to = Some(u64::MAX);
            while let Some(end) = to {
                let search = query::LeafSearch {
                    namespaces: &[namespace],
                    terms: &[Term::phase(phase)],
                    intent: None,
                    from: self.from_leaf,
                    to: end,
                    order: Direction::Descending,
                    limit: PAGE,
                };
                let page = query::search_any(state, search, &resources)?;
                for id in page.entries.iter().filter_map(|entry| entry.leaf.intent) {
                    if !self.known.insert(id) {
                        continue;
                    }
                    read += 1;
                    if read > READ_MAX || bytes > FOUND_BYTES_MAX {
                        return Ok(false);
                    }
                    if let Some((head, write)) = self.read(state, namespace, id)? {
                        bytes += write.bytes();
                        each(&head, write)?;
                    }
                }
                to = page.next;
            }
        }
        Ok(true)
    }

    fn read(
        &self,
        state: &dyn Read,
        namespace: NamespaceId,
        id: IntentId,
    ) -> Result<Option<(Head, Write)>, GateError> {
        let Some(head) = query::head(state, namespace, id)? else { return Ok(None) };
        if head.undo.is_some()
            || query::preview(state, namespace, id)?.is_none()
            || query::undone_by(state, namespace, &head)?.is_some()
        {
            return Ok(None);
        }
        let Ok(write) = Write::read(state, namespace, &head, Role::Other)? else { return Ok(None) };
        let mut wanted = write.place.storages.iter().filter_map(|storage| self.ids.get(storage));
        let has_record = wanted
            .any(|ids| write.rows.iter().any(|row| ids.contains(record_id(&row.id).as_ref())));
        Ok((has_record && !write.is_rollback).then_some((head, write)))
    }

    /// The resources that may write the same records; none if a pattern is among them, since all
    /// must be searched then.
    fn related_resources(
        &self,
        state: &dyn Read,
        namespace: NamespaceId,
    ) -> Result<Vec<Term>, GateError> {
        let mut names = self.resources.clone();
        for resource in &self.resources {
            let Some(own) = query::serving(state, namespace, resource)? else { continue };
            let related =
                own.all().iter().filter(|other| may_overlap(own.writer(), other.writer()));
            names.extend(related.map(|other| other.name.clone()));
        }
        if names.iter().any(|name| name.contains('*')) {
            return Ok(Vec::new());
        }
        Ok(names.iter().map(|name| Term::resource(name)).collect())
    }
}

fn may_overlap(one: &Connector, other: &Connector) -> bool {
    match (one, other) {
        (Connector::Postgres(one), Connector::Postgres(other)) => {
            (&one.host, one.port, &one.database) == (&other.host, other.port, &other.database)
                && (one.takes_statements || other.takes_statements || one.table == other.table)
        }
        (Connector::Rest(one), Connector::Rest(other)) => one.read == other.read,
        _ => false,
    }
}

impl Gate {
    /// Marks the fields in a rollback's payload that others have written since it was planned.
    ///
    /// # Errors
    /// [`GateError`] if the ledger cannot be read now.
    pub async fn mark_later_writes(self: &Arc<Self>, work: Work) -> Result<Work, GateError> {
        self.read_aside((work.namespace, None), move |_, state, _| mark(state, work)).await
    }
}

fn mark(state: &dyn Read, mut work: Work) -> Result<Work, GateError> {
    let (namespace, proposal) = (work.namespace, &work.content.proposal);
    let undo = work.head.step_of().map(|undo| query::head(state, namespace, undo));
    let from_leaf =
        undo.transpose()?.flatten().map_or(work.head.first_leaf, |undo| undo.first_leaf);
    let serving = query::serving(state, namespace, &proposal.destination)?;
    let place = Place::new(
        &proposal.destination,
        serving.as_ref().map(|found| found.writer()),
        proposal.metadata.as_deref().unwrap_or("{}"),
        StatementTable::from_proposal(proposal).as_ref(),
    );
    let mut records = records(work.payload.as_deref().unwrap_or_default());
    let ids = records.iter().map(|record| record_id(&id_text(&record["id"])).into_owned());
    let positions: BTreeMap<String, usize> = ids.zip(0..).collect();
    let mut later = LaterWrites { from_leaf, ..LaterWrites::default() };
    later.add(&place, positions.keys().cloned());
    let mut is_marked = false;
    later.visit(state, namespace, &mut |_, write| {
        for touch in write.touches() {
            let Some(&at) = positions.get(record_id(&touch.id).as_ref()) else { continue };
            let record = &mut records[at];
            let is_whole = touch.operation != Operation::Update;
            let named = if operation(record) == Operation::Delete { "before" } else { "set" };
            let mut hints = Hints::from_record(record);
            let fields = record[named].as_object().into_iter().flat_map(|fields| fields.keys());
            let fields = fields.filter(|name| is_whole || touch.values.contains_key(*name));
            hints.superseded.extend(fields.filter(|name| *name != Hints::MEMBER).cloned());
            if !hints.superseded.is_empty() {
                record["before"][Hints::MEMBER] = json!(hints);
                is_marked = true;
            }
        }
        Ok(())
    })?;
    if is_marked {
        work.payload = Some(Value::from_iter([("records", records)]).to_string().into_bytes());
    }
    Ok(work)
}
