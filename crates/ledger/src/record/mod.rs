//! Recording: an event becomes row writes and its audit leaf, in the same batch.
//!
//! Invariant: rows follow from events alone; what an event does not say is not written.

pub(crate) mod cluster;
mod earlier_previews;
pub(crate) mod freeze;
pub(crate) mod intent;
pub(crate) mod kept_replies;
mod labels;
mod leaves;
pub(crate) mod legal_hold;
pub(crate) mod link;
pub(crate) mod namespace;
pub(crate) mod open;
pub(crate) mod order;
pub(crate) mod outward;
pub(crate) mod preview;
mod removals;
pub(crate) mod restore;
pub(crate) mod retention;
pub(crate) mod submit;

pub(crate) use leaves::About;

use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;

use tlog::Edge;
use types::codec::{decode, encode};
use types::levels::{APPROVER_CHECKS_LEVEL, ENCRYPTION_LEVEL, FEWER_ROWS_LEVEL};
use types::{AgentId, Digest, IntentId, LogIndex, NamespaceId, Phase, Stamp};

use crate::audit::LeafBody;
use crate::audit::leaf::LeafDetail;
use crate::audit::recent_terms::collect_terms;
use crate::audit::terms::{NamedTerms, Postings};
use crate::event::Event;
use crate::overlay::Overlay;
use crate::query::state;
use crate::read::{Fault, Read};
use crate::reply::Effect;
use crate::rows::{AgentRow, ClusterRow, Decided, Head, KeyRow, NamespaceRow, PolicySourceRow};
use crate::table;
use crate::table::due::Schedule;
use crate::table::{DueKind, Meta};

/// Writes events into an overlay and the audit tree.
pub(crate) struct Recorder<R> {
    pub(crate) ledger: Overlay<R>,
    /// The schedule of the running entry.
    pub(crate) schedule: Schedule,
    /// The search terms of the running entry.
    postings: Postings,
    terms: NamedTerms,
    edge: Edge,
    /// The newest leaf of each intent that the running entry has added a further leaf to.
    last_leaves: BTreeMap<(NamespaceId, IntentId), u64>,
    /// Hints that follow from rows that were written.
    pub(crate) effects: Vec<Effect>,
    /// Notifications made for the event with this leaf.
    pub(crate) deliveries: (u64, u64),
}

impl<R: Read> Recorder<R> {
    pub(crate) fn new(ledger: Overlay<R>, edge: Edge) -> Self {
        Self {
            ledger,
            schedule: Schedule::default(),
            postings: Postings::default(),
            terms: NamedTerms::default(),
            last_leaves: BTreeMap::new(),
            edge,
            effects: Vec::new(),
            deliveries: (0, 0),
        }
    }

    pub(crate) fn into_parts(self) -> (Overlay<R>, Edge) {
        (self.ledger, self.edge)
    }

    /// Sequence that the next leaf will get.
    pub(crate) fn next_leaf(&self) -> u64 {
        self.edge.size()
    }

    /// The root over the leaves so far.
    pub(crate) fn root(&self) -> Digest {
        Digest(self.edge.root())
    }

