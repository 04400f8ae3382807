//! How the review page signs people in and out.
//!
//! The provider returns to the page itself, whose script posts the code. Invariant: no GET changes
//! anything, and no node remembers a sign-in that has begun: its sealed cookie lets any node
//! finish it.

use std::marker::PhantomData;

use api::SessionRequest;
use base64::Engine as _;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use bytes::Bytes;
use cluster_keys::random;
use futures::future::BoxFuture;
use http::StatusCode;
use ledger::forms::Reply;
use oidc::{Callback, PendingSignIn, Provider, SignInError};
use serde::{Deserialize, Serialize};
use types::limits::SIGN_IN_MS_MAX;

use crate::access::permission::Permission;
use crate::access::principal::Principal;
use crate::operation::{Operation, get};
use crate::request::body::{Json, JsonBody};
use crate::request::call::{Call, enter_without_key};
use crate::response::answer::{Answer, Answered};
use crate::response::problem::Problem;
use crate::response::refusals::not_accepted;
use crate::response::times::iso;
use crate::sign_in::sessions::{self, cookie_hash, holder_of_session, open};
use crate::sign_in::{SessionCookie, key_sessions};
use crate::state::App;

/// What the cookie of a sign-in is sealed for.
const SEALED_FOR: &str = "sign-in";

pub(crate) fn operations() -> Vec<Operation> {
    vec![
        get("getSignInOffer", "/v1/sign-in", Permission::OPEN, offer)
            .summary("Get the name of the identity provider, if one is configured"),
    ]
}

/// The content of that cookie: when it expires, in Unix milliseconds, and the sign-in to finish.
#[derive(Serialize, Deserialize)]
struct SignInCookie(u64, PendingSignIn);

async fn offer(call: Principal) -> Answered<api::SignInOffer> {
    Ok(Answer::ok(&api::SignInOffer { provider: for_people(&call.app).map(Provider::name) }))
}

/// Begins a sign-in, and also returns the value of the cookie that finishes it.
pub async fn begin(
    app: &App,
    provider: &Provider,
    redirect_url: &str,
) -> Result<(Answer<api::SignIn>, String), Problem> {
    let _place = enter_without_key(app)?;
    let (authorization_url, pending) = provider.begin(redirect_url).await?;
    let text = serde_json::to_string(&SignInCookie(app.gate.now().0 + SIGN_IN_MS_MAX, pending))
        .map_err(|error| Problem::internal().because(&error))?;
    let sealed = app.gate.settings().data_key.seal(SEALED_FOR, &text);
    Ok((Answer::ok(&api::SignIn { authorization_url }), BASE64_URL_SAFE_NO_PAD.encode(sealed)))
}

/// Finishes the sign-in of a cookie, and also returns the cookie of the new session.
pub async fn finish(
    app: &App,
    provider: &Provider,
    cookie: Option<&str>,
    body: BoxFuture<'_, Result<Bytes, Problem>>,
) -> Result<(Answer<api::Session>, SessionCookie), Problem> {
    let _place = enter_without_key(app)?;
    let settings = provider.settings();
    let pending = cookie.and_then(|cookie| pending(app, cookie)).ok_or_else(|| {
        let minutes = SIGN_IN_MS_MAX / 60_000;
        SignInError::Invalid(format!(
            "this browser began no sign-in here in the last {minutes} minutes, or keeps no \
             cookies; sign in again"
        ))
    })?;
    let principal = match provider.finish(pending, callback(app, body.await?).await?).await {
        Ok(principal) => principal,
        Err(error) => return Err(sessions::refusal(app, provider.issuer(), error).await),
    };
    let cookie =
        SessionCookie { value: types::hex(&random::<32>()), proof: types::hex(&random::<16>()) };
    let expires_at = app.gate.now().plus_ms(settings.session_seconds * 1_000);
    let hash = cookie_hash(provider, &cookie);
    let (agent, answer) = open(app, provider.issuer(), principal, false, hash, expires_at).await?;
    let body = api::Session {
        proof: Some(cookie.proof.clone()),
        agent_id: agent.id.to_string(),
        name: agent.name,
        role: agent.role.name().into(),
        expires_at: iso(expires_at),
    };
    Ok((Answer::new(StatusCode::CREATED, &body).committed(&answer), cookie))
}

/// Ends the session of the call's cookie.
pub async fn sign_out(call: Box<Call>) -> Answered<api::SignedOut> {
    let app = call.app.clone();
    let hash = match &call.session {
        Some(sent) if sent.is_of_key() => return key_sessions::sign_out(&app, sent).await,
        Some(sent) => sent.hash(&app)?,
        None => {
            call.authenticate().await?;
            // An access token would become a session again with its next request.
            return Err(Problem::forbidden(
                "only a browser's session signs out; to stop an API key or an access token, \
                 suspend its principal",
            ));
        }
    };
    let _place = enter_without_key(&app)?;
    let answer = app.gate.sign_out(&holder_of_session(&app, &hash).await?).await?;
    let Reply::Done = &answer.reply else { return Err(not_accepted(&answer)) };
    Ok(Answer::ok(&api::SignedOut { signed_out: true }).committed(&answer))
}

/// The identity provider, if people can sign in with it.
pub fn for_people(app: &App) -> Option<&Provider> {
    app.outside.issuers.provider.as_ref().filter(|one| !one.settings().redirect_urls.is_empty())
}

/// The sign-in that this browser began, unless it is too old.
fn pending(app: &App, cookie: &str) -> Option<PendingSignIn> {
    let sealed = BASE64_URL_SAFE_NO_PAD.decode(cookie).ok()?;
    let text = app.gate.settings().data_key.current().unseal(SEALED_FOR, &sealed).ok()?;
    let SignInCookie(ends_ms, pending) = serde_json::from_str(&text).ok()?;
    (app.gate.now().0 < ends_ms).then_some(pending)
}

async fn callback(app: &App, body: Bytes) -> Result<Callback, Problem> {
    let body = JsonBody::from_bytes(&app.gate, body, false).await?;
    let SessionRequest { code, state, iss } = Json(body, PhantomData).read(&[])?;
    if code.is_empty() || state.is_empty() {
        let field = if code.is_empty() { "$.code" } else { "$.state" };
        return Err(Problem::field(field, "send what the provider returned"));
    }
    Ok(Callback { code, state, issuer: iss.filter(|issuer| !issuer.is_empty()) })
}
