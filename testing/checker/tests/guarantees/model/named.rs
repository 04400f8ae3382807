//! The approvers that a look-up or a table names for an intent.

use super::Guarantee::Quorum;
use super::people::person;
use super::quorum::{self, Holders, Seats};
use super::verdict::{Severity, Verdict};
use super::{Check, Intent, Model};
use crate::scenario::*;

/// One value of a `from`, and the people whom it meant when the intent was judged.
#[derive(Clone, PartialEq)]
pub(super) struct Nomination {
    /// `None` if `from` could not be evaluated.
    names: Option<Names>,
    count: usize,
    nominees: Nominees,
}

/// Who may be named for an intent.
pub(super) struct Candidates<'a> {
    pub(super) excluded: Vec<Reviewer>,
    pub(super) insiders_only: bool,
    /// What an earlier judgement found. It stands as long as the names are the same.
    pub(super) earlier: &'a [Nomination],
}

/// A rule, with the values of each of its entries that have `from`.
pub(super) type Named = (Rule, Vec<Vec<Nomination>>);

impl Model {
    /// Adds the approvers that the rules of a verdict take from data.
    pub(super) fn name_approvers(&self, verdict: &mut Verdict, intent: &Intent) {
        let revisers = intent.revisers.iter().filter(|_| verdict.quorum.no_revisers);
        let candidates = Candidates {
            excluded: revisers.copied().chain(intent.requester()).collect(),
            insiders_only: verdict.quorum.insiders_only || self.stays_hidden(intent),
            earlier: &intent.shown.nominations,
        };
        let lookup = verdict.lookup.unwrap_or(Lookup::Failed);
        let nominate = |(_, rule): &(_, Rule)| {
            (*rule, self.nominations(*rule, &intent.request, lookup, &candidates))
        };
        let mut named: Vec<Named> = verdict.rules.iter().map(nominate).collect();
        let mut all = named.iter().flat_map(|(_, entries)| entries.iter().flatten());
        if all.any(|one| !candidates.earlier.contains(one)) {
            named = self.without_overlaps(&verdict.quorum, named, &candidates);
        }
        verdict.quorum = with_seats(&verdict.quorum, &named);
        verdict.nominations.extend(named.into_iter().flat_map(|(_, entries)| entries).flatten());
    }

    /// Named people who are needed for another seat give way to the fallback group, if the same
    /// number of approvals can then be given.
    pub(super) fn without_overlaps(
        &self,
        base: &quorum::Quorum,
        named: Vec<Named>,
        among: &Candidates,
    ) -> Vec<Named> {
        let present: Vec<_> =
            Reviewer::ALL.into_iter().filter(|who| self.can_approve(*who, among)).collect();
        let missing = |named: &[Named]| with_seats(base, named).missing(&present, &self.people);
        let replace = |all: &mut [Named], rule: usize, entry: usize, names| {
            let same = all[rule].1[entry].iter_mut().filter(|one| one.names == names);
            same.for_each(|one| one.nominees = Nominees::Fallback);
        };
        let (before, mut replaced) = (missing(&named), named.clone());
        for (rule, (_, entries)) in named.iter().enumerate().filter(|_| before > 0) {
            for (entry, values) in entries.iter().enumerate() {
                for value in values {
                    let mut alone = named.clone();
                    replace(&mut alone, rule, entry, value.names);
                    if missing(&alone) < before {
                        replace(&mut replaced, rule, entry, value.names);
                    }
                }
            }
        }
        let people = |named: &[Named]| with_seats(base, named).people();
        if missing(&replaced) == 0 && people(&replaced) >= people(&named) {
            replaced
        } else {
            named
        }
    }

    fn can_approve(&self, who: Reviewer, among: &Candidates<'_>) -> bool {
        !self.people.absent.contains(&who)
            && !among.excluded.iter().any(|other| person(*other) == person(who))
            && (!among.insiders_only || self.people.is_insider(who))
    }

    /// Only the same policy, on the same payload, can find that `visible_to` does not apply.
    pub(super) fn stays_hidden(&self, intent: &Intent) -> bool {
        let Verdict { at, quorum, .. } = &intent.shown;
        intent.stays_hidden || (quorum.insiders_only && *at < self.policy_changed_at)
    }

    /// Whether the names of an intent would now stand for other people than when it was judged.
    pub(super) fn has_other_nominees(&self, intent: &Intent) -> bool {
        self.with_present_people(intent, intent.shown.lookup).nominations
            != intent.shown.nominations
    }

    /// Judges as [`Self::judge_with`] does, and works out again whom the names stand for.
    pub(super) fn with_present_people(&self, intent: &Intent, lookup: Option<Lookup>) -> Verdict {
        let mut unjudged = intent.clone();
        unjudged.shown.nominations.clear();
        self.judge_with(&unjudged, lookup)
    }

    /// For each entry of a rule that has `from`, what its values lead to.
    pub(super) fn nominations(
        &self,
        rule: Rule,
        request: &Request,
        lookup: Lookup,
        candidates: &Candidates<'_>,
    ) -> Vec<Vec<Nomination>> {
        let (sources, count) = entries(rule);
        let nominate = |names: Option<Names>| {
            let earlier =
                candidates.earlier.iter().find(|it| (it.names, it.count) == (names, count));
            let nominees = || self.nominees(names, count, candidates);
            earlier.cloned().unwrap_or_else(|| Nomination { names, count, nominees: nominees() })
        };
        let values = sources.into_iter().map(|source| self.values(source, request, lookup));
        values.map(|values| values.into_iter().map(nominate).collect()).collect()
    }

