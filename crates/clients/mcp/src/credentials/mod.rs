//! The proxy as an OAuth client: the access tokens that it sends to its server.
//!
//! Invariant: the server gets only tokens that were requested for it. With token exchange, a
//! request is sent with a token of its own user, or not at all.

mod discovery;
mod endpoint;
mod exchange;
mod login;
mod settings;
mod sign_in;
mod token;
mod token_file;

use std::fmt;
use std::sync::Arc;

use hyper::HeaderMap;
use tokio::time::timeout;

pub(crate) use discovery::challenge_parameter;
pub use settings::{Grant, SignInSettings, UpstreamOAuth};
pub(crate) use token::Token;

use crate::error::Error;
use crate::limits::TOKEN_WAIT;
use crate::users::{User, UserId};
use endpoint::{Registration, TokenEndpoint};
use exchange::Exchange;
use login::Login;
use token::TokenCache;

pub(crate) struct Credentials {
    source: Source,
    /// Tells the account at the server from others. It is part of the proxy's identity.
    pub(crate) account: String,
}

enum Source {
    Client(TokenEndpoint, TokenCache),
    Exchange(TokenEndpoint, Exchange),
    Login(Arc<Login>),
}

impl Credentials {
    /// Discovers the server's authorization server, and signs a person in if the grant needs one.
    pub(crate) async fn new(
        server: &str,
        headers: &HeaderMap,
        settings: UpstreamOAuth,
    ) -> Result<Self, Error> {
        let authority = discovery::discover(server, headers, &settings).await?;
        let issuer = authority.metadata.issuer.clone();
        let client = settings.client_id.clone();
        let client = client.map(|id| Registration::new(id, settings.client_secret.clone()));
        if let Grant::AuthorizationCode(sign_in) = &settings.grant {
            let login = Login::start(authority, client, sign_in).await?;
            let account = format!("{issuer} login {}", login.id);
            return Ok(Self { source: Source::Login(login), account });
        }
        let client = client.filter(|client| client.secret.is_some() && settings.issuer.is_some());
        let client = client.ok_or_else(|| Error {
            what: "this grant needs a client that is registered at an issuer".into(),
            next: "pass --upstream-issuer, --upstream-client-id and the client's secret",
        })?;
        let account = format!("{issuer} client {}", client.id);
        let endpoint = TokenEndpoint { authority, client };
        let source = match settings.grant {
            Grant::TokenExchange => Source::Exchange(endpoint, Exchange::default()),
            _ => Source::Client(endpoint, TokenCache::default()),
        };
        Ok(Self { source, account })
    }

    /// A token for a request of this user, other than one that the server has just refused.
    pub(crate) async fn token(
        &self,
        user: Option<&User>,
        refused: Option<&Token>,
    ) -> Result<Token, String> {
        let token = async {
            match &self.source {
                Source::Client(endpoint, cache) => {
                    cache.get(refused, endpoint.client_credentials()).await
                }
                Source::Exchange(endpoint, exchange) => {
                    exchange.token(endpoint, user, refused).await
                }
                Source::Login(login) => login.token(refused).await,
            }
        };
        let late = |_| Err("the authorization server did not answer in time".to_owned());
        let token = timeout(TOKEN_WAIT, token).await.unwrap_or_else(late);
        token.map_err(|why| format!("the proxy has no access token for it: {why}"))
    }

    /// Whether the server sees each user as an account of their own.
    pub(crate) fn is_per_user(&self) -> bool {
        matches!(self.source, Source::Exchange(..))
    }

    /// Remembers the token that a user has presented, if it may have to be exchanged.
    pub(crate) fn note(&self, user: &User) {
        if let Source::Exchange(_, exchange) = &self.source {
            exchange.note(user);
        }
    }

    /// Whether a call of this user can start without another request from them.
    pub(crate) fn can_act_for(&self, user: &UserId) -> bool {
        match &self.source {
            Source::Exchange(_, exchange) => exchange.can_act_for(user),
            _ => true,
        }
    }
}

impl fmt::Debug for Credentials {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.account)
    }
}
