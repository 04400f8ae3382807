//! Finds the people and groups that data names as approvers.
//!
//! Invariant: a name counts only if it means one person or one group. A requester, and anybody who
//! cannot approve or see the intent, is left out. If too few remain, the fallback group approves.

use std::collections::BTreeSet;
use std::sync::Arc;

use ledger::forms::undo::UndoTarget;
use ledger::query::{self, Read, Roster, Viewer};
use payloads::text::excerpt;
use policy::approvers::{ApproversFrom, NAMES_MAX, NamedApprovers, Nomination, Nominees};
use policy::rules::RequireApprovals;
use policy::visibility::Restriction;
use policy::{Applies, ApprovalRule, Facts, Finding, PolicySet, Rule, RuleKind, ScopeFacts};
use types::group::is_group_name;
use types::{AgentId, LogTime, NamespaceId, Proposal};

use crate::errors::GateError;
use crate::handle::Gate;
use crate::intents::stored::History;
use crate::people::accounts::AccountIndex;
use crate::people::count::{AFTER_ESCALATIONS, best_case};
use crate::people::persons::Asker;

/// The names that a label lists.
const LABEL_NAMES_MAX: usize = 3;

/// The people who may decide in a namespace. Their names are read when an intent first needs them.
pub struct Candidates {
    namespace: NamespaceId,
    index: Option<Arc<AccountIndex>>,
    /// An undo has one rule for all its intents, which [`Self::complete_undo`] checks.
    is_for_undo: bool,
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

/// Says whose approval would count for one intent.
struct Eligibility<'a> {
    state: &'a dyn Read,
    namespace: NamespaceId,
    index: &'a AccountIndex,
    /// The resources that an approver has to see, each with its trigger.
    writes: Vec<(&'a str, Option<&'a str>)>,
    asker: Option<Asker>,
    excluded: Vec<AgentId>,
    restrictions: Vec<Restriction>,
}

/// A `require_approvals` that applies to an intent, with the values of its `from` entries.
pub(crate) struct Requirement<'a> {
    pub(crate) rule: &'a RequireApprovals,
    pub(crate) nominations: &'a mut [Nomination],
}

/// The position of a nomination among the requirements of an intent.
#[derive(Clone, Copy)]
struct Place {
    rule: usize,
    value: usize,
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
        self.look(|state, progress| {
            let set = state.compiled(namespace, facts.policy_version)?;
            let index = Some(self.account_index(state, progress, namespace)?);
            Candidates { index, ..Candidates::new(namespace) }.complete(state, &set, intent, facts)
        })?;
        Ok(())
    }
}

impl Candidates {
    /// Nothing is read yet.
    #[must_use]
    pub fn new(namespace: NamespaceId) -> Self {
        Self { namespace, index: None, is_for_undo: false }
    }

    pub(crate) fn for_undo(namespace: NamespaceId) -> Self {
        Self { is_for_undo: true, ..Self::new(namespace) }
    }

    /// Fills in whom the nominations in the facts of an intent stand for.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub fn complete(
        &mut self,
        state: &dyn Read,
        set: &PolicySet,
        Nominator { agent, proposal, history }: Nominator<'_>,
        facts: &mut Facts,
    ) -> Result<(), GateError> {
        if facts.nominations().next().is_none() {
            return Ok(());
        }
        let namespace = self.namespace;
        let index = match &mut self.index {
            Some(index) => index,
            unread => unread.insert(Arc::new(AccountIndex::read(state, namespace)?)),
        };
        let applying = facts.findings.iter().filter(|scope| applies(scope));
        let mut rules = applying.clone().flat_map(|scope| rules_of(set, scope));
        let excludes_revisers = rules.any(|rule| rule.kind == RuleKind::ReviserMayApprove(false));
        let revisers = history.revisers.iter().filter(|_| excludes_revisers);
        let mut restrictions = history.restrictions.clone();
        restrictions.extend(applying.filter_map(|scope| set.gate(scope.scope)?.restriction()));
        let eligibility = Eligibility {
            state,
            namespace,
            index,
            writes: vec![(&proposal.destination, proposal.trigger.as_deref())],
            asker: Some(Asker::new(agent, proposal.on_behalf_of.as_deref())),
            excluded: revisers.copied().chain(history.excluded).collect(),
            restrictions,
        };
        let (mut roster, mut required) = (Roster::new(state, namespace), requirements(set, facts));
        for Requirement { rule, nominations } in &mut required {
            for nomination in nominations.iter_mut() {
                let Some(from) = rule.from.get(nomination.entry as usize) else { continue };
                nomination.found = eligibility.nominees(&mut roster, from, &nomination.names)?;
            }
        }
        if self.is_for_undo {
            return Ok(());
        }
        eligibility.resolve_overlaps(&mut roster, &ApprovalRule::default(), &mut required)
    }

    /// Lets the fallback group step in if the people whom the intents of an undo name cannot meet
    /// its whole rule. `others` is that rule without them.
    pub(crate) fn complete_undo(
        &self,
        state: &dyn Read,
        starter: AgentId,
        targets: &[UndoTarget],
        others: &ApprovalRule,
        required: &mut [Requirement<'_>],
    ) -> Result<(), GateError> {
        // There is an index once an intent has named somebody.
        let (Some(index), namespace) = (&self.index, self.namespace) else { return Ok(()) };
        let eligibility = Eligibility {
            state,
            namespace,
            index,
            writes: targets.iter().map(|target| (target.resource.as_str(), None)).collect(),
            asker: None,
            excluded: Vec::from_iter(others.excludes_revisers.then_some(starter)),
            restrictions: others.restrictions.clone(),
        };
        eligibility.resolve_overlaps(&mut Roster::new(state, namespace), others, required)
    }
}

