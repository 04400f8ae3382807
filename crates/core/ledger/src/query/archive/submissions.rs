//! What the first leaf of an intent says about it. None of that can change or be erased.

use alloc::collections::BTreeMap;
use alloc::collections::btree_map::Entry;
use alloc::string::String;

use types::{AgentId, IntentId, LogTime, NamespaceId};

use crate::forms::audit::{Leaf, LeafBody};
use crate::forms::{Fault, missing};
use crate::query::audit::leaves::leaf_at;
use crate::query::read::Read;
use crate::query::state::head;

/// Who submitted an intent, when, and for which resource.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Submission {
    /// The resource that it writes to.
    pub resource: String,
    /// Its agent.
    pub agent: AgentId,
    /// The time of the submit.
    pub at: LogTime,
}

impl Submission {
    /// `None` unless the leaf is that of a submit.
    #[must_use]
    pub fn from_leaf(leaf: &Leaf) -> Option<Self> {
        let LeafBody::Submitted { destination, .. } = &leaf.body else { return None };
        Some(Self { resource: destination.clone(), agent: leaf.actor?, at: leaf.time })
    }
}

/// Reads the submission of each intent once.
#[derive(Default)]
pub(crate) struct Submissions(BTreeMap<(NamespaceId, IntentId), Submission>);

impl Submissions {
    /// `None` if the leaf is about no intent.
    pub(crate) fn find(
        &mut self,
        ledger: &dyn Read,
        leaf: &Leaf,
    ) -> Result<Option<&Submission>, Fault> {
        let Some(id) = leaf.intent else { return Ok(None) };
        Ok(Some(match self.0.entry((leaf.namespace, id)) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(new) => new.insert(read(ledger, leaf, id)?),
        }))
    }
}

fn read(ledger: &dyn Read, leaf: &Leaf, id: IntentId) -> Result<Submission, Fault> {
    if let Some(own) = Submission::from_leaf(leaf) {
        return Ok(own);
    }
    // An intent of a removed namespace has no head, but its leaves are chained.
    let mut next = head(ledger, leaf.namespace, id)?.map(|head| head.first_leaf).or(leaf.previous);
    while let Some(sequence) = next {
        let (earlier, _) = leaf_at(ledger, sequence)?;
        if let Some(found) = Submission::from_leaf(&earlier) {
            return Ok(found);
        }
        next = earlier.previous;
    }
    Err(missing("the leaf of a submit"))
}
