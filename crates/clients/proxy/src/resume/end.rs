//! Ending a start of a run, and what its user can do next.
//!
//! Invariant: a job finishes only if its program has exited with 0, each of its requests has had
//! its answer, and the ledger still has its start as the present one.

use std::collections::HashSet;
use std::time::Duration;

use calls::{Gate, Listed, Phase, is_superseded};
use serde::{Deserialize, Serialize};
use tokio::time::timeout;

use super::attempt::State;
use super::journal;
use super::starts::{SUPERSEDED, Start};
use crate::answer::Refusal;
use crate::limits::{JOIN_WAIT, RUN_INTENTS_MAX, UNDO_CHECKS_MAX};

/// Why a start may make no new write, and cannot finish its job.
pub(crate) const LEFT_OUT: &str =
    "the script has left out writes of a start that failed, and these may have been a clean-up";

/// How a start has ended.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Ending {
    /// Whether the ledger now has the job as finished.
    pub is_finished: bool,
    /// Why the start has not succeeded, whatever its exit code.
    pub why_not: Option<String>,
    /// Whether it has stopped at an earlier write, at which the next start would stop too.
    pub is_stuck: bool,
    /// The ids of the earlier writes that it has not repeated.
    pub not_repeated: Vec<String>,
}

/// What can be done with a run.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Advice {
    /// Why it cannot or should not be started again.
    pub obstacle: Option<String>,
    /// The writes that the next start needs its user to accept.
    pub unaccepted: Vec<Listed>,
    /// Whether a write waits because its script has taken another path.
    pub has_diverged: bool,
    /// Whether the gate has made a write itself. It can undo no other.
    pub has_gate_write: bool,
}

/// Ends a start. `success` names it in the ledger if its program has exited with 0.
pub(crate) async fn end(
    gate: &Gate,
    run: &str,
    start: Option<&Start>,
    success: Option<&str>,
) -> Ending {
    let Some(start @ Start { job: Some(job), .. }) = start else {
        if let Some(recorded) = success {
            // Without this record, a resume only asks its user once more than it needs to.
            let _ = timeout(JOIN_WAIT, gate.record_success(run, recorded, false)).await;
        }
        return Ending::default();
    };
    let (stopped, not_repeated) = {
        let attempt = start.attempt.lock();
        (attempt.why_stopped(), attempt.not_repeated())
    };
    let (closed, is_stuck) = (job.end(), stopped.is_some());
    let mut ending =
        Ending { is_finished: false, why_not: stopped.or(closed), is_stuck, not_repeated };
    let is_open = ending.why_not.is_none();
    let left_out = start.attempt.lock().left_out_from_ms(is_open && success.is_some());
    if left_out.is_some() {
        ending.why_not = Some(LEFT_OUT.into());
    }
    if (left_out.is_some() || (is_open && success.is_none()))
        && let Err(error) = gate.record_failure(run, &start.recorded, left_out).await
    {
        tracing::warn!(run, %error, "cannot record how a start has failed");
    }
    if let Some(recorded) = success.filter(|_| ending.why_not.is_none()) {
        match gate.record_success(run, recorded, true).await {
            Ok(()) => ending.is_finished = true,
            Err(error) if is_superseded(&error) => ending.why_not = Some(SUPERSEDED.into()),
            Err(error) => {
                ending.why_not = Some(format!("the gate has not recorded its end: {error}"));
            }
        }
    }
    if ending.is_finished
        && let Err(error) = withdraw(gate, run, &ending.not_repeated).await
    {
        tracing::warn!(run, %error, "cannot withdraw the holds that a finished job has left");
    }
    ending
}

/// Withdraws those of these writes that still wait. A destination would make them once approved.
async fn withdraw(gate: &Gate, run: &str, ids: &[String]) -> Result<(), client::Error> {
    if ids.is_empty() {
        return Ok(());
    }
    let ids: HashSet<_> = ids.iter().collect();
    for row in gate.run(run, None, RUN_INTENTS_MAX).await?.unwrap_or_default().intents {
        if row.is_waiting() && ids.contains(&row.id) {
            gate.cancel(&row.id, "Its job has finished without it").await?;
        }
    }
    Ok(())
}

/// Makes the checks that the next start, which is a job, or an undo would make. It changes
/// nothing. `recorded` names the start that asks. The whole journal is read only if work is left.
pub(crate) async fn advise(
    gate: &Gate,
    run: &str,
    recorded: Option<&str>,
    has_work_left: bool,
) -> Result<Advice, Refusal> {
    let starts = gate.starts(run).await?;
    let (starts, mut advice) = (starts.as_ref(), Advice::default());
    let listing = journal::list(gate, run, starts).await?;
    if let Some(listing) = &listing {
        advice.has_gate_write = has_gate_write(gate, &listing.intents).await?;
    }
    if !has_work_left {
        return Ok(advice);
    }
    if starts.zip(recorded).is_some_and(|(starts, own)| starts.present != own) {
        return Ok(Advice { obstacle: Some(SUPERSEDED.into()), ..advice });
    }
    if starts.is_some_and(|starts| starts.finished_at.is_some()) {
        let why = "this run has finished as a job before; do what is left under a new name";
        return Ok(Advice { obstacle: Some(why.into()), ..advice });
    }
    let read = async {
        let listed = journal::require_complete(listing, starts, true)?;
        journal::read(gate, listed, starts, true).await
    };
    match read.await {
        Ok(journal) => {
            let mut waiting = journal.entries.iter().filter(|entry| entry.state == State::Waiting);
            advice.has_diverged = waiting.any(|entry| entry.has_diverged);
            advice.unaccepted = journal.after_errors;
        }
        Err(refusal) if refusal.code == "cannot_resume" => advice.obstacle = Some(refusal.message),
        Err(refusal) => return Err(refusal),
    }
    Ok(advice)
}

/// Examines the newest successful write to each resource.
async fn has_gate_write(gate: &Gate, listed: &[Listed]) -> Result<bool, client::Error> {
    let mut resources = HashSet::new();
    for row in listed.iter().rev().filter(|row| row.phase == Phase::Succeeded.name()) {
        if resources.len() < UNDO_CHECKS_MAX
            && resources.insert(&row.resource)
            && let Some(intent) = gate.read(&row.id, Duration::ZERO).await?
            && intent.phase == Phase::Succeeded
            && gate.is_run_by_gate(&intent).await?
        {
            return Ok(true);
        }
    }
    Ok(false)
}
