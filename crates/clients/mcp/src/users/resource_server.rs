//! The proxy as an OAuth resource server: its metadata (RFC 9728), the check of bearer tokens, and
//! its challenges (RFC 6750).
//!
//! Invariant: a request has a user only with an unexpired access token that the issuer has signed
//! for this resource, with all required scopes.

use std::net::SocketAddr;
use std::time::{Duration, SystemTime};

use hyper::StatusCode;
use oidc::{ResourceVerifier, SignInError};
use serde_json::{Value, json};

use super::user::{ClientToken, User, UserId};
use crate::error::Error;
use crate::oauth_http::{self, RESOURCE_METADATA, Reach};
use crate::refused::Refused;

/// How a proxy authenticates the users of its clients.
#[derive(Debug, Clone)]
pub struct UserSettings {
    /// The authorization server, exactly as its tokens have it in `iss`.
    pub issuer: String,
    /// The URL at which clients reach the proxy. On loopback, the default is the listener's.
    pub resource: Option<String>,
    /// Tokens must name one of these in `aud`. If there are none, they must name the resource.
    pub audiences: Vec<String>,
    /// The scopes that every token must have.
    pub scopes: Vec<String>,
    /// The start of those scopes that the issuer leaves out of its tokens.
    pub scope_prefix: Option<String>,
    /// The claim that names the user.
    pub user_claim: String,
}

pub(crate) struct ResourceServer {
    settings: UserSettings,
    resource: String,
    audiences: Vec<String>,
    metadata_url: url::Url,
    verifier: ResourceVerifier,
}

impl ResourceServer {
    pub(crate) fn new(settings: UserSettings, address: SocketAddr) -> Result<Self, Error> {
        let resource = settings.resource.clone().unwrap_or_else(|| format!("http://{address}/mcp"));
        let url = oidc::secure_url(&resource).map_err(|why| Error {
            what: format!("{resource} cannot identify this proxy: {why}"),
            next: "pass the URL that clients use with --oauth-resource, such as \
                   https://mcp.example/mcp",
        })?;
        if let Some(scope) = settings.scopes.iter().find(|scope| !is_scope(scope)) {
            let next = "pass each scope with an --oauth-scope of its own";
            return Err(Error { what: format!("{scope:?} is not a valid scope"), next });
        }
        if let Some(prefix) = &settings.scope_prefix
            && !settings.scopes.iter().any(|scope| scope.starts_with(prefix))
        {
            let next = "pass the whole scope with --oauth-scope, as clients must request it";
            return Err(Error { what: format!("no required scope starts with {prefix:?}"), next });
        }
        let audiences = match settings.audiences.is_empty() {
            true => vec![resource.clone()],
            false => settings.audiences.clone(),
        };
        let (claim, client) = (settings.user_claim.clone(), oauth_http::client(Reach::Private));
        let verifier = ResourceVerifier::new(&settings.issuer, audiences.clone(), claim, client)
            .map_err(|what| Error { what, next: "correct --oauth-issuer" })?;
        let metadata_url = oauth_http::resource_metadata_url(&url);
        Ok(Self { settings, resource, audiences, metadata_url, verifier })
    }

    /// Warns of an issuer that cannot be used. That is no error, because it may only be down.
    pub(crate) async fn check_issuer(&self) {
        if let Err(error) = self.verifier.discover().await {
            tracing::warn!(%error, "no user can sign in until this is fixed; check --oauth-issuer");
        }
    }

    pub(crate) fn settings(&self) -> &UserSettings {
        &self.settings
    }

    /// The protected resource metadata, if this path is one at which clients look for it.
    pub(crate) fn metadata_at(&self, path: &str) -> Option<Value> {
        if path != self.metadata_url.path() && path != RESOURCE_METADATA {
            return None;
        }
        let mut metadata = json!({
            "resource": self.resource,
            "authorization_servers": [self.settings.issuer],
            "bearer_methods_supported": ["header"],
        });
        if !self.settings.scopes.is_empty() {
            metadata["scopes_supported"] = json!(self.settings.scopes);
        }
        Some(metadata)
    }

    /// The user whom a request's bearer token stands for.
    pub(crate) async fn authenticate(&self, bearer: Option<&str>) -> Result<User, Refused> {
        let Some(bearer) = bearer else {
            let why = format!("sign in at {}, and send the access token", self.settings.issuer);
            return Err(self.challenge(StatusCode::UNAUTHORIZED, None, why));
        };
        let access = self.verifier.verify(bearer).await.map_err(|error| match error {
            SignInError::Unavailable(why) => Refused {
                status: StatusCode::SERVICE_UNAVAILABLE,
                why: format!("the identity provider is unavailable: {why}; try again"),
                challenge: None,
            },
            other => {
                let (issuer, audience) = (&self.settings.issuer, self.audiences.join(" or "));
                let why = format!("{other} (expected: a token of {issuer} for {audience})");
                self.challenge(StatusCode::UNAUTHORIZED, Some("invalid_token"), why)
            }
        })?;
        let UserSettings { scopes, scope_prefix, user_claim, .. } = &self.settings;
        let is_granted = |scope: &str| {
            let short = scope_prefix.as_deref().and_then(|prefix| scope.strip_prefix(prefix));
            access.scopes.iter().any(|granted| granted == scope || Some(granted.as_str()) == short)
        };
        if let Some(missing) = scopes.iter().find(|scope| !is_granted(scope)) {
            let why = format!("the access token lacks the scope {missing}; sign in again");
            return Err(self.challenge(StatusCode::FORBIDDEN, Some("insufficient_scope"), why));
        }
        let Some(user) = access.user else {
            let verified = if user_claim == "email" { " with `email_verified`" } else { "" };
            let why = format!(
                "the access token does not name its user in `{user_claim}`{verified}, or the name \
                 is too long or has invisible characters or outer spaces; have the identity \
                 provider send a plain name, or choose another claim with --oauth-user-claim"
            );
            return Err(Refused { status: StatusCode::FORBIDDEN, why, challenge: None });
        };
        let expires_at = SystemTime::UNIX_EPOCH + Duration::from_millis(access.expires_at.0);
        Ok(User { id: UserId::new(&user), token: Some(ClientToken::new(bearer, expires_at)) })
    }

    fn challenge(&self, status: StatusCode, error: Option<&str>, why: String) -> Refused {
        let mut parameters = Vec::from_iter(error.map(|error| format!("error=\"{error}\"")));
        parameters.push(format!("resource_metadata=\"{}\"", self.metadata_url));
        if !self.settings.scopes.is_empty() {
            parameters.push(format!("scope=\"{}\"", self.settings.scopes.join(" ")));
        }
        Refused { status, why, challenge: Some(format!("Bearer {}", parameters.join(", "))) }
    }
}

/// RFC 6749, 3.3.
fn is_scope(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_graphic() && !b"\"\\".contains(&byte))
}
