//! The search for intents that are equal to one that was held.
//!
//! Every held submit and every full view searches, so a node remembers the [`Sameness`] of the
//! intents that it has read. Invariant: what it remembers only saves reads. A proposal changes only
//! by a revision, whose leaf makes the node forget it, or by erasure, after which it equals none.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::sync::Arc;

use ledger::forms::audit::{LeafBody, Term};
use ledger::forms::intents::{Content, Head};
use ledger::forms::sameness::Sameness;
use ledger::query::{self, Direction, LeafSearch, Read, live};
use parking_lot::Mutex;
use types::{AgentId, Effect, IntentId, NamespaceId, Outcome, Phase};

use crate::errors::GateError;
use crate::handle::Gate;
use crate::intents::newest_held::NewestHeld;
use crate::intents::sameness::review_sameness;

/// How many of the agent's newest intents are searched, whatever became of them.
const NEWEST: u64 = 100;
/// How many of the newest held intents are searched.
const HELD_MAX: usize = 200;
/// How many of the agent's intents are read at a time that were approved while one was held.
const APPROVED_PAGE: usize = 1_000;
/// Bytes of other payloads that one search reads to compare their numbers by value.
const COMPARED_BYTES_MAX: usize = 1024 * 1024;
/// Intents that are remembered of all namespaces, in about 100 bytes each.
const KEPT_MAX: usize = 50_000;
/// What a namespace counts for, with the ids of its newest held intents.
const NAMESPACE_ENTRIES: usize = 40;
/// Revisions that one search catches up with; after more, the namespace's intents are read again.
const REVISIONS_MAX: usize = 100;

/// An intent with its current proposal.
type About<'a> = (&'a Head, &'a Content);

/// Finds equal intents.
#[derive(Default)]
pub struct Equals(Mutex<Memory>);

#[derive(Default)]
struct Memory {
    namespaces: HashMap<NamespaceId, Known>,
    /// What it holds, in intents; those that a revision removed still count.
    entries: usize,
}

/// What is remembered of one namespace.
struct Known {
    held: NewestHeld,
    intents: HashMap<IntentId, Mark>,
    /// Revisions are known up to this size of the audit tree.
    followed: u64,
    /// A view with a smaller tree lacks a revision, and neither uses nor adds marks.
    valid_from: u64,
}

#[derive(Clone, Copy)]
struct Mark {
    agent: AgentId,
    /// `None` until a search has read its payload.
    sameness: Option<Sameness>,
}

/// What a search for an approved equal intent has found.
enum Approved {
    Equal(IntentId, Phase),
    None,
    /// More were approved than it has read.
    Unknown,
}

impl Gate {
    /// An equal intent that was approved while this one was held, and may have an effect; with its
    /// phase. It reads what this node has applied, and the archive if this one is old enough.
    ///
    /// # Errors
    /// [`GateError::Fault`] and [`GateError::Archive`].
    pub async fn approved_equal(
        self: &Arc<Self>,
        namespace: NamespaceId,
        id: IntentId,
    ) -> Result<Option<(IntentId, Phase)>, GateError> {
        let about = (namespace, id);
        let newest = self.read_local(|state, _| self.equals().approved(state, about, 1));
        let (mut found, _) = newest.await?;
        if matches!(found, Approved::Unknown) {
            let gate = self.clone();
            let all = self.read_archived((namespace, None), move |state, _| {
                gate.equals().approved(state, about, usize::MAX)
            });
            found = all.await?;
        }
        Ok(if let Approved::Equal(id, phase) = found { Some((id, phase)) } else { None })
    }
}

impl Equals {
    /// The agent's live equal intents that were held at the same time as this one, newest first.
    ///
    /// # Errors
    /// [`GateError::Fault`]; so for every function here.
    pub fn of(
        &self,
        state: &dyn Read,
        namespace: NamespaceId,
        (head, content): About<'_>,
    ) -> Result<Vec<Head>, GateError> {
        if content.decision.outcome != Outcome::Hold || content.redacted.is_some() {
            return Ok(Vec::new());
        }
        let mut ids = self.newest_held(live(state), namespace)?;
        ids.extend(query::newest_of(state, namespace, head.agent, NEWEST)?);
        if head.phase == Phase::Held {
            let about = (head, content.proposal.destination.as_str());
            ids.extend(approved(live(state), namespace, about, 1)?.0);
        }
        self.among(ids, state, namespace, (head, content), |_| true)
    }

