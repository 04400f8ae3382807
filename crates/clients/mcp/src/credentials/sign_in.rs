//! The authorization code flow with PKCE, for a browser on this machine (RFC 8252).
//!
//! Invariant: a code is redeemed only if it comes with this flow's state and, where the issuer
//! sends one, its `iss` (RFC 9207).

use std::collections::HashMap;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;

use http_body_util::{BodyExt as _, Full};
use hyper::body::Incoming;
use hyper::header::{CACHE_CONTROL, CONTENT_TYPE, HeaderValue};
use hyper::{Request, StatusCode};
use oauth2::basic::BasicClient;
use oauth2::{AuthUrl, ClientId, CsrfToken, PkceCodeChallenge, RedirectUrl, Scope};
use serde_json::{Value, json};
use subtle::ConstantTimeEq as _;
use tokio::sync::mpsc;
use tokio::time::timeout;

use super::discovery::{self, Authority, IssuerMetadata};
use super::endpoint::{Issued, Registration, TokenEndpoint, printable};
use super::settings::SignInSettings;
use crate::error::Error;
use crate::limits::SIGN_IN_WAIT;
use crate::listener::{Listener, Response};

const CALLBACK: &str = "/callback";
const OFFLINE_ACCESS: &str = "offline_access";

/// The query with which the browser returns.
type Callback = HashMap<String, String>;

/// Has a person sign in. Without a configured client, it registers one first.
pub(super) async fn sign_in(
    authority: Authority,
    configured: Option<Registration>,
    settings: &SignInSettings,
) -> Result<(TokenEndpoint, Issued), Error> {
    let page = authorization_endpoint(&authority.metadata, settings)?;
    let address = SocketAddr::from((Ipv4Addr::LOCALHOST, settings.callback_port));
    let listener = Listener::bind(address, None).await;
    let next = "name a free port with --upstream-callback-port";
    let listener = listener.map_err(|error| Error { next, ..error })?;
    let redirect = RedirectUrl::new(format!("http://{}{CALLBACK}", listener.address()));
    let redirect = redirect.expect("an address and a path make a URL");
    let client = match configured {
        Some(client) => client,
        None => register(&authority, &redirect).await.map_err(|why| Error {
            what: format!("the proxy cannot register at the authorization server: {why}"),
            next: "register a client there, and pass --upstream-issuer and --upstream-client-id",
        })?,
    };
    let endpoint = TokenEndpoint { authority, client };
    let (challenge, verifier) = PkceCodeChallenge::new_random_sha256();
    let (url, state) = authorization_url(&endpoint, page, redirect.clone(), challenge, settings);
    (settings.show)(url.as_str());
    let failed = |why| Error {
        what: format!("the sign-in has failed: {why}"),
        next: "start the proxy again to sign in",
    };
    let callback = callback(listener, state.into_secret().into()).await;
    let callback = callback.ok_or_else(|| failed("nobody completed it in time".to_owned()))?;
    let code = code_in(&callback, &endpoint.authority.metadata).map_err(failed)?;
    let issued = endpoint.redeem(code, verifier.secret(), redirect).await;
    Ok((endpoint, issued.map_err(|error| failed(error.why))?))
}

fn authorization_endpoint(
    metadata: &IssuerMetadata,
    settings: &SignInSettings,
) -> Result<AuthUrl, Error> {
    let (has_pkce, next) = match &metadata.code_challenge_methods_supported {
        Some(methods) => (
            methods.iter().any(|method| method == "S256"),
            "enable it there, or choose another grant with --upstream-oauth",
        ),
        None => (
            settings.assumes_pkce,
            "if it checks PKCE without saying so in its metadata, pass --upstream-assume-pkce",
        ),
    };
    let url = metadata.authorization_endpoint.clone().filter(|_| has_pkce);
    url.and_then(|url| AuthUrl::new(url).ok()).ok_or_else(|| Error {
        what: format!("{} offers no authorization code flow with PKCE (S256)", metadata.issuer),
        next,
    })
}

