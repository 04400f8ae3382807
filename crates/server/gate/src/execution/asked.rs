//! The people whom an intent asks by name: approvers from data, their delegates, and the owner who
//! may confirm.
//!
//! Invariant: they are active reviewers or admins who can see the intent.

use std::collections::BTreeSet;

use cluster_log::Progress;
use ledger::forms::access::AgentRow;
use ledger::forms::intents::{Decision, Head};
use ledger::forms::people::DelegationRow;
use ledger::query::{self, Read, Viewer};
use policy::GroupNeed;
use types::{AgentId, LogTime, NamespaceId, Notice};

use crate::errors::GateError;
use crate::handle::Gate;
use crate::people::persons::{Persons, owns};

/// The accounts of those people.
#[derive(Default)]
pub(super) struct Asked {
    pub(super) accounts: Vec<AgentRow>,
    /// Whether they are those of the agent's owner. No rule names approvers then.
    pub(super) is_owner: bool,
}

impl Gate {
    /// Whom a notice addresses. One that asks for a decision leaves out those who have approved,
    /// and their delegates.
    pub(super) fn asked(
        &self,
        state: &dyn Read,
        progress: Progress,
        namespace: NamespaceId,
        head: &Head,
        decision: &Decision,
        notice: Notice,
    ) -> Result<Asked, GateError> {
        let mut asked = Asked::read(state, namespace, head, decision)?;
        if notice.asks_for_approval() {
            asked.keep_undecided(head);
        }
        if !asked.accounts.is_empty() {
            let all = query::delegations(state, namespace, None)?;
            let stand_ins = self.stand_ins(state, progress, namespace, head, &all)?;
            asked.add_delegates(state, namespace, &stand_ins)?;
            if notice.asks_for_approval() {
                asked.keep_undecided(head);
            }
        }
        Ok(asked)
    }
}

impl Asked {
    fn read(
        state: &dyn Read,
        namespace: NamespaceId,
        head: &Head,
        decision: &Decision,
    ) -> Result<Self, GateError> {
        let (rule, is_owner) = (&head.approval.rule, head.asks_owner(decision));
        let mut found = if is_owner { owners(state, namespace, head)? } else { Vec::new() };
        for id in rule.all_of.iter().flat_map(GroupNeed::people).collect::<BTreeSet<_>>() {
            found.extend(query::agent(state, namespace, *id)?);
        }
        let mut accounts = Vec::new();
        for row in found {
            // Old group claims count here, since the person can renew them by signing in.
            if row.may_decide() && Viewer::new(state, namespace, &row, LogTime(0))?.sees(head.id)? {
                accounts.push(row);
            }
        }
        Ok(Self { accounts, is_owner })
    }

    /// Adds the delegates of those who are asked.
    fn add_delegates(
        &mut self,
        state: &dyn Read,
        namespace: NamespaceId,
        stand_ins: &[&DelegationRow],
    ) -> Result<(), GateError> {
        let named: BTreeSet<_> = self.accounts.iter().map(|row| row.id).collect();
        let wanted = stand_ins.iter().filter(|row| named.contains(&row.from));
        for id in wanted.map(|row| row.to).collect::<BTreeSet<_>>().difference(&named) {
            self.accounts.extend(query::agent(state, namespace, *id)?);
        }
        Ok(())
    }

    /// Leaves out those who have approved the intent, or are excluded from doing so.
    fn keep_undecided(&mut self, head: &Head) {
        let voters = head.approval.votes.iter().flat_map(|vote| [vote.agent, vote.counts_as()]);
        let done: Vec<AgentId> = voters.chain(head.approval.excluded().map(|(id, _)| id)).collect();
        let persons = Persons::of(&self.accounts);
        self.accounts.retain(|row| !done.iter().any(|other| persons.are_same(row.id, *other)));
    }

    /// Their e-mail addresses, sorted, with `None` for each account of a person who has none.
    pub(super) fn addresses(&self) -> Vec<Option<String>> {
        let persons = Persons::of(&self.accounts);
        let is_reached_elsewhere = |row: &AgentRow| {
            let mut reached = self.accounts.iter().filter(|other| address(other).is_some());
            reached.any(|other| persons.are_same(row.id, other.id))
        };
        let own = |row: &&AgentRow| address(row).is_some() || !is_reached_elsewhere(row);
        let mut all: Vec<_> =
            self.accounts.iter().filter(own).map(|row| address(row).cloned()).collect();
        all.sort();
        all.dedup_by(|one, other| one.is_some() && one == other);
        all
    }
}

fn owners(
    state: &dyn Read,
    namespace: NamespaceId,
    head: &Head,
) -> Result<Vec<AgentRow>, GateError> {
    let agent = query::agent(state, namespace, head.agent)?;
    let Some(agent) = agent.filter(|agent| agent.owner.is_some()) else { return Ok(Vec::new()) };
    let mut all = query::agents(state, namespace, None, usize::MAX)?;
    all.retain(|person| owns(person, &agent));
    Ok(all)
}

/// People choose their own names at an identity provider, so only a name from an admin counts.
fn address(row: &AgentRow) -> Option<&String> {
    let given = row.identity.is_none().then_some(&row.name);
    row.owner.iter().chain(given).find(|text| text.contains('@'))
}
