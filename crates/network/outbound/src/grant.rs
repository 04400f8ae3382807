//! One request for an access token. The crate `oauth2` implements RFC 6749 but lacks one grant: a
//! JWT assertion signed with the client's key (RFC 7523).
//!
//! Invariant: no error holds a secret, whatever the server repeats.

use std::pin::Pin;
use std::time::{Duration, SystemTime};

use jsonwebtoken::{Algorithm, EncodingKey, Header};
use oauth2::basic::{BasicClient, BasicErrorResponse, BasicTokenResponse};
use oauth2::http::{self, HeaderName, HeaderValue, header};
use oauth2::{
    AsyncHttpClient, AuthType, ClientId, ClientSecret, HttpRequest, HttpResponse, RefreshToken,
    RequestTokenError, Scope, TokenResponse as _, TokenUrl,
};
use serde::Serialize;
use serde_json::{Map, Value};
use types::limits::{SECRET_BYTES_MAX, TOKEN_TIMEOUT_MS};
use url::form_urlencoded::Serializer;
use zeroize::Zeroizing;

use crate::client::{Client, OutboundAnswer, OutboundRequest, SendError};
use crate::jwt::install_jwt_crypto;
use crate::oauth::{Grant, TokenSource};
use crate::redact::Redactor;
use crate::source::{self, SecretSource};

const JWT_BEARER: &str = "urn:ietf:params:oauth:grant-type:jwt-bearer";
/// Lifetime of a signed assertion. Salesforce accepts at most five minutes, and clocks differ.
const STATEMENT_LIVES: Duration = Duration::from_secs(180);
/// Characters that are kept of a server's error message.
const WORDS_MAX: usize = 300;

/// A token response.
pub(crate) struct IssuedToken {
    pub(crate) value: Zeroizing<String>,
    /// `None` if it does not say.
    pub(crate) lives: Option<Duration>,
    /// Replaces the one that was used.
    pub(crate) refresh_token: Option<Zeroizing<String>>,
}

/// Asks for a token. `refresh_token` is the one to send, for a grant that has one.
pub(crate) async fn ask(
    client: &Client,
    from: &TokenSource,
    refresh_token: Option<&str>,
) -> Result<IssuedToken, String> {
    let mut redactor = Redactor::new();
    refresh_token.into_iter().for_each(|token| redactor.learn_text(token));
    let secret = match &from.client_secret {
        Some(source) => Some(read("client_secret", source, &mut redactor).await?),
        None => None,
    };
    let answered = match &from.grant {
        Grant::ClientCredentials | Grant::RefreshToken(_) => {
            by_the_book(client, from, secret.as_ref(), refresh_token).await
        }
        Grant::JwtBearer { key, subject, audience } => {
            let key = read("key", key, &mut redactor).await?;
            by_statement(client, from, (subject, audience), (&key, secret.as_ref())).await
        }
    };
    let answer = answered.map_err(|error| told(&error, &redactor))?;
    let kept = |text: &String| Zeroizing::new(text.clone());
    Ok(IssuedToken {
        value: kept(answer.access_token().secret()),
        lives: answer.expires_in(),
        refresh_token: answer.refresh_token().map(|token| kept(token.secret())),
    })
}

async fn read(
    what: &str,
    source: &SecretSource,
    redactor: &mut Redactor,
) -> Result<Zeroizing<String>, String> {
    let value = source::read(source).await.map_err(|why| format!("its {what}: {why}"))?;
    redactor.learn_text(&value);
    Ok(value)
}

type Refused = RequestTokenError<Unanswered, BasicErrorResponse>;

