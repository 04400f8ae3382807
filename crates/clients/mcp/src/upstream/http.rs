//! A server that speaks Streamable HTTP.
//!
//! Invariant: a message is sent a second time only after the server has refused its access token.
//! Its credentials go to the configured URL only: redirects are not followed.

use std::future::ready;
use std::str::FromStr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::LocalBoxFuture;
use futures::{StreamExt as _, stream};
use http_body_util::{BodyExt as _, Full, Limited};
use hyper::body::Incoming;
use hyper::header::{
    ACCEPT, AUTHORIZATION, CONTENT_TYPE, HeaderName, HeaderValue, USER_AGENT, WWW_AUTHENTICATE,
};
use hyper::{HeaderMap, Method, Response, StatusCode, Uri};
use hyper_util::client::legacy::Client;
use hyper_util::rt::{TokioExecutor, TokioTimer};

use super::SendError;
use super::connect::Connector;
use crate::credentials::{Credentials, UpstreamOAuth, challenge_parameter};
use crate::error::Error;
use crate::limits::SERVER_MESSAGE_BYTES_MAX;
use crate::users::User;
use crate::wire::headers;
use crate::wire::lines::{Line, Lines};
use crate::wire::message::{LISTEN, Message};
use crate::wire::reply::{Body, Events, Reply};
use crate::wire::sse::{Decoder, Event};

/// Shorter than common servers keep a connection: a call that meets a closing one is in doubt.
const IDLE: Duration = Duration::from_secs(2);

/// The URL of a server, and the headers that it is sent with every request.
#[derive(Debug, Clone)]
pub struct ServerUrl {
    pub(crate) url: Uri,
    pub(crate) headers: HeaderMap,
    pub(crate) credentials: Option<Arc<Credentials>>,
}

impl ServerUrl {
    /// With one more header, whose value is a secret.
    ///
    /// # Errors
    /// A name or value that HTTP does not allow.
    pub fn with_header(mut self, name: &str, value: &str) -> Result<Self, String> {
        let name = HeaderName::try_from(name).map_err(|_| format!("`{name}` is no header name"))?;
        let mut value = HeaderValue::try_from(value)
            .map_err(|_| format!("the value for the header {name} has invalid characters"))?;
        value.set_sensitive(true);
        self.headers.insert(name, value);
        Ok(self)
    }

    /// With access tokens from the server's authorization server. For the authorization code flow,
    /// this waits until a person has signed in, unless their tokens are stored.
    ///
    /// # Errors
    /// Metadata that cannot be read or is not safe to use, and a sign-in that fails.
    pub fn with_oauth(
        self,
        settings: UpstreamOAuth,
    ) -> LocalBoxFuture<'static, Result<Self, Error>> {
        Box::pin(async move {
            if self.headers.contains_key(AUTHORIZATION) {
                let what = "the header Authorization would replace the access token".into();
                return Err(Error { what, next: "remove it from --upstream-header-env" });
            }
            let credentials =
                Credentials::new(&self.url.to_string(), &self.headers, settings).await?;
            Ok(Self { credentials: Some(Arc::new(credentials)), ..self })
        })
    }
}

impl FromStr for ServerUrl {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let url = text.parse::<Uri>().ok().filter(|url| {
            matches!(url.scheme_str(), Some("http" | "https")) && url.host() != Some("")
        });
        let url = url.ok_or("write it like https://crm.example/mcp")?;
        if url.authority().is_some_and(|authority| authority.as_str().contains('@')) {
            return Err("the URL must not contain credentials".into());
        }
        Ok(Self { url, headers: HeaderMap::new(), credentials: None })
    }
}

pub(crate) struct Remote {
    server: ServerUrl,
    client: Client<Connector, Full<Bytes>>,
}

impl Remote {
    pub(crate) fn new(server: ServerUrl) -> Result<Self, Error> {
        let client = Client::builder(TokioExecutor::new())
            .pool_timer(TokioTimer::new())
            .pool_idle_timeout(IDLE)
            .build(Connector::to(&server.url)?);
        Ok(Self { server, client })
    }

    pub(crate) fn credentials(&self) -> Option<&Credentials> {
        self.server.credentials.as_deref()
    }

