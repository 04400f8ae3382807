//! From the queue into the log: one task takes the waiting commands and proposes them, or forwards
//! them to the leader.
//!
//! Batching needs no timer: while one batch is in flight the next one fills. When the leader
//! changes, batches in flight go to the new one; commands that are in the log already are
//! recognised there. Promise: `NoLeader` only for what was never appended; everything uncertain is
//! `Unknown`.

use std::collections::VecDeque;
use std::future::poll_fn;
use std::pin::pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock, Weak};
use std::task::Poll;
use std::time::{Duration, Instant};

use bytes::Bytes;
use cluster_log::{Committed, ProposeError};
use ledger::forms::{BatchHeader, encode_batch, level_needed};
use openraft::errors::ClientWriteError;
use openraft::raft::ClientWriteResult;
use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::MissedTickBehavior;
use types::LogIndex;
use types::limits::FORWARDS_MAX;

use crate::peers::forward::Forwarder;
use crate::pipeline::{self, Pipeline};
use crate::queue::Item;
use crate::raft::responder::Call;
use crate::raft::types::{BatchBytes, TypeConfig};
use crate::route::Route;
use crate::shared::Core;

/// How often batches are checked for their time-out.
const OVERDUE_LOOK: Duration = Duration::from_millis(50);

/// The delay after a leader refused, before it is asked again.
const REST: Duration = Duration::from_millis(10);

/// Runs until the queue is closed.
pub(crate) async fn run(core: Arc<Core>) {
    let mut pipeline = Pipeline::new();
    let forwards = Arc::new(Semaphore::new(FORWARDS_MAX));
    let mut overdue = Overdue::new(core.clone());
    let mut forwarder = Forwarder::new(core.clone());
    let mut last_route = None;
    let mut last: Weak<Proposed> = Weak::new();
    // Whether entries may follow the last one before it is answered.
    let mut is_pipelined = false;
    while let Some(route) = overdue.look_during(core.next_open_route()).await {
        if last_route.replace(route) != Some(route) {
            // What went to the former leader comes before what has waited.
            overdue.give_up();
            (last, is_pipelined) = (Weak::new(), false);
        }
        let permit = if route.is_here() {
            let round_trip = if is_pipelined { pipelined_over(&core) } else { Duration::ZERO };
            overdue.look_during(pipeline.place(round_trip)).await
        } else {
            // A new leader may refuse one batch and accept the next, out of order.
            let all = u32::try_from(FORWARDS_MAX).unwrap_or(u32::MAX);
            let free = if forwarder.is_accepted(route) { 1 } else { all };
            let free = overdue.look_during(forwards.clone().acquire_many_owned(free)).await;
            free.ok().and_then(|mut free| free.split(1))
        };
        let Some(permit) = permit else { break };
        let Some(items) = overdue.next_batch(route).await else { break };
        let items = if route.is_here() { items } else { Item::for_any_leader(items) };
        if items.is_empty() {
            continue;
        }
        let proposed = Proposed::new(&core, route, items, permit);
        overdue.watch(&proposed);
        if let Some(before) = std::mem::replace(&mut last, Arc::downgrade(&proposed)).upgrade() {
            _ = before.next.set(last.clone());
        }
        if !route.is_here() {
            forwarder.send(route, proposed).await;
            continue;
        }
        is_pipelined = !pipelined_over(&core).is_zero();
        pipeline.left();
        propose(&core, &proposed).await;
    }
    // Batches in flight keep their time-out.
    _ = overdue.look_during(pipeline.place(Duration::ZERO)).await;
}

/// The round trip over which entries are spread; zero for one at a time. That is so without the
/// lease too: Raft may refuse an entry then and accept the next, which would change their order.
fn pipelined_over(core: &Core) -> Duration {
    let round_trip = core.look.majority_round_trip().max(core.config.round_trip_min);
    if pipeline::depth(round_trip) > 1 && core.holds_lease() { round_trip } else { Duration::ZERO }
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
    /// Raft has refused it, so it is certainly not in the log.
    is_refused: AtomicBool,
    /// The batch that left while this one was on its way.
    next: OnceLock<Weak<Self>>,
}

