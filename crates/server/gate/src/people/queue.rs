//! The queue of held intents, each with its kind and what it would do.
//!
//! What follows from a payload is worked out once on each node, and kept while the intent stays as
//! it is: the audit leaves since the last request say which intents to look at again.
//! Invariant: nothing is decided by it; a decision names its intents and their digests.

use std::collections::{BTreeMap, HashMap};
use std::sync::{Arc, OnceLock};

use ledger::forms::Fault;
use ledger::forms::audit::Term;
use ledger::forms::intents::{Head, WaitingFor};
use ledger::query::{self, Direction, LeafSearch, Read, RejectedRequests};
use parking_lot::Mutex;
use payload_views::describe::Description;
use types::codec::encode;
use types::limits::QUEUE_INTENTS_MAX;
use types::{Digest, IntentId, LogIndex, NamespaceId, Phase};

use crate::errors::GateError;
use crate::people::amounts::KindAmounts;
use crate::people::summary::Summary;

/// Bytes of payloads that one request reads; the next request continues.
const READ_BYTES_MAX: usize = 32 * 1024 * 1024;
/// Intents that are kept of all namespaces.
const KEPT_MAX: usize = 2 * QUEUE_INTENTS_MAX;
/// New leaves per known intent up to which reading them costs less than looking at every intent.
const LEAVES_PER_INTENT_MAX: u64 = 3;
/// New rejections up to which they are compared with the known intents, instead of looking up each.
const REJECTIONS_MAX: usize = 100;

/// The held intents of a namespace.
#[derive(Debug, Default)]
pub struct Queue {
    /// The oldest [`QUEUE_INTENTS_MAX`] whose payloads were read, the soonest to expire first.
    pub intents: Vec<Held>,
    /// Their kinds, in the order of their first intents.
    pub kinds: Vec<Arc<Similar>>,
    /// How many are held.
    pub held: u64,
    /// How many of the oldest were not read yet.
    pub unsorted: usize,
    /// The size of the audit tree: no held intent changes without a leaf.
    tree_size: u64,
    /// Identifies the titles and key fields that the summaries were made with.
    presentations: Option<Digest>,
}

/// One held intent.
#[derive(Debug, Clone)]
pub struct Held {
    /// Its head.
    pub head: Arc<Head>,
    /// What follows from its payload.
    pub summary: Arc<Summary>,
    /// Its place in [`Queue::kinds`].
    pub kind: usize,
    /// The oldest held intent that is equal to it, if that is another.
    pub repeats: Option<IntentId>,
    /// The newest rejected intent with an equal request.
    pub rejected_before: Option<IntentId>,
    /// What it waited for at a log index, since which it has not changed.
    pub(crate) waited_for: Arc<Mutex<Option<(LogIndex, WaitingFor)>>>,
}

impl Held {
    /// Its title and key fields. `state` is the view that the queue was made for.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub fn description(
        &self,
        state: &dyn Read,
        namespace: NamespaceId,
    ) -> Result<&Description, GateError> {
        self.summary.description(state, (namespace, &self.head))
    }
}

/// The held intents of one kind. It is passed on to the next queue while they stay the same.
#[derive(Debug)]
pub struct Similar {
    members: Vec<Arc<Summary>>,
    /// Only worked out for the kinds that a request shows.
    amounts: OnceLock<KindAmounts>,
}

impl Similar {
    /// How many intents it has.
    #[must_use]
    pub fn count(&self) -> usize {
        self.members.len()
    }

    /// The amounts of all of them.
    pub fn amounts(&self) -> &KindAmounts {
        let members = || self.members.iter().map(Arc::as_ref).collect::<Vec<_>>();
        self.amounts.get_or_init(|| KindAmounts::new(&members()))
    }

    fn consists_of(&self, members: &[&Arc<Summary>]) -> bool {
        self.members.len() == members.len()
            && self.members.iter().zip(members).all(|(old, new)| Arc::ptr_eq(old, new))
    }
}

/// The last queue of each namespace that somebody has asked for.
#[derive(Default)]
pub struct Queues(Mutex<HashMap<NamespaceId, Arc<Queue>>>);

impl Queues {
    /// The queue in this view of the state. It may read every held intent, so call it from
    /// [`crate::Gate::read_aside`].
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub fn of(&self, state: &dyn Read, namespace: NamespaceId) -> Result<Arc<Queue>, GateError> {
        let last = self.0.lock().get(&namespace).cloned().unwrap_or_default();
        let tree_size = query::tree_size(state)?;
        if last.tree_size == tree_size && last.unsorted == 0 {
            return Ok(last);
        }
        let queue = Arc::new(last.next(state, namespace, tree_size)?);
        let mut kept = self.0.lock();
        kept.remove(&namespace);
        if kept.values().map(|other| other.intents.len() + 1).sum::<usize>() + queue.intents.len()
            > KEPT_MAX
        {
            kept.clear();
        }
        kept.insert(namespace, queue.clone());
        Ok(queue)
    }
}

