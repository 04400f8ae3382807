//! Records the requests that an interface has refused in the audit log.
//!
//! A refusal is never turned into another answer: without a quorum, it is only not recorded.
//! Invariant: however many requests are refused, a node proposes a bounded number of commands, and
//! only the requests that cause one wait for the log.

use std::sync::Arc;
use std::time::Duration;

use ledger::decide;
use ledger::forms::access::{ChangeAccess, RefusedAction, RefusedPrincipal};
use ledger::forms::{Command, Envelope, encode_command};
use ledger::query::{self, Read};
use types::limits::REFUSED_ACTION_WAIT_MS_MAX;
use types::{Digest, ExecutionId, IntentId, KeyId, LegalHoldId, NamespaceId};

use crate::errors::{ErrorCode, GateError};
use crate::handle::Gate;

/// A refused request, as its interface knows it.
#[derive(Debug, Clone)]
pub struct RefusedRequest {
    /// The method and the template of the route.
    pub route: String,
    /// The HTTP status of the answer.
    pub status: u16,
    /// The error of the answer.
    pub code: ErrorCode,
    /// What the caller presented.
    pub credentials: Credentials,
    /// What the request was about.
    pub subject: Option<RequestSubject>,
    /// The legal hold that stopped a redaction.
    pub legal_hold: Option<LegalHoldId>,
}

/// What a caller presented to be authenticated.
#[derive(Debug, Clone, Copy, Default)]
pub enum Credentials {
    /// Nothing.
    Missing,
    /// Something that belongs to no principal, such as a signature.
    #[default]
    Other,
    /// An API key or a session, by its hash. It need not exist.
    Hash(Digest),
    /// An approval link that was requested with this key.
    Link(KeyId),
}

/// The id in the path of a request, if it leads to an intent. It need not exist.
#[derive(Debug, Clone, Copy)]
pub enum RequestSubject {
    /// The intent itself.
    Intent(IntentId),
    /// One of its execution orders.
    Order(ExecutionId),
}

impl Gate {
    /// Records a refused request in the namespace of its caller, or else in `default`. It waits
    /// briefly for the entry, so that a caller who was refused usually finds it.
    pub async fn record_refused_request(self: &Arc<Self>, request: RefusedRequest) {
        let envelope = match self.command_for(request) {
            Ok(Some(envelope)) => envelope,
            Ok(None) => return,
            Err(error) => return tracing::debug!(%error, "cannot record a refused action"),
        };
        let (gate, queued) = (self.clone(), self.queue(&envelope, || encode_command(&envelope)));
        // The log drops a command that nobody waits for. This task ends at the command's deadline.
        let recording = tokio::spawn(async move {
            if let Err(error) = gate.answer(queued).await {
                tracing::warn!(%error, "a refused action may be missing from the audit log");
            }
        });
        if self.log.status().leader.is_some() {
            let limit = Duration::from_millis(REFUSED_ACTION_WAIT_MS_MAX);
            _ = tokio::time::timeout(limit, recording).await;
        }
    }

    /// The command that records a refusal, if it is worth proposing. It reads only this node's own
    /// state, which needs no quorum.
    fn command_for(&self, request: RefusedRequest) -> Result<Option<Envelope>, GateError> {
        let now = self.now();
        let (found, _) = self.look(|state, _| {
            let (namespace, action) = action(state, request)?;
            let has_effect = decide::refused_action_has_effect(state, namespace, &action, now)?;
            Ok(has_effect.then_some((namespace, action)))
        })?;
        let Some((namespace, action)) = found else { return Ok(None) };
        if !self.proposed_refusals.admit(namespace, &action, now) {
            return Ok(None);
        }
        let id = Digest::of_parts(&[&action.digest().0, &now.0.to_be_bytes()]);
        Ok(Some(Envelope {
            request: std::array::from_fn(|at| id.0[at]),
            credential: None,
            namespace,
            request_key: None,
            command: Command::ChangeAccess(Box::new(ChangeAccess::ActionRefused(action))),
        }))
    }
}

/// What the audit log says of a refused request. Ids that the caller made up are left out, so that
/// they neither reach a leaf nor make a repeat look new.
fn action(
    state: &dyn Read,
    request: RefusedRequest,
) -> Result<(NamespaceId, RefusedAction), GateError> {
    let RefusedRequest { route, status, code, credentials, subject, legal_hold } = request;
    let known = principal(state, credentials)?;
    let cause = match (code, credentials, known) {
        (ErrorCode::Unauthorized, Credentials::Missing, _) => "no_credentials",
        (ErrorCode::Unauthorized, _, None) => "invalid_credentials",
        (ErrorCode::Unauthorized, _, Some(_)) => "expired_credentials",
        (code, ..) => code.name(),
    };
    let intent = match known.zip(subject) {
        None => None,
        Some(((namespace, _), RequestSubject::Intent(id))) => {
            // Recording must not depend on the bucket, so an id in an archived range is believed.
            let is_known = query::head(state, namespace, id)?.is_some()
                || query::archive::may_be_archived(state, namespace, id)?;
            is_known.then_some(id)
        }
        Some(((namespace, _), RequestSubject::Order(id))) => {
            query::order(state, namespace, id)?.map(|order| order.intent)
        }
    };
    let (namespace, caller) = known.unzip();
    let action = RefusedAction { route, status, cause: cause.into(), caller, intent, legal_hold };
    Ok((namespace.unwrap_or(NamespaceId::DEFAULT), action))
}

/// Whose credentials they are, even if they have expired or the principal is not active.
fn principal(
    state: &dyn Read,
    credentials: Credentials,
) -> Result<Option<(NamespaceId, RefusedPrincipal)>, GateError> {
    let key = match credentials {
        Credentials::Missing | Credentials::Other => None,
        Credentials::Hash(hash) => query::key_by_hash(state, &hash)?,
        Credentials::Link(key) => query::key(state, key)?,
    };
    let Some(key) = key else { return Ok(None) };
    let agent = query::agent(state, key.namespace, key.agent)?;
    let caller = agent.map(|row| RefusedPrincipal { agent: row.id, key: key.id, role: row.role });
    Ok(caller.map(|caller| (key.namespace, caller)))
}
