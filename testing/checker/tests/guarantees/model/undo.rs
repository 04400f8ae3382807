//! An undo runs once it has its approvals, and releases no step that a rule blocks.
//!
//! The undos here cover one record or one guarded call, so each has at most one step.

use super::Guarantee::{NoNeedlessHold, Undo};
use super::intent::{Authority, Release};
use super::people::CastVote;
use super::submit::ROLLBACK_EXPIRY;
use super::verdict::Verdict;
use super::{Check, Intent, Model};
use crate::scenario::*;

impl Model {
    pub(super) fn undo_started(
        &mut self,
        name: Name,
        request: Request,
        selected: &[View],
        has_whole_rule: bool,
    ) -> Check {
        Undo.forbids(self.people.absent.contains(&STARTER), "a former reviewer started an undo")?;
        let (now, mut is_restricted) = (self.now, false);
        let mut undo = Intent::new(name, request, now);
        for view in selected {
            let one = self.intent(view.name);
            one.stored_lookup = view.lookup;
            let may_have_written = one.phase.is_running() || one.has_written();
            if one.phase.is_waiting() || (may_have_written && !one.request.is_rollback()) {
                undo.selected.push(one.name);
            }
            let is_copied = one.phase == Phase::Succeeded && !one.request.is_rollback();
            is_restricted |= is_copied && one.is_restricted;
            if one.phase.is_waiting() {
                one.end_unclaimed(Phase::Cancelled, now);
            } else if one.can_be_stopped() && !one.request.is_rollback() {
                one.stop_halfway(now);
            }
        }
        undo.first_policy = Some(self.policy.clone());
        undo.skipped_gates = self.gates_to_skip(&undo);
        undo.skipped_rules = self.rules_to_skip(&undo);
        undo.shown.quorum = self.quorum_of_undo(&undo, is_restricted, has_whole_rule);
        undo.expires_at = now.time + ROLLBACK_EXPIRY;
        // The starter may approve wherever a reviser may.
        undo.revisers.push(STARTER);
        self.intents.insert(name, undo);
        Ok(())
    }

    pub(super) fn undo_voted(&mut self, cast: CastVote, is_accepted: bool, view: &View) -> Check {
        let undo = &self.intents[&view.name];
        let quorum = self.with_later_demands(undo, undo.shown.quorum.clone());
        Undo.forbids(view.is_confirmed, "an undo was confirmed")?;
        let undo = self.intent(view.name);
        if view.asks_again {
            undo.hold();
            undo.is_with_people = true;
            undo.shown.quorum = quorum.clone();
        } else if is_accepted {
            let is_blind = cast.vote.digest == NamedDigest::Outdated;
            Undo.forbids(is_blind, "a vote counted for another version of an undo")?;
            undo.votes.push(cast);
        }
        if view.phase == Phase::Allowed {
            let undo = &self.intents[&view.name];
            let approvals = self.people.count(&undo.votes, undo);
            Undo.forbids(!quorum.is_met_by(&approvals), "too few people approved an undo")?;
            let verdict = Verdict::default();
            self.intent(view.name).allow(Release::new(Authority::People, approvals, verdict));
        }
        Ok(())
    }

    /// Checks that the gate has a reason to keep holding an undo after a vote.
    pub(super) fn undo_may_stay_held(&self, undo: &Intent, cast: CastVote) -> Check {
        let votes = [undo.votes.as_slice(), &[cast]].concat();
        let is_decisive = self.has_first_policy(undo)
            && !undo.is_with_people
            && cast.vote.digest == NamedDigest::Current
            && undo.shown.quorum.is_met_by(&self.people.count_certain(&votes, undo));
        NoNeedlessHold.forbids(is_decisive, "an undo stayed held with all of its approvals")
    }

    pub(super) fn step_submitted(&mut self, undo: Name, request: Request, view: &View) -> Check {
        Undo.forbids(self.step_of(undo).is_some(), "a step was submitted twice")?;
        let is_approved = self.intents[&undo].phase == Phase::Allowed;
        Undo.forbids(!is_approved, "an undo that is not allowed submitted a step")?;
        let mut step = Intent::new(view.name, request, self.now);
        (step.step_of, step.expires_at) = (Some(undo), self.intents[&undo].expires_at);
        self.may_request_restore(&step)?;
        step.shown = self.judge_step(&step);
        if view.phase == Phase::Allowed {
            self.step_may_run(&step, undo)?;
            let verdict = step.shown.clone();
            step.allow(Release::new(Authority::People, Vec::new(), verdict));
        } else {
            self.step_may_end(&step, undo)?;
            let misses_answer = self.misses_answer(&step, view);
            NoNeedlessHold.forbids(misses_answer, "a passing fault stopped a step")?;
            step.end_without_effect(Phase::Blocked, self.now);
        }
        self.intents.insert(view.name, step);
        Ok(())
    }

    pub(super) fn undo_finished(&mut self, undo: Name, is_partial: bool) -> Check {
        let (now, step) = (self.now, self.step_of(undo).map(|step| (step.name, step.phase)));
        match (self.intents[&undo].phase, step) {
            (Phase::Held, _) | (Phase::Allowed, Some((_, Phase::Allowed | Phase::Claimed))) => {
                return Undo.forbids(true, "an undo finished too early");
            }
            (Phase::Allowed, None | Some((_, Phase::Succeeded))) if !is_partial => {
                self.intent(undo).end(Phase::Succeeded, now);
            }
            (Phase::Allowed, _) => self.intent(undo).end(Phase::Failed, now),
            (_, Some((step, Phase::Allowed))) => {
                self.intent(step).end_unclaimed(Phase::Cancelled, now);
            }
            _ => {}
        }
        Ok(())
    }

    pub(super) fn step_may_run(&self, step: &Intent, undo: Name) -> Check {
        let undo = &self.intents[&undo];
        Undo.forbids(undo.phase != Phase::Allowed, "a step ran after its undo was stopped")?;
        let quorum = self.with_later_demands(undo, undo.shown.quorum.clone());
        let is_met = undo.release.as_ref().is_some_and(|one| quorum.is_met_by(&one.approvals));
        Undo.forbids(!is_met, "a step ran that now needs other approvers")?;
        self.judge_step(step).check_not_blocked()
    }

    /// Checks that the gate has a reason to end a step without running it.
    pub(super) fn step_may_end(&self, step: &Intent, undo: Name) -> Check {
        let has_same_policy = self.has_first_policy(&self.intents[&undo]);
        let must_run = has_same_policy && self.step_may_run(step, undo).is_ok();
        NoNeedlessHold.forbids(must_run, "a step was stopped for no reason")
    }

    /// A step is neither checked against budgets nor booked in them.
    fn judge_step(&self, step: &Intent) -> Verdict {
        let mut verdict = self.judge_with(step, None);
        verdict.objections.retain(|one| !matches!(one.rule, Some(Rule::Budget(_))));
        verdict.charges.clear();
        verdict
    }

    fn has_first_policy(&self, undo: &Intent) -> bool {
        undo.first_policy.as_ref() == Some(&self.policy)
    }

    fn step_of(&self, undo: Name) -> Option<&Intent> {
        self.intents.values().find(|one| one.step_of == Some(undo))
    }
}
