//! A submit that waits for judgement: its command, and the input for its facts.
//!
//! Creating one, and extracting its facts again, has a cost proportional to its size.
//! Invariant: each attempt is a new request to the log, so it never gets the reply of an old one.

use std::borrow::Cow;
use std::sync::Arc;

use cluster_keys::random;
use ledger::forms::access::AgentRow;
use ledger::forms::execution::SubmitClaim;
use ledger::forms::intents::{Submit, SubmitIdentity};
use ledger::forms::{Command, Envelope, RequestKey, encode_command};
use payloads::{AgentView, Inputs, Payload, Subject};
use policy::Facts;
use serde_json::Value;
use types::codec::encode;
use types::limits::{EXPIRES_IN_MS_MAX, INLINE_BYTES_MAX, LOG_COMMAND_BYTES_MAX, RECORDS_MAX};
use types::{Digest, IntentId, LogTime, LookupAnswer, LookupRequest, Proposal, TraceContext};

use crate::errors::GateError;
use crate::ids::salt;
use crate::intents::engines::InForce;
use crate::intents::guarded_rollback::judged_payload;
use crate::intents::labels::labels;
use crate::intents::lookup_reader::Asker;
use crate::intents::sameness::{by_value, identity};
use crate::people::caller::Caller;

/// An agent as expressions see it.
#[must_use]
pub fn agent_view(agent: &AgentRow) -> AgentView<'_> {
    AgentView {
        id: agent.id,
        name: &agent.name,
        owner: agent.owner.as_deref(),
        framework: agent.framework.as_deref(),
        risk_tier: &agent.risk_tier,
        metadata: agent.metadata.as_deref(),
    }
}

/// A submit that is not judged yet.
pub(crate) struct Candidate {
    envelope: Envelope,
    payload: Payload,
    metadata: Option<Value>,
    context: Option<Value>,
    agent: Arc<AgentRow>,
    /// The value of `now` in every attempt.
    now: LogTime,
    /// See [`SubmitRequest::body_as_sent`].
    body_as_sent: Option<Digest>,
    /// Versions that the current facts were extracted for.
    made_for: (u64, Option<u64>),
    /// Size of the request body.
    pub(crate) bytes: usize,
}

impl Candidate {
    /// Builds the command, with facts for the active policies and destinations.
    pub(crate) fn new(
        intent: IntentId,
        caller: &Caller,
        mut request: SubmitRequest,
        in_force: &InForce,
        trace: Option<TraceContext>,
        now: LogTime,
    ) -> Self {
        extend_keys(&mut request);
        let bytes = request.describe_payload();
        let SubmitRequest { proposal, payload, metadata, request_key, .. } = request;
        let SubmitRequest { context, run, body_as_sent, body_bytes, .. } = request;
        let namespace = caller.namespace;
        let agent = caller.agent.clone();
        let subject = Subject {
            namespace,
            proposal: &proposal,
            payload: &payload,
            metadata: metadata.as_ref(),
            has_rows: false,
            inputs: Inputs {
                now,
                agent: Some(agent_view(&agent)),
                context: context.as_ref(),
                ..Inputs::default()
            },
        };
        let mut facts = in_force.facts_for(&subject, Some(agent.id));
        let shadow = in_force.shadow_facts(&subject);
        facts.by_value = by_value(&proposal, bytes.as_deref());
        facts.shape = in_force
            .may_cover(caller.agent.id, &proposal.destination, now)
            .then(|| in_force.shape(&proposal, &payload, metadata.as_ref()));
        let request_digest = request_digest(caller, &proposal, random());
        let (salt, joins) = (salt(), request.joins.then_some(true));
        let said = context.as_ref().map(payloads::json::canonical);
        let size = bytes.as_ref().map_or(0, Vec::len);
        let labels = Some(labels(in_force.engine.set(), &proposal, &payload, size, run));
        let identity = identity(request.identity, &payload, metadata.as_ref());
        let submit = Submit {
            intent,
            request_digest,
            salt,
            proposal,
            payload: bytes,
            facts,
            shadow,
            joins,
            context: said,
            claim: request.claim,
            refuses_twins: request.refuses_twins.then_some(true),
            continues: request.continues,
            repeats: request.repeats,
            run_start: request.run_start,
            trace,
            labels,
            identity: (identity != SubmitIdentity::default()).then(|| Box::new(identity)),
            address: caller.address,
        };
        let envelope = Envelope {
            request: random(),
            credential: Some(caller.key),
            namespace,
            request_key,
            command: Command::Submit(Box::new(submit)),
        };
        let made_for = in_force.versions();
        Self {
            envelope,
            payload,
            metadata,
            context,
            agent,
            now,
            body_as_sent,
            made_for,
            bytes: body_bytes,
        }
    }

