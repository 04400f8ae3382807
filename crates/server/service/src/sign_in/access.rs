//! Refused sign-ins, and the identity provider's back-channel logout.
//!
//! Invariant: only what the provider has signed reaches the ledger, and no name reaches the node's
//! log, where it could not be erased.

use api::{LogoutForm, RedactSignInsRequest, field};
use bytes::Bytes;
use futures::future::BoxFuture;
use gate::ProviderLogout;
use ledger::forms::Reply;
use oidc::LogoutToken;
use serde_json::Value;
use types::Role;
use types::limits::{JWT_BYTES_MAX, REDACTED_SIGN_INS_MAX};

use crate::access::permission::Permission;
use crate::operation::{Operation, post};
use crate::request::body::Json;
use crate::request::call::{Authed, enter_without_key};
use crate::request::fields::Fields;
use crate::request::members::required_reason;
use crate::request::request_key::request_key;
use crate::response::answer::{Answer, Answered};
use crate::response::problem::Problem;
use crate::response::refusals::not_accepted;
use crate::state::App;

/// Room for a token and the other fields of its form.
pub const FORM_BYTES_MAX: usize = 2 * JWT_BYTES_MAX;

const REDACT: Permission =
    Permission::role(Role::may_administer, "redacting refused sign-ins needs role admin");

pub(crate) fn operations() -> Vec<Operation> {
    vec![
        post("redactRefusedSignIns", "/v1/refused-sign-ins/redact", REDACT, redact)
            .summary("Erase the names in refused sign-ins"),
    ]
}

/// `POST /v1/sessions/backchannel-logout`. The specification asks for status 400 whenever the
/// logout did not happen.
pub async fn log_out(app: &App, form: BoxFuture<'_, Option<Bytes>>) -> Answered<api::SignedOut> {
    let Some(provider) = &app.outside.issuers.provider else {
        return Err(Problem::not_found("not_found", "this node has no `oidc` section"));
    };
    let _place = enter_without_key(app)?;
    let failed = |why: String| Problem::field("logout_token", why);
    let token = form.await.and_then(|form| logout_token(&form)).ok_or_else(|| {
        failed(format!("send it once, in a URL-encoded form of at most {FORM_BYTES_MAX} bytes"))
    })?;
    let verified = provider.issuer().verify_logout_token(&token).await;
    let LogoutToken { id, subject, provider_session, expires_at } =
        verified.map_err(|error| failed(error.to_string()))?;
    let issuer = provider.issuer().id().to_owned();
    let logout = ProviderLogout { issuer, id, subject, provider_session, expires_at };
    let ended = app.gate.log_out(&logout).await;
    ended.map_err(|error| failed(Problem::from(error).into_message()))?;
    Ok(Answer::ok(&api::SignedOut { signed_out: true }))
}

async fn redact(
    call: Authed,
    Json(body, _): Json<RedactSignInsRequest>,
) -> Answered<api::RedactedSignIns> {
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
    let reason = required_reason(reason.unwrap_or_default())?;
    let body = api::RedactedSignIns { redacted: entries.clone() };
    let answer = call.app.gate.redact_refusals(&call.caller, entries, reason, request_key).await?;
    let Reply::Done = answer.unwrapped().0 else { return Err(not_accepted(&answer)) };
    Ok(Answer::ok(&body).committed(&answer))
}

fn logout_token(form: &[u8]) -> Option<String> {
    let field = field!(LogoutForm, logout_token);
    let mut tokens =
        form_urlencoded::parse(form.trim_ascii()).filter(|(name, _)| name == field.name());
    let (_, token) = tokens.next()?;
    tokens.next().is_none().then(|| token.into_owned())
}
