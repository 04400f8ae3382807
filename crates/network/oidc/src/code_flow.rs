//! The authorization code flow with PKCE, state and nonce; the crate `oauth2` speaks it.
//!
//! Invariant: a code is sent only to the configured provider, and only for the browser that began
//! the sign-in. The provider's tokens are used once, and kept nowhere.

use oauth2::basic::{
    BasicClient, BasicErrorResponse, BasicErrorResponseType, BasicRevocationErrorResponse,
    BasicTokenIntrospectionResponse, BasicTokenType,
};
use oauth2::{
    AuthType, AuthUrl, AuthorizationCode, ClientId, ClientSecret, CsrfToken, ExtraTokenFields,
    PkceCodeChallenge, PkceCodeVerifier, RedirectUrl, RequestTokenError, Scope,
    StandardRevocableToken, StandardTokenResponse, TokenResponse as _, TokenUrl,
};
use outbound::{OAuthClient, Redactor, Unanswered};
use serde::{Deserialize, Serialize};
use types::Digest;

use crate::claims::{Claims, Principal};
use crate::error::{SignInError, shown};
use crate::metadata::{Discovery, JSON, get, json_of, unusable};
use crate::provider::{Provider, SECRET_NAMESPACE};
use crate::settings::ClientAuth;

const USERINFO: &str = "its userinfo response";

/// A sign-in that has begun. It is a secret: whoever has it can redeem the code.
#[derive(Clone, Serialize, Deserialize)]
pub struct PendingSignIn {
    state: String,
    nonce: String,
    verifier: String,
    redirect_url: String,
}

/// What the provider sent the browser back with.
pub struct Callback {
    /// The authorization code.
    pub code: String,
    /// The state that the sign-in began with.
    pub state: String,
    /// The issuer (RFC 9207).
    pub issuer: Option<String>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
struct IdToken {
    id_token: Option<String>,
}

impl ExtraTokenFields for IdToken {}

type Tokens = StandardTokenResponse<IdToken, BasicTokenType>;
type TokenClient = oauth2::Client<
    BasicErrorResponse,
    Tokens,
    BasicTokenIntrospectionResponse,
    StandardRevocableToken,
    BasicRevocationErrorResponse,
>;

impl Provider {
    /// Begins a sign-in that returns to one of the configured redirect URLs: where the browser
    /// goes, and what [`Provider::finish`] needs.
    ///
    /// # Errors
    /// [`SignInError::Unavailable`].
    pub async fn begin(&self, redirect_url: &str) -> Result<(String, PendingSignIn), SignInError> {
        let discovery = &self.issuer.metadata.current().await?.discovery;
        if !supports(discovery.code_challenge_methods_supported.as_deref(), "S256") {
            return Err(unusable("it does not support PKCE with S256".into()));
        }
        let endpoint = discovery.authorization_endpoint.clone();
        let endpoint = endpoint.and_then(|url| AuthUrl::new(url).ok());
        let endpoint =
            endpoint.ok_or_else(|| unusable("it has no authorization endpoint".into()))?;
        let (challenge, verifier) = PkceCodeChallenge::new_random_sha256();
        let nonce = CsrfToken::new_random().into_secret();
        let scopes = self.settings.scopes.iter().filter(|scope| *scope != "openid");
        let (url, state) = BasicClient::new(ClientId::new(self.settings.client_id.clone()))
            .set_auth_uri(endpoint)
            .set_redirect_uri(redirect(redirect_url)?)
            .authorize_url(CsrfToken::new_random)
            .add_scope(Scope::new("openid".into()))
            .add_scopes(scopes.cloned().map(Scope::new))
            .add_extra_param("nonce", nonce.clone())
            .set_pkce_challenge(challenge)
            .url();
        let (state, verifier) = (state.into_secret(), verifier.into_secret());
        let pending = PendingSignIn { state, nonce, verifier, redirect_url: redirect_url.into() };
        Ok((url.into(), pending))
    }

    /// Redeems the code of a sign-in: who has signed in.
    ///
    /// # Errors
    /// [`SignInError`].
    pub async fn finish(
        &self,
        pending: PendingSignIn,
        callback: Callback,
    ) -> Result<Principal, SignInError> {
        // Of digests, so that the time of the comparison tells nothing.
        if Digest::of(callback.state.as_bytes()) != Digest::of(pending.state.as_bytes()) {
            let why = "this is not the sign-in that this browser began last; sign in again";
            return Err(SignInError::Invalid(why.into()));
        }
        let _permit = self
            .exchanges
            .try_acquire()
            .map_err(|_| SignInError::Unavailable("too many sign-ins are waiting for it".into()))?;
        let discovery = &self.issuer.metadata.current().await?.discovery;
        let is_of_issuer = match &callback.issuer {
            Some(issuer) => *issuer == self.settings.issuer,
            None => discovery.authorization_response_iss_parameter_supported != Some(true),
        };
        if !is_of_issuer {
            let why = "the response's `iss` is missing or not `oidc.issuer`; sign in again";
            return Err(SignInError::Invalid(why.into()));
        }
        let tokens = self.exchange(discovery, &pending, callback.code).await?;
        let id_token = tokens.extra_fields().id_token.as_deref();
        let id_token = id_token.ok_or_else(|| unusable("it sent no ID token".into()))?;
        let claims = self.issuer.verify_id_token(id_token, &pending.nonce).await?;
        match &discovery.userinfo_endpoint {
            Some(url) if claims.lack_some(&self.issuer.mapping) => {
                self.with_userinfo(claims, url, tokens.access_token().secret()).await
            }
            _ => claims.principal(&self.issuer.mapping),
        }
    }