    /// Writes one event of a namespace.
    pub(crate) fn record(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        event: &Event,
    ) -> Result<(), Fault> {
        match event {
            Event::Elsewhere { event, .. } => self.record(stamp, namespace, event),
            Event::Swept { due, rows, left } => self.sweep(due, rows, left),
            Event::SweptTo { time } => {
                self.ledger.put(table::meta(Meta::SweptTo), encode(time));
                Ok(())
            }
            Event::NonceUsed { digest, until } => {
                self.ledger.put(table::used_nonce(digest), encode(until));
                self.schedule.add(*until, NamespaceId::CLUSTER, DueKind::NonceEnd, &digest.0);
                Ok(())
            }
            Event::Submitted { .. }
            | Event::DuplicateRefused { .. }
            | Event::Approved { .. }
            | Event::ApprovalVoided { .. }
            | Event::Allowed { .. }
            | Event::Ended { .. }
            | Event::PolicyChanged { .. } => self.record_intent(stamp, namespace, event),
            Event::LinkIssued { .. } | Event::LinkUsed { .. } => {
                self.record_link(stamp, namespace, event)
            }
            Event::OrderIssued { .. }
            | Event::ExecutionClaimed { .. }
            | Event::LeaseRenewed { .. }
            | Event::LeaseContinued { .. }
            | Event::Reported { .. }
            | Event::DoubtBegan { .. }
            | Event::AccountGiven { .. }
            | Event::ReportedLate { .. }
            | Event::GivenBack { .. }
            | Event::Resolved { .. } => self.record_order(stamp, namespace, event),
            Event::DestinationsApplied { .. }
            | Event::ChannelsApplied { .. }
            | Event::ExecutorTookOver { .. }
            | Event::LeftToPeople { .. }
            | Event::Expiring { .. }
            | Event::WebhookRegistered { .. }
            | Event::DeliveryReported { .. } => self.record_outward(stamp, namespace, event),
            Event::NodeAdmitted { .. }
            | Event::NodeRemoved { .. }
            | Event::ClusterChangeRequested { .. }
            | Event::JoinTokenIssued { .. } => self.record_cluster(stamp, namespace, event),
            Event::RollbackBegan { .. }
            | Event::RowsWanted { .. }
            | Event::RowsKept { .. }
            | Event::RowsRead { .. }
            | Event::Drifted { .. } => self.record_preview(stamp, namespace, event),
            Event::Open(event) => self.record_open(stamp, namespace, event),
            Event::Namespace(event) => self.record_namespace(stamp, event),
            Event::Tree(event) => self.record_tree(stamp, namespace, event),
            Event::ClusterRestored(_) | Event::OutcomeUnknown { .. } => {
                self.record_restore(stamp, namespace, event)
            }
            Event::Retention(event) => self.record_retention(stamp, namespace, event),
            Event::Quota(event) => self.record_quota(stamp, namespace, event),
            Event::People(event) => self.record_people(stamp, namespace, event),
            Event::Rules(event) => self.record_rules(stamp, namespace, event),
            Event::Secret(event) => self.record_secret(stamp, namespace, event),
            Event::Sink(event) => self.record_sink(stamp, namespace, event),
            Event::DestinationPausedOrResumed { destination, row } => {
                self.destination_paused_or_resumed(stamp, namespace, destination, row.as_ref())
            }
            Event::Frozen { .. }
            | Event::FreezeSettled { .. }
            | Event::UnfreezeVoted { .. }
            | Event::Unfrozen { .. } => self.record_freeze(stamp, namespace, event),
            _ => self.record_settings(stamp, namespace, event),
        }
    }

    fn record_settings(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        event: &Event,
    ) -> Result<(), Fault> {
        match event {
            Event::Bootstrapped { .. } => self.bootstrapped(stamp, event)?,
            Event::AgentRegistered { agent, key, by } => {
                self.put_agent(namespace, agent)?;
                self.put_key(key);
                let AgentRow { id: agent, role, verifies_users, .. } = **agent;
                let body = LeafBody::AgentRegistered { agent, role, key: key.id, verifies_users };
                self.leaf(stamp, namespace, *by, None, body, &LeafDetail::default())?;
            }
            Event::AgentStatusChanged { agent, status, by } => {
                self.agent_changed(namespace, *agent, |row| row.status = *status)?;
                self.count_change(namespace, *agent)?;
                let body = LeafBody::AgentStatusChanged { agent: *agent, status: *status };
                self.leaf(stamp, namespace, Some(*by), None, body, &LeafDetail::default())?;
            }
            Event::RoleChanged { agent, role, by } => {
                self.agent_changed(namespace, *agent, |row| row.role = *role)?;
                self.count_change(namespace, *agent)?;
                let body = LeafBody::RoleChanged { agent: *agent, role: *role };
                self.leaf(stamp, namespace, Some(*by), None, body, &LeafDetail::default())?;
            }
            Event::KeyRotated { .. } => self.key_rotated(stamp, namespace, event)?,
            Event::PoliciesApplied { head, files, compiled } => {
                let source = PolicySourceRow { head: head.clone(), files: files.clone() };
                let version = head.version;
                self.ledger.put(table::policy_source(namespace, version), encode(&source));
                self.ledger
                    .put(table::policy_compiled(namespace, version), encode(compiled.as_ref()));
                self.ledger.put(table::policy_head(namespace), encode(head));
                if compiled.has_restrictions() {
                    self.ledger.put(table::uses_restrictions(namespace), encode(&true));
                }
                let body = LeafBody::PoliciesApplied { version, digest: head.digest };
                self.leaf(stamp, namespace, Some(head.by), None, body, &LeafDetail::default())?;
                if compiled.retain_payload_days.is_some() {
                    self.look_now(stamp.time, namespace)?;
                }
            }
            Event::FeatureLevelRaised { level, by } => {
                let before = state::feature_level(&self.ledger)?;
                self.ledger.chores().rotation |= (before + 1..=*level).contains(&ENCRYPTION_LEVEL);
                self.ledger.put(table::meta(Meta::FeatureLevel), encode(level));
                let body = LeafBody::FeatureLevelRaised(*level);
                self.leaf(stamp, namespace, Some(*by), None, body, &LeafDetail::default())?;
            }
            _ => {}
        }
        Ok(())
    }

