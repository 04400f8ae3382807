//! Queries that only an archive needs.

use alloc::vec::Vec;
use core::ops::Range;

use tlog::Edge;
use types::codec::decode;
use types::limits::PAGE_BYTES_MAX;
use types::{IntentId, LogTime, NamespaceId};

use crate::archive;
use crate::archived::submissions::{Submission, Submissions};
use crate::audit::leaf::{Leaf, LeafDetail};
use crate::query::audit::LeafEntry;
use crate::query::intents::IntentPage;
use crate::query::leaf_times::first_leaf_since;
use crate::query::state::expect_head;
use crate::query::tree::{end_with_intents, tree_leaves};
use crate::read::{Fault, Read, live};

/// A leaf without anything that can be erased.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReadableLeaf {
    /// The leaf, with an empty detail.
    pub entry: LeafEntry,
    /// Its intent, if it has one.
    pub submission: Option<Submission>,
}

/// The first leaf that is neither sealed nor older than a time. All later leaves are live.
///
/// # Errors
/// [`Fault`] if state cannot be read; so for every function here.
pub fn first_live_leaf_since(ledger: &dyn Read, time: LogTime) -> Result<u64, Fault> {
    Ok(first_leaf_since(live(ledger), time)?.max(archive::state(ledger)?.sealed_to))
}

/// The archived intents below an id, newest first, as far as one segment has them.
///
/// # Errors
/// See [`first_live_leaf_since`].
pub fn intents(
    ledger: &dyn Read,
    namespace: NamespaceId,
    before: Option<IntentId>,
) -> Result<IntentPage, Fault> {
    let mut page = IntentPage::default();
    let before = before.unwrap_or(IntentId(u64::MAX));
    let Some(segment) = archive::intent_segment_before(ledger, namespace, before)? else {
        return Ok(page);
    };
    let archived = ledger.archived().ok_or_else(|| Fault("this read has no archive".into()))?;
    let ids = archived.intents_near(namespace, segment.first)?;
    for id in ids.into_iter().rev().filter(|id| *id < before) {
        page.heads.push(expect_head(ledger, namespace, id)?);
    }
    page.next = Some(segment.first).filter(|first| first.0 > 0);
    Ok(page)
}

/// The first leaves of a range, at least one, and the tree before them. They are verified against
/// the signed head.
///
/// # Errors
/// See [`first_live_leaf_since`].
pub fn readable_leaves(
    ledger: &dyn Read,
    leaves: Range<u64>,
) -> Result<(Edge, Vec<ReadableLeaf>), Fault> {
    let end = end_with_intents(ledger, leaves.clone(), PAGE_BYTES_MAX)?;
    let (edge, found) = tree_leaves(ledger, leaves.start, end)?;
    let (mut submissions, mut readable) = (Submissions::default(), Vec::new());
    for bytes in found {
        let leaf: Leaf = decode(&bytes, "audit leaf")?;
        let submission = submissions.find(ledger, &leaf)?.cloned();
        let entry = LeafEntry { leaf, detail: LeafDetail::default(), bytes };
        readable.push(ReadableLeaf { entry, submission });
    }
    Ok((edge, readable))
}
