//! Parts of the audit tree for other programs: each is verified against the signed head.
//!
//! Promise: what is returned here hashes to that head, whatever has happened to the stored rows.
//! What is newer than the newest signed head is verified against the present head of the tree.
//! Invariant: a query for more leaves than there are is not reported as damage.

use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;
use core::ops::Range;

use tlog::{Edge, Hash, Nodes, ProofError, ProvenLeaf, Tiled};
use types::Digest;

use crate::forms::{Fault, table};
use crate::query::archive::catalog;
use crate::query::archive::terms::AUDIT_SEGMENTS_MAX;
use crate::query::audit::checkpoints::checkpoint;
use crate::query::read::Read;
use crate::query::state;

/// Why a part of the audit tree is not returned.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum TreeFault {
    /// The stored tree does not match the signed head. Nothing of this state can be trusted any
    /// more.
    #[error("the audit tree is damaged: {0}")]
    Damaged(String),
    /// State cannot be read.
    #[error(transparent)]
    Fault(#[from] Fault),
}

/// Where a replica computes what all others do, damage is a fault like any other: it stops.
impl From<TreeFault> for Fault {
    fn from(fault: TreeFault) -> Self {
        match fault {
            TreeFault::Fault(fault) => fault,
            TreeFault::Damaged(_) => Self(fault.to_string()),
        }
    }
}

/// The root that the tree had at a size that it has reached.
///
/// # Errors
/// [`TreeFault`]; so for every function here.
pub fn root_at(ledger: &(impl Read + ?Sized), size: u64) -> Result<Digest, TreeFault> {
    Head::over(ledger, size)?.root_at(size).map(Digest)
}

/// A leaf with the proof that it is in the tree of a size.
///
/// # Errors
/// For a leaf that is not in it, and see [`root_at`].
pub fn proven_leaf(
    ledger: &(impl Read + ?Sized),
    sequence: u64,
    size: u64,
) -> Result<ProvenLeaf, ProofError<TreeFault>> {
    let head = Head::over(ledger, size)?;
    let proof = tlog::inclusion_proof(sequence, size, &head.tree)?;
    let bytes = leaf_bytes(ledger, sequence)?;
    let (hash, root) = (tlog::leaf_hash(&bytes), head.root_at(size)?);
    if !tlog::verify_inclusion(&hash, sequence, size, &proof, &root) {
        let what = format!("leaf {sequence} or its proof does not match the signed head");
        return Err(TreeFault::Damaged(what).into());
    }
    Ok(ProvenLeaf { sequence, bytes, proof })
}

/// The proof that the tree of one size begins with that of another.
///
/// # Errors
/// If the first is the larger one, and see [`root_at`].
pub fn consistency_proof(
    ledger: &(impl Read + ?Sized),
    old: u64,
    new: u64,
) -> Result<Vec<Hash>, ProofError<TreeFault>> {
    let head = Head::over(ledger, new)?;
    let proof = tlog::consistency_proof(old, new, &head.tree)?;
    let (old_root, new_root) = (tlog::root_at(old, &head.tree)?, head.root_at(new)?);
    if !tlog::verify_consistency(old, &old_root, new, &new_root, &proof) {
        let what = format!("the first {old} leaves do not match the tree of {new}");
        return Err(TreeFault::Damaged(what).into());
    }
    Ok(proof)
}

/// Hashes of one stored level of the tree, from an index on.
///
/// # Errors
/// If some do not exist yet, and see [`root_at`].
pub fn tree_hashes(
    ledger: &(impl Read + ?Sized),
    level: u8,
    from: u64,
    count: u64,
) -> Result<Vec<Hash>, TreeFault> {
    let to = from.saturating_add(count);
    let head = Head::over(ledger, to.saturating_mul(1 << level))?;
    let hashes = (from..to).map(|index| head.tree.node(level, index));
    let hashes: Vec<Hash> = hashes.collect::<Result<_, _>>()?;
    head.must_have(level, from, &hashes)?;
    Ok(hashes)
}

/// Leaves from one on and before another, and the tree before them.
///
/// # Errors
/// If some do not exist yet, and see [`root_at`].
pub fn tree_leaves(
    ledger: &(impl Read + ?Sized),
    from: u64,
    to: u64,
) -> Result<(Edge, Vec<Vec<u8>>), TreeFault> {
    let head = Head::over(ledger, to)?;
    let leaves = (from..to).map(|sequence| leaf_bytes(ledger, sequence));
    let leaves: Vec<Vec<u8>> = leaves.collect::<Result<_, _>>()?;
    let hashes: Vec<Hash> = leaves.iter().map(|leaf| tlog::leaf_hash(leaf)).collect();
    Ok((head.must_have(0, from, &hashes)?, leaves))
}

/// The end of a range of leaves of at most so many bytes, from one on and before another: after the
/// first at the earliest. It spans only a few audit segments.
///
/// # Errors
/// See [`root_at`].
pub fn end_within(
    ledger: &(impl Read + ?Sized),
    Range { start: from, end: to }: Range<u64>,
    bytes_max: usize,
) -> Result<u64, TreeFault> {
    let segments = catalog::audit_segments(ledger, from, AUDIT_SEGMENTS_MAX + 1)?;
    let to = segments.get(AUDIT_SEGMENTS_MAX).map_or(to, |beyond| to.min(beyond.from));
    let (mut end, mut bytes) = (from, 0_usize);
    while end < to {
        bytes = bytes.saturating_add(leaf_bytes(ledger, end)?.len());
        if bytes > bytes_max && end > from {
            break;
        }
        end += 1;
    }
    Ok(end)
}

