//! Queues of waiting workers, one for each claim filter, each with a scan position.

use std::collections::HashMap;
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;

use ledger::query::{self, ClaimFilter};
use parking_lot::Mutex;
use tokio::sync::{Mutex as Turn, Notify};
use types::IntentId;
use types::limits::CLAIM_QUEUES_MAX;

use crate::errors::GateError;
use crate::execution::workers::{AGAIN_AFTER, ReservedIntent, ScanCursor, hinted};
use crate::handle::Gate;

/// Queues by the claim filter of their workers.
#[derive(Default)]
pub(crate) struct ClaimQueues(Mutex<HashMap<ClaimFilter, Arc<ClaimQueue>>>);

impl ClaimQueues {
    pub(crate) fn at(&self, filter: ClaimFilter) -> Arc<ClaimQueue> {
        let mut queues = self.0.lock();
        if let Some(queue) = queues.get(&filter) {
            return queue.clone();
        }
        if queues.len() >= CLAIM_QUEUES_MAX {
            queues.retain(|_, queue| Arc::strong_count(queue) > 1);
        }
        let queue = Arc::new(ClaimQueue::new(filter.clone()));
        if queues.len() < CLAIM_QUEUES_MAX {
            queues.insert(filter, queue.clone());
        }
        queue
    }
}

/// Workers that wait with the same claim filter.
pub(crate) struct ClaimQueue {
    pub(crate) filter: ClaimFilter,
    /// The scan position; its lock admits one scanner at a time.
    pub(crate) place: Turn<ScanCursor>,
    /// Held by the one worker that waits for hints; the others queue for it.
    pub(crate) line: Turn<()>,
    /// The oldest intent that was found but not claimed.
    pub(crate) returned: Mutex<Option<IntentId>>,
    pub(crate) wakes: Notify,
}

impl ClaimQueue {
    pub(crate) fn new(filter: ClaimFilter) -> Self {
        let place = ScanCursor { effects: None, next: IntentId(0), again: None };
        Self {
            filter,
            place: Turn::new(place),
            line: Turn::default(),
            returned: Mutex::default(),
            wakes: Notify::new(),
        }
    }

    /// Waits for an intent that may be claimed; no other worker of this queue gets it meanwhile.
    pub(crate) async fn next(
        &self,
        gate: &Gate,
        mut over: Pin<&mut impl Future<Output = ()>>,
    ) -> Result<Option<ReservedIntent<'_>>, GateError> {
        // If the worker's wait ends during a scan, the next worker's scan continues from there.
        let found = tokio::select! {
            biased;
            found = self.look(gate) => found?,
            () = &mut over => return Ok(None),
        };
        if found.is_some() {
            return Ok(found);
        }
        let _first_in_line = tokio::select! {
            () = &mut over => return Ok(None),
            first = self.line.lock() => first,
        };
        let mut effects = gate.effects();
        loop {
            let found = tokio::select! {
                biased;
                found = self.look(gate) => found?,
                () = &mut over => return Ok(None),
            };
            if found.is_some() {
                return Ok(found);
            }
            tokio::select! {
                () = &mut over => return Ok(None),
                () = hinted(&mut effects) => {}
                () = self.wakes.notified() => {}
                () = tokio::time::sleep(AGAIN_AFTER) => {}
            }
        }
    }

    /// Scans from the last position on, in batches of bounded size.
    pub(crate) async fn look(&self, gate: &Gate) -> Result<Option<ReservedIntent<'_>>, GateError> {
        let mut place = self.place.lock().await;
        let returned = self.returned.lock().take();
        place.catch_up(gate, returned);
        loop {
            let (offer, _) = gate.look(|state, progress| {
                Ok(query::offer(state, &self.filter, place.next, progress.time)?)
            })?;
            place.next = offer.next;
            if let Some(held_back) = offer.held_back {
                place.look_again(held_back);
            }
            if let Some(intent) = offer.intent {
                return Ok(Some(ReservedIntent { queue: self, intent, is_kept: false }));
            }
            if !offer.more {
                return Ok(None);
            }
            tokio::task::yield_now().await;
        }
    }
}