/// Why an authorization server gave no usable response.
#[derive(Debug, thiserror::Error)]
pub enum Unanswered {
    /// There was none.
    #[error(transparent)]
    Send(#[from] SendError),
    /// The request or the response is malformed.
    #[error(transparent)]
    Http(#[from] http::Error),
    /// What came instead of JSON; it may repeat a secret of the request.
    #[error("its answer is {0}")]
    NotJson(String),
    /// The server cannot answer now. That says nothing about the credentials.
    #[error("it is temporarily unavailable ({0})")]
    Unavailable(String),
}

/// The node's own client, as the crate `oauth2` asks for one.
pub struct OAuthClient<'a>(pub &'a Client);

impl<'c> AsyncHttpClient<'c> for OAuthClient<'_> {
    type Error = Unanswered;
    type Future = Pin<Box<dyn Future<Output = Result<HttpResponse, Unanswered>> + Send + 'c>>;

    fn call(&'c self, request: HttpRequest) -> Self::Future {
        Box::pin(exchange(self.0, request))
    }
}

async fn by_the_book(
    client: &Client,
    from: &TokenSource,
    secret: Option<&Zeroizing<String>>,
    refresh_token: Option<&str>,
) -> Result<BasicTokenResponse, Refused> {
    let url = TokenUrl::new(from.token_url.clone());
    let url = url.map_err(|error| RequestTokenError::Other(error.to_string()))?;
    let auth = if from.basic_auth { AuthType::BasicAuth } else { AuthType::RequestBody };
    let mut asks = BasicClient::new(ClientId::new(from.client_id.clone()))
        .set_token_uri(url)
        .set_auth_type(auth);
    if let Some(secret) = secret {
        asks = asks.set_client_secret(ClientSecret::new(secret.to_string()));
    }
    let scopes: Vec<Scope> = from.scopes.iter().cloned().map(Scope::new).collect();
    let http = OAuthClient(client);
    let Some(token) = refresh_token else {
        let mut request = asks.exchange_client_credentials().add_scopes(scopes);
        for (name, value) in &from.parameters {
            request = request.add_extra_param(name, value);
        }
        return request.request_async(&http).await;
    };
    let token = RefreshToken::new(token.to_owned());
    let mut request = asks.exchange_refresh_token(&token).add_scopes(scopes);
    for (name, value) in &from.parameters {
        request = request.add_extra_param(name, value);
    }
    request.request_async(&http).await
}

/// The claims that the client signs.
#[derive(Serialize)]
struct Statement<'a> {
    iss: &'a str,
    sub: &'a str,
    aud: &'a str,
    iat: u64,
    exp: u64,
    /// Google reads it here, others from the form.
    #[serde(skip_serializing_if = "str::is_empty")]
    scope: &'a str,
}

async fn by_statement(
    client: &Client,
    from: &TokenSource,
    (subject, audience): (&str, &str),
    (key, secret): (&str, Option<&Zeroizing<String>>),
) -> Result<BasicTokenResponse, Refused> {
    let scope = from.scopes.join(" ");
    let now = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default();
    let statement = Statement {
        iss: &from.client_id,
        sub: subject,
        aud: audience,
        iat: now.as_secs(),
        exp: (now + STATEMENT_LIVES).as_secs(),
        scope: &scope,
    };
    let signed = sign(&statement, key)
        .map_err(|error| RequestTokenError::Other(format!("its key cannot sign: {error}")))?;
    let request = http::Request::post(&from.token_url)
        .header(header::ACCEPT, "application/json")
        .header(header::CONTENT_TYPE, "application/x-www-form-urlencoded")
        .body(form_of(from, &signed, &scope, secret.map(|secret| secret.as_str())));
    let answer = exchange(client, request.map_err(Unanswered::from)?).await?;
    let no_json = |error| RequestTokenError::Parse(error, Vec::new());
    let mut body = serde_json::Deserializer::from_slice(answer.body());
    if answer.status() == http::StatusCode::OK {
        return serde_path_to_error::deserialize(&mut body).map_err(no_json);
    }
    let refused = serde_path_to_error::deserialize(&mut body).map_err(no_json)?;
    Err(RequestTokenError::ServerResponse(refused))
}

fn form_of(from: &TokenSource, signed: &str, scope: &str, secret: Option<&str>) -> Vec<u8> {
    let mut form = Serializer::new(String::new());
    form.append_pair("grant_type", JWT_BEARER).append_pair("assertion", signed);
    if !scope.is_empty() {
        form.append_pair("scope", scope);
    }
    if let Some(secret) = secret {
        form.append_pair("client_id", &from.client_id).append_pair("client_secret", secret);
    }
    form.extend_pairs(&from.parameters);
    form.finish().into_bytes()
}

