//! Scrubbing: all leaves of the audit tree are read again, hashed, and compared with the stored
//! nodes above them and with the signed head.
//!
//! Pure: the caller sets the pace. Invariant: a pass succeeds only if every leaf and every stored
//! node below its head is what it was when that was signed. For sealed leaves, only the nodes above
//! them are checked, so that a pass needs no bucket.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use tlog::{Edge, Hash, NodeId, Nodes as _, TILE_LEVELS, Tiled};

use crate::forms::archive::SEAL_ALIGNMENT;
use crate::forms::audit::CheckpointRow;
use crate::forms::{missing, table};
use crate::query::archive::catalog;
use crate::query::audit::checkpoints::checkpoint;
use crate::query::audit::tree::{Stored, TreeFault, tree_hashes};
use crate::query::read::{Direction, Read};
use crate::query::state::{self, go_on};

/// Nodes above sealed leaves that are checked at a time.
const TILES_AT_A_TIME: u64 = 256;

/// A pass over the audit tree, as far as it has come.
#[derive(Debug, Clone)]
pub struct Scrub {
    /// The tree of the leaves that were read.
    edge: Edge,
    /// Where the pass ends.
    head: CheckpointRow,
}

impl Scrub {
    /// Begins a pass to the newest signed head, after so many leaves that were read before. There
    /// is none while nothing is signed.
    ///
    /// # Errors
    /// [`TreeFault::Damaged`] if that head is not the one that was signed, and if state cannot be
    /// read.
    pub fn begin(
        ledger: &(impl Read + ?Sized),
        read_before: u64,
    ) -> Result<Option<Self>, TreeFault> {
        let Some(head) = checkpoint(ledger)? else { return Ok(None) };
        let cluster = state::cluster(ledger)?.ok_or_else(|| missing("the cluster's row"))?;
        let (signer, note) = head.signed(&cluster);
        if !signer.has_signed(&note) {
            return Err(damaged("the signature of its newest head is invalid"));
        }
        let mut after = if read_before < head.size { read_before } else { 0 };
        if after < catalog::state(ledger)?.sealed_to {
            after -= after % SEAL_ALIGNMENT;
        }
        let edge = Edge::at(after, &Tiled(Stored(ledger)))?;
        Ok(Some(Self { edge, head }))
    }

    /// Leaves that were read, those before the pass included.
    #[must_use]
    pub fn leaves(&self) -> u64 {
        self.edge.size()
    }

    /// Reads on for about so many bytes of leaves, and returns whether the pass is complete.
    ///
    /// # Errors
    /// [`TreeFault::Damaged`] names the first leaves that have changed, and if state cannot be
    /// read. The pass cannot be continued then.
    pub fn read_on(
        &mut self,
        ledger: &(impl Read + ?Sized),
        bytes_max: usize,
    ) -> Result<bool, TreeFault> {
        let sealed_to = catalog::state(ledger)?.sealed_to;
        if self.leaves() < sealed_to {
            let from = self.leaves() >> TILE_LEVELS;
            let count = ((sealed_to >> TILE_LEVELS) - from).min(TILES_AT_A_TIME);
            tree_hashes(ledger, TILE_LEVELS, from, count)?;
            // Sealing may have overtaken the head of this pass too.
            let next = Self::begin(ledger, (from + count) << TILE_LEVELS)?;
            *self = next.ok_or_else(|| missing("the signed head"))?;
            return Ok(false);
        }
        let Self { edge, head } = self;
        let (from, to) = (table::leaf(edge.size()), table::leaf(head.size));
        let (mut bytes, mut completed) = (0, Vec::<(NodeId, Hash)>::new());
        ledger.scan(&from, &to, Direction::Ascending, &mut |key, leaf| {
            let is_next = table::last_u64(key) == Some(edge.size());
            if is_next {
                bytes += leaf.len();
                edge.append(tlog::leaf_hash(leaf), &mut |node, hash| {
                    if node.is_stored() {
                        completed.push((node, hash));
                    }
                });
            }
            go_on(is_next && bytes < bytes_max)
        })?;
        for (node, hash) in completed {
            if Stored(ledger).node(node.level, node.index)? != hash {
                let (first, next) = (node.index << node.level, (node.index + 1) << node.level);
                let last = next - 1;
                let what = format!("leaves {first} to {last} do not match the node above them");
                return Err(TreeFault::Damaged(what));
            }
        }
        if edge.size() < head.size {
            if bytes < bytes_max {
                return Err(TreeFault::Damaged(format!("leaf {} is missing", edge.size())));
            }
            return Ok(false);
        }
        if edge.root() != head.root.0 {
            return Err(damaged("its leaves do not match the signed head"));
        }
        Ok(true)
    }
}

fn damaged(what: &str) -> TreeFault {
    TreeFault::Damaged(String::from(what))
}
