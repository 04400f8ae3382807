//! What the executor's scheduler reads about waiting intents, each time from one view of the state.

use failpoints::Bug;
use ledger::forms::Fault;
use ledger::forms::intents::Head;
use ledger::query::{self, PendingCursor, PendingPage, Read, Serving, Step};
use types::{AgentId, AgentStatus, FreezeId, IntentId, LogIndex, LogTime, NamespaceId};

use crate::errors::GateError;
use crate::handle::Gate;

/// An intent as the scheduler sees it.
#[derive(Debug)]
pub struct Pending {
    /// The intent.
    pub head: Head,
    /// `None` if the executor has nothing to do for it.
    pub step: Option<Step>,
    /// The destination that serves it. It is read only if there is a step.
    pub destination: Option<Serving>,
    /// Why it cannot be claimed now. Only [`Gate::pending_with_obstacle`] reads this.
    pub obstacle: Option<Obstacle>,
}

/// Why an intent cannot be claimed now. The first one that applies is given.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Obstacle {
    /// This intent has the same `order_by` key, and comes first.
    Behind(IntentId),
    /// This freeze covers it.
    Frozen(FreezeId),
    /// Its agent is suspended.
    Suspended,
    /// Its destination's circuit breaker is open, and admits one call from this time on.
    Paused(LogTime),
}

impl Gate {
    /// A page of the intents that the executor has something to do for.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub fn pending_page(
        &self,
        cursor: PendingCursor,
        limit: usize,
    ) -> Result<PendingPage, GateError> {
        Ok(self.look(|state, _| Ok(query::pending_page(state, cursor, limit)?))?.0)
    }

    /// What the executor of an epoch has to do for an intent; `None` if that does not exist.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub fn pending(
        &self,
        epoch: LogIndex,
        namespace: NamespaceId,
        intent: IntentId,
    ) -> Result<Option<Pending>, GateError> {
        Ok(self.look(|state, _| Ok(Pending::read(state, epoch, namespace, intent)?))?.0)
    }

    /// The same, with what prevents its claim.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub fn pending_with_obstacle(
        &self,
        epoch: LogIndex,
        namespace: NamespaceId,
        intent: IntentId,
    ) -> Result<Option<Pending>, GateError> {
        let (pending, _) = self.look(|state, progress| {
            let mut pending = Pending::read(state, epoch, namespace, intent)?;
            if let Some(pending) = pending.as_mut().filter(|pending| pending.needs_claim()) {
                pending.obstacle = pending.find_obstacle(state, namespace, progress.time)?;
            }
            Ok(pending)
        })?;
        Ok(pending)
    }

    /// Whether an agent is suspended.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub fn is_suspended(&self, namespace: NamespaceId, agent: AgentId) -> Result<bool, GateError> {
        Ok(self.look(|state, _| Ok(is_suspended(state, namespace, agent)?))?.0)
    }
}

impl Pending {
    /// Whether its step begins with a claim. Nothing holds back the other steps.
    #[must_use]
    pub fn needs_claim(&self) -> bool {
        matches!(self.step, Some(Step::Claim | Step::Begin(_)))
    }

    fn read(
        state: &dyn Read,
        epoch: LogIndex,
        namespace: NamespaceId,
        intent: IntentId,
    ) -> Result<Option<Self>, Fault> {
        let Some(head) = query::head(state, namespace, intent)? else { return Ok(None) };
        let step = query::next_step(state, epoch, namespace, &head)?;
        let mut destination = None;
        if step.is_some() {
            destination = query::serving_intent(state, namespace, &head)?;
        }
        Ok(Some(Self { head, step, destination, obstacle: None }))
    }

    fn find_obstacle(
        &self,
        state: &dyn Read,
        namespace: NamespaceId,
        now: LogTime,
    ) -> Result<Option<Obstacle>, Fault> {
        if let Some(first) = query::before_it(state, namespace, &self.head)? {
            return Ok(Some(Obstacle::Behind(first)));
        }
        if let Some(freeze) = query::frozen_by(state, namespace, self.head.id, now)?
            && !Bug::FreezeIgnored.is_planted()
        {
            return Ok(Some(Obstacle::Frozen(freeze.id)));
        }
        // A revoked agent is no obstacle: the ledger refuses the claim, which ends the waiting.
        if is_suspended(state, namespace, self.head.agent)? {
            return Ok(Some(Obstacle::Suspended));
        }
        let Some(destination) = &self.destination else { return Ok(None) };
        Ok(query::breaker(state, namespace, destination)?.map(|row| Obstacle::Paused(row.probe_at)))
    }
}

fn is_suspended(state: &dyn Read, namespace: NamespaceId, agent: AgentId) -> Result<bool, Fault> {
    let agent = query::agent(state, namespace, agent)?;
    Ok(agent.is_some_and(|agent| agent.status == AgentStatus::Suspended))
}