async fn exchange(client: &Client, request: HttpRequest) -> Result<HttpResponse, Unanswered> {
    let (head, body) = request.into_parts();
    let header = |(name, value): (&HeaderName, &HeaderValue)| {
        (name.to_string(), String::from_utf8_lossy(value.as_bytes()).into_owned())
    };
    let request = OutboundRequest {
        method: head.method.to_string(),
        url: head.uri.to_string(),
        headers: head.headers.iter().map(header).collect(),
        body: body.into(),
        timeout: Duration::from_millis(TOKEN_TIMEOUT_MS),
        keeps: 4 * SECRET_BYTES_MAX,
    };
    let mut answer = client.send(request).await?;
    answer.body = types::text::unmarked(&answer.body).to_vec();
    let parsed = serde_json::from_slice::<Value>(&answer.body);
    if let Some(why) = outage(&answer, parsed.as_ref().ok()) {
        return Err(Unanswered::Unavailable(why));
    }
    match parsed.map_err(|error| Unanswered::NotJson(answer.not_json(&error)))? {
        Value::Object(members) if answer.status == http::StatusCode::OK.as_u16() => {
            answer.body = Value::Object(normalised(members)).to_string().into_bytes();
        }
        _ => {}
    }
    let mut response = http::Response::builder().status(answer.status);
    if let Some(kind) = answer.header("content-type") {
        response = response.header(header::CONTENT_TYPE, kind);
    }
    Ok(response.body(answer.body)?)
}

/// The status or the error code by which a server says that it cannot answer now.
fn outage(answer: &OutboundAnswer, body: Option<&Value>) -> Option<String> {
    if matches!(answer.status, 408 | 429 | 500..) {
        return Some(answer.status_line());
    }
    let code = body?.get("error")?.as_str()?;
    matches!(code, "temporarily_unavailable" | "server_error").then(|| code.to_owned())
}

/// A token response in the form of RFC 6749. A response that is rejected for a detail would take a
/// rotated refresh token with it, so only the tokens themselves must be well-formed.
fn normalised(mut members: Map<String, Value>) -> Map<String, Value> {
    // Shopify sends no type. Neither the type nor the granted scopes are used here.
    members.insert("token_type".into(), "Bearer".into());
    members.remove("scope");
    // Entra ID v1 sends the number as text. A token without a lifetime is used until refused.
    let seconds = match members.remove("expires_in") {
        Some(Value::String(text)) => text.parse::<u64>().ok(),
        other => other.and_then(|number| number.as_u64()),
    };
    members.extend(seconds.map(|seconds| ("expires_in".into(), seconds.into())));
    members.retain(|_, value| value.as_str() != Some(""));
    members
}

/// The error as text for the node's log.
fn told(error: &Refused, redactor: &Redactor) -> String {
    let words: String = match error {
        RequestTokenError::ServerResponse(refused) => {
            format!("the authorization server refused it: {refused}")
        }
        RequestTokenError::Request(error) => format!("the authorization server: {error}"),
        RequestTokenError::Parse(error, _) => {
            format!("not an answer of an authorization server: {error}")
        }
        RequestTokenError::Other(what) => format!("the authorization server: {what}"),
    };
    let is_plain = |char: &char| !char.is_control();
    // Secrets are taken out first, because the rest of one that was cut would not be recognised.
    redactor.text(&words).chars().filter(is_plain).take(WORDS_MAX).collect()
}

/// An assertion signed with an RSA key, as a JSON Web Token.
fn sign(statement: &Statement<'_>, key: &str) -> jsonwebtoken::errors::Result<String> {
    install_jwt_crypto();
    let key = EncodingKey::from_rsa_pem(key.as_bytes())?;
    jsonwebtoken::encode(&Header::new(Algorithm::RS256), statement, &key)
}
