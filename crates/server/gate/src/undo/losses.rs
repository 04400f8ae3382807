//! Keeps the rows that writes have added while something later is not back. Pure.
//!
//! The gate cannot know which rows are copies of others, so it takes any added row for one.

use std::collections::{BTreeMap, BTreeSet};

use payload_views::diff::operation;
use types::Operation;

use crate::rollbacks::id_text;
use crate::undo::plan::{ANY_DATABASE, Loss, Plan, Step, Work};

/// What is not restored by the steps of a plan so far.
#[derive(Default)]
pub struct Losses {
    /// By database.
    newest: BTreeMap<String, Loss>,
    /// The database, the table and the id of each record that has not reached its planned state.
    records: BTreeSet<[String; 3]>,
}

/// Why a record is left out of its step.
pub enum Withheld<'l> {
    /// It is a row to delete, which may be a copy of this.
    Copy(&'l Loss),
    /// An earlier step was to change it, and has not.
    Behind,
}

impl Losses {
    /// What a plan does not try to restore.
    #[must_use]
    pub fn new(plan: &Plan) -> Self {
        let mut losses = Self { newest: plan.losses.clone(), records: BTreeSet::new() };
        for (step, _) in &plan.blocked {
            (0..step.records().len()).for_each(|index| losses.add(step, index));
        }
        losses
    }

    /// Notes that a step has not restored its record at this index.
    pub fn add(&mut self, step: &Step, index: usize) {
        let (Some(rows), Work::Records { records, written_by, .. }) = (&step.rows, &step.work)
        else {
            return;
        };
        self.records.extend(name(step, index));
        let (table, position) = (&rows.table, rows.positions[index]);
        if operation(&records[index]) != Operation::Delete {
            let record = Some(format!("{} {}", table.name, id_text(&records[index]["id"])));
            let loss = Loss { position, intent: written_by[index].clone(), record };
            loss.note_in(&mut self.newest, &table.database);
        }
    }

    /// Why a step must not write its record at this index now.
    #[must_use]
    pub fn withholds(&self, step: &Step, index: usize) -> Option<Withheld<'_>> {
        let rows = step.rows.as_ref()?;
        let losses = [&rows.table.database, ANY_DATABASE].map(|name| self.newest.get(name));
        let later = losses.into_iter().flatten().find(|loss| {
            loss.position >= rows.positions[index]
                && operation(&step.records()[index]) == Operation::Delete
        });
        let is_behind = || {
            step.is_shared(index) && name(step, index).is_some_and(|it| self.records.contains(&it))
        };
        later.map(Withheld::Copy).or_else(|| is_behind().then_some(Withheld::Behind))
    }
}

impl Withheld<'_> {
    /// The reason, for people. `write` is the newest one of the withheld record.
    #[must_use]
    pub fn reason(&self, write: &str) -> String {
        match self {
            Self::Copy(Loss { record: Some(record), .. }) => format!(
                "it stays until {record} is restored, because added rows may be its last copy"
            ),
            Self::Copy(Loss { intent, .. }) if intent == write => format!(
                "it may be the last copy of what its own write deleted; to delete it anyway, run \
                 `qgate intent rollback {write}`"
            ),
            Self::Copy(Loss { intent, .. }) => format!(
                "it may be the last copy of what {intent} deleted or overwrote; to delete it \
                 anyway, undo only the writes of this row, as with `qgate undo --search {write}`"
            ),
            Self::Behind => "a later change of it is not undone yet".into(),
        }
    }
}

fn name(step: &Step, index: usize) -> Option<[String; 3]> {
    let table = &step.rows.as_ref()?.table;
    Some([table.database.clone(), table.name.clone(), id_text(&step.records()[index]["id"])])
}
