//! Recording: an event becomes row writes and its audit leaf, in the same batch.
//!
//! Invariant: rows follow from events alone; what an event does not say is not written.

mod access;
mod archive;
mod audit;
mod cluster;
mod execution;
mod freezes;
mod intents;
mod invariants;
mod outward;
mod people;
mod previews;
mod quotas;
mod retention;
mod retries;
mod rules;
mod runs;
mod sameness;
mod secrets;
mod trial;
mod undo;

use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;

use policy::PolicySet;
use tlog::Edge;
use types::codec::{decode, encode};
use types::{Digest, Feature, IntentId, LogIndex, NamespaceId, Stamp};

use crate::forms::audit::{LeafBody, LeafDetail, NamedTerms, Postings};
use crate::forms::intents::Decided;
use crate::forms::rules::PolicySourceRow;
use crate::forms::table::due::{DueKind, Schedule};
use crate::forms::table::{self, Meta};
use crate::forms::{Effect, Event, Fault};
use crate::query::audit::recent_terms::collect_terms;
use crate::query::{Overlay, Read, state};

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
    /// Whether it enforces the [`invariants`].
    pub(crate) is_checked: bool,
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
            is_checked: false,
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
    #[deny(clippy::wildcard_enum_match_arm)]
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
            Event::Submitted(event) => self.submitted(stamp, namespace, event),
            Event::DuplicateRefused(event) => self.duplicate_refused(stamp, namespace, event),
            Event::ApprovalVoided(event) => self.approval_voided(stamp, namespace, event),
            Event::Approved(event) => self.approved(stamp, namespace, event),
            Event::Allowed(event) => self.allowed(stamp, namespace, event),
            Event::Ended(event) => self.ended(stamp, namespace, event),
            Event::PolicyChanged(event) => self.policy_changed(stamp, namespace, event),
            Event::Order(event) => self.record_order(stamp, namespace, event),
            Event::Reported(event) => self.reported(stamp, namespace, event),
            Event::DoubtBegan(event) => self.doubt_began(stamp, namespace, event),
            Event::GivenBack(event) => self.given_back(stamp, namespace, event),
            Event::Resolved(event) => self.resolved(stamp, namespace, event),
            Event::Preview(event) => self.record_preview(stamp, namespace, event),
            Event::Drifted(event) => self.drifted(stamp, namespace, event),
            Event::Outward(event) => self.record_outward(stamp, namespace, event),
            Event::Cluster(event) => self.record_cluster(stamp, namespace, event),
            Event::Agent(event) => self.record_agent(stamp, namespace, event),
            Event::KeyRotated(event) => self.key_rotated(stamp, namespace, event),
            Event::Link(event) => self.record_link(stamp, namespace, event),
            Event::Freeze(event) => self.record_freeze(stamp, namespace, event),
            Event::Bootstrapped(event) => self.bootstrapped(stamp, event),
            Event::PoliciesApplied { head, files, compiled } => self.policies_applied(
                stamp,
                namespace,
                &PolicySourceRow { head: head.clone(), files: files.clone() },
                compiled,
            ),
            Event::Open(event) => self.record_open(stamp, namespace, event),
            Event::Namespace(event) => self.record_namespace(stamp, event),
            Event::Tree(event) => self.record_tree(stamp, namespace, event),
            Event::ClusterRestored(command) => self.restored_cluster(stamp, namespace, command),
            Event::OutcomeUnknown { intent, why } => {
                self.outcome_unknown(stamp, namespace, *intent, why)
            }
            Event::Retention(event) => self.record_retention(stamp, namespace, event),
            Event::Quota(event) => self.record_quota(stamp, namespace, event),
            Event::People(event) => self.record_people(stamp, namespace, event),
            Event::Rules(event) => self.record_rules(stamp, namespace, event),
            Event::RunChanged { id, row } => self.run_changed(namespace, id, row),
            Event::Secret(event) => self.record_secret(stamp, namespace, event),
            Event::Sink(event) => self.record_sink(stamp, namespace, event),
            Event::DestinationPausedOrResumed { destination, row } => {
                self.destination_paused_or_resumed(stamp, namespace, destination, row.as_ref())
            }
        }
    }

    fn policies_applied(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        source: &PolicySourceRow,
        compiled: &PolicySet,
    ) -> Result<(), Fault> {
        let head = &source.head;
        let version = head.version;
        self.ledger.put(table::policy_source(namespace, version), encode(source));
        self.ledger.put(table::policy_compiled(namespace, version), encode(compiled));
        self.ledger.put(table::policy_head(namespace), encode(head));
        if compiled.has_restrictions() {
            self.ledger.put(table::uses_restrictions(namespace), encode(&true));
        }
        let body = LeafBody::PoliciesApplied { version, digest: head.digest };
        self.leaf(stamp, namespace, Some(head.by), None, body, &LeafDetail::default())?;
        if compiled.retain_payload_days.is_some() {
            self.look_now(stamp.time, namespace)?;
        }
        Ok(())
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
            self.ledger.put(key, encode(&self.changed_count(count, -1, "request keys")?));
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
        state::has_feature(&self.ledger, Feature::FewerRows)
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
