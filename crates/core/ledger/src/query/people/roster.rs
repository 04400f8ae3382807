//! Counting approvals: who belongs to which group now, and which votes still count.
//!
//! Invariant: the stored votes of anything are fewer than its rule needs, or exactly meet it. A
//! vote that brings the rule no closer to being met is refused; one that no longer does is void.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use policy::{ApprovalRule, Seats};
use types::{AgentId, LogTime, NamespaceId, glob};

use crate::forms::Fault;
use crate::forms::access::AgentRow;
use crate::forms::intents::{Head, Vote};
use crate::forms::people::{DelegationRow, GroupRow, PeopleRefusal};
use crate::query::people::grants;
use crate::query::read::Read;
use crate::query::rules::policies::policy_set;
use crate::query::state;

/// The people and groups of one view of a namespace; each row is read once.
pub struct Roster<'l, R: ?Sized> {
    ledger: &'l R,
    namespace: NamespaceId,
    people: BTreeMap<AgentId, Option<AgentRow>>,
    groups: BTreeMap<String, Option<GroupRow>>,
}

/// What people vote on.
#[derive(Debug, Clone, Copy)]
pub struct Ballot<'b> {
    /// Whose approvals it needs.
    pub rule: &'b ApprovalRule,
    /// From when on escalations are timed; `None` where there are none.
    pub since: Option<LogTime>,
    /// The stored votes.
    pub votes: &'b [Vote],
}

/// The votes on a ballot, counted.
#[derive(Debug, Clone)]
pub struct Tally {
    /// Those that count, oldest first.
    pub counted: Vec<Vote>,
    /// Those that count no more.
    pub void: Vec<Vote>,
    /// What is still needed.
    pub seats: Seats,
}

impl<'b> Ballot<'b> {
    /// That of a held intent.
    #[must_use]
    pub fn of(head: &'b Head) -> Self {
        Self {
            rule: &head.approval.rule,
            since: Some(head.submitted_at),
            votes: &head.approval.votes,
        }
    }
}

impl Tally {
    /// The refusal of a vote that would not count.
    pub(crate) fn not_needed(&self, rule: &ApprovalRule) -> PeopleRefusal {
        let needs = rule.all_of.iter().enumerate().map(|(at, need)| (self.seats.free_in(at), need));
        let open = needs.filter(|(free, _)| *free > 0);
        let open: Vec<String> =
            open.map(|(free, need)| format!("{free} of {}", need.group)).collect();
        PeopleRefusal::NotNeeded(if open.is_empty() { "nobody".into() } else { open.join(", ") })
    }
}

impl<'l, R: Read + ?Sized> Roster<'l, R> {
    /// Nothing is read yet.
    pub fn new(ledger: &'l R, namespace: NamespaceId) -> Self {
        Self { ledger, namespace, people: BTreeMap::new(), groups: BTreeMap::new() }
    }

    /// Counts votes. Group claims that are too old at `now` do not count.
    pub fn tally(&mut self, ballot: Ballot<'_>, now: LogTime) -> Result<Tally, Fault> {
        let mut tally =
            Tally { counted: Vec::new(), void: Vec::new(), seats: Seats::of(ballot.rule) };
        for vote in ballot.votes {
            let counts = self.stands(vote)?
                && self.sees(ballot.rule, vote, now)?
                && tally.seats.take(self.groups_of(ballot, vote.counts_as(), vote.at, now)?);
            if counts { &mut tally.counted } else { &mut tally.void }.push(vote.clone());
        }
        Ok(tally)
    }

    /// For each entry of the rule's `all_of`, whether a person's vote at this time counts for it.
    pub fn counts_for(
        &mut self,
        ballot: Ballot<'_>,
        person: AgentId,
        at: LogTime,
    ) -> Result<Vec<bool>, Fault> {
        self.groups_of(ballot, person, at, at)
    }

