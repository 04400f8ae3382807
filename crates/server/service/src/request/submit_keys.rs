//! The keys of a submit, which belong to its agent and so outlast a rotation of the API key.
//!
//! Promise: a line of a batch, the same object sent alone to either route, and the object with the
//! header `Idempotency-Key` in place of its field `request_key` are one request.

use api::legacy::aliases::REQUEST_KEY_ALIAS;
use api::{Field, IntentFields, field};
use http::{HeaderName, HeaderValue};
use ledger::forms::intents::SubmitIdentity;
use ledger::forms::{BoundKey, RequestKey};
use serde_json::Value;
use types::limits::{REQUEST_KEY_KEPT_MS, WINDOW_MS_MAX};
use types::{AgentId, Digest};

use crate::request::body::JsonBody;
use crate::request::call::{Authed, only_one};
use crate::request::fields::wrong_type;
use crate::request::request_key::{KeyScope, check, digest};
use crate::response::problem::Problem;

/// The routes that take a submit. The lines of a batch count as requests to the first.
pub(crate) const INTENTS_ROUTE: &str = "/v1/intents";
pub(crate) const PROPOSE_ROUTE: &str = "/v1/propose";
/// The fields of a submit that are no part of its identity.
pub(crate) const RUN: Field<Option<String>> = field!(IntentFields, run);
pub(crate) const CONTEXT: Field<Option<Value>> = field!(IntentFields, context);
/// The field of a submit that replaces the header.
const FIELD: Field<Option<String>> = field!(IntentFields, request_key);
const CALL_KEY: HeaderName = HeaderName::from_static("gate-call-key");
const CALL_METADATA: HeaderName = HeaderName::from_static("gate-call-metadata");

/// What the headers and the query of a request say about the keys of its submits.
pub(crate) struct KeySettings {
    agent: AgentId,
    route: &'static str,
    scope: KeyScope,
    /// The agent's other API keys. A key stored below feature level 17 belongs to one of these.
    other_scopes: Vec<KeyScope>,
    header: Option<HeaderValue>,
    /// The digest of `Gate-Call-Key`.
    call_key: Option<Digest>,
    call_metadata: Option<HeaderValue>,
    lifetime_ms: Option<u64>,
}

/// The keys of one submit.
pub(crate) struct SubmitKeys {
    pub(crate) request_key: Option<RequestKey>,
    /// See [`gate::SubmitRequest::body_as_sent`].
    pub(crate) body_as_sent: Option<Digest>,
    pub(crate) identity: SubmitIdentity,
}

impl KeySettings {
    /// Reads those of a single submit.
    ///
    /// # Errors
    /// 400 for an invalid header or parameter.
    pub(crate) fn read(call: &Authed, route: &'static str) -> Result<Self, Problem> {
        let header = call.idempotency_key.clone();
        let call_key = only_one(&call.headers, &CALL_KEY)?;
        let call_metadata = only_one(&call.headers, &CALL_METADATA)?;
        let headers = [
            (&header, "Idempotency-Key"),
            (&call_key, "Gate-Call-Key"),
            (&call_metadata, "Gate-Call-Metadata"),
        ];
        for (value, name) in headers {
            value.iter().try_for_each(|value| check(value.as_bytes(), name))?;
        }
        let mut settings = Self { header, call_metadata, ..Self::read_query(call, route)? };
        let Some(call_key) = call_key else { return Ok(settings) };
        if settings.header.is_none() {
            return Err(Problem::field("Gate-Call-Key", "needs the header `Idempotency-Key`"));
        }
        settings.call_key = Some(call_key_digest(settings.agent, call_key.as_bytes()));
        Ok(settings)
    }

    /// Reads those in the query, which are all that the lines of a batch have.
    ///
    /// # Errors
    /// 400 for an invalid parameter.
    pub(crate) fn read_query(call: &Authed, route: &'static str) -> Result<Self, Problem> {
        let (agent, scope) = (&call.caller.agent, KeyScope::of(call));
        let others = agent.keys.iter().filter(|_| matches!(scope, KeyScope::Key(_)));
        let others = others.filter(|key| **key != call.caller.key);
        Ok(Self {
            agent: agent.id,
            route,
            scope,
            other_scopes: others.copied().map(KeyScope::Key).collect(),
            header: None,
            call_key: None,
            call_metadata: None,
            lifetime_ms: read_lifetime_ms(call, "key_lifetime")?,
        })
    }

