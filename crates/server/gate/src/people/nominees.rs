//! Finds the people and groups that data names as approvers.
//!
//! Invariant: a name counts only if it means one person or one group. A requester, and anybody who
//! cannot approve or see the intent, is left out. If too few remain, the fallback group approves.

use std::collections::{BTreeMap, BTreeSet};

use ledger::forms::access::AgentRow;
use ledger::query::{self, Read, Roster, Viewer};
use payloads::text::{excerpt, person_name};
use policy::approvers::{ApproversFrom, NAMES_MAX, NamedApprovers, Nominees};
use policy::{Applies, ApprovalRule, Facts, Finding, GroupNeed, PolicySet, RuleKind};
use types::group::is_group_name;
use types::{AgentId, LogTime, NamespaceId, Proposal};

use crate::errors::GateError;
use crate::handle::Gate;
use crate::intents::stored::History;
use crate::people::count::best_case;
use crate::people::persons::{Asker, Persons, official_names};

/// The names that a label lists.
const LABEL_NAMES_MAX: usize = 3;

/// The people who may decide in a namespace. They are read once, when an intent first names any.
pub struct Candidates {
    namespace: NamespaceId,
    deciders: Option<Deciders>,
}

/// An intent whose data may name approvers.
#[derive(Clone, Copy)]
pub struct Nominator<'a> {
    /// Who submitted it.
    pub agent: AgentId,
    /// What it asks for.
    pub proposal: &'a Proposal,
    /// What its past means for who can approve it.
    pub history: &'a History,
}

/// The accounts that may approve.
struct Deciders {
    persons: Persons,
    accounts: BTreeMap<AgentId, AgentRow>,
    by_name: BTreeMap<String, BTreeSet<AgentId>>,
}

impl Gate {
    /// Completes the facts of an agent's intent with the approvers that their names stand for.
    pub(crate) fn find_approvers(
        &self,
        namespace: NamespaceId,
        intent: Nominator<'_>,
        facts: &mut Facts,
    ) -> Result<(), GateError> {
        if facts.nominations().next().is_none() {
            return Ok(());
        }
        self.look(|state, _| {
            let set = state.compiled(namespace, facts.policy_version)?;
            Candidates::new(namespace).complete(state, &set, intent, facts)
        })?;
        Ok(())
    }
}

impl Candidates {
    /// Nothing is read yet.
    #[must_use]
    pub fn new(namespace: NamespaceId) -> Self {
        Self { namespace, deciders: None }
    }

    /// Fills in whom the nominations in the facts of an intent stand for.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub fn complete(
        &mut self,
        state: &dyn Read,
        set: &PolicySet,
        intent: Nominator<'_>,
        facts: &mut Facts,
    ) -> Result<(), GateError> {
        if facts.nominations().next().is_none() {
            return Ok(());
        }
        let deciders = match &mut self.deciders {
            Some(deciders) => deciders,
            unread => unread.insert(Deciders::read(state, self.namespace)?),
        };
        let eligible = deciders.eligible(state, self.namespace, set, intent, facts)?;
        let mut roster = Roster::new(state, self.namespace);
        for scope in &mut facts.findings {
            let rules = set.list(scope.scope).and_then(|list| list.in_force(scope.environment));
            for (rule, finding) in rules.unwrap_or_default().iter().zip(&mut scope.findings) {
                let (RuleKind::RequireApprovals(rule), Finding::Nominations(all)) =
                    (&rule.kind, finding)
                else {
                    continue;
                };
                for nomination in all {
                    let Some(from) = rule.from.get(nomination.entry as usize) else { continue };
                    nomination.found =
                        deciders.nominees(&mut roster, from, &nomination.names, &eligible)?;
                }
            }
        }
        Ok(())
    }
}

