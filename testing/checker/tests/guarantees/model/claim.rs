//! The last moment at which the gate can stop a write: whether it may run, and whether it must.

use super::Guarantee::{
    Budgets, Duplicates, FreshLookups, NoNeedlessHold, Once, Order, Quorum, StandingLimits, Stops,
    WhatWasShown,
};
use super::intent::{Authority, Release};
use super::verdict::{Charge, Objection, Severity, Verdict};
use super::{Check, Intent, Model};
use crate::scenario::*;

/// For how long a look-up may be used without reading it again.
const LOOKUP_AGE_MAX: Seconds = 5;

impl Model {
    pub(super) fn claimed(&mut self, order: Option<Fields>, view: &View) -> Check {
        let (now, intent) = (self.now, &self.intents[&view.name]);
        if intent.is_undo() {
            return Stops.forbids(order.is_some(), "an undo was claimed");
        }
        if self.must_wait_for_lookup(intent, view) {
            return self.claim_postponed(order.is_some(), view);
        }
        if intent.is_paused() {
            return self.resumed(order.is_some(), view);
        }
        if let Some(undo) = intent.step_of
            && intent.phase == Phase::Allowed
            && matches!(view.phase, Phase::Held | Phase::Blocked | Phase::Cancelled)
        {
            NoNeedlessHold.forbids(view.phase == Phase::Held, "a step was held")?;
            self.step_may_end(intent, undo)?;
            match view.phase {
                Phase::Cancelled => self.intent(view.name).end_unclaimed(view.phase, now),
                _ => self.intent(view.name).end_without_effect(view.phase, now),
            }
            return Ok(());
        }
        match order {
            Some(fields) => {
                let differs = fields != intent.request.fields;
                WhatWasShown.forbids(differs, "the order has another payload")?;
                self.may_start(intent)?;
                self.may_run(intent, view.has_read)?;
                let verdict = self.judge_at_claim(intent, view.has_read);
                let is_booked_again = intent.step_of.is_none() && needs_booking(intent, &verdict);
                let intent = self.intent(view.name);
                intent.first_lookup = verdict.lookup.filter(|lookup| *lookup != Lookup::Failed);
                if let Some(release) = intent.release.as_mut().filter(|_| is_booked_again) {
                    release.verdict = verdict;
                }
                intent.phase = Phase::Claimed;
                intent.is_stalled = false;
                intent.awaits_lookup = false;
                intent.timer = Some(now);
            }
            None if intent.phase == Phase::Allowed && view.phase == Phase::Held => {
                NoNeedlessHold
                    .forbids(self.must_run(intent, view.has_read), "held again for no reason")?;
                let is_retried = release(intent).by != Authority::People
                    && !needs_review_of_amount(intent, &self.judge_with(intent, view.lookup));
                // Reviewers see these too, if the reasons list them.
                let exceeded = self.without_room(intent, &self.judge_with(intent, view.lookup));
                let shown = &mut self.intent(view.name).shown;
                shown.exceeded.extend(exceeded.iter().map(|(charge, _)| charge.total));
                shown.objections.splice(0..0, exceeded.into_iter().map(|(_, one)| one));
                self.ask_again(view)?;
                if is_retried {
                    self.begin_retries(view);
                }
            }
            None => {
                let is_stalled = |one: &Intent| one.phase == Phase::Allowed && one.is_stalled;
                let may_wait = self.may_start(intent).is_err()
                    || (self.waits_for_lookup(intent.name) && !view.has_read)
                    || self.has_earlier_in_queue(intent)
                    || self.queue(intent).any(is_stalled)
                    || self.earlier_in_queue(intent).any(Intent::is_held_with_failed_lookup)
                    || self
                        .earlier_in_queue(intent)
                        .any(|one| one.phase == Phase::Held && one.retries_preview);
                NoNeedlessHold.forbids(!may_wait, "a claim was refused")?;
            }
        }
        Ok(())
    }

