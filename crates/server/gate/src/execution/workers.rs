//! Claims of workers (long poll): a claim scans for the oldest matching intent, or waits for one.
//!
//! Workers with the same claim filter share a queue, which remembers its scan position. Only the
//! first in the queue is woken, so that a thousand waiting workers cost no more than one. Hints
//! only wake; the ledger decides who gets an intent, and a claim that lost the race tries the next.
//! Invariant: an intent that a queue has skipped is scanned again once it may be claimed.

use std::future::Future;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use ledger::forms::undo::RESTORE_MODE;
use ledger::forms::{Effect, Refusal, Reply, RequestKey};
use ledger::query::{self, ClaimFilter};
use tokio::sync::broadcast;
use tokio::sync::broadcast::error::TryRecvError;
use tokio::time::Instant;
use types::IntentId;

use crate::errors::GateError;
use crate::execution::claim_queues::ClaimQueue;
use crate::execution::execute::{Holder, IssuedOrder};
use crate::handle::Gate;
use crate::people::caller::Caller;

/// The mode of orders that workers claim.
const MODE: &str = "external_pull";

/// Retry interval for intents that could not be claimed yet: the end of another intent's dedup
/// window gives no hint.
pub(crate) const AGAIN_AFTER: Duration = Duration::from_secs(5);

type Effects = broadcast::Receiver<Arc<Vec<Effect>>>;

/// A worker's claim.
#[derive(Debug, Clone)]
pub struct ClaimRequest {
    /// Names and patterns of destinations, sorted; empty for all that it is registered for.
    pub destinations: Vec<String>,
    /// Lease without a heartbeat, in milliseconds.
    pub lease_ms: u64,
    /// If there are any, it claims only the rollbacks of these guarded functions.
    pub restores: Vec<String>,
}

impl Gate {
    /// Claims the oldest allowed intent that matches; `None` if there was none before `over`
    /// resolved.
    ///
    /// # Errors
    /// [`GateError`]; refusals are answers. If the reply was lost, the claim may exist: a retry
    /// with the same request key returns it.
    pub async fn claim_order(
        &self,
        caller: &Caller,
        request: ClaimRequest,
        request_key: Option<RequestKey>,
        over: impl Future<Output = ()>,
    ) -> Result<Option<IssuedOrder>, GateError> {
        let mode = if request.restores.is_empty() { MODE } else { RESTORE_MODE };
        let lease = Holder::Worker { lease_ms: request.lease_ms };
        let claim = |intent| self.hand_out(caller, (intent, mode.into()), lease, request_key);
        if let Some(key) = &request_key
            && self
                .look(|state, _| Ok(query::knows_request(state, caller.namespace, key, None)?))?
                .0
        {
            // A retry: returns the order that it claimed before, whatever it names now.
            let first = claim(IntentId(0)).await?;
            if first.answer.unwrapped().1 || is_about_the_caller(&first) {
                return Ok(Some(first));
            }
        }
        let queue = self.queues.at(ClaimFilter {
            namespace: caller.namespace,
            destinations: request.destinations,
            restores: request.restores,
            allowed: caller.agent.allowed_destinations.clone(),
        });
        let mut over = pin!(over);
        while let Some(found) = queue.next(self, over.as_mut()).await? {
            let claimed = claim(found.intent).await?;
            let (reply, replayed) = claimed.answer.unwrapped();
            if replayed || is_about_the_caller(&claimed) {
                // The intent remains for the next worker in the queue.
                return Ok(Some(claimed));
            }
            match reply {
                Reply::Order(_) => {
                    found.keep();
                    return Ok(Some(claimed));
                }
                Reply::Refused(Refusal::WindowHeld { .. }) => found.put_off().await,
                _ => found.keep(),
            }
        }
        Ok(None)
    }
}

/// Whether the refusal would apply to every other intent too.
fn is_about_the_caller(claimed: &IssuedOrder) -> bool {
    matches!(
        claimed.answer.unwrapped().0,
        Reply::Refused(
            Refusal::InvalidKey
                | Refusal::Inactive { .. }
                | Refusal::Role { .. }
                | Refusal::RequestKeyReused
                | Refusal::RequestKeysFull
        )
    )
}

/// The scan position of a queue.
pub(crate) struct ScanCursor {
    /// Hints since the last scan.
    pub(crate) effects: Option<Effects>,
    pub(crate) next: IntentId,
    /// When to retry intents that could not be claimed yet, and the oldest of them.
    pub(crate) again: Option<(Instant, IntentId)>,
}

impl ScanCursor {
    /// Moves back to the oldest intent that may have become claimable since.
    pub(crate) fn catch_up(&mut self, gate: &Gate, returned: Option<IntentId>) {
        let mut from = returned.unwrap_or(self.next).min(self.next);
        if let Some((at, oldest)) = self.again
            && at <= Instant::now()
        {
            from = from.min(oldest);
        }
        let effects = self.effects.get_or_insert_with(|| gate.effects());
        loop {
            match effects.try_recv() {
                Ok(batch) => from = batch.iter().filter_map(free_from).fold(from, IntentId::min),
                Err(TryRecvError::Lagged(_)) => from = IntentId(0),
                Err(TryRecvError::Empty | TryRecvError::Closed) => break,
            }
        }
        self.next = from;
        // The scan finds them again if they still cannot be claimed.
        self.again = self.again.filter(|(_, oldest)| *oldest < from);
    }

    /// Schedules a retry of this intent.
    pub(crate) fn look_again(&mut self, held_back: IntentId) {
        let (at, oldest) = self.again.unwrap_or((Instant::now() + AGAIN_AFTER, held_back));
        self.again = Some((at, oldest.min(held_back)));
    }
}

/// The oldest intent that may be claimable after this hint.
fn free_from(effect: &Effect) -> Option<IntentId> {
    match effect {
        Effect::Offered(id) => Some(*id),
        Effect::FreezesChanged | Effect::PrincipalsChanged | Effect::SettingsChanged => {
            Some(IntentId(0))
        }
        Effect::PhaseChanged(_)
        | Effect::FeedGrew(_)
        | Effect::WorkChanged(..)
        | Effect::BreakerSwitched
        | Effect::DeliveryDue => None,
    }
}

/// Waits until another intent may be claimable. Never returns once the log is closed.
pub(crate) async fn hinted(effects: &mut Effects) {
    loop {
        match effects.recv().await {
            Ok(batch) if batch.iter().any(|effect| free_from(effect).is_some()) => return,
            Ok(_) => {}
            Err(broadcast::error::RecvError::Lagged(_)) => return,
            Err(broadcast::error::RecvError::Closed) => std::future::pending().await,
        }
    }
}

/// An intent that a queue has found. If it is dropped without [`Self::keep`], for example because
/// its worker disconnected, it is found again.
pub(crate) struct ReservedIntent<'d> {
    pub(crate) queue: &'d ClaimQueue,
    pub(crate) intent: IntentId,
    pub(crate) is_kept: bool,
}

impl ReservedIntent<'_> {
    /// It was claimed, or cannot be claimed now.
    pub(crate) fn keep(mut self) {
        self.is_kept = true;
    }

    /// It may become claimable later without a hint.
    pub(crate) async fn put_off(self) {
        self.queue.place.lock().await.look_again(self.intent);
        self.keep();
    }
}

impl Drop for ReservedIntent<'_> {
    fn drop(&mut self) {
        if !self.is_kept {
            let mut returned = self.queue.returned.lock();
            *returned = Some(returned.map_or(self.intent, |other| other.min(self.intent)));
            drop(returned);
            self.queue.wakes.notify_one();
        }
    }
}
