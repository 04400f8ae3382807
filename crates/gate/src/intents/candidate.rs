//! A submit that waits for judgement: its encoded command, and the input for its facts.
//!
//! Making one, and making it again, has a cost proportional to its size.
//! Invariant: each attempt is a new request to the log, so it never gets the reply of an old one.

use std::borrow::Cow;

use ledger::{Command, Envelope, RequestKey, Submit, decode_command, encode_command};
use policy::{Facts, Payload, Subject};
use serde_json::Value;
use types::codec::encode;
use types::limits::{INLINE_BYTES_MAX, RECORDS_MAX};
use types::{Digest, IntentId, NamespaceId, Proposal};

use crate::errors::GateError;
use crate::ids::{random, salt};
use crate::intents::engines::InForce;
use crate::people::caller::{Caller, CommandKind};

/// The input for facts.
pub(crate) struct FactsInput<'a> {
    pub(crate) namespace: NamespaceId,
    pub(crate) proposal: &'a Proposal,
    pub(crate) payload: &'a Payload,
    pub(crate) metadata: Option<&'a Value>,
    /// See [`Subject::has_rows`].
    pub(crate) has_rows: bool,
}

impl FactsInput<'_> {
    pub(crate) fn facts(&self, in_force: &InForce) -> Facts {
        in_force.facts(&Subject {
            namespace: self.namespace,
            proposal: self.proposal,
            payload: self.payload,
            metadata: self.metadata,
            has_rows: self.has_rows,
        })
    }
}

/// A submit that is not judged yet.
pub(crate) struct Candidate {
    /// As it was last encoded; `intent` and `request_key` may have changed since.
    command: Vec<u8>,
    pub(crate) kind: CommandKind,
    /// The id of the new intent.
    pub(crate) intent: IntentId,
    pub(crate) request_key: Option<RequestKey>,
    /// Whether it asks to join an equal intent.
    pub(crate) joins: bool,
    record_count: Option<u64>,
    /// As they were sent: the command has their members sorted, and rules may find others first.
    payload: Payload,
    metadata: Option<Value>,
    /// Size of the request body.
    pub(crate) bytes: usize,
    /// See [`SubmitRequest::body_as_sent`].
    body_as_sent: Option<Digest>,
    /// Versions that the current facts were extracted for.
    made_for: (u64, Option<u64>),
}

impl Candidate {
    /// Builds the command, with facts for the active policies and destinations.
    pub(crate) fn new(
        intent: IntentId,
        caller: &Caller,
        request: SubmitRequest,
        in_force: &InForce,
    ) -> Self {
        let SubmitRequest { mut proposal, payload, metadata, request_key, .. } = request;
        let SubmitRequest { body_as_sent, body_bytes, joins, .. } = request;
        let namespace = caller.namespace;
        let bytes = payload.canonical_bytes().map(Cow::into_owned);
        proposal.payload_kind = payload.kind();
        proposal.payload_type = payload.payload_type();
        proposal.payload_digest = bytes.as_deref().map(Digest::of);
        proposal.metadata = metadata.as_ref().map(policy::json::canonical);
        let material = FactsInput {
            namespace,
            proposal: &proposal,
            payload: &payload,
            metadata: metadata.as_ref(),
            has_rows: false,
        };
        let facts = material.facts(in_force);
        let request_digest = request_digest(caller, &proposal, random());
        let (salt, record_count) = (salt(), facts.record_count);
        let submit = Submit {
            intent,
            request_digest,
            salt,
            proposal,
            payload: bytes,
            facts,
            joins: joins.then_some(true),
        };
        let envelope = Envelope {
            request: random(),
            credential: Some(caller.key),
            namespace,
            request_key,
            command: Command::Submit(Box::new(submit)),
        };
        Self {
            command: encode_command(&envelope),
            kind: CommandKind::of(&envelope),
            intent,
            request_key,
            joins,
            record_count,
            payload,
            metadata,
            bytes: body_bytes,
            body_as_sent,
            made_for: in_force.versions(),
        }
    }

    /// With a copy of its command for the log.
    pub(crate) fn with_command(self) -> (Box<Self>, Vec<u8>) {
        let command = self.command.clone();
        (Box::new(self), command)
    }

    /// Checks limits that apply to every intent.
    ///
    /// # Errors
    /// [`GateError::TooManyRecords`].
    pub(crate) fn check(&self) -> Result<(), GateError> {
        if self.record_count.is_some_and(|count| count > RECORDS_MAX) {
            return Err(GateError::TooManyRecords);
        }
        Ok(())
    }

    /// Prepares a retry that compares the body as it was sent; false if that is done already or not
    /// needed.
    pub(crate) fn takes_body_as_sent(&mut self) -> bool {
        match (&mut self.request_key, self.body_as_sent.take()) {
            (Some(key), Some(body)) => {
                key.body = body;
                true
            }
            _ => false,
        }
    }

    /// Prepares a retry, with facts for the versions that are active now.
    pub(crate) fn made_again(mut self, in_force: &InForce) -> Self {
        let mut envelope = decode_command(&self.command).expect("this node has encoded it");
        (envelope.request, envelope.request_key) = (random(), self.request_key);
        let Command::Submit(submit) = &mut envelope.command else {
            unreachable!("a candidate is made with a submit")
        };
        submit.intent = self.intent;
        if in_force.versions() != self.made_for {
            let material = FactsInput {
                namespace: envelope.namespace,
                proposal: &submit.proposal,
                payload: &self.payload,
                metadata: self.metadata.as_ref(),
                has_rows: false,
            };
            submit.facts = material.facts(in_force);
            (self.record_count, self.made_for) = (submit.facts.record_count, in_force.versions());
        }
        Self { command: encode_command(&envelope), ..self }
    }

    /// Drops it, in the background if it is large, since that takes time.
    pub(crate) fn end(self) {
        if self.bytes > INLINE_BYTES_MAX {
            drop(platform::blocking(move || drop(self)));
        }
    }
}

/// Distinguishes a retry inside the cluster from another request with the same random id.
fn request_digest(caller: &Caller, proposal: &Proposal, drawn: [u8; 16]) -> Digest {
    Digest::of_parts(&[
        b"request",
        &caller.key.0.to_be_bytes(),
        &caller.namespace.0.to_be_bytes(),
        &encode(proposal),
        &drawn,
    ])
}

/// A parsed intent.
#[derive(Debug, Clone)]
pub struct SubmitRequest {
    /// The proposal; the gate sets its payload fields.
    pub proposal: Proposal,
    /// The payload.
    pub payload: Payload,
    /// The metadata, parsed.
    pub metadata: Option<Value>,
    /// Joins an equal intent that is still open.
    pub joins: bool,
    /// The `Idempotency-Key` header.
    pub request_key: Option<RequestKey>,
    /// Digest of the body as it was sent, if it differs from that in `request_key`: older builds
    /// stored this one.
    pub body_as_sent: Option<Digest>,
    /// Size of the request body; large ones are processed off the request threads.
    pub body_bytes: usize,
}
