//! Recording the signed heads of the audit tree, the keys that sign them, and the cursors of sinks.

use alloc::vec::Vec;

use types::codec::encode;
use types::{NamespaceId, NodeId, Stamp};

use crate::forms::Fault;
use crate::forms::audit::{
    AuditKeyRow, LeafBody, LeafDetail, LeafTree, SinkEvent, SinkRow, TreeEvent,
};
use crate::forms::table::{self, Meta};
use crate::query::audit::checkpoints::key_of;
use crate::query::audit::sinks::sink_rows;
use crate::query::{Read, state};
use crate::record::Recorder;

impl<R: Read> Recorder<R> {
    #[deny(clippy::wildcard_enum_match_arm)]
    pub(crate) fn record_tree(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        event: &TreeEvent,
    ) -> Result<(), Fault> {
        let body = match event {
            TreeEvent::KeyEndorsed(node, public) => {
                let (since, at) = (self.next_leaf(), stamp.time);
                self.end_audit_key(*node, since)?;
                let (node, public) = (*node, *public);
                let row = AuditKeyRow { node, public, since, at, until: None, cluster_id: None };
                self.ledger.put(table::audit_key(since), encode(&row));
                LeafTree::KeyEndorsed { node, public }
            }
            TreeEvent::Signed(row) => {
                self.ledger.put(table::meta(Meta::Checkpoint), encode(row.as_ref()));
                return Ok(());
            }
            TreeEvent::Cosigned(row) => {
                self.ledger.put(table::cosigned(), encode(row.as_ref()));
                return Ok(());
            }
            TreeEvent::Refused(node, size) => LeafTree::HeadRefused { node: *node, size: *size },
        };
        self.leaf(stamp, namespace, None, None, LeafBody::Tree(body), &LeafDetail::default())
    }

    /// The key of a node, if it has one, may sign no head any more that covers this leaf.
    pub(crate) fn end_audit_key(&mut self, node: NodeId, until: u64) -> Result<(), Fault> {
        if let Some(row) = key_of(&self.ledger, node)? {
            let row = AuditKeyRow { until: Some(until), ..row };
            self.ledger.put(table::audit_key(row.since), encode(&row));
        }
        Ok(())
    }

    #[deny(clippy::wildcard_enum_match_arm)]
    pub(crate) fn record_sink(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        event: &SinkEvent,
    ) -> Result<(), Fault> {
        let (head, set) = match event {
            SinkEvent::Applied(head, set) => (head, set),
            SinkEvent::Reported(sink, row) => {
                self.ledger.put(table::sink_cursor(namespace, sink), encode(row));
                return Ok(());
            }
        };
        let mut known = Vec::new();
        for (_, name, _) in sink_rows(&self.ledger, Some(namespace))? {
            if set.iter().any(|sink| sink.name == name) {
                known.push(name);
            } else {
                self.ledger.delete(table::sink_cursor(namespace, &name));
            }
        }
        for sink in set.iter().filter(|sink| !known.contains(&sink.name)) {
            let next = if sink.from_now { self.next_leaf() } else { 0 };
            let row = SinkRow { since: stamp.index, next, at: stamp.time, fault: None };
            self.ledger.put(table::sink_cursor(namespace, &sink.name), encode(&row));
        }
        let version = head.version;
        let mut settings = state::settings_head(&self.ledger, namespace)?;
        settings.sinks = Some(*head);
        self.ledger.put(table::settings_head(namespace), encode(&settings));
        self.ledger.put(table::sinks(namespace, version), encode(set));
        let body = LeafBody::SinksApplied(version, head.digest);
        self.leaf(stamp, namespace, Some(head.by), None, body, &LeafDetail::default())
    }
}
