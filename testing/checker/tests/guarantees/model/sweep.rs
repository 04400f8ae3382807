//! When the leader's sweep asks other approvers from data, and which votes may stay then.

use super::Guarantee::{FreshLookups, NoNeedlessHold, Quorum, WhatWasShown};
use super::verdict::{Severity, Verdict};
use super::{Check, Intent, Model, Violation};
use crate::scenario::*;

/// The longest pause after a look-up has failed.
const BACK_OFF_MAX: Seconds = 30;

impl Model {
    pub(super) fn swept(&mut self, intents: &[Swept]) -> Check {
        if intents.iter().any(|one| one.view.has_met_passing_fault) {
            self.sweep_failed_at = Some(self.now.time);
        }
        for one in intents {
            if one.view.asks_again {
                self.asked_others(one)?;
            } else if one.is_followed {
                let is_due = self.must_ask_others(&self.intents[&one.view.name]);
                Violation::unless_live(is_due, "an intent still asks its former approvers")?;
            }
        }
        Ok(())
    }

    fn asked_others(&mut self, Swept { view, kept_votes, .. }: &Swept) -> Check {
        let intent = &self.intents[&view.name];
        let (before, has_left) = (intent.shown.clone(), self.names_absentee(intent));
        let now = self.with_present_people(intent, view.lookup);
        let is_same = now.quorum.named().count() == before.quorum.named().count()
            && !names_new_approvers(&now, &before);
        NoNeedlessHold.forbids(is_same, "a sweep asked the same approvers again")?;
        let has_same_policy = now.has_same_policy(&before);
        let is_needless = has_same_policy && !has_left && view.lookup != before.lookup;
        NoNeedlessHold.forbids(is_needless, "a look-up was repeated although nobody had left")?;
        if has_left && has_same_policy {
            let is_stale = !now.has_same_names(&self.with_present_people(intent, None));
            FreshLookups.forbids(is_stale, "the successor of an approver was not looked up")?;
        }
        let Some(voters) = kept_votes else {
            // Nobody can have voted while a blocking rule was unchecked.
            let is_lost = has_same_policy
                && !before.has(Severity::Unchecked)
                && !self.policy_changed_since(&before)
                && now.has_same_names(&before);
            NoNeedlessHold.forbids(is_lost, "votes were dropped although no name had changed")?;
            return self.ask_again(view);
        };
        let differs = !now.has_same_names(&before) || view.lookup != before.lookup;
        WhatWasShown.forbids(differs, "votes stayed although data names other approvers")?;
        Quorum.forbids(view.phase != Phase::Held, "a sweep released an intent")?;
        let intent = self.intent(view.name);
        intent.votes.retain(|cast| voters.contains(&cast.vote.by));
        intent.has_other_approvers = true;
        (intent.shown.quorum, intent.shown.nominations) = (now.quorum, now.nominations);
        intent.shown.quorum.insiders_only = before.quorum.insiders_only;
        intent.shown.check_named(view)
    }

    fn must_ask_others(&self, intent: &Intent) -> bool {
        if self.sweep_failed_at.is_some_and(|at| self.now.time < at + BACK_OFF_MAX) {
            return false;
        }
        let shown = &intent.shown;
        let now = self.with_present_people(intent, shown.lookup);
        let needs_no_read = (now.has_same_policy(shown) && !self.policy_changed_since(shown))
            || (now.lookup.or(shown.lookup).is_none() && !self.policy.reads_before);
        self.names_absentee(intent)
            || (needs_no_read
                && !shown.has(Severity::Unchecked)
                && !shown.nominations.is_empty()
                && names_new_approvers(&now, shown))
    }

    fn policy_changed_since(&self, verdict: &Verdict) -> bool {
        verdict.at < self.policy_changed_at
    }

    fn names_absentee(&self, intent: &Intent) -> bool {
        intent.shown.quorum.named().any(|(who, _)| match who {
            Nominees::People(people) => people.iter().any(|one| self.people.absent.contains(one)),
            Nominees::Group(_) | Nominees::Fallback => false,
        })
    }
}

fn names_new_approvers(now: &Verdict, before: &Verdict) -> bool {
    let is_kept = |new| before.quorum.named_seats().any(|old| old == new);
    !now.quorum.named_seats().all(is_kept)
}
