//! The executor's interface to the gate: its epoch, claims and reports.
//!
//! Nothing here calls a target. Invariant: a target is called only after the claim from this module
//! is committed.

use std::sync::Arc;
use std::time::Duration;

use ledger::forms::execution::{Claim, OrderRow, ReportAttempt, SwitchBreaker, TakeOver};
use ledger::forms::intents::{Content, Head};
use ledger::forms::{Command, Effect, Refusal, Reply};
use ledger::query::{self, Serving};
use tokio::sync::broadcast;
use types::{Destination, ExecutionId, FreezeId, IntentId, LogIndex, NamespaceId, Phase};

use crate::errors::GateError;
use crate::handle::Gate;
use crate::intents::open_intent::Answers;
use crate::people::caller::CommandReply;

/// An intent as a connector needs it.
#[derive(Debug, Clone)]
pub struct Work {
    /// Its namespace.
    pub namespace: NamespaceId,
    /// The namespace's name.
    pub namespace_name: String,
    /// The intent.
    pub head: Head,
    /// The proposal and the decision.
    pub content: Content,
    /// The payload's bytes, in the form that was approved.
    pub payload: Option<Vec<u8>>,
    /// The name of the submitting agent.
    pub agent: String,
}

/// The result of a claim.
#[derive(Debug, Clone)]
pub enum Claimed {
    /// It is committed: run it as the destination's document says.
    Run(Box<OrderRow>, Box<Destination>),
    /// Nothing to run: the intent has ended, is held again, or needs a person.
    Nothing,
    /// The target's current rows must be read and stored first.
    RowsFirst,
    /// A freeze covers it; it can be claimed once that has ended.
    Frozen(FreezeId),
    /// Another executor has taken over; this one must stop.
    EpochOver,
}

impl Claimed {
    pub(super) fn from_reply(reply: Reply) -> Self {
        match reply {
            Reply::Claimed(order, destination) => Self::Run(order, destination),
            Reply::RowsFirst => Self::RowsFirst,
            Reply::Refused(Refusal::EpochOver) => Self::EpochOver,
            Reply::Refused(Refusal::Frozen { freeze, .. }) => Self::Frozen(freeze),
            _ => Self::Nothing,
        }
    }
}

impl Gate {
    /// True while this node is the leader.
    #[must_use]
    pub fn leads(&self) -> bool {
        self.log().leader_time().is_some()
    }

    /// The term in which this node is the leader; unchanged while it leads without interruption.
    #[must_use]
    pub fn leading_term(&self) -> Option<u64> {
        self.log().leading_term()
    }

    /// True while this node holds the leader's lease: no other node can be the leader, and so none
    /// has put this node's running calls in doubt.
    #[must_use]
    pub fn holds_lease(&self) -> bool {
        self.log().holds_lease()
    }

    /// Hints about the effects of applied entries, in order.
    #[must_use]
    pub fn effects(&self) -> broadcast::Receiver<Arc<Vec<Effect>>> {
        self.log().effects()
    }

    /// Starts a new epoch with the executor on this node; open calls of earlier epochs become in
    /// doubt.
    ///
    /// # Errors
    /// [`GateError`]; nothing may be claimed in this case.
    pub async fn take_over(&self) -> Result<LogIndex, GateError> {
        let node = self.node();
        let mut begun = None;
        loop {
            let command = Command::TakeOver(TakeOver { node, epoch: begun });
            match self.without_key(NamespaceId::CLUSTER, command).await?.reply {
                Reply::TookOver { epoch, more: true } => begun = Some(epoch),
                Reply::TookOver { epoch, .. } => return Ok(epoch),
                _ => begun = None,
            }
        }
    }

