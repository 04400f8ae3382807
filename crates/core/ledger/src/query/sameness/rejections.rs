//! Remembered rejections: a request that a person has rejected is recognised when it comes again.
//!
//! Each rejection has one row for the payload that was rejected and, if people revised it, one for
//! the payload that the agent sent. A row is only a key. Who rejected and why is read from the
//! intent. Invariant: the rows are deleted when the intent is erased, and after
//! [`REJECTION_KEPT_MS`] at the latest.

use alloc::boxed::Box;
use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use policy::Facts;
use types::limits::REJECTION_KEPT_MS;
use types::{AgentId, Digest, Feature, IntentId, LogTime, NamespaceId, Phase};

use crate::forms::intents::{Content, Head};
use crate::forms::people::PeopleEvent;
use crate::forms::sameness::{Comparison, Sameness, Write};
use crate::forms::table::{self, Table, last_u64, with_digest};
use crate::forms::{Event, Fault, elsewhere};
use crate::query::read::{Direction, Read};
use crate::query::{outward, state};

/// What a request has in common with those that are equal under [`Comparison::Rejection`].
#[derive(Debug, Clone)]
pub struct RequestDigests {
    own: Sameness,
    /// The digests under which the rejection of an equal request may be stored.
    known: Vec<Digest>,
}

impl RequestDigests {
    /// Computes the digests of a stored intent.
    #[must_use]
    pub fn new(agent: AgentId, content: &Content) -> Self {
        Self::from_write(&Write::from_content(agent, content))
    }

    pub(crate) fn from_write(write: &Write<'_>) -> Self {
        let known = write.known_digests(Comparison::Rejection);
        Self { own: write.sameness(Comparison::Rejection), known }
    }

    /// Whether the rejection of this request covers another one.
    pub(crate) fn covers(&self, other: &Self) -> bool {
        self.own.matches(&other.own) || other.known.contains(&self.own.by_value)
    }
}

/// Some rejected requests, which spare a caller [`rejected_before`] for all other requests.
#[derive(Debug, Default)]
pub struct RejectedRequests(BTreeSet<Digest>);

impl RejectedRequests {
    /// All that a namespace remembers; `None` if it has more than `limit` rejections.
    pub fn all(
        ledger: &(impl Read + ?Sized),
        namespace: NamespaceId,
        limit: usize,
    ) -> Result<Option<Self>, Fault> {
        let list = table::prefix(namespace, Table::Rejections);
        let keys = outward::keys(ledger, &list, &table::end_of(&list), limit.saturating_add(1))?;
        let digest = |key: &Vec<u8>| Some(Digest(*key.get(list.len()..)?.first_chunk()?));
        let digests: Option<_> = keys.iter().map(digest).collect();
        Ok(digests.filter(|_| keys.len() <= limit).map(Self))
    }

    /// Adds one.
    pub fn insert(&mut self, request: &RequestDigests) {
        self.0.extend([request.own.as_sent, request.own.by_value]);
    }

    /// Whether one of them is equal to this request.
    #[must_use]
    pub fn contains(&self, request: &RequestDigests) -> bool {
        request.known.iter().any(|digest| self.0.contains(digest))
    }
}

/// The newest intent with an equal request that was rejected up to this time, and is still
/// remembered.
pub fn rejected_before(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    request: &RequestDigests,
    time: LogTime,
) -> Result<Option<IntentId>, Fault> {
    let since = LogTime(time.0.saturating_sub(REJECTION_KEPT_MS));
    let mut newest = None;
    for digest in &request.known {
        let from = key(namespace, digest, since, IntentId(u64::MAX));
        let to = key(namespace, digest, time.plus_ms(1), IntentId(0));
        ledger.scan(&from, &to, Direction::Descending, &mut |key, _| {
            newest = last_u64(key).map(IntentId);
            state::go_on(false)
        })?;
        if newest.is_some() {
            break;
        }
    }
    Ok(newest)
}

/// The requests that an intent's rejection is about. There are none if it was not rejected, or
/// was erased.
pub fn rejected_requests(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    head: &Head,
) -> Result<Vec<RequestDigests>, Fault> {
    let mut requests = Vec::new();
    if head.phase != Phase::Rejected {
        return Ok(requests);
    }
    for revision in [head.revision].into_iter().chain(head.revised.map(|_| 1)) {
        let content = state::content(ledger, namespace, head.id, revision)?;
        if content.redacted.is_none() {
            requests.push(RequestDigests::new(head.agent, &content));
        }
    }
    Ok(requests)
}

/// The keys of the rows that remember an intent's rejection. There are none below
/// [`types::Feature::Review`].
pub(crate) fn keys(
    ledger: &impl Read,
    namespace: NamespaceId,
    head: &Head,
) -> Result<Vec<Vec<u8>>, Fault> {
    let Some(decided) = head.decided.as_ref().filter(|_| head.phase == Phase::Rejected) else {
        return Ok(Vec::new());
    };
    if !state::has_feature(ledger, Feature::Review)? {
        return Ok(Vec::new());
    }
    let requests = rejected_requests(ledger, namespace, head)?;
    Ok(requests.iter().map(|one| key(namespace, &one.own.by_value, decided.at, head.id)).collect())
}

/// The event that forgets a rejection whose time is over.
pub(crate) fn forget(
    ledger: &impl Read,
    namespace: NamespaceId,
    intent: IntentId,
) -> Result<Option<Event>, Fault> {
    let Some(head) = state::head(ledger, namespace, intent)? else { return Ok(None) };
    let forgotten = PeopleEvent::Forgotten(keys(ledger, namespace, &head)?);
    Ok(Some(elsewhere(namespace, Event::People(Box::new(forgotten)))))
}

/// The value of [`Content::by_value`], if the cluster stores it.
pub(crate) fn by_value(ledger: &impl Read, facts: &Facts) -> Result<Option<Digest>, Fault> {
    let Some(digest) = facts.by_value else { return Ok(None) };
    Ok(state::has_feature(ledger, Feature::Review)?.then_some(digest))
}

fn key(namespace: NamespaceId, request: &Digest, at: LogTime, intent: IntentId) -> Vec<u8> {
    let mut key = with_digest(namespace, Table::Rejections, request);
    key.extend_from_slice(&at.0.to_be_bytes());
    key.extend_from_slice(&intent.0.to_be_bytes());
    key
}
