//! Resuming a run: a script starts again, and its writes get the answers of the earlier ones.
//!
//! The journal is the run's intents in the ledger. An *attempt* is one start of the script. It
//! counts equal writes in this proxy's memory, so it ends with the proxy, and the next one begins
//! from the journal again.
//! Invariant: a write that may have had an effect is never sent again.

mod attempt;
mod journal;

use std::collections::HashMap;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::time::Instant;

pub(crate) use self::attempt::{Attempt, Step};
pub(crate) use self::journal::identity;
use crate::agent::Agent;
use crate::answer::Refusal;
use crate::limits::{GATE_REQUESTS_MAX, RESUMED_RUNS_MAX};

/// The newest attempt of each resumed run of one client, by the run's name.
#[derive(Default)]
pub(crate) struct Attempts(Mutex<HashMap<String, Known>>);

struct Known {
    id: String,
    used_at: Instant,
    attempt: Arc<Mutex<Attempt>>,
}

impl Attempts {
    /// Begins an attempt in place of any earlier start, and returns its id.
    pub(crate) async fn begin(&self, agent: &Agent, run: &str) -> Result<String, Refusal> {
        let (id, attempt) = self.replace(run);
        // An earlier start may still be running. Its last submits must be in the journal.
        drop(agent.turns.acquire_many(u32::try_from(GATE_REQUESTS_MAX).unwrap_or(1)).await);
        let journal = journal::read(&agent.gate, run).await.inspect_err(|_| self.end(run))?;
        // A run has no intent yet if its first write has joined the hold of another run.
        if journal.is_empty() && !agent.notices.has_hold(run) {
            self.end(run);
            return Err(cannot_resume(&format!(
                "this client has no writes in {run}; check the name, or start a new run"
            )));
        }
        *attempt.lock() = Attempt::new(journal);
        Ok(id)
    }

    /// Ends the attempt of a run, so that it can be started without resuming it.
    pub(crate) fn end(&self, run: &str) {
        self.0.lock().remove(run);
    }

    /// Without its counts, an attempt cannot tell which of several equal writes it has reached.
    pub(crate) fn find(&self, run: &str, id: &str) -> Result<Arc<Mutex<Attempt>>, Refusal> {
        let mut all = self.0.lock();
        let known = all.get_mut(run).filter(|known| known.id == id).ok_or_else(|| {
            cannot_resume(&format!(
                "this proxy was restarted, is another one, or has resumed {run} again since. \
                 Start the script again with `--resume {run}`"
            ))
        })?;
        known.used_at = Instant::now();
        Ok(known.attempt.clone())
    }

    /// Two starts of a script would both make its remaining writes, so only the newest may.
    pub(crate) fn check_is_newest(&self, run: &str, id: Option<&str>) -> Result<(), Refusal> {
        match id {
            Some(id) => self.find(run, id).map(drop),
            None if self.0.lock().contains_key(run) => Err(cannot_resume(&format!(
                "{run} was resumed, and this is an earlier start of it. To go on with it in \
                 another program, use `qgate proxy run --run {run}`"
            ))),
            None => Ok(()),
        }
    }

    fn replace(&self, run: &str) -> (String, Arc<Mutex<Attempt>>) {
        let (id, attempt) = (client::fresh_key(), Arc::new(Mutex::new(Attempt::new(Vec::new()))));
        let known = Known { id: id.clone(), used_at: Instant::now(), attempt: attempt.clone() };
        let mut all = self.0.lock();
        all.insert(run.to_owned(), known);
        if all.len() > RESUMED_RUNS_MAX
            && let Some(oldest) = all.values().map(|known| known.used_at).min()
        {
            all.retain(|_, known| known.used_at > oldest);
        }
        (id, attempt)
    }
}

pub(crate) fn cannot_resume(why: &str) -> Refusal {
    Refusal::new("cannot_resume", format!("Nothing was sent, and the run cannot go on: {why}."))
}
