//! Sending a command again until the ledger can judge it, unseen by the caller.

use ledger::forms::Reply;
use policy::Facts;
use types::{IntentId, NamespaceId};

use crate::errors::GateError;
use crate::handle::Gate;
use crate::intents::open_intent::Answers;
use crate::people::caller::CommandReply;

/// Attempts per request before it fails.
pub(crate) const TRIES_MAX: usize = 8;

/// The attempts to send one command.
#[derive(Default)]
pub(crate) struct Attempts {
    count: usize,
    /// Whether the ledger has answered the last one by asking for facts.
    pub(crate) needs_facts: bool,
}

/// Whether the ledger asks for facts that fit the policies and destinations in force.
pub(crate) fn needs_facts(reply: &Reply) -> bool {
    matches!(reply, Reply::FactsNeeded { .. })
}

impl Attempts {
    /// Counts an attempt, and returns false if the ledger asks for facts or for another id.
    ///
    /// # Errors
    /// [`GateError::PolicyMoving`] if no attempt is left then.
    pub(crate) fn is_judged(&mut self, answer: &CommandReply) -> Result<bool, GateError> {
        (self.count, self.needs_facts) = (self.count + 1, needs_facts(&answer.reply));
        let is_judged = !self.needs_facts && answer.reply != Reply::IdTaken;
        if is_judged || self.count < TRIES_MAX {
            Ok(is_judged)
        } else {
            Err(GateError::PolicyMoving)
        }
    }
}

impl Gate {
    /// Sends a command about a stored intent. It has facts only if the ledger asks for them.
    pub(crate) async fn send_until_judged<F: Future<Output = Result<CommandReply, GateError>>>(
        &self,
        namespace: NamespaceId,
        intent: IntentId,
        answers: Answers,
        send: impl Fn(Option<Facts>) -> F,
    ) -> Result<CommandReply, GateError> {
        let (mut attempts, mut facts) = (Attempts::default(), None);
        loop {
            let answer = send(facts.take()).await?;
            if attempts.is_judged(&answer)? {
                return Ok(answer);
            }
            if attempts.needs_facts {
                facts = self.facts_again(namespace, intent, answers).await?;
            }
        }
    }
}
