//! Chooses the next rollback of an undo. The first pass goes through the plan, and further passes
//! repeat what was refused or withheld, for as long as other records make progress.
//!
//! Invariant: everything here follows from the plan and the ledger, so a new leader chooses alike.

use std::collections::{BTreeMap, BTreeSet};

use ledger::forms::undo::PASSES_MAX;
use ledger::query::Read;
use types::{IntentId, NamespaceId, Phase};

use crate::errors::GateError;
use crate::rollbacks::{Fate, Hints};
use crate::undo::attempts::StepOutcome;
use crate::undo::losses::Losses;
use crate::undo::plan::Plan;

/// A plan, with what its rollbacks have left so far.
pub struct Course {
    pub(super) plan: Plan,
    /// Only the steps of tables withhold or repeat anything.
    has_tables: bool,
    /// The rollbacks below this number have been read.
    read: u64,
    /// One for each step that the first pass has reached.
    steps: Vec<StepState>,
    /// The number of the last rollback that has settled a record, by database.
    progress: BTreeMap<String, u64>,
    losses: Losses,
    /// How many steps are in `losses`.
    counted: usize,
}

#[derive(Default)]
struct StepState {
    unsettled: Vec<(usize, Fate)>,
    /// Its last number that had a rollback, or else its first.
    tried_at: u64,
    has_succeeded: bool,
}

/// What an undo does next.
pub(super) enum Next {
    /// The step at this index runs with all of its records, or only with some.
    Step { number: u64, index: usize, only: Option<Vec<usize>> },
    /// Says whether all steps have succeeded; `None` if the ledger can count that.
    End(Option<bool>),
}

impl Course {
    /// Begins with nothing read.
    #[must_use]
    pub fn new(plan: Plan) -> Self {
        let (losses, progress) = (Losses::new(&plan), BTreeMap::new());
        let has_tables = plan.steps.iter().any(|step| step.rows.is_some());
        Self { plan, has_tables, read: 0, steps: Vec::new(), progress, losses, counted: 0 }
    }

    /// Reads the rollbacks below the number `end`, all of which have ended.
    pub(super) fn catch_up(
        &mut self,
        state: &dyn Read,
        namespace: NamespaceId,
        undo: IntentId,
        end: u64,
    ) -> Result<(), GateError> {
        while self.has_tables && self.read < end {
            let (number, index) = (self.read, self.index(self.read));
            let outcome = StepOutcome::read(state, namespace, undo, &self.plan, index, number + 1)?;
            let step = &self.plan.steps[index];
            let now = StepState {
                unsettled: step.rows.as_ref().map_or_else(Vec::new, |_| outcome.unsettled()),
                tried_at: outcome.attempts.first().map_or(index as u64, |last| last.number),
                has_succeeded: outcome.attempts.iter().any(|it| it.head.phase == Phase::Succeeded),
            };
            let before =
                self.steps.get(index).map_or(step.records().len(), |it| it.unsettled.len());
            if let Some(rows) = step.rows.as_ref().filter(|_| now.unsettled.len() < before) {
                self.progress.insert(rows.table.database.clone(), number);
            }
            self.steps.resize_with(self.steps.len().max(index + 1), StepState::default);
            self.steps[index] = now;
            self.read += 1;
        }
        Ok(())
    }

    /// What follows once the rollbacks below the number `next` have been read.
    pub(super) fn next(&mut self, next: u64) -> Next {
        let count = self.plan.steps.len() as u64;
        if next < count {
            let index = self.index(next);
            let all = self.plan.steps[index].rows.as_ref().map(|rows| 0..rows.positions.len());
            let only = all.map(|all| self.free(index, all.collect()));
            return Next::Step { number: next, index, only };
        }
        if !self.has_tables {
            return Next::End(None);
        }
        for number in next..(next + count).min(count * PASSES_MAX) {
            let index = self.index(number);
            let due = self.free(index, self.worth_repeating(index));
            if !due.is_empty() {
                return Next::Step { number, index, only: Some(due) };
            }
        }
        let is_whole = |step: &StepState| {
            step.has_succeeded && step.unsettled.iter().all(|(_, fate)| *fate != Fate::Refused)
        };
        Next::End(Some(self.steps.iter().all(is_whole)))
    }

    fn index(&self, number: u64) -> usize {
        usize::try_from(number % self.plan.steps.len() as u64).expect("it is below a length")
    }

    fn worth_repeating(&self, index: usize) -> Vec<usize> {
        let (step, rows) = (&self.steps[index], self.plan.steps[index].rows.as_ref());
        let progress = rows.and_then(|rows| self.progress.get(&rows.table.database));
        let has_news = progress.is_some_and(|number| *number > step.tried_at);
        let due = step.unsettled.iter().filter(|(_, fate)| match fate {
            Fate::Refused => has_news,
            Fate::Unexplained => true,
            Fate::Settled | Fate::Lost => false,
        });
        due.map(|(at, _)| *at).collect()
    }

    /// Those of some records of a step, in ascending order, that nothing unrestored holds up.
    fn free(&mut self, index: usize, mut records: Vec<usize>) -> Vec<usize> {
        if index < self.counted {
            (self.losses, self.counted) = (Losses::new(&self.plan), 0);
        }
        for earlier in self.counted..index {
            for (at, _) in &self.steps[earlier].unsettled {
                self.losses.add(&self.plan.steps[earlier], *at);
            }
        }
        self.counted = index;
        let step = &self.plan.steps[index];
        records.retain(|at| self.losses.withholds(step, *at).is_none());
        // A rollback can keep a row only for those of its exchange that it has itself.
        let mut missing = match self.steps.get(index) {
            Some(state) => state.unsettled.iter().map(|(at, _)| *at).collect(),
            None => Vec::from_iter(0..step.records().len()),
        };
        let hints = |at: usize| Hints::from_record(&step.records()[at]);
        missing.retain(|at| records.binary_search(at).is_err());
        let takers = missing.into_iter().map(hints).filter(|hints| !hints.gives_way);
        let broken: BTreeSet<usize> = takers.filter_map(|hints| hints.exchange).collect();
        if broken.is_empty() {
            return records;
        }
        records.retain(|at| {
            let Hints { exchange, gives_way, .. } = hints(*at);
            !gives_way || exchange.is_none_or(|number| !broken.contains(&number))
        });
        records
    }
}
