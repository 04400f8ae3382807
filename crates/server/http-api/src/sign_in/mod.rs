//! The routes by which browsers sign in and out, which read and set cookies.

pub(crate) mod cookies;

use std::time::Duration;

use axum::body::{Body, to_bytes};
use axum::http::header::{ORIGIN, SET_COOKIE};
use axum::http::{HeaderMap, Method};
use bytes::Bytes;
use gate::ErrorCode;
use oidc::{Provider, Settings, SignInError};
use service::sign_in::{self, FORM_BYTES_MAX, KEY_SESSION_SECONDS, for_people};
use service::{
    Answered, App, BodyFormat, BodySource as _, Call, Content, Operation, Permission, Problem,
};
use types::limits::{JWT_BYTES_MAX, READ_WAIT_MS_MAX, SIGN_IN_MS_MAX};

use self::cookies::{Cookie, is_https};
use crate::routes::route::Route;
use crate::server::body::PendingBody;

const PAGE: &str = "the header `Gate-Session: cookie`";
const BEGUN: &str = "the header `Gate-Session: cookie` and the cookie set by `POST /v1/sign-in`";
const KEY: &str = "an API key, and the header `Gate-Session: cookie`";
const SESSION: &str =
    "the session's cookie, and the headers `Gate-Session: cookie` and `Gate-Session-Proof`";
const PROVIDER: &str = "a logout token from the identity provider";

pub(crate) fn routes() -> [Route; 5] {
    let new = |id, method, path, needs| {
        Operation::new(id, method, path, Permission::other(needs)).section("Sessions")
    };
    let begins = new("beginSignIn", Method::POST, "/v1/sign-in", PAGE)
        .summary("Begin a sign-in at the identity provider");
    let finishes = new("createSession", Method::POST, "/v1/sessions", BEGUN)
        .summary("Finish a sign-in, and set the session's cookie");
    let with_key = new("createKeySession", Method::POST, "/v1/key-sessions", KEY)
        .summary("Begin a session for an API key, and set its cookie");
    let signs_out = new("signOut", Method::DELETE, "/v1/sessions/current", SESSION)
        .summary("Sign out on all nodes");
    let logs_out =
        new("backchannelLogout", Method::POST, "/v1/sessions/backchannel-logout", PROVIDER)
            .summary("End sessions after a logout at the identity provider");
    [
        Route::json(begins, 200, begin),
        Route::json(finishes, 201, finish).body(Content::json::<api::SessionRequest>()),
        Route::json(with_key, 201, begin_with_key),
        Route::json(signs_out, 200, sign_out),
        Route::json(logs_out, 200, log_out).body(Content::form::<api::LogoutForm>()),
    ]
}

async fn begin(call: Box<Call>, _: PendingBody) -> Answered<api::SignIn> {
    let provider = asked_by_page(&call.app, &call.headers)?;
    let settings = provider.settings();
    let url = redirect_url(settings, &call.headers)?;
    let (answer, value) = sign_in::begin(&call.app, provider, url).await?;
    Ok(answer.header(
        SET_COOKIE,
        Cookie::SignIn.set(settings.is_https(), &value, SIGN_IN_MS_MAX / 1_000)?,
    ))
}

async fn finish(call: Box<Call>, pending: PendingBody) -> Answered<api::Session> {
    let provider = asked_by_page(&call.app, &call.headers)?;
    let settings = provider.settings();
    let body = Box::pin(async {
        let bytes = small_body(pending.body, JWT_BYTES_MAX).await.ok_or_else(|| {
            Problem::field("body", format!("incomplete, or longer than {JWT_BYTES_MAX} bytes"))
        })?;
        let received = PendingBody { body: bytes.into(), ..pending };
        received.read(&call.headers, BodyFormat::Json, None).await
    });
    let cookie = Cookie::SignIn.read(settings.is_https(), &call.headers);
    let (answer, session) = sign_in::finish(&call.app, provider, cookie, body).await?;
    let cookie = Cookie::Session(&session.proof);
    Ok(answer
        .header(
            SET_COOKIE,
            cookie.set(settings.is_https(), &session.value, settings.session_seconds)?,
        )
        .header(SET_COOKIE, Cookie::SignIn.delete(settings.is_https())?))
}

async fn begin_with_key(call: Box<Call>, _: PendingBody) -> Answered<api::Session> {
    check_page(&call.headers)?;
    let is_https = is_https(&call.app, &call.headers);
    let (answer, session) = sign_in::begin_with_key(call).await?;
    let cookie = Cookie::Session(&session.proof);
    Ok(answer.header(SET_COOKIE, cookie.set(is_https, &session.value, KEY_SESSION_SECONDS)?))
}

async fn sign_out(call: Box<Call>, _: PendingBody) -> Answered<api::SignedOut> {
    let proof = call.session.as_ref().map_or("", |session| session.proof.as_str());
    let deletion = Cookie::Session(proof).delete(is_https(&call.app, &call.headers))?;
    Ok(sign_in::sign_out(call).await?.header(SET_COOKIE, deletion))
}

async fn log_out(call: Box<Call>, pending: PendingBody) -> Answered<api::SignedOut> {
    sign_in::log_out(&call.app, Box::pin(small_body(pending.body, FORM_BYTES_MAX))).await
}

/// Anybody may send these bodies, so they have less room and time than others.
async fn small_body(body: Body, bytes_max: usize) -> Option<Bytes> {
    let limit = Duration::from_millis(READ_WAIT_MS_MAX);
    tokio::time::timeout(limit, to_bytes(body, bytes_max)).await.ok()?.ok()
}

/// Refuses a request that another site can have sent.
fn check_page(headers: &HeaderMap) -> Result<(), Problem> {
    let refusal =
        || Problem::new(ErrorCode::Unauthorized, "send the header `Gate-Session: cookie`");
    cookies::are_wanted(headers).then_some(()).ok_or_else(refusal)
}

/// The provider, for a request of the page.
fn asked_by_page<'a>(app: &'a App, headers: &HeaderMap) -> Result<&'a Provider, Problem> {
    check_page(headers)?;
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