impl Proposed {
    fn new(
        core: &Arc<Core>,
        route: Route,
        items: Vec<Item>,
        permit: OwnedSemaphorePermit,
    ) -> Arc<Self> {
        let core = Arc::downgrade(core);
        let open = Mutex::new(Some((items, permit)));
        Arc::new(Self {
            core,
            route,
            open,
            is_refused: AtomicBool::new(false),
            next: OnceLock::new(),
        })
    }

    /// Takes the batch out and makes room for the next, which is in flight while the answers to
    /// this one are written. `None` if it was already taken.
    fn take(&self) -> Option<Vec<Item>> {
        self.take_with_place().map(|(items, _place)| items)
    }

    /// Takes the batch out; the next one waits until its place is dropped.
    pub(crate) fn take_with_place(&self) -> Option<(Vec<Item>, OwnedSemaphorePermit)> {
        self.open.lock().take()
    }

    /// Its commands, shared, while it is open.
    pub(crate) fn commands(&self) -> Option<Vec<Bytes>> {
        let open = self.open.lock();
        let (items, _) = open.as_ref()?;
        Some(items.iter().map(|item| item.command.clone()).collect())
    }

    /// The attempt failed, or its outcome is unknown.
    pub(crate) fn give_back(&self, was_sent: bool) {
        let Some((items, _place)) = self.take_with_place() else { return };
        self.put_back(items, was_sent && !self.is_refused.load(Ordering::Relaxed));
    }

    /// Puts commands of this batch back into the queue. The batches behind it go back with them, so
    /// that commands keep their order; there is room for the next only after that.
    pub(crate) fn put_back(&self, mut items: Vec<Item>, mut was_sent: bool) {
        let mut permits = Vec::new();
        let after = |proposed: &Self| proposed.next.get()?.upgrade();
        for later in std::iter::successors(after(self), |later| after(later)) {
            if let Some((more, permit)) = later.take_with_place() {
                was_sent |= !later.is_refused.load(Ordering::Relaxed);
                items.extend(more);
                permits.push(permit);
            }
        }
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
                self.is_refused.store(true, Ordering::Relaxed);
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

/// Puts back batches that are not answered in time, or went to a former leader, and ends all
/// waiting on a node that is cut off. One timer serves them all: one for each would be set and
/// cancelled with every batch.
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

    /// Waits for commands, and takes none if `route` is no longer the open one. Meanwhile the queue
    /// is empty, so only batches in flight can time out.
    async fn next_batch(&mut self, route: Route) -> Option<Vec<Item>> {
        loop {
            // It needs no waker: whatever wakes this task, it is polled before the queue.
            let moved = poll_fn(|_| {
                if self.core.open_route() == Some(route) { Poll::Pending } else { Poll::Ready(()) }
            });
            tokio::select! {
                biased;
                () = moved => return Some(Vec::new()),
                items = self.core.queue.take() => return items,
                _ = self.look.tick(), if !self.watched.is_empty() => self.give_up(),
            }
        }
    }

    fn give_up(&mut self) {
        let route = self.core.route.now();
        let wait = self.core.config.propose_wait;
        let is_cut_off = self.core.is_cut_off();
        // Later batches first, so that earlier ones end up before them in the queue.
        for (began, proposed) in self.watched.iter().rev() {
            let Some(proposed) = proposed.upgrade() else { continue };
            let has_moved = route.is_some_and(|route| route != proposed.route);
            if has_moved || is_cut_off || began.elapsed() >= wait {
                proposed.give_back(true);
            }
        }
        self.watched.retain(|(_, proposed)| {
            proposed.upgrade().is_some_and(|proposed| !proposed.is_ended())
        });
        if is_cut_off {
            return self.core.queue.refuse_all(ProposeError::NoLeader);
        }
        let leads = route.is_some_and(Route::is_here);
        let is_slow = leads && self.core.hears_majority();
        let why = if is_slow { ProposeError::Slow } else { ProposeError::NoLeader };
        self.core.queue.expire(leads, why);
    }
}
