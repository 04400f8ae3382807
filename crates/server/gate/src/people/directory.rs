//! The people of a namespace: their groups, which principals are one person, and where the gate
//! cannot tell.

use std::collections::{BTreeMap, BTreeSet};

use ledger::forms::access::AgentRow;
use ledger::forms::people::{GroupRow, SuspendedBy};
use ledger::query::{self, Read};
use types::{AgentId, AgentStatus, LogTime, NamespaceId};

use crate::errors::GateError;
use crate::handle::Gate;
use crate::people::persons::Persons;

/// The principals that are not programs, in one view of the state.
pub struct Directory {
    people: BTreeMap<AgentId, AgentRow>,
    groups: Vec<GroupRow>,
    persons: Persons,
    /// People by each of their owners.
    owned: BTreeMap<String, Vec<AgentId>>,
    /// People by their ids and names.
    called: BTreeMap<String, Vec<AgentId>>,
    /// Whether any approver signs in at the identity provider.
    has_sign_on: bool,
}

/// A person's place in a group.
#[derive(Debug, Clone, Copy)]
pub struct Membership<'d> {
    /// The group's name.
    pub group: &'d str,
    /// The claim that puts them there, unless the group lists them.
    pub claim: Option<&'d str>,
    /// When that claim stops counting.
    pub expires_at: Option<LogTime>,
}

impl Directory {
    /// Reads the principals and groups of a namespace.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub fn read(state: &dyn Read, namespace: NamespaceId) -> Result<Self, GateError> {
        let mut rows = query::agents(state, namespace, None, usize::MAX)?;
        let persons = Persons::of(&rows);
        rows.retain(|row| !row.role.is_for_programs());
        let (mut owned, mut called) = (BTreeMap::<_, Vec<_>>::new(), BTreeMap::<_, Vec<_>>::new());
        for id in rows.iter().map(|row| row.id) {
            for owner in persons.owners(id) {
                owned.entry(owner.to_owned()).or_default().push(id);
            }
            for name in persons.names(id) {
                called.entry(name.to_owned()).or_default().push(id);
            }
        }
        let has_sign_on = rows.iter().any(|row| row.identity.is_some() && persons.decides(row.id));
        let people = rows.into_iter().map(|row| (row.id, row)).collect();
        let groups = query::groups(state, namespace)?;
        Ok(Self { people, groups, persons, owned, called, has_sign_on })
    }

    /// Everybody, by id.
    pub fn people(&self) -> impl Iterator<Item = &AgentRow> {
        self.people.values()
    }

    /// The groups that list a person or one of their claims.
    pub fn groups_of<'d>(&'d self, person: &'d AgentRow) -> impl Iterator<Item = Membership<'d>> {
        self.groups.iter().filter_map(move |row| {
            let group = row.name.as_str();
            if row.members.contains(&person.id) {
                return Some(Membership { group, claim: None, expires_at: None });
            }
            let identity = person.identity.as_deref()?;
            let claim = Some(row.claim_of(identity)?.as_str());
            Some(Membership { group, claim, expires_at: row.claims_expire_at(identity) })
        })
    }

    /// The other people's principals that count as the same person, except revoked ones.
    #[must_use]
    pub fn same_as(&self, one: AgentId) -> Vec<&AgentRow> {
        let owners = self.persons.owners(one).into_iter();
        let by_owner = owners.flat_map(|owner| [self.owned.get(owner), self.called.get(owner)]);
        let by_name = self.persons.names(one).map(|name| self.owned.get(name));
        let ids: BTreeSet<&AgentId> = by_owner.chain(by_name).flatten().flatten().collect();
        let rows = ids.into_iter().filter_map(|id| self.people.get(id));
        rows.filter(|row| row.id != one && row.status != AgentStatus::Revoked).collect()
    }

    /// The principals with API keys that leave with a person who signs in at the provider.
    ///
    /// Only a verified address counts, since all whom a rule admits may share any other owner. The
    /// last admin key is left out: a mistake in the provider's roles must not lock everybody out.
    pub(super) fn keys_of(&self, person: &AgentRow) -> Vec<AgentId> {
        let mut own = if has_address(person) { self.same_as(person.id) } else { Vec::new() };
        own.retain(|row| row.identity.is_none());
        let is_own = |row: &AgentRow| own.iter().any(|one| one.id == row.id);
        let is_admin_key = |row: &AgentRow| row.identity.is_none() && row.is_active_admin();
        let has_other_admin = self.people().any(|row| is_admin_key(row) && !is_own(row));
        own.iter().filter(|row| has_other_admin || !is_admin_key(row)).map(|row| row.id).collect()
    }

    /// Why an approver's approval may not mean what it seems to, if there is a reason.
    #[must_use]
    pub fn warning(&self, person: &AgentRow) -> Option<String> {
        if !self.persons.decides(person.id) || has_address(person) {
            return None;
        }
        let (name, same) = (&person.name, self.same_as(person.id));
        let has_left =
            |row: &&&AgentRow| row.identity.is_some() && row.status == AgentStatus::Suspended;
        if let Some(left) = same.iter().find(has_left) {
            let why = match left.suspended_by {
                Some(SuspendedBy::Provider) => "has lost their role at the identity provider",
                _ => "is suspended",
            };
            return Some(format!(
                "{name} can still approve, although {} {why}. Suspend {name} too if they have \
                 left.",
                left.name
            ));
        }
        let namesakes = self.called.get(&payloads::text::person_name(name)).into_iter().flatten();
        let is_other = |id: &&AgentId| !self.persons.are_same(person.id, **id);
        if namesakes.filter(is_other).any(|id| self.persons.decides(*id)) {
            return Some(format!(
                "Two approvers are named {name}, and the gate cannot tell whether they are one \
                 person, who would count twice. Register each person's API keys with their email \
                 address as the owner."
            ));
        }
        let is_linked = person.owner.is_some() || same.iter().any(|row| has_address(row));
        (self.has_sign_on && !is_linked).then(|| {
            format!(
                "{name} has no owner, so the gate cannot tell whether the same person also uses \
                 single sign-on and would count twice. Register each person's API keys with their \
                 email address as the owner."
            )
        })
    }
}

impl Gate {
    /// The warnings about approvers, or about one of them, by the state that this node has applied.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub fn approver_warnings(
        &self,
        namespace: NamespaceId,
        only: Option<AgentId>,
    ) -> Result<Vec<String>, GateError> {
        let (directory, _) = self.look(|state, _| Directory::read(state, namespace))?;
        let people = directory.people().filter(|row| only.is_none_or(|id| id == row.id));
        Ok(people.filter_map(|row| directory.warning(row)).collect())
    }
}

fn has_address(person: &AgentRow) -> bool {
    person.identity.as_ref().is_some_and(|identity| identity.has_address)
}
