//! Whether an intent that was just submitted is held back, and whether it then starts by itself.
//!
//! Invariant: a reply arrives after its entry is applied here, so this sees every freeze that was
//! answered before the submit was sent.

use ledger::query::{self, Holdup};
use types::{Destination, IntentId, NamespaceId, Phase};

use crate::errors::GateError;
use crate::handle::Gate;

impl Gate {
    /// What holds back the intent that a submit was answered with. Its agent is active, or the
    /// submit would have been refused: without freezes and destinations no state is read.
    /// `was_allowed`: the answer replays an earlier permission, which may have ended since.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub fn holdup_of_submit(
        &self,
        namespace: NamespaceId,
        id: IntentId,
        was_allowed: bool,
    ) -> Result<Holdup, GateError> {
        if !was_allowed && !self.engines.in_force(self.log.as_ref(), namespace)?.may_hold_back() {
            return Ok(Holdup::default());
        }
        let (holdup, _) = self.look(|state, progress| {
            let Some(head) = query::head(state, namespace, id)? else {
                return Ok(Holdup::default());
            };
            let is_void = matches!(
                head.phase,
                Phase::Blocked | Phase::Rejected | Phase::Cancelled | Phase::Expired
            );
            if was_allowed && is_void {
                return Ok(Holdup { reason: Some("ended"), frozen_by: None });
            }
            Ok(query::holdup(state, namespace, &head, progress.time)?)
        })?;
        Ok(holdup)
    }

    /// Whether a destination carries out the intents of a resource as soon as they are allowed.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub fn runs_on_approval(
        &self,
        namespace: NamespaceId,
        resource: &str,
    ) -> Result<bool, GateError> {
        let in_force = self.engines.in_force(self.log.as_ref(), namespace)?;
        Ok(in_force.serving(resource).is_some_and(Destination::runs_on_approval))
    }
}
