//! The nodes of the audit tree that an intent segment carries, so that a receipt needs no other
//! object. The ledger keeps level 8 and above.
//!
//! They only save requests: a proof that lacks one computes it from an audit segment.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::vec::Vec;

use tlog::{Edge, TILE_LEVELS};
use types::Digest;

use crate::forms::archive::{Bundle, Object, ObjectRef, ProofNode};
use crate::forms::table::{self, inline};
use crate::forms::{Fault, missing};
use crate::query::archive::catalog;
use crate::query::archive::view::View;
use crate::query::read::Read;

/// Audit segments that one draft may need. Without a limit, intents whose leaves are spread over
/// years would not fit in memory, and could never move.
const AUDIT_SEGMENTS_MAX: usize = 16;

/// The nodes for these bundles. Those that the replaced object has are copied from it.
pub(crate) fn proof_nodes(
    view: &View<'_>,
    bundles: &[Bundle],
    replaced: Option<&Object>,
) -> Result<Vec<ProofNode>, Fault> {
    let mut nodes = Vec::new();
    let mut leaves_by_tile = BTreeMap::<u64, Vec<u64>>::new();
    for leaf in bundles.iter().flat_map(Bundle::leaves) {
        let copied: Option<Vec<ProofNode>> = siblings(leaf)
            .map(|(level, index)| Some((level, index, replaced?.proof_node(level, index)?)))
            .collect();
        match copied {
            Some(copied) => nodes.extend(copied),
            None => leaves_by_tile.entry(leaf >> TILE_LEVELS).or_default().push(leaf),
        }
    }
    let (mut objects, mut tiles) = (Vec::<ObjectRef>::new(), Vec::new());
    for (tile, leaves) in leaves_by_tile {
        let segment = catalog::audit_segment(view, tile << TILE_LEVELS)?;
        let object = segment.ok_or_else(|| missing("an audit segment"))?.object;
        if objects.last() != Some(&object) {
            if objects.len() == AUDIT_SEGMENTS_MAX {
                break;
            }
            objects.push(object);
        }
        tiles.push((tile, leaves));
    }
    view.require(objects.iter())?;
    for (tile, leaves) in tiles {
        let hashes = tile_hashes(view, tile)?;
        let wanted = leaves.into_iter().flat_map(siblings);
        nodes.extend(wanted.map(|(level, index)| (level, index, hashes[&(level, index)])));
    }
    nodes.sort_unstable();
    nodes.dedup();
    Ok(nodes)
}

/// The level and index of the lowest nodes in the proof of a leaf.
fn siblings(leaf: u64) -> impl Iterator<Item = (u8, u64)> {
    (0..TILE_LEVELS).map(move |level| (level, (leaf >> level) ^ 1))
}

/// All nodes of a tile. The view prefers live leaves, so this also checks those that will move.
fn tile_hashes(view: &View<'_>, tile: u64) -> Result<BTreeMap<(u8, u64), Digest>, Fault> {
    let (first, end) = (tile << TILE_LEVELS, (tile + 1) << TILE_LEVELS);
    let (mut edge, mut hashes) = (Edge::new(), BTreeMap::new());
    for leaf in first..end {
        let bytes = view.get_borrowed(&inline::leaf(leaf))?;
        let hash = tlog::leaf_hash(&bytes.ok_or_else(|| missing("an audit leaf"))?);
        hashes.insert((0, leaf), Digest(hash));
        edge.append(hash, &mut |node, hash| {
            hashes.insert((node.level, (first >> node.level) + node.index), Digest(hash));
        });
    }
    if view.get(&table::tree_node(TILE_LEVELS, tile))?.is_none_or(|root| root != edge.root()) {
        let last = end - 1;
        return Err(Fault(format!("leaves {first} to {last} do not match the node above them")));
    }
    Ok(hashes)
}