    fn bootstrapped(&mut self, stamp: Stamp, event: &Event) -> Result<(), Fault> {
        let Event::Bootstrapped { cluster_id, admin, key, node, level } = event else {
            return Ok(());
        };
        let (id, created_at) = (cluster_id.clone(), stamp.time);
        let cluster =
            ClusterRow { id, created_at, unknown_until: None, has_ended_precaution: false };
        self.ledger.put(table::meta(Meta::Cluster), encode(&cluster));
        self.ledger.put(table::meta(Meta::FeatureLevel), encode(level));
        self.put_namespace(&NamespaceRow {
            id: NamespaceId::DEFAULT,
            name: String::from("default"),
            created_at: stamp.time,
            expires_at: None,
            removal: None,
        });
        self.put_agent(NamespaceId::DEFAULT, admin)?;
        self.put_key(key);
        if let Some(node) = node {
            self.put_new_node(stamp, node)?;
        }
        let body = LeafBody::Bootstrapped {
            cluster_id: cluster_id.clone(),
            admin: admin.id,
            key: key.id,
            node: node.as_ref().map(|node| node.id),
        };
        self.leaf(stamp, NamespaceId::DEFAULT, None, None, body, &LeafDetail::default())
    }

    fn key_rotated(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        event: &Event,
    ) -> Result<(), Fault> {
        let Event::KeyRotated { key, ending, ends_at, by } = event else { return Ok(()) };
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
            let count = if is { count.saturating_add(1) } else { count.saturating_sub(1) };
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
        let mut row = state::agent(&self.ledger, namespace, id)?
            .ok_or_else(|| crate::read::missing("an agent"))?;
        change(&mut row);
        self.put_agent(namespace, &row)
    }

    /// Voids the approvals that somebody gave before.
    fn count_change(&mut self, namespace: NamespaceId, id: AgentId) -> Result<(), Fault> {
        if state::feature_level(&self.ledger)? < APPROVER_CHECKS_LEVEL {
            return Ok(());
        }
        self.agent_changed(namespace, id, |row| row.changes = row.changes.saturating_add(1))
    }

    fn sweep(&mut self, due: &[u8], rows: &[Vec<u8>], left: &[u8]) -> Result<(), Fault> {
        if left.is_empty() {
            self.ledger.delete(due);
        } else {
            self.ledger.put(due, left);
        }
        let parsed = table::parse_due(due);
        for row in rows {
            if self.ledger.is_deleted(row) {
                // It was due twice, and the other one came first.
                continue;
            }
            match parsed {
                Some((.., DueKind::Reply)) => self.unlist_reply(row)?,
                Some((.., DueKind::RequestKey)) => {
                    self.unlist_reply(row)?;
                    self.forget_request_key()?;
                }
                Some((.., DueKind::KeyRemoval)) => self.forget_request_key()?,
                Some((_, namespace, DueKind::DeliveryEnd)) => {
                    self.unlist_delivery(namespace, row)?;
                }
                Some((.., DueKind::LinkEnd)) => self.unlist_link(row)?,
                _ => {}
            }
            self.ledger.delete(row);
        }
        Ok(())
    }

    fn forget_request_key(&mut self) -> Result<(), Fault> {
        let key = table::meta(Meta::RequestKeyCount);
        if let Some(bytes) = self.ledger.get(&key)? {
            let count: u64 = decode(&bytes, "request key count")?;
            self.ledger.put(key, encode(&count.saturating_sub(1)));
        }
        Ok(())
    }

    /// An entry has ended: its schedule and its search terms become rows.
    pub(crate) fn end_entry(&mut self, entry: LogIndex) -> Result<(), Fault> {
        self.store_last_leaves()?;
        let collects_terms = self.stores_fewer_rows()?;
        let Self { schedule, postings, ledger, .. } = self;
        schedule.end(entry, |key, row| ledger.put(key, row));
        if collects_terms {
            collect_terms(ledger, postings)?;
        } else {
            postings.end(|key, row| ledger.put(key, row));
        }
        if let Some(hashing) = &mut ledger.hashing {
            hashing.end(entry);
        }
        Ok(())
    }

    pub(crate) fn stores_fewer_rows(&self) -> Result<bool, Fault> {
        Ok(state::feature_level(&self.ledger)? >= FEWER_ROWS_LEVEL)
    }
}

/// The readable side of a decision.
pub(crate) fn detail_of(decided: &Decided) -> LeafDetail {
    LeafDetail {
        actor_name: Some(decided.name.clone()),
        reason: decided.reason.clone(),
        ..LeafDetail::default()
    }
}

/// A commitment to a reason under the intent's salt.
pub(crate) fn commit_reason(salt: &types::Salt, reason: Option<&String>) -> Option<Digest> {
    reason.map(|reason| salt.commit(reason.as_bytes()))
}

/// Marks the change on a head.
pub(crate) fn mark(head: &mut Head, stamp: Stamp, phase: Phase) {
    head.phase = phase;
    head.changed_index = stamp.index;
    head.changed_at = stamp.time;
}
