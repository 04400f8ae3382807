//! Recalls: archived intents come back through the log, so that commands can change them.
//!
//! The node has checked the object's hash, and the ledger trusts it for the rows, as for facts.

use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use types::{IntentId, NamespaceId};

use crate::decide::archive::indexes::Indexes;
use crate::decide::transition::Transition;
use crate::forms::Fault;
use crate::forms::archive::{ArchiveCommand, ArchiveEvent, Bundle, IntentSegment, Owner, owner};
use crate::forms::retention::Ends;
use crate::query::archive::bundle::Intent;
use crate::query::archive::catalog::{intent_segment, is_live};
use crate::query::{Read, state};

/// A command takes no further bundle once it has this many bytes.
const RECALL_BYTES: usize = 1024 * 1024;

/// The commands that make intents live, with their rollbacks and undos. They must be applied in
/// order. `find` reads a bundle from the object of a segment. Live and unknown ids are skipped.
///
/// # Errors
/// [`Fault`] if the state or a bundle cannot be read, and what `find` returns.
pub fn recalls(
    ledger: &dyn Read,
    namespace: NamespaceId,
    ids: &[IntentId],
    mut find: impl FnMut(&IntentSegment, IntentId) -> Result<Option<Bundle>, Fault>,
) -> Result<Vec<ArchiveCommand>, Fault> {
    let (mut wanted, mut seen, mut found) = (ids.to_vec(), BTreeSet::new(), Vec::new());
    while let Some(id) = wanted.pop() {
        if seen.insert(id)
            && !is_live(ledger, namespace, id)?
            && let Some(segment) = intent_segment(ledger, namespace, id)?
            && let Some(object) = &segment.object
            && let Some(bundle) = find(&segment, id)?
        {
            let intent = Intent::decode(namespace, &bundle)?;
            wanted.extend(intent.undone_by);
            found.push((intent.head.first_leaf, segment.last, object.hash, bundle));
        }
    }
    // A rollback or an undo is submitted after its writes, so the newest intent goes first.
    found.sort_unstable_by_key(|(first_leaf, ..)| *first_leaf);
    let (mut commands, mut bytes) = (Vec::new(), 0);
    for (_, last, object, bundle) in found.into_iter().rev() {
        if let Some(ArchiveCommand::Recall { last: previous, bundles, .. }) = commands.last_mut()
            && *previous == last
            && bytes < RECALL_BYTES
        {
            bytes += bundle.bytes();
            bundles.push(bundle);
        } else {
            bytes = bundle.bytes();
            let bundles = alloc::vec![bundle];
            commands.push(ArchiveCommand::Recall { namespace, last, object, bundles });
        }
    }
    Ok(commands)
}

/// Writes bundles that were read from the current object of a segment.
pub(crate) fn recall(
    ledger: &dyn Read,
    segment: IntentSegment,
    bundles: &[Bundle],
) -> Result<Transition, Fault> {
    let (namespace, mut event) = (segment.namespace, ArchiveEvent::default());
    let mut archived = Vec::new();
    for bundle in bundles {
        match state::head(ledger, namespace, bundle.intent)? {
            // Another recall came first. This one may have put redacted text into the log again.
            Some(head) => event.needs_erasure |= state::is_redacted(ledger, namespace, &head)?,
            None => archived.push(bundle),
        }
    }
    if archived.is_empty() {
        return Ok(event.done());
    }
    let (mut intents, mut recalled) = (Vec::new(), BTreeSet::new());
    for bundle in archived {
        let Some(intent) = checked(&segment, bundle).filter(|_| recalled.insert(bundle.intent))
        else {
            return Ok(ArchiveEvent::outdated(event.needs_erasure));
        };
        for id in &intent.undone_by {
            if !recalled.contains(id) && !is_live(ledger, namespace, *id)? {
                return Ok(ArchiveEvent::outdated(event.needs_erasure));
            }
        }
        event.writes.extend(bundle.slices().map(|(key, row)| (key.to_vec(), Some(row.to_vec()))));
        intents.push(intent);
    }
    Indexes { ledger, namespace, event: &mut event }.add(&intents)?;

    let ends = intents.iter().filter_map(Intent::unredacted_end);
    let ends = ends.map(|leaf| Ends { from: leaf.sequence, to: leaf.sequence.saturating_add(1) });
    event.unpruned = ends.reduce(|all, one| all.with(Some(one))).map(|all| (namespace, all));
    let row = IntentSegment { version: segment.version + 1, has_stale_copies: true, ..segment };
    event.put(row.key(), &row);
    event.put_empty(row.stale_key());
    Ok(event.done())
}

/// Decodes a bundle, if it is a finished intent of this segment and has no rows of anything else.
fn checked(segment: &IntentSegment, bundle: &Bundle) -> Option<Intent> {
    let (namespace, id) = (segment.namespace, bundle.intent);
    let intent = Intent::decode(namespace, bundle).ok()?;
    let orders = intent.orders();
    let is_own = |key: &[u8]| match owner(key) {
        Owner::Intent(home, of) => (home, of) == (namespace, id),
        Owner::Order(order) => orders.contains(&order),
        Owner::Leaf(sequence) | Owner::Detail(sequence) => {
            intent.trail.binary_search_by_key(&sequence, |leaf| leaf.sequence).is_ok()
        }
        Owner::Live | Owner::Term => false,
    };
    let is_valid = (segment.first..=segment.last).contains(&id)
        && intent.head.phase.is_terminal()
        && intent.trail.iter().all(|leaf| leaf.intent == Some(id))
        && bundle.slices().all(|(key, _)| is_own(key));
    is_valid.then_some(intent)
}
