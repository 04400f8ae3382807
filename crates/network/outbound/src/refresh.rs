//! Renewal with a refresh token that the server may replace at each use.
//!
//! Such a server may revoke the whole grant when it sees a replaced token again. So a node sends a
//! refresh token only under the store's lease, and writes the answer to the store before it uses
//! any of it. Without a store, the newest token is in this node's memory alone.
//! Invariant: a refresh token is never sent after its successor has arrived.

use std::time::{Duration, SystemTime};

use serde::{Deserialize, Serialize};
use tokio::sync::Mutex;
use tokio::time::{Instant, sleep};
use types::limits::{OAUTH_LEASE_MS, TOKEN_TIMEOUT_MS};
use types::{Digest, hex};
use zeroize::{Zeroize as _, Zeroizing};

use crate::client::Client;
use crate::grant;
use crate::oauth::{Token, TokenFailure, TokenSource};
use crate::token_store::{RefreshGrant, StoredTokens, TokenStore};

/// How long a node waits for the renewal of another node.
const WAIT_MAX: Duration = Duration::from_millis(TOKEN_TIMEOUT_MS * 3 / 2);
/// How often it looks for the result.
const LOOK_EVERY: Duration = Duration::from_millis(25);
/// A request begins only in this first part of a lease, so that it ends well within the lease.
const BEGIN_WITHIN: Duration = Duration::from_millis(OAUTH_LEASE_MS / 4);

/// One grant on this node. Secrets with the same refresh token share it.
pub(crate) struct Refresher {
    pub(crate) grant: RefreshGrant,
    /// Tokens that only this node has. The lock is held during a renewal.
    unsaved: Mutex<Option<Unsaved>>,
}

/// One secret's request for an access token.
pub(crate) struct Renewal<'a> {
    pub(crate) client: &'a Client,
    pub(crate) source: &'a TokenSource,
    /// The refresh token of the configuration.
    pub(crate) configured: &'a str,
    /// The access tokens of this and older versions have expired or were refused.
    pub(crate) used_version: u64,
    /// A target refused the last access token.
    pub(crate) is_replacement: bool,
}

struct Unsaved {
    /// The version whose refresh token was sent.
    version: u64,
    tokens: SavedTokens,
}

/// The stored form, as JSON. Nodes of different builds read it, so members may only be added.
#[derive(Default, Serialize, Deserialize)]
struct SavedTokens {
    /// `None` as long as the server has not replaced the configured one.
    refresh_token: Option<String>,
    access_token: String,
    /// Identifies what the access token was requested with, since secrets may differ in that.
    request: String,
    /// [`Token::until`] and [`Token::kept_until`], in Unix milliseconds.
    until_ms: Option<u64>,
    kept_until_ms: Option<u64>,
}

impl Refresher {
    pub(crate) fn new(grant: RefreshGrant) -> Self {
        Self { grant, unsaved: Mutex::new(None) }
    }

    /// The valid access token in this node's copy of the store, if it is newer than a version.
    pub(crate) fn newer_token(
        &self,
        store: &dyn TokenStore,
        source: &TokenSource,
        than: u64,
    ) -> Option<Token> {
        let stored = store.read(&self.grant).ok().filter(|stored| stored.version > than)?;
        SavedTokens::parse(&stored).ok()?.access_token(source, stored.version)
    }

    /// Gets an access token, from another node's renewal or from the server.
    pub(crate) async fn renew(
        &self,
        store: Option<&dyn TokenStore>,
        renewal: &Renewal<'_>,
    ) -> Result<Token, TokenFailure> {
        let mut unsaved = self.unsaved.lock().await;
        let store = match store {
            Some(store) if store.catch_up().await.map_err(TokenFailure::Store)? => store,
            _ => return renew_alone(&mut unsaved, renewal).await,
        };
        self.write(store, &mut unsaved).await?;
        let (deadline, mut denied) = (Instant::now() + WAIT_MAX, None);
        loop {
            let stored = store.read(&self.grant).map_err(TokenFailure::Store)?;
            let (version, saved) = (stored.version, SavedTokens::parse(&stored)?);
            if version > renewal.used_version
                && let Some(token) = saved.access_token(renewal.source, version)
            {
                return Ok(token);
            }
            // Only the store knows whether a lease has expired, so it is asked once in any case.
            if !stored.is_leased || denied != Some(version) {
                if let Some(token) =
                    self.renew_if_leased(store, &mut unsaved, (version, &saved), renewal).await?
                {
                    return Ok(token);
                }
                denied = Some(version);
            }
            if Instant::now() >= deadline {
                let why = "another node began to renew the token and has not finished";
                return Err(TokenFailure::Store(why.into()));
            }
            sleep(LOOK_EVERY).await;
        }
    }

