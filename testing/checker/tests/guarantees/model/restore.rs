//! A worker restores the state from before a guarded call at most once, and one call at a time.

use super::Guarantee::{NoNeedlessHold, Once, Order, Undo};
use super::{Check, Intent, Model};
use crate::scenario::*;

impl Model {
    /// Checks a new intent that may be the rollback of a call, alone or as the step of an undo.
    pub(super) fn may_request_restore(&self, intent: &Intent) -> Check {
        let Some(call) = intent.request.restores() else { return Ok(()) };
        self.may_be_restored(&self.intents[&call])
    }

    pub(super) fn may_start_restore(&self, intent: &Intent) -> Check {
        let is_restore = |one: &Intent| one.request.restores().is_some();
        let is_busy = self.others(intent).any(|one| is_restore(one) && one.phase == Phase::Claimed);
        Order.forbids(is_restore(intent) && is_busy, "two calls were restored at the same time")
    }

    pub(super) fn rollback_refused(&self, name: Name) -> Check {
        let call = &self.intents[&name];
        // An undo reserves its calls until the leader has finished it, even if it was stopped.
        let may_be_reserved = self.intents.values().any(|one| {
            one.is_undo() && one.request.restores() == Some(name) && one.phase != Phase::Failed
        });
        let has_reason = may_be_reserved
            || self.people.is_agent_suspended[call.request.agent]
            || self.may_be_restored(call).is_err();
        NoNeedlessHold.forbids(!has_reason, "the rollback of a call was refused")
    }

    fn may_be_restored(&self, call: &Intent) -> Check {
        let lacks_states = !call.has_states || call.is_redacted;
        Undo.forbids(lacks_states, "a call without states was rolled back")?;
        let mut earlier = self.others(call).filter(|one| one.request.restores() == Some(call.name));
        let is_repeat = earlier.any(|one| one.phase.is_open() || one.has_written());
        Once.forbids(is_repeat, "a call was rolled back twice")
    }
}