impl Deciders {
    fn read(state: &dyn Read, namespace: NamespaceId) -> Result<Self, GateError> {
        let all = query::agents(state, namespace, None, usize::MAX)?;
        let persons = Persons::of(&all);
        let (mut accounts, mut by_name) = (BTreeMap::new(), BTreeMap::<_, BTreeSet<_>>::new());
        for row in all.into_iter().filter(AgentRow::may_decide) {
            for name in official_names(&row) {
                by_name.entry(name).or_default().insert(row.id);
            }
            accounts.insert(row.id, row);
        }
        Ok(Self { persons, accounts, by_name })
    }

    /// Those who can see an intent, and whose approval would count.
    fn eligible(
        &self,
        state: &dyn Read,
        namespace: NamespaceId,
        set: &PolicySet,
        Nominator { agent, proposal, history }: Nominator<'_>,
        facts: &Facts,
    ) -> Result<BTreeSet<AgentId>, GateError> {
        let asker = Asker::new(agent, proposal.on_behalf_of.as_deref());
        let applying = facts.findings.iter().filter(|scope| scope.applies != Some(Applies::No));
        let excludes_revisers = applying
            .clone()
            .filter_map(|scope| set.list(scope.scope)?.in_force(scope.environment))
            .flatten()
            .any(|rule| rule.kind == RuleKind::ReviserMayApprove(false));
        let revisers = history.revisers.iter().filter(|_| excludes_revisers);
        let excluded: Vec<_> = revisers.copied().chain(history.excluded).collect();
        let mut restrictions = history.restrictions.clone();
        restrictions.extend(applying.filter_map(|scope| set.gate(scope.scope)?.restriction()));
        let (resource, trigger) = (&proposal.destination, proposal.trigger.as_deref());
        let mut eligible = BTreeSet::new();
        for (id, person) in &self.accounts {
            // Old group claims count here, since the person can renew them by signing in.
            let viewer = Viewer::new(state, namespace, person, LogTime(0))?;
            if !asker.is(&self.persons, *id)
                && !excluded.iter().any(|other| self.persons.are_same(*id, *other))
                && viewer.sight_of_write(&restrictions, resource, trigger)?.has_content()
            {
                eligible.insert(*id);
            }
        }
        Ok(eligible)
    }

    /// Whom some names stand for, if those can give the approvals that an entry requires.
    fn nominees(
        &self,
        roster: &mut Roster<'_, dyn Read + '_>,
        from: &ApproversFrom,
        names: &[String],
        eligible: &BTreeSet<AgentId>,
    ) -> Result<Option<Nominees>, GateError> {
        let (mut people, mut groups, mut labels) = (BTreeSet::new(), Vec::new(), BTreeSet::new());
        for name in names {
            let is_group = is_group_name(name) && roster.group(name)?.is_some();
            let called = self.by_name.get(&person_name(name)).cloned().unwrap_or_default();
            let is_one_person = |first: &AgentId| {
                !is_group && called.iter().all(|other| self.persons.are_same(*first, *other))
            };
            if is_group && called.is_empty() {
                groups.push(name.clone());
                labels.insert(name.clone());
            } else if called.len() <= NAMES_MAX && called.first().is_some_and(is_one_person) {
                let accounts: Vec<_> = called.intersection(eligible).copied().collect();
                labels.extend(accounts.first().map(|id| excerpt(&self.accounts[id].name)));
                people.extend(accounts);
            }
        }
        let people = Vec::from_iter(people);
        let approvers = NamedApprovers { people, groups, is_fallback: false };
        let nominees = Nominees { label: label(&labels), approvers };
        let mut rule = ApprovalRule::default();
        rule.add(1, &[GroupNeed { escalation: None, ..from.need(Some(&nominees)) }]);
        let seats = best_case(roster, &self.persons, &rule, |id| eligible.contains(&id))?;
        Ok(seats.are_full().then_some(nominees))
    }
}

fn label(names: &BTreeSet<String>) -> String {
    let listed: Vec<_> = names.iter().take(LABEL_NAMES_MAX).map(String::as_str).collect();
    match names.len() - listed.len() {
        0 => listed.join(" or "),
        others => format!("{} or {others} more", listed.join(", ")),
    }
}