    /// Checks what keeps a write from starting, whatever the rules say about it.
    pub(super) fn may_start(&self, intent: &Intent) -> Check {
        let has_run = intent.phase.is_running() || intent.phase == Phase::Succeeded;
        Once.forbids(has_run, "an intent was claimed twice")?;
        Stops.forbids(intent.phase != Phase::Allowed, "an intent ran that is not allowed")?;
        self.may_start_restore(intent)?;
        self.check_not_held_back(intent)?;
        let must_wait = self.queue(intent).any(|other| other.phase.is_running())
            || (self.has_earlier_in_queue(intent) && !intent.is_stalled);
        Order.forbids(must_wait, "a write ran before its turn")?;
        let is_repeat = self.others(intent).any(|other| self.occupies_window(other, intent));
        Duplicates.forbids(is_repeat, "a write ran in the dedup window of another")
    }

    /// Checks what keeps any attempt from starting.
    pub(super) fn check_not_held_back(&self, intent: &Intent) -> Check {
        let request = &intent.request;
        let is_frozen = self.freeze.is_some_and(|scope| match scope {
            FreezeScope::Everything => true,
            FreezeScope::Agent(agent) => agent == request.agent,
            FreezeScope::Resource(resource) => resource == request.resource,
        });
        Stops.forbids(is_frozen, "a frozen intent ran")?;
        Stops.forbids(self.recovery.is_frozen, "a write ran before the cluster took over")?;
        let is_suspended = self.people.is_agent_suspended[request.agent];
        Stops.forbids(is_suspended, "the intent of a suspended agent ran")
    }

    /// Checks that the release still covers what the rules say, with a look-up that is new enough.
    fn may_run(&self, intent: &Intent, has_read: bool) -> Check {
        if let Some(undo) = intent.step_of {
            return self.step_may_run(intent, undo);
        }
        let fresh = self.is_covered(intent, &self.judge_with(intent, None));
        if has_read || release(intent).by == Authority::People || self.policy.reads_before {
            return fresh;
        }
        self.is_covered(intent, &self.judge_with(intent, intent.shown.lookup))?;
        let is_old = self.now.time > intent.read_at.time + LOOKUP_AGE_MAX;
        FreshLookups.forbids(is_old && fresh.is_err(), "a write relied on an old look-up")?;
        let is_overtaken = self
            .queue(intent)
            .any(|other| other.release.is_some() && other.ended_at > Some(intent.read_at));
        FreshLookups.forbids(
            is_overtaken && fresh.is_err(),
            "a write relied on a look-up from before the previous write in its queue",
        )
    }

    fn judge_at_claim(&self, intent: &Intent, has_read: bool) -> Verdict {
        self.judge_with(intent, intent.shown.lookup.filter(|_| !has_read))
    }

    /// The budgets that lack room for an intent that must be booked again. It comes before the
    /// intents that still wait under a looser form of a budget.
    fn without_room(&self, intent: &Intent, now: &Verdict) -> Vec<(Charge, Objection)> {
        let lacks_room = |(charge, _): &(Charge, Objection)| {
            let counts = |other: &Intent, old: &Charge| keeps_place(other, old, charge);
            needs_booking(intent, now) && self.exceeds_with(intent, *charge, counts) == Some(true)
        };
        now.charges.iter().copied().zip(now.if_exceeded.clone()).filter(lacks_room).collect()
    }

    /// The verdict for an allowed intent, which keeps its place in the budgets that booked it.
    fn with_its_place(&self, intent: &Intent, now: &Verdict) -> Verdict {
        let mut verdict = now.clone();
        verdict.objections.retain(|one| one.guarantee() != Budgets);
        for (charge, objection) in self.without_room(intent, now) {
            if !is_booked(intent, &charge) || !self.is_in_window(release(intent).verdict.at) {
                verdict.objections.push(objection);
            }
        }
        verdict
    }

