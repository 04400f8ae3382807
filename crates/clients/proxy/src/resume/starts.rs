//! The resumed starts that this proxy serves.

use std::collections::HashMap;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::time::Instant;

use super::attempt::Attempt;
use super::job::Job;
use crate::answer::Refusal;
use crate::limits::RESUMED_RUNS_MAX;
use crate::run_name;

/// Why the gate refuses a start.
pub(crate) const SUPERSEDED: &str = "a newer start of the run has taken the place of this one";

/// The newest start of each resumed run of one client, by the run's name, and its last use.
#[derive(Default)]
pub(crate) struct Attempts(Mutex<HashMap<String, (Arc<Start>, Instant)>>);

/// One start of a resumed run.
pub(crate) struct Start {
    /// Names it in its program's token.
    pub(crate) id: String,
    /// Names it in the ledger.
    pub(crate) recorded: String,
    pub(crate) attempt: Mutex<Attempt>,
    pub(crate) job: Option<Job>,
}

impl Attempts {
    /// Ends the attempt of a run, so that it can be started without resuming it.
    pub(crate) fn end(&self, run: &str) {
        self.0.lock().remove(run);
    }

    /// Without its counts, an attempt cannot tell which of several equal writes it has reached.
    pub(crate) fn find(&self, run: &str, id: &str) -> Result<Arc<Start>, Refusal> {
        let mut all = self.0.lock();
        let known = all.get_mut(run).filter(|(start, _)| start.id == id);
        let (start, used_at) = known.ok_or_else(|| {
            cannot_resume(&format!(
                "this proxy was restarted, is another one, or has started {run} again since. \
                 Unless a newer start is running, start the job or resume the run again"
            ))
        })?;
        *used_at = Instant::now();
        Ok(start.clone())
    }

    /// Two starts of a script would both make its remaining writes, so only the newest may.
    pub(crate) fn check_is_newest(&self, run: &str, id: Option<&str>) -> Result<(), Refusal> {
        match id {
            Some(id) => self.find(run, id).map(drop),
            None if self.0.lock().contains_key(run) => Err(cannot_resume(&format!(
                "{run} was resumed, and this is an earlier start of it. To go on with it in \
                 another program, use `qgate proxy run --run {}`",
                run_name::quoted(run)
            ))),
            None => Ok(()),
        }
    }

    /// Adds a start without a journal, in place of any earlier one.
    pub(super) fn replace(&self, run: &str, recorded: String, is_job: bool) -> Arc<Start> {
        let (id, attempt) = (client::fresh_key(), Mutex::new(Attempt::new(Vec::new())));
        let start = Arc::new(Start { id, recorded, attempt, job: is_job.then(Job::default) });
        let mut all = self.0.lock();
        all.insert(run.to_owned(), (start.clone(), Instant::now()));
        if all.len() > RESUMED_RUNS_MAX
            && let Some(oldest) = all.values().map(|(_, used_at)| *used_at).min()
        {
            all.retain(|_, (_, used_at)| *used_at > oldest);
        }
        start
    }

    /// Removes a start whose program will not run.
    pub(super) fn discard(&self, start: &Start) {
        self.0.lock().retain(|_, (other, _)| other.id != start.id);
    }
}

pub(crate) fn cannot_resume(why: &str) -> Refusal {
    Refusal::new("cannot_resume", format!("Nothing was sent, and the run cannot go on: {why}."))
}
