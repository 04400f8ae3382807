//! The dispatcher: authenticates a caller, reads the body, enforces the permission, and only then
//! runs the operation's function.
//!
//! Invariant: a body is read only after its sender is authenticated.

use bytes::Bytes;
use gate::{Charge, RequestSubject};
use http::HeaderMap;
use types::KeyId;

use crate::access::permission::{Credential, Scope};
use crate::access::principal::Principal;
use crate::operation::Operation;
use crate::operation::function::Received;
use crate::request::admission::{admit, charge};
use crate::request::body::{BodyFormat, JsonBody};
use crate::request::call::{Authed, Call, RequestHead};
use crate::response::answer::Encoded;
use crate::response::problem::Problem;
use crate::state::App;

/// The body of a request, which the server receives only when it is asked to.
pub trait BodySource {
    /// Receives all of it, within the server's limits for this format and this key.
    fn read(
        self,
        headers: &HeaderMap,
        format: BodyFormat,
        key: Option<KeyId>,
    ) -> impl Future<Output = Result<Bytes, Problem>> + Send;
}

impl Operation {
    /// Answers a request.
    ///
    /// # Errors
    /// In this order: those of [`Self::begin`], 401, 429, the errors of an unreadable
    /// body, 403, and those of the operation.
    pub async fn dispatch(
        &'static self,
        app: App,
        head: RequestHead,
        source: impl BodySource,
    ) -> Result<Encoded, Problem> {
        let misdeclared = || Problem::internal().because(&"no function fits this operation");
        let function = self.function.as_ref().ok_or_else(misdeclared)?;
        let call = self.begin(app, head).await?;
        // Rare steps are boxed, so that this future stays small.
        let (mut principal, is_uncharged) = if self.permission.credential == Credential::Key {
            let call = call.authenticate().await?;
            let is_uncharged = admit(&call).await?;
            (Principal::Key(call), is_uncharged)
        } else {
            (Box::pin(Principal::authenticate(call)).await?, false)
        };
        let mut body = Received::default();
        if let Some(format) = function.format {
            let (call, authed) = (&*principal, principal.authed());
            body.bytes = source.read(&call.headers, format, authed.map(Authed::key)).await?;
            if let Some(authed) = authed.filter(|_| is_uncharged) {
                charge(&call.app, &authed.caller, Charge::Bytes(body.bytes.len() as u64)).await?;
            }
            if format == BodyFormat::Json {
                let (bytes, has_key) =
                    (std::mem::take(&mut body.bytes), call.idempotency_key.is_some());
                body.json = Some(JsonBody::from_bytes(&call.app.gate, bytes, has_key).await?);
            }
        }
        if let Principal::Key(call) = &mut principal
            && let Err(refusal) = self.authorize(call).await
        {
            if function.format == Some(BodyFormat::LateJson) {
                JsonBody::from_bytes(&call.app.gate, body.bytes, false).await?;
            }
            return Err(refusal);
        }
        (function.start)(principal, body).ok_or_else(misdeclared)?.await
    }

    /// Reads the head of a request, which may be for a route that the HTTP server runs itself.
    ///
    /// # Errors
    /// 400 for an unknown query parameter, and 503 if the feature level is too low for this node.
    pub async fn begin(&'static self, app: App, head: RequestHead) -> Result<Box<Call>, Problem> {
        let call = Call::new(app, head, &self.permission, self.query)?;
        if self.needs_serving_level {
            call.app.gate.need_serving_level().await?;
        }
        Ok(call)
    }

    async fn authorize(&self, call: &mut Authed) -> Result<(), Problem> {
        let permission = &self.permission;
        if !permission.admits(call.caller.agent.role, call.namespace()) {
            Box::pin(call.require(permission)).await?;
            call.caller = call.app.gate.caller_of(&call.key_hash)?;
        }
        // A read checks its intent in the view that it answers from, which saves loading it twice.
        if !permission.only_reads
            && matches!(permission.scope, Scope::IntentContent | Scope::IntentExistence)
            && let Some(RequestSubject::Intent(id)) = call.subject
        {
            traces::logs::note_intent(id);
            Box::pin(call.require_intents(&[id])).await?;
        }
        Ok(())
    }
}
