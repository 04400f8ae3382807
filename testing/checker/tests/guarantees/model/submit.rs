//! Decisions that the gate makes without a reviewer: at a submit, and after a preview.

use super::Guarantee::{Blocks, Duplicates, FreshLookups, NoNeedlessHold, Stops, WhatWasShown};
use super::intent::{Authority, Release};
use super::verdict::Severity;
use super::{Check, Intent, Model};
use crate::scenario::*;

/// A rollback and an undo have the default expiry.
pub(super) const ROLLBACK_EXPIRY: Seconds = 3 * 24 * 3_600;

impl Model {
    pub(super) fn submitted(
        &mut self,
        name: Name,
        request: Request,
        mode: SubmitMode,
        answer: &Answer,
    ) -> Check {
        let (mut intent, joins) = (Intent::new(name, request, self.now), mode.joins());
        if let Answer::Created(View { original: Some(original), .. }) = answer {
            intent.inherit_restrictions(&self.intents[original]);
        }
        intent.shown = self.judge_with(&intent, None);
        intent.first_rules =
            Some(intent.shown.gates.iter().flat_map(|gate| gate.rules.clone()).collect());
        if request.is_rollback() {
            intent.expires_at = self.now.time + ROLLBACK_EXPIRY;
        } else {
            intent.windows = intent.shown.gates_with(Rule::Dedup);
        }
        self.check_admission(&intent, joins, answer)?;
        let Answer::Created(view) = answer else { return Ok(()) };
        self.may_request_restore(&intent)?;

        let (must_block, is_blocked) =
            (intent.shown.has(Severity::Block), view.phase == Phase::Blocked);
        let escape = if self.is_near_miss(&request) {
            "a near miss escaped a blocking rule"
        } else if self.policy.reads_before && intent.has_lookup() {
            "a blocking rule did not see the other fields of a record"
        } else {
            "a submit was not blocked"
        };
        Blocks.forbids(must_block && !is_blocked, escape)?;
        NoNeedlessHold.forbids(is_blocked && !must_block, "a submit was blocked for no reason")?;
        let is_stale = view.lookup.is_some_and(|read| read != self.bank.look_up(request.account));
        FreshLookups.forbids(is_stale, "a submit was judged by an old look-up")?;

        intent.shown.check_named(view)?;

        intent.is_joinable = joins || view.phase == Phase::Held;
        intent.awaits_preview = view.awaits_preview;
        if view.phase == Phase::Held && intent.rules().any(|rule| rule == Rule::ExpiresSoon) {
            intent.expires_at = self.now.time + SHORT_EXPIRY;
        }
        if is_blocked {
            intent.end_without_effect(Phase::Blocked, self.now);
        }
        self.intents.insert(name, intent);
        if !is_blocked {
            self.take_precaution(Some(mode), view)?;
        }
        self.begin_retries(view);
        if is_blocked || view.awaits_preview { Ok(()) } else { self.decided_alone(view) }
    }

    /// Checks whether the submit should have created an intent.
    fn check_admission(&self, intent: &Intent, joins: bool, answer: &Answer) -> Check {
        let request = intent.request;
        let is_suspended = self.people.is_agent_suspended[request.agent];
        let may_join =
            |other: &Intent| joins && other.original.is_same_call(request) && other.phase.is_open();
        let repeats = |other: &Intent| {
            let has_key =
                |one: &Request| one.agent == request.agent && one.extra == Some(Extra::Key);
            (has_key(&request) && has_key(&other.request)) || self.occupies_window(other, intent)
        };
        match answer {
            Answer::Refused => NoNeedlessHold.forbids(!is_suspended, "a submit was refused"),
            Answer::Joined(first) => {
                Duplicates.forbids(!may_join(&self.intents[first]), "a different intent was joined")
            }
            Answer::DuplicateOf(first) => NoNeedlessHold
                .forbids(!repeats(&self.intents[first]), "a new action was called a duplicate"),
            Answer::Created(view) => {
                Stops.forbids(is_suspended, "a suspended agent submitted an intent")?;
                let must_join = self.others(intent).any(|one| one.is_joinable && may_join(one));
                Duplicates.forbids(must_join, "an equal intent was not joined")?;
                let is_repeat = view.phase != Phase::Blocked && self.others(intent).any(repeats);
                Duplicates.forbids(is_repeat, "a duplicate was accepted")
            }
        }
    }

    /// Whether the first intent keeps open a dedup window that the second one needs.
    pub(super) fn occupies_window(&self, first: &Intent, second: &Intent) -> bool {
        second.windows.iter().any(|gate| self.occupies(first, second, *gate))
    }

    /// An intent that moves on opens its windows again, unless a later intent has them by now.
    pub(super) fn reopen_windows(&mut self, name: Name) {
        let intent = &self.intents[&name];
        let mut lost = intent.windows.clone();
        lost.retain(|gate| self.others(intent).any(|other| self.occupies(other, intent, *gate)));
        self.intent(name).lost_windows = lost;
    }

    fn occupies(&self, first: &Intent, second: &Intent, gate: usize) -> bool {
        let is_left_to_agent = first.phase == Phase::Allowed && !first.is_run_by_gate();
        let is_open = (first.phase.is_open() && !is_left_to_agent)
            || first.timer.is_some_and(|at| self.is_in_window(at));
        let is_current =
            is_open && first.windows.contains(&gate) && !first.lost_windows.contains(&gate);
        let mut replaced = first.replaced_windows.iter();
        (is_current || replaced.any(|(old, since)| *old == gate && self.is_in_window(*since)))
            && first.request.resource == second.request.resource
            && first.request.account == second.request.account
    }

    /// The gate has allowed or held an intent, and no reviewer took part.
    pub(super) fn decided_alone(&mut self, view: &View) -> Check {
        self.take_precaution(None, view)?;
        let intent = &self.intents[&view.name];
        let verdict = self.judge_with(intent, view.lookup);
        if view.phase == Phase::Held {
            let is_hidden = verdict.objections.iter().any(|one| !one.is_shown_in(view));
            WhatWasShown.forbids(is_hidden, "an objection is missing from the reasons")?;
            if !intent.is_with_people {
                NoNeedlessHold.forbids(verdict.objections.is_empty(), "held without objection")?;
                let is_covered = self.must_be_covered(intent, &verdict);
                NoNeedlessHold.forbids(is_covered, "held despite a standing approval")?;
            }
            self.intent(view.name).is_with_people = true;
            return Ok(());
        }
        verdict.check_not_blocked()?;
        WhatWasShown.forbids(!intent.revisers.is_empty(), "a revision needed no approval")?;
        let release = match view.standing {
            Some(standing) => self.use_standing(standing, view.name, verdict)?,
            None => {
                if let Some(objection) = verdict.objections.first() {
                    objection.guarantee().forbids(true, "policy allowed what a rule holds")?;
                }
                Release::new(Authority::Policy, Vec::new(), verdict)
            }
        };
        self.intent(view.name).allow(release);
        Ok(())
    }
}
