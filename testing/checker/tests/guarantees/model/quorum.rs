//! The approvals that rules require, and whether some votes give them.

use super::people::{Approval, People, person};
use crate::scenario::*;

/// The demands of all approval rules on an intent. By default, any one person is enough.
#[derive(Clone, Default, PartialEq)]
pub(super) struct Quorum {
    two_people: bool,
    seats: Vec<Seats>,
    pub(super) no_revisers: bool,
    pub(super) insiders_only: bool,
    digest: bool,
}

/// A number of approvals that must come from certain people.
#[derive(Clone, PartialEq)]
pub(super) struct Seats {
    pub(super) holders: Holders,
    pub(super) count: usize,
    /// Whether the security group may stand in after a while.
    pub(super) escalates: bool,
}

#[derive(Clone, PartialEq)]
pub(super) enum Holders {
    /// A group that the rule itself names.
    Group(Group),
    Named(Nominees),
}

impl Quorum {
    /// Adds what a rule demands, except for the approvers that it takes from data.
    pub(super) fn add(&mut self, rule: Rule) {
        let seat = |group, escalates| Seats { holders: Holders::Group(group), count: 1, escalates };
        match rule {
            Rule::Approvers(Approvers::AnyTwo) => self.two_people = true,
            Rule::Approvers(Approvers::Finance | Approvers::From(_, Demand::OneAndFinance)) => {
                self.require(seat(Group::Finance, false));
            }
            Rule::Approvers(Approvers::FinanceOrLaterSecurity) => {
                self.require(seat(Group::Finance, true));
            }
            Rule::Approvers(Approvers::FinanceAndSecurity) => {
                self.require(seat(Group::Finance, false));
                self.require(seat(Group::Security, false));
            }
            Rule::ExcludeRevisers => self.no_revisers = true,
            Rule::RequireDigest => self.digest = true,
            _ => {}
        }
    }

    /// Equal demands merge into the stricter one.
    pub(super) fn require(&mut self, new: Seats) {
        match self.seats.iter_mut().find(|old| old.holders == new.holders) {
            Some(old) => {
                old.count = old.count.max(new.count);
                old.escalates &= new.escalates;
            }
            None => self.seats.push(new),
        }
    }

    /// The approvals that data requires.
    pub(super) fn named(&self) -> impl Iterator<Item = (&Nominees, usize)> {
        self.seats.iter().filter_map(|seats| match &seats.holders {
            Holders::Named(nominees) => Some((nominees, seats.count)),
            Holders::Group(_) => None,
        })
    }

    pub(super) fn named_seats(&self) -> impl Iterator<Item = &Seats> {
        self.seats.iter().filter(|seats| matches!(seats.holders, Holders::Named(_)))
    }

    /// A confirmation fills no seat.
    pub(super) fn is_met_by(&self, approvals: &[Approval]) -> bool {
        let valid = approvals.iter().filter(|one| !one.is_confirmation && self.admits(one));
        let mut seats: Vec<_> =
            self.seats.iter().flat_map(|seats| vec![Some(seats); seats.count]).collect();
        seats.resize(self.people(), None);
        can_fill(&seats, &Vec::from_iter(valid))
    }

    /// Whether a vote meets the demands that apply to every voter.
    pub(super) fn admits(&self, one: &Approval) -> bool {
        !(self.no_revisers && one.is_by_reviser)
            && (!self.insiders_only || one.is_by_insiders)
            && (!self.digest || one.names_digest)
    }

    /// Whether it drops any of the other's demands on who approves.
    pub(super) fn is_weaker_than(&self, other: &Self) -> bool {
        let keeps = |old: &Seats| {
            self.seats.iter().any(|new| {
                new.holders == old.holders
                    && new.count >= old.count
                    && (old.escalates || !new.escalates)
            })
        };
        self.people() < other.people()
            || (other.no_revisers && !self.no_revisers)
            || !other.seats.iter().all(keeps)
    }

    /// How many seats stay empty if all these accounts approve before any escalation.
    pub(super) fn missing(&self, accounts: &[Reviewer], people: &People) -> usize {
        let mut seats: Vec<_> =
            self.seats.iter().flat_map(|seats| vec![Some(&seats.holders); seats.count]).collect();
        seats.resize(self.people(), None);
        empty_seats(&seats, accounts, people)
    }

    pub(super) fn people(&self) -> usize {
        let seats: usize = self.seats.iter().map(|seats| seats.count).sum();
        seats.max(if self.two_people { 2 } else { 1 })
    }
}

impl Seats {
    fn is_open_to(&self, one: &Approval) -> bool {
        let is_holder = match &self.holders {
            Holders::Group(group) | Holders::Named(Nominees::Group(group)) => one.is_for(*group),
            Holders::Named(Nominees::Fallback) => one.is_for(FALLBACK),
            Holders::Named(Nominees::People(people)) => people.contains(&one.principal),
        };
        is_holder || (self.escalates && one.is_escalated && one.is_for(Group::Security))
    }
}

/// Tries every way to give each seat to another person. `None` is a seat for anybody.
fn can_fill(seats: &[Option<&Seats>], approvals: &[&Approval]) -> bool {
    let Some((seat, rest)) = seats.split_first() else { return true };
    approvals.iter().filter(|one| seat.is_none_or(|seat| seat.is_open_to(one))).any(|one| {
        let others = approvals.iter().copied().filter(|other| other.is_independent_of(one));
        can_fill(rest, &Vec::from_iter(others))
    })
}

/// The fewest seats that stay empty, among all ways to give each to another person.
fn empty_seats(seats: &[Option<&Holders>], accounts: &[Reviewer], people: &People) -> usize {
    let Some((seat, rest)) = seats.split_first() else { return 0 };
    let fits = |who: &&Reviewer| match seat {
        None => true,
        Some(Holders::Group(group) | Holders::Named(Nominees::Group(group))) => {
            people.is_member(**who, *group)
        }
        Some(Holders::Named(Nominees::Fallback)) => people.is_member(**who, FALLBACK),
        Some(Holders::Named(Nominees::People(named))) => named.contains(who),
    };
    let taken_by = |who: &Reviewer| {
        let others = accounts.iter().copied().filter(|other| person(*other) != person(*who));
        empty_seats(rest, &Vec::from_iter(others), people)
    };
    let taken = accounts.iter().filter(fits).map(taken_by).min();
    match taken {
        Some(0) => 0,
        _ => taken.unwrap_or(usize::MAX).min(1 + empty_seats(rest, accounts, people)),
    }
}
