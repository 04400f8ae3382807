//! Requests to a token endpoint. The crate `oauth2` implements every grant but token exchange.
//!
//! Invariant: every request names the server as its `resource` (RFC 8707) unless the operator has
//! turned that off, and no error contains a secret, whatever the issuer repeats.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use oauth2::basic::{BasicClient, BasicErrorResponse, BasicTokenResponse};
use oauth2::http::{self, header};
use oauth2::{
    AsyncHttpClient as _, AuthType, AuthorizationCode, ClientId, ClientSecret, EndpointNotSet,
    EndpointSet, PkceCodeVerifier, RedirectUrl, RefreshToken, RequestTokenError, Scope,
    TokenResponse as _, TokenUrl,
};
use outbound::{OAuthClient, Redactor, Unanswered};
use serde::{Deserialize, Serialize};
use url::form_urlencoded::{Serializer, byte_serialize};

use super::discovery::Authority;
use super::token::Token;
use crate::limits::ISSUER_ERROR_CHARS_MAX;

const TOKEN_EXCHANGE: &str = "urn:ietf:params:oauth:grant-type:token-exchange";
const ACCESS_TOKEN: &str = "urn:ietf:params:oauth:token-type:access_token";
const BASIC: &str = "client_secret_basic";

type Failure = RequestTokenError<Unanswered, BasicErrorResponse>;
type TokenClient =
    BasicClient<EndpointNotSet, EndpointNotSet, EndpointNotSet, EndpointNotSet, EndpointSet>;

pub(super) struct TokenEndpoint {
    pub(super) authority: Authority,
    pub(super) client: Registration,
}

/// The proxy as a client of the issuer, in the terms of RFC 7591.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Registration {
    #[serde(rename = "client_id")]
    pub(super) id: String,
    #[serde(rename = "client_secret")]
    pub(super) secret: Option<String>,
    token_endpoint_auth_method: Option<String>,
}

/// What a person's sign-in or its refresh yields.
pub(super) struct Issued {
    pub(super) token: Token,
    pub(super) refresh_token: Option<String>,
}

/// Why there is no token.
pub(super) struct NotIssued {
    pub(super) why: String,
    /// Whether the issuer has refused the request, so that repeating it is of no use.
    pub(super) is_refusal: bool,
}

impl Registration {
    pub(super) fn new(id: String, secret: Option<String>) -> Self {
        Self { id, secret, token_endpoint_auth_method: None }
    }
}

impl TokenEndpoint {
    pub(super) async fn client_credentials(&self) -> Result<Token, String> {
        let (client, http) = (self.oauth_client(), OAuthClient(&self.authority.http));
        let scopes = self.authority.scopes.iter().cloned().map(Scope::new);
        let mut request = client.exchange_client_credentials().add_scopes(scopes);
        for (name, value) in self.target() {
            request = request.add_extra_param(name, value);
        }
        let issued = self.issued(request.request_async(&http).await, &[]);
        issued.map(|issued| issued.token).map_err(|error| error.why)
    }

    pub(super) async fn redeem(
        &self,
        code: &str,
        verifier: &str,
        redirect: RedirectUrl,
    ) -> Result<Issued, NotIssued> {
        let client = self.oauth_client().set_redirect_uri(redirect);
        let mut request = client
            .exchange_code(AuthorizationCode::new(code.into()))
            .set_pkce_verifier(PkceCodeVerifier::new(verifier.into()));
        for (name, value) in self.target() {
            request = request.add_extra_param(name, value);
        }
        let http = OAuthClient(&self.authority.http);
        self.issued(request.request_async(&http).await, &[code, verifier])
    }

    pub(super) async fn refresh(&self, refresh_token: &str) -> Result<Issued, NotIssued> {
        let (client, token) = (self.oauth_client(), RefreshToken::new(refresh_token.into()));
        let mut request = client.exchange_refresh_token(&token);
        for (name, value) in self.target() {
            request = request.add_extra_param(name, value);
        }
        let http = OAuthClient(&self.authority.http);
        self.issued(request.request_async(&http).await, &[refresh_token])
    }

    /// Exchanges a client's token for one that is meant for the server (RFC 8693).
    pub(super) async fn exchange(&self, subject: &str) -> Result<Token, String> {
        let response = self.send_exchange(subject).await;
        if response.as_ref().is_ok_and(|response| response.access_token().secret() == subject) {
            return Err("the authorization server returned the client's own token, which is \
                        never passed on; configure it to issue one for the MCP server"
                .into());
        }
        self.issued(response, &[subject]).map(|issued| issued.token).map_err(|error| error.why)
    }

