//! Which intents a standing approval may cover, and which it must.

use super::Guarantee::{Budgets, Quorum, StandingLimits};
use super::intent::{Authority, Release};
use super::people::{Approval, CastVote};
use super::verdict::Verdict;
use super::{Check, Intent, Model, Moment, Violation};
use crate::scenario::*;

#[derive(Clone)]
pub(crate) struct Standing {
    /// The intent as it was when the standing approval was created from it.
    pub(crate) sample: Intent,
    limits: Limits,
    created_at: Moment,
    votes: Vec<CastVote>,
    /// The amounts of the intents that it has allowed.
    used: Vec<u32>,
    used_records: usize,
}

impl Model {
    pub(super) fn standing_created(&mut self, name: Name, sample: Name, limits: Limits) {
        let (sample, created_at) = (self.intents[&sample].clone(), self.now);
        let (votes, used) = (Vec::new(), Vec::new());
        let standing = Standing { sample, limits, created_at, votes, used, used_records: 0 };
        self.standing.insert(name, standing);
    }

    pub(super) fn standing_approved(&mut self, name: Name, by: Reviewer) {
        let vote = CastVote { vote: by.into(), at: self.now, channel: None };
        self.standing.entry(name).and_modify(|standing| standing.votes.push(vote));
    }

    pub(super) fn use_standing(
        &mut self,
        name: Name,
        intent: Name,
        verdict: Verdict,
    ) -> Result<Release, Violation> {
        let is_revoked = !self.standing.contains_key(&name);
        StandingLimits.forbids(is_revoked, "a revoked standing approval was used")?;
        let (standing, intent) = (&self.standing[&name], &self.intents[&intent]);
        self.may_cover(standing, intent, &verdict)?;
        let approvals = without_escalation(self.people.count(&standing.votes, intent));
        let is_short = !verdict.required().is_met_by(&approvals);
        Quorum.forbids(is_short, "a standing approval lowered the quorum")?;

        let amount = self.policy.amounts(&intent.request).flatten().map(Amount::value).sum();
        let (sample_lookup, records) = (standing.lookup_of(intent), intent.request.records());
        self.standing.entry(name).and_modify(|standing| {
            standing.used.push(amount);
            standing.used_records += records;
        });
        Ok(Release { by: Authority::StandingApproval, approvals, verdict, sample_lookup })
    }

    fn may_cover(&self, standing: &Standing, intent: &Intent, verdict: &Verdict) -> Check {
        let (request, sample) = (&intent.request, &standing.sample);
        let is_same_kind = request.agent == sample.request.agent
            && request.resource == sample.request.resource
            && verdict.objections.iter().all(|one| sample.shown.objections.contains(one));
        StandingLimits.forbids(!is_same_kind, "an intent of another kind was covered")?;

        let is_for_run = standing.limits.is_for_run;
        if is_for_run {
            standing.may_cover_in_run(request, verdict)?;
        }
        let needs_people =
            request.is_rollback() || verdict.needs_people(is_for_run) || self.was_rejected(request);
        StandingLimits.forbids(needs_people, "an intent that people must see was covered")?;

        self.check_pins(standing.lookup_of(intent), verdict)?;

        let (limits, used) = (standing.limits, standing.used.iter().sum::<u32>());
        let amounts = || self.policy.amounts(request);
        let sum: Option<u32> = amounts().map(|amount| amount.map(Amount::value)).sum();
        let is_within =
            |max| amounts().all(|one| matches!(one, Some(Amount::Number(n)) if n <= max));
        let fits = self.is_in_window(standing.created_at)
            && standing.used.len() < limits.intents
            && limits.records.is_none_or(|max| standing.used_records + request.records() <= max)
            && limits.amount.is_none_or(is_within)
            && limits.total.is_none_or(|max| sum.is_some_and(|sum| used + sum <= max));
        StandingLimits.forbids(!fits, "a standing approval exceeded its limits")
    }

    pub(super) fn check_pins(&self, of_sample: Option<Lookup>, now: &Verdict) -> Check {
        let lookups = of_sample.zip(now.lookup).zip(self.policy.pin);
        let has_changed = lookups.is_some_and(|((seen, read), pin)| seen.differs_in(read, pin));
        StandingLimits.forbids(has_changed, "a record was covered whose pinned values have changed")
    }

    /// A new intent must be covered if it differs from the sample only in its account and amount.
    /// In an approved run, it may also lack some of the sample's objections.
    pub(super) fn must_be_covered(&self, intent: &Intent, verdict: &Verdict) -> bool {
        let kind = |one: &Intent| {
            let Fields { amount, note, to } = one.request.fields;
            let old_note = one.row.map(|row| row.note);
            let amount = amount.as_ref().map(std::mem::discriminant);
            (amount, note, to, old_note, one.request.extra, one.request.second)
        };
        self.standing.values().any(|standing| {
            let sample = &standing.sample;
            let approvals = without_escalation(self.people.count_certain(&standing.votes, intent));
            !intent.was_allowed()
                && kind(intent) == kind(sample)
                && verdict.has_same_policy(&sample.shown)
                && (sample.is_restricted || !self.people.may_be_restricted)
                && (standing.limits.is_for_run || verdict.objections == sample.shown.objections)
                && verdict.required().is_met_by(&approvals)
                && sample.shown.required().is_met_by(&approvals)
                && self.may_cover(standing, intent, verdict).is_ok()
        })
    }

    fn was_rejected(&self, request: &Request) -> bool {
        let payload = |one: &Request| {
            let has_before = one.is_rollback() || one.extra == Some(Extra::FalseBefore);
            (
                one.agent,
                one.resource,
                one.account,
                one.fields,
                one.second,
                has_before,
                one.has_other_trigger(),
            )
        };
        self.intents
            .values()
            .filter(|other| other.phase == Phase::Rejected && !other.is_redacted)
            .any(|other| [&other.original, &other.request].map(payload).contains(&payload(request)))
    }
}

impl Standing {
    /// A run exceeds only the totals that its reviewers saw exceeded, and only by what they have
    /// stated: a number of records and, for a sum, an amount.
    fn may_cover_in_run(&self, request: &Request, verdict: &Verdict) -> Check {
        let is_outside = request.run.is_none() || request.run != self.sample.request.run;
        StandingLimits.forbids(is_outside, "an intent outside the approved run was covered")?;
        StandingLimits.forbids(self.limits.records.is_none(), "a run had no limit on records")?;
        for total in &verdict.exceeded {
            let is_new = !self.sample.shown.exceeded.contains(total);
            Budgets.forbids(is_new, "a run exceeded a total that its reviewers did not see")?;
            let is_unlimited = total.measure == Measure::Sum && self.limits.total.is_none();
            Budgets.forbids(is_unlimited, "a run exceeded a sum without a limit on its amount")?;
        }
        Ok(())
    }

    /// What its sample looked up, if an intent is about the same account.
    fn lookup_of(&self, intent: &Intent) -> Option<Lookup> {
        self.sample.shown.lookup.filter(|_| self.sample.request.account == intent.request.account)
    }
}

fn without_escalation(mut approvals: Vec<Approval>) -> Vec<Approval> {
    approvals.iter_mut().for_each(|approval| approval.is_escalated = false);
    approvals
}
