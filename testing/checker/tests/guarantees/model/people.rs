//! Whose votes count, and what for.

use super::{Intent, Moment};
use crate::scenario::*;

#[derive(Clone)]
pub(crate) struct People {
    /// Reviewers who are suspended or demoted.
    pub(crate) absent: Vec<Reviewer>,
    pub(crate) delegations: Vec<Delegation>,
    pub(crate) is_agent_suspended: [bool; 3],
    /// When somebody last lost or gained the right to approve.
    pub(super) changed_at: Moment,
    /// Whether any policy so far had `visible_to`, so that the gate may refuse outsiders.
    pub(super) may_be_restricted: bool,
    departures: Vec<(Reviewer, Moment)>,
    finance: Vec<Reviewer>,
    security: Vec<Reviewer>,
}

#[derive(Clone)]
pub(crate) struct Delegation {
    pub(crate) from: Reviewer,
    pub(crate) to: Reviewer,
    at: Moment,
    delay: Seconds,
    arranged_by: Option<Reviewer>,
}

#[derive(Clone, Copy)]
pub(super) struct CastVote {
    pub(super) vote: Vote,
    pub(super) at: Moment,
    /// `None` for a vote on a standing approval.
    pub(super) channel: Option<Channel>,
}

/// A vote that counts, and what it counts for.
#[derive(Clone, Copy)]
pub(super) struct Approval {
    /// The voter, and the person in whose place they voted. Often these are the same.
    persons: [Reviewer; 2],
    /// The account in whose name the vote counts.
    pub(super) principal: Reviewer,
    is_finance: bool,
    is_security: bool,
    /// Whether both persons can see restricted intents.
    pub(super) is_by_insiders: bool,
    pub(super) is_escalated: bool,
    pub(super) is_by_reviser: bool,
    pub(super) names_digest: bool,
    /// Whether it is that of the agent's owner, which counts only where a rule says so.
    pub(super) is_confirmation: bool,
}

impl People {
    pub(super) fn new() -> Self {
        Self {
            absent: Vec::new(),
            delegations: Vec::new(),
            is_agent_suspended: [false; 3],
            changed_at: Moment::default(),
            may_be_restricted: false,
            departures: Vec::new(),
            finance: Group::Finance.first_members(),
            security: Group::Security.first_members(),
        }
    }

    pub(super) fn change(&mut self, change: &PeopleChange, now: Moment) {
        self.changed_at = now;
        if let PeopleChange::Suspend(STARTER) | PeopleChange::Reinstate(STARTER) = change {
            self.is_agent_suspended[STARTER_AS_AGENT] = matches!(change, PeopleChange::Suspend(_));
        }
        match *change {
            PeopleChange::Suspend(who) | PeopleChange::Demote(who) => {
                self.absent.push(who);
                self.departures.push((who, now));
                self.delegations.retain(|delegation| delegation.from != who);
            }
            PeopleChange::Reinstate(who) => self.absent.retain(|other| *other != who),
            PeopleChange::SetMembers(Group::Finance, ref all) => self.finance.clone_from(all),
            PeopleChange::SetMembers(Group::Security, ref all) => self.security.clone_from(all),
            PeopleChange::Delegate { from, to } => {
                self.delegations.push(Delegation {
                    from,
                    to,
                    at: now,
                    delay: 0,
                    arranged_by: None,
                });
            }
            PeopleChange::Arrange { by, from, to, delay } => {
                let arranged_by = Some(person(by));
                self.delegations.push(Delegation { from, to, at: now, delay, arranged_by });
            }
            PeopleChange::RevokeDelegations => self.delegations.clear(),
            PeopleChange::SetAgent { agent, is_suspended } => {
                self.is_agent_suspended[agent] = is_suspended;
            }
        }
    }

    pub(super) fn is_insider(&self, who: Reviewer) -> bool {
        self.is_member(who, Group::Finance)
    }

    pub(super) fn is_member(&self, who: Reviewer, group: Group) -> bool {
        match group {
            Group::Finance => self.finance.contains(&who),
            Group::Security => self.security.contains(&who),
        }
    }

    /// The votes that count for an intent now.
    pub(super) fn count(&self, votes: &[CastVote], intent: &Intent) -> Vec<Approval> {
        votes.iter().filter_map(|vote| self.approval(*vote, intent)).collect()
    }

    fn approval(&self, cast: CastVote, intent: &Intent) -> Option<Approval> {
        let CastVote { vote, at, channel } = cast;
        let principal = vote.on_behalf_of.unwrap_or(vote.by);
        let persons = [vote.by, principal].map(person);
        let is_among = |all: &[Reviewer]| all.iter().any(|one| persons.contains(&person(*one)));

        let has_left = self.absent.contains(&vote.by)
            || self.departures.iter().any(|(who, left_at)| *who == vote.by && at < *left_at);
        let starter = (intent.request.agent == STARTER_AS_AGENT).then_some(STARTER);
        let involved = intent.revisers.iter().copied().chain(intent.requester()).chain(starter);
        let involved: Vec<_> = involved.chain([vote.by]).map(person).collect();
        let is_authorised = vote.on_behalf_of.is_none()
            || self.delegations.iter().any(|given| {
                (given.from, given.to) == (principal, vote.by)
                    // It covers only the bank's resources.
                    && !intent.is_undo()
                    && given.at < at
                    && given.arranged_by.is_none_or(|admin| !involved.contains(&admin))
                    && given.at.time + given.delay <= at.time
                    && at.time < given.at.time + WINDOW
            });
        let is_requester = is_among(intent.requester().as_slice());
        let can_confirm = vote.on_behalf_of.is_none()
            && matches!(channel, Some(Channel::Key | Channel::Slack))
            && !is_among(&intent.revisers);
        let counts = is_authorised
            && !has_left
            && (!is_requester || can_confirm)
            && !is_among(&intent.barred);
        counts.then_some(Approval {
            persons,
            principal,
            is_finance: self.finance.contains(&principal),
            is_security: self.security.contains(&principal),
            is_by_insiders: self.is_insider(vote.by) && self.is_insider(principal),
            is_escalated: at.time >= intent.submitted_at.time + ESCALATION,
            is_by_reviser: is_among(&intent.revisers),
            names_digest: vote.digest == NamedDigest::Current,
            is_confirmation: is_requester,
        })
    }

    /// The same without repeated votes of a person, which the gate is free to ignore. If rights
    /// have changed since the first vote, the gate may have dropped some, so none is certain.
    pub(super) fn count_certain(&self, votes: &[CastVote], intent: &Intent) -> Vec<Approval> {
        let mut certain: Vec<Approval> = Vec::new();
        if votes.iter().all(|vote| self.changed_at < vote.at) {
            for approval in self.count(votes, intent) {
                if certain.iter().all(|earlier| earlier.is_independent_of(&approval)) {
                    certain.push(approval);
                }
            }
        }
        certain.retain(|one| one.is_by_insiders || !self.may_be_restricted);
        certain
    }
}

pub(super) fn person(reviewer: Reviewer) -> Reviewer {
    if reviewer == Reviewer::AnnAgain { Reviewer::Ann } else { reviewer }
}

impl Approval {
    pub(super) fn is_independent_of(&self, other: &Self) -> bool {
        !self.persons.iter().any(|person| other.persons.contains(person))
    }

    pub(super) fn is_for(&self, group: Group) -> bool {
        match group {
            Group::Finance => self.is_finance,
            Group::Security => self.is_security,
        }
    }
}
