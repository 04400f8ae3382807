//! Recording a restore: the tree and state that the cluster continues, and what is in doubt.
//! Also the take-overs of this cluster, and of its successor.
//!
//! Invariant: nothing that the lost cluster's nodes hold is valid in the new one: no membership,
//! and no signing key.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;

use types::codec::{decode, encode};
use types::{Feature, IntentId, NamespaceId, Phase, Stamp};

use crate::forms::audit::{AuditKeyRow, LeafBody, LeafDetail, LeafRestore, Lineage};
use crate::forms::cluster::{
    ClusterRow, LostPeriod, NodeRow, RestoreCluster, RestoreRow, Successor,
};
use crate::forms::table::{self, Meta, Table};
use crate::forms::{Fault, missing};
use crate::query::audit::checkpoints::audit_keys;
use crate::query::cluster::awaits_take_over;
use crate::query::{Direction, Read, state};
use crate::record::Recorder;
use crate::record::outward::deliveries::Attribution;

impl<R: Read> Recorder<R> {
    pub(crate) fn restored_cluster(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        command: &RestoreCluster,
    ) -> Result<(), Fault> {
        let RestoreCluster { cluster_id, node, from, last_index, by, reason, salt, options } =
            command;
        let old = state::cluster(&self.ledger)?.ok_or_else(|| missing("the cluster's row"))?;
        let (size, root) = (self.next_leaf(), self.root());
        if let Some(options) = options.clone() {
            let lost = LostPeriod::at_restore(&self.ledger, stamp.time, size)?;
            let row = RestoreRow { source_id: old.id.clone(), options, lost };
            self.ledger.put(table::meta(Meta::Restore), encode(&row));
        }
        for row in audit_keys(&self.ledger)? {
            let row = AuditKeyRow {
                until: row.until.or(Some(size)),
                cluster_id: row.cluster_id.or_else(|| Some(old.id.clone())),
                ..row
            };
            self.ledger.put(table::audit_key(row.since), encode(&row));
        }
        // They are signed in the name of the old cluster.
        self.ledger.delete(table::meta(Meta::Checkpoint));
        self.ledger.delete(table::cosigned());
        self.restart_export()?;
        self.remove_nodes(stamp)?;
        self.put_new_node(stamp, node)?;
        let unknown_until = Some(stamp.time);
        let row = ClusterRow { unknown_until, ..ClusterRow::new(cluster_id.clone(), stamp.time) };
        self.ledger.put(table::meta(Meta::Cluster), encode(&row));
        let lineage = Lineage {
            cluster_id: old.id,
            size,
            root,
            last_index: *last_index,
            from: *from,
            next_cluster_id: cluster_id.clone(),
            node: node.id,
            by: salt.commit(by.as_bytes()),
            reason: salt.commit(reason.as_bytes()),
        };
        let detail = LeafDetail {
            actor_name: Some(by.clone()),
            reason: Some(reason.clone()),
            salt: Some(*salt),
            ..LeafDetail::default()
        };
        let body = LeafBody::Restored(Box::new(LeafRestore::Lineage(lineage)));
        self.leaf(stamp, namespace, None, None, body, &detail)
    }

    pub(crate) fn end_precaution(&mut self) -> Result<(), Fault> {
        let row = state::cluster(&self.ledger)?.ok_or_else(|| missing("the cluster's row"))?;
        let row = ClusterRow { has_ended_precaution: true, ..row };
        self.ledger.put(table::meta(Meta::Cluster), encode(&row));
        Ok(())
    }

    pub(crate) fn replaced(&mut self, successor: &Successor) -> Result<(), Fault> {
        let row = state::cluster(&self.ledger)?.ok_or_else(|| missing("the cluster's row"))?;
        let row = ClusterRow { successor: Some(successor.clone()), ..row };
        self.ledger.put(table::meta(Meta::Cluster), encode(&row));
        Ok(())
    }

    /// A freeze without a requester has ended. If it was the last, the cluster takes over.
    pub(crate) fn take_over(&mut self, stamp: Stamp) -> Result<(), Fault> {
        if !state::has_feature(&self.ledger, Feature::Replacement)?
            || awaits_take_over(&self.ledger)?
        {
            return Ok(());
        }
        let mut row = state::cluster(&self.ledger)?.ok_or_else(|| missing("the cluster's row"))?;
        // The successor's clock may be ahead of this cluster's.
        let after_successor = row.successor.take().map(|successor| successor.since.plus_ms(1));
        row.took_over_at = after_successor.max(Some(stamp.time));
        if after_successor.is_some() {
            // This state lacks the successor's writes, as a copy would.
            (row.unknown_until, row.has_ended_precaution) = (Some(stamp.time), false);
        }
        self.ledger.put(table::meta(Meta::Cluster), encode(&row));
        Ok(())
    }

    /// Members of the old cluster are not members of the new one, and no id is used twice.
    fn remove_nodes(&mut self, stamp: Stamp) -> Result<(), Fault> {
        let from = table::prefix(NamespaceId::CLUSTER, Table::Nodes);
        let mut rows: Vec<(Vec<u8>, Vec<u8>)> = Vec::new();
        self.ledger.scan(&from, &table::end_of(&from), Direction::Ascending, &mut |key, row| {
            rows.push((key.to_vec(), row.to_vec()));
            state::go_on(true)
        })?;
        for (key, bytes) in rows {
            let row: NodeRow = decode(&bytes, "node")?;
            let removed_at = row.removed_at.or(Some(stamp.time));
            self.ledger.put(key, encode(&NodeRow { removed_at, ..row }));
        }
        Ok(())
    }

    pub(crate) fn outcome_unknown(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        intent: IntentId,
        why: &String,
    ) -> Result<(), Fault> {
        let head = state::expect_head(&self.ledger, namespace, intent)?;
        let content = self.content(namespace, &head)?;
        let told = Attribution { actor: "system", reason: Some(why) };
        self.tell(stamp, namespace, &head, Phase::InDoubt, &told)?;
        self.change_phase(stamp, namespace, head, Phase::InDoubt)?;
        let body = LeafRestore::OutcomeUnknown(content.salt.commit(why.as_bytes()));
        let detail = LeafDetail { reason: Some(why.clone()), ..LeafDetail::default() };
        let body = LeafBody::Restored(Box::new(body));
        self.leaf(stamp, namespace, None, Some(intent), body, &detail)
    }
}
