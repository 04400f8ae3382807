//! Signed checkpoints: a node signs the head of the audit tree, and every replica verifies that
//! against its own tree before it stores the head.
//!
//! A checkpoint is no leaf, or each would require the next one. The keys of nodes are leaves, so
//! that everybody can see which of them was valid when.
//! Invariant: a stored head is one that this tree had, with a valid signature.

use alloc::boxed::Box;
use alloc::vec::Vec;

use tlog::Tiled;
use types::{Digest, Stamp};

use crate::decide::transition::Transition;
use crate::forms::audit::{CheckpointRow, EndorseKey, KeepCheckpoint, TreeEvent};
use crate::forms::{Event, Fault, Refusal, Reply, Stop, missing, table};
use crate::query::archive::catalog;
use crate::query::audit::checkpoints::{checkpoint, key_of};
use crate::query::audit::tree::Stored;
use crate::query::{Read, cluster};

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
    if cluster::node(ledger, node)?.is_some_and(|row| row.removed_at.is_some()) {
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
    let cluster = cluster(ledger)?.ok_or_else(|| missing("the cluster's row"))?;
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
