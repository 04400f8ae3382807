//! Which writes one start of a job may make.
//!
//! A script handles an error with further writes, such as a clean-up or a notice. If the error is
//! only a delay, these would lead the next start astray.
//! Invariant: after a request has gone without its answer, or a signal has arrived, no write is
//! admitted except a repeat of such a request.

use std::collections::BTreeMap;

use tokio::sync::watch;
use tokio::time::timeout;
use types::Digest;

use crate::limits::{CHECK_POLL, CHECK_WAIT};

/// One start of a job.
#[derive(Clone, Default)]
pub(crate) struct Job(watch::Sender<State>);

/// The place of one request in its job.
#[derive(Clone)]
pub(crate) struct Ticket {
    job: Job,
    number: u64,
}

#[derive(Default)]
struct State {
    /// Those that have not had their answers, by their numbers.
    requests: BTreeMap<u64, Request>,
    /// Why the start is closed for good.
    closed: Option<String>,
    /// The number of the newest request.
    arrived: u64,
    /// `qgate proxy run` had got no signal when the requests up to this one had arrived.
    checked: u64,
}

struct Request {
    identity: Digest,
    key: Option<String>,
    /// Whether an equal request with the same key, or also without one, can only be its retry.
    has_certain_retries: bool,
    stage: Stage,
    /// The intent that it stands for.
    intent: Option<String>,
    /// Why it will not get its answer.
    unanswered: Option<String>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Stage {
    Queued,
    Running,
    /// Other writes wait for it, because its client may have given up without disconnecting.
    Held,
    Ended,
}

impl Job {
    pub(crate) fn arrive(
        &self,
        identity: Digest,
        key: Option<String>,
        has_certain_retries: bool,
    ) -> Ticket {
        let (stage, intent, unanswered) = (Stage::Queued, None, None);
        let request = Request { identity, key, has_certain_retries, stage, intent, unanswered };
        let mut number = 0;
        self.0.send_modify(|state| {
            state.arrived += 1;
            number = state.arrived;
            state.requests.insert(number, request);
        });
        Ticket { job: self.clone(), number }
    }

    /// Lets the requests up to `checked` go on, and returns the number of the next ones once they
    /// arrive. A terminal or a service manager signals the script and `qgate proxy run` together,
    /// so a clean-up could otherwise overtake the request that closes the start.
    pub(crate) async fn check(&self, checked: u64) -> u64 {
        self.0.send_modify(|state| state.checked = state.checked.max(checked));
        let mut changes = self.0.subscribe();
        drop(timeout(CHECK_POLL, changes.wait_for(|state| state.arrived > checked)).await);
        self.0.borrow().arrived
    }

    pub(crate) fn close(&self, why: &str) {
        self.0.send_modify(|state| state.close(why));
    }

    /// Closes the start after its program has exited. Returns why it has not done its work.
    pub(super) fn end(&self) -> Option<String> {
        let mut why = None;
        self.0.send_modify(|state| {
            let open = || "the program has exited before a write had its answer".to_owned();
            why = state.why_closed().or_else(|| (!state.requests.is_empty()).then(open));
            state.close("its program has exited");
        });
        why
    }
}

impl Ticket {
    /// Waits for the request's turn. The error says why the start is closed.
    pub(crate) async fn admit(&self) -> Result<(), String> {
        let (all, mut changes) = (&self.job.0, self.job.0.subscribe());
        let is_checked = |state: &State| state.checked >= self.number || state.closed.is_some();
        if timeout(CHECK_WAIT, changes.wait_for(is_checked)).await.is_err() {
            self.job.close("`qgate proxy run` has stopped answering the proxy");
        }
        loop {
            let mut outcome = None;
            all.send_if_modified(|state| {
                outcome = state.admit(self.number);
                outcome.is_some()
            });
            match outcome {
                Some(outcome) => return outcome,
                None => _ = changes.changed().await,
            }
        }
    }

    pub(crate) fn stands_for(&self, intent: Option<&str>) {
        self.change(|request| request.intent = intent.map(str::to_owned));
    }

    pub(crate) fn intent(&self) -> Option<String> {
        self.job.0.borrow().requests.get(&self.number)?.intent.clone()
    }

    pub(crate) fn mark_held(&self) {
        self.change(|request| request.stage = Stage::Held);
    }

    /// Closes the start, at least until the request is repeated.
    pub(crate) fn mark_unanswered(&self, why: String) {
        self.change(|request| request.unanswered = Some(why));
    }

    /// Lets a repeat of an unanswered request begin.
    pub(crate) fn mark_ended(&self) {
        self.change(|request| request.stage = Stage::Ended);
    }

    pub(crate) fn remove(&self) {
        self.job.0.send_modify(|state| drop(state.requests.remove(&self.number)));
    }

    fn change(&self, change: impl FnOnce(&mut Request)) {
        self.job.0.send_modify(|state| _ = state.requests.get_mut(&self.number).map(change));
    }
}

impl State {
    /// Returns `None` while the request must wait.
    fn admit(&mut self, number: u64) -> Option<Result<(), String>> {
        let request = self.requests.get(&number)?;
        let unanswered = self.requests.iter().filter(|(_, other)| other.unanswered.is_some());
        let equal = unanswered.filter(|(_, other)| other.identity == request.identity);
        let repeated = equal.map(|(number, other)| (other.key == request.key, *number)).max();
        if repeated.is_none()
            && let Some(why) = self.why_closed()
        {
            // The script may not send it again, so no later answer can make up for this.
            self.close(&why);
            self.requests.remove(&number);
            return Some(Err(why));
        }
        let blocks = |other: &Request| match other.stage {
            Stage::Held => true,
            Stage::Running => other.unanswered.is_some(),
            Stage::Queued | Stage::Ended => false,
        };
        if self.requests.values().any(blocks) {
            return None;
        }
        let mut stage = Stage::Running;
        if let Some((has_same_key, first)) = repeated {
            // Otherwise the script may mean a second write. The next start counts them.
            if !(has_same_key && request.has_certain_retries) {
                self.closed = self.why_closed();
            }
            self.requests.remove(&first);
            stage = Stage::Held;
        }
        self.requests.get_mut(&number)?.stage = stage;
        Some(Ok(()))
    }

    fn why_closed(&self) -> Option<String> {
        let unanswered = || self.requests.values().find_map(|request| request.unanswered.clone());
        self.closed.clone().or_else(unanswered)
    }

    fn close(&mut self, why: &str) {
        self.closed.get_or_insert_with(|| why.to_owned());
    }
}
