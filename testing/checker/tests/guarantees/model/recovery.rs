//! What `docs/guides/operate/recovery.md` promises about a cluster that is restored from a copy.
//!
//! The model goes back to the time of the copy, as the ledger does. What the lost cluster has
//! written stays at the bank.

use super::Guarantee::{Durability, NoNeedlessHold};
use super::{Check, Intent, Model};
use crate::scenario::*;

const WARNING: &str = "held_before_restore";
const PRECAUTION: &str = "unknown_windows";

const DAY: Seconds = 24 * 3_600;

#[derive(Clone, Default)]
pub(super) struct Recovery {
    /// Whether the cluster was restored, and has not taken over.
    pub(super) is_frozen: bool,
    /// The time of the last restore, until an operator ends the precaution.
    pub(super) precaution_since: Option<Seconds>,
}

impl Model {
    pub(super) fn backed_up(&mut self) {
        self.backup = None;
        self.backup = Some(Box::new(self.clone()));
    }

    pub(super) fn cluster_lost(&mut self) {
        if let Some(copy) = self.backup.take() {
            *self = Self { backup: Some(copy.clone()), bank: self.bank, ..*copy };
        }
    }

    pub(super) fn restored(&mut self, age: Seconds, views: &[View], same: &[Name]) -> Check {
        let copied_at = self.now.time;
        self.now.time += age;
        let now = self.now;
        self.recovery = Recovery { is_frozen: true, precaution_since: Some(self.now.time) };
        for view in views {
            let intent = self.intent(view.name);
            intent.was_released_at_restore |= intent.phase != Phase::Held;
            match intent.phase {
                Phase::Allowed | Phase::Claimed => {
                    let is_certain = view.phase != Phase::InDoubt;
                    Durability
                        .forbids(is_certain, "a restore left a released write without doubt")?;
                    // Its agent may have claimed it in the lost time.
                    let has_run_out = intent.timer.is_some_and(|at| at.time + WINDOW <= copied_at);
                    if has_run_out && intent.phase == Phase::Allowed && !intent.is_run_by_gate() {
                        intent.timer = Some(now);
                    }
                    intent.phase = Phase::InDoubt;
                }
                Phase::Held => {
                    let is_same = same.contains(&view.name);
                    Durability.forbids(is_same, "a restore kept the digest of a held intent")?;
                    intent.hold();
                    intent.was_held_at_restore = true;
                    intent.check_warning(view)?;
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// Checks a judgement without reviewers. `mode` is present at the submit.
    pub(super) fn take_precaution(&mut self, mode: Option<SubmitMode>, view: &View) -> Check {
        let intent = &self.intents[&view.name];
        let lasts = intent.precaution_lasts(mode);
        let is_due = self.recovery.precaution_since.is_some_and(|at| self.now.time < at + lasts);
        let (intent, is_told) = (self.intent(view.name), view.has_reason(PRECAUTION));
        // The warning takes the place of the precaution.
        let is_due = is_due && !intent.was_held_at_restore;
        intent.has_met_precaution |= is_due;
        if intent.has_met_precaution || intent.was_held_at_restore {
            let is_free = view.phase != Phase::Held;
            Durability.forbids(is_free, "no reviewer saw what may repeat a lost write")?;
            intent.is_with_people = true;
        }
        Durability.forbids(is_due && !is_told, "reviewers were not told of the precaution")?;
        let is_needless = is_told && !intent.has_met_precaution;
        NoNeedlessHold.forbids(is_needless, "the precaution held an intent for no reason")
    }
}

impl Intent {
    /// Every later round of approvals keeps the warning.
    pub(super) fn check_warning(&self, view: &View) -> Check {
        let is_shown = view.has_reason(WARNING);
        let is_wrong = is_shown != self.was_held_at_restore;
        Durability.forbids(is_wrong, "the warning about a restore is missing or untrue")
    }

    /// For how long after a restore a lost record could have stopped it.
    fn precaution_lasts(&self, mode: Option<SubmitMode>) -> Seconds {
        let counts_others =
            |rule| matches!(rule, Rule::Budget(_) | Rule::RequireEarlier(_) | Rule::HoldAfter(_));
        let has_window = !self.windows.is_empty() || self.rules().any(counts_others);
        match mode {
            Some(_) if self.request.extra == Some(Extra::Key) => 30 * DAY,
            Some(SubmitMode::Once(_)) => DAY,
            _ if has_window => WINDOW,
            _ => 0,
        }
    }
}