impl Queue {
    fn next(
        &self,
        state: &dyn Read,
        namespace: NamespaceId,
        tree_size: u64,
    ) -> Result<Self, GateError> {
        let presentations = Some(presentations(state, namespace)?);
        let mut known: Vec<&Held> =
            self.intents.iter().filter(|_| self.presentations == presentations).collect();
        known.sort_by_key(|held| held.head.id);
        let changed = match tree_size.checked_sub(self.tree_size) {
            Some(leaves) if leaves <= known.len() as u64 * LEAVES_PER_INTENT_MAX => {
                query::intents_changed(state, namespace, self.tree_size..tree_size)?
            }
            _ => None,
        };
        let counts = query::phase_counts(state, namespace)?;
        let held = counts.iter().find(|(phase, _)| *phase == Phase::Held).map_or(0, |(_, n)| *n);
        let mut next = Self { held, tree_size, presentations, ..Self::default() };
        let now = query::log_time(state)?;
        // A first queue is compared with all rejections, and a later one with the new ones.
        let is_first = known.is_empty();
        let rejected = if is_first {
            let limit = usize::try_from(held).unwrap_or(usize::MAX).min(QUEUE_INTENTS_MAX);
            RejectedRequests::all(state, namespace, limit)?
        } else {
            rejected_between(state, namespace, (self.tree_size, tree_size))?
        };
        let (mut first_equal, mut bytes) = (HashMap::with_capacity(known.len()), 0);
        // Both lists ascend by id.
        let mut rest = known.as_slice();
        for id in query::held(state, namespace, None, Direction::Ascending, QUEUE_INTENTS_MAX)? {
            while let [ended, later @ ..] = rest
                && ended.head.id < id
            {
                rest = later;
            }
            let known = rest.first().copied().filter(|held| held.head.id == id);
            let found = match known {
                Some(known) if changed.as_ref().is_some_and(|all| !all.contains(&id)) => {
                    Some(known.clone())
                }
                known => look_at(state, (namespace, id), known, &mut bytes)?,
            };
            let Some(mut held) = found else {
                next.unsorted += 1;
                continue;
            };
            // A known rejection may have been erased or forgotten since.
            let had_none = known.is_some_and(|known| {
                known.rejected_before.is_none() && Arc::ptr_eq(&known.summary, &held.summary)
            });
            let request = &held.summary.request;
            held.rejected_before = match &rejected {
                Some(rejected) if (is_first || had_none) && !rejected.contains(request) => None,
                _ => query::rejected_before(state, namespace, request, now)?,
            };
            let first = *first_equal.entry(held.summary.sameness).or_insert(id);
            held.repeats = (first != id).then_some(first);
            next.intents.push(held);
        }
        next.intents.sort_by_key(|held| (held.head.expires_at, held.head.id));
        next.kinds = self.kinds_of(&mut next.intents);
        Ok(next)
    }

    /// Groups the intents of the next queue, and gives each the place of its kind.
    fn kinds_of(&self, intents: &mut [Held]) -> Vec<Arc<Similar>> {
        let (mut places, mut lists) = (BTreeMap::new(), Vec::<Vec<&Arc<Summary>>>::new());
        for held in intents {
            held.kind = *places.entry(held.summary.kind).or_insert(lists.len());
            if held.kind == lists.len() {
                lists.push(Vec::new());
            }
            lists[held.kind].push(&held.summary);
        }
        let known: BTreeMap<Digest, &Arc<Similar>> =
            self.kinds.iter().map(|kind| (kind.members[0].kind, kind)).collect();
        let similar = |members: Vec<&Arc<Summary>>| match known.get(&members[0].kind) {
            Some(&kind) if kind.consists_of(&members) => kind.clone(),
            _ => {
                let members = members.into_iter().cloned().collect();
                Arc::new(Similar { members, amounts: OnceLock::new() })
            }
        };
        lists.into_iter().map(similar).collect()
    }
}

/// A digest that changes with the titles and key fields of the policy in force.
fn presentations(state: &dyn Read, namespace: NamespaceId) -> Result<Digest, Fault> {
    let set = query::policy_set(state, namespace)?;
    let gates: Vec<_> = set.gates.iter().filter(|gate| gate.presentation.is_some()).collect();
    Ok(Digest::of(&encode(&gates)))
}

/// The requests that were rejected between two sizes of the audit tree; `None` if there are many.
fn rejected_between(
    state: &dyn Read,
    namespace: NamespaceId,
    (from, to): (u64, u64),
) -> Result<Option<RejectedRequests>, GateError> {
    let (namespaces, terms) = (&[namespace], &[Term::kind("rejected")]);
    let (order, limit) = (Direction::Ascending, REJECTIONS_MAX);
    let search = LeafSearch { namespaces, terms, intent: None, from, to, order, limit };
    let page = query::search(query::live(state), search)?;
    if page.next.is_some() {
        return Ok(None);
    }
    let mut requests = RejectedRequests::default();
    for id in page.entries.iter().filter_map(|entry| entry.leaf.intent) {
        let Some(head) = query::head(state, namespace, id)? else { continue };
        for request in query::rejected_requests(state, namespace, &head)? {
            requests.insert(&request);
        }
    }
    Ok(Some(requests))
}

/// An intent that is new or may have changed; `None` if its payload waits for the next request.
fn look_at(
    state: &dyn Read,
    (namespace, id): (NamespaceId, IntentId),
    known: Option<&Held>,
    bytes: &mut usize,
) -> Result<Option<Held>, GateError> {
    let head = query::head(state, namespace, id)?;
    let head = head.ok_or_else(|| Fault("a held intent is missing".into()))?;
    let preview = query::preview(state, namespace, id)?;
    let summary = match known {
        Some(known) if *known.head == head && known.summary.preview == preview => {
            known.summary.clone()
        }
        _ if *bytes < READ_BYTES_MAX => {
            Arc::new(Summary::read(state, namespace, (&head, preview), bytes)?)
        }
        _ => return Ok(None),
    };
    Ok(Some(Held {
        head: Arc::new(head),
        summary,
        kind: 0,
        repeats: None,
        rejected_before: None,
        waited_for: Arc::default(),
    }))
}
