//! The `Idempotency-Key` header: unique per credential and route, bound to the canonical body.
//!
//! A submit has [further keys](super::submit_keys).

use ledger::forms::RequestKey;
use types::limits::IDEMPOTENCY_KEY_CHARS_MAX;
use types::{AgentId, Digest, KeyId};

use crate::request::body::JsonBody;
use crate::request::call::Authed;
use crate::response::problem::Problem;

/// Within what a key is unique.
#[derive(Debug, Clone, Copy)]
pub(crate) enum KeyScope {
    /// An API key.
    Key(KeyId),
    /// The client certificates of a principal, whatever happens to its API keys.
    Certified(AgentId),
    /// All sessions of a principal of the identity provider: a retry may have a renewed token.
    SignedIn(AgentId),
}

impl KeyScope {
    pub(crate) fn of(call: &Authed) -> Self {
        let agent = &call.caller.agent;
        match (call.is_certified(), &agent.identity) {
            (true, _) => Self::Certified(agent.id),
            (false, Some(_)) => Self::SignedIn(agent.id),
            (false, None) => Self::Key(call.caller.key),
        }
    }
}

/// The request key for the ledger, if the header was sent.
///
/// # Errors
/// 400 for a header that is empty, too long or not visible ASCII.
pub(crate) fn request_key(call: &Authed, body: &JsonBody) -> Result<Option<RequestKey>, Problem> {
    let Some(sent) = &call.idempotency_key else { return Ok(None) };
    check(sent.as_bytes(), "Idempotency-Key")?;
    let digest = digest(KeyScope::of(call), call.uri.path(), sent.as_bytes());
    Ok(Some(RequestKey { digest, body: body.digest(), call: None }))
}

/// Refuses an invalid key.
///
/// # Errors
/// 400 that names the field or header.
pub(crate) fn check(sent: &[u8], place: &str) -> Result<(), Problem> {
    let length = (1..=IDEMPOTENCY_KEY_CHARS_MAX).contains(&sent.len());
    if length && sent.iter().all(u8::is_ascii_graphic) {
        return Ok(());
    }
    let message = format!("expected 1 to {IDEMPOTENCY_KEY_CHARS_MAX} visible characters");
    Err(Problem::field(place, message))
}

/// Digest of the key with its credential and route.
pub(super) fn digest(scope: KeyScope, route: &str, sent: &[u8]) -> Digest {
    let (domain, id) = match scope {
        KeyScope::Key(key) => ("Idempotency-Key", key.0),
        KeyScope::Certified(agent) => ("Idempotency-Key of a certificate", agent.0),
        KeyScope::SignedIn(agent) => ("Idempotency-Key of a session", agent.0),
    };
    Digest::of_parts(&[domain.as_bytes(), &id.to_be_bytes(), route.as_bytes(), sent])
}
