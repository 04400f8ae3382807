//! The routes by which the review page signs people in and out.
//!
//! The provider returns to the page itself, whose script posts the code. Invariant: no GET changes
//! anything, and no node remembers a sign-in that has begun: its sealed cookie lets any node
//! finish it.

use std::time::Duration;

use api::{SessionRequest, field};
use axum::body::{Body, to_bytes};
use axum::extract::{FromRequest, Request};
use axum::http::header::{ORIGIN, SET_COOKIE};
use axum::http::{HeaderMap, StatusCode};
use base64::Engine as _;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use cluster_keys::random;
use gate::ErrorCode;
use ledger::Reply;
use oidc::{Callback, PendingSignIn, Provider, Settings, SignInError};
use serde::{Deserialize, Serialize};
use types::limits::{JWT_BYTES_MAX, READ_WAIT_MS_MAX, SIGN_IN_MS_MAX};

use crate::request::body::JsonBody;
use crate::request::call::{Call, enter_without_key};
use crate::request::fields::Fields;
use crate::response::answer::Success;
use crate::response::problem::Problem;
use crate::response::refusals::{refused, unexpected};
use crate::response::times::iso;
use crate::routes::content::Content;
use crate::routes::route::{Access, Route, delete, get, post};
use crate::server::state::App;
use crate::sign_in::access;
use crate::sign_in::cookies::{self, Cookie};
use crate::sign_in::sessions::{cookie_hash, holder_of_session, open};

/// What the cookie of a sign-in is sealed for.
const SEALED_FOR: &str = "sign-in";

/// The content of that cookie: when it expires, in Unix milliseconds, and the sign-in to finish.
#[derive(Serialize, Deserialize)]
struct SignInCookie(u64, PendingSignIn);

/// The routes of sign-in.
pub(crate) fn routes() -> Vec<Route> {
    vec![
        get("/v1/sign-in", offer, "Get the name of the identity provider, if one is configured")
            .id("getSignInOffer")
            .answer::<api::SignInOffer>(200)
            .who(Access::Open),
        post("/v1/sign-in", begin, "Begin a sign-in at the identity provider")
            .id("beginSignIn")
            .answer::<api::SignIn>(200)
            .who(Access::Token("the header `Gate-Session: cookie`")),
        post("/v1/sessions", finish, "Finish a sign-in, and set the session's cookie")
            .id("createSession")
            .body::<SessionRequest>()
            .answer::<api::Session>(201)
            .who(Access::Token(
                "the header `Gate-Session: cookie` and the cookie set by `POST /v1/sign-in`",
            )),
        delete("/v1/sessions/current", sign_out, "Sign out on all nodes")
            .id("signOut")
            .answer::<api::SignedOut>(200)
            .who(Access::Token("the session's cookie, and the header `Gate-Session: cookie`")),
        post(
            "/v1/sessions/backchannel-logout",
            access::log_out,
            "End sessions after a logout at the identity provider",
        )
        .id("backchannelLogout")
        .body_as(Content::form::<api::LogoutForm>())
        .answer::<api::SignedOut>(200)
        .who(Access::Token("a logout token from the identity provider")),
        post("/v1/refused-sign-ins/redact", access::redact, "Erase the names in refused sign-ins")
            .id("redactRefusedSignIns")
            .body::<api::RedactSignInsRequest>()
            .answer::<api::RedactedSignIns>(200)
            .who(Access::Key("an admin")),
    ]
}

/// `GET /v1/sign-in`.
async fn offer(call: Call) -> Success {
    Success::ok(&api::SignInOffer { provider: for_people(&call.app).map(Provider::name) })
}

/// `POST /v1/sign-in`.
async fn begin(call: Call, headers: HeaderMap) -> Result<Success, Problem> {
    let provider = asked_by_page(&call.app, &headers)?;
    let _place = enter_without_key(&call.app)?;
    let settings = provider.settings();
    let (url, pending) = provider.begin(redirect_url(settings, &headers)?).await?;
    let text =
        serde_json::to_string(&SignInCookie(call.app.gate.now().0 + SIGN_IN_MS_MAX, pending))
            .map_err(|error| Problem::internal().because(&error))?;
    let sealed = call.app.gate.settings().data_key.seal(SEALED_FOR, &text);
    let value = BASE64_URL_SAFE_NO_PAD.encode(sealed);
    let cookie = Cookie::SignIn.set(settings, &value, SIGN_IN_MS_MAX / 1_000)?;
    Ok(Success::ok(&api::SignIn { authorization_url: url }).header(SET_COOKIE, cookie))
}

