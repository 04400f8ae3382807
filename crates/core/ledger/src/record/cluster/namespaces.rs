//! Recording namespaces: created, removed, and their rows deleted in bounded steps.
//!
//! Keys go first, so that nobody reads what is half deleted. Rows follow from the last table to the
//! first, so that lists go before the intents that they name. The leaves stay: they are the tree.
//! Invariant: no row is deleted in the entry of the removal, whose search terms are written at its
//! end.

use alloc::boxed::Box;
use alloc::vec::Vec;

use types::codec::{decode, encode};
use types::limits::{KEYS_PER_AGENT_MAX, REMOVAL_ROWS_MAX};
use types::{AgentId, ExecutionId, FreezeId, LogTime, NamespaceId, Stamp};

use crate::forms::audit::{LeafBody, LeafDetail, LeafTemporary};
use crate::forms::cluster::{NamespaceEvent, NamespaceRow, Removal};
use crate::forms::table::due::DueKind;
use crate::forms::table::{self, Meta, Table};
use crate::forms::{Effect, Fault};
use crate::query::audit::recent_terms::index_recent_terms;
use crate::query::{Direction, Read, state};
use crate::record::Recorder;

/// Principals of one step; each of their keys has two rows.
const PRINCIPALS_MAX: usize = REMOVAL_ROWS_MAX / (2 * KEYS_PER_AGENT_MAX);

impl<R: Read> Recorder<R> {
    #[deny(clippy::wildcard_enum_match_arm)]
    pub(crate) fn record_namespace(
        &mut self,
        stamp: Stamp,
        event: &NamespaceEvent,
    ) -> Result<(), Fault> {
        match event {
            NamespaceEvent::Created { row, admin, key, by } => {
                self.put_namespace(row);
                self.put_agent(row.id, admin)?;
                self.put_key(key);
                let body = LeafBody::NamespaceCreated(row.name.clone(), admin.id);
                self.leaf(stamp, row.id, Some(*by), None, body, &LeafDetail::default())?;
                let Some(expires_at) = row.expires_at else { return Ok(()) };
                self.schedule_namespace(expires_at, row.id, DueKind::NamespaceEnd);
                self.leaf_in_default(stamp, row, Some(expires_at), Some(*by))
            }
            NamespaceEvent::Removed { id, by } => {
                let Some(row) = state::namespace(&self.ledger, *id)? else { return Ok(()) };
                self.ledger.delete(table::namespace_name(&row.name));
                self.leaf_in_default(stamp, &row, None, *by)?;
                self.delete_next(stamp.time, row, &Removal::Keys(None))
            }
            NamespaceEvent::Emptied(id) => {
                let Some(mut row) = state::stored_namespace(&self.ledger, *id)? else {
                    return Ok(());
                };
                let Some(removal) = row.removal.take() else { return Ok(()) };
                self.delete_next(stamp.time, row, &removal)
            }
        }
    }

    pub(crate) fn put_namespace(&mut self, row: &NamespaceRow) {
        self.ledger.put(table::namespace(row.id), encode(row));
        self.ledger.put(table::namespace_name(&row.name), encode(&row.id));
        self.ledger.put(table::meta(Meta::NamespaceCount), encode(&row.id.0));
    }

    fn leaf_in_default(
        &mut self,
        stamp: Stamp,
        row: &NamespaceRow,
        expires_at: Option<LogTime>,
        by: Option<AgentId>,
    ) -> Result<(), Fault> {
        let leaf = LeafTemporary { id: row.id, name: row.name.clone(), expires_at };
        let body = LeafBody::Temporary(Box::new(leaf));
        self.leaf(stamp, NamespaceId::DEFAULT, by, None, body, &LeafDetail::default())
    }

    fn schedule_namespace(&mut self, at: LogTime, id: NamespaceId, kind: DueKind) {
        self.schedule.add(at, NamespaceId::CLUSTER, kind, &u64::from(id.0).to_be_bytes());
    }

    /// One step; it schedules the next, or deletes the namespace's own row.
    fn delete_next(
        &mut self,
        now: LogTime,
        mut row: NamespaceRow,
        removal: &Removal,
    ) -> Result<(), Fault> {
        row.removal = match removal {
            Removal::Keys(after) => Some(self.delete_keys(row.id, *after)?),
            Removal::Rows(before) => self.delete_rows(row.id, before)?,
        };
        if row.removal.is_none() {
            self.ledger.delete(table::namespace(row.id));
            return Ok(());
        }
        self.ledger.put(table::namespace(row.id), encode(&row));
        self.schedule_namespace(now, row.id, DueKind::NamespaceRows);
        Ok(())
    }

    fn delete_keys(&mut self, id: NamespaceId, after: Option<AgentId>) -> Result<Removal, Fault> {
        let principals = state::agents(&self.ledger, id, after, PRINCIPALS_MAX)?;
        for key in principals.iter().flat_map(|principal| &principal.keys) {
            let Some(row) = state::key(&self.ledger, *key)? else { continue };
            self.ledger.delete(table::key(*key));
            self.ledger.delete(table::key_hash(&row.hash));
        }
        self.effects.push(Effect::PrincipalsChanged);
        Ok(match principals.last().filter(|_| principals.len() >= PRINCIPALS_MAX) {
            Some(last) => Removal::Keys(Some(last.id)),
            None => Removal::Rows(table::end_of(&id.0.to_be_bytes())),
        })
    }

    /// The position is kept, since a disk scans deleted rows as slowly as others.
    fn delete_rows(&mut self, id: NamespaceId, before: &[u8]) -> Result<Option<Removal>, Fault> {
        index_recent_terms(&mut self.ledger)?;
        let (mut keys, mut bytes) = (Vec::new(), 0_usize);
        let mut is_full = false;
        let from = table::prefix(id, Table::Meta);
        self.ledger.scan(&from, before, Direction::Descending, &mut |key, value| {
            keys.push(key.to_vec());
            bytes = bytes.saturating_add(value.len());
            is_full = keys.len() >= REMOVAL_ROWS_MAX || bytes >= types::limits::PAGE_BYTES_MAX;
            state::go_on(!is_full)
        })?;
        for key in &keys {
            self.unlist_in_cluster(id, key)?;
            self.ledger.delete(key);
        }
        Ok(keys.pop().filter(|_| is_full).map(Removal::Rows))
    }

    /// Deletes what the cluster's own tables say of a row.
    fn unlist_in_cluster(&mut self, id: NamespaceId, key: &[u8]) -> Result<(), Fault> {
        let is_of = |table: Table| key.get(4) == Some(&(table as u8));
        let number = table::last_u64(key).unwrap_or_default();
        if is_of(Table::RequestKeys) {
            self.unlist_reply(key)?;
            self.forget_request_key()?;
        } else if is_of(Table::Freezes) {
            self.ledger.delete(table::freeze_mark(id, FreezeId(number)));
        } else if is_of(Table::Orders) {
            let listed = table::order_namespace(ExecutionId(number));
            let home = state::row(&self.ledger, &listed, |bytes| decode(bytes, "order namespace"))?;
            if home == Some(id) {
                self.ledger.delete(listed);
            }
        }
        Ok(())
    }
}