    /// The command's envelope.
    pub(crate) fn envelope(&self) -> &Envelope {
        &self.envelope
    }

    /// It and its encoded command; the cost is proportional to its payload.
    pub(crate) fn encoded(mut self: Box<Self>) -> (Box<Self>, Vec<u8>) {
        let mut command = encode_command(&self.envelope);
        // A gate in shadow mode must never be the reason why a submit is too large.
        if command.len() > LOG_COMMAND_BYTES_MAX && self.submit_mut().shadow.take().is_some() {
            command = encode_command(&self.envelope);
        }
        (self, command)
    }

    /// The id of the new intent.
    pub(crate) fn intent(&self) -> IntentId {
        self.submit().intent
    }

    /// Whether it marks its user as verified.
    pub(crate) fn has_verified_user(&self) -> bool {
        self.submit().proposal.verified_user().is_some()
    }

    /// Who asks for its look-ups.
    pub(crate) fn asker(&self) -> Asker<'_> {
        Asker { intent: self.intent(), agent: Some(&self.agent), proposal: &self.submit().proposal }
    }

    /// Its facts so far.
    pub(crate) fn facts(&self) -> &Facts {
        &self.submit().facts
    }

    /// The look-ups to read next. Those of gates in shadow mode come last, so that they cannot use
    /// up the time or the room of the enforced ones.
    pub(crate) fn wanted(&self) -> &[LookupRequest] {
        // The ledger will block it, and such an agent must not make the gate read anything.
        let (proposal, resembles) = (&self.submit().proposal, &self.facts().resembles);
        if !ledger::decide::scope_reasons(&self.agent, proposal, resembles).is_empty() {
            return &[];
        }
        match (self.facts().wanted(), &self.submit().shadow) {
            ([], Some(shadow)) => shadow.wanted(),
            (enforced, _) => enforced,
        }
    }

    /// Whether look-ups or approvers must be read before its facts are complete.
    pub(crate) fn is_incomplete(&self) -> bool {
        !self.wanted().is_empty() || self.facts().nominations().next().is_some()
    }

    /// Its facts, to be completed with the approvers that their names stand for.
    pub(crate) fn proposal_and_facts(&mut self) -> (&Proposal, &mut Facts) {
        let Submit { proposal, facts, .. } = self.submit_mut();
        (proposal, facts)
    }

    /// Extracts the facts again, for the active versions and with these look-ups.
    pub(crate) fn with_answers(
        mut self: Box<Self>,
        in_force: &InForce,
        answers: &[LookupAnswer],
    ) -> Box<Self> {
        let (agent, context) = (Some(agent_view(&self.agent)), self.context.as_ref());
        let subject = Subject {
            namespace: self.envelope.namespace,
            proposal: &self.submit().proposal,
            payload: &self.payload,
            metadata: self.metadata.as_ref(),
            has_rows: false,
            inputs: Inputs { now: self.now, agent, context, answers, ..Inputs::default() },
        };
        let facts = in_force.facts_for(&subject, Some(self.agent.id));
        let shadow = in_force.shadow_facts(&subject);
        let Facts { shape, by_value, .. } = *self.facts();
        // The shape depends on the declaration of the resource.
        let shape = shape.filter(|_| !self.is_behind(in_force));
        self.submit_mut().shadow = shadow;
        self.submit_mut().facts = Facts { shape, by_value, ..facts };
        // The subjects depend on the declaration too.
        if self.is_behind(in_force)
            && let Some(old) = self.submit_mut().labels.take()
        {
            let Submit { proposal, payload, .. } = self.submit();
            let size = payload.as_ref().map_or(0, Vec::len);
            let new = labels(in_force.engine.set(), proposal, &self.payload, size, old.run);
            self.submit_mut().labels = Some(new);
        }
        self.made_for = in_force.versions();
        self
    }

    /// Checks what applies to every intent, whatever the policy.
    ///
    /// # Errors
    /// [`GateError::TooManyRecords`], and [`GateError::Forbidden`] for a verified user of an agent
    /// that may not verify users.
    pub(crate) fn check(&self) -> Result<(), GateError> {
        if self.has_verified_user() && self.agent.verifies_users.is_none() {
            return Err(GateError::Forbidden(
                "this agent may not send `on_behalf_of_verified`; ask an admin for the key of an \
                 agent that was registered with `--verifies-users`"
                    .into(),
            ));
        }
        let count = self.submit().facts.record_count;
        if count.is_some_and(|count| count > RECORDS_MAX) {
            return Err(GateError::TooManyRecords);
        }
        Ok(())
    }

    /// Prepares a retry with another id.
    pub(crate) fn take_id(&mut self, intent: IntentId) {
        self.envelope.request = random();
        self.submit_mut().intent = intent;
    }

    /// Prepares a retry that compares the body as it was sent; false if that is done already or not
    /// needed.
    pub(crate) fn takes_body_as_sent(&mut self) -> bool {
        match (&mut self.envelope.request_key, self.body_as_sent.take()) {
            (Some(key), Some(body)) => {
                key.body = body;
                true
            }
            _ => false,
        }
    }

    /// Whether other versions are active than those that the facts were extracted for.
    pub(crate) fn is_behind(&self, in_force: &InForce) -> bool {
        in_force.versions() != self.made_for
    }

    /// Prepares a retry with facts for the versions that are active now.
    pub(crate) fn made_again(mut self: Box<Self>, in_force: &InForce) -> Box<Self> {
        self.envelope.request = random();
        if self.is_behind(in_force) {
            // A destination may have changed too, so the look-ups are read again.
            self = self.with_answers(in_force, &[]);
        }
        let resource = &self.submit().proposal.destination;
        if in_force.has_unchecked_bounds(self.agent.id, resource, self.facts()) {
            let answers = self.facts().answers().to_vec();
            self = self.with_answers(in_force, &answers);
        }
        if self.submit().facts.shape.is_none() {
            // A standing approval may be newer than what this node had applied.
            self.submit_mut().facts.shape = Some(in_force.shape(
                &self.submit().proposal,
                &self.payload,
                self.metadata.as_ref(),
            ));
        }
        self
    }

    /// Drops it, in the background if it is large, since that takes time.
    pub(crate) fn end(self) {
        if self.bytes > INLINE_BYTES_MAX {
            drop(platform::blocking(move || drop(self)));
        }
    }

    pub(crate) fn submit(&self) -> &Submit {
        match &self.envelope.command {
            Command::Submit(submit) => submit,
            _ => unreachable!("a candidate is made with a submit"),
        }
    }

    fn submit_mut(&mut self) -> &mut Submit {
        match &mut self.envelope.command {
            Command::Submit(submit) => submit,
            _ => unreachable!("a candidate is made with a submit"),
        }
    }
}

