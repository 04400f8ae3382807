//! One retry of an intent's look-ups: reading them, and having the ledger judge the answers.
//!
//! Invariant: a retry that fails again adds nothing to the log.

use cluster_log::ProposeError;
use ledger::forms::Command;
use ledger::forms::intents::Head;
use ledger::forms::retries::RetryLookups;
use ledger::query;
use types::{IntentId, NamespaceId};

use crate::errors::GateError;
use crate::handle::Gate;
use crate::intents::open_intent::Answers;

/// The result of reading the look-ups of an intent again.
pub enum RetryReading {
    /// Nothing was read, because the intent is not retried, waits for its preview or is an undo.
    Skipped,
    /// A look-up still fails.
    Failed,
    /// The look-ups have answered. Pass this to [`Gate::report_retry`].
    Ready(Box<RetryLookups>),
    /// Nothing was read, because the retries are over. Pass this on too.
    Over(Box<RetryLookups>),
}

impl Gate {
    /// Reads the look-ups of an intent again, if the ledger lists it for that.
    ///
    /// # Errors
    /// [`GateError`] if this node does not lead, or cannot read its state.
    pub async fn read_for_retry(
        &self,
        namespace: NamespaceId,
        intent: IntentId,
    ) -> Result<RetryReading, GateError> {
        let now = self.log.leader_time().ok_or(ProposeError::NoLeader)?;
        let (waiting, _) = self.look(|state, _| {
            let Some(head) = query::head(state, namespace, intent)? else { return Ok(None) };
            Ok(query::waits_for_lookup(state, &head)?.then_some(head))
        })?;
        if let Some(head) = waiting {
            return self.read_for_approved(namespace, &head).await;
        }
        let (due, _) = self.look(|state, _| {
            let Some(head) = query::head(state, namespace, intent)? else { return Ok(None) };
            let Some(retry) = query::lookup_retry(state, &head)? else { return Ok(None) };
            let is_over = query::is_retry_over(state, &retry, &head, now)?;
            let preview = query::preview(state, namespace, intent)?;
            let is_due = is_over || preview.is_none_or(|row| row.wanted.is_none());
            Ok(is_due.then_some((head.changed_index, is_over)))
        })?;
        let Some((based_on, is_over)) = due else { return Ok(RetryReading::Skipped) };
        if is_over {
            return Ok(RetryReading::Over(Box::new(RetryLookups {
                intent,
                based_on,
                facts: None,
            })));
        }
        let facts = self.facts_again(namespace, intent, Answers::Retried).await?;
        let in_force = self.engines.in_force(self.log.as_ref(), namespace)?;
        let set = in_force.engine.set();
        if let Some(facts) = &facts {
            let (span_ms, _) =
                self.look(|state, _| Ok(query::retry_span_ms(state, set, facts, &[])?))?;
            if span_ms.is_some() {
                return Ok(RetryReading::Failed);
            }
        }
        Ok(RetryReading::Ready(Box::new(RetryLookups { intent, based_on, facts })))
    }

    /// Has the ledger judge a reading. If the reading is outdated, the intent stays as it is.
    ///
    /// # Errors
    /// [`GateError`] if the log does not answer.
    pub async fn report_retry(
        &self,
        namespace: NamespaceId,
        reading: Box<RetryLookups>,
    ) -> Result<(), GateError> {
        self.without_key(namespace, Command::RetryLookups(reading)).await.map(drop)
    }

    /// The answers only end the wait. The claim reads its own, which are then the newest.
    async fn read_for_approved(
        &self,
        namespace: NamespaceId,
        head: &Head,
    ) -> Result<RetryReading, GateError> {
        // The task that runs an undo retries the look-ups of its next step.
        if head.is_undo() {
            return Ok(RetryReading::Skipped);
        }
        let (intent, based_on) = (head.id, head.changed_index);
        let Some(facts) = self.facts_again(namespace, intent, Answers::Fresh).await? else {
            return Ok(RetryReading::Skipped);
        };
        let (awaited, _) =
            self.look(|state, _| Ok(query::awaited_lookup(state, namespace, head, &facts)?))?;
        if let Some(answer) = facts.answers().iter().find(|one| Some(&one.request) == awaited) {
            let (lookup, result) = (&answer.request.name, &answer.result);
            tracing::info!(%intent, lookup, ?result, "look-up unavailable, retrying");
            return Ok(RetryReading::Failed);
        }
        Ok(RetryReading::Ready(Box::new(RetryLookups { intent, based_on, facts: None })))
    }
}
