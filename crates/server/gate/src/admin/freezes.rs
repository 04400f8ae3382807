//! Freezes: started and ended by people, settled by the executor.
//!
//! Invariant: a request for a freeze is answered only once nothing that it covers can start any
//! more: it is committed, so later claims are refused, and the executor has reported which earlier
//! ones are running.

use std::time::Duration;

use ledger::forms::freezes::{Freeze, FreezeRow, SettleFreezes, Settled, Unfreeze};
use ledger::forms::{Command, Effect, Refusal, Reply, RequestKey};
use ledger::query;
use tokio::time::Instant;
use types::limits::FREEZE_WAIT_MS_MAX;
use types::{ExecutionId, FreezeId, FreezeScope, IntentId, LogIndex, LogTime, NamespaceId};

use crate::errors::GateError;
use crate::execution::run::woken;
use crate::handle::Gate;
use crate::ids::salt;
use crate::people::caller::{Caller, CommandReply};

/// Poll interval for a freeze, since hints may be lost.
const LOOK_EVERY: Duration = Duration::from_millis(50);

/// A parsed request for a freeze.
#[derive(Debug, Clone)]
pub struct FreezeRequest {
    /// What it covers.
    pub scope: FreezeScope,
    /// The person's reason.
    pub reason: String,
    /// When it expires.
    pub until: Option<LogTime>,
}

/// The result of a request for a freeze.
#[derive(Debug, Clone)]
pub struct NewFreeze {
    /// The ledger's answer.
    pub answer: CommandReply,
    /// Its state when it was settled; `None` if the ledger refused it.
    pub row: Option<Box<FreezeRow>>,
}

impl Gate {
    /// Stops the execution of allowed intents.
    ///
    /// # Errors
    /// [`GateError`]; refusals are answers. [`GateError::Unsettled`] if the freeze is in force but
    /// no executor settled it in time; [`GateError::FreezeEnded`] if it ended meanwhile.
    pub async fn freeze(
        &self,
        caller: &Caller,
        request: FreezeRequest,
        request_key: Option<RequestKey>,
    ) -> Result<NewFreeze, GateError> {
        let FreezeRequest { scope, reason, until } = request;
        let command = Command::Freeze(Box::new(Freeze { scope, reason, until, salt: salt() }));
        let answer = self.command(caller, request_key, command).await?;
        let row = match answer.unwrapped().0 {
            Reply::Freeze(row) => row.clone(),
            _ => return Ok(NewFreeze { answer, row: None }),
        };
        let row = Some(self.settled(row, answer.index).await?);
        Ok(NewFreeze { answer, row })
    }

    /// Waits until a freeze is settled.
    async fn settled(
        &self,
        row: Box<FreezeRow>,
        index: LogIndex,
    ) -> Result<Box<FreezeRow>, GateError> {
        let mut row = row;
        let mut effects = self.effects();
        let ends = Instant::now() + Duration::from_millis(FREEZE_WAIT_MS_MAX);
        while row.settled_at.is_none() {
            let (now, progress) =
                self.look(|state, _| Ok(query::freeze(state, row.home(), row.id)?))?;
            match now {
                Some(now) if !now.stands(progress.time) => {
                    return Err(GateError::FreezeEnded(row.id));
                }
                Some(now) => row = Box::new(now),
                None if progress.index >= index => return Err(GateError::FreezeEnded(row.id)),
                // This node has not applied it yet.
                None => {}
            }
            if row.settled_at.is_some() {
                break;
            }
            if Instant::now() >= ends {
                return Err(GateError::Unsettled(row.id));
            }
            tokio::select! {
                () = woken(&mut effects, &[Effect::FreezesChanged]) => {}
                () = tokio::time::sleep(LOOK_EVERY) => {}
            }
        }
        Ok(row)
    }

    /// Ends a freeze once enough people have requested it.
    ///
    /// # Errors
    /// [`GateError`]; refusals are answers.
    pub async fn unfreeze(
        &self,
        caller: &Caller,
        freeze: FreezeId,
        reason: Option<String>,
        request_key: Option<RequestKey>,
    ) -> Result<CommandReply, GateError> {
        let who = Some(self.who(caller.namespace, caller.agent.id, caller.key, None).await?);
        let command = Command::Unfreeze(Unfreeze { freeze, reason, salt: salt(), who });
        self.command(caller, request_key, command).await
    }

    /// Whether this node knows that its cluster is neither a restored copy nor replaced.
    #[must_use]
    pub fn is_in_production(&self) -> bool {
        let mode = self.look(|state, _| Ok(query::cluster_mode(state)?));
        matches!(mode, Ok((Some(query::ClusterMode::Production), _))) && !self.may_be_replaced()
    }

    /// Whether this node must send nothing, because its cluster is replaced or it has yet to check.
    #[must_use]
    pub fn may_be_replaced(&self) -> bool {
        self.log.may_be_replaced()
    }

    /// All active freezes in all namespaces, and whether each is settled.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub fn freeze_marks(&self) -> Result<Vec<(NamespaceId, FreezeId, bool)>, GateError> {
        Ok(self.look(|state, _| Ok(query::freeze_marks(state)?))?.0)
    }

    /// The freeze that currently prevents an intent from being claimed.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub fn frozen_by(
        &self,
        namespace: NamespaceId,
        intent: IntentId,
    ) -> Result<Option<FreezeId>, GateError> {
        let (row, _) = self.look(|state, progress| {
            Ok(query::frozen_by(state, namespace, intent, progress.time)?)
        })?;
        Ok(row.map(|row| row.id))
    }

    /// Freezes to settle, each with the claims of an epoch that it covers.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub fn unsettled_freezes(&self, epoch: LogIndex) -> Result<Vec<Settled>, GateError> {
        Ok(self.look(|state, _| Ok(query::unsettled_freezes(state, epoch)?))?.0)
    }

    /// Settles freezes: reports which claims are running and which are given back; false if another
    /// executor has taken over.
    ///
    /// # Errors
    /// [`GateError`]: it must be reported again.
    pub async fn settle_freezes(
        &self,
        epoch: LogIndex,
        settled: Vec<Settled>,
        taken_back: Vec<ExecutionId>,
    ) -> Result<bool, GateError> {
        let command = SettleFreezes { epoch, settled, taken_back };
        let command = Command::SettleFreezes(Box::new(command));
        let answer = self.without_key(NamespaceId::CLUSTER, command).await?;
        Ok(answer.reply != Reply::Refused(Refusal::EpochOver))
    }
}