    fn approved(
        &self,
        state: &dyn Read,
        (namespace, id): (NamespaceId, IntentId),
        pages: usize,
    ) -> Result<Approved, GateError> {
        let head = query::head(state, namespace, id)?.filter(|head| head.phase == Phase::Held);
        let Some(head) = head else { return Ok(Approved::None) };
        let content = query::content(state, namespace, id, head.revision)?;
        if content.decision.outcome != Outcome::Hold {
            return Ok(Approved::None);
        }
        let (ids, is_whole) =
            approved(state, namespace, (&head, &content.proposal.destination), pages)?;
        let equal = self.among(ids, state, namespace, (&head, &content), has_effect)?;
        Ok(match equal.into_iter().next() {
            Some(other) => Approved::Equal(other.id, other.phase),
            None if is_whole => Approved::None,
            None => Approved::Unknown,
        })
    }

    fn newest_held(
        &self,
        state: &dyn Read,
        namespace: NamespaceId,
    ) -> Result<Vec<IntentId>, GateError> {
        let view = (namespace, query::tree_size(state)?);
        // No lock is held while state is scanned.
        let last = self.0.lock().of(view).held.clone();
        let held = last.at(state, view, HELD_MAX)?;
        let ids = held.ids();
        self.0.lock().of(view).held.keep_later(held);
        Ok(ids)
    }

    fn among(
        &self,
        mut ids: Vec<IntentId>,
        state: &dyn Read,
        namespace: NamespaceId,
        (head, content): About<'_>,
        counts: fn(&Head) -> bool,
    ) -> Result<Vec<Head>, GateError> {
        ids.retain(|id| *id != head.id);
        if ids.is_empty() {
            return Ok(Vec::new());
        }
        ids.sort_unstable_by_key(|id| Reverse(*id));
        ids.dedup();
        let tree_size = query::tree_size(state)?;
        let (own, marks) = self.recall(state, (namespace, tree_size), head.id, &ids)?;
        let (mut own, mut learned) = (own.and_then(|mark| mark.sameness), Vec::new());
        let (mut equal, mut bytes) = (Vec::new(), 0);
        for (id, mark) in ids.into_iter().zip(marks) {
            let known = mark.and_then(|mark| mark.sameness);
            if mark.is_some_and(|mark| mark.agent != head.agent)
                || known.zip(own).is_some_and(|(known, own)| !known.matches(&own))
            {
                continue;
            }
            let Some(other) = query::head(state, namespace, id)? else { continue };
            let agent = other.agent;
            learned.extend(mark.is_none().then_some((id, Mark { agent, sameness: None })));
            let overlaps = waited_until(&other, head) && waited_until(head, &other);
            if agent != head.agent || !overlaps || !counts(&other) {
                continue;
            }
            if own.is_none() {
                let payload = query::payload(state, namespace, head.id, head.revision)?;
                own = Some(review_sameness(agent, content, payload.as_deref()));
                learned.push((head.id, Mark { agent, sameness: own }));
            }
            let is_read = known.is_none() && bytes < COMPARED_BYTES_MAX;
            let (asked, payload) = if is_read {
                query::content_and_payload(state, namespace, id, other.revision)?
            } else {
                (query::content(state, namespace, id, other.revision)?, None)
            };
            bytes += payload.as_ref().map_or(0, Vec::len);
            let sameness =
                known.unwrap_or_else(|| review_sameness(agent, &asked, payload.as_deref()));
            learned.extend(is_read.then_some((id, Mark { agent, sameness: Some(sameness) })));
            let was_held = asked.decision.outcome == Outcome::Hold || other.standing.is_some();
            if was_held && asked.redacted.is_none() && own.is_some_and(|own| own.matches(&sameness))
            {
                equal.push(other);
            }
        }
        self.remember((namespace, tree_size), learned);
        equal.sort_by_key(|other| Reverse(other.number));
        Ok(equal)
    }

