//! A fault costs no vote: an approved write waits while its look-up meets a passing fault.

use super::Guarantee::{FreshLookups, NoNeedlessHold};
use super::intent::Authority;
use super::{Check, Intent, Model};
use crate::scenario::*;

impl Model {
    pub(crate) fn waits_for_lookup(&self, name: Name) -> bool {
        let intent = &self.intents[&name];
        intent.phase == Phase::Allowed && intent.awaits_lookup
    }

    /// Whether the look-up of a claim has met a fault whose end the intent waits for.
    pub(super) fn must_wait_for_lookup(&self, intent: &Intent, view: &View) -> bool {
        let is_approved = intent.release.as_ref().is_some_and(|one| one.by != Authority::Policy);
        if intent.phase != Phase::Allowed || !is_approved || !self.misses_answer(intent, view) {
            return false;
        }
        let Some(undo) = intent.step_of else {
            // Reviewers who saw it fail did not rely on it, but a new policy may read another one.
            let has_other_policy = !self.judge_with(intent, None).has_same_policy(&intent.shown);
            return intent.shown.lookup != Some(Lookup::Failed)
                || (has_other_policy && view.waits_for_lookup);
        };
        // A step waits only if it would be blocked.
        view.phase == Phase::Blocked
            || (view.waits_for_lookup && self.step_may_end(intent, undo).is_ok())
    }

    /// Whether a passing fault has met a look-up that an enforced rule reads. One that only a gate
    /// in shadow mode reads must not delay a write.
    pub(super) fn misses_answer(&self, intent: &Intent, view: &View) -> bool {
        view.has_met_passing_fault && self.judge_with(intent, None).lookup.is_some()
    }

    pub(super) fn claim_postponed(&mut self, is_granted: bool, view: &View) -> Check {
        FreshLookups.forbids(is_granted, "an approved write ran without its look-up")?;
        NoNeedlessHold.forbids(view.phase != Phase::Allowed, "a passing fault cost a vote")?;
        NoNeedlessHold.forbids(!view.waits_for_lookup, "a write does not say why it waits")?;
        self.may_start(&self.intents[&view.name])?;
        let intent = self.intent(view.name);
        (intent.awaits_lookup, intent.has_awaited_lookup) = (true, true);
        intent.is_stalled |= intent.is_run_by_gate();
        Ok(())
    }

    pub(super) fn step_postponed(&self, undo: &View) -> Check {
        let has_reason = undo.has_met_passing_fault && undo.waits_for_lookup;
        NoNeedlessHold.forbids(!has_reason, "an undo waits for no reason")
    }

    /// If another step came in between, the bank may have changed since it was read.
    pub(super) fn retried_after_approval(&mut self, was_interrupted: bool, view: &View) -> Check {
        NoNeedlessHold.forbids(view.phase != Phase::Allowed, "a retry cost a vote")?;
        let is_stuck = view.waits_for_lookup && !view.has_met_passing_fault && !was_interrupted;
        NoNeedlessHold.forbids(is_stuck, "a write still waits for a look-up that answers")?;
        self.intent(view.name).awaits_lookup = view.waits_for_lookup;
        Ok(())
    }
}