    /// The parameters that name the server.
    pub(super) fn target(&self) -> Vec<(&'static str, &str)> {
        let Authority { resource, omits_resource, audience, .. } = &self.authority;
        let audience = audience.as_deref().map(|audience| ("audience", audience));
        let resource = (!omits_resource).then_some(("resource", resource.as_str()));
        resource.into_iter().chain(audience).collect()
    }

    async fn send_exchange(&self, subject: &str) -> Result<BasicTokenResponse, Failure> {
        let request = self.exchange_request(subject).map_err(Unanswered::from)?;
        let response = OAuthClient(&self.authority.http).call(request).await?;
        let invalid = |_| Failure::Other("its response is not one of OAuth".into());
        if response.status() == http::StatusCode::OK {
            return serde_json::from_slice(response.body()).map_err(invalid);
        }
        Err(Failure::ServerResponse(serde_json::from_slice(response.body()).map_err(invalid)?))
    }

    fn exchange_request(&self, subject: &str) -> Result<oauth2::HttpRequest, http::Error> {
        let mut request = http::Request::post(&self.authority.metadata.token_endpoint)
            .header(header::ACCEPT, "application/json")
            .header(header::CONTENT_TYPE, "application/x-www-form-urlencoded");
        let mut form = Serializer::new(String::new());
        form.append_pair("grant_type", TOKEN_EXCHANGE)
            .append_pair("subject_token", subject)
            .append_pair("subject_token_type", ACCESS_TOKEN)
            .append_pair("requested_token_type", ACCESS_TOKEN)
            .extend_pairs(self.target());
        if !self.authority.scopes.is_empty() {
            form.append_pair("scope", &self.authority.scopes.join(" "));
        }
        let (id, secret) = (&self.client.id, self.client.secret.as_deref().unwrap_or_default());
        if self.uses_basic_auth() {
            let encoded = |text: &str| byte_serialize(text.as_bytes()).collect::<String>();
            let login = STANDARD.encode(format!("{}:{}", encoded(id), encoded(secret)));
            request = request.header(header::AUTHORIZATION, format!("Basic {login}"));
        } else {
            form.append_pair("client_id", id).append_pair("client_secret", secret);
        }
        request.body(form.finish().into_bytes())
    }

    fn oauth_client(&self) -> TokenClient {
        let url = TokenUrl::new(self.authority.metadata.token_endpoint.clone());
        let auth = if self.uses_basic_auth() { AuthType::BasicAuth } else { AuthType::RequestBody };
        let client = BasicClient::new(ClientId::new(self.client.id.clone()))
            .set_token_uri(url.expect("discovery has checked the URL"))
            .set_auth_type(auth);
        match self.client.secret.clone().filter(|secret| !secret.is_empty()) {
            Some(secret) => client.set_client_secret(ClientSecret::new(secret)),
            None => client,
        }
    }

    fn uses_basic_auth(&self) -> bool {
        let supported = &self.authority.metadata.token_endpoint_auth_methods_supported;
        match &self.client.token_endpoint_auth_method {
            Some(method) => method == BASIC,
            None => supported.as_ref().is_none_or(|all| all.iter().any(|method| method == BASIC)),
        }
    }

    fn issued(
        &self,
        response: Result<BasicTokenResponse, Failure>,
        secrets: &[&str],
    ) -> Result<Issued, NotIssued> {
        let (why, is_refusal) = match response {
            Ok(response) => {
                let secret = response.access_token().secret().clone();
                let refresh_token = response.refresh_token().map(|token| token.secret().clone());
                let token = Token::new(secret, response.expires_in());
                return Ok(Issued { token, refresh_token });
            }
            Err(Failure::ServerResponse(error)) => (format!("refused the request: {error}"), true),
            // These two would quote the response, which may contain a token.
            Err(Failure::Parse(..) | Failure::Request(Unanswered::NotJson(_))) => {
                ("failed: its response is not one of OAuth".to_owned(), false)
            }
            Err(Failure::Request(error)) => (format!("failed: {error}"), false),
            Err(Failure::Other(what)) => (format!("failed: {what}"), false),
        };
        let mut redactor = Redactor::new();
        for secret in secrets.iter().copied().chain(self.client.secret.as_deref()) {
            redactor.learn_text(secret);
        }
        let why = format!("the authorization server {}", printable(&redactor.text(&why)));
        tracing::warn!(why, "no access token was issued for the MCP server");
        Err(NotIssued { why, is_refusal })
    }
}

/// A text of the issuer, short and on one line.
pub(super) fn printable(text: &str) -> String {
    text.chars().filter(|letter| !letter.is_control()).take(ISSUER_ERROR_CHARS_MAX).collect()
}
