//! OAuth 2 access tokens as secrets: requested as the node's configuration says, cached until they
//! expire or a target refuses them, and then requested again.
//!
//! Invariant: for each secret at most one request is in flight, and a failed request is followed by
//! a back-off, however many calls wait for the token.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::Mutex;
use tokio::time::Instant;
use types::limits::{TOKEN_PAUSE_MS_MAX, TOKEN_PAUSE_MS_MIN};
use zeroize::Zeroizing;

use crate::client::Client;
use crate::grant::{self, IssuedToken, TokenError};
use crate::source::SecretSource;
use crate::target::Target;

/// A token is renewed so long before it expires, so that it is still valid when it arrives.
const MARGIN: Duration = Duration::from_secs(60);
/// A replacement of a refused token that is refused as well is kept for so long: another one would
/// be refused too.
const FRESH: Duration = Duration::from_secs(30);

/// Where an access token comes from, and in whose name (RFC 6749).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TokenSource {
    /// The token endpoint.
    pub token_url: String,
    /// What the authorization server calls this client.
    pub client_id: String,
    /// How the client authenticates.
    pub client_secret: Option<SecretSource>,
    /// The client's name and secret go in an `Authorization` header, and not in the body.
    pub basic_auth: bool,
    /// The requested scopes; empty for the server's default.
    pub scopes: Vec<String>,
    /// What the token is requested with.
    pub grant: Grant,
}

/// What an access token is requested with.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Grant {
    /// The client's own name and secret (RFC 6749, 4.4).
    ClientCredentials,
    /// The refresh token of somebody who let the client act for them (RFC 6749, 6).
    RefreshToken(SecretSource),
    /// An assertion signed with the client's private key (RFC 7523).
    JwtBearer {
        /// The RSA key, PEM.
        key: SecretSource,
        /// Whom the client acts for.
        subject: String,
        /// What the server calls itself.
        audience: String,
    },
}

impl TokenSource {
    /// Every source that it reads itself.
    fn sources(&self) -> impl Iterator<Item = &SecretSource> {
        let of_grant = match &self.grant {
            Grant::ClientCredentials => None,
            Grant::RefreshToken(source) | Grant::JwtBearer { key: source, .. } => Some(source),
        };
        self.client_secret.iter().chain(of_grant)
    }

    pub(crate) fn fault(&self) -> Option<&'static str> {
        if Target::parse(&self.token_url).is_err() {
            return Some("its `token_url` is invalid or unsupported");
        }
        if self.client_id.is_empty() {
            return Some("its `client_id` is empty");
        }
        let is_token = |source: &SecretSource| matches!(source, SecretSource::OAuth2(_));
        if self.sources().any(is_token) {
            return Some("the credentials that request a token cannot be a token");
        }
        self.sources().find_map(SecretSource::fault)
    }
}

/// The access tokens of a node.
#[derive(Clone, Default)]
pub(crate) struct Tokens {
    client: Option<Arc<Client>>,
    kept: BTreeMap<String, Arc<Mutex<TokenCache>>>,
}

/// The state of one secret.
#[derive(Default)]
struct TokenCache {
    token: Option<Token>,
    /// Servers may replace the refresh token with each use; the newest counts.
    refresh_token: Option<Zeroizing<String>>,
    /// A target refused the last one.
    was_refused: bool,
    /// Requests in a row that failed, when the last one did, and why.
    failures: u32,
    failed: Option<(Instant, String)>,
}

struct Token {
    value: Zeroizing<String>,
    since: Instant,
    /// `None` if the server does not say: it is used until a target refuses it.
    until: Option<Instant>,
    /// It replaced one that a target refused.
    is_replacement: bool,
}

impl Tokens {
    pub(crate) fn declare(&mut self, name: &str) {
        self.kept.entry(name.to_owned()).or_default();
    }

    pub(crate) fn asked_with(&mut self, client: Arc<Client>) {
        self.client = Some(client);
    }

    /// The token of a secret, requested if there is no valid one.
    pub(crate) async fn token(
        &self,
        name: &str,
        source: &TokenSource,
    ) -> Result<Zeroizing<String>, String> {
        let (Some(client), Some(kept)) = (&self.client, self.kept.get(name)) else {
            return Err("this process has no client to request access tokens".into());
        };
        // Concurrent callers wait for the same answer.
        let mut kept = kept.lock().await;
        let now = Instant::now();
        if let Some(token) = kept.token.as_ref().filter(|token| token.stands(now)) {
            return Ok(token.value.clone());
        }
        if let Some((at, why)) = &kept.failed
            && now < *at + pause(kept.failures)
        {
            return Err(why.clone());
        }
        match grant::ask(client, source, kept.refresh_token.as_ref()).await {
            Ok(IssuedToken { value, lives, refresh_token }) => {
                let since = Instant::now();
                let until = lives.map(|lives| since + lives.saturating_sub(margin(lives)));
                let is_replacement = std::mem::take(&mut kept.was_refused);
                kept.token = Some(Token { value: value.clone(), since, until, is_replacement });
                if refresh_token.is_some() {
                    kept.refresh_token = refresh_token;
                }
                (kept.failures, kept.failed) = (0, None);
                Ok(value)
            }
            Err(TokenError { why, is_refused }) => {
                kept.token = None;
                if is_refused {
                    // Whoever repairs it writes a new one into the configuration.
                    kept.refresh_token = None;
                }
                kept.failures = kept.failures.saturating_add(1);
                kept.failed = Some((Instant::now(), why.clone()));
                Err(why)
            }
        }
    }

    /// A target refused what was sent to it at `sent`: whether there is a newer token, or may be
    /// one.
    pub(crate) async fn renew(&self, name: &str, sent: Instant) -> bool {
        let Some(kept) = self.kept.get(name) else { return false };
        let mut kept = kept.lock().await;
        match &kept.token {
            None => true,
            Some(token) if token.since > sent => true,
            Some(token) if token.is_replacement && token.since.elapsed() < FRESH => false,
            Some(_) => {
                (kept.token, kept.was_refused) = (None, true);
                true
            }
        }
    }
}

impl Token {
    fn stands(&self, now: Instant) -> bool {
        self.until.is_none_or(|until| now < until)
    }
}

/// For a short-lived token, a tenth of its lifetime.
fn margin(lives: Duration) -> Duration {
    MARGIN.min(lives / 10)
}

fn pause(failures: u32) -> Duration {
    let doubled = TOKEN_PAUSE_MS_MIN << failures.saturating_sub(1).min(16);
    Duration::from_millis(doubled.min(TOKEN_PAUSE_MS_MAX))
}

impl fmt::Debug for Tokens {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.kept.keys()).finish()
    }
}
