//! Cuts the net changes of an undo into steps, and finds the steps that a rule blocks.
//!
//! Invariant: merging writes into one step never keeps one of them from being restored. A step that
//! may be blocked is halved until it belongs to a single write.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use ledger::decide;
use ledger::query::Read;
use policy::judge::BLOCK_UNCHECKED;
use types::limits::BODY_BYTES_MAX;
use types::{Connector, Destination, IntentId, LogTime, Outcome};

use crate::errors::GateError;
use crate::intents::candidate::Candidate;
use crate::intents::engines::InForce;
use crate::people::caller::Caller;
use crate::rollbacks::{Batch, NetChange, StatementTable};
use crate::undo::draft::{Draft, NO_ROOM};
use crate::undo::plan::{Cause, Rows, Step, Work, ids};

/// The records of one step, unless more depend on each other.
const STEP_RECORDS_MAX: usize = 1_000;
/// A step with more bytes is halved.
const STEP_BYTES_MAX: usize = 1024 * 1024;
/// The same for one whose records depend on each other.
const TIED_BYTES_MAX: usize = BODY_BYTES_MAX / 2;

/// Adds steps to a draft.
pub(super) struct Cutter<'c> {
    pub(super) state: &'c dyn Read,
    pub(super) starter: &'c Caller,
    pub(super) in_force: &'c InForce,
    pub(super) now: LogTime,
    pub(super) draft: &'c mut Draft,
    /// The size of the steps so far.
    pub(super) bytes: usize,
    /// The writes for which the plan has no room, with their resources.
    pub(super) deferred: BTreeMap<IntentId, String>,
}

/// What the blocking rules say about a step.
enum Forecast {
    Passes,
    /// A rule cannot read it, so people decide.
    Warned(String),
    /// It depends on look-ups or on `before`, which are read when the step is submitted.
    Unknown,
    Blocked(String),
}

impl Cutter<'_> {
    /// Calls come last, so that a missing worker does not delay the records.
    pub(super) fn cut(mut self, batches: &[Batch]) -> Result<(), GateError> {
        for batch in batches {
            let mut rest = batch.as_slice();
            while !rest.is_empty() {
                let end = (STEP_RECORDS_MAX..rest.len()).find(|at| !rest[*at].is_tied);
                let (chunk, later) = rest.split_at(end.unwrap_or(rest.len()));
                self.add_records(chunk)?;
                rest = later;
            }
        }
        let mut calls = std::mem::take(&mut self.draft.calls);
        calls.sort_by_key(|(claimed_at, _)| Reverse(*claimed_at));
        for (_, step) in calls {
            let forecast = self.forecast(&step)?;
            self.add(step, forecast);
        }
        for (write, resource) in &self.deferred {
            self.draft.omit(*write, resource, Cause::Deferred, NO_ROOM);
        }
        Ok(())
    }

    fn add_records(&mut self, changes: &[NetChange]) -> Result<(), GateError> {
        let (step, middle) = (self.merged(changes), changes.len() / 2);
        let forecast = self.forecast(&step)?;
        let passes = match forecast {
            Forecast::Passes => true,
            Forecast::Warned(_) => self.each_write_passes(changes)?,
            Forecast::Unknown | Forecast::Blocked(_) => false,
        };
        let cut = if passes {
            let bytes = step.bytes();
            (1..changes.len())
                .filter(|at| {
                    bytes > if changes[*at].is_tied { TIED_BYTES_MAX } else { STEP_BYTES_MAX }
                })
                .min_by_key(|at| (changes[*at].is_tied, at.abs_diff(middle)))
        } else {
            (1..changes.len())
                .filter(|at| changes[at - 1].writes.last() != changes[*at].writes.last())
                .min_by_key(|at| at.abs_diff(middle))
        };
        match cut {
            Some(at) => {
                self.add_records(&changes[..at])?;
                self.add_records(&changes[at..])?;
            }
            None => self.add(step, forecast),
        }
        Ok(())
    }

    /// A rule that cannot read a merged step may be able to read its parts.
    fn each_write_passes(&self, changes: &[NetChange]) -> Result<bool, GateError> {
        for part in changes.chunk_by(|a, b| a.writes.last() == b.writes.last()) {
            if matches!(
                self.forecast(&self.merged(part))?,
                Forecast::Unknown | Forecast::Blocked(_)
            ) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    fn add(&mut self, step: Step, forecast: Forecast) {
        if self.bytes >= BODY_BYTES_MAX {
            self.deferred.extend(ids(&step.writes).map(|write| (write, step.resource.clone())));
            return;
        }
        self.bytes += step.bytes();
        match forecast {
            Forecast::Blocked(reason) => self.draft.plan.blocked.push((step, reason)),
            Forecast::Warned(why) => {
                self.draft.plan.steps.push(Step { warning: Some(why), ..step });
            }
            Forecast::Passes | Forecast::Unknown => self.draft.plan.steps.push(step),
        }
    }

    fn forecast(&self, step: &Step) -> Result<Forecast, GateError> {
        let Self { state, starter, in_force, now, .. } = *self;
        let (namespace, agent) = starter.who();
        let Some(request) = step.request(state, namespace, None)? else {
            return Ok(Forecast::Unknown);
        };
        let proposal = request.proposal.clone();
        let candidate = Candidate::new(IntentId(0), starter, request, in_force, None, now);
        let facts = candidate.facts();
        let mut objection = decide::step_objection(&state, namespace, agent, now, facts.clone())?;
        decide::explain_blocked_rollback(state, namespace, &proposal, objection.as_mut_slice())?;
        Ok(match objection {
            None if facts.is_volatile() => Forecast::Unknown,
            None => Forecast::Passes,
            Some(reason) if reason.outcome == Outcome::Hold && reason.rule != BLOCK_UNCHECKED => {
                Forecast::Warned(format!("A blocking rule was not checked. {}", reason.message))
            }
            Some(reason) if reason.outcome == Outcome::Block || facts.wanted().is_empty() => {
                Forecast::Blocked(reason.message)
            }
            Some(_) => Forecast::Unknown,
        })
    }

    /// One step for changes of one resource, of which there is at least one.
    fn merged(&self, changes: &[NetChange]) -> Step {
        let mut writes: BTreeSet<_> = changes.iter().flat_map(|change| &change.writes).collect();
        let newest = changes.iter().filter_map(|change| change.writes.last());
        // The step takes its `order_by` key from the first of its writes.
        let named = newest.clone().max().and_then(|id| writes.take(id));
        let columns = match self.in_force.serving(&changes[0].resource).map(Destination::writer) {
            Some(Connector::Postgres(table)) => table.columns.clone(),
            _ => Vec::new(),
        };
        let follows_alias = changes.iter().any(|change| change.round > 0);
        let unshared = (0..changes.len()).filter(|at| follows_alias && changes[*at].round == 0);
        let rows = changes[0].table.clone().map(|table| Rows {
            table,
            positions: changes.iter().map(|change| change.origin).collect(),
        });
        Step {
            resource: changes[0].resource.clone(),
            writes: named
                .into_iter()
                .chain(writes.into_iter().rev())
                .map(ToString::to_string)
                .collect(),
            warning: None,
            follows_alias,
            unshared: unshared.collect(),
            rows,
            columns,
            work: Work::Records {
                records: changes.iter().map(|change| change.record.clone()).collect(),
                written_by: newest.map(ToString::to_string).collect(),
                metadata: StatementTable::combined(
                    &changes[0].metadata,
                    changes.iter().map(|it| &it.metadata),
                ),
            },
        }
    }
}
