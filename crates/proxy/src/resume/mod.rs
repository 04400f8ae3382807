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
pub(crate) use self::journal::{DIVERGED, identity};
use crate::agent::Agent;
use crate::answer::Refusal;
use crate::limits::RESUMED_RUNS_MAX;

/// The newest attempt of each resumed run of one client, by the run's name.
#[derive(Default)]
pub(crate) struct Attempts(Mutex<HashMap<String, Known>>);

struct Known {
    id: String,
    used_at: Instant,
    attempt: Arc<Mutex<Attempt>>,
}

impl Attempts {
    /// Begins an attempt in place of any earlier one, and returns its id.
    pub(crate) async fn begin(&self, agent: &Agent, run: &str) -> Result<String, Refusal> {
        let journal = journal::read(&agent.gate, run).await?;
        // A run has no intent yet if its first write has joined the hold of another run.
        if journal.is_empty() && !agent.notices.has_hold(run) {
            return Err(cannot_resume(&format!(
                "this client has no writes in {run}; check the name, or start a new run"
            )));
        }
        let attempt = Arc::new(Mutex::new(Attempt::new(journal)));
        let (id, mut all) = (client::fresh_key(), self.0.lock());
        all.insert(run.to_owned(), Known { id: id.clone(), used_at: Instant::now(), attempt });
        if all.len() > RESUMED_RUNS_MAX
            && let Some(oldest) = all.values().map(|known| known.used_at).min()
        {
            all.retain(|_, known| known.used_at > oldest);
        }
        Ok(id)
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
}

pub(crate) fn cannot_resume(why: &str) -> Refusal {
    Refusal::new("cannot_resume", format!("Nothing was sent, and the run cannot go on: {why}."))
}
