//! The sinks of the audit log, their cursors, and the leaves that each has yet to get.

use alloc::string::{String, ToString as _};
use alloc::vec::Vec;
use core::ops::Range;

use tlog::{Edge, Hash};
use types::codec::decode;
use types::{LogTime, NamespaceId, Sink};

use crate::forms::audit::{Leaf, SinkRow};
use crate::forms::table::{self, Table};
use crate::forms::{Fault, missing};
use crate::query::archive::catalog;
use crate::query::audit::joins::{JoinedFields, join};
use crate::query::audit::trail::{self, LeafEntry, with_detail};
use crate::query::audit::tree::{self, TreeFault};
use crate::query::read::{Direction, Read, live};
use crate::query::state::{self, go_on};

/// A leaf as a sink receives it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StreamedLeaf {
    /// Its position in the tree.
    pub sequence: u64,
    /// Its hash.
    pub hash: Hash,
    /// Its content, if the sink's namespace may read it.
    pub entry: Option<LeafEntry>,
    /// The fields that are joined to that content.
    pub joined: JoinedFields,
}

/// The cursor of a sink; `None` if there is none of that name.
pub fn sink_row(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    sink: &str,
) -> Result<Option<SinkRow>, Fault> {
    state::row(ledger, &table::sink_cursor(namespace, sink), |bytes| decode(bytes, "sink"))
}

/// Every sink of the cluster, or of one namespace, by its name.
pub fn sink_rows(
    ledger: &(impl Read + ?Sized),
    namespace: Option<NamespaceId>,
) -> Result<Vec<(NamespaceId, String, SinkRow)>, Fault> {
    let prefix = match namespace {
        Some(namespace) => table::sink_cursor(namespace, ""),
        None => table::prefix(NamespaceId::CLUSTER, Table::SinkCursors),
    };
    let (mut rows, mut broken) = (Vec::new(), None);
    ledger.scan(&prefix, &table::end_of(&prefix), Direction::Ascending, &mut |key, value| {
        match (table::parse_sink_cursor(key), decode(value, "sink")) {
            (Some((namespace, name)), Ok(row)) => rows.push((namespace, name.to_string(), row)),
            (_, Err(error)) => broken = Some(error.into()),
            (None, _) => broken = Some(Fault("the key of a sink has no name".into())),
        }
        go_on(broken.is_none())
    })?;
    broken.map_or(Ok(rows), Err)
}

/// How many leaves a sink has not received, and since when the oldest of them waits. If that one
/// is archived, the time is the end of its segment.
pub fn sink_lag(
    ledger: &(impl Read + ?Sized),
    row: &SinkRow,
) -> Result<(u64, Option<LogTime>), Fault> {
    let leaves = state::tree_size(ledger)?.saturating_sub(row.next);
    if leaves == 0 {
        return Ok((0, None));
    }
    let since = match trail::leaf(live(&ledger), row.next)? {
        Some((leaf, _)) => Some(leaf.time),
        None => catalog::audit_segment(ledger, row.next)?.map(|segment| segment.last_time),
    };
    Ok((leaves, since))
}

/// The sinks of a version, which never changes.
pub fn sinks(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    version: u64,
) -> Result<Vec<Sink>, Fault> {
    let set = state::row(ledger, &table::sinks(namespace, version), |b| decode(b, "sinks"))?;
    set.ok_or_else(|| missing("a version of the sinks"))
}

/// Leaves from one on and before another, as readers of these namespaces may see them, and the tree
/// before them. There are fewer if they have more than so many bytes, but there is at least one.
///
/// # Errors
/// [`TreeFault::Damaged`] if they do not match the signed head, and if state cannot be read.
pub fn stretch(
    ledger: &(impl Read + ?Sized),
    namespaces: &[NamespaceId],
    Range { start: from, end: to }: Range<u64>,
    bytes_max: usize,
) -> Result<(Edge, Vec<StreamedLeaf>), TreeFault> {
    let end = tree::end_with_intents(ledger, from..to, bytes_max)?;
    let (before, found) = tree::tree_leaves(ledger, from, end)?;
    let leaf = |(sequence, bytes): (u64, Vec<u8>)| -> Result<StreamedLeaf, Fault> {
        let (hash, leaf) = (tlog::leaf_hash(&bytes), decode::<Leaf>(&bytes, "audit leaf")?);
        let joined = JoinedFields::default();
        if !namespaces.contains(&leaf.namespace) {
            return Ok(StreamedLeaf { sequence, hash, entry: None, joined });
        }
        let (leaf, detail) = with_detail(ledger, leaf)?;
        Ok(StreamedLeaf { sequence, hash, entry: Some(LeafEntry { leaf, detail, bytes }), joined })
    };
    let mut leaves: Vec<StreamedLeaf> = (from..).zip(found).map(leaf).collect::<Result<_, _>>()?;
    let entries: Vec<&LeafEntry> = leaves.iter().filter_map(|leaf| leaf.entry.as_ref()).collect();
    let joined = join(ledger, &entries)?;
    for (leaf, joined) in leaves.iter_mut().filter(|leaf| leaf.entry.is_some()).zip(joined) {
        leaf.joined = joined;
    }
    Ok((before, leaves))
}
