//! The starts of a run. Two starts of a script would both make its remaining writes.
//!
//! Invariant: once a start is superseded, none of its submits and claims succeeds. The new start
//! therefore finds all of its writes among the run's intents.

use alloc::boxed::Box;

use types::{AgentId, LogTime, Role, Stamp};

use crate::decide::access::credential::principal_who;
use crate::decide::release::context::Context;
use crate::decide::transition::Transition;
use crate::forms::runs::{ChangeRun, RUN_KEPT_MS, RunAction, RunRow, StartId, run_id};
use crate::forms::{Envelope, Event, Refusal, Reply, Stop};
use crate::query::{Read, runs};

/// Records a step in one of the caller's own runs.
///
/// # Errors
/// Refused for a key that may not submit, and for a start that was superseded.
pub(crate) fn change(
    ledger: &impl Read,
    stamp: Stamp,
    envelope: &Envelope,
    command: &ChangeRun,
) -> Result<Transition, Stop> {
    let now = stamp.time;
    let (agent, _) = principal_who(ledger, envelope, now, Role::may_submit, "agent or admin")?;
    let id = run_id(agent.id, &command.name);
    let old = runs::stored(ledger, envelope.namespace, &id)?.unwrap_or_default();
    let mut row = match command.action {
        RunAction::Begin { start, .. }
        | RunAction::Succeed { start, .. }
        | RunAction::Fail { start, .. }
            if start != old.start =>
        {
            return Err(Refusal::StartSuperseded.into());
        }
        RunAction::Join => {
            RunRow { is_job: false, unfinished: old.unfinished.saturating_add(1), ..old }
        }
        RunAction::Supersede(start) => RunRow { start, ..old },
        RunAction::Begin { is_job, reports_exit, accepts_writes, .. } => RunRow {
            began_at: Some(now),
            is_job,
            unfinished: reports_exit.into(),
            ..if accepts_writes { accepted(old, now) } else { old }
        },
        RunAction::Fail { left_out_from: None, .. } => RunRow { failed_at: Some(now), ..old },
        RunAction::Fail { left_out_from, .. } => RunRow { left_out_from, ..old },
        RunAction::Succeed { is_job, .. } => RunRow {
            unfinished: old.unfinished.saturating_sub(1),
            finished_at: old.finished_at.or(is_job.then_some(now)),
            ..old
        },
    };
    row.created_at.get_or_insert(now);
    row.kept_until = now.plus_ms(RUN_KEPT_MS);
    let mut done = Transition::reply(Reply::Run(Box::new(row)));
    done.events.push(Event::RunChanged { id, row: Box::new(row) });
    Ok(done)
}

/// Checks a submit or a claim that names its run and its start.
///
/// # Errors
/// Refused for any start but the present one, including one that a restore has lost.
pub(crate) fn check_start(
    context: &Context<'_, impl Read>,
    agent: AgentId,
    run: Option<&str>,
    start: Option<StartId>,
) -> Result<(), Stop> {
    let (Some(run), Some(start)) = (run, start) else { return Ok(()) };
    if runs::run(context.ledger, context.namespace, agent, run)?.start != start {
        return Err(Refusal::StartSuperseded.into());
    }
    Ok(())
}

/// A row has room for one period of optional writes, so a further one extends it.
fn accepted(old: RunRow, now: LogTime) -> RunRow {
    let first = |from: LogTime| old.optional_writes.map_or(from, |(first, _)| first.min(from));
    let optional_writes = old.left_out_from.map(first).zip(old.failed_at).or(old.optional_writes);
    RunRow { accepted_at: Some(now), left_out_from: None, optional_writes, ..old }
}