    /// The resource of an intent; `None` if it does not exist here.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub fn resource(
        &self,
        namespace: NamespaceId,
        intent: IntentId,
    ) -> Result<Option<String>, GateError> {
        let (resource, _) = self.look(|state, _| {
            let Some(head) = query::head(state, namespace, intent)? else { return Ok(None) };
            Ok(Some(query::resource(state, namespace, &head)?))
        })?;
        Ok(resource)
    }

    /// Whether the destination's circuit breaker is open.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub fn is_paused(
        &self,
        namespace: NamespaceId,
        destination: &Destination,
    ) -> Result<bool, GateError> {
        Ok(self.look(|state, _| Ok(query::breaker(state, namespace, destination)?))?.0.is_some())
    }

    /// Opens the circuit breaker of a destination, with the fault, or closes it without one.
    ///
    /// # Errors
    /// [`GateError`]: it must be reported again.
    pub async fn switch_breaker(
        &self,
        epoch: LogIndex,
        namespace: NamespaceId,
        destination: &Destination,
        (fault, retry_after): (Option<String>, Duration),
    ) -> Result<(), GateError> {
        let (name, document) = (destination.name.clone(), destination.digest);
        let retry_after_ms = (!retry_after.is_zero())
            .then(|| retry_after.as_millis().try_into().unwrap_or(u64::MAX));
        let command = SwitchBreaker { epoch, destination: name, document, fault, retry_after_ms };
        self.without_key(namespace, Command::SwitchBreaker(Box::new(command))).await?;
        Ok(())
    }

    /// Whether this order still executes its intent, according to the state applied here.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub fn is_carried_out_by(
        &self,
        namespace: NamespaceId,
        order: &OrderRow,
    ) -> Result<bool, GateError> {
        let (head, _) = self.look(|state, _| Ok(query::head(state, namespace, order.intent)?))?;
        let is_own = |head: Head| head.phase == Phase::Claimed && head.execution == Some(order.id);
        Ok(head.is_some_and(is_own))
    }

    /// The destination that currently serves a resource.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub fn serving(
        &self,
        namespace: NamespaceId,
        resource: &str,
    ) -> Result<Option<Serving>, GateError> {
        Ok(self.look(|state, _| Ok(query::serving(state, namespace, resource)?))?.0)
    }

    /// The name of a namespace; empty if it does not exist.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub fn namespace_name(&self, namespace: NamespaceId) -> Result<String, GateError> {
        let (row, _) = self.look(|state, _| Ok(query::namespace(state, namespace)?))?;
        Ok(row.map(|row| row.name).unwrap_or_default())
    }

    /// An intent with all data that a connector needs; `None` if it does not exist here.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub fn work(
        &self,
        namespace: NamespaceId,
        intent: IntentId,
    ) -> Result<Option<Work>, GateError> {
        let (work, _) = self.look(|state, _| {
            let Some(head) = query::head(state, namespace, intent)? else { return Ok(None) };
            let (content, payload) =
                query::content_and_payload(state, namespace, intent, head.revision)?;
            let agent = query::agent(state, namespace, head.agent)?;
            let named = query::namespace(state, namespace)?;
            Ok(Some(Work {
                namespace,
                namespace_name: named.map(|row| row.name).unwrap_or_default(),
                agent: agent.map(|agent| agent.name).unwrap_or_default(),
                head,
                content,
                payload,
            }))
        })?;
        Ok(work)
    }

    /// Claims an intent.
    ///
    /// # Errors
    /// [`GateError`]; if the reply was lost, the claim may exist: see [`Gate::pending`].
    pub async fn claim(
        &self,
        epoch: LogIndex,
        namespace: NamespaceId,
        intent: IntentId,
    ) -> Result<Claimed, GateError> {
        self.claim_as(epoch, namespace, intent, None).await
    }

    /// Claims a requested order, before its target is called.
    ///
    /// # Errors
    /// As [`Gate::claim`].
    pub async fn begin_order(
        &self,
        epoch: LogIndex,
        namespace: NamespaceId,
        intent: IntentId,
        order: ExecutionId,
    ) -> Result<Claimed, GateError> {
        self.claim_as(epoch, namespace, intent, Some(order)).await
    }

    async fn claim_as(
        &self,
        epoch: LogIndex,
        namespace: NamespaceId,
        intent: IntentId,
        order: Option<ExecutionId>,
    ) -> Result<Claimed, GateError> {
        let send = |facts| {
            let execution = order.unwrap_or_else(|| ExecutionId(self.ids.next()));
            let claim = Claim { intent, execution, epoch, facts };
            self.send_in_batch(namespace, Command::Claim(Box::new(claim)), None)
        };
        let answer = self.send_until_judged(namespace, intent, Answers::Fresh, send).await?;
        Ok(Claimed::from_reply(answer.reply))
    }

    /// Reports the outcome of an attempt. Repeated reports have no further effect. If `may_wait`
    /// names the attempt's intent, the report may wait a moment for the entry of the next submit.
    ///
    /// # Errors
    /// [`GateError`]: it must be reported again.
    pub async fn report_attempt(
        &self,
        namespace: NamespaceId,
        report: ReportAttempt,
        may_wait: Option<IntentId>,
    ) -> Result<CommandReply, GateError> {
        self.send_in_batch(namespace, Command::ReportAttempt(Box::new(report)), may_wait).await
    }
}

/// Waits for a hint of one of these kinds, or until hints were missed. Never returns once the log
/// is closed.
pub async fn woken(effects: &mut broadcast::Receiver<Arc<Vec<Effect>>>, by: &[Effect]) {
    loop {
        match effects.recv().await {
            Ok(batch) if batch.iter().any(|effect| by.contains(effect)) => return,
            Ok(_) => {}
            Err(broadcast::error::RecvError::Lagged(_)) => return,
            Err(broadcast::error::RecvError::Closed) => std::future::pending().await,
        }
    }
}