    async fn exchange(
        &self,
        discovery: &Discovery,
        pending: &PendingSignIn,
        code: String,
    ) -> Result<Tokens, SignInError> {
        let endpoint = discovery.token_endpoint.clone().and_then(|url| TokenUrl::new(url).ok());
        let endpoint = endpoint.ok_or_else(|| unusable("it has no token endpoint".into()))?;
        let mut redactor = Redactor::new();
        redactor.learn_text(&code);
        redactor.learn_text(&pending.verifier);
        let mut client = TokenClient::new(ClientId::new(self.settings.client_id.clone()))
            .set_redirect_uri(redirect(&pending.redirect_url)?)
            .set_auth_type(self.auth_type(discovery));
        if let Some(name) = self.settings.secret_name() {
            let host = outbound::host_of(endpoint.as_str()).map_err(unusable)?;
            let secret =
                self.issuer.metadata.source.secrets.reveal(name, SECRET_NAMESPACE, &host).await;
            let secret = secret.map_err(|error| {
                tracing::warn!(%error, "`oidc.client_secret` cannot be used");
                let why = "`oidc.client_secret` cannot be used, as this node's log explains";
                SignInError::Unavailable(why.into())
            })?;
            redactor.learn(&secret);
            client = client.set_client_secret(ClientSecret::new(secret.expose().into()));
        }
        client
            .set_token_uri(endpoint)
            .exchange_code(AuthorizationCode::new(code))
            .set_pkce_verifier(PkceCodeVerifier::new(pending.verifier.clone()))
            .request_async(&OAuthClient(&self.issuer.metadata.source.client))
            .await
            .map_err(|error| not_exchanged(error, &redactor))
    }

    fn auth_type(&self, discovery: &Discovery) -> AuthType {
        let methods = discovery.token_endpoint_auth_methods_supported.as_deref();
        match self.settings.client_auth {
            Some(ClientAuth::Basic) => AuthType::BasicAuth,
            None if supports(methods, "client_secret_basic") => AuthType::BasicAuth,
            Some(ClientAuth::Body) | None => AuthType::RequestBody,
        }
    }

    /// Who has signed in, with the claims of userinfo (OpenID Connect Core, 5.3). If that fails,
    /// the ID token is enough unless userinfo could have changed the role or the owner.
    async fn with_userinfo(
        &self,
        mut claims: Claims,
        url: &str,
        access_token: &str,
    ) -> Result<Principal, SignInError> {
        let mapping = &self.issuer.mapping;
        match self.userinfo(url, access_token).await {
            Ok(None) if claims.settle_role_and_owner(mapping) => {}
            // The role may be among the claims that userinfo did not send.
            Ok(None) => return claims.principal_from_partial(mapping),
            Ok(Some(more)) if more.text("sub") == claims.text("sub") => claims.complete(more),
            Ok(Some(_)) => {
                return Err(unusable(format!(
                    "{USERINFO} is of another subject than the ID token"
                )));
            }
            Err(error) if claims.settle_role_and_owner(mapping) => {
                return Ok(Principal { userinfo_error: Some(error), ..claims.principal(mapping)? });
            }
            Err(error) => return Err(error),
        }
        claims.principal(mapping)
    }

    async fn userinfo(&self, url: &str, access_token: &str) -> Result<Option<Claims>, SignInError> {
        let client = &self.issuer.metadata.source.client;
        let answer = get(client, USERINFO, url, JSON, Some(access_token)).await?;
        // Some providers issue access tokens that are for other APIs alone.
        if matches!(answer.status, 401 | 403) {
            tracing::warn!("userinfo refuses its provider's token; only the ID token counts");
            return Ok(None);
        }
        if answer.header("content-type").is_some_and(|kind| kind.starts_with("application/jwt")) {
            return Err(unusable(format!(
                "{USERINFO} is signed, which this gate does not read; have the provider send \
                 plain JSON, or put the claims into the ID token"
            )));
        }
        json_of(USERINFO, &answer).map(|more| Some(Claims(more)))
    }
}

/// A provider that lists nothing is taken to support the usual.
fn supports(listed: Option<&[String]>, usual: &str) -> bool {
    listed.is_none_or(|listed| listed.iter().any(|one| one == usual))
}

fn redirect(url: &str) -> Result<RedirectUrl, SignInError> {
    RedirectUrl::new(url.into()).map_err(|error| unusable(format!("the redirect URL: {error}")))
}

fn not_exchanged(
    error: RequestTokenError<Unanswered, BasicErrorResponse>,
    redactor: &Redactor,
) -> SignInError {
    match error {
        RequestTokenError::ServerResponse(refused) => {
            let words = shown(&redactor.text(&refused.to_string()));
            if *refused.error() != BasicErrorResponseType::InvalidGrant {
                return unusable(format!("it refuses this gate's request ({words})"));
            }
            SignInError::Invalid(format!("the provider refused the code ({words}); sign in again"))
        }
        RequestTokenError::Request(Unanswered::Send(error)) => {
            tracing::warn!(%error, "the identity provider cannot be reached");
            SignInError::Unavailable(format!("its token endpoint: {}", error.public()))
        }
        RequestTokenError::Request(error @ Unanswered::Unavailable(_)) => {
            unusable(format!("its token endpoint: {error}"))
        }
        // The details may quote tokens.
        _ => unusable("its token response is not the JSON that OAuth defines".into()),
    }
}
