//! The content of the archive's objects.
//!
//! Invariant: every later release can read them, and the rows in them.

use alloc::collections::BTreeMap;
use alloc::sync::Arc;
use alloc::vec::Vec;

use minicbor::bytes::ByteVec;
use minicbor::{Decode, Encode};
use types::{Digest, ExecutionId, IntentId, NamespaceId};

use crate::forms::archive::catalog::{Bundle, Rows};

/// Objects by the hash of their stored bytes.
pub type Fetched = BTreeMap<Digest, Arc<Object>>;

/// The level, index and hash of a node of the audit tree.
pub(crate) type ProofNode = (u8, u64, Digest);

/// The content of a segment. All its lists are sorted.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub enum Object {
    /// A range of audit leaves. It is never rewritten, so it has no details of leaves, no labels,
    /// and nothing else that can be erased.
    #[n(0)]
    Audit {
        /// The leaves and their search terms.
        #[n(0)]
        rows: Rows,
        /// The orders that these leaves issued, each with its intent.
        #[n(1)]
        orders: Vec<(ExecutionId, NamespaceId, IntentId)>,
    },
    /// A range of intents.
    #[n(1)]
    Intents {
        /// The intents.
        #[n(0)]
        bundles: Vec<Bundle>,
        /// The nodes below level 8 that their receipts need, by level and index.
        #[n(1)]
        nodes: Vec<(u8, u64, Digest)>,
    },
}

impl Object {
    /// About how much memory it takes.
    #[must_use]
    pub fn memory_bytes(&self) -> usize {
        let bytes = |rows: &Rows| -> usize {
            rows.iter().map(|(key, value)| size_of::<Row>() + key.len() + value.len()).sum()
        };
        match self {
            Self::Audit { rows, orders } => bytes(rows) + size_of_val(orders.as_slice()),
            Self::Intents { bundles, nodes } => {
                let rows: usize = bundles.iter().map(|bundle| bytes(&bundle.rows)).sum();
                rows + size_of_val(nodes.as_slice())
            }
        }
    }

    pub(crate) fn audit_rows(&self) -> &[Row] {
        match self {
            Self::Audit { rows, .. } => rows,
            Self::Intents { .. } => &[],
        }
    }

    pub(crate) fn bundles(&self) -> &[Bundle] {
        match self {
            Self::Audit { .. } => &[],
            Self::Intents { bundles, .. } => bundles,
        }
    }

    pub(crate) fn bundle(&self, id: IntentId) -> Option<&Bundle> {
        let bundles = self.bundles();
        bundles.get(bundles.binary_search_by_key(&id, |bundle| bundle.intent).ok()?)
    }

    pub(crate) fn intent_of_order(&self, id: ExecutionId) -> Option<(NamespaceId, IntentId)> {
        let Self::Audit { orders, .. } = self else { return None };
        let (_, namespace, intent) = orders[orders.binary_search_by_key(&id, |one| one.0).ok()?];
        Some((namespace, intent))
    }

    pub(crate) fn proof_node(&self, level: u8, index: u64) -> Option<Digest> {
        let Self::Intents { nodes, .. } = self else { return None };
        let at = nodes.binary_search_by_key(&(level, index), |node| (node.0, node.1)).ok()?;
        Some(nodes[at].2)
    }
}

pub(crate) type Row = (ByteVec, ByteVec);
