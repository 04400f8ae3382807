//! Refused sign-ins, and the identity provider's back-channel logout.
//!
//! Invariant: only what the provider has signed reaches the ledger, and no name reaches the node's
//! log, where it could not be erased.

use std::time::Duration;

use api::{LogoutForm, RedactSignInsRequest, field};
use axum::body::to_bytes;
use axum::extract::{Query, Request, State};
use axum::http::Uri;
use gate::{GateError, ProviderLogout};
use ledger::{Identity, RefusalCause, Reply};
use oidc::{Issuer, LogoutToken, RefusedCaller, SignInError};
use serde_json::Value;
use types::Role;
use types::limits::{JWT_BYTES_MAX, READ_WAIT_MS_MAX, REDACTED_SIGN_INS_MAX};

use crate::request::body::JsonBody;
use crate::request::call::{Authed, Call, enter_without_key};
use crate::request::fields::Fields;
use crate::request::request_key::request_key;
use crate::response::answer::Success;
use crate::response::problem::Problem;
use crate::response::refusals::{refused, unexpected};
use crate::server::state::App;

/// Room for a token and the other fields of its form.
const FORM_BYTES_MAX: usize = 2 * JWT_BYTES_MAX;

/// The answer to a failed sign-in. A refusal is sent only once the ledger has it, so that a person
/// who is told that they have no role has stopped counting.
pub(super) async fn refusal(app: &App, issuer: &Issuer, error: SignInError) -> Problem {
    let SignInError::Refused(_, caller) = &error else { return error.into() };
    let cause =
        if caller.has_no_role { RefusalCause::NoRole } else { RefusalCause::UnusableClaims };
    match record(app, issuer, caller, cause).await {
        Ok(()) => error.into(),
        Err(failure) => failure.into(),
    }
}

/// Records a refusal, unless the issuer is one for workloads: anybody may be able to get tokens of
/// such an issuer, and would then use up the room for the refusals of people.
pub(super) async fn record(
    app: &App,
    issuer: &Issuer,
    caller: &RefusedCaller,
    cause: RefusalCause,
) -> Result<(), GateError> {
    if app.outside.issuers.provider.as_ref().is_none_or(|one| one.issuer().id() != issuer.id()) {
        return Ok(());
    }
    let RefusedCaller { subject, name, issued_at, .. } = caller.clone();
    let identity =
        Identity { issuer: issuer.id().into(), subject, issued_at, ..Identity::default() };
    app.gate.record_refusal(identity, name, cause).await
}

/// `POST /v1/sessions/backchannel-logout`. The specification asks for status 400 whenever the
/// logout did not happen.
pub(super) async fn log_out(call: Call, request: Request) -> Result<Success, Problem> {
    let app = &call.app;
    let Some(provider) = &app.outside.issuers.provider else {
        return Err(Problem::not_found("not_found", "this node has no `oidc` section"));
    };
    let _place = enter_without_key(app)?;
    let failed = |why: String| Problem::field("logout_token", why);
    let token = logout_token(request).await.ok_or_else(|| {
        failed(format!("send it once, in a URL-encoded form of at most {FORM_BYTES_MAX} bytes"))
    })?;
    let verified = provider.issuer().verify_logout_token(&token).await;
    let LogoutToken { id, subject, provider_session, expires_at } =
        verified.map_err(|error| failed(error.to_string()))?;
    let issuer = provider.issuer().id().to_owned();
    let logout = ProviderLogout { issuer, id, subject, provider_session, expires_at };
    let ended = app.gate.log_out(&logout).await;
    ended.map_err(|error| failed(Problem::from(error).into_message()))?;
    Ok(Success::ok(&api::SignedOut { signed_out: true }))
}

/// Anybody may send the form, so it has less room and time than other bodies.
async fn logout_token(request: Request) -> Option<String> {
    let body = to_bytes(request.into_body(), FORM_BYTES_MAX);
    let body = tokio::time::timeout(Duration::from_millis(READ_WAIT_MS_MAX), body).await;
    // A form is encoded as a query is.
    let query = Uri::try_from([b"/?".as_slice(), body.ok()?.ok()?.trim_ascii()].concat()).ok()?;
    let Query(fields) = Query::<Vec<(String, String)>>::try_from_uri(&query).ok()?;
    let field = field!(LogoutForm, logout_token);
    let mut tokens = fields.into_iter().filter(|(name, _)| name == field.name());
    let (_, token) = tokens.next()?;
    tokens.next().is_none().then_some(token)
}

/// `POST /v1/refused-sign-ins/redact`.
pub(super) async fn redact(
    State(app): State<App>,
    mut call: Authed,
    body: JsonBody,
) -> Result<Success, Problem> {
    call.need(Role::may_administer, "redacting refused sign-ins needs role admin").await?;
    let request_key = request_key(&call, &body)?;
    let mut fields = Fields::of(body.value);
    let sequences = fields.value(field!(RedactSignInsRequest, sequences));
    let reason = fields.words(field!(RedactSignInsRequest, reason))?;
    fields.nothing_else(&[])?;
    let listed = sequences.as_ref().and_then(Value::as_array);
    let listed = listed.filter(|listed| listed.len() <= REDACTED_SIGN_INS_MAX);
    let entries = listed.and_then(|all| all.iter().map(Value::as_u64).collect::<Option<Vec<_>>>());
    let mut entries = entries.ok_or_else(|| {
        let expected = format!("expected a list of 1 to {REDACTED_SIGN_INS_MAX} sequence numbers");
        Problem::invalid(field!(RedactSignInsRequest, sequences), expected)
    })?;
    entries.sort_unstable();
    entries.dedup();
    let missing = || {
        let message = "required; it stays in the audit log";
        Problem::invalid(field!(RedactSignInsRequest, reason), message)
    };
    let (reason, body) =
        (reason.ok_or_else(missing)?, api::RedactedSignIns { redacted: entries.clone() });
    let answer = app.gate.redact_refusals(&call.caller, entries, reason, request_key).await?;
    match answer.unwrapped() {
        (Reply::Done, replayed) => Ok(Success::ok(&body).committed(&answer).replayed(replayed)),
        (Reply::Refused(refusal), _) => Err(refused(refusal).committed(&answer)),
        (other, _) => Err(unexpected(other)),
    }
}