/// Lets a key outlast a later, equally long hold of its run, and the time until the run resumes.
/// A lifetime below the longest hold is the caller's own choice, and stays.
fn extend_keys(request: &mut SubmitRequest) {
    let needed_ms = 2 * request.proposal.expires_in_ms;
    let window_ms = request.repeats.as_mut().map(|repeats| &mut repeats.window_ms);
    for lifetime_ms in request.identity.key_lifetime_ms.iter_mut().chain(window_ms) {
        if *lifetime_ms >= EXPIRES_IN_MS_MAX {
            *lifetime_ms = needed_ms.max(*lifetime_ms);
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
    /// The proposal; [`Self::describe_payload`] completes it.
    pub proposal: Proposal,
    /// The payload.
    pub payload: Payload,
    /// The metadata, parsed.
    pub metadata: Option<Value>,
    /// What the agent says about the call. It is no part of the call's identity.
    pub context: Option<Value>,
    /// See [`crate::run_name`]. It is no part of the call's identity either.
    pub run: Option<String>,
    /// See [`Submit::run_start`].
    pub run_start: Option<ledger::forms::runs::StartId>,
    /// Joins an equal intent that is still open.
    pub joins: bool,
    /// Claims the intent if policy allows it; see [`crate::Gate::new_submit_claim`].
    pub claim: Option<Box<SubmitClaim>>,
    /// Creates no intent while the agent has an open one for the same call.
    pub refuses_twins: bool,
    /// See [`Submit::continues`].
    pub continues: Option<IntentId>,
    /// Creates no intent if an equal one has run. It needs `joins`.
    pub repeats: Option<ledger::forms::intents::Repeats>,
    /// The `Idempotency-Key` header.
    pub request_key: Option<RequestKey>,
    /// What else later submits recognise it by; the gate sets its place.
    pub identity: SubmitIdentity,
    /// Digest of the body as it was sent, if it differs from that in `request_key`: older builds
    /// stored this one.
    pub body_as_sent: Option<Digest>,
    /// Size of the request body; large ones are processed off the request threads.
    pub body_bytes: usize,
}

impl SubmitRequest {
    /// Sets the fields of the proposal that describe its payload and its metadata, and returns the
    /// bytes to store. The payload becomes the part of it that rules judge.
    pub fn describe_payload(&mut self) -> Option<Vec<u8>> {
        let Self { proposal, payload, metadata, .. } = self;
        let bytes = payload.canonical_bytes().map(Cow::into_owned);
        if let Some(judged) = judged_payload(proposal, bytes.as_deref()) {
            *payload = judged;
        }
        proposal.payload_kind = payload.kind();
        proposal.payload_type = payload.payload_type();
        proposal.payload_digest = bytes.as_deref().map(Digest::of);
        proposal.metadata = metadata.as_ref().map(payloads::json::canonical);
        bytes
    }
}
