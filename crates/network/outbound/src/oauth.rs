//! OAuth 2 access tokens as secrets: requested as the node's configuration says, cached until they
//! expire or a target refuses them, and then requested again.
//!
//! Invariant: for each secret at most one request is in flight, and a failed request is followed by
//! a back-off, however many calls wait for the token.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

use tokio::sync::Mutex;
use tokio::time::Instant;
use types::limits::{TOKEN_PAUSE_MS_MAX, TOKEN_PAUSE_MS_MIN};
use zeroize::Zeroizing;

use crate::client::Client;
use crate::grant::{self, IssuedToken};
use crate::refresh::{Refresher, Renewal};
use crate::source::{self, SecretSource};
use crate::target::Target;
use crate::token_store::{RefreshGrant, TokenStore};

/// The parameters of a token request that the gate sets itself.
const OWN_PARAMETERS: [&str; 6] =
    ["assertion", "client_id", "client_secret", "grant_type", "refresh_token", "scope"];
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
    /// Further parameters of the request, such as `audience`.
    pub parameters: BTreeMap<String, String>,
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
    pub(crate) fn sources(&self) -> impl Iterator<Item = &SecretSource> {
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
        let is_own = |name: &String| OWN_PARAMETERS.contains(&name.to_ascii_lowercase().as_str());
        if self.parameters.keys().any(is_own) {
            return Some(
                "its `parameters` cannot set `assertion`, `client_id`, `client_secret`, \
                 `grant_type`, `refresh_token` or `scope`; use the keys of `oauth2` for these",
            );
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
    grants: Arc<Grants>,
}

/// The grants with refresh tokens that this node's secrets use.
#[derive(Default)]
struct Grants {
    store: OnceLock<Arc<dyn TokenStore>>,
    in_use: Mutex<Vec<Weak<Refresher>>>,
}

/// The state of one secret.
#[derive(Default)]
struct TokenCache {
    token: Option<Token>,
    /// Its grant, if that has a refresh token, and the last stored version that it used.
    refresher: Option<Arc<Refresher>>,
    used_version: u64,
    /// A target refused the last token.
    was_refused: bool,
    /// Requests in a row that failed, until when none is made, and why the last one failed.
    failures: u32,
    failed: Option<(Instant, String)>,
}

/// An access token.
pub(crate) struct Token {
    pub(crate) value: Zeroizing<String>,
    /// When this node got it.
    pub(crate) since: Instant,
    /// `None` if the server does not say: it is used until a target refuses it.
    pub(crate) until: Option<Instant>,
    /// If it replaced a refused token: until when it is kept although it is refused too.
    pub(crate) kept_until: Option<Instant>,
    /// Its version in the store, or 0.
    pub(crate) version: u64,
}

/// Why there is no token.
pub(crate) enum TokenFailure {
    /// The request to the authorization server could not be made, or failed.
    Request(String),
    /// The cluster's store could not be used.
    Store(String),
}

impl Tokens {
    pub(crate) fn declare(&mut self, name: &str) {
        self.kept.entry(name.to_owned()).or_default();
    }

    pub(crate) fn asked_with(&mut self, client: Arc<Client>) {
        self.client = Some(client);
    }

    pub(crate) fn store_in(&self, store: Arc<dyn TokenStore>) {
        self.grants.store.get_or_init(|| store);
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
        let asked = Instant::now();
        let mut kept = kept.clone().lock_owned().await;
        // Some servers end an access token when they issue the next, so the newest is always used.
        if let (Some(refresher), Some(store)) = (&kept.refresher, self.grants.store())
            && let Some(token) = refresher.newer_token(store, source, kept.used_version)
        {
            kept.keep(token);
        }
        if let Some(token) = kept.token.as_ref().filter(|token| token.stands(Instant::now())) {
            return Ok(token.value.clone());
        }
        if let Some((_, why)) = kept.failed.as_ref().filter(|(until, _)| asked < *until) {
            return Err(why.clone());
        }
        // A caller may give up at any time, as a look-up does at its deadline. The request has a
        // task of its own, because its answer may hold the only valid refresh token.
        let (client, grants) = (client.clone(), self.grants.clone());
        let (name, source) = (name.to_owned(), source.clone());
        let request = tokio::spawn(async move {
            match kept.request(&client, &grants, (&name, &source)).await {
                Ok(token) => Ok(kept.keep(token)),
                Err(failure) => Err(kept.fail(failure)),
            }
        });
        request.await.unwrap_or_else(|_| Err("its request was interrupted".into()))
    }

    /// A target refused what was sent to it at `sent`: whether there is a newer token, or may be
    /// one.
    pub(crate) async fn renew(&self, name: &str, sent: Instant) -> bool {
        let Some(kept) = self.kept.get(name) else { return false };
        let mut kept = kept.lock().await;
        match &kept.token {
            None => true,
            Some(token) if token.since > sent => true,
            Some(token) if token.kept_until.is_some_and(|until| Instant::now() < until) => false,
            Some(_) => {
                (kept.token, kept.was_refused) = (None, true);
                true
            }
        }
    }

    /// Stores the tokens that only this node has, and returns whether none are left.
    pub(crate) async fn save(&self) -> bool {
        let Some(store) = self.grants.store() else { return true };
        let in_use = self.grants.in_use.lock().await.clone();
        let mut are_saved = true;
        for refresher in in_use.iter().filter_map(Weak::upgrade) {
            are_saved &= refresher.save(store).await;
        }
        are_saved
    }

    pub(crate) async fn wait_for_requests(&self) {
        for kept in self.kept.values() {
            drop(kept.lock().await);
        }
    }
}

impl Grants {
    fn store(&self) -> Option<&dyn TokenStore> {
        self.store.get().map(Arc::as_ref)
    }

    async fn refresher(&self, grant: RefreshGrant) -> Arc<Refresher> {
        let mut in_use = self.in_use.lock().await;
        in_use.retain(|refresher| refresher.strong_count() > 0);
        let is_same = |refresher: &Arc<Refresher>| refresher.grant.key() == grant.key();
        let known = in_use.iter().filter_map(Weak::upgrade).find(is_same);
        known.unwrap_or_else(|| {
            let refresher = Arc::new(Refresher::new(grant));
            in_use.push(Arc::downgrade(&refresher));
            refresher
        })
    }
}

impl TokenCache {
    async fn request(
        &mut self,
        client: &Client,
        grants: &Grants,
        (name, source): (&str, &TokenSource),
    ) -> Result<Token, TokenFailure> {
        let Grant::RefreshToken(place) = &source.grant else {
            let issued = grant::ask(client, source, None).await.map_err(TokenFailure::Request)?;
            return Ok(Token::new(&issued, self.was_refused));
        };
        let configured = source::read(place).await;
        let configured = &configured
            .map_err(|why| TokenFailure::Request(format!("its refresh_token: {why}")))?;
        let refresher =
            grants.refresher(RefreshGrant::new(name, &source.client_id, configured)).await;
        let before = self.refresher.replace(refresher.clone());
        if !before.is_some_and(|before| Arc::ptr_eq(&before, &refresher)) {
            self.used_version = 0;
        }
        let (used_version, is_replacement) = (self.used_version, self.was_refused);
        let renewal = Renewal { client, source, configured, used_version, is_replacement };
        refresher.renew(grants.store(), &renewal).await
    }

    fn keep(&mut self, token: Token) -> Zeroizing<String> {
        (self.failures, self.failed, self.was_refused) = (0, None, false);
        self.used_version = token.version;
        self.token.insert(token).value.clone()
    }

    fn fail(&mut self, failure: TokenFailure) -> String {
        let (back_off, why) = match failure {
            TokenFailure::Request(why) => {
                self.failures = self.failures.saturating_add(1);
                (pause(self.failures), why)
            }
            // The back-off protects the authorization server, which is not at fault here.
            TokenFailure::Store(why) => (Duration::ZERO, format!("the ledger: {why}")),
        };
        self.token = None;
        self.failed = Some((Instant::now() + back_off, why.clone()));
        why
    }
}

impl Token {
    pub(crate) fn new(issued: &IssuedToken, is_replacement: bool) -> Self {
        let since = Instant::now();
        Self {
            value: issued.value.clone(),
            since,
            until: issued.lives.and_then(|lives| since.checked_add(lives - margin(lives))),
            kept_until: is_replacement.then(|| since + FRESH),
            version: 0,
        }
    }

    pub(crate) fn stands(&self, now: Instant) -> bool {
        self.until.is_none_or(|until| now < until)
    }
}

/// For a short-lived token, a tenth of its lifetime.
fn margin(lives: Duration) -> Duration {
    MARGIN.min(lives / 10)
}

fn pause(failures: u32) -> Duration {
    backoff::exponential(Duration::from_millis(TOKEN_PAUSE_MS_MIN), failures.saturating_sub(1))
        .min(Duration::from_millis(TOKEN_PAUSE_MS_MAX))
}

impl fmt::Debug for Tokens {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.kept.keys()).finish()
    }
}