    /// Writes the tokens that only this node has, and returns whether none are left. It does not
    /// wait for a running renewal.
    pub(crate) async fn save(&self, store: &dyn TokenStore) -> bool {
        let Ok(mut unsaved) = self.unsaved.try_lock() else { return false };
        self.write(store, &mut unsaved).await.is_ok()
    }

    /// Sends the refresh token of a version, unless the lease is denied.
    async fn renew_if_leased(
        &self,
        store: &dyn TokenStore,
        unsaved: &mut Option<Unsaved>,
        (version, saved): (u64, &SavedTokens),
        renewal: &Renewal<'_>,
    ) -> Result<Option<Token>, TokenFailure> {
        let asked = Instant::now();
        let lease = store.lease(&self.grant, version).await.map_err(TokenFailure::Store)?;
        let Some(lease) = lease else { return Ok(None) };
        let answer = match asked.elapsed() < BEGIN_WITHIN {
            true => renewal.ask(saved.refresh_token.as_deref()).await,
            false => Err(TokenFailure::Store("the lease for the renewal came too late".into())),
        };
        if answer.is_err() {
            store.release(&self.grant, version, lease).await;
        }
        let (token, tokens) = answer?;
        *unsaved = Some(Unsaved { version, tokens });
        self.write(store, unsaved).await?;
        Ok(Some(Token { version: version + 1, ..token }))
    }

    async fn write(
        &self,
        store: &dyn TokenStore,
        unsaved: &mut Option<Unsaved>,
    ) -> Result<(), TokenFailure> {
        let Some(Unsaved { version, tokens }) = unsaved.as_ref() else { return Ok(()) };
        let text = Zeroizing::new(serde_json::to_string(tokens).expect("texts and numbers"));
        store.write(&self.grant, *version, &text).await.map_err(TokenFailure::Store)?;
        *unsaved = None;
        Ok(())
    }
}

/// Renews without a store. A rotated token stays in `unsaved` until there is one.
async fn renew_alone(
    unsaved: &mut Option<Unsaved>,
    renewal: &Renewal<'_>,
) -> Result<Token, TokenFailure> {
    let newest = unsaved.as_ref().and_then(|unsaved| unsaved.tokens.refresh_token.as_deref());
    let (token, tokens) = renewal.ask(newest).await?;
    *unsaved = tokens.refresh_token.is_some().then_some(Unsaved { version: 0, tokens });
    Ok(token)
}

impl Renewal<'_> {
    /// Sends the newest refresh token, or the configured one if it was never replaced.
    async fn ask(&self, newest: Option<&str>) -> Result<(Token, SavedTokens), TokenFailure> {
        let sent = newest.unwrap_or(self.configured);
        let issued = grant::ask(self.client, self.source, Some(sent)).await;
        let issued = issued.map_err(TokenFailure::Request)?;
        let next = issued.refresh_token.as_ref().map_or(sent, |token| token.as_str());
        let token = Token::new(&issued, self.is_replacement);
        let tokens = SavedTokens {
            refresh_token: (next != self.configured).then(|| next.to_owned()),
            access_token: token.value.to_string(),
            request: request_id(self.source),
            until_ms: token.until.map(to_unix_ms),
            kept_until_ms: token.kept_until.map(to_unix_ms),
        };
        Ok((token, tokens))
    }
}

impl SavedTokens {
    fn parse(stored: &StoredTokens) -> Result<Self, TokenFailure> {
        let Some(text) = &stored.text else { return Ok(Self::default()) };
        // The parser's error might quote a token.
        serde_json::from_str(text)
            .map_err(|_| TokenFailure::Store("the stored tokens are malformed".into()))
    }

    /// The access token, if it is valid and was requested as this source requests it.
    fn access_token(&self, source: &TokenSource, version: u64) -> Option<Token> {
        let token = Token {
            value: Zeroizing::new(self.access_token.clone()),
            since: Instant::now(),
            until: self.until_ms.and_then(from_unix_ms),
            kept_until: self.kept_until_ms.and_then(from_unix_ms),
            version,
        };
        (self.request == request_id(source) && token.stands(Instant::now())).then_some(token)
    }
}

impl Drop for SavedTokens {
    fn drop(&mut self) {
        self.refresh_token.zeroize();
        self.access_token.zeroize();
    }
}

fn request_id(source: &TokenSource) -> String {
    let request = serde_json::json!([source.token_url, source.scopes, source.parameters]);
    hex(&Digest::of(request.to_string().as_bytes()).0)
}

fn to_unix_ms(at: Instant) -> u64 {
    let since_epoch = unix_now().saturating_add(at.saturating_duration_since(Instant::now()));
    since_epoch.as_millis().try_into().unwrap_or(u64::MAX)
}

/// A time in the past becomes the present.
fn from_unix_ms(ms: u64) -> Option<Instant> {
    Instant::now().checked_add(Duration::from_millis(ms).saturating_sub(unix_now()))
}

fn unix_now() -> Duration {
    SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default()
}
