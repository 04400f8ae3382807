//! What readers of the audit log get in addition to a leaf: names, the intent's resource and record
//! count, its origin, and the value that a change replaced.
//!
//! Leaves are permanent, so these are joined when reading, and no proof covers them.
//! Invariant: nothing from a payload is joined, and a name that was erased does not come back.

use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;

use types::{
    AgentId, AgentStatus, IntentId, KeyId, LogTime, NamespaceId, NodeId, QuotaSubject, Role,
    TraceContext,
};

use crate::forms::Fault;
use crate::forms::access::LeafAccess;
use crate::forms::audit::{Leaf, LeafBody, LeafRetention};
use crate::forms::intents::{CallerAddress, Head};
use crate::forms::people::LeafPeople;
use crate::query::audit::earlier::{EarlierSearch, Subject, is_standing_vote};
use crate::query::audit::trail::LeafEntry;
use crate::query::read::Read;
use crate::query::state;

/// The fields that are joined to one leaf.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct JoinedFields {
    /// The name of whoever acted. Under a standing approval, the names of those who gave it.
    pub actor: Option<String>,
    /// The leaf's intent, as it was at that leaf.
    pub intent: Option<JoinedIntent>,
    /// Where its submit came from, and which node carried it out.
    pub origin: JoinedOrigin,
    /// If the leaf changes a role, a group or configuration, a body that has the earlier value.
    pub previous: Option<LeafBody>,
    /// If a standing approval allowed the intent, everyone who had approved that by then.
    pub approvers: Vec<AgentId>,
    /// The current names of all principals that the leaf and these fields mention.
    pub names: BTreeMap<AgentId, String>,
}

/// An intent as it was at one of its leaves.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct JoinedIntent {
    /// The resource that it writes to.
    pub resource: String,
    /// The agent that submitted it.
    pub agent: AgentId,
    /// When it was submitted.
    pub submitted_at: LogTime,
    /// The revision that introduced the payload.
    pub revision: u32,
    /// The larger of the gate's and the agent's count of its records, if either is known.
    pub records: Option<u64>,
    /// The span of its submit.
    pub trace: Option<TraceContext>,
}

/// The origin of a leaf. A join and a refused duplicate are submits of their own. Every other leaf
/// about an intent has the key and the address of the submit that created it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct JoinedOrigin {
    /// The key of the submit.
    pub key: Option<KeyId>,
    /// The address of the submit, unless it is erased. It is only for admins and auditors.
    pub address: Option<CallerAddress>,
    /// If the leaf is about an attempt of the executor, the node that made it.
    pub node: Option<NodeId>,
}

/// Returns the joined fields of each entry, in the same order.
pub fn join(
    ledger: &(impl Read + ?Sized),
    entries: &[&LeafEntry],
) -> Result<Vec<JoinedFields>, Fault> {
    let mut rows =
        Rows { ledger, heads: BTreeMap::new(), intents: BTreeMap::new(), names: BTreeMap::new() };
    let mut search = EarlierSearch::default();
    for LeafEntry { leaf, .. } in entries {
        if let Some(head) = rows.head(leaf)?.filter(|head| head.revised.is_some()) {
            search.add(leaf, Subject::Payload(head.id));
        }
        history_needed(leaf).into_iter().for_each(|subject| search.add(leaf, subject));
    }
    let mut earlier = search.run(ledger)?;
    let fields = entries.iter().map(|entry| {
        let mut earlier = earlier.remove(&entry.leaf.sequence).unwrap_or_default();
        earlier.sort_by_key(|leaf| leaf.sequence);
        rows.fields(entry, &earlier)
    });
    fields.collect()
}

/// The subjects whose earlier leaves explain this one.
fn history_needed(leaf: &Leaf) -> Vec<Subject> {
    match (&leaf.body, people(&leaf.body)) {
        // The identity provider changes roles too, at a sign-in.
        (LeafBody::RoleChanged { agent, .. }, _) => {
            alloc::vec![Subject::Role(*agent), Subject::SignIn(*agent)]
        }
        (_, Some(LeafPeople::StandingApplied(id, ..))) => {
            alloc::vec![Subject::StandingApproval(*id)]
        }
        (LeafBody::AgentRegistered { .. } | LeafBody::Revised(_), _)
        | (_, Some(LeafPeople::StandingCreated { .. } | LeafPeople::StandingApproved(..))) => {
            Vec::new()
        }
        _ => Vec::from_iter(Subject::set_by(leaf)),
    }
}

