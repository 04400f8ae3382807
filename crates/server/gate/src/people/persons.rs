//! Identifies principals that belong to the same person, by the names of principals and owners.
//!
//! Names are compared here and not in the ledger, whose replicas may run builds with other Unicode
//! tables. Invariant: a coincidence of names can cost an approval, but never add one.

use std::collections::{BTreeMap, BTreeSet};

use ledger::forms::access::AgentRow;
use ledger::forms::intents::Head;
use types::AgentId;

/// Who requested an intent, and on whose behalf.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Asker {
    agent: AgentId,
    for_whom: Option<String>,
}

impl Asker {
    pub(crate) fn of(head: &Head, on_behalf_of: Option<&str>) -> Self {
        Self::new(head.agent, on_behalf_of)
    }

    pub(crate) fn new(agent: AgentId, on_behalf_of: Option<&str>) -> Self {
        Self { agent, for_whom: on_behalf_of.map(payloads::text::person_name) }
    }

    pub(crate) fn is(&self, persons: &Persons, one: AgentId) -> bool {
        persons.are_same(one, self.agent)
            || self.for_whom.as_ref().is_some_and(|name| persons.goes_by(one, name))
    }
}

/// The names by which a principal can be given authority: its id, its owner, and the name that an
/// admin gave it. People choose their own names at an identity provider, so those do not count.
pub(crate) fn official_names(row: &AgentRow) -> impl Iterator<Item = String> {
    let given = row.identity.is_none().then_some(&row.name);
    let names = row.owner.iter().chain(given).map(|name| payloads::text::person_name(name));
    names.chain([row.id.to_string()])
}

/// Whether a person is the one whom an agent names as its owner.
pub(crate) fn owns(person: &AgentRow, agent: &AgentRow) -> bool {
    let owner = agent.owner.as_deref().map(payloads::text::person_name);
    let owner = owner.filter(|owner| !owner.is_empty() && person.id != agent.id);
    owner.is_some_and(|owner| official_names(person).any(|name| name == owner))
}

/// The principals of a namespace by name.
pub(crate) struct Persons {
    all: BTreeMap<AgentId, Person>,
    /// Principals by id and by name, and people with several addresses by each of those.
    called: BTreeMap<String, Vec<AgentId>>,
}

struct Person {
    /// It is an active reviewer or admin.
    decides: bool,
    /// Its id, its name, and the names that it had before.
    names: Vec<String>,
    /// Its owner, and the addresses that it had before.
    owners: Vec<String>,
}

impl Persons {
    pub(crate) fn of(rows: &[AgentRow]) -> Self {
        let (mut all, mut called) = (BTreeMap::new(), BTreeMap::<String, Vec<AgentId>>::new());
        for row in rows {
            let former = row.identity.as_ref().and_then(|identity| identity.former.as_ref());
            let names =
                [&row.name].into_iter().chain(former.into_iter().flat_map(|all| &all.names));
            let owners = row.owner.iter().chain(former.into_iter().flat_map(|all| &all.addresses));
            let person = Person {
                decides: row.may_decide(),
                names: names
                    .map(|name| payloads::text::person_name(name))
                    .chain([row.id.to_string()])
                    .collect(),
                owners: owners.map(|owner| payloads::text::person_name(owner)).collect(),
            };
            // One address of a person leads to their others.
            let addresses = person.owners.iter().filter(|_| person.owners.len() > 1);
            for name in person.names.iter().chain(addresses) {
                called.entry(name.clone()).or_default().push(row.id);
            }
            all.insert(row.id, person);
        }
        Self { all, called }
    }

    /// The owners of a principal, and theirs.
    pub(super) fn owners(&self, one: AgentId) -> BTreeSet<&str> {
        let mut owners = BTreeSet::new();
        let mut open = vec![one];
        while let Some(id) = open.pop() {
            for owner in self.all.get(&id).into_iter().flat_map(|person| &person.owners) {
                if owners.insert(owner.as_str()) {
                    open.extend(self.called.get(owner).into_iter().flatten());
                }
            }
        }
        owners
    }

    /// The id and the names of a principal.
    pub(super) fn names(&self, one: AgentId) -> impl Iterator<Item = &str> {
        self.all.get(&one).into_iter().flat_map(|person| &person.names).map(String::as_str)
    }

    pub(crate) fn are_same(&self, one: AgentId, other: AgentId) -> bool {
        one == other || self.share(one, &self.owners(one), other)
    }

    fn share(&self, one: AgentId, owners: &BTreeSet<&str>, other: AgentId) -> bool {
        let others = self.owners(other);
        owners.iter().any(|owner| others.contains(owner) || self.is_called(other, owner))
            || others.iter().any(|owner| self.is_called(one, owner))
    }

    fn is_called(&self, one: AgentId, name: &str) -> bool {
        self.all.get(&one).is_some_and(|person| person.names.iter().any(|own| own == name))
    }

    /// Whether a principal has this name, or an owner with it.
    fn goes_by(&self, one: AgentId, name: &str) -> bool {
        self.is_called(one, name) || self.owners(one).contains(name)
    }

    /// The other principals of the same person.
    pub(crate) fn same_as(&self, one: AgentId) -> impl Iterator<Item = AgentId> {
        let owners = self.owners(one);
        self.all.keys().copied().filter(move |id| *id != one && self.share(one, &owners, *id))
    }

    /// Whether a principal is an active reviewer or admin.
    pub(crate) fn decides(&self, one: AgentId) -> bool {
        self.all.get(&one).is_some_and(|person| person.decides)
    }

    /// All of those.
    pub(crate) fn deciders(&self) -> impl Iterator<Item = AgentId> {
        self.all.keys().copied().filter(|id| self.decides(*id))
    }
}
