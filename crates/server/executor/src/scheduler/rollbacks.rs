//! What the calls of rollbacks need beyond those of other writes.

use std::collections::BTreeMap;
use std::sync::Arc;

use gate::Work;
use gate::rollbacks::has_left_everything;
use tokio::sync::{Mutex, OwnedMutexGuard};
use types::{Destination, Effect, NamespaceId};

use crate::connectors::Outcome;
use crate::scheduler::lanes::LaneId;

/// Lets one rollback at a time call each destination. The ledger orders rollbacks that have the
/// same key, but those with different `order_by` keys may share a record too.
#[derive(Default)]
pub(super) struct RollbackTurns(parking_lot::Mutex<BTreeMap<LaneId, Arc<Mutex<()>>>>);

impl RollbackTurns {
    /// Waits until the calls before this one have ended. Each of them has a deadline.
    pub(super) async fn wait_for_turn(
        &self,
        namespace: NamespaceId,
        destination: &Destination,
    ) -> OwnedMutexGuard<()> {
        let lane = LaneId::new(namespace, Some(destination));
        let turn = self.0.lock().entry(lane).or_default().clone();
        turn.lock_owned().await
    }
}

/// A rollback that has restored nothing has failed. Only its first attempt can know that.
pub(super) fn outcome(outcome: Outcome, work: &Work, attempt: u32) -> Outcome {
    let payload = work.payload.as_deref().unwrap_or_default();
    match outcome {
        Outcome::Succeeded { answer, .. }
            if attempt == 1 && has_left_everything(payload, &answer) =>
        {
            let why = "nothing was restored, because every record has been changed since; roll \
                       back the later writes first, or use `qgate undo`";
            Outcome::Failed { effect: Effect::None, why: why.into(), answer: Some(answer) }
        }
        outcome => outcome,
    }
}