/// The value that a leaf replaces, given the leaves that were found for it, oldest first.
fn previous(leaf: &Leaf, earlier: &[Leaf]) -> Option<LeafBody> {
    let last = earlier.last().map(|leaf| &leaf.body).filter(|_| leaf.intent.is_none());
    match (&leaf.body, last) {
        (LeafBody::RoleChanged { agent, .. }, _) => {
            // Only the first admin of a namespace has no leaf that names its role.
            let role = last.and_then(role_set_by).unwrap_or(Role::Admin);
            Some(LeafBody::RoleChanged { agent: *agent, role })
        }
        (LeafBody::AgentStatusChanged { agent, .. }, None) => {
            Some(LeafBody::AgentStatusChanged { agent: *agent, status: AgentStatus::Active })
        }
        (_, Some(last)) if matches!(people(last), Some(LeafPeople::GroupRemoved(_))) => None,
        _ => last.cloned(),
    }
}

fn role_set_by(body: &LeafBody) -> Option<Role> {
    match (body, people(body)) {
        (LeafBody::AgentRegistered { role, .. } | LeafBody::RoleChanged { role, .. }, _)
        | (_, Some(LeafPeople::SignedIn { role, .. })) => Some(*role),
        _ => None,
    }
}

/// The principals that the metadata of a leaf names by id.
fn mentioned(body: &LeafBody) -> Vec<AgentId> {
    match (body, people(body)) {
        (_, Some(LeafPeople::GroupSet(row))) => row.members.clone(),
        (_, Some(LeafPeople::ApproversNamed(named))) => named.approvers.people.clone(),
        (_, Some(LeafPeople::DelegationCreated { to, from, .. })) => {
            [*to].into_iter().chain(*from).collect()
        }
        (
            LeafBody::AgentRegistered { agent, .. }
            | LeafBody::AgentStatusChanged { agent, .. }
            | LeafBody::RoleChanged { agent, .. }
            | LeafBody::KeyRotated { agent, .. }
            | LeafBody::ApprovalVoided(agent)
            | LeafBody::NamespaceCreated(_, agent)
            | LeafBody::Bootstrapped { admin: agent, .. },
            _,
        )
        | (_, Some(LeafPeople::DelegationUsed(_, agent))) => alloc::vec![*agent],
        (LeafBody::QuotaSet(row), _) => match row.subject {
            QuotaSubject::Agent(agent) => alloc::vec![agent],
            QuotaSubject::Namespace | QuotaSubject::Owner(_) => Vec::new(),
        },
        (LeafBody::Retention(kept), _) => match kept.as_ref() {
            LeafRetention::HoldPlaced { scope, .. } => Vec::from_iter(scope.agent),
            _ => Vec::new(),
        },
        _ => Vec::new(),
    }
}

fn people(body: &LeafBody) -> Option<&LeafPeople> {
    match body {
        LeafBody::People(people) => Some(people),
        _ => None,
    }
}

/// Reads each head, each revision and each name of a page once.
struct Rows<'l, R: ?Sized> {
    ledger: &'l R,
    heads: BTreeMap<(NamespaceId, IntentId), Option<Head>>,
    intents: BTreeMap<(NamespaceId, IntentId, u32), (JoinedIntent, JoinedOrigin)>,
    names: BTreeMap<(NamespaceId, AgentId), Option<String>>,
}