    fn is_covered(&self, intent: &Intent, now: &Verdict) -> Check {
        let approvals = &release(intent).approvals;
        let now = self.with_its_place(intent, now);
        let is_over =
            |one: &Objection| one.guarantee() == Budgets && one.severity == Severity::Block;
        Budgets.forbids(now.objections.iter().any(is_over), "a write ran above a hard budget")?;
        now.check_not_blocked()?;
        for objection in &now.objections {
            let is_new = !intent.shown.includes(objection);
            objection.guarantee().forbids(is_new, "a write ran despite a new objection")?;
        }
        let is_short = !now.objections.is_empty() && !now.is_approved_by(approvals);
        Quorum.forbids(is_short, "a write ran that now needs other approvers")?;

        let in_force = intent.shown.objections.iter().filter(|one| now.knew_rule_of(one));
        WhatWasShown.forbids(
            self.has_changed(intent, in_force.flat_map(Objection::has_read), &now),
            "a write ran although a looked-up value changed after its approval",
        )?;
        let is_reviewed = release(intent).by != Authority::Policy;
        WhatWasShown.forbids(
            is_reviewed && shows_other_amount(intent, &now),
            "a write ran although its declared amount changed after its approval",
        )?;
        WhatWasShown.forbids(
            is_reviewed && now.names_others_than(&intent.shown),
            "a write ran although data names other approvers since its approval",
        )?;
        StandingLimits.forbids(
            intent.has_standing_approval() && now.has_unknown_approvers(),
            "a standing approval covered an intent whose approvers are unknown",
        )?;
        self.check_pins(release(intent).sample_lookup, &now)?;
        self.check_bookings(intent, &now)
    }

    fn check_bookings(&self, intent: &Intent, now: &Verdict) -> Check {
        let then = &release(intent).verdict;
        let is_unedited = |id| {
            now.declared_amount == then.declared_amount
                && now.gates.iter().any(|gate| gate.id == id && then.gates.contains(gate))
        };
        for charge in now.charges.iter().filter(|charge| is_unedited(charge.total.gate)) {
            let mut booked = then.charges.iter();
            let booked = booked.find(|old| (old.total, old.value) == (charge.total, charge.value));
            Budgets.forbids(booked.is_none(), "a write ran that was not booked as it is now")?;
            let is_lower = booked.is_some_and(|old| old.max.is_none() || charge.max < old.max);
            let is_over = self.exceeds_budget(intent, *charge) == Some(true);
            Budgets.forbids(is_lower && is_over, "a write ran above a limit that has dropped")?;
        }
        Ok(())
    }

    /// Whether people approved, and a value has changed that is pinned or among these.
    fn has_changed(
        &self,
        intent: &Intent,
        fields: impl Iterator<Item = Field>,
        now: &Verdict,
    ) -> bool {
        let (Some(seen), Some(read)) = (intent.shown.lookup, now.lookup) else { return false };
        let differs = |field| seen.differs_in(read, field);
        release(intent).by == Authority::People && fields.chain(self.policy.pin).any(differs)
    }

    /// A write must run if it may, and nothing has changed that could justify a second review.
    fn must_run(&self, intent: &Intent, has_read: bool) -> bool {
        let (shown, then) = (&intent.shown, &release(intent).verdict);
        let now = self.with_its_place(intent, &self.judge_at_claim(intent, has_read));
        let needs_nobody = now.objections.is_empty() && release(intent).by == Authority::Policy;
        let is_same_question = now.has_same_policy(shown)
            && now.quorum == shown.quorum
            && now.row == shown.row
            && !self.has_new_record_over_balance(intent, &now)
            && !self.has_changed(
                intent,
                shown.objections.iter().flat_map(Objection::may_have_read),
                &now,
            );
        self.may_run(intent, has_read).is_ok()
            && (now.charges == then.charges
                || (now.lookup, now.declared_amount) == (shown.lookup, shown.declared_amount))
            && (needs_nobody || is_same_question)
    }

    /// The other intents with the same `order_by` key.
    fn queue(&self, intent: &Intent) -> impl Iterator<Item = &Intent> {
        self.others(intent).filter(|other| {
            intent.is_run_by_gate()
                && other.request.resource == intent.request.resource
                && other.request.account == intent.request.account
        })
    }

    fn has_earlier_in_queue(&self, intent: &Intent) -> bool {
        self.earlier_in_queue(intent).any(|other| {
            other.phase == Phase::Allowed
                || self.waits_only_for_retry(other)
                || other.waits_only_for_preview()
        })
    }

