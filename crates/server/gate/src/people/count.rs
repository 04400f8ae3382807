//! Counts who may approve: warns of policies that require more approvals than there are approvers,
//! and refuses those whose groups cannot give them.

use std::collections::BTreeSet;

use cluster_log::Progress;
use ledger::forms::access::AgentRow;
use ledger::forms::intents::{Content, Head, Vote};
use ledger::query::{self, Ballot, Read, Roster};
use policy::{ApprovalRule, GroupNeed, PolicySet, Seats};
use policy_compiler::{beyond_groups, beyond_people, people_needed};
use types::{AgentId, LogTime, NamespaceId};
use yaml_reader::Problem;

use crate::admin::checks::Findings;
use crate::errors::GateError;
use crate::handle::Gate;
use crate::people::electorate::Electorate;
use crate::people::persons::Persons;

/// Maximum number of principals to count; in a larger namespace there are no warnings.
const PRINCIPALS_MAX: usize = 10_000;
/// The time of a vote that can wait for every escalation, in milliseconds after the request.
pub(super) const AFTER_ESCALATIONS: u64 = u64::MAX;

/// How to treat a rule whose groups exist, but have too few members to approve anything.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MissingMembers {
    /// The rule is a problem.
    Refuse,
    /// The rule gets a warning, and holds its intents until the groups have enough members.
    Warn,
}

impl Gate {
    /// How many people may approve an intent, counted up to the required number.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub fn count_approvers(
        &self,
        state: &dyn Read,
        progress: Progress,
        namespace: NamespaceId,
        head: &Head,
        content: &Content,
    ) -> Result<u32, GateError> {
        let persons = &self.account_index(state, progress, namespace)?.persons;
        let mut electorate = Electorate::new(state, namespace, persons, head, content)?;
        let mut roster = Roster::new(state, namespace);
        let votes = roster.tally(Ballot::of(head), progress.time)?.counted;
        let may = |id| {
            // Whoever has voted cannot vote with another account, or both as a delegate and not.
            let is_own = |vote: &&Vote| {
                persons.are_same(id, vote.agent) || persons.are_same(id, vote.counts_as())
            };
            match votes.iter().find(is_own) {
                // It does not count for an escalation that began later.
                Some(vote) => {
                    Ok((id == vote.counts_as()).then(|| vote.at.since_ms(head.submitted_at)))
                }
                None => Ok(electorate.can_vote(id)?.then_some(AFTER_ESCALATIONS)),
            }
        };
        let rule = head.approval.rule.within(head.expires_at.since_ms(head.submitted_at));
        Ok(best_case(&mut roster, persons, &rule, may)?.taken())
    }

    /// Finds each rule of a set that names an unknown group, or that nobody can meet.
    pub(crate) async fn beyond_groups(
        &self,
        namespace: NamespaceId,
        set: &PolicySet,
        missing: MissingMembers,
    ) -> Result<Findings, GateError> {
        if !set.has_restrictions() && beyond_groups(set, |_| Some(String::new())).is_empty() {
            return Ok(Findings::default());
        }
        let place = "with `qgate group put`";
        self.before_deciding(|state| review_groups(state, namespace, set, missing, place)).await
    }

    /// A warning for each rule in force that its groups cannot meet now.
    ///
    /// # Errors
    /// [`GateError`].
    pub async fn unmet_rules(&self, namespace: NamespaceId) -> Result<Vec<Problem>, GateError> {
        let set = self.before_deciding(|state| {
            let head = query::policy_head(state, namespace)?;
            Ok(head.map(|head| state.compiled(namespace, head.version)).transpose()?)
        });
        match set.await? {
            Some(set) => {
                Ok(self.beyond_groups(namespace, &set, MissingMembers::Refuse).await?.problems)
            }
            None => Ok(Vec::new()),
        }
    }

    /// A warning for each rule of a set that requires more people than may approve now, and one if
    /// approvers cannot be told apart.
    pub(crate) fn beyond_people(
        &self,
        namespace: NamespaceId,
        set: &PolicySet,
    ) -> Result<Vec<Problem>, GateError> {
        // The admin who applies the policies may approve too.
        if people_needed(set) < 2 {
            return Ok(Vec::new());
        }
        let (people, _) = self.look(|state, _| people(state, namespace))?;
        let Some(people) = people else { return Ok(Vec::new()) };
        let mut warnings = beyond_people(set, people);
        // One warning is enough, at the first rule that needs more than one person.
        let doubt = self.approver_warnings(namespace, None)?.into_iter().next();
        let rule = beyond_people(set, 1).into_iter().next();
        warnings.extend(rule.zip(doubt).map(|(rule, message)| Problem { message, ..rule }));
        Ok(warnings)
    }
}

/// Finds each rule of a set that names an unknown group, or that nobody can meet. `place` ends the
/// advice, and says where groups are changed.
pub(crate) fn review_groups(
    state: &dyn Read,
    namespace: NamespaceId,
    set: &PolicySet,
    missing: MissingMembers,
    place: &str,
) -> Result<Findings, GateError> {
    let persons = Persons::of(&query::agents(state, namespace, None, usize::MAX)?);
    let (mut roster, mut failed) = (Roster::new(state, namespace), None);
    let mut objections = |counted: Option<&Persons>| {
        beyond_groups(set, |rule| {
            objection(&mut roster, counted, rule, place).unwrap_or_else(|error| {
                failed = Some(error);
                None
            })
        })
    };
    let all = objections(Some(&persons));
    let (mut problems, mut warnings) = match missing {
        MissingMembers::Refuse => (all, Vec::new()),
        MissingMembers::Warn => (objections(None), all),
    };
    warnings.retain(|warning| !problems.contains(warning));
    problems.extend(unknown_readers(&mut roster, set, place)?);
    failed.map_or(Ok(Findings { problems, warnings }), Err)
}