    fn values(&self, source: Source, request: &Request, lookup: Lookup) -> Vec<Option<Names>> {
        let row = |amount: Amount| {
            TABLE.iter().find(|(key, _)| *key == amount.value()).map_or(Names::Unknown, |row| row.1)
        };
        match (source, lookup) {
            (Source::Table, _) => self.policy.amounts(request).map(|one| one.map(row)).collect(),
            (Source::Lookup, Lookup::Found(account)) => vec![Some(account.manager)],
            (Source::Lookup, Lookup::NotFound) => vec![Some(Names::Empty)],
            (Source::Lookup, Lookup::Failed) => vec![None],
        }
    }

    fn nominees(&self, names: Option<Names>, count: usize, among: &Candidates<'_>) -> Nominees {
        let is_named = |who: Reviewer| match names {
            Some(Names::One(one)) => person(who) == one,
            Some(Names::Either(one, other)) => [one, other].contains(&person(who)),
            Some(Names::Group(group)) => self.people.is_member(who, group),
            Some(Names::Empty | Names::Unknown) | None => false,
        };
        let can_approve = |who| self.can_approve(who, among);
        let accounts: Vec<_> =
            Reviewer::ALL.into_iter().filter(|who| is_named(*who) && can_approve(*who)).collect();
        let has_account = |one: &&Reviewer| accounts.iter().any(|who| person(*who) == **one);
        match names {
            _ if Reviewer::ALL.iter().filter(has_account).count() < count => Nominees::Fallback,
            Some(Names::Group(group)) => Nominees::Group(group),
            _ => Nominees::People(accounts),
        }
    }
}

impl Nomination {
    /// Adds those that mean other people than the earlier ones.
    pub(super) fn add(all: &mut Vec<Self>, new: Vec<Self>) {
        for one in new {
            if all.iter().all(|old| old.nominees != one.nominees) {
                all.push(one);
            }
        }
    }
}

impl Verdict {
    /// Whether data has the same names in both, whomever they stand for. An empty value is as good
    /// as one that cannot be read.
    pub(super) fn has_same_names(&self, other: &Self) -> bool {
        let names = |one: &Nomination| one.names.unwrap_or(Names::Empty);
        self.nominations.iter().map(names).eq(other.nominations.iter().map(names))
    }

    /// Whether a `from` could not be evaluated, so that nobody knows who should approve.
    pub(super) fn has_unknown_approvers(&self) -> bool {
        self.nominations.iter().any(|one| one.names.is_none())
    }

    /// Whether the same rules now take other approvers from data.
    pub(super) fn names_others_than(&self, earlier: &Self) -> bool {
        let is_kept = |old| self.quorum.named().any(|new| new == old);
        self.rules == earlier.rules && !earlier.quorum.named().all(is_kept)
    }

    /// Checks that the audit log names the approvers of an intent that was just held.
    pub(super) fn check_named(&self, view: &View) -> Check {
        let is_recorded = |(who, count): (&Nominees, _)| view.named.contains(&(who.clone(), count));
        let can_be_approved = !self.objections.is_empty() && !self.has(Severity::Block);
        let differs =
            view.phase == Phase::Held && can_be_approved && !self.quorum.named().all(is_recorded);
        Quorum.forbids(differs, "the audit log does not name the approvers")
    }
}

pub(super) fn with_seats(base: &quorum::Quorum, named: &[Named]) -> quorum::Quorum {
    let mut quorum = base.clone();
    named
        .iter()
        .flat_map(|(rule, entries)| seats(*rule, entries))
        .for_each(|it| quorum.require(it));
    quorum
}

/// The seats of one rule. Its entries never share one, so they never lower the number of people.
pub(super) fn seats(rule: Rule, entries: &[Vec<Nomination>]) -> Vec<Seats> {
    let escalates = matches!(rule, Rule::Approvers(Approvers::From(_, Demand::OneOrLaterSecurity)));
    let mut all: Vec<Seats> = Vec::new();
    for entry in entries {
        let mut own = Vec::new();
        for Nomination { count, nominees, .. } in entry {
            let mut holders = Holders::Named(nominees.clone());
            if all.iter().any(|seats| seats.holders == holders) {
                holders = Holders::Named(Nominees::Fallback);
            }
            let seats = Seats { holders, count: *count, escalates };
            if !own.contains(&seats) {
                own.push(seats);
            }
        }
        let holders: Vec<_> = own.iter().map(|seats| seats.holders.clone()).collect();
        own.retain(|seats| !holders.iter().any(|fewer| is_part_of(fewer, &seats.holders)));
        for new in own {
            match all.iter_mut().find(|old| old.holders == new.holders) {
                Some(old) => old.count += new.count,
                None => all.push(new),
            }
        }
    }
    all
}

fn is_part_of(fewer: &Holders, more: &Holders) -> bool {
    match (fewer, more) {
        (Holders::Named(Nominees::People(fewer)), Holders::Named(Nominees::People(more))) => {
            fewer.len() < more.len() && fewer.iter().all(|who| more.contains(who))
        }
        _ => false,
    }
}

/// What the entries of a rule lead to if none of them can be evaluated.
pub(super) fn unknown_nominations(rule: Rule) -> Vec<Vec<Nomination>> {
    let (sources, count) = entries(rule);
    vec![vec![Nomination { names: None, count, nominees: Nominees::Fallback }]; sources.len()]
}

/// The `from` of each entry of a rule, and the number of approvals that each needs.
fn entries(rule: Rule) -> (Vec<Source>, usize) {
    match rule {
        Rule::Approvers(Approvers::From(from, Demand::OneAndTable)) => {
            (vec![from, Source::Table], 1)
        }
        Rule::Approvers(Approvers::From(from, Demand::Two)) => (vec![from], 2),
        Rule::Approvers(Approvers::From(from, _)) => (vec![from], 1),
        _ => (Vec::new(), 0),
    }
}
