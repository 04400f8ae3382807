//! What reviewers do with a held intent: approve it, revise it or end it.

use super::Guarantee::{Blocks, Duplicates, NoNeedlessHold, Quorum, Stops, WhatWasShown};
use super::intent::{Authority, Release};
use super::people::CastVote;
use super::verdict::{Cause, Objection, Severity, Verdict};
use super::{Check, Intent, Model};
use crate::scenario::*;

impl Model {
    pub(super) fn voted(&mut self, cast: CastVote, is_accepted: bool, views: &[View]) -> Check {
        for view in views {
            let intent = &self.intents[&view.name];
            if intent.phase != Phase::Held {
                continue;
            }
            // In a decision on many, any of the others can be the reason for a refusal.
            let needs_reason = views.len() == 1 && view.phase == Phase::Held;
            if intent.is_undo() {
                if needs_reason {
                    self.undo_may_stay_held(intent, cast)?;
                }
                self.undo_voted(cast, is_accepted, view)?;
                continue;
            }
            let verdict = self.judge_with(intent, intent.shown.lookup);
            if needs_reason {
                self.may_stay_held(intent, &verdict, cast, view)?;
            }
            if view.asks_again {
                self.asked_again_at_vote(&verdict, view)?;
            } else if is_accepted {
                self.vote_accepted(cast, verdict, view)?;
            }
        }
        Ok(())
    }

    /// If nothing is judged anew, the last vote only adds reasons. Those of `hold_after` that stay
    /// are still about the intents that they were about.
    fn asked_again_at_vote(&mut self, now: &Verdict, view: &View) -> Check {
        let shown = &self.intents[&view.name].shown;
        let is_extended = now.has_same_policy(shown) && !view.has_read && !self.policy.reads_before;
        let stays = |one: &Objection| matches!(one.cause, Cause::After(_)) && one.is_shown_in(view);
        let mut kept = shown.objections.clone();
        kept.retain(|one| is_extended && stays(one));
        self.ask_again(view)?;
        let objections = &mut self.intent(view.name).shown.objections;
        kept.retain(|one| !objections.contains(one));
        objections.extend(kept);
        Ok(())
    }

    fn vote_accepted(&mut self, cast: CastVote, verdict: Verdict, view: &View) -> Check {
        let is_early = self.refuses_votes(&self.intents[&view.name], view);
        WhatWasShown.forbids(is_early, "a vote counted while the look-up was retried")?;
        self.intent(view.name).votes.push(cast);
        self.intent(view.name).retried_until = None;
        let intent = &self.intents[&view.name];
        let voters = [cast.vote.by, cast.vote.on_behalf_of.unwrap_or(cast.vote.by)];
        let is_by_outsider = voters.iter().any(|who| self.is_hidden_from(*who, intent));
        WhatWasShown.forbids(is_by_outsider, "an outsider voted on a restricted intent")?;
        let is_blind = intent.awaits_preview || cast.vote.digest == NamedDigest::Outdated;
        WhatWasShown
            .forbids(is_blind, "a vote counted for a version that the voter did not see")?;
        let is_by_owner = intent.requester().is_some_and(|owner| voters.contains(&owner));
        let is_mislabelled = view.is_confirmed != is_by_owner;
        Quorum.forbids(is_mislabelled, "the audit log confuses approvals and confirmations")?;
        // If no rule holds the intent any more, the owner answers those that did.
        let asking =
            if is_by_owner && verdict.objections.is_empty() { &intent.shown } else { &verdict };
        if is_by_owner {
            let is_enough = asking.is_approved_by(&self.people.count(&[cast], intent));
            let may_confirm = is_enough && !view.has_built_in_reason();
            Quorum.forbids(!may_confirm, "an owner confirmed what only others may approve")?;
        }
        if view.phase == Phase::Held {
            let mut own = verdict.objections.iter().filter(|one| !one.depends_on_other_intents());
            let is_blocked = own.any(|one| one.severity != Severity::Hold);
            return Blocks.forbids(is_blocked, "a vote counted despite a blocking rule");
        }
        verdict.check_not_blocked()?;
        for objection in &verdict.objections {
            let is_new = !intent.shown.includes(objection);
            objection.guarantee().forbids(is_new, "people were not told of an objection")?;
        }
        let approvals = self.people.count(&intent.votes, intent);
        Quorum.forbids(!asking.is_approved_by(&approvals), "too few people approved")?;
        self.intent(view.name).allow(Release::new(Authority::People, approvals, verdict));
        Ok(())
    }