    /// Takes the key out of the body of a submit, which is otherwise unchanged.
    ///
    /// The digest of the body ignores the run, the context and how numbers are written.
    ///
    /// # Errors
    /// 400 for an invalid key, and for conflicting ones.
    pub(crate) fn take_keys(&self, body: &mut JsonBody) -> Result<SubmitKeys, Problem> {
        let field = self.take_field(body)?;
        let stated_metadata = self.call_metadata.as_ref().map(|it| Digest::of(it.as_bytes()));
        let header = self.header.as_ref().map(HeaderValue::as_bytes);
        let Some(sent) = header.or(field.as_ref().map(String::as_bytes)) else {
            if self.lifetime_ms.is_some() {
                let message = "needs a key: send `Idempotency-Key`, or the field `request_key`";
                return Err(Problem::field("key_lifetime", message));
            }
            let identity = SubmitIdentity { stated_metadata, ..SubmitIdentity::default() };
            return Ok(SubmitKeys { request_key: None, body_as_sent: None, identity });
        };
        let identity = SubmitIdentity {
            agent_key: Some(self.agent_key(self.route, sent)),
            other_keys: self.other_keys(sent),
            numbered_keys: Vec::new(),
            key_lifetime_ms: self.lifetime_ms.filter(|ms| *ms > REQUEST_KEY_KEPT_MS),
            stated_metadata,
            place: None,
            lasting_payload: None,
            lasting_metadata: None,
        };
        let digest = digest(self.scope, self.route, sent);
        let with_context = CONTEXT.value_in(&body.value).map(|_| plain_digest(body).0);
        body.without(CONTEXT, |body| {
            let with_run = RUN.value_in(&body.value).map(|_| plain_digest(body).0);
            body.without(RUN, |body| {
                let (plain, as_sent) = plain_digest(body);
                let call = self.bound_call_key(body, plain);
                let request_key = Some(RequestKey { digest, body: plain, call });
                let body_as_sent = with_run.or(with_context).or(as_sent);
                Ok(SubmitKeys { request_key, body_as_sent, identity })
            })
        })
    }

    fn take_field(&self, body: &mut JsonBody) -> Result<Option<String>, Problem> {
        let field = match body.take(FIELD) {
            field @ Some(_) => body.take(REQUEST_KEY_ALIAS).is_none().then_some(field),
            None => Some(body.take(REQUEST_KEY_ALIAS)),
        };
        let twice = || Problem::invalid(FIELD, format!("comes as `{REQUEST_KEY_ALIAS}` too"));
        let field = match field.ok_or_else(twice)? {
            None | Some(Value::Null) => return Ok(None),
            Some(Value::String(text)) => text,
            Some(other) => return Err(wrong_type(FIELD.name(), "a string", &other)),
        };
        check(field.as_bytes(), &FIELD.path())?;
        if self.header.as_ref().is_some_and(|header| header.as_bytes() != field.as_bytes()) {
            let message = "conflicts with the header `Idempotency-Key`; send one of them";
            return Err(Problem::invalid(FIELD, message));
        }
        Ok(Some(field))
    }

    fn agent_key(&self, route: &str, sent: &[u8]) -> Digest {
        let agent = self.agent.0.to_be_bytes();
        Digest::of_parts(&[b"Idempotency-Key of an agent", &agent, route.as_bytes(), sent])
    }

    fn other_keys(&self, sent: &[u8]) -> Vec<Digest> {
        let other_route = if self.route == INTENTS_ROUTE { PROPOSE_ROUTE } else { INTENTS_ROUTE };
        let scoped = self.other_scopes.iter().map(|scope| digest(*scope, self.route, sent));
        scoped.chain([self.agent_key(other_route, sent)]).collect()
    }

    /// Binds `Gate-Call-Key` to a body, whose digest is `whole`.
    fn bound_call_key(&self, body: &mut JsonBody, whole: Digest) -> Option<BoundKey> {
        let digest = self.call_key?;
        let Some(stated) = &self.call_metadata else {
            return Some(BoundKey { digest, body: whole });
        };
        let (rest, _) = body.without(field!(IntentFields, metadata), |body| plain_digest(body));
        Some(BoundKey { digest, body: Digest::of_parts(&[&rest.0, stated.as_bytes()]) })
    }
}

/// Where the ledger keeps an agent's `Gate-Call-Key`.
pub(crate) fn call_key_digest(agent: AgentId, sent: &[u8]) -> Digest {
    Digest::of_parts(&[b"Gate-Call-Key", &agent.0.to_be_bytes(), sent])
}

/// Reads a parameter that says how long a key or a repeat window lasts.
///
/// # Errors
/// 400 for an invalid duration.
pub(crate) fn read_lifetime_ms(call: &Authed, name: &'static str) -> Result<Option<u64>, Problem> {
    let Some(text) = call.query(name)? else { return Ok(None) };
    let ms = yaml_reader::duration::parse_ms(text).filter(|ms| *ms <= WINDOW_MS_MAX);
    let ms = ms.ok_or_else(|| Problem::field(name, "expected a duration of at most 90d"))?;
    Ok(Some(ms))
}

/// The digest of a body with plain numbers, and that of the body as it was sent if it differs.
fn plain_digest(body: &JsonBody) -> (Digest, Option<Digest>) {
    // A copy of the text takes a fraction of the memory of a copy of the values.
    let text = body.canonical();
    let as_sent = Digest::of(text.as_bytes());
    match payloads::json::digest_with_plain_numbers(text.as_bytes()) {
        Some(plain) => (plain, Some(as_sent)),
        None => (as_sent, None),
    }
}
