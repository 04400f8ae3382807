//! Queries that only an archive needs.

use alloc::string::String;
use alloc::vec::Vec;
use core::ops::Range;

use tlog::Edge;
use types::codec::decode;
use types::limits::PAGE_BYTES_MAX;
use types::{Feature, IntentId, LogTime, NamespaceId};

use crate::forms::Fault;
use crate::forms::audit::{Leaf, LeafBody, LeafDetail};
use crate::query::archive::catalog;
use crate::query::archive::submissions::{Submission, Submissions};
use crate::query::audit::leaf_times::first_leaf_since;
use crate::query::audit::leaves::leaf_at;
use crate::query::audit::trail::LeafEntry;
use crate::query::audit::tree::{end_with_intents, tree_leaves};
use crate::query::intents::lists::IntentPage;
use crate::query::read::{Read, live};
use crate::query::state::{self, expect_head};

/// A leaf without anything that can be erased.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReadableLeaf {
    /// The leaf, with an empty detail.
    pub entry: LeafEntry,
    /// Its intent, if it has one.
    pub submission: Option<Submission>,
    /// The current name of whoever acted; from feature level 17 on.
    pub actor: Option<String>,
    /// The records that the gate counted in the payload of that time; from feature level 17 on.
    pub record_count: Option<u64>,
}

/// The first leaf that is neither sealed nor older than a time. All later leaves are live.
pub fn first_live_leaf_since(ledger: &dyn Read, time: LogTime) -> Result<u64, Fault> {
    Ok(first_leaf_since(live(ledger), time)?.max(catalog::state(ledger)?.sealed_to))
}

/// The archived intents below an id, newest first, as far as one segment has them.
pub fn intents(
    ledger: &dyn Read,
    namespace: NamespaceId,
    before: Option<IntentId>,
) -> Result<IntentPage, Fault> {
    let mut page = IntentPage::default();
    let before = before.unwrap_or(IntentId(u64::MAX));
    let Some(segment) = catalog::intent_segment_before(ledger, namespace, before)? else {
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
pub fn readable_leaves(
    ledger: &dyn Read,
    leaves: Range<u64>,
) -> Result<(Edge, Vec<ReadableLeaf>), Fault> {
    let end = end_with_intents(ledger, leaves.clone(), PAGE_BYTES_MAX)?;
    let (edge, found) = tree_leaves(ledger, leaves.start, end)?;
    let (mut submissions, mut readable) = (Submissions::default(), Vec::new());
    let has_names = state::has_feature(ledger, Feature::ReadableNames)?;
    for bytes in found {
        let leaf: Leaf = decode(&bytes, "audit leaf")?;
        let submission = submissions.find(ledger, &leaf)?.cloned();
        let (actor, record_count) = if has_names {
            (actor_name(ledger, &leaf)?, record_count(ledger, &leaf)?)
        } else {
            (None, None)
        };
        let entry = LeafEntry { leaf, detail: LeafDetail::default(), bytes };
        readable.push(ReadableLeaf { entry, submission, actor, record_count });
    }
    Ok((edge, readable))
}

fn actor_name(ledger: &dyn Read, leaf: &Leaf) -> Result<Option<String>, Fault> {
    let Some(id) = leaf.actor else { return Ok(None) };
    // Admins of `default` also act on the cluster and on other namespaces.
    let row = match state::agent(ledger, leaf.namespace, id)? {
        None => state::agent(ledger, NamespaceId::DEFAULT, id)?,
        row => row,
    };
    Ok(row.map(|row| row.name))
}

/// The agent's own count is left out, because a redaction erases it.
fn record_count(ledger: &dyn Read, leaf: &Leaf) -> Result<Option<u64>, Fault> {
    let Some(id) = leaf.intent else { return Ok(None) };
    let Some(head) = state::head(ledger, leaf.namespace, id)? else { return Ok(None) };
    let (mut revision, mut next) = (1, head.revised.and(Some(leaf.sequence)));
    while let Some(sequence) = next {
        let (earlier, _) = leaf_at(ledger, sequence)?;
        if let LeafBody::Revised(revised) = &earlier.body {
            revision = revised.revision;
            break;
        }
        next = earlier.previous;
    }
    Ok(state::content(ledger, leaf.namespace, id, revision)?.record_count)
}