/// The same as [`end_within`], for a reader that also needs the intents of the leaves.
pub(crate) fn end_with_intents(
    ledger: &(impl Read + ?Sized),
    Range { start, end }: Range<u64>,
    bytes_max: usize,
) -> Result<u64, TreeFault> {
    let end = end_within(ledger, start..end, bytes_max)?;
    let Some(archived) = ledger.archived() else { return Ok(end) };
    Ok(start + archived.require_intents(&Vec::from_iter(start..end))? as u64)
}

/// The bytes of a leaf, as they are stored.
fn leaf_bytes(ledger: &(impl Read + ?Sized), sequence: u64) -> Result<Vec<u8>, TreeFault> {
    let bytes = ledger.get(&table::leaf(sequence))?;
    if bytes.is_none() && sequence < catalog::state(ledger)?.sealed_to {
        return Err(Fault(format!("leaf {sequence} is in the archive")).into());
    }
    bytes.ok_or_else(|| TreeFault::Damaged(format!("leaf {sequence} is missing")))
}

/// The levels of the tree that are stored; the lowest one as the leaves themselves.
pub(crate) struct Stored<'l, L: ?Sized>(pub(crate) &'l L);

impl<L: Read + ?Sized> Nodes for Stored<'_, L> {
    type Error = TreeFault;

    fn node(&self, level: u8, index: u64) -> Result<Hash, TreeFault> {
        if level == 0 {
            return leaf_bytes(self.0, index).map(|bytes| tlog::leaf_hash(&bytes));
        }
        let bytes = self.0.get(&table::tree_node(level, index))?;
        let hash = bytes.and_then(|bytes| Hash::try_from(bytes).ok());
        let what = || format!("node {index} of level {level} is missing, or is not a hash");
        hash.ok_or_else(|| TreeFault::Damaged(what()))
    }
}

/// All levels of the tree. A node that came with an archived intent saves reading its leaves.
struct AllLevels<'l, L: ?Sized>(&'l L);

impl<L: Read + ?Sized> Nodes for AllLevels<'_, L> {
    type Error = TreeFault;

    fn node(&self, level: u8, index: u64) -> Result<Hash, TreeFault> {
        match self.0.archived().and_then(|archived| archived.proof_node(level, index)) {
            Some(hash) => Ok(hash),
            None => Tiled(Stored(self.0)).node(level, index),
        }
    }
}

/// The head that parts of the tree are verified against.
struct Head<'l, L: ?Sized> {
    tree: AllLevels<'l, L>,
    size: u64,
    root: Hash,
}

impl<'l, L: Read + ?Sized> Head<'l, L> {
    /// The newest signed head if it covers so many leaves, else the one that the tree has now.
    fn over(ledger: &'l L, size: u64) -> Result<Self, TreeFault> {
        let signed = checkpoint(ledger)?.filter(|head| size <= head.size);
        let (newest, root) = match signed {
            Some(head) => (head.size, head.root),
            None => state::tree(ledger)?,
        };
        if size > newest {
            return Err(Fault(format!("the audit tree has {newest} leaves, not {size}")).into());
        }
        Ok(Self { tree: AllLevels(ledger), size: newest, root: root.0 })
    }

    fn root_at(&self, size: u64) -> Result<Hash, TreeFault> {
        if size == self.size {
            return Ok(self.root);
        }
        let root = tlog::root_at(size, &self.tree)?;
        self.must_begin_with(size, &root)?;
        Ok(root)
    }

    /// Checks that the tree had this root when it had so many leaves.
    fn must_begin_with(&self, size: u64, root: &Hash) -> Result<(), TreeFault> {
        let proof = match tlog::consistency_proof(size, self.size, &self.tree) {
            Ok(proof) => proof,
            Err(ProofError::Nodes(fault)) => return Err(fault),
            Err(other) => return Err(Fault(other.to_string()).into()),
        };
        if tlog::verify_consistency(size, root, self.size, &self.root, &proof) {
            return Ok(());
        }
        let what = format!("the first {size} leaves do not match the signed head");
        Err(TreeFault::Damaged(what))
    }

    /// Checks that these nodes of a level are adjacent in the tree, from an index on. Returns the
    /// tree before them, as if that level were the lowest.
    fn must_have(&self, level: u8, from: u64, hashes: &[Hash]) -> Result<Edge, TreeFault> {
        let before = Edge::at(from, &Above { level, tree: &self.tree })?;
        let mut edge = before.clone();
        hashes.iter().for_each(|hash| edge.append(*hash, &mut |_, _| {}));
        self.must_begin_with(edge.size() << level, &edge.root())?;
        Ok(before)
    }
}

/// The tree from a level on: complete subtrees are the leaves of a smaller tree with the same root.
struct Above<'t, N> {
    level: u8,
    tree: &'t N,
}

impl<N: Nodes> Nodes for Above<'_, N> {
    type Error = N::Error;

    fn node(&self, level: u8, index: u64) -> Result<Hash, N::Error> {
        self.tree.node(self.level + level, index)
    }
}
