//! When an intent whose look-up failed may be judged again without a reviewer, and when it must.

use super::Guarantee::{Blocks, FailsClosed, FreshLookups, NoNeedlessHold, WhatWasShown};
use super::verdict::{Objection, Severity};
use super::{Check, Intent, Model};
use crate::scenario::*;

impl Model {
    /// Notes that the gate has just judged an intent on which no reviewer has acted.
    pub(super) fn begin_retries(&mut self, view: &View) {
        let is_passing = view.has_met_passing_fault
            && Bank::has_passing_faults(self.intents[&view.name].request.account);
        let by_default = view.retries_by_default && is_passing && !self.policy.reads_before;
        let until = self.policy.retries.then_some(self.now.time + RETRY);
        let until = until.or(by_default.then_some(Seconds::MAX));
        let intent = self.intent(view.name);
        intent.retried_until = until.filter(|_| view.lookup.is_some() && can_be_retried(intent));
    }

    /// Whether nobody may approve an intent, because its look-up is retried.
    pub(super) fn refuses_votes(&self, intent: &Intent, view: &View) -> bool {
        view.retries_by_default
            && intent.retried_until > Some(self.now.time)
            && can_be_retried(intent)
    }

    pub(super) fn waits_only_for_retry(&self, intent: &Intent) -> bool {
        intent.retried_until > Some(self.now.time)
            && can_be_retried(intent)
            && !may_need_reviewer(intent)
    }

    pub(super) fn retried(&mut self, was_interrupted: bool, view: &View) -> Check {
        let (now, intent) = (self.now, &self.intents[&view.name]);
        let is_retried = can_be_retried(intent) && intent.retried_until > Some(now.time);
        let fresh = self.judge_with(intent, None);
        let is_due =
            |lookup| is_retried && !intent.awaits_preview && lookup != Some(Lookup::Failed);
        if !view.asks_again {
            let says_so = view.has_reason("lookup_retrying");
            let is_untrue = says_so != is_retried && !was_interrupted;
            WhatWasShown.forbids(is_untrue, "the reasons are wrong about retries")?;
            let is_stuck = is_due(fresh.lookup) && !was_interrupted;
            return NoNeedlessHold.forbids(is_stuck, "a look-up was not retried");
        }
        FailsClosed.forbids(!is_due(view.lookup), "a retry judged an intent that was not due")?;
        let is_stale =
            view.lookup.is_some_and(|read| read != self.bank.look_up(intent.request.account));
        FreshLookups.forbids(is_stale, "a retry was judged by an old look-up")?;
        let (must_block, is_blocked) = (fresh.has(Severity::Block), view.phase == Phase::Blocked);
        Blocks.forbids(must_block && !is_blocked, "a retry did not block")?;
        NoNeedlessHold.forbids(is_blocked && !must_block, "a retry blocked for no reason")?;
        let needs_approval = intent.shown.objections.iter().any(Objection::is_certain);
        let is_free = view.phase == Phase::Allowed && view.standing.is_none();
        FailsClosed
            .forbids(needs_approval && is_free, "a retry lifted the hold of another rule")?;

        let may_stay_held = may_need_reviewer(intent);
        self.intent(view.name).shown.objections.clear();
        self.ask_again(view)?;
        let intent = self.intent(view.name);
        if is_blocked {
            intent.end_without_effect(Phase::Blocked, now);
            return Ok(());
        }
        intent.is_with_people = may_stay_held && fresh.objections.is_empty();
        if view.awaits_preview { Ok(()) } else { self.decided_alone(view) }
    }
}

fn can_be_retried(intent: &Intent) -> bool {
    intent.is_held_with_failed_lookup()
        && !intent.has_met_precaution
        && !intent.shown.has(Severity::Block)
        && intent.shown.objections.iter().all(|one| one.gate.is_some())
        && intent.shown.objections.iter().all(|one| one.rule != Some(Rule::RateLimit))
}

/// Whether a rule objects for another reason than the failed look-up.
fn may_need_reviewer(intent: &Intent) -> bool {
    let mut objections = intent.shown.objections.iter();
    objections.any(|one| one.is_certain() || one.may_have_read().next().is_none())
}
