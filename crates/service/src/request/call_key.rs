//! The headers that identify a submit across the API keys of its agent.
//!
//! Widening the scope of `Idempotency-Key` would not be enough: the SDKs key its value and their
//! metadata with the API key. They must keep sending both, to find the calls of earlier versions.

use api::{IntentFields, field};
use http::{HeaderName, HeaderValue};
use ledger::BoundKey;
use types::Digest;
use types::levels::CALL_KEYS_LEVEL;

use crate::request::body::JsonBody;
use crate::request::call::{Authed, only_one};
use crate::request::request_key::{check, plain_digest};
use crate::response::problem::Problem;

const KEY: HeaderName = HeaderName::from_static("gate-call-key");
const METADATA: HeaderName = HeaderName::from_static("gate-call-metadata");

/// `Gate-Call-Key` and `Gate-Call-Metadata`.
pub(crate) struct CallHeaders {
    digest: Digest,
    metadata: Option<HeaderValue>,
}

impl CallHeaders {
    /// Older nodes ignore these headers, so they have no effect until all nodes are upgraded.
    pub(crate) async fn read(call: &Authed) -> Result<Option<Self>, Problem> {
        let Some(key) = only_one(&call.headers, &KEY)? else { return Ok(None) };
        check(key.as_bytes(), "Gate-Call-Key")?;
        if call.idempotency_key.is_none() {
            return Err(Problem::field("Gate-Call-Key", "needs the header `Idempotency-Key`"));
        }
        let metadata = only_one(&call.headers, &METADATA)?;
        if let Some(metadata) = &metadata {
            check(metadata.as_bytes(), "Gate-Call-Metadata")?;
        }
        let agent = call.caller.agent.id.0.to_be_bytes();
        let digest = Digest::of_parts(&[b"Gate-Call-Key", &agent, key.as_bytes()]);
        let is_supported = call.app.gate.level_for(CALL_KEYS_LEVEL).await? >= CALL_KEYS_LEVEL;
        Ok(is_supported.then_some(Self { digest, metadata }))
    }

    /// Binds the key to a body, whose digest is `whole`. The body is unchanged afterwards.
    pub(crate) fn bind(self, body: &mut JsonBody, whole: Digest) -> BoundKey {
        let Self { digest, metadata } = self;
        let Some(substitute) = metadata else { return BoundKey { digest, body: whole } };
        let (rest, _) = body.without(field!(IntentFields, metadata), |body| plain_digest(body));
        BoundKey { digest, body: Digest::of_parts(&[&rest.0, substitute.as_bytes()]) }
    }
}
