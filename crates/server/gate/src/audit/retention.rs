//! Redaction of intents that have ended, and legal holds that prevent it.

use ledger::forms::retention::{LegalScope, LiftLegalHold, PlaceLegalHold, Redact};
use ledger::forms::{Command, RequestKey};
use types::{IntentId, LegalHoldId};

use crate::errors::GateError;
use crate::handle::Gate;
use crate::ids::salt;
use crate::people::caller::{Caller, CommandReply};

impl Gate {
    /// Erases the payload of an intent and all texts about it.
    ///
    /// # Errors
    /// [`GateError`]; refusals are answers.
    pub async fn redact(
        &self,
        caller: &Caller,
        intent: IntentId,
        reason: String,
        request_key: Option<RequestKey>,
    ) -> Result<CommandReply, GateError> {
        let command = Command::Redact(Redact { intent, reason, salt: salt() });
        self.command(caller, request_key, command).await
    }

    /// Places a legal hold, which protects intents from redaction.
    ///
    /// # Errors
    /// [`GateError`]; refusals are answers.
    pub async fn place_legal_hold(
        &self,
        caller: &Caller,
        scope: LegalScope,
        reason: String,
    ) -> Result<CommandReply, GateError> {
        let hold = Box::new(PlaceLegalHold { scope, reason, salt: salt() });
        self.command(caller, None, Command::PlaceLegalHold(hold)).await
    }

    /// Lifts a legal hold.
    ///
    /// # Errors
    /// [`GateError`]; refusals are answers.
    pub async fn lift_legal_hold(
        &self,
        caller: &Caller,
        hold: LegalHoldId,
        reason: String,
        request_key: Option<RequestKey>,
    ) -> Result<CommandReply, GateError> {
        let command = Command::LiftLegalHold(LiftLegalHold { hold, reason, salt: salt() });
        self.command(caller, request_key, command).await
    }
}
