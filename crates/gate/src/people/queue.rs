//! The queue of held intents, each with its kind and what it would do.
//!
//! What follows from a payload is worked out once on each node, and kept while the intent stays as
//! it is: the audit leaves since the last request say which intents to look at again.
//! Invariant: nothing is decided by it; a decision names its intents and their digests.

use std::collections::HashMap;
use std::sync::Arc;

use ledger::query::LeafSearch;
use ledger::{
    Content, Direction, Fault, Head, KindOf, PreviewRow, Read, RequestDigests, Term, query,
};
use parking_lot::Mutex;
use policy::describe::{Audience, Description};
use policy::json::parse;
use policy::{Outline, Payload};
use types::codec::encode;
use types::limits::QUEUE_INTENTS_MAX;
use types::{Digest, IntentId, NamespaceId, Phase, Proposal, Reason};

use crate::errors::GateError;
use crate::intents::describe::describe;
use crate::intents::sameness::Sameness;

/// Bytes of payloads that one request reads; the next request continues.
const READ_BYTES_MAX: usize = 32 * 1024 * 1024;
/// Bytes of the largest payload that is parsed for the queue.
const OUTLINE_BYTES_MAX: usize = 1024 * 1024;
/// Intents that are kept of all namespaces.
const KEPT_MAX: usize = 2 * QUEUE_INTENTS_MAX;
/// New leaves per known intent up to which reading them costs less than looking at every intent.
const LEAVES_PER_INTENT_MAX: u64 = 3;
/// New rejections up to which they are compared with the known intents, instead of looking up each.
const REJECTIONS_MAX: usize = 100;
/// Reasons that are kept of an intent, and characters of each.
const REASONS_MAX: usize = 8;
const MESSAGE_CHARS_MAX: usize = 200;

/// The held intents of a namespace.
#[derive(Debug, Default)]
pub struct Queue {
    /// The oldest [`QUEUE_INTENTS_MAX`] whose payloads were read, the soonest to expire first.
    pub intents: Vec<Held>,
    /// How many are held.
    pub held: u64,
    /// How many of the oldest were not read yet.
    pub unsorted: usize,
    /// The size of the audit tree: no held intent changes without a leaf.
    tree_size: u64,
    /// Identifies the titles and key fields of the policy that the summaries were made with.
    presentations: Option<Digest>,
}

/// One held intent.
#[derive(Debug, Clone)]
pub struct Held {
    /// Its head.
    pub head: Arc<Head>,
    /// What follows from its payload.
    pub summary: Arc<Summary>,
    /// The oldest held intent that is equal to it, if that is another.
    pub repeats: Option<IntentId>,
    /// The newest rejected intent with an equal request.
    pub rejected_before: Option<IntentId>,
}

/// What people need to know of an intent before they open it.
#[derive(Debug)]
pub struct Summary {
    /// Equal for intents that may be decided together.
    pub kind: Digest,
    /// Its resource.
    pub resource: String,
    /// Its action.
    pub action: String,
    /// Its trigger.
    pub trigger: Option<String>,
    /// On whose behalf it was submitted.
    pub on_behalf_of: Option<String>,
    /// The first reasons that hold it, without their hits.
    pub reasons: Vec<Reason>,
    /// Its title and key fields.
    pub description: Description,
    /// Its fields and their values in short.
    pub outline: Outline,
    /// What it would do.
    pub impact: Impact,
    /// Whether policy has blocked it since it was held, so that it can only be rejected.
    pub is_blocked: bool,
    sameness: Digest,
    request: RequestDigests,
    /// The reading of its target that it was worked out with; it may change while the head stays.
    preview: Option<PreviewRow>,
}

/// What an intent would do, in numbers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Impact {
    /// Its records, if anybody knows.
    pub records: Option<u64>,
    /// Fields that would change, if its target was read.
    pub changed_fields: Option<u64>,
    /// Fields that would lose their value: as read at the target, else as a rule has found.
    pub cleared_fields: u64,
    /// Records that the target does not have.
    pub missing_records: u64,
    /// Placeholders that are unfilled.
    pub template_errors: u64,
    /// `claimed`, `pending`, `observed` or `failed`.
    pub preview: &'static str,
}

