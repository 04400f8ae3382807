//! Signed checkpoints: a node signs the head of the audit tree, and every replica verifies that
//! against its own tree before it stores the head.
//!
//! A checkpoint is no leaf, or each would require the next one. The keys of nodes are leaves, so
//! that everybody can see which of them was valid when.
//! Invariant: a stored head is one that this tree had, with a valid signature.

use alloc::boxed::Box;
use alloc::vec::Vec;

use tlog::Tiled;
use types::codec::{decode, encode};
use types::{Digest, NamespaceId, NodeId, Stamp};

use crate::admin::cluster;
use crate::archive::catalog;
use crate::audit::LeafBody;
use crate::audit::leaf::{LeafDetail, LeafTree};
use crate::command::audit::{EndorseKey, KeepCheckpoint};
use crate::event::Event;
use crate::event::audit::TreeEvent;
use crate::query::state;
use crate::query::tree::Stored;
use crate::read::{Direction, Fault, Read, missing};
use crate::record::Recorder;
use crate::reply::{Refusal, Reply};
use crate::rows::audit::{AuditKeyRow, CheckpointRow};
use crate::table;
use crate::table::{Meta, Table};
use crate::transition::{Stop, Transition};

/// The leader signs with another key from now on.
///
/// # Errors
/// Refused for a node that was removed.
pub(crate) fn endorse(
    ledger: &impl Read,
    stamp: Stamp,
    command: &EndorseKey,
) -> Result<Transition, Stop> {
    let node = stamp.proposer;
    if key_of(ledger, node)?.is_some_and(|row| row.public == command.public) {
        return Ok(Transition::reply(Reply::Done));
    }
    if cluster::row(ledger, node)?.is_some_and(|row| row.removed_at.is_some()) {
        return Err(Refusal::UnknownSigner { node }.into());
    }
    Ok(done(Reply::Done, TreeEvent::KeyEndorsed(node, command.public)))
}

/// The leader has signed the head of the tree.
///
/// # Errors
/// Refused without a key that was known at that size, for another tree than this one, and for an
/// invalid signature: nothing of it is stored, and a leaf names the node.
pub(crate) fn keep(
    ledger: &impl Read,
    stamp: Stamp,
    command: &KeepCheckpoint,
) -> Result<Transition, Stop> {
    let node = stamp.proposer;
    let key = key_of(ledger, node)?.filter(|key| key.since < command.size);
    let key = key.ok_or(Refusal::UnknownSigner { node })?;
    let newest = checkpoint(ledger)?.map_or(0, |before| before.size);
    if command.size <= newest.max(catalog::state(ledger)?.sealed_to) {
        return Ok(Transition::reply(Reply::Done));
    }
    let cluster = state::cluster(ledger)?.ok_or_else(|| missing("the cluster's row"))?;
    let KeepCheckpoint { size, root, signature } = *command;
    let row = CheckpointRow { size, root, key: key.public, signature, at: stamp.time };
    let (signer, note) = row.signed(&cluster);
    if root_of(ledger, size)? != Some(root) || !signer.has_signed(&note) {
        let refusal = Reply::Refused(Refusal::ForeignTree { size });
        return Ok(done(refusal, TreeEvent::Refused(node, size)));
    }
    Ok(done(Reply::Done, TreeEvent::Signed(Box::new(row))))
}

pub(crate) fn done(reply: Reply, event: TreeEvent) -> Transition {
    Transition { reply, events: alloc::vec![Event::Tree(event)], effects: Vec::new() }
}

/// The root that the tree had at a size; `None` if it is not that large yet.
pub(crate) fn root_of(ledger: &(impl Read + ?Sized), size: u64) -> Result<Option<Digest>, Fault> {
    let has_last = match size.checked_sub(1) {
        Some(last) => ledger.get(&table::leaf(last))?.is_some(),
        None => false,
    };
    if !has_last {
        return Ok(None);
    }
    let root = tlog::root_at(size, &Tiled(Stored(ledger)))?;
    Ok(Some(Digest(root)))
}

/// The newest signed head, if there is one yet.
///
/// # Errors
/// [`Fault`] if state cannot be read; so for every function here.
pub fn checkpoint(ledger: &(impl Read + ?Sized)) -> Result<Option<CheckpointRow>, Fault> {
    state::row(ledger, &table::meta(Meta::Checkpoint), |bytes| decode(bytes, "checkpoint"))
}

/// Every key with which nodes have signed, oldest first.
///
/// # Errors
/// See [`checkpoint`].
pub fn audit_keys(ledger: &(impl Read + ?Sized)) -> Result<Vec<AuditKeyRow>, Fault> {
    let from = table::prefix(NamespaceId::CLUSTER, Table::AuditKeys);
    let (mut rows, mut broken) = (Vec::new(), None);
    ledger.scan(&from, &table::end_of(&from), Direction::Ascending, &mut |_, value| {
        match decode(value, "audit key") {
            Ok(row) => rows.push(row),
            Err(error) => broken = Some(error),
        }
        state::go_on(broken.is_none())
    })?;
    broken.map_or(Ok(rows), |error| Err(error.into()))
}

/// The key with which a node signs now; none if it was removed.
///
/// # Errors
/// See [`checkpoint`].
pub fn key_of(ledger: &(impl Read + ?Sized), node: NodeId) -> Result<Option<AuditKeyRow>, Fault> {
    Ok(audit_keys(ledger)?.into_iter().rfind(|row| row.node == node && row.until.is_none()))
}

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
}