impl<R: Read + ?Sized> Rows<'_, R> {
    fn fields(&mut self, entry: &LeafEntry, earlier: &[Leaf]) -> Result<JoinedFields, Fault> {
        let LeafEntry { leaf, detail, .. } = entry;
        // An admin can erase the name of a person whose sign-in was refused.
        if matches!(people(&leaf.body), Some(LeafPeople::Access(LeafAccess::Refused { .. }))) {
            let actor = detail.actor_name.clone();
            return Ok(JoinedFields { actor, ..JoinedFields::default() });
        }
        let (intent, first) = self.intent(leaf, earlier)?.unzip();
        let origin = self.origin(entry, first.unwrap_or_default())?;
        let previous = previous(leaf, earlier);
        let mut approvers = Vec::new();
        for voter in earlier.iter().filter(|one| is_standing_vote(one)).filter_map(|one| one.actor)
        {
            if !approvers.contains(&voter) {
                approvers.push(voter);
            }
        }
        let actors = match leaf.actor {
            Some(actor) => alloc::vec![actor],
            None if approvers.is_empty() => Vec::from_iter(self.reporter(leaf)?),
            None => approvers.clone(),
        };
        let mut names = BTreeMap::new();
        for id in &actors {
            // Admins of `default` also act on the cluster and on other namespaces.
            let name = match self.name(leaf.namespace, *id)? {
                None => self.name(NamespaceId::DEFAULT, *id)?,
                name => name,
            };
            names.extend(name.map(|name| (*id, name)));
        }
        let actor = detail.actor_name.clone().or_else(|| {
            let all: Vec<&str> =
                actors.iter().filter_map(|id| names.get(id)).map(String::as_str).collect();
            (!all.is_empty()).then(|| all.join(", "))
        });
        let others = [&leaf.body].into_iter().chain(&previous).flat_map(mentioned);
        for id in others.chain(intent.as_ref().map(|intent| intent.agent)) {
            names.extend(self.name(leaf.namespace, id)?.map(|name| (id, name)));
        }
        Ok(JoinedFields { actor, intent, origin, previous, approvers, names })
    }

    /// The intent of a leaf, and the origin of the submit that created it.
    fn intent(
        &mut self,
        leaf: &Leaf,
        earlier: &[Leaf],
    ) -> Result<Option<(JoinedIntent, JoinedOrigin)>, Fault> {
        let Some(&Head { id, agent, credential, submitted_at, .. }) = self.head(leaf)? else {
            return Ok(None);
        };
        let revised = earlier.iter().chain([leaf]).filter_map(|leaf| match &leaf.body {
            LeafBody::Revised(revised) => Some(revised.revision),
            _ => None,
        });
        let revision = revised.max().unwrap_or(1);
        let key = (leaf.namespace, id, revision);
        if !self.intents.contains_key(&key) {
            let content = state::content(self.ledger, leaf.namespace, id, revision)?;
            let records = content.record_count.max(content.proposal.record_count_claim);
            let (resource, trace) = (content.proposal.destination, content.trace);
            let joined = JoinedIntent { resource, agent, submitted_at, revision, records, trace };
            let origin =
                JoinedOrigin { key: Some(credential), address: content.address, node: None };
            self.intents.insert(key, (joined, origin));
        }
        Ok(self.intents.get(&key).cloned())
    }

    fn origin(&self, entry: &LeafEntry, first: JoinedOrigin) -> Result<JoinedOrigin, Fault> {
        let LeafEntry { leaf, detail, .. } = entry;
        let own = |key| JoinedOrigin { key, address: detail.address, node: None };
        let execution = match &leaf.body {
            LeafBody::Joined(key) => return Ok(own(Some(*key))),
            LeafBody::DuplicateRefused { .. } => return Ok(own(detail.credential)),
            // An order that somebody has requested gets its node with a later leaf.
            LeafBody::OrderIssued { execution, .. } if leaf.actor.is_none() => *execution,
            LeafBody::ExecutionClaimed { execution, .. }
            | LeafBody::Reported { execution, .. }
            | LeafBody::DoubtBegan { execution, .. }
            | LeafBody::GivenBack { execution, .. }
            | LeafBody::Drifted(execution, _) => *execution,
            LeafBody::ReportedLate(late) => late.execution,
            _ => return Ok(first),
        };
        let order = state::order(self.ledger, leaf.namespace, execution)?;
        Ok(JoinedOrigin { node: order.and_then(|order| order.executor?.node), ..first })
    }

    /// Who reported an outcome with the token of an order, which leaves no actor in the leaf.
    fn reporter(&self, leaf: &Leaf) -> Result<Option<AgentId>, Fault> {
        let (LeafBody::Reported { execution, .. } | LeafBody::DoubtBegan { execution, .. }) =
            leaf.body
        else {
            return Ok(None);
        };
        let Some(order) = state::order(self.ledger, leaf.namespace, execution)? else {
            return Ok(None);
        };
        // Without an account, the doubt began because nobody reported in time.
        let is_report = matches!(leaf.body, LeafBody::Reported { .. }) || order.account.is_some();
        Ok((is_report && order.executor.is_none()).then_some(order.issued_to))
    }

    fn head(&mut self, leaf: &Leaf) -> Result<Option<&Head>, Fault> {
        let Some(id) = leaf.intent else { return Ok(None) };
        let key = (leaf.namespace, id);
        if !self.heads.contains_key(&key) {
            self.heads.insert(key, state::head(self.ledger, leaf.namespace, id)?);
        }
        Ok(self.heads.get(&key).and_then(Option::as_ref))
    }

    fn name(&mut self, namespace: NamespaceId, id: AgentId) -> Result<Option<String>, Fault> {
        if let Some(name) = self.names.get(&(namespace, id)) {
            return Ok(name.clone());
        }
        let name = state::agent(self.ledger, namespace, id)?.map(|row| row.name);
        self.names.insert((namespace, id), name.clone());
        Ok(name)
    }
}
