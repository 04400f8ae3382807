//! Revising: facts of a new payload are made with the stored proposal, for the active policies.

use std::borrow::Cow;
use std::sync::Arc;

use ledger::{Command, PayloadChange, Refusal, Reply, RequestKey, Revise, query};
use policy::Payload;
use serde_json::Value;
use types::limits::RECORDS_MAX;
use types::{Digest, IntentId, NamespaceId, Proposal};

use crate::errors::GateError;
use crate::handle::Gate;
use crate::intents::candidate::FactsInput;
use crate::intents::engines::InForce;
use crate::intents::submit::TRIES_MAX;
use crate::people::caller::{Caller, CommandReply};
use crate::read::Freshness;

/// A person's parsed revision.
#[derive(Debug, Clone)]
pub struct ReviseRequest {
    /// Which intent.
    pub intent: IntentId,
    /// The digest of what the person saw.
    pub digest: Option<Digest>,
    /// The new payload.
    pub payload: Payload,
    /// Replaces the agent's own count of records; 0 removes it.
    pub record_count: Option<u64>,
    /// The person's reason.
    pub reason: Option<String>,
    /// The `Idempotency-Key` header.
    pub request_key: Option<RequestKey>,
    /// Size of the request body; large ones are processed off the request threads.
    pub body_bytes: usize,
}

impl Gate {
    /// Replaces the payload of a held intent.
    ///
    /// # Errors
    /// [`GateError`]; refusals are answers.
    pub async fn revise(
        &self,
        caller: &Caller,
        request: ReviseRequest,
    ) -> Result<CommandReply, GateError> {
        let (namespace, id, request) = (caller.namespace, request.intent, Arc::new(request));
        for _ in 0..TRIES_MAX {
            let stored = self.read(Freshness::default(), |state, _| {
                let Some(head) = query::head(state, namespace, id)? else { return Ok(None) };
                let content = query::content(state, namespace, id, head.revision)?;
                Ok(Some((head.revision, content.proposal)))
            });
            let (stored, point) = stored.await?;
            self.need_level(5, "revising")?;
            let Some((revision, proposal)) = stored else {
                let reply = Reply::Refused(Refusal::UnknownIntent { id });
                return Ok(CommandReply { reply, index: point.index, term: point.term });
            };
            let (in_force, own) =
                (self.engines.in_force(self.log.as_ref(), namespace)?, request.clone());
            let make = move || own.command(namespace, (revision, &proposal), &in_force);
            let revise = self.pool().run(request.body_bytes, make).await?;
            if revise.facts.record_count.is_some_and(|count| count > RECORDS_MAX) {
                return Err(GateError::TooManyRecords);
            }
            let answer = self.command(caller, request.request_key, Command::Revise(revise)).await?;
            if !matches!(answer.reply, Reply::FactsNeeded { .. }) {
                return Ok(answer);
            }
        }
        Err(GateError::PolicyMoving)
    }
}

impl ReviseRequest {
    fn command(
        &self,
        namespace: NamespaceId,
        (based_on, stored): (u32, &Proposal),
        in_force: &InForce,
    ) -> Box<Revise> {
        let bytes = self.payload.canonical_bytes().map(Cow::into_owned);
        let claim = self.record_count.or(stored.record_count_claim);
        let change = PayloadChange {
            kind: self.payload.kind(),
            digest: bytes.as_deref().map(Digest::of),
            payload_type: self.payload.payload_type(),
            record_count_claim: claim.filter(|count| *count > 0),
        };
        let metadata: Option<Value> =
            stored.metadata.as_deref().and_then(|text| serde_json::from_str(text).ok());
        let input = FactsInput {
            namespace,
            proposal: &change.applied_to(stored),
            payload: &self.payload,
            metadata: metadata.as_ref(),
            has_rows: false,
        };
        let facts = input.facts(in_force);
        let (intent, digest, reason) = (self.intent, self.digest, self.reason.clone());
        Box::new(Revise { intent, digest, based_on, change, payload: bytes, facts, reason })
    }
}