impl Impact {
    /// That of a stored intent.
    #[must_use]
    pub fn of(content: &Content, preview: Option<&PreviewRow>) -> Self {
        let counts = preview.and_then(|row| row.rows).map(|rows| rows.counts);
        let stated = content.proposal.record_count_claim.max(content.record_count);
        let found_by = |rule: &str| {
            let reasons = content.decision.reasons.iter().filter(|reason| reason.rule == rule);
            reasons.map(|reason| reason.hits_total).max().unwrap_or(0)
        };
        Self {
            // Only its preview says how many rows a statement affects.
            records: stated.max(counts.map(|counts| counts.records)),
            changed_fields: counts.map(|counts| counts.changed_fields),
            cleared_fields: counts.map_or_else(
                || found_by("require_approval_if_clears"),
                |counts| counts.cleared_fields,
            ),
            missing_records: counts.map_or(0, |counts| counts.unknown),
            template_errors: found_by("require_approval_if_template_error"),
            preview: match preview {
                None => "claimed",
                Some(PreviewRow { wanted: Some(_), .. }) => "pending",
                Some(PreviewRow { rows: Some(_), .. }) => "observed",
                Some(_) => "failed",
            },
        }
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
        let known = self.intents.iter().filter(|_| self.presentations == presentations);
        let known: HashMap<IntentId, &Held> = known.map(|held| (held.head.id, held)).collect();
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
        let rejected = rejected_between(state, namespace, (self.tree_size, tree_size))?;
        let (mut first_equal, mut bytes) = (HashMap::with_capacity(known.len()), 0);
        for id in query::held(state, namespace, (None, Direction::Ascending), QUEUE_INTENTS_MAX)? {
            let found = match known.get(&id).copied() {
                Some(known) if changed.as_ref().is_some_and(|all| !all.contains(&id)) => {
                    Some(known.clone())
                }
                known => look_at(state, (namespace, id), known, &mut bytes)?,
            };
            let Some(Held { head, summary, .. }) = found else {
                next.unsorted += 1;
                continue;
            };
            // A known rejection may have been erased or forgotten since.
            let had_none = known.get(&id).is_some_and(|known| {
                known.rejected_before.is_none() && Arc::ptr_eq(&known.summary, &summary)
            });
            let is_equal = |request: &RequestDigests| request.matches(&summary.request);
            let rejected_before = match &rejected {
                Some(rejected) if had_none && !rejected.iter().any(is_equal) => None,
                _ => query::rejected_before(state, namespace, &summary.request, now)?,
            };
            let first = *first_equal.entry(summary.sameness).or_insert(head.id);
            next.intents.push(Held {
                repeats: (first != head.id).then_some(first),
                head,
                summary,
                rejected_before,
            });
        }
        next.intents.sort_by_key(|held| (held.head.expires_at, held.head.id));
        Ok(next)
    }
}

/// A digest that changes with the titles and key fields that the policy in force declares.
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
) -> Result<Option<Vec<RequestDigests>>, GateError> {
    let (namespaces, terms) = (&[namespace], &[Term::kind("rejected")]);
    let (order, limit) = (Direction::Ascending, REJECTIONS_MAX);
    let search = LeafSearch { namespaces, terms, intent: None, from, to, order, limit };
    let page = query::search(state, search)?;
    if page.next.is_some() {
        return Ok(None);
    }
    let mut requests = Vec::new();
    for id in page.entries.iter().filter_map(|entry| entry.leaf.intent) {
        let Some(head) = query::head(state, namespace, id)? else { continue };
        requests.extend(query::rejected_requests(state, namespace, &head)?);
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
    Ok(Some(Held { head: Arc::new(head), summary, repeats: None, rejected_before: None }))
}

impl Summary {
    fn read(
        state: &dyn Read,
        namespace: NamespaceId,
        (head, preview): (&Head, Option<PreviewRow>),
        bytes: &mut usize,
    ) -> Result<Self, GateError> {
        let (content, stored) =
            query::content_and_payload(state, namespace, head.id, head.revision)?;
        *bytes += stored.as_ref().map_or(0, Vec::len);
        let outline = outline(&content.proposal, stored.as_deref().unwrap_or_default());
        let set = query::policy_set(state, namespace)?;
        let description = describe((&content, stored.as_deref()), &set, Audience::List);
        let counts = preview.as_ref().and_then(|row| row.rows).map(|rows| rows.counts);
        let kind = KindOf::stored(head.agent, &content, counts);
        let short = |reason: &Reason| Reason {
            message: reason.message.chars().take(MESSAGE_CHARS_MAX).collect(),
            hits: Vec::new(),
            ..reason.clone()
        };
        let mut impact = Impact::of(&content, preview.as_ref());
        impact.template_errors = impact.template_errors.max(outline.placeholders as u64);
        let Proposal { destination, action, trigger, on_behalf_of, .. } = content.proposal.clone();
        Ok(Self {
            kind: kind.digest(outline.shape),
            resource: destination,
            action,
            trigger,
            on_behalf_of,
            reasons: kind.holding().take(REASONS_MAX).map(short).collect(),
            description,
            outline,
            impact,
            is_blocked: content.decision.outcome == types::Outcome::Block,
            sameness: Sameness::of(head.agent, &content.proposal, stored.as_deref()).by_value,
            request: RequestDigests::new(head.agent, &content),
            preview,
        })
    }
}

/// Parsing takes many times a payload's size, so a large one is a kind of its own and stays unread.
fn outline(proposal: &Proposal, payload: &[u8]) -> Outline {
    let metadata = proposal.metadata.as_deref();
    if payload.len() > OUTLINE_BYTES_MAX {
        let content = Digest::of(&encode(&(proposal.payload_digest, metadata)));
        return Outline::unread(content, payload.len());
    }
    let metadata = metadata.and_then(|text| parse(text.as_bytes()).ok());
    Outline::of(&Payload::of_stored(proposal.payload_kind, payload), metadata.as_ref())
}
