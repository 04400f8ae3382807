//! From the queue into the log: one task takes the waiting commands and proposes them, or forwards
//! them to the leader.
//!
//! Batching needs no timer: while one batch is in flight the next one fills. When the leader
//! changes, batches in flight go to the new one; commands that are in the log already are
//! recognised there. Promise: `NoLeader` only for what was never appended; everything uncertain is
//! `Unknown`.

use std::collections::VecDeque;
use std::pin::pin;
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use bytes::Bytes;
use gate::log::{Committed, ProposeError};
use ledger::{BatchHeader, encode_batch, level_needed};
use openraft::async_runtime::watch::WatchReceiver as _;
use openraft::errors::ClientWriteError;
use openraft::raft::ClientWriteResult;
use openraft::{Instant as _, ServerState};
use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::MissedTickBehavior;
use types::LogIndex;
use types::limits::FORWARDS_MAX;

use crate::peers::forward::Forwarder;
use crate::queue::Item;
use crate::raft::responder::Call;
use crate::raft::types::{BatchBytes, TypeConfig};
use crate::route::Route;
use crate::shared::Core;

/// How often batches are checked for their time-out.
const OVERDUE_LOOK: Duration = Duration::from_millis(50);

/// The delay after a leader refused, before it is asked again.
const REST: Duration = Duration::from_millis(10);

/// For a single command this task busy-waits until it is answered, since nothing else keeps the
/// processor busy, and a wake-up takes about a quarter of a sync; but no longer than a fast disk
/// needs. Compared with a slow one a wake-up is cheap.
const AWAKE_MAX: Duration = Duration::from_micros(600);

/// Runs until the queue is closed.
pub(crate) async fn run(core: Arc<Core>) {
    let places = core.config.in_flight_max.max(1);
    let in_flight = Arc::new(Semaphore::new(places));
    let forwards = Arc::new(Semaphore::new(FORWARDS_MAX));
    // With more threads the others sleep anyway.
    let is_alone = tokio::runtime::Handle::current().metrics().num_workers() == 1;
    let mut overdue = Overdue::new(core.clone());
    let mut forwarder = Forwarder::new(core.clone());
    loop {
        let Some(route) = overdue.look_during(core.route.known()).await else { break };
        let room = if route.is_here() { &in_flight } else { &forwards };
        let permit = overdue.look_during(room.clone().acquire_owned()).await;
        let Ok(permit) = permit else { break };
        let Some(items) = overdue.look_during(core.queue.take()).await else { break };
        if core.route.now() != Some(route) {
            core.queue.put_back(items, false);
            continue;
        }
        let items = if route.is_here() { items } else { Item::for_any_leader(items) };
        if items.is_empty() {
            continue;
        }
        let is_one = items.len() == 1;
        let proposed = Proposed::new(&core, route, items, permit);
        overdue.watch(&proposed);
        if !route.is_here() {
            forwarder.send(route, proposed).await;
            continue;
        }
        propose(&core, &proposed).await;
        if is_one && is_alone && in_flight.available_permits() == 0 {
            stay_awake(&core, &proposed).await;
        }
    }
    // Batches in flight keep their time-out.
    let all = u32::try_from(places).unwrap_or(u32::MAX);
    _ = overdue.look_during(in_flight.acquire_many(all)).await;
}

impl Core {
    /// Whether a majority answered this leader recently.
    pub(crate) fn hears_majority(&self) -> bool {
        self.heard_majority_within(2 * self.config.lease())
    }

    /// Whether this node leads, and a majority of the voters has promised to vote for no other yet.
    pub(crate) fn holds_lease(&self) -> bool {
        let leads = self.metrics.borrow_watched().state == ServerState::Leader;
        // The clocks of two nodes run at slightly different rates.
        let lease = self.config.lease() * 7 / 8;
        leads && self.lease_counts() && self.heard_majority_within(lease)
    }

    fn heard_majority_within(&self, within: Duration) -> bool {
        let metrics = self.metrics.borrow_watched();
        let is_alone = metrics.membership_config.membership().voter_ids().count() == 1;
        let answered = metrics.last_quorum_acked.as_ref().map(|at| at.elapsed());
        is_alone || answered.is_some_and(|ago| ago < within)
    }
}

async fn propose(core: &Core, proposed: &Arc<Proposed>) {
    let Some(time) = core.leader_time() else {
        proposed.give_back(false);
        return tokio::time::sleep(REST).await;
    };
    let Some(commands) = proposed.commands() else { return };
    // A build that does not know the level stops there, so its state cannot diverge.
    let in_force = core.feature_level();
    let needed = commands.iter().map(|command| level_needed(command, in_force)).max();
    let level = needed.unwrap_or(in_force);
    let header = BatchHeader { level, time, proposer: core.config.node };
    let bytes = encode_batch(&header, &commands);
    core.meters.proposed(commands.len(), bytes.len());
    let answered = proposed.clone();
    let call = Call::new(move |result| answered.end(result));
    if core.raft.client_write_ff(BatchBytes(bytes.into()), Some(call)).await.is_err() {
        proposed.give_back(true);
    }
}

