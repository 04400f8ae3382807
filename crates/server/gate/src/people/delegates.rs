//! The delegates who can stand in on an intent, and the limits of an arranged delegation.
//!
//! Invariant: the ledger makes the same checks by ids and owners. Here names are compared too.

use cluster_log::Progress;
use ledger::forms::intents::Head;
use ledger::forms::people::DelegationRow;
use ledger::query::{self, Read, Roster};
use policy::GroupNeed;
use types::{AgentId, LogTime, NamespaceId};

use crate::errors::GateError;
use crate::handle::Gate;
use crate::people::electorate::Electorate;
use crate::people::persons::{Asker, Persons};

impl Gate {
    /// Of these delegations, those whose delegates may stand in for somebody whom an intent names.
    pub(crate) fn stand_ins<'d>(
        &self,
        state: &dyn Read,
        progress: Progress,
        namespace: NamespaceId,
        head: &Head,
        delegations: &'d [DelegationRow],
    ) -> Result<Vec<&'d DelegationRow>, GateError> {
        let named = || head.approval.rule.all_of.iter().flat_map(GroupNeed::people);
        if !named().any(|id| delegations.iter().any(|row| row.from == *id)) {
            return Ok(Vec::new());
        }
        let content = query::content(state, namespace, head.id, head.revision)?;
        let persons = &self.account_index(state, progress, namespace)?.persons;
        let mut electorate = Electorate::new(state, namespace, persons, head, &content)?;
        let mut roster = Roster::new(state, namespace);
        let mut found = Vec::new();
        for row in delegations {
            if named().any(|id| *id == row.from)
                && roster.delegator(row, &content.proposal.destination, progress.time)?.is_some()
                && !has_involved_arranger(persons, row, head, &electorate.asker, [])
                && electorate.is_eligible(row.from)?
                && electorate.can_vote(row.to)?
            {
                found.push(row);
            }
        }
        Ok(found)
    }
}

/// Whether an admin has arranged a delegation who requested or revised the intent, is the delegate,
/// or is among the `makers` of the API key in use.
pub(super) fn has_involved_arranger(
    persons: &Persons,
    row: &DelegationRow,
    head: &Head,
    asker: &Asker,
    makers: impl IntoIterator<Item = AgentId>,
) -> bool {
    let mut others = head.approval.revisers().iter().copied().chain([row.to]).chain(makers);
    row.arranged_by.is_some_and(|admin| {
        asker.is(persons, admin) || others.any(|other| persons.are_same(admin, other))
    })
}

/// Whether an admin is the delegate, or has made one of the delegate's API keys.
pub(super) fn controls_delegate(
    state: &dyn Read,
    namespace: NamespaceId,
    admin: AgentId,
    delegate: AgentId,
    now: LogTime,
) -> Result<bool, GateError> {
    let mut holders = vec![delegate];
    for id in query::agent(state, namespace, delegate)?.into_iter().flat_map(|row| row.keys) {
        holders.extend(query::live_key(state, id, now)?.into_iter().flat_map(|key| key.makers()));
    }
    let persons = Persons::of(&query::agents(state, namespace, None, usize::MAX)?);
    Ok(holders.into_iter().any(|holder| persons.are_same(admin, holder)))
}
