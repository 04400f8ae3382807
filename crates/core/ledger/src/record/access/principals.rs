//! Records principals, their keys, and changes of their status or role.

use alloc::vec::Vec;

use types::codec::{decode, encode};
use types::{AgentId, Feature, NamespaceId, Stamp};

use crate::forms::access::{AgentEvent, AgentRow, KeyRotated, KeyRow};
use crate::forms::audit::{LeafBody, LeafDetail};
use crate::forms::{Fault, missing, table};
use crate::query::{Read, state};
use crate::record::Recorder;

impl<R: Read> Recorder<R> {
    #[deny(clippy::wildcard_enum_match_arm)]
    pub(crate) fn record_agent(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        event: &AgentEvent,
    ) -> Result<(), Fault> {
        match event {
            AgentEvent::AgentRegistered { agent, key, by } => {
                self.put_agent(namespace, agent)?;
                self.put_key(key);
                let AgentRow { id: agent, role, verifies_users, .. } = **agent;
                let body = LeafBody::AgentRegistered { agent, role, key: key.id, verifies_users };
                self.leaf(stamp, namespace, *by, None, body, &LeafDetail::default())
            }
            AgentEvent::AgentStatusChanged { agent, status, by } => {
                self.agent_changed(namespace, *agent, |row| row.status = *status)?;
                self.count_change(namespace, *agent)?;
                let body = LeafBody::AgentStatusChanged { agent: *agent, status: *status };
                self.leaf(stamp, namespace, Some(*by), None, body, &LeafDetail::default())
            }
            AgentEvent::RoleChanged { agent, role, by } => {
                self.agent_changed(namespace, *agent, |row| row.role = *role)?;
                self.count_change(namespace, *agent)?;
                let body = LeafBody::RoleChanged { agent: *agent, role: *role };
                self.leaf(stamp, namespace, Some(*by), None, body, &LeafDetail::default())
            }
        }
    }

    pub(crate) fn key_rotated(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        event: &KeyRotated,
    ) -> Result<(), Fault> {
        let KeyRotated { key, ending, ends_at, by } = event;
        let mut live = Vec::new();
        for id in ending {
            let Some(bytes) = self.ledger.get(&table::key(*id))? else { continue };
            let mut row: KeyRow = decode(&bytes, "key")?;
            let ends = row.expires_at.map_or(*ends_at, |ends| ends.min(*ends_at));
            if stamp.time < ends {
                row.expires_at = Some(ends);
                self.ledger.put(table::key(*id), encode(&row));
                live.push(*id);
            } else {
                self.ledger.delete(table::key(*id));
                self.ledger.delete(table::key_hash(&row.hash));
            }
        }
        live.push(key.id);
        self.put_key(key);
        self.agent_changed(namespace, key.agent, |row| row.keys.clone_from(&live))?;
        let body = LeafBody::KeyRotated { agent: key.agent, key: key.id, ends_at: *ends_at };
        self.leaf(stamp, namespace, Some(*by), None, body, &LeafDetail::default())
    }

    /// Writes a principal, and updates the number of active admins.
    pub(crate) fn put_agent(
        &mut self,
        namespace: NamespaceId,
        row: &AgentRow,
    ) -> Result<(), Fault> {
        let before = state::agent(&self.ledger, namespace, row.id)?;
        let was = before.is_some_and(|before| before.is_active_admin());
        let is = row.is_active_admin();
        if was != is {
            let count = state::active_admins(&self.ledger, namespace)?;
            let count = self.changed_count(count, if is { 1 } else { -1 }, "admins")?;
            self.ledger.put(table::admin_count(namespace), encode(&count));
        }
        self.ledger.put(table::agent(namespace, row.id), encode(row));
        Ok(())
    }

    pub(crate) fn put_key(&mut self, key: &KeyRow) {
        self.ledger.put(table::key(key.id), encode(key));
        self.ledger.put(table::key_hash(&key.hash), encode(&key.id));
    }

    fn agent_changed(
        &mut self,
        namespace: NamespaceId,
        id: AgentId,
        change: impl FnOnce(&mut AgentRow),
    ) -> Result<(), Fault> {
        let mut row =
            state::agent(&self.ledger, namespace, id)?.ok_or_else(|| missing("an agent"))?;
        change(&mut row);
        self.put_agent(namespace, &row)
    }

    /// Voids the approvals that somebody gave before.
    fn count_change(&mut self, namespace: NamespaceId, id: AgentId) -> Result<(), Fault> {
        if !state::has_feature(&self.ledger, Feature::ApproverChecks)? {
            return Ok(());
        }
        self.agent_changed(namespace, id, |row| row.changes = row.changes.saturating_add(1))
    }
}
