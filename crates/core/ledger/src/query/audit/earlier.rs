//! Finds the earlier leaves that explain a leaf, such as the one that set the role it replaces.
//!
//! Invariant: for a whole page, each series of leaves is read at most once, newest first, and only
//! as far back as the page needs.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use types::{AgentId, IntentId, NamespaceId, QuotaSubject, StandingId};

use crate::forms::Fault;
use crate::forms::audit::{Leaf, LeafBody, Term};
use crate::forms::people::LeafPeople;
use crate::query::audit::leaves::{LeafSearch, search_any};
use crate::query::read::{Direction, Read, live};
use crate::query::state::head;

/// The number of earlier leaves that are read at a time.
const LEAVES_AT_A_TIME: usize = 32;

/// What a leaf sets.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Subject {
    Role(AgentId),
    Status(AgentId),
    SignIn(AgentId),
    Group(alloc::string::String),
    Quota(QuotaSubject),
    /// A set of documents or the feature level, named by the kind of its leaves.
    Setting(&'static str),
    Payload(IntentId),
    StandingApproval(StandingId),
}

impl Subject {
    pub(crate) fn set_by(leaf: &Leaf) -> Option<Self> {
        Some(match &leaf.body {
            LeafBody::AgentRegistered { agent, .. } | LeafBody::RoleChanged { agent, .. } => {
                Self::Role(*agent)
            }
            LeafBody::AgentStatusChanged { agent, .. } => Self::Status(*agent),
            LeafBody::QuotaSet(row) => Self::Quota(row.subject.clone()),
            LeafBody::PoliciesApplied { .. }
            | LeafBody::DestinationsApplied { .. }
            | LeafBody::ChannelsApplied { .. }
            | LeafBody::SinksApplied(..)
            | LeafBody::FeatureLevelRaised(_) => Self::Setting(leaf.body.kind()),
            LeafBody::Revised(_) => Self::Payload(leaf.intent?),
            LeafBody::People(people) => match people.as_ref() {
                LeafPeople::GroupSet(row) => Self::Group(row.name.clone()),
                LeafPeople::GroupRemoved(name) => Self::Group(name.clone()),
                LeafPeople::SignedIn { .. } => Self::SignIn(leaf.actor?),
                LeafPeople::StandingCreated { id, .. } | LeafPeople::StandingApproved(id, ..) => {
                    Self::StandingApproval(*id)
                }
                _ => return None,
            },
            _ => return None,
        })
    }

    fn series(&self, namespace: NamespaceId) -> Series {
        let (kinds, actor, intent): (&[&'static str], _, _) = match self {
            Self::Role(_) => (&["agent_registered", "role_changed"], None, None),
            Self::Status(_) => (&["agent_resumed", "agent_revoked", "agent_suspended"], None, None),
            Self::SignIn(person) => (&["signed_in"], Some(*person), None),
            Self::Group(_) => (&["group_removed", "group_set"], None, None),
            Self::Quota(_) => (&["quota_set"], None, None),
            Self::Setting(kind) => (core::slice::from_ref(kind), None, None),
            Self::Payload(intent) => (&[LeafBody::REVISED], None, Some(*intent)),
            Self::StandingApproval(_) => {
                (&["standing_approval_approved", "standing_approval_created"], None, None)
            }
        };
        Series { namespace, kinds: kinds.to_vec(), actor, intent }
    }
}

/// The search that finds the leaves about a subject. It may find other subjects too.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Series {
    namespace: NamespaceId,
    kinds: Vec<&'static str>,
    actor: Option<AgentId>,
    intent: Option<IntentId>,
}

/// Collects the subjects that the leaves of a page need, so that all are found in one pass.
#[derive(Default)]
pub(crate) struct EarlierSearch(BTreeMap<Series, BTreeMap<Subject, Vec<u64>>>);

/// The earlier leaves that were found for each leaf, by its sequence number.
pub(crate) type EarlierLeaves = BTreeMap<u64, Vec<Leaf>>;

impl EarlierSearch {
    /// Asks for the last leaf before `leaf` that sets this subject. For a standing approval, it
    /// asks for all its votes.
    pub(crate) fn add(&mut self, leaf: &Leaf, subject: Subject) {
        let subjects = self.0.entry(subject.series(leaf.namespace)).or_default();
        subjects.entry(subject).or_default().push(leaf.sequence);
    }

    pub(crate) fn run(self, ledger: &(impl Read + ?Sized)) -> Result<EarlierLeaves, Fault> {
        let mut found = EarlierLeaves::new();
        for (series, mut pending) in self.0 {
            let mut before = pending.values().flatten().copied().max();
            let mut kinds: Vec<Term> = series.kinds.iter().map(|kind| Term::kind(kind)).collect();
            let terms = Vec::from_iter(series.actor.map(Term::actor));
            // Leaves about no intent stay live. An archived intent has its trail, but no terms.
            let mut source = live(&ledger);
            if let Some(id) = series.intent
                && head(source, series.namespace, id)?.is_none()
            {
                source = &ledger;
                kinds.clear();
            }
            while let Some(to) = before.filter(|_| !pending.is_empty()) {
                let search = LeafSearch {
                    namespaces: &[series.namespace],
                    terms: &terms,
                    intent: series.intent,
                    from: 0,
                    to,
                    order: Direction::Descending,
                    limit: LEAVES_AT_A_TIME,
                };
                let page = search_any(source, search, &kinds)?;
                page.entries.iter().for_each(|entry| offer(&entry.leaf, &mut pending, &mut found));
                before = page.next;
            }
        }
        Ok(found)
    }
}

/// Gives a leaf to the later leaves that wait for its subject.
fn offer(earlier: &Leaf, pending: &mut BTreeMap<Subject, Vec<u64>>, found: &mut EarlierLeaves) {
    let Some(subject) = Subject::set_by(earlier) else { return };
    let Some(waiting) = pending.get_mut(&subject) else { return };
    let is_vote = is_standing_vote(earlier);
    waiting.retain(|later| {
        if *later <= earlier.sequence {
            return true;
        }
        found.entry(*later).or_default().push(earlier.clone());
        is_vote
    });
    if waiting.is_empty() {
        pending.remove(&subject);
    }
}

pub(crate) fn is_standing_vote(leaf: &Leaf) -> bool {
    matches!(&leaf.body, LeafBody::People(people)
        if matches!(people.as_ref(), LeafPeople::StandingApproved(..)))
}