/// How many people may approve. Principals with the same owner count as one, as in a vote.
fn people(state: &dyn Read, namespace: NamespaceId) -> Result<Option<u32>, GateError> {
    let all = query::agents(state, namespace, None, PRINCIPALS_MAX + 1)?;
    if all.len() > PRINCIPALS_MAX {
        return Ok(None);
    }
    let who = |one: &AgentRow| {
        one.owner.as_deref().map_or_else(|| one.id.to_string(), payloads::text::person_name)
    };
    let people: BTreeSet<String> = all.iter().filter(|one| one.may_decide()).map(who).collect();
    Ok(u32::try_from(people.len()).ok())
}

/// A problem for each group in a `visible_to` that does not exist.
fn unknown_readers(
    roster: &mut Roster<'_, dyn Read + '_>,
    set: &PolicySet,
    place: &str,
) -> Result<Vec<Problem>, GateError> {
    let mut problems = Vec::new();
    for gate in &set.gates {
        let Some(visible_to) = &gate.visible_to else { continue };
        for name in &visible_to.groups {
            if roster.group(name)?.is_none() {
                let (line, message) = (visible_to.line, no_such_group(name, place));
                let file = set.place(gate.rules.document, line).file;
                problems.push(Problem { file, line, column: 1, message, nearest: None });
            }
        }
    }
    Ok(problems)
}

fn no_such_group(name: &str, place: &str) -> String {
    format!("no group is named `{name}`; create it {place}")
}

/// Without `persons`, it checks only that the groups exist.
fn objection(
    roster: &mut Roster<'_, dyn Read + '_>,
    persons: Option<&Persons>,
    rule: &ApprovalRule,
    place: &str,
) -> Result<Option<String>, GateError> {
    let escalations = rule.all_of.iter().filter_map(|need| Some(&need.escalation.as_ref()?.to));
    for name in rule.all_of.iter().flat_map(GroupNeed::groups).chain(escalations) {
        if roster.group(name)?.is_none() {
            return Ok(Some(no_such_group(name, place)));
        }
    }
    let Some(persons) = persons else { return Ok(None) };
    let seats = best_case(roster, persons, rule, |_| Ok(Some(AFTER_ESCALATIONS)))?;
    let short = rule.all_of.iter().enumerate().find(|(at, _)| seats.free_in(*at) > 0);
    Ok(short.map(|(at, need)| {
        format!(
            "nobody can meet this rule: group `{}` is {} short of {} active reviewers or admins, \
             since each person counts once; add members {place}",
            need.group,
            seats.free_in(at),
            need.count
        )
    }))
}

/// The seats of a rule after everybody has approved who may. `may` gives the time of a person's
/// vote, in milliseconds after the request. A group of the identity provider has any number of
/// people: they are known only once they sign in.
pub(super) fn best_case(
    roster: &mut Roster<'_, dyn Read + '_>,
    persons: &Persons,
    rule: &ApprovalRule,
    mut may: impl FnMut(AgentId) -> Result<Option<u64>, GateError>,
) -> Result<Seats, GateError> {
    let (mut seats, mut listed) = (Seats::of(rule), BTreeSet::new());
    for (at, need) in rule.all_of.iter().enumerate() {
        listed.extend(need.people());
        for name in need.groups().iter().chain(need.escalation.iter().map(|to| &to.to)) {
            let Some(group) = roster.group(name)? else { continue };
            listed.extend(&group.members);
            let only_here = || (0..rule.all_of.len()).map(|other| other == at).collect();
            while !group.claims.is_empty() && seats.take(only_here()) {}
        }
    }
    let ballot = Ballot { rule, since: Some(LogTime(0)), votes: &[] };
    let mut seated: Vec<AgentId> = Vec::new();
    let others = persons.deciders().filter(|one| !listed.contains(one));
    for one in listed.iter().copied().filter(|one| persons.decides(*one)).chain(others) {
        if seats.are_full() {
            break;
        }
        if seated.iter().any(|other| persons.are_same(one, *other)) {
            continue;
        }
        let Some(after_ms) = may(one)? else { continue };
        let mut counts = roster.counts_for(ballot, one, LogTime(after_ms))?;
        if seats.clone().take(counts.clone()) {
            // The person can approve with whichever of their accounts helps most.
            for &other in listed.iter().filter(|other| persons.are_same(one, **other)) {
                if persons.decides(other)
                    && let Some(after_ms) = may(other)?
                {
                    let more = roster.counts_for(ballot, other, LogTime(after_ms))?;
                    counts.iter_mut().zip(more).for_each(|(own, more)| *own |= more);
                }
            }
            seats.take(counts);
            seated.push(one);
        } else if !listed.contains(&one) {
            // Those whom the rule does not list all count for the same seats.
            break;
        }
    }
    Ok(seats)
}
