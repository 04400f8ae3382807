//! A write that is paused halfway resumes, unless a new rule blocks it or somebody stops it.

use super::Guarantee::{NoNeedlessHold, Stops, Undo};
use super::verdict::Severity;
use super::{Check, Intent, Model};
use crate::scenario::*;

impl Model {
    /// Checks the claim of a paused write.
    pub(super) fn resumed(&mut self, is_granted: bool, view: &View) -> Check {
        let (now, intent) = (self.now, &self.intents[&view.name]);
        let mut verdict = self.judge_with(intent, intent.first_lookup.filter(|_| !view.has_read));
        // It keeps its place in budgets and order rules.
        verdict.objections.retain(|one| {
            !matches!(
                one.rule,
                Some(Rule::Budget(_) | Rule::RequireEarlier(_) | Rule::HoldAfter(_))
            )
        });
        let is_blocked = verdict.check_not_blocked().is_err();
        let may_recover = !verdict.has(Severity::Block) && verdict.lookup == Some(Lookup::Failed);
        let is_undo_over =
            intent.step_of.is_some_and(|undo| self.intents[&undo].phase != Phase::Allowed);
        let must_stop = is_undo_over || (is_blocked && !may_recover);
        let is_expired = now.time >= self.expiry_of(intent);
        if is_granted {
            self.check_not_held_back(intent)?;
            Stops.forbids(is_expired, "a paused write resumed after its expiry")?;
            Stops.forbids(is_blocked, "a paused write resumed although a new rule blocks it")?;
            Undo.forbids(is_undo_over, "a step resumed after its undo was stopped")?;
            let intent = self.intent(view.name);
            (intent.phase, intent.timer) = (Phase::Claimed, Some(now));
            (intent.has_paused, intent.has_resumed) = (false, true);
        } else if view.phase == Phase::Failed {
            NoNeedlessHold.forbids(!must_stop, "a paused write was stopped for no reason")?;
            Stops
                .forbids(!intent.can_be_stopped(), "a write in doubt was taken for a paused one")?;
            self.intent(view.name).stop_halfway(now);
        } else if self.check_not_held_back(intent).is_ok() && !is_expired {
            Stops.forbids(must_stop && intent.can_be_stopped(), "a blocked write stayed paused")?;
            NoNeedlessHold.forbids(!must_stop && !is_blocked, "a paused write did not resume")?;
        }
        Ok(())
    }

    /// A step lasts as long as its undo.
    fn expiry_of(&self, intent: &Intent) -> Seconds {
        intent.step_of.map_or(intent.expires_at, |undo| self.intents[&undo].expires_at)
    }
}

impl Intent {
    pub(crate) fn is_paused(&self) -> bool {
        self.phase == Phase::InDoubt && self.has_paused
    }

    /// After a restore, nobody knows whether the lost cluster has sent more of it.
    pub(super) fn can_be_stopped(&self) -> bool {
        self.is_paused() && !self.was_released_at_restore
    }

    /// It keeps its bookings and its dedup windows.
    pub(super) fn stop_halfway(&mut self, now: super::Moment) {
        self.was_stopped_halfway = true;
        self.end(Phase::Failed, now);
    }
}
