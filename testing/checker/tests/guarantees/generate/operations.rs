//! Where a history upgrades or restores its cluster.

use std::collections::VecDeque;

use types::levels::{FEATURE_LEVEL, OLDEST_SERVING_LEVEL};

use super::{Dice, Steps};
use crate::model::{Intent, Model};
use crate::scenario::Operation::{self, BackUp, EndPrecaution, Restore, TakeOver, Upgrade};
use crate::scenario::Step;

/// The level at which the histories of a policy begin, in a campaign for this level.
pub(crate) fn first_level(dice: &mut Dice, level: u32) -> u32 {
    if level == FEATURE_LEVEL && dice.percent(20) { OLDEST_SERVING_LEVEL } else { level }
}

/// The rest of a history.
pub(crate) struct Outline {
    dice: Dice,
    /// `None` stands for any step that is not an operation.
    places: VecDeque<Option<Operation>>,
}

impl Outline {
    /// An outline without operations.
    pub(crate) fn new(dice: Dice, length: usize) -> Self {
        Self { dice, places: vec![None; length].into() }
    }

    /// Adds restores to some histories, and an upgrade to each that begins at an older level.
    pub(crate) fn add_operations(&mut self, first_level: u32) {
        if self.dice.percent(15) {
            let place = self.place();
            self.places.truncate(place);
            for _ in 0..self.dice.weighted(&[(5, 1), (1, 2)]) {
                self.add_restore();
            }
            self.places.extend([None; 4]);
        }
        if first_level < FEATURE_LEVEL {
            let place = self.place();
            self.places.insert(place, Some(Upgrade));
            self.places.extend([None; 2]);
        }
    }

    /// The next step, or `None` at the end of the history.
    pub(crate) fn next(&mut self, steps: &mut Steps, model: &Model) -> Option<Step> {
        // Undos run rarely and briefly, so the next operation does not wait for its place.
        let has_running_undo = model.intents.values().any(Intent::is_running_undo);
        if has_running_undo && let Some(place) = self.places.iter().position(Option::is_some) {
            return self.places.remove(place)?.map(Step::Operate);
        }
        // Otherwise, operations would meet only the first steps of long sequences.
        let is_due = self.places.front().is_some_and(Option::is_some);
        if is_due && steps.is_in_sequence() && self.dice.percent(90) {
            return Some(steps.next(model));
        }
        match self.places.pop_front() {
            Some(Some(operation)) => Some(Step::Operate(operation)),
            Some(None) => Some(steps.next(model)),
            None => steps.is_in_sequence().then(|| steps.next(model)),
        }
    }

    /// Any place after the first two steps.
    fn place(&mut self) -> usize {
        2 + self.dice.below(self.places.len() - 1)
    }

    /// Adds a restore, with the steps that it loses and those that follow it.
    fn add_restore(&mut self) {
        // Each with its percentage, and the most steps that follow it.
        let all = [(BackUp, 75, 5), (Restore, 100, 2), (TakeOver, 90, 5), (EndPrecaution, 40, 2)];
        for (operation, share, steps_max) in all {
            if self.dice.percent(share) {
                self.places.push_back(Some(operation));
                self.places.extend(vec![None; self.dice.below(steps_max + 1)]);
            }
        }
    }
}
