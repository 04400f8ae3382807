//! The `Idempotency-Key` header: unique per credential and route, bound to the canonical body.
//!
//! A submit may have it in the body's field `request_key` instead, as each item of a batch does.
//! Promise: an item of a batch, the same object sent alone, and the object without the field but
//! with the header are one request.

use api::legacy::aliases::REQUEST_KEY_ALIAS;
use api::{Field, IntentFields, field};
use ledger::RequestKey;
use serde_json::Value;
use types::limits::IDEMPOTENCY_KEY_CHARS_MAX;
use types::{AgentId, Digest, KeyId};

use crate::request::body::JsonBody;
use crate::request::call::Authed;
use crate::request::call_key::CallHeaders;
use crate::request::fields::wrong_type;
use crate::response::problem::Problem;

/// The field of a submit that replaces the header.
const FIELD: Field<Option<String>> = field!(IntentFields, request_key);
/// The fields of a submit that are no part of its identity.
pub(crate) const RUN: Field<Option<String>> = field!(IntentFields, run);
pub(crate) const CONTEXT: Field<Option<Value>> = field!(IntentFields, context);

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

/// The request key of a submit, from the header or the body's field. Its digest ignores the run,
/// the context and how numbers are written. Where that makes a difference, the digest that older
/// builds stored is returned too.
///
/// # Errors
/// 400 for an invalid value, and for conflicting ones.
pub(crate) fn submit_key(
    scope: KeyScope,
    route: &str,
    header: Option<&[u8]>,
    call: Option<CallHeaders>,
    body: &mut JsonBody,
) -> Result<(Option<RequestKey>, Option<Digest>), Problem> {
    let field = match body.take(FIELD) {
        field @ Some(_) => body.take(REQUEST_KEY_ALIAS).is_none().then_some(field),
        None => Some(body.take(REQUEST_KEY_ALIAS)),
    };
    let twice = || Problem::invalid(FIELD, format!("comes as `{REQUEST_KEY_ALIAS}` too"));
    let field = match field.ok_or_else(twice)? {
        None | Some(Value::Null) => None,
        Some(Value::String(text)) => Some(text),
        Some(other) => return Err(wrong_type(FIELD.name(), "a string", &other)),
    };
    if let Some(field) = &field {
        check(field.as_bytes(), &FIELD.path())?;
        if header.is_some_and(|header| header != field.as_bytes()) {
            let message = "conflicts with the header `Idempotency-Key`; send one of them";
            return Err(Problem::invalid(FIELD, message));
        }
    }
    let Some(sent) = header.or(field.as_ref().map(String::as_bytes)) else {
        return Ok((None, None));
    };
    let digest = digest(scope, route, sent);
    let with_context = CONTEXT.value_in(&body.value).map(|_| plain_digest(body).0);
    body.without(CONTEXT, |body| {
        let with_run = RUN.value_in(&body.value).map(|_| plain_digest(body).0);
        body.without(RUN, |body| {
            let (plain, as_sent) = plain_digest(body);
            let call = call.map(|call| call.bind(body, plain));
            let older = with_run.or(with_context).or(as_sent);
            Ok((Some(RequestKey { digest, body: plain, call }), older))
        })
    })
}

/// The digest of a body with plain numbers, and that of the body as it was sent if it differs.
pub(crate) fn plain_digest(body: &JsonBody) -> (Digest, Option<Digest>) {
    // A copy of the text takes a fraction of the memory of a copy of the values.
    let text = body.canonical();
    let as_sent = Digest::of(text.as_bytes());
    match payloads::json::digest_with_plain_numbers(text.as_bytes()) {
        Some(plain) => (plain, Some(as_sent)),
        None => (as_sent, None),
    }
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
fn digest(scope: KeyScope, route: &str, sent: &[u8]) -> Digest {
    let (domain, id) = match scope {
        KeyScope::Key(key) => ("Idempotency-Key", key.0),
        KeyScope::Certified(agent) => ("Idempotency-Key of a certificate", agent.0),
        KeyScope::SignedIn(agent) => ("Idempotency-Key of a session", agent.0),
    };
    Digest::of_parts(&[domain.as_bytes(), &id.to_be_bytes(), route.as_bytes(), sent])
}
