//! Early claims: the leader puts the executor's claim into the log right behind a submit.
//!
//! An early claim is an ordinary claim. The ledger refuses it if the submit has not created an
//! intent that may run, and the executor then treats the intent like any other.
//! Invariant: each early claim takes a slot that the executor has offered, and is handed to it.

use cluster_keys::random;
use ledger::forms::execution::Claim;
use ledger::forms::intents::Submit;
use ledger::forms::{Command, Envelope, encode_command};
use ledger::query::{self, Serving};
use types::{Destination, ExecutionId, NamespaceId};

use crate::errors::GateError;
use crate::execution::collector::Unanswered;
use crate::execution::command_batch::{EarlyClaim, FreeSlots};
use crate::execution::run::Claimed;
use crate::handle::Gate;
use crate::people::caller::Queued;

impl Gate {
    /// Queues a submit. If its destination has a free slot, the executor's waiting reports and the
    /// intent's claim are queued with it.
    pub(crate) fn queue_submit(&self, envelope: &Envelope, bytes: Vec<u8>) -> Queued {
        let namespace = envelope.namespace;
        let Command::Submit(submit) = &envelope.command else {
            return self.queue(envelope, || bytes);
        };
        let Some(destination) = self.destination_for_early_claim(namespace, submit) else {
            return self.queue(envelope, || bytes);
        };
        let mut open = self.command_batch.open.lock();
        let Some(open) = open.as_mut() else { return self.queue(envelope, || bytes) };
        let is_free = |slots: &&mut FreeSlots| {
            slots.count > 0
                && slots.namespace == namespace
                && *slots.destination == destination.name
        };
        let Some(slots) = open.free.iter_mut().find(is_free) else {
            return self.queue(envelope, || bytes);
        };
        let (intent, execution) = (submit.intent, ExecutionId(self.ids.next()));
        let claim = Envelope {
            request: random(),
            // The ledger ignores the key. The log's queue keeps the commands of one key in order.
            credential: envelope.credential,
            namespace,
            request_key: None,
            command: Command::Claim(Box::new(Claim {
                intent,
                execution,
                epoch: slots.epoch,
                facts: None,
            })),
        };
        // An idle log starts an entry with the first command, so nothing slow comes between them.
        let claim_bytes = encode_command(&claim);
        let submitted = self.queue(envelope, || bytes);
        if submitted.receiver.is_ok() {
            slots.count -= 1;
            let queued = self.queue_in_trace(&claim, None, || claim_bytes);
            self.queue_collected(&mut open.collected);
            open.add_early_claim(EarlyClaim { namespace, intent, destination, queued });
        }
        submitted
    }

    /// Waits for the result of an early claim.
    ///
    /// # Errors
    /// As [`Gate::claim`].
    pub async fn early_claim_result(&self, claim: EarlyClaim) -> Result<Claimed, GateError> {
        let _unanswered = Unanswered::new(&self.command_batch.unanswered);
        Ok(Claimed::from_reply(self.answer(claim.queued).await?.reply))
    }

    fn destination_for_early_claim(
        &self,
        namespace: NamespaceId,
        submit: &Submit,
    ) -> Option<Serving> {
        // Without a free slot, as on every follower, the state is not read.
        self.command_batch
            .open
            .lock()
            .as_ref()?
            .free
            .iter()
            .find(|slots| slots.count > 0 && slots.namespace == namespace)?;
        let found = self.look(|state, _| {
            let serving = query::serving(state, namespace, &submit.proposal.destination)?;
            let Some(destination) = serving.filter(|it| allows_early_claims(it)) else {
                return Ok(None);
            };
            Ok(query::breaker(state, namespace, &destination)?.is_none().then_some(destination))
        });
        // The submit itself reports a state that cannot be read.
        found.ok()?.0
    }
}

/// An early claim can overtake an intent that the executor has not seen yet, so it is not for
/// destinations that run intents one after another. Nor can it be granted before a preview.
fn allows_early_claims(destination: &Destination) -> bool {
    let keeps_order = destination.order_by.is_some() || destination.concurrency == 1;
    destination.runs_on_approval() && !keeps_order && !destination.reads_rows()
}
