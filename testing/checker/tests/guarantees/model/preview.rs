//! What a reading of the target's rows may change, and what a passing fault must leave as it is.

use super::Guarantee::{Blocks, NoNeedlessHold, WhatWasShown};
use super::verdict::Severity;
use super::{Check, Intent, Model};
use crate::scenario::*;

impl Model {
    pub(super) fn previewed(&mut self, row: Option<Fields>, may_block: bool, view: &View) -> Check {
        let (now, intent) = (self.now, self.intent(view.name));
        let has_changed = intent.row != row;
        let is_late = intent.retries_preview && intent.row.is_none();
        (intent.row, intent.retries_preview) = (row, false);
        intent.has_late_rows |= is_late && row.is_some();
        if intent.phase != Phase::Held {
            let replaces = has_changed && intent.shown.row.is_some();
            return WhatWasShown.forbids(replaces, "the preview of an allowed intent was replaced");
        }
        // A preview that was not due is one that a reviewer asked for.
        if !(intent.awaits_preview || is_late) || view.lookup.is_none() {
            intent.retried_until = None;
        }
        intent.awaits_preview = false;
        if (has_changed && !is_late) || view.asks_again {
            intent.votes.clear();
        }
        let voted_on = intent.shown.clone();
        if row.is_some() || has_changed {
            self.show(view)?;
        }
        let intent = &self.intents[&view.name];
        let is_blocked = self.judge_with(intent, view.lookup).has(Severity::Block);
        if view.phase == Phase::Blocked {
            self.intent(view.name).end_without_effect(Phase::Blocked, now);
            return NoNeedlessHold.forbids(!is_blocked, "a preview blocked for no reason");
        }
        if row.is_none() {
            self.intent(view.name).shown.row = None;
            self.intent(view.name).is_with_people = true;
            return Ok(());
        }
        let is_stuck = is_blocked && may_block && !intent.is_with_people;
        Blocks.forbids(is_stuck, "an intent that a rule blocks after its preview stayed held")?;
        let is_new = intent.shown.objections.iter().any(|one| !voted_on.includes(one));
        let is_blind = is_late && is_new && !intent.votes.is_empty();
        WhatWasShown.forbids(is_blind, "a vote outlasted an objection that came with the rows")?;
        self.decided_alone(view)
    }

    /// The target could not be read, and the gate will try again.
    pub(super) fn preview_postponed(&mut self, view: &View) -> Check {
        let intent = self.intent(view.name);
        if intent.phase != Phase::Held {
            return Ok(());
        }
        let could_decide = !intent.awaits_preview;
        if could_decide && (intent.retries_preview || intent.row.is_some()) {
            if !intent.retries_preview {
                intent.retried_until = None;
            }
            intent.retries_preview = true;
            return NoNeedlessHold.forbids(view.asks_again, "a passing fault cost the votes");
        }
        let is_with_people = intent.is_with_people;
        self.previewed(None, false, view)?;
        let intent = self.intent(view.name);
        (intent.retries_preview, intent.is_with_people) = (true, is_with_people);
        Ok(())
    }
}

impl Intent {
    /// Whether the executor has to read its rows.
    pub(crate) fn needs_reading(&self) -> bool {
        self.phase == Phase::Held && (self.awaits_preview || self.retries_preview)
    }

    /// Whether it keeps its place in its queue, because nobody has to approve it.
    pub(super) fn waits_only_for_preview(&self) -> bool {
        self.phase == Phase::Held
            && self.retries_preview
            && !self.is_with_people
            && self.shown.objections.is_empty()
    }
}
