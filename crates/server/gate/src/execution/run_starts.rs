//! The starts of an agent's runs.

use ledger::forms::runs::{ChangeRun, RunAction, StartId};
use ledger::forms::{Command, RequestKey};
use types::Digest;

use crate::errors::GateError;
use crate::handle::Gate;
use crate::people::caller::{Caller, CommandReply};

impl Gate {
    /// An id for [`RunAction::Supersede`].
    #[must_use]
    pub fn new_start_id(&self) -> StartId {
        StartId(self.ids.next())
    }

    /// Records a step in one of the caller's runs.
    ///
    /// # Errors
    /// [`GateError`]; refusals are answers.
    pub async fn change_run(
        &self,
        caller: &Caller,
        name: &str,
        action: RunAction,
        request_key: Option<RequestKey>,
    ) -> Result<CommandReply, GateError> {
        let command = ChangeRun { name: Digest::of(name.as_bytes()), action };
        self.command(caller, request_key, Command::ChangeRun(Box::new(command))).await
    }
}
