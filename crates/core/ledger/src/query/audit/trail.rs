//! Queries on the audit tree: the trail of an intent, and one leaf.

use alloc::vec::Vec;

use types::codec::decode;
use types::limits::PAGE_BYTES_MAX;
use types::{IntentId, NamespaceId};

use crate::forms::audit::{Leaf, LeafBody, LeafDetail};
use crate::forms::execution::EXECUTOR;
use crate::forms::intents::Head;
use crate::forms::{Fault, missing, table};
use crate::query::read::{Direction, Read};
use crate::query::state::{agent, go_on, head, row};

/// One page of an intent's trail: leaves with their readable side, oldest first.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct TrailPage {
    /// At most as many as the limit, and fewer if those are very long.
    pub entries: Vec<(Leaf, LeafDetail)>,
    /// The sequence after which the next page begins; `None` if nothing more is there now.
    pub next: Option<u64>,
}

/// A leaf as readers of the whole log get it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LeafEntry {
    /// Its content.
    pub leaf: Leaf,
    /// Its readable side.
    pub detail: LeafDetail,
    /// Its bytes, which the tree hashes.
    pub bytes: Vec<u8>,
}

/// The namespaces whose leaves a reader of one namespace may see. Readers of `default` run the
/// cluster and see its own leaves too.
#[must_use]
pub fn shown_to(own: NamespaceId) -> Vec<NamespaceId> {
    let cluster = (own == NamespaceId::DEFAULT).then_some(NamespaceId::CLUSTER);
    [own].into_iter().chain(cluster).collect()
}

/// The trail of an intent after a sequence, or from its beginning, at most `limit` leaves.
pub fn trail(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    id: IntentId,
    after: Option<u64>,
    limit: usize,
) -> Result<TrailPage, Fault> {
    match head(ledger, namespace, id)? {
        Some(head) => trail_of(ledger, namespace, &head, after, limit),
        None => Ok(TrailPage::default()),
    }
}

/// The same for a caller that has the intent's head.
pub fn trail_of(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    head: &Head,
    after: Option<u64>,
    limit: usize,
) -> Result<TrailPage, Fault> {
    if limit == 0 {
        return Ok(TrailPage::default());
    }
    let from = after.map_or(0, |after| after.saturating_add(1));
    // The leaf of the submit is named by the head alone.
    let mut sequences = Vec::from_iter((head.first_leaf >= from).then_some(head.first_leaf));
    let rows = table::intent_leaf(namespace, head.id, from);
    let to = table::intent_leaf(namespace, head.id, u64::MAX);
    // One more than is shown, to see whether there is a next page.
    ledger.scan(&rows, &to, Direction::Ascending, &mut |key, _| {
        if sequences.len() <= limit {
            sequences.push(table::last_u64(key).unwrap_or_default());
        }
        go_on(sequences.len() <= limit)
    })?;
    let more = sequences.len() > limit;
    sequences.truncate(limit);
    let next = sequences.last().copied().filter(|_| more);
    let (mut page, mut bytes) = (TrailPage { entries: Vec::new(), next }, 0_usize);
    for sequence in sequences {
        let found = ledger.get(&table::leaf(sequence))?;
        let found = found.ok_or_else(|| missing("an audit leaf"))?;
        bytes = bytes.saturating_add(found.len());
        if bytes > PAGE_BYTES_MAX {
            page.next = page.entries.last().map(|(leaf, _)| leaf.sequence);
            break;
        }
        page.entries.push(with_detail(ledger, decode(&found, "audit leaf")?)?);
    }
    Ok(page)
}

/// A leaf of the audit tree with its readable side.
pub fn leaf(
    ledger: &(impl Read + ?Sized),
    sequence: u64,
) -> Result<Option<(Leaf, LeafDetail)>, Fault> {
    let Some(bytes) = ledger.get(&table::leaf(sequence))? else { return Ok(None) };
    with_detail(ledger, decode(&bytes, "audit leaf")?).map(Some)
}

/// A leaf with what can be read of it.
pub(crate) fn with_detail(
    ledger: &(impl Read + ?Sized),
    leaf: Leaf,
) -> Result<(Leaf, LeafDetail), Fault> {
    let key = table::leaf_detail(leaf.namespace, leaf.sequence);
    let detail = row(ledger, &key, |bytes| decode(bytes, "audit detail"))?;
    let mut detail: LeafDetail = detail.unwrap_or_default();
    if detail.actor_name.is_none() {
        detail.actor_name = match (&leaf.body, leaf.actor) {
            // A principal keeps its name.
            (LeafBody::Submitted { .. } | LeafBody::SubmissionContinued(_), Some(id)) => {
                agent(ledger, leaf.namespace, id)?.map(|agent| agent.name)
            }
            (LeafBody::OrderIssued { .. }, None) => Some(EXECUTOR.into()),
            _ => None,
        };
    }
    Ok((leaf, detail))
}