    /// Checks that the gate has a reason to keep holding an intent after a vote.
    fn may_stay_held(&self, intent: &Intent, now: &Verdict, cast: CastVote, view: &View) -> Check {
        let shown = &intent.shown;
        let votes = [intent.votes.as_slice(), &[cast]].concat();
        let is_void = intent.requester() == Some(cast.vote.by) && view.has_built_in_reason();
        let is_decisive = !intent.awaits_preview
            && !is_void
            && !self.refuses_votes(intent, view)
            && cast.vote.digest == NamedDigest::Current
            && shown.is_approved_by(&self.people.count_certain(&votes, intent));
        if !is_decisive || !now.has_same_policy(shown) || shown.has(Severity::Block) {
            return Ok(());
        }
        // A rule on `before` is evaluated at every vote, and then names become people again.
        if self.policy.reads_before && view.asks_again && self.has_other_nominees(intent) {
            return Ok(());
        }
        if shown.has(Severity::Unchecked) {
            let fresh = self.judge_with(intent, None);
            let has_recovered = fresh.lookup != shown.lookup && fresh.check_not_blocked().is_ok();
            let is_stuck = has_recovered && !view.asks_again;
            return NoNeedlessHold.forbids(is_stuck, "a blocking rule was not evaluated again");
        }
        let is_approved = now.objections.iter().all(|one| shown.objections.contains(one));
        NoNeedlessHold.forbids(is_approved, "an intent stayed held with all of its approvals")
    }

    pub(super) fn revised(&mut self, by: Reviewer, fields: Fields, view: &View) -> Check {
        let is_by_outsider = self.is_hidden_from(by, &self.intents[&view.name]);
        WhatWasShown.forbids(is_by_outsider, "an outsider revised a restricted intent")?;
        let intent = self.intent(view.name);
        Stops.forbids(intent.phase != Phase::Held, "an intent that is not held was revised")?;
        let old = std::mem::take(&mut intent.shown);
        intent.stays_hidden |= old.quorum.insiders_only;
        intent.request.fields = fields;
        intent.row = None;
        intent.revisers.push(by);
        self.ask_again(view)?;

        let now = self.now;
        let intent = self.intent(view.name);
        intent.replace_windows(now);
        if intent.shown.required().is_weaker_than(&old.required()) {
            intent.barred.push(by);
        }
        let intent = &self.intents[&view.name];
        let is_repeat = self.others(intent).any(|other| self.occupies_window(other, intent));
        Duplicates.forbids(is_repeat, "a revision made a duplicate")
    }

    pub(super) fn ended(&mut self, name: Name, ending: Ending) {
        let (now, intent) = (self.now, &self.intents[&name]);
        let is_entitled = match ending {
            Ending::Reject(by) | Ending::CancelReview(by) => {
                intent.phase == Phase::Held
                    && !self.people.absent.contains(&by)
                    && !self.is_hidden_from(by, intent)
            }
            Ending::Withdraw { agent } => {
                (intent.phase.is_waiting() || intent.can_be_stopped())
                    && agent == intent.request.agent
                    && !self.people.is_agent_suspended[agent]
            }
        };
        match ending {
            _ if !is_entitled => {}
            _ if intent.is_paused() => self.intent(name).stop_halfway(now),
            Ending::Reject(_) => self.intent(name).end_without_effect(Phase::Rejected, now),
            _ => self.intent(name).end_unclaimed(Phase::Cancelled, now),
        }
    }

    fn is_hidden_from(&self, who: Reviewer, intent: &Intent) -> bool {
        let mut gates = self.policy.enforced(intent.request.resource);
        let is_restricted = intent.shown.quorum.insiders_only
            || gates.any(|gate| gate.is_restricted && gate.when.is_none());
        is_restricted && !self.people.is_insider(who)
    }

    /// Begins a new round of approvals.
    pub(super) fn ask_again(&mut self, view: &View) -> Check {
        let intent = self.intent(view.name);
        intent.hold();
        intent.is_with_people = true;
        intent.awaits_preview = view.awaits_preview;
        intent.retries_preview &= !view.awaits_preview;
        self.show(view)
    }

    /// Notes what reviewers see from now on. They can approve only objections that are among the
    /// reasons, which may still list an earlier objection of a budget or an order rule.
    pub(super) fn show(&mut self, view: &View) -> Check {
        self.intents[&view.name].check_warning(view)?;
        self.intent(view.name).stays_hidden = self.stays_hidden(&self.intents[&view.name]);
        self.intent(view.name).shown.nominations.clear();
        let mut verdict = self.judge_with(&self.intents[&view.name], view.lookup);
        let intent = self.intent(view.name);
        for earlier in &intent.shown.objections {
            let is_replaced =
                |one: &Objection| (one.gate, one.key()) == (earlier.gate, earlier.key());
            let listed = view
                .reasons
                .iter()
                .filter(|(gate, key)| (*gate, key.as_str()) == (earlier.gate, earlier.key()));
            let is_kept = (listed.count() > 1 && matches!(earlier.cause, Cause::After(_)))
                || !verdict.objections.iter().any(is_replaced);
            if earlier.depends_on_other_intents() && is_kept {
                verdict.objections.push(*earlier);
                let totals = intent.shown.exceeded.iter().filter(|_| earlier.key() == "budgets");
                verdict.exceeded.extend(totals.filter(|total| Some(total.gate) == earlier.gate));
            }
        }
        verdict.objections.retain(|objection| objection.is_shown_in(view));
        if view.has_read {
            intent.read_at = verdict.at;
        }
        intent.shown = verdict;
        intent.shown.check_named(view)
    }
}