/// `POST /v1/sessions`.
async fn finish(call: Call, request: Request) -> Result<Success, Problem> {
    let app = &call.app;
    let provider = asked_by_page(app, request.headers())?;
    let _place = enter_without_key(app)?;
    let settings = provider.settings();
    let pending = pending(app, settings, request.headers()).ok_or_else(|| {
        let minutes = SIGN_IN_MS_MAX / 60_000;
        SignInError::Invalid(format!(
            "this browser began no sign-in here in the last {minutes} minutes, or keeps no \
             cookies; sign in again"
        ))
    })?;
    let principal = match provider.finish(pending, callback(app, request).await?).await {
        Ok(principal) => principal,
        Err(error) => return Err(access::refusal(app, provider.issuer(), error).await),
    };
    let token = types::hex(&random::<32>());
    let expires_at = app.gate.now().plus_ms(settings.session_seconds * 1_000);
    let hash = cookie_hash(provider, &token);
    let (agent, answer) =
        open(app, provider.issuer(), (principal, false), hash, expires_at).await?;
    let body = api::Session {
        agent_id: agent.id.to_string(),
        name: agent.name,
        role: agent.role.name().into(),
        expires_at: iso(expires_at),
    };
    Ok(Success::new(StatusCode::CREATED, &body)
        .committed(&answer)
        .header(SET_COOKIE, Cookie::Session.set(settings, &token, settings.session_seconds)?)
        .header(SET_COOKIE, Cookie::SignIn.delete(settings)?))
}

/// `DELETE /v1/sessions/current`.
async fn sign_out(call: Call) -> Result<Success, Problem> {
    let app = call.app.clone();
    let (Some(provider), Some(hash)) = (&app.outside.issuers.provider, call.session) else {
        call.authenticate().await?;
        // An access token would become a session again with its next request.
        return Err(Problem::forbidden(
            "only a browser's session signs out; to stop an API key or an access token, suspend \
             its principal",
        ));
    };
    let _place = enter_without_key(&app)?;
    let answer = app.gate.sign_out(&holder_of_session(&app, &hash).await?).await?;
    match &answer.reply {
        Reply::Done => Ok(Success::ok(&api::SignedOut { signed_out: true })
            .committed(&answer)
            .header(SET_COOKIE, Cookie::Session.delete(provider.settings())?)),
        Reply::Refused(refusal) => Err(refused(refusal).committed(&answer)),
        other => Err(unexpected(other)),
    }
}

fn for_people(app: &App) -> Option<&Provider> {
    app.outside.issuers.provider.as_ref().filter(|one| !one.settings().redirect_urls.is_empty())
}

/// The provider, for a request that no other site can have sent.
fn asked_by_page<'a>(app: &'a App, headers: &HeaderMap) -> Result<&'a Provider, Problem> {
    if !cookies::are_wanted(headers) {
        let message = "send the header `Gate-Session: cookie`";
        return Err(Problem::new(ErrorCode::Unauthorized, message));
    }
    for_people(app).ok_or_else(|| {
        Problem::not_found("not_found", "this node has no `oidc.redirect_urls`; use an API key")
    })
}

/// The configured address of the page that asks, since only that gets its cookie back.
fn redirect_url<'s>(settings: &'s Settings, headers: &HeaderMap) -> Result<&'s str, Problem> {
    let origin = headers.get(ORIGIN).and_then(|origin| origin.to_str().ok());
    let found = match origin.filter(|origin| *origin != "null") {
        Some(origin) => settings.redirect_url(origin),
        None => settings.redirect_urls.first().map(String::as_str),
    };
    found.ok_or_else(|| {
        let known = settings.redirect_urls.join(" or ");
        let message = format!("this address is not in `oidc.redirect_urls`; sign in at {known}");
        SignInError::Invalid(message).into()
    })
}

/// The sign-in that this browser began, unless it is too old.
fn pending(app: &App, settings: &Settings, headers: &HeaderMap) -> Option<PendingSignIn> {
    let sealed = BASE64_URL_SAFE_NO_PAD.decode(Cookie::SignIn.read(settings, headers)?).ok()?;
    let text = app.gate.settings().data_key.current().unseal(SEALED_FOR, &sealed).ok()?;
    let SignInCookie(ends_ms, pending) = serde_json::from_str(&text).ok()?;
    (app.gate.now().0 < ends_ms).then_some(pending)
}

/// The body. Anybody may send it, so it has less room and time than others.
async fn callback(app: &App, request: Request) -> Result<Callback, Problem> {
    let (head, body) = request.into_parts();
    let limit = Duration::from_millis(READ_WAIT_MS_MAX);
    let Ok(Ok(bytes)) = tokio::time::timeout(limit, to_bytes(body, JWT_BYTES_MAX)).await else {
        let message = format!("incomplete, or longer than {JWT_BYTES_MAX} bytes");
        return Err(Problem::field("body", message));
    };
    let body = JsonBody::from_request(Request::from_parts(head, Body::from(bytes)), app).await?;
    let mut fields = Fields::of(body.value);
    let code = fields.words(field!(SessionRequest, code))?;
    let state = fields.words(field!(SessionRequest, state))?;
    let issuer = fields.words(field!(SessionRequest, iss))?;
    fields.nothing_else(&[])?;
    let missing = |field| Problem::invalid(field, "send what the provider returned");
    Ok(Callback {
        code: code.ok_or_else(|| missing(field!(SessionRequest, code)))?,
        state: state.ok_or_else(|| missing(field!(SessionRequest, state)))?,
        issuer,
    })
}