    fn earlier_in_queue(&self, intent: &Intent) -> impl Iterator<Item = &Intent> {
        self.queue(intent).filter(|other| other.submitted_at < intent.submitted_at)
    }

    pub(super) fn stalled(&mut self, name: Name) -> Check {
        self.may_start(&self.intents[&name])?;
        self.intent(name).is_stalled = true;
        Ok(())
    }

    pub(super) fn reported(&mut self, name: Name, attempt: Attempt) {
        let now = self.now;
        let intent = self.intent(name);
        intent.may_have_arrived |= matches!(attempt, Attempt::Unknown | Attempt::Paused);
        // An expired intent gets no new preview, so its drift only says that nothing was sent.
        let is_unsent = matches!(attempt, Attempt::NotStarted)
            || (matches!(attempt, Attempt::Drifted) && now.time >= intent.expires_at);
        let waits_again = is_unsent && !intent.may_have_arrived;
        match attempt {
            Attempt::Succeeded => intent.end(Phase::Succeeded, now),
            Attempt::FailedHalfway => intent.end(Phase::Failed, now),
            Attempt::FailedWithoutEffect => intent.end_without_effect(Phase::Failed, now),
            _ if intent.phase == Phase::InDoubt && !waits_again => {}
            Attempt::Unknown => intent.phase = Phase::InDoubt,
            Attempt::Paused => (intent.phase, intent.has_paused) = (Phase::InDoubt, true),
            _ if intent.has_resumed => (intent.phase, intent.has_paused) = (Phase::InDoubt, true),
            Attempt::Drifted if now.time < intent.expires_at => {
                intent.hold();
                intent.awaits_preview = true;
            }
            Attempt::NotStarted | Attempt::Drifted => {
                intent.phase = Phase::Allowed;
                intent.timer = Some(now);
            }
        }
    }
}

/// Whether the review page would show another declared amount. It shows none for a rollback.
fn shows_other_amount(intent: &Intent, now: &Verdict) -> bool {
    now.declared_amount != intent.shown.declared_amount && !intent.request.is_rollback()
}

/// Whether people or a budget have relied on a declared amount that has changed.
fn needs_review_of_amount(intent: &Intent, now: &Verdict) -> bool {
    let Release { by, verdict: then, .. } = release(intent);
    let differs = |new: &Charge| {
        let mut booked = then.charges.iter().filter(|old| old.total.gate == new.total.gate);
        booked
            .any(|old| old.budget == new.budget && (old.total, old.value) != (new.total, new.value))
    };
    shows_other_amount(intent, now) && (*by != Authority::Policy || now.charges.iter().any(differs))
}

/// Whether a budget is new to an allowed intent, or may be stricter than the one that booked it.
fn needs_booking(intent: &Intent, now: &Verdict) -> bool {
    !now.charges.iter().all(|new| is_booked(intent, new))
}

fn is_booked(intent: &Intent, new: &Charge) -> bool {
    release(intent).verdict.charges.iter().any(|old| {
        let is_lower = new.max.is_some() && (old.max.is_none() || new.max < old.max);
        (old.total, old.value) == (new.total, new.value) && !is_lower && !is_stricter(new, old)
    })
}

/// Whether a booking is sure of its room: its intent does not wait under a looser form of a budget.
pub(super) fn keeps_place(intent: &Intent, booked: &Charge, now: &Charge) -> bool {
    intent.phase != Phase::Allowed || !is_stricter(now, booked)
}

fn is_stricter(new: &Charge, old: &Charge) -> bool {
    let has_new_approvers = new.approvers.is_some() && new.approvers != old.approvers;
    let (new, old) = (new.budget, old.budget);
    let may_be_lower = new.max.zip(old.max).map_or(new.max != old.max, |(new, old)| new < old);
    may_be_lower || (new.blocks && !old.blocks) || has_new_approvers
}

fn release(intent: &Intent) -> &Release {
    intent.release.as_ref().expect("an allowed intent was released")
}