    pub(crate) async fn send(
        &self,
        method: Method,
        mut headers: HeaderMap,
        user: Option<&User>,
        message: Option<Message>,
    ) -> Result<Reply, SendError> {
        let fixed = HeaderValue::from_static;
        headers.entry(ACCEPT).or_insert(fixed("application/json, text/event-stream"));
        headers.insert(USER_AGENT, fixed(concat!("qgate/", env!("CARGO_PKG_VERSION"))));
        if method == Method::POST {
            headers.insert(CONTENT_TYPE, fixed("application/json"));
        }
        headers.extend(self.server.headers.clone());
        let is_endless = message.as_ref().is_some_and(|message| message.method == LISTEN);
        let body = Bytes::from(message.map(|message| message.text).unwrap_or_default());
        let Some(credentials) = self.credentials() else {
            return read(self.request(method, headers, body).await?, is_endless).await;
        };
        let mut refused = None;
        loop {
            let token = credentials.token(user, refused.as_ref()).await;
            let token = token.map_err(SendError::NotSent)?;
            headers.insert(AUTHORIZATION, token.header().map_err(SendError::NotSent)?);
            let response = self.request(method.clone(), headers.clone(), body.clone()).await?;
            // The token may have been revoked, and the server has not acted on the message.
            if response.status() == StatusCode::UNAUTHORIZED && refused.replace(token).is_none() {
                continue;
            }
            return match token_refusal(&response) {
                Some(why) => Err(SendError::NotSent(why)),
                None => read(response, is_endless).await,
            };
        }
    }

    async fn request(
        &self,
        method: Method,
        headers: HeaderMap,
        body: Bytes,
    ) -> Result<Response<Incoming>, SendError> {
        let mut request = hyper::Request::new(Full::new(body));
        *request.method_mut() = method;
        *request.uri_mut() = self.server.url.clone();
        *request.headers_mut() = headers;
        self.client.request(request).await.map_err(|error| match error.is_connect() {
            true => SendError::NotSent(innermost(&error)),
            false => SendError::Lost(innermost(&error)),
        })
    }
}

/// What to do about a response that refuses the proxy's access token.
fn token_refusal(response: &Response<Incoming>) -> Option<String> {
    let challenge = headers::text(response.headers(), WWW_AUTHENTICATE.as_str());
    let parameter = |name| challenge_parameter(challenge?, name);
    match response.status() {
        StatusCode::UNAUTHORIZED => Some(
            "it refuses the proxy's access token (401); check --upstream-issuer and \
             --upstream-resource"
                .into(),
        ),
        StatusCode::FORBIDDEN if parameter("error")? == "insufficient_scope" => Some(format!(
            "it needs an access token with the scopes {:?} (403); request them with \
             --upstream-scope",
            parameter("scope").unwrap_or_default()
        )),
        _ => None,
    }
}

async fn read(response: Response<Incoming>, is_endless: bool) -> Result<Reply, SendError> {
    let (head, body) = response.into_parts();
    let status = head.status;
    match status {
        // Relayed, it would make the client log in and present a token that is never passed on.
        StatusCode::UNAUTHORIZED => {
            let why = "it refuses the proxy's credentials (401); check --upstream-token-env, or \
                       --upstream-oauth if the server uses OAuth";
            return Err(SendError::NotSent(why.into()));
        }
        _ if status.is_redirection() => {
            let why = format!("it redirects ({}); give --upstream the final URL", status.as_u16());
            return Err(SendError::NotSent(why));
        }
        _ => {}
    }
    let kind = headers::text(&head.headers, CONTENT_TYPE.as_str()).unwrap_or_default();
    let kind = kind.to_ascii_lowercase();
    let body = if kind.starts_with("text/event-stream") {
        Body::Events(events(body))
    } else if is_endless && status == StatusCode::OK {
        Body::Events(json_lines(body))
    } else {
        let bytes = Limited::new(body, SERVER_MESSAGE_BYTES_MAX).collect().await;
        let bytes = bytes.map_err(|error| SendError::Lost(innermost(&*error)))?.to_bytes();
        match kind.starts_with("application/json") && !bytes.is_empty() {
            true => Body::Json(String::from_utf8_lossy(&bytes).into_owned()),
            false => Body::Empty,
        }
    };
    Ok(Reply { status, headers: headers::relayed(&head.headers), body })
}

/// They end where the connection breaks or an event is too large.
fn events(body: Incoming) -> Events {
    let decoded =
        body.into_data_stream().scan(Decoder::new(SERVER_MESSAGE_BYTES_MAX), |decoder, chunk| {
            ready(chunk.ok().and_then(|chunk| decoder.push(&chunk).ok()))
        });
    decoded.flat_map(stream::iter).boxed()
}

/// A subscription as lines of JSON, as the reference server of the conformance suite sends it.
fn json_lines(body: Incoming) -> Events {
    let mut lines = Lines::new(SERVER_MESSAGE_BYTES_MAX);
    let chunks = body.into_data_stream().scan((), |(), chunk| ready(chunk.ok()));
    let chunks = chunks.chain(stream::iter([Bytes::from_static(b"\n")]));
    let events =
        chunks.flat_map(move |chunk| stream::iter(lines.push(&chunk))).filter_map(|line| {
            let Line::Complete(line) = line else { return ready(None) };
            ready(String::from_utf8(line).ok().filter(|line| !line.is_empty()).map(Event::new))
        });
    events.boxed()
}

fn innermost(mut error: &dyn std::error::Error) -> String {
    while let Some(source) = error.source() {
        error = source;
    }
    error.to_string()
}
