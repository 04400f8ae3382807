//! Finds the rules and the undos that the people of a namespace could not approve today.
//!
//! It counts the best case. Who is excluded from one intent, such as its agent's owner, is known
//! only once that intent exists.

use std::collections::{BTreeMap, BTreeSet};

use ledger::forms::access::AgentRow;
use ledger::forms::undo::{UndoRow, UndoTarget};
use ledger::query::{self, Read, Roster};
use policy::coverage::overlap;
use policy::{ApprovalRule, PolicySet, Seats};
use types::limits::APPROVALS_MAX;
use types::{AgentId, Destination, LogTime, NamespaceId, destination};

use crate::errors::GateError;
use crate::people::count::{AFTER_ESCALATIONS, best_case};
use crate::people::persons::Persons;

/// How many people are tried as the starter of an undo.
const STARTERS_MAX: usize = 64;

/// Counts the approvers in one view of a namespace.
pub struct ApproverCount<'v> {
    state: &'v dyn Read,
    namespace: NamespaceId,
    now: LogTime,
    persons: Persons,
    /// The active reviewers and admins.
    deciders: BTreeMap<AgentId, AgentRow>,
}

/// Approvals that nobody can give.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Shortage {
    /// The approvals that are required.
    pub needed: u32,
    /// How many of them can be given.
    pub possible: u32,
    /// The groups that have too few members.
    pub groups: Vec<String>,
    /// The groups of `visible_to`, outside of which no reviewer counts.
    pub visible_to: Vec<String>,
    /// Whether the approval of whoever starts the undo does not count.
    pub excludes_starter: bool,
}

/// Whether an undo of a destination's writes can be approved.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum UndoApprovers {
    /// It can, unless one of the people with these names starts it.
    Enough(Vec<String>),
    /// It cannot, whoever starts it.
    TooFew(Shortage),
}

impl<'v> ApproverCount<'v> {
    /// Reads the principals of a namespace.
    ///
    /// # Errors
    /// [`GateError::Fault`], as all methods here.
    pub fn new(
        state: &'v dyn Read,
        namespace: NamespaceId,
        now: LogTime,
    ) -> Result<Self, GateError> {
        let rows = query::agents(state, namespace, None, usize::MAX)?;
        let persons = Persons::of(&rows);
        let deciders = rows.into_iter().filter(AgentRow::may_decide).map(|row| (row.id, row));
        Ok(Self { state, namespace, now, persons, deciders: deciders.collect() })
    }

    /// How many different people can approve, counted up to the most that a rule can require.
    pub fn people(&self) -> Result<u32, GateError> {
        let anybody = ApprovalRule { count: APPROVALS_MAX, ..ApprovalRule::default() };
        Ok(self.seats(&anybody, None)?.taken())
    }

    /// The rules that cannot be met, by their file and line.
    pub fn rules(&self, set: &PolicySet) -> Result<BTreeMap<(String, u32), Shortage>, GateError> {
        let mut found = BTreeMap::new();
        for scope in set.scopes() {
            let Some(list) = set.list(scope) else { continue };
            for (line, required) in list.all().filter_map(|one| Some((one.line, one.approvals()?)))
            {
                let mut rule = ApprovalRule::default();
                rule.add(required.count, &required.needs(&[]));
                rule.restrict(set.gate(scope).and_then(|gate| gate.restriction()));
                let shortage = self.shortage(&rule, None)?;
                found
                    .extend(shortage.map(|one| ((set.place(list.document, line).file, line), one)));
            }
        }
        Ok(found)
    }