    /// The same for a vote that was cast at one time and is counted at another.
    fn groups_of(
        &mut self,
        ballot: Ballot<'_>,
        person: AgentId,
        at: LogTime,
        now: LogTime,
    ) -> Result<Vec<bool>, Fault> {
        let mut counts = Vec::with_capacity(ballot.rule.all_of.len());
        for need in &ballot.rule.all_of {
            let has_begun =
                |after_ms| ballot.since.is_some_and(|since| since.plus_ms(after_ms) <= at);
            let widened = need.escalation.as_ref().filter(|to| has_begun(to.after_ms));
            let mut is_member = need.people().contains(&person);
            for group in need.groups().iter().chain(widened.map(|escalation| &escalation.to)) {
                is_member |= self.is_member(person, group, now)?;
            }
            counts.push(is_member);
        }
        Ok(counts)
    }

    /// The delegator, if a delegation lets its delegate approve for this resource now.
    pub fn delegator(
        &mut self,
        row: &DelegationRow,
        resource: &str,
        now: LogTime,
    ) -> Result<Option<&AgentRow>, Fault> {
        let covers = row.resources.iter().any(|pattern| glob::matches(pattern, resource));
        let is_current = row.starts_at.is_none_or(|start| start <= now) && now < row.until;
        if !covers || !is_current || !self.is_in_force(row)? {
            return Ok(None);
        }
        self.person(row.from)
    }

    /// Whether a delegation is not revoked, and its delegator may decide as when they gave it.
    pub fn is_in_force(&mut self, row: &DelegationRow) -> Result<bool, Fault> {
        let decides = |from: &AgentRow| from.changes == row.changes && from.may_decide();
        Ok(row.revoked_at.is_none() && self.person(row.from)?.is_some_and(decides))
    }

    /// A principal.
    pub fn person(&mut self, id: AgentId) -> Result<Option<&AgentRow>, Fault> {
        if !self.people.contains_key(&id) {
            self.people.insert(id, state::agent(self.ledger, self.namespace, id)?);
        }
        Ok(self.people.get(&id).and_then(Option::as_ref))
    }

    /// A group.
    pub fn group(&mut self, name: &str) -> Result<Option<&GroupRow>, Fault> {
        if !self.groups.contains_key(name) {
            self.groups.insert(name.into(), grants::group(self.ledger, self.namespace, name)?);
        }
        Ok(self.groups.get(name).and_then(Option::as_ref))
    }

    /// Whether one `visible_to` admits a person.
    pub(crate) fn is_admitted(
        &mut self,
        person: AgentId,
        groups: &[String],
        now: LogTime,
    ) -> Result<bool, Fault> {
        for group in groups {
            if self.is_member(person, group, now)? {
                return Ok(true);
            }
        }
        Ok(self.person(person)?.is_some_and(|person| person.role.sees_restricted()))
    }

    /// Whether the voter and their delegator can still see what they approved.
    fn sees(&mut self, rule: &ApprovalRule, vote: &Vote, now: LogTime) -> Result<bool, Fault> {
        for restriction in &rule.restrictions {
            let set = policy_set(self.ledger, self.namespace)?;
            for person in [vote.agent, vote.counts_as()] {
                if !self.is_admitted(person, set.groups_admitted_by(restriction), now)? {
                    return Ok(false);
                }
            }
        }
        Ok(true)
    }

    fn is_member(&mut self, person: AgentId, group: &str, now: LogTime) -> Result<bool, Fault> {
        self.person(person)?;
        self.group(group)?;
        let (Some(Some(person)), Some(Some(group))) =
            (self.people.get(&person), self.groups.get(group))
        else {
            return Ok(false);
        };
        let is_claimed = person.identity.as_ref().is_some_and(|known| group.admits(known, now));
        Ok(is_claimed || group.members.contains(&person.id))
    }

    /// Whether the voter was neither suspended, revoked nor given another role since, and the
    /// delegation that they used is still in force. Changes before feature level 2 are not known.
    fn stands(&mut self, vote: &Vote) -> Result<bool, Fault> {
        if self.person(vote.agent)?.is_none_or(|person| person.changes != vote.changes) {
            return Ok(false);
        }
        let Some(used) = &vote.delegated else { return Ok(true) };
        match grants::delegation(self.ledger, self.namespace, vote.agent, used.id)? {
            Some(row) => self.is_in_force(&row),
            None => Ok(false),
        }
    }
}