impl Eligibility<'_> {
    /// Whether a person can see the intent, and their approval would count.
    fn admits(&self, id: AgentId) -> Result<bool, GateError> {
        let persons = &self.index.persons;
        if self.asker.as_ref().is_some_and(|asker| asker.is(persons, id))
            || self.excluded.iter().any(|one| persons.are_same(id, *one))
        {
            return Ok(false);
        }
        let Some(person) = query::agent(self.state, self.namespace, id)? else { return Ok(false) };
        // Old group claims count here, since the person can renew them by signing in.
        let viewer = Viewer::new(self.state, self.namespace, &person, LogTime(0))?;
        for (resource, trigger) in &self.writes {
            if !viewer.sight_of_write(&self.restrictions, resource, *trigger)?.has_content() {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Whom some names stand for, if those can give the approvals that an entry requires.
    fn nominees(
        &self,
        roster: &mut Roster<'_, dyn Read + '_>,
        from: &ApproversFrom,
        names: &[String],
    ) -> Result<Option<Nominees>, GateError> {
        let (mut people, mut groups, mut labels) = (BTreeSet::new(), Vec::new(), BTreeSet::new());
        for name in names {
            let is_group = is_group_name(name) && roster.group(name)?.is_some();
            let called = self.index.called(name);
            let is_one_person = |first: &AgentId| {
                !is_group && called.iter().all(|other| self.index.persons.are_same(*first, *other))
            };
            if is_group && called.is_empty() {
                groups.push(name.clone());
                labels.insert(name.clone());
            } else if called.len() <= NAMES_MAX && called.first().is_some_and(is_one_person) {
                let mut accounts = Vec::new();
                for id in called {
                    accounts.extend(self.admits(id)?.then_some(id));
                }
                if let Some(first) = accounts.first() {
                    labels.extend(roster.person(*first)?.map(|person| excerpt(&person.name)));
                }
                people.extend(accounts);
            }
        }
        let people = Vec::from_iter(people);
        let approvers = NamedApprovers { people, groups, is_fallback: false };
        let nominees = Nominees { label: label(&labels), approvers };
        let mut rule = ApprovalRule::default();
        rule.add(1, &[from.need(Some(&nominees))]);
        Ok((self.missing(roster, &rule)? == 0).then_some(nominees))
    }

    /// A person gives one approval, so somebody who is named may be needed for another entry. The
    /// fallback group takes the place of all such names, if it can then give as many approvals.
    fn resolve_overlaps(
        &self,
        roster: &mut Roster<'_, dyn Read + '_>,
        others: &ApprovalRule,
        required: &mut [Requirement<'_>],
    ) -> Result<(), GateError> {
        let named = whole_rule(others, required, &[]);
        let missing = self.missing(roster, &named)?;
        if missing == 0 {
            return Ok(());
        }
        let mut overlaps = Vec::new();
        for (rule, Requirement { nominations, .. }) in required.iter().enumerate() {
            for place in (0..nominations.len()).map(|value| Place { rule, value }) {
                if self.missing(roster, &whole_rule(others, required, &[place]))? < missing {
                    overlaps.push(place);
                }
            }
        }
        let replaced = whole_rule(others, required, &overlaps);
        if replaced.count >= named.count && self.missing(roster, &replaced)? == 0 {
            for Place { rule, value } in overlaps {
                required[rule].nominations[value].found = None;
            }
        }
        Ok(())
    }

    /// How many approvals of a rule nobody can give before any escalation.
    fn missing(
        &self,
        roster: &mut Roster<'_, dyn Read + '_>,
        rule: &ApprovalRule,
    ) -> Result<u32, GateError> {
        let may = |id| Ok(self.admits(id)?.then_some(AFTER_ESCALATIONS));
        let seats = best_case(roster, &self.index.persons, &rule.within(0), may)?;
        Ok(rule.count.saturating_sub(seats.taken()))
    }
}

fn applies(scope: &ScopeFacts) -> bool {
    scope.applies != Some(Applies::No)
}

fn rules_of<'s>(set: &'s PolicySet, scope: &ScopeFacts) -> &'s [Rule] {
    set.list(scope.scope).and_then(|list| list.in_force(scope.environment)).unwrap_or_default()
}

fn requirements<'a>(set: &'a PolicySet, facts: &'a mut Facts) -> Vec<Requirement<'a>> {
    let mut required = Vec::new();
    for scope in facts.findings.iter_mut().filter(|scope| applies(scope)) {
        for (rule, finding) in rules_of(set, scope).iter().zip(&mut scope.findings) {
            let RuleKind::RequireApprovals(rule) = &rule.kind else { continue };
            let nominations: &mut [_] =
                if let Finding::Nominations(all) = finding { all } else { &mut [] };
            required.push(Requirement { rule, nominations });
        }
    }
    required
}

/// The approvals that all these rules require together, with the fallback group in some places.
fn whole_rule(
    others: &ApprovalRule,
    required: &[Requirement<'_>],
    replaced: &[Place],
) -> ApprovalRule {
    let mut whole = others.clone();
    for (at, Requirement { rule, nominations }) in required.iter().enumerate() {
        let mut nominations = nominations.to_vec();
        for place in replaced.iter().filter(|place| place.rule == at) {
            nominations[place.value].found = None;
        }
        whole.add(rule.count, &rule.needs(&nominations));
    }
    whole
}

fn label(names: &BTreeSet<String>) -> String {
    let listed: Vec<_> = names.iter().take(LABEL_NAMES_MAX).map(String::as_str).collect();
    match names.len() - listed.len() {
        0 => listed.join(" or "),
        others => format!("{} or {others} more", listed.join(", ")),
    }
}