    /// The marks of one intent and of others, as far as they hold in this view.
    fn recall(
        &self,
        state: &dyn Read,
        (namespace, tree_size): (NamespaceId, u64),
        own: IntentId,
        others: &[IntentId],
    ) -> Result<(Option<Mark>, Vec<Option<Mark>>), GateError> {
        let mut memory = self.0.lock();
        let known = memory.of((namespace, tree_size));
        known.follow(live(state), namespace, tree_size)?;
        let mark = |id| known.intents.get(id).copied().filter(|_| tree_size >= known.valid_from);
        Ok((mark(&own), others.iter().map(mark).collect()))
    }

    fn remember(&self, (namespace, tree_size): (NamespaceId, u64), marks: Vec<(IntentId, Mark)>) {
        let Memory { namespaces, entries } = &mut *self.0.lock();
        let Some(known) = namespaces.get_mut(&namespace) else { return };
        if (known.valid_from..=known.followed).contains(&tree_size) {
            for (id, mark) in marks {
                *entries += usize::from(known.intents.insert(id, mark).is_none());
            }
        }
    }
}

impl Memory {
    /// What is known of a namespace. Once it is full, everything is forgotten.
    fn of(&mut self, (namespace, tree_size): (NamespaceId, u64)) -> &mut Known {
        if self.entries > KEPT_MAX {
            *self = Self::default();
        }
        self.namespaces.entry(namespace).or_insert_with(|| {
            self.entries += NAMESPACE_ENTRIES;
            let (held, intents) = (NewestHeld::default(), HashMap::new());
            Known { held, intents, followed: tree_size, valid_from: tree_size }
        })
    }
}

impl Known {
    /// Forgets the intents that were revised since the last search.
    fn follow(
        &mut self,
        state: &dyn Read,
        namespace: NamespaceId,
        tree_size: u64,
    ) -> Result<(), GateError> {
        let search = LeafSearch {
            namespaces: &[namespace],
            terms: &[Term::kind(LeafBody::REVISED)],
            intent: None,
            from: self.followed,
            to: tree_size,
            order: Direction::Ascending,
            limit: REVISIONS_MAX,
        };
        let found = query::search(state, search)?;
        for entry in &found.entries {
            entry.leaf.intent.and_then(|id| self.intents.remove(&id));
            self.valid_from = entry.leaf.sequence + 1;
        }
        self.followed = self.followed.max(tree_size);
        if found.next.is_some() {
            self.intents.clear();
            self.valid_from = tree_size;
        }
        Ok(())
    }
}

/// All of the agent's intents for a resource that people approved after this one was submitted,
/// also by a standing approval. It reads a leaf for each, so call it in a long read.
///
/// # Errors
/// See [`Equals::of`].
pub fn approved_since(
    state: &dyn Read,
    namespace: NamespaceId,
    head: &Head,
    resource: &str,
) -> Result<Vec<IntentId>, GateError> {
    Ok(approved(state, namespace, (head, resource), usize::MAX)?.0)
}

/// The newest pages of them, and whether those are all.
fn approved(
    state: &dyn Read,
    namespace: NamespaceId,
    (head, resource): (&Head, &str),
    pages: usize,
) -> Result<(Vec<IntentId>, bool), GateError> {
    let (mut ids, mut is_whole) = (Vec::new(), true);
    for kind in [LeafBody::Allowed.kind(), LeafBody::STANDING_APPLIED] {
        let mut search = LeafSearch {
            namespaces: &[namespace],
            terms: &[Term::kind(kind), Term::agent(head.agent), Term::resource(resource)],
            intent: None,
            from: head.first_leaf,
            to: u64::MAX,
            order: Direction::Descending,
            limit: APPROVED_PAGE,
        };
        for number in 1..=pages {
            let page = query::search(state, search)?;
            ids.extend(page.entries.iter().filter_map(|one| one.leaf.intent));
            let Some(last) = page.next else { break };
            search.to = last;
            is_whole &= number < pages;
        }
    }
    Ok((ids, is_whole))
}

/// Whether one was still undecided when the other was submitted.
fn waited_until(one: &Head, other: &Head) -> bool {
    one.decided.as_ref().is_none_or(|decided| decided.at >= other.submitted_at)
}

/// Whether it was approved, and its write has happened or may still happen.
#[must_use]
pub fn has_effect(head: &Head) -> bool {
    let ended = matches!(head.phase, Phase::Cancelled | Phase::Expired | Phase::Superseded);
    head.was_allowed && !ended && head.effect != Some(Effect::None)
}
