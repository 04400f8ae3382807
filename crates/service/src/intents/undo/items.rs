//! The records and intents of an undo, each with its state.

use std::collections::BTreeMap;

use api::{UndoField, UndoItem, UndoState};
use gate::restore::{FieldResult, RecordResult, RecordState};
use gate::undo::{Cause, Plan, Step, Work};
use types::IntentId;

use super::tallies::Tally;

#[derive(Default)]
pub(super) struct Items(Vec<UndoItem>);

impl Items {
    /// Begins with what a plan does not try to restore.
    pub(super) fn left_out_by(plan: &Plan) -> Self {
        let omitted = plan.omitted.iter().map(|one| UndoItem {
            state: match one.cause {
                Cause::Running => UndoState::Running,
                Cause::InDoubt => UndoState::InDoubt,
                Cause::Irreversible => UndoState::Irreversible,
                Cause::Deferred => UndoState::Deferred,
                Cause::Unchecked => UndoState::Unchecked,
            },
            resource: one.resource.clone(),
            record: None,
            operation: None,
            arguments: None,
            intent_id: one.intent.clone(),
            step_id: None,
            reason: Some(one.reason.clone()),
            fields: Vec::new(),
        });
        let mut items = Self(omitted.collect());
        for (step, reason) in &plan.blocked {
            items.add_step(step, &UndoState::Blocked, Some(reason), None);
        }
        items
    }

    /// Adds everything that a step restores, in one state.
    pub(super) fn add_step(
        &mut self,
        step: &Step,
        state: &UndoState,
        reason: Option<&str>,
        rollback: Option<IntentId>,
    ) {
        let reason = reason.or(step.warning.as_deref().filter(|_| rollback.is_none()));
        match &step.work {
            Work::Records { records, .. } => {
                let first = self.0.len();
                self.add_records(
                    step,
                    records.iter().map(RecordResult::pending).collect(),
                    rollback,
                );
                for item in &mut self.0[first..] {
                    (item.state, item.reason) = (state.clone(), reason.map(Into::into));
                }
            }
            Work::Call { function, arguments, from, to } => self.0.push(UndoItem {
                state: state.clone(),
                resource: step.resource.clone(),
                record: None,
                operation: Some("call".into()),
                arguments: Some(arguments.clone()),
                intent_id: step.writes.first().cloned().unwrap_or_default(),
                step_id: rollback.map(|id| id.to_string()),
                reason: reason.map(Into::into),
                fields: vec![UndoField {
                    field: function.clone(),
                    written: from.clone(),
                    restores: to.clone(),
                    current: None,
                    changed: *state == UndoState::Changed,
                }],
            }),
        }
    }

    /// Adds the records of a step, with the results of its rollback or of a comparison.
    pub(super) fn add_records(
        &mut self,
        step: &Step,
        results: Vec<RecordResult>,
        rollback: Option<IntentId>,
    ) {
        let Work::Records { written_by, .. } = &step.work else { return };
        self.0.extend(results.into_iter().zip(written_by).map(|(result, write)| UndoItem {
            state: match result.state {
                // The step will try to read the record again.
                RecordState::Unknown if rollback.is_none() => UndoState::Pending,
                state => state.name().into(),
            },
            resource: step.resource.clone(),
            record: Some(result.id),
            operation: Some(result.operation.name().into()),
            arguments: None,
            intent_id: write.clone(),
            step_id: rollback.map(|id| id.to_string()),
            reason: result.reason.or_else(|| step.warning.clone().filter(|_| rollback.is_none())),
            fields:
                result.fields.into_iter().filter(|one| is_shown(step, one)).map(field).collect(),
        }));
    }

    /// Adds those of other items that are neither restored nor pending.
    pub(super) fn add_rest(&mut self, mut other: Self) {
        other.0.retain(|item| !matches!(item.state, UndoState::Restored | UndoState::Pending));
        self.0.extend(other.0);
    }

    pub(super) fn tally(&self) -> Tally {
        Tally { counts: self.counts(), partly_restored: self.partly_restored() }
    }

    pub(super) fn total(&self) -> u64 {
        self.0.len() as u64
    }

    /// The changed records whose other fields a step has restored.
    fn partly_restored(&self) -> u64 {
        let is_partly = |item: &&UndoItem| {
            item.state == UndoState::Changed
                && item.operation.as_deref() == Some("update")
                && item.fields.iter().any(|field| !field.changed)
        };
        self.0.iter().filter(is_partly).count() as u64
    }

    pub(super) fn counts(&self) -> BTreeMap<String, u64> {
        let mut counts = BTreeMap::new();
        for item in &self.0 {
            *counts.entry(item.state.to_string()).or_default() += 1;
        }
        counts
    }

    /// Those that need attention come first.
    pub(super) fn into_sorted(mut self) -> impl Iterator<Item = UndoItem> {
        self.0.sort_by_key(|item| match item.state {
            UndoState::Restored => 4,
            UndoState::Pending if item.reason.is_none() => 3,
            UndoState::Pending => 2,
            UndoState::Irreversible | UndoState::Deferred | UndoState::Unchecked => 1,
            _ => 0,
        });
        self.0.into_iter()
    }
}

/// An insert or a delete names its whole row, with the fields that are null and those that belong
/// to other resources.
fn is_shown(step: &Step, field: &FieldResult) -> bool {
    (step.columns.is_empty() || step.columns.contains(&field.field))
        && (field.changed || !(field.written.is_null() && field.restores.is_null()))
}

fn field(FieldResult { field, written, restores, current, changed }: FieldResult) -> UndoField {
    UndoField { field, written, restores, current, changed }
}
