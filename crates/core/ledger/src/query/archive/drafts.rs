//! Builds the next object of the archive, and the command that records it once it is stored.

use alloc::collections::BTreeSet;
use alloc::vec::Vec;
use core::ops::{Range, RangeInclusive};

use types::codec::decode;
use types::{Digest, IntentId, LogTime, NamespaceId};

use crate::forms::archive::{
    ArchiveCommand, AuditSegment, Bundle, IntentSegment, Object, ObjectRef, Rows,
};
use crate::forms::audit::{Leaf, LeafBody, Postings, Term, leaves_of};
use crate::forms::{Fault, table};
use crate::query::archive::proof_nodes::proof_nodes;
use crate::query::archive::submissions::Submissions;
use crate::query::archive::view::View;
use crate::query::archive::{bundle, catalog};
use crate::query::audit::leaves::gate_terms;
use crate::query::audit::recent_terms::with_recent_terms;
use crate::query::audit::tree::tree_leaves;
use crate::query::read::{Direction, Read};
use crate::query::state::go_on;

/// A segment that is not stored yet.
pub struct Draft {
    /// What to store. A range without archived intents has no object.
    pub object: Option<Object>,
    step: u64,
    change: Change,
}

enum Change {
    Seal { leaves: Range<u64>, last_time: LogTime, order_slots: Vec<u64> },
    Move { segment: IntentSegment, intents: Vec<IntentId>, digest: Digest },
}

impl Draft {
    /// The command that records the stored object.
    ///
    /// # Panics
    /// If a seal gets no object.
    #[must_use]
    pub fn command(self, stored: Option<ObjectRef>) -> ArchiveCommand {
        let step = self.step;
        match self.change {
            Change::Seal { leaves, last_time, order_slots } => {
                let object = stored.expect("the draft of a seal has an object");
                let segment =
                    AuditSegment { from: leaves.start, end: leaves.end, last_time, object };
                ArchiveCommand::Seal { step, segment, order_slots }
            }
            Change::Move { segment, intents, digest } => {
                let segment = IntentSegment { object: stored, ..segment };
                ArchiveCommand::Move { step, segment, intents, digest }
            }
        }
    }
}

/// Drafts the audit segment for the next unsealed leaves.
///
/// # Errors
/// [`Fault`] if state cannot be read, or the leaves do not match the signed head.
pub fn draft_seal(ledger: &dyn Read, leaves: Range<u64>) -> Result<Draft, Fault> {
    let (mut rows, mut orders, mut namespaces) = (Rows::new(), Vec::new(), BTreeSet::new());
    let (mut postings, mut submissions) = (Postings::default(), Submissions::default());
    let mut last_time = LogTime::default();
    for bytes in tree_leaves(ledger, leaves.start, leaves.end)?.1 {
        let leaf: Leaf = decode(&bytes, "audit leaf")?;
        let submission = submissions.find(ledger, &leaf)?;
        // The terms of labels are left out, because a redaction erases them.
        let terms = [
            Some(Term::kind(leaf.body.kind())),
            leaf.body.phase().map(Term::phase),
            leaf.actor.map(Term::actor),
            submission.map(|one| Term::agent(one.agent)),
            submission.map(|one| Term::resource(&one.resource)),
        ];
        for term in terms.into_iter().flatten() {
            postings.add(leaf.namespace, term, leaf.sequence);
        }
        if let (LeafBody::OrderIssued { execution, .. }, Some(intent)) = (&leaf.body, leaf.intent) {
            orders.push((*execution, leaf.namespace, intent));
        }
        namespaces.insert(leaf.namespace);
        last_time = leaf.time;
        rows.push((table::leaf(leaf.sequence).into(), bytes.into()));
    }
    let index = with_recent_terms(ledger)?;
    for namespace in namespaces {
        copy_gate_terms(&index, namespace, &leaves, &mut postings)?;
    }
    postings.end(|key, row| rows.push((key.into(), row.into())));
    rows.sort_unstable();
    orders.sort_unstable();
    let mut order_slots: Vec<u64> = orders.iter().map(|one| catalog::order_slot(one.0)).collect();
    order_slots.dedup();
    Ok(Draft {
        object: Some(Object::Audit { rows, orders }),
        step: catalog::state(ledger)?.step,
        change: Change::Seal { leaves, last_time, order_slots },
    })
}

/// Drafts the intent segment for a new range, or the replacement for an existing one. It has the
/// archived intents of the range, and the live ones in `add`, which are in ascending order.
///
/// # Errors
/// [`Fault`] if state cannot be read, or an object is missed.
pub fn draft_move(
    view: &View<'_>,
    namespace: NamespaceId,
    ids: RangeInclusive<IntentId>,
    add: Vec<Bundle>,
) -> Result<Draft, Fault> {
    let (first, last) = ids.into_inner();
    let intents = add.iter().map(|bundle| bundle.intent).collect();
    let digest = bundle::digest(&add);
    let (mut all, mut version, mut replaced) = (add, 0, None);
    if let Some(old) = catalog::intent_segment(view, namespace, first)? {
        all.extend(bundles(view, &old)?);
        all.sort_by_key(|bundle| bundle.intent);
        version = old.version;
        replaced = old.object.map(|stored| view.object(&stored)).transpose()?;
    }
    let nodes = proof_nodes(view, &all, replaced)?;
    let ends = all.iter().map(|bundle| bundle.unredacted_since(namespace));
    let segment = IntentSegment {
        namespace,
        first,
        last,
        version,
        object: None,
        oldest_unredacted: ends.collect::<Result<Vec<_>, _>>()?.into_iter().flatten().min(),
        has_stale_copies: false,
    };
    Ok(Draft {
        object: (!all.is_empty()).then_some(Object::Intents { bundles: all, nodes }),
        step: catalog::state(view)?.step,
        change: Change::Move { segment, intents, digest },
    })
}

/// The bundles of a segment, without the copies of intents that are live again.
pub fn bundles(view: &View<'_>, segment: &IntentSegment) -> Result<Vec<Bundle>, Fault> {
    Ok(view.current_bundles(segment)?.into_iter().cloned().collect())
}

/// Only the index knows these terms: an intent that was judged again no longer names its old gates.
fn copy_gate_terms(
    ledger: &dyn Read,
    namespace: NamespaceId,
    leaves: &Range<u64>,
    postings: &mut Postings,
) -> Result<(), Fault> {
    for term in gate_terms(ledger, namespace)? {
        let from = table::leaf_term(namespace, &term, leaves.start);
        let to = table::end_of(&table::leaf_terms(namespace, &term));
        ledger.scan(&from, &to, Direction::Ascending, &mut |key, row| {
            for leaf in leaves_of(key, row).filter(|leaf| leaves.contains(leaf)) {
                postings.add(namespace, term, leaf);
            }
            go_on(table::last_u64(key).is_some_and(|last| last < leaves.end))
        })?;
    }
    Ok(())
}