/// A batch in flight. Whichever ends it first, the state machine, the leader or the time-out,
/// answers its proposers and makes room for the next.
pub(crate) struct Proposed {
    core: Weak<Core>,
    pub(crate) route: Route,
    open: Mutex<Option<(Vec<Item>, OwnedSemaphorePermit)>>,
}

impl Proposed {
    fn new(
        core: &Arc<Core>,
        route: Route,
        items: Vec<Item>,
        permit: OwnedSemaphorePermit,
    ) -> Arc<Self> {
        let core = Arc::downgrade(core);
        Arc::new(Self { core, route, open: Mutex::new(Some((items, permit))) })
    }

    /// Takes the batch out and makes room for the next, which is in flight while the answers to
    /// this one are written. `None` if it was already taken.
    pub(crate) fn take(&self) -> Option<Vec<Item>> {
        self.open.lock().take().map(|(items, _permit)| items)
    }

    /// Its commands, shared, while it is open.
    pub(crate) fn commands(&self) -> Option<Vec<Bytes>> {
        let open = self.open.lock();
        let (items, _) = open.as_ref()?;
        Some(items.iter().map(|item| item.command.clone()).collect())
    }

    /// The attempt failed, or its outcome is unknown.
    pub(crate) fn give_back(&self, was_sent: bool) {
        let Some(items) = self.take() else { return };
        match self.core.upgrade() {
            Some(core) => core.queue.put_back(items, was_sent),
            None => items.into_iter().for_each(|item| item.end(Err(ProposeError::Unknown))),
        }
    }

    fn end(self: &Arc<Self>, result: ClientWriteResult<TypeConfig>) {
        let written = match result {
            // A node out of service returns nothing from its state.
            Ok(written) if self.core.upgrade().is_some_and(|core| core.is_in_service()) => written,
            Err(ClientWriteError::ForwardToLeader(_)) => {
                // It may not write now, though the metrics may still name it as the leader: retry
                // later.
                let refused = self.clone();
                tokio::spawn(async move {
                    tokio::time::sleep(REST).await;
                    refused.give_back(false);
                });
                return;
            }
            Ok(_) | Err(_) => return self.give_back(true),
        };
        let Some(items) = self.take() else { return };
        let (index, term) = (LogIndex(written.log_id.index), written.log_id.leader_id.term);
        match Item::with_answers(items, written.data.0) {
            Ok(answered) => {
                answered.for_each(|(item, reply)| item.end(Ok(Committed { index, term, reply })));
            }
            Err(items) => {
                // This runs on Raft's task, which must not panic.
                tracing::error!(%index, "an entry's replies and commands differ in number");
                items.into_iter().for_each(|item| item.end(Err(ProposeError::Unknown)));
            }
        }
    }

    fn is_ended(&self) -> bool {
        self.open.lock().is_none()
    }
}

impl Drop for Proposed {
    /// Raft ended without an answer.
    fn drop(&mut self) {
        self.give_back(true);
    }
}

/// Puts back batches that are not answered in time, or went to a former leader. One timer serves
/// them all: one for each would be set and cancelled with every batch.
struct Overdue {
    core: Arc<Core>,
    watched: VecDeque<(Instant, Weak<Proposed>)>,
    look: tokio::time::Interval,
}

impl Overdue {
    fn new(core: Arc<Core>) -> Self {
        let mut look = tokio::time::interval(OVERDUE_LOOK);
        look.set_missed_tick_behavior(MissedTickBehavior::Delay);
        Self { core, watched: VecDeque::new(), look }
    }

    fn watch(&mut self, proposed: &Arc<Proposed>) {
        while self.watched.front().is_some_and(|(_, first)| first.strong_count() == 0) {
            self.watched.pop_front();
        }
        self.watched.push_back((Instant::now(), Arc::downgrade(proposed)));
    }

    /// Checks for time-outs while another future runs.
    async fn look_during<F: Future>(&mut self, other: F) -> F::Output {
        let mut other = pin!(other);
        loop {
            tokio::select! {
                biased;
                output = &mut other => return output,
                _ = self.look.tick() => self.give_up(),
            }
        }
    }

    fn give_up(&mut self) {
        let route = self.core.route.now();
        let wait = self.core.config.propose_wait;
        // Later batches first, so that earlier ones end up before them in the queue.
        for (began, proposed) in self.watched.iter().rev() {
            if let Some(proposed) = proposed.upgrade()
                && (route.is_some_and(|route| route != proposed.route) || began.elapsed() >= wait)
            {
                proposed.give_back(true);
            }
        }
        self.watched.retain(|(_, proposed)| {
            proposed.upgrade().is_some_and(|proposed| !proposed.is_ended())
        });
        let leads = route.is_some_and(Route::is_here);
        let is_slow = leads && self.core.hears_majority();
        let why = if is_slow { ProposeError::Slow } else { ProposeError::NoLeader };
        self.core.queue.expire(leads, why);
    }
}

/// Keeps this thread from sleeping until the batch is answered or the next one waits. Its other
/// tasks continue.
async fn stay_awake(core: &Core, proposed: &Proposed) {
    if platform::IS_SIMULATED {
        // Simulated time stands still until all tasks are idle.
        return;
    }
    let began = Instant::now();
    while !proposed.is_ended() && core.queue.len() == 0 && began.elapsed() < AWAKE_MAX {
        tokio::task::yield_now().await;
    }
}