/// Dynamic client registration (RFC 7591).
async fn register(authority: &Authority, redirect: &RedirectUrl) -> Result<Registration, String> {
    let url = authority.metadata.registration_endpoint.as_deref();
    let url = url.ok_or("it has no registration endpoint")?;
    let client = json!({
        "client_name": "Quorum Gate",
        "application_type": "native",
        "redirect_uris": [redirect.as_str()],
        "grant_types": ["authorization_code", "refresh_token"],
        "response_types": ["code"],
        "token_endpoint_auth_method": "none",
    });
    let answer =
        discovery::send(&authority.http, url, Vec::new(), Some(client.to_string())).await?;
    if matches!(answer.status, 200 | 201) {
        return serde_json::from_slice(&answer.body).map_err(|_| "it sent no client id".into());
    }
    let error: Value = serde_json::from_slice(&answer.body).unwrap_or_default();
    let said = error["error_description"].as_str().or(error["error"].as_str());
    Err(printable(&said.map_or_else(|| answer.status_line(), str::to_owned)))
}

fn authorization_url(
    endpoint: &TokenEndpoint,
    page: AuthUrl,
    redirect: RedirectUrl,
    challenge: PkceCodeChallenge,
    settings: &SignInSettings,
) -> (url::Url, CsrfToken) {
    let Authority { scopes, metadata, .. } = &endpoint.authority;
    let client = BasicClient::new(ClientId::new(endpoint.client.id.clone()))
        .set_auth_uri(page)
        .set_redirect_uri(redirect);
    let mut request = client
        .authorize_url(CsrfToken::new_random)
        .add_scopes(scopes.iter().filter(|it| *it != OFFLINE_ACCESS).cloned().map(Scope::new))
        .set_pkce_challenge(challenge);
    let mut parameters = settings.parameters.clone();
    // On its own, it would replace the issuer's default scopes.
    let offered = metadata.scopes_supported.iter().flatten().filter(|_| !scopes.is_empty());
    if offered.chain(scopes).any(|scope| scope == OFFLINE_ACCESS) {
        // OpenID Connect grants a refresh token only after a prompt for consent.
        request = request.add_scope(Scope::new(OFFLINE_ACCESS.into()));
        parameters.entry("prompt".into()).or_insert_with(|| "consent".into());
    }
    for (name, value) in parameters {
        request = request.add_extra_param(name, value);
    }
    for (name, value) in endpoint.target() {
        request = request.add_extra_param(name, value);
    }
    request.url()
}

/// Waits for the browser to return with this state. Other requests do not end the wait.
async fn callback(listener: Listener, state: Arc<str>) -> Option<Callback> {
    let (arrived, mut callbacks) = mpsc::channel(1);
    let answer = move |_, request: Request<Incoming>| {
        let query = request.uri().query().unwrap_or_default().as_bytes();
        let query: Callback = url::form_urlencoded::parse(query).into_owned().collect();
        let is_own = |given: &String| given.as_bytes().ct_eq(state.as_bytes()).into();
        let is_expected = request.uri().path() == CALLBACK
            && query.get("state").is_some_and(is_own)
            && arrived.try_send(query).is_ok();
        std::future::ready(match is_expected {
            true => page(StatusCode::OK, "You can close this page, and return to qgate.\n"),
            false => page(StatusCode::BAD_REQUEST, "qgate is not waiting for this sign-in.\n"),
        })
    };
    let mut callback = None;
    let wait = async { callback = timeout(SIGN_IN_WAIT, callbacks.recv()).await.ok().flatten() };
    listener.serve(answer, wait).await;
    callback
}

fn code_in<'c>(callback: &'c Callback, metadata: &IssuerMetadata) -> Result<&'c str, String> {
    let is_of_issuer = match callback.get("iss") {
        Some(issuer) => *issuer == metadata.issuer,
        None => metadata.authorization_response_iss_parameter_supported != Some(true),
    };
    if !is_of_issuer {
        return Err(format!("the response's `iss` is missing or not {}", metadata.issuer));
    }
    if let Some(error) = callback.get("error") {
        let said = printable(callback.get("error_description").unwrap_or(error));
        return Err(format!("the authorization server refused it: {said}"));
    }
    callback.get("code").map(String::as_str).ok_or_else(|| "the response has no code".into())
}

fn page(status: StatusCode, text: &'static str) -> Response {
    let mut response = Response::new(Full::from(text).boxed_unsync());
    *response.status_mut() = status;
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("text/plain"));
    response.headers_mut().insert(CACHE_CONTROL, HeaderValue::from_static("no-store"));
    response
}
