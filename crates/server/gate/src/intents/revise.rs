//! Revising: facts of a new payload are made with the stored proposal, for the active policies.

use std::borrow::Cow;
use std::sync::Arc;

use ledger::forms::intents::{PayloadChange, Revise};
use ledger::forms::{Command, Refusal, Reply, RequestKey};
use ledger::query;
use payloads::Payload;
use types::limits::RECORDS_MAX;
use types::{Digest, IntentId};

use crate::errors::GateError;
use crate::handle::Gate;
use crate::intents::attempts::Attempts;
use crate::intents::sameness::by_value;
use crate::intents::stored::Material;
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
    /// Replaces the payload of a held intent. If the payload does not fit its schema, the reply
    /// comes with the correction, which the ledger does not keep because it names fields.
    ///
    /// # Errors
    /// [`GateError`]; refusals are answers.
    pub async fn revise(
        &self,
        caller: &Caller,
        request: ReviseRequest,
    ) -> Result<(CommandReply, Option<String>), GateError> {
        let (namespace, id, request) = (caller.namespace, request.intent, Arc::new(request));
        let mut attempts = Attempts::default();
        loop {
            let stored = self.read(Freshness::default(), |state, _| {
                let Some(head) = query::head(state, namespace, id)? else { return Ok(None) };
                let content = query::content(state, namespace, id, head.revision)?;
                let old_records = content.record_count;
                let mut material =
                    Material::read_open(state, (namespace, self.now()), &head, content)?;
                material.judged_under = None;
                material.revisers.push(caller.agent.id);
                Ok(Some((head.revision, old_records, material)))
            });
            let (stored, point) = stored.await?;
            let Some((based_on, old_records, material)) = stored else {
                let reply = Reply::Refused(Refusal::UnknownIntent { id });
                return Ok((CommandReply { reply, index: point.index, term: point.term }, None));
            };
            let (own, bytes) = (request.clone(), request.body_bytes);
            let apply = move || {
                let (material, change, payload) = own.apply(material, old_records);
                (by_value(&material.proposal, payload.as_deref()), material, change, payload)
            };
            let (plain, material, change, payload) = self.pool().run(bytes, apply).await?;
            let in_force = self.engines.in_force(self.log.as_ref(), namespace)?;
            let mut facts = self.facts_from(in_force, material, bytes, Vec::new()).await?;
            facts.by_value = plain;
            let misfit = facts.declaration_fault.as_ref().filter(|_| facts.breaks_schema());
            let correction = misfit.map(|fault| fault.message.clone());
            let (digest, reason) = (request.digest, request.reason.clone());
            let revise =
                Box::new(Revise { intent: id, digest, based_on, change, payload, facts, reason });
            if revise.facts.record_count.is_some_and(|count| count > RECORDS_MAX) {
                return Err(GateError::TooManyRecords);
            }
            let answer = self.command(caller, request.request_key, Command::Revise(revise)).await?;
            if attempts.is_judged(&answer)? {
                return Ok((answer, correction));
            }
        }
    }
}

impl ReviseRequest {
    /// The material with the new payload, what that changes in the proposal, and its bytes.
    /// `old_records` is the gate's own count in the payload that is replaced.
    fn apply(
        &self,
        mut material: Material,
        old_records: Option<u64>,
    ) -> (Material, PayloadChange, Option<Vec<u8>>) {
        let bytes = self.payload.canonical_bytes().map(Cow::into_owned);
        let digest = bytes.as_deref().map(Digest::of);
        let is_changed = digest != material.proposal.payload_digest;
        // A count above the gate's own says something that no payload shows, so it still applies.
        let is_outdated = |claim: &u64| is_changed && old_records >= Some(*claim);
        let kept = material.proposal.record_count_claim.filter(|claim| !is_outdated(claim));
        let claim = self.record_count.or(kept);
        let change = PayloadChange {
            kind: self.payload.kind(),
            digest,
            drops_value: is_changed.then_some(true),
            payload_type: self.payload.payload_type(),
            record_count_claim: claim.filter(|count| *count > 0),
        };
        material.proposal = change.applied_to(&material.proposal);
        material.payload = self.payload.clone();
        (material, change, bytes)
    }
}