    /// Judges the strictest undo of any one resource that a destination of `all` serves.
    pub fn undo(
        &self,
        set: &PolicySet,
        all: &[Destination],
        own: &Destination,
    ) -> Result<UndoApprovers, GateError> {
        let named = set.scopes().flat_map(|scope| set.patterns(scope));
        let is_served = |resource: &&str| {
            overlap(resource, &own.name)
                && destination::serving(all, resource).is_some_and(|one| one.name == own.name)
        };
        let resources: BTreeSet<&str> = named.filter(is_served).chain([&*own.name]).collect();
        let mut unfit = BTreeSet::new();
        for resource in resources {
            let target = UndoTarget { resource: resource.into(), policy: None, destination: None };
            let undo = UndoRow { targets: vec![target], ..UndoRow::default() };
            let rule = undo.strictest_rule(set, ApprovalRule::default());
            if !rule.excludes_revisers {
                match self.shortage(&rule, None)? {
                    Some(shortage) => return Ok(UndoApprovers::TooFew(shortage)),
                    None => continue,
                }
            }
            let (mut shortages, mut has_starter) = (Vec::new(), false);
            for starter in self.deciders.values().take(STARTERS_MAX) {
                match self.shortage(&rule, Some(starter.id))? {
                    Some(shortage) => {
                        shortages.push(shortage);
                        unfit.insert(starter.name.clone());
                    }
                    None => has_starter |= self.is_admitted(starter, &rule)?,
                }
            }
            let best = shortages.into_iter().max_by_key(|one| one.possible);
            if let Some(shortage) = best.filter(|_| !has_starter) {
                return Ok(UndoApprovers::TooFew(shortage));
            }
        }
        Ok(UndoApprovers::Enough(Vec::from_iter(unfit)))
    }

    fn shortage(
        &self,
        rule: &ApprovalRule,
        starter: Option<AgentId>,
    ) -> Result<Option<Shortage>, GateError> {
        let seats = self.seats(rule, starter)?;
        let short = rule.all_of.iter().enumerate().filter(|(at, _)| seats.free_in(*at) > 0);
        Ok((!seats.are_full()).then(|| Shortage {
            needed: rule.count,
            possible: seats.taken(),
            groups: short.map(|(_, need)| need.group.clone()).collect(),
            visible_to: rule.restrictions.iter().flat_map(|one| one.groups.clone()).collect(),
            excludes_starter: rule.excludes_revisers,
        }))
    }

    fn seats(&self, rule: &ApprovalRule, starter: Option<AgentId>) -> Result<Seats, GateError> {
        let may = |id: AgentId| -> Result<Option<u64>, GateError> {
            let Some(person) = self.deciders.get(&id) else { return Ok(None) };
            let can_vote = self.can_sign_in(person, starter)? && self.is_admitted(person, rule)?;
            Ok(can_vote.then_some(AFTER_ESCALATIONS))
        };
        best_case(&mut Roster::new(self.state, self.namespace), &self.persons, rule, may)
    }

    /// A key that the starter has made does not count, because the starter may have kept a copy.
    fn can_sign_in(&self, person: &AgentRow, starter: Option<AgentId>) -> Result<bool, GateError> {
        let is_starter = |id| starter.is_some_and(|starter| self.persons.are_same(id, starter));
        let mut has_key = person.identity.is_some();
        for id in &person.keys {
            has_key |= query::key(self.state, *id)?.is_some_and(|key| {
                key.expires_at.is_none_or(|end| self.now < end)
                    && !key.made_by.is_some_and(is_starter)
            });
        }
        Ok(has_key && !is_starter(person.id))
    }

    /// Whether every `visible_to` of a rule admits a person. Old group claims count, because the
    /// person can renew them by signing in.
    fn is_admitted(&self, person: &AgentRow, rule: &ApprovalRule) -> Result<bool, GateError> {
        for restriction in &rule.restrictions {
            let mut is_member = person.role.sees_restricted();
            for name in &restriction.groups {
                is_member |= query::group(self.state, self.namespace, name)?.is_some_and(|group| {
                    let is_claimed = |known| group.admits(known, LogTime(0));
                    group.members.contains(&person.id)
                        || person.identity.as_deref().is_some_and(is_claimed)
                });
            }
            if !is_member {
                return Ok(false);
            }
        }
        Ok(true)
    }
}
