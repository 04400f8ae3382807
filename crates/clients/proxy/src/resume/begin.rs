//! Beginning a start of a run.
//!
//! Invariant: a resumed start reads its journal only after the earlier starts can add nothing to
//! it. The ledger forgets how they have ended only once this one may run its program.

use calls::{Beginning, Listed, Starts};
use serde::{Deserialize, Serialize};
use tokio::time::timeout;

use super::attempt::Attempt;
use super::journal;
use super::starts::{Start, cannot_resume};
use crate::agent::Agent;
use crate::answer::Refusal;
use crate::limits::JOIN_WAIT;

/// Whether a resumed run may run its program.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Begun {
    /// It may.
    Started {
        /// Names the start in the program's token.
        attempt: String,
        /// Names it in the ledger.
        recorded: String,
        /// The writes that the previous start has made after an error.
        after_errors: Vec<Listed>,
    },
    /// The job has finished, at this time.
    Finished(String),
    /// The previous start has made these writes after an error, and has not succeeded.
    Unaccepted(Vec<Listed>),
}

/// Lets a program write beside the others of a run. Returns their start, if the gate names it.
pub(crate) async fn join(agent: &Agent, run: &str, reports_exit: bool) -> Option<String> {
    let starts = if reports_exit {
        agent.attempts.end(run);
        timeout(JOIN_WAIT, agent.gate.join_start(run)).await.ok()?.ok()
    } else {
        timeout(JOIN_WAIT, agent.gate.starts(run)).await.ok()?.ok()?
    };
    starts.map(|starts| starts.present)
}

/// Begins a start in place of all earlier ones.
pub(crate) async fn resume(agent: &Agent, run: &str, how: Beginning) -> Result<Begun, Refusal> {
    let earlier = agent.gate.starts(run).await?;
    if let Some(finished) = finished(earlier.as_ref(), how) {
        return Ok(finished);
    }
    // A start that cannot resume the run should not stop the programs that work in it.
    list(agent, run, earlier.as_ref(), how).await?;
    let starts = agent.gate.supersede(run).await?;
    let start = agent.attempts.replace(run, starts.present.clone(), how.is_job);
    let begun = prepare(agent, run, &start, &starts, how).await;
    if !matches!(begun, Ok(Begun::Started { .. })) {
        agent.attempts.discard(&start);
    }
    begun
}

async fn prepare(
    agent: &Agent,
    run: &str,
    start: &Start,
    starts: &Starts,
    how: Beginning,
) -> Result<Begun, Refusal> {
    let starts = Some(starts);
    if let Some(finished) = finished(starts, how) {
        return Ok(finished);
    }
    let listed = list(agent, run, starts, how).await?;
    let mut journal = journal::read(&agent.gate, listed, starts, how.is_job).await?;
    let has_any = !journal.after_errors.is_empty();
    let accepts_writes = how.accepts_writes && has_any;
    if accepts_writes {
        journal.accept();
    } else if has_any && journal::needs_acceptance(starts, how.is_job) {
        return Ok(Begun::Unaccepted(journal.after_errors));
    }
    agent.gate.begin_start(run, &start.recorded, Beginning { accepts_writes, ..how }).await?;
    *start.attempt.lock() = Attempt::new(journal.entries);
    let (attempt, recorded) = (start.id.clone(), start.recorded.clone());
    Ok(Begun::Started { attempt, recorded, after_errors: journal.after_errors })
}

fn finished(starts: Option<&Starts>, how: Beginning) -> Option<Begun> {
    starts.filter(|_| how.is_job)?.finished_at.clone().map(Begun::Finished)
}

async fn list(
    agent: &Agent,
    run: &str,
    starts: Option<&Starts>,
    how: Beginning,
) -> Result<Vec<Listed>, Refusal> {
    let listing = journal::list(&agent.gate, run, starts).await?;
    let listed = journal::require_complete(listing, starts, how.is_job)?;
    // A run has no intent yet if its first write has joined the hold of another run.
    let exists =
        !listed.is_empty() || agent.notices.has_hold(run) || (how.is_job && starts.is_some());
    if !exists && !how.may_be_new {
        return Err(cannot_resume(&format!(
            "this client has no writes in {run}; check the name, or start a new run"
        )));
    }
    Ok(listed)
}
